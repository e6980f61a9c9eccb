//! Every verb decodes its object in the same way.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::*;

const BAD_QUANTITY: &str = "quantities must match the regular expression";
const ADMISSION: &str = "/apis/admissionregistration.k8s.io/v1";

#[tokio::test]
async fn create_and_apply_store_the_same_values() {
    let h = Harness::for_pods().await;
    for (kind, fields, pointer, expected) in [
        ("ConfigMap", "data: {a: }", "/data/a", json!("")),
        ("Secret", "data: {a: }", "/data/a", json!("")),
        ("Secret", "stringData: {a: }", "/data/a", json!("")),
        ("Secret", "data:\n  a: |\n    aGVs\n    bG8=", "/data/a", json!("aGVsbG8=")),
        ("Secret", "data: {a: YR==}", "/data/a", json!("YQ==")),
        ("Service", "spec: {selector: {a: }, ports: [{port: 1}]}", "/spec/selector/a", json!("")),
        ("ResourceQuota", "spec: {hard: {cpu: 0.5, memory: }}", "/spec/hard", json!({"cpu": "500m", "memory": "0"})),
        ("Pod", "spec: {containers: [{name: c, image: i, args: [a, ~]}]}", "/spec/containers/0/args", json!(["a", ""])),
    ] {
        let collection = format!("{CORE}/{}s", kind.to_lowercase());
        let path = format!("{collection}/a");
        let body = manifest(kind, fields);
        let posted = h.raw("POST", &format!("{collection}?dryRun=All"), YAML, &body).await.expect(201);
        assert_eq!(posted.pointer(pointer), Some(&expected), "{fields}");
        let applied = h.apply(&path, &body).await.expect(201);
        assert_eq!(applied.pointer(pointer), Some(&expected), "{fields}");
        assert_eq!(h.apply(&path, &body).await.expect(200), applied, "a repeated apply changes nothing");
        h.delete(&path).await.expect(200);
    }
}

#[tokio::test]
async fn every_verb_refuses_a_bad_quantity() {
    let h = Harness::start().await;
    let quotas = format!("{CORE}/resourcequotas");
    let bad = |part: &str| json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "a"}, part: {"hard": {"memory": "64MB"}}});
    h.post(&quotas, &bad("spec")).await.expect_error(400, BAD_QUANTITY);
    let message = "failed to convert new object (/a; /v1, Kind=ResourceQuota) to proper version";
    h.apply(&format!("{quotas}/a"), bad("spec").to_string()).await.expect_error(500, message);
    h.post(&quotas, &named("a")).await.expect(201);
    for (path, part) in [("a", "spec"), ("a/status", "status")] {
        let path = format!("{quotas}/{path}?fieldManager=test");
        for (method, content_type, code) in [("PUT", JSON, 400), ("PATCH", MERGE, 422), ("PATCH", STRATEGIC, 422), ("PATCH", APPLY, 500)] {
            h.raw(method, &path, content_type, bad(part).to_string()).await.expect_error(code, BAD_QUANTITY);
        }
        let patch = json!([{"op": "add", "path": format!("/{part}"), "value": bad(part)[part]}]);
        h.raw("PATCH", &path, JSON_PATCH, patch.to_string()).await.expect_error(422, BAD_QUANTITY);
    }
}

#[tokio::test]
async fn apply_decodes_metadata() {
    let h = Harness::with_thing().await;
    let metadata = "metadata: {name: b, creationTimestamp: yesterday, labels: {a: }}";
    h.apply(&format!("{MAPS}/b"), format!("apiVersion: v1\nkind: ConfigMap\n{metadata}")).await.expect_error(500, "parsing time \"yesterday\"");
    h.apply(&format!("{THINGS}/b"), format!("apiVersion: example.com/v1\nkind: Thing\n{metadata}")).await.expect(201);
    assert_eq!(h.get(&format!("{THINGS}?labelSelector=a")).await.body["items"][0]["metadata"]["labels"], json!({"a": ""}));
}

fn pod_rules() -> Value {
    json!([{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"], "operations": ["CREATE"]}])
}

#[tokio::test]
async fn the_result_of_a_mutating_policy_is_decoded_and_defaulted() {
    let h = Harness::for_pods().await;
    let expression = "[JSONPatch{op: 'add', path: '/spec/containers/0/resources/limits/ephemeral-storage', value: object.metadata.name}]";
    let policy = json!({"metadata": {"name": "p"}, "spec": {
        "matchConstraints": {"resourceRules": pod_rules()}, "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}],
    }});
    h.post(&format!("{ADMISSION}/mutatingadmissionpolicies"), &policy).await.expect(201);
    let binding = json!({"metadata": {"name": "p"}, "spec": {"policyName": "p"}});
    h.post(&format!("{ADMISSION}/mutatingadmissionpolicybindings"), &binding).await.expect(201);
    let created = h.post(PODS, &pod("2000k", "1Mi")).await.expect(201);
    assert_eq!(created["spec"]["containers"][0]["resources"]["requests"]["ephemeral-storage"], "2M");
    let refused = h.post(PODS, &pod("64mb", "1Mi")).await.body;
    assert!(refused["message"].as_str().unwrap().contains(BAD_QUANTITY), "{refused}");
}

#[tokio::test]
async fn a_bad_quantity_from_a_webhook_is_refused() {
    let h = Harness::for_pods().await;
    let backend = common::pod::Pod::start(&h, |_, review| {
        let patch = STANDARD.encode(r#"[{"op": "add", "path": "/spec/containers/0/resources/limits/memory", "value": "64MB"}]"#);
        let response = json!({"uid": review["request"]["uid"], "allowed": true, "patchType": "JSONPatch", "patch": patch});
        json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
    })
    .await;
    add_webhook(&h, backend.client_config("/")).await;
    h.post(PODS, &pod("a", "1Mi")).await.expect_error(500, BAD_QUANTITY);
}

/// Registers a mutating webhook for new pods.
pub async fn add_webhook(h: &Harness, client_config: Value) {
    let configuration = json!({"metadata": {"name": "c"}, "webhooks": [{
        "name": "a.example.com", "clientConfig": client_config, "sideEffects": "None", "admissionReviewVersions": ["v1"], "rules": pod_rules(),
    }]});
    h.post(&format!("{ADMISSION}/mutatingwebhookconfigurations"), &configuration).await.expect(201);
}

#[tokio::test]
async fn a_patch_cannot_change_the_type() {
    let h = Harness::with_thing().await;
    h.post(MAPS, &named("a")).await.expect(201);
    for (collection, patch, message) in [
        (MAPS, json!({"kind": "Secret"}), "converting (v1.Secret) to (core.ConfigMap): unknown conversion"),
        (MAPS, json!({"apiVersion": "v2"}), r#"no kind "ConfigMap" is registered for version "v2""#),
        (THINGS, json!({"kind": "Other"}), r#"Other.example.com "a" is invalid: kind: Invalid value: "Other": must be Thing"#),
        (THINGS, json!({"apiVersion": "v2"}), r#"apiVersion: Invalid value: "v2": must be example.com/v1"#),
    ] {
        h.merge(&format!("{collection}/a"), &patch).await.expect_error(422, message);
    }
    assert_eq!(h.raw("PATCH", &format!("{MAPS}/a"), STRATEGIC, r#"{"kind": "Secret"}"#).await.expect(200)["kind"], "ConfigMap");
}

#[tokio::test]
async fn duplicate_keys_in_a_patch_follow_field_validation() {
    let h = Harness::start().await;
    h.post(MAPS, &named("a")).await.expect(201);
    let merge = r#"{"x": 1, "data": {"a": "1", "a": "2"}}"#;
    let merge_problems = [r#"duplicate field "data.a""#, r#"unknown field "x""#];
    let operations = r#"[{"op": "add", "op": "add", "x": 1, "path": "/data", "value": {"a": "2"}}]"#;
    let operation_problems = [r#"json patch duplicate field "[0].op""#, r#"json patch unknown field "[0].x""#];
    for (content_type, body, problems) in
        [(MERGE, merge, merge_problems), (STRATEGIC, merge, merge_problems), (JSON_PATCH, operations, operation_problems)]
    {
        let patch = async |validation: &str| h.raw("PATCH", &format!("{MAPS}/a?fieldValidation={validation}"), content_type, body).await;
        assert_eq!(patch("Warn").await.warnings(), problems);
        assert!(patch("Ignore").await.warnings().is_empty());
        patch("Strict").await.expect_error(422, &format!("strict decoding error: {}", problems.join(", ")));
    }
}

#[tokio::test]
async fn an_applied_list_item_without_its_key_reaches_validation() {
    let h = Harness::for_pods().await;
    let body = manifest("Pod", "spec: {containers: [{image: i}]}");
    h.apply(&format!("{PODS}/a"), body).await.expect_error(422, "spec.containers[0].name: Required value");
}

#[tokio::test]
async fn the_type_of_a_claim_template_is_ignored() {
    let h = Harness::start().await;
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}});
    let set = json!({"metadata": {"name": "a"}, "spec": {
        "selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": pod("a", "1Mi")["spec"]},
        "volumeClaimTemplates": [{"apiVersion": "apps/v1", "kind": "", "metadata": {"name": "data"}, "spec": spec}],
    }});
    let created = h.post("/apis/apps/v1/namespaces/default/statefulsets", &set).await.expect(201);
    assert_eq!(created["spec"]["volumeClaimTemplates"][0]["kind"], "PersistentVolumeClaim");
}

#[tokio::test]
async fn a_missing_required_quantity_is_zero() {
    let h = Harness::start().await;
    let slices = "/apis/resource.k8s.io/v1/resourceslices";
    let slice = |capacity: Value| {
        let devices = json!([{"name": "d", "capacity": {"b": capacity}}]);
        let spec = json!({"driver": "example.com", "allNodes": true, "pool": {"name": "p", "resourceSliceCount": 1}, "devices": devices});
        json!({"metadata": {"name": "a"}, "spec": spec})
    };
    h.post(slices, &slice(json!({"value": ""}))).await.expect_error(400, BAD_QUANTITY);
    h.post(slices, &slice(json!({"value": []}))).await.expect_error(400, BAD_QUANTITY);
    assert_eq!(h.post(slices, &slice(json!({}))).await.expect(201)["spec"]["devices"][0]["capacity"]["b"]["value"], "0");
}

#[tokio::test]
async fn status_write_without_a_selector_keeps_the_stored_one() {
    let h = Harness::start().await;
    let selector = json!({"matchLabels": {"app": "a"}});
    let template = json!({"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}});
    for resource in ["deployments", "replicasets", "daemonsets", "statefulsets"] {
        let collection = format!("/apis/apps/v1/namespaces/default/{resource}");
        h.post(&collection, &json!({"metadata": {"name": "a"}, "spec": {"selector": selector, "template": template}})).await.expect(201);
        let patched = h.raw("PATCH", &format!("{collection}/a/status"), MERGE, r#"{"spec": {"selector": null}}"#).await.expect(200);
        assert_eq!(patched["spec"]["selector"], selector, "{resource}");
    }
}
