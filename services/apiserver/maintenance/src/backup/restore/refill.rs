//! Gives an object, such as a claim, other data than it has: that of a copy, or the data that such a restore has replaced.
//!
//! One write puts a new object in place of the present one, so a StatefulSet never finds a claim's name free and creates an empty claim.

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_kinds::framework::refill::{Refill, Refiller, Wish};
use wheelhouse_meta::object::Object;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::KeyRange;

use super::object::Attempt;
use super::{Action, Options, Outcome};
use crate::backup::RecallError;
use crate::backup::state::{State, Stored};
use crate::backup::types::Types;
use crate::volume_copies;

/// What a restore does about the data of its objects.
pub struct Files<'a> {
    then: &'a State,
    wish: Wish<'a>,
    cluster: &'a str,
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
        Self { then, wish, cluster: options.cluster.as_deref().unwrap_or("CLUSTER") }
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

    fn wants_copies(&self) -> bool {
        matches!(self.wish, Wish::LastCopy | Wish::Copy(_))
    }

    fn record_of(&self, hooks: &Refiller, past: &Value) -> Option<Value> {
        let name = (hooks.record_of)(past).filter(|name| name.starts_with(hooks.records.1))?;
        Stored::find(self.then.types.find(hooks.records.0)?, &self.then.snapshot, "", name)?.decode()
    }
}

impl Attempt<'_> {
    pub(super) async fn refill(&self, live: Option<&Value>) -> Answer<Refilled> {
        let (request, files) = (self.restorer.request, &self.restorer.files);
        let Some(hooks) = self.hooks.refiller else { return Ok(Refilled::No(None)) };
        // An object has a second turn if its owner came later.
        if self.restorer.claims.is_refilled(self.stored) || (!files.wants_copies() && live.is_some_and(Object::is_being_deleted)) {
            return Ok(Refilled::No(None));
        }
        // A claim that was filled by hand may have the copy of another, but a copy that the user names must be its own.
        let owner = matches!(files.wish, Wish::Copy(_)).then(|| (self.stored.namespace(), self.stored.name()));
        let outcome = match (hooks.plan)(&self.past, files.record_of(hooks, &self.past).as_ref(), live, files.wish, self) {
            Refill::From { copy, object } => match volume_copies::describe(request, &copy, owner).await? {
                Ok(note) => self.put(hooks, object, live, note).await?,
                Err(cause) if files.wants_copies() => return Ok(Refilled::Done(Outcome::failed(cause))),
                Err(cause) => return Ok(Refilled::No(Some(cause))),
            },
            Refill::Begun { copy, is_waiting } => {
                let mut notes = vec![volume_copies::describe(request, &copy, None).await?.unwrap_or_else(|cause| cause)];
                if is_waiting {
                    notes.extend(self.stop_users(hooks, false).await?);
                }
                Outcome { notes, ..Outcome::default() }
            }
            Refill::Back(note) => self.put(hooks, self.past.clone(), live, note.to_owned()).await?,
            Refill::Lacking(cause) => return Ok(Refilled::Done(Outcome::failed(cause.to_owned()))),
            Refill::No(note) => return Ok(Refilled::No(note.map(str::to_owned))),
        };
        self.restorer.claims.refilled(self.stored);
        Ok(Refilled::Done(outcome))
    }

    async fn put(&self, hooks: &Refiller, object: Value, live: Option<&Value>, note: String) -> Answer<Outcome> {
        let attempt = Attempt { past: object, resource: self.resource.clone(), snapshot: self.snapshot.clone(), ..*self };
        let mut outcome = attempt.write_new(None, live).await?;
        outcome.notes.insert(0, note);
        let Some(live) = live else { return Ok(outcome) };
        outcome.notes.extend(self.stop_users(hooks, true).await?);
        outcome.notes.extend(self.describe_leftover(hooks, live));
        Ok(Outcome { action: Action::Replace, ..outcome })
    }

    /// Deletes what uses the replaced object, and returns a note for each.
    async fn stop_users(&self, hooks: &Refiller, is_fresh: bool) -> Answer<Vec<String>> {
        let (request, name, (kind, field)) = (self.restorer.request, self.stored.name(), hooks.users);
        let now = Attempt { past: Value::Null, resource: self.resource.clone(), snapshot: self.restorer.snapshot().await?, ..*self };
        let (of, resource) =
            self.restorer.types.find(kind).zip(request.catalogue.stored(kind.group, kind.plural)).ok_or_else(Status::path_not_found)?;
        let (range, mention) = (KeyRange::prefix(of.key(self.stored.namespace(), "")), format!(r#""{field}":"{name}""#));
        let records = now.snapshot.records(&range).filter(|record| std::str::from_utf8(&record.value).is_ok_and(|text| text.contains(&mention)));
        let users: Vec<Value> = records.filter_map(|record| Stored::new(of, record).decode()).collect();
        let mut notes = Vec::new();
        for user in users {
            let Some(stop) = (hooks.stop)(&user, name, is_fresh, &now) else { continue };
            let deleted = match stop.is_forced {
                _ if self.restorer.dry_run => Ok(()),
                true => request.registry.force_delete(resource, &user).await,
                false => request.registry.delete(resource, &user, Propagation::Background).await,
            };
            match deleted {
                Err(mut status) if !status.is(Reason::NotFound) && !status.is(Reason::Conflict) => {
                    status.message =
                        format!("it was replaced, but {} {} still uses the old files; delete that: {}", kind.kind, user.name(), status.message);
                    return Err(status);
                }
                _ => notes.push(stop.note),
            }
        }
        Ok(notes)
    }

    fn describe_leftover(&self, hooks: &Refiller, live: &Value) -> Option<String> {
        let (leftover, files) = ((hooks.leftover)(live, self)?, &self.restorer.files);
        let Some(selection) = leftover.selection.filter(|_| !self.restorer.dry_run && files.wants_copies()) else { return Some(leftover.note) };
        let undo = format!("restore {} --at {} --namespace {} --kind {selection} --replace", files.cluster, self.restorer.began, live.namespace());
        Some(format!("{}, and `wheelhouse cluster {undo}` brings them back", leftover.note))
    }
}
