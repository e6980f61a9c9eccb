//! `wheelhouse_api_key`: a further key of the tenant, for a pipeline or a colleague.
//!
//! Nothing of a key can change, so every change makes a new one. Its text is told once, at creation: an imported key has none.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use wheelhouse_tenant_client::types::{self, ApiKeyRequest};

use crate::framework::{Attribute, Check, Context, Diagnostic, Failure, Resource, Schema, Value};
use crate::service::{LONG, SHORT, explain, list, patiently};

/// Of an API key, as the fleet's own kind has it.
const MAX_DESCRIPTION: usize = 256;

pub struct ApiKeyResource;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ApiKey {
    pub description: Option<String>,
    pub id: Option<String>,
    pub key: Option<String>,
    pub created_at: Option<String>,
}

impl ApiKey {
    fn seen(self, answer: types::ApiKey) -> Self {
        Self { description: Some(answer.description), id: Some(answer.id), created_at: answer.created_at, ..self }
    }
}

#[async_trait]
impl Resource for ApiKeyResource {
    const NAME: &'static str = "api_key";
    const IDENTITY: &'static [&'static str] = &["id"];
    type State = ApiKey;

    fn schema() -> Schema {
        Schema::new(
            "Manages an API key of the account. After an import, `key` is null.",
            vec![
                Attribute::text("description", "Free-form description of at most 256 characters.")
                    .default("")
                    .replaces()
                    .check(Check::Length(0, MAX_DESCRIPTION)),
                Attribute::text("id", "ID of the API key.").computed(),
                Attribute::text("key", "The secret API key, `whk_…`.").computed().sensitive(),
                Attribute::text("created_at", "Creation time in RFC 3339 format.").computed(),
            ],
        )
    }

    async fn create(cx: &Context, wanted: ApiKey) -> Result<ApiKey, Failure<ApiKey>> {
        let body = ApiKeyRequest { description: wanted.description.clone().unwrap_or_default(), ..ApiKeyRequest::default() };
        let made = patiently(cx, LONG, || async { cx.api.once(&cx.creation)?.create_api_key(&body).await }).await;
        let answer = made.map_err(|error| explain(cx, "Failed to create the API key", error))?.value;
        Ok(ApiKey { key: Some(answer.text), ..wanted }.seen(answer.key))
    }

    async fn read(cx: &Context, state: ApiKey) -> Result<Option<ApiKey>, Failure<ApiKey>> {
        let known = list(cx, "API keys", || cx.api.api_keys()).await?;
        let found = known.into_iter().find(|key| state.id.as_ref() == Some(&key.id));
        Ok(found.map(|key| state.seen(key)))
    }

    /// Every attribute replaces.
    async fn update(_: &Context, _: ApiKey, wanted: ApiKey) -> Result<ApiKey, Failure<ApiKey>> {
        Ok(wanted)
    }

    async fn delete(cx: &Context, state: ApiKey) -> Result<(), Failure<ApiKey>> {
        let id = state.id.unwrap_or_default();
        match patiently(cx, SHORT, || cx.api.revoke_api_key(&id)).await {
            Err(error) if error.code() != 404 => Err(explain(cx, "Failed to revoke the API key", error).into()),
            _ => Ok(()),
        }
    }

    async fn list(cx: &Context, _: &Value) -> Result<Vec<ApiKey>, Vec<Diagnostic>> {
        Ok(list(cx, "API keys", || cx.api.api_keys()).await?.into_iter().map(|key| ApiKey::default().seen(key)).collect())
    }
}
