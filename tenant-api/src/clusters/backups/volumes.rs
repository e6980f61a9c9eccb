//! Copies of volumes: their state, copies on request, and restores of claims with their files. The cluster's own API server does the work.

use axum::Json;
use axum::body::Bytes;
use axum::extract::Query;
use axum::http::{Method, StatusCode};
use serde_json::json;
use wheelhouse_kinds::core::persistentvolume::copies::CopyId;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{ClaimQuery, CopyVolumesRequest, RestoreVolumesRequest, VolumeBackups, VolumeCopies};

use super::past_moment;
use super::relay::{self, Relayed};
use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::{ClusterReader, require_ready};
use crate::clusters::OnCluster;
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

const PATH: &str = "/wheelhouse/backup/volumes";

/// Fails with 409 unless the cluster is ready.
pub async fn status(app: &App, caller: &Caller, cluster: &Cluster) -> Result<VolumeBackups, Problem> {
    require_ready(cluster)?;
    ClusterReader::as_service(app, caller, cluster, &bundle(app, cluster).await?)?.json(PATH, "application/json").await
}

/// Returns the claims whose copies it has ordered.
pub async fn order(app: &App, caller: &Caller, cluster: &Cluster, request: &CopyVolumesRequest) -> Result<VolumeBackups, Problem> {
    request.claim.as_deref().map(check_claim).transpose()?;
    relay::send(app, caller, cluster, Method::POST, PATH, json!(request).to_string().into()).await?.json().await
}

/// `claim` is `NAMESPACE/NAME`.
pub async fn copies_of(app: &App, caller: &Caller, cluster: &Cluster, claim: &str) -> Result<VolumeCopies, Problem> {
    check_claim(claim)?;
    let path = format!("/wheelhouse/backup/volume-copies?claim={}", escape(claim));
    relay::send(app, caller, cluster, Method::GET, &path, Bytes::new()).await?.json().await
}

pub async fn put_back(app: &App, caller: &Caller, cluster: &Cluster, mut request: RestoreVolumesRequest) -> Result<Relayed, Problem> {
    request.at = past_moment("at", &request.at, app.clock.now())?.to_string();
    if request.copy.as_ref().is_some_and(|copy| copy.parse::<CopyId>().is_err()) {
        return Err(Problem::invalid("copy", "must be the name of a copy, as the list of a claim's copies has it"));
    }
    record::describe(format!("restore of objects and their volumes to {}", request.at));
    record::dry_run(request.dry_run);
    let mut body = json!(request);
    body["volumes"] = true.into();
    body["cluster"] = cluster.name().into();
    relay::send(app, caller, cluster, Method::POST, "/wheelhouse/backup/restore", body.to_string().into()).await
}

/// `GET /v1/clusters/{name}/backup/volumes`
pub async fn list(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<VolumeBackups>, Problem> {
    status(&app, &caller, &cluster).await.map(Json)
}

/// `GET /v1/clusters/{name}/backup/volume-copies`
pub async fn history(OnCluster(app, caller, cluster): OnCluster, Query(query): Query<ClaimQuery>) -> Result<Json<VolumeCopies>, Problem> {
    copies_of(&app, &caller, &cluster, &query.claim).await.map(Json)
}

/// `POST /v1/clusters/{name}/backup/volumes`
pub async fn copy(OnCluster(app, caller, cluster): OnCluster, sent: Sent<CopyVolumesRequest>) -> Result<(StatusCode, Json<VolumeBackups>), Problem> {
    Ok((StatusCode::ACCEPTED, Json(order(&app, &caller, &cluster, &sent.read()?).await?)))
}

/// `POST /v1/clusters/{name}/backup/restore-volumes`
pub async fn restore(OnCluster(app, caller, cluster): OnCluster, sent: Sent<RestoreVolumesRequest>) -> Result<Relayed, Problem> {
    put_back(&app, &caller, &cluster, sent.read()?).await
}

fn check_claim(claim: &str) -> Result<(), Problem> {
    if claim.split('/').map(str::is_empty).eq([false, false]) { Ok(()) } else { Err(Problem::invalid("claim", "must be NAMESPACE/NAME")) }
}
