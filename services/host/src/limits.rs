//! Applies a cluster's limits to its replica, and measures how near they are.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use wheelhouse_base::ClusterId;
use wheelhouse_kinds::fleet::limits::{Limit, Limits, Usage};
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::cpu_time::CpuBudget;
use wheelhouse_runtime::lanes::Lanes;

use crate::handshakes::Handshakes;
use crate::replica::Replica;

/// CPU usage is the average over at least this long.
const CPU_WINDOW: Duration = Duration::from_secs(5);

/// The most that a cluster may have in transit while the host is short of memory.
const LOW_MEMORY_TRANSIT: u64 = 64 << 20;

/// About how much memory a parsed and compiled definition takes, as a multiple of its JSON.
const COMPILED_FACTOR: u64 = 10;

/// The limits that neither the store nor the API server keeps.
pub struct Meters {
    /// `None` for the system cluster, which always runs at normal priority.
    pub cpu: Option<CpuBudget>,
    pub handshakes: Arc<Handshakes>,
    window: Mutex<CpuWindow>,
}

struct CpuWindow {
    began: Instant,
    used_before: Duration,
    /// Of the window before this one.
    millicores: u64,
}

impl Meters {
    pub fn new(cluster: &ClusterId, lanes: &Arc<Lanes>) -> Self {
        Self {
            cpu: (!cluster.is_system()).then(|| CpuBudget::new(Arc::clone(lanes), Limit::Cpu.default_value())),
            handshakes: Arc::new(Handshakes::new(as_usize(Limit::Handshakes.default_value()))),
            window: Mutex::new(CpuWindow { began: Instant::now(), used_before: Duration::ZERO, millicores: 0 }),
        }
    }

    fn cpu_usage(&self) -> Option<Usage> {
        let budget = self.cpu.as_ref()?;
        let mut window = self.window.lock();
        let (elapsed, used) = (window.began.elapsed(), budget.used());
        if elapsed >= CPU_WINDOW {
            let millicores = (used.saturating_sub(window.used_before).div_duration_f64(elapsed) * 1000.0) as u64;
            *window = CpuWindow { began: Instant::now(), used_before: used, millicores };
        }
        Some(Usage::of(Limit::Cpu, window.millicores, budget.millicores()))
    }
}

impl Replica {
    pub(crate) fn apply_limits(&self, limits: &Limits, low_memory: bool) {
        let squeezed = low_memory && !self.id.cluster.is_system();
        self.store.set_history_limit(limits.get(Limit::History));
        self.server.definition_limit().set(as_usize(limits.get(Limit::Definitions)));
        self.server.transit().set_limit(as_usize(limits.get(Limit::Transit).min(if squeezed { LOW_MEMORY_TRANSIT } else { u64::MAX })));
        self.server.streams().set_limit(as_usize(limits.get(Limit::Streams)));
        self.server.connections().set_limit(as_usize(limits.get(Limit::Connections)));
        self.meters.handshakes.set_limit(as_usize(limits.get(Limit::Handshakes)));
        if let Some(cpu) = &self.meters.cpu {
            cpu.set_millicores(limits.get(Limit::Cpu));
        }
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

    /// An estimate of the memory that this replica takes whenever it runs.
    pub(crate) fn resting_bytes(&self) -> u64 {
        let memory = self.store.outline().memory();
        memory.live + memory.history + COMPILED_FACTOR * self.definition_bytes() as u64
    }

    /// Called before each scrape of the host's metrics.
    pub(crate) fn update_limit_metrics(&self, metrics: &Metrics) {
        for Usage { name, used, limit } in self.usage(true) {
            let labels = [("cluster", self.id.cluster.as_str()), ("limit", name.as_str())];
            metrics.gauge("wheelhouse_limit", "A limit of the cluster on this host.", &labels).set(limit as f64);
            metrics.gauge("wheelhouse_limit_used", "What the cluster uses of a limit on this host.", &labels).set(used as f64);
        }
    }
}

/// Whether `new` is worth a status write before the periodic one. Usage changes all the time, and each write is a Raft entry of the system cluster.
pub fn differs_much(old: &[Usage], new: &[Usage]) -> bool {
    let step = |usage: &Usage| match Limit::named(&usage.name) {
        Some(limit) if limit.refuses() => (usage.percent().min(100) / 10, usage.limit),
        // A full history is normal, and its limit grows with the stored bytes.
        Some(Limit::History) => (0, usage.limit >> 20),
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
    fn only_a_tenth_of_a_limit_or_a_new_limit_is_reported_at_once() {
        let differs = |limit, used, value| differs_much(&[Usage::of(limit, 0, 100)], &[Usage::of(limit, used, value)]);
        assert!(!differs(Limit::Streams, 9, 100) && differs(Limit::Streams, 10, 100) && differs(Limit::Streams, 0, 200));
        assert!(!differs(Limit::Cpu, 99, 100) && differs(Limit::Cpu, 100, 100));
    }
}
