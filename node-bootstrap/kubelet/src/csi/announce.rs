//! Publishes a driver's node ID, volume limit and topology in the Node and the CSINode, where the scheduler and the driver's sidecars read them.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use k8s_openapi::api::storage::v1::{CSINode, CSINodeDriver, VolumeNodeResources};
use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError, PatchKind, TransportError};

/// A JSON object of node IDs by driver.
const NODE_IDS: &str = "csi.volume.kubernetes.io/nodeid";
/// The attach/detach controller ignores a Node without it.
const CONTROLLER_MANAGED: &str = "volumes.kubernetes.io/controller-managed-attach-detach";
/// A driver's registration waits for these requests.
const TIMEOUT: Duration = Duration::from_secs(25);

/// The result of `NodeGetInfo`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct DriverInfo {
    pub(super) node_id: String,
    pub(super) max_volumes: Option<i32>,
    pub(super) topology: BTreeMap<String, String>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum AnnounceError {
    #[error("topology collision: the driver reports {key}={reported}, but the Node has the label {key}={existing}")]
    Collision { key: String, reported: String, existing: String },
    #[error("failed to update the Node or the CSINode: {0}")]
    Api(#[from] ClientError),
}

impl AnnounceError {
    pub(super) fn is_temporary(&self) -> bool {
        matches!(self, Self::Api(error) if error.is_unavailable() || error.code() == 500 || error.is_not_found() || error.is_conflict())
    }
}

/// Adds or updates a driver's entries, or removes them if `info` is `None`. Topology labels stay, because other drivers may share them.
pub(super) async fn announce(client: &Client, node_name: &str, driver: &str, info: Option<&DriverInfo>) -> Result<(), AnnounceError> {
    let announcing = async {
        let nodes = client.api("", "v1", "nodes", "");
        let node: Node = nodes.get(node_name).await?;
        if let Some(patch) = node_patch(&node, driver, info)? {
            nodes.patch::<Value>(node_name, "", PatchKind::Merge, "", &patch).await?;
        }
        crate::node::csi::ensure(client, &node).await?;
        let csi_nodes = client.api("storage.k8s.io", "v1", "csinodes", "");
        let mut csi_node: CSINode = csi_nodes.get(node_name).await?;
        for drivers in driver_lists(&csi_node.spec.drivers.clone(), driver, info) {
            csi_node.spec.drivers = drivers;
            csi_node = csi_nodes.update(node_name, "", &csi_node).await?;
        }
        Ok(())
    };
    tokio::time::timeout(TIMEOUT, announcing).await.unwrap_or_else(|_| Err(AnnounceError::Api(TransportError::Timeout(TIMEOUT).into())))
}

/// Whether the Node lacks a label or an annotation of the driver.
pub(super) fn is_missing(node: &Node, driver: &str, info: &DriverInfo) -> bool {
    matches!(node_patch(node, driver, Some(info)), Ok(Some(_)))
}

/// A merge patch, or `None` if the Node is up to date.
fn node_patch(node: &Node, driver: &str, info: Option<&DriverInfo>) -> Result<Option<Value>, AnnounceError> {
    let annotation = |key: &str| node.metadata.annotations.as_ref().and_then(|all| all.get(key));
    let before: BTreeMap<String, String> = annotation(NODE_IDS).and_then(|ids| serde_json::from_str(ids).ok()).unwrap_or_default();
    let mut ids = before.clone();
    ids.remove(driver);
    ids.extend(info.map(|info| (driver.to_owned(), info.node_id.clone())));
    let mut labels = BTreeMap::new();
    for (key, reported) in info.iter().flat_map(|info| &info.topology) {
        match node.metadata.labels.as_ref().and_then(|all| all.get(key)) {
            None => drop(labels.insert(key, reported)),
            Some(existing) if existing == reported => {}
            Some(existing) => return Err(AnnounceError::Collision { key: key.clone(), reported: reported.clone(), existing: existing.clone() }),
        }
    }
    let is_current = ids == before && labels.is_empty() && annotation(CONTROLLER_MANAGED).is_some();
    let ids = (!ids.is_empty()).then(|| json!(ids).to_string());
    Ok((!is_current).then(|| json!({"metadata": {"labels": labels, "annotations": {NODE_IDS: ids, CONTROLLER_MANAGED: "true"}}})))
}

/// The successive values of the CSINode's `spec.drivers`. An entry's node ID and topology keys are immutable, so changing them takes two updates.
fn driver_lists(current: &[CSINodeDriver], driver: &str, info: Option<&DriverInfo>) -> Vec<Vec<CSINodeDriver>> {
    let wanted = info.map(|info| CSINodeDriver {
        name: driver.to_owned(),
        node_id: info.node_id.clone(),
        allocatable: info.max_volumes.map(|count| VolumeNodeResources { count: Some(count) }),
        topology_keys: (!info.topology.is_empty()).then(|| info.topology.keys().cloned().collect()),
    });
    let existing = current.iter().find(|entry| entry.name == driver);
    if existing == wanted.as_ref() {
        return Vec::new();
    }
    let others: Vec<_> = current.iter().filter(|entry| entry.name != driver).cloned().collect();
    let is_replaced = existing.zip(wanted.as_ref()).is_some_and(|(old, new)| old.node_id != new.node_id || old.topology_keys != new.topology_keys);
    let last = others.iter().cloned().chain(wanted).collect();
    if is_replaced { vec![others, last] } else { vec![last] }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(node_id: &str) -> DriverInfo {
        DriverInfo { node_id: node_id.into(), max_volumes: Some(3), topology: [("zone".into(), "a".into())].into() }
    }

    fn node(metadata: &Value) -> Node {
        serde_json::from_value(json!({"metadata": metadata})).unwrap()
    }

    #[test]
    fn drivers_share_the_annotation_and_never_overwrite_a_label() {
        let patch = node_patch(&node(&json!({"annotations": {NODE_IDS: r#"{"other":"x"}"#}})), "d", Some(&info("1"))).unwrap().unwrap();
        assert_eq!(patch["metadata"]["annotations"][NODE_IDS], r#"{"d":"1","other":"x"}"#);
        let announced = node(&patch["metadata"]);
        assert!(!is_missing(&announced, "d", &info("1")) && is_missing(&node(&json!({})), "d", &info("1")));
        assert_eq!(node_patch(&announced, "d", None).unwrap().unwrap()["metadata"]["annotations"][NODE_IDS], r#"{"other":"x"}"#);
        let error = node_patch(&node(&json!({"labels": {"zone": "b"}})), "d", Some(&info("1"))).unwrap_err();
        assert!(!error.is_temporary() && error.to_string().contains("zone=b"));
    }

    #[test]
    fn an_entry_with_another_node_id_is_removed_first() {
        let first = driver_lists(&[], "d", Some(&info("1"))).remove(0);
        let sizes = |info: Option<DriverInfo>| driver_lists(&first, "d", info.as_ref()).iter().map(Vec::len).collect::<Vec<_>>();
        assert!(sizes(Some(info("1"))).is_empty());
        assert_eq!(sizes(Some(DriverInfo { max_volumes: None, ..info("1") })), [1]);
        assert_eq!(sizes(Some(info("2"))), [0, 1]);
        assert_eq!(sizes(None), [0]);
    }
}
