//! Keeps the host process below its memory limit. Quotas are not reserved, so the clusters of a host can together ask for more than it has.
//!
//! `policy` decides who gives way, [`measure`] reads the kernel's figures, and `guard` connects them. The clusters that are furthest over
//! their reservation give way first, and the system cluster never does.

pub mod allocators;
pub(crate) mod histories;
pub mod huge_pages;
pub mod measure;
mod policy;
pub(crate) mod write_buffers;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use wheelhouse_runtime::ticks::tick;
use wheelhouse_runtime::{Metrics, Stop};

use self::policy::Level;
use crate::directory::Directory;
use crate::host::Host;

/// Memory grows by tens of MiB in this time at most.
const INTERVAL: Duration = Duration::from_millis(100);

/// With this much memory below half of the limit, the guard sleeps five times as long.
const AMPLE_BYTES: u64 = 1 << 30;

/// jemalloc returns freed pages to the kernel within 10 s. Until then a stopped replica still counts as resident.
const RELEASE_TIME: Duration = Duration::from_secs(12);

/// The replicas that were stopped, with their sizes. It outlives the process, so that a restart does not load what did not fit.
const STOPPED_FILE: &str = "stopped-for-memory.json";

/// The host's memory limit, and the replicas that are stopped because of it.
pub struct Memory {
    limit: u64,
    directory: Directory,
    level: Mutex<Level>,
    /// As of the last heartbeat.
    unused_reservations: AtomicU64,
    stopped: Mutex<BTreeMap<String, u64>>,
}

impl Memory {
    pub fn new(limit: u64, directory: Directory) -> Self {
        // Without the file, the guard stops the same replicas again.
        let stopped = directory.read_json(STOPPED_FILE).unwrap_or_default();
        Self { limit, directory, level: Mutex::default(), unused_reservations: AtomicU64::new(0), stopped: Mutex::new(stopped) }
    }

    /// The bytes that the process may use.
    pub(crate) fn limit(&self) -> u64 {
        self.limit
    }

    /// New replicas must leave this much free.
    pub(crate) fn set_unused_reservations(&self, bytes: u64) {
        self.unused_reservations.store(bytes, Ordering::Relaxed);
    }

    /// Whether large clusters may not grow.
    pub(crate) fn is_low(&self) -> bool {
        *self.level.lock() >= Level::NoGrowth
    }

    /// Why a replica must stop or stay stopped, if it must.
    pub(crate) fn stop_cause(&self, replica: &str) -> Option<String> {
        let (needed, limit) = (self.stopped.lock().get(replica)? >> 20, self.limit >> 20);
        Some(format!("the host is out of memory: the replica needs {needed} MiB of its {limit} MiB; add memory or hosts"))
    }

    /// Why no tenant's replica may start now. A restart would otherwise load more than fits, such
    /// as the replicas that were unloaded before.
    pub(crate) fn full_cause(&self) -> Option<String> {
        let is_full = Level::Normal.next(measure::resident(), self.limit) == Level::Stopping;
        is_full.then(|| format!("the host has used up its {} MiB of memory; add memory or hosts", self.limit >> 20))
    }

    /// Lets a stopped replica start again if it fits now, or if it is within its reservation, for which others then stop.
    pub(crate) fn readmit(&self, replica: &str, reserved: u64) {
        let needed = self.stopped.lock().get(replica).copied();
        if needed.is_some_and(|needed| needed <= reserved || policy::fits(measure::resident(), needed, self.limit)) {
            self.forget(replica);
        }
    }

    pub(crate) fn forget(&self, replica: &str) {
        let mut stopped = self.stopped.lock();
        if stopped.remove(replica).is_some() {
            self.save(&stopped);
        }
    }

    fn mark_stopped(&self, replicas: impl Iterator<Item = (String, u64)>) {
        let mut stopped = self.stopped.lock();
        stopped.extend(replicas);
        self.save(&stopped);
    }

    fn save(&self, stopped: &BTreeMap<String, u64>) {
        if let Err(error) = self.directory.write_text(STOPPED_FILE, &serde_json::json!(stopped).to_string()) {
            tracing::warn!(%error, "failed to record the replicas that are stopped for lack of memory");
        }
    }

    /// Called before each scrape of the host's metrics.
    pub(crate) fn update_metrics(&self, metrics: &Metrics) {
        metrics.gauge("wheelhouse_host_memory_bytes", "Resident memory of the process, without mapped files.", &[]).set(measure::resident() as f64);
        metrics.gauge("wheelhouse_host_memory_limit_bytes", "Memory that the process may use.", &[]).set(self.limit as f64);
    }
}

/// Compares the process with its limit and makes clusters give way, until stopped.
pub(crate) async fn guard(host: Arc<Host>, mut stop: Stop) {
    let memory = &host.memory;
    // When a replica was last stopped, and the resident memory then.
    let mut last_stop: Option<(Instant, u64)> = None;
    let mut pause = INTERVAL;
    while stop.or(tick(pause)).await.is_some() {
        let used = measure::resident();
        pause = if used + AMPLE_BYTES < memory.limit / 2 { 5 * INTERVAL } else { INTERVAL };
        let before = *memory.level.lock();
        let level = before.next_with_reservations(used, memory.unused_reservations.load(Ordering::Relaxed), memory.limit);
        if level != before {
            enter(&host, level, used);
        }
        if level < Level::NoGrowth {
            continue;
        }
        let mut tenants = host.running();
        tenants.retain(|name, replica| !replica.id.cluster.is_system() && memory.stop_cause(name).is_none());
        // Each store adds its own reservation to the ceiling.
        let unreserved = tenants.values().map(|replica| replica.store.outline().memory().live.saturating_sub(replica.store.reserved_memory()));
        let largest = unreserved.max().unwrap_or(0);
        host.groups.set_memory_ceiling(Some(policy::ceiling(used, memory.limit, largest)));

        let is_releasing = last_stop.is_some_and(|(at, then)| at.elapsed() < RELEASE_TIME && !policy::has_grown(then, used, memory.limit));
        if level < Level::Stopping || is_releasing {
            continue;
        }
        let loaded = tenants.iter().filter(|(_, replica)| replica.store.snapshot_if_loaded().is_some());
        let sizes = loaded.map(|(name, replica)| {
            let bytes = replica.resting_bytes() + replica.server.transit().used() as u64;
            (bytes.saturating_sub(replica.store.reserved_memory()), (name, replica))
        });
        let chosen = policy::to_stop(sizes.collect(), memory.limit);
        if !chosen.is_empty() {
            memory.mark_stopped(chosen.into_iter().map(|(name, replica)| (name.clone(), replica.resting_bytes())));
            host.reconcile_now();
            last_stop = Some((Instant::now(), used));
        }
    }
}

fn enter(host: &Host, level: Level, used: u64) {
    let memory = &host.memory;
    let before = std::mem::replace(&mut *memory.level.lock(), level);
    let (used_mib, limit_mib) = (used >> 20, memory.limit >> 20);
    if level > before {
        tracing::warn!(?level, used_mib, limit_mib, "memory pressure rose");
    } else {
        tracing::info!(?level, used_mib, limit_mib, "memory pressure fell");
    }
    let is_short = level >= Level::NoNewReplicas;
    host.vitals.send_if_modified(|vitals| std::mem::replace(&mut vitals.memory_pressure, is_short) != is_short);
    if level < Level::NoGrowth {
        host.groups.set_memory_ceiling(None);
    }
    host.running().values().for_each(|replica| replica.reapply_limits(memory));
}
