//! Shows a snapshot to the hooks of a kind that read other objects.

use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_kinds::KindInfo;
use wheelhouse_kinds::framework::cluster_state::ClusterState;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};

use crate::{resource, stored};

pub struct State<'a> {
    pub snapshot: &'a Snapshot,
    /// Every address and port counts as free.
    pub ignores_reservations: bool,
}

impl<'a> State<'a> {
    pub fn of(snapshot: &'a Snapshot) -> Self {
        Self { snapshot, ignores_reservations: false }
    }
}

impl ClusterState for State<'_> {
    fn get(&self, kind: &KindInfo, namespace: &str, name: &str) -> Answer<Option<Value>> {
        let key = prefix(kind, namespace) + name;
        self.snapshot.get(key.as_bytes()).map(|record| decode(kind, record)).transpose()
    }

    fn list(&self, kind: &KindInfo, namespace: &str) -> Vec<Answer<Value>> {
        self.snapshot.records(&KeyRange::prefix(prefix(kind, namespace))).map(|record| decode(kind, record)).collect()
    }

    fn count(&self, kind: &KindInfo, namespace: &str) -> usize {
        self.snapshot.entries_in(&KeyRange::prefix(prefix(kind, namespace))).count()
    }

    fn is_reserved(&self, key: &str) -> bool {
        !self.ignores_reservations && self.snapshot.get(key.as_bytes()).is_some()
    }
}

fn prefix(kind: &KindInfo, namespace: &str) -> String {
    let prefix = resource::prefix_of(kind);
    if namespace.is_empty() { prefix } else { prefix + namespace + "/" }
}

fn decode(kind: &KindInfo, record: &KeyValue) -> Answer<Value> {
    let api_version = resource::api_version(kind.group, kind.version);
    Ok(stored::decode(&record.value, &api_version, kind.kind, record.mod_revision).map_err(Status::internal_error)?)
}
