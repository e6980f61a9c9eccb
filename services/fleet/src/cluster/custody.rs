//! Whose a cluster's keys are. Their Secret names the Cluster, and outlives it for as long as the cluster can be undeleted.
//!
//! An origin names a cluster by its id alone. This is what keeps it from reaching another tenant's archive, or a cluster that still runs.

use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Secret};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::backup::{DeletedCluster, OriginKind};
use wheelhouse_kinds::fleet::{Cluster, SYSTEM_NAMESPACE, annotations};
use wheelhouse_kinds::plan::{DeleteOptions, Operation, PatchStrategy};
use wheelhouse_kinds::view::Key;

use super::{Subject, archiving, restores};
use crate::names::{BUNDLE_KEY, BUNDLE_TYPE, CLUSTER_LABEL, CONFIG_MAPS, SECRETS, bundle_name};

/// On the Secret of a deleted cluster: seconds since 1970.
pub const DELETED_AT_LABEL: &str = "fleet.wheelhouse.dev/deleted-at";

/// On the Secret of a deleted cluster, until a host has closed its audit log and delivered the last events.
pub const OPEN_LOG_LABEL: &str = "fleet.wheelhouse.dev/audit-open";

pub struct Owner {
    pub namespace: String,
    pub name: String,
    pub deleted_at: Option<Timestamp>,
}

impl Owner {
    pub fn of(secret: &Secret) -> Option<Self> {
        let Key { namespace, name } = annotations::CLUSTER.get(&secret.metadata)?;
        let deleted_at = secret.metadata.labels.as_ref().and_then(|labels| labels.get(DELETED_AT_LABEL)?.parse().ok());
        Some(Self { namespace: namespace.to_string(), name: name.to_string(), deleted_at: deleted_at.map(Timestamp::from_secs) })
    }
}

/// What a Cluster may do with the keys that its origin names.
#[derive(Debug)]
pub(super) enum Custody {
    Granted,
    /// They are a deleted cluster's of the same tenant. This operation takes them over.
    Claimable(Box<Operation>),
    Refused,
}

/// The Secret for a wrapped bundle in base64.
pub fn bundle_secret(cluster: &Cluster, wrapped: &Value) -> Value {
    let id = cluster.cluster_id();
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": bundle_name(&id), "namespace": SYSTEM_NAMESPACE, "labels": {CLUSTER_LABEL: id}},
        "type": BUNDLE_TYPE,
        "data": {BUNDLE_KEY: wrapped},
    });
    annotations::CLUSTER.set_in(secret, &Key::new(cluster.namespace(), cluster.name()))
}

pub(super) fn check(subject: &Subject<'_>) -> Custody {
    let cluster = &subject.cluster;
    let Some((origin, source)) = cluster.spec.origin.as_ref().and_then(|origin| Some((origin, origin.source.as_ref()?))) else {
        return Custody::Granted;
    };
    // Without the keys there is nothing to reach, and loading fails.
    let Some(secret) = subject.view.get::<Secret>(SYSTEM_NAMESPACE, &bundle_name(source)).filter(|_| !cluster.is_system()) else {
        return Custody::Granted;
    };
    match Owner::of(&secret).filter(|owner| owner.namespace == cluster.namespace()) {
        Some(_) if origin.kind == OriginKind::Clone => Custody::Granted,
        Some(Owner { deleted_at: Some(_), .. }) => Custody::Claimable(Box::new(mark(&secret, cluster, None))),
        Some(owner) if owner.name == cluster.name() => Custody::Granted,
        _ => Custody::Refused,
    }
}

/// Removes the entry that offers to undelete a cluster which runs again.
pub(super) fn withdraw_offer(subject: &Subject<'_>) -> Option<Operation> {
    let (namespace, name) = (subject.cluster.namespace(), DeletedCluster::config_map_name(&subject.id));
    subject.cluster.spec.origin.as_ref().and_then(|_| subject.view.get::<ConfigMap>(namespace, &name))?;
    Some(Operation::Delete { resource: CONFIG_MAPS, key: Key::new(namespace, name), options: DeleteOptions::default() })
}

/// Keeps a deleted cluster's keys, and offers its tenant to undelete it if it has an archive. `wheelhouse_backup::purge` destroys both later.
///
/// The keys stay also without an offer, because the purge finds a cluster's objects in the bucket only through them.
pub(super) fn keep_for_undelete(subject: &Subject<'_>, secret: &Secret) -> Vec<Operation> {
    let (cluster, namespace) = (&subject.cluster, subject.cluster.namespace());
    let mut operations = Vec::new();
    if Owner::of(secret).is_none_or(|owner| owner.deleted_at.is_none()) {
        operations.push(mark(secret, cluster, Some(subject.now)));
    }
    let is_offered = subject.has_tenant() && archiving::can_be_undeleted(cluster) && !restores::is_failed_clone(cluster);
    if is_offered && subject.view.get::<ConfigMap>(namespace, &DeletedCluster::config_map_name(&subject.id)).is_none() {
        let object = DeletedCluster::offer(cluster, subject.now);
        operations.push(Operation::Create { resource: CONFIG_MAPS, namespace: namespace.to_owned(), object });
    }
    operations
}

impl Subject<'_> {
    /// False once the account is being deleted.
    pub(super) fn has_tenant(&self) -> bool {
        self.view.get::<Namespace>("", self.cluster.namespace()).is_some_and(|namespace| namespace.metadata.deletion_timestamp.is_none())
    }
}

fn mark(secret: &Secret, owner: &Cluster, deleted_at: Option<Timestamp>) -> Operation {
    let mut patch = json!({"metadata": {
        "resourceVersion": secret.metadata.resource_version,
        "labels": {DELETED_AT_LABEL: deleted_at.map(|at| at.as_secs().to_string()), OPEN_LOG_LABEL: deleted_at.map(|_| "true")},
    }});
    annotations::CLUSTER.set(&mut patch, &Key::new(owner.namespace(), owner.name()));
    let key = Key::new(SYSTEM_NAMESPACE, secret.metadata.name.clone().unwrap_or_default());
    Operation::Patch { resource: SECRETS, key, subresource: "", strategy: PatchStrategy::Merge, patch }
}
