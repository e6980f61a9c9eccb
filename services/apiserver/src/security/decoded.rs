//! Keeps admission policies and their bindings decoded. Every write reads them all, and one may have hundreds of kilobytes.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_access::{Identity, Lookups};
use wheelhouse_base::Revision;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_mvcc::command::prefix_end;

use super::lookups::{SnapshotLookups, decode, resource_prefix};

type Objects = HashMap<Bytes, (Revision, Arc<Value>)>;

/// By the key prefix of a kind, its objects as they were last listed.
#[derive(Default)]
pub(super) struct Decoded(Mutex<HashMap<String, Arc<Objects>>>);

/// One state of the cluster, with those objects.
pub(super) struct AdmissionLookups<'a> {
    state: SnapshotLookups,
    decoded: &'a Decoded,
}

impl Decoded {
    pub fn beside(&self, state: Snapshot) -> AdmissionLookups<'_> {
        AdmissionLookups { state: SnapshotLookups(state), decoded: self }
    }

    pub fn clear(&self) {
        self.0.lock().clear();
    }
}

impl Lookups for AdmissionLookups<'_> {
    fn list_shared(&self, group: &str, resource: &str) -> Vec<Arc<Value>> {
        let prefix = resource_prefix(group, resource);
        let records: Vec<_> = self.state.0.range(prefix.as_bytes(), Some(&prefix_end(prefix.as_bytes()))).collect();
        if records.is_empty() {
            return Vec::new();
        }
        let known = self.decoded.0.lock().get(&prefix).cloned().unwrap_or_default();
        let mut has_changed = known.len() != records.len();
        let mut listed = Vec::with_capacity(records.len());
        for record in records {
            let same = known.get(&record.key).filter(|(revision, _)| *revision == record.mod_revision).map(|(_, object)| Arc::clone(object));
            has_changed |= same.is_none();
            listed.extend(same.or_else(|| decode(record).map(Arc::new)).map(|object| (record, object)));
        }
        if has_changed {
            let objects = listed.iter().map(|(record, object)| (record.key.clone(), (record.mod_revision, Arc::clone(object))));
            self.decoded.0.lock().insert(prefix, Arc::new(objects.collect()));
        }
        listed.into_iter().map(|(_, object)| object).collect()
    }

    fn get(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Option<Value> {
        self.state.get(group, resource, namespace, name)
    }

    fn list(&self, group: &str, resource: &str, namespace: &str) -> Vec<Value> {
        self.state.list(group, resource, namespace)
    }

    fn get_fields(&self, group: &str, resource: &str, namespace: &str, name: &str, fields: &[&str]) -> Option<Value> {
        self.state.get_fields(group, resource, namespace, name, fields)
    }

    fn list_fields(&self, group: &str, resource: &str, namespace: &str, fields: &[&str]) -> Vec<Value> {
        self.state.list_fields(group, resource, namespace, fields)
    }

    fn may_mention(&self, group: &str, resource: &str, namespace: &str, name: &str, word: &str) -> Option<bool> {
        self.state.may_mention(group, resource, namespace, name, word)
    }

    fn identity(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Option<Identity> {
        self.state.identity(group, resource, namespace, name)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_mvcc::{Command, State, Txn};
    use wheelhouse_objects::stored;

    use super::*;

    #[test]
    fn an_object_is_decoded_once_for_each_change_and_an_earlier_state_keeps_its_own() {
        let (mut state, decoded) = (State::default(), Decoded::default());
        let mut put = |name: &str, size: u32| {
            let txn = Txn::default().put(format!("/registry/g/things/{name}"), stored::encode(&json!({"metadata": {"name": name}, "size": size})));
            state.apply(&Command::Txn { txn, fence: None }, 0);
            state.snapshot()
        };
        let [_, before, after] = [("a", 1), ("b", 1), ("b", 2)].map(|(name, size)| put(name, size));
        let [first, second, again] = [before.clone(), after, before].map(|state| decoded.beside(state).list_shared("g", "things"));
        assert!(Arc::ptr_eq(&first[0], &second[0]));
        assert_eq!([&first, &second, &again].map(|objects| objects[1]["size"].clone()), [1, 2, 1]);
    }
}
