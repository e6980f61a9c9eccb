//! Backups: what can be restored, exports, diffs, restores and deleted clusters.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;
use wheelhouse_base::{Point, Span};

use crate::words::open_enum;
use crate::{ClaimStanding, foreign};

/// What can be restored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Backup {
    /// Whether the service has an archive.
    pub enabled: bool,
    /// The periods of which every moment can be restored, oldest first.
    #[schema(value_type = Vec<foreign::Span>)]
    pub spans: Vec<Span>,
    /// Age of the oldest change that is not archived yet, except node heartbeats.
    pub lag_seconds: f64,
}

/// A cluster's objects as they were.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Export {
    /// The state that was exported.
    #[schema(value_type = foreign::Point)]
    pub at: Point,
    /// Whole objects without `managedFields`, in an order in which they can be applied.
    #[schema(value_type = Vec<Object>)]
    pub items: Vec<Value>,
}

/// What changed between two moments.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Diff {
    /// The earlier state.
    #[schema(value_type = foreign::Point)]
    pub from: Point,
    /// The later state.
    #[schema(value_type = foreign::Point)]
    pub to: Point,
    /// The objects that differ.
    pub changes: Vec<Change>,
}

/// Identifies a Kubernetes object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct ObjectName {
    /// The object's API version.
    pub api_version: String,
    /// The object's kind.
    #[schema(required)]
    pub kind: String,
    /// The object's namespace. Empty for a cluster-scoped object.
    pub namespace: String,
    /// The object's name.
    #[schema(required)]
    pub name: String,
}

/// An object that differs between two moments, and who wrote it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Change {
    /// What happened to the object.
    pub change: ChangeKind,
    #[serde(flatten)]
    pub object: ObjectName,
    /// The field managers whose entries changed.
    #[serde(default)]
    pub by: Vec<String>,
    /// The last ten requests of clients that wrote the object, oldest first. Controllers are not listed, nor is what only daily states cover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub authors: Vec<Author>,
    /// The object at `from`.
    #[schema(value_type = Option<Object>)]
    pub before: Option<Value>,
    /// The object at `to`.
    #[schema(value_type = Option<Object>)]
    pub after: Option<Value>,
}

/// A request that wrote an object.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Author {
    /// The authenticated user.
    pub user: String,
    /// The user that the request acted as.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impersonated_user: Option<String>,
    /// The key or person that created the user's kubeconfig.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub issued_by: Option<String>,
    /// The request's verb.
    pub verb: String,
    /// The request's subresource, such as `scale` or `eviction`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subresource: Option<String>,
    /// When the request ran, in RFC 3339.
    pub time: String,
    /// The ID of the request's audit event.
    #[serde(rename = "auditID")]
    pub audit_id: String,
    /// The revision just before the write. Restoring it undoes the write.
    pub revision: u64,
}

open_enum! {
    /// What happened to an object.
    ChangeKind { Created, Changed, Deleted }
}

/// A restore in place.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RestoreRequest {
    /// A time in RFC 3339, a revision, or `latest`. Required unless `lost` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<String>,
    /// Gives up the replicas of a cluster without a quorum, and builds new ones from the archive.
    #[serde(default)]
    pub lost: bool,
}

/// Objects to put back. Objects that were created since are kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct RestoreObjectsRequest {
    /// A time in RFC 3339, a revision, or `latest`.
    pub at: String,
    /// Selects the objects of one namespace. Required without `kinds`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// Selects kinds, as kubectl names them, such as `deployments` or `widgets.example.com`, or one object, as `deployments/web`. Defaults to all kinds.
    #[serde(default)]
    pub kinds: Vec<String>,
    /// Deletes and creates objects whose immutable fields differ.
    #[serde(default)]
    pub replace: bool,
    /// Accepts selected claims whose data is gone: they start empty or keep their present volume, and their workloads start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_data: bool,
    /// Reports what would happen and changes nothing.
    #[serde(default)]
    pub dry_run: bool,
}

/// An update or a deletion to reverse, from its audit event. Later writes are kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct UndoRequest {
    /// The event's `auditID`.
    pub request: String,
    /// The event's annotation `wheelhouse.dev/revision`.
    pub revision: u64,
    /// The event's annotation `wheelhouse.dev/committed-revision`. Required for a `deletecollection`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub through: Option<u64>,
    /// Overwrites objects that were created again, and deletes and creates those whose immutable fields differ.
    #[serde(default)]
    pub replace: bool,
    /// Accepts selected claims whose data is gone: they start empty or keep their present volume, and their workloads start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_data: bool,
    /// Reports what would happen and changes nothing.
    #[serde(default)]
    pub dry_run: bool,
}

/// The outcome of a restore of objects.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoredObjects {
    /// The state that the objects come from.
    #[schema(value_type = foreign::Point)]
    pub at: Point,
    /// Whether this was a dry run.
    pub dry_run: bool,
    /// The selected objects.
    pub objects: Vec<RestoredObject>,
    /// Up to 1,000 selected objects that are newer, and are kept.
    #[serde(default)]
    pub created_since: Vec<ObjectName>,
    /// The selected claims that have not failed. The restore is complete once `listVolumeBackups` shows each as `Ready` or `Deferred`.
    #[serde(default)]
    pub claims: Vec<ClaimStanding>,
}

/// The outcome for one object.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RestoredObject {
    /// What was done, or would be.
    pub action: RestoreAction,
    #[serde(flatten)]
    pub object: ObjectName,
    /// Why the object failed, or how it differs from the original.
    #[serde(default)]
    pub message: String,
}

open_enum! {
    /// What a restore does to an object.
    RestoreAction { Create, Update, Replace, Unchanged, Failed }
}

/// The clusters that can be undeleted.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DeletedClusters {
    /// Newest first.
    pub items: Vec<DeletedCluster>,
    /// Token for the next page. Absent on the last page.
    #[serde(rename = "continue", skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A deleted cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeletedCluster {
    /// The name that it had.
    pub name: String,
    /// Unique ID of the cluster.
    pub id: String,
    /// Deletion time.
    #[schema(format = DateTime)]
    pub deleted_at: String,
    /// It can be undeleted until this time.
    #[schema(format = DateTime)]
    pub expires_at: String,
}

/// A cluster to undelete.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UndeleteRequest {
    /// A new name. Defaults to the old one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}
