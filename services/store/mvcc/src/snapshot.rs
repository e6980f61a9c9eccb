//! An immutable view of the state at one revision.

use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use wheelhouse_base::Revision;

use crate::command::{Compare, CompareTarget, KeyRange, Op, Refusal, Txn};
use crate::entry::{Entry, HeldValue};
use crate::event::{Batch, KeyValue};
use crate::history::History;
use crate::lease::Lease;
use crate::memory::MemoryUse;
use crate::past::PastRoots;

/// The live records at one revision, the retained history before it, and the leases. Cloning costs a few reference counts; it shares
/// structure with every other snapshot of the store.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    pub(crate) live: OrdMap<Bytes, Entry>,
    pub(crate) history: History,
    pub(crate) leases: OrdMap<i64, Arc<Lease>>,
    /// Grants and renewals so far.
    pub(crate) lease_clock: u64,
    pub(crate) revision: Revision,
    pub(crate) compacted: Revision,
    pub(crate) memory: MemoryUse,
    /// Bytes that have left the history since this process created or restored the state.
    pub(crate) dropped_history: u64,
    pub(crate) past: PastRoots,
    /// Whether a large record was ever live. Another thread may compress one at any time.
    pub(crate) may_have_compressed: bool,
}

impl Snapshot {
    /// Makes `record` the live one of its key, and returns the one before it.
    pub(crate) fn insert(&mut self, record: Arc<KeyValue>) -> Option<Entry> {
        let entry = Entry::from(record);
        self.may_have_compressed |= entry.is_large();
        self.live.insert(entry.key().clone(), entry)
    }

    /// The revision of the newest change it holds.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// History at and below this revision may be gone. 0 if nothing was ever compacted.
    pub fn compacted(&self) -> Revision {
        self.compacted
    }

    pub fn get(&self, key: &[u8]) -> Option<&Arc<KeyValue>> {
        self.live.get(key).map(Entry::record)
    }

    /// Like [`get`](Self::get), but decompresses nothing.
    pub fn entry(&self, key: &[u8]) -> Option<&Entry> {
        self.live.get(key)
    }

    /// The value of `record` for a cache. If the record is current, the cache shares the store's compressed form of it.
    pub fn hold(&self, record: &KeyValue) -> HeldValue {
        let current = self.live.get(&record.key).filter(|entry| entry.mod_revision() == record.mod_revision);
        current.map_or_else(|| record.value.clone().into(), Entry::hold)
    }

    /// The most bytes that applying `txn` would decompress now, without its reads of earlier revisions.
    pub fn bytes_to_inflate(&self, txn: &Txn) -> usize {
        if !self.may_have_compressed {
            return 0;
        }
        let within = |range: &KeyRange| self.entries_in(range).map(Entry::bytes_to_inflate).sum::<usize>();
        let of_compare = |compare: &Compare| if matches!(compare.target, CompareTarget::Value(_)) { within(&compare.range) } else { 0 };
        let of_op = |op: &Op| match op {
            Op::Put(put) => self.live.get(&put.key).map_or(0, Entry::bytes_to_inflate),
            Op::Range(range) => within(&range.range),
            Op::Delete(delete) => within(&delete.range),
            Op::Txn(nested) => self.bytes_to_inflate(nested),
        };
        let of_branch = |ops: &[Op]| ops.iter().map(of_op).sum::<usize>();
        txn.compare.iter().map(of_compare).sum::<usize>() + of_branch(&txn.success).max(of_branch(&txn.failure))
    }

    /// How many records exist.
    pub fn len(&self) -> usize {
        self.live.len()
    }

    pub fn is_empty(&self) -> bool {
        self.live.is_empty()
    }

    /// Records with `start <= key < end` in key order; `end == None` reads to the last key. Resume with the last key and a zero byte appended.
    pub fn range<'a>(&'a self, start: &[u8], end: Option<&[u8]>) -> impl DoubleEndedIterator<Item = &'a Arc<KeyValue>> + use<'a> {
        self.entries(start, end).map(Entry::record)
    }

    /// Like [`range`](Self::range), but decompresses nothing.
    pub fn entries<'a>(&'a self, start: &[u8], end: Option<&[u8]>) -> impl DoubleEndedIterator<Item = &'a Entry> + use<'a> {
        use std::ops::Bound::{Excluded, Included, Unbounded};
        // The tree's range must not begin after its end.
        let end = end.map_or(Unbounded, |end| Excluded(if end < start { start } else { end }));
        self.live.range::<_, [u8]>((Included(start), end)).map(|(_, entry)| entry)
    }

    /// Records in `range`, in key order.
    pub fn records<'a>(&'a self, range: &KeyRange) -> impl DoubleEndedIterator<Item = &'a Arc<KeyValue>> + use<'a> {
        self.entries_in(range).map(Entry::record)
    }

    /// Like [`records`](Self::records), but decompresses nothing.
    pub fn entries_in<'a>(&'a self, range: &KeyRange) -> impl DoubleEndedIterator<Item = &'a Entry> + use<'a> {
        let single = range.end.is_none().then(|| self.live.get(&range.start)).flatten();
        let many = range.end.as_ref().map(|end| self.entries(&range.start, (end != crate::command::TO_THE_LAST_KEY).then_some(end)));
        single.into_iter().chain(many.into_iter().flatten())
    }

    /// How many records `start <= key < end` holds; reads the tree's leaves but no record. `end == None` counts to the last key.
    pub fn count(&self, start: &[u8], end: Option<&[u8]>) -> usize {
        if start.is_empty() && end.is_none() {
            return self.live.len();
        }
        self.entries(start, end).count()
    }

    /// The store as it was at `revision`. Leases are not rewound.
    ///
    /// The first call for a revision undoes the events since (or since a past root that was asked for before); the root is then kept, so
    /// that the pages of one list cost nothing more.
    pub fn at(&self, revision: Revision) -> Result<Snapshot, Refusal> {
        if revision > self.revision {
            return Err(Refusal::FutureRevision { requested: revision, current: self.revision });
        }
        if revision < self.compacted {
            return Err(Refusal::Compacted { requested: revision, compacted: self.compacted });
        }
        if revision == self.revision {
            return Ok(self.clone());
        }
        let (from, mut live) =
            self.past.nearest(revision).filter(|(from, _)| *from < self.revision).unwrap_or_else(|| (self.revision, self.live.clone()));
        for event in self.history.between(revision, from).rev().flat_map(|batch| batch.events.iter().rev()) {
            match &event.prev {
                Some(prev) => live.insert(prev.key.clone(), prev.clone().into()),
                None => live.remove(&event.kv.key),
            };
        }
        self.past.keep(revision, live.clone());
        Ok(Snapshot { live, revision, ..self.clone() })
    }

    /// Announces that [`at`](Self::at) will be asked for this revision later, as the first page of a list knows: the root is kept now,
    /// while nothing has to be undone.
    pub fn keep(&self) {
        self.past.keep(self.revision, self.live.clone());
    }

    /// Batches after `after` up to this snapshot's revision, oldest first. Refused if some of them are gone.
    pub fn history_since(&self, after: Revision) -> Result<impl Iterator<Item = &Arc<Batch>> + use<'_>, Refusal> {
        self.history_of(after, |_| true)
    }

    /// Like [`history_since`](Self::history_since), but may leave out batches that change no `wanted`
    /// key. A search far into the past then decompresses less.
    pub fn history_of<F: Fn(&[u8]) -> bool>(&self, after: Revision, wanted: F) -> Result<impl Iterator<Item = &Arc<Batch>> + use<'_, F>, Refusal> {
        if after.saturating_add(1) < self.history_start() {
            return Err(Refusal::Compacted { requested: after + 1, compacted: self.compacted });
        }
        Ok(self.history.between_of(after, self.revision, wanted))
    }

    /// The oldest revision that a watch may start at.
    pub fn history_start(&self) -> Revision {
        if self.compacted <= crate::state::FIRST_REVISION { 0 } else { self.history.first().unwrap_or(self.revision + 1) }
    }

    /// The lowest revision to compact to so that at most `bytes` of history remain. The newest batch always remains, whatever its size.
    pub fn compaction_keeping(&self, bytes: u64) -> Revision {
        self.history.first_after_dropping(self.memory.history.saturating_sub(bytes)).map_or(self.revision, |first| first.min(self.revision))
    }

    /// The same records without the history, for a holder that must not keep compacted versions in memory.
    pub fn without_history(&self) -> Self {
        let dropped_history = self.dropped_history + self.memory.history;
        Self {
            history: History::default(),
            compacted: self.revision,
            memory: MemoryUse { history: 0, ..self.memory },
            dropped_history,
            ..self.clone()
        }
    }

    /// How many batches are retained.
    pub fn history_len(&self) -> usize {
        self.history.len()
    }

    pub fn lease(&self, id: i64) -> Option<&Arc<Lease>> {
        self.leases.get(&id)
    }

    /// Every lease, in the order of their ids.
    pub fn leases(&self) -> impl Iterator<Item = (i64, &Arc<Lease>)> + use<'_> {
        self.leases.iter().map(|(id, lease)| (*id, lease))
    }

    /// Bytes held by the newest state of this store when the snapshot was taken.
    pub fn memory(&self) -> MemoryUse {
        self.memory
    }
}
