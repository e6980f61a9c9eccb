//! The parts of a Node that decide about attaching and detaching.

use k8s_openapi::api::core::v1::{AttachedVolume, Node};
use wheelhouse_kinds::validation::items;

/// Set by kubelets that leave attaching to this controller.
const MANAGED: &str = "volumes.kubernetes.io/controller-managed-attach-detach";
/// An administrator's statement that the machine is shut down.
const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";

#[derive(Clone, Debug, PartialEq)]
pub struct NodeState {
    pub is_managed: bool,
    pub is_ready: bool,
    pub is_out_of_service: bool,
    pub in_use: Vec<String>,
    pub attached: Vec<AttachedVolume>,
}

impl NodeState {
    pub fn of(node: &Node) -> Self {
        let status = node.status.as_ref();
        let conditions = status.map_or(&[][..], |status| items(&status.conditions));
        let taints = node.spec.as_ref().map_or(&[][..], |spec| items(&spec.taints));
        Self {
            is_managed: node.metadata.annotations.as_ref().is_some_and(|annotations| annotations.contains_key(MANAGED)),
            is_ready: conditions.iter().any(|condition| condition.type_ == "Ready" && condition.status == "True"),
            is_out_of_service: taints.iter().any(|taint| taint.key == OUT_OF_SERVICE),
            in_use: status.and_then(|status| status.volumes_in_use.clone()).unwrap_or_default(),
            attached: status.and_then(|status| status.volumes_attached.clone()).unwrap_or_default(),
        }
    }

    /// The state that remains when the Node is deleted. The machine may still run and have its volumes mounted.
    pub fn deleted(self) -> Self {
        Self { is_managed: false, is_ready: false, ..self }
    }
}
