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

mod access;
mod agents;
mod api_keys;
mod assets;
mod audit;
mod audit_policy;
mod authorize;
mod backups;
mod charts;
mod cli;
mod cluster;
mod cluster_list;
mod company_sign_in;
mod cookies;
mod delete_cluster;
mod destinations;
mod disruption;
mod edit_node_group;
mod events;
mod failure;
mod form;
mod frame;
mod grant;
mod identity_providers;
mod inventory;
mod issued;
mod kubeconfigs;
mod layout;
mod limits;
mod live_nodes;
mod logs;
mod maintenance;
mod members;
mod monthly_usage;
mod named_settings;
mod new_cluster;
mod node_groups;
mod node_tokens;
mod nodes;
mod notifications;
mod overview;
mod parts;
mod paths;
mod rollout;
mod search;
mod services;
mod session;
mod settings;
mod sign_in;
mod sign_up;
mod stream;
mod suspend;
mod trial_login;
mod usage;
mod used;
mod version;
mod workloads;
mod yaml;

pub(crate) use company_sign_in::router as login_router;
pub use failure::as_pages;
pub use form::finish_forms;
pub use used::sweep_regularly;

use axum::Router;
use axum::routing::{MethodRouter, get, post};
use wheelhouse_kinds::fleet::Role::{Admin, Auditor, Owner, User, Viewer};

use crate::auth::permission::Need::{self, Account, Any, Cluster, Open, Somewhere};
use crate::state::App;

/// The console's pages. No name of a cluster can meet a page's: `/clusters/` is followed by names alone.
pub fn router() -> Router<App> {
    Pages(Router::new())
        .route("/", Any, get(sign_in::home))
        .route("/sign-in", Open, get(sign_in::page).post(sign_in::submit))
        .route("/sign-up", Open, get(sign_up::page).post(sign_up::submit))
        .route("/sign-out", Open, post(sign_in::sign_out))
        .route("/clusters", Any, get(cluster_list::page))
        .route("/new-cluster", Somewhere(Admin), get(new_cluster::page).post(new_cluster::submit))
        .route("/clusters/{name}", Cluster(User), get(overview::page))
        .route("/clusters/{name}/workloads", Cluster(Viewer), get(workloads::page))
        .route("/clusters/{name}/services", Cluster(Viewer), get(services::page))
        .route("/clusters/{name}/yaml", Cluster(Viewer), get(yaml::page))
        .route("/clusters/{name}/logs", Cluster(Viewer), get(logs::page))
        .route("/clusters/{name}/settings", Cluster(Admin), get(settings::page))
        .route("/clusters/{name}/named-settings", Cluster(Admin), get(named_settings::page).post(named_settings::submit))
        .route("/clusters/{name}/access", Cluster(Admin), get(access::page))
        .route("/clusters/{name}/access/addresses", Cluster(Owner), post(access::set_addresses))
        .route("/clusters/{name}/access/issuer", Cluster(Admin), post(access::set_issuer))
        .route("/clusters/{name}/access/rotate", Cluster(Admin), post(access::rotate))
        .route("/clusters/{name}/scale", Cluster(Admin), post(settings::scale))
        .route("/clusters/{name}/version", Cluster(Admin), get(version::page).post(version::submit))
        .route("/clusters/{name}/pod-cidrs", Cluster(Admin), post(settings::add_pod_cidr))
        .route("/clusters/{name}/suspend", Cluster(Admin), get(suspend::page).post(settings::suspend))
        .route("/clusters/{name}/delete", Cluster(Admin), get(delete_cluster::page).post(delete_cluster::submit))
        .route("/clusters/{name}/protect", Cluster(Admin), post(settings::protect))
        .route("/clusters/{name}/backups", Cluster(Viewer), get(backups::page))
        .route("/clusters/{name}/restore", Cluster(Admin), get(backups::restore::page).post(backups::restore::submit))
        .route("/clusters/{name}/restore-namespace", Cluster(Admin), get(backups::namespace::page).post(backups::namespace::submit))
        .route("/clusters/{name}/volume-copies", Cluster(Admin), get(backups::volumes::history))
        .route("/clusters/{name}/backup-volumes", Cluster(Admin), post(backups::volumes::copy))
        .route("/clusters/{name}/clone", Cluster(Admin), get(backups::clone::page).post(backups::clone::submit))
        .route("/clusters/{name}/release", Cluster(Admin), get(backups::release::page).post(backups::release::submit))
        .route("/deleted-clusters", Somewhere(Viewer), get(backups::deleted::list))
        .route("/undelete", Somewhere(Admin), get(backups::deleted::page).post(backups::deleted::submit))
        .route("/clusters/{name}/nodes", Cluster(Viewer), get(nodes::page))
        .route("/clusters/{name}/maintenance", Cluster(Viewer), get(maintenance::page))
        .route("/clusters/{name}/extend", Cluster(Admin), post(maintenance::extend))
        .route("/clusters/{name}/paths", Cluster(Viewer), get(paths::page))
        .route("/clusters/{name}/agents", Cluster(Viewer), get(agents::page))
        .route("/clusters/{name}/agents", Cluster(Admin), post(agents::submit))
        .route("/clusters/{name}/new-node-group", Cluster(Admin), get(node_groups::page).post(node_groups::submit))
        .route("/clusters/{name}/node-groups/{group}", Cluster(Admin), get(edit_node_group::page).post(edit_node_group::submit))
        .route("/clusters/{name}/node-groups/{group}/resize", Cluster(Admin), post(edit_node_group::submit))
        .route("/clusters/{name}/node-groups/{group}/roll", Cluster(Admin), post(edit_node_group::start_roll))
        .route("/clusters/{name}/node-groups/{group}/roll/delete", Cluster(Admin), post(edit_node_group::cancel_roll))
        .route("/clusters/{name}/node-groups/{group}/delete", Cluster(Admin), post(node_groups::delete))
        .route("/clusters/{name}/events", Cluster(Viewer), get(events::page))
        .route("/clusters/{name}/audit", Cluster(Auditor), get(audit::of_cluster))
        .route("/clusters/{name}/audit-policy", Cluster(Auditor), get(audit_policy::page))
        .route("/clusters/{name}/audit-policy", Cluster(Owner), post(audit_policy::submit))
        .route("/clusters/{name}/kubeconfigs", Cluster(User), get(kubeconfigs::page))
        .route("/clusters/{name}/kubeconfigs", Cluster(Owner), post(kubeconfigs::submit))
        .route("/clusters/{name}/kubeconfigs/{id}/revoke", Cluster(Owner), post(kubeconfigs::revoke))
        .route("/clusters/{name}/node-tokens", Cluster(Admin), get(node_tokens::page).post(node_tokens::submit))
        .route("/clusters/{name}/node-tokens/{id}/revoke", Cluster(Admin), post(node_tokens::revoke))
        .route("/clusters/{name}/node-tokens/script", Cluster(Admin), post(node_tokens::script))
        .route("/cli", Any, get(cli::page))
        .route("/cli/wheelhouse", Open, get(cli::download))
        .route("/search", Any, get(search::page))
        .route("/notifications", Somewhere(Viewer), get(notifications::page))
        .route("/usage", Somewhere(Viewer), get(usage::page))
        .route("/usage/monthly", Account(Viewer), get(monthly_usage::page))
        .route("/usage/monthly.csv", Account(Viewer), get(monthly_usage::csv))
        .route("/audit", Account(Auditor), get(audit::of_account))
        .route("/api-keys", Account(Auditor), get(api_keys::page))
        .route("/api-keys", Account(Owner), post(api_keys::submit))
        .route("/api-keys/{id}/revoke", Account(Owner), post(api_keys::revoke))
        .route("/members", Account(Auditor), get(members::page))
        .route("/members", Account(Owner), post(members::submit))
        .route("/members/limit", Account(Owner), post(members::set_limit))
        .route("/members/default-ttl", Account(Owner), post(members::set_default_ttl))
        .route("/members/{id}/remove", Account(Owner), post(members::remove))
        .route("/credentials", Account(Owner), get(issued::page))
        .route("/credentials/revoke", Account(Owner), post(issued::revoke))
        .route("/destinations", Account(Auditor), get(destinations::page))
        .route("/destinations", Account(Owner), post(destinations::submit))
        .route("/destinations/{name}/test", Account(Owner), post(destinations::test))
        .route("/destinations/{name}/remove", Account(Owner), post(destinations::remove))
        .route("/identity-providers", Account(Auditor), get(identity_providers::page))
        .route("/identity-providers", Account(Owner), post(identity_providers::submit))
        .route("/identity-providers/test", Account(Owner), post(identity_providers::test))
        .route("/identity-providers/{name}/remove", Account(Owner), post(identity_providers::remove))
        .route("/live/clusters", Any, get(stream::of_clusters))
        .route("/live/clusters/{name}", Cluster(User), get(stream::of_cluster))
        .route("/live/clusters/{name}/nodes", Cluster(Viewer), get(stream::of_nodes))
        .route("/assets/{file}", Open, get(assets::serve))
        .0
}

/// A router that takes no route without its least role.
struct Pages(Router<App>);

impl Pages {
    fn route(self, path: &str, need: Need, handlers: MethodRouter<App>) -> Self {
        Self(self.0.route(path, need.guard(handlers)))
    }
}
