//! A cluster's backups on its host: the leader archives, restores, and loads the first state of a clone or a recovered cluster.
//!
//! ```text
//! every replica:  timeline (when each revision was applied)      past.rs: exports and diffs for the API server
//! the leader:     archiver ─▶ bucket ─▶ restore.rs ─▶ rules.rs (which records) ─▶ load.rs (transactions under the marker)
//! `init`:         bucket + recovery key ─▶ recover/ ─▶ the system cluster's first state
//! ```
//!
//! A restore does not replace the Raft group. The leader freezes the API with a replicated marker, commits the difference between the present and
//! the wanted records as ordinary transactions, compacts, and removes the marker. So there is never a second group that could also acknowledge
//! writes, the cost follows the difference and not the size of the cluster, and the next leader finishes what its predecessor began.

mod escrow;
pub mod export;
mod keys;
mod load;
mod own_bucket;
mod past;
pub mod purge;
pub mod recover;
mod restore;
mod rules;
mod urgency;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use wheelhouse_apiserver::{ApiServer, frozen};
use wheelhouse_archive::{Archive, Archiver, ArchiverParts, Bucket, Escrow, RecoveryPublicKey, Retention, Timeline};
use wheelhouse_base::{Clock, Point, SystemClock};
use wheelhouse_fleet::cluster::{NO_ARCHIVE, OWN_BUCKET};
use wheelhouse_kinds::fleet::cluster::backup::RestoreStatus;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_replication::ReplicatedStore;
use wheelhouse_runtime::Metrics;
use wheelhouse_store::Store;

use crate::config::ArchiveFlags;
use crate::replica::Replica;

pub(crate) use restore::Restorer;

/// How long a stopping leader tries to upload its last changes.
const LAST_UPLOAD: Duration = Duration::from_secs(3);

/// Where a host archives.
#[derive(Clone)]
pub struct Backups {
    bucket: Bucket,
    recipient: RecoveryPublicKey,
    retention: Retention,
    /// The hash of the service's CA.
    service: String,
    tenant_endpoints: Vec<String>,
    /// The host's own, which outlives the threads of a throttled cluster.
    runtime: Handle,
}

impl Backups {
    /// `None` if the flags name no archive. A bucket that is away is no error: it must not keep a host from starting.
    pub fn open(flags: &ArchiveFlags, service: String) -> anyhow::Result<Option<Self>> {
        let Some((location, recipient)) = flags.checked()? else { return Ok(None) };
        let retention = Retention { days: flags.archive_days, daily_days: flags.archive_daily_days };
        let tenant_endpoints = flags.tenant_bucket_endpoints.clone();
        Ok(Some(Self { bucket: Bucket::open(location)?, recipient, retention, service, tenant_endpoints, runtime: Handle::current() }))
    }

    /// The replica's group must have its first state.
    fn archiver(&self, replica: &Replica, archive: Archive, escrow: Escrow) -> Archiver {
        let founding = keys::read::<keys::Founded>(&replica.store.snapshot(), keys::FOUNDED).filter(|founded| founded.revision > 0);
        let founded = founding.map_or(0, |founded| founded.revision);
        let rebuilt_from = founding.map(|founded| Point { revision: founded.from.revision, time: founded.time() });
        let (store, timeline) = (Arc::new(replica.store.clone()), replica.backup.timeline.clone());
        Archiver::new(ArchiverParts { archive, store, timeline, escrow, retention: self.retention, founded, rebuilt_from, urgency: urgency::of })
    }

    /// The archive of `bundle`'s cluster, read and written at the expense of `server`'s.
    fn archive(&self, bundle: &ClusterBundle, server: &ApiServer) -> Archive {
        Archive::new(self.bucket.clone(), bundle.cluster.clone(), &bundle.archive_keys()).charged_to(server.cpu().clone(), server.metrics())
    }
}

/// One replica's part in its cluster's backups.
pub(crate) struct ReplicaBackup {
    pub timeline: Timeline,
    archive: Option<Archive>,
    /// Of this replica's latest leadership.
    archiver: Mutex<Option<Arc<Archiver>>>,
    /// For the tenant's own bucket, or what is wrong with its settings.
    copy: Mutex<Option<Result<Arc<Archiver>, String>>>,
    restore: Mutex<Option<RestoreStatus>>,
    loading: AtomicBool,
}

/// What a leader tells the fleet.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct BackupReport {
    pub restore: Option<RestoreStatus>,
    pub archive_problem: String,
}

impl ReplicaBackup {
    /// Also gives `server` the cluster's past.
    pub fn new(backups: Option<&Backups>, bundle: &ClusterBundle, store: &ReplicatedStore, server: &ApiServer) -> Self {
        let (timeline, archive) = (Timeline::new(Arc::new(SystemClock)), backups.map(|backups| backups.archive(bundle, server)));
        let past =
            past::ClusterPast { store: store.clone(), timeline: timeline.clone(), archive: archive.clone(), transit: server.transit().clone() };
        server.set_past(Arc::new(past));
        Self { timeline, archive, archiver: Mutex::default(), copy: Mutex::default(), restore: Mutex::default(), loading: AtomicBool::new(false) }
    }

    /// The quota does not apply meanwhile: a restore may be the way out of a full cluster, and its result was checked before.
    pub fn is_loading(&self) -> bool {
        self.loading.load(Ordering::Relaxed)
    }

    pub fn report(&self) -> BackupReport {
        let problem = if self.archive.is_none() { Some(NO_ARCHIVE.to_owned()) } else { self.archiver().and_then(|archiver| archiver.problem()) };
        let of_copy = || self.copy.lock().clone()?.map_or_else(Some, |archiver| archiver.problem()).map(|problem| format!("{OWN_BUCKET}{problem}"));
        BackupReport { restore: self.restore.lock().clone(), archive_problem: problem.or_else(of_copy).unwrap_or_default() }
    }

    fn archiver(&self) -> Option<Arc<Archiver>> {
        self.archiver.lock().clone()
    }
}

impl Replica {
    /// Uploads what is still waiting, before a leader stops. A deleted or suspended cluster has no next leader to do it.
    pub(crate) async fn archive_last_changes(&self) {
        let leads = self.store.leadership().borrow().leader == Some(self.id.replica);
        let has_state = || self.store.load().is_ok() && !frozen::is_frozen(&self.store.snapshot());
        let Some(archiver) = self.backup.archiver().filter(|_| leads && has_state()) else { return };
        match tokio::time::timeout(LAST_UPLOAD, archiver.flush()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(replica = %self.id, error = error.detailed(), "failed to archive the last changes"),
            Err(_) => tracing::warn!(replica = %self.id, "timed out archiving the last changes"),
        }
    }

    /// Called before each scrape of the host's metrics. Followers report 0.
    pub(crate) fn update_archive_metrics(&self, metrics: &Metrics) {
        if self.backup.archive.is_none() {
            return;
        }
        let archiver = self.backup.archiver().filter(|_| self.store.leadership().borrow().here);
        let lag = archiver.and_then(|archiver| archiver.behind_since()).map_or(0.0, |since| SystemClock.now().since(since).as_secs_f64());
        let help = "Age of the oldest change that is not archived, node heartbeats aside.";
        metrics.gauge("wheelhouse_archive_lag_seconds", help, &[("cluster", self.id.cluster.as_str())]).set(lag);
    }
}
