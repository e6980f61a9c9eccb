//! A tenant's API keys.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode};
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_client::ClientError;
use wheelhouse_kinds::fleet::api_key::{ApiKeySpec, KUBERNETES_SCOPE, ROLE_SCOPE};
use wheelhouse_kinds::fleet::{ApiKey, Object, tenant_namespace};
use wheelhouse_kinds::time::timestamp;
pub use wheelhouse_tenant_types::{ApiKey as PublicKey, ApiKeyRequest as Create, NewApiKey as MadeKey};

use crate::auth::{Caller, NewKey, ROLE_PREFIX, SCOPE_LABEL, Scope};
use crate::draw::Draw;
use crate::idempotency::Idempotency;
use crate::pages::{Items, Page, Sent, page};
use crate::problem::Problem;
use crate::state::App;

/// The object that a key is stored as.
pub fn object(tenant: &str, key: &NewKey, description: &str) -> ApiKey {
    let spec = ApiKeySpec { tenant: tenant.to_owned(), hash: key.hash.clone(), description: description.to_owned(), ..ApiKeySpec::default() };
    let mut object: ApiKey = Object::new("ApiKey", &tenant_namespace(tenant), &key.id, spec);
    let scope =
        [(Scope::Kubernetes.prefix(), KUBERNETES_SCOPE), (ROLE_PREFIX, ROLE_SCOPE)].into_iter().find(|(prefix, _)| key.text.starts_with(prefix));
    object.metadata.labels = scope.map(|(_, scope)| [(SCOPE_LABEL.to_owned(), scope.to_owned())].into());
    object
}

pub async fn make(caller: &Caller, request: &Create, draw: &mut Draw, now: Timestamp) -> Result<MadeKey, Problem> {
    let key = NewKey::scoped(caller.id(), request.scope, draw);
    let problem = |error: ClientError| Problem::from_client("API key", &key.id, &error);
    let stored: ApiKey = match caller.api_keys().create(&object(caller.id(), &key, &request.description)).await {
        Err(error) if error.is_already_exists() && draw.repeats() => {
            let stored: ApiKey = caller.api_keys().get(&key.id).await.map_err(problem)?;
            draw.still_repeatable(stored.metadata.creation_timestamp.as_ref().map(timestamp), now)?;
            if draw.fingerprint().is_some() && stored.spec.description != request.description {
                return Err(crate::idempotency::reused());
            }
            stored
        }
        answer => answer.map_err(problem)?,
    };
    Ok(MadeKey { key: public(&stored), text: key.text })
}

pub async fn all(caller: &Caller, query: &Page) -> Result<Items<PublicKey>, Problem> {
    let list: Value = caller.api_keys().list(&query.options()?).await.map_err(|error| Problem::from_client("API key", "", &error))?;
    Ok(page(&list, |item| serde_json::from_value(item.clone()).ok().map(|key| public(&key))))
}

pub async fn remove(caller: &Caller, id: &str) -> Result<(), Problem> {
    crate::last_key::revoke_unless_last(&caller.api_keys(), id).await
}

fn public(key: &ApiKey) -> PublicKey {
    let is_scoped = key.metadata.labels.as_ref().is_some_and(|labels| labels.contains_key(SCOPE_LABEL));
    PublicKey {
        scope: if is_scoped { Scope::Kubernetes } else { Scope::Account },
        id: key.name().to_owned(),
        description: key.spec.description.clone(),
        created_at: key.metadata.creation_timestamp.as_ref().map(|at| at.0.to_string()),
        ..PublicKey::default()
    }
}

pub async fn create(State(app): State<App>, caller: Caller, headers: HeaderMap, sent: Sent<Create>) -> Result<(StatusCode, Json<MadeKey>), Problem> {
    let request: Create = sent.read()?;
    // Keys of different scopes must never share a secret.
    let what = if request.scope == Scope::Account { "API key" } else { "scoped API key" };
    let mut draw = Idempotency::of_request(&headers, &sent.bytes)?.draw(&app, &caller, what);
    let made = make(&caller, &request, &mut draw, app.clock.now()).await?;
    Ok((StatusCode::CREATED, Json(made)))
}

pub async fn list(caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<PublicKey>>, Problem> {
    all(&caller, &query).await.map(Json)
}

pub async fn revoke(caller: Caller, Path(id): Path<String>) -> Result<StatusCode, Problem> {
    remove(&caller, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
