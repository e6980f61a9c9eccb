//! Records that a webhook has converted, by the resource they are served as and the revision they were written at.
//!
//! A restore writes many objects in one revision, so the record's key counts too; a definition that changes gives its resources new
//! indexes, so nothing that an older webhook made is found again. A cluster without conversion webhooks keeps nothing here.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::KeyValue;

use crate::registry::turns::{Turn, Turns};

/// The bytes of one cluster's converted records. Some thousand objects of 3 KB fit.
const MAX_BYTES: usize = 16 * 1024 * 1024;

type Key = (usize, Revision, Bytes);

#[derive(Default)]
pub struct Cache {
    contents: Mutex<Contents>,
    turns: Turns,
}

#[derive(Default)]
struct Contents {
    records: HashMap<Key, Arc<KeyValue>>,
    /// The oldest first.
    order: VecDeque<Key>,
    bytes: usize,
}

impl Cache {
    /// Watches meet over each event: whoever comes second waits here, and finds it converted.
    pub async fn turn(&self, resource: usize, revision: Revision) -> Option<Turn> {
        self.turns.take(format!("{resource}/{revision}").as_bytes()).await
    }

    /// `resource` is the index of the served resource.
    pub fn get(&self, resource: usize, record: &KeyValue) -> Option<Arc<KeyValue>> {
        self.contents.lock().records.get(&(resource, record.mod_revision, record.key.clone())).cloned()
    }

    pub fn clear(&self) {
        *self.contents.lock() = Contents::default();
    }

    pub fn put(&self, resource: usize, record: &Arc<KeyValue>) {
        let key = (resource, record.mod_revision, record.key.clone());
        let mut contents = self.contents.lock();
        if contents.records.insert(key.clone(), Arc::clone(record)).is_some() {
            return;
        }
        contents.order.push_back(key);
        contents.bytes += record.value.len();
        while contents.bytes > MAX_BYTES {
            let Some(oldest) = contents.order.pop_front() else { break };
            let gone = contents.records.remove(&oldest).map_or(0, |record| record.value.len());
            contents.bytes -= gone;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_go_when_it_is_full() {
        let cache = Cache::default();
        let record = |revision: Revision| {
            let value = vec![b'x'; MAX_BYTES / 4].into();
            Arc::new(KeyValue { key: "k".into(), value, create_revision: 1, mod_revision: revision, version: 1, lease: 0 })
        };
        for revision in 1..=6 {
            cache.put(7, &record(revision));
        }
        let kept: Vec<Revision> = (1..=6).filter(|revision| cache.get(7, &record(*revision)).is_some()).collect();
        assert_eq!((kept, cache.get(8, &record(6))), (vec![3, 4, 5, 6], None));
    }
}
