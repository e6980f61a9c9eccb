//! Keeps the host process below its memory limit. Quotas are not reserved, so the clusters of a host can together ask for more than it has.
//!
//! `policy` decides who gives way, [`measure`] reads the kernel's figures for the process, each replica's accounts have its share, and `guard`
//! connects them. The clusters that are furthest over their reservation give way first, and the system cluster never does.

pub mod allocators;
pub(crate) mod guard;
pub(crate) mod histories;
pub mod huge_pages;
pub mod measure;
mod policy;
pub(crate) mod write_buffers;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_runtime::Metrics;

use self::policy::Level;
use crate::directory::Directory;
use crate::replica::memory::Measured;

/// The replicas that were stopped, with their sizes. It outlives the process, so that a restart does not load what did not fit.
const STOPPED_FILE: &str = "stopped-for-memory.json";

/// The host's memory limit, and the replicas that are stopped because of it.
pub struct Memory {
    limit: u64,
    directory: Directory,
    level: Mutex<Level>,
    /// As of the last heartbeat.
    unused_reservations: AtomicU64,
    stopped: Mutex<BTreeMap<String, Stopped>>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
struct Stopped {
    needed: u64,
    /// Known only to the process that stopped it.
    #[serde(skip)]
    held: Option<Measured>,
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
        let (needed, limit) = (self.stopped.lock().get(replica)?.needed >> 20, self.limit >> 20);
        Some(format!("the host is out of memory: the replica needs {needed} MiB of its {limit} MiB; add memory or hosts"))
    }

    /// The same for the cluster's tenant.
    pub(crate) fn stop_notice(&self, replica: &str) -> Option<String> {
        let Stopped { needed, held } = *self.stopped.lock().get(replica)?;
        let held = held.map_or_else(|| format!("{} MiB", needed >> 20), |held| held.to_string());
        Some(format!("a host is out of memory, and has stopped a replica that held {held}; reduce that or ask the operator to add hosts"))
    }

    /// Why no tenant's replica may start now. A restart would otherwise load more than fits, such
    /// as the replicas that were unloaded before.
    pub(crate) fn full_cause(&self) -> Option<String> {
        let is_full = Level::Normal.next(measure::resident(), self.limit) == Level::Stopping;
        is_full.then(|| format!("the host has used up its {} MiB of memory; add memory or hosts", self.limit >> 20))
    }

    /// Lets a stopped replica start again if it fits now, or if it is within its reservation, for which others then stop.
    pub(crate) fn readmit(&self, replica: &str, reserved: u64) {
        let needed = self.stopped.lock().get(replica).map(|stopped| stopped.needed);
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

    fn mark_stopped(&self, replica: &str, needed: u64, held: Measured) {
        let mut stopped = self.stopped.lock();
        stopped.insert(replica.to_owned(), Stopped { needed, held: Some(held) });
        self.save(&stopped);
    }

    fn save(&self, stopped: &BTreeMap<String, Stopped>) {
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
