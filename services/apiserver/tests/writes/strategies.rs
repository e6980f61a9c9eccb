//! The registry follows the strategy of each kind.

use super::*;

#[tokio::test]
async fn an_update_validates_generate_name_only_for_kinds_that_repeat_the_create_rules() {
    let h = Harness::start().await;
    let prefix = |prefix: &str| json!({"metadata": {"generateName": prefix}});
    for (collection, code) in [(MAPS, 422), ("/apis/coordination.k8s.io/v1/namespaces/default/leases", 200)] {
        let path = format!("{collection}/a");
        h.post(collection, &named("a")).await.expect(201);
        h.merge(&path, &prefix("valid-")).await.expect(200);
        h.merge(&path, &prefix("Not_Valid")).await.expect(code);
        h.merge(&path, &prefix("a/b")).await.expect_error(422, "metadata.generateName");
    }
}

#[tokio::test]
async fn a_status_write_neither_changes_nor_owns_reset_metadata() {
    let h = Harness::start().await;
    let path = "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas/catch-all/status";
    let patch = json!({"metadata": {"labels": {"a": "b"}}, "status": {"conditions": [{"type": "Seen", "status": "True"}]}});
    let written = h.merge(path, &patch).await.expect(200);
    assert_eq!(written["status"]["conditions"][0]["type"], "Seen");
    assert_eq!(written["metadata"]["labels"], Value::Null);
    assert!(!written["metadata"]["managedFields"].to_string().contains("f:labels"));
}

#[tokio::test]
async fn only_kinds_with_a_time_to_live_get_a_store_lease() {
    let h = Harness::start().await;
    h.post(MAPS, &named("a")).await.expect(201);
    h.post(&format!("{CORE}/events"), &json!({"metadata": {"name": "a"}, "involvedObject": {"namespace": "default"}})).await.expect(201);
    let snapshot = h.store.snapshot();
    let ttl = |key: &str| snapshot.lease(snapshot.get(key.as_bytes()).unwrap().lease).map(|lease| lease.ttl_secs);
    assert_eq!(ttl("/registry/core/configmaps/default/a"), None);
    assert_eq!(ttl("/registry/core/events/default/a"), Some(3660));
}

#[tokio::test]
async fn a_job_gains_the_generated_labels_only_if_it_was_sent_without_labels() {
    let h = Harness::start().await;
    let jobs = "/apis/batch/v1/namespaces/default/jobs?dryRun=All";
    let template = json!({"metadata": {"labels": {"app": "a"}}, "spec": {"restartPolicy": "Never", "containers": [{"name": "c", "image": "i"}]}});
    let job = |labels: Value| json!({"metadata": {"name": "j", "labels": labels}, "spec": {"template": template}});
    assert_eq!(h.post(jobs, &job(json!({"app": "a"}))).await.expect(201)["metadata"]["labels"], json!({"app": "a"}));
    assert_eq!(h.post(jobs, &job(json!({}))).await.expect(201)["metadata"]["labels"]["job-name"], "j");
}

#[tokio::test]
async fn the_scheduler_and_the_claim_controller_allocate_but_do_not_report_on_devices() {
    let h = Harness::start().await;
    let claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
    let spec = json!({"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "c"}}]}});
    h.post(claims, &json!({"metadata": {"name": "a"}, "spec": spec})).await.expect(201);
    let path = format!("{claims}/a/status");
    let result = json!({"request": "r", "driver": "example.com", "pool": "p", "device": "d"});
    let report = json!({"devices": [{"driver": "example.com", "pool": "p", "device": "d"}]});
    for name in ["system:kube-scheduler", "system:serviceaccount:kube-system:resource-claim-controller"] {
        let patch = async |status: Value| {
            let body = json!({"status": status}).to_string();
            let user = Some(wheelhouse_client::Identity { user: name.into(), groups: Vec::new() });
            h.call("PATCH", &path, Options { content_type: MERGE, body: body.as_bytes(), user, ..Options::default() }).await
        };
        patch(json!({"allocation": {"devices": {"results": [result]}}})).await.expect(200);
        patch(report.clone()).await.expect_error(422, r#"resource="resourceclaims/driver", verb="[arbitrary-node:patch]""#);
        h.merge(&path, &json!({"status": report})).await.expect(200);
        patch(json!({"reservedFor": [{"resource": "pods", "name": "p", "uid": "u"}]})).await.expect(200);
        patch(json!({"allocation": null, "reservedFor": null, "devices": null})).await.expect(200);
    }
}

#[tokio::test]
async fn a_service_that_requires_ipv6_is_refused_and_one_that_prefers_it_gets_ipv4() {
    let h = Harness::start().await;
    let create = async |mut spec: Value| {
        spec["ports"] = json!([{"port": 80}]);
        h.post(&format!("{CORE}/services"), &json!({"metadata": {"name": "a"}, "spec": spec})).await
    };
    create(json!({"ipFamilyPolicy": "RequireDualStack"})).await.expect_error(422, "this cluster is not configured for dual-stack services");
    create(json!({"ipFamilies": ["IPv6"]})).await.expect_error(422, r#"spec.ipFamilies[0]: Invalid value: "IPv6": not configured on this cluster"#);
    create(json!({"clusterIP": "fd00::1"})).await.expect_error(422, "IPv6 is not configured on this cluster");
    assert_eq!(create(json!({"ipFamilyPolicy": "PreferDualStack"})).await.expect(201)["spec"]["ipFamilies"], json!(["IPv4"]));
    let require = json!({"spec": {"ipFamilyPolicy": "RequireDualStack"}});
    h.merge(&format!("{CORE}/services/a"), &require).await.expect_error(422, "this cluster is not configured for dual-stack services");
}

#[tokio::test]
async fn a_put_ends_the_ownership_of_an_external_names_traffic_policy_and_a_patch_does_not() {
    let h = Harness::start().await;
    let path = format!("{CORE}/services/a");
    let is_owned = |service: &Value| service["metadata"]["managedFields"].to_string().contains("f:internalTrafficPolicy");
    h.apply(&path, manifest("Service", "spec: {type: ExternalName, externalName: a.test, internalTrafficPolicy: Local}")).await.expect(201);
    let patched = h.merge(&path, &json!({"spec": {"externalName": "b.test"}})).await.expect(200);
    assert!(is_owned(&patched));
    assert!(!is_owned(&h.put(&path, &patched).await.expect(200)));
}

#[tokio::test]
async fn a_csi_nodes_volume_limit_is_mutable_and_its_node_id_is_not() {
    let h = Harness::start().await;
    let nodes = "/apis/storage.k8s.io/v1/csinodes";
    let node = |id: &str, count: i32| json!({"spec": {"drivers": [{"name": "d", "nodeID": id, "allocatable": {"count": count}}]}});
    h.post(nodes, &json!({"metadata": {"name": "n"}, "spec": node("a", 1)["spec"]})).await.expect(201);
    h.merge(&format!("{nodes}/n"), &node("a", 2)).await.expect(200);
    h.merge(&format!("{nodes}/n"), &node("b", 2)).await.expect_error(422, "field is immutable");
}

#[tokio::test]
async fn a_definition_keeps_the_observed_generations_of_a_status_write() {
    let h = Harness::with_thing().await;
    let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com";
    let status = json!({"observedGeneration": 1, "conditions": [{"type": "StorageMigrating", "status": "True", "observedGeneration": 1}]});
    h.merge(&format!("{path}/status"), &json!({ "status": status })).await.expect(200);
    let status = &h.merge(path, &json!({"spec": {"names": {"shortNames": ["th"]}}})).await.expect(200)["status"];
    assert_eq!([&status["observedGeneration"], &status["conditions"][0]["observedGeneration"]], [1, 1]);
}

#[tokio::test]
async fn a_claims_status_is_reported_as_forbidden_and_invalid_at_once() {
    let h = Harness::start().await;
    let claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
    h.post(claims, &json!({"metadata": {"name": "a"}, "spec": {}})).await.expect(201);
    let rule = json!({"verbs": ["patch"], "apiGroups": ["resource.k8s.io"], "resources": ["resourceclaims/status"]});
    crate::access_by_minor::grant(&h, "driver", json!([rule])).await;
    let body = br#"{"status": {"reservedFor": [{"resource": "pods", "name": "p", "uid": "u"}]}}"#;
    let options = Options { content_type: MERGE, body, user: Some(wheelhouse_client::Identity::component("driver")), ..Options::default() };
    let status = h.call("PATCH", &format!("{claims}/a/status"), options).await.expect(422);
    let fields: Vec<_> = status["details"]["causes"].as_array().unwrap().iter().map(|cause| cause["field"].as_str().unwrap()).collect();
    assert_eq!(fields, ["status.allocation", "status.reservedFor"], "{status}");
}

#[tokio::test]
async fn a_stored_list_under_an_objects_items_blocks_updates_but_not_repair_or_deletion() {
    let versions = |type_: &str| {
        let items = json!({"type": "integer", "x-kubernetes-validations": [{"rule": "self < 10"}]});
        json!([thing_version("v1", true, json!({"sizes": {"type": type_, "maxItems": 9, "items": items}}))])
    };
    let h = Harness::with_versions(versions("array")).await;
    for name in ["a", "b"] {
        let metadata = json!({"name": name, "finalizers": ["example.com/keep"]});
        h.post(THINGS, &json!({"apiVersion": "example.com/v1", "kind": "Thing", "metadata": metadata, "spec": {"sizes": [8]}})).await.expect(201);
    }
    let definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com";
    h.merge(definition, &json!({"spec": {"versions": versions("object")}})).await.expect(200);
    let (mended, deleted) = (format!("{THINGS}/a"), format!("{THINGS}/b"));
    assert_eq!(h.get(&mended).await.expect(200)["spec"]["sizes"], json!([8]));
    let why = r#"spec.sizes[0]: Invalid value: "integer": rule compiler initialization error: failed to convert to declType"#;
    h.merge(&mended, &json!({"metadata": {"labels": {"a": "b"}}})).await.expect_error(422, why);
    h.merge(&mended, &json!({"spec": {"sizes": null}})).await.expect(200);
    h.delete(&deleted).await.expect(200);
    h.merge(&deleted, &json!({"metadata": {"finalizers": null}})).await.expect(200);
    h.get(&deleted).await.expect(404);
}
