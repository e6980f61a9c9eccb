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
use wheelhouse_base::phrases::BEING_IMPORTED;
use wheelhouse_kinds::fleet::{Cluster, conditions};

use crate::auth::Caller;
use crate::clusters::{self, import};
use crate::limits::MAX_BODY_BYTES;
use crate::problem::Problem;
use crate::state::App;

/// A cluster starts in about a second, and a small one is restored in a few.
pub const TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(250);

/// Middleware for the routes below `/v1/clusters/{name}/`.
pub async fn wait_for_cluster(State(app): State<App>, request: Request, next: Next) -> Result<Response, Problem> {
    let name = request.uri().path().strip_prefix("/v1/clusters/").and_then(|rest| Some(rest.split_once('/')?.0.to_owned()));
    // An upload is not buffered yet, so its handler retries.
    let Some(name) = name.filter(|_| !import::is_upload(&request)) else { return Ok(next.run(request).await) };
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

/// Fails with 409 if the cluster will not serve until its tenant acts.
pub fn refuse_lasting_state(cluster: &Cluster) -> Result<(), Problem> {
    let name = cluster.name();
    let ready = cluster.status.as_ref().and_then(|status| conditions::find(&status.conditions, conditions::READY));
    if cluster.is_deleting() {
        // It is about to become a 404.
        Ok(())
    } else if cluster.spec.suspended {
        Err(Problem::conflict(format!("cluster {name:?} is suspended; resume it with `wheelhouse cluster resume {name}`")))
    } else if ready.is_some_and(|ready| ready.reason == conditions::reason::RESTORE_FAILED) {
        Err(Problem::conflict(format!("cluster {name:?} could not be loaded from its archive; see `wheelhouse cluster get {name}`")))
    } else {
        Ok(())
    }
}

/// The 409 for a cluster's own 503, if its message reports an open import. The Cluster object does not tell that from a start.
pub fn open_import(message: &str) -> Option<Problem> {
    let detail = "the cluster's import is not finished; repeat `wheelhouse cluster import`, or delete the cluster";
    message.contains(BEING_IMPORTED).then(|| Problem::conflict(detail))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_states_that_need_the_tenant_are_conflicts() {
        let status = |suspended: bool, reason: &str| {
            let ready = json!({"type": "Ready", "status": "False", "reason": reason, "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"});
            let cluster = json!({"metadata": {}, "spec": {"suspended": suspended}, "status": {"conditions": [ready]}});
            refuse_lasting_state(&serde_json::from_value(cluster).unwrap()).err().map(|problem| problem.status.as_u16())
        };
        assert_eq!([status(true, "Proven"), status(false, "RestoreFailed")], [Some(409); 2]);
        assert_eq!(["Suspended", "NotProven", "Restoring", "NoQuorum"].map(|reason| status(false, reason)), [None; 4]);
    }
}
