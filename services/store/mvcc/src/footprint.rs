//! Bounds the memory that old snapshots keep alive, without walking them.
//!
//! Snapshots share structure, so an old one costs what changed between it and the next newer one that somebody holds: the tree nodes that were
//! copied, and the replaced records once the history has dropped them.

use wheelhouse_base::Revision;

use crate::past::StoreId;
use crate::snapshot::Snapshot;

/// The tree nodes that one revision copies: a path from the root to a leaf.
const PATH_BYTES: u64 = 4096;

/// One record's share of the tree, whose nodes are at least half full.
const TREE_BYTES_PER_RECORD: u64 = 96;

/// The counters of a snapshot that [`Snapshot::pinned_by`] needs. Holds none of its records.
#[derive(Clone, Debug, PartialEq)]
pub struct Footprint {
    store: StoreId,
    revision: Revision,
    /// All bytes that had entered the history up to this revision.
    replaced: u64,
    live: u64,
    records: u64,
}

impl Footprint {
    pub fn revision(&self) -> Revision {
        self.revision
    }
}

impl Snapshot {
    /// Valid for a snapshot that was the store's newest or is [rewound](Self::rewind), not for a result of [`at`](Self::at).
    pub fn footprint(&self) -> Footprint {
        let replaced = self.dropped_history + self.memory.history;
        Footprint { store: self.past.store_id(), revision: self.revision, replaced, live: self.memory.live, records: self.len() as u64 }
    }

    /// An upper bound on the bytes that `older`, held [without history](Self::without_history), adds to those of `newer` and of this snapshot,
    /// which is the store's newest.
    pub fn pinned_by(&self, older: &Footprint, newer: &Footprint) -> u64 {
        // A state that was restored from another replica shares nothing with the one before.
        if older.store != newer.store {
            return older.live;
        }
        let dropped = if older.store == self.past.store_id() { self.dropped_history } else { u64::MAX };
        let records = newer.replaced.min(dropped).saturating_sub(older.replaced);
        let nodes = (newer.revision.saturating_sub(older.revision) * PATH_BYTES).min(older.records * TREE_BYTES_PER_RECORD);
        (records + nodes).min(older.live)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Command, EVENT_OVERHEAD, Op, Put, RECORD_OVERHEAD, State, Txn};

    const VALUE_BYTES: u64 = 100_000;
    const RECORD: u64 = 1 + VALUE_BYTES + RECORD_OVERHEAD;
    const TREE: u64 = 4 * TREE_BYTES_PER_RECORD;

    fn put(state: &mut State, keys: &str) -> Footprint {
        for key in keys.bytes() {
            let value = vec![0; VALUE_BYTES as usize].into();
            let put = Put { key: vec![key].into(), value, lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false };
            state.apply(&Command::Txn { txn: Txn { success: vec![Op::Put(put)], ..Txn::default() }, fence: None }, 1);
        }
        state.root().footprint()
    }

    fn compact(state: &mut State) {
        state.apply(&Command::Compact { revision: state.root().revision() }, 1);
    }

    #[test]
    fn replaced_records_count_once_the_history_has_dropped_them() {
        let mut state = State::new();
        let [first, second, third] = ["abcd", "ab", "cd"].map(|keys| put(&mut state, keys));
        assert_eq!(state.root().pinned_by(&first, &third), TREE);
        compact(&mut state);
        let pinned = |older, newer| state.root().pinned_by(older, newer);
        assert_eq!(pinned(&first, &first), 0);
        assert_eq!(pinned(&first, &second), 2 * (RECORD + EVENT_OVERHEAD) + TREE);
        assert_eq!(pinned(&second, &third), RECORD + EVENT_OVERHEAD + TREE, "the newest revision stays in the history");
        assert_eq!(pinned(&state.root().without_history().footprint(), &third), 0);
    }

    #[test]
    fn a_snapshot_pins_at_most_its_own_records_and_all_of_them_after_a_restore() {
        let mut state = State::new();
        let [first, second] = ["abcd", "aaaaaaaa"].map(|keys| put(&mut state, keys));
        let mut restored = State::new();
        let newest = put(&mut restored, "abcd");
        assert_eq!(restored.root().pinned_by(&second, &newest), 4 * RECORD);
        assert_eq!(restored.root().pinned_by(&first, &second), 4 * RECORD);
    }
}
