//! Cluster tokens, and what a client needs to use one. Issuing a token writes nothing.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use wheelhouse_access::authn::cluster_token::{ClusterToken, LIFE, TokenKey};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_tenant_types::{self as types, Connection};

use crate::accounts::account_settings;
use crate::auth::{Caller, lineage};
use crate::cluster_access::{bundle, refuse_suspended};
use crate::clusters;
use crate::credentials::time_text;
use crate::problem::Problem;
use crate::state::App;

/// `POST /v1/clusters/{name}/tokens`. The caller's address is not checked here: the host checks the one that the token is used from.
pub async fn create(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<(StatusCode, Json<types::ClusterToken>), Problem> {
    let cluster = clusters::find(&caller, &name).await?;
    refuse_suspended(&cluster)?;
    // A key with a role exists only where the hosts are new.
    if !caller.has_role_key() {
        account_settings::require_new_hosts(&app).await?;
    }
    let (token, expires) = seal(&caller, &cluster, &bundle(&app, &cluster).await?, app.clock.now())?;
    Ok((StatusCode::CREATED, Json(types::ClusterToken { token, expires_at: time_text(expires) })))
}

/// `GET /v1/clusters/{name}/connection`
pub async fn connection(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<Json<Connection>, Problem> {
    let cluster = clusters::find(&caller, &name).await?;
    let (id, ca_certificate) = (cluster.cluster_id(), bundle(&app, &cluster).await?.trusted_cas());
    let server = app.kubeconfig_server.server(&id, &app.base_domain, &app.endpoint).await;
    Ok(Json(Connection { id: id.to_string(), server: server.url, tls_server_name: server.tls_server_name, ca_certificate }))
}

/// The caller's token for `cluster`, and its expiry.
pub(crate) fn seal(caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle, now: Timestamp) -> Result<(String, Timestamp), Problem> {
    let (key, life_ends) = (caller.stored_key(), Timestamp::from_secs(now.plus(LIFE).as_secs()));
    let token = ClusterToken {
        user: caller.user().to_owned(),
        groups: key.spec.groups.clone(),
        key_id: caller.key().id.clone(),
        is_login: key.is_login(),
        role: caller.role_on(cluster.name()).ok_or_else(|| Problem::not_found("cluster", cluster.name()))?,
        settings_revision: caller.settings_revision(),
        expires: key.expires_at().map_or(life_ends, |at| at.min(life_ends)),
        key_expires: key.expires_at(),
    };
    let creators = if key.is_login() { Vec::new() } else { lineage::of_key(key) };
    let sealed = TokenKey::of(bundle).seal_with_creators(&token, &creators).map_err(|_| Problem::internal("failed to encrypt the cluster token"))?;
    Ok((sealed, token.expires))
}
