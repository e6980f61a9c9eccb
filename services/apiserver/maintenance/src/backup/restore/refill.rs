//! Gives an object, such as a claim, other data than it has: that of a copy, or the data that such a restore has replaced.
//!
//! One write puts a new object in place of the present one, so a StatefulSet never finds a claim's name free and creates an empty claim.

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_kinds::framework::refill::{Ending, Refill, Refiller, Wish};
use wheelhouse_meta::object::Object;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::KeyRange;

use super::object::Attempt;
use super::{Action, Options, Outcome};
use crate::backup::RecallError;
use crate::backup::state::{State, Stored};
use crate::backup::types::Types;
use crate::volume_copies::check::Checks;
use crate::volume_copies::placement::Scene;

/// What a restore does about the data of its objects.
pub struct Files<'a> {
    then: &'a State,
    wish: Wish<'a>,
    cluster: &'a str,
    pub checks: Checks,
}

/// The result of [`Attempt::refill`].
pub enum Refilled {
    Done(Outcome),
    /// The object is to be restored as usual, with this note.
    No(Option<String>),
}

/// The keys of the past objects that say which copies there were.
pub fn prefixes(types: &Types) -> Vec<Bytes> {
    let records = types.iter().filter_map(|of| of.backup.restore().refiller).map(|hooks| hooks.records);
    records.filter_map(|(kind, prefix)| Some(types.find(kind)?.key("", prefix).into())).collect()
}

impl<'a> Files<'a> {
    pub(super) fn new(then: &'a State, options: &'a Options) -> Self {
        let wish = match &options.copy {
            _ if options.undo.is_some() => Wish::Undo,
            Some(name) => Wish::Copy(name),
            None if options.volumes => Wish::LastCopy,
            None => Wish::Objects,
        };
        Self { then, wish, cluster: options.cluster.as_deref().unwrap_or("CLUSTER"), checks: Checks::default() }
    }

    /// Fails if copies are wanted and the selection does not fit.
    pub fn check(&self, objects: &[Stored]) -> Answer<()> {
        let claims: Vec<(&Stored, &Refiller)> = objects.iter().filter_map(|object| Some((object, object.of.backup.restore().refiller?))).collect();
        let has_copy = |(claim, hooks): &(&Stored, &Refiller)| {
            claim.decode().is_some_and(|claim| (hooks.has_copy)(&claim, self.record_of(hooks, &claim).as_ref()))
        };
        let message = match self.wish {
            _ if !self.wants_copies() => return Ok(()),
            _ if claims.is_empty() => "no claim matched at that moment; check the names, or choose a moment before the deletion".to_owned(),
            Wish::Copy(_) if claims.len() > 1 => {
                format!("a copy is of one claim, and {} are selected; select one with --kind pvc/NAME", claims.len())
            }
            Wish::LastCopy if !claims.iter().any(has_copy) => format!(
                "no selected claim had a copy at that moment; only node-disk volumes get copies, and `wheelhouse cluster backups {} --volumes` lists them",
                self.cluster
            ),
            _ => return Ok(()),
        };
        Err(RecallError::Unreachable(message).into())
    }

    pub fn wants_copies(&self) -> bool {
        matches!(self.wish, Wish::LastCopy | Wish::Copy(_))
    }

    fn record_of(&self, hooks: &Refiller, past: &Value) -> Option<Value> {
        let name = (hooks.record_of)(past).filter(|name| name.starts_with(hooks.records.1))?;
        Stored::find(self.then.types.find(hooks.records.0)?, &self.then.snapshot, "", name)?.decode()
    }
}

impl Attempt<'_> {
    pub(super) async fn refill(&self, live: Option<&Value>) -> Answer<Refilled> {
        let (request, files) = (self.restorer.request, self.restorer.files);
        let Some(hooks) = self.hooks.refiller else { return Ok(Refilled::No(None)) };
        // An object has a second turn if its owner came later.
        if self.restorer.claims.is_refilled(self.stored) || (!files.wants_copies() && live.is_some_and(Object::is_being_deleted)) {
            return Ok(Refilled::No(None));
        }
        let plan = |wish| (hooks.plan)(&self.past, files.record_of(hooks, &self.past).as_ref(), live, wish, self);
        let outcome = match plan(files.wish) {
            Refill::From { copy, mut object } => match self.check(&mut object, &copy).await? {
                Ok(note) => self.put(hooks, object, live, note).await?,
                Err(cause) if files.wants_copies() => return Ok(Refilled::Done(Outcome::failed(cause))),
                // It is then restored like an object that had no copy.
                Err(cause) => match plan(Wish::Undo) {
                    Refill::Other { object, note } => self.put(hooks, object, live, format!("{cause}; {note}")).await?,
                    _ => return Ok(Refilled::No(Some(cause))),
                },
            },
            Refill::Begun { copy, is_waiting } => {
                let described = files.checks.describe(request, &copy).await?.unwrap_or_else(|_| format!("the copy {copy}"));
                let note = if is_waiting {
                    format!("its files return from {described}")
                } else {
                    let again = "to discard those, pass --at latest --volumes --replace and that --copy";
                    format!("it was filled from {described}, and keeps its later writes; {again}")
                };
                Outcome { notes: [vec![note], self.stop_old_users(hooks, live).await?].concat(), ..Outcome::default() }
            }
            Refill::Other { object, note } => self.put(hooks, object, live, note.to_owned()).await?,
            Refill::Lacking(cause) => return Ok(Refilled::Done(Outcome::failed(cause.to_owned()))),
            Refill::No(note) => {
                let notes: Vec<String> = note.map(str::to_owned).into_iter().chain(self.stop_old_users(hooks, live).await?).collect();
                return Ok(Refilled::No((!notes.is_empty()).then(|| notes.join("; "))));
            }
        };
        self.restorer.claims.refilled(self.stored);
        Ok(Refilled::Done(outcome))
    }

    /// Fails the outcome of an object that waits for a copy which is not whole.
    pub(super) async fn judge_awaited_copy(&self, past: &Stored, outcome: &mut Outcome) -> Answer<()> {
        let Some(hooks) = self.hooks.refiller.filter(|_| !matches!(outcome.action, Action::Replace | Action::Failed)) else { return Ok(()) };
        let object = Stored::find(&past.of, &self.snapshot, past.namespace(), past.name());
        let object = object.or_else(|| (!self.restorer.claims.is_refilled(past)).then(|| past.clone())).and_then(|object| object.decode());
        if let Some(copy) = object.as_ref().and_then(hooks.awaited)
            && let Err(cause) = self.restorer.files.checks.describe(self.restorer.request, &copy).await?
        {
            *outcome = Outcome::failed(format!("{cause}; it stays Pending until you restore it with --volumes and an earlier --copy, or delete it"));
        }
        Ok(())
    }

    /// Returns the note for an object that can be filled from `copy`, or else the refusal.
    async fn check(&self, object: &mut Value, copy: &str) -> Answer<Result<String, String>> {
        let files = self.restorer.files;
        let described = files.checks.describe(self.restorer.request, copy).await?;
        let returns = |key: &[u8]| self.restorer.pending.contains(key);
        let scene = Scene { now: &self.snapshot, then: &files.then.snapshot, returns: &returns, fills_all: files.wants_copies() };
        Ok(described.and_then(|described| {
            let warning = files.checks.place(object, copy, matches!(files.wish, Wish::Copy(_)), &scene)?;
            Ok([format!("its files return from {described}")].into_iter().chain(warning).collect::<Vec<_>>().join("; "))
        }))
    }

    async fn put(&self, hooks: &Refiller, mut object: Value, live: Option<&Value>, note: String) -> Answer<Outcome> {
        let users = if live.is_some() { self.users(hooks) } else { Vec::new() };
        (hooks.note_users)(&mut object, &users);
        let attempt = Attempt { past: object, resource: self.resource.clone(), snapshot: self.snapshot.clone(), ..*self };
        let mut outcome = attempt.write_new(None, live).await?;
        outcome.notes.insert(0, note);
        let Some(live) = live else { return Ok(outcome) };
        outcome.notes.extend(self.stop_users(hooks, &attempt.past, true).await?);
        outcome.notes.extend(self.describe_leftover(hooks, live, &users));
        Ok(Outcome { action: Action::Replace, ..outcome })
    }

    /// The objects that mention this one in the hooks' field.
    fn users(&self, hooks: &Refiller) -> Vec<Value> {
        let Some(of) = self.restorer.types.find(hooks.users.0) else { return Vec::new() };
        let (range, mention) = (KeyRange::prefix(of.key(self.stored.namespace(), "")), format!(r#""{}":"{}""#, hooks.users.1, self.stored.name()));
        let records = self.snapshot.records(&range).filter(|record| std::str::from_utf8(&record.value).is_ok_and(|text| text.contains(&mention)));
        records.filter_map(|record| Stored::new(of, record).decode()).collect()
    }

    /// Finishes a restore that was interrupted after it had replaced the object.
    async fn stop_old_users(&self, hooks: &Refiller, live: Option<&Value>) -> Answer<Vec<String>> {
        match live.filter(|live| (hooks.has_old_users)(live)) {
            Some(live) => self.stop_users(hooks, live, false).await,
            None => Ok(Vec::new()),
        }
    }

    /// Ends what uses the data that `object` has replaced, and returns a note for each.
    async fn stop_users(&self, hooks: &Refiller, object: &Value, is_fresh: bool) -> Answer<Vec<String>> {
        let (request, dry_run, kind) = (self.restorer.request, self.restorer.dry_run, hooks.users.0);
        let now = Attempt { past: Value::Null, resource: self.resource.clone(), snapshot: self.restorer.snapshot().await?, ..*self };
        let resource = request.catalogue.stored(kind.group, kind.plural).ok_or_else(Status::path_not_found)?;
        let mut notes = Vec::new();
        for user in now.users(hooks) {
            let Some(stop) = (hooks.stop)(&user, object, is_fresh, &now) else { continue };
            let ended = match &stop.ending {
                Ending::Replace(successor) => request.registry.replace(resource, successor, &user, dry_run).await.map(drop),
                _ if dry_run => Ok(()),
                Ending::Force => request.registry.force_delete(resource, &user).await,
                Ending::Delete => request.registry.delete(resource, &user, Propagation::Background).await,
            };
            match ended {
                Err(mut status) if !status.is(Reason::NotFound) && !status.is(Reason::Conflict) => {
                    let user = format!("{} {}", kind.kind, user.name());
                    let what = if dry_run {
                        format!("{user} could not be created again; delete that first")
                    } else {
                        format!("it was replaced, but {user} still uses the old files; delete that")
                    };
                    status.message = format!("{what}: {}", status.message);
                    return Err(status);
                }
                _ => notes.push(stop.note),
            }
        }
        Ok(notes)
    }

    fn describe_leftover(&self, hooks: &Refiller, live: &Value, users: &[Value]) -> Option<String> {
        let (leftover, files) = ((hooks.leftover)(live, users, self)?, self.restorer.files);
        let Some(selection) = leftover.selection.filter(|_| !self.restorer.dry_run && files.wants_copies()) else { return Some(leftover.note) };
        let undo = format!("restore {} --at {} --namespace {} --kind {selection} --replace", files.cluster, self.restorer.began, live.namespace());
        Some(format!("{}, and `wheelhouse cluster {undo}` brings them back", leftover.note))
    }
}
