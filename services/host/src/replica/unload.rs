//! Takes replicas that are not in use out of memory.
//!
//! ```text
//! no connection and no write for the period ─▶ the leader stops its controllers, if they have no work pending
//!                                           ─▶ the API server drops its caches ─▶ the store drops its records
//! ```
//!
//! A small cluster's controllers stop as soon as its group hibernates: they take more memory than its records, and start within milliseconds.
//!
//! The replica keeps its Raft node, its keys and its route, so it stays ready and other hosts notice nothing. Nothing has to wake it either:
//! the store and the caches load for their next reader, and the controllers start with the next write.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_base::Revision;
use wheelhouse_controllers::Backlog;
use wheelhouse_mvcc::KeyRange;
use wheelhouse_objects::definition_limit::DefinitionLimit;
use wheelhouse_runtime::{Metrics, Stop};
use wheelhouse_store::{ReadError, Store};

use crate::host::Host;
use crate::replica::Replica;
use crate::replica::usage::NODES_PREFIX;
use crate::runaways::strike;

/// Sweeps per period. A leader takes two sweeps to unload.
const SWEEPS: u32 = 8;
const MAX_SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// The period while the host is short of memory.
const LOW_MEMORY_PERIOD: Duration = Duration::from_secs(10);

/// The stored bytes up to which controllers stop with the group's hibernation. A new cluster has about a third of this.
const SMALL_CLUSTER: u64 = 1 << 20;

/// `wait_for` needs a timeout, and loads the store when it expires.
const FOREVER: Duration = Duration::from_secs(365 * 86_400);

/// One replica's way out of memory.
#[derive(Default)]
pub(crate) struct Residency {
    quiet: Mutex<Option<Quiet>>,
    /// Asks the controllers to stop. It has a receiver while they run.
    stop_controllers: watch::Sender<()>,
    /// As last counted. Counting needs the records.
    definition_bytes: Mutex<usize>,
    /// The same.
    hold: Mutex<Option<String>>,
}

/// A time in which a replica's activity has not changed.
#[derive(Clone, Copy)]
struct Quiet {
    activity: Activity,
    since: Instant,
    is_unloaded: bool,
}

/// Changes with every use of a replica.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Activity {
    revision: Revision,
    handshakes: u64,
    has_records: bool,
}

/// Unloads the replicas of tenants that were not used for `period`, until stopped.
pub(crate) async fn run(host: Arc<Host>, period: Duration, mut stop: Stop) {
    let unloads = host.metrics.counter("wheelhouse_host_replica_unloads_total", "Times that an unused replica left memory.", &[]);
    let period = || if host.memory.is_low() { period.min(LOW_MEMORY_PERIOD) } else { period };
    while stop.or(tokio::time::sleep(MAX_SWEEP_INTERVAL.min(period() / SWEEPS))).await.is_some() {
        for replica in host.running().into_values().filter(|replica| !replica.id.cluster.is_system()) {
            if replica.store.is_parked() && replica.store.outline().memory().live <= SMALL_CLUSTER {
                replica.residency.stop_controllers.send_replace(());
            }
            if replica.unload_if_unused(period()).await {
                tracing::debug!(replica = %replica.id, "unloaded an unused replica");
                unloads.increment();
            }
        }
    }
}

/// Called before each scrape of the host's metrics.
pub(crate) fn update_metrics(host: &Host, metrics: &Metrics) {
    let unloaded = host.running().values().filter(|replica| replica.is_unloaded()).count();
    metrics.gauge("wheelhouse_host_replicas_unloaded", "Replicas that are out of memory because they are unused.", &[]).set(unloaded as f64);
}

impl Replica {
    /// Returns when the controllers are asked to stop and have no work, with the revision that they have reconciled.
    /// The caller must poll this for as long as the controllers run.
    pub(crate) async fn until_controllers_may_stop(&self, backlog: &Backlog) -> Revision {
        let mut asked = self.residency.stop_controllers.subscribe();
        loop {
            // The sender is a part of `self`.
            let _ = asked.changed().await;
            let state = self.store.snapshot();
            // With nodes, the scheduler may be retrying a binding, and controllers count eviction timeouts in memory.
            let has_nodes = state.records(&KeyRange::prefix(NODES_PREFIX)).next().is_some();
            if !has_nodes && backlog.is_empty(&state) {
                return state.revision();
            }
        }
    }

    /// Returns `true` after the first write that follows `revision`, and `false` if the store stops.
    pub(crate) async fn until_write_after(&self, revision: Revision) -> bool {
        self.store.wait_for(revision + 1, FOREVER).await.err().is_none_or(|error| !matches!(error, ReadError::Stopped))
    }

    /// The bytes that count against `definitionBytes`. Does not load the store.
    pub(crate) fn definition_bytes(&self) -> usize {
        let mut bytes = self.residency.definition_bytes.lock();
        if let Some(state) = self.store.snapshot_if_loaded() {
            *bytes = DefinitionLimit::used(&state);
        }
        *bytes
    }

    /// Why the cluster's controllers are held, if they are. Does not load the store.
    pub(crate) fn hold(&self) -> Option<String> {
        let mut hold = self.residency.hold.lock();
        if let Some(state) = self.store.snapshot_if_loaded() {
            *hold = strike::holding(strike::stored(&state)).map(|strike| strike.notice());
        }
        hold.clone()
    }

    /// The API server's metrics. Does not load the store.
    pub(crate) fn server_metrics(&self) -> Metrics {
        if self.store.snapshot_if_loaded().is_some() { self.server.metrics() } else { self.server.metrics_without_store() }
    }

    async fn unload_if_unused(&self, period: Duration) -> bool {
        let Some(quiet) = self.observe().filter(|quiet| !quiet.is_unloaded && quiet.since.elapsed() >= period) else { return false };
        if self.residency.stop_controllers.send(()).is_ok() {
            return false;
        }
        // These remember what cannot be read without the records.
        self.hold();
        self.definition_bytes();
        self.server_metrics();
        self.server.clear_caches();
        // The store also answers `false` if its records are gone already, as after a use that did not read them.
        let has_records = quiet.activity.has_records && !self.store.unload().await;
        *self.residency.quiet.lock() = Some(Quiet { activity: Activity { has_records, ..quiet.activity }, is_unloaded: true, ..quiet });
        true
    }

    fn is_unloaded(&self) -> bool {
        self.observe().is_some_and(|quiet| quiet.is_unloaded)
    }

    /// Continues the quiet time or starts another. `None` while the replica has a client or is not ready.
    fn observe(&self) -> Option<Quiet> {
        let activity = Activity {
            revision: self.store.outline().revision(),
            handshakes: self.meters.handshakes.begun(),
            has_records: self.store.snapshot_if_loaded().is_some(),
        };
        // A node's tunnel and an `exec` leave their connection's count, and count as streams.
        let is_busy = self.server.connections().used() + self.server.streams().used() > 0 || !self.state.borrow().ready;
        let mut quiet = self.residency.quiet.lock();
        let continued = quiet.filter(|quiet| quiet.activity == activity);
        *quiet = (!is_busy).then(|| continued.unwrap_or(Quiet { activity, since: Instant::now(), is_unloaded: false }));
        *quiet
    }
}
