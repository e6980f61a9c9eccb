//! The tenant API: signing up, clusters, node groups, kubeconfigs, node tokens and API keys over REST, and a console for people at `/`.
//!
//! ```text
//! request -> rate limit -> API key -> tenant, role -> handler -> system control plane (as that tenant, by impersonation)
//!                                                          \---> the tenant's own cluster, through the endpoint, for credentials inside it
//! ```
//!
//! The modules form three layers, and a layer does not import from a later one:
//!
//! 1. What every request needs: errors, limits, `record` for the account's log, the shared `state`, `auth`, and `cluster_access`.
//! 2. The operations, in the folders `accounts`, `credentials`, `clusters`, `nodes` and `logs`, and in the files `tenants`, `api_keys`,
//!    `kubeconfigs`, `node_tokens`, `node_groups` and `versions`.
//! 3. The fronts, which do not import each other: `rest` with its `openapi` document, `console`, and `kubernetes`.
//!
//! It keeps no state: tenants, keys and clusters are objects of the system control plane, a kubeconfig's credential and a node token are Secrets of
//! the tenant's cluster. Any number of instances may run. Every call for a tenant is made as that tenant's user, so the system's RBAC
//! confines it to the tenant's namespace even where this code is wrong. Errors are RFC 9457 problem documents.

mod accounts;
pub mod api_keys;
pub mod auth;
mod changes;
mod cluster_access;
mod clusters;
pub mod config;
mod console;
pub mod credentials;
pub mod draw;
mod host_routes;
mod idempotency;
mod kubeconfigs;
mod kubernetes;
mod level;
mod limits;
mod logs;
mod maintenance;
mod node_groups;
pub mod node_tokens;
mod nodes;
mod old_clients;
mod openapi;
mod pages;
mod problem;
pub mod program;
mod record;
mod rest;
mod schemas;
pub mod serve;
pub mod state;
mod tenants;
mod time_to_live;
mod versions;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;

pub use crate::accounts::remaining_access;
pub use crate::nodes::grants;
use crate::state::App;

/// Every route: the REST API, the console and the Kubernetes API of accounts.
pub fn router(app: App) -> Router {
    rest::router(&app)
        .route("/openapi.json", get(openapi::document))
        .route("/healthz", get(|| async { "ok" }))
        .route("/readyz", get(tenants::ready))
        .merge(console::router())
        .merge(console::login_router(&app))
        .merge(credentials::oauth::router())
        .merge(kubernetes::router())
        .fallback(problem::no_route)
        .method_not_allowed_fallback(problem::no_method)
        .layer(axum::middleware::map_response(problem::rejections::as_problem))
        .layer(axum::middleware::from_fn(old_clients::refuse))
        .layer(axum::middleware::from_fn(limits::whole_body))
        .layer(axum::middleware::from_fn_with_state(app.clone(), limits::per_address))
        .layer(axum::middleware::from_fn_with_state(Arc::clone(&app.account_log), record::observe))
        .layer(axum::middleware::from_fn(kubernetes::as_status))
        .layer(axum::middleware::from_fn_with_state(app.clone(), console::finish_forms))
        .layer(axum::middleware::from_fn_with_state(app.clone(), console::as_pages))
        .with_state(app)
}
