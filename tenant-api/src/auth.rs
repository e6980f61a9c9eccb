//! API keys: `whk_<id>_<43 base64url characters>`, kept as SHA-256 in `ApiKey` objects.
//!
//! An id begins with its tenant's id, so a key is found with one read and no index. A revoked key ends with its object: nothing is cached.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};
use axum::extract::FromRequestParts;
use axum::http::Method;
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use wheelhouse_client::{Api, Client};
use wheelhouse_kinds::fleet::{self, ApiKey, Tenant};
pub use wheelhouse_tenant_types::Scope;
pub use wheelhouse_tenant_types::parse::TENANT_ID_LENGTH;
use wheelhouse_tenant_types::parse::{KEY_SUFFIX_LENGTH, Key, api_key, bearer, trim};

use crate::draw::Draw;
use crate::problem::Problem;
use crate::state::App;

const SECRET_BYTES: usize = 32;
/// All tenants. Nothing is bound to it: a tenant's rights in its own namespace are bound to its user alone.
pub const TENANTS_GROUP: &str = "wheelhouse:tenants";

/// The user that calls for a tenant are made as.
pub fn tenant_user(tenant: &str) -> String {
    format!("wheelhouse:tenant:{tenant}")
}

/// Makes a client of the system control plane act as a tenant.
pub(crate) fn impersonate(client: Client, tenant: &str) -> Result<Client, Problem> {
    let client = client.impersonating(&tenant_user(tenant), &[TENANTS_GROUP, "system:authenticated"]);
    client.ok_or_else(|| Problem::internal("the account ID is not a valid header value"))
}

/// Marks the `ApiKey` of a key with [`Scope::Kubernetes`].
pub const SCOPE_LABEL: &str = "fleet.wheelhouse.dev/scope";

/// A freshly made key. Its text leaves this process once, in the answer that made it.
pub struct NewKey {
    pub id: String,
    pub text: String,
    pub hash: String,
}

impl NewKey {
    pub fn for_tenant(tenant: &str, draw: &mut Draw) -> Self {
        Self::scoped(tenant, Scope::Account, draw)
    }

    pub fn scoped(tenant: &str, scope: Scope, draw: &mut Draw) -> Self {
        let id = format!("{tenant}{}", draw.id(KEY_SUFFIX_LENGTH));
        let text = format!("{}{id}_{}", scope.prefix(), URL_SAFE_NO_PAD.encode(draw.bytes(SECRET_BYTES)));
        let hash = sha256(&text);
        Self { id, text, hash }
    }

    pub fn key_id(&self) -> KeyId {
        KeyId { id: self.id.clone(), hash: self.hash.clone() }
    }
}

/// What tells that somebody has shown a certain key, without the key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyId {
    pub id: String,
    /// SHA-256 of the key's text, as its object has it.
    pub hash: String,
}

/// Lower-case hexadecimal.
pub fn sha256(text: &str) -> String {
    digest(&SHA256, text.as_bytes()).as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// `None` unless `text` has the form of a key of this scope.
fn parse(text: &str, scope: Scope) -> Option<Key<'_>> {
    api_key(text).ok().filter(|key| key.scope == scope)
}

/// What a suspended tenant may still look at, so that it learns that it is.
const OWN_ACCOUNT: &str = "/v1/tenants/me";

/// The tenant that a request comes from: proof that its key was checked. Calls for a tenant are made through it.
pub struct Caller {
    pub tenant: Tenant,
    client: Client,
}

impl Caller {
    /// The tenant whose API key this text is.
    pub async fn of_key(app: &App, text: &str) -> Result<(Self, KeyId), Problem> {
        if trim(text).starts_with(Scope::Kubernetes.prefix()) {
            return Err(Problem::unauthorized("this key only works in an account kubeconfig; use a key that starts with whk_"));
        }
        Self::of_scoped_key(app, text, Scope::Account).await
    }

    /// Authenticates a key, which must have exactly this scope.
    pub(crate) async fn of_scoped_key(app: &App, text: &str, scope: Scope) -> Result<(Self, KeyId), Problem> {
        let Key { text, id, .. } = parse(text, scope).ok_or_else(refused)?;
        let key = KeyId { id: id.to_owned(), hash: sha256(text) };
        Ok((Self::of(app, &key).await?, key))
    }

    /// The tenant of a key that was shown before: it counts as long as the key does.
    pub async fn of(app: &App, key: &KeyId) -> Result<Self, Problem> {
        let tenant = key.id.get(..TENANT_ID_LENGTH).ok_or_else(refused)?;
        let stored: Option<ApiKey> = app
            .system
            .api(fleet::GROUP, fleet::VERSION, "apikeys", &fleet::tenant_namespace(tenant))
            .find(&key.id)
            .await
            .map_err(|error| Problem::from_client("API key", &key.id, &error))?;
        let stored = stored.ok_or_else(refused)?;
        verify_slices_are_equal(stored.spec.hash.as_bytes(), key.hash.as_bytes()).map_err(|_| refused())?;
        let tenant: Option<Tenant> = app
            .system
            .api(fleet::GROUP, fleet::VERSION, "tenants", "")
            .find(tenant)
            .await
            .map_err(|error| Problem::from_client("tenant", tenant, &error))?;
        let tenant = tenant.filter(|tenant| !tenant.is_deleting()).ok_or_else(refused)?;
        app.known_keys.remember(&key.hash, tenant.name(), app.clock.now());
        let client = impersonate(app.system.clone(), tenant.name())?;
        Ok(Self { tenant, client })
    }

    pub fn id(&self) -> &str {
        self.tenant.name()
    }

    pub fn namespace(&self) -> String {
        fleet::tenant_namespace(self.id())
    }

    /// The system control plane, as this tenant.
    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    pub fn clusters(&self) -> Api<'_> {
        self.client.api(fleet::GROUP, fleet::VERSION, "clusters", &self.namespace())
    }

    pub fn node_groups(&self) -> Api<'_> {
        self.client.api(fleet::GROUP, fleet::VERSION, "nodegroups", &self.namespace())
    }

    pub fn api_keys(&self) -> Api<'_> {
        self.client.api(fleet::GROUP, fleet::VERSION, "apikeys", &self.namespace())
    }
}

fn refused() -> Problem {
    Problem::unauthorized("the API key is not valid: it may have been revoked")
}

impl FromRequestParts<App> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Problem> {
        let Some(header) = parts.headers.get(AUTHORIZATION) else {
            return Err(Problem::unauthorized("missing API key; send `Authorization: Bearer whk_…`, or create an account with `wheelhouse signup`"));
        };
        let text = header.to_str().ok().and_then(bearer).ok_or_else(refused)?;
        let (caller, _) = Self::of_key(app, text).await?;
        if caller.tenant.spec.suspended && !(parts.method == Method::GET && parts.uri.path() == OWN_ACCOUNT) {
            return Err(Problem::suspended());
        }
        Ok(caller)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_keys_parse_and_hash() {
        let key = NewKey::for_tenant("abcdefghij", &mut Draw::fresh());
        assert_eq!(parse(&key.text, Scope::Account).map(|parsed| parsed.id), Some(key.id.as_str()));
        assert_eq!(key.hash, sha256(&key.text));
        assert_ne!(NewKey::for_tenant("abcdefghij", &mut Draw::fresh()).text, key.text);
    }

    #[test]
    fn malformed_keys_are_refused_before_any_read() {
        let good = NewKey::for_tenant("abcdefghij", &mut Draw::fresh()).text;
        let cut = &good[..good.len() - 1];
        for bad in ["", "whk_", "whk__", cut, &good.to_uppercase(), &good.replace("whk_abc", "whk_../")] {
            assert!(parse(bad, Scope::Account).is_none(), "{bad}");
        }
    }

    #[test]
    fn a_known_digest() {
        assert_eq!(sha256("abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    }
}
