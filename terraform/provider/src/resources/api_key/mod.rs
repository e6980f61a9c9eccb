//! `wheelhouse_api_key`: a further key of the tenant, for a pipeline or a colleague.
//!
//! Nothing of a key can change, so every change makes a new one. Its text is told once, at creation: an imported key has none.

use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::cluster::settings::duration;
use wheelhouse_kinds::fleet::cluster::unattended::TIME_TO_LIVE;
use wheelhouse_tenant_types::{self as types, ApiKeyRequest, Scope};

use super::member;
use crate::framework::validate::invalid;
use crate::framework::{Attribute, Change, Check, Context, Diagnostic, Failure, Path, Resource, Schema, Value};
use crate::service::{LONG, SHORT, explain, list, patiently, remove};

/// Of an API key, as the fleet's own kind has it.
const MAX_DESCRIPTION: usize = 256;

/// Of a key that expires, as the tenant API has them.
const LIFE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(3650 * 24 * 3600));

pub struct ApiKeyResource;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ApiKey {
    pub description: Option<String>,
    pub role: Option<String>,
    pub clusters: Option<Vec<String>>,
    pub ttl: Option<String>,
    pub max_cluster_ttl: Option<String>,
    pub id: Option<String>,
    pub key: Option<String>,
    pub created_at: Option<String>,
    pub expires_at: Option<String>,
}

impl ApiKey {
    fn seen(self, answer: types::ApiKey) -> Self {
        Self {
            description: Some(answer.description),
            role: self.role.or(answer.role),
            clusters: self.clusters.or((!answer.clusters.is_empty()).then_some(answer.clusters)),
            id: Some(answer.id),
            created_at: answer.created_at,
            expires_at: answer.expires_at,
            ..self
        }
    }
}

#[async_trait]
impl Resource for ApiKeyResource {
    const NAME: &'static str = "api_key";
    const IDENTITY: &'static [&'static str] = &["id"];
    type State = ApiKey;

    fn schema() -> Schema {
        Schema::new(
            "Manages an API key of the account. Destroying it ends the kubeconfigs and tokens that it created, and fails while keys that it created exist. After an import, `key` is null.",
            vec![
                Attribute::text("description", "Free-form description of at most 256 characters.")
                    .default("")
                    .replaces()
                    .check(Check::Length(0, MAX_DESCRIPTION)),
                member::role("`user`, `viewer`, `auditor`, `admin` or `owner`, which is the default. Each includes those before it.")
                    .optional_computed(),
                member::clusters().optional_computed(),
                Attribute::text("ttl", "Lifetime, such as `30d`. The first apply after the key has expired creates a new one.")
                    .replaces()
                    .check(Check::Duration(LIFE.0, LIFE.1)),
                Attribute::text("max_cluster_ttl", "Every cluster that the key creates or extends gets a time to live of at most this long.")
                    .replaces()
                    .check(Check::Duration(*TIME_TO_LIVE.start(), *TIME_TO_LIVE.end())),
                Attribute::text("id", "ID of the API key.").computed(),
                Attribute::text("key", "The secret API key, `whk_…` or `whr_…`.").computed().sensitive(),
                Attribute::text("created_at", "Creation time in RFC 3339 format.").computed(),
                Attribute::text("expires_at", "Expiry time in RFC 3339 format. Null if the key does not expire.").computed(),
            ],
        )
    }

    fn validate(config: &Value) -> Vec<Diagnostic> {
        let lacks_role = config.get("role").is_null() && matches!(config.get("clusters"), Value::List(_));
        let lacks_role = lacks_role.then(|| invalid(Path::attribute("role"), "is required with clusters"));
        lacks_role.into_iter().chain(member::validate_clusters(config)).collect()
    }

    /// The API reports when a key expires and not its `ttl`, so recording that after an import must not replace the key.
    fn plan(change: &mut Change) {
        let is_imported = change.prior.get("key").is_null() && change.prior.get("ttl").is_null();
        if is_imported && !change.prior.get("expires_at").is_null() {
            change.replace.retain(|path| *path != Path::attribute("ttl"));
        }
    }

    async fn create(cx: &Context, wanted: ApiKey) -> Result<ApiKey, Failure<ApiKey>> {
        let body = ApiKeyRequest {
            description: wanted.description.clone().unwrap_or_default(),
            scope: Scope::Account,
            role: wanted.role.as_deref().map(member::parse_role).transpose()?,
            clusters: wanted.clusters.clone(),
            ttl_seconds: wanted.ttl.as_deref().and_then(duration).map(|ttl| ttl.as_secs()),
            max_cluster_ttl_seconds: wanted.max_cluster_ttl.as_deref().and_then(duration).map(|ttl| ttl.as_secs()),
        };
        let made = patiently(cx, LONG, || async { cx.api.once(&cx.creation)?.create_api_key(&body).await }).await;
        let answer = made.map_err(|error| explain(cx, "Failed to create the API key", error))?.value;
        Ok(ApiKey { key: Some(answer.text), ..wanted }.seen(answer.key))
    }

    async fn read(cx: &Context, state: ApiKey) -> Result<Option<ApiKey>, Failure<ApiKey>> {
        let known = list(cx, "API keys", || cx.api.api_keys()).await?;
        let found = known.into_iter().find(|key| state.id.as_ref() == Some(&key.id));
        Ok(found.map(|key| state.seen(key)))
    }

    /// Every attribute replaces, except the `ttl` of an imported key.
    async fn update(_: &Context, _: ApiKey, wanted: ApiKey) -> Result<ApiKey, Failure<ApiKey>> {
        Ok(wanted)
    }

    async fn delete(cx: &Context, state: ApiKey) -> Result<(), Failure<ApiKey>> {
        let id = state.id.unwrap_or_default();
        Ok(remove(cx, SHORT, "Failed to revoke the API key", || cx.api.revoke_api_key(&id)).await?)
    }

    async fn list(cx: &Context, _: &Value) -> Result<Vec<ApiKey>, Vec<Diagnostic>> {
        let keys = list(cx, "API keys", || cx.api.api_keys()).await?;
        // Logins are keys too, but nobody can configure one.
        Ok(keys.into_iter().filter(|key| key.user.is_none()).map(|key| ApiKey::default().seen(key)).collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn plan(prior: &serde_json::Value, config: &serde_json::Value) -> Change {
        let schema = ApiKeyResource::schema();
        let prior = schema.complete(Value::from_json(prior));
        let config = schema.complete(Value::from_json(config));
        let mut change = crate::framework::plan::change(&schema, prior, config.clone(), config);
        ApiKeyResource::plan(&mut change);
        change
    }

    #[test]
    fn an_older_state_plans_no_change_before_and_after_a_refresh() {
        let older = json!({"id": "a", "key": "k", "description": ""});
        let refreshed = json!({"id": "a", "key": "k", "description": "", "role": "owner", "clusters": ["*"]});
        for state in [older, refreshed] {
            let change = plan(&state, &json!({}));
            assert_eq!(change.planned, change.prior);
        }
    }

    #[test]
    fn a_ttl_replaces_every_key_but_an_imported_one_that_expires() {
        let replaces = |state| !plan(&state, &json!({"ttl": "1d"})).replace.is_empty();
        let imported = json!({"id": "a", "description": "", "expires_at": "t"});
        let created = json!({"id": "a", "description": "", "expires_at": "t", "key": "k"});
        assert_eq!([imported, created, json!({"id": "a", "description": ""})].map(replaces), [false, true, true]);
    }
}
