//! A leader's restores, step by step. Each step can be repeated by the next leader.
//!
//! ```text
//! in place:  read the moment ─▶ freeze ─▶ archive the present ─▶ replace records ─▶ compact ─▶ thaw
//!            '──── a failure here changes nothing ────────────'   '── retried until it is done ──'
//! ```

mod found;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use wheelhouse_apiserver::frozen::is_frozen;
use wheelhouse_apiserver::past::{RecallError, Recalled};
use wheelhouse_archive::{Archiver, Escrow};
use wheelhouse_base::{Moment, Point, Revision, Term};
use wheelhouse_kinds::fleet::cluster::backup::{Restore, RestorePhase, RestoreStatus};
use wheelhouse_kinds::fleet::cluster::storage_quota;
use wheelhouse_mvcc::{Fence, RECORD_OVERHEAD, Snapshot, Txn};
use wheelhouse_store::{CommitError, Store};

use super::escrow::Escrowed;
use super::keys::{self, FROZEN, Marker, RESTORED, Restored};
use super::load::Loader;
use super::past::ClusterPast;
use super::rules::{self, Records};
use super::{NO_ARCHIVE, own_bucket};
use crate::host::Host;
use crate::replica::Replica;

const RETRY: Duration = Duration::from_millis(500);

/// How long a restore that has changed nothing waits for a bucket that is away.
const BUCKET_TIMEOUT: Duration = Duration::from_secs(20);

/// How long the API stays frozen while the present state is being archived.
const FROZEN_UPLOAD_TIMEOUT: Duration = Duration::from_secs(10);

/// For writes that were already on their way to the leader when it froze the API.
const SETTLE: Duration = Duration::from_millis(200);

pub(crate) struct Restorer<'a> {
    host: &'a Arc<Host>,
    replica: &'a Replica,
    loader: Loader<'a>,
}

/// A restore whose moment has been read.
pub(crate) struct Prepared {
    id: String,
    generation: i64,
    past: Recalled,
}

impl<'a> Restorer<'a> {
    pub fn new(host: &'a Arc<Host>, replica: &'a Replica, term: Term) -> Self {
        *replica.backup.archiver.lock() = None;
        *replica.backup.restore.lock() = None;
        Self { host, replica, loader: Loader { store: &replica.store, fence: Fence { term } } }
    }

    /// Returns when the cluster has a whole state: loads its origin, finishes an interrupted restore, or waits for an import.
    /// Returns whether a new group was loaded.
    pub async fn settle(&self) -> bool {
        let is_new = self.found().await;
        loop {
            let state = self.state();
            match keys::read(&state, FROZEN) {
                None if !is_frozen(&state) => break,
                Some(Marker::Archiving) => self.persist("", || self.loader.commit(Txn::default().delete(FROZEN))).await,
                Some(Marker::Restoring { id, generation, target, before }) => self.resume(id, generation, target, before).await,
                Some(Marker::Founding { .. }) | None => keys::changed(&self.replica.store, FROZEN, state.revision()).await,
            }
        }
        if let Some(restored) = keys::read::<Restored>(&self.state(), RESTORED) {
            self.report(restored.status);
        }
        is_new
    }

    /// Archives until it is dropped.
    pub async fn archive(&self) {
        if let Some((archiver, backups)) = self.archiver().zip(self.host.backups.as_ref()) {
            tokio::join!(archiver.run(), own_bucket::run(backups, self.replica));
        }
        std::future::pending().await
    }

    /// Returns when something else, such as an import, has frozen the cluster.
    pub async fn frozen(&self) {
        loop {
            let revision = match self.state() {
                state if is_frozen(&state) => return,
                state => state.revision(),
            };
            keys::changed(&self.replica.store, FROZEN, revision).await;
        }
    }

    /// Returns the next restore that can be carried out. The cluster keeps serving meanwhile.
    pub async fn next(&self) -> Prepared {
        let mut orders = self.replica.orders();
        loop {
            let (restore, generation) = {
                let orders = orders.borrow_and_update();
                (orders.restore.clone(), orders.generation)
            };
            if let Some(restore) = restore.filter(|restore| self.is_new(restore, generation)) {
                self.report(running(&restore.id, None, String::new()));
                match self.prepare(&restore).await {
                    Ok(past) => return Prepared { id: restore.id, generation, past },
                    Err(reason) => self.fail(&restore.id, generation, reason).await,
                }
            }
            if orders.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// No controller may run meanwhile.
    pub async fn restore(&self, Prepared { id, generation, past }: Prepared) {
        let _unlimited = self.lift_quota();
        self.report(running(&id, Some(past.point), String::new()));
        let before = match self.freeze().await {
            Ok(before) => before,
            Err(reason) => return self.fail(&id, generation, reason).await,
        };
        let marker = keys::encode(&Marker::Restoring { id: id.clone(), generation, target: past.point, before });
        self.persist(&id, || self.loader.commit(Txn::default().put(FROZEN, marker.clone()))).await;
        self.replace(&past.state, Restored { status: succeeded(&id, past.point), generation }).await;
    }

    fn is_new(&self, restore: &Restore, generation: i64) -> bool {
        let done = keys::read::<Restored>(&self.state(), RESTORED);
        let has_failed = self.replica.backup.restore.lock().as_ref().is_some_and(|last| last.id == restore.id && last.phase == RestorePhase::Failed);
        !has_failed && done.is_none_or(|done| done.status.id != restore.id && done.generation < generation)
    }

    async fn prepare(&self, restore: &Restore) -> Result<Recalled, String> {
        let archiver = self.archiver().ok_or(NO_ARCHIVE)?;
        let deadline = Instant::now() + BUCKET_TIMEOUT;
        let past = loop {
            // Flushed now, so that little is left to upload while the API is frozen.
            let recalled = match archiver.flush().await {
                Ok(()) => self.recall(restore.at).await,
                Err(error) => Err(super::past::for_tenant(error)),
            };
            match recalled {
                Err(RecallError::Unavailable(_)) if Instant::now() < deadline => sleep(RETRY).await,
                recalled => break recalled.map_err(|error| error.to_string())?,
            }
        };
        self.check_quota(&self.replica.server.cpu().compute("archive", || rules::in_place(&past.state, &self.state())).await)?;
        Ok(past)
    }

    /// Returns the last revision before the restore, once that can be restored itself.
    async fn freeze(&self) -> Result<Revision, String> {
        let archiver = self.archiver().ok_or(NO_ARCHIVE)?;
        // Small writes still pass on a host that is low on space, so the marker would, and the cluster would stay frozen.
        if !self.replica.store.space_alarms().is_empty() {
            return Err("a host of this cluster is short of disk space or memory; try again when the operator has made room".to_owned());
        }
        self.loader.commit(Txn::default().put(FROZEN, keys::encode(&Marker::Archiving))).await.map_err(|error| error.to_string())?;
        sleep(SETTLE).await;
        let before = self.state().revision();
        match timeout(FROZEN_UPLOAD_TIMEOUT, archiver.flush()).await {
            Ok(Ok(())) => Ok(before),
            Ok(Err(error)) => Err(format!("failed to archive the present state first: {error}")),
            Err(_) => Err("timed out archiving the present state first".to_owned()),
        }
    }

    /// Continues a predecessor's restore, or takes it back if its moment was only in that leader's history.
    async fn resume(&self, id: String, generation: i64, target: Point, before: Revision) {
        let _unlimited = self.lift_quota();
        self.report(running(&id, Some(target), String::new()));
        loop {
            let (recalled, status) = match self.recall(Moment::Revision(target.revision)).await {
                Err(RecallError::Unreachable(reason)) => (self.recall(Moment::Revision(before)).await, failed(&id, reason)),
                recalled => (recalled, succeeded(&id, target)),
            };
            match recalled {
                Ok(past) => return self.replace(&past.state, Restored { status, generation }).await,
                Err(error) => self.report(running(&id, Some(target), error.to_string())),
            }
            sleep(RETRY).await;
        }
    }

    async fn replace(&self, past: &Snapshot, restored: Restored) {
        let wanted = self.replica.server.cpu().compute("archive", || rules::in_place(past, &self.state())).await;
        self.load(&restored.status.id, &wanted, Txn::default().put(RESTORED, keys::encode(&restored))).await;
        tracing::info!(cluster = %self.replica.id.cluster, id = restored.status.id, phase = ?restored.status.phase, "finished a restore");
        self.report(restored.status);
    }

    /// Replaces the records, compacts, and commits `finish` with the removal of the marker.
    async fn load(&self, id: &str, wanted: &Records, finish: Txn) {
        let cpu = self.replica.server.cpu();
        while !self.persist(id, || async { cpu.run("archive", self.loader.load(wanted, &self.state())).await }).await {}
        self.persist(id, || self.loader.compact()).await;
        self.persist(id, || self.loader.commit(finish.clone().delete(FROZEN))).await;
    }

    /// Records the failure, so that the next leader does not carry out a restore that its tenant was told has failed.
    async fn fail(&self, id: &str, generation: i64, reason: String) {
        tracing::info!(cluster = %self.replica.id.cluster, id, reason, "refused a restore");
        let restored = Restored { status: failed(id, reason), generation };
        if let Err(error) = self.loader.commit(Txn::default().put(RESTORED, keys::encode(&restored))).await {
            tracing::warn!(cluster = %self.replica.id.cluster, %error, "failed to record a refused restore");
        }
        self.report(restored.status);
    }

    /// Retries a write until it succeeds, and reports what delays it, such as a full disk.
    async fn persist<T, F: Future<Output = Result<T, CommitError>>>(&self, id: &str, write: impl Fn() -> F) -> T {
        loop {
            match write().await {
                Ok(done) => return done,
                Err(_) if id.is_empty() => {}
                Err(error) => self.report(running(id, None, error.to_string())),
            }
            sleep(RETRY).await;
        }
    }

    fn check_quota(&self, wanted: &Records) -> Result<(), String> {
        let bytes: u64 = wanted.iter().map(|(key, record)| (key.len() + record.value.len()) as u64 + RECORD_OVERHEAD).sum();
        let quota = storage_quota(&self.replica.id.cluster, self.replica.orders().borrow().storage_quota_bytes).unwrap_or(u64::MAX);
        if bytes > quota.max(self.state().memory().live) {
            return Err(format!("that state has {} MiB, and the storage quota is {} MiB; ask the operator to raise it", bytes >> 20, quota >> 20));
        }
        Ok(())
    }

    fn lift_quota(&self) -> Unlimited<'a> {
        Unlimited::set(self.replica, true);
        Unlimited(self.replica)
    }

    /// The whole state. Its memory is bounded by the storage quota that it was written under.
    async fn recall(&self, moment: Moment) -> Result<Recalled, RecallError> {
        let (replica, backup) = (self.replica, &self.replica.backup);
        let transit = replica.server.transit().clone();
        let past = ClusterPast { store: replica.store.clone(), timeline: backup.timeline.clone(), archive: backup.archive.clone(), transit };
        past.recall_charging(moment, &[], None).await
    }

    /// The archiver of this leadership. It must not be asked for before the group has its first state.
    fn archiver(&self) -> Option<Arc<Archiver>> {
        let (backups, backup) = (self.host.backups.as_ref()?, &self.replica.backup);
        let archive = backup.archive.clone()?;
        let start = || {
            let (bundle, orders) = (self.replica.bundle().clone(), self.replica.orders());
            let (host, operator_key) = (self.host.file.clone(), self.host.keys.operator.clone());
            let secrets = move || keys::encode(&Escrowed::new(&bundle, &orders.borrow(), &host, &operator_key.get())).to_vec().into();
            let escrow = Escrow { service: backups.service.clone(), recipient: backups.recipient.clone(), secrets: Box::new(secrets) };
            Arc::new(backups.archiver(self.replica, archive, escrow))
        };
        Some(Arc::clone(backup.archiver.lock().get_or_insert_with(start)))
    }

    fn report(&self, status: RestoreStatus) {
        if self.replica.backup.restore.lock().replace(status.clone()) != Some(status) {
            self.host.replica_changed();
        }
    }

    fn state(&self) -> Snapshot {
        self.replica.store.snapshot()
    }
}

/// Applies the quota again when it is dropped, also with the leadership.
struct Unlimited<'a>(&'a Replica);

impl Unlimited<'_> {
    fn set(replica: &Replica, loading: bool) {
        replica.backup.loading.store(loading, Ordering::Relaxed);
        replica.apply_quota(&replica.orders().borrow());
    }
}

impl Drop for Unlimited<'_> {
    fn drop(&mut self) {
        Self::set(self.0, false);
    }
}

fn running(id: &str, restored: Option<Point>, message: String) -> RestoreStatus {
    RestoreStatus { id: id.to_owned(), phase: RestorePhase::Running, restored, message }
}

fn succeeded(id: &str, point: Point) -> RestoreStatus {
    RestoreStatus { phase: RestorePhase::Succeeded, ..running(id, Some(point), String::new()) }
}

fn failed(id: &str, message: String) -> RestoreStatus {
    RestoreStatus { phase: RestorePhase::Failed, ..running(id, None, message) }
}
