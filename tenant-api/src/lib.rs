//! The tenant API: signing up, clusters, node groups, kubeconfigs, node tokens and API keys over REST, and a console for people at `/`.
//!
//! ```text
//! request -> rate limit -> API key -> tenant -> handler -> system control plane (as that tenant, by impersonation)
//!                                                    \---> the tenant's own cluster, through the endpoint, for credentials inside it
//! ```
//!
//! It keeps no state: tenants, keys and clusters are objects of the system control plane, a kubeconfig's credential and a node token are Secrets of
//! the tenant's cluster. Any number of instances may run. Every call for a tenant is made as that tenant's user, so the system's RBAC
//! confines it to the tenant's namespace even where this code is wrong. Errors are RFC 9457 problem documents.

pub mod api_keys;
pub mod auth;
mod backups;
pub mod changes;
pub mod cluster_access;
mod cluster_reader;
pub mod clusters;
pub mod config;
pub mod console;
pub mod credentials;
mod deletion_protection;
pub mod draw;
pub mod idempotency;
mod import;
mod known_keys;
pub mod kubeconfig_server;
pub mod kubeconfigs;
mod kubernetes;
mod last_key;
pub mod limits;
mod node_group_scaling;
pub mod node_groups;
pub mod node_tokens;
pub mod openapi;
mod operator_key;
pub mod pages;
pub mod problem;
pub mod program;
mod providers;
mod rejections;
pub mod serve;
pub mod state;
pub mod tenants;
mod usage;
pub mod versions;

use axum::Router;
use axum::routing::{delete, get, post};

use crate::state::App;

/// Every route. The OpenAPI document and the foreign-tenant test list the same ones.
pub fn router(app: App) -> Router {
    Router::new()
        .route("/v1/tenants", post(tenants::sign_up_once))
        .route("/v1/tenants/me", get(tenants::me).delete(tenants::leave))
        .route("/v1/api-keys", post(api_keys::create).get(api_keys::list))
        .route("/v1/api-keys/{id}", delete(api_keys::revoke))
        .route("/v1/clusters", post(clusters::create).get(clusters::list))
        .route("/v1/clusters/{name}", get(clusters::get).patch(clusters::patch).delete(clusters::delete))
        .route("/v1/clusters/{name}/kubeconfigs", post(kubeconfigs::create).get(kubeconfigs::list))
        .route("/v1/clusters/{name}/kubeconfigs/{id}", delete(kubeconfigs::revoke))
        .route("/v1/clusters/{name}/node-groups", post(node_groups::create).get(node_groups::list))
        .route("/v1/clusters/{name}/node-groups/{group}", get(node_groups::get).patch(node_groups::patch).delete(node_groups::delete))
        .route("/v1/clusters/{name}/node-tokens", post(node_tokens::create).get(node_tokens::list))
        .route("/v1/clusters/{name}/node-tokens/{id}", delete(node_tokens::revoke))
        .route("/v1/clusters/{name}/usage", get(usage::get))
        .route("/v1/clusters/{name}/backup", get(backups::past::get))
        .route("/v1/clusters/{name}/backup/export", get(backups::past::export))
        .route("/v1/clusters/{name}/backup/diff", get(backups::past::diff))
        .route("/v1/clusters/{name}/backup/restore-objects", post(backups::past::restore_objects))
        .route("/v1/clusters/{name}/restore", post(backups::restore::post))
        .route("/v1/clusters/{name}/release", post(backups::clone::release))
        .route("/v1/deleted-clusters", get(backups::deleted::list))
        .route("/v1/deleted-clusters/{id}/undelete", post(backups::deleted::undelete))
        .route("/v1/imports", post(import::create))
        .route("/v1/clusters/{name}/import/start", post(import::start))
        .route("/v1/clusters/{name}/import/objects", post(import::objects))
        .route("/v1/clusters/{name}/import/finish", post(import::finish))
        .route("/v1/providers", get(providers::list))
        .route("/v1/versions", get(versions::list))
        .route("/openapi.json", get(openapi::document))
        .route("/healthz", get(|| async { "ok" }))
        .route("/readyz", get(tenants::ready))
        .merge(console::router())
        .merge(kubernetes::router())
        .fallback(problem::no_route)
        .method_not_allowed_fallback(problem::no_method)
        .layer(axum::middleware::map_response(rejections::as_problem))
        .layer(axum::middleware::from_fn(limits::whole_body))
        .layer(axum::middleware::from_fn_with_state(app.clone(), limits::per_address))
        .layer(axum::middleware::from_fn(kubernetes::as_status))
        .layer(axum::middleware::from_fn_with_state(app.clone(), console::as_pages))
        .with_state(app)
}
