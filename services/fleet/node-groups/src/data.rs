//! What counts as data on a machine: whatever can still come back. Pure.
//!
//! | Volume | Known from |
//! |---|---|
//! | Claimed, or once claimed, and its affinity names the node | The PersistentVolume |
//! | Without a claim, if it has the policy `Retain` or is a node-disk volume | The same |
//! | The same, `local` or `hostPath`, and its affinity selects the node's labels | Both objects |
//! | Deleted, and waiting for an undo | The Node |
//! | Created or recovered, and still without a PersistentVolume | The Node |
//!
//! A machine that is off may have no Node. Then the group's status remembers what its Node showed.
//! The gate, the planner and the autoscaler read this, and clients read the status made from it.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Node, NodeSelectorTerm, PersistentVolume};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::core::node::affinity::NodeTerm;
use wheelhouse_kinds::core::persistentvolume::node_disk::{self, Step};
use wheelhouse_kinds::core::persistentvolume::trash;
use wheelhouse_kinds::validation::text;
use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES, MACHINES_RETAINED};

use crate::world::{BudgetSeen, ClusterSeen, NodeSeen, PodSeen, volume_hosts};

/// In [`Holdings`], the key of all volumes that select their node by labels.
const BY_LABELS: &str = "*";
const DELETED: &str = "deleted ";
/// A condition names ten volumes of a machine. This leaves room for deleted ones among them.
const CLAIMS_FIRST: usize = 8;

/// The volumes on each node that has any.
pub type Holdings = BTreeMap<String, Vec<Volume>>;

/// A volume on a machine's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Volume {
    /// The name of its PersistentVolume, which it keeps through a deletion and an undo.
    pub name: String,
    /// What users see: `NAMESPACE/CLAIM`, `unclaimed NAME`, `deleted NAME` or `new NAME`.
    pub label: String,
    /// It is a bound node-disk volume. Whether its claim has opted out of copies, only the cluster's leader knows.
    pub may_get_copy: bool,
}

impl Volume {
    pub(crate) fn deleted(name: &str) -> Self {
        Self { name: name.to_owned(), label: format!("{DELETED}{name}"), may_get_copy: false }
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.label.starts_with(DELETED)
    }
}

/// Finds the volumes on each node. `nodes` may have several readings of one Node.
pub fn holdings(nodes: &[Node], volumes: &[PersistentVolume]) -> Holdings {
    let mut holdings = Holdings::new();
    let no_labels = BTreeMap::new();
    for object in volumes {
        let (Some(spec), name) = (&object.spec, text(&object.metadata.name)) else { continue };
        let is_node_disk = object.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(trash::NODE_ANNOTATION));
        let label = match &spec.claim_ref {
            Some(claim) => format!("{}/{}", text(&claim.namespace), text(&claim.name)),
            None if is_node_disk || text(&spec.persistent_volume_reclaim_policy) == "Retain" => format!("unclaimed {name}"),
            None => continue,
        };
        // A new volume has no phase until the binder has seen it.
        let is_released = object.status.as_ref().is_some_and(|status| ["Released", "Failed"].contains(&text(&status.phase)));
        let volume = Volume { name: name.to_owned(), label, may_get_copy: is_node_disk && spec.claim_ref.is_some() && !is_released };
        for host in volume_hosts(std::slice::from_ref(object)) {
            add(&mut holdings, &host, volume.clone());
        }
        // A network disk also selects nodes, by their zone, but it outlives them.
        let is_on_machine = spec.local.is_some() || spec.host_path.is_some();
        let Some(selector) = spec.node_affinity.as_ref().and_then(|affinity| affinity.required.as_ref()).filter(|_| is_on_machine) else { continue };
        let terms: Vec<_> = selector.node_selector_terms.iter().map(NodeTerm::parse).collect();
        for node in nodes {
            let name = text(&node.metadata.name);
            if terms.iter().any(|term| term.matches(name, node.metadata.labels.as_ref().unwrap_or(&no_labels))) {
                add(&mut holdings, name, volume.clone());
            }
        }
        // A volume that only names its node is not on the one that an earlier claim of its name had.
        if !selector.node_selector_terms.iter().all(names_nodes) {
            holdings.entry(BY_LABELS.to_owned()).or_default().push(volume);
        }
    }
    for node in nodes {
        let name = text(&node.metadata.name);
        for deleted in trash::listed(&node.metadata) {
            add(&mut holdings, name, Volume::deleted(deleted));
        }
        for (new, _) in node_disk::requests(&node.metadata).into_iter().filter(|(_, request)| request.step == Step::Created) {
            add(&mut holdings, name, Volume { name: new.to_owned(), label: format!("new {new}"), may_get_copy: true });
        }
    }
    holdings
}

fn names_nodes(term: &NodeSelectorTerm) -> bool {
    let mut requirements = term.match_fields.iter().chain(&term.match_expressions).flatten();
    requirements.any(|requirement| requirement.operator == "In" && ["metadata.name", "kubernetes.io/hostname"].contains(&requirement.key.as_str()))
}

fn add(holdings: &mut Holdings, node: &str, volume: Volume) {
    let known = holdings.entry(node.to_owned()).or_default();
    if known.iter().all(|other| other.name != volume.name) {
        known.push(volume);
    }
}

/// Splits an entry of `HoldsVolumes` or `MachinesRetained` into the node and the volumes that it names.
fn parse_entry(entry: &str) -> (&str, Vec<&str>) {
    let node = entry.split(' ').next().unwrap_or_default();
    let list = entry.split_once(" (").and_then(|(_, list)| list.strip_suffix(')')).unwrap_or_default();
    let named = list.strip_suffix(" more").and_then(|list| list.rsplit_once(" and ")).map_or(list, |(named, _)| named);
    (node, named.split_terminator(", ").collect())
}

/// Whether the last successful reading found volumes on `node`.
pub(crate) fn was_holder(conditions: &[Condition], node: &str) -> bool {
    group_volumes::entries(conditions, HOLDS_VOLUMES).any(|entry| parse_entry(entry).0 == node)
}

impl ClusterSeen {
    /// A cluster that has answered. `holdings` is `None` if the volumes could not be listed.
    pub fn of(nodes: Vec<NodeSeen>, pods: Vec<PodSeen>, budgets: Vec<BudgetSeen>, holdings: Option<Holdings>) -> Self {
        let volume_hosts = holdings.as_ref().map(|holdings| holdings.keys().cloned().collect());
        let volumes = holdings.unwrap_or_default();
        let claims = volumes.iter().map(|(node, volumes)| (node.clone(), labels(volumes))).collect();
        Self::Seen { nodes, pods, budgets, volume_hosts, claims, volumes }
    }

    pub(crate) fn volumes(&self, node: &str) -> &[Volume] {
        match self {
            Self::Seen { volumes, .. } => volumes.get(node).map(Vec::as_slice).unwrap_or_default(),
            _ => &[],
        }
    }

    /// Adds what a group's `conditions` list and its Nodes no longer show: the deleted volumes of a
    /// node that is missing or not ready, and existing volumes that once selected a node's labels.
    pub(crate) fn remembering(self, conditions: &[Condition]) -> Self {
        let Self::Seen { nodes, pods, budgets, volume_hosts: Some(_), volumes: mut holdings, .. } = self else { return self };
        let by_labels = holdings.remove(BY_LABELS).unwrap_or_default();
        let entries = [HOLDS_VOLUMES, MACHINES_RETAINED].into_iter().flat_map(|kind| group_volumes::entries(conditions, kind));
        for (node, labels) in entries.map(parse_entry) {
            let is_silent = !nodes.iter().any(|seen| seen.name == node && seen.ready);
            for label in labels {
                let volume = match label.strip_prefix(DELETED) {
                    Some(name) => is_silent.then(|| Volume::deleted(name)),
                    None => by_labels.iter().find(|volume| volume.label == label).cloned(),
                };
                volume.into_iter().for_each(|volume| add(&mut holdings, node, volume));
            }
        }
        for (node, labels) in group_volumes::entries(conditions, HOLDS_VOLUMES).map(parse_entry) {
            if nodes.iter().all(|seen| seen.name != node) {
                add_vanished(&mut holdings, node, &labels);
            }
        }
        Self::of(nodes, pods, budgets, Some(holdings))
    }
}

/// Counts the volumes of a missing Node that have vanished as deleted. The node may have moved them
/// to its trash since the last reading, and only the Node listed that.
fn add_vanished(holdings: &mut Holdings, node: &str, labels: &[&str]) {
    for label in labels.iter().filter(|label| !label.starts_with(DELETED)) {
        if holdings.get(node).is_none_or(|known| known.iter().all(|volume| volume.label != *label)) {
            add(holdings, node, Volume::deleted(label.strip_prefix("new ").unwrap_or(label)));
        }
    }
}

fn labels(volumes: &[Volume]) -> Vec<String> {
    let (deleted, claimed): (Vec<_>, Vec<_>) = volumes.iter().partition(|volume| volume.is_deleted());
    let (first, rest) = claimed.split_at(claimed.len().min(CLAIMS_FIRST));
    first.iter().chain(&deleted).chain(rest).map(|volume| volume.label.clone()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn volume(name: &str, source: Value, key: &str, value: &str) -> PersistentVolume {
        let terms = json!([{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}]);
        let mut spec = source;
        spec["claimRef"] = json!({"namespace": "shop", "name": name});
        spec["nodeAffinity"] = json!({"required": {"nodeSelectorTerms": terms}});
        serde_json::from_value(json!({"metadata": {"name": format!("pvc-{name}")}, "spec": spec})).unwrap()
    }

    fn node(annotations: &Value) -> Node {
        serde_json::from_value(json!({"metadata": {"name": "n", "labels": {"disk": "fast", "zone": "a"}, "annotations": annotations}})).unwrap()
    }

    #[test]
    fn named_labelled_deleted_and_recovered_volumes_count_but_network_disks_do_not() {
        let csi = json!({"csi": {"driver": "d", "volumeHandle": "h"}});
        let volumes = [
            volume("named", csi.clone(), "topology/node", "n"),
            volume("zonal", csi, "zone", "a"),
            volume("labelled", json!({"local": {"path": "/a"}}), "disk", "fast"),
            volume("elsewhere", json!({"local": {"path": "/a"}}), "disk", "slow"),
        ];
        let earlier = node(&json!({node_disk::request_key("pvc-back"): "created", node_disk::request_key("pvc-erased"): "deleted"}));
        let later = node(&json!({trash::LIST_ANNOTATION: "pvc-old,pvc-named"}));
        assert_eq!(labels(&holdings(&[earlier, later], &volumes)["n"]), ["shop/named", "shop/labelled", "new pvc-back", "deleted pvc-old"]);
    }

    #[test]
    fn a_retained_volume_counts_in_every_phase() {
        let held = |policy: &str, has_claim: bool| {
            let mut volume = volume("db", json!({"local": {"path": "/a"}, "persistentVolumeReclaimPolicy": policy}), "kubernetes.io/hostname", "n");
            volume.spec.as_mut().unwrap().claim_ref.take_if(|_| !has_claim);
            holdings(&[], &[volume]).get("n").map(|volumes| labels(volumes).concat())
        };
        assert_eq!(
            [held("Retain", true), held("Retain", false), held("Delete", false)],
            [Some("shop/db".into()), Some("unclaimed pvc-db".into()), None]
        );
    }

    #[test]
    fn the_status_remembers_what_a_missing_node_showed() {
        let message = "n (shop/labelled, shop/removed, deleted pvc-old and 3 more)";
        let condition =
            json!({"type": HOLDS_VOLUMES, "status": "True", "reason": "R", "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let conditions = [serde_json::from_value(condition).unwrap()];
        let volumes = [volume("labelled", json!({"local": {"path": "/a"}}), "disk", "fast")];
        let seen = |nodes| ClusterSeen::of(nodes, Vec::new(), Vec::new(), Some(holdings(&[], &volumes))).remembering(&conditions);
        assert_eq!(seen(Vec::new()).claims("n"), ["shop/labelled", "deleted pvc-old", "deleted shop/removed"]);
        assert_eq!(seen(vec![NodeSeen { name: "n".into(), ready: true, ..NodeSeen::default() }]).claims("n"), ["shop/labelled"]);
    }

    #[test]
    fn a_claim_that_was_created_again_on_another_node_is_not_remembered_on_the_old_one() {
        let condition =
            json!({"type": HOLDS_VOLUMES, "status": "True", "reason": "R", "message": "old (shop/db)", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let volumes = [volume("db", json!({"local": {"path": "/a"}}), "kubernetes.io/hostname", "new")];
        let nodes = ["old", "new"].map(|name| NodeSeen { name: name.into(), ready: true, ..NodeSeen::default() }).into();
        let seen = ClusterSeen::of(nodes, Vec::new(), Vec::new(), Some(holdings(&[], &volumes)));
        let seen = seen.remembering(&[serde_json::from_value(condition).unwrap()]);
        assert_eq!(["old", "new"].map(|node| seen.holds_volumes(node)), [Some(false), Some(true)]);
    }
}
