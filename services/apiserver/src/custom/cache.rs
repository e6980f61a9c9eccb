//! What the clusters of a process share of their definitions.
//!
//! Many clusters install the same operators. Entries are keyed by the SHA-256 of their content and held weakly: the clusters own them, and
//! an entry is freed with its last user. Validating a definition never uses this cache, so its duration does not reveal other clusters' schemas.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use wheelhouse_kinds::apiextensions::customresource::VersionSchema;

use super::openapi::Description;

/// Where indexes of custom resources begin, far behind those of built-in ones.
const FIRST_INDEX: usize = 1 << 32;

#[derive(Default)]
pub struct Cache {
    pub(super) schemas: WeakTable<VersionSchema>,
    pub(super) descriptions: WeakTable<Description>,
    indexes: AtomicUsize,
}

impl Cache {
    /// The first of `count` unused resource indexes. A changed definition gets new ones, so nothing cached under the old ones is found.
    pub(super) fn reserve_indexes(&self, count: usize) -> usize {
        FIRST_INDEX + self.indexes.fetch_add(count, Ordering::Relaxed)
    }
}

pub(super) struct WeakTable<T>(Mutex<HashMap<String, Weak<T>>>);

impl<T> Default for WeakTable<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> WeakTable<T> {
    /// Returns the live entry for `digest`, or else makes `value` that entry.
    pub(super) fn share(&self, digest: &str, value: T) -> Arc<T> {
        let mut entries = self.0.lock();
        if let Some(shared) = entries.get(digest).and_then(Weak::upgrade) {
            return shared;
        }
        if entries.len() == entries.capacity() {
            entries.retain(|_, entry| entry.strong_count() > 0);
            // With room for as many again, sweeps take constant time per insertion.
            let live = entries.len();
            entries.reserve(live);
        }
        let shared = Arc::new(value);
        entries.insert(digest.to_owned(), Arc::downgrade(&shared));
        shared
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dead_entries_do_not_accumulate() {
        let table = WeakTable::default();
        let kept = table.share("kept", 0);
        (1..1000).for_each(|n| drop(table.share(&n.to_string(), n)));
        assert!(table.0.lock().len() < 10);
        assert!(Arc::ptr_eq(&kept, &table.share("kept", 1)));
    }
}
