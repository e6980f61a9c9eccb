//! A CSI driver attaches only so many volumes to a node, as its CSINode says.
//!
//! Volumes of the node's pods count, and those that are attached still though no pod there has them any more. A driver may also ask that its pods
//! wait for a node on which it is installed.

use std::collections::BTreeSet;

use wheelhouse_schema::Gate;

use crate::change::Change;
use crate::plugins::volume_binding::CsiVolume;
use crate::plugins::{Plugin, Rejection};
use crate::pod::PodInfo;
use crate::snapshot::{NodeId, Snapshot};

pub fn filter(pod: &PodInfo, snapshot: &Snapshot, id: NodeId) -> Result<(), Rejection> {
    if pod.claims.is_empty() {
        return Ok(());
    }
    let (node, storage) = (snapshot.node(id), &snapshot.storage);
    let volumes = |pod: &PodInfo| pod.claims.iter().filter_map(|claim| storage.csi_volume(&claim.key(pod))).collect::<Vec<CsiVolume>>();
    if storage.has_required_drivers()
        && snapshot.has(Gate::VolumeLimitScaling)
        && let Some(volume) = volumes(pod).iter().find(|volume| storage.is_missing(&volume.driver, &node.name))
    {
        let reason = format!("{} CSI driver is not installed on the node", volume.driver);
        return Err(Rejection { plugin: Plugin::NodeVolumeLimits, reasons: vec![reason.into()], resolvable: true });
    }
    let Some(limits) = storage.volume_limits(&node.name) else { return Ok(()) };
    let mut attached: BTreeSet<CsiVolume> = storage.attached(&node.name).collect();
    attached.extend(node.pods.iter().flat_map(|other| volumes(other)));
    let wanted: BTreeSet<CsiVolume> = volumes(pod).into_iter().filter(|volume| !attached.contains(volume)).collect();
    let of = |volumes: &BTreeSet<CsiVolume>, driver: &str| volumes.iter().filter(|volume| volume.driver == driver).count();
    let is_full = |(driver, limit): (&String, &usize)| of(&wanted, driver) > 0 && of(&attached, driver) + of(&wanted, driver) > *limit;
    if limits.iter().any(is_full) {
        return Err(Rejection::resolvable(Plugin::NodeVolumeLimits, "node(s) exceed max volume count"));
    }
    Ok(())
}

pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    match change {
        Change::Pod { old: Some(old), new: None } => !old.claims.is_empty(),
        Change::Node { old, new } => old.is_none() && new.is_some(),
        Change::Storage => !pod.claims.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::testing::{World, pod};
    use serde_json::json;
    use wheelhouse_kinds::view::Key;

    #[test]
    fn a_driver_attaches_so_many_volumes_and_no_more() {
        let mut world = World::default();
        world.node("n", json!({}));
        let storage = &mut world.snapshot.storage;
        for name in ["a", "b", "c", "d"] {
            let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": {"volumeName": format!("pv-{name}")}});
            storage.set_claim(&Key::new("default", name), Some(Arc::new(serde_json::from_value(claim).unwrap())));
            let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": format!("pv-{name}")},
                "spec": {"csi": {"driver": "csi.example.com", "volumeHandle": name}}});
            storage.set_volume(&format!("pv-{name}"), Some(Arc::new(serde_json::from_value(volume).unwrap())));
        }
        let of = |name: &str, claim: &str| pod(name, json!({"spec": {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]}}));
        let check = |world: &World, claim: &str| filter(&of("p", claim), &world.snapshot, world.snapshot.id("n").unwrap()).is_ok();
        world.snapshot.place(of("x", "a"), "n");
        assert!(check(&world, "b"), "no limit is known");
        let drivers = json!([{"name": "csi.example.com", "nodeID": "n", "allocatable": {"count": 2}}]);
        let node = json!({"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n"}, "spec": {"drivers": drivers}});
        world.snapshot.storage.set_csi_node("n", Some(Arc::new(serde_json::from_value(node).unwrap())));
        assert!(check(&world, "b"));
        let attachment = json!({"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": "left"},
            "spec": {"attacher": "csi.example.com", "nodeName": "n", "source": {"persistentVolumeName": "pv-c"}}});
        world.snapshot.storage.set_attachment("left", Some(Arc::new(serde_json::from_value(attachment).unwrap())));
        assert!(!check(&world, "b"), "a pod has one, and one is attached still");
        assert!(check(&world, "a") && check(&world, "c"), "they are there already");
        world.snapshot.storage.set_attachment("left", None);
        assert!(check(&world, "b"));
    }
}
