//! A cluster's Prometheus metrics, for a scraper that has an API key and no kubeconfig.

use axum::extract::{Path, Query, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::auth::Caller;
use crate::cluster_access::reader::ClusterReader;
use crate::clusters;
use crate::limits::permits::holding;
use crate::problem::Problem;
use crate::state::App;

/// Scrapes of one account in this process, each of which may hold a page. Further ones wait.
const MAX_SCRAPES: usize = 8;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct MetricsQuery {
    /// `apiserver`, which is the default, `scheduler` or `controller-manager`.
    component: Option<String>,
}

/// `GET /v1/clusters/{name}/metrics`
pub async fn get(State(app): State<App>, caller: Caller, Path(name): Path<String>, Query(query): Query<MetricsQuery>) -> Result<Response, Problem> {
    let cluster = clusters::find(&caller, &name).await?;
    let component = query.component.as_deref().unwrap_or("apiserver");
    if !matches!(component, "apiserver" | "scheduler" | "controller-manager") {
        return Err(Problem::bad_request(format!("invalid component {component:?}: must be apiserver, scheduler or controller-manager")));
    }
    let permit = app.read_permits.limited_to(&format!("scrapes/{}", caller.id()), MAX_SCRAPES).acquire_owned().await;
    let permit = permit.expect("the semaphore is never closed");
    let page = ClusterReader::open(&app, &caller, &cluster).await?.bytes(&format!("/metrics?component={component}"), "text/plain").await?;
    Ok(([(CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], holding(page, permit)).into_response())
}
