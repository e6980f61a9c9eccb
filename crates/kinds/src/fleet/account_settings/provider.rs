//! An identity provider: a `JWTAuthenticator` of `apiserver.config.k8s.io/v1`, with a name and what a hosted service needs besides.
//!
//! An empty string is a field that is not set.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_pki::{SealError, SealingKey};

use crate::fleet::object::is_default;

/// A working day.
pub const DEFAULT_LOGIN_HOURS: u32 = 12;
/// A week. Someone who is disabled only at the provider keeps access until the login ends.
pub const MAX_LOGIN_HOURS: u32 = 168;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Provider {
    /// With a colon, the prefix of all its users and groups.
    pub name: String,
    pub issuer: Issuer,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub claim_validation_rules: Vec<ClaimValidationRule>,
    pub claim_mappings: ClaimMappings,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub user_validation_rules: Vec<UserValidationRule>,
    /// Set if people log in with a browser.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub login: Option<Login>,
    /// The key set (RFC 7517) of an issuer that the service cannot reach.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jwks: Option<Value>,
    /// Replicas accept its ID tokens.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub in_clusters: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Issuer {
    /// The `iss` of its tokens. Never changes.
    pub url: String,
    #[serde(rename = "discoveryURL", skip_serializing_if = "String::is_empty")]
    pub discovery_url: String,
    /// PEM. Replaces the system's roots.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub certificate_authority: String,
    pub audiences: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub audience_match_policy: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClaimValidationRule {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub claim: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub required_value: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub expression: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub message: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClaimMappings {
    pub username: PrefixedClaim,
    #[serde(skip_serializing_if = "is_default")]
    pub groups: PrefixedClaim,
    #[serde(skip_serializing_if = "is_default")]
    pub uid: ClaimOrExpression,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub extra: Vec<ExtraMapping>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PrefixedClaim {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub claim: String,
    /// Has no effect: the prefix is always the provider's. Kubernetes requires the field, so files written for it have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub expression: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClaimOrExpression {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub claim: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub expression: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ExtraMapping {
    pub key: String,
    pub value_expression: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UserValidationRule {
    pub expression: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub message: String,
}

/// The application that the company has registered for the tenant API.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Login {
    #[serde(rename = "clientID")]
    pub client_id: String,
    /// Sealed with the operator key, in base64. Empty for a public client.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub sealed_client_secret: String,
    /// Requested besides `openid`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    /// Read it with [`Login::lifetime`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hours: Option<u32>,
}

impl Provider {
    /// A user's or a group's name as members, RBAC and the audit log have it.
    pub fn prefixed(&self, name: &str) -> String {
        format!("{}:{name}", self.name)
    }
}

impl Login {
    pub fn lifetime(&self) -> Duration {
        Duration::from_secs(u64::from(self.hours.unwrap_or(DEFAULT_LOGIN_HOURS)) * 3600)
    }

    /// Stores the client secret so that it opens only for this account and provider.
    pub fn seal_secret(&mut self, secret: &str, tenant: &str, provider: &str, operator_key: &SealingKey) -> Result<(), SealError> {
        self.sealed_client_secret = STANDARD.encode(operator_key.seal(secret.as_bytes(), &secret_context(tenant, provider))?);
        Ok(())
    }

    /// `None` for a public client.
    pub fn open_secret(&self, tenant: &str, provider: &str, operator_key: &SealingKey) -> Result<Option<String>, SealError> {
        if self.sealed_client_secret.is_empty() {
            return Ok(None);
        }
        let sealed = STANDARD.decode(&self.sealed_client_secret).map_err(|_| SealError::Format)?;
        String::from_utf8(operator_key.open(&sealed, &secret_context(tenant, provider))?).map(Some).map_err(|_| SealError::Format)
    }
}

fn secret_context(tenant: &str, provider: &str) -> String {
    format!("client-secret/{tenant}/{provider}")
}
