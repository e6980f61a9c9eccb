//! The cases of Kubernetes 1.37's conformance suite for these kinds that need no kubelet. Each test quotes its case's name.

use super::*;

/// "CRUD Tests certificates.k8s.io/v1 ClusterTrustBundles"
#[tokio::test]
async fn trust_bundles_support_every_operation() {
    let h = Harness::of(minor(37)).await;
    expect_discovered(&h, &["clustertrustbundles"]).await;
    let object = bundle("example.com:signer:a", SIGNER, &authority().certificate_pem());
    every_write(&h, BUNDLES, &object, "", "spec", &json!({"trustBundle": authority().certificate_pem()})).await;
    list_and_delete_by_label(&h, BUNDLES, BUNDLES, object).await;
}

/// "PodCertificateRequest API should support PodCertificateRequest API operations"
#[tokio::test]
async fn pod_certificate_requests_support_every_operation() {
    let h = Harness::of(minor(37)).await;
    expect_discovered(&h, &["podcertificaterequests", "podcertificaterequests/status"]).await;
    let key = EcKey::generate().unwrap();
    let object = request("a", &key);
    every_write(&h, REQUESTS, &object, "", "metadata", &json!({"labels": {"changed": "yes"}})).await;
    every_write(&h, REQUESTS, &object, "/status", "status", &issued(&key, 0, HOUR)).await;
    list_and_delete_by_label(&h, REQUESTS, "/apis/certificates.k8s.io/v1/podcertificaterequests", object).await;
}

/// "Projected PodCertificate should reject pod creation when MaxExpirationSeconds exceeds maximum (91d)"
#[tokio::test]
async fn a_pod_may_not_request_more_than_91_days() {
    expect_bound(91 * 24 * HOUR, 1, "maxExpirationSeconds must be <= 7862400").await;
}

/// "Projected PodCertificate should reject pod creation when MaxExpirationSeconds is less than minimum (1h)"
#[tokio::test]
async fn a_pod_may_not_request_less_than_an_hour() {
    expect_bound(HOUR, -1, "maxExpirationSeconds must be >= 3600").await;
}

async fn expect_bound(seconds: i64, beyond: i64, message: &str) {
    let h = Harness::of(minor(37)).await;
    h.post(ACCOUNTS, &json!({"metadata": {"name": "default"}})).await.expect(201);
    h.post(PODS, &pod("web", seconds + beyond)).await.expect_error(422, message);
    h.post(PODS, &pod("web", seconds)).await.expect(201);
}

async fn expect_discovered(h: &Harness, resources: &[&str]) {
    let has = |list: &Value, field: &str, value: &str| list.as_array().unwrap().iter().any(|entry| entry[field] == value);
    assert!(has(&h.get("/apis").await.expect(200)["groups"], "name", GROUP));
    assert!(has(&h.get("/apis/certificates.k8s.io").await.expect(200)["versions"], "version", "v1"));
    let version = h.get("/apis/certificates.k8s.io/v1").await.expect(200);
    assert!(resources.iter().all(|name| has(&version["resources"], "name", name)), "{version}");
}

/// Sets `fields` of `part` with a PUT and with each type of patch. Each write gets a new object, and a watch must see its whole life.
async fn every_write(h: &Harness, collection: &str, object: &Value, subresource: &str, part: &str, fields: &Value) {
    let name = object["metadata"]["name"].as_str().unwrap();
    let (path, fields) = (format!("{collection}/{name}"), fields.as_object().unwrap());
    let with_fields = |mut object: Value| {
        fields.iter().for_each(|(field, value)| object[part][field] = value.clone());
        object
    };
    let mut events = watch(h, collection).await;
    for format in ["json", "apply-patch+yaml", "strategic-merge-patch+json", "merge-patch+json", "json-patch+json"] {
        let created = h.post(collection, object).await.expect(201);
        assert_eq!(h.get(&path).await.expect(200), created);
        let (method, body): (&str, Value) = match format {
            "json" => ("PUT", with_fields(created)),
            "json-patch+json" => {
                ("PATCH", fields.iter().map(|(field, value)| json!({"op": "add", "path": format!("/{part}/{field}"), "value": value})).collect())
            }
            _ => ("PATCH", with_fields(json!({"apiVersion": object["apiVersion"], "kind": object["kind"], "metadata": {"name": name}}))),
        };
        let force = if format == "apply-patch+yaml" { "&force=true" } else { "" };
        let (content_type, body) = (format!("application/{format}"), body.to_string());
        let options = Options { content_type: &content_type, body: body.as_bytes(), ..Options::default() };
        let written = h.call(method, &format!("{path}{subresource}?fieldManager=test{force}"), options).await.expect(200);
        assert!(fields.iter().all(|(field, value)| written[part][field] == *value), "{format}: {written}");
        assert_eq!(h.get(&format!("{path}{subresource}")).await.expect(200), written);
        h.delete(&path).await.expect(200);
        h.get(&path).await.expect(404);
        for type_ in ["ADDED", "MODIFIED", "DELETED"] {
            expect_event(&mut events, type_, name).await;
        }
    }
}

async fn list_and_delete_by_label(h: &Harness, collection: &str, all_namespaces: &str, mut object: Value) {
    let other = h.post(collection, &object).await.expect(201);
    object["metadata"] = json!({"generateName": format!("{}-", other["metadata"]["name"].as_str().unwrap()), "labels": {"selected": "yes"}});
    let selected = h.post(collection, &object).await.expect(201);
    let uids = |list: Value| -> Value { list["items"].as_array().unwrap().iter().map(|item| item["metadata"]["uid"].clone()).collect() };
    for path in [collection, all_namespaces] {
        assert_eq!(uids(h.get(&format!("{path}?labelSelector=selected")).await.expect(200)), json!([selected["metadata"]["uid"]]));
    }
    h.delete(&format!("{collection}?labelSelector=selected")).await.expect(200);
    assert_eq!(uids(h.get(collection).await.expect(200)), json!([other["metadata"]["uid"]]));
}
