//! Holds back the state of a bulk load, so that a restore or an import waits for the disk to write its log only.
//!
//! ```text
//! queue_state ──▶ | oldest … newest | ──▶ the host's writer
//!                        ▲ released by: the load's end, replaced records, the host's limit, a purge
//! ```
//!
//! A held write shares its records with the live state, so it costs memory only once they are replaced. The log has all of it: a crash or a stop
//! drops what is held, and the next start replays it.

use std::collections::VecDeque;

use super::{Generation, GroupDisk, StateWrite};
use crate::disk::HeldShare;

/// A write of this size starts or continues a load.
pub const BULK_BYTES: usize = 4 << 20;

/// Each replaced byte releases this many. Replaced records then pin at most a third of what a load has left held.
const RELEASE_FACTOR: usize = 4;

#[derive(Default)]
pub(super) struct Held {
    writes: VecDeque<HeldWrite>,
    bytes: usize,
    /// Bytes to release that do not add up to the oldest write yet.
    due: usize,
    bulk_writes: u64,
}

struct HeldWrite {
    generation: Generation,
    write: StateWrite,
    /// The last log entry that it includes.
    index: u64,
    share: HeldShare,
}

impl GroupDisk {
    /// Like [`write_state`](Self::write_state), but a bulk load and whatever follows it wait for [`release_oldest`](Self::release_oldest).
    /// `index` is that of the last log entry in `write`.
    pub fn queue_state(&self, generation: Generation, write: StateWrite, index: u64) {
        let (mut bytes, mut replaced) = (0, 0);
        for event in write.batches.iter().flat_map(|batch| &batch.events) {
            bytes += event.kv.key.len() + event.kv.value.len();
            replaced += event.prev.as_ref().map_or(0, |prev| prev.value.len());
        }
        bytes += replaced;

        let mut held = self.held.lock();
        if (bytes < BULK_BYTES && held.writes.is_empty()) || *self.closed.read() {
            return self.submit_state(generation, &write, None);
        }
        let share = self.disk.hold(bytes);
        held.due += RELEASE_FACTOR * if self.disk.holds_too_much() { bytes } else { replaced };
        held.bytes += bytes;
        held.bulk_writes += u64::from(bytes >= BULK_BYTES);
        held.writes.push_back(HeldWrite { generation, write, index, share });
        while held.writes.front().is_some_and(|oldest| oldest.share.bytes() <= held.due) {
            self.release(&mut held);
        }
    }

    /// Queues the oldest held write. Returns whether there was one.
    pub fn release_oldest(&self) -> bool {
        self.release(&mut self.held.lock()).is_some()
    }

    pub fn held_bytes(&self) -> usize {
        self.held.lock().bytes
    }

    /// Whether nothing is held, not even a write without records.
    pub fn is_all_queued(&self) -> bool {
        self.held.lock().writes.is_empty()
    }

    /// Rises while a load goes on.
    pub fn bulk_writes(&self) -> u64 {
        self.held.lock().bulk_writes
    }

    /// Queues the held writes that the state needs to include the entry at `index`.
    pub(super) fn release_through(&self, index: u64) {
        let mut held = self.held.lock();
        while self.release(&mut held).is_some_and(|released| released < index) {}
    }

    pub(super) fn discard_held(&self) {
        *self.held.lock() = Held::default();
    }

    /// Returns the index of the write that it has queued.
    fn release(&self, held: &mut Held) -> Option<u64> {
        let oldest = held.writes.pop_front()?;
        held.bytes -= oldest.share.bytes();
        held.due = if held.writes.is_empty() { 0 } else { held.due.saturating_sub(oldest.share.bytes()) };
        self.submit_state(oldest.generation, &oldest.write, None);
        Some(oldest.index)
    }
}
