//! Compresses older history in memory.
//!
//! ```text
//! batches --packing--> pack --a reader--> pack with its batches --the next packing--> pack
//! ```
//!
//! Most history is never read, and a record's versions differ little. Packing changes no answer and
//! no counter, so each replica packs when it likes. It compresses on a snapshot, without holding up
//! the applier.

use std::sync::{Arc, OnceLock};

use wheelhouse_base::Revision;

use super::{History, Stretch};
use crate::codec::Pack;
use crate::event::Batch;
use crate::memory::batch_bytes;
use crate::past::StoreId;
use crate::snapshot::Snapshot;
use crate::state::State;

/// A pack keeps each key's last record whole, so a smaller one saves little.
const MIN_BYTES: u64 = 128 << 10;

/// A pack ends at either size. Unpacking it then takes milliseconds.
const MAX_BYTES: u64 = 16 << 20;
const MAX_BATCHES: usize = 2048;

/// A change of a history's form, from [`Snapshot::plan_packing`] for [`State::pack`].
#[derive(Debug)]
pub struct Packing {
    store: StoreId,
    /// The history's `packed_through` before and after.
    from: Revision,
    through: Revision,
    packs: Vec<Arc<Pack>>,
}

/// A pack, and its batches once they have been read. All readers share them.
#[derive(Debug)]
pub(super) struct Packed {
    pub(super) pack: Arc<Pack>,
    unpacked: OnceLock<Box<[Arc<Batch>]>>,
}

impl Snapshot {
    /// Compresses the next batches up to `revision` into one pack, and finds the packs whose
    /// readers are done. `None` if there is nothing to do.
    pub fn plan_packing(&self, revision: Revision) -> Option<Packing> {
        let from = self.history.packed_through;
        let batches = self.history.next_to_pack(revision);
        let through = batches.last().map_or(from, |batch| batch.revision);
        let done = self.history.packs().filter(|packed| packed.has_unused_batches()).map(|packed| packed.pack.clone());
        let packs: Vec<_> = done.chain(Pack::of(&batches).map(Arc::new)).collect();
        (through > from || !packs.is_empty()).then(|| Packing { store: self.past.store_id(), from, through, packs })
    }
}

impl State {
    /// Carries out what still applies of `packing`.
    pub fn pack(&mut self, packing: Packing) {
        let history = &mut self.root.history;
        if packing.store == self.root.past.store_id() && packing.from == history.packed_through {
            history.packed_through = packing.through;
            packing.packs.into_iter().for_each(|pack| history.insert_pack(pack));
        }
    }

    /// Packs the whole history, so that a restored state takes no more memory than its original.
    #[must_use]
    pub fn packed(mut self) -> Self {
        while let Some(packing) = self.root.plan_packing(self.root.revision) {
            self.pack(packing);
        }
        self
    }
}

impl History {
    fn next_to_pack(&self, upto: Revision) -> Vec<&Arc<Batch>> {
        let mut batches = Vec::new();
        let mut bytes = 0;
        for batch in self.between(self.packed_through, upto).take(MAX_BATCHES) {
            batches.push(batch);
            bytes += batch_bytes(batch);
            if bytes >= MAX_BYTES {
                break;
            }
        }
        if bytes >= MIN_BYTES { batches } else { Vec::new() }
    }

    fn packs(&self) -> impl Iterator<Item = &Arc<Packed>> {
        self.stretches.range::<_, Revision>(..=self.packed_through).filter_map(|(_, stretch)| match stretch {
            Stretch::One(_) => None,
            Stretch::Packed(packed) => Some(packed),
        })
    }

    /// Replaces the pack's revisions, unless a compaction has dropped some of them.
    fn insert_pack(&mut self, pack: Arc<Pack>) {
        let (first, last) = pack.revisions.clone().into_inner();
        if self.first().is_none_or(|oldest| oldest > first) {
            return;
        }
        let replaced: Vec<Revision> = self.stretches.range::<_, Revision>(first..=last).map(|(revision, _)| *revision).collect();
        for revision in replaced {
            self.stretches.remove(&revision);
        }
        self.stretches.insert(last, Stretch::Packed(Arc::new(Packed { pack, unpacked: OnceLock::new() })));
    }
}

impl Packed {
    pub(super) fn batches(&self) -> &[Arc<Batch>] {
        self.unpacked.get_or_init(|| self.pack.unpack())
    }

    /// The batches stay while a reader holds one of their records. Otherwise each slow reader could
    /// keep a copy of its own.
    fn has_unused_batches(&self) -> bool {
        let Some(batches) = self.unpacked.get() else { return false };
        let replaced = batches.iter().flat_map(|batch| &batch.events).filter_map(|event| event.prev.as_ref());
        // One event writes an unpacked record, and one replaces it.
        replaced.filter(|record| self.pack.revisions.contains(&record.mod_revision)).all(|record| Arc::strong_count(record) <= 2)
    }
}

#[cfg(test)]
mod tests;
