//! Applies a cluster's limits to its replica, and measures how near they are.

use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use wheelhouse_base::ClusterId;
use wheelhouse_fleet::capacity::SMALL_CLUSTER_BYTES;
use wheelhouse_kinds::fleet::limits::{Limit, Limits, NODE_STEP, Usage};
use wheelhouse_mvcc::KeyRange;
use wheelhouse_runtime::cpu_time::CpuBudget;
use wheelhouse_runtime::lanes::Lanes;
use wheelhouse_runtime::{Metrics, Stop};

use crate::connections::ConnectionBudgets;
use crate::connections::handshakes::Handshakes;
use crate::host::Host;
use crate::host::memory::Memory;
use crate::replica::Replica;
use crate::replica::usage::NODES_PREFIX;

/// Between two counts of a cluster's nodes. Limits leave room for twice the nodes, so they stay ahead of a cluster that grows quickly.
const COUNT_INTERVAL: Duration = Duration::from_secs(2);

/// A CPU budget grows to at most a sixth of the machine. A large cluster has three budgets, and its neighbours keep the other half.
static MAX_GROWN_MILLICORES: LazyLock<u64> = LazyLock::new(|| std::thread::available_parallelism().map_or(1, NonZero::get) as u64 * 1000 / 6);

/// CPU usage is the average over at least this long.
const CPU_WINDOW: Duration = Duration::from_secs(5);

/// The most that a cluster may have in transit while the host is short of memory.
const LOW_MEMORY_TRANSIT: u64 = 64 << 20;

/// The same while the cluster waits for memory, and the watches and connections that it may open meanwhile. Enough to find the cause and mend it.
const WAITING_TRANSIT: u64 = 8 << 20;
const WAITING_OPENINGS: usize = 16;

/// The limits that neither the store nor the API server keeps.
pub struct Meters {
    /// `None` for the system cluster, which always runs at normal priority.
    pub cpu: Option<CpuBudget>,
    pub handshakes: Arc<Handshakes>,
    /// Set once the operator allows a large cluster.
    pub connection_cpu: Arc<OnceLock<ConnectionBudgets>>,
    nodes: AtomicU64,
    window: Mutex<CpuWindow>,
    /// Several tasks apply the limits. Without this, a slow one would replace newer limits with those that it has read.
    pub(super) applying: Mutex<()>,
}

struct CpuWindow {
    began: Instant,
    /// By budget.
    used_before: [Duration; 3],
    /// Of the window before this one.
    millicores: u64,
}

impl Meters {
    pub fn new(cluster: &ClusterId, lanes: &Arc<Lanes>) -> Self {
        Self {
            cpu: (!cluster.is_system()).then(|| CpuBudget::new(Arc::clone(lanes), Limit::Cpu.default_value()).owned_by(cluster.clone())),
            handshakes: Arc::new(Handshakes::new(as_usize(Limit::Handshakes.default_value()))),
            connection_cpu: Arc::default(),
            nodes: AtomicU64::new(0),
            window: Mutex::new(CpuWindow { began: Instant::now(), used_before: Default::default(), millicores: 0 }),
            applying: Mutex::default(),
        }
    }

    /// The number of nodes that the limits follow; 0 for a small cluster.
    pub fn nodes(&self) -> u64 {
        self.nodes.load(Ordering::Relaxed)
    }

    /// All CPU time that was charged to the replica. `None` for the system cluster, which has no budget.
    pub fn cpu_time(&self) -> Option<Duration> {
        let of_connections = self.connection_cpu.get().map(|of| of.nodes.used() + of.clients.used());
        Some(self.cpu.as_ref()?.used() + of_connections.unwrap_or_default())
    }

    /// The usage of the busiest budget.
    fn cpu_usage(&self) -> Option<Usage> {
        let budget = self.cpu.as_ref()?;
        let mut window = self.window.lock();
        let [nodes, clients] = self.connection_cpu.get().map(|of| [of.nodes.used(), of.clients.used()]).unwrap_or_default();
        let (elapsed, used) = (window.began.elapsed(), [budget.used(), nodes, clients]);
        if elapsed >= CPU_WINDOW {
            let most = used.iter().zip(window.used_before).map(|(now, before)| now.saturating_sub(before)).max().unwrap_or_default();
            let millicores = (most.div_duration_f64(elapsed) * 1000.0) as u64;
            *window = CpuWindow { began: Instant::now(), used_before: used, millicores };
        }
        Some(Usage::of(Limit::Cpu, window.millicores, budget.millicores()))
    }
}

impl Replica {
    pub(crate) fn apply_limits(&self, limits: &Limits, memory: &Memory) {
        let squeezed = memory.is_low() && !self.id.cluster.is_system();
        let value = |limit| in_effect(limits, limit, self.meters.nodes(), *MAX_GROWN_MILLICORES);
        self.store.set_history_limit(value(Limit::History));
        self.server.definition_limit().set(as_usize(value(Limit::Definitions)));
        let waits = self.memory.waiting.borrow().is_some();
        // One cluster's requests must not fill a small host.
        let share = (limits.explicit(Limit::Transit).is_none(), LOW_MEMORY_TRANSIT.max(memory.limit() / 4));
        let lowered =
            [share, (squeezed, LOW_MEMORY_TRANSIT), (waits, WAITING_TRANSIT)].into_iter().filter_map(|(applies, bytes)| applies.then_some(bytes));
        self.server.transit().set_limit(as_usize(lowered.fold(value(Limit::Transit), u64::min)));
        for (open, limit) in [(self.server.streams(), Limit::Streams), (self.server.connections(), Limit::Connections)] {
            open.set_limit(as_usize(value(limit)).min(if waits { open.used() + WAITING_OPENINGS } else { usize::MAX }));
        }
        self.meters.handshakes.set_limit(as_usize(value(Limit::Handshakes)));
        if let Some(cpu) = &self.meters.cpu {
            cpu.set_millicores(value(Limit::Cpu));
            let further = &self.meters.connection_cpu;
            if may_grow(limits) || further.get().is_some() {
                let ConnectionBudgets { nodes, clients } = further.get_or_init(|| ConnectionBudgets { nodes: cpu.second(), clients: cpu.second() });
                nodes.set_millicores(value(Limit::Cpu));
                clients.set_millicores(value(Limit::Cpu));
            }
        }
    }

    /// The size that the limits should follow now. An unloaded cluster has no nodes.
    fn count_nodes(&self, limits: &Limits) -> u64 {
        let Some(state) = self.store.snapshot_if_loaded() else { return 0 };
        let objects = state.records(&KeyRange::prefix(NODES_PREFIX)).take(as_usize(limits.max_nodes())).count();
        Some(limits.counted_nodes(objects as u64)).filter(|nodes| *nodes > NODE_STEP).unwrap_or(0)
    }

    /// Only the leader reports objects and history, which are the same on all replicas.
    pub(crate) fn usage(&self, is_leader: bool) -> Vec<Usage> {
        let server = &self.server;
        let counted = [
            (Limit::Definitions, (self.definition_bytes(), server.definition_limit().get())),
            (Limit::Transit, (server.transit().used(), server.transit().limit())),
            (Limit::Streams, (server.streams().used(), server.streams().limit())),
            (Limit::Connections, (server.connections().used(), server.connections().limit())),
            (Limit::Handshakes, self.meters.handshakes.usage()),
        ];
        let mut usage = Vec::new();
        if is_leader {
            usage.extend(self.store.quota().map(|limit| Usage { name: Usage::STORED_BYTES.to_owned(), used: self.stored_bytes(), limit }));
            usage.push(Usage::of(Limit::History, self.store.outline().memory().history, self.store.history_limit()));
        }
        usage.extend(counted.map(|(limit, (used, value))| Usage::of(limit, used as u64, value as u64)));
        usage.extend(self.meters.cpu_usage());
        usage
    }

    /// In whole MiB, so that an idle replica has nothing to report.
    pub(crate) fn memory_usage(&self, limit: u64) -> Usage {
        Usage { name: Usage::MEMORY_BYTES.to_owned(), used: self.memory.measure().total() >> 20 << 20, limit }
    }

    /// Called before each scrape of the host's metrics.
    pub(crate) fn update_limit_metrics(&self, metrics: &Metrics) {
        for Usage { name, used, limit } in self.usage(true) {
            let labels = [("cluster", self.id.cluster.as_str()), ("limit", name.as_str())];
            metrics.gauge("wheelhouse_limit", "A limit of the cluster on this host.", &labels).set(limit as f64);
            metrics.gauge("wheelhouse_limit_used", "What the cluster uses of a limit on this host.", &labels).set(used as f64);
        }
        for (part, bytes) in self.memory.measure().parts() {
            let labels = [("cluster", self.id.cluster.as_str()), ("part", part)];
            metrics.gauge("wheelhouse_cluster_memory_bytes", "Memory that the cluster's replica holds on this host.", &labels).set(bytes as f64);
        }
    }
}

/// Keeps a replica's limits, and those of the endpoints, in step with the cluster's nodes. Sleeps while the operator allows no growth.
pub(crate) async fn follow_nodes(host: Arc<Host>, replica: Arc<Replica>, mut stop: Stop) {
    let mut orders = replica.orders();
    loop {
        let limits = orders.borrow_and_update().limits.clone();
        let nodes = replica.count_nodes(&limits);
        if replica.meters.nodes.swap(nodes, Ordering::Relaxed) != nodes {
            replica.reapply_limits(&host.memory);
            host.replica_changed();
        }
        tokio::select! {
            () = stop.stopped() => return,
            changed = orders.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(COUNT_INTERVAL), if may_grow(&limits) => {}
        }
    }
}

pub(crate) fn may_grow(limits: &Limits) -> bool {
    limits.max_nodes() > NODE_STEP
}

fn in_effect(limits: &Limits, limit: Limit, nodes: u64, max_grown_millicores: u64) -> u64 {
    let ceiling = if limit == Limit::Cpu { max_grown_millicores } else { u64::MAX };
    limits.explicit(limit).unwrap_or(limit.for_nodes(nodes).min(ceiling))
}

/// Whether `new` is worth a status write before the periodic one. Usage changes all the time, and each write is a Raft entry of the system cluster.
pub fn differs_much(old: &[Usage], new: &[Usage]) -> bool {
    let step = |usage: &Usage| match Limit::named(&usage.name) {
        Some(limit) if limit.refuses() => (usage.percent().min(100) / 10, usage.limit),
        // A full history is normal, and its limit grows with the stored bytes.
        Some(Limit::History) => (0, usage.limit >> 20),
        // Each doubling, once it matters.
        None if usage.name == Usage::MEMORY_BYTES => (u64::from((usage.used / SMALL_CLUSTER_BYTES + 1).ilog2()), usage.limit),
        _ => (usage.percent().min(100) / 100, usage.limit),
    };
    !old.iter().map(step).eq(new.iter().map(step))
}

fn as_usize(value: u64) -> usize {
    usize::try_from(value).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_explicit_limit_wins_and_cpu_grows_only_within_the_machine() {
        let limits = Limits([("streams".to_owned(), 50)].into());
        assert_eq!([Limit::Streams, Limit::Connections, Limit::Cpu].map(|limit| in_effect(&limits, limit, 5000, 500)), [50, 40_000, 500]);
        assert_eq!(in_effect(&Limits([("cpuMillicores".to_owned(), 900)].into()), Limit::Cpu, 5000, 500), 900);
    }

    #[test]
    fn only_a_tenth_of_a_limit_or_a_new_limit_is_reported_at_once() {
        let differs = |limit, used, value| differs_much(&[Usage::of(limit, 0, 100)], &[Usage::of(limit, used, value)]);
        assert!(!differs(Limit::Streams, 9, 100) && differs(Limit::Streams, 10, 100) && differs(Limit::Streams, 0, 200));
        assert!(!differs(Limit::Cpu, 99, 100) && differs(Limit::Cpu, 100, 100));
    }
}
