//! The bodies and queries of the tenant API, shared by its server and its clients, and the parsers of what users type.
//!
//! A type has the name of its schema in the OpenAPI document, and its doc comments are the descriptions there. So they address API users.
//!
//! - Requests refuse unknown fields, and omit the fields that are not set.
//! - Responses are read from older and newer servers: unknown fields are ignored, missing ones get their default, and enums take unknown values.
//! - Times are strings in RFC 3339, as the server wrote them.

mod account;
mod agent;
pub mod agent_offer;
pub mod agent_protocol;
mod audit;
mod backup;
mod clone;
mod cluster;
pub mod consent;
mod credential;
mod destination;
mod foreign;
pub mod group_volumes;
mod identity_provider;
mod import;
pub mod invitation;
mod issued;
mod join_script;
mod list;
mod maintenance;
pub mod maintenance_plan;
mod member;
pub mod mesh;
mod monthly_usage;
mod node_group;
mod notification;
pub mod oauth;
pub mod offer;
pub mod parse;
mod paths;
mod problem;
pub mod provider_grants;
mod query;
pub mod releases;
pub mod scaling;
mod setting_values;
mod upgrade;
pub mod url;
mod volume_copies;
mod words;

pub use k8s_openapi::api::core::v1::Taint;
pub use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

pub use account::{ApiKey, ApiKeyRequest, FirstApiKey, NewApiKey, NewTenant, Quota, Scope, SignUp, Tenant};
pub use agent::{AgentBuild, AgentState, AgentUpgrade, AgentUpgradeRequest, Agents, NodeAgent};
pub use audit::{AuditEvent, AuditPage, AuditPolicy, AuditPolicyRequest, AuditQuery, ISSUED_BY_GROUP};
pub use backup::{
    Author, Backup, Change, ChangeKind, DeletedCluster, DeletedClusters, Diff, Export, ObjectName, RestoreAction, RestoreObjectsRequest,
    RestoreRequest, RestoredObject, RestoredObjects, UndeleteRequest, UndoRequest,
};
pub use clone::{ClonedFrom, ReleaseItem, ReleasePlan, ReleaseRequest};
pub use cluster::{
    CloneSource, Cluster, ClusterPatch, ClusterRequest, ClusterState, ExtendRequest, Network, NetworkRequest, Restore, Usage, UsageSample, Version,
    Versions,
};
pub use credential::{ClusterToken, Connection, Credential, CredentialRequest, NewKubeconfig, NewNodeToken, NodeTokenRequest};
pub use destination::{
    Destination, DestinationRequest, DestinationState, DestinationStatus, DestinationTest, OtlpRequest, OtlpTarget, S3Request, S3Target,
    WebhookRequest, WebhookTarget,
};
pub use identity_provider::{
    IdentityProvider, IdentityProviderRequest, Preset, ProviderLogin, ProviderLoginRequest, ProviderTest, ProviderTestRequest, ProviderWarnings,
};
pub use import::{Import, ImportAttempt, ImportBatch, ImportKeys, ImportRecord, ImportReport, ImportRequest, ImportStart};
pub use issued::{CreatorQuery, IssuedCredential, IssuedCredentials, KeyChoice, Revocation};
pub use join_script::JoinScript;
pub use list::Items;
pub use maintenance::{Maintenance, MaintenanceRun, MaintenanceTask, TaskName, TaskState};
pub use member::{Grant, Identity, Member, MemberRequest, Settings, SettingsPatch};
pub use monthly_usage::{MeteredCluster, MonthQuery, MonthlyUsage, UsageHours};
pub use node_group::{Blocker, Instance, InstanceState, JoinFailure, NodeGroup, NodeGroupPatch, NodeGroupRequest, NodeGroupState};
pub use notification::Notification;
pub use paths::{NetworkPaths, NodePaths, PathCounts, PathKind, PathsQuery, PeerPath};
pub use problem::{FieldProblem, Problem};
pub use query::{DiffQuery, ExportQuery, PageQuery, UserQuery, WaitQuery};
pub use setting_values::SettingValues;
pub use upgrade::{Finding, Severity, Upgrade, UpgradePhase, UpgradeRequest, UpgradeResult, VersionState};
pub use volume_copies::{
    ClaimBackup, ClaimQuery, ClaimStanding, ClaimState, CopyVolumesRequest, RestoreVolumesRequest, VolumeBackups, VolumeCopies, VolumeCopy,
};

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};
    use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;

    use super::*;

    #[test]
    fn responses_of_older_and_newer_servers_are_read() {
        let cluster: Cluster =
            from_value(json!({"name": "shop", "state": "Upgrading", "restore": {"id": "a", "phase": "Queued"}, "new": 1})).unwrap();
        assert_eq!((cluster.state, cluster.restore.map(|restore| restore.phase)), (ClusterState::Pending, Some(RestorePhase::Running)));
        let group: NodeGroup = from_value(json!({"state": "Paused", "instances": [{"id": "i-1", "state": "Ready", "new": 1}]})).unwrap();
        assert_eq!((json!(group.state), &group.instances[0].state), (json!("Paused"), &InstanceState::Ready));
        let scope = |key| from_value::<NewApiKey>(key).unwrap().key.scope;
        assert_eq!([json!({"key": "k"}), json!({"key": "k", "scope": "billing", "new": 1})].map(scope), [Scope::Account, Scope::Unknown]);
    }

    #[test]
    fn requests_omit_what_is_not_set_and_refuse_what_is_unknown() {
        let settings = NodeGroupPatch { autoscaling: Some(true), ..NodeGroupPatch::default() };
        assert_eq!(json!(NodeGroupRequest { name: "a".into(), provider: None, settings }), json!({"name": "a", "autoscaling": true}));
        assert_eq!(json!(ClusterRequest { name: "a".into(), ..ClusterRequest::default() }), json!({"name": "a"}));
        assert!(from_value::<ClusterRequest>(json!({"name": "a", "network": {"podCidr": "10.0.0.0/16"}})).is_err());
        assert!(from_value::<ClusterPatch>(json!({"replica": 3})).is_err());
        assert!(from_value::<ApiKeyRequest>(json!({"scope": "unknown"})).is_err());
    }

    #[test]
    fn order_to_upgrade_agents_is_stored_as_release_0_4_0_stores_it() {
        use wheelhouse_kinds::fleet::cluster::settings::{ClusterSettings, Record, merge_patch, shown};

        use crate::agent_protocol::Order;

        let order = Order { id: "a".into(), builds: Vec::new(), trial_seconds: 60, expires: 7 };
        let fields = Order::SETTING.set_to(&Record(Some(order.clone())));
        assert_eq!(shown("agentUpgrade", &fields["agentUpgrade"]), json!(order));
        // Release 0.4.0 writes and reads a JSON string that contains the order.
        let old = json!({"metadata": {"annotations": {"settings.fleet.wheelhouse.dev/agentUpgrade": json!(json!(order).to_string()).to_string()}}});
        assert_eq!(merge_patch(&fields)["metadata"], old["metadata"]);
        let settings = ClusterSettings::annotated_in(&old);
        assert_eq!(json!(settings), json!({"agentUpgrade": json!(order).to_string()}), "as a host's file has it");
        assert_eq!([&settings, &ClusterSettings::default()].map(Order::of), [Some(order), None]);
    }

    #[test]
    fn the_error_for_an_unknown_field_lists_the_valid_ones() {
        let key = from_value::<ApiKeyRequest>(json!({"x": 5})).unwrap_err().to_string();
        assert_eq!(key, "unknown field `x`, expected one of `description`, `scope`, `role`, `clusters`, `ttlSeconds`, `maxClusterTTLSeconds`");
        let cluster = from_value::<ClusterRequest>(json!({"name": "a", "x": 5})).unwrap_err().to_string();
        assert!(cluster.ends_with("`deletionProtection`, `publicIssuer`, `allowedAddresses`, `settings`, `ttlSeconds`"), "{cluster}");
        let settings = from_value::<SettingsPatch>(json!({"x": 5})).unwrap_err().to_string();
        assert_eq!(settings, "unknown field `x`, expected `maxCredentialDays` or `defaultClusterTTLSeconds`");
    }

    /// Clusters store a hash of this JSON.
    #[test]
    fn an_import_request_keeps_its_nulls() {
        let request: ImportRequest = from_value(json!({"name": "a", "network": {}})).unwrap();
        let network = json!({"podCIDR": "", "serviceCIDR": "", "dns": ""});
        assert_eq!(json!(request), json!({"name": "a", "replicas": null, "network": network, "issuer": null, "keys": null}));
        let sent = r#"{"name":"a","replicas":3,"network":null,"additionalPodCIDRs":[],"issuer":"i","keys":null,"ipv6CIDRs":["fd00::/56"]}"#;
        assert_eq!(serde_json::to_string(&serde_json::from_str::<ImportRequest>(sent).unwrap()).unwrap(), sent);
    }
}
