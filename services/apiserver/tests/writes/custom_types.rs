//! The `kind`, `apiVersion` and metadata of a custom resource, which Kubernetes decodes without a Go type.

use super::*;

#[tokio::test]
async fn a_write_without_kind_or_version_is_refused() {
    let h = Harness::with_thing().await;
    let missing_kind = "Object 'Kind' is missing in '{";
    h.post(THINGS, &json!({"apiVersion": "example.com/v1", "metadata": {"name": "b"}})).await.expect_error(400, missing_kind);
    h.post(THINGS, &json!({"kind": "Thing", "metadata": {"name": "b"}})).await.expect_error(400, "the API version in the data () does not match");
    h.merge(&format!("{THINGS}/a"), &json!({"kind": null})).await.expect_error(422, missing_kind);
    h.merge(&format!("{THINGS}/a"), &json!({"kind": 1})).await.expect_error(422, "couldn't get version/kind");
}

#[tokio::test]
async fn only_a_status_write_ignores_another_kind() {
    let h = Harness::with_thing().await;
    let add_status = json!([{"op": "add", "path": "/spec/versions/0/subresources/status", "value": {}}]);
    let definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com";
    h.raw("PATCH", definition, JSON_PATCH, add_status.to_string()).await.expect(200);
    let (path, status_path) = (format!("{THINGS}/a"), format!("{THINGS}/a/status"));

    let mut object = h.get(&path).await.expect(200);
    object["kind"] = json!("Other");
    object["status"] = json!({"count": 1});
    h.put(&path, &object).await.expect_error(422, "must be Thing");
    let put = h.put(&status_path, &object).await.expect(200);
    assert_eq!((&put["kind"], &put["status"]), (&json!("Thing"), &json!({"count": 1})));

    let patch = json!({"kind": "Other", "status": {"count": 2}});
    h.merge(&path, &patch).await.expect_error(422, "must be Thing");
    let patched = h.merge(&status_path, &patch).await.expect(200);
    assert_eq!((&patched["kind"], &patched["status"]), (&json!("Thing"), &json!({"count": 2})));
}

#[tokio::test]
async fn an_applied_malformed_deletion_time_is_unset() {
    let h = Harness::with_thing().await;
    let object = json!({"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "a", "deletionTimestamp": "soon"}});
    let applied = h.apply(&format!("{THINGS}/a"), object.to_string()).await.expect(200);
    assert_eq!(applied["metadata"].get("deletionTimestamp"), None);
}

#[tokio::test]
async fn a_float_keeps_its_last_digit() {
    let h = Harness::with_thing().await;
    let path = format!("{THINGS}/a");
    h.merge(&path, &json!({"spec": {"ratio": 0.985_690_694_632_869_5}})).await.expect(200);
    let text = String::from_utf8(h.get(&path).await.text).unwrap();
    assert!(text.contains(r#""ratio":0.9856906946328695}"#), "{text}");
}
