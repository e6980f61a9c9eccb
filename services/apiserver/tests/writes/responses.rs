//! Responses to requests for things that do not exist yet, and content negotiation.

use super::*;

#[tokio::test]
async fn a_write_to_scale_sets_a_missing_replicas_field() {
    let h = Harness::with_thing().await;
    let scale = format!("{THINGS}/a/scale?fieldManager=test");
    h.get(&scale).await.expect_error(500, r#"the spec replicas field ".spec.size.count" does not exist"#);
    h.merge(&scale, &json!({})).await.expect_error(400, r#"the spec replicas field ".spec.size.count" cannot be empty"#);
    let whole = r#"{"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "a"}, "spec": {"replicas": 2}}"#;
    let replace = r#"[{"op": "replace", "path": "/spec/replicas", "value": 2}]"#;
    for (method, content_type, body) in [("PATCH", MERGE, whole), ("PATCH", JSON_PATCH, replace), ("PUT", JSON, whole), ("PATCH", APPLY, whole)] {
        h.raw(method, &scale, content_type, body).await.expect(200);
        assert_eq!(h.get(&format!("{THINGS}/a")).await.body["spec"], json!({"size": {"count": 2}}));
        h.merge(&format!("{THINGS}/a"), &json!({"spec": null})).await.expect(200);
    }
    h.apply(&format!("{THINGS}/a/scale"), whole.replace('2', "2.5")).await.expect(500);
    assert_eq!(h.merge(&scale, &json!({"spec": {"replicas": 1, "x": 1}})).await.warnings(), [r#"unknown field "spec.x""#]);
}

#[tokio::test]
async fn only_custom_resources_accept_a_subtype_wildcard() {
    let h = Harness::with_thing().await;
    let get = async |path: &str, accept: &str| h.call("GET", path, Options { accept, ..Options::default() }).await;
    assert_eq!(get(THINGS, "application/*").await.expect(200)["kind"], "ThingList");
    get(THINGS, "text/html").await.expect_error(406, "only the following media types are accepted");
    get(MAPS, "application/*").await.expect(406);
    h.raw("PATCH", &format!("{THINGS}/a"), JSON, "{}").await.expect_error(415, "accepted media types include");
}

#[tokio::test(start_paused = true)]
async fn a_watch_from_a_future_revision_gets_no_bookmark() {
    let h = Harness::start().await;
    let path = format!("{MAPS}?watch=true&resourceVersion=999999&allowWatchBookmarks=true&timeoutSeconds=5");
    assert_eq!(h.watch(&path).await.next().await, None);
    let mut events = h.watch(&format!("{path}&sendInitialEvents=true&resourceVersionMatch=NotOlderThan")).await;
    let event = events.next().await.unwrap();
    assert_eq!((&event["type"], &event["object"]["code"]), (&json!("ERROR"), &json!(504)));
    assert_eq!(events.next().await, None);
}

#[tokio::test]
async fn a_webhook_without_its_service_names_the_service() {
    let h = Harness::for_pods().await;
    decoding::add_webhook(&h, json!({"service": {"namespace": "default", "name": "none"}})).await;
    h.post(PODS, &pod("a", "1Mi")).await.expect_error(500, r#": service "none" not found"#);
}
