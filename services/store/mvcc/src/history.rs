//! The retained changes, oldest first.
//!
//! ```text
//!   compacted                                   revision
//!       |                                           |
//!   [ batch ][ batch ][ batch ] ................[ batch ]     one batch per revision, without a gap
//! ```
//!
//! The history shares structure between snapshots as the live records do, so a watch is nothing but a position: it takes the newest
//! snapshot and reads on. A queue per watcher was not chosen: its memory is bounded only by cutting slow watchers off early.
//!
//! The batch of the compacted revision itself stays, since etcd lets a watch start there.

mod packing;

use std::sync::Arc;

use imbl::OrdMap;
use wheelhouse_base::Revision;

use self::packing::Packed;
pub use self::packing::Packing;
use crate::event::Batch;
use crate::memory::batch_bytes;

#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// By their last revision.
    stretches: OrdMap<Revision, Stretch>,
    /// Batches up to here are packed, or are not worth it.
    packed_through: Revision,
}

/// One or more consecutive batches.
#[derive(Clone, Debug)]
enum Stretch {
    One(Arc<Batch>),
    Packed(Arc<Packed>),
}

impl History {
    pub(crate) fn push(&mut self, batch: Arc<Batch>) {
        self.stretches.insert(batch.revision, Stretch::One(batch));
    }

    /// The oldest retained batch's revision.
    pub(crate) fn first(&self) -> Option<Revision> {
        self.stretches.get_min().map(|(_, stretch)| stretch.first())
    }

    pub(crate) fn len(&self) -> usize {
        self.first().zip(self.stretches.get_max()).map_or(0, |(first, (last, _))| (last - first + 1) as usize)
    }

    /// Batches with `after < revision <= upto`, oldest first.
    pub(crate) fn between(&self, after: Revision, upto: Revision) -> impl DoubleEndedIterator<Item = &Arc<Batch>> + use<'_> {
        self.between_of(after, upto, |_| true)
    }

    /// The same without the packs that change no `wanted` key.
    pub(crate) fn between_of<F: Fn(&[u8]) -> bool>(
        &self,
        after: Revision,
        upto: Revision,
        wanted: F,
    ) -> impl DoubleEndedIterator<Item = &Arc<Batch>> + use<'_, F> {
        use std::ops::Bound::{Excluded, Included};
        // A map's range must not begin after its end.
        let upto = upto.max(after);
        let skip = upto == after;
        let end = if upto < self.packed_through { self.stretches.get_next(&upto).map_or(upto, |(last, _)| *last) } else { upto };
        let stretches = self.stretches.range::<_, Revision>((Excluded(after), Included(end))).map(|(_, stretch)| stretch);
        let stretches = stretches.filter(move |stretch| !skip && stretch.may_change(&wanted));
        stretches.flat_map(move |stretch| stretch.between(after, upto))
    }

    /// The revision of the oldest batch that remains if at least `bytes` are dropped.
    pub(crate) fn first_after_dropping(&self, mut bytes: u64) -> Option<Revision> {
        for stretch in self.stretches.values() {
            // Unpacking a whole history would take memory just when a host is short of it.
            if let Stretch::Packed(packed) = stretch
                && packed.pack.bytes <= bytes
            {
                bytes -= packed.pack.bytes;
                continue;
            }
            for batch in stretch.between(0, Revision::MAX) {
                if bytes == 0 {
                    return Some(batch.revision);
                }
                bytes = bytes.saturating_sub(batch_bytes(batch));
            }
        }
        None
    }

    /// Removes the batches that are older than `revision`, and returns their bytes.
    pub(crate) fn drop_before(&mut self, revision: Revision) -> u64 {
        let mut bytes = 0;
        while let Some((last, oldest)) = self.stretches.get_min().filter(|(_, oldest)| oldest.first() < revision).cloned() {
            self.stretches.remove(&last);
            match oldest {
                Stretch::One(batch) => bytes += batch_bytes(&batch),
                Stretch::Packed(packed) if last < revision => bytes += packed.pack.bytes,
                // A pack would keep its compacted records in memory.
                Stretch::Packed(packed) => packed.batches().iter().for_each(|batch| self.push(batch.clone())),
            }
        }
        bytes
    }
}

impl Stretch {
    fn first(&self) -> Revision {
        match self {
            Self::One(batch) => batch.revision,
            Self::Packed(packed) => *packed.pack.revisions.start(),
        }
    }

    fn may_change(&self, wanted: impl Fn(&[u8]) -> bool) -> bool {
        match self {
            Self::One(_) => true,
            Self::Packed(packed) => packed.pack.keys().any(|key| wanted(key)),
        }
    }

    fn between(&self, after: Revision, upto: Revision) -> &[Arc<Batch>] {
        let batches = match self {
            Self::One(batch) => std::slice::from_ref(batch),
            Self::Packed(packed) => packed.batches(),
        };
        let count_through = |revision: Revision| batches.partition_point(|batch| batch.revision <= revision);
        &batches[count_through(after)..count_through(upto)]
    }
}
