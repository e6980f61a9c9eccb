//! When a replica compresses its history in memory.

use std::time::Instant;

use wheelhouse_base::Revision;

use super::unload::Residence;
use super::{Machine, position};

/// With more revisions between two passes, compactions drop the history too soon for packing to pay.
const BUSY_REVISIONS: Revision = 2000;

impl Machine {
    /// Packs some of the history that the previous call has seen. It blocks.
    pub fn pack_history(&self) {
        let began = Instant::now();
        let (root, seen) = {
            let mut inner = self.0.inner.lock();
            let root = inner.state.snapshot();
            let seen = std::mem::replace(&mut inner.seen_by_packing, root.revision());
            (root, seen)
        };
        let is_busy = root.revision() > seen + BUSY_REVISIONS;
        let Some(packing) = root.plan_packing(if is_busy { 0 } else { seen }) else { return };

        let mut inner = self.0.inner.lock();
        inner.state.pack(packing);
        // While the applier is at work, only it may publish.
        let is_published = *self.0.position.borrow() == position(inner.applied.as_ref(), inner.state.root().revision());
        if is_published && matches!(inner.residence, Residence::Loaded) && !self.0.hub.is_stopped() {
            self.0.hub.restore(inner.state.snapshot());
        }
        drop(inner);
        // This frees the batches, so it follows the lock.
        drop(root);
        self.charge(began.elapsed());
    }
}
