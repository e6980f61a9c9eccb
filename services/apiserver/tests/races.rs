//! Writers that meet: every one of them is answered truthfully, and no resource is given twice.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use common::{Harness, Options};
use futures::future::join_all;
use http_body_util::Full;
use k8s_openapi::api::rbac::v1::ClusterRole;
use serde_json::{Value, json};
use wheelhouse_apiserver::{Limits, Origin};
use wheelhouse_client::Identity;
use wheelhouse_kinds::plan::Operation;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::Fence;
use wheelhouse_store::{MemoryStore, Store};

const NAMESPACE: &str = "/api/v1/namespaces/default";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn patches_of_one_object_all_take_effect() {
    let h = Harness::start().await;
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shared"}});
    let path = format!("{NAMESPACE}/configmaps/shared");
    assert_eq!(h.post(&format!("{NAMESPACE}/configmaps"), &map).await.code, 201);
    let patches: Vec<Value> = (0..16).map(|i| json!({"data": {format!("k{i}"): "v"}})).collect();
    let answers = join_all(patches.iter().map(|patch| h.merge(&path, patch))).await;
    assert!(answers.iter().all(|answer| answer.code == 200));
    assert_eq!(h.get(&path).await.body["data"].as_object().unwrap().len(), 16);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_many_creators_wins() {
    let h = Harness::start().await;
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "once"}});
    let path = format!("{NAMESPACE}/configmaps");
    let answers = join_all((0..8).map(|_| h.post(&path, &map))).await;
    assert_eq!(answers.iter().filter(|answer| answer.code == 201).count(), 1);
    assert!(answers.iter().filter(|answer| answer.code != 201).all(|answer| answer.body["reason"] == "AlreadyExists"));
}

#[tokio::test]
async fn an_update_with_a_stale_resource_version_conflicts_and_changes_nothing() {
    let h = Harness::start().await;
    let path = format!("{NAMESPACE}/configmaps/shared");
    let mut stale = h.post(&format!("{NAMESPACE}/configmaps"), &json!({"metadata": {"name": "shared"}})).await.body;
    let newer = h.merge(&path, &json!({"data": {"by": "first"}})).await.body;
    stale["data"] = json!({"by": "second"});
    assert_eq!(h.put(&path, &stale).await.code, 409);
    assert_eq!(h.get(&path).await.body, newer);
}

#[tokio::test]
async fn a_controller_of_a_deposed_leader_cannot_write() {
    let store = Arc::new(MemoryStore::default());
    let h = Harness::over(store.clone(), Limits::default(), Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)).await;
    let fence = Fence { term: store.leadership().borrow().term };
    let create = async |name: &str| {
        let request = http::Request::post(format!("{NAMESPACE}/configmaps")).header("content-type", "application/json");
        let body = Full::new(Bytes::from(json!({"metadata": {"name": name}}).to_string()));
        let request = request.extension(Identity::loopback()).extension(fence).body(body).unwrap();
        Box::pin(h.server.handle(Origin::InProcess, request)).await.status().as_u16()
    };
    assert_eq!(create("in-time").await, 201);
    store.next_term();
    assert_eq!(create("late").await, 409);
    assert_eq!(h.get(&format!("{NAMESPACE}/configmaps/late")).await.code, 404);
}

/// A controller that applies what follows from an object must not bring the object back.
#[tokio::test]
async fn an_apply_that_comes_after_the_deletion_makes_nothing() {
    let h = Harness::start().await;
    let roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles";
    let role = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "sum"},
        "aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"a": "b"}}]}});
    let seen: ClusterRole = serde_json::from_value(h.post(roles, &role).await.body).unwrap();
    let path = format!("{roles}/sum");
    assert_eq!(h.delete(&path).await.code, 200);
    let rules = json!({"rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]});
    let Operation::Patch { patch, .. } = Operation::apply::<ClusterRole>(&seen.metadata, "", rules) else { unreachable!("an apply is a patch") };
    let options = || Options { content_type: "application/apply-patch+yaml", ..Options::default() };
    let late = h.call("PATCH", &format!("{path}?fieldManager=m&force=true"), Options { body: patch.to_string().as_bytes(), ..options() }).await;
    assert_eq!((late.code, h.get(&path).await.code), (409, 404), "{}", late.body);
    // Nor does it touch a later role of the same name.
    assert_eq!(h.post(roles, &role).await.code, 201);
    let late = h.call("PATCH", &format!("{path}?fieldManager=m&force=true"), Options { body: patch.to_string().as_bytes(), ..options() }).await;
    assert!(late.code >= 400, "{}", late.body);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn services_share_no_address_and_no_port() {
    let h = Harness::start().await;
    let path = format!("{NAMESPACE}/services");
    let services: Vec<Value> = (0..16)
        .map(|i| json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": format!("s{i}")}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}}))
        .collect();
    let answers = join_all(services.iter().map(|service| h.post(&path, service))).await;
    let addresses: HashSet<&str> = answers.iter().map(|a| a.body["spec"]["clusterIP"].as_str().unwrap()).collect();
    let ports: HashSet<u64> = answers.iter().map(|a| a.body["spec"]["ports"][0]["nodePort"].as_u64().unwrap()).collect();
    assert_eq!((addresses.len(), ports.len()), (16, 16));
    for i in 0..16 {
        assert_eq!(h.delete(&format!("{path}/s{i}")).await.code, 200);
    }
    let left = h.store.snapshot().range(b"/registry/ranges/", Some(b"/registry/ranges0")).count();
    assert_eq!(left, 0, "no port is held any more, and addresses are IPAddress objects");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn evictions_spend_no_more_than_the_budget() {
    let h = Harness::start().await;
    let account = json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}});
    assert_eq!(h.post(&format!("{NAMESPACE}/serviceaccounts"), &account).await.code, 201);
    for name in ["a", "b", "c"] {
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": "x"}}, "spec": {"nodeName": "n", "containers": [{"name": "c", "image": "i"}]}});
        assert_eq!(h.post(&format!("{NAMESPACE}/pods"), &pod).await.code, 201);
        let running = json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}});
        assert_eq!(h.merge(&format!("{NAMESPACE}/pods/{name}/status"), &running).await.code, 200);
    }
    let budgets = "/apis/policy/v1/namespaces/default/poddisruptionbudgets";
    let budget = json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "x"},
        "spec": {"minAvailable": 2, "selector": {"matchLabels": {"app": "x"}}}});
    assert_eq!(h.post(budgets, &budget).await.code, 201);
    let observed = json!({"status": {"observedGeneration": 1, "disruptionsAllowed": 1, "currentHealthy": 3, "desiredHealthy": 2, "expectedPods": 3}});
    assert_eq!(h.merge(&format!("{budgets}/x/status"), &observed).await.code, 200);

    let evict = |name: &'static str| {
        let body = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}});
        let (h, path) = (&h, format!("{NAMESPACE}/pods/{name}/eviction"));
        async move { h.post(&path, &body).await }
    };
    let answers = join_all(["a", "b", "c"].map(evict)).await;
    let mut codes: Vec<u16> = answers.iter().map(|answer| answer.code).collect();
    codes.sort_unstable();
    assert_eq!(codes, [201, 429, 429]);
    let after = h.get(&format!("{budgets}/x")).await;
    assert_eq!(after.body["status"]["disruptedPods"].as_object().unwrap().len(), 1);
}

const MAPS: &str = "/api/v1/namespaces/default/configmaps";
const QUOTAS: &str = "/api/v1/namespaces/default/resourcequotas";

fn map(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})
}

fn quota(name: &str, hard: Value) -> Value {
    json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": name}, "spec": {"hard": hard}})
}

#[tokio::test]
async fn as_many_as_fit_are_made_and_a_deletion_makes_room() {
    let h = Harness::start().await;
    assert_eq!(h.post(MAPS, &map("before")).await.code, 201);
    assert_eq!(h.post(QUOTAS, &quota("q", json!({"count/configmaps": "4"}))).await.code, 201);
    let codes = join_all((0..10).map(|n| {
        let h = &h;
        async move { h.post(MAPS, &map(&format!("m{n}"))).await.code }
    }))
    .await;
    assert_eq!(codes.iter().filter(|code| **code == 201).count(), 3, "{codes:?}");
    let refused = h.post(MAPS, &map("more")).await;
    assert_eq!(refused.code, 403);
    let expected =
        "configmaps \"more\" is forbidden: exceeded quota: q, requested: count/configmaps=1, used: count/configmaps=4, limited: count/configmaps=4";
    assert_eq!(refused.body["message"], expected);
    assert_eq!(h.delete(&format!("{MAPS}/before")).await.code, 200);
    assert_eq!(h.post(MAPS, &map("more")).await.code, 201);
    assert_eq!(h.post(MAPS, &map("most")).await.code, 403);
}

#[tokio::test]
async fn several_quotas_and_a_changed_one_are_all_kept() {
    let h = Harness::start().await;
    assert_eq!(h.post(QUOTAS, &quota("wide", json!({"count/configmaps": "9"}))).await.code, 201);
    assert_eq!(h.post(QUOTAS, &quota("narrow", json!({"configmaps": "1", "services": "5"}))).await.code, 201);
    assert_eq!(h.post(MAPS, &map("a")).await.code, 201);
    let refused = h.post(MAPS, &map("b")).await;
    assert!(refused.body["message"].as_str().unwrap().contains("exceeded quota: narrow"), "{}", refused.body);
    // The other limits of a quota that was changed are counted anew.
    assert_eq!(h.delete(&format!("{QUOTAS}/narrow")).await.code, 200);
    assert_eq!(h.post(QUOTAS, &quota("narrow", json!({"configmaps": "2"}))).await.code, 201);
    assert_eq!(h.post(MAPS, &map("b")).await.code, 201);
    assert_eq!(h.post(MAPS, &map("c")).await.code, 403);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_many_bindings_wins_and_changes_only_its_fields() {
    let h = Harness::start().await;
    assert_eq!(h.post(&format!("{NAMESPACE}/serviceaccounts"), &json!({"metadata": {"name": "runner"}})).await.code, 201);
    let pod = json!({"metadata": {"name": "p", "labels": {"app": "a"}}, "spec": {"serviceAccountName": "runner", "containers": [{"name": "c", "image": "i"}]}});
    let mut expected = h.post(&format!("{NAMESPACE}/pods"), &pod).await.body;
    let path = format!("{NAMESPACE}/pods/p/binding");
    let binding =
        |metadata: Value, node: usize| json!({"apiVersion": "v1", "kind": "Binding", "metadata": metadata, "target": {"name": format!("n{node}")}});
    for stale in [json!({"name": "p", "uid": "other"}), json!({"name": "p", "resourceVersion": "1"})] {
        assert_eq!(h.post(&path, &binding(stale, 0)).await.code, 409);
    }
    assert_eq!(h.post(&format!("{path}?dryRun=All"), &binding(json!({"name": "p"}), 0)).await.code, 201);

    let metadata = json!({"name": "p", "uid": expected["metadata"]["uid"], "labels": {"zone": "z"}, "annotations": {"by": "test"}});
    let bindings: Vec<Value> = (0..8).map(|node| binding(metadata.clone(), node)).collect();
    let codes: Vec<_> = join_all(bindings.iter().map(|binding| h.post(&path, binding))).await.iter().map(|answer| answer.code).collect();
    assert_eq!(codes.iter().filter(|code| **code == 409).count(), 7, "{codes:?}");

    let bound = h.get(&format!("{NAMESPACE}/pods/p")).await.body;
    let time = &bound["status"]["conditions"][0]["lastTransitionTime"];
    expected["spec"]["nodeName"] = format!("n{}", codes.iter().position(|code| *code == 201).unwrap()).into();
    expected["status"]["conditions"] = json!([{"type": "PodScheduled", "status": "True", "lastProbeTime": null, "lastTransitionTime": time}]);
    expected["metadata"]["labels"]["zone"] = "z".into();
    expected["metadata"]["annotations"] = json!({"by": "test"});
    expected["metadata"]["resourceVersion"] = bound["metadata"]["resourceVersion"].clone();
    assert_eq!(bound, expected);
}
