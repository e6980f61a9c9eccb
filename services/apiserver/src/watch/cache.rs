//! What the watches of one cluster compute once for all: encoded events, and the attributes that their selectors read.
//!
//! A cache is empty while no resource has two users, and bounded in bytes: watches run close together, so the newest few entries are all that is
//! asked for. Entries are found by revision. A restore writes many objects in one revision, so an entry also names its record.

use std::collections::VecDeque;
use std::collections::hash_map::Entry as Slot;
use std::hash::Hash;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use wheelhouse_base::Revision;

use crate::encode::RowObject;
use crate::list::options::Attributes;
use crate::request::media::Media;

/// The bytes that one cache may hold. A thousand pods of 3 KB fit.
const MAX_BYTES: usize = 4 * 1024 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EventKey {
    pub revision: Revision,
    pub resource: usize,
    pub media: Media,
    pub name: &'static str,
    /// For a table: the object in its row, and the second that its ages count to.
    pub row: Option<(RowObject, i64)>,
}

pub type Frames = Watching<EventKey, Bytes>;

/// By resource and the record's revision.
pub type SharedAttributes = Watching<(usize, Revision), Arc<Attributes>>;

#[derive(Default)]
pub struct EventCache {
    pub frames: Arc<Cache<EventKey, Bytes>>,
    /// Of watches that send their initial events at the same time. Kept apart, so that they are dropped as soon as all have started.
    pub initial_frames: Arc<Cache<EventKey, Bytes>>,
    pub attributes: Arc<Cache<(usize, Revision), Arc<Attributes>>>,
}

pub struct Cache<K, V>(Mutex<Contents<K, V>>);

struct Contents<K, V> {
    /// Open watches by resource.
    watches: FxHashMap<usize, usize>,
    entries: FxHashMap<K, Entry<V>>,
    order: VecDeque<K>,
    bytes: usize,
}

struct Entry<V> {
    record: Box<[u8]>,
    value: V,
    bytes: usize,
}

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        Self(Mutex::new(Contents::empty()))
    }
}

impl<K, V> Contents<K, V> {
    fn empty() -> Self {
        Self { watches: FxHashMap::default(), entries: FxHashMap::default(), order: VecDeque::new(), bytes: 0 }
    }
}

/// One open watch; counts as one until it is dropped.
pub struct Watching<K, V> {
    cache: Arc<Cache<K, V>>,
    resource: usize,
}

impl<K, V> Cache<K, V> {
    /// Counts a watch on a resource (by storage index).
    pub fn open(self: &Arc<Self>, resource: usize) -> Watching<K, V> {
        *self.0.lock().watches.entry(resource).or_default() += 1;
        Watching { cache: Arc::clone(self), resource }
    }
}

impl<K: Copy + Eq + Hash, V: Clone> Watching<K, V> {
    /// `record` is the store's key of the object.
    pub fn get(&self, key: &K, record: &[u8]) -> Option<V> {
        self.cache.0.lock().entries.get(key).filter(|entry| *entry.record == *record).map(|entry| entry.value.clone())
    }

    /// Keeps a value that takes `bytes` for the other watches, if there are any.
    pub fn put(&self, key: K, record: &[u8], value: &V, bytes: usize) {
        let mut contents = self.cache.0.lock();
        if contents.watches.get(&self.resource).is_none_or(|watches| *watches < 2) {
            return;
        }
        let Slot::Vacant(slot) = contents.entries.entry(key) else { return };
        slot.insert(Entry { record: record.into(), value: value.clone(), bytes });
        contents.order.push_back(key);
        contents.bytes += bytes;
        while contents.bytes > MAX_BYTES {
            let Some(oldest) = contents.order.pop_front() else { break };
            if let Some(entry) = contents.entries.remove(&oldest) {
                contents.bytes -= entry.bytes;
            }
        }
    }
}

impl<K, V> Drop for Watching<K, V> {
    fn drop(&mut self) {
        let mut contents = self.cache.0.lock();
        if let Some(watches) = contents.watches.get_mut(&self.resource) {
            *watches -= 1;
            if *watches == 0 {
                contents.watches.remove(&self.resource);
            }
        }
        if contents.watches.is_empty() {
            *contents = Contents::empty();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(revision: Revision) -> EventKey {
        EventKey { revision, resource: 0, media: Media::default(), name: "ADDED", row: None }
    }

    #[test]
    fn frames_are_kept_for_two_watches_and_bounded() {
        let cache = EventCache::default().frames;
        let one = cache.open(0);
        one.put(key(1), b"a", &Bytes::from_static(b"x"), 1);
        assert_eq!(one.get(&key(1), b"a"), None);
        let two = cache.open(0);
        let frame = Bytes::from(vec![0; MAX_BYTES / 3]);
        for revision in 1..=4 {
            one.put(key(revision), b"a", &frame, frame.len());
        }
        assert_eq!(two.get(&key(1), b"a"), None);
        assert!(two.get(&key(4), b"a").is_some());
        drop(one);
        drop(two);
        assert!(cache.0.lock().entries.is_empty());
        assert_eq!(cache.0.lock().bytes, 0);
    }

    #[test]
    fn objects_of_one_revision_are_not_confused() {
        let cache = EventCache::default().initial_frames;
        let (one, two) = (cache.open(0), cache.open(0));
        one.put(key(1), b"a", &Bytes::from_static(b"first"), 5);
        one.put(key(1), b"b", &Bytes::from_static(b"second"), 6);
        assert_eq!(two.get(&key(1), b"a").unwrap(), "first");
        assert_eq!(two.get(&key(1), b"b"), None);
    }
}
