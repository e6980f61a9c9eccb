//! NodeGroup: machines that a tenant wants for one of its clusters, made and kept by a provider.
//!
//! A group's object is named `<cluster>.<group>`, so that groups of different clusters do not meet in the tenant's namespace; the group's own name
//! has no dots, so the last dot tells them apart. The tenant writes the spec. The controller of the group's provider writes the status, and
//! puts the finalizer on before it makes the first machine: a group that no controller has looked at can go at once.
//!
//! The status is also the controller's write-ahead log. A launch is written into `status.launches` before the provider is asked for a machine, and
//! what the provider is asked with (its client token) follows from the group's uid and the launch's ordinal and attempt alone. So a controller that
//! is lost anywhere is followed by one that asks for the same machine and not for a second one, and of two controllers one loses the write.

mod columns;
mod defaults;
mod provider_kind;
mod quota;
pub mod roll;
mod schema;
mod strategy;
mod validate;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Taint;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_schema::Schema;

use super::object::{Object, is_default, resource};
use super::{GROUP, VERSION, info};
use crate::framework::strategy::Strategy;
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};

pub use columns::state;
pub use provider_kind::{ProviderKind, is_driver_word};
pub use validate::MAX_GROUP_NAME;

pub type NodeGroup = Object<NodeGroupSpec, NodeGroupStatus>;

resource!(NodeGroup, "NodeGroup", "nodegroups", k8s_openapi::NamespaceResourceScope);

/// Holds a deleted group until its machines and what they were started from are gone.
pub const FINALIZER: &str = "fleet.wheelhouse.dev/node-group";

/// On every node of a group, with the group's name.
pub const NODE_LABEL: &str = "wheelhouse.dev/node-group";
/// On a Node: the range `FIRST-LAST` of its subnet that its provider has reserved for the cluster's LoadBalancer Services.
pub const LOAD_BALANCER_ADDRESSES_LABEL: &str = "wheelhouse.dev/load-balancer-addresses";

/// The user agent of the groups' controller, and so the manager of the fields that it sets on Nodes.
pub const FIELD_MANAGER: &str = "wheelhouse-node-groups";

/// Machines of one group. A status names each of them, and has to stay far below the size of an object.
pub const MAX_SIZE: i64 = 100;

/// Machines made on the machine at hand share it.
pub const MAX_LOCAL_SIZE: i64 = 10;

/// What takes a machine from its start to a ready node on a slow day; most need two minutes.
pub const DEFAULT_JOIN_DEADLINE_SECONDS: i64 = 600;

/// What a root disk needs for a system and some images.
pub const DEFAULT_DISK_GIB: i64 = 20;

/// Who makes the machines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Provider {
    /// Instances of Amazon EC2, in the operator's account.
    #[default]
    Ec2,
    /// Nodes on the machine that the controller runs on.
    Local,
}

impl Provider {
    pub const ALL: &'static [&'static str] = &["ec2", "local"];

    pub fn as_str(self) -> &'static str {
        match self {
            Provider::Ec2 => "ec2",
            Provider::Local => "local",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeGroupSpec {
    /// The Cluster of the same namespace that the nodes join. Never changes.
    #[serde(default)]
    pub cluster_ref: String,
    /// See [`ProviderKind`]. Never changes. A text, so that a wrong one is an invalid field and not an object that does not decode.
    #[serde(default)]
    pub provider: String,
    /// In the order of preference: the next is tried where the provider has no room for one. Not for `local`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instance_types: Vec<String>,
    /// Where instances may be; empty: the operator's. EC2 only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subnets: Vec<String>,
    /// The machine image; empty: the operator's. Not for `local`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub image: String,
    /// Size of the root disk, for providers that have disks to give.
    #[serde(default, rename = "diskGiB")]
    pub disk_gib: i64,
    #[serde(default)]
    pub min: i64,
    /// Machines that shall be there, between `min` and `max`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desired: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max: Option<i64>,
    /// Of each node, beside [`NODE_LABEL`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taints: Vec<Taint>,
    /// Nodes below `desired` that a rolling replacement may have away at once.
    #[serde(default)]
    pub max_unavailable: i64,
    /// Spot instances. EC2 only.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub spot: bool,
    /// A machine that has not become a ready node so long after its launch is replaced.
    #[serde(default)]
    pub join_deadline_seconds: i64,
    /// How long a drain waits for pods and their disruption budgets before the machine goes all the same; 0 waits as long as it takes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub drain_timeout_seconds: i64,
}

impl NodeGroupSpec {
    /// Machines that shall be there.
    pub fn wanted(&self) -> i64 {
        self.desired.unwrap_or(self.min)
    }

    /// The most machines that the group may ever have at once; what the tenant's quota counts.
    pub fn ceiling(&self) -> i64 {
        self.max.unwrap_or_else(|| self.wanted())
    }

    /// `None` for any provider but `ec2` and `local`; [`ProviderKind::of`] knows the named ones too.
    pub fn provider(&self) -> Option<Provider> {
        [Provider::Ec2, Provider::Local].into_iter().find(|provider| provider.as_str() == self.provider)
    }

    /// What a machine is made from, as 16 hexadecimal digits: machines of another fingerprint are replaced.
    pub fn fingerprint(&self) -> String {
        let made_from = serde_json::json!([self.instance_types, self.subnets, self.image, self.disk_gib, self.labels, self.taints, self.spot]);
        format!("{:016x}", super::cluster::fnv1a(made_from.to_string().as_bytes()))
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeGroupStatus {
    #[serde(default)]
    pub observed_generation: i64,
    /// Machines whose node is ready.
    #[serde(default)]
    pub ready: i64,
    /// What `spec.desired` was when this was written.
    #[serde(default)]
    pub desired: i64,
    /// Machines that are as the spec wants them.
    #[serde(default)]
    pub updated: i64,
    /// Every machine that is there, by ordinal; at most [`MAX_SIZE`] and those that are going.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instances: Vec<InstanceStatus>,
    /// The IP addresses from which those machines connect. They pass the cluster's address list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
    /// What holds the group back, each with what to do about it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blocked_by: Vec<Blocker>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
    /// Machines that are being asked for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub launches: Vec<Launch>,
    /// The highest ordinal ever given to a machine. Never falls.
    #[serde(default, skip_serializing_if = "is_default")]
    pub last_ordinal: i64,
    /// What machines are started from at present.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<Template>,
    /// Machines that did not join, one after the other; each doubles the wait for the next.
    #[serde(default, skip_serializing_if = "is_default")]
    pub join_failures: i64,
    /// When the last of them was given up, and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<Failure>,
}

/// One machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct InstanceStatus {
    /// The provider's name for it.
    pub id: String,
    #[serde(default)]
    pub ordinal: i64,
    /// The node that it is, or will be.
    #[serde(default)]
    pub node: String,
    /// `Pending`, `Joining`, `Ready`, `NotReady`, `Draining` or `Terminating`.
    #[serde(default)]
    pub state: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub instance_type: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// Whether it is as the spec wants it.
    #[serde(default)]
    pub updated: bool,
    /// Why it goes, while it does.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

/// What stands between a group and its spec.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Blocker {
    /// One of [`reason`].
    pub reason: String,
    /// For people: what it is about, and what to do.
    pub message: String,
}

/// A machine that is being asked for.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Launch {
    pub ordinal: i64,
    /// How many places had no room for it; picks instance type and subnet, and is part of the client token.
    #[serde(default)]
    pub attempt: i64,
    /// The template that it is started from. A launch keeps it, since a client token stands for one set of parameters.
    #[serde(default)]
    pub template: String,
    /// The fingerprint that the template was made from.
    #[serde(default)]
    pub fingerprint: String,
    /// When the launch was written down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
    /// The provider's answer, once there is one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub instance: String,
}

/// What machines are started from: made by the provider, with a node token of its own.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Template {
    /// The provider's name for it, e.g. the version of a launch template.
    pub id: String,
    pub fingerprint: String,
    /// Id of the node token in it.
    #[serde(default)]
    pub token: String,
    /// When that token is void: machines that start later could not join.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires: Option<Time>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// The machine.
    pub instance: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
    /// With the end of what the machine wrote on its console, where the provider has it.
    pub message: String,
}

/// Reasons of blockers and conditions.
pub mod reason {
    /// A drain waits for a budget; the message names the pod and the budget.
    pub const BLOCKED_BY_DISRUPTION_BUDGET: &str = "BlockedByDisruptionBudget";
    /// A machine did not become a node in time and was replaced; the message ends with its console's last lines.
    pub const JOIN_DEADLINE_EXCEEDED: &str = "JoinDeadlineExceeded";
    /// No instance type in no subnet had room.
    pub const INSUFFICIENT_CAPACITY: &str = "InsufficientCapacity";
    /// The provider refuses what was asked: the message is its own.
    pub const PROVIDER_REFUSED: &str = "ProviderRefused";
    /// The provider does not answer, or asks to slow down; it is asked again.
    pub const PROVIDER_UNAVAILABLE: &str = "ProviderUnavailable";
    /// The cluster does not answer, so that nothing is drained and no machine is judged by its node.
    pub const CLUSTER_UNREACHABLE: &str = "ClusterUnreachable";
    /// The cluster is not ready yet.
    pub const CLUSTER_NOT_READY: &str = "ClusterNotReady";
    /// Something in the provider that the spec names does not belong to this tenant, or is not there.
    pub const NOT_ALLOWED: &str = "NotAllowed";
    /// A machine stays because its volumes lack their last copy; the message names the claim and the cause.
    pub const LAST_COPY_FAILED: &str = "LastCopyFailed";
    /// Machines are being made.
    pub const SCALING_UP: &str = "ScalingUp";
    /// Machines are being drained and ended.
    pub const SCALING_DOWN: &str = "ScalingDown";
    /// Machines that are not as the spec wants them are being replaced.
    pub const REPLACING: &str = "Replacing";
}

pub struct NodeGroupKind;

impl NodeGroup {
    /// The name of the object of a cluster's group.
    pub fn object_name(cluster: &str, group: &str) -> String {
        format!("{cluster}.{group}")
    }

    /// The group's own name.
    pub fn group_name(&self) -> &str {
        self.name().rsplit_once('.').map_or(self.name(), |(_, group)| group)
    }
}

impl TypedKind for NodeGroupKind {
    type Object = NodeGroup;

    const INFO: KindInfo = KindInfo { short_names: &["ng"], ..info(KindInfo::namespaced(GROUP, VERSION, "NodeGroup", "nodegroups", "nodegroup")) };
    const STRATEGY: Strategy = Strategy { allocator: Some(&quota::NodeQuota), ..Strategy::DEFAULT };

    fn schema() -> Option<Schema> {
        Some(schema::schema())
    }

    fn default(object: &mut NodeGroup) {
        defaults::apply(&mut object.spec);
    }

    fn prepare_create(object: &mut NodeGroup, _: &RequestContext<'_>) -> Verdict {
        strategy::create(object)
    }

    fn prepare_update(new: &mut NodeGroup, old: &NodeGroup, cx: &RequestContext<'_>) -> Verdict {
        strategy::update(new, old, cx)
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &NodeGroup, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }

    const SELECTABLE: &'static [&'static str] = &["spec.clusterRef", "spec.provider"];

    fn selectable_fields(object: &NodeGroup) -> Vec<(&'static str, String)> {
        vec![("spec.clusterRef", object.spec.cluster_ref.clone()), ("spec.provider", object.spec.provider.clone())]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(name: &str, spec: Value) -> NodeGroup {
        let mut group: NodeGroup =
            serde_json::from_value(serde_json::json!({"metadata": {"name": name, "namespace": "tenant-t"}, "spec": spec})).unwrap();
        NodeGroupKind::default(&mut group);
        group
    }

    #[test]
    fn the_group_is_what_stands_behind_the_last_dot() {
        assert_eq!(group("my.cluster.workers", serde_json::json!({})).group_name(), "workers");
        assert_eq!(NodeGroup::object_name("my.cluster", "workers"), "my.cluster.workers");
    }

    #[test]
    fn only_what_a_machine_is_made_from_is_in_the_fingerprint() {
        let of = |spec: Value| group("c.g", spec).spec.fingerprint();
        let plain = of(serde_json::json!({"instanceTypes": ["m7g.large"]}));
        let same = serde_json::json!({"instanceTypes": ["m7g.large"], "desired": 3, "max": 9, "maxUnavailable": 2, "drainTimeoutSeconds": 60});
        assert_eq!(of(same), plain, "sizes and patience replace nothing");
        for change in [
            serde_json::json!({"instanceTypes": ["m7g.xlarge"]}),
            serde_json::json!({"instanceTypes": ["m7g.large"], "image": "ami-1"}),
            serde_json::json!({"instanceTypes": ["m7g.large"], "diskGiB": 50}),
            serde_json::json!({"instanceTypes": ["m7g.large"], "labels": {"a": "b"}}),
            serde_json::json!({"instanceTypes": ["m7g.large"], "taints": [{"key": "k", "effect": "NoSchedule"}]}),
            serde_json::json!({"instanceTypes": ["m7g.large"], "spot": true}),
            serde_json::json!({"instanceTypes": ["m7g.large"], "subnets": ["subnet-1"]}),
        ] {
            assert_ne!(of(change.clone()), plain, "{change}");
        }
    }

    #[test]
    fn the_schema_knows_every_field_that_the_types_write() {
        let full: NodeGroup = serde_json::from_value(serde_json::json!({
            "metadata": {"name": "c.g"},
            "spec": {
                "clusterRef": "c", "provider": "ec2", "instanceTypes": ["t3.micro"], "subnets": ["subnet-1"], "image": "ami-1", "diskGiB": 20, "min": 1,
                "desired": 2, "max": 3, "labels": {"a": "b"}, "taints": [{"key": "k", "value": "v", "effect": "NoSchedule"}], "maxUnavailable": 1,
                "spot": true, "joinDeadlineSeconds": 600, "drainTimeoutSeconds": 60
            },
            "status": {
                "observedGeneration": 1, "ready": 1, "desired": 2, "updated": 1, "lastOrdinal": 2, "joinFailures": 1, "addresses": ["::1"],
                "instances": [{"id": "i-1", "ordinal": 1, "node": "i-1", "state": "Ready", "instanceType": "t3.micro", "zone": "a", "updated": true, "reason": "x"}],
                "blockedBy": [{"reason": "InsufficientCapacity", "message": "m"}],
                "conditions": [{"type": "Ready", "status": "True", "reason": "Settled", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}],
                "launches": [{"ordinal": 2, "attempt": 1, "template": "3", "fingerprint": "f", "at": "2026-01-01T00:00:00Z", "instance": "i-2"}],
                "template": {"id": "3", "fingerprint": "f", "token": "abcdef", "expires": "2026-01-01T00:00:00Z"},
                "lastFailure": {"instance": "i-0", "at": "2026-01-01T00:00:00Z", "message": "m"}
            }
        }))
        .unwrap();
        let written = serde_json::to_value(&full).unwrap();
        for part in ["spec", "status"] {
            let schema = schema::schema();
            let known = schema.field(part).expect("a part of every object");
            for (field, value) in written[part].as_object().unwrap() {
                assert!(known.schema.field(field).is_some(), "{part}.{field} = {value}");
            }
        }
    }
}
