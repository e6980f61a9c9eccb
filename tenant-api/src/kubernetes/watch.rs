//! Watches.
//!
//! Each watch has its own connection to the system control plane. On the shared HTTP/2 connection, a client that stops reading would use up
//! the flow-control window and the streams that all tenants' requests need.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use http_body_util::BodyExt;
use serde_json::Value;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep_until};
use wheelhouse_client::kubeconfig::client_of_file;
use wheelhouse_client::{Client, ResponseBody};

use super::Call;
use super::status::Failure;
use super::view::Format;
use super::write::decode_response;
use crate::auth::{Caller, impersonate};
use crate::problem::Problem;
use crate::state::live::Viewer;

/// How soon a watch ends after its account is suspended. Revoking the key ends it at once.
const RECHECK_INTERVAL: Duration = Duration::from_secs(30);

const PARAMETERS: [&str; 7] =
    ["labelSelector", "fieldSelector", "resourceVersion", "resourceVersionMatch", "sendInitialEvents", "allowWatchBookmarks", "timeoutSeconds"];

struct Watch {
    call: Call,
    source: ResponseBody,
    buffer: Vec<u8>,
    /// Reports the key's revocation and the process's shutdown.
    viewer: Viewer,
    recheck_at: Instant,
    _held: ([OwnedSemaphorePermit; 2], Client),
}

pub(super) async fn start(call: Call) -> Result<Response, Failure> {
    let app = &call.app;
    let slot = app.gateway.begin_watch(call.caller.id())?;
    let viewer = app.live.viewer(&call.caller)?;
    let client = client_of_file(&app.system_kubeconfig).map_err(|error| {
        tracing::error!(%error, "failed to load the system kubeconfig");
        Problem::unavailable("failed to start the watch; try again")
    })?;
    let client = impersonate(client.component_agent("wheelhouse-api", env!("CARGO_PKG_VERSION")), call.caller.id())?;
    let response = client.send(Method::GET, &format!("{}watch=true", call.url(&PARAMETERS)), None, Bytes::new()).await?;
    if !response.status().is_success() {
        return Err(Failure(decode_response(response).await?.1));
    }
    let recheck_at = Instant::now() + RECHECK_INTERVAL;
    let watch = Watch { call, source: response.into_body(), buffer: Vec::new(), viewer, recheck_at, _held: (slot, client) };
    let lines = futures::stream::unfold(watch, |mut watch| async move { Some((Ok::<_, Infallible>(watch.next().await?), watch)) });
    Ok(([(CONTENT_TYPE, "application/json")], Body::from_stream(lines)).into_response())
}

impl Watch {
    /// The next line. `None` ends the stream, and the client's next request finds out why.
    async fn next(&mut self) -> Option<String> {
        loop {
            self.viewer.look()?;
            if let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
                let event = serde_json::from_slice(self.buffer.drain(..=end).as_slice()).ok()?;
                return Some(format!("{}\n", self.render(event)));
            }
            tokio::select! {
                biased;
                () = sleep_until(self.recheck_at) => {
                    Caller::of(&self.call.app, self.call.caller.key()).await.ok().filter(|caller| !caller.tenant.spec.suspended)?;
                    self.recheck_at = Instant::now() + RECHECK_INTERVAL;
                }
                () = self.viewer.changed() => {}
                frame = self.source.frame() => self.buffer.extend_from_slice(frame?.ok()?.data_ref()?),
            }
        }
    }

    fn render(&self, mut event: Value) -> Value {
        let Call { format, kind, .. } = self.call;
        if event["type"] != "ERROR" {
            event["object"] = format.one(kind, &event["object"], self.call.app.now());
        }
        if event["type"] == "BOOKMARK" && format == Format::Table {
            event["object"]["rows"] = Value::Array(Vec::new());
        }
        event
    }
}
