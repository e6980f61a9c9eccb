//! Translates between a node group of the tenant API and cluster-autoscaler's messages. Pure.

use serde::Deserialize;
use serde_json::Value;
use tonic::Status;
use wheelhouse_kinds::fleet::node_group::InstanceStatus;
use wheelhouse_tenant_types::NodeGroupPatch;
use wheelhouse_tenant_types::scaling::provider_id;

use super::api::instance_status::InstanceState;
use super::api::{self, ExternalGrpcNode};

#[derive(Clone, Debug, Deserialize)]
pub struct Group {
    pub name: String,
    pub desired: i32,
    provider: String,
    state: String,
    min: i32,
    max: i32,
    autoscaling: bool,
    instances: Vec<InstanceStatus>,
}

impl Group {
    pub fn decode(group: Value) -> Result<Self, Status> {
        serde_json::from_value(group).map_err(|error| Status::internal(format!("failed to decode a node group: {error}")))
    }

    /// Two autoscalers would undo each other's decisions.
    pub fn is_offered(&self) -> bool {
        !self.autoscaling && self.state != "Deleting"
    }

    pub fn message(&self) -> api::NodeGroup {
        let debug = format!("{} ({}, {} desired)", self.name, self.state, self.desired);
        api::NodeGroup { id: self.name.clone(), min_size: self.min, max_size: self.max, debug }
    }

    /// Cluster-autoscaler matches an instance to a Node by the provider ID.
    pub fn instance_messages(&self) -> Vec<api::Instance> {
        let message = |instance: &InstanceStatus| {
            let state = match instance.state.as_str() {
                "Pending" | "Joining" => InstanceState::InstanceCreating,
                "Draining" | "Terminating" => InstanceState::InstanceDeleting,
                _ => InstanceState::InstanceRunning,
            };
            api::Instance { id: self.provider_id(instance), status: Some(api::InstanceStatus { instance_state: state.into() }) }
        };
        self.instances.iter().map(message).collect()
    }

    /// A node has no provider ID for its first seconds, and a machine that never registered has only that.
    pub fn machine(&self, node: &ExternalGrpcNode) -> Option<&InstanceStatus> {
        let is_node = |instance: &&InstanceStatus| match node.provider_id.as_str() {
            "" => !node.name.is_empty() && instance.node == node.name,
            id => self.provider_id(instance) == id,
        };
        self.instances.iter().find(is_node)
    }

    pub fn increase(&self, delta: i32) -> Result<NodeGroupPatch, Status> {
        if delta <= 0 {
            return Err(Status::invalid_argument("delta must be positive"));
        }
        Ok(NodeGroupPatch { desired: Some(i64::from(self.desired) + i64::from(delta)), ..NodeGroupPatch::default() })
    }

    /// Withdraws only requests for machines that have not joined.
    pub fn decrease(&self, delta: i32) -> Result<NodeGroupPatch, Status> {
        if delta >= 0 {
            return Err(Status::invalid_argument("delta must be negative"));
        }
        let has_joined = |instance: &&InstanceStatus| ["Ready", "NotReady", "Stopped", "Starting"].contains(&instance.state.as_str());
        let joined = self.instances.iter().filter(has_joined).count();
        match usize::try_from(self.desired + delta) {
            Ok(desired) if desired >= joined => Ok(NodeGroupPatch { desired: Some(desired as i64), ..NodeGroupPatch::default() }),
            _ => Err(Status::failed_precondition(format!("node group {} has {joined} nodes; delete nodes to shrink it below that", self.name))),
        }
    }

    pub fn delete(&self, nodes: &[ExternalGrpcNode]) -> Result<NodeGroupPatch, Status> {
        let id = |node: &ExternalGrpcNode| match self.machine(node) {
            Some(instance) => Ok(instance.id.clone()),
            None => Err(Status::not_found(format!("node {:?} is not in node group {}", node.name, self.name))),
        };
        Ok(NodeGroupPatch { remove_instances: Some(nodes.iter().map(id).collect::<Result<_, _>>()?), ..NodeGroupPatch::default() })
    }

    fn provider_id(&self, instance: &InstanceStatus) -> String {
        provider_id(&self.provider, &instance.zone, &instance.id)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tonic::Code;

    use super::*;

    fn group() -> Group {
        let instance = |id: &str, state: &str| json!({"id": id, "node": id, "zone": "eu-west-1a", "state": state});
        let instances = [instance("i-1", "Ready"), instance("i-2", "Joining")];
        let group = json!({
            "name": "workers", "provider": "ec2", "state": "Updating", "min": 0, "desired": 3, "max": 5, "autoscaling": false, "instances": instances,
        });
        Group::decode(group).unwrap()
    }

    fn node(name: &str, provider_id: &str) -> ExternalGrpcNode {
        ExternalGrpcNode { name: name.into(), provider_id: provider_id.into() }
    }

    #[test]
    fn nodes_are_matched_by_provider_id_or_else_by_name() {
        let nodes = [node("unregistered", "aws:///eu-west-1a/i-2"), node("i-1", "")];
        assert_eq!(json!(group().delete(&nodes).unwrap()), json!({"removeInstances": ["i-2", "i-1"]}));
        assert_eq!(group().delete(&[node("i-1", "aws:///eu-west-1a/i-9")]).unwrap_err().code(), Code::NotFound);
        assert_eq!(group().instance_messages()[0].id, "aws:///eu-west-1a/i-1");
    }

    #[test]
    fn decreasing_the_target_never_removes_a_node() {
        assert_eq!(json!(group().decrease(-2).unwrap()), json!({"desired": 1}));
        assert_eq!(group().decrease(-3).unwrap_err().code(), Code::FailedPrecondition);
        assert_eq!(group().decrease(i32::MIN).unwrap_err().code(), Code::FailedPrecondition);
        assert_eq!(group().decrease(1).unwrap_err().code(), Code::InvalidArgument);
        assert_eq!(group().increase(0).unwrap_err().code(), Code::InvalidArgument);
    }
}
