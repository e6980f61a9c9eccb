//! A Kubernetes API for an account's own Cluster and NodeGroup objects, for kubectl and GitOps tools.
//!
//! ```text
//! kubectl ─▶ scoped API key ─▶ the account's rate limit ─▶ rules: tenant fields only ─▶ system control plane, as the tenant
//!         ◀──────────────────────────────────────────────── view: tenant fields only ◀─┘
//! ```
//!
//! Tenants get no credential for the system control plane itself, because RBAC cannot hide or protect single fields. This is not a proxy
//! either: paths, queries and bodies are rebuilt from allowlists, and no header is forwarded.
//! The system control plane validates objects and enforces quotas, as it does for the REST API.

mod addresses;
mod discovery;
mod managers;
mod read;
mod rules;
mod status;
mod version;
mod view;
mod watch;
mod write;

use std::collections::BTreeMap;

use axum::Router;
use axum::extract::{FromRequestParts, Path, Query};
use axum::http::Method;
use axum::http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderName};
use axum::http::request::Parts;
use axum::routing::get;
use serde::Deserialize;
use wheelhouse_kinds::fleet::{API_VERSION, Role};
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::Scope;
use wheelhouse_tenant_types::parse::{ROLE_KEY_PREFIX, bearer};

use self::status::Failure;
use self::view::{Format, Kind};
use crate::auth::Caller;
use crate::auth::permission::Need;
use crate::problem::Problem;
use crate::state::App;

pub use status::as_status;

/// Every account sees its objects in this namespace, so manifests do not depend on the account's id.
const NAMESPACE: &str = "default";

/// The isolation suite reads this list, and fails on a route that it has no row for.
pub fn router() -> Router<App> {
    let object = get(read::get).put(write::replace).patch(write::patch).delete(write::delete);
    Router::new()
        .route("/version", get(discovery::version))
        .route("/api", get(discovery::core_versions))
        .route("/api/v1", get(discovery::core_resources))
        .route("/api/v1/namespaces", get(discovery::namespaces))
        .route("/api/v1/namespaces/default", get(discovery::namespace))
        .route("/apis", get(discovery::groups))
        .route("/apis/fleet.wheelhouse.dev", get(discovery::group))
        .route("/apis/fleet.wheelhouse.dev/v1", get(discovery::resources))
        .route("/apis/fleet.wheelhouse.dev/v1/{kind}", get(read::list))
        .route("/apis/fleet.wheelhouse.dev/v1/namespaces/{namespace}/{kind}", get(read::list).post(write::create))
        .route("/apis/fleet.wheelhouse.dev/v1/namespaces/{namespace}/{kind}/{name}", object)
        .route("/openapi/v2", get(discovery::openapi_v2))
        .route("/openapi/v3", get(discovery::openapi_index))
        .route("/openapi/v3/apis/fleet.wheelhouse.dev/v1", get(discovery::openapi_v3))
}

/// Proof that a request has a valid scoped key or a sufficient role, and is within its account's rate limit.
struct Account {
    caller: Caller,
}

impl FromRequestParts<App> for Account {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Problem> {
        let token =
            bearer(header(parts, AUTHORIZATION)).filter(|token| token.starts_with(Scope::Kubernetes.prefix()) || token.starts_with(ROLE_KEY_PREFIX));
        let token = token.ok_or_else(|| Problem::unauthorized("use a kubeconfig from `wheelhouse account kubeconfig`"))?;
        let caller = Caller::of_scoped_key(app, token, Scope::Kubernetes).await?;
        if caller.tenant.spec.suspended {
            return Err(Problem::suspended());
        }
        // Lists and watches are not filtered, so only a role on `*` counts.
        let (buckets, least) = if parts.method == Method::GET { (&app.gateway.reads, Role::Viewer) } else { (&app.gateway.writes, Role::Admin) };
        parts.extensions.insert(Need::Account(least));
        let caller = caller.admit(parts).await?;
        let taken = buckets.take(caller.id().to_owned(), app.clock.now());
        taken.map_err(|seconds| Problem::too_many("rate limit exceeded for this account; try again later", seconds))?;
        Ok(Self { caller })
    }
}

/// A request for objects of one kind.
struct Call {
    app: App,
    caller: Caller,
    kind: Kind,
    /// Empty for the collection.
    name: String,
    query: BTreeMap<String, String>,
    format: Format,
    content_type: String,
}

#[derive(Deserialize)]
struct Segments {
    namespace: Option<String>,
    kind: String,
    name: Option<String>,
}

impl FromRequestParts<App> for Call {
    type Rejection = Failure;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self, Failure> {
        let Account { caller } = Account::from_request_parts(parts, app).await?;
        let Path(path) = Path::<Segments>::from_request_parts(parts, app).await.map_err(|_| Failure::new(400, "the path is malformed"))?;
        let Query(query) = Query::try_from_uri(&parts.uri).map_err(|_| Failure::new(400, "the query is malformed"))?;
        let kind = Kind::ALL.into_iter().find(|kind| kind.plural() == path.kind).ok_or_else(Failure::no_route)?;
        if path.namespace.is_some_and(|namespace| namespace != NAMESPACE) {
            return Err(Failure::wrong_namespace());
        }
        let name = path.name.unwrap_or_default();
        // The API server decodes a path before it splits it, so an escaped slash would select a subresource.
        if name.contains(['/', '%']) || name.starts_with('.') {
            return Err(Failure::no_route());
        }
        let content_type = header(parts, CONTENT_TYPE).split(';').next().unwrap_or_default().trim().to_owned();
        Ok(Self { app: app.clone(), caller, kind, name, query, format: Format::of(header(parts, ACCEPT)), content_type })
    }
}

impl Call {
    /// The URL on the system control plane, with those of the request's query parameters that are `allowed`. Ends with `?` or `&`.
    fn url(&self, allowed: &[&str]) -> String {
        let parameters = self.query.iter().filter(|(name, _)| allowed.contains(&name.as_str()));
        let query: String = parameters.map(|(name, value)| format!("{name}={}&", escape(value))).collect();
        let name = if self.name.is_empty() { String::new() } else { format!("/{}", escape(&self.name)) };
        format!("/apis/{API_VERSION}/namespaces/{}/{}{name}?{query}", self.caller.namespace(), self.kind.plural())
    }
}

fn header(parts: &Parts, name: HeaderName) -> &str {
    parts.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}
