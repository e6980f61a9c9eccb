//! The typed calls about who may do what: logins, providers, members, keys with a role, cluster tokens and the public issuer.

use http::Method;
use serde_json::json;
use wheelhouse_tenant_types::url::{form, with_query};
use wheelhouse_tenant_types::{
    Cluster, ClusterToken, Connection, Identity, IdentityProvider, IdentityProviderRequest, IssuedCredentials, Member, MemberRequest, ProviderTest,
    ProviderTestRequest, ProviderWarnings, Revocation, Settings, SettingsPatch, UserQuery, oauth,
};

use crate::routes::{API_KEYS, All, One, of_cluster};
use crate::url::item;
use crate::{Api, ApiError};

const WHOAMI: &str = "/v1/whoami";
const SETTINGS: &str = "/v1/settings";
const MEMBERS: &str = "/v1/members";
const PROVIDERS: &str = "/v1/identity-providers";

fn of_provider(name: &str) -> Result<String, ApiError> {
    item(PROVIDERS, "identity provider", name)
}

/// Logins and keys.
impl Api {
    /// Needs no API key.
    pub async fn oauth_metadata(&self) -> One<oauth::Metadata> {
        self.read(oauth::METADATA_PATH).await
    }

    /// Needs no API key. A refusal has the server's `error_description` as its detail.
    pub async fn oauth_token(&self, request: &oauth::TokenRequest) -> One<oauth::Token> {
        let fields = json!(request);
        let set = fields.as_object().into_iter().flatten().filter_map(|(name, value)| Some((name.as_str(), value.as_str()?.to_owned())));
        let pairs: Vec<_> = set.filter(|(_, value)| !value.is_empty()).collect();
        self.post_form(oauth::TOKEN_PATH, form(&pairs)).await
    }

    pub async fn whoami(&self) -> One<Identity> {
        self.read(WHOAMI).await
    }

    /// Revokes the key of this client.
    pub async fn log_out(&self) -> Result<(), ApiError> {
        self.delete(WHOAMI).await
    }

    /// The working credentials that stem from a user, or those of the whole account.
    pub async fn credentials(&self, user: Option<&str>) -> One<IssuedCredentials> {
        let pairs: Vec<_> = user.into_iter().map(|user| ("user", user.to_owned())).collect();
        self.read(&with_query("/v1/credentials", &pairs)).await
    }

    /// Revokes the credentials that stem from a user. The result names those that remain.
    pub async fn revoke_credentials(&self, user: &str) -> One<IssuedCredentials> {
        self.create(&with_query("/v1/credentials/revoke", &[("user", user.to_owned())]), &json!({})).await
    }

    /// Revokes all logins of a user, and what `options` say.
    pub async fn revoke_logins(&self, user: &str, options: &Revocation) -> One<IssuedCredentials> {
        self.create(&with_query(&format!("{API_KEYS}/revoke"), &UserQuery { user: user.to_owned() }.pairs()), options).await
    }

    /// Revokes a key, and what `options` say.
    pub async fn revoke_api_key_with(&self, id: &str, options: &Revocation) -> One<IssuedCredentials> {
        self.create(&(item(API_KEYS, "API key", id)? + "/revoke"), options).await
    }
}

/// The account's settings.
impl Api {
    pub async fn settings(&self) -> One<Settings> {
        self.read(SETTINGS).await
    }

    pub async fn patch_settings(&self, patch: &SettingsPatch) -> One<Settings> {
        self.write(Method::PATCH, SETTINGS, patch).await
    }

    pub async fn add_member(&self, request: &MemberRequest) -> One<Member> {
        self.create(MEMBERS, request).await
    }

    pub async fn members(&self) -> All<Member> {
        self.read_all(MEMBERS).await
    }

    /// Returns the credentials that have ended with the member.
    pub async fn remove_member(&self, id: &str, options: &Revocation) -> One<IssuedCredentials> {
        self.create(&(item(MEMBERS, "member", id)? + "/remove"), options).await
    }

    pub async fn create_identity_provider(&self, request: &IdentityProviderRequest) -> One<IdentityProvider> {
        self.create(PROVIDERS, request).await
    }

    pub async fn identity_providers(&self) -> All<IdentityProvider> {
        self.read_all(PROVIDERS).await
    }

    pub async fn identity_provider(&self, name: &str) -> One<IdentityProvider> {
        self.read(&of_provider(name)?).await
    }

    /// Replaces the provider that `request` names. Its logins and members stay.
    pub async fn replace_identity_provider(&self, request: &IdentityProviderRequest) -> One<IdentityProvider> {
        self.write(Method::PUT, &of_provider(&request.name)?, request).await
    }

    pub async fn delete_identity_provider(&self, name: &str) -> Result<(), ApiError> {
        self.delete(&of_provider(name)?).await
    }

    /// Makes the service fetch the provider's discovery document.
    pub async fn identity_provider_warnings(&self, name: &str) -> One<ProviderWarnings> {
        self.read(&(of_provider(name)? + "/warnings")).await
    }

    /// A refused token is a result and not an error.
    pub async fn test_identity_provider(&self, name: &str, token: &str) -> One<ProviderTest> {
        self.create(&(of_provider(name)? + "/test"), &ProviderTestRequest { token: token.to_owned() }).await
    }
}

/// Access to clusters.
impl Api {
    pub async fn create_cluster_token(&self, cluster: &str) -> One<ClusterToken> {
        self.create(&of_cluster(cluster, "/tokens")?, &json!({})).await
    }

    pub async fn connection(&self, cluster: &str) -> One<Connection> {
        self.read(&of_cluster(cluster, "/connection")?).await
    }

    /// Starts a rotation of the keys that sign service account tokens.
    pub async fn rotate_issuer(&self, cluster: &str) -> One<Cluster> {
        self.create(&of_cluster(cluster, "/issuer/rotate")?, &json!({})).await
    }
}
