//! Copies of volumes: their state, copies on request, and restores of claims with their files. The cluster's own API server does the work.

use axum::Json;
use axum::http::{Method, StatusCode};
use serde_json::json;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::host::capabilities::{self, VOLUME_COPIES};
use wheelhouse_tenant_types::{CopyVolumesRequest, VolumeBackups};

use super::past::RestoreObjects;
use super::past_moment;
use super::relay::{self, Relayed};
use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::{ClusterReader, require_ready};
use crate::clusters::OnCluster;
use crate::hosts::require_hosts;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

const PATH: &str = "/wheelhouse/backup/volumes";

/// Fails with 409 unless the cluster is ready.
pub async fn status(app: &App, caller: &Caller, cluster: &Cluster) -> Result<VolumeBackups, Problem> {
    require_ready(cluster)?;
    require_support(app).await?;
    ClusterReader::as_service(app, caller, cluster, &bundle(app, cluster).await?)?.json(PATH, "application/json").await
}

/// Returns the claims whose copies it has ordered.
pub async fn order(app: &App, caller: &Caller, cluster: &Cluster, request: &CopyVolumesRequest) -> Result<VolumeBackups, Problem> {
    let is_name = |claim: &String| claim.split('/').map(str::is_empty).eq([false, false]);
    if !request.claim.as_ref().is_none_or(is_name) {
        return Err(Problem::invalid("claim", "must be NAMESPACE/NAME"));
    }
    require_support(app).await?;
    relay::send(app, caller, cluster, Method::POST, PATH, json!(request).to_string().into()).await?.json().await
}

pub async fn put_back(app: &App, caller: &Caller, cluster: &Cluster, request: RestoreObjects) -> Result<Relayed, Problem> {
    let request = RestoreObjects { at: past_moment("at", &request.at, app.clock.now())?.to_string(), ..request };
    record::describe(format!("restore of objects and their volumes to {}", request.at));
    record::dry_run(request.dry_run);
    require_support(app).await?;
    let mut body = json!(request);
    body["volumes"] = true.into();
    relay::send(app, caller, cluster, Method::POST, "/wheelhouse/backup/restore", body.to_string().into()).await
}

/// `GET /v1/clusters/{name}/backup/volumes`
pub async fn list(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<VolumeBackups>, Problem> {
    status(&app, &caller, &cluster).await.map(Json)
}

/// `POST /v1/clusters/{name}/backup/volumes`
pub async fn copy(OnCluster(app, caller, cluster): OnCluster, sent: Sent<CopyVolumesRequest>) -> Result<(StatusCode, Json<VolumeBackups>), Problem> {
    Ok((StatusCode::ACCEPTED, Json(order(&app, &caller, &cluster, &sent.read()?).await?)))
}

/// `POST /v1/clusters/{name}/backup/restore-volumes`
pub async fn restore(OnCluster(app, caller, cluster): OnCluster, sent: Sent<RestoreObjects>) -> Result<Relayed, Problem> {
    put_back(&app, &caller, &cluster, sent.read()?).await
}

async fn require_support(app: &App) -> Result<(), Problem> {
    require_hosts(app, |hosts| capabilities::all_have(hosts, VOLUME_COPIES)).await
}
