//! Warnings reach the client on every verb, also with a refusal.

use std::sync::Arc;

use wheelhouse_apiserver::{ConnectionInfo, Origin};

use super::*;

#[tokio::test]
async fn warnings_of_a_kind_are_sent_on_every_verb() {
    let h = Harness::start().await;
    let services = format!("{CORE}/services");
    let spec = json!({"clusterIP": "None", "sessionAffinity": "ClientIP", "selector": {"a": "b"}});
    let mut service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "a"}, "spec": spec});
    let expected = ["spec.SessionAffinity is ignored for headless services"];
    assert_eq!(h.post(&services, &service).await.warnings(), expected);
    for (method, content_type) in [("PUT", JSON), ("PATCH", MERGE), ("PATCH", STRATEGIC), ("PATCH", APPLY)] {
        assert_eq!(h.raw(method, &format!("{services}/a?fieldManager=test"), content_type, service.to_string()).await.warnings(), expected);
    }
    h.apply(&format!("{CORE}/resourcequotas/a"), manifest("ResourceQuota", "spec: {hard: {services: 1}}")).await.expect(201);
    service["metadata"]["name"] = json!("b");
    let refused = h.post(&services, &service).await;
    assert_eq!(refused.warnings(), expected);
    refused.expect(403);
}

#[tokio::test]
async fn field_names_are_escaped_and_duplicate_owners_share_a_warning() {
    let h = Harness::start().await;
    let owners = ["1", "1", "2", "2"].map(|uid| json!({"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": uid}));
    let warnings = h.post(MAPS, &json!({"metadata": {"name": "a", "ownerReferences": owners}, "a\"\n": 1})).await.warnings();
    assert_eq!(warnings[0], r#"unknown field "a\"\n""#);
    assert!(warnings[1].ends_with("duplicate UID(s) observed: 1, 2"), "{warnings:?}");
}

#[tokio::test]
async fn an_extra_space_before_the_bearer_token_is_explained() {
    let h = Harness::start().await;
    let origin = Origin::Network(Arc::new(ConnectionInfo::new(([192, 0, 2, 1], 1).into(), Vec::new())));
    let response = h.server.handle(origin, http::Request::get(MAPS).header("authorization", "Bearer  token").body(String::new()).unwrap()).await;
    assert_eq!(response.status(), 403);
    let expected = "299 - \"the provided Authorization header contains extra space before the bearer token, and is ignored\"";
    assert_eq!(response.headers()["warning"], expected);
}
