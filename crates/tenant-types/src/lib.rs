//! The bodies and queries of the tenant API, shared by its server and its clients, and the parsers of what users type.
//!
//! A type has the name of its schema in the OpenAPI document, and its doc comments are the descriptions there. So they address API users.
//!
//! - Requests refuse unknown fields, and omit the fields that are not set.
//! - Responses are read from older and newer servers: unknown fields are ignored, missing ones get their default, and enums take unknown values.
//! - Times are strings in RFC 3339, as the server wrote them.

mod account;
mod backup;
mod cluster;
mod credential;
mod foreign;
mod import;
mod list;
mod node_group;
pub mod parse;
mod problem;
mod query;
mod words;

pub use k8s_openapi::api::core::v1::Taint;
pub use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
pub use wheelhouse_base::{Moment, Point, Span};
pub use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
pub use wheelhouse_kinds::fleet::limits::Usage as LimitUsage;

pub use account::{ApiKey, ApiKeyRequest, FirstApiKey, NewApiKey, NewTenant, Quota, Scope, SignUp, Tenant};
pub use backup::{
    Backup, Change, ChangeKind, DeletedCluster, DeletedClusters, Diff, Export, ObjectName, RestoreAction, RestoreObjectsRequest, RestoreRequest,
    RestoredObject, RestoredObjects, UndeleteRequest,
};
pub use cluster::{
    CloneSource, Cluster, ClusterPatch, ClusterRequest, ClusterState, Network, NetworkRequest, Restore, Usage, UsageSample, Version, Versions,
};
pub use credential::{Credential, CredentialRequest, NewKubeconfig, NewNodeToken, NodeTokenRequest};
pub use import::{Import, ImportAttempt, ImportBatch, ImportKeys, ImportRecord, ImportReport, ImportRequest, ImportStart};
pub use list::{ApiKeyList, ClusterList, CredentialList, Items, NodeGroupList};
pub use node_group::{
    Blocker, Instance, InstanceState, JoinFailure, NodeGroup, NodeGroupPatch, NodeGroupRequest, NodeGroupState, Provider, Providers,
};
pub use problem::{FieldProblem, Problem, ProblemReason};
pub use query::{DiffQuery, ExportQuery, PageQuery, WaitQuery};
