//! An account's credentials of all kinds, by who created them.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects credentials by their creator.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CreatorQuery {
    /// A user with the provider's prefix, or `key:` and a key's ID. Defaults to everybody.
    pub user: Option<String>,
}

/// What happens to the credentials that a revoked key or a removed member has created. By default they end.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
pub struct Revocation {
    /// What happens to the API keys among them. A key or a login that has created any is revoked only with this or `keepCredentials`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys: Option<KeyChoice>,
    /// Keeps kubeconfigs, tokens and certificates valid, and API keys unless `keys` says otherwise.
    pub keep_credentials: bool,
}

/// What happens to API keys that another key has created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum KeyChoice {
    /// They stay, with all that they have created.
    Keep,
    /// They end, with all that they have created.
    Revoke,
}

/// A user's logins, the credentials that they created, and those that these created in turn.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct IssuedCredentials {
    /// The credentials that still work.
    pub items: Vec<IssuedCredential>,
    /// The credentials that this request has revoked.
    pub revoked: Vec<IssuedCredential>,
    /// What a revocation leaves, because nodes, pods or other people depend on it. Each description says why.
    pub kept: Vec<IssuedCredential>,
    /// Working credentials without a recorded creator, which may be the user's. They are not revoked.
    pub unattributed: Vec<IssuedCredential>,
    /// What could not be read or revoked, and why. Repeat the request when that is resolved.
    pub failures: Vec<String>,
    /// Token for the next page. Absent on the last page. `limit` counts `items`, `kept` and `unattributed` together.
    #[serde(rename = "continue", skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A credential of any kind, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct IssuedCredential {
    /// `login`, `API key`, `kubeconfig`, `node token`, `service account token`, `token Secret`,
    /// `certificate`, `certificate request`, `binding` or `anonymous access`.
    pub kind: String,
    /// ID of the credential, or the name of its object, service account or user.
    #[schema(required)]
    pub id: String,
    /// Name of its cluster. Empty for a login or an API key.
    pub cluster: String,
    /// The user or key that created it. Empty if that was not recorded.
    pub created_by: String,
    /// Expiry time in RFC 3339. Empty if it does not expire.
    pub expires_at: String,
    /// What the credential is for, or why it is kept.
    pub description: String,
    /// Its creator's key is gone, or its creator has no role any more.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub outlives_creator: bool,
}

impl IssuedCredentials {
    /// Adds the results of another search.
    pub fn extend(&mut self, other: Self) {
        self.items.extend(other.items);
        self.revoked.extend(other.revoked);
        self.kept.extend(other.kept);
        self.unattributed.extend(other.unattributed);
        self.failures.extend(other.failures);
    }
}

impl std::fmt::Display for IssuedCredential {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.kind, self.id)?;
        if self.cluster.is_empty() { Ok(()) } else { write!(f, " of cluster {}", self.cluster) }
    }
}
