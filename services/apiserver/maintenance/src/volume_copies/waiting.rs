//! Claims that wait for the files of a copy, and the pods on lost nodes that hold them up.

use serde_json::{Value, json};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, SOURCE_KIND, mounts};
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::{CLAIMS_PREFIX, PODS_PREFIX, decode, is_lost};

pub const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// An unbound claim whose data source is a copy.
pub struct Waiting {
    claim: Value,
    /// The pods of the claim that it has replaced, while their nodes have not confirmed their deletion. Each is an [`outline`].
    terminating: Vec<Value>,
}

pub fn all(state: &Snapshot) -> Vec<Waiting> {
    let mut claims = mentioning(state, CLAIMS_PREFIX, SOURCE_KIND);
    claims.retain(|claim| volume_name(claim).is_none() && CopyId::source_of(claim).is_some());
    let mut waiting = Vec::new();
    for claims in claims.chunk_by(|one, other| one.namespace() == other.namespace()) {
        let mut pods = mentioning(state, &format!("{PODS_PREFIX}{}/", claims[0].namespace()), "deletionTimestamp");
        pods.retain(|pod| pod.is_being_deleted() && pod["spec"]["nodeName"].is_string() && pod["metadata"]["deletionGracePeriodSeconds"] != 0);
        let of = |claim: &Value| pods.iter().filter(|pod| mounts(pod, claim.name())).map(outline).collect();
        waiting.extend(claims.iter().map(|claim| Waiting { claim: claim.clone(), terminating: of(claim) }));
    }
    waiting
}

impl Waiting {
    /// Its earlier pods whose node will never confirm that they have stopped. That node was lost after the restore, or was not yet known to be lost.
    pub fn stranded_pods<'a>(&'a self, state: &'a Snapshot) -> impl Iterator<Item = &'a Value> {
        self.terminating.iter().filter(|pod| is_lost(state, node_of(pod)))
    }

    /// Its entry in the list of claims.
    pub(super) fn item(&self) -> Value {
        let node = self.claim.annotation(SELECTED_NODE);
        json!({
            "namespace": self.claim.namespace(), "claim": self.claim.name(), "volume": "", "node": node.unwrap_or_default(), "restoring": true,
            "nodeLost": false, "excluded": false, "live": false, "ordered": 0, "ended": 0, "problem": null,
        })
    }
}

/// The identity and the node of a pod. One large pod may mount thousands of waiting claims, and each keeps a copy.
fn outline(pod: &Value) -> Value {
    json!({"metadata": {"namespace": pod.namespace(), "name": pod.name(), "uid": pod.uid()}, "spec": {"nodeName": node_of(pod)}})
}

fn node_of(pod: &Value) -> &str {
    pod["spec"]["nodeName"].as_str().unwrap_or_default()
}

/// Decodes only the objects below `prefix` that contain `word`.
fn mentioning(state: &Snapshot, prefix: &str, word: &str) -> Vec<Value> {
    let range = KeyRange::prefix(prefix.to_owned());
    state
        .records(&range)
        .filter(|record| std::str::from_utf8(&record.value).is_ok_and(|text| text.contains(word)))
        .map(|record| decode(record))
        .collect()
}
