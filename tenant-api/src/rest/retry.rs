//! Keeps the 503 for outages. A tenant can also stop a cluster from serving, by creating, restoring, suspending, resuming or deleting it.
//!
//! A 503 means that nothing was done, so a request inside such a cluster is repeated until the state passes. A state that lasts is a 409.
//! The cluster's status is read only after a 503: it lags, and a cluster often serves while it is not Ready.

use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::Response;
use tokio::time::Instant;

use crate::auth::Caller;
use crate::cluster_access::availability::{TIMEOUT, refuse_lasting_state};
use crate::clusters;
use crate::limits::{MAX_BODY_BYTES, is_upload};
use crate::problem::Problem;
use crate::state::App;

const PAUSE: Duration = Duration::from_millis(250);

/// Middleware for the routes below `/v1/clusters/{name}/`.
pub async fn wait_for_cluster(State(app): State<App>, request: Request, next: Next) -> Result<Response, Problem> {
    let name = request.uri().path().strip_prefix("/v1/clusters/").and_then(|rest| Some(rest.split_once('/')?.0.to_owned()));
    // An upload is not buffered yet, so its handler retries.
    let Some(name) = name.filter(|_| !is_upload(&request)) else { return Ok(next.run(request).await) };
    let (parts, body) = request.into_parts();
    let body = axum::body::to_bytes(body, MAX_BODY_BYTES).await.map_err(|_| Problem::too_large(MAX_BODY_BYTES))?;
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let response = next.clone().run(Request::from_parts(parts.clone(), Body::from(body.clone()))).await;
        // A replica that stops can cut a request off, and only a read is known to have changed nothing then.
        let may_repeat =
            response.status() == StatusCode::SERVICE_UNAVAILABLE || (response.status() == StatusCode::GATEWAY_TIMEOUT && parts.method.is_safe());
        if !may_repeat || Instant::now() + PAUSE > deadline {
            return Ok(response);
        }
        let caller = Caller::of_request(&app, &parts).await?;
        refuse_lasting_state(&clusters::find(&caller, &name).await?)?;
        tokio::time::sleep(PAUSE).await;
    }
}
