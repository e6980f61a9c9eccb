//! Discovery and OpenAPI. They list only what an account may use, because Argo CD lists and watches every resource that it discovers.

use std::sync::LazyLock;

use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::{API_VERSION, GROUP, SYSTEM_MINOR, VERSION};
use wheelhouse_schema::openapi::{Documents, Resource, V2_PROTOBUF_ACCEPTED, V2_PROTOBUF_CONTENT_TYPE};

use super::status::Failure;
use super::view::Kind;
use super::{Account, NAMESPACE};
use crate::state::App;

const VERBS: [&str; 7] = ["create", "delete", "get", "list", "patch", "update", "watch"];

static OPENAPI: LazyLock<Documents> = LazyLock::new(|| {
    let resources = Kind::ALL.map(|kind| Resource {
        group: GROUP.into(),
        version: VERSION.into(),
        kind: kind.name().into(),
        plural: kind.plural().into(),
        namespaced: true,
        verbs: VERBS.map(String::from).into(),
        subresources: Vec::new(),
        schema: None,
        props: Some(kind.schema().clone()),
    });
    Documents::of(SYSTEM_MINOR, resources.into())
});

pub(super) async fn version(State(app): State<App>, _: Account) -> Result<Json<Value>, Failure> {
    Ok(Json(app.system.read("/version").await?))
}

pub(super) async fn core_versions(_: Account) -> Json<Value> {
    Json(json!({"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": []}))
}

pub(super) async fn core_resources(_: Account) -> Json<Value> {
    let namespaces = json!({
        "name": "namespaces", "singularName": "namespace", "kind": "Namespace", "namespaced": false, "verbs": ["get", "list"], "shortNames": ["ns"],
    });
    Json(json!({"kind": "APIResourceList", "groupVersion": "v1", "resources": [namespaces]}))
}

/// kubectl reads the namespace to explain why an object was not found.
pub(super) async fn namespace(account: Account) -> Json<Value> {
    let metadata = json!({"name": NAMESPACE, "creationTimestamp": account.caller.tenant.metadata.creation_timestamp});
    Json(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata, "status": {"phase": "Active"}}))
}

pub(super) async fn namespaces(account: Account) -> Json<Value> {
    let Json(namespace) = namespace(account).await;
    Json(json!({"apiVersion": "v1", "kind": "NamespaceList", "metadata": {}, "items": [namespace]}))
}

pub(super) async fn group(_: Account) -> Json<Value> {
    let version = json!({"groupVersion": API_VERSION, "version": VERSION});
    Json(json!({"apiVersion": "v1", "kind": "APIGroup", "name": GROUP, "versions": [version], "preferredVersion": version}))
}

pub(super) async fn groups(account: Account) -> Json<Value> {
    let Json(group) = group(account).await;
    Json(json!({"apiVersion": "v1", "kind": "APIGroupList", "groups": [group]}))
}

pub(super) async fn resources(_: Account) -> Json<Value> {
    let resources = Kind::ALL.map(|kind| {
        let short_names: &[&str] = if kind == Kind::NodeGroup { &["ng"] } else { &[] };
        json!({
            "name": kind.plural(), "singularName": kind.name().to_lowercase(), "kind": kind.name(), "namespaced": true,
            "verbs": VERBS, "shortNames": short_names, "categories": ["all"],
        })
    });
    Json(json!({"apiVersion": "v1", "kind": "APIResourceList", "groupVersion": API_VERSION, "resources": resources}))
}

pub(super) async fn openapi_v2(_: Account, headers: HeaderMap) -> Response {
    let accept = headers.get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if V2_PROTOBUF_ACCEPTED.iter().any(|media_type| accept.contains(media_type)) {
        return ([(CONTENT_TYPE, V2_PROTOBUF_CONTENT_TYPE)], OPENAPI.v2_protobuf().json.clone()).into_response();
    }
    ([(CONTENT_TYPE, "application/json")], OPENAPI.v2().json.clone()).into_response()
}

pub(super) async fn openapi_index(_: Account) -> Json<Value> {
    let path = format!("apis/{API_VERSION}");
    Json(json!({"paths": {&path: {"serverRelativeURL": format!("/openapi/v3/{path}")}}}))
}

pub(super) async fn openapi_v3(_: Account) -> Result<Response, Failure> {
    let document = OPENAPI.v3(&format!("apis/{API_VERSION}")).ok_or_else(Failure::no_route)?;
    Ok(([(CONTENT_TYPE, "application/json")], document.json.clone()).into_response())
}
