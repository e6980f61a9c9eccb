//! A leader's restores. [`step`] decides, and this file does the I/O. The next leader can repeat each step.

mod author;
mod found;
mod minors;
mod step;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep};
use wheelhouse_archive::Archiver;
use wheelhouse_base::{Backoff, Moment, Point, Term};
use wheelhouse_kinds::fleet::cluster::backup::{Restore, RestorePhase, RestoreStatus};
use wheelhouse_kinds::fleet::cluster::storage_quota;
use wheelhouse_maintenance::backup::{RecallError, Recalled};
use wheelhouse_maintenance::volume_copies::Copies;
use wheelhouse_mvcc::{Fence, RECORD_OVERHEAD, Snapshot, Txn};
use wheelhouse_objects::frozen::is_frozen;
use wheelhouse_objects::version::minor_of;
use wheelhouse_store::CommitError;

use crate::keys::{self, FROZEN, Marker, RESTORED, Restored};
use crate::load::Loader;
use crate::past::for_tenant;
use crate::rules::{self, InPlace, Records};
use crate::{Hooks, Replica, ReplicaBackup};
use step::{Ending, Next, Output, RestoreError, Step, running};

/// A full disk may last, and the API is frozen until the first attempt after it has room.
const RETRY: Backoff = Backoff { first: Duration::from_millis(200), max: Duration::from_secs(2) };

/// How long the API stays frozen for a bucket that does not answer.
const FROZEN_UPLOAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Each check lists the files of a copy in the bucket.
const CHECKS_AT_ONCE: usize = 8;

/// Loads, archives and restores a cluster for one leadership.
pub struct Restorer<'a> {
    backup: &'a ReplicaBackup,
    hooks: &'a dyn Hooks,
    replica: &'a Replica,
    loader: Loader<'a>,
}

/// One restore in place, at its next step.
pub struct Run {
    id: String,
    /// Of the order.
    generation: i64,
    author: Option<String>,
    step: Step,
    /// The state to return to, once a step has read it.
    past: Option<Recalled>,
    /// By name, the copies that claims will wait for and that are not whole, with the cause. After a change of leader, the nodes find that out.
    broken_copies: BTreeMap<String, String>,
}

impl<'a> Restorer<'a> {
    pub fn new(backup: &'a ReplicaBackup, hooks: &'a dyn Hooks, term: Term) -> Self {
        *backup.archiver.lock() = None;
        *backup.restore.lock() = None;
        *backup.volume_health.lock() = None;
        Self { backup, hooks, replica: &backup.replica, loader: Loader { store: &*backup.replica.store, fence: Fence { term } } }
    }

    /// Returns when the cluster has a whole state: loads its origin, finishes an interrupted restore, or waits for an import.
    /// Returns whether a new group was loaded.
    pub fn settle(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let is_new = self.found().await;
            loop {
                let state = self.state();
                match keys::read(&state, FROZEN) {
                    None if !is_frozen(&state) => break,
                    // The restore was refused or interrupted before it changed anything.
                    Some(Marker::Archiving) => self.persist("unfreeze the API", None, || self.loader.commit(Txn::default().delete(FROZEN))).await,
                    Some(Marker::Restoring { id, generation, target, before, author }) => {
                        let step = Step::Reread { target, before };
                        self.restore(Run { id, generation, author, step, past: None, broken_copies: BTreeMap::new() }).await;
                    }
                    Some(Marker::Founding { .. }) | None => keys::changed(&*self.replica.store, FROZEN, state.revision()).await,
                }
            }
            if let Some(restored) = keys::read::<Restored>(&self.state(), RESTORED) {
                self.report(restored.status);
            }
            is_new
        })
    }

    /// Has the cluster's volumes copied, until it is dropped.
    pub fn copy_volumes(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move { crate::volumes::Leader { backup: self.backup, hooks: self.hooks, loader: &self.loader }.run().await })
    }

    /// Archives until it is dropped.
    pub fn archive(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.backup.archive())
    }

    /// Returns when something else, such as an import, has frozen the cluster.
    pub fn frozen(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                let revision = match self.state() {
                    state if is_frozen(&state) => return,
                    state => state.revision(),
                };
                keys::changed(&*self.replica.store, FROZEN, revision).await;
            }
        })
    }

    /// Returns the next restore whose moment has been read. The cluster keeps serving meanwhile.
    pub fn next(&self) -> BoxFuture<'_, Run> {
        Box::pin(async move {
            let mut orders = self.replica.orders();
            loop {
                let (restore, generation) = {
                    let orders = orders.borrow_and_update();
                    (orders.restore.clone(), orders.generation)
                };
                if let Some(Restore { id, at, .. }) = restore.filter(|restore| self.is_new(restore, generation)) {
                    let run =
                        Run { id, generation, author: self.author().await, step: Step::Read { at }, past: None, broken_copies: BTreeMap::new() };
                    if let Some(run) = Box::pin(self.advance(run, |step| matches!(step, Step::Freeze { .. }))).await {
                        return run;
                    }
                }
                if orders.changed().await.is_err() {
                    return std::future::pending().await;
                }
            }
        })
    }

    /// No controller may run meanwhile.
    pub fn restore(&self, run: Run) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let _unlimited = self.lift_quota();
            Box::pin(self.advance(run, |_| false)).await;
        })
    }

    /// Takes steps until the restore has ended, or returns it before a step that it `stops_at`.
    async fn advance(&self, mut run: Run, stops_at: fn(&Step) -> bool) -> Option<Run> {
        let mut delay = Delay::new();
        loop {
            self.report(run.step.status(&run.id, &delay.cause));
            if let Step::Ended(ending) = &run.step {
                tracing::info!(cluster = %self.replica.id.cluster, id = run.id, ?ending, "a restore has ended");
                return None;
            }
            if stops_at(&run.step) {
                return Some(run);
            }
            let result = self.perform(&mut run).await;
            match &result {
                Ok(_) => delay = Delay::new(),
                Err(error) if delay.note(error) => {
                    tracing::warn!(cluster = %self.replica.id.cluster, id = run.id, step = ?run.step, %error, "a step of a restore failed");
                }
                Err(_) => {}
            }
            run.step = match run.step.next(&result, delay.since.elapsed()) {
                Next::Continue(step) => step,
                Next::Retry(step) => {
                    self.report(step.status(&run.id, &delay.cause));
                    delay.pause().await;
                    step
                }
            };
        }
    }

    async fn perform(&self, run: &mut Run) -> Result<Output, RestoreError> {
        let record = |ending: &Ending| {
            let restored = Restored { status: ending.status(&run.id), generation: run.generation };
            self.record_in_place(ending).put(RESTORED, keys::encode(&restored))
        };
        match &run.step {
            Step::Read { at } => {
                let (past, broken_copies) = self.prepare(*at).await?;
                run.broken_copies = broken_copies;
                return Ok(Output::Read(run.past.insert(past).point));
            }
            Step::Freeze { .. } => return self.freeze().await,
            Step::Archive { .. } => {
                let uploaded = self.archiver()?.flush_unless_stalled(FROZEN_UPLOAD_TIMEOUT).await.ok_or(RestoreError::UploadTimeout)?;
                uploaded.map_err(|error| RestoreError::Upload(for_tenant(error)))?;
            }
            &Step::Mark { target, before } => {
                let marker = Marker::Restoring { id: run.id.clone(), generation: run.generation, target, before, author: run.author.clone() };
                self.commit(Txn::default().put(FROZEN, keys::encode(&marker))).await?;
            }
            &(Step::Reread { target: Point { revision, .. }, .. } | Step::Revert { before: revision, .. }) => {
                run.past = Some(self.recall(Moment::Revision(revision)).await.map_err(RestoreError::Recall)?);
            }
            Step::Replace(_) => {
                let past = run.past.as_ref().expect("an earlier step has read the state");
                let InPlace { mut records, warnings } = self.select(&past.state).await;
                rules::note_broken_copies(&mut records, &run.broken_copies);
                self.load(&records).await.map_err(RestoreError::Commit)?;
                return Ok(Output::Replaced(warnings));
            }
            Step::Compact(_) => self.loader.compact().await.map_err(RestoreError::Commit)?,
            Step::Thaw(ending) => self.commit(record(ending).delete(FROZEN)).await?,
            Step::Refuse { reason } => self.commit(record(&Ending::Failed { reason: reason.clone() })).await?,
            Step::Ended(_) => {}
        }
        Ok(Output::Done)
    }

    fn is_new(&self, restore: &Restore, generation: i64) -> bool {
        let done = keys::read::<Restored>(&self.state(), RESTORED);
        let has_failed = self.backup.restore.lock().as_ref().is_some_and(|last| last.id == restore.id && last.phase == RestorePhase::Failed);
        !has_failed && done.is_none_or(|done| done.status.id != restore.id && done.generation < generation)
    }

    /// Returns the state of the moment, and the copies that it needs in vain.
    async fn prepare(&self, at: Moment) -> Result<(Recalled, BTreeMap<String, String>), RestoreError> {
        // Flushed now, so that little is left to upload while the API is frozen.
        self.archiver()?.flush().await.map_err(|error| RestoreError::Recall(for_tenant(error)))?;
        let past = self.recall(at).await.map_err(RestoreError::Recall)?;
        let minor = self.replica.server.minor().map_err(|error| RestoreError::Recall(RecallError::Unreachable(error.to_string())))?;
        self.check_minor(&past.state, minor).await.map_err(RestoreError::Recall)?;
        let records = self.select(&past.state).await.records;
        self.check_quota(&records)?;
        let check = |copy| async move { (self.backup.volumes.find(&copy).await, copy) };
        let mut checks = stream::iter(rules::awaited_copies(&records)).map(check).buffer_unordered(CHECKS_AT_ONCE);
        let mut broken = BTreeMap::new();
        while let Some((found, copy)) = checks.next().await {
            match found {
                Err(RecallError::Unreachable(cause)) => drop(broken.insert(copy.to_string(), cause)),
                found => drop(found.map_err(RestoreError::Recall)?),
            }
        }
        Ok((past, broken))
    }

    /// Each write of the API compares the marker, so none follows it.
    async fn freeze(&self) -> Result<Output, RestoreError> {
        // Small writes still pass on a host that is low on space, so the marker would, and the cluster would stay frozen.
        if !self.replica.store.space_alarms().is_empty() {
            return Err(RestoreError::NoRoom);
        }
        self.commit(Txn::default().put(FROZEN, keys::encode(&Marker::Archiving))).await?;
        Ok(Output::Frozen(self.state().revision()))
    }

    async fn select(&self, past: &Snapshot) -> InPlace {
        let mut selected =
            self.replica.server.cpu().compute("archive", || rules::in_place(past, &self.state(), self.backup.service.clock.now())).await;
        if let (Ok(then), Ok(now)) = (minor_of(past), self.replica.server.minor())
            && then > now
        {
            self.drop_hidden(&mut selected.records, past, now);
        }
        selected
    }

    /// Returns once a comparison finds no difference.
    async fn load(&self, wanted: &Records) -> Result<(), CommitError> {
        while !self.replica.server.cpu().run("archive", self.loader.load(wanted, &self.state())).await? {}
        Ok(())
    }

    async fn commit(&self, txn: Txn) -> Result<(), RestoreError> {
        self.loader.commit(txn).await.map_err(RestoreError::Commit)
    }

    /// Retries a write without which the cluster cannot serve. Logs what delays it, such as a full disk, and reports that for the load `id`.
    async fn persist<T, E: Display, F: Future<Output = Result<T, E>>>(&self, action: &str, id: Option<&str>, write: impl Fn() -> F) -> T {
        let mut delay = Delay::new();
        loop {
            match write().await {
                Ok(done) => return done,
                Err(error) if delay.note(&error) => {
                    tracing::warn!(cluster = %self.replica.id.cluster, action, %error, "a write failed while the cluster is frozen; retrying");
                    if let Some(id) = id {
                        self.report(running(id, None, error.to_string()));
                    }
                }
                Err(_) => {}
            }
            delay.pause().await;
        }
    }

    fn check_quota(&self, wanted: &Records) -> Result<(), RestoreError> {
        let bytes: u64 = wanted.iter().map(|(key, record)| (key.len() + record.value.len()) as u64 + RECORD_OVERHEAD).sum();
        let quota = storage_quota(&self.replica.id.cluster, self.replica.orders().borrow().storage_quota_bytes).unwrap_or(u64::MAX);
        if bytes > quota.max(self.state().memory().live) { Err(RestoreError::OverQuota { bytes, quota }) } else { Ok(()) }
    }

    fn lift_quota(&self) -> Unlimited<'_> {
        self.set_loading(true);
        Unlimited(self)
    }

    fn set_loading(&self, loading: bool) {
        self.backup.loading.store(loading, Ordering::Relaxed);
        self.hooks.apply_quota();
    }

    /// The whole state. Its memory is bounded by the storage quota that it was written under.
    async fn recall(&self, moment: Moment) -> Result<Recalled, RecallError> {
        self.backup.past().recall_charging(moment, &[], None).await
    }

    fn archiver(&self) -> Result<Arc<Archiver>, RestoreError> {
        self.backup.ensure_archiver().ok_or(RestoreError::NoArchive)
    }

    fn report(&self, status: RestoreStatus) {
        if self.backup.restore.lock().replace(status.clone()) != Some(status) {
            self.hooks.report_changed();
        }
    }

    fn state(&self) -> Snapshot {
        self.replica.store.snapshot()
    }
}

/// The failures since the last success.
struct Delay {
    since: Instant,
    /// The last error, or empty.
    cause: String,
    retries: u32,
}

impl Delay {
    fn new() -> Self {
        Self { since: Instant::now(), cause: String::new(), retries: 0 }
    }

    /// Returns whether the error differs from the last one, and so is worth a log line.
    fn note(&mut self, error: &impl Display) -> bool {
        std::mem::replace(&mut self.cause, error.to_string()) != self.cause
    }

    async fn pause(&mut self) {
        sleep(RETRY.delay(self.retries)).await;
        self.retries = self.retries.saturating_add(1);
    }
}

/// Applies the quota again when it is dropped, also with the leadership.
struct Unlimited<'a>(&'a Restorer<'a>);

impl Drop for Unlimited<'_> {
    fn drop(&mut self) {
        self.0.set_loading(false);
    }
}
