//! The REST routes. The router and the OpenAPI document are both built from this table, so neither can have a route that the other lacks.

mod retry;
pub mod route;

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use wheelhouse_kinds::fleet::Role::{Admin, Auditor, Owner, User, Viewer};
use wheelhouse_tenant_types::{AuditPage, Diff, DiffQuery, Export, ExportQuery, ImportAttempt, ImportBatch, ImportReport, RestoredObjects};

use self::route::{Route, delete, get, patch, post, put};
use crate::accounts::{identity_providers, members};
use crate::auth::permission::Need::{Account, Any, Cluster, Open, Somewhere};
use crate::clusters::backups::{deleted, past, release, restore, volumes};
use crate::clusters::{self, cluster_settings, import, upgrades, usage};
use crate::credentials::{cluster_tokens, logins, revocation};
use crate::logs::{audit, audit_policy, destinations};
use crate::nodes::providers;
use crate::problem::Problem;
use crate::state::App;
use crate::{api_keys, kubeconfigs, node_groups, node_tokens, tenants, versions};

/// In the order of the reference page. A route's key, query, body and response come from its handler's signature.
#[rustfmt::skip]
pub(crate) fn all() -> Vec<Route> {
    vec![
        post("/v1/tenants", 201, tenants::sign_up).named("signUp", "Create an account and its first API key").needs(Open),
        get("/v1/tenants/me", tenants::me).named("getTenant", "Get the account").needs(Any),
        delete("/v1/tenants/me", 202, tenants::leave).named("deleteTenant", "Delete the account and all its clusters").needs(Account(Owner)),
        get("/v1/notifications", crate::logs::notifications::list).named("listNotifications", "List the notifications that fire, and recent ones")
            .needs(Somewhere(Viewer)),
        get("/v1/usage", crate::accounts::monthly_usage::get).named("getMonthlyUsage", "Get what the account used in a month").needs(Account(Viewer)),

        post("/v1/api-keys", 201, api_keys::create).named("createApiKey", "Create an API key").body_is_optional().needs(Account(Owner)),
        get("/v1/api-keys", api_keys::list).named("listApiKeys", "List API keys").needs(Account(Auditor)),
        delete("/v1/api-keys/{id}", 204, revocation::delete_api_key).named("revokeApiKey", "Revoke an API key and its credentials, unless it is the last one or has created keys")
            .needs(Account(Owner)),
        delete("/v1/api-keys", 204, revocation::delete_logins).named("revokeLogins", "Revoke all logins of a user and their credentials, unless they have created keys").needs(Account(Owner)),
        post("/v1/api-keys/{id}/revoke", 200, revocation::of_api_key).named("revokeApiKeyWith", "Revoke an API key, and choose what ends with it")
            .creates_nothing().body_is_optional().needs(Account(Owner)),
        post("/v1/api-keys/revoke", 200, revocation::of_logins).named("revokeLoginsWith", "Revoke a user's logins, and choose what ends with them")
            .creates_nothing().body_is_optional().needs(Account(Owner)),
        get("/v1/whoami", logins::whoami).named("getIdentity", "Get the caller's name and roles").needs(Any),
        delete("/v1/whoami", 204, logins::log_out).named("logOut", "Revoke the caller's own key").needs(Any),

        post("/v1/members", 201, members::create).named("addMember", "Give a user or a group a role").creates_nothing().needs(Account(Owner)),
        get("/v1/members", members::list).named("listMembers", "List members").needs(Account(Auditor)),
        delete("/v1/members/{id}", 204, revocation::delete_member).named("removeMember", "Remove a member and the credentials that needed its role, unless it is the last owner").needs(Account(Owner)),
        post("/v1/members/{id}/remove", 200, revocation::of_member).named("removeMemberWith", "Remove a member, and choose what ends with it")
            .creates_nothing().body_is_optional().needs(Account(Owner)),
        get("/v1/credentials", crate::credentials::issued::list).named("listCredentials", "List credentials of all kinds, by creator").needs(Account(Owner)),
        post("/v1/credentials/revoke", 200, revocation::of_creator).named("revokeCredentials", "Revoke all credentials that stem from a user")
            .creates_nothing().needs(Account(Owner)),
        get("/v1/settings", members::settings).named("getSettings", "Get the account's settings").needs(Account(Auditor)),
        patch("/v1/settings", members::patch_settings).named("updateSettings", "Limit the life of new credentials or clusters")
            .needs(Account(Owner)),

        post("/v1/identity-providers", 201, identity_providers::create).named("createIdentityProvider", "Trust an identity provider")
            .creates_nothing().needs(Account(Owner)),
        get("/v1/identity-providers", identity_providers::list).named("listIdentityProviders", "List identity providers").needs(Account(Auditor)),
        get("/v1/identity-providers/{name}", identity_providers::get).named("getIdentityProvider", "Get a provider").needs(Account(Auditor)),
        put("/v1/identity-providers/{name}", identity_providers::replace).named("replaceIdentityProvider", "Replace a provider's settings")
            .needs(Account(Owner)),
        delete("/v1/identity-providers/{name}", 204, identity_providers::delete)
            .named("deleteIdentityProvider", "Remove a provider that has no members").needs(Account(Owner)),
        get("/v1/identity-providers/{name}/warnings", crate::accounts::provider_warnings::get)
            .named("getIdentityProviderWarnings", "Check for settings that are unsafe or cannot match").needs(Account(Owner)),
        post("/v1/identity-providers/{name}/test", 200, identity_providers::test).named("testIdentityProvider", "Try a token")
            .creates_nothing().needs(Account(Owner)),

        post("/v1/destinations", 201, destinations::create).named("createDestination", "Deliver audit events and notifications")
            .creates_nothing().needs(Account(Owner)),
        get("/v1/destinations", destinations::list).named("listDestinations", "List destinations with their lag").needs(Account(Auditor)),
        get("/v1/destinations/{name}", destinations::get).named("getDestination", "Get a destination").needs(Account(Auditor)),
        put("/v1/destinations/{name}", destinations::replace).named("replaceDestination", "Replace a destination's settings and secrets")
            .needs(Account(Owner)),
        delete("/v1/destinations/{name}", 204, destinations::delete).named("deleteDestination", "Remove a destination").needs(Account(Owner)),
        post("/v1/destinations/{name}/test", 200, destinations::test).named("testDestination", "Send a test event")
            .creates_nothing().needs(Account(Owner)),

        get("/v1/versions", versions::list).named("listVersions", "List the offered Kubernetes versions").needs(Any),
        get("/v1/providers", providers::list).named("listProviders", "List the available node group providers").needs(Any),

        post("/v1/clusters", 202, clusters::create).named("createCluster", "Create or clone a cluster").needs(Somewhere(Admin)),
        get("/v1/clusters", clusters::list).named("listClusters", "List clusters").needs(Any),
        get("/v1/clusters/{name}", clusters::get).named("getCluster", "Get a cluster, or wait for its next change").needs(Cluster(User)),
        patch("/v1/clusters/{name}", clusters::patch).named("updateCluster", "Change a cluster's settings")
            .needs(Cluster(Admin)),
        delete("/v1/clusters/{name}", 202, clusters::delete).named("deleteCluster", "Delete a cluster and everything in it").needs(Cluster(Admin))
            .gives_up_volumes(),
        get("/v1/clusters/{name}/settings", cluster_settings::get).named("getClusterSettings", "Get a cluster's settings by name")
            .needs(Cluster(Viewer)),
        patch("/v1/clusters/{name}/settings", cluster_settings::patch).named("updateClusterSettings", "Change settings by name")
            .needs(Cluster(Admin)),
        post("/v1/clusters/{name}/extend", 200, clusters::expiry::post).named("extendCluster", "Give a cluster a new time to live").creates_nothing()
            .needs(Cluster(Admin)),
        get("/v1/clusters/{name}/maintenance", crate::maintenance::get).named("getMaintenance", "Get the next and the last maintenance window")
            .needs(Cluster(Viewer)),
        get("/v1/clusters/{name}/usage", usage::get).named("getClusterUsage", "Get CPU, memory and requests for the last day").needs(Cluster(Viewer)),
        get("/v1/clusters/{name}/metrics", crate::clusters::metrics::get).named("getClusterMetrics", "Get all replicas' metrics, in Prometheus' format")
            .text_response().needs(Cluster(Viewer)),
        post("/v1/clusters/{name}/upgrade", 202, upgrades::upgrade).named("upgradeCluster", "Upgrade to the next Kubernetes version")
            .body_is_optional().or_200("A dry run, or the cluster has the version already").needs(Cluster(Admin)),
        post("/v1/clusters/{name}/rollback", 202, upgrades::rollback).named("rollBackCluster", "Undo an upgrade of the last 7 days")
            .body_is_optional().or_200("A dry run, or the cluster has the version already").needs(Cluster(Admin)),
        post("/v1/clusters/{name}/issuer/rotate", 202, crate::clusters::issuer::rotate).named("rotateIssuerKey", "Replace the key of the public issuer")
            .creates_nothing().needs(Cluster(Admin)),

        get("/v1/clusters/{name}/backup", past::get).named("getBackup", "Get the periods that can be restored").needs(Cluster(Viewer)),
        get("/v1/clusters/{name}/backup/export", past::export).named("exportCluster", "Export objects as they were")
            .query::<ExportQuery>().response::<Export>().needs(Cluster(Admin)),
        get("/v1/clusters/{name}/backup/diff", past::diff).named("diffCluster", "List what changed between two moments")
            .query::<DiffQuery>().response::<Diff>().needs(Cluster(Admin)),
        post("/v1/clusters/{name}/backup/restore-objects", 200, past::restore_objects).named("restoreObjects", "Restore a namespace or kinds")
            .response::<RestoredObjects>().creates_nothing().needs(Cluster(Admin)),
        post("/v1/clusters/{name}/backup/undo", 200, past::undo).named("undoRequest", "Reverse one update or deletion")
            .response::<RestoredObjects>().creates_nothing().needs(Cluster(Admin)),
        get("/v1/clusters/{name}/backup/volumes", volumes::list).named("listVolumeBackups", "List the claims with their last copies")
            .needs(Cluster(Viewer)),
        post("/v1/clusters/{name}/backup/volumes", 202, volumes::copy).named("copyVolumes", "Copy one volume or all of them now")
            .creates_nothing().needs(Cluster(Admin)),
        get("/v1/clusters/{name}/backup/volume-copies", volumes::history).named("listVolumeCopies", "List the copies of one claim")
            .needs(Cluster(Admin)),
        post("/v1/clusters/{name}/backup/restore-volumes", 200, volumes::restore).named("restoreVolumes", "Restore objects with their claims' files")
            .response::<RestoredObjects>().creates_nothing().needs(Cluster(Admin)),
        post("/v1/clusters/{name}/restore", 202, restore::post).named("restoreCluster", "Restore a cluster in place").needs(Cluster(Admin)),
        get("/v1/clusters/{name}/release", release::get).named("getReleasePlan", "List what a release starts").needs(Cluster(Admin)),
        post("/v1/clusters/{name}/release", 200, release::post).named("releaseCluster", "Let a held cluster act outside itself").creates_nothing()
            .body_is_optional().needs(Cluster(Admin)),
        get("/v1/deleted-clusters", deleted::list).named("listDeletedClusters", "List the clusters that can be undeleted").needs(Somewhere(Viewer)),
        post("/v1/deleted-clusters/{id}/undelete", 202, deleted::undelete).named("undeleteCluster", "Undelete a cluster").body_is_optional()
            .needs(Somewhere(Admin)),

        get("/v1/audit", audit::of_account).named("searchAccountAudit", "Search the account's audit log").response::<AuditPage>()
            .needs(Account(Auditor)),
        get("/v1/clusters/{name}/audit", audit::of_cluster).named("searchClusterAudit", "Search a cluster's audit log").response::<AuditPage>()
            .needs(Cluster(Auditor)),
        get("/v1/clusters/{name}/audit-policy", audit_policy::get).named("getAuditPolicy", "Get a cluster's audit policy").needs(Cluster(Auditor)),
        put("/v1/clusters/{name}/audit-policy", audit_policy::put).named("replaceAuditPolicy", "Replace the audit policy").needs(Cluster(Owner)),
        delete("/v1/clusters/{name}/audit-policy", 204, audit_policy::delete).named("resetAuditPolicy", "Return to the default audit policy")
            .needs(Cluster(Owner)),

        post("/v1/imports", 202, import::create).named("createImport", "Create a cluster to import into").needs(Somewhere(Admin)),
        post("/v1/clusters/{name}/import/start", 200, import::start).named("startImport", "Start an import, or start it again")
            .response::<ImportAttempt>().needs(Cluster(Admin)),
        post("/v1/clusters/{name}/import/objects", 200, import::objects).named("importObjects", "Store records of etcd")
            .body::<ImportBatch>().response::<ImportReport>().needs(Cluster(Admin)),
        post("/v1/clusters/{name}/import/finish", 204, import::finish).named("finishImport", "Open an imported cluster to clients")
            .needs(Cluster(Admin)),

        post("/v1/clusters/{name}/tokens", 201, cluster_tokens::create).named("createClusterToken", "Get a token for acting in a cluster")
            .creates_nothing().needs(Cluster(User)),
        get("/v1/clusters/{name}/connection", cluster_tokens::connection).named("getConnection", "Get a cluster's address and CA")
            .needs(Cluster(User)),

        post("/v1/clusters/{name}/kubeconfigs", 201, kubeconfigs::create).named("createKubeconfig", "Create a kubeconfig").body_is_optional()
            .needs(Cluster(Owner)),
        get("/v1/clusters/{name}/kubeconfigs", kubeconfigs::list).named("listKubeconfigs", "List a cluster's kubeconfigs").needs(Cluster(Owner)),
        delete("/v1/clusters/{name}/kubeconfigs/{id}", 204, kubeconfigs::revoke).named("revokeKubeconfig", "Revoke a kubeconfig")
            .needs(Cluster(Owner)),

        post("/v1/clusters/{name}/node-groups", 202, node_groups::create).named("createNodeGroup", "Create a node group")
            .needs(Cluster(Admin)),
        get("/v1/clusters/{name}/node-groups", node_groups::list).named("listNodeGroups", "List a cluster's node groups").needs(Cluster(Viewer)),
        get("/v1/clusters/{name}/node-groups/{group}", node_groups::get).named("getNodeGroup", "Get a node group, or wait for its next change")
            .needs(Cluster(Viewer)),
        patch("/v1/clusters/{name}/node-groups/{group}", node_groups::patch).named("updateNodeGroup", "Scale or change a node group")
            .gives_up_volumes().needs(Cluster(Admin)),
        delete("/v1/clusters/{name}/node-groups/{group}", 202, node_groups::delete)
            .named("deleteNodeGroup", "Drain and terminate a group's machines, then delete it").gives_up_volumes().needs(Cluster(Admin)),
        post("/v1/clusters/{name}/node-groups/{group}/roll", 202, node_groups::start_roll)
            .named("rollNodeGroup", "Replace a group's current machines gradually").needs(Cluster(Admin)),
        delete("/v1/clusters/{name}/node-groups/{group}/roll", 202, node_groups::cancel_roll)
            .named("cancelNodeGroupRoll", "Keep the machines that a roll has not replaced yet").needs(Cluster(Admin)),

        get("/v1/clusters/{name}/paths", crate::nodes::paths::get).named("getPaths", "Get how the nodes reach each other's pods")
            .needs(Cluster(Viewer)),
        get("/v1/clusters/{name}/agents", crate::nodes::agents::get).named("getAgents", "Get each node's agent, and the offered builds")
            .needs(Cluster(Viewer)),
        post("/v1/clusters/{name}/agents", 202, crate::nodes::agents::post).named("upgradeAgents", "Upgrade the nodes' agents in place")
            .body_is_optional().creates_nothing().needs(Cluster(Admin)),
        get("/v1/clusters/{name}/join-script", crate::nodes::agents::join_script).named("getJoinScript", "Get the script that joins a bare machine")
            .needs(Cluster(Admin)),

        post("/v1/clusters/{name}/node-tokens", 201, node_tokens::create).named("createNodeToken", "Create a token for joining nodes")
            .body_is_optional().needs(Cluster(Admin)),
        get("/v1/clusters/{name}/node-tokens", node_tokens::list).named("listNodeTokens", "List a cluster's node tokens").needs(Cluster(Admin)),
        delete("/v1/clusters/{name}/node-tokens/{id}", 204, node_tokens::revoke).named("revokeNodeToken", "Revoke a node token")
            .needs(Cluster(Admin)),
    ]
}

pub(crate) fn router(app: &App) -> Router<App> {
    let routes = all().into_iter().fold(Router::new(), |router, route| router.route(route.path, route.handler));
    routes.route_layer(from_fn(refuse_slashes)).route_layer(from_fn_with_state(app.clone(), retry::wait_for_cluster))
}

/// No name or ID contains a slash. Control planes decode a path before they split it, so `shop%2F` would select `shop` there.
async fn refuse_slashes(request: Request, next: Next) -> Result<Response, Problem> {
    let path = request.uri().path();
    if path.contains("%2F") || path.contains("%2f") {
        return Err(Problem::not_found("path", path));
    }
    Ok(next.run(request).await)
}
