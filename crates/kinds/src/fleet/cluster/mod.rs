//! Cluster: a hosted control plane that a tenant asked for.
//!
//! The tenant writes `replicas`, `upgrade`, `suspended` and, at creation only, `version`, `network` and `issuer`. The fleet controller writes `members`:
//! which replica runs on which host. Members lie in the spec because they are an order, numbered by `metadata.generation`: the group's leader
//! moves its Raft membership to them and never to those of an older generation.
//!
//! The id that names the cluster everywhere outside this object (server names, disk ranges, metrics) follows from the object's uid, so it
//! is known from the first moment, is never reused, and needs no allocation. The system cluster is the Cluster `system` in
//! `wheelhouse-system`; its id is `system`.

pub mod addresses;
pub mod backup;
mod copies;
pub mod pod_ranges;
pub mod public_issuer;
mod quota;
pub mod settings;
pub mod unattended;
pub mod upgrade;
mod validate;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::{ClusterId, HostName, ReplicaId, Timestamp, fnv};
use wheelhouse_schema::Schema;

use self::backup::{Origin, OriginKind, Restore, RestoreStatus};
use self::settings::ClusterSettings;
use self::upgrade::{Minor, Upgrade, UpgradeStatus};
use super::conditions::{self, PROGRESSING, READY};
use super::limits::{Limits, Usage, usage_schema};
use super::object::{Object, is_default, resource};
use super::{GROUP, SYSTEM_NAMESPACE, VERSION, info, migration, schema as shapes};
use crate::framework::strategy::Strategy;
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;

pub use public_issuer::IssuerKey;
pub use validate::{pod_cidr, service_cidr};

pub type Cluster = Object<ClusterSpec, ClusterStatus>;

resource!(Cluster, "Cluster", "clusters", k8s_openapi::NamespaceResourceScope, migrate = migration::fill_from_copies);

/// Holds a deleted cluster until its replicas and every copy of its keys are destroyed.
pub const FINALIZER: &str = "fleet.wheelhouse.dev/cluster";

/// Kubernetes versions that can be asked for, oldest first.
pub const VERSIONS: &[&str] = &["v1.35", "v1.36", "v1.37"];
/// The version of a cluster that names none.
pub const DEFAULT_VERSION: &str = Minor::FOR_NEW_CLUSTERS.name();

/// Replicas of a cluster that names no number.
pub const DEFAULT_REPLICAS: i64 = 3;
/// The largest size that etcd recommends.
pub const DEFAULT_STORAGE_QUOTA: u64 = 8 << 30;

pub const DEFAULT_POD_CIDR: &str = "10.244.0.0/16";
pub const DEFAULT_SERVICE_CIDR: &str = "10.96.0.0/16";
pub const DEFAULT_DNS: &str = "10.96.0.10";
pub const DEFAULT_ISSUER: &str = "https://kubernetes.default.svc.cluster.local";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterSpec {
    /// 3 or 5; 1 with [`annotations::DEVELOPMENT`].
    #[serde(default)]
    pub replicas: i64,
    /// One of [`VERSIONS`]. After creation, the fleet sets it to `status.version`.
    #[serde(default)]
    pub version: String,
    /// Where its replicas run. Written by the fleet controller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<Member>,
    /// The highest replica id ever given out, so that none is reused. Never falls.
    #[serde(default, rename = "lastReplicaID", skip_serializing_if = "is_default")]
    pub last_replica_id: u64,
    #[serde(default)]
    pub network: Network,
    /// Pod ranges after `network.podCIDR`. Append only.
    #[serde(default, rename = "additionalPodCIDRs", skip_serializing_if = "Option::is_none")]
    pub additional_pod_cidrs: Option<Vec<String>>,
    /// The `iss` of service-account tokens.
    #[serde(default)]
    pub issuer: String,
    /// Base URL of the public issuer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public_issuer: Option<String>,
    /// CIDRs and addresses that may connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allowed_addresses: Option<Vec<String>>,
    /// The replicas keep their data and answer nobody.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// Limit on the size of the cluster's objects, in whole MiB. Set by an operator. Defaults to [`DEFAULT_STORAGE_QUOTA`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage_quota_bytes: Option<i64>,
    /// Set by an operator.
    #[serde(default, skip_serializing_if = "Limits::is_empty")]
    pub limits: Limits,
    /// Where the first state comes from, unless the cluster started empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The last restore that the tenant asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
    /// The last upgrade or rollback that the tenant asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// Nothing acts outside the cluster: no scheduler, Jobs, load balancers or webhooks. A clone is held until it is released.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub held: bool,
    /// The tenant API refuses to delete the cluster and its account.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deletion_protection: bool,
}

/// The quota in effect for a `storageQuotaBytes` field. The system cluster is unlimited: operators need it to raise quotas.
pub fn storage_quota(cluster: &ClusterId, configured: Option<i64>) -> Option<u64> {
    (!cluster.is_system()).then(|| configured.and_then(|bytes| u64::try_from(bytes).ok()).unwrap_or(DEFAULT_STORAGE_QUOTA))
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    #[serde(rename = "replicaID")]
    pub replica_id: ReplicaId,
    pub host: HostName,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Network {
    #[serde(default, rename = "podCIDR")]
    pub pod_cidr: String,
    #[serde(default, rename = "serviceCIDR")]
    pub service_cidr: String,
    /// The cluster DNS service's address.
    #[serde(default)]
    pub dns: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterStatus {
    /// What names the cluster outside the system API.
    #[serde(default, rename = "clusterID", skip_serializing_if = "String::is_empty")]
    pub cluster_id: String,
    /// The group's voters as its leader last reported them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<MemberStatus>,
    /// The leading replica's host; empty while none is known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub leader: String,
    /// `https://host:port`, the address that tenants' kubeconfigs name.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub endpoint: String,
    /// For which membership and leadership `Ready` was last proven, `<generation>/<term>`; empty if never.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub proven: String,
    /// The TLS server name that the endpoint routes by.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub server_name: String,
    /// Size of the cluster's objects, rounded down to MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored_bytes: Option<u64>,
    /// The quota in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage_quota_bytes: Option<u64>,
    /// For each limit, the replica that is nearest to it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub usage: Vec<Usage>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreStatus>,
    /// The minor in the cluster's own store. Empty until a replica has reported it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// Until when the last upgrade can be rolled back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollback_until: Option<Time>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<UpgradeStatus>,
    /// The keys that the public issuer serves. The first one signs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub issuer_keys: Vec<IssuerKey>,
    /// Where a rotation of these keys is, as a sentence. Empty if none runs.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub issuer_rotation: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
    #[serde(default)]
    pub observed_generation: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    #[serde(rename = "replicaID")]
    pub replica_id: ReplicaId,
    pub host: HostName,
    #[serde(default)]
    pub ready: bool,
    #[serde(default)]
    pub voter: bool,
}

impl Cluster {
    /// The id, from the uid (FNV-1a of its text). Two uids meeting in 50 bits is for placement to refuse, not expected: with a million
    /// clusters ever made the chance of one collision is below one in two thousand.
    pub fn cluster_id(&self) -> ClusterId {
        if self.is_system() {
            return ClusterId::system();
        }
        // An undeleted cluster is a new object for the old id.
        let recovered = self.spec.origin.as_ref().filter(|origin| origin.kind == OriginKind::Recovery).and_then(|origin| origin.source.clone());
        recovered.unwrap_or_else(|| ClusterId::from_random(fnv1a(self.uid().as_bytes())))
    }

    /// Whether this is the control plane that the service itself runs on.
    pub fn is_system(&self) -> bool {
        self.namespace() == SYSTEM_NAMESPACE && self.name() == ClusterId::SYSTEM
    }

    pub fn is_ready(&self) -> bool {
        self.status.as_ref().is_some_and(|s| conditions::is_true(&s.conditions, READY))
    }
}

/// FNV-1a, folded so that the low 50 bits depend on all.
pub(super) fn fnv1a(bytes: &[u8]) -> u64 {
    let hash = fnv::hash64(bytes.iter().copied());
    hash ^ (hash >> 50)
}

/// A write that omits the pod ranges, the address list or the public issuer keeps them. An empty value removes the last two.
fn keep_omitted(new: &mut Cluster, old: &ClusterSpec) {
    migration::drop_copies(new);
    let spec = &mut new.spec;
    spec.additional_pod_cidrs = spec.additional_pod_cidrs.take().or_else(|| old.additional_pod_cidrs.clone().filter(|ranges| !ranges.is_empty()));
    spec.allowed_addresses = spec.allowed_addresses.take().or_else(|| old.allowed_addresses.clone()).filter(|list| !list.is_empty());
    spec.public_issuer = spec.public_issuer.take().or_else(|| old.public_issuer.clone()).filter(|base| !base.is_empty());
}

pub struct ClusterKind;

impl TypedKind for ClusterKind {
    type Object = Cluster;

    const INFO: KindInfo = info(KindInfo::namespaced(GROUP, VERSION, "Cluster", "clusters", "cluster"));
    const STRATEGY: Strategy = Strategy { allocator: Some(&quota::ClusterQuota), ..Strategy::DEFAULT };

    fn schema() -> Option<Schema> {
        Some(schema())
    }

    fn default(object: &mut Cluster) {
        let fill = |field: &mut String, value: &str| {
            if field.is_empty() {
                value.clone_into(field);
            }
        };
        let spec = &mut object.spec;
        if spec.replicas == 0 {
            spec.replicas = DEFAULT_REPLICAS;
        }
        fill(&mut spec.version, DEFAULT_VERSION);
        pod_ranges::default(spec);
        fill(&mut spec.network.pod_cidr, DEFAULT_POD_CIDR);
        fill(&mut spec.network.service_cidr, DEFAULT_SERVICE_CIDR);
        if spec.network.dns.is_empty() {
            spec.network.dns = validate::default_dns(&spec.network.service_cidr);
        }
        fill(&mut spec.issuer, DEFAULT_ISSUER);
    }

    fn prepare_create(object: &mut Cluster, cx: &RequestContext<'_>) -> Verdict {
        object.clear_status();
        keep_omitted(object, &ClusterSpec::default());
        let mut verdict = validate::create(object);
        upgrade::validate(object, None, cx.now, &mut verdict);
        settings::validate(object, None, &mut verdict);
        settings::effect::validate(object, None, cx.now, &mut verdict);
        unattended::validate(object, None, cx.now, &mut verdict);
        verdict
    }

    fn prepare_update(new: &mut Cluster, old: &Cluster, cx: &RequestContext<'_>) -> Verdict {
        new.restore(old, cx);
        if cx.subresource.is_empty() {
            keep_omitted(new, &old.spec);
        }
        let mut verdict = validate::update(new, old);
        upgrade::validate(new, Some(old), cx.now, &mut verdict);
        settings::validate(new, Some(old), &mut verdict);
        settings::effect::validate(new, Some(old), cx.now, &mut verdict);
        unattended::validate(new, Some(old), cx.now, &mut verdict);
        verdict
    }

    fn spec_changed(new: &Cluster, old: &Cluster) -> Option<bool> {
        (ClusterSettings::annotated(&new.metadata) != ClusterSettings::annotated(&old.metadata)).then_some(true)
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("Id", "Cluster ID, used in server names and metrics."),
        table::text("Version", "Kubernetes version."),
        table::text("Replicas", "Ready and desired replicas."),
        table::text("Leader", "The host of the leading replica."),
        table::text("Ready", "Whether the tenant can write and read."),
        table::text("Status", "Reason of the current state."),
        table::wide("Endpoint", "URL of the API server."),
        table::wide("Members", "Hosts of the replicas."),
        table::AGE,
    ];

    fn cells(object: &Cluster, _: Timestamp) -> Vec<Value> {
        let status = object.status.clone().unwrap_or_default();
        let ready = conditions::find(&status.conditions, READY);
        let serving = status.members.iter().filter(|m| m.ready).count();
        let hosts: Vec<&str> = object.spec.members.iter().map(|m| m.host.as_str()).collect();
        vec![
            status.cluster_id.as_str().into(),
            object.spec.version.as_str().into(),
            format!("{serving}/{}", object.spec.replicas).into(),
            table::or_none(&status.leader),
            ready.map_or("Unknown", |c| c.status.as_str()).into(),
            state(object, &status).into(),
            table::or_none(&status.endpoint),
            table::or_none(&hosts.join(",")),
        ]
    }
}

/// The most telling reason: what is being done while something is, else why it is ready or not.
fn state(cluster: &Cluster, status: &ClusterStatus) -> String {
    if cluster.is_deleting() {
        return conditions::reason::DELETING.to_owned();
    }
    let progressing = conditions::find(&status.conditions, PROGRESSING);
    let ready = conditions::find(&status.conditions, READY);
    let telling = progressing.filter(|c| c.status == "True").or(ready);
    telling.map_or("Pending", |c| c.reason.as_str()).to_owned()
}

pub(super) fn member_schema() -> Schema {
    shapes::map_list(shapes::structure([("replicaID", shapes::int()), ("host", shapes::string())]), "replicaID")
}

pub(super) fn network_schema() -> Schema {
    shapes::structure([("podCIDR", shapes::string()), ("serviceCIDR", shapes::string()), ("dns", shapes::string())])
}

pub fn schema() -> Schema {
    let spec = shapes::structure([
        ("replicas", shapes::int()),
        ("version", shapes::string()),
        ("members", member_schema()),
        ("lastReplicaID", shapes::int()),
        ("network", network_schema()),
        ("additionalPodCIDRs", shapes::atomic_list(shapes::string())),
        ("issuer", shapes::string()),
        ("publicIssuer", shapes::string()),
        ("allowedAddresses", shapes::atomic_list(shapes::string())),
        ("suspended", shapes::boolean()),
        ("limits", shapes::int_map()),
        ("storageQuotaBytes", shapes::int()),
        ("origin", backup::origin_schema()),
        ("restore", backup::restore_schema()),
        ("upgrade", upgrade::order_schema()),
        ("held", shapes::boolean()),
        ("deletionProtection", shapes::boolean()),
    ]);
    let member_status =
        shapes::structure([("replicaID", shapes::int()), ("host", shapes::string()), ("ready", shapes::boolean()), ("voter", shapes::boolean())]);
    let status = shapes::structure([
        ("clusterID", shapes::string()),
        ("members", shapes::map_list(member_status, "replicaID")),
        ("leader", shapes::string()),
        ("endpoint", shapes::string()),
        ("proven", shapes::string()),
        ("serverName", shapes::string()),
        ("storedBytes", shapes::int()),
        ("usage", usage_schema()),
        ("restore", backup::restore_status_schema()),
        ("version", shapes::string()),
        ("rollbackUntil", shapes::time()),
        ("upgrade", upgrade::status_schema()),
        ("issuerKeys", shapes::atomic_list(shapes::structure(["kid", "n", "e"].map(|name| (name, shapes::string()))))),
        ("issuerRotation", shapes::string()),
        ("storageQuotaBytes", shapes::int()),
        ("conditions", shapes::conditions()),
        ("observedGeneration", shapes::int()),
    ]);
    shapes::object(spec, Some(status))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_follow_from_the_uid() {
        let mut cluster: Cluster = Object::new("Cluster", "tenant-a", "demo", ClusterSpec::default());
        cluster.metadata.uid = Some("5d3c1e0e-0f5b-4a53-9d0a-1f5a3e2b7c11".into());
        let id = cluster.cluster_id();
        assert_eq!(id, cluster.cluster_id());
        cluster.metadata.uid = Some("5d3c1e0e-0f5b-4a53-9d0a-1f5a3e2b7c12".into());
        assert_ne!(id, cluster.cluster_id());
        cluster.metadata.name = Some("system".into());
        assert_ne!(cluster.cluster_id(), ClusterId::system(), "a tenant's cluster of that name is not the system's");
        cluster.metadata.namespace = Some(SYSTEM_NAMESPACE.into());
        assert_eq!(cluster.cluster_id(), ClusterId::system());
    }

    #[test]
    fn an_empty_spec_gets_every_default() {
        let mut cluster: Cluster = serde_json::from_value(serde_json::json!({"metadata": {"name": "demo", "namespace": "tenant-a"}})).unwrap();
        ClusterKind::default(&mut cluster);
        let before = cluster.clone();
        ClusterKind::default(&mut cluster);
        assert_eq!(cluster, before, "defaulting is idempotent");
        let cx = RequestContext { subresource: "", ..RequestContext::default() };
        assert!(ClusterKind::prepare_create(&mut cluster, &cx).errors.is_empty());
        assert_eq!((cluster.spec.replicas, cluster.spec.network.dns.as_str()), (3, "10.96.0.10"));
    }
}
