//! The features that this node declares in `status.declaredFeatures` (KEP-5328), the admission check against them, and what else depends on
//! the minor's gates. Pure.

use k8s_openapi::api::core::v1::{Pod, PodSpec, PodStatus};
use wheelhouse_kinds::core::node::declared_features::{INIT_CONTAINER_RESIZE, POD_LEVEL_RESIZE, RESTART_ALL_CONTAINERS, missing, needed_by_pod};
use wheelhouse_schema::{Gate, Minor};

use super::admit::Refused;
use crate::spec::sysctls;
use crate::volumes::payload::projections;

/// Sorted, as the API requires. None of them depends on the runtime.
///
/// `ExtendWebSocketsToKubelet` promises that the kubelet translates WebSockets for the runtime, but this one passes streams on unchanged.
/// `UserNamespacesHostNetworkSupport` is alpha and off in Kubernetes 1.36.
pub const DECLARED: [&str; 3] = [POD_LEVEL_RESIZE, INIT_CONTAINER_RESIZE, RESTART_ALL_CONTAINERS];

/// `status.declaredFeatures`. Each feature is named after its gate.
pub fn declared(minor: Minor) -> Option<Vec<String>> {
    let enabled = DECLARED.into_iter().filter(|feature| Gate::from_name(feature).is_none_or(|gate| minor.has(gate)));
    minor.has(Gate::NodeDeclaredFeatures).then(|| enabled.map(str::to_owned).collect())
}

/// Whether the pod uses something that `minor` lacks, which suggests that the cluster was upgraded.
pub fn needs_disabled_gate(pod: &Pod, minor: Minor) -> bool {
    let Some(spec) = &pod.spec else { return false };
    let needs = [
        (Gate::RestartAllContainersOnContainerExits, needed_by_pod(spec).contains(&RESTART_ALL_CONTAINERS)),
        (Gate::DRAExtendedResource, pod.status.as_ref().is_some_and(|status| status.extended_resource_claim_status.is_some())),
        (Gate::ClusterTrustBundleProjection, projections(pod).any(|(_, source)| source.cluster_trust_bundle.is_some())),
        (Gate::PodCertificateRequest, projections(pod).any(|(_, source)| source.pod_certificate.is_some())),
        (Gate::SafeTcpSysctls, sysctls::uses_tcp_tuning(spec)),
    ];
    needs.into_iter().any(|(gate, is_used)| is_used && !minor.has(gate))
}

/// Removes what a kubelet of `minor` does not report.
pub fn drop_disabled(status: &mut PodStatus, minor: Minor) {
    if !minor.has(Gate::InPlacePodLevelResourcesVerticalScaling) {
        (status.resources, status.allocated_resources) = (None, None);
    }
    if !minor.has(Gate::ResourceHealthStatus) {
        for container in status.container_statuses.iter_mut().chain(&mut status.init_container_statuses).flatten() {
            container.allocated_resources_status = None;
        }
    }
}

/// Refuses a pod that needs a feature that this node has in no minor. A pod that a rollback left with a newer feature keeps it.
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
    fn declared_features_and_statuses_follow_the_minor() {
        let [old, default] = ["v1.35", "v1.36"].map(|name| name.parse::<Minor>().unwrap());
        assert_eq!(declared(old), None);
        assert_eq!(declared(default).unwrap(), DECLARED);
        let container = json!({"name": "a", "allocatedResourcesStatus": [{"name": "gpu"}]});
        let mut status: PodStatus = from_value(json!({"resources": {}, "allocatedResources": {}, "containerStatuses": [container]})).unwrap();
        let whole = status.clone();
        drop_disabled(&mut status, default);
        assert_eq!(status, whole);
        drop_disabled(&mut status, old);
        assert_eq!(status, from_value::<PodStatus>(json!({"containerStatuses": [{"name": "a"}]})).unwrap());
    }

    #[test]
    fn a_pod_needs_a_gate_only_in_the_minors_that_lack_it() {
        let needs = |spec: serde_json::Value| {
            let pod: Pod = from_value(json!({"metadata": {}, "spec": spec})).unwrap();
            ["v1.35", "v1.36", "v1.37"].map(|name| needs_disabled_gate(&pod, name.parse().unwrap()))
        };
        assert_eq!(needs(json!({"containers": []})), [false; 3]);
        assert_eq!(needs(json!({"containers": [{"name": "a", "restartPolicyRules": [{"action": "RestartAllContainers"}]}]})), [true, false, false]);
        let volume = json!({"name": "v", "projected": {"sources": [{"clusterTrustBundle": {"name": "a", "path": "a"}}]}});
        assert_eq!(needs(json!({"containers": [], "volumes": [volume]})), [true, true, false]);
    }

    #[test]
    fn only_a_pod_that_needs_an_undeclared_feature_is_refused() {
        let restarting = json!({"containers": [{"name": "a", "restartPolicyRules": [{"action": "RestartAllContainers"}]}]});
        assert_eq!(check(&from_value(restarting).unwrap()), Ok(()));
        let refused = check(&from_value(json!({"containers": [], "hostNetwork": true, "hostUsers": false})).unwrap()).unwrap_err();
        assert_eq!(refused.reason, "PodFeatureUnsupported");
        assert!(refused.message.ends_with("not available: UserNamespacesHostNetworkSupport"), "{}", refused.message);
    }
}
