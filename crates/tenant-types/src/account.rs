//! Accounts and their API keys.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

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

    /// Release 0.1.0 refuses the field.
    fn is_account(&self) -> bool {
        *self == Self::Account
    }
}

/// An API key to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ApiKeyRequest {
    /// What the key is for.
    #[schema(max_length = 256)]
    pub description: String,
    /// `account`, the default, gives full access. `kubernetes` only gives access to Cluster and NodeGroup objects.
    #[serde(skip_serializing_if = "Scope::is_account")]
    pub scope: Scope,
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
