//! ControlPlaneReplica: one replica of one cluster, assigned to one host. In `wheelhouse-system`, named `<cluster id>-r<replica id>`.
//!
//! The fleet controller writes the spec, the host the status. The spec carries all that a host needs to start the replica besides the
//! wrapped keys, and the host keeps a copy on disk, so that a restart needs nobody. Which cluster, which host and which id never change; `members`
//! and `generation` move together, and a host refuses a generation older than the one it has seen.
//!
//! A replica told to join never initialises its group: only those with `founder` do, once, with the members of their first generation.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_base::{ClusterId, HostName, ReplicaId, Timestamp};
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

use super::cluster::addresses::AddressList;
use super::cluster::backup::{self, Origin, Restore, RestoreStatus};
use super::cluster::upgrade::{self, AppliedVersion, Minor, Upgrade, UpgradeStatus};
use super::cluster::{Member, Network, member_schema, network_schema, public_issuer};
use super::conditions::{self, READY};
use super::limits::{Limits, Usage, usage_schema};
use super::object::{Object, resource};
use super::{GROUP, SYSTEM_NAMESPACE, VERSION, info, schema as shapes, tenant_of_namespace};
use crate::kind::{Column, KindInfo, RequestContext, TypedKind, Verdict};
use crate::table;
use crate::validation;

pub type ControlPlaneReplica = Object<ReplicaSpec, ReplicaStatus>;

resource!(ControlPlaneReplica, "ControlPlaneReplica", "controlplanereplicas", k8s_openapi::NamespaceResourceScope);

/// Holds a deleted replica until its host has destroyed its data, its keys and its certificates.
pub const FINALIZER: &str = "fleet.wheelhouse.dev/replica";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaSpec {
    pub cluster_ref: ClusterRef,
    #[serde(rename = "clusterID")]
    pub cluster_id: ClusterId,
    pub host: HostName,
    #[serde(rename = "replicaID")]
    pub replica_id: ReplicaId,
    /// The Cluster's generation that `members` is from.
    #[serde(default)]
    pub generation: i64,
    /// Initialises the group with `members` if it has never run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub founder: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<Member>,
    #[serde(default)]
    pub version: String,
    /// Read it with [`ReplicaSpec::plain_network`].
    #[serde(default)]
    pub network: Network,
    /// The Cluster's `spec.additionalPodCIDRs`.
    #[serde(default, rename = "additionalPodCIDRs", skip_serializing_if = "Vec::is_empty")]
    pub additional_pod_cidrs: Vec<String>,
    #[serde(default)]
    pub issuer: String,
    /// The base URL in the Cluster's `spec.publicIssuer`. Empty while it is off.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub public_issuer: String,
    /// The Cluster's `spec.allowedAddresses`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_addresses: Vec<String>,
    /// The addresses of its node groups' machines, while it has an address list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub machine_addresses: Vec<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// The membership of a suspended cluster is changing: the store runs, but the replica does not serve clients or run controllers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub moving: bool,
    /// The Cluster's `spec.storageQuotaBytes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage_quota_bytes: Option<i64>,
    /// The Cluster's `spec.limits`.
    #[serde(default, skip_serializing_if = "Limits::is_empty")]
    pub limits: Limits,
    /// The Cluster's `spec.origin` when this replica was created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Origin>,
    /// The Cluster's `spec.restore`, until it is carried out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<Restore>,
    /// The Cluster's `spec.held`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub held: bool,
    /// The Cluster's `spec.upgrade`, until it is carried out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Upgrade>,
    /// Every member is prepared for [`ReplicaSpec::target`], so the leader may write it into the store.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_prepared: bool,
}

impl ReplicaSpec {
    /// The minor that the cluster has, or is about to get.
    pub fn target(&self) -> &str {
        self.upgrade.as_ref().map_or(&self.version, |order| &order.to)
    }

    /// The minor other than 1.36 that the cluster has or is about to get. A build that lacks it must not run such a replica.
    pub fn other_minor(&self) -> Option<&str> {
        [self.target(), self.version.as_str()].into_iter().find(|version| !version.is_empty() && *version != Minor::UNRECORDED.name())
    }

    /// The id of the cluster's account. `None` for the system cluster.
    pub fn account(&self) -> Option<&str> {
        tenant_of_namespace(&self.cluster_ref.namespace)
    }

    /// The `iss` of new tokens while the public issuer is on.
    pub fn public_issuer_url(&self) -> Option<String> {
        public_issuer::url(&self.public_issuer, &self.cluster_ref.namespace, &self.cluster_id).filter(|_| !self.public_issuer.is_empty())
    }

    /// The tenant's list, with the machines of its node groups. Empty if the tenant has none.
    pub fn address_list(&self) -> AddressList {
        AddressList::new(self.allowed_addresses.iter().chain(self.machine_addresses.iter().filter(|_| !self.allowed_addresses.is_empty())))
    }
}

/// Only so that an object without a spec can be decoded and refused with field errors.
impl Default for ReplicaSpec {
    fn default() -> Self {
        Self {
            cluster_ref: ClusterRef::default(),
            cluster_id: ClusterId::system(),
            host: "unset".parse().expect("a constant label"),
            replica_id: ReplicaId(0),
            generation: 0,
            founder: false,
            members: Vec::new(),
            version: String::new(),
            network: Network::default(),
            additional_pod_cidrs: Vec::new(),
            issuer: String::new(),
            public_issuer: String::new(),
            allowed_addresses: Vec::new(),
            machine_addresses: Vec::new(),
            suspended: false,
            moving: false,
            storage_quota_bytes: None,
            limits: Limits::default(),
            origin: None,
            restore: None,
            held: false,
            upgrade: None,
            all_prepared: false,
        }
    }
}

/// The Cluster object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterRef {
    pub namespace: String,
    pub name: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    Leader,
    Follower,
    Learner,
    /// Not running, or without contact to its group. Roles that a newer build adds also decode to this.
    #[default]
    #[serde(other)]
    Unknown,
}

impl Role {
    pub fn as_str(self) -> &'static str {
        match self {
            Role::Leader => "Leader",
            Role::Follower => "Follower",
            Role::Learner => "Learner",
            Role::Unknown => "Unknown",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaStatus {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
    #[serde(default)]
    pub role: Role,
    /// The leadership that `role` is about. The leader with the highest term is the one to believe.
    #[serde(default)]
    pub term: u64,
    /// The store's revision when the status was written.
    #[serde(default)]
    pub revision: u64,
    /// Size of the cluster's objects when this replica last led, rounded down to MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored_bytes: Option<u64>,
    /// What this replica uses of its limits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub usage: Vec<Usage>,
    /// As the leader, this replica refuses growth because a member's host is short of memory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub low_memory: bool,
    /// On the leader: the progress of `spec.restore` or `spec.origin`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreStatus>,
    /// The minor that this replica serves. On a leader that loads its origin: the one that it is about to load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<AppliedVersion>,
    /// The [`ReplicaSpec::target`] that the replica's file was last written for.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub prepared: String,
    /// On the leader: the progress of `spec.upgrade`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<UpgradeStatus>,
    /// On the leader: since when the archive is behind, and why. Empty while it keeps up.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub archive_problem: String,
    /// The group's voters, as this replica has applied them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub voters: Vec<ReplicaId>,
    #[serde(default)]
    pub observed_generation: i64,
}

impl ControlPlaneReplica {
    /// The name of a replica's object.
    pub fn object_name(cluster: &ClusterId, replica: ReplicaId) -> String {
        format!("{cluster}-r{replica}")
    }

    pub fn is_ready(&self) -> bool {
        self.status.as_ref().is_some_and(|s| conditions::is_true(&s.conditions, READY))
    }
}

pub struct ControlPlaneReplicaKind;

impl TypedKind for ControlPlaneReplicaKind {
    type Object = ControlPlaneReplica;

    const INFO: KindInfo = KindInfo {
        short_names: &["cpr"],
        ..info(KindInfo::namespaced(GROUP, VERSION, "ControlPlaneReplica", "controlplanereplicas", "controlplanereplica"))
    };

    fn schema() -> Option<Schema> {
        Some(schema())
    }

    fn prepare_create(object: &mut ControlPlaneReplica, _: &RequestContext<'_>) -> Verdict {
        object.clear_status();
        validate(object)
    }

    fn prepare_update(new: &mut ControlPlaneReplica, old: &ControlPlaneReplica, cx: &RequestContext<'_>) -> Verdict {
        new.restore(old, cx);
        let mut verdict = validate(new);
        let spec = Path::new("spec");
        if new.spec.cluster_id != old.spec.cluster_id {
            verdict.errors.push(FieldError::immutable(&spec.child("clusterID"), new.spec.cluster_id.as_str()));
        }
        if new.spec.host != old.spec.host {
            verdict.errors.push(FieldError::immutable(&spec.child("host"), new.spec.host.as_str()));
        }
        if new.spec.replica_id != old.spec.replica_id {
            verdict.errors.push(FieldError::immutable(&spec.child("replicaID"), new.spec.replica_id.0));
        }
        if new.spec.generation < old.spec.generation {
            verdict.errors.push(FieldError::invalid(&spec.child("generation"), new.spec.generation, "must not decrease"));
        }
        verdict
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("Cluster", "Namespace and name of the cluster."),
        table::text("Host", "Host that runs the replica."),
        table::text("Role", "Role in the Raft group."),
        table::text("Ready", "Whether the replica serves requests."),
        table::integer("Revision", "The store's revision when last reported."),
        table::AGE,
    ];

    fn cells(object: &ControlPlaneReplica, _: Timestamp) -> Vec<Value> {
        let status = object.status.clone().unwrap_or_default();
        let ready = conditions::find(&status.conditions, READY);
        let spec = &object.spec;
        // A stopped replica keeps its last report, from which the fleet knows the voters.
        let is_healthy = ready.is_none_or(|c| [conditions::reason::SERVING, conditions::reason::STARTING].contains(&c.reason.as_str()));
        let suspended = (spec.suspended && !spec.moving).then_some(conditions::reason::SUSPENDED);
        vec![
            format!("{}/{}", spec.cluster_ref.namespace, spec.cluster_ref.name).into(),
            spec.host.as_str().into(),
            suspended.unwrap_or(status.role.as_str()).into(),
            suspended.filter(|_| is_healthy).or(ready.map(|c| c.status.as_str())).unwrap_or("Unknown").into(),
            status.revision.into(),
        ]
    }

    const SELECTABLE: &'static [&'static str] = &["spec.host", "spec.clusterID"];

    fn selectable_fields(object: &ControlPlaneReplica) -> Vec<(&'static str, String)> {
        vec![("spec.host", object.spec.host.to_string()), ("spec.clusterID", object.spec.cluster_id.to_string())]
    }
}

fn validate(replica: &ControlPlaneReplica) -> Verdict {
    let mut verdict = Verdict::default();
    let spec = Path::new("spec");
    if replica.spec.replica_id.0 == 0 {
        verdict.errors.push(FieldError::invalid(&spec.child("replicaID"), 0, "must be greater than 0"));
    }
    let expected = ControlPlaneReplica::object_name(&replica.spec.cluster_id, replica.spec.replica_id);
    let metadata = Path::new("metadata");
    if replica.name() != expected {
        verdict.errors.push(FieldError::invalid(&metadata.child("name"), replica.name(), format!("must be {expected:?}")));
    }
    if replica.namespace() != SYSTEM_NAMESPACE {
        let detail = format!("must be {SYSTEM_NAMESPACE:?}");
        verdict.errors.push(FieldError::invalid(&metadata.child("namespace"), replica.namespace(), detail));
    }
    let cluster_ref = spec.child("clusterRef");
    for (name, value) in [("namespace", &replica.spec.cluster_ref.namespace), ("name", &replica.spec.cluster_ref.name)] {
        validation::require(value, &cluster_ref.child(name), &mut verdict.errors);
    }
    verdict
}

pub fn schema() -> Schema {
    let spec = shapes::structure([
        ("clusterRef", shapes::structure([("namespace", shapes::string()), ("name", shapes::string())])),
        ("clusterID", shapes::string()),
        ("host", shapes::string()),
        ("replicaID", shapes::int()),
        ("generation", shapes::int()),
        ("founder", shapes::boolean()),
        ("members", member_schema()),
        ("version", shapes::string()),
        ("network", network_schema()),
        ("additionalPodCIDRs", shapes::atomic_list(shapes::string())),
        ("issuer", shapes::string()),
        ("publicIssuer", shapes::string()),
        ("allowedAddresses", shapes::atomic_list(shapes::string())),
        ("machineAddresses", shapes::atomic_list(shapes::string())),
        ("suspended", shapes::boolean()),
        ("moving", shapes::boolean()),
        ("storageQuotaBytes", shapes::int()),
        ("limits", shapes::int_map()),
        ("origin", backup::origin_schema()),
        ("restore", backup::restore_schema()),
        ("held", shapes::boolean()),
        ("upgrade", upgrade::order_schema()),
        ("allPrepared", shapes::boolean()),
    ]);
    let status = shapes::structure([
        ("conditions", shapes::conditions()),
        ("role", shapes::string()),
        ("term", shapes::int()),
        ("revision", shapes::int()),
        ("storedBytes", shapes::int()),
        ("usage", usage_schema()),
        ("lowMemory", shapes::boolean()),
        ("restore", backup::restore_status_schema()),
        ("version", upgrade::applied_schema()),
        ("prepared", shapes::string()),
        ("upgrade", upgrade::status_schema()),
        ("archiveProblem", shapes::string()),
        ("voters", shapes::atomic_list(shapes::int())),
        ("observedGeneration", shapes::int()),
    ]);
    shapes::object(spec, Some(status))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replica() -> ControlPlaneReplica {
        let spec = ReplicaSpec {
            cluster_ref: ClusterRef { namespace: "tenant-a".into(), name: "demo".into() },
            cluster_id: ClusterId::from_random(7),
            host: "host-a".parse().unwrap(),
            replica_id: ReplicaId(2),
            generation: 4,
            ..ReplicaSpec::default()
        };
        let name = ControlPlaneReplica::object_name(&spec.cluster_id, spec.replica_id);
        Object::new("ControlPlaneReplica", SYSTEM_NAMESPACE, &name, spec)
    }

    #[test]
    fn the_name_says_which_replica_it_is() {
        let mut replica = replica();
        assert!(validate(&replica).errors.is_empty());
        replica.spec.replica_id = ReplicaId(3);
        assert_eq!(validate(&replica).errors.len(), 1);
    }

    #[test]
    fn a_replica_keeps_its_host_and_never_goes_back_a_generation() {
        let old = replica();
        let mut new = old.clone();
        new.spec.host = "host-b".parse().unwrap();
        new.spec.generation = 3;
        let cx = RequestContext { subresource: "", ..RequestContext::default() };
        let verdict = ControlPlaneReplicaKind::prepare_update(&mut new, &old, &cx);
        let fields: Vec<&str> = verdict.errors.iter().map(|e| e.field.as_str()).collect();
        assert_eq!(fields, ["spec.host", "spec.generation"]);
    }

    #[test]
    fn a_status_update_touches_the_status_alone() {
        let old = replica();
        let mut new = old.clone();
        new.spec.founder = true;
        new.status = Some(ReplicaStatus { role: Role::Leader, ..ReplicaStatus::default() });
        let cx = RequestContext { subresource: "status", ..RequestContext::default() };
        assert!(ControlPlaneReplicaKind::prepare_update(&mut new, &old, &cx).errors.is_empty());
        assert_eq!((new.spec, new.status.unwrap().role), (old.spec, Role::Leader));
    }

    #[test]
    fn role_of_a_newer_build_decodes_as_unknown() {
        assert_eq!(serde_json::from_str::<Role>("\"Witness\"").unwrap(), Role::Unknown);
    }

    #[test]
    fn status_round_trips_through_json() {
        let mut object = replica();
        object.status = Some(ReplicaStatus { role: Role::Leader, voters: vec![ReplicaId(1), ReplicaId(2)], ..ReplicaStatus::default() });
        let text = serde_json::to_value(&object).unwrap();
        assert_eq!(text["status"]["voters"], serde_json::json!([1, 2]));
        assert_eq!(serde_json::from_value::<ControlPlaneReplica>(text).unwrap(), object);
    }

    #[test]
    fn stopped_replica_is_listed_as_suspended_unless_it_has_failed() {
        let cells = |moving, ready, reason| {
            let (mut object, mut status) = (replica(), ReplicaStatus { role: Role::Leader, ..ReplicaStatus::default() });
            let reading = conditions::Reading { kind: READY, status: Some(ready), reason, message: String::new() };
            conditions::set(&mut status.conditions, reading, 1, Timestamp::default());
            object.status = Some(status);
            object.spec.suspended = true;
            object.spec.moving = moving;
            <ControlPlaneReplicaKind as TypedKind>::row(&object, Timestamp::default())[3..5].to_vec()
        };
        assert_eq!(cells(false, true, "Serving"), ["Suspended", "Suspended"]);
        assert_eq!(cells(false, false, "Starting"), ["Suspended", "Suspended"]);
        assert_eq!(cells(false, false, "Lost"), ["Suspended", "False"]);
        assert_eq!(cells(true, true, "Serving"), ["Leader", "True"]);
    }
}
