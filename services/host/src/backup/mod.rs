//! A cluster's backups on its host: the leader archives, restores, and loads the first state of a clone or a recovered cluster.
//!
//! ```text
//! every replica:  timeline (when each revision was applied)      past.rs: exports and diffs for the API server
//! the leader:     archiver ─▶ bucket ─▶ restore.rs ─▶ rules.rs (which records) ─▶ load.rs (transactions under the marker)
//! on a stop:      stopping.rs (the last upload)                  stopped.rs: the system cluster's leader checks what has no leader
//! `init`:         bucket + recovery key ─▶ recover/ ─▶ the system cluster's first state
//! ```
//!
//! A restore does not replace the Raft group. The leader freezes the API with a replicated marker, commits the difference between the present and
//! the wanted records as ordinary transactions, compacts, and removes the marker. So there is never a second group that could also acknowledge
//! writes, the cost follows the difference and not the size of the cluster, and the next leader finishes what its predecessor began.

mod escrow;
pub mod export;
pub(crate) mod keys;
mod leading;
pub(crate) mod load;
mod own_bucket;
mod past;
pub mod probe;
pub mod purge;
pub mod recover;
mod restore;
mod rules;
mod source;
mod stopped;
mod stopping;
mod urgency;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use wheelhouse_apiserver::ApiServer;
use wheelhouse_archive::{Archive, Archiver, ArchiverParts, Bucket, Escrow, RecoveryPublicKey, Retention, Timeline};
use wheelhouse_base::{Clock, Revision, SystemClock};
use wheelhouse_fleet::cluster::archiving::ReplicaReport;
use wheelhouse_fleet::cluster::{NO_ARCHIVE, OWN_BUCKET};
use wheelhouse_kinds::fleet::cluster::backup::RestoreStatus;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_replication::ReplicatedStore;
use wheelhouse_runtime::Metrics;
use wheelhouse_store::Store;

use crate::config::ArchiveFlags;
use crate::replica::Replica;

pub(crate) use restore::Restorer;
pub(crate) use stopping::upload_last_changes;

/// Where a host archives.
#[derive(Clone)]
pub struct Backups {
    bucket: Bucket,
    location: String,
    recipient: watch::Sender<RecoveryPublicKey>,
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
        Ok(Some(Self::new(Bucket::open(location)?, recover::canonical(location), recipient, flags, service)))
    }

    /// Opens the archive that another host has set up. A folder is not touched yet, so it may be unmounted or hanging.
    pub(crate) fn inherit(flags: &ArchiveFlags, service: String) -> anyhow::Result<Option<Self>> {
        let Some((location, recipient)) = flags.checked()? else { return Ok(None) };
        Ok(Some(Self::new(Bucket::open_existing(location)?, location.trim_end_matches('/').to_owned(), recipient, flags, service)))
    }

    fn new(bucket: Bucket, location: String, recipient: RecoveryPublicKey, flags: &ArchiveFlags, service: String) -> Self {
        let retention = Retention { days: flags.archive_days, daily_days: flags.archive_daily_days };
        let tenant_endpoints = flags.tenant_bucket_endpoints.clone();
        let recipient = watch::Sender::new(recipient);
        Self { bucket, location, recipient, retention, service, tenant_endpoints, runtime: Handle::current() }
    }

    /// The clients of destinations, whose buckets follow the rules of tenants' own archives.
    pub(crate) fn outlets(&self, egress: wheelhouse_runtime::egress::Egress) -> wheelhouse_delivery::Outlets {
        wheelhouse_delivery::Outlets::new(egress, self.tenant_endpoints.clone(), self.runtime.clone())
    }

    pub(crate) fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    /// Fails if the bucket is another service's.
    pub(crate) async fn claim(&self) -> Result<(), wheelhouse_archive::ArchiveError> {
        self.bucket.claim(&self.service).await
    }

    /// Makes this host's leaders seal their clusters' keys for `key`, unless they do already.
    pub(crate) fn set_recipient(&self, key: &RecoveryPublicKey) {
        if self.recipient.send_if_modified(|recipient| std::mem::replace(recipient, key.clone()) != *key) {
            tracing::info!(%key, "switched to the service's recovery key");
        }
    }

    fn recipient(&self) -> RecoveryPublicKey {
        self.recipient.borrow().clone()
    }

    /// Returns once the recovery key differs from `old`.
    async fn recipient_replaced(&self, old: &RecoveryPublicKey) {
        // The sender is a field of `self`, so the wait cannot fail.
        let _ = self.recipient.subscribe().wait_for(|key| key != old).await;
    }

    /// The replica's group must have its first state.
    fn archiver(&self, replica: &Replica, archive: Archive, escrow: Escrow) -> Archiver {
        let founding = keys::read::<keys::Founded>(&replica.store.snapshot(), keys::FOUNDED).filter(|founded| founded.revision > 0);
        let founded = founding.map_or(0, |founded| founded.revision);
        let rebuilt_from = founding.and_then(keys::Founded::rebuilt_from);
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
    /// Of a leader that serves no clients: how the upload up to a revision went.
    last_upload: Mutex<Option<(Revision, ReplicaReport)>>,
}

/// What a replica tells the fleet.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct BackupReport {
    pub restore: Option<RestoreStatus>,
    pub archive_problem: String,
    pub archiving: ReplicaReport,
}

impl ReplicaBackup {
    /// Also gives `server` the cluster's past.
    pub fn new(backups: Option<&Backups>, bundle: &ClusterBundle, store: &ReplicatedStore, server: &ApiServer) -> Self {
        let followed = store.clone();
        let timeline = Timeline::new(Arc::new(SystemClock)).with_interruptions(move || followed.last_interruption());
        let archive = backups.map(|backups| backups.archive(bundle, server));
        let past =
            past::ClusterPast { store: store.clone(), timeline: timeline.clone(), archive: archive.clone(), transit: server.transit().clone() };
        server.set_past(Arc::new(past));
        Self {
            timeline,
            archive,
            archiver: Mutex::default(),
            copy: Mutex::default(),
            restore: Mutex::default(),
            loading: AtomicBool::new(false),
            last_upload: Mutex::default(),
        }
    }

    /// The quota does not apply meanwhile: a restore may be the way out of a full cluster, and its result was checked before.
    pub fn is_loading(&self) -> bool {
        self.loading.load(Ordering::Relaxed)
    }

    fn problem(&self) -> String {
        let problem = if self.archive.is_none() { Some(NO_ARCHIVE.to_owned()) } else { self.archiver().and_then(|archiver| archiver.problem()) };
        let of_copy = || self.copy.lock().clone()?.map_or_else(Some, |archiver| archiver.problem()).map(|problem| format!("{OWN_BUCKET}{problem}"));
        problem.or_else(of_copy).unwrap_or_default()
    }

    fn archiver(&self) -> Option<Arc<Archiver>> {
        self.archiver.lock().clone()
    }

    fn copy_archiver(&self) -> Option<Arc<Archiver>> {
        self.copy.lock().clone()?.ok()
    }
}

impl Replica {
    /// `revision` is the one that is reported with it.
    pub(crate) fn backup_report(&self, is_leader: bool, revision: Revision) -> BackupReport {
        let backup = &self.backup;
        let archiving = match (self.serves, is_leader) {
            (true, true) if !backup.archiver().is_some_and(|archiver| archiver.has_backup()) => ReplicaReport::Starting,
            (true, _) => ReplicaReport::Serving,
            (false, true) => match backup.last_upload.lock().clone() {
                Some((reached, report)) if reached >= revision => report,
                _ => ReplicaReport::Quiet,
            },
            (false, false) => ReplicaReport::Quiet,
        };
        if is_leader {
            BackupReport { restore: backup.restore.lock().clone(), archive_problem: backup.problem(), archiving }
        } else {
            BackupReport { archiving, ..BackupReport::default() }
        }
    }

    /// Called before each scrape of the host's metrics. Followers report 0.
    pub(crate) fn update_archive_metrics(&self, metrics: &Metrics) {
        if self.id.cluster.is_system() {
            let count = if self.store.leadership().borrow().here { stopped::count_unarchived(&self.store.snapshot()) } else { 0 };
            let help = "Clusters whose condition Archived is false, own buckets aside. The system cluster's leader counts them.";
            metrics.gauge("wheelhouse_clusters_not_archived", help, &[]).set(count as f64);
        }
        if self.backup.archive.is_none() {
            return;
        }
        let archiver = self.backup.archiver().filter(|_| self.store.leadership().borrow().here);
        let lag = archiver.and_then(|archiver| archiver.behind_since()).map_or(0.0, |since| SystemClock.now().since(since).as_secs_f64());
        let help = "Age of the oldest change that is not archived, node heartbeats aside.";
        metrics.gauge("wheelhouse_archive_lag_seconds", help, &[("cluster", self.id.cluster.as_str())]).set(lag);
    }
}
