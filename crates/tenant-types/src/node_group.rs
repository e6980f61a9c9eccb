//! Node groups and their providers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::words::open_enum;
use crate::{Condition, Taint, foreign};

/// A node group to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeGroupRequest {
    /// Unique in the cluster. Lowercase letters, digits and `-`. Immutable.
    #[schema(min_length = 1, max_length = 40, pattern = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$")]
    pub name: String,
    /// Where the machines run: `ec2`, `local`, `ec2.NAME` or `driver.NAME`. Defaults to `ec2`. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::ProviderName>)]
    pub provider: Option<String>,
    // The server refuses `remove_instances` here.
    #[serde(flatten)]
    pub settings: NodeGroupPatch,
}

/// The fields to change; at least one. Each is replaced as a whole.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schema(min_properties = 1)]
pub struct NodeGroupPatch {
    /// Distinct instance types in order of preference. Required, except for `local`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 10, pattern = "^[A-Za-z0-9._-]{1,65}$")]
    pub instance_types: Option<Vec<String>>,
    /// Distinct subnet IDs. EC2 only. Defaults to the operator's subnets.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 12, pattern = "^subnet-[0-9a-f]{1,32}$")]
    pub subnets: Option<Vec<String>>,
    /// AMI ID, or one of a driver's images. Defaults to the operator's image.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^[A-Za-z0-9._-]{0,63}$")]
    pub image: Option<String>,
    /// Size of the root disk. Not for `local`. Defaults to 20.
    #[serde(rename = "diskGiB", skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 8, maximum = 16384)]
    pub disk_gib: Option<i64>,
    /// Minimum number of nodes. Defaults to 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 100)]
    pub min: Option<i64>,
    /// Desired number of nodes, from `min` to `max`. Defaults to 1, within that range.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 100)]
    pub desired: Option<i64>,
    /// Maximum number of nodes; counts toward the quota. At most 10 for `local`. Defaults to `desired`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 100)]
    pub max: Option<i64>,
    /// Labels for each node; at most 32.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    /// Taints for each node.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<foreign::Taint>>, max_items = 16)]
    pub taints: Option<Vec<Taint>>,
    /// Nodes that may be unavailable during a rolling replacement. Defaults to 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 100)]
    pub max_unavailable: Option<i64>,
    /// Use Spot Instances. EC2 only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spot: Option<bool>,
    /// A machine that is not a Ready node after this long is replaced. Defaults to 600.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 60, maximum = 86400)]
    pub join_deadline_seconds: Option<i64>,
    /// A draining machine is terminated after this long. The default, 0, waits forever.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 604800)]
    pub drain_timeout_seconds: Option<i64>,
    /// Whether pending pods and unneeded nodes set `desired`. On by default if a group is created with `min` and `max` and without
    /// `desired`. A later change of `desired` turns it off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub autoscaling: Option<bool>,
    /// Autoscaling removes a node that has been unneeded for this long. Defaults to 600.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 86400)]
    pub scale_down_delay_seconds: Option<i64>,
    /// Machines to drain and terminate. Lowers `desired` by their number. `retained/ID` erases a machine
    /// that the condition `MachinesRetained` lists, and does not change `desired`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remove_instances: Option<Vec<String>>,
}

/// Machines that the service creates and joins to a cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct NodeGroup {
    /// Unique in the cluster.
    #[schema(required)]
    pub name: String,
    /// Name of the cluster.
    #[schema(required)]
    pub cluster: String,
    /// Where the machines run.
    #[schema(required, value_type = foreign::ProviderName)]
    pub provider: String,
    /// Summary of the conditions.
    #[schema(required)]
    pub state: NodeGroupState,
    /// Instance types in order of preference.
    pub instance_types: Vec<String>,
    /// Subnet IDs. Empty for the operator's subnets.
    pub subnets: Vec<String>,
    /// AMI ID, or one of a driver's images. Empty for the operator's image.
    pub image: String,
    /// Size of the root disk.
    #[serde(rename = "diskGiB")]
    pub disk_gib: i64,
    /// Minimum number of nodes.
    pub min: i64,
    /// Desired number of nodes.
    pub desired: i64,
    /// Maximum number of nodes.
    pub max: i64,
    /// Whether pending pods and unneeded nodes set `desired`.
    pub autoscaling: bool,
    /// Autoscaling removes a node that has been unneeded for this long.
    pub scale_down_delay_seconds: i64,
    /// Labels for each node.
    pub labels: BTreeMap<String, String>,
    /// Taints for each node.
    #[schema(value_type = Vec<foreign::Taint>)]
    pub taints: Vec<Taint>,
    /// Nodes that may be unavailable during a rolling replacement.
    pub max_unavailable: i64,
    /// Whether the machines are Spot Instances.
    pub spot: bool,
    /// A machine that is not a Ready node after this long is replaced.
    pub join_deadline_seconds: i64,
    /// A draining machine is terminated after this long. 0 waits forever.
    pub drain_timeout_seconds: i64,
    /// Number of Ready nodes.
    pub ready: i64,
    /// Number of machines that match the current settings.
    pub updated: i64,
    /// The group's machines.
    pub instances: Vec<Instance>,
    /// What keeps the group from its desired state.
    pub blocked_by: Vec<Blocker>,
    /// The last machine that failed to join.
    pub last_failure: Option<JoinFailure>,
    /// Kubernetes conditions.
    #[schema(value_type = Vec<foreign::Condition>)]
    pub conditions: Vec<Condition>,
    /// Creation time.
    #[schema(format = DateTime, nullable = false)]
    pub created_at: Option<String>,
    /// Increases when the desired state changes.
    pub generation: i64,
    /// The generation that this status reflects.
    pub observed_generation: i64,
    /// Changes with every update. Pass it as `after` to wait for the next one.
    #[schema(nullable = false)]
    pub resource_version: Option<String>,
}

open_enum! {
    /// Summary of a node group's conditions.
    NodeGroupState { Pending, Ready, Updating, Blocked, Deleting }
}

/// A machine of a node group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Instance {
    /// The provider's ID of the machine.
    #[schema(required)]
    pub id: String,
    /// Sequence number in the group. Never reused.
    pub ordinal: i64,
    /// Name of its Node.
    pub node: String,
    /// Lifecycle state.
    #[schema(required)]
    pub state: InstanceState,
    /// Instance type.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub instance_type: String,
    /// Availability zone.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub zone: String,
    /// Whether it matches the current settings.
    pub updated: bool,
    /// Why it is being removed.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

open_enum! {
    /// Lifecycle state of a machine.
    InstanceState { Pending, Joining, Ready, NotReady, Stopped, Starting, Draining, Terminating }
}

/// What keeps a node group from its desired state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Blocker {
    /// Machine-readable cause.
    #[schema(required)]
    pub reason: String,
    /// The cause and what to do about it.
    #[schema(required)]
    pub message: String,
}

/// A machine that failed to join.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct JoinFailure {
    /// ID of the machine.
    #[schema(required)]
    pub instance: String,
    /// Time of the failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub at: Option<String>,
    /// Cause and boot log.
    #[schema(required)]
    pub message: String,
}
