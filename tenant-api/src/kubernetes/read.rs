//! Get and list.

use axum::Json;
use axum::response::{IntoResponse, Response};
use serde_json::Value;

use super::status::Failure;
use super::{Call, NAMESPACE, watch};

const LIST_PARAMETERS: [&str; 6] = ["labelSelector", "fieldSelector", "limit", "continue", "resourceVersion", "resourceVersionMatch"];

pub(super) async fn get(call: Call) -> Result<Json<Value>, Failure> {
    let stored: Value = call.caller.client().read(&call.url(&[])).await?;
    Ok(Json(call.format.one(call.kind, &stored, call.app.now())))
}

pub(super) async fn list(mut call: Call) -> Result<Response, Failure> {
    if let Some(selector) = call.query.get_mut("fieldSelector") {
        *selector = with_stored_namespace(selector, &call.caller.namespace());
    }
    if call.query.get("watch").is_some_and(|value| value != "0" && !value.eq_ignore_ascii_case("false")) {
        return watch::start(call).await;
    }
    let list: Value = call.caller.client().read(&call.url(&LIST_PARAMETERS)).await?;
    Ok(Json(call.format.list(call.kind, &list, call.app.now())).into_response())
}

fn with_stored_namespace(selector: &str, stored: &str) -> String {
    let terms = selector.split(',').map(|term| match term.rsplit_once('=') {
        Some((field, NAMESPACE)) if field.starts_with("metadata.namespace") => format!("{field}={stored}"),
        _ => term.to_owned(),
    });
    terms.collect::<Vec<_>>().join(",")
}
