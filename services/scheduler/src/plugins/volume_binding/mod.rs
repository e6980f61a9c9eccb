//! A pod goes where its volumes are. A claim whose class waits for the first consumer is given its volume together with the pod's node.
//!
//! ```text
//! claims of the pod: bound -> only nodes that their volumes name      waiting -> nodes on which a volume is free, or may be provisioned
//! the node is chosen -> each waiting claim: reserve that volume, or name the node for the provisioner -> bound -> the pod's own binding
//! ```
//!
//! A claim that names a copy goes only to a node that can fill it, and needs no class. The other messages are those of kube-scheduler.

mod score;
mod storage;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use wheelhouse_kinds::core::persistentvolume::copies::filling::{Refusal, copied_by, names_copy, needed_bytes};
use wheelhouse_kinds::core::persistentvolume::matching::{self, OnNode, Search, class_of};
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_kinds::view::Key;
use wheelhouse_meta::Quantity;

pub use score::{WEIGHT, score};
pub use storage::{CsiVolume, Storage};

use crate::change::Change;
use crate::node::NodeFacts;
use crate::plugins::{Plugin, Rejection};
use crate::pod::PodInfo;

/// On a claim: its binding is complete.
pub const COMPLETED: &str = "pv.kubernetes.io/bind-completed";
/// On a claim: the node that its pod will be on, for the provisioner.
pub const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
/// Of a class whose volumes are made by people.
const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";

const NOT_REACHABLE: &str = "node(s) didn't match PersistentVolume's node affinity";
const NONE_FREE: &str = "node(s) didn't find available persistent volumes to bind";
const NO_SPACE: &str = "node(s) did not have enough free storage";
const CANNOT_FILL: &str = "node(s) cannot restore the copy of a volume";
const GONE: &str = "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)";

/// A claim that a pod names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodClaim {
    pub name: String,
    /// Made for this pod alone, by a controller.
    pub ephemeral: bool,
}

impl PodClaim {
    /// `pod` is the one that names it.
    pub fn key(&self, pod: &PodInfo) -> Key {
        Key::new(pod.key.namespace.clone(), self.name.as_str())
    }
}

/// What has to be written before a pod may be bound.
#[derive(Clone, Debug, PartialEq)]
pub enum VolumeStep {
    /// The volume is the claim's from now on.
    Reserve { volume: Arc<PersistentVolume>, claim: Arc<PersistentVolumeClaim> },
    /// A volume is to be made for this node.
    SelectNode { claim: Arc<PersistentVolumeClaim> },
}

impl VolumeStep {
    pub fn claim(&self) -> &PersistentVolumeClaim {
        match self {
            VolumeStep::Reserve { claim, .. } | VolumeStep::SelectNode { claim } => claim,
        }
    }
}

/// A pod's claims, as far as they decide about nodes.
pub struct State {
    /// `None` for a volume that is not there.
    bound: Vec<Option<Arc<PersistentVolume>>>,
    waiting: Vec<Arc<PersistentVolumeClaim>>,
    /// The nodes that have copied a volume. Empty unless a claim waits for a copy.
    copiers: BTreeSet<String>,
}

impl State {
    /// The volumes that the pod has already.
    pub fn volumes(&self) -> impl Iterator<Item = &PersistentVolume> {
        self.bound.iter().flatten().map(|volume| &**volume)
    }
}

/// Why no node is worth looking at.
pub type NoNode = Cow<'static, str>;

/// `Ok(None)` for a pod without claims.
pub fn state(pod: &PodInfo, storage: &Storage) -> Result<Option<State>, NoNode> {
    if pod.claims.is_empty() {
        return Ok(None);
    }
    let mut state = State { bound: Vec::new(), waiting: Vec::new(), copiers: BTreeSet::new() };
    let mut open = false;
    for asked in &pod.claims {
        let PodClaim { name, ephemeral } = asked;
        let Some(claim) = storage.claim(&asked.key(pod)) else {
            let missing = if *ephemeral {
                format!("waiting for ephemeral volume controller to create the persistentvolumeclaim \"{name}\"")
            } else {
                format!("persistentvolumeclaim \"{name}\" not found")
            };
            return Err(missing.into());
        };
        if claim.metadata.deletion_timestamp.is_some() {
            return Err(format!("persistentvolumeclaim \"{name}\" is being deleted").into());
        }
        let mut owners = claim.metadata.owner_references.iter().flatten();
        if *ephemeral && !owners.any(|owner| owner.controller == Some(true) && owner.uid == pod.uid) {
            return Err(format!("PVC {} was not created for pod {} (pod is not owner)", asked.key(pod), pod.key).into());
        }
        let volume = claim.spec.as_ref().and_then(|spec| spec.volume_name.as_deref()).unwrap_or_default();
        if claim.status.as_ref().is_some_and(|status| status.phase.as_deref() == Some("Lost")) {
            return Err(format!("persistentvolumeclaim \"{name}\" bound to non-existent persistentvolume \"{volume}\"").into());
        }
        let complete = claim.metadata.annotations.as_ref().is_some_and(|annotations| annotations.contains_key(COMPLETED));
        let waits = storage.class(class_of(claim)).is_some_and(|class| class.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer"));
        if !volume.is_empty() && complete {
            state.bound.push(storage.volume(volume).cloned());
        } else if volume.is_empty() && (waits || names_copy(claim)) {
            state.waiting.push(Arc::clone(claim));
        } else {
            open = true;
        }
    }
    if open {
        return Err("pod has unbound immediate PersistentVolumeClaims".into());
    }
    if state.waiting.iter().any(|claim| names_copy(claim)) {
        state.copiers = storage.volumes().filter_map(|volume| copied_by(&volume.metadata)).map(str::to_owned).collect();
    }
    Ok(Some(state))
}

pub fn filter(state: &State, storage: &Storage, node: &NodeFacts) -> Result<(), Rejection> {
    let reject = |reason| Err(Rejection::unresolvable(Plugin::VolumeBinding, reason));
    if state.bound.iter().any(Option::is_none) {
        return reject(GONE);
    }
    let here = OnNode { name: &node.name, labels: &node.labels };
    if !state.bound.iter().flatten().all(|volume| matching::is_reachable(volume, here)) {
        return reject(NOT_REACHABLE);
    }
    plan(state, storage, node).map(drop).or_else(reject)
}

/// What the waiting claims need on this node; `None` where one of them cannot have it.
pub fn steps(state: &State, storage: &Storage, node: &NodeFacts) -> Option<Vec<VolumeStep>> {
    plan(state, storage, node).ok()
}

/// The error is the reason for rejecting the node.
fn plan(state: &State, storage: &Storage, node: &NodeFacts) -> Result<Vec<VolumeStep>, &'static str> {
    let here = OnNode { name: &node.name, labels: &node.labels };
    let mut taken = BTreeSet::new();
    let mut steps = Vec::new();
    let mut copied_bytes = 0_u64;
    for claim in &state.waiting {
        // A provisioner is already at work for the selected node.
        let selected = selected_node(claim);
        if selected.is_some_and(|selected| selected != &*node.name) {
            return Err(NONE_FREE);
        }
        if names_copy(claim) {
            // The provisioner gives back a selected node that cannot fill the claim.
            if selected.is_none() {
                copied_bytes = copied_bytes.saturating_add(needed_bytes(&claim.metadata));
                check_filling(claim, copied_bytes, state, storage, node)?;
            }
            steps.push(VolumeStep::SelectNode { claim: Arc::clone(claim) });
            continue;
        }
        let key = key_of(claim);
        let mut unavailable = storage.promised_to_others(&key);
        unavailable.extend(taken.iter().cloned());
        let found = matching::best(claim, storage.volumes(), Search::Scheduler(here), &unavailable).filter(|_| selected.is_none());
        match found.and_then(|volume| storage.volume(volume.metadata.name.as_deref()?)) {
            Some(volume) => {
                taken.extend(volume.metadata.name.clone());
                steps.push(VolumeStep::Reserve { volume: Arc::clone(volume), claim: Arc::clone(claim) });
            }
            None => {
                check_provisioning(claim, storage, node)?;
                steps.push(VolumeStep::SelectNode { claim: Arc::clone(claim) });
            }
        }
    }
    Ok(steps)
}

/// Checks that the claim's class has a provisioner that may make a volume for this node, and has room for it.
fn check_provisioning(claim: &PersistentVolumeClaim, storage: &Storage, node: &NodeFacts) -> Result<(), &'static str> {
    let class = storage.class(class_of(claim)).filter(|class| !matches!(class.provisioner.as_str(), "" | NO_PROVISIONER)).ok_or(NONE_FREE)?;
    if !matching::allows(class, &node.labels) {
        return Err(NONE_FREE);
    }
    let exceeds_disk = class.provisioner == node_disk::PROVISIONER && node.site.is_exceeded_by(claim);
    if exceeds_disk || requested(claim).is_some_and(|size| !storage.has_capacity(class, &size, &node.labels)) {
        return Err(NO_SPACE);
    }
    Ok(())
}

/// Checks that the node can download the claim's copy. `bytes` includes the pod's earlier claims.
fn check_filling(claim: &PersistentVolumeClaim, bytes: u64, state: &State, storage: &Storage, node: &NodeFacts) -> Result<(), &'static str> {
    let class = storage.class(class_of(claim)).filter(|class| class.provisioner == node_disk::PROVISIONER);
    match node.site.refusal(bytes, state.copiers.contains(&*node.name)) {
        Some(Refusal::NoRoom { .. }) => Err(NO_SPACE),
        Some(_) => Err(CANNOT_FILL),
        None if class.is_some_and(|class| !matching::allows(class, &node.labels)) => Err(NONE_FREE),
        None => Ok(()),
    }
}

pub fn selected_node(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.metadata.annotations.as_ref()?.get(SELECTED_NODE).map(String::as_str)
}

fn requested(claim: &PersistentVolumeClaim) -> Option<Quantity> {
    Quantity::parse(&claim.spec.as_ref()?.resources.as_ref()?.requests.as_ref()?.get("storage")?.0).ok()
}

pub fn key_of(claim: &PersistentVolumeClaim) -> Key {
    Key::new(claim.metadata.namespace.clone().unwrap_or_default(), claim.metadata.name.clone().unwrap_or_default())
}

pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    match change {
        Change::Storage => !pod.claims.is_empty(),
        Change::Node { old, new: Some(new) } => {
            !pod.claims.is_empty() && old.as_ref().is_none_or(|old| old.labels != new.labels || old.site != new.site)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cycle::{Cursor, Decision, decide};
    use crate::testing::{World, pod};
    use serde_json::{Value, json};

    fn claim(name: &str, annotations: Value, volume: &str) -> Arc<PersistentVolumeClaim> {
        let spec = json!({"storageClassName": "local", "volumeName": volume, "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        let metadata = json!({"name": name, "namespace": "default", "uid": name, "annotations": annotations});
        Arc::new(serde_json::from_value(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec})).unwrap())
    }

    fn volume(name: &str, node: &str) -> Arc<PersistentVolume> {
        let term = json!({"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]});
        let spec = json!({"storageClassName": "local", "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}});
        let object =
            json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec, "status": {"phase": "Available"}});
        Arc::new(serde_json::from_value(object).unwrap())
    }

    fn world(provisioner: &str) -> World {
        let mut world = World::default();
        for name in ["a", "b"] {
            world.node(name, json!({}));
        }
        let class = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local"}, "provisioner": provisioner,
            "volumeBindingMode": "WaitForFirstConsumer"});
        world.snapshot.storage.set_class("local", Some(Arc::new(serde_json::from_value(class).unwrap())));
        world
    }

    fn with_claim(name: &str) -> Arc<PodInfo> {
        pod(&format!("pod-of-{name}"), json!({"spec": {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": name}}]}}))
    }

    fn told(world: &mut World, pod: &PodInfo) -> String {
        match decide(pod, &mut world.snapshot, &mut Cursor::default(), 0) {
            Decision::Fits { node, .. } => node.to_string(),
            Decision::Unschedulable(diagnosis) => diagnosis.to_string(),
        }
    }

    #[test]
    fn a_waiting_claim_takes_its_pod_to_a_free_volume() {
        let mut world = world(NO_PROVISIONER);
        let (one, two) = (with_claim("c1"), with_claim("c2"));
        assert_eq!(told(&mut world, &one), "0/2 nodes are available: persistentvolumeclaim \"c1\" not found.");
        for name in ["c1", "c2"] {
            world.snapshot.storage.set_claim(&Key::new("default", name), Some(claim(name, json!({}), "")));
        }
        assert_eq!(told(&mut world, &one), format!("0/2 nodes are available: 2 {NONE_FREE}."));
        world.snapshot.storage.set_volume("v", Some(volume("v", "b")));
        let Decision::Fits { node, volumes } = decide(&one, &mut world.snapshot, &mut Cursor::default(), 0) else { panic!() };
        assert_eq!((&*node, volumes.len()), ("b", 1));
        // Promised, it is nobody else's, until the promise is withdrawn.
        world.snapshot.storage.promise("v", &Key::new("default", "c1"));
        assert_eq!(told(&mut world, &two), format!("0/2 nodes are available: 2 {NONE_FREE}."));
        assert_eq!(told(&mut world, &one), "b");
        world.snapshot.storage.withdraw("v");
        assert_eq!(told(&mut world, &two), "b");
    }

    #[test]
    fn a_bound_claim_keeps_its_pod_with_its_volume() {
        let mut world = world(NO_PROVISIONER);
        let pod = with_claim("c");
        let completed = json!({COMPLETED: "yes"});
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", completed, "v")));
        assert_eq!(told(&mut world, &pod), format!("0/2 nodes are available: 2 {GONE}."));
        world.snapshot.storage.set_volume("v", Some(volume("v", "a")));
        assert_eq!(told(&mut world, &pod), "a");
        world.snapshot.storage.set_volume("v", Some(volume("v", "elsewhere")));
        assert_eq!(told(&mut world, &pod), format!("0/2 nodes are available: 2 {NOT_REACHABLE}."));
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", json!({}), "v")));
        assert_eq!(told(&mut world, &pod), "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims.");
    }

    #[test]
    fn a_driver_that_tracks_capacity_gets_a_node_with_room() {
        let mut world = world("csi.example.com");
        world.node("c", json!({"metadata": {"labels": {"zone": "east"}}}));
        let pod = with_claim("c");
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", json!({}), "")));
        let driver = json!({"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {}, "spec": {"storageCapacity": true}});
        world.snapshot.storage.set_driver("csi.example.com", Some(Arc::new(serde_json::from_value(driver).unwrap())));
        let full = format!("0/3 nodes are available: 3 {NO_SPACE}.");
        for (class, largest, expected) in [("other", "1Gi", &*full), ("local", "1023Mi", &*full), ("local", "1Gi", "c")] {
            let capacity = json!({"apiVersion": "storage.k8s.io/v1", "kind": "CSIStorageCapacity", "metadata": {}, "storageClassName": class,
                "capacity": "1Ti", "maximumVolumeSize": largest, "nodeTopology": {"matchLabels": {"zone": "east"}}});
            world.snapshot.storage.set_capacity(&Key::new("kube-system", "east"), Some(Arc::new(serde_json::from_value(capacity).unwrap())));
            assert_eq!(told(&mut world, &pod), expected);
        }
    }

    #[test]
    fn the_node_with_the_most_free_storage_wins_where_capacity_is_scored() {
        let mut world = world("csi.example.com");
        let pod = with_claim("c");
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", json!({}), "")));
        let driver = json!({"metadata": {}, "spec": {"storageCapacity": true}});
        world.snapshot.storage.set_driver("csi.example.com", Some(Arc::new(serde_json::from_value(driver).unwrap())));
        for (node, free) in [("a", "2Gi"), ("b", "10Gi")] {
            world.node(node, json!({"metadata": {"labels": {"node": node}}}));
            let capacity = json!({"metadata": {}, "storageClassName": "local", "capacity": free, "nodeTopology": {"matchLabels": {"node": node}}});
            world.snapshot.storage.set_capacity(&Key::new("kube-system", node), Some(Arc::new(serde_json::from_value(capacity).unwrap())));
        }
        let nodes = world.snapshot.order();
        let scores = |world: &World| score(&state(&pod, &world.snapshot.storage).unwrap().unwrap(), &world.snapshot, &nodes);
        assert_eq!(scores(&world), None);
        assert_eq!(told(&mut world, &pod), "a");
        world.snapshot.set_minor(wheelhouse_schema::Minor::NEWEST);
        assert_eq!(scores(&world), Some(vec![50, 90]));
        assert_eq!(told(&mut world, &pod), "b");
        world.snapshot.storage.set_volume("v", Some(volume("v", "b")));
        assert_eq!(scores(&world), Some(vec![50, 0]), "the claim would fill the volume");
    }

    #[test]
    fn a_driver_can_keep_its_pods_off_nodes_where_it_is_missing() {
        let mut world = world("csi.example.com");
        let pod = with_claim("c");
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", json!({}), "")));
        let driver = json!({"metadata": {}, "spec": {"preventPodSchedulingIfMissing": true}});
        world.snapshot.storage.set_driver("csi.example.com", Some(Arc::new(serde_json::from_value(driver).unwrap())));
        assert_eq!(told(&mut world, &pod), "a");
        world.snapshot.set_minor(wheelhouse_schema::Minor::NEWEST);
        assert_eq!(told(&mut world, &pod), "0/2 nodes are available: 2 csi.example.com CSI driver is not installed on the node.");
        let node = json!({"metadata": {}, "spec": {"drivers": [{"name": "csi.example.com", "nodeID": "b"}]}});
        world.snapshot.storage.set_csi_node("b", Some(Arc::new(serde_json::from_value(node).unwrap())));
        assert_eq!(told(&mut world, &pod), "b");
        for (model, is_missing) in [(Some("a"), true), (Some("b"), false), (None, false)] {
            world.snapshot.storage.add_template("new", model);
            assert_eq!(world.snapshot.storage.is_missing("csi.example.com", "new"), is_missing);
        }
    }

    #[test]
    fn an_ephemeral_volume_does_not_use_a_claim_of_another_owner() {
        let mut world = world("csi.example.com");
        let pod = pod("p", json!({"spec": {"volumes": [{"name": "v", "ephemeral": {}}]}}));
        world.snapshot.storage.set_claim(&Key::new("default", "p-v"), Some(claim("p-v", json!({}), "")));
        assert_eq!(told(&mut world, &pod), "0/2 nodes are available: PVC default/p-v was not created for pod default/p (pod is not owner).");
    }

    fn with_disk(disk: Value) -> Value {
        json!({"metadata": {"labels": {node_disk::ENABLED_LABEL: "true"}, "annotations": {"storage.wheelhouse.dev/disk": disk.to_string()}}})
    }

    #[test]
    fn a_claim_that_names_a_copy_needs_a_node_that_can_fill_it_and_no_class() {
        let (mut world, pod) = (World::default(), with_claim("c"));
        let mut filled = Arc::unwrap_or_clone(claim("c", json!({"storage.wheelhouse.dev/copy-bytes": "100"}), ""));
        let source = json!({"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": "system.pvc-old.1.2"});
        filled.spec.as_mut().unwrap().data_source_ref = serde_json::from_value(source).unwrap();
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(Arc::new(filled)));
        world.node("old", json!({"metadata": {"labels": {node_disk::ENABLED_LABEL: "true"}}}));
        world.node("small", with_disk(json!({"availableBytes": 99})));
        world.node("unable", with_disk(json!({"availableBytes": 100, "unable": "no restic"})));
        world.snapshot.storage.set_volume("empty", Some(volume("empty", "small")));
        assert_eq!(told(&mut world, &pod), format!("0/3 nodes are available: 1 {NO_SPACE}, 2 {CANNOT_FILL}."));

        let copy = json!({"id": "system.pvc-v.1.2", "time": "2027-01-01T00:00:00Z", "bytes": 1, "uploadedBytes": 1, "pauseMillis": 1});
        let annotations = json!({"storage.wheelhouse.dev/node": "old", "storage.wheelhouse.dev/copies": json!({"last": copy}).to_string()});
        world.snapshot.storage.set_volume("v", Some(Arc::new(serde_json::from_value(json!({"metadata": {"annotations": annotations}})).unwrap())));
        assert_eq!(told(&mut world, &pod), "old");
        world.snapshot.storage.set_volume("v", None);
        world.node("small", with_disk(json!({"availableBytes": 100})));
        assert_eq!(told(&mut world, &pod), "small");
    }

    #[test]
    fn a_node_disk_claim_goes_to_a_disk_that_is_as_large() {
        let (mut world, pod) = (world(node_disk::PROVISIONER), with_claim("c"));
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", json!({}), "")));
        world.node("a", with_disk(json!({"capacityBytes": 1000})));
        world.node("b", with_disk(json!({"capacityBytes": 1 << 30})));
        assert_eq!(told(&mut world, &pod), "b");
    }

    #[test]
    fn a_provisioner_is_told_the_node() {
        let mut world = world("csi.example.com");
        let pod = with_claim("c");
        world.snapshot.storage.set_claim(&Key::new("default", "c"), Some(claim("c", json!({SELECTED_NODE: "b"}), "")));
        world.snapshot.storage.set_volume("v", Some(volume("v", "a")));
        let Decision::Fits { node, volumes } = decide(&pod, &mut world.snapshot, &mut Cursor::default(), 0) else { panic!() };
        assert_eq!(&*node, "b", "it is at work there");
        assert!(matches!(&volumes[..], [VolumeStep::SelectNode { .. }]));
        assert!(helps(&pod, &Change::Storage) && !helps(&crate::testing::pod("plain", json!({})), &Change::Storage));
    }
}
