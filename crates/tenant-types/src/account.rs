//! Accounts and their API keys.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use utoipa::ToSchema;
use wheelhouse_kinds::fleet::Role;

use crate::foreign;

/// An account to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignUp {
    /// Name of the person or organization, without control characters.
    #[schema(min_length = 1, max_length = 256, pattern = "\\S")]
    pub name: String,
    /// Contact address. It is not verified.
    #[schema(format = Email, max_length = 254)]
    pub email: String,
    /// Invitation code, if the service requires one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invitation: Option<String>,
}

/// An account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Tenant {
    /// Unique ID of the account.
    #[schema(required)]
    pub id: String,
    /// Name of the person or organization.
    pub name: String,
    /// Contact address.
    pub email: String,
    /// Limits that the operator sets.
    pub quota: Quota,
    /// Whether the operator has suspended the account.
    pub suspended: bool,
    /// Creation time.
    #[schema(format = DateTime, nullable = false)]
    pub created_at: Option<String>,
}

/// An account's limits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Quota {
    /// Maximum number of clusters.
    pub clusters: i64,
    /// Maximum sum of `max` over all node groups.
    pub nodes: i64,
}

/// A new account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NewTenant {
    #[serde(flatten)]
    pub tenant: Tenant,
    /// The first API key.
    pub api_key: FirstApiKey,
}

/// The API key that comes with a new account.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct FirstApiKey {
    /// ID of the key.
    pub id: String,
    /// The secret. Returned only once.
    pub key: String,
}

/// What a key gives access to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// The REST API and the console.
    #[default]
    Account,
    /// Only the Kubernetes API for Cluster and NodeGroup objects.
    Kubernetes,
    /// A scope of a newer server. Only responses have it.
    #[serde(skip_deserializing)]
    Unknown,
}

impl Scope {
    /// What the keys of this scope start with. The stored hash covers it, so a holder cannot change a key's scope.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Account => "whk_",
            Self::Kubernetes | Self::Unknown => "whs_",
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Account => "account",
            Self::Kubernetes => "kubernetes",
            Self::Unknown => "unknown",
        }
    }

    fn or_unknown<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(serde_json::from_value(Value::deserialize(deserializer)?).unwrap_or(Self::Unknown))
    }
}

/// An API key to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct ApiKeyRequest {
    /// What the key is for.
    #[schema(max_length = 256)]
    pub description: String,
    /// `account`, the default, is for the REST API and the console. `kubernetes` only gives access to Cluster and NodeGroup objects.
    pub scope: Scope,
    /// Defaults to `owner`, and for the scope `kubernetes` to `admin`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::Role>)]
    pub role: Option<Role>,
    /// Names of the clusters that the role is for, in which `*` stands for any characters. Defaults to `*`, which also covers the account itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(min_items = 1, max_items = 32)]
    pub clusters: Option<Vec<String>>,
    /// Lifetime. Defaults to the account's `maxCredentialDays`; without that, the key does not expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl_seconds: Option<u64>,
    /// Every cluster that the key creates or extends gets a time to live of at most this long. Defaults to the maximum of the calling key.
    #[serde(rename = "maxClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 60, maximum = 2_592_000)]
    pub max_cluster_ttl_seconds: Option<u64>,
}

/// An API key, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct ApiKey {
    /// ID of the key.
    #[schema(required)]
    pub id: String,
    /// What the key is for.
    pub description: String,
    /// What the key gives access to.
    #[serde(deserialize_with = "Scope::or_unknown")]
    pub scope: Scope,
    /// Creation time.
    #[schema(format = DateTime, nullable = false)]
    pub created_at: Option<String>,
    /// The key's role. Absent for a login, which has the roles of its user.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::Role>)]
    pub role: Option<String>,
    /// Patterns of the clusters that the role is for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub clusters: Vec<String>,
    /// Who logged in. Absent for other keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub user: Option<String>,
    /// That user's groups at the time.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The user or key that created it, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub created_by: Option<String>,
    /// Expiry time. Absent if the key does not expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub expires_at: Option<String>,
    /// When it was last used, to within a day.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub last_used_at: Option<String>,
    /// The longest time to live of the clusters that it creates or extends. Absent if there is no limit.
    #[serde(rename = "maxClusterTTLSeconds", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub max_cluster_ttl_seconds: Option<u64>,
}

/// A new API key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NewApiKey {
    #[serde(flatten)]
    pub key: ApiKey,
    /// The secret. Returned only once.
    #[serde(rename = "key")]
    pub text: String,
}
