//! Volumes that only one pod may have: those of claims with the access mode `ReadWriteOncePod`, and disks that pods name without a claim.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{PodSpec, Volume};

use crate::change::Change;
use crate::node::NodeInfo;
use crate::plugins::{Plugin, Rejection};
use crate::pod::PodInfo;
use crate::snapshot::Snapshot;

const IN_USE: &str = "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod";
const CONFLICT: &str = "node(s) had no available disk";

/// A disk that a pod names itself. Two pods of a node may share it where both only read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    name: String,
    /// Only for Ceph, whose images of one name are the same if they share a monitor.
    monitors: BTreeSet<String>,
    read_only: bool,
}

impl Disk {
    fn conflicts(&self, other: &Self) -> bool {
        let is_same = self.name == other.name && (self.monitors.is_empty() || !self.monitors.is_disjoint(&other.monitors));
        is_same && !(self.read_only && other.read_only)
    }
}

pub fn disks(spec: &PodSpec) -> Vec<Disk> {
    spec.volumes.iter().flatten().filter_map(disk_of).collect()
}

fn disk_of(volume: &Volume) -> Option<Disk> {
    let disk = |name: String, read_only: Option<bool>| Disk { name, monitors: BTreeSet::new(), read_only: read_only == Some(true) };
    if let Some(source) = &volume.gce_persistent_disk {
        return Some(disk(format!("gce {}", source.pd_name), source.read_only));
    }
    if let Some(source) = &volume.aws_elastic_block_store {
        return Some(disk(format!("ebs {}", source.volume_id), None));
    }
    if let Some(source) = &volume.iscsi {
        return Some(disk(format!("iscsi {}", source.iqn), source.read_only));
    }
    let source = volume.rbd.as_ref().filter(|source| !source.monitors.is_empty())?;
    let name = format!("rbd {} {}", source.pool.as_deref().unwrap_or("rbd"), source.image);
    Some(Disk { monitors: source.monitors.iter().cloned().collect(), ..disk(name, source.read_only) })
}

/// Whether another pod has what this one wants for itself. True of the snapshot that it was asked of.
pub fn claims_are_taken(pod: &PodInfo, snapshot: &Snapshot) -> bool {
    let taken = |claim: &crate::plugins::volume_binding::PodClaim| {
        let key = claim.key(pod);
        let exclusive = snapshot.storage.claim(&key).and_then(|claim| claim.spec.as_ref()?.access_modes.as_ref());
        exclusive.is_some_and(|modes| modes.iter().any(|mode| mode == "ReadWriteOncePod")) && snapshot.is_claim_in_use(&key)
    };
    pod.claims.iter().any(taken)
}

pub fn filter(pod: &PodInfo, node: &NodeInfo, claims_are_taken: bool) -> Result<(), Rejection> {
    if !pod.disks.is_empty() && node.pods.iter().any(|other| overlap(pod, other)) {
        return Err(Rejection::resolvable(Plugin::VolumeRestrictions, CONFLICT));
    }
    if claims_are_taken { Err(Rejection::resolvable(Plugin::VolumeRestrictions, IN_USE)) } else { Ok(()) }
}

fn overlap(pod: &PodInfo, other: &PodInfo) -> bool {
    pod.disks.iter().any(|disk| other.disks.iter().any(|used| disk.conflicts(used)))
}

pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    match change {
        Change::Pod { old: Some(old), new: None } => {
            let shared = || pod.claims.iter().any(|claim| old.claims.iter().any(|used| used.name == claim.name));
            overlap(pod, old) || (old.namespace() == pod.namespace() && shared())
        }
        Change::Node { old, new } => old.is_none() && new.is_some(),
        Change::Storage => !pod.claims.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::cycle::{Cursor, Decision, decide};
    use crate::testing::{World, pod};
    use serde_json::{Value, json};
    use wheelhouse_kinds::view::Key;

    fn with_volume(name: &str, volume: Value) -> Arc<PodInfo> {
        let mut volume = volume;
        volume["name"] = json!("v");
        pod(name, json!({"spec": {"volumes": [volume]}}))
    }

    fn told(world: &mut World, pod: &PodInfo) -> String {
        match decide(pod, &mut world.snapshot, &mut Cursor::default(), 0) {
            Decision::Fits { node, .. } => node.to_string(),
            Decision::Unschedulable(diagnosis) => diagnosis.to_string(),
        }
    }

    #[test]
    fn a_claim_for_one_pod_has_one_pod() {
        let mut world = World::default();
        for name in ["a", "b"] {
            world.node(name, json!({}));
        }
        let mut object = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "c", "namespace": "default", "annotations": {
            crate::plugins::volume_binding::COMPLETED: "yes"}}, "spec": {"volumeName": "pv", "accessModes": ["ReadWriteOncePod"], "resources": {}}});
        let key = Key::new("default", "c");
        world.snapshot.storage.set_claim(&key, Some(Arc::new(serde_json::from_value(object.clone()).unwrap())));
        let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "pv"}, "spec": {}});
        world.snapshot.storage.set_volume("pv", Some(Arc::new(serde_json::from_value(volume).unwrap())));
        let of_claim = |name: &str| with_volume(name, json!({"persistentVolumeClaim": {"claimName": "c"}}));
        assert_eq!(told(&mut world, &of_claim("one")), "a");
        world.snapshot.place(of_claim("one"), "a");
        assert_eq!(told(&mut world, &of_claim("two")), format!("0/2 nodes are available: 2 {IN_USE}."));
        assert!(helps(&of_claim("two"), &Change::Pod { old: Some(of_claim("one")), new: None }));
        object["spec"]["accessModes"] = json!(["ReadWriteOnce"]);
        world.snapshot.storage.set_claim(&key, Some(Arc::new(serde_json::from_value(object).unwrap())));
        assert_eq!(told(&mut world, &of_claim("two")), "a");
        world.snapshot.check();
    }

    #[test]
    fn a_disk_is_shared_by_readers_only() {
        let rbd = |name: &str, monitors: Value, read_only: bool| {
            with_volume(name, json!({"rbd": {"monitors": monitors, "image": "i", "readOnly": read_only}}))
        };
        let mut world = World::default();
        world.node("a", json!({}));
        world.snapshot.place(rbd("x", json!(["m1", "m2"]), true), "a");
        assert_eq!(told(&mut world, &rbd("reader", json!(["m2"]), true)), "a");
        assert_eq!(told(&mut world, &rbd("elsewhere", json!(["m3"]), false)), "a");
        assert_eq!(told(&mut world, &rbd("writer", json!(["m2"]), false)), format!("0/1 nodes are available: 1 {CONFLICT}."));
        let ebs = |name: &str| with_volume(name, json!({"awsElasticBlockStore": {"volumeID": "vol-1"}}));
        assert!(helps(&ebs("p"), &Change::Pod { old: Some(ebs("q")), new: None }));
    }

    #[test]
    fn image_with_many_monitors_is_kept_once() {
        let monitors: Vec<String> = (0..1000).map(|n| format!("m{n}")).collect();
        let user = with_volume("p", json!({"rbd": {"monitors": monitors, "image": "i"}}));
        assert_eq!(Vec::from_iter(user.disks.iter().map(|disk| disk.monitors.len())), [1000]);
    }
}
