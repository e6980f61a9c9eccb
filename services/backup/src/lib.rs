//! A cluster's backups on its host: the leader archives, restores, and loads the first state of a clone or a recovered cluster.
//!
//! ```text
//! every replica:  timeline (when each revision was applied)      past.rs: exports and diffs for the API server
//! the leader:     archiver ─▶ bucket ─▶ restore.rs ─▶ rules.rs (which records) ─▶ load.rs (transactions under the marker)
//! on a stop:      stopping.rs (the last upload)                  stopped.rs: the system cluster's leader checks what has no leader
//! volumes:        node ─▶ volumes/ ─▶ bucket ─▶ volumes/ ─▶ another node
//! `init`:         bucket + recovery key ─▶ recover/ ─▶ the system cluster's first state
//! ```
//!
//! A restore does not replace the Raft group. The leader freezes the API with a replicated marker, commits the difference between the present and
//! the wanted records as ordinary transactions, compacts, and removes the marker. So there is never a second group that could also acknowledge
//! writes, the cost follows the difference and not the size of the cluster, and the next leader finishes what its predecessor began.
//!
//! The crate does not know the host. It is given a [`Service`] with the bucket and the clock, a
//! [`Replica`] with the store, and a leader's [`Hooks`].

mod escrow;
pub mod export;
pub mod flags;
mod holder;
pub mod keys;
mod leading;
mod load;
mod own_bucket;
mod parts;
mod past;
mod probing;
pub mod purge;
pub mod recover;
mod restore;
mod rota;
mod rules;
mod source;
mod stopped;
mod stopping;
#[cfg(test)]
mod tests;
mod urgency;
pub mod volumes;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use wheelhouse_apiserver::ApiServer;
use wheelhouse_archive::{Archive, Archiver, ArchiverParts, Bucket, Escrow, Feature, RecoveryPublicKey, Retention, Timeline, Uplink};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_fleet::cluster::archiving::ReplicaReport;
use wheelhouse_fleet::cluster::{NO_ARCHIVE, OWN_BUCKET};
use wheelhouse_kinds::fleet::cluster::backup::RestoreStatus;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_runtime::Metrics;

use crate::flags::{ArchiveFlags, Timers};

pub use load::Loader;
pub use parts::{Group, Hooks, Id, Replica, Service};
pub use past::has_first_objects;
pub use restore::{Restorer, Run};
pub use stopping::upload_last_changes;

/// Where a host archives.
#[derive(Clone)]
pub struct Backups {
    bucket: Bucket,
    location: String,
    recipient: watch::Sender<RecoveryPublicKey>,
    retention: Retention,
    timers: Timers,
    /// The hash of the service's CA.
    service: String,
    tenant_endpoints: Vec<String>,
    /// Shared by all tenants' buckets, so that none of them can hold up the service's.
    tenant_uplink: Uplink,
    /// What the last probe of the bucket found.
    lacking: Arc<Mutex<Vec<Feature>>>,
    /// The host's own, which outlives the threads of a throttled cluster.
    runtime: Handle,
    /// When this host recovered the service, or changed its location.
    moved_at: Arc<Mutex<Option<Timestamp>>>,
}

impl Backups {
    /// `None` if the flags name no archive. A bucket that is away is no error: it must not keep a host from starting.
    pub fn open(flags: &ArchiveFlags, data_dir: &Path, service: String) -> anyhow::Result<Option<Self>> {
        let Some((location, recipient)) = flags.checked()? else { return Ok(None) };
        Ok(Some(Self::new(Bucket::open_on_host(location, data_dir, true)?, recover::canonical(location), recipient, flags, service)))
    }

    /// Opens the archive that another host has set up. A folder is not touched yet, so it may be unmounted or hanging.
    pub fn inherit(flags: &ArchiveFlags, data_dir: &Path, service: String) -> anyhow::Result<Option<Self>> {
        let Some((location, recipient)) = flags.checked()? else { return Ok(None) };
        let bucket = Bucket::open_on_host(location, data_dir, false)?;
        Ok(Some(Self::new(bucket, location.trim_end_matches('/').to_owned(), recipient, flags, service)))
    }

    /// Archives to an open `bucket`. `flags` supply the retention, the timers and the tenants' endpoints.
    pub fn new(bucket: Bucket, location: String, recipient: RecoveryPublicKey, flags: &ArchiveFlags, service: String) -> Self {
        let retention = Retention { days: flags.archive_days, daily_days: flags.archive_daily_days };
        let tenant_endpoints = flags.tenant_bucket_endpoints.clone();
        let recipient = watch::Sender::new(recipient);
        let timers = flags.timers;
        Self {
            bucket,
            location,
            recipient,
            retention,
            timers,
            service,
            tenant_endpoints,
            tenant_uplink: Uplink::default(),
            lacking: Arc::default(),
            runtime: Handle::current(),
            moved_at: Arc::default(),
        }
    }

    pub fn timers(&self) -> Timers {
        self.timers
    }

    /// The S3-compatible endpoints at which tenants may have buckets.
    pub fn tenant_endpoints(&self) -> &[String] {
        &self.tenant_endpoints
    }

    /// Where the connections to tenants' buckets run.
    pub fn runtime(&self) -> &Handle {
        &self.runtime
    }

    pub fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    /// Notes that the bucket may be an earlier copy, or empty. After the next [`Self::claim`], the
    /// audit logs skip the sequences that they may have used elsewhere.
    pub fn note_move(&self, now: Timestamp) {
        *self.moved_at.lock() = Some(now);
    }

    /// Fails if the bucket is another service's.
    pub async fn claim(&self) -> Result<(), wheelhouse_archive::ArchiveError> {
        self.bucket.claim(&self.service).await?;
        let moved_at = *self.moved_at.lock();
        if let Some(time) = moved_at {
            self.bucket.raise_sequence_floor(time).await?;
        }
        Ok(())
    }

    /// Makes this host's leaders seal their clusters' keys for `key`, unless they do already.
    pub fn set_recipient(&self, key: &RecoveryPublicKey) {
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
    fn archiver(&self, backup: &ReplicaBackup, archive: Archive, escrow: Escrow) -> Archiver {
        let founding = keys::read::<keys::Founded>(&backup.replica.store.snapshot(), keys::FOUNDED).filter(|founded| founded.revision > 0);
        let founded = founding.map_or(0, |founded| founded.revision);
        let rebuilt_from = founding.and_then(keys::Founded::rebuilt_from);
        let store = Arc::clone(&backup.replica.store);
        let timeline = backup.timeline.clone();
        Archiver::new(ArchiverParts { archive, store, timeline, escrow, retention: self.retention, founded, rebuilt_from, urgency: urgency::of })
            .with_cut_after(backup.upload_wait())
    }

    /// The archive of `bundle`'s cluster, read and written at the expense of `server`'s.
    fn archive(&self, bundle: &ClusterBundle, server: &ApiServer) -> Archive {
        Archive::new(self.bucket.clone(), bundle.cluster.clone(), &bundle.archive_keys()).charged_to(server.cpu().clone(), server.metrics())
    }
}

/// One replica's part in its cluster's backups.
pub struct ReplicaBackup {
    service: Arc<Service>,
    replica: Arc<Replica>,
    timeline: Timeline,
    archive: Option<Archive>,
    volumes: Arc<volumes::VolumeBackups>,
    /// As this replica last found it while it led.
    volume_health: Mutex<Option<volumes::Health>>,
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
pub struct BackupReport {
    pub restore: Option<RestoreStatus>,
    pub archive_problem: String,
    pub archiving: ReplicaReport,
    /// Only from a leader whose cluster copies its volumes.
    pub volumes: Option<volumes::Health>,
}

impl ReplicaBackup {
    /// Also gives the API server the cluster's past, and the routes for copies of volumes.
    pub fn new(service: Arc<Service>, replica: Arc<Replica>) -> Self {
        let group = Arc::clone(&replica.group);
        let timeline = Timeline::new(Arc::clone(&service.clock)).with_interruptions(move || group.last_interruption());
        let archive = service.backups.as_ref().map(|backups| backups.archive(&replica.bundle, &replica.server));
        let backup = Self {
            volumes: volumes::VolumeBackups::new(&service, &replica, archive.clone()),
            volume_health: Mutex::default(),
            service,
            replica,
            timeline,
            archive,
            archiver: Mutex::default(),
            copy: Mutex::default(),
            restore: Mutex::default(),
            loading: AtomicBool::new(false),
            last_upload: Mutex::default(),
        };
        backup.replica.server.set_past(Arc::new(backup.past()));
        backup.replica.server.set_volume_routes(backup.volumes.clone());
        backup
    }

    /// It must follow the store for as long as the replica runs.
    pub fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    /// The quota does not apply meanwhile: a restore may be the way out of a full cluster, and its result was checked before.
    pub fn is_loading(&self) -> bool {
        self.loading.load(Ordering::Relaxed)
    }

    /// The API server keeps one, so it must not hold the server.
    fn past(&self) -> past::ClusterPast {
        past::ClusterPast {
            cluster: self.replica.id.cluster.clone(),
            store: Arc::clone(&self.replica.store),
            clock: Arc::clone(&self.service.clock),
            timeline: self.timeline.clone(),
            archive: self.archive.clone(),
            transit: self.replica.server.transit().clone(),
            volumes: Arc::clone(&self.volumes),
            source: source::Own::new(&self.service, &self.replica),
        }
    }

    fn upload_wait(&self) -> Duration {
        self.replica.timers(&self.service).archive_upload()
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

    /// `revision` is the one that is reported with it.
    pub fn report(&self, is_leader: bool, revision: Revision) -> BackupReport {
        let archiving = match (self.replica.serves, is_leader) {
            (true, true) if !self.archiver().is_some_and(|archiver| archiver.has_backup()) => ReplicaReport::Starting,
            (true, _) => ReplicaReport::Serving,
            (false, true) => match self.last_upload.lock().clone() {
                Some((reached, report)) if reached >= revision => report,
                _ => ReplicaReport::Quiet,
            },
            (false, false) => ReplicaReport::Quiet,
        };
        if is_leader {
            let volumes = self.volume_health.lock().clone();
            BackupReport { restore: self.restore.lock().clone(), archive_problem: self.problem(), archiving, volumes }
        } else {
            BackupReport { archiving, ..BackupReport::default() }
        }
    }

    /// Called before each scrape of the host's metrics. Followers report 0.
    pub fn update_metrics(&self, metrics: &Metrics) {
        if self.replica.id.cluster.is_system() {
            let count = if self.replica.store.leadership().borrow().here { stopped::count_unarchived(&self.replica.store.snapshot()) } else { 0 };
            let help = "Clusters whose condition Archived is false, own buckets aside. The system cluster's leader counts them.";
            metrics.gauge("wheelhouse_clusters_not_archived", help, &[]).set(count as f64);
        }
        if self.archive.is_none() {
            return;
        }
        let archiver = self.archiver().filter(|_| self.replica.store.leadership().borrow().here);
        let lag = archiver.and_then(|archiver| archiver.behind_since()).map_or(0.0, |since| self.service.clock.now().since(since).as_secs_f64());
        let help = "Age of the oldest change that is not archived, node heartbeats aside.";
        let labels = [("cluster", self.replica.id.cluster.as_str())];
        metrics.gauge("wheelhouse_archive_lag_seconds", help, &labels).set(lag);
        metrics.gauge("wheelhouse_archive_wait_seconds", "How long a change may wait for its upload.", &labels).set(self.upload_wait().as_secs_f64());
    }
}
