//! Restores one object: compares it with the present, and creates, updates or replaces it.

use std::sync::Arc;

use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::KindInfo;
use wheelhouse_kinds::framework::restore::{Present, Restore, has_condition};
use wheelhouse_meta::object::Object;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_objects::reads::linearizable;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored::Meta;

use super::refill::Refilled;
use super::{Action, Outcome, Restorer, rules};
use crate::backup::state::Stored;
use crate::backup::types::ObjectType;

/// Controllers write to the same objects, above all right after their namespace or owner has returned.
const MAX_ATTEMPTS: usize = 8;

/// One attempt at one object.
pub(super) struct Attempt<'a> {
    pub restorer: &'a Restorer<'a>,
    pub stored: &'a Stored,
    pub hooks: &'static Restore,
    /// The object as it was.
    pub past: Value,
    pub resource: Arc<Resource>,
    pub snapshot: Snapshot,
}

impl Restorer<'_> {
    /// A refusal of the object is an outcome. An error means that the cluster cannot take writes.
    pub(super) async fn restore(&self, stored: &Stored) -> Answer<Outcome> {
        let mut attempted = self.attempt(stored, self.snapshot().await?).await;
        for _ in 1..MAX_ATTEMPTS {
            if !attempted.as_ref().is_err_and(|status| matches!(status.code, 404 | 409)) {
                break;
            }
            attempted = self.attempt(stored, linearizable(self.request.cluster.store).await?).await;
        }
        match attempted {
            Err(status) if !matches!(status.code, 429 | 503 | 504) => Ok(Outcome::failed(status.message)),
            attempted => attempted.map(|outcome| self.undo.annotate(stored, outcome)),
        }
    }

    async fn attempt(&self, stored: &Stored, snapshot: Snapshot) -> Answer<Outcome> {
        let mut past = stored.decode().ok_or_else(|| Status::plain("the archived object cannot be read"))?;
        self.undo.rebase(stored, &mut past, &snapshot)?;
        self.check_namespace(stored.namespace(), &snapshot)?;
        let definition = format!("{}.{}", stored.of.plural, stored.of.group);
        if self.is_assumed(self.types.definitions(), "", &definition) {
            // The object was valid under the definition that returns with it.
            return Ok(Outcome { action: Action::Create, notes: Vec::new(), awaits_owner: false });
        }
        let resource = self.resource(stored)?;
        // The write would drop these fields without a word.
        let newer = stored.of.builtin.as_ref().filter(|then| then.minor > resource.minor);
        if let Some(message) = newer.and_then(|then| crate::version::gates_in_use(then, &past, resource.minor)) {
            return Err(Status::plain(message).into());
        }
        past["apiVersion"] = resource.api_version.as_str().into();
        let live = Stored::find(&stored.of, &snapshot, stored.namespace(), stored.name());
        let is_placeholder = live.as_ref().is_some_and(|live| self.is_placeholder(live));
        let live = live.and_then(|live| live.decode());
        let attempt = Attempt { restorer: self, stored, hooks: stored.of.backup.restore(), past, resource, snapshot };
        self.claims.check_workload(stored, &attempt.past, live.as_ref(), &attempt)?;
        let note = match Box::pin(attempt.refill(live.as_ref())).await? {
            Refilled::Done(outcome) => return Ok(outcome),
            Refilled::No(note) => note,
        };
        let mut outcome = match live {
            None => attempt.create(None).await,
            Some(live) if live.is_being_deleted() => Err(still_deleting(&stored.of.kind, stored.name())),
            Some(live) if is_placeholder && live.uid() != attempt.past.uid() => attempt.take_over(&live).await,
            Some(live) => attempt.update(&live).await,
        }?;
        outcome.notes.extend(note);
        Ok(outcome)
    }

    /// Fails the outcome of a claim that is not on its old data, now that it has had its turn.
    pub(super) async fn judge_data(&self, stored: &Stored, outcome: &mut Outcome) -> Answer<()> {
        let Some(claim) = self.claims.past_of(stored) else { return Ok(()) };
        let (resource, snapshot) = (self.resource(stored)?, self.snapshot().await?);
        let now = Attempt { restorer: self, stored, hooks: stored.of.backup.restore(), past: Value::Null, resource, snapshot };
        self.claims.judge(claim, outcome, &now);
        Box::pin(now.judge_awaited_copy(claim, outcome)).await
    }

    /// Whether a controller has created it because this restore has brought its namespace back.
    fn is_placeholder(&self, live: &Stored) -> bool {
        live.of.backup.restore().placeholder == Some(live.name()) && live.record.create_revision > self.began && !self.dry_run
    }

    fn check_namespace(&self, name: &str, snapshot: &Snapshot) -> Answer<()> {
        if name.is_empty() || self.is_assumed(self.types.namespaces(), "", name) {
            return Ok(());
        }
        match self.types.namespaces().and_then(|of| Stored::find(of, snapshot, "", name)) {
            None => Err(Status::plain(format!("Namespace {name:?} does not exist and was not restored")).into()),
            Some(live) if Meta::read(&live.record.value).is_ok_and(|meta| meta.deletion_timestamp.is_some()) => {
                Err(still_deleting(&live.of.kind, name))
            }
            Some(_) => Ok(()),
        }
    }

    /// The version that the object was stored in. Any served version will do if they differ only by name.
    fn resource(&self, stored: &Stored) -> Answer<Arc<Resource>> {
        let minor = self.request.catalogue.minor();
        if stored.of.builtin.is_some() {
            let lacking = || Status::plain(format!("{minor} does not serve {}; upgrade the cluster first", stored.of.kind)).into();
            return self.request.catalogue.stored(&stored.of.group, &stored.of.plural).cloned().ok_or_else(lacking);
        }
        let served = self.request.registry.custom_versions(minor, &stored.of.group, &stored.of.plural);
        let same = served.iter().find(|resource| resource.api_version == stored.api_version());
        let found = same.or_else(|| served.iter().find(|resource| !resource.has_conversion_webhook()));
        let unserved = || Status::plain(format!("the cluster does not serve {} in {}; restore its definition", stored.of.kind, stored.api_version()));
        found.filter(|resource| resource.namespaced() == stored.of.namespaced).cloned().ok_or_else(|| unserved().into())
    }

    /// Whether a dry run would have created this object by now.
    fn is_assumed(&self, of: Option<&Arc<ObjectType>>, namespace: &str, name: &str) -> bool {
        !self.assumed.is_empty() && of.is_some_and(|of| self.assumed.contains(of.key(namespace, name).as_bytes()))
    }
}

impl Attempt<'_> {
    /// `replaced` is the object of that name that was just deleted.
    async fn create(&self, replaced: Option<&Value>) -> Answer<Outcome> {
        self.write_new(replaced, None).await
    }

    /// Creates the object, in place of `live` if there is one.
    pub(super) async fn write_new(&self, replaced: Option<&Value>, live: Option<&Value>) -> Answer<Outcome> {
        let Restorer { request, dry_run, .. } = *self.restorer;
        let (mut object, mut outcome) = self.adapt(None)?;
        if let Some(replaced) = replaced {
            (self.hooks.inherit)(&mut object, replaced);
        }
        let reconnection = (self.hooks.reconnect)(&mut object, self);
        if let Some((kind, other)) = &reconnection.update
            && let Some(resource) = request.catalogue.stored(kind.group, kind.plural)
        {
            request.registry.update(resource, other, dry_run).await?;
        }
        outcome.notes.extend(reconnection.note);
        outcome.notes.extend(self.save_data(&object, replaced).await?);
        let keeps_status = rules::keeps_status(&self.stored.of);
        let created = if self.lacks_prerequisite(&object) {
            request.registry.validate(&self.resource, &object)?;
            object
        } else if let Some(live) = live {
            request.registry.replace(&self.resource, &object, live, dry_run).await?
        } else {
            request.registry.create(&self.resource, &object, keeps_status, dry_run).await?
        };

        outcome.notes.extend((self.hooks.describe_create)(&self.past, &created, dry_run));
        if let Some((condition, note)) = self.hooks.awaits
            && !dry_run
        {
            let is_ready = |live: Option<&Value>| live.is_some_and(|live| has_condition(live, condition));
            if self.restorer.wait_until(self.stored, is_ready).await?.is_none() {
                outcome.notes.push(note.to_owned());
            }
        }
        Ok(Outcome { action: Action::Create, ..outcome })
    }

    /// Gives `live` the old uid, which tokens name. After a deletion, the controller would be first again.
    async fn take_over(self, live: &Value) -> Answer<Outcome> {
        let live = self.restorer.request.registry.set_uid(&self.resource, live, self.past.uid()).await?;
        let outcome = self.update(&live).await?;
        Ok(Outcome { action: if outcome.action == Action::Failed { Action::Failed } else { Action::Create }, ..outcome })
    }

    async fn update(self, live: &Value) -> Answer<Outcome> {
        if self.hooks.records_rollout && live.controller().is_some() && !self.restorer.undo.edits(self.stored) {
            return Ok(Outcome { action: Action::Unchanged, notes: Vec::new(), awaits_owner: false });
        }
        let Restorer { request, dry_run, .. } = *self.restorer;
        let (object, mut outcome) = self.adapt(Some(live))?;
        if self.restorer.undo.keeps_recreated(self.stored) {
            outcome.notes.insert(0, "it was created again since, and is kept".to_owned());
            return Ok(Outcome { awaits_owner: false, ..outcome });
        }
        let updated = if rules::is_same_content(&object, live) {
            Ok(None)
        } else {
            outcome.notes.extend(self.save_data(&object, Some(live)).await?);
            request.registry.update(&self.resource, &object, dry_run).await
        };
        let updated = match updated {
            Err(status) if status.is(Reason::Invalid) => return self.replace(live, status).await,
            updated => updated?,
        };
        let shown = if dry_run { &object } else { updated.as_ref().unwrap_or(live) };
        outcome.notes.extend((self.hooks.describe_update)(&self.past, live, shown));
        Ok(Outcome { action: if updated.is_some() { Action::Update } else { Action::Unchanged }, ..outcome })
    }

    /// Handles an update that was `refused` as invalid. If the object would be valid as a new one, the refused fields are immutable.
    async fn replace(self, live: &Value, refused: Box<Status>) -> Answer<Outcome> {
        let Restorer { request, dry_run, .. } = *self.restorer;
        let causes = refused.details.iter().flat_map(|details| &details.causes);
        let mut fields: Vec<&str> = causes.map(|cause| cause.field.as_str()).filter(|field| !field.is_empty()).collect();
        fields.dedup();
        if fields.is_empty() {
            return Err(refused);
        }
        let (object, mut outcome) = self.adapt(None)?;
        request.registry.admit(&self.resource, &object).await?;

        let immutable = format!("{} cannot be changed in place", fields.join(", "));
        let Some(propagation) = self.hooks.replacement else {
            return Ok(Outcome::failed(format!("{immutable}, and a {} is never replaced because its data would be lost", self.stored.of.kind)));
        };
        if !self.restorer.replace {
            return Ok(Outcome::failed(format!("{immutable}; pass --replace to delete and create the object")));
        }
        if dry_run {
            outcome.notes.extend(self.save_data(&object, Some(live)).await?);
        } else {
            request.registry.delete(&self.resource, live, propagation).await?;
            let is_gone = |current: Option<&Value>| current.is_none_or(|current| current.uid() != live.uid());
            let snapshot =
                self.restorer.wait_until(self.stored, is_gone).await?.ok_or_else(|| still_deleting(&self.stored.of.kind, self.stored.name()))?;
            outcome = Attempt { snapshot, ..self }.create(Some(live)).await.map_err(|mut status| {
                status.message.insert_str(0, "the object was deleted to be replaced, but could not be created: ");
                status
            })?;
        }
        outcome.notes.insert(0, immutable);
        Ok(Outcome { action: Action::Replace, ..outcome })
    }

    /// Saves the data of what is deleted once `object` is written, and returns a note for each.
    async fn save_data(&self, object: &Value, live: Option<&Value>) -> Answer<Vec<String>> {
        let casualties = (self.hooks.casualties)(object, live, self);
        for casualty in &casualties {
            if let Some((kind, other)) = &casualty.update
                && let Some(resource) = self.restorer.request.catalogue.stored(kind.group, kind.plural)
            {
                self.restorer.request.registry.update(resource, other, self.restorer.dry_run).await?;
            }
            let key = self.find(casualty.kind, self.stored.namespace(), &casualty.name).map(|found| found.record.key.clone());
            self.restorer.casualties.lock().extend(key);
        }
        Ok(casualties.into_iter().map(|casualty| casualty.note).collect())
    }

    /// The object to write in place of `live`, and an outcome that lacks only its action.
    fn adapt(&self, live: Option<&Value>) -> Answer<(Value, Outcome)> {
        let of = &self.stored.of;
        let mut object = self.past.clone();
        let mut outcome = self.restorer.resolve_owners(of, &mut object, &self.snapshot)?;
        match live {
            Some(live) => rules::prepare_update(&self.resource, &mut object, live),
            None => rules::prepare_create(&mut object),
        }
        let note = (self.hooks.adapt)(&mut object, live, self)?;
        // In a second turn, the note would be about the data that the first has replaced on purpose.
        outcome.notes.extend(note.filter(|_| !self.restorer.claims.is_refilled(self.stored)));
        Ok((object, outcome))
    }

    /// Whether admission would refuse the object in a dry run only because the run has not really created what it needs.
    fn lacks_prerequisite(&self, object: &Value) -> bool {
        let namespace = self.stored.namespace();
        let mut named = self.hooks.prerequisites.iter().filter_map(|&(kind, field)| Some((kind, object["spec"][field].as_str()?)));
        self.restorer.is_assumed(self.restorer.types.namespaces(), "", namespace) || named.any(|(kind, name)| self.is_assumed(kind, namespace, name))
    }

    fn find(&self, kind: &KindInfo, namespace: &str, name: &str) -> Option<Stored> {
        Stored::find(self.restorer.types.find(kind)?, &self.snapshot, namespace, name)
    }
}

impl Present for Attempt<'_> {
    fn get(&self, kind: &KindInfo, namespace: &str, name: &str) -> Option<Value> {
        self.find(kind, namespace, name)?.decode()
    }

    fn names(&self, kind: &KindInfo, namespace: &str, prefix: &str) -> Vec<String> {
        let Some(of) = self.restorer.types.find(kind) else { return Vec::new() };
        let range = KeyRange::prefix(of.key(namespace, prefix));
        self.snapshot.records(&range).map(|record| Stored::new(of, record).name().to_owned()).collect()
    }

    fn is_dry_run(&self) -> bool {
        self.restorer.dry_run
    }

    fn uid_of(&self, kind: &KindInfo, namespace: &str, name: &str) -> Option<String> {
        self.find(kind, namespace, name).map(|found| Meta::read(&found.record.value).unwrap_or_default().uid)
    }

    fn is_assumed(&self, kind: &KindInfo, namespace: &str, name: &str) -> bool {
        self.restorer.is_assumed(self.restorer.types.find(kind), namespace, name)
    }

    fn is_reserved(&self, key: &str) -> bool {
        self.snapshot.get(key.as_bytes()).is_some()
    }

    fn is_undo(&self) -> bool {
        self.restorer.is_undo
    }

    fn may_replace(&self) -> bool {
        self.restorer.replace
    }

    fn accepts_loss(&self) -> bool {
        self.restorer.without_data
    }
}

fn still_deleting(kind: &str, name: &str) -> Box<Status> {
    Status::plain(format!("{kind} {name:?} is still Terminating; repeat the restore when it is gone")).into()
}
