//! The parts of a Cluster that order and report restores: where its first state comes from, and which moment it returns to.

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::{ClusterId, Moment, Point, Timestamp};
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_schema::Schema;

use super::settings::ClusterSettings;
use super::{Cluster, ClusterSpec, FINALIZER};
use crate::fleet::{Object, schema as shapes};
use crate::kind::Verdict;

/// How long a deleted cluster can be undeleted.
pub const UNDELETE_WINDOW: std::time::Duration = std::time::Duration::from_secs(7 * 86_400);

/// Label of the ConfigMaps that describe deleted clusters, in their tenants' namespaces. Its value is the cluster's id.
pub const DELETED_LABEL: &str = "fleet.wheelhouse.dev/deleted-cluster";

/// Where a Raft group that does not start empty gets its first state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Origin {
    pub kind: OriginKind,
    /// The cluster whose archive is read. It must belong to the same tenant. Unset for an import.
    #[serde(default, rename = "sourceID", skip_serializing_if = "Option::is_none")]
    pub source: Option<ClusterId>,
    #[serde(default)]
    pub at: Moment,
    /// Replicas with ids up to this one belong to earlier groups of the cluster. The next one founds this group.
    #[serde(default, rename = "afterReplicaID")]
    pub after_replica_id: u64,
    /// The minor that a clone shall have, which must not be older than that of its moment. Empty: that of its moment.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OriginKind {
    /// A copy with its own id and keys, without the source's nodes, volumes and credentials.
    Clone,
    /// The source itself, with its id and keys: undeleted, or rebuilt after its replicas were lost.
    Recovery,
    /// A cluster from elsewhere. The tenant supplies its keys and objects.
    Import,
}

/// A tenant's request to return the cluster to a moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    /// Each id is carried out once.
    pub id: String,
    #[serde(default)]
    pub at: Moment,
    /// The cluster has lost its quorum for good: new replicas are built from the archive, and the old ones are given up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lost: bool,
}

/// The progress of the last [`Restore`], or of loading the [`Origin`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreStatus {
    /// [`Restore::id`] or [`Origin::id`].
    pub id: String,
    pub phase: RestorePhase,
    /// The state that was asked for, once it is found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored: Option<Point>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// Of a clone: when the volumes had the files of the oldest copy that its claims are filled from.
    #[serde(default, rename = "oldestCopy", skip_serializing_if = "Option::is_none")]
    pub oldest_copy: Option<Time>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RestorePhase {
    Succeeded,
    /// Nothing was changed. The message says why.
    Failed,
    /// The message names what delays it, if anything does.
    #[serde(other)]
    Running,
}

impl Origin {
    pub fn clone_of(source: ClusterId, at: Moment) -> Self {
        Self { kind: OriginKind::Clone, source: Some(source), at, after_replica_id: 0, version: String::new() }
    }

    pub fn recovery_of(source: ClusterId, at: Moment, after_replica_id: u64) -> Self {
        Self { kind: OriginKind::Recovery, source: Some(source), at, after_replica_id, version: String::new() }
    }

    /// Names this origin in [`RestoreStatus::id`].
    pub fn id(&self) -> String {
        format!("origin-{}", self.after_replica_id)
    }
}

impl Cluster {
    /// Whether `spec.restore` is still to be carried out.
    pub fn is_restoring(&self) -> bool {
        let status = self.status.as_ref().and_then(|status| status.restore.as_ref());
        self.spec.restore.as_ref().is_some_and(|asked| status.is_none_or(|status| status.id != asked.id || status.phase == RestorePhase::Running))
    }
}

/// What remains of a deleted cluster for [`UNDELETE_WINDOW`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletedCluster {
    pub name: String,
    pub id: ClusterId,
    pub deleted_at: Timestamp,
    pub spec: ClusterSpec,
}

impl DeletedCluster {
    const DATA_KEY: &str = "cluster";

    pub fn of(cluster: &Cluster, deleted_at: Timestamp) -> Self {
        Self { name: cluster.name().to_owned(), id: cluster.cluster_id(), deleted_at, spec: cluster.spec.clone() }
    }

    /// The ConfigMap that offers to undelete `cluster`. Like the Cluster, it has the settings outside
    /// the spec in its annotations.
    pub fn offer(cluster: &Cluster, deleted_at: Timestamp) -> Value {
        let mut config_map = Self::of(cluster, deleted_at).config_map(cluster.namespace());
        for (key, value) in ClusterSettings::annotated(&cluster.metadata).inherited(|setting| setting.is_undeleted).annotations() {
            config_map["metadata"]["annotations"][key] = value.into();
        }
        config_map
    }

    pub fn config_map_name(id: &ClusterId) -> String {
        format!("deleted-{id}")
    }

    pub fn read(config_map: &ConfigMap) -> Option<Self> {
        serde_json::from_str(config_map.data.as_ref()?.get(Self::DATA_KEY)?).ok()
    }

    pub fn config_map(&self, namespace: &str) -> Value {
        let metadata = json!({"name": Self::config_map_name(&self.id), "namespace": namespace, "labels": {DELETED_LABEL: self.id}});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {Self::DATA_KEY: json!(self).to_string()}})
    }

    pub fn expires_at(&self) -> Timestamp {
        self.deleted_at.plus(UNDELETE_WINDOW)
    }

    /// The Cluster to create in order to undelete it. `name` may differ from the old one.
    pub fn undeleted(&self, namespace: &str, name: &str) -> Cluster {
        let origin = Origin::recovery_of(self.id.clone(), Moment::Latest, self.spec.last_replica_id);
        let spec = ClusterSpec { members: Vec::new(), suspended: false, origin: Some(origin), restore: None, upgrade: None, ..self.spec.clone() };
        let mut cluster: Cluster = Object::new("Cluster", namespace, name, spec);
        cluster.metadata.finalizers = Some(vec![FINALIZER.to_owned()]);
        cluster
    }
}

/// `old` is `None` at creation.
pub(super) fn validate(new: &Cluster, old: Option<&Cluster>, verdict: &mut Verdict) {
    let spec = Path::new("spec");
    if let Some(origin) = &new.spec.origin {
        let path = spec.child("origin");
        if origin.source.is_none() != (origin.kind == OriginKind::Import) {
            verdict.errors.push(FieldError::forbidden(&path.child("sourceID"), "must be set for a clone or a recovery, and not for an import"));
        }
        if origin.source.as_ref().is_some_and(ClusterId::is_system) && !new.is_system() {
            verdict.errors.push(FieldError::forbidden(&path.child("sourceID"), "must not be the system cluster"));
        }
        if old.is_none() && !origin.version.is_empty() && (origin.kind != OriginKind::Clone || origin.version != new.spec.version) {
            verdict.errors.push(FieldError::forbidden(&path.child("version"), "can only be set for a clone, and must equal spec.version"));
        }
        if origin.after_replica_id > new.spec.last_replica_id {
            verdict.errors.push(FieldError::invalid(&path.child("afterReplicaID"), origin.after_replica_id, "must not exceed lastReplicaID"));
        }
    }
    if let Some(restore) = &new.spec.restore {
        let path = spec.child("restore");
        if restore.id.is_empty() || restore.id.len() > 63 {
            verdict.errors.push(FieldError::invalid(&path.child("id"), &restore.id, "must have 1 to 63 characters"));
        }
        if new.is_system() {
            verdict.errors.push(FieldError::forbidden(&path, "the system cluster is restored with `wheelhouse-host init --recover`"));
        }
    }
    let Some(old) = old else { return };
    let refounded = new.spec.origin.as_ref().is_some_and(|origin| {
        origin.kind == OriginKind::Recovery && origin.source == Some(old.cluster_id()) && origin.after_replica_id >= old.spec.last_replica_id
    });
    if new.spec.origin != old.spec.origin && !refounded {
        verdict.errors.push(FieldError::forbidden(&spec.child("origin"), "can only be replaced by a recovery of the same cluster on new replicas"));
    }
    if new.spec.restore != old.spec.restore && old.is_restoring() && !new.spec.restore.as_ref().is_some_and(|restore| restore.lost) {
        verdict.errors.push(FieldError::forbidden(&spec.child("restore"), "another restore is running"));
    }
}

pub(in crate::fleet) fn origin_schema() -> Schema {
    shapes::structure([
        ("kind", shapes::string()),
        ("sourceID", shapes::string()),
        ("at", shapes::string()),
        ("afterReplicaID", shapes::int()),
        ("version", shapes::string()),
    ])
}

pub(in crate::fleet) fn restore_schema() -> Schema {
    shapes::structure([("id", shapes::string()), ("at", shapes::string()), ("lost", shapes::boolean())])
}

pub(in crate::fleet) fn restore_status_schema() -> Schema {
    let point = shapes::structure([("revision", shapes::int()), ("time", shapes::string())]);
    shapes::structure([
        ("id", shapes::string()),
        ("phase", shapes::string()),
        ("restored", point),
        ("message", shapes::string()),
        ("oldestCopy", shapes::string()),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fleet::cluster::ClusterStatus;

    fn cluster() -> Cluster {
        let mut cluster: Cluster = Object::new("Cluster", "tenant-a", "shop", ClusterSpec { last_replica_id: 3, ..ClusterSpec::default() });
        cluster.metadata.uid = Some("uid".into());
        cluster
    }

    fn refused(new: &Cluster, old: Option<&Cluster>) -> Vec<String> {
        let mut verdict = Verdict::default();
        validate(new, old, &mut verdict);
        verdict.errors.iter().map(|error| error.field.to_string()).collect()
    }

    #[test]
    fn undeleted_cluster_keeps_its_id_and_gets_new_replica_ids() {
        let deleted = DeletedCluster::of(&cluster(), Timestamp::from_secs(5));
        let stored: ConfigMap = serde_json::from_value(deleted.config_map("tenant-a")).expect("a ConfigMap");
        let undeleted = DeletedCluster::read(&stored).expect("a deleted cluster").undeleted("tenant-a", "shop-again");
        assert_eq!(undeleted.cluster_id(), cluster().cluster_id());
        assert_eq!(undeleted.spec.origin.as_ref().map(|origin| origin.after_replica_id), Some(3));
        assert_eq!(refused(&undeleted, None), [""; 0]);
    }

    #[test]
    fn origin_changes_only_to_a_recovery_of_the_same_cluster() {
        let with = |origin| Cluster { spec: ClusterSpec { origin: Some(origin), ..cluster().spec }, ..cluster() };
        let (old, id) = (cluster(), cluster().cluster_id());
        assert_eq!(refused(&with(Origin::recovery_of(id.clone(), Moment::Latest, 3)), Some(&old)), [""; 0]);
        assert_eq!(refused(&with(Origin::recovery_of(id, Moment::Latest, 2)), Some(&old)), ["spec.origin"]);
        assert_eq!(refused(&with(Origin::recovery_of(ClusterId::from_random(1), Moment::Latest, 3)), Some(&old)), ["spec.origin"]);
        assert_eq!(refused(&with(Origin::clone_of(ClusterId::system(), Moment::Latest)), None), ["spec.origin.sourceID"]);
    }

    #[test]
    fn second_restore_waits_for_the_first() {
        let asking = |id: &str| {
            let restore = Some(Restore { id: id.into(), at: Moment::Latest, lost: false });
            Cluster { spec: ClusterSpec { restore, ..cluster().spec }, ..cluster() }
        };
        let mut old = asking("a");
        assert_eq!(refused(&asking("b"), Some(&old)), ["spec.restore"]);
        let done = RestoreStatus { id: "a".into(), phase: RestorePhase::Failed, restored: None, message: String::new(), oldest_copy: None };
        old.status = Some(ClusterStatus { restore: Some(done), ..ClusterStatus::default() });
        assert_eq!(refused(&asking("b"), Some(&old)), [""; 0]);
    }
}
