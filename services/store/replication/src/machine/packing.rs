//! When a replica compresses its history in memory.

use std::time::Instant;

use wheelhouse_base::Revision;

use super::unload::Residence;
use super::{Machine, position};

/// With more revisions between two passes, compactions drop the history too soon for packing to pay.
const BUSY_REVISIONS: Revision = 2000;

/// A pack cannot compress records that are replaced after its end, so it should not end inside a
/// burst, such as an operator's installation. Packing waits a few passes while history grows this fast.
const BURST_BYTES: u64 = 256 << 10;
const BURST_PASSES: u32 = 3;

/// What the last pass saw.
#[derive(Default)]
pub(super) struct Schedule {
    revision: Revision,
    history_bytes: u64,
    burst_passes: u32,
}

impl Schedule {
    /// The revision up to which this pass may pack; 0 if it should wait.
    fn advance(&mut self, revision: Revision, history_bytes: u64) -> Revision {
        let burst_passes = if history_bytes >= self.history_bytes + BURST_BYTES { self.burst_passes + 1 } else { 0 };
        let last = std::mem::replace(self, Self { revision, history_bytes, burst_passes });
        let should_wait = revision > last.revision + BUSY_REVISIONS || (1..=BURST_PASSES).contains(&burst_passes);
        if should_wait { 0 } else { last.revision }
    }
}

impl Machine {
    /// Packs some of the history that the previous call has seen. It blocks.
    pub fn pack_history(&self) {
        let began = Instant::now();
        let (root, upto) = {
            let mut inner = self.0.inner.lock();
            let root = inner.state.snapshot();
            let upto = inner.packing.advance(root.revision(), root.memory().history);
            (root, upto)
        };
        let Some(packing) = root.plan_packing(upto) else { return };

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packing_waits_for_a_burst_or_a_busy_cluster_but_not_for_steady_growth() {
        let limits = |passes: [(Revision, u64); 4]| {
            let mut schedule = Schedule::default();
            passes.map(|(revision, mib)| schedule.advance(revision, mib << 20))
        };
        assert_eq!(limits([(10, 0), (20, 1), (30, 2), (40, 2)]), [0, 0, 0, 30]);
        assert_eq!(limits([(10, 1), (20, 2), (30, 3), (40, 4)]), [0, 0, 0, 30]);
        assert_eq!(limits([(10, 0), (20, 0), (5000, 0), (5010, 0)]), [0, 10, 0, 5000]);
    }
}
