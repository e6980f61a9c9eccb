//! Compresses older history in memory, and the large records that it wrote.
//!
//! ```text
//! batches --packing--> pack --a reader--> pack with its batches --the next packing--> pack
//! ```
//!
//! Most history is never read, and a record's versions differ little. Packing changes no answer and
//! no counter, so each replica packs when it likes. It compresses on a snapshot, without holding up
//! the applier.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use wheelhouse_base::Revision;

use super::{History, Stretch};
use crate::codec::Pack;
use crate::entry::{Entry, LARGE_BYTES};
use crate::event::{Batch, Event, KeyValue};
use crate::memory::batch_bytes;
use crate::past::StoreId;
use crate::snapshot::Snapshot;
use crate::state::State;

/// A pack keeps each key's last record whole, so a smaller one saves little.
const MIN_BYTES: u64 = 128 << 10;

/// A pack ends at either size. Unpacking it then takes milliseconds.
const MAX_BYTES: u64 = 16 << 20;
const MAX_BATCHES: usize = 2048;

/// A store with more live bytes compresses no further records. This bounds what a reader of the current records may have to decompress.
const MAX_COMPRESSING_STORE: u64 = 64 << 20;

/// A change of a state's form, from [`Snapshot::plan_packing`] for [`State::pack`].
#[derive(Debug)]
pub struct Packing {
    store: StoreId,
    /// The history's `packed_through` before and after.
    from: Revision,
    through: Revision,
    packs: Vec<Arc<Pack>>,
    /// The keys of compressed records whose readers are done.
    idle: Vec<Bytes>,
}

/// A pack, and its batches once they have been read. All readers share them.
#[derive(Debug)]
pub(super) struct Packed {
    pub(super) pack: Arc<Pack>,
    unpacked: OnceLock<Box<[Arc<Batch>]>>,
}

impl Snapshot {
    /// Compresses the next batches up to `revision` into one pack, and some large records that the history does not hold whole.
    /// Finds the packs and records whose readers are done. `None` if there is nothing to do.
    pub fn plan_packing(&self, revision: Revision) -> Option<Packing> {
        let from = self.history.packed_through;
        let batches = self.history.next_to_pack(revision);
        let through = batches.last().map_or(from, |batch| batch.revision);
        let done = self.history.packs().filter(|packed| packed.has_unused_batches()).map(|packed| packed.pack.clone());
        let packs: Vec<_> = done.chain(Pack::of(&batches, |record| self.share(record)).map(Arc::new)).collect();
        let large: Vec<&Entry> = self.live.values().filter(|entry| entry.is_large()).collect();
        let has_compressed = self.compress_some(&large);
        let idle: Vec<Bytes> = large.iter().filter(|entry| entry.take_idle()).map(|entry| entry.key().clone()).collect();
        let has_work = through > from || !packs.is_empty() || has_compressed || !idle.is_empty();
        has_work.then(|| Packing { store: self.past.store_id(), from, through, packs, idle })
    }

    /// The entry of `record` that the live state or an earlier pack has, or else a new one. Compresses it, and returns the bytes that this saves.
    fn share(&self, record: &Arc<KeyValue>) -> (Entry, usize) {
        if record.value.len() < LARGE_BYTES {
            return (record.clone().into(), 0);
        }
        let packed = self.history.pack_at(record.mod_revision).and_then(|pack| pack.last_of(&record.key));
        let known = self.live.get(&record.key).into_iter().chain(packed).find(|entry| entry.mod_revision() == record.mod_revision);
        let entry = known.map_or_else(|| record.clone().into(), Entry::unlent);
        let saved = if self.memory.live <= MAX_COMPRESSING_STORE { record.value.len() - entry.compress() } else { 0 };
        (entry, saved)
    }

    /// Compresses up to [`MAX_BYTES`] of the records that no pack has compressed, such as those older than the history. False if there are none.
    fn compress_some(&self, large: &[&Entry]) -> bool {
        if self.memory.live > MAX_COMPRESSING_STORE {
            return false;
        }
        let is_whole_in_history = |entry: &Entry| matches!(self.history.stretches.get(&entry.mod_revision()), Some(Stretch::One(_)));
        let mut bytes = 0;
        for entry in large.iter().filter(|entry| entry.is_untried() && !is_whole_in_history(entry)) {
            entry.compress();
            bytes += entry.value_len() as u64;
            if bytes >= MAX_BYTES {
                break;
            }
        }
        bytes > 0
    }
}

impl State {
    /// Carries out what still applies of `packing`.
    pub fn pack(&mut self, packing: Packing) {
        let Snapshot { history, live, past, .. } = &mut self.root;
        if packing.store != past.store_id() || packing.from != history.packed_through {
            return;
        }
        history.packed_through = packing.through;
        packing.packs.into_iter().for_each(|pack| history.insert_pack(pack));
        if !packing.idle.is_empty() {
            // Past roots have the old loans.
            past.drop_before(Revision::MAX);
        }
        for key in packing.idle {
            if let Some(entry) = live.get_mut(&key) {
                *entry = entry.unlent();
            }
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
            bytes += batch_bytes(batch) + batch.events.iter().map(large_growth).sum::<u64>();
            if bytes >= MAX_BYTES {
                break;
            }
        }
        if bytes >= MIN_BYTES { batches } else { Vec::new() }
    }

    fn pack_at(&self, revision: Revision) -> Option<&Pack> {
        match self.stretches.get_next(&revision)? {
            (_, Stretch::Packed(packed)) if packed.pack.revisions.contains(&revision) => Some(&packed.pack),
            _ => None,
        }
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

/// The history counts only the records that it replaces, but a pack also compresses the large ones that it writes.
fn large_growth(event: &Event) -> u64 {
    let (before, after) = (event.prev.as_ref().map_or(0, |prev| prev.value.len()), event.kv.value.len());
    if after < LARGE_BYTES { 0 } else { after.saturating_sub(before) as u64 }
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
