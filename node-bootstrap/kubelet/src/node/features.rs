//! The features that this node declares in `status.declaredFeatures` (KEP-5328), and the admission check against them. Pure.

use k8s_openapi::api::core::v1::PodSpec;
use wheelhouse_kinds::core::node::declared_features::{INIT_CONTAINER_RESIZE, POD_LEVEL_RESIZE, RESTART_ALL_CONTAINERS, missing, needed_by_pod};

use super::admit::Refused;

/// Sorted, as the API requires. None of them depends on the runtime.
///
/// `ExtendWebSocketsToKubelet` promises that the kubelet translates WebSockets for the runtime, but this one passes streams on unchanged.
/// `UserNamespacesHostNetworkSupport` is alpha and off in Kubernetes 1.36.
pub const DECLARED: [&str; 3] = [POD_LEVEL_RESIZE, INIT_CONTAINER_RESIZE, RESTART_ALL_CONTAINERS];

/// Refuses a pod that needs a feature that this node does not declare.
pub fn check(spec: &PodSpec) -> Result<(), Refused> {
    let missing = missing(&needed_by_pod(spec), &DECLARED);
    if missing.is_empty() {
        return Ok(());
    }
    let message = format!("Pod was rejected: Pod requires node features that are not available: {}", missing.join(", "));
    Err(Refused { reason: "PodFeatureUnsupported".to_owned(), message })
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_a_pod_that_needs_an_undeclared_feature_is_refused() {
        let restarting = json!({"containers": [{"name": "a", "restartPolicyRules": [{"action": "RestartAllContainers"}]}]});
        assert_eq!(check(&from_value(restarting).unwrap()), Ok(()));
        let refused = check(&from_value(json!({"containers": [], "hostNetwork": true, "hostUsers": false})).unwrap()).unwrap_err();
        assert_eq!(refused.reason, "PodFeatureUnsupported");
        assert!(refused.message.ends_with("not available: UserNamespacesHostNetworkSupport"), "{}", refused.message);
    }
}
