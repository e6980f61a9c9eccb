//! A node group with its nodes: which have arrived, and how many more are coming.

use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{InstanceStatus, NODE_LABEL, reason};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_tenant_types::scaling;

use super::Inputs;
use crate::provider::Shape;
use crate::world::NodeSeen;

/// How long a new node may take to lose its startup taints and to report its devices. Until then it counts as coming.
const STARTUP: Duration = Duration::from_secs(300);
/// With these blockers, a group cannot create machines.
const CANNOT_LAUNCH: [&str; 4] = [reason::INSUFFICIENT_CAPACITY, reason::JOIN_DEADLINE_EXCEEDED, reason::NOT_ALLOWED, reason::PROVIDER_REFUSED];
const CORDON_TAINT: &str = "node.kubernetes.io/unschedulable";

pub struct Pool<'a> {
    pub group: &'a NodeGroup,
    pub shape: Option<&'a Result<Shape, String>>,
    /// Nodes that have started and are not leaving, whether they are ready or not.
    pub arrived: Vec<Member<'a>>,
    /// Nodes that are being drained, or are about to be.
    pub leaving: Vec<&'a Node>,
    /// Why the group cannot create machines now.
    pub blocker: Option<&'a str>,
}

pub struct Member<'a> {
    pub node: &'a Node,
    pub instance: &'a InstanceStatus,
    pub seen: NodeSeen,
}

impl<'a> Pool<'a> {
    pub fn new(group: &'a NodeGroup, inputs: &Inputs<'a>) -> Self {
        let blockers = group.status.iter().flat_map(|status| &status.blocked_by);
        let blocker = blockers.map(|blocker| blocker.reason.as_str()).find(|reason| CANNOT_LAUNCH.contains(reason));
        let mut pool = Self { group, shape: inputs.shapes.get(group.name()), arrived: Vec::new(), leaving: Vec::new(), blocker };
        let removals = scaling::removals(group);
        for node in inputs.cluster.nodes.iter().filter(|node| label(node, NODE_LABEL) == Some(group.group_name())) {
            let seen = NodeSeen::of(node);
            let instance = group.status.iter().flat_map(|status| &status.instances).find(|instance| instance.node == seen.name);
            let Some(instance) = instance else { continue };
            let member = Member { node, instance, seen };
            if member.seen.drain.is_some() || instance.state == "Terminating" || removals.contains(instance.id.as_str()) {
                pool.leaving.push(node);
            } else if !pool.is_starting(&member, inputs.now) {
                pool.arrived.push(member);
            }
        }
        pool
    }

    /// Machines that `spec.desired` includes and that cannot take pods yet.
    pub fn missing(&self) -> i64 {
        (self.group.spec.wanted() - i64::try_from(self.arrived.len()).unwrap_or(i64::MAX)).max(0)
    }

    /// Ready nodes that show what the next machine will look like.
    pub fn samples(&self) -> impl Iterator<Item = &Member<'a>> {
        self.arrived.iter().filter(|member| member.seen.ready && member.instance.updated)
    }

    fn is_starting(&self, member: &Member<'_>, now: Timestamp) -> bool {
        if !member.seen.ready && ["Stopped", "Starting"].contains(&member.instance.state.as_str()) {
            return true;
        }
        let is_expected = |key: &str| key == CORDON_TAINT || self.group.spec.taints.iter().any(|taint| taint.key == key);
        let has_startup_taint = member.node.spec.iter().flat_map(|spec| items(&spec.taints)).any(|taint| !is_expected(&taint.key));
        let allocatable = member.node.status.as_ref().and_then(|status| status.allocatable.as_ref());
        let reports = |device: &String| allocatable.and_then(|all| all.get(device)).is_some_and(|amount| amount.0 != "0");
        let lacks_devices = matches!(self.shape, Some(Ok(shape)) if !shape.devices.keys().all(reports));
        let is_new = now < Timestamp::from_secs(member.seen.created).plus(STARTUP);
        is_new && (!member.seen.ready || has_startup_taint || lacks_devices)
    }
}

pub fn label<'a>(node: &'a Node, key: &str) -> Option<&'a str> {
    node.metadata.labels.as_ref()?.get(key).map(String::as_str)
}

pub fn name(node: &Node) -> &str {
    text(&node.metadata.name)
}
