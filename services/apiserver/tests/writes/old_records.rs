//! Invalid records from older builds are served, repaired and deleted.

use http_body_util::BodyExt;
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_objects::stored;
use wheelhouse_schema::{FieldValidation, decode, protobuf, struct_catalog};

use super::*;

const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
const LIMITS: &str = "/spec/containers/0/resources/limits";

/// Writes a record directly to the store.
pub async fn store(h: &Harness, key: &str, value: bytes::Bytes) {
    h.store.commit(Command::Txn { txn: Txn::default().put(format!("/registry/{key}"), value), fence: None }).await.unwrap();
}

async fn store_bad_pod(h: &Harness) {
    let mut bad = h.post(&format!("{PODS}?dryRun=All"), &pod("a", "1Mi")).await.expect(201);
    bad.pointer_mut(LIMITS).unwrap()["memory"] = json!("64MB");
    bad["spec"]["containers"][0]["resources"]["requests"]["cpu"] = json!("0,5");
    bad["status"]["startTime"] = json!("-000001-01-01T00:00:00Z");
    store(h, "core/pods/default/a", stored::encode(&bad)).await;
}

#[tokio::test]
async fn lists_decode_in_every_encoding() {
    let h = Harness::for_pods().await;
    store_bad_pod(&h).await;
    store(&h, "core/pods/default/b", "not JSON".into()).await;
    h.post(PODS, &pod("c", "1Mi")).await.expect(201);
    let schema = &struct_catalog().kind("", "v1", "PodList").unwrap().schema;
    for path in ["/api/v1/pods", "/api/v1/pods?limit=5"] {
        let list = async |accept: &str| h.call("GET", path, Options { accept, ..Options::default() }).await;
        let from_json = decode(&list(JSON).await.text, schema, FieldValidation::Strict).unwrap().value;
        let from_protobuf = protobuf::decode(protobuf::open(&list(PROTOBUF).await.text).unwrap().raw, schema).unwrap();
        let from_yaml: Value = serde_norway::from_slice(&list(YAML).await.text).unwrap();
        for decoded in [from_json, from_protobuf, from_yaml] {
            let limits: Vec<_> = decoded["items"].as_array().unwrap().iter().map(|pod| pod.pointer(LIMITS).unwrap().clone()).collect();
            assert_eq!(limits, [json!({"cpu": "1"}), json!({"cpu": "1", "memory": "1Mi"})]);
        }
        assert_eq!(list("application/json;as=Table;v=v1;g=meta.k8s.io").await.body["rows"][0]["cells"][0], "a");
    }
}

#[tokio::test]
async fn watches_deliver_the_repaired_object() {
    let h = Harness::for_pods().await;
    let path = format!("{PODS}?watch=true&timeoutSeconds=60");
    let live = h.watch(&path).await;
    store_bad_pod(&h).await;
    let initial = h.watch(&path).await;
    let mut binary = h.send("GET", &path, Options { accept: PROTOBUF, ..Options::default() }).await.into_body();
    h.delete(&format!("{PODS}/a")).await.expect(200);
    for mut watch in [live, initial] {
        for expected in ["ADDED", "MODIFIED", "DELETED"] {
            let event = watch.next().await.unwrap();
            assert_eq!(event["type"], expected);
            assert_eq!(event["object"].pointer(LIMITS), Some(&json!({"cpu": "1"})));
        }
    }
    let frame = binary.frame().await.unwrap().unwrap().into_data().unwrap();
    assert!(String::from_utf8_lossy(&frame).contains("ADDED"));
}

#[tokio::test]
async fn reads_warn_until_a_write_repairs_the_record() {
    let h = Harness::for_pods().await;
    store_bad_pod(&h).await;
    let path = format!("{PODS}/a");
    let warning = r#"spec.containers[0].resources.limits.memory: the stored value "64MB" is invalid and is omitted; set a valid value"#;
    assert_eq!(h.get(&path).await.warnings()[0], warning);
    h.merge(&path, &json!({"metadata": {"labels": {"a": "b"}}})).await.expect(200);
    assert!(h.get(&path).await.warnings().is_empty());
}

#[tokio::test]
async fn apply_replaces_the_invalid_value() {
    let h = Harness::start().await;
    let path = format!("{CORE}/resourcequotas/a");
    let body = manifest("ResourceQuota", "spec: {hard: {memory: 10G}}");
    let mut quota = h.apply(&path, &body).await.expect(201);
    quota["spec"]["hard"]["memory"] = json!("10GB");
    store(&h, "core/resourcequotas/default/a", stored::encode(&quota)).await;
    assert_eq!(h.apply(&path, &body).await.expect(200)["spec"]["hard"]["memory"], "10G");
}

#[tokio::test]
async fn an_object_that_lost_a_required_field_can_be_finalized() {
    let h = Harness::start().await;
    let path = format!("{CORE}/persistentvolumeclaims/a");
    let body = manifest("PersistentVolumeClaim", "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1G}}}");
    let mut claim = h.apply(&path, body).await.expect(201);
    claim["spec"]["resources"]["requests"]["storage"] = json!("1GB");
    store(&h, "core/persistentvolumeclaims/default/a", stored::encode(&claim)).await;
    h.delete(&path).await.expect(200);
    h.merge(&path, &json!({"metadata": {"finalizers": null}, "spec": {"accessModes": null}})).await.expect(422);
    h.merge(&path, &json!({"metadata": {"finalizers": null}})).await.expect(200);
    h.get(&path).await.expect(404);
}

#[tokio::test]
async fn an_object_too_deep_to_parse_is_refused_and_an_old_one_can_be_deleted() {
    let h = Harness::with_thing().await;
    let path = format!("{THINGS}/a");
    let nested = |depth: usize| (0..depth).fold(json!("\"}"), |inner, _| json!({"a": inner}));
    let mut thing = h.get(&path).await.expect(200);
    // The body parses, but its managed fields are nested deeper.
    let deep = json!({"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "b"}, "spec": nested(125)});
    h.post(THINGS, &deep).await.expect_error(400, "could not be read back");
    thing["spec"] = nested(140);
    thing["metadata"]["labels"] = json!({"bad": 1, "good": "1"});
    store(&h, "example.com/things/default/a", stored::encode_versioned(&thing)).await;
    assert_eq!(h.get(&path).await.expect(200)["metadata"]["labels"], json!({"good": "1"}));
    h.delete(&path).await.expect(200);
}
