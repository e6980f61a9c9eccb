//! Which of a resource's batches mention a value, whether or not a watch of that value is open.
//!
//! When a host fails, thousands of kubelets resume their watches on replicas that had no bucket for them. Without this index each would search
//! every pod that changed since its last bookmark.

use std::collections::{HashMap, VecDeque};

use wheelhouse_base::Revision;

/// Values share this many lists, three for each of 5,000 nodes. Sharing a list only adds candidates.
const SLOTS: u64 = 16 * 1024;

/// Names the list of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Slot(u64);

impl Slot {
    pub(crate) fn of(value: &[u8]) -> Self {
        let hash = wheelhouse_base::fnv::hash64(value.iter().copied());
        Self((hash ^ (hash >> 32)) % SLOTS)
    }
}

/// An entry is smaller than the mention that it stands for, and is compacted with it.
#[derive(Debug)]
pub(crate) struct Mentions {
    /// Every mention after this revision is noted.
    floor: Revision,
    revisions: HashMap<Slot, VecDeque<Revision>>,
}

impl Mentions {
    pub(crate) fn after(floor: Revision) -> Self {
        Self { floor, revisions: HashMap::new() }
    }

    /// Revisions must not decrease.
    pub(crate) fn note(&mut self, slot: Slot, revision: Revision) {
        let revisions = self.revisions.entry(slot).or_default();
        if revisions.back() != Some(&revision) {
            revisions.push_back(revision);
        }
    }

    /// The revisions after `after` that may mention a value of `slot`. `None` if the index does not reach back that far.
    pub(crate) fn since(&self, slot: Slot, after: Revision) -> Option<impl Iterator<Item = Revision>> {
        let revisions = self.revisions.get(&slot).into_iter();
        let later = revisions.flat_map(move |revisions| revisions.range(revisions.partition_point(|revision| *revision <= after)..));
        (self.floor <= after).then_some(later.copied())
    }

    /// Forgets the revisions up to `floor`.
    pub(crate) fn shorten(&mut self, floor: Revision) {
        if floor <= self.floor {
            return;
        }
        self.floor = floor;
        self.revisions.retain(|_, revisions| {
            while revisions.pop_front_if(|first| *first <= floor).is_some() {}
            if revisions.len() < revisions.capacity() / 4 {
                revisions.shrink_to(2 * revisions.len());
            }
            !revisions.is_empty()
        });
        if self.revisions.len() < self.revisions.capacity() / 4 {
            self.revisions.shrink_to(2 * self.revisions.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_is_bounded_and_shrinks_with_the_history() {
        let mut mentions = Mentions::after(0);
        (1..=3 * SLOTS).for_each(|revision| mentions.note(Slot::of(revision.to_string().as_bytes()), revision));
        assert!(mentions.revisions.len() as u64 <= SLOTS);
        mentions.shorten(3 * SLOTS - 1);
        assert_eq!(mentions.revisions.values().flatten().collect::<Vec<_>>(), [&(3 * SLOTS)]);
        assert!(mentions.since(Slot::of(b"1"), 3 * SLOTS - 2).is_none());
    }
}
