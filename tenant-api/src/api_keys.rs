//! Creates and lists a tenant's API keys. `credentials::revocation` ends them.

use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use wheelhouse_client::ClientError;
use wheelhouse_kinds::fleet::account_settings::ended::key_source;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, MAX_CREDENTIAL_DAYS};
use wheelhouse_kinds::fleet::annotations::{CREATED_BY, MAX_CLUSTER_TTL};
use wheelhouse_kinds::fleet::api_key::{ApiKeySpec, KUBERNETES_SCOPE, ROLE_SCOPE, SCOPE_LABEL};
use wheelhouse_kinds::fleet::{ApiKey, Grant, Object, Role, tenant_namespace};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_tenant_types::parse::ROLE_KEY_PREFIX;
use wheelhouse_tenant_types::{ApiKey as PublicKey, ApiKeyRequest, Items, NewApiKey, Scope};

use crate::accounts::account_settings;
use crate::accounts::stored_keys::public;
use crate::auth::{Caller, NewKey, lineage, settings_of};
use crate::draw::Draw;
use crate::idempotency::Idempotency;
use crate::pages::{Page, Sent, page};
use crate::problem::Problem;
use crate::record;
use crate::state::App;
use crate::time_to_live;

const WHAT: &str = "API key";

const MAX_TTL_SECONDS: u64 = MAX_CREDENTIAL_DAYS as u64 * 86_400;

/// The object that a key is stored as.
pub fn object(tenant: &str, key: &NewKey, description: &str) -> ApiKey {
    let spec = ApiKeySpec { tenant: tenant.to_owned(), hash: key.hash.clone(), description: description.to_owned(), ..ApiKeySpec::default() };
    let mut object: ApiKey = Object::new("ApiKey", &tenant_namespace(tenant), &key.id, spec);
    let scope =
        [(Scope::Kubernetes.prefix(), KUBERNETES_SCOPE), (ROLE_KEY_PREFIX, ROLE_SCOPE)].into_iter().find(|(prefix, _)| key.text.starts_with(prefix));
    object.metadata.labels = scope.map(|(_, scope)| [(SCOPE_LABEL.to_owned(), scope.to_owned())].into());
    object
}

/// The grant of the `whr_` key that a request asks for, and its lifetime. Without a grant it is a `whk_` or a `whs_` key.
///
/// `left` is how long the creating key still lasts.
fn plan(request: &ApiKeyRequest, settings: &AccountSettingsSpec, left: Option<Duration>) -> Result<(Option<Grant>, Option<Duration>), Problem> {
    if request.ttl_seconds.is_some_and(|seconds| !(1..=MAX_TTL_SECONDS).contains(&seconds)) {
        return Err(Problem::invalid("ttlSeconds", format!("must be between 1 and {MAX_TTL_SECONDS}")));
    }
    // Refused and not shortened, because this is how people replace a key that is about to expire.
    if let Some(left) = left.map(|left| left.as_secs()).filter(|left| request.ttl_seconds > Some(*left)) {
        let message = format!("must be at most {left}, because your own API key expires then; use a login or a key that lasts longer");
        return Err(Problem::invalid("ttlSeconds", message));
    }
    let lifetime = account_settings::capped(settings, request.ttl_seconds.map(Duration::from_secs))?.into_iter().chain(left).min();
    let default = Grant::everywhere(if request.scope == Scope::Account { Role::Owner } else { Role::Admin });
    let grant = Grant { role: request.role.unwrap_or(default.role), clusters: request.clusters.as_ref().unwrap_or(&default.clusters).clone() };
    if request.scope == Scope::Account {
        let is_plain = request.role.is_none() && request.clusters.is_none() && lifetime.is_none();
        return Ok(((!is_plain).then_some(grant), lifetime));
    }
    if grant != default {
        let message = "a key of the scope kubernetes is an admin of all clusters; omit the scope, because a key with a role on * works there too";
        return Err(Problem::invalid("scope", message));
    }
    Ok((None, lifetime))
}

/// A key with a maximum for its clusters' time to live passes it on to the keys that it creates.
pub async fn make(app: &App, caller: &Caller, request: &ApiKeyRequest, draw: &mut Draw) -> Result<NewApiKey, Problem> {
    let asked = request.max_cluster_ttl_seconds.map(|seconds| time_to_live::allowed(caller, "maxClusterTTLSeconds", seconds)).transpose()?;
    let max_cluster_ttl = asked.or(time_to_live::maximum(caller)).map(|ttl| ttl.as_secs());
    let (settings, now) = (settings_of(app, caller.id()).await?.spec, app.clock.now());
    let (grant, lifetime) = plan(request, &settings, caller.life_left(now))?;
    // A repeated request may draw a key that was revoked.
    let key = loop {
        let key = if grant.is_some() { NewKey::with_role(caller.id(), draw) } else { NewKey::scoped(caller.id(), request.scope, draw) };
        if !settings.is_revoked(&key.id) && !settings.has_ended(&key_source(&key.id)) {
            break key;
        }
    };
    let mut wanted = object(caller.id(), &key, &request.description);
    wanted.spec.role = grant.as_ref().map(|grant| grant.role);
    wanted.spec.clusters = grant.map(|grant| grant.clusters).unwrap_or_default();
    wanted.spec.expires_at = lifetime.map(|lifetime| api_time(now.plus(lifetime)));
    wanted.spec.created_by = caller.user().to_owned();
    CREATED_BY.set(&mut wanted.metadata, &lineage::of_new(caller, &settings));
    MAX_CLUSTER_TTL.set(&mut wanted.metadata, max_cluster_ttl.as_ref());
    let problem = |error: ClientError| Problem::from_client(WHAT, &key.id, &error);
    let stored: ApiKey = match caller.api_keys().create(&wanted).await {
        Err(error) if error.is_already_exists() && draw.repeats() => {
            let stored: ApiKey = caller.api_keys().get(&key.id).await.map_err(problem)?;
            draw.still_repeatable(stored.metadata.creation_timestamp.as_ref().map(timestamp), now)?;
            let rights = |key: &ApiKey| {
                json!([key.spec.hash, key.spec.role, key.spec.clusters, key.spec.expires_at.is_some(), MAX_CLUSTER_TTL.get(&key.metadata)])
            };
            if rights(&stored) != rights(&wanted) || (draw.fingerprint().is_some() && stored.spec.description != wanted.spec.description) {
                return Err(crate::idempotency::reused());
            }
            stored
        }
        answer => answer.map_err(problem)?,
    };
    let made = public(&stored);
    record::created(&key.id);
    record::difference("key", &Value::Null, &made);
    record::access_changed();
    Ok(NewApiKey { key: made, text: key.text })
}

pub async fn all(caller: &Caller, query: &Page) -> Result<Items<PublicKey>, Problem> {
    let list: Value = caller.api_keys().list(&query.options()?).await.map_err(|error| Problem::from_client(WHAT, "", &error))?;
    Ok(page(&list, |item| serde_json::from_value(item.clone()).ok().map(|key| public(&key))))
}

/// What an `Idempotency-Key` is scoped to. Keys with different rights must never share a secret: a revoked viewer would know an owner's.
fn secret_scope(request: &ApiKeyRequest) -> String {
    let kind = if request.scope == Scope::Account { "API key" } else { "scoped API key" };
    let is_plain = request.role.is_none() && request.clusters.is_none() && request.ttl_seconds.is_none();
    if is_plain { kind.to_owned() } else { json!([kind, request.role, request.clusters, request.ttl_seconds]).to_string() }
}

type Created = Result<(StatusCode, Json<NewApiKey>), Problem>;

/// `POST /v1/api-keys`
pub async fn create(State(app): State<App>, caller: Caller, headers: HeaderMap, sent: Sent<ApiKeyRequest>) -> Created {
    let request = sent.read()?;
    let limit = request.max_cluster_ttl_seconds.or(time_to_live::maximum(&caller).map(|ttl| ttl.as_secs()));
    let scope = secret_scope(&request) + &limit.map(|seconds| format!(" for clusters of {seconds} s")).unwrap_or_default();
    let mut draw = Idempotency::of_request(&headers, &sent.bytes)?.draw_credential(&app, &caller, &scope).await?;
    Ok((StatusCode::CREATED, Json(make(&app, &caller, &request, &mut draw).await?)))
}

/// `GET /v1/api-keys`
pub async fn list(caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<PublicKey>>, Problem> {
    all(&caller, &query).await.map(Json)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(body: Value) -> ApiKeyRequest {
        serde_json::from_value(body).unwrap()
    }

    fn planned(body: Value, max_credential_days: Option<u32>) -> Value {
        match plan(&request(body), &AccountSettingsSpec { max_credential_days, ..AccountSettingsSpec::default() }, None) {
            Ok((grant, lifetime)) => json!([grant, lifetime.map(|lifetime| lifetime.as_secs())]),
            Err(problem) => json!(problem.errors[0].field),
        }
    }

    #[test]
    fn a_key_has_a_role_as_soon_as_anything_limits_it() {
        let owner = json!({"role": "owner", "clusters": ["*"]});
        assert_eq!(planned(json!({}), None), json!([null, null]));
        assert_eq!(planned(json!({}), Some(1)), json!([owner, 86_400]));
        assert_eq!(planned(json!({"ttlSeconds": 60}), None), json!([owner, 60]));
        assert_eq!(planned(json!({"role": "viewer", "clusters": ["pr-*"]}), None), json!([{"role": "viewer", "clusters": ["pr-*"]}, null]));
        assert_eq!(planned(json!({"scope": "kubernetes"}), Some(1)), json!([null, 86_400]));
    }

    #[test]
    fn impossible_lifetimes_and_a_narrower_gitops_key_are_refused() {
        assert_eq!([0, u64::MAX].map(|seconds| planned(json!({"ttlSeconds": seconds}), None)), ["ttlSeconds"; 2]);
        assert_eq!(planned(json!({"ttlSeconds": 86_401}), Some(1)), "ttlSeconds");
        assert_eq!(planned(json!({"scope": "kubernetes", "role": "viewer"}), None), "scope");
    }

    #[test]
    fn keys_with_different_rights_draw_different_secrets_and_plain_ones_as_before() {
        let bodies = [json!({}), json!({"scope": "kubernetes"}), json!({"role": "viewer"}), json!({"role": "owner"}), json!({"ttlSeconds": 9})];
        let scopes = bodies.map(|body| secret_scope(&request(body)));
        assert_eq!(scopes[..2], ["API key", "scoped API key"]);
        assert_eq!(scopes.iter().collect::<std::collections::BTreeSet<_>>().len(), scopes.len());
    }
}
