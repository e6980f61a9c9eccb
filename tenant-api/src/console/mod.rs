//! The web console: what people look at, served at `/` beside the REST API.
//!
//! ```text
//! GET   session -> the REST handlers' operations -> data -> view (pure) -> page        live: Live -> fragments -> server-sent events
//! POST  form (token: whose, once) -> operation -> 303 to the page that shows it, or the page again with the problem beside its field
//! ```
//!
//! One file per page, with its views and its handlers. Views are functions from data to markup and know no request; handlers call what the REST
//! handlers call, and a problem document's texts are the pages' texts. Everything works without scripts except that pages do not change by themselves
//! and nothing is copied by a button. `assets/console.js` is all the script there is. It is our own, for what is needed is an `EventSource` and a
//! clipboard: a library would want more of the content security policy than that.

mod api_keys;
mod assets;
mod backups;
mod charts;
mod cluster;
mod cluster_list;
mod cookies;
mod delete_cluster;
mod disruption;
mod edit_node_group;
mod events;
mod failure;
mod form;
mod inventory;
mod kubeconfigs;
mod layout;
mod limits;
mod live;
mod live_nodes;
mod logs;
mod new_cluster;
mod node_groups;
mod node_tokens;
mod nodes;
mod overview;
mod parts;
mod rollout;
mod search;
mod services;
mod session;
mod settings;
mod sign_in;
mod sign_up;
mod stream;
mod suspend;
mod usage;
mod version;
mod workloads;
mod yaml;

pub use failure::as_pages;
pub use live::Live;
pub(crate) use live::Viewer;

use axum::Router;
use axum::routing::{get, post};

use crate::state::App;

/// The console's pages. No name of a cluster can meet a page's: `/clusters/` is followed by names alone.
pub fn router() -> Router<App> {
    Router::new()
        .route("/", get(sign_in::home))
        .route("/sign-in", get(sign_in::page).post(sign_in::submit))
        .route("/sign-up", get(sign_up::page).post(sign_up::submit))
        .route("/sign-out", post(sign_in::sign_out))
        .route("/clusters", get(cluster_list::page))
        .route("/new-cluster", get(new_cluster::page).post(new_cluster::submit))
        .route("/clusters/{name}", get(overview::page))
        .route("/clusters/{name}/workloads", get(workloads::page))
        .route("/clusters/{name}/services", get(services::page))
        .route("/clusters/{name}/yaml", get(yaml::page))
        .route("/clusters/{name}/logs", get(logs::page))
        .route("/clusters/{name}/settings", get(settings::page))
        .route("/clusters/{name}/scale", post(settings::scale))
        .route("/clusters/{name}/version", get(version::page).post(version::submit))
        .route("/clusters/{name}/pod-cidrs", post(settings::add_pod_cidr))
        .route("/clusters/{name}/suspend", get(suspend::page).post(settings::suspend))
        .route("/clusters/{name}/delete", get(delete_cluster::page).post(delete_cluster::submit))
        .route("/clusters/{name}/protect", post(settings::protect))
        .route("/clusters/{name}/backups", get(backups::page))
        .route("/clusters/{name}/restore", get(backups::restore::page).post(backups::restore::submit))
        .route("/clusters/{name}/restore-namespace", get(backups::namespace::page).post(backups::namespace::submit))
        .route("/clusters/{name}/clone", get(backups::clone::page).post(backups::clone::submit))
        .route("/clusters/{name}/release", post(backups::clone::release))
        .route("/undelete", get(backups::deleted::page).post(backups::deleted::submit))
        .route("/clusters/{name}/nodes", get(nodes::page))
        .route("/clusters/{name}/new-node-group", get(node_groups::page).post(node_groups::submit))
        .route("/clusters/{name}/node-groups/{group}", get(edit_node_group::page).post(edit_node_group::submit))
        .route("/clusters/{name}/node-groups/{group}/resize", post(edit_node_group::submit))
        .route("/clusters/{name}/node-groups/{group}/delete", post(node_groups::delete))
        .route("/clusters/{name}/events", get(events::page))
        .route("/clusters/{name}/kubeconfigs", get(kubeconfigs::page).post(kubeconfigs::submit))
        .route("/clusters/{name}/kubeconfigs/{id}/revoke", post(kubeconfigs::revoke))
        .route("/clusters/{name}/node-tokens", get(node_tokens::page).post(node_tokens::submit))
        .route("/clusters/{name}/node-tokens/{id}/revoke", post(node_tokens::revoke))
        .route("/search", get(search::page))
        .route("/usage", get(usage::page))
        .route("/api-keys", get(api_keys::page).post(api_keys::submit))
        .route("/api-keys/{id}/revoke", post(api_keys::revoke))
        .route("/live/clusters", get(stream::of_clusters))
        .route("/live/clusters/{name}", get(stream::of_cluster))
        .route("/live/clusters/{name}/nodes", get(stream::of_nodes))
        .route("/assets/{file}", get(assets::serve))
}
