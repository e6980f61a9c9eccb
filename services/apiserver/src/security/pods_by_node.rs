//! The pods of each node, for a kubelet's list, watch and authorization.
//!
//! The index is built from the stored bytes without parsing them, at several gigabytes a second. It may name a pod that only has a label
//! `nodeName`, so its users still check each pod.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, LazyLock};

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_store::{Member, Mention, Store};

use crate::security::{Derived, View};

static NODE_NAME: LazyLock<Member> = LazyLock::new(|| Member::new("nodeName"));

/// Narrows a watch to the objects of a node.
pub(crate) fn mention(node: &str) -> Mention {
    Mention { member: &NODE_NAME, value: node.to_owned() }
}

#[derive(Default)]
pub(crate) struct PodsByNode {
    /// Store keys by node name.
    pods: HashMap<Arc<[u8]>, BTreeSet<Bytes>>,
    /// The reverse.
    nodes: HashMap<Bytes, Box<[Arc<[u8]>]>>,
}

impl PodsByNode {
    fn remove(&mut self, key: &[u8]) {
        for node in self.nodes.remove(key).unwrap_or_default() {
            if self.pods.get_mut(&node).is_some_and(|pods| pods.remove(key) && pods.is_empty()) {
                self.pods.remove(&node);
            }
        }
    }
}

impl Derived for PodsByNode {
    const PREFIX: &'static str = "/registry/core/pods/";

    fn put(&mut self, key: &str, _: Option<Value>) {
        self.delete(key);
    }

    fn put_record(&mut self, _: &str, record: &KeyValue, _: &dyn Store) {
        let names: Vec<&[u8]> = NODE_NAME.values(&record.value).collect();
        let known = self.nodes.get(&record.key).map_or(&[][..], |known| known);
        if known.iter().map(|name| &**name).eq(names.iter().copied()) {
            return;
        }
        self.remove(&record.key);
        if names.is_empty() {
            return;
        }
        // A copy, because the record's key may share a buffer with its value.
        let key = Bytes::copy_from_slice(&record.key);
        let add = |name: &[u8]| {
            let entry = self.pods.entry(name.into());
            let shared = Arc::clone(entry.key());
            entry.or_default().insert(key.clone());
            shared
        };
        let nodes = names.into_iter().map(add).collect();
        self.nodes.insert(key, nodes);
    }

    fn delete(&mut self, key: &str) {
        self.remove([Self::PREFIX, key].concat().as_bytes());
    }
}

impl View<PodsByNode> {
    /// The pods of `state` in `range` that may be bound to `node`, in key order. `None` if the index cannot tell.
    pub(crate) fn candidates(&self, store: &dyn Store, state: &Snapshot, range: &KeyRange, node: &str) -> Option<Vec<Arc<KeyValue>>> {
        if !range.start.starts_with(PodsByNode::PREFIX.as_bytes()) || !Member::can_find(node) {
            return None;
        }
        let mut keys = self.current(store).pods.get(node.as_bytes()).cloned().unwrap_or_default();
        // The index may be newer than `state`, and lack the pods that were deleted since.
        let newest = store.snapshot();
        let history = newest.history_of(state.revision(), |key| range.contains(key)).ok()?;
        let changed = history.flat_map(|batch| &batch.events).filter_map(|event| event.prev.as_ref());
        let is_candidate = |pod: &&Arc<KeyValue>| range.contains(&pod.key) && NODE_NAME.values(&pod.value).any(|name| name == node.as_bytes());
        keys.extend(changed.filter(is_candidate).map(|pod| pod.key.clone()));
        Some(keys.iter().filter(|key| range.contains(key)).filter_map(|key| state.get(key)).cloned().collect())
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};
    use serde_json::json;
    use wheelhouse_mvcc::{Command, State, Txn};
    use wheelhouse_objects::stored;
    use wheelhouse_store::MemoryStore;

    use super::*;

    #[tokio::test]
    async fn candidates_of_any_earlier_state_are_the_pods_that_a_scan_finds() {
        let (store, index) = (MemoryStore::new(State::new()), View::<PodsByNode>::new());
        let (mut random, mut states) = (StdRng::seed_from_u64(1), Vec::new());
        for _ in 0..400 {
            let key = format!("{}n{}/p{}", PodsByNode::PREFIX, random.random_range(0..2), random.random_range(0..6));
            let txn = match random.random_range(0..5) {
                0 => Txn::default().delete(key),
                1 => Txn::default().put(key, stored::encode(&json!({"spec": {}}))),
                node => Txn::default().put(key, stored::encode(&json!({"spec": {"nodeName": format!("node-{node}")}}))),
            };
            store.commit(Command::Txn { txn, fence: None }).await.unwrap();
            states.push(store.snapshot());
            let state = &states[random.random_range(0..states.len())];
            for range in [KeyRange::prefix(PodsByNode::PREFIX), KeyRange::prefix(format!("{}n1/", PodsByNode::PREFIX))] {
                let is_bound = |pod: &&Arc<KeyValue>| stored::decode(&pod.value, "v1", "Pod", 0).unwrap()["spec"]["nodeName"] == "node-2";
                let candidates = index.candidates(&store, state, &range, "node-2").unwrap();
                assert!(candidates.iter().filter(is_bound).eq(state.records(&range).filter(is_bound)));
            }
        }
    }
}
