//! Keeps a pod off nodes that do not declare the features that it needs (KEP-5328).
//!
//! Kubelets do not declare that they can mount trust bundles and pod certificates. Their version says so, and counts as a declaration here.

use k8s_openapi::api::core::v1::{Node, PodSpec};
use wheelhouse_kinds::core::node::declared_features;
use wheelhouse_kinds::validation::items;
use wheelhouse_schema::{Gate, Minor, minor_number};

use crate::change::Change;
use crate::node::NodeFacts;
use crate::plugins::{Plugin, Rejection};
use crate::pod::PodInfo;

const TRUST_BUNDLES: Gate = Gate::ClusterTrustBundleProjection;
const CERTIFICATES: Gate = Gate::PodCertificateRequest;

pub(crate) fn needed_by(spec: &PodSpec) -> Vec<&'static str> {
    let mut needed = declared_features::needed_by_pod(spec);
    for source in items(&spec.volumes).iter().filter_map(|volume| volume.projected.as_ref()).flat_map(|projected| items(&projected.sources)) {
        needed.extend(source.cluster_trust_bundle.as_ref().map(|_| TRUST_BUNDLES.name()));
        needed.extend(source.pod_certificate.as_ref().map(|_| CERTIFICATES.name()));
    }
    needed
}

pub(crate) fn offered_by(node: &Node) -> Vec<String> {
    let version = node.status.as_ref().and_then(|status| status.node_info.as_ref()).map_or("", |info| &info.kubelet_version);
    let mut features = declared_features::of_node(node);
    features.extend([TRUST_BUNDLES, CERTIFICATES].into_iter().filter(|gate| kubelet_has(version, *gate)).map(|gate| gate.name().to_owned()));
    features
}

/// A kubelet of a minor that is not offered counts as the nearest one. A node without a version, such as an autoscaler's template, has every gate.
fn kubelet_has(version: &str, gate: Gate) -> bool {
    minor_number(version).is_none_or(|number| Minor::nearest(number).has(gate))
}

pub fn filter(pod: &PodInfo, node: &NodeFacts) -> Result<(), Rejection> {
    if declared_features::missing(&pod.features, &node.features).is_empty() {
        Ok(())
    } else {
        Err(Rejection::unresolvable(Plugin::NodeDeclaredFeatures, "node(s) didn't match Pod's required features"))
    }
}

/// Only nodes matter, because the fields that make a pod need a feature are immutable.
pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    change.node_becomes(|node| filter(pod, node).is_ok())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};
    use wheelhouse_kinds::core::node::declared_features::{RESTART_ALL_CONTAINERS, WEBSOCKETS};

    use super::*;
    use crate::cycle::{Cursor, Decision, decide};
    use crate::testing::{World, node, pod};

    fn restarting() -> Arc<PodInfo> {
        pod("p", json!({"spec": {"containers": [{"name": "c", "restartPolicyRules": [{"action": "RestartAllContainers"}]}]}}))
    }

    fn declaring(features: &[&str]) -> Value {
        json!({"status": {"allocatable": {"pods": "10"}, "declaredFeatures": features}})
    }

    #[test]
    fn pod_is_placed_only_on_a_node_with_its_features() {
        let mut world = World::default();
        world.node("without", declaring(&[WEBSOCKETS]));
        let decision = |world: &mut World, pod: &PodInfo| match decide(pod, &mut world.snapshot, &mut Cursor::default(), 0) {
            Decision::Fits { node, .. } => node.to_string(),
            Decision::Unschedulable(diagnosis) => diagnosis.to_string(),
        };
        assert_eq!(decision(&mut world, &pod("plain", json!({}))), "without");
        assert_eq!(decision(&mut world, &restarting()), "0/1 nodes are available: 1 node(s) didn't match Pod's required features.");
        world.snapshot.set_minor(Minor::OLDEST);
        assert_eq!(decision(&mut world, &restarting()), "without", "1.35 has no such filter");
        world.snapshot.set_minor(Minor::UNRECORDED);
        world.node("with", declaring(&[RESTART_ALL_CONTAINERS]));
        assert_eq!(decision(&mut world, &restarting()), "with");
    }

    #[test]
    fn certificate_volumes_wait_for_a_kubelet_that_can_mount_them() {
        let running = |version: &str| node("n", json!({"status": {"nodeInfo": {"kubeletVersion": version}}}));
        for source in [json!({"clusterTrustBundle": {"name": "b", "path": "p"}}), json!({"podCertificate": {"signerName": "a.b/c"}})] {
            let pod = pod("p", json!({"spec": {"volumes": [{"name": "v", "projected": {"sources": [source]}}]}}));
            let versions = ["v1.34.1", "v1.36.2-wheelhouse.0", "v1.37.0-wheelhouse.0", "v1.40.0", ""];
            assert_eq!(versions.map(|version| filter(&pod, &running(version)).is_ok()), [false, false, true, true, true]);
            assert!(helps(&pod, &Change::Node { old: Some(running(versions[1])), new: Some(running(versions[2])) }));
        }
    }

    #[test]
    fn node_of_an_earlier_release_passes() {
        let earlier = node("n", json!({"status": {"nodeInfo": {"kubeletVersion": "v1.36.2-wheelhouse.0"}}}));
        assert_eq!(filter(&restarting(), &earlier), Ok(()));
    }

    #[test]
    fn only_a_node_that_gains_the_feature_requeues_the_pod() {
        let helps = |old: &[&str], new: &[&str]| {
            let change = Change::Node { old: Some(node("n", declaring(old))), new: Some(node("n", declaring(new))) };
            Plugin::NodeDeclaredFeatures.helps(&restarting(), &change)
        };
        assert!(helps(&[], &[RESTART_ALL_CONTAINERS]));
        assert!(!helps(&[], &[WEBSOCKETS]));
    }
}
