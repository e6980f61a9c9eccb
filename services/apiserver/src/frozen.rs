//! While a cluster's objects are being replaced, by a restore or an import, its store holds a marker.
//!
//! Such a change takes many transactions, and no client may see or write the states between them. The marker is replicated, so every replica
//! refuses requests, the host runs no controllers, and the next leader knows that the work is unfinished.
//!
//! | A request that began before the marker | Is stopped by |
//! |---|---|
//! | reads | `check` of the snapshot that it reads |
//! | writes | `unless_frozen`, a compare in its transaction |
//! | watches | `Freezes`, before each event and bookmark |

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use wheelhouse_base::Revision;
use wheelhouse_base::phrases::BEING_IMPORTED;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{Snapshot, Txn};
use wheelhouse_store::Store;

use crate::request::Answer;
use crate::server::RETRY_AFTER_REFUSAL;
use crate::storage::with_retry;
use crate::version;

/// The marker's key. A restore and an import each define their own value.
pub const KEY: &str = "/wheelhouse/frozen";

/// An import freezes the cluster and then sends its objects.
const IMPORT_PATH: &str = "/wheelhouse/import";

pub fn is_frozen(state: &Snapshot) -> bool {
    state.get(KEY.as_bytes()).is_some()
}

/// Refuses a request to a frozen cluster with a 503 that clients retry.
pub(crate) fn check(state: &Snapshot) -> Answer<()> {
    if !is_frozen(state) {
        return Ok(());
    }
    let work = if crate::import::is_open(state) { BEING_IMPORTED } else { "the cluster is being restored" };
    Err(with_retry(Status::service_unavailable(format!("{work}; try again shortly")), RETRY_AFTER_REFUSAL).into())
}

/// Whether a frozen cluster serves this path.
pub(crate) fn is_exempt(path: &str) -> bool {
    path.strip_prefix(IMPORT_PATH).is_some_and(|rest| rest.is_empty() || rest.starts_with('/')) || crate::audit::is_host_route(path)
}

/// Makes a transaction fail if the marker is committed before it, even if this replica has not applied the marker yet.
pub(crate) fn unless_frozen(txn: Txn) -> Txn {
    txn.if_mod_revision(KEY, 0)
}

/// Tells a replica's watches whether the cluster was frozen since they began.
///
/// The current state cannot tell: a slow watch may reach the events of a frozen period after the marker is gone. The first watch that meets a new
/// revision searches the new history for the marker, and the others only load two numbers. The same search finds a change of the cluster's
/// minor, so that watches pay nothing more for that.
#[derive(Default)]
pub(crate) struct Freezes {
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
