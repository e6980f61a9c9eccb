//! API keys: `whk_<id>_<43 base64url characters>`, kept as SHA-256 in `ApiKey` objects.
//!
//! A `whk_` key is an owner, and a `whs_` key an admin in the account's Kubernetes API. A `whr_` key has a role or is a login.
//!
//! An id begins with its tenant's id, so a key is found with one read and no index. A revoked key ends with its object: nothing is cached.

pub(crate) mod lineage;
pub(crate) mod permission;

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::extract::{ConnectInfo, FromRequestParts};
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_base::phrases::REMOVED_MEMBER;
use wheelhouse_base::text::trim;
use wheelhouse_client::{Api, Client, PatchKind};
use wheelhouse_kinds::fleet::account_settings::{NAME, PLURAL};
use wheelhouse_kinds::fleet::{self, AccountSettings, ApiKey, Cluster, Grants, Role, Tenant};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_tenant_types::Scope;
use wheelhouse_tenant_types::parse::{KEY_SUFFIX_LENGTH, Key, ROLE_KEY_PREFIX, TENANT_ID_LENGTH, api_key, bearer};

use crate::draw::{Draw, sha256};
use crate::problem::Problem;
use crate::record;
use crate::state::App;
use crate::state::live::version_of;

const SECRET_BYTES: usize = 32;
/// How exact `lastUsedAt` is.
const USE_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// How long a request waits for the write of `lastUsedAt`.
const USE_TIMEOUT: Duration = Duration::from_secs(1);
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
        Self::with_prefix(tenant, scope.prefix(), draw)
    }

    /// For a key with a role, or a login.
    pub fn with_role(tenant: &str, draw: &mut Draw) -> Self {
        Self::with_prefix(tenant, ROLE_KEY_PREFIX, draw)
    }

    fn with_prefix(tenant: &str, prefix: &str, draw: &mut Draw) -> Self {
        let id = format!("{tenant}{}", draw.id(KEY_SUFFIX_LENGTH));
        let text = format!("{prefix}{id}_{}", URL_SAFE_NO_PAD.encode(draw.bytes(SECRET_BYTES)));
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

/// `None` unless `text` has the form of a key of this scope. A key with a role has every scope, and its role limits it.
fn parse(text: &str, scope: Scope) -> Option<Key<'_>> {
    api_key(text).ok().filter(|key| key.scope == scope || key.has_role())
}

/// What a suspended tenant may still look at, so that it learns that it is.
const OWN_ACCOUNT: &str = "/v1/tenants/me";

/// Who a request comes from: proof that its key was checked. Calls for a tenant are made through it.
pub struct Caller {
    pub tenant: Tenant,
    client: Client,
    /// Acts as the tenant API itself.
    pub(crate) system: Client,
    key: KeyId,
    stored: ApiKey,
    user: String,
    /// Never empty.
    grants: Grants,
    /// Of the settings that a login's grants are from, and otherwise 0.
    settings_revision: u64,
    /// `None` until [`Caller::admit`], and then no address list lets the caller in.
    address: Option<IpAddr>,
}

impl Caller {
    /// The tenant whose API key this text is.
    pub async fn of_key(app: &App, text: &str) -> Result<Self, Problem> {
        if trim(text).starts_with(Scope::Kubernetes.prefix()) {
            return Err(Problem::unauthorized("this key only works in an account kubeconfig; use a key that starts with whk_ or whr_"));
        }
        Self::of_scoped_key(app, text, Scope::Account).await
    }

    /// Authenticates a key, which must have exactly this scope.
    pub(crate) async fn of_scoped_key(app: &App, text: &str, scope: Scope) -> Result<Self, Problem> {
        let Key { text, id, .. } = parse(text, scope).ok_or_else(refused)?;
        let key = KeyId { id: id.to_owned(), hash: sha256(text) };
        Self::of(app, &key).await
    }

    /// The tenant of a key that was shown before: it counts as long as the key does.
    pub async fn of(app: &App, key: &KeyId) -> Result<Self, Problem> {
        let found = Self::authenticate(app, key).await;
        match &found {
            Ok(caller) => record::authenticated(caller.id(), caller.user(), &caller.stored.spec.groups, &key.id),
            Err(problem) if problem.status == StatusCode::UNAUTHORIZED => record::refused_key(&key.id, problem).await,
            Err(_) => {}
        }
        found
    }

    async fn authenticate(app: &App, key: &KeyId) -> Result<Self, Problem> {
        let tenant = key.id.get(..TENANT_ID_LENGTH).ok_or_else(refused)?;
        let stored: Option<ApiKey> = app
            .system
            .api(fleet::GROUP, fleet::VERSION, "apikeys", &fleet::tenant_namespace(tenant))
            .find(&key.id)
            .await
            .map_err(|error| Problem::from_client("API key", &key.id, &error))?;
        let stored = stored.ok_or_else(refused)?;
        verify_slices_are_equal(stored.spec.hash.as_bytes(), key.hash.as_bytes()).map_err(|_| refused())?;
        let now = app.clock.now();
        if stored.is_expired(now) {
            let remedy = if stored.is_login() { "the login has expired; log in again" } else { "the API key has expired; create a new one" };
            return Err(Problem::unauthorized(remedy));
        }
        let settings = if stored.is_login() { settings_of(app, tenant).await? } else { AccountSettings::empty(tenant) };
        let grants = stored.grants(&settings.spec);
        if grants.is_empty() {
            let was_removed = stored.is_login() && !settings.spec.is_revoked(&key.id);
            let removed = || Problem::unauthorized(format!("{:?} {REMOVED_MEMBER} of this account", stored.spec.user));
            return Err(if was_removed { removed() } else { refused() });
        }
        let tenant: Option<Tenant> = app.tenants().find(tenant).await.map_err(|error| Problem::from_client("tenant", tenant, &error))?;
        let tenant = tenant.filter(|tenant| !tenant.is_deleting()).ok_or_else(refused)?;
        let is_first_in_a_while = app.known_keys.remember(&key.hash, tenant.name(), now);
        let client = impersonate(app.system.clone(), tenant.name())?;
        let user = if stored.is_login() { stored.spec.user.clone() } else { format!("key:{}", key.id) };
        let settings_revision = version_of(&settings);
        let caller = Self { tenant, client, system: app.system.clone(), key: key.clone(), stored, user, grants, settings_revision, address: None };
        if is_first_in_a_while {
            caller.record_use(now).await;
        }
        Ok(caller)
    }

    /// Sets `lastUsedAt` if it is a day old. A failure does not fail the request.
    async fn record_use(&self, now: Timestamp) {
        if self.stored.spec.last_used_at.as_ref().is_some_and(|last| now.since(timestamp(last)) < USE_INTERVAL) {
            return;
        }
        let (keys, patch) = (self.api_keys(), json!({"spec": {"lastUsedAt": api_time(now)}}));
        if let Ok(Err(error)) = tokio::time::timeout(USE_TIMEOUT, keys.patch::<Value>(&self.key.id, "", PatchKind::Merge, "", &patch)).await {
            tracing::debug!(error = &error as &dyn std::error::Error, key = self.key.id, "failed to record the use of an API key");
        }
    }

    /// The caller of a REST request, whatever its route requires.
    pub(crate) async fn of_request(app: &App, parts: &Parts) -> Result<Self, Problem> {
        let Some(header) = parts.headers.get(AUTHORIZATION) else {
            return Err(Problem::unauthorized("missing API key; send `Authorization: Bearer whk_…`, or create an account with `wheelhouse signup`"));
        };
        let text = header.to_str().ok().and_then(bearer).ok_or_else(refused)?;
        let caller = Self::of_key(app, text).await?;
        if caller.tenant.spec.suspended && !(parts.method == Method::GET && parts.uri.path() == OWN_ACCOUNT) {
            return Err(Problem::suspended());
        }
        Ok(caller)
    }

    /// Checks the role that the request's route declares, waits until a change is in the account's log, and notes where it comes from.
    pub(crate) async fn admit(mut self, parts: &mut Parts) -> Result<Self, Problem> {
        permission::check_route(&self.grants, parts).await.inspect_err(record::refused)?;
        record::admit().await?;
        self.address = parts.extensions.get::<ConnectInfo<SocketAddr>>().map(|peer| peer.0.ip().to_canonical());
        Ok(self)
    }

    /// A login's user, or `key:<id>`.
    pub fn user(&self) -> &str {
        &self.user
    }

    pub fn key(&self) -> &KeyId {
        &self.key
    }

    /// The key's object, as it was when the request began.
    pub fn stored_key(&self) -> &ApiKey {
        &self.stored
    }

    /// How long the caller's API key still lasts, and so the longest life of what it creates. A login has no such limit: its source is a role.
    pub fn life_left(&self, now: Timestamp) -> Option<Duration> {
        self.stored.expires_at().filter(|_| !self.stored.is_login()).map(|end| end.since(now))
    }

    /// Whether the key starts with `whr_`.
    pub fn has_role_key(&self) -> bool {
        self.stored.is_login() || self.stored.spec.role.is_some()
    }

    pub fn grants(&self) -> &Grants {
        &self.grants
    }

    pub(crate) fn settings_revision(&self) -> u64 {
        self.settings_revision
    }

    /// The highest role on the cluster of this name, which need not exist.
    pub fn role_on(&self, cluster: &str) -> Option<Role> {
        self.grants.on_cluster(cluster)
    }

    /// The highest role on `*`.
    pub fn account_role(&self) -> Option<Role> {
        self.grants.on_account()
    }

    /// Whether the caller has at least this role on the cluster of this name.
    pub fn may(&self, least: Role, cluster: &str) -> bool {
        self.role_on(cluster) >= Some(least)
    }

    /// Fails with 403 unless the caller has this role on the cluster of this name.
    pub fn require(&self, least: Role, cluster: &str) -> Result<(), Problem> {
        permission::require(least, self.role_on(cluster), &format!("cluster {cluster:?}"))
    }

    /// Fails with 403 if the cluster's address list shuts the caller out. This service would otherwise be a way around the list.
    pub fn check_address(&self, cluster: &Cluster) -> Result<(), Problem> {
        if cluster.allowed_addresses().is_empty() || self.address.is_some_and(|address| cluster.address_list().allows(address)) {
            return Ok(());
        }
        let (name, address) = (cluster.name(), self.address.map_or_else(|| "unknown".to_owned(), |address| address.to_string()));
        let detail = format!("cluster {name:?} does not allow your address ({address}); an owner can add it with `wheelhouse cluster allow`");
        Err(Problem::new(StatusCode::FORBIDDEN, "address-not-allowed", "Your address is not allowed", detail))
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

    /// The account's objects of one of the fleet's kinds.
    pub(crate) fn objects(&self, plural: &str) -> Api<'_> {
        self.client.api(fleet::GROUP, fleet::VERSION, plural, &self.namespace())
    }

    pub fn clusters(&self) -> Api<'_> {
        self.objects("clusters")
    }

    pub fn node_groups(&self) -> Api<'_> {
        self.objects("nodegroups")
    }

    pub fn api_keys(&self) -> Api<'_> {
        self.objects("apikeys")
    }
}

/// The settings of the account with this id. They are empty, and have no resourceVersion, until their first change.
pub(crate) async fn settings_of(app: &App, account: &str) -> Result<AccountSettings, Problem> {
    let client = impersonate(app.system.clone(), account)?;
    match client.api(fleet::GROUP, fleet::VERSION, PLURAL, &fleet::tenant_namespace(account)).get(NAME).await {
        // A login can name an account that does not exist, and so has no role binding.
        Err(error) if matches!(error.code(), 403 | 404) => Ok(AccountSettings::empty(account)),
        read => read.map_err(|error| Problem::from_client("account's settings", NAME, &error)),
    }
}

fn refused() -> Problem {
    Problem::unauthorized("the API key is not valid: it may have been revoked")
}

impl FromRequestParts<App> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Problem> {
        Self::of_request(app, parts).await?.admit(parts).await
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
    fn only_a_key_with_a_role_has_both_scopes() {
        let scopes = |key: NewKey| [Scope::Account, Scope::Kubernetes].map(|scope| parse(&key.text, scope).is_some());
        assert_eq!(scopes(NewKey::for_tenant("abcdefghij", &mut Draw::fresh())), [true, false]);
        assert_eq!(scopes(NewKey::scoped("abcdefghij", Scope::Kubernetes, &mut Draw::fresh())), [false, true]);
        assert_eq!(scopes(NewKey::with_role("abcdefghij", &mut Draw::fresh())), [true, true]);
    }

    #[test]
    fn a_known_digest() {
        assert_eq!(sha256("abc"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    }
}
