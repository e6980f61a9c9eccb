//! Finds the frozen periods and the changes of the minor in a replica's history.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::frozen::{KEY, is_frozen};
use wheelhouse_objects::version;
use wheelhouse_store::Store;

/// Tells a replica's watches whether the cluster was frozen since they began.
///
/// The current state cannot tell: a slow watch may reach the events of a frozen period after the marker is gone. The first watch that meets a new
/// revision searches the new history for the marker, and the others only load two numbers. The same search finds a change of the cluster's
/// minor, so that watches pay nothing more for that.
#[derive(Default)]
pub struct Freezes {
    searched: AtomicU64,
    /// The last revision up to `searched` that had the marker or removed it.
    last: AtomicU64,
    /// The later of `last` and the last write of the [version's record](version::KEY).
    interruption: AtomicU64,
    searching: Mutex<()>,
}

impl Freezes {
    /// Whether a frozen period is known to reach past `start`. The answer covers at least the history up to `reached`.
    pub fn since(&self, start: Revision, reached: Revision, store: impl FnOnce() -> Option<Arc<dyn Store>>) -> bool {
        self.last_interruption(reached, store) > start && self.last.load(Ordering::Acquire) > start
    }

    /// The last revision that was frozen or changed the minor. The answer covers at least the history up to `reached`.
    pub fn last_interruption(&self, reached: Revision, store: impl FnOnce() -> Option<Arc<dyn Store>>) -> Revision {
        if self.searched.load(Ordering::Acquire) < reached
            && let Some(store) = store()
        {
            self.search(&store.snapshot());
        }
        self.interruption.load(Ordering::Acquire)
    }

    fn search(&self, state: &Snapshot) {
        let _searching = self.searching.lock();
        let searched = self.searched.load(Ordering::Relaxed);
        if searched >= state.revision() {
            return;
        }
        // No watch can deliver what was compacted.
        let from = searched.max(state.history_start().saturating_sub(1));
        // Without a gap and without such an event, both keys are as they were at the last search.
        let mut may_differ = from > searched || self.last.load(Ordering::Relaxed) == searched;
        let mut last = 0;
        let is_marker = |key: &[u8]| key == KEY.as_bytes() || key == version::KEY.as_bytes();
        for batch in state.history_of(from, is_marker).into_iter().flatten() {
            for event in batch.events.iter().filter(|event| is_marker(&event.kv.key)) {
                may_differ = true;
                last = if event.kv.key == KEY { batch.revision } else { last };
            }
        }
        if may_differ {
            let last = if is_frozen(state) { state.revision() } else { last };
            let switched = state.get(version::KEY.as_bytes()).map_or(0, |record| record.mod_revision);
            self.last.fetch_max(last, Ordering::Release);
            self.interruption.fetch_max(last.max(switched), Ordering::Release);
        }
        self.searched.store(state.revision(), Ordering::Release);
    }
}
