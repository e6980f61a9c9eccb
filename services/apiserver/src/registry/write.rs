//! The one write loop, with optimistic concurrency.
//!
//! ```text
//! read --> decide --> encode --> commit if the record is unchanged --> done
//!  ^         |                     |
//!  |         | error or no-op      | conflict
//!  |         | on a stale read     v
//!  '---------+------------------ queue
//! ```
//!
//! The first attempt reads the local replica, because the transaction detects a stale read. An error or a no-op commits nothing, so it is
//! confirmed by a linearizable read. After a conflict, writers queue ([`super::turns`]) and retry one at a time.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_base::Revision;
use wheelhouse_base::limits::MAX_VALUE_BYTES;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyValue, Snapshot};
use wheelhouse_objects::repair;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::status::is_refusal;

use super::admission::Admitted;
use super::turns::Turn;
use super::{Call, authors, heartbeats, wording};
use crate::audit::latency::Layer;
use crate::encode::{Item, read};
use crate::request::{Answer, media};
use crate::security::ledger;
use crate::storage::transaction::{NO_LEASE, TxnExtras};
use crate::{conversion, heavy, quota};

/// Attempts before a write fails with 409. Each conflict means that another write succeeded.
const MAX_ATTEMPTS: usize = 32;

/// Reads the object, calls `decide`, and commits the decision. Retries on conflict, so `decide` must be safe to repeat.
///
/// `decide` receives the object, if it exists, and the snapshot that it was read from.
pub async fn guaranteed_update<F>(
    call: &Call<'_>,
    target: ObjectRef<'_>,
    dry_run: bool,
    decide: impl Fn(Option<Current>, Snapshot) -> F,
) -> Answer<Written>
where
    F: Future<Output = Answer<Decision>>,
{
    let storage = &call.server.storage;
    let mut writer = Writer { call, resource: target.resource, key: target.key(), dry_run, turn: None };
    let mut snapshot = storage.any()?;
    for attempt in 0..MAX_ATTEMPTS {
        heavy::write::resume().await;
        let current = served(call, target.resource, &snapshot, &writer.key).await?;
        let unchanged = current.as_ref().map(Written::unchanged);
        let decision = decide(current, snapshot.clone()).await;
        if let (Ok(Decision::Unchanged), Some(unchanged)) = (&decision, &unchanged) {
            heavy::write::decided(target.resource, &unchanged.value);
        }

        if attempt == 0 && matches!(decision, Err(_) | Ok(Decision::Unchanged)) {
            let newest = call.trail.reading(storage.linearizable()).await?;
            // Like a commit, a no-op is conditional on its record. An error may have any cause.
            let version = |of: &Snapshot| if decision.is_ok() { of.get(&writer.key).map(|record| record.mod_revision) } else { Some(of.revision()) };
            if version(&newest) != version(&snapshot) {
                snapshot = newest;
                continue;
            }
        }
        let Decision::Commit(change, _) = decision? else { return unchanged.ok_or_else(|| target.not_found()) };
        if let Some(written) = writer.try_commit(change, &snapshot).await? {
            return Ok(written);
        }
        snapshot = call.trail.reading(storage.linearizable()).await?;
    }
    Err(target.conflict())
}

/// Tries once to replace the stored value of a built-in object with what `edit` makes of it. Returns false if nothing was committed: the object is
/// missing or needs repair, `edit` declined, or there was a conflict.
pub async fn try_replace(call: &Call<'_>, _: Admitted, target: ObjectRef<'_>, edit: impl FnOnce(&[u8]) -> Option<Bytes>) -> Answer<bool> {
    let writer = Writer { call, resource: target.resource, key: target.key(), dry_run: false, turn: None };
    let snapshot = call.server.storage.any()?;
    let Some(record) = snapshot.get(&writer.key) else { return Ok(false) };
    let Some(value) = edit(&record.value).filter(|value| repair::check(target.resource, value).is_ok()) else { return Ok(false) };
    let write = Written { effect: Effect::Update, revision: record.mod_revision, replaced: record.mod_revision, value: value.clone() };
    Ok(writer.propose(&write, Some(value), TxnExtras::default(), &snapshot).await?.is_some())
}

/// Identifies one object.
#[derive(Clone, Copy)]
pub struct ObjectRef<'a> {
    pub resource: &'a Resource,
    pub namespace: &'a str,
    pub name: &'a str,
}

impl ObjectRef<'_> {
    pub fn key(self) -> Bytes {
        self.resource.key(self.namespace, self.name)
    }

    pub fn not_found(self) -> Box<Status> {
        Status::not_found(&self.resource.group_resource, self.name).into()
    }

    /// The 409 for an object that was modified since it was read.
    pub fn conflict(self) -> Box<Status> {
        Status::optimistic_lock(&self.resource.group_resource, self.name).into()
    }
}

/// A stored object.
pub struct Current {
    /// In the version that the registry works in.
    pub object: Value,
    pub record: Arc<KeyValue>,
    /// The record's value after conversion and repair, for a response.
    shown: Bytes,
}

impl Current {
    /// The object in the version of the request.
    pub fn to_served(&self, resource: &Resource) -> Cow<'_, Value> {
        let mut live = Cow::Borrowed(&self.object);
        if resource.other_version().is_some() {
            resource.to_served(live.to_mut());
        }
        live
    }
}

/// The result of a verb's phases.
pub enum Decision {
    Unchanged,
    Commit(Change, Admitted),
}

impl Decision {
    pub fn commit(admitted: Admitted, effect: Effect, object: impl Into<Arc<Value>>, extras: TxnExtras) -> Self {
        Self::Commit(Change { effect, object: object.into(), encoded: None, extras }, admitted)
    }
}

pub struct Change {
    pub effect: Effect,
    /// The object to store, or the last state of a removed one.
    pub object: Arc<Value>,
    /// The stored form of `object`, if the verb already has it.
    pub encoded: Option<Bytes>,
    pub extras: TxnExtras,
}

impl Change {
    pub fn object_mut(&mut self) -> &mut Value {
        self.encoded = None;
        Arc::make_mut(&mut self.object)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    Create,
    Update,
    /// An update that ends a grace period. [`super::delete::finish`] then removes the object.
    Expire,
    Remove,
}

/// A finished write.
pub struct Written {
    pub effect: Effect,
    /// Equals `replaced` if nothing was committed.
    pub revision: Revision,
    /// The object's previous revision; 0 if it did not exist.
    pub replaced: Revision,
    /// The encoded object, for the response.
    pub value: Bytes,
}

impl Written {
    fn unchanged(current: &Current) -> Self {
        let revision = current.record.mod_revision;
        Self { effect: Effect::Update, revision, replaced: revision, value: current.shown.clone() }
    }

    /// The resource version in the response to a create. A dry run has none of its own and echoes that of the request.
    pub fn shown_revision(&self, claimed: Option<Revision>) -> Revision {
        match self.revision {
            0 => claimed.unwrap_or(0),
            revision => revision,
        }
    }
}

/// The state that the attempts of one write share.
struct Writer<'a> {
    call: &'a Call<'a>,
    resource: &'a Resource,
    key: Bytes,
    dry_run: bool,
    /// The head of the conflict queue, held from the first conflict on.
    turn: Option<Turn>,
}

impl Writer<'_> {
    /// Commits a change that was decided on `base`. After a conflict, returns `None` once it is this writer's turn to retry.
    async fn try_commit(&mut self, mut change: Change, base: &Snapshot) -> Answer<Option<Written>> {
        let previous = base.get(&self.key);
        let replaced = previous.map_or(0, |record| record.mod_revision);
        let (stored, value) = loop {
            let (stored, value) = self.encode(&change, previous.map(|record| &record.value)).await?;
            if stored.as_ref().is_none_or(|stored| stored.len() <= MAX_VALUE_BYTES) || !self.drop_managed_fields(&mut change) {
                break (stored, value);
            }
        };
        // Deletions and the controllers' status updates add a few bytes, and must work at the limit.
        let is_exempt = self.call.fence.is_some() || self.call.info.verb.starts_with("delete");
        if let Some(stored) = stored.as_ref().filter(|_| !is_exempt) {
            self.call.server.definition_limit().check(self.resource, &self.key, stored.len(), base)?;
        }
        let Change { effect, extras, object, .. } = change;
        // Freed now, while it is in the processor's cache, and not after the commit.
        drop(object);
        let written = Written { effect, revision: replaced, replaced, value };
        if self.dry_run {
            return Ok(Some(written));
        }

        let contended = extras.shared_key().unwrap_or(&self.key).clone();
        let ledger = quota::status::charged_ledger(self.resource, &extras);
        // This write only informs watchers. A store that has no room for it must still be able to delete the object.
        let is_optional = effect == Effect::Expire && extras.operations().is_empty();
        heavy::write::decided(self.resource, &written.value);
        match self.propose(&written, stored, extras, base).await {
            Ok(Some(revision)) => {
                // Let the next writer commit while the usage is published.
                self.turn = None;
                if effect == Effect::Update
                    && let Some(previous) = previous
                {
                    self.call.server.metrics.updated(self.resource, &written.value, &previous.value);
                }
                if let Some(ledger) = ledger {
                    quota::status::publish(self.call, &ledger, revision).await;
                }
                Ok(Some(Written { revision, ..written }))
            }
            Ok(None) => {
                if self.turn.is_none() {
                    self.turn = self.call.server.writes.turns.take(&contended).await;
                }
                Ok(None)
            }
            Err(status) if is_optional && is_refusal(&status) => Ok(Some(written)),
            Err(status) => Err(status),
        }
    }

    /// Shrinks an object that is too large to store, as Kubernetes does. Returns false if there is
    /// nothing to drop, and for an apply, which depends on the managed fields.
    #[cold]
    fn drop_managed_fields(&self, change: &mut Change) -> bool {
        media::content_type(self.call.headers) != media::APPLY_YAML && change.object_mut().metadata_mut().remove("managedFields").is_some()
    }

    /// Returns the value for the store, which a removal does not have, and the value for the response.
    async fn encode(&self, change: &Change, previous: Option<&Bytes>) -> Answer<(Option<Bytes>, Bytes)> {
        let wording = wording::of_write(self.call, self.resource, previous);
        if change.effect == Effect::Remove {
            return Ok((None, conversion::show(self.resource, &change.object, &wording)));
        }
        let encoded = match &change.encoded {
            Some(value) => conversion::Encoded { stored: value.clone(), shown: value.clone() },
            None => conversion::encode(self.call.server, self.resource, &change.object, &wording).await?,
        };
        if !wording.is_empty() || !repair::is_intact(self.resource, &change.object) {
            let unreadable = |error| Status::bad_request(format!("the object cannot be stored because it could not be read back: {error}"));
            if let Some(pruned) = repair::prune(self.resource, &encoded.stored).map_err(unreadable)? {
                return Ok((Some(pruned.clone()), pruned));
            }
        }
        Ok((Some(encoded.stored), encoded.shown))
    }

    /// Sends the transaction to the store. Returns its revision, or `None` after a conflict.
    async fn propose(&self, write: &Written, stored: Option<Bytes>, extras: TxnExtras, base: &Snapshot) -> Answer<Option<Revision>> {
        let server = self.call.server;
        let strategy = self.resource.strategy();
        let is_heartbeat = heartbeats::applies_to(self.resource, self.call.namespace());
        if is_heartbeat && write.effect == Effect::Update {
            heartbeats::wait_to_commit(&*server.clock).await;
        }
        let lease = match strategy.ttl {
            Some(ttl) => server.writes.ttl_leases.current(&server.storage, server.event_ttl().unwrap_or(ttl)).await?,
            None => NO_LEASE,
        };
        let created = stored.clone().filter(|_| write.effect == Effect::Create);
        let granting = stored.as_ref().filter(|value| ledger::may_grant_access(self.resource.info().plural, value)).cloned();
        let is_withdrawing = stored.is_none() && ledger::may_withdraw_token(self.resource.info().plural, base, &self.key);
        let mut txn = extras.into_txn(&self.key, write.replaced, stored, lease);
        if let Some(value) = granting {
            authors::record_write(self.call, &self.key, &value, base, &mut txn)?;
        }
        if is_withdrawing && let Some(ledger) = server.security.ledger.get() {
            ledger.record_deletion(&self.key, base, &mut txn);
        }
        // Controllers and kubelets retry by themselves, so their frequent writes do not pay for a receipt.
        if self.call.fence.is_none() && !(is_heartbeat && write.effect == Effect::Update) {
            return authors::commit(self.call, txn, base, &self.key, created, &self.resource.group_resource).await;
        }
        let timer = self.call.trail.timer(Layer::Store);
        let outcome = server.storage.commit(txn, self.call.fence, &self.resource.group_resource).await?;
        drop(timer);
        if outcome.succeeded {
            self.call.trail.seen().committed(&self.key, outcome.revision);
        }
        Ok(outcome.succeeded.then_some(outcome.revision))
    }
}

/// Reads an object of a kind without a conversion webhook.
pub fn current(resource: &Resource, snapshot: &Snapshot, key: &[u8]) -> Answer<Option<Current>> {
    let Some(record) = snapshot.get(key) else { return Ok(None) };
    let object = read(resource, Item { revision: record.mod_revision, value: &record.value })?;
    Ok(Some(Current { object, record: Arc::clone(record), shown: record.value.clone() }))
}

/// Reads an object of any kind. Calls its conversion webhook and leaves out invalid stored values.
pub async fn served(call: &Call<'_>, resource: &Resource, snapshot: &Snapshot, key: &[u8]) -> Answer<Option<Current>> {
    let Some(record) = snapshot.get(key) else { return Ok(None) };
    if repair::is_stored_directly(resource)
        && let Ok(Some(current)) = current(resource, snapshot, key)
        && repair::is_intact(resource, &current.object)
    {
        return Ok(Some(current));
    }
    let shown = conversion::record(call.server, resource, record).await?;
    let readable = repair::readable(resource, &shown.value)?;
    call.warn(readable.warnings);
    let object = read(resource, Item { revision: shown.mod_revision, value: &readable.value })?;
    Ok(Some(Current { object, record: Arc::clone(record), shown: readable.value }))
}
