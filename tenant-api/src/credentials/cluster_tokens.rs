//! Cluster tokens, and what a client needs to use one. Issuing a token writes nothing.

use axum::Json;
use axum::http::{HeaderMap, StatusCode};
use wheelhouse_tenant_types::{self as types, Connection};

use crate::cluster_access::{bundle, refuse_suspended, seal_token};
use crate::clusters::OnCluster;
use crate::credentials::time_text;
use crate::problem::Problem;

/// `POST /v1/clusters/{name}/tokens`. The caller's address is not checked here: the host checks the one that the token is used from.
pub async fn create(OnCluster(app, caller, cluster): OnCluster) -> Result<(StatusCode, Json<types::ClusterToken>), Problem> {
    refuse_suspended(&cluster)?;
    let (token, expires) = seal_token(&caller, &cluster, &bundle(&app, &cluster).await?, app.clock.now())?;
    Ok((StatusCode::CREATED, Json(types::ClusterToken { token, expires_at: time_text(expires) })))
}

/// `GET /v1/clusters/{name}/connection`
pub async fn connection(OnCluster(app, _, cluster): OnCluster, headers: HeaderMap) -> Result<Json<Connection>, Problem> {
    let (id, ca_certificate) = (cluster.cluster_id(), bundle(&app, &cluster).await?.trusted_cas());
    let mut server = app.kubeconfig_server.server(&id, &app.base_domain, &app.endpoint).await;
    crate::old_clients::adapt_server_url(&headers, &mut server.url);
    Ok(Json(Connection { id: id.to_string(), server: server.url, tls_server_name: server.tls_server_name, ca_certificate }))
}
