//! Calls the routes that hosts and their clusters serve only to this service.

use axum::body::{Body, Bytes};
use axum::http::{Method, StatusCode};
use http_body_util::{BodyExt, Limited};
use wheelhouse_client::Client;
use wheelhouse_meta::Status;

/// Starts the routes that hosts serve only to this service, outside RBAC.
pub(crate) const HOST_PREFIX: &str = "/wheelhouse/host/";

/// Where the system cluster serves an account's log, and takes its events.
pub(crate) fn account_path(account: &str) -> String {
    format!("{HOST_PREFIX}accounts/{account}/audit")
}

/// Sends a JSON body, or a GET without one, and reads at most `limit` bytes of the response. The error is the cause of the failure.
pub async fn call(client: &Client, path: &str, body: Option<Bytes>, limit: usize) -> Result<(StatusCode, Bytes), String> {
    let (method, content_type) = if body.is_some() { (Method::POST, Some("application/json")) } else { (Method::GET, None) };
    let (head, body) = client.send(method, path, content_type, body.unwrap_or_default()).await.map_err(|error| error.to_string())?.into_parts();
    Ok((head.status, Limited::new(Body::new(body), limit).collect().await.map_err(|error| error.to_string())?.to_bytes()))
}

/// The message of a failed response, if its body is a `Status`.
pub fn message(body: &[u8]) -> Option<String> {
    serde_json::from_slice::<Status>(body).ok().map(|status| status.message)
}
