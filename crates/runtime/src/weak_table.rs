//! Values that are shared by key, and freed with their last user.

use std::borrow::Borrow;
use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// Holds its values weakly, so it does not grow with the keys that were ever used.
pub struct WeakTable<K, V>(Mutex<HashMap<K, Weak<V>>>);

impl<K, V> Default for WeakTable<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Eq + Hash, V> WeakTable<K, V> {
    /// The live entry for `key`.
    pub fn get(&self, key: &K) -> Option<Arc<V>> {
        self.0.lock().get(key).and_then(Weak::upgrade)
    }

    /// Returns the live entry for `key`, or else makes `value` that entry.
    pub fn share<Q>(&self, key: &Q, value: V) -> Arc<V>
    where
        K: Borrow<Q>,
        Q: Eq + Hash + ToOwned<Owned = K> + ?Sized,
    {
        let mut entries = self.0.lock();
        if let Some(shared) = entries.get(key).and_then(Weak::upgrade) {
            return shared;
        }
        if entries.len() == entries.capacity() {
            entries.retain(|_, entry| entry.strong_count() > 0);
            // With room for as many again, sweeps take constant time per insertion.
            let live = entries.len();
            entries.reserve(live);
        }
        let shared = Arc::new(value);
        entries.insert(key.to_owned(), Arc::downgrade(&shared));
        shared
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dead_entries_do_not_accumulate() {
        let table = WeakTable::<String, i32>::default();
        let kept = table.share("kept", 0);
        (1..1000).for_each(|n| drop(table.share(&n.to_string(), n)));
        assert!(table.0.lock().len() < 10);
        assert!(Arc::ptr_eq(&kept, &table.share("kept", 1)));
    }
}
