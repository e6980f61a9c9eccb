//! Clusters, their usage and their versions.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wheelhouse_base::Point;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet;
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_kinds::fleet::limits::Usage as LimitUsage;

use crate::{ClonedFrom, Condition, SettingValues, Upgrade, VersionState, foreign};

/// A cluster to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ClusterRequest {
    /// Unique in the account. Lowercase letters, digits, `-` and `.`. Immutable.
    #[schema(min_length = 1, max_length = 253, pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")]
    pub name: String,
    /// Number of control plane replicas. Defaults to 3.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::Replicas>)]
    pub replicas: Option<i64>,
    /// Kubernetes version. Defaults to the `default` of `/v1/versions`, and for a clone to that of its moment.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::KubernetesVersion>)]
    pub version: Option<String>,
    /// Address ranges. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<NetworkRequest>,
    /// IPv4 CIDRs for pods, /8 to /23, used in order once `network.podCIDR` is full. A change may only append. A new cluster without
    /// `network.podCIDR` defaults to `10.248.0.0/14` and `10.112.0.0/12`.
    #[serde(rename = "additionalPodCIDRs", skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 16)]
    pub additional_pod_cidrs: Option<Vec<String>>,
    /// Clones a cluster of the account. The clone has its `network`, and is held.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<CloneSource>,
    /// Refuses to delete the cluster, and its account, until this is turned off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletion_protection: Option<bool>,
    /// Publishes the keys of service account tokens, so that clouds and Vault can trust them. On by default if the service has a public issuer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_issuer: Option<bool>,
    /// The CIDRs and IP addresses that may connect. Defaults to all, and for a clone to the list of its source.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 64)]
    pub allowed_addresses: Option<Vec<String>>,
    /// Settings by name, which are stored together with the cluster. A clone inherits some of those that are omitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settings: Option<SettingValues>,
    /// Time to live, after which the cluster is deleted with all its volumes. Defaults to the account's `defaultClusterTTLSeconds`, unless
    /// the cluster has deletion protection or the setting `expiresAt`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 60, maximum = 2_592_000)]
    pub ttl_seconds: Option<u64>,
}

/// The address ranges of a new cluster. Loopback and multicast ranges are refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NetworkRequest {
    /// IPv4 CIDR for pods, /8 to /23. Each node gets a /24. Defaults to `10.244.0.0/16`.
    #[serde(rename = "podCIDR", skip_serializing_if = "Option::is_none")]
    pub pod_cidr: Option<String>,
    /// IPv4 CIDR for Services, /12 to /28, outside `podCIDR`. Defaults to `10.96.0.0/16`.
    #[serde(rename = "serviceCIDR", skip_serializing_if = "Option::is_none")]
    pub service_cidr: Option<String>,
    /// IP of the cluster DNS, inside `serviceCIDR`. Defaults to its tenth address, such as `10.96.0.10`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<String>,
}

/// The cluster and moment that a clone starts from.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CloneSource {
    /// Name of the source.
    pub cluster: String,
    /// A time in RFC 3339, a revision, or `latest`, the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
}

/// The fields to change; at least one. Each is replaced as a whole.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[schema(min_properties = 1)]
pub struct ClusterPatch {
    /// Number of control plane replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::Replicas>)]
    pub replicas: Option<i64>,
    /// Stops the Kubernetes API and the machines of node groups, and keeps the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspended: Option<bool>,
    /// Refuses to delete the cluster, and its account, until this is turned off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletion_protection: Option<bool>,
    /// The present ranges, followed by the IPv4 CIDRs to append, /8 to /23.
    #[serde(rename = "additionalPodCIDRs", skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 16)]
    pub additional_pod_cidrs: Option<Vec<String>>,
    /// Publishes the keys of service account tokens, so that clouds and Vault can trust them. New tokens get the new `issuer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public_issuer: Option<bool>,
    /// The CIDRs and IP addresses that may connect. An empty list allows all. Needs the role `owner`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 64)]
    pub allowed_addresses: Option<Vec<String>>,
    /// Sets `allowedAddresses` even if that shuts out a connected node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force: Option<bool>,
}

impl ClusterPatch {
    /// Appends a range to a cluster's additional `ranges`, unless they have it. Of two concurrent patches, the server refuses the one that would
    /// drop the other's range.
    pub fn adding_pod_cidr(mut ranges: Vec<String>, range: &str) -> Result<Self, String> {
        let range = trim(range);
        if !ranges.iter().any(|known| known == range) {
            ranges.push(fleet::cluster::pod_cidr(range)?.to_owned());
        }
        Ok(Self { additional_pod_cidrs: Some(ranges), ..Self::default() })
    }
}

/// A new time to live.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct ExtendRequest {
    /// Counted from now. The cluster is then deleted with all its volumes.
    #[schema(minimum = 60, maximum = 2_592_000)]
    pub ttl_seconds: u64,
}

/// A hosted Kubernetes control plane.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Cluster {
    /// Unique in the account.
    #[schema(required)]
    pub name: String,
    /// Unique ID of the cluster.
    #[schema(required)]
    pub id: String,
    /// Summary of the conditions.
    #[schema(required)]
    pub state: ClusterState,
    /// Desired number of control plane replicas.
    pub replicas: i64,
    /// Number of replicas that serve requests.
    pub ready_replicas: usize,
    /// Kubernetes version.
    pub version: String,
    /// Where that version is in its life.
    pub version_state: VersionState,
    /// The last upgrade or rollback.
    pub upgrade: Option<Upgrade>,
    /// The last upgrade can be rolled back until this time.
    #[schema(format = DateTime)]
    pub rollback_until: Option<String>,
    /// Address ranges.
    pub network: Network,
    /// IPv4 CIDRs for pods, used in order once `network.podCIDR` is full.
    #[serde(rename = "additionalPodCIDRs")]
    pub additional_pod_cidrs: Vec<String>,
    /// The `iss` of new service account tokens.
    pub issuer: String,
    /// Whether `issuer` is a public URL that serves the tokens' keys.
    pub public_issuer: bool,
    /// Where a rotation of those keys is. Empty if none runs.
    pub issuer_rotation: String,
    /// The CIDRs and IP addresses that may connect. Empty if all may.
    pub allowed_addresses: Vec<String>,
    /// Whether the Kubernetes API is stopped.
    pub suspended: bool,
    /// Nothing acts outside the cluster until it is released. A new clone is held.
    pub held: bool,
    /// Whether requests to delete the cluster, or its account, are refused.
    pub deletion_protection: bool,
    /// The last restore, or the loading of a clone or an undeleted cluster.
    pub restore: Option<Restore>,
    /// URL of the Kubernetes API.
    pub endpoint: String,
    /// TLS server name that selects this cluster at the endpoint.
    pub server_name: String,
    /// Kubernetes conditions.
    #[schema(value_type = Vec<foreign::Condition>)]
    pub conditions: Vec<Condition>,
    /// How near each limit is. Empty while no replica runs.
    #[schema(value_type = Vec<foreign::LimitUsage>)]
    pub usage: Vec<LimitUsage>,
    /// Creation time.
    #[schema(format = DateTime, nullable = false)]
    pub created_at: Option<String>,
    /// Increases when the desired state changes.
    pub generation: i64,
    /// Changes with every update. Pass it as `after` to wait for the next one.
    #[schema(nullable = false)]
    pub resource_version: Option<String>,
    /// When the cluster is deleted with all its volumes. Absent if it has no time to live.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub expires_at: Option<String>,
    /// The version that you last chose, if a maintenance window has since upgraded the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub auto_upgraded_from: Option<String>,
    /// The source of a clone. Absent after an undelete or a recovery.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub cloned_from: Option<ClonedFrom>,
}

impl Cluster {
    /// Whether it serves and has finished its last change, while a replica is down. Waiting for all replicas would wait for a repair.
    pub fn is_settled_but_degraded(&self) -> bool {
        let has = |reason: &str| self.conditions.iter().any(|found| found.reason == reason && found.observed_generation == Some(self.generation));
        self.state == ClusterState::Ready && ["ReplicaDown", "Settled", "Placed"].into_iter().all(has)
    }

    /// Why a clone or an undeleted cluster could not load its state. Such a cluster never becomes ready.
    pub fn load_failure(&self) -> Option<&str> {
        Some(&self.conditions.iter().find(|condition| condition.reason == "RestoreFailed")?.message)
    }
}

/// What a cluster is to its tenant, in one word.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, derive_more::Display)]
#[display("{}", self.as_str())]
pub enum ClusterState {
    Ready,
    Suspended,
    Deleting,
    /// Also stands for a state of a newer server, so that a client keeps waiting.
    #[default]
    #[serde(other)]
    Pending,
}

impl ClusterState {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ready => "Ready",
            Self::Suspended => "Suspended",
            Self::Deleting => "Deleting",
            Self::Pending => "Pending",
        }
    }
}

/// A cluster's address ranges.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Network {
    /// IPv4 CIDR for pods.
    #[serde(rename = "podCIDR")]
    pub pod_cidr: String,
    /// IPv4 CIDR for Services.
    #[serde(rename = "serviceCIDR")]
    pub service_cidr: String,
    /// IP of the cluster DNS.
    pub dns: String,
}

/// The progress of a restore.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Restore {
    /// ID of the restore.
    pub id: String,
    /// A failed restore has changed nothing.
    #[schema(value_type = foreign::RestorePhase)]
    pub phase: RestorePhase,
    /// The state that was asked for, once it is found.
    #[schema(value_type = Option<foreign::Point>)]
    pub restored: Option<Point>,
    /// Why the restore failed, what delays it, or which claims did not find their volumes.
    #[serde(default)]
    pub message: String,
}

/// A cluster's usage over the last 24 hours.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Usage {
    /// Oldest first. Minutes without requests and nodes are omitted.
    pub items: Vec<UsageSample>,
}

/// A cluster's usage in one minute.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UsageSample {
    /// Start of the minute.
    #[schema(format = DateTime)]
    pub time: String,
    /// Authenticated Kubernetes API requests from users, pods and nodes.
    pub requests: u32,
    /// CPU used on the nodes that reported. Absent if none did.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub cpu_millicores: Option<u32>,
    /// Allocatable CPU of those nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub cpu_allocatable_millicores: Option<u32>,
    /// Memory working set of those nodes.
    #[serde(rename = "memoryMiB", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub memory_mib: Option<u32>,
    /// Allocatable memory of those nodes.
    #[serde(rename = "memoryAllocatableMiB", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub memory_allocatable_mib: Option<u32>,
}

/// The offered Kubernetes versions.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Versions {
    /// Oldest first.
    pub items: Vec<Version>,
    /// Version of a cluster that does not specify one.
    pub default: String,
}

/// An offered version.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Version {
    /// Kubernetes minor version.
    pub version: String,
    /// A `preview` has not passed its conformance suite. An `expired` version takes no new clusters.
    #[serde(default)]
    pub state: VersionState,
    /// The month in which Kubernetes released it, such as `2026-04`.
    #[serde(default)]
    pub released_in: String,
    /// The first day on which it is deprecated, in UTC.
    #[serde(default)]
    #[schema(format = Date)]
    pub deprecated_on: String,
    /// The first day on which it is expired, in UTC.
    #[serde(default)]
    #[schema(format = Date)]
    pub expires_on: String,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_pod_range_is_checked_and_added_once() {
        let add = |range| ClusterPatch::adding_pod_cidr(vec!["10.1.0.0/16".into()], range).map(|patch| json!(patch)["additionalPodCIDRs"].take());
        assert_eq!(add(" 10.2.0.0/16\r\n"), Ok(json!(["10.1.0.0/16", "10.2.0.0/16"])));
        assert_eq!(add("10.1.0.0/16"), Ok(json!(["10.1.0.0/16"])));
        assert_eq!(add("10.2.0.1/16"), Err("must not have host bits set".to_owned()));
    }

    #[test]
    fn conditions_tell_a_degraded_cluster_and_a_failed_load() {
        let cluster = |generation: i64, reasons: &[&str]| -> Cluster {
            let time = "2026-12-01T00:00:00Z";
            let condition =
                |reason| json!({"type": "", "status": "", "reason": reason, "message": "why", "observedGeneration": 2, "lastTransitionTime": time});
            let conditions: Vec<_> = reasons.iter().map(condition).collect();
            serde_json::from_value(json!({"state": "Ready", "generation": generation, "conditions": conditions})).unwrap()
        };
        let degraded = ["ReplicaDown", "Settled", "Placed"];
        assert_eq!([2, 3].map(|generation| cluster(generation, &degraded).is_settled_but_degraded()), [true, false]);
        assert_eq!((cluster(2, &degraded).load_failure(), cluster(2, &["RestoreFailed"]).load_failure()), (None, Some("why")));
    }
}
