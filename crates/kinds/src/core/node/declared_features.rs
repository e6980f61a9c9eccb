//! Node declared features (KEP-5328): which entries of a Node's `status.declaredFeatures` a pod, or an update of a pod, needs.
//!
//! The scheduler, admission and the kubelet share these rules. All lists are sorted by name, as Kubernetes' messages are.

use k8s_openapi::api::core::v1::{Node, PodSpec, ResourceRequirements};
use wheelhouse_schema::quantity::Quantity;

use crate::core::pod::restart::all_may_restart;
use crate::core::pod::validate::containers::is_sidecar;

/// The kubelet accepts WebSockets for `exec`, `attach` and `port-forward`. No pod needs it.
pub const WEBSOCKETS: &str = "ExtendWebSocketsToKubelet";
/// The kubelet applies a resize of `spec.resources`.
pub const POD_LEVEL_RESIZE: &str = "InPlacePodLevelResourcesVerticalScaling";
/// The kubelet resizes init containers that are not sidecars.
pub const INIT_CONTAINER_RESIZE: &str = "InPlacePodVerticalScalingInitContainers";
/// The kubelet follows restart rules with the action `RestartAllContainers`.
pub const RESTART_ALL_CONTAINERS: &str = "RestartAllContainersOnContainerExits";
/// The node runs pods with both `hostNetwork: true` and `hostUsers: false`.
pub const USER_NAMESPACES_HOST_NETWORK: &str = "UserNamespacesHostNetworkSupport";

/// The features that a node needs to run the pod.
pub fn needed_by_pod(spec: &PodSpec) -> Vec<&'static str> {
    let mut needed = Vec::new();
    if all_may_restart(spec) {
        needed.push(RESTART_ALL_CONTAINERS);
    }
    if spec.host_network == Some(true) && spec.host_users == Some(false) {
        needed.push(USER_NAMESPACES_HOST_NETWORK);
    }
    needed
}

/// The features that a node needs to apply an update to a pod that is bound to it.
pub fn needed_by_update(old: &PodSpec, new: &PodSpec) -> Vec<&'static str> {
    let mut init_containers = old.init_containers.iter().flatten().zip(new.init_containers.iter().flatten());
    let mut needed = Vec::new();
    if amounts(old.resources.as_ref()) != amounts(new.resources.as_ref()) {
        needed.push(POD_LEVEL_RESIZE);
    }
    if init_containers.any(|(old, new)| !is_sidecar(old) && amounts(old.resources.as_ref()) != amounts(new.resources.as_ref())) {
        needed.push(INIT_CONTAINER_RESIZE);
    }
    needed
}

/// The features of a node.
///
/// Wheelhouse's agents up to 0.2.0 declare nothing. They run pods with `RestartAllContainers` rules, which must stay schedulable while
/// hosts are upgraded before nodes.
pub fn of_node(node: &Node) -> Vec<String> {
    let Some(status) = &node.status else { return Vec::new() };
    let declared = status.declared_features.clone().unwrap_or_default();
    let is_ours = status.node_info.as_ref().is_some_and(|info| info.kubelet_version.contains("-wheelhouse."));
    if declared.is_empty() && is_ours { vec![RESTART_ALL_CONTAINERS.to_owned()] } else { declared }
}

/// The entries of `needed` that are not in `declared`.
pub fn missing(needed: &[&'static str], declared: &[impl AsRef<str>]) -> Vec<&'static str> {
    needed.iter().copied().filter(|feature| !declared.iter().any(|name| name.as_ref() == *feature)).collect()
}

/// Requests and limits by value, so that `1Gi` equals `1073741824`.
fn amounts(resources: Option<&ResourceRequirements>) -> Vec<(&'static str, &str, Option<i64>)> {
    let lists = resources.into_iter().flat_map(|resources| [("requests", &resources.requests), ("limits", &resources.limits)]);
    let entries = lists.flat_map(|(list, entries)| entries.iter().flatten().map(move |entry| (list, entry)));
    entries.map(|(list, (name, amount))| (list, name.as_str(), Quantity::parse(&amount.0).ok().map(|amount| amount.milli_value()))).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn spec(mut fields: Value) -> PodSpec {
        if fields["containers"].is_null() {
            fields["containers"] = json!([{"name": "a"}]);
        }
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn pod_needs_the_features_that_its_spec_uses() {
        let with_rule = |action: &str| json!([{"name": "a", "restartPolicyRules": [{"action": action}]}]);
        for (fields, needed) in [
            (json!({"containers": with_rule("Restart"), "hostUsers": false}), vec![]),
            (json!({"containers": with_rule("RestartAllContainers")}), vec![RESTART_ALL_CONTAINERS]),
            (json!({"initContainers": with_rule("RestartAllContainers"), "hostNetwork": true}), vec![RESTART_ALL_CONTAINERS]),
            (json!({"hostNetwork": true, "hostUsers": false}), vec![USER_NAMESPACES_HOST_NETWORK]),
        ] {
            assert_eq!(needed_by_pod(&spec(fields.clone())), needed, "{fields}");
        }
    }

    #[test]
    fn only_resizes_of_the_pod_and_of_plain_init_containers_need_features() {
        let sized = |[pod, init, sidecar, main]: [&str; 4]| {
            let of = |memory: &str| json!({"limits": {"memory": memory}});
            let init = json!([{"name": "i", "resources": of(init)}, {"name": "s", "restartPolicy": "Always", "resources": of(sidecar)}]);
            spec(json!({"resources": of(pod), "initContainers": init, "containers": [{"name": "a", "resources": of(main)}]}))
        };
        let needed = |new| needed_by_update(&sized(["1Gi"; 4]), &sized(new));
        assert!(needed(["1073741824", "1Gi", "2Gi", "2Gi"]).is_empty());
        assert_eq!(needed(["1Gi", "2Gi", "1Gi", "1Gi"]), [INIT_CONTAINER_RESIZE]);
        assert_eq!(needed(["2Gi"; 4]), [POD_LEVEL_RESIZE, INIT_CONTAINER_RESIZE]);
    }

    #[test]
    fn only_our_own_agents_get_a_feature_that_they_do_not_declare() {
        let features = |version: &str, declared: &[&str]| {
            let status = json!({"nodeInfo": {"kubeletVersion": version}, "declaredFeatures": declared});
            of_node(&serde_json::from_value(json!({"status": status})).unwrap())
        };
        assert_eq!(features("v1.36.2-wheelhouse.1", &[]), [RESTART_ALL_CONTAINERS]);
        assert_eq!(features("v1.36.2-wheelhouse.0", &[]), [RESTART_ALL_CONTAINERS]);
        assert_eq!(features("v1.36.2-wheelhouse.0", &[WEBSOCKETS]), [WEBSOCKETS]);
        assert!(features("v1.35.0", &[]).is_empty());
    }
}
