//! Tells whether a cluster's controllers have anything left to do, now or later.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use wheelhouse_kinds::view::{ObjectChange, View};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_runtime::Metrics;

use crate::driver::Driver;
use crate::feed::{Consumer, REGISTRY_PREFIX};

/// The work of one set of [`Controllers`](crate::Controllers). It must be the informer's last consumer.
pub struct Backlog {
    drivers: Vec<Arc<Driver>>,
    /// Every driver has queued the changes up to this revision. 0 before the informer's first list.
    queued: AtomicU64,
    /// True while the drivers have not received all of the first list.
    pub(crate) is_lagging: Arc<AtomicBool>,
}

impl Backlog {
    pub(crate) fn new(drivers: Vec<Arc<Driver>>) -> Self {
        Self { drivers, queued: AtomicU64::new(0), is_lagging: Arc::default() }
    }

    /// Measures the controllers' queues in `metrics`. Call it before they run.
    pub fn count_into(&self, metrics: &Metrics) {
        self.drivers.iter().for_each(|driver| driver.count_into(metrics));
    }

    /// Whether the controllers have reconciled all of `state`, and have no retry or timer pending. They then do nothing until the next write.
    pub fn is_empty(&self, state: &Snapshot) -> bool {
        let queued = self.queued.load(Ordering::Acquire);
        let Ok(later) = state.history_since(queued) else { return false };
        let has_unseen = later.flat_map(|batch| &batch.events).any(|event| event.kv.key.starts_with(REGISTRY_PREFIX.as_bytes()));
        queued > 0 && !has_unseen && !self.is_lagging.load(Ordering::Acquire) && self.drivers.iter().all(|driver| driver.is_idle())
    }
}

impl Consumer for Backlog {
    fn changed(&self, view: &View, _: &[ObjectChange]) {
        self.queued.store(view.revision(), Ordering::Release);
    }

    /// It reads only the revision.
    fn continues_standby(&self) -> bool {
        true
    }
}
