//! Rules for the metadata of every kind.

use wheelhouse_objects::stored;

use super::*;

#[tokio::test]
async fn a_new_finalizer_needs_a_domain_but_a_stored_one_stays_valid() {
    let h = Harness::with_thing().await;
    let finalizers = json!({"metadata": {"name": "a", "finalizers": ["orphan", "other"]}});
    let message = r#"metadata.finalizers[1]: Invalid value: "other": name is neither a standard finalizer name nor is it fully qualified"#;
    h.post(MAPS, &finalizers).await.expect_error(422, message);
    let mut map = h.post(MAPS, &named("a")).await.expect(201);
    h.merge(&format!("{MAPS}/a"), &finalizers).await.expect_error(422, message);
    map["metadata"]["finalizers"] = json!(["other"]);
    old_records::store(&h, "core/configmaps/default/a", stored::encode(&map)).await;
    h.merge(&format!("{MAPS}/a"), &finalizers).await.expect(200);

    h.merge(&format!("{THINGS}/a"), &finalizers).await.expect(200);
    h.post("/apis/coordination.k8s.io/v1/namespaces/default/leases", &finalizers).await.expect(201);
}

#[tokio::test]
async fn an_update_cannot_start_a_deletion_or_change_the_namespace() {
    let h = Harness::start().await;
    h.post(MAPS, &named("a")).await.expect(201);
    for (metadata, code, message) in [
        (json!({"deletionTimestamp": "2020-01-02T03:04:05Z"}), 422, "field is immutable"),
        (json!({"deletionGracePeriodSeconds": 0}), 422, "field is immutable"),
        (json!({"namespace": "other"}), 400, "the namespace of the provided object does not match the namespace sent on the request"),
    ] {
        h.merge(&format!("{MAPS}/a"), &json!({"metadata": metadata})).await.expect_error(code, message);
    }
}

#[tokio::test]
async fn an_allocation_with_admin_access_needs_the_namespace_label() {
    let h = Harness::start().await;
    let claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
    let spec = json!({"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "c"}}]}});
    h.post(claims, &json!({"metadata": {"name": "a"}, "spec": spec})).await.expect(201);
    let result = json!({"request": "r", "driver": "example.com", "pool": "p", "device": "d", "adminAccess": true});
    let status = json!({"status": {"allocation": {"devices": {"results": [result]}}}});
    h.merge(&format!("{claims}/a/status"), &status).await.expect_error(422, "status.allocation.devices.results[0].adminAccess: Forbidden");
    h.merge(CORE, &json!({"metadata": {"labels": {"resource.kubernetes.io/admin-access": "true"}}})).await.expect(200);
    h.merge(&format!("{claims}/a/status"), &status).await.expect(200);
}

#[tokio::test]
async fn a_bad_api_version_gets_the_message_of_kubernetes() {
    let h = Harness::start().await;
    h.post(MAPS, &json!({"apiVersion": "a/b/c"})).await.expect_error(400, "ConfigMap): unexpected GroupVersion string: a/b/c");
    h.apply(&format!("{MAPS}/a"), "{apiVersion: v2, kind: ConfigMap}").await.expect_error(400, "invalid object type: /v2, Kind=ConfigMap");
    let owned = json!({"metadata": {"name": "a", "ownerReferences": [{"kind": "Pod", "name": "p", "uid": "u"}]}});
    h.post(MAPS, &owned).await.expect_error(422, r#"metadata.ownerReferences.apiVersion: Invalid value: "": version must not be empty"#);
}

#[tokio::test]
async fn a_failed_uid_precondition_names_the_key_that_kubernetes_uses() {
    let h = Harness::with_thing().await;
    let services = "/apis/apiregistration.k8s.io/v1/apiservices";
    let spec = json!({"group": "a.test", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 10});
    h.post(services, &json!({"metadata": {"name": "v1.a.test"}, "spec": spec})).await.expect(201);
    for path in [&format!("{services}/v1.a.test"), "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com"] {
        let mut object = h.get(path).await.expect(200);
        object["metadata"]["uid"] = "other".into();
        let key = path.replace("/apis/", "Key: /registry/").replace("/v1/", "/");
        h.put(path, &object).await.expect_error(409, &key);
    }
}
