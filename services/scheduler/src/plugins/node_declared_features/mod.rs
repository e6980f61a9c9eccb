//! Keeps a pod off nodes that do not declare the features that it needs (KEP-5328).

use crate::change::Change;
use crate::node::NodeFacts;
use crate::plugins::{Plugin, Rejection};
use crate::pod::PodInfo;

pub fn filter(pod: &PodInfo, node: &NodeFacts) -> Result<(), Rejection> {
    if passes(pod, node) {
        Ok(())
    } else {
        Err(Rejection::unresolvable(Plugin::NodeDeclaredFeatures, "node(s) didn't match Pod's required features"))
    }
}

fn passes(pod: &PodInfo, node: &NodeFacts) -> bool {
    pod.features.iter().all(|needed| node.features.iter().any(|declared| declared == needed))
}

/// Only nodes matter, because the fields that make a pod need a feature are immutable.
pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    change.node_becomes(|node| passes(pod, node))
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
        world.node("with", declaring(&[RESTART_ALL_CONTAINERS]));
        assert_eq!(decision(&mut world, &restarting()), "with");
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
