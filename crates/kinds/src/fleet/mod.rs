//! `fleet.wheelhouse.dev/v1`: the service's own kinds, served by the system control plane and never visible to tenants.
//!
//! ```text
//! Tenant ──owns──▶ namespace tenant-<id> ──holds──▶ Cluster, ApiKey, NodeGroup, AccountSettings, AuditPolicy, Destinations, Notification
//!                                                     │ placement (spec.members)
//!                                                     ▼
//! Host ◀──watches what is assigned to it──── ControlPlaneReplica   (namespace wheelhouse-system)
//! ```
//!
//! A `Cluster` says what is wanted; the fleet controller chooses its members and writes one `ControlPlaneReplica` for each; a host runs the
//! replicas that name it, as a kubelet runs Pods. A `NodeGroup` says which machines a cluster shall have; the controller of its provider makes
//! them. There are no phases: what is true is said by conditions with reasons.
//!
//! The kinds have no protobuf form, like custom resources, and their schemas are built here in Rust.

pub mod account_settings;
mod annotation;
pub mod annotations;
pub mod api_key;
pub mod audit_policy;
pub mod cluster;
pub mod conditions;
pub mod control_plane_replica;
pub mod destinations;
pub mod host;
pub mod level;
pub mod limits;
pub mod meter;
pub mod migration;
pub mod node_group;
pub mod notification;
mod object;
mod quota;
pub mod role;
pub(crate) mod schema;
pub mod tenant;

pub use account_settings::AccountSettings;
pub use annotation::{Annotated, Annotation};
pub use api_key::ApiKey;
pub use audit_policy::AuditPolicy;
pub use cluster::Cluster;
pub use control_plane_replica::ControlPlaneReplica;
pub use destinations::Destinations;
pub use host::Host;
pub use meter::Meter;
pub use node_group::NodeGroup;
pub use notification::Notification;
pub use object::Object;
pub use role::{Grant, Grants, Role};
pub use tenant::Tenant;

use std::sync::Arc;

use wheelhouse_schema::Minor;

use crate::kind::{Kind, KindInfo, Typed};
use crate::registry::{Profile, Registry};
use crate::subresource::STATUS;

pub const GROUP: &str = "fleet.wheelhouse.dev";
pub const VERSION: &str = "v1";
pub const API_VERSION: &str = "fleet.wheelhouse.dev/v1";

/// Where the service's own objects live: replicas, wrapped bundles, meters, the system cluster's Cluster.
pub const SYSTEM_NAMESPACE: &str = "wheelhouse-system";

/// The system cluster is never upgraded.
pub const SYSTEM_MINOR: Minor = Minor::UNRECORDED;

/// What fleet kinds have in common: a status with its own way in, a generation, and updates that name the version they change.
const fn info(base: KindInfo) -> KindInfo {
    KindInfo { categories: &["fleet"], subresources: &[STATUS], generation: true, unconditional_update: false, ..base }
}

/// The namespace of a tenant's objects.
pub fn tenant_namespace(tenant: &str) -> String {
    format!("tenant-{tenant}")
}

/// The tenant that a namespace belongs to; `None` for any other namespace.
pub fn tenant_of_namespace(namespace: &str) -> Option<&str> {
    namespace.strip_prefix("tenant-").filter(|id| !id.is_empty())
}

/// Every fleet kind, for the registry of the system's control plane.
pub fn kinds() -> Vec<Arc<dyn Kind>> {
    vec![
        Arc::new(Typed::<account_settings::AccountSettingsKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<api_key::ApiKeyKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<audit_policy::AuditPolicyKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<cluster::ClusterKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<control_plane_replica::ControlPlaneReplicaKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<destinations::DestinationsKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<host::HostKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<meter::MeterKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<node_group::NodeGroupKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<notification::NotificationKind>::of(SYSTEM_MINOR)),
        Arc::new(Typed::<tenant::TenantKind>::of(SYSTEM_MINOR)),
    ]
}

/// What the system's control plane serves: Kubernetes and the fleet.
pub fn system_registry() -> Registry {
    kinds().into_iter().fold(Registry::of(Profile::System, SYSTEM_MINOR), Registry::with)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_brings_its_schema_and_only_the_system_serves_it() {
        let (system, tenant) = (system_registry(), Registry::of(Profile::Tenant, Minor::UNRECORDED));
        for kind in kinds() {
            let info = kind.info();
            let schema = kind.schema().expect("a fleet kind has a schema");
            assert!(schema.field("spec").is_some() && schema.field("metadata").is_some(), "{}", info.kind);
            assert_eq!(schema.field("status").is_some(), !info.subresources.is_empty(), "{}", info.kind);
            assert!(system.resource(GROUP, VERSION, info.plural).is_some());
            assert!(tenant.resource(GROUP, VERSION, info.plural).is_none());
            assert_eq!(kind.columns().len(), kind.row(&serde_json::json!({"metadata": {"name": "x"}}), Default::default()).len(), "{}", info.kind);
        }
    }
}
