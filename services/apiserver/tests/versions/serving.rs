//! What a replica serves before and after a switch.

use wheelhouse_mvcc::Fence;
use wheelhouse_schema::{catalog_of, protobuf};

use super::*;

const SCALERS: &str = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers";

/// A field that 1.36 lacks.
const NEW_FIELD: &str = "/status/conditions/0/observedGeneration";

async fn served_minor(h: &Harness) -> Value {
    h.get("/version").await.expect(200)["minor"].take()
}

async fn add_scaler(h: &Harness) {
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"});
    h.post(SCALERS, &json!({"metadata": {"name": "a"}, "spec": {"maxReplicas": 2, "scaleTargetRef": target}})).await.expect(201);
}

async fn set_new_field(h: &Harness) {
    let condition = json!({"type": "AbleToScale", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z", "observedGeneration": 1});
    h.merge(&format!("{SCALERS}/a/status"), &json!({"status": {"conditions": [condition]}})).await.expect(200);
}

#[tokio::test]
async fn documents_follow_each_switch() {
    let h = Harness::of(v(35)).await;
    for (step, number) in [35, 36, 37, 36].into_iter().enumerate() {
        let minor = v(number);
        if step > 0 {
            h.switch(minor).await;
        }
        let version = h.get("/version").await.expect(200);
        assert_eq!((&version["gitVersion"], &version["minCompatibilityMinor"]), (&json!(minor.server_version()), &json!((number - 1).to_string())));
        assert!(minor.server_version().ends_with("+wheelhouse.0") && !minor.server_version().contains('-'), "Helm refuses a pre-release");
        for (path, since) in [(POLICIES, 36), ("/statusz", 36), ("/flagz", 36), ("/apis/certificates.k8s.io/v1/clustertrustbundles", 37)] {
            assert_eq!(h.get(path).await.code, if number >= since { 200 } else { 404 }, "{minor} {path}");
        }
        for path in ["/apis/certificates.k8s.io/v1", "/openapi/v3/apis/certificates.k8s.io/v1"] {
            assert_eq!(String::from_utf8(h.get(path).await.text).unwrap().contains("clustertrustbundles"), number == 37, "{minor} {path}");
        }
        assert_eq!(h.get("/").await.body["paths"].as_array().unwrap().contains(&json!("/statusz")), number > 35);
    }
}

#[tokio::test]
async fn a_cluster_without_a_record_stays_1_36_until_an_order() {
    let h = Harness::of(v(36)).await;
    assert_eq!(version::found(&h.server, v(37)).await.unwrap(), v(36));
    assert!(!is_stored(&h, wheelhouse_objects::version::KEY));
    let expected = json!({"minor": "v1.36", "previous": null, "at": null, "order": "", "rollbackUntil": null});
    assert_eq!(h.get("/wheelhouse/version").await.expect(200), expected);
    assert_eq!(findings(&h, v(35)).await, ["AlwaysBlocks NoRollback "]);

    order(&h, "a", v(36), v(37)).await.unwrap();
    let record = h.get("/wheelhouse/version").await.expect(200);
    assert_eq!([&record["minor"], &record["previous"], &record["order"]], ["v1.37", "v1.36", "a"]);
    assert!(record["rollbackUntil"].as_str() > record["at"].as_str());
}

#[tokio::test]
async fn an_upgrade_adds_the_new_roles() {
    let (old, new) = (upgraded_to(v(37)).await, Harness::of(v(37)).await);
    let names = async |h: &Harness| -> Vec<Value> {
        let roles = h.get("/apis/rbac.authorization.k8s.io/v1/clusterroles").await.expect(200);
        roles["items"].as_array().unwrap().iter().map(|role| role["metadata"]["name"].clone()).collect()
    };
    let (upgraded, founded, before) = (names(&old).await, names(&new).await, names(&Harness::start().await).await);
    assert!(founded.iter().all(|role| upgraded.contains(role)) && founded.iter().any(|role| !before.contains(role)));
}

#[tokio::test]
async fn an_order_is_carried_out_once_and_a_wrong_one_changes_nothing() {
    let h = Harness::of(v(35)).await;
    assert!(matches!(order(&h, "a", v(35), v(37)).await, Err(Error::NotAdjacent { .. })));
    assert!(matches!(order(&h, "a", v(36), v(37)).await, Err(Error::Changed { .. })));
    let deposed = Some(Fence { term: h.store.leadership().borrow().term + 1 });
    assert!(matches!(version::switch(&h.server, "a", v(35), v(36), false, deposed).await, Err(Error::Deposed)));
    assert_eq!(served_minor(&h).await, "35");

    let record = order(&h, "a", v(35), v(36)).await.unwrap();
    let revision = h.store.snapshot().revision();
    // The next leader repeats the order.
    assert_eq!(order(&Follower::of(&h).0, "a", v(35), v(36)).await.unwrap(), record);
    assert!(matches!(order(&h, "b", v(35), v(36)).await, Err(Error::Changed { .. })));
    assert_eq!(h.store.snapshot().revision(), revision);
}

#[tokio::test]
async fn a_frozen_cluster_does_not_switch() {
    let h = Harness::of(v(35)).await;
    put(&h, frozen::KEY, "{}").await;
    let error = order(&h, "a", v(35), v(36)).await.unwrap_err();
    assert!(matches!(error, Error::Frozen) && !error.is_final(), "{error}");
    assert_eq!(h.server.minor(), Ok(v(35)));
}

#[tokio::test]
async fn a_record_of_a_newer_build_stops_all_requests() {
    let h = Harness::start().await;
    put(&h, wheelhouse_objects::version::KEY, r#"{"minor":"v1.99","previous":"v1.98","at":1,"order":"a"}"#).await;
    h.get(MAPS).await.expect_error(503, "upgrade the host");
    h.post(MAPS, &named("a")).await.expect(503);
    assert!(h.server.minor().is_err());
}

#[tokio::test]
async fn a_replica_that_expects_a_switch_never_serves_the_old_minor_after_it() {
    let h = Harness::of(v(35)).await;
    let (other, store) = Follower::of(&h);
    store.fall_behind();
    h.switch(v(36)).await;
    assert_eq!(served_minor(&other).await, "35", "the replica is behind");
    other.server.expect_minor(Some(v(36)));
    assert_eq!(served_minor(&other).await, "36");
}

#[tokio::test]
async fn an_unloaded_replica_knows_its_minor_and_stays_unloaded() {
    let h = Harness::of(v(36)).await;
    let (other, store) = Follower::of(&h);
    assert_eq!(other.server.minor(), Ok(v(36)));
    h.switch(v(37)).await;
    other.server.clear_caches();
    store.is_unloaded.store(true, Ordering::SeqCst);
    assert_eq!(other.server.minor(), Ok(v(37)));
    assert!(store.is_unloaded.load(Ordering::SeqCst));
    assert_eq!(served_minor(&other).await, "37");
}

#[tokio::test]
async fn watches_from_before_an_upgrade_deliver_new_fields() {
    for compacts in [false, true] {
        let h = Harness::of(v(36)).await;
        let path = format!("{SCALERS}?watch=true");
        let mut watches = [h.watch(&path).await, h.watch(&path).await];
        add_scaler(&h).await;
        for watch in &mut watches {
            assert_eq!(watch.summary().await.0, "ADDED");
        }
        h.switch(v(37)).await;
        if compacts {
            h.post(MAPS, &named("a")).await.expect(201);
            h.store.commit(Command::Compact { revision: h.store.snapshot().revision() }).await.unwrap();
        }
        set_new_field(&h).await;
        for watch in &mut watches {
            assert_eq!(watch.next().await.unwrap()["object"].pointer(NEW_FIELD), Some(&json!(1)), "{compacts}");
        }
    }
}

#[tokio::test]
async fn only_the_watches_of_a_vanished_kind_end() {
    let h = upgraded_to(v(36)).await;
    let (mut policies, mut maps) = (h.watch(&format!("{POLICIES}?watch=true")).await, h.watch(&format!("{MAPS}?watch=true")).await);
    h.switch(v(37)).await;
    h.post(POLICIES, &mutating_policy()).await.expect(201);
    assert_eq!(policies.summary().await, ("ADDED".to_owned(), "label".to_owned()));

    let mut bundles = h.watch("/apis/certificates.k8s.io/v1/clustertrustbundles?watch=true").await;
    h.switch(v(36)).await;
    assert_eq!(tokio::time::timeout(TIMEOUT, bundles.next()).await.unwrap(), None);
    h.delete(&format!("{POLICIES}/label")).await.expect(200);
    h.post(MAPS, &named("a")).await.expect(201);
    assert_eq!((policies.summary().await.0.as_str(), maps.summary().await.1.as_str()), ("DELETED", "a"));
}

#[tokio::test]
async fn every_read_after_a_rollback_lacks_the_newer_fields() {
    let h = upgraded_to(v(37)).await;
    add_scaler(&h).await;
    set_new_field(&h).await;
    let schema = &catalog_of(v(37)).kind("autoscaling", "v2", "HorizontalPodAutoscalerList").unwrap().schema;
    for (number, expected) in [(37, Some(&json!(1))), (36, None)] {
        if number == 36 {
            h.switch(v(36)).await;
        }
        // The third list comes from the cache.
        for _ in 0..3 {
            let one = h.get(&format!("{SCALERS}/a")).await;
            assert!(!one.headers.contains_key("warning"));
            let sealed = h.call("GET", SCALERS, Options { accept: "application/vnd.kubernetes.protobuf", ..Options::default() }).await.text;
            let objects = [
                one.expect(200),
                h.get(SCALERS).await.body["items"][0].take(),
                protobuf::decode(protobuf::open(&sealed).unwrap().raw, schema).unwrap()["items"][0].take(),
                h.watch(&format!("{SCALERS}?watch=true")).await.next().await.unwrap()["object"].take(),
            ];
            for object in objects {
                assert_eq!(object["status"]["conditions"][0]["type"], "AbleToScale");
                assert_eq!(object.pointer(NEW_FIELD), expected, "{number}");
            }
        }
    }
    let patched = h.merge(&format!("{SCALERS}/a"), &json!({"metadata": {"labels": {"a": "b"}}})).await.expect(200);
    assert_eq!(patched.pointer(NEW_FIELD), None);
}

#[tokio::test]
async fn a_pod_with_a_newer_field_is_bound_and_stored_without_it() {
    const KEY: &str = "/registry/core/pods/default/a";
    let h = Harness::of(v(36)).await;
    h.post("/api/v1/namespaces/default/serviceaccounts", &named("default")).await.expect(201);
    let pod = json!({"metadata": {"name": "a"}, "spec": {"containers": [{"name": "c", "image": "i"}]}});
    let mut pod = h.post("/api/v1/namespaces/default/pods?dryRun=All", &pod).await.expect(201);
    pod["status"]["volumeHealth"] = json!([]);
    put(&h, KEY, stored::encode(&pod)).await;
    let binding = json!({"metadata": {"name": "a"}, "target": {"kind": "Node", "name": "n"}});
    h.post("/api/v1/namespaces/default/pods/a/binding", &binding).await.expect(201);
    let bound = stored::decode(&h.store.snapshot().get(KEY.as_bytes()).unwrap().value, "v1", "Pod", 0).unwrap();
    assert_eq!((&bound["spec"]["nodeName"], bound["status"].get("volumeHealth")), (&json!("n"), None));
}

#[tokio::test]
async fn the_writer_owns_an_alpha_field_that_is_dropped() {
    let h = Harness::of(v(35)).await;
    let template = json!({"metadata": {"name": "a"}, "template": {"spec": {"containers": [{"name": "c", "image": "i"}], "workloadRef": {}}}});
    let created = h.post("/api/v1/namespaces/default/podtemplates", &template).await.expect(201);
    assert_eq!(created["template"]["spec"].get("workloadRef"), None);
    let owned = &created["metadata"]["managedFields"][0]["fieldsV1"]["f:template"]["f:spec"];
    assert_eq!(owned["f:workloadRef"], json!({".": {}, "f:name": {}, "f:podGroup": {}}));
}

#[tokio::test]
async fn empty_parameters_and_a_new_name_prefix_are_refused_until_1_36() {
    const CLASSES: &str = "/apis/storage.k8s.io/v1/storageclasses";
    const NETWORK_POLICIES: &str = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies";
    let h = Harness::of(v(35)).await;
    h.post(CLASSES, &json!({"metadata": {"name": "a"}, "provisioner": "p", "parameters": {}})).await.expect(201);
    h.post(NETWORK_POLICIES, &named("a")).await.expect(201);
    let patches = [(CLASSES, json!({"parameters": {}})), (NETWORK_POLICIES, json!({"metadata": {"generateName": "Not Valid!"}}))];
    for (collection, patch) in &patches {
        h.merge(&format!("{collection}/a"), patch).await.expect(422);
    }
    h.switch(v(36)).await;
    for (collection, patch) in &patches {
        assert_eq!(h.merge(&format!("{collection}/a"), patch).await.expect(200).get("parameters"), None);
    }
}
