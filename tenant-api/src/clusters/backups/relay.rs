//! Relays slow requests to a tenant's cluster, and streams their responses.
//!
//! An export can be as large as the cluster, and this process serves all tenants. So it buffers one chunk per request, and limits requests
//! in number and time. A response that breaks off reaches the client as a broken stream, never as a shorter document.

use std::io;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE, USER_AGENT};
use axum::http::{Method, Request, StatusCode};
use axum::response::{IntoResponse, Response};
use http_body_util::{BodyExt, Limited};
use serde::de::DeserializeOwned;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::time::{Instant, timeout_at};
use wheelhouse_client::{ResponseBody, TransportError};
use wheelhouse_kinds::fleet::Cluster;

use crate::auth::Caller;
use crate::cluster_access::reader::{require_ready, unreachable};
use crate::cluster_access::{Connection, bundle};
use crate::host_routes;
use crate::problem::{Problem, open_import};
use crate::state::App;

/// Concurrent requests of one account in this process. Further ones get a 429.
const MAX_REQUESTS: usize = 4;
/// For the whole exchange: 1 GB at 15 Mbit/s.
const TIMEOUT: Duration = Duration::from_secs(600);
/// Of a response that is decoded here: the outcomes of about 50,000 objects.
const MAX_DECODED_BYTES: usize = 8 << 20;
/// Of an error, which may list the periods that can be restored.
const MAX_ERROR_BYTES: usize = 64 << 10;

const JSON: &str = "application/json";

/// A successful response whose body is still to be read. It holds one of the account's permits.
pub struct Relayed {
    body: ResponseBody,
    deadline: Instant,
    _permit: OwnedSemaphorePermit,
}

/// Sends a request to any ready replica, as the caller. An error carries the cluster's own message.
pub async fn send(app: &App, caller: &Caller, cluster: &Cluster, method: Method, path: &str, body: Bytes) -> Result<Relayed, Problem> {
    if cluster.spec.suspended || cluster.is_deleting() {
        require_ready(cluster)?;
    }
    let permit = app.relay_permits.limited_to(cluster.namespace(), MAX_REQUESTS).try_acquire_owned().map_err(|_| {
        Problem::too_many(
            format!("this account already runs {MAX_REQUESTS} exports, diffs, checks or restores of objects; wait for one to finish"),
            2,
        )
    })?;
    let connection = Connection::as_caller(app, caller, cluster, &bundle(app, cluster).await?)?;
    let writes = method != Method::GET;
    let request = Request::builder().method(method).uri(path).header(ACCEPT, JSON).header(CONTENT_TYPE, JSON).header(USER_AGENT, "wheelhouse-api");
    let request = request.body(body).map_err(|_| Problem::bad_request("the URL is too long"))?;
    let deadline = Instant::now() + TIMEOUT;
    let (head, body) = match timeout_at(deadline, connection.send(request)).await {
        Ok(Ok(response)) => response.into_parts(),
        Ok(Err(TransportError::Connect { .. })) => return Err(require_ready(cluster).err().unwrap_or_else(unreachable)),
        _ if writes => return Err(Problem::unknown("the cluster did not respond, and may have restored some objects; a dry run shows the rest")),
        _ => return Err(unreachable()),
    };
    let relayed = Relayed { body, deadline, _permit: permit };
    if head.status.is_success() {
        return Ok(relayed);
    }
    if head.status == StatusCode::FORBIDDEN {
        // A cluster that has not loaded its objects has no role bindings.
        require_ready(cluster)?;
    }
    let message = relayed.collect(MAX_ERROR_BYTES).await.and_then(|body| host_routes::message(&body));
    Err(refusal(head.status, message.unwrap_or_else(|| format!("the cluster returned {}", head.status))))
}

fn refusal(code: StatusCode, message: String) -> Problem {
    match code.as_u16() {
        400 => Problem::bad_request(message),
        403 => Problem::new(code, "forbidden", "Not allowed", message),
        409 => Problem::conflict(message),
        413 => Problem::new(code, "too-large", "The selection is too large", message),
        422 => Problem::new(code, "moment-unreachable", "The moment cannot be restored", message),
        429 => Problem::too_many(message, 2),
        503 => open_import(&message).unwrap_or_else(|| Problem::unavailable(message)),
        504 => Problem::unknown(message),
        _ => Problem::cluster_error(message),
    }
}

impl Relayed {
    pub async fn json<T: DeserializeOwned>(self) -> Result<T, Problem> {
        let body = self.collect(MAX_DECODED_BYTES).await;
        let body = body
            .ok_or_else(|| Problem::cluster_error("the cluster's response is incomplete or too large to show here; use the `wheelhouse` command"))?;
        wheelhouse_schema::untrusted::from_slice(&body)
            .map_err(|error| Problem::cluster_error(format!("cannot decode the cluster's response: {error}")))
    }

    async fn collect(self, limit: usize) -> Option<Bytes> {
        let collected = timeout_at(self.deadline, Limited::new(Body::new(self.body), limit).collect()).await;
        Some(collected.ok()?.ok()?.to_bytes())
    }

    /// Sends the body's chunks and then `None`. Stops early if the cluster fails or the client leaves.
    async fn forward(mut self, chunks: mpsc::Sender<Option<Bytes>>) -> Option<()> {
        loop {
            let frame = tokio::select! {
                frame = self.body.frame() => frame,
                () = chunks.closed() => return None,
            };
            let Some(frame) = frame else { break };
            if let Ok(chunk) = frame.ok()?.into_data() {
                chunks.send(Some(chunk)).await.ok()?;
            }
        }
        // The client may start its next request as soon as it sees the end.
        drop(self);
        chunks.send(None).await.ok()
    }
}

impl IntoResponse for Relayed {
    fn into_response(self) -> Response {
        let (sender, receiver) = mpsc::channel(1);
        // A task, because the body of a client that stops reading is not polled and would never see its deadline.
        tokio::spawn(timeout_at(self.deadline, self.forward(sender)));
        let chunks = futures::stream::try_unfold(receiver, |mut receiver| async move {
            let chunk = receiver.recv().await.ok_or_else(|| io::Error::other("the cluster's response broke off or took too long"))?;
            io::Result::Ok(chunk.map(|chunk| (chunk, receiver)))
        });
        ([(CONTENT_TYPE, JSON), (CACHE_CONTROL, "no-store")], Body::from_stream(chunks)).into_response()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use futures::{Stream, StreamExt, stream};
    use tokio::sync::Semaphore;

    use super::*;

    fn relayed(permits: &Arc<Semaphore>, within: Duration, chunks: impl Stream<Item = io::Result<&'static str>> + Send + 'static) -> Body {
        let body = Body::from_stream(chunks).map_err(Into::into).boxed_unsync();
        let permit = Arc::clone(permits).try_acquire_owned().expect("a free permit");
        Relayed { body, deadline: Instant::now() + within, _permit: permit }.into_response().into_body()
    }

    #[tokio::test]
    async fn broken_response_does_not_look_complete() {
        let permits = Arc::new(Semaphore::new(1));
        let whole = relayed(&permits, TIMEOUT, stream::iter([Ok("[1,"), Ok("2]")])).collect().await;
        assert_eq!(whole.expect("a whole body").to_bytes(), "[1,2]");
        let broken = relayed(&permits, TIMEOUT, stream::iter([Ok("[1,"), Err(io::Error::other("reset"))]));
        assert!(broken.collect().await.is_err());
    }

    #[tokio::test]
    async fn client_that_stops_reading_loses_its_permit_at_the_deadline() {
        let permits = Arc::new(Semaphore::new(1));
        let unread = relayed(&permits, Duration::from_millis(10), stream::repeat("x").map(Ok));
        assert!(permits.acquire().await.is_ok());
        assert!(unread.collect().await.is_err());
    }

    #[tokio::test]
    async fn client_that_leaves_frees_its_permit() {
        let permits = Arc::new(Semaphore::new(1));
        drop(relayed(&permits, TIMEOUT, stream::pending()));
        assert!(tokio::time::timeout(TIMEOUT / 20, permits.acquire()).await.is_ok());
    }
}
