use std::collections::BTreeMap;

use serde_json::{Value, json};
use wheelhouse_kinds::reconciler::testing::Cluster;
use wheelhouse_kinds::time::api_time;
use wheelhouse_schema::Minor;

use super::*;

const NAMESPACE: &str = "n";

fn object(kind: &str, name: &str, spec: Value) -> Value {
    let api_version = if kind == "Pod" { "v1" } else { "resource.k8s.io/v1" };
    json!({"apiVersion": api_version, "kind": kind, "metadata": {"namespace": NAMESPACE, "name": name}, "spec": spec})
}

fn claim_spec() -> Value {
    json!({"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "gpu"}}]}})
}

fn add_template(cluster: &mut Cluster) {
    cluster.create(object("ResourceClaimTemplate", "t", json!({"metadata": {"labels": {"a": "b"}}, "spec": claim_spec()})));
}

/// A pod whose one entry names its claim or template in `field`.
fn add_pod(cluster: &mut Cluster, name: &str, field: &str, source: &str, node: &str) {
    let spec = json!({"nodeName": node, "containers": [{"name": "c", "image": "i"}], "resourceClaims": [{"name": "gpu", field: source}]});
    cluster.create(object("Pod", name, spec));
}

fn allocate(cluster: &mut Cluster, name: &str, finalizers: &[&str], tolerations: Value) {
    cluster.edit(&CLAIMS, NAMESPACE, name, |claim| {
        let result = json!({"request": "r", "driver": "example.com", "pool": "p", "device": "d", "tolerations": tolerations});
        claim["metadata"]["finalizers"] = json!(finalizers);
        claim["status"] = json!({"allocation": {"devices": {"results": [result]}}});
    });
}

/// The claim `c`, allocated and reserved for these bound pods.
fn shared_claim(pods: &[&str], finalizers: &[&str], tolerations: Value) -> Cluster {
    let mut cluster = Cluster::default();
    cluster.create(object("ResourceClaim", "c", claim_spec()));
    allocate(&mut cluster, "c", finalizers, tolerations);
    for pod in pods {
        add_pod(&mut cluster, pod, "resourceClaimName", "c", "node");
        settle_pod(&mut cluster, pod);
    }
    cluster
}

fn settle_pod(cluster: &mut Cluster, name: &str) {
    cluster.settle(&ResourceClaimController, &Key::new(NAMESPACE, name), &mut BTreeSet::new());
}

fn settle_claim(cluster: &mut Cluster, name: &str) -> Value {
    cluster.settle(&ResourceClaimController, &claim_key(NAMESPACE, name), &mut BTreeSet::new());
    cluster.get(&CLAIMS, NAMESPACE, name)
}

fn generated_name(cluster: &Cluster) -> String {
    cluster.get(&PODS, NAMESPACE, "p")["status"]["resourceClaimStatuses"][0]["resourceClaimName"].as_str().unwrap().to_owned()
}

#[test]
fn a_pod_waits_for_its_template_and_gets_one_claim() {
    let mut cluster = Cluster::default();
    add_pod(&mut cluster, "p", "resourceClaimTemplateName", "t", "");
    settle_pod(&mut cluster, "p");
    assert_eq!(cluster.events, ["FailedResourceClaimCreation: PodResourceClaim gpu: resource claim template \"t\" not found"]);

    add_template(&mut cluster);
    settle_pod(&mut cluster, "p");
    let name = generated_name(&cluster);
    let metadata = &cluster.get(&CLAIMS, NAMESPACE, &name)["metadata"];
    assert!(name.starts_with("p-gpu-"));
    assert_eq!(metadata["labels"], json!({"a": "b"}));
    assert_eq!(metadata["ownerReferences"][0]["name"], "p");

    // As after a leader that created the claim and did not update the pod.
    cluster.edit(&PODS, NAMESPACE, "p", |pod| pod["status"] = json!({}));
    settle_pod(&mut cluster, "p");
    assert_eq!(generated_name(&cluster), name);
    assert_eq!(cluster.names(&CLAIMS, NAMESPACE), [name]);
}

#[test]
fn a_refused_creation_is_reported_on_the_pod() {
    let mut cluster = Cluster::default();
    add_template(&mut cluster);
    add_pod(&mut cluster, "p", "resourceClaimTemplateName", "t", "");
    cluster.refuse = Some((CLAIMS, "exceeded quota".to_owned()));
    for _ in 0..2 {
        cluster.run(&ResourceClaimController, &Key::new(NAMESPACE, "p"), &mut BTreeSet::new());
    }
    assert_eq!(cluster.events, ["FailedResourceClaimCreation: exceeded quota"]);
    assert!(cluster.get(&PODS, NAMESPACE, "p")["status"]["resourceClaimStatuses"].is_null());
}

#[test]
fn a_generated_claim_is_deleted_for_good_when_its_pod_ends() {
    let mut cluster = Cluster::default();
    add_template(&mut cluster);
    add_pod(&mut cluster, "p", "resourceClaimTemplateName", "t", "node");
    settle_pod(&mut cluster, "p");
    let name = generated_name(&cluster);
    allocate(&mut cluster, &name, &[FINALIZER], json!([]));
    settle_pod(&mut cluster, "p");
    assert_eq!(settle_claim(&mut cluster, &name)["status"]["reservedFor"][0]["name"], "p");

    cluster.pod_stops(NAMESPACE, "p");
    settle_claim(&mut cluster, &name);
    settle_pod(&mut cluster, "p");
    assert!(cluster.names(&CLAIMS, NAMESPACE).is_empty());
}

#[test]
fn a_shared_claim_is_deallocated_after_its_last_pod() {
    let mut cluster = shared_claim(&["a", "b"], &[FINALIZER], json!([]));
    cluster.pod_stops(NAMESPACE, "a");
    // A pod that is terminating on a node still uses the devices.
    cluster.delete(&PODS, NAMESPACE, "b");
    let claim = settle_claim(&mut cluster, "c");
    assert_eq!(claim["status"]["reservedFor"].as_array().unwrap().len(), 1);
    assert_eq!(claim["status"]["reservedFor"][0]["name"], "b");

    cluster.pod_stops(NAMESPACE, "b");
    let claim = settle_claim(&mut cluster, "c");
    assert_eq!(claim["status"], json!({}));
    assert!(claim["metadata"]["finalizers"].is_null());
}

#[test]
fn an_allocation_without_the_finalizer_outlasts_its_pods() {
    let mut cluster = shared_claim(&["a"], &[], json!([]));
    cluster.pod_stops(NAMESPACE, "a");
    let claim = settle_claim(&mut cluster, "c");
    assert!(claim["status"]["allocation"].is_object());
    assert!(claim["status"]["reservedFor"][0].is_null());
}

#[test]
fn the_finalizer_of_an_unused_claim_stays_until_the_claim_is_deleted() {
    let mut cluster = Cluster::default();
    cluster.create(object("ResourceClaim", "c", claim_spec()));
    cluster.edit(&CLAIMS, NAMESPACE, "c", |claim| claim["metadata"]["finalizers"] = json!([FINALIZER]));
    assert_eq!(settle_claim(&mut cluster, "c")["metadata"]["finalizers"], json!([FINALIZER]));
    allocate(&mut cluster, "c", &[FINALIZER], json!([]));
    assert!(settle_claim(&mut cluster, "c")["status"]["allocation"].is_object());
    cluster.delete(&CLAIMS, NAMESPACE, "c");
    assert!(settle_claim(&mut cluster, "c").is_null());
}

/// The conformance tests write an empty allocation, and fail if anybody else writes to their claim.
#[test]
fn a_claim_without_pods_or_finalizer_is_never_written() {
    let mut cluster = Cluster::default();
    cluster.create(object("ResourceClaim", "c", claim_spec()));
    cluster.edit(&CLAIMS, NAMESPACE, "c", |claim| {
        claim["metadata"]["finalizers"] = json!(["example.com/test"]);
        claim["status"] = json!({"allocation": {}});
    });
    for _ in 0..2 {
        assert!(cluster.run(&ResourceClaimController, &claim_key(NAMESPACE, "c"), &mut BTreeSet::new()).is_empty());
        assert!(cluster.run(&DeviceTaintEvictionController, &Key::new(NAMESPACE, "c"), &mut BTreeMap::new()).is_empty());
        cluster.delete(&CLAIMS, NAMESPACE, "c");
    }
}

fn taint_device(cluster: &mut Cluster, slice: &str, generation: i64, effect: &str) {
    let taint = json!({"key": "example.com/broken", "effect": effect, "timeAdded": api_time(cluster.now)});
    let pool = json!({"name": "p", "generation": generation, "resourceSliceCount": 1});
    let spec = json!({"driver": "example.com", "nodeName": "node", "pool": pool, "devices": [{"name": "d", "taints": [taint]}]});
    cluster.create(json!({"apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": {"name": slice}, "spec": spec}));
}

fn is_evicted(cluster: &mut Cluster) -> bool {
    cluster.settle(&DeviceTaintEvictionController, &Key::new(NAMESPACE, "c"), &mut BTreeMap::new());
    cluster.get(&PODS, NAMESPACE, "a")["metadata"]["deletionTimestamp"].is_string()
}

#[test]
fn a_no_execute_taint_evicts_when_the_toleration_ends() {
    let toleration = json!({"key": "example.com/broken", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 30});
    let mut cluster = shared_claim(&["a"], &[FINALIZER], json!([toleration]));
    taint_device(&mut cluster, "s", 1, "NoExecute");
    cluster.wait(29);
    assert!(!is_evicted(&mut cluster));
    cluster.wait(1);
    assert!(is_evicted(&mut cluster));
    assert_eq!(cluster.events, ["DeviceTaintManagerEviction: Marking for deletion"]);
}

#[test]
fn tolerated_taints_and_those_of_old_generations_do_not_evict() {
    let mut cluster = shared_claim(&["a"], &[FINALIZER], json!([{"operator": "Exists"}]));
    taint_device(&mut cluster, "s", 1, "NoExecute");
    assert!(!is_evicted(&mut cluster));

    let mut cluster = shared_claim(&["a"], &[FINALIZER], json!([]));
    taint_device(&mut cluster, "old", 1, "NoExecute");
    taint_device(&mut cluster, "new", 2, "NoSchedule");
    assert!(!is_evicted(&mut cluster));
    taint_device(&mut cluster, "newest", 3, "NoExecute");
    assert!(is_evicted(&mut cluster));
}

#[test]
fn a_rule_previews_its_eviction_and_then_counts_tolerations_from_the_change_of_its_effect() {
    let toleration = json!({"key": "example.com/broken", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 30});
    let mut cluster = shared_claim(&["a", "b"], &[FINALIZER], json!([toleration])).in_minor(Minor::NEWEST);
    taint_device(&mut cluster, "old", 1, "None");
    taint_device(&mut cluster, "new", 2, "None");
    let spec = json!({"deviceSelector": {"pool": "p"}, "taint": {"key": "example.com/broken", "effect": "None"}});
    cluster.create(json!({"apiVersion": "resource.k8s.io/v1", "kind": "DeviceTaintRule", "metadata": {"name": "r"}, "spec": spec}));
    let settle = |cluster: &mut Cluster, evicted: &mut BTreeMap<Key, usize>| {
        for key in [Key::new(NAMESPACE, "c"), Key::cluster("r")] {
            cluster.settle(&DeviceTaintEvictionController, &key, evicted);
        }
        let rule = cluster.get(&taints::RULES, "", "r");
        ["status", "reason", "message"].map(|field| rule["status"]["conditions"][0][field].as_str().unwrap().to_owned()).join(": ")
    };
    let mut evicted = BTreeMap::new();
    let preview = "False: NoEffect: 1 published device selected. 1 allocated device selected. 2 pods would be evicted in 1 namespace if";
    assert!(settle(&mut cluster, &mut evicted).starts_with(preview));

    cluster.wait(60);
    let now = json!(api_time(cluster.now));
    cluster
        .edit(&taints::RULES, "", "r", |rule| rule["spec"]["taint"] = json!({"key": "example.com/broken", "effect": "NoExecute", "timeAdded": now}));
    assert_eq!(settle(&mut cluster, &mut evicted), "True: PodsPendingEviction: 2 pods need to be evicted in 1 namespace.");
    cluster.wait(30);
    let completed = "False: Completed: 2 pods evicted since starting the controller.";
    assert_eq!(settle(&mut cluster, &mut evicted), completed);
    assert!(cluster.get(&PODS, NAMESPACE, "b")["metadata"]["deletionTimestamp"].is_string());
    cluster.wait(60);
    assert_eq!(settle(&mut cluster, &mut BTreeMap::new()), completed, "a new leader keeps the count");
}

#[test]
fn refused_claim_stays_out_of_the_pods_status_and_does_not_block_a_reservation() {
    let mut cluster = shared_claim(&[], &[], json!([]));
    add_template(&mut cluster);
    let claims = json!([{"name": "own", "resourceClaimTemplateName": "t"}, {"name": "shared", "resourceClaimName": "c"}]);
    cluster.create(object("Pod", "p", json!({"nodeName": "node", "containers": [{"name": "c", "image": "i"}], "resourceClaims": claims})));
    cluster.deny(|write| write.is_create());
    cluster.run(&ResourceClaimController, &Key::new(NAMESPACE, "p"), &mut BTreeSet::new());
    assert!(cluster.get(&PODS, NAMESPACE, "p")["status"]["resourceClaimStatuses"].is_null());
    assert_eq!(cluster.get(&CLAIMS, NAMESPACE, "c")["status"]["reservedFor"][0]["name"], "p");
}

#[test]
fn claims_of_a_large_template_are_generated_in_several_plans() {
    let mut cluster = Cluster::default();
    let metadata = json!({"annotations": {"a": "x".repeat(230_000)}});
    cluster.create(object("ResourceClaimTemplate", "t", json!({"metadata": metadata, "spec": claim_spec()})));
    let entries: Vec<Value> = (0..20).map(|n| json!({"name": format!("e{n}"), "resourceClaimTemplateName": "t"})).collect();
    cluster.create(object("Pod", "p", json!({"containers": [{"name": "c", "image": "i"}], "resourceClaims": entries})));
    let plan = pod::reconcile(&Key::new(NAMESPACE, "p"), cluster.view(), &wheelhouse_kinds::reconciler::testing::context());
    assert_eq!((plan.operations.iter().filter(|operation| operation.is_create()).count(), plan.is_cut), (5, true));
}
