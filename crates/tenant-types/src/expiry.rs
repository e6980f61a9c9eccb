//! A cluster's time to live, an account's default for it, and a key's maximum.
//!
//! Most of these types add fields to a released struct, and have its name in the OpenAPI document.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{ApiKey, ApiKeyRequest, Cluster, Role, RoleKeyRequest, Scope, Settings, SettingsPatch};

/// A hosted Kubernetes control plane.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
#[schema(as = Cluster)]
#[non_exhaustive]
pub struct ShownCluster {
    #[serde(flatten)]
    #[schema(inline)]
    pub cluster: Cluster,
    /// When the cluster is deleted with all its volumes. Absent if it has no time to live, and in the results of upgrades and imports.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub expires_at: Option<String>,
    /// The version that you last chose, if a maintenance window has since upgraded the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub auto_upgraded_from: Option<String>,
}

impl From<Cluster> for ShownCluster {
    fn from(cluster: Cluster) -> Self {
        Self { cluster, ..Self::default() }
    }
}

impl std::ops::Deref for ShownCluster {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

/// A new time to live.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct ExtendRequest {
    /// Counted from now. The cluster is then deleted with all its volumes.
    #[schema(minimum = 60, maximum = 2_592_000)]
    pub ttl_seconds: u64,
}

impl ExtendRequest {
    pub fn new(ttl_seconds: u64) -> Self {
        Self { ttl_seconds }
    }
}

/// An account's settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
#[schema(as = Settings)]
#[non_exhaustive]
pub struct AccountSettings {
    #[serde(flatten)]
    #[schema(inline)]
    pub settings: Settings,
    /// The time to live of new clusters that ask for none. Absent if there is no default.
    #[serde(rename = "defaultClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub default_cluster_ttl_seconds: Option<u64>,
}

/// The settings to change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, from = "FlatSettingsPatch")]
#[schema(as = SettingsPatch)]
#[non_exhaustive]
pub struct AccountSettingsPatch {
    #[serde(flatten)]
    #[schema(inline)]
    pub patch: SettingsPatch,
    /// The time to live of new clusters that ask for none, at least 60. They are then deleted with all their volumes. 0 removes the default.
    #[serde(rename = "defaultClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(maximum = 2_592_000)]
    pub default_cluster_ttl_seconds: Option<u64>,
}

/// With `flatten`, the error for an unknown field would not list the valid ones.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase", expecting = "struct SettingsPatch")]
struct FlatSettingsPatch {
    max_credential_days: Option<u32>,
    #[serde(rename = "defaultClusterTTLSeconds")]
    default_cluster_ttl_seconds: Option<u64>,
}

impl From<FlatSettingsPatch> for AccountSettingsPatch {
    fn from(FlatSettingsPatch { max_credential_days, default_cluster_ttl_seconds }: FlatSettingsPatch) -> Self {
        Self { patch: SettingsPatch { max_credential_days }, default_cluster_ttl_seconds }
    }
}

/// An API key, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
#[schema(as = ApiKey)]
#[non_exhaustive]
pub struct LimitedKey {
    #[serde(flatten)]
    #[schema(inline)]
    pub key: ApiKey,
    /// The longest time to live of the clusters that it creates or extends. Absent if there is no limit, and in the response that creates it.
    #[serde(rename = "maxClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub max_cluster_ttl_seconds: Option<u64>,
}

impl LimitedKey {
    pub fn new(key: ApiKey, max_cluster_ttl_seconds: Option<u64>) -> Self {
        Self { key, max_cluster_ttl_seconds }
    }
}

impl std::ops::Deref for LimitedKey {
    type Target = ApiKey;

    fn deref(&self) -> &ApiKey {
        &self.key
    }
}

/// An API key to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, from = "FlatKeyRequest")]
#[schema(as = ApiKeyRequest)]
#[non_exhaustive]
pub struct LimitedKeyRequest {
    #[serde(flatten)]
    #[schema(inline)]
    pub key: RoleKeyRequest,
    /// Every cluster that the key creates or extends gets a time to live of at most this long. Defaults to the maximum of the calling key.
    #[serde(rename = "maxClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 60, maximum = 2_592_000)]
    pub max_cluster_ttl_seconds: Option<u64>,
}

impl LimitedKeyRequest {
    pub fn new(key: RoleKeyRequest, max_cluster_ttl_seconds: Option<u64>) -> Self {
        Self { key, max_cluster_ttl_seconds }
    }
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase", expecting = "struct ApiKeyRequest")]
struct FlatKeyRequest {
    description: String,
    scope: Scope,
    role: Option<Role>,
    clusters: Option<Vec<String>>,
    ttl_seconds: Option<u64>,
    #[serde(rename = "maxClusterTTLSeconds")]
    max_cluster_ttl_seconds: Option<u64>,
}

impl From<FlatKeyRequest> for LimitedKeyRequest {
    fn from(FlatKeyRequest { description, scope, role, clusters, ttl_seconds, max_cluster_ttl_seconds }: FlatKeyRequest) -> Self {
        Self::new(RoleKeyRequest { key: ApiKeyRequest { description, scope }, role, clusters, ttl_seconds }, max_cluster_ttl_seconds)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn without_their_new_fields_the_types_have_the_json_of_the_released_ones() {
        assert_eq!(json!(ShownCluster::default()), json!(Cluster::default()));
        assert_eq!(json!(LimitedKeyRequest::default()), json!(RoleKeyRequest::default()));
        let sent = json!({"description": "ci", "role": "admin", "clusters": ["pr-*"], "ttlSeconds": 9, "maxClusterTTLSeconds": 60});
        assert_eq!(json!(from_value::<LimitedKeyRequest>(sent.clone()).unwrap()), sent);
        assert!(from_value::<AccountSettingsPatch>(json!({"x": 1})).unwrap_err().to_string().contains("`defaultClusterTTLSeconds`"));
    }
}
