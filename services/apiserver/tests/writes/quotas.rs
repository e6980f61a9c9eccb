//! Scoped quotas hold on updates, and their status is current when a write returns.

use super::*;

const QUOTAS: &str = "/api/v1/namespaces/default/resourcequotas";

/// Creates a quota and publishes its first status, as the controller does.
async fn add_quota(h: &Harness, name: &str, resource: &str, limit: &str, scope: Value) {
    let spec = json!({"hard": {resource: limit}, "scopeSelector": {"matchExpressions": [scope]}});
    h.post(QUOTAS, &json!({"metadata": {"name": name}, "spec": spec})).await.expect(201);
    h.merge(&format!("{QUOTAS}/{name}/status"), &json!({"status": {"hard": {resource: limit}, "used": {resource: "0"}}})).await.expect(200);
}

fn scope(name: &str) -> Value {
    json!({"scopeName": name, "operator": "Exists"})
}

async fn used(h: &Harness, resource: &str) -> Vec<Value> {
    h.get(QUOTAS).await.body["items"].as_array().unwrap().iter().map(|quota| quota["status"]["used"][resource].clone()).collect()
}

#[tokio::test]
async fn a_deadline_moves_a_pod_between_quotas() {
    let h = Harness::for_pods().await;
    add_quota(&h, "long", "pods", "5", scope("NotTerminating")).await;
    add_quota(&h, "short", "pods", "1", scope("Terminating")).await;
    for name in ["a", "b"] {
        h.post(PODS, &pod(name, "1Mi")).await.expect(201);
    }
    assert_eq!(used(&h, "pods").await, ["2", "0"]);
    let deadline = json!({"spec": {"activeDeadlineSeconds": 60}});
    h.merge(&format!("{PODS}/a"), &deadline).await.expect(200);
    h.merge(&format!("{PODS}/b"), &deadline).await.expect_error(403, "exceeded quota: short, requested: pods=1, used: pods=1, limited: pods=1");
    assert_eq!(used(&h, "pods").await, ["1", "1"]);
    h.delete(&format!("{PODS}/a")).await.expect(200);
    assert_eq!(used(&h, "pods").await, ["1", "0"]);
}

#[tokio::test]
async fn a_changed_scope_selector_is_counted_again() {
    let h = Harness::for_pods().await;
    add_quota(&h, "q", "pods", "1", scope("Terminating")).await;
    h.post(PODS, &pod("a", "1Mi")).await.expect(201);
    h.merge(&format!("{QUOTAS}/q"), &json!({"spec": {"scopeSelector": null}})).await.expect(200);
    h.post(PODS, &pod("b", "1Mi")).await.expect_error(403, "exceeded quota: q");
}

#[tokio::test]
async fn a_recount_by_the_controller_corrects_a_wrong_ledger() {
    let h = Harness::for_pods().await;
    add_quota(&h, "q", "pods", "5", scope("NotTerminating")).await;
    let quota = h.get(&format!("{QUOTAS}/q")).await.body;
    let uid = quota["metadata"]["uid"].as_str().unwrap();
    old_records::store(&h, "ranges/quotas/default", json!({uid: {"pods": "4"}}).to_string().into()).await;
    h.post(PODS, &pod("a", "1Mi")).await.expect(201);
    h.merge(&format!("{QUOTAS}/q/status"), &json!({"status": {"used": {"pods": "1"}}})).await.expect(200);
    h.post(PODS, &pod("b", "1Mi")).await.expect(201);
    assert_eq!(used(&h, "pods").await, ["2"]);
}

#[tokio::test]
async fn claims_are_scoped_by_volume_attributes_class() {
    let h = Harness::start().await;
    add_quota(&h, "q", "requests.storage", "1G", json!({"scopeName": "VolumeAttributesClass", "operator": "In", "values": ["gold"]})).await;
    let claims = format!("{CORE}/persistentvolumeclaims");
    for (name, class, code) in [("a", "gold", 201), ("b", "silver", 201), ("c", "gold", 403)] {
        let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1G"}}, "volumeAttributesClassName": class});
        h.post(&claims, &json!({"metadata": {"name": name}, "spec": spec})).await.expect(code);
    }
    h.merge(&format!("{claims}/b/status"), &json!({"status": {"currentVolumeAttributesClassName": "gold"}})).await.expect(200);
    assert_eq!(used(&h, "requests.storage").await, ["2G"]);
}

#[tokio::test]
async fn huge_pages_can_be_limited_without_the_requests_prefix() {
    let h = Harness::for_pods().await;
    h.apply(&format!("{QUOTAS}/a"), manifest("ResourceQuota", "spec: {hard: {hugepages-2Mi: 2Mi}}")).await.expect(201);
    let mut large = pod("a", "1Mi");
    large["spec"]["containers"][0]["resources"]["limits"]["hugepages-2Mi"] = json!("4Mi");
    h.post(PODS, &large).await.expect_error(403, "requested: hugepages-2Mi=4Mi");
}

#[tokio::test]
async fn devices_of_a_class_are_counted_limited_and_released() {
    let h = Harness::start().await;
    let claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
    let request = json!({"name": "r", "exactly": {"deviceClassName": "gpu", "allocationMode": "ExactCount", "count": 2}});
    let claim = |name: &str| json!({"metadata": {"name": name}, "spec": {"devices": {"requests": [request]}}});
    h.post(claims, &claim("a")).await.expect(201);
    h.post(QUOTAS, &json!({"metadata": {"name": "q"}, "spec": {"hard": {"gpu.deviceclass.resource.k8s.io/devices": "3"}}})).await.expect(201);
    h.post(claims, &claim("b")).await.expect_error(403, "used: gpu.deviceclass.resource.k8s.io/devices=2");
    h.delete(&format!("{claims}/a")).await.expect(200);
    h.post(claims, &claim("b")).await.expect(201);
}

#[tokio::test]
async fn claims_and_pods_share_the_limit_on_an_extended_resource() {
    let h = Harness::for_pods().await;
    let class = json!({"metadata": {"name": "gpu"}, "spec": {"extendedResourceName": "example.com/gpu"}});
    h.post("/apis/resource.k8s.io/v1/deviceclasses", &class).await.expect(201);
    let names = ["requests.example.com/gpu", "requests.deviceclass.resource.kubernetes.io/gpu"];
    let hard = json!({names[0]: "3", names[1]: "9"});
    h.post(QUOTAS, &json!({"metadata": {"name": "q"}, "spec": {"hard": hard}})).await.expect(201);
    h.merge(&format!("{QUOTAS}/q/status"), &json!({"status": {"hard": hard, "used": {names[0]: "0", names[1]: "0"}}})).await.expect(200);
    let both_used = async || [used(&h, names[0]).await, used(&h, names[1]).await].concat();
    let create_pod = async |name: &str| {
        let mut pod = pod(name, "1Mi");
        pod["spec"]["containers"][0]["resources"]["limits"]["example.com/gpu"] = "1".into();
        h.post(PODS, &pod).await
    };
    let claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
    let owner = create_pod("a").await.expect(201);
    let create_claim = async |name: &str| {
        let metadata = json!({
            "name": name, "annotations": {"resource.kubernetes.io/extended-resource-claim": "true"},
            "ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "a", "uid": owner["metadata"]["uid"], "controller": true}],
        });
        let request = json!({"name": "r", "exactly": {"deviceClassName": "gpu", "allocationMode": "ExactCount", "count": 1}});
        h.post(claims, &json!({"metadata": metadata, "spec": {"devices": {"requests": [request]}}})).await
    };

    create_claim("a1").await.expect(201);
    assert_eq!(both_used().await, ["1", "1"], "the pod is charged for its first claim");
    create_claim("a2").await.expect(201);
    create_pod("b").await.expect(201);
    assert_eq!(both_used().await, ["3", "2"]);
    create_claim("a3").await.expect_error(403, "requested: requests.example.com/gpu=1, used: requests.example.com/gpu=3");
    create_pod("c").await.expect_error(403, "exceeded quota: q");

    for path in [format!("{PODS}/a"), format!("{claims}/a1")] {
        h.delete(&path).await.expect(200);
    }
    assert_eq!(both_used().await, ["2", "1"]);
}

#[tokio::test]
async fn a_downsized_pod_frees_quota_when_the_node_reports_it() {
    let h = Harness::for_pods().await;
    add_quota(&h, "q", "requests.cpu", "1500m", scope("NotTerminating")).await;
    let size = |cpu: &str| json!({"requests": {"cpu": cpu, "memory": "1Mi"}, "limits": {"cpu": cpu, "memory": "1Mi"}});
    let report = |cpu: &str| {
        let container = json!({"name": "c", "image": "i", "imageID": "i", "ready": true, "restartCount": 0, "resources": size(cpu)});
        json!({"status": {"phase": "Running", "containerStatuses": [container]}})
    };
    h.post(PODS, &pod("a", "1Mi")).await.expect(201);
    h.merge(&format!("{PODS}/a/status"), &report("1")).await.expect(200);
    let mut containers = h.get(&format!("{PODS}/a")).await.body["spec"]["containers"].clone();
    containers[0]["resources"] = size("500m");
    h.merge(&format!("{PODS}/a/resize"), &json!({"spec": {"containers": containers}})).await.expect(200);
    h.post(PODS, &pod("b", "1Mi")).await.expect_error(403, "used: requests.cpu=1,");
    h.merge(&format!("{PODS}/a/status"), &report("500m")).await.expect(200);
    assert_eq!(used(&h, "requests.cpu").await, ["500m"]);
    h.post(PODS, &pod("b", "1Mi")).await.expect(201);
}

#[tokio::test]
async fn a_ledger_that_would_become_negative_is_counted_again() {
    let h = Harness::for_pods().await;
    add_quota(&h, "q", "requests.cpu", "5", scope("NotTerminating")).await;
    for name in ["a", "b"] {
        h.post(PODS, &pod(name, "1Mi")).await.expect(201);
    }
    let quota = h.get(&format!("{QUOTAS}/q")).await.body;
    let uid = quota["metadata"]["uid"].as_str().unwrap();
    old_records::store(&h, "ranges/quotas/default", json!({uid: {"requests.cpu": "500m"}}).to_string().into()).await;
    h.delete(&format!("{PODS}/a")).await.expect(200);
    assert_eq!(used(&h, "requests.cpu").await, ["1"]);
}
