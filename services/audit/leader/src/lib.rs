//! The audit logs on a host: one for each tenant's cluster, and one for each account, which the system cluster keeps.
//!
//! ```text
//! API server ─▶ recorder.rs ─┐
//! tenant API ─▶ routes.rs ───┴▶ spools.rs ─ peers.rs ─▶ leading.rs ─▶ bucket ─▶ reading.rs, destinations
//!                                   │                     ├─ repair.rs   writes without an event get one, from their receipts
//!                              hand_over.rs               ├─ roster.rs   which replicas may hold events
//!                           before a replica goes         ├─ deleted.rs  the last Gaps and deliveries of deleted clusters
//!                                                         ├─ account_changes.rs  quotas, suspensions
//!                                                         └─ upkeep.rs   merging, retention, purge
//! ```
//!
//! `wheelhouse_audit_log` has the formats and moves the events. This crate connects it to replicas, leaderships and the store.
//! Without an archive, nothing here runs. With a bucket that has no conditional writes, support.rs turns it off.
//!
//! The crate does not know the host. It is given a [`Service`] with the bucket and the clock, a
//! [`Replica`] with the store, and [`Peers`].

mod account_changes;
pub mod calls;
mod checklist;
mod deleted;
mod deleted_accounts;
mod destinations;
mod hand_over;
mod heads;
mod kubeconfigs;
mod leading;
mod ledger;
mod notify;
mod owner;
mod peers;
mod query;
mod reading;
mod recorder;
mod repair;
mod reserve;
mod roster;
mod routes;
mod spools;
mod stamp;
mod support;
#[cfg(test)]
mod tests;
mod upkeep;
mod visits;

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_backup::{Replica, Service};
use wheelhouse_base::{ClusterId, Term, Timestamp};
use wheelhouse_kinds::fleet::{AuditPolicy, Destinations};
use wheelhouse_runtime::egress::Egress;
use wheelhouse_runtime::{Metrics, Stop, Tasks};

use self::calls::Peers;
pub use self::hand_over::Departure;
use self::leading::{Leading, Subject};
use self::owner::Owner;
pub use self::peers::{PATHS, Replicas};
use self::routes::append_to_account;
use self::spools::Spools;

/// How long a host that shuts down waits for its events to reach the bucket. The rest stays on disk for its next start.
const LAST_SEND: Duration = Duration::from_millis(500);

/// The host's copy of the accounts' settings. An absent object is its default.
pub trait Accounts: Send + Sync {
    fn audit_policy(&self, namespace: &str, cluster: &ClusterId) -> watch::Receiver<Arc<AuditPolicy>>;
    fn destinations(&self, namespace: &str) -> watch::Receiver<Arc<Destinations>>;
}

/// The host's part.
pub struct HostAudit {
    service: Arc<Service>,
    peers: Arc<dyn Peers>,
    accounts: Arc<dyn Accounts>,
    egress: Egress,
    /// Tasks of the process.
    background: Tasks,
    notices: notify::Notices,
    deliveries: destinations::Deliveries,
    /// The replicas that no longer run and whose spools are being handed over.
    leaving: Mutex<BTreeMap<String, Tasks>>,
    spare: Arc<reserve::Spare>,
    /// Set once the bucket is known to be this service's.
    claimed: tokio::sync::OnceCell<()>,
    /// True once the bucket is known to have no conditional writes.
    off: watch::Sender<bool>,
    /// `None` without an archive.
    continuity: Option<stamp::Continuity>,
    is_disk_slow: AtomicBool,
}

/// One replica's part.
pub struct ReplicaAudit {
    host: Arc<HostAudit>,
    replica: Arc<Replica>,
    /// The replica's.
    tasks: Tasks,
    members_changed: watch::Sender<()>,
    /// `None` without an archive.
    spools: Option<Arc<Spools>>,
    leading: Mutex<Weak<Leading>>,
    gates: reading::Gates,
}

impl HostAudit {
    /// `spare_bytes` returns how much more of the disk the spools may take.
    pub fn new(
        service: Arc<Service>,
        peers: Arc<dyn Peers>,
        accounts: Arc<dyn Accounts>,
        egress: Egress,
        background: Tasks,
        spare_bytes: Box<dyn Fn() -> u64 + Send + Sync>,
    ) -> Arc<Self> {
        let continuity = service.backups.is_some().then(|| stamp::Continuity::renew(&service.data_dir, service.clock.now()));
        Arc::new(Self {
            service,
            peers,
            accounts,
            egress,
            background,
            notices: Default::default(),
            deliveries: Default::default(),
            leaving: Mutex::default(),
            spare: Arc::new(reserve::Spare(spare_bytes)),
            claimed: Default::default(),
            off: Default::default(),
            continuity,
            is_disk_slow: AtomicBool::new(false),
        })
    }

    /// While it is set, events for accounts' logs are refused with a 503 that sends their caller to another replica.
    pub fn set_disk_slow(&self, is_slow: bool) {
        self.is_disk_slow.store(is_slow, Ordering::Relaxed);
    }

    fn is_disk_slow(&self) -> bool {
        self.is_disk_slow.load(Ordering::Relaxed)
    }

    /// Turns the logs off if the bucket has no conditional writes. Ends once it has answered.
    pub fn check_bucket(self: &Arc<Self>, metrics: Metrics, stop: Stop) -> BoxFuture<'static, ()> {
        Box::pin(support::check_bucket(Arc::clone(self), metrics, stop))
    }

    /// Notifies accounts of gaps, the operator's accesses and expiring kubeconfigs, until stopped.
    pub fn send_notices(self: &Arc<Self>, stop: Stop) -> BoxFuture<'static, ()> {
        Box::pin(notify::run(Arc::clone(self), stop))
    }

    /// Sends what the spools hold, before the host shuts down. The host may not return.
    pub fn send_last_events(&self, running: Vec<Arc<ReplicaAudit>>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if self.is_off() {
                return;
            }
            let spools: Vec<Arc<Spools>> = running.into_iter().filter_map(|audit| audit.spools.clone()).collect();
            let _ = tokio::time::timeout(LAST_SEND, futures::future::join_all(spools.iter().map(|spools| spools.drained()))).await;
        })
    }

    fn now(&self) -> Timestamp {
        self.service.clock.now()
    }
}

impl ReplicaAudit {
    /// Opens the spools, which send what an earlier run has left. `tasks` are the replica's.
    pub fn open(host: Arc<HostAudit>, replica: Arc<Replica>, tasks: Tasks) -> BoxFuture<'static, io::Result<Arc<Self>>> {
        Box::pin(async move {
            let mut spools = None;
            if host.service.backups.is_some() {
                let route = peers::Route::to_leader_of(&host, &replica);
                spools = Some(Spools::open(&host, replica.id.clone(), &replica.bundle, route, tasks.budget()).await?);
            }
            let members_changed = watch::Sender::new(());
            Ok(Arc::new(Self { host, replica, tasks, members_changed, spools, leading: Mutex::default(), gates: reading::Gates::default() }))
        })
    }

    /// Gives the API server its recorder, its policy and the routes of the logs. Must be called before it serves.
    pub fn start(self: &Arc<Self>) {
        routes::install(self);
        if self.replica.id.cluster.is_system() {
            self.tasks.spawn("audit-sweep", deleted_accounts::sweep(Arc::downgrade(self), self.tasks.stop_signal()));
        } else {
            recorder::install(self);
        }
    }

    /// Leads the logs until `tasks` is dropped. Does nothing without an archive.
    pub fn lead(&self, term: Term, tasks: &Tasks) {
        Leading::start(self, term, tasks);
    }

    /// Makes a leader compare the group's members with its roster.
    pub fn check_members(&self) {
        self.members_changed.send_replace(());
    }

    /// At the leader of a cluster that is about to stop, stores and delivers the last events.
    pub fn finish(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(leading) = self.leading() {
                leading.finish().await;
            }
        })
    }

    /// Ends the streams without a gap. Must be called after the last connection has closed.
    pub fn stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(spools) = &self.spools {
                self.replica.server.flush_audit();
                spools.close().await;
            }
        })
    }

    fn upload_wait(&self) -> Duration {
        self.replica.timers(&self.host.service).audit_upload()
    }

    /// `None` unless this replica leads and the host has an archive.
    fn leading(&self) -> Option<Arc<Leading>> {
        let leading = self.leading.lock().upgrade();
        leading.filter(|leading| leading.is_current())
    }

    /// Called before each scrape. The system cluster reports the accounts' logs.
    pub fn update_metrics(&self, metrics: &Metrics) {
        let Some(spools) = &self.spools else { return };
        let statuses: Vec<_> = spools.all().iter().map(|spool| spool.status()).collect();
        let oldest = statuses.iter().filter_map(|status| status.waiting_since).min();
        let labels = [("cluster", self.replica.id.cluster.as_str())];
        let lag = oldest.map_or(0.0, |since| self.host.now().since(since).as_secs_f64());
        metrics.gauge("wheelhouse_audit_lag_seconds", "Age of this replica's oldest audit event that is not in the bucket.", &labels).set(lag);
        let wait = self.upload_wait().as_secs_f64();
        metrics.gauge("wheelhouse_audit_wait_seconds", "How long an audit event may wait for its upload.", &labels).set(wait);
        let bytes: u64 = statuses.iter().map(|status| status.bytes).sum();
        metrics.gauge("wheelhouse_audit_spool_bytes", "Audit events that wait on this replica's disk.", &labels).set(bytes as f64);
        let lost = metrics.counter("wheelhouse_audit_events_lost_total", "Audit events that found the spool full or its disk failing.", &labels);
        lost.add(statuses.iter().map(|status| status.dropped).sum::<u64>().saturating_sub(lost.value()));
    }
}
