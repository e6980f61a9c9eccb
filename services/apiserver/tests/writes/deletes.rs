//! Deletes: what watchers see, and what is released.

use super::*;

const POD: &str = "/api/v1/namespaces/default/pods/a";

#[tokio::test]
async fn a_pod_deleted_at_once_is_modified_and_then_deleted() {
    let h = Harness::for_pods().await;
    let mut watch = h.watch(&format!("{PODS}?watch=true&timeoutSeconds=60")).await;
    for way in ["delete", "collection", "eviction"] {
        let created = h.post(PODS, &pod("a", "1Mi")).await.expect(201);
        h.delete(&format!("{POD}?dryRun=All")).await.expect(200);
        let options = json!({"preconditions": {"resourceVersion": created["metadata"]["resourceVersion"]}});
        match way {
            "delete" => h.raw("DELETE", POD, JSON, options.to_string()).await.expect(200),
            "collection" => h.delete(PODS).await.expect(200),
            _ => h.post(&format!("{POD}/eviction"), &named("a")).await.expect(201),
        };
        h.get(POD).await.expect(404);
        assert_eq!(watch.summary().await.0, "ADDED");
        for expected in ["MODIFIED", "DELETED"] {
            let event = watch.next().await.unwrap();
            assert_eq!(event["type"], expected, "{way}");
            assert_eq!(event["object"]["metadata"]["deletionGracePeriodSeconds"], 0, "{way}");
            assert_eq!(event["object"]["status"]["conditions"][0]["type"] == "DisruptionTarget", way == "eviction");
        }
    }
}

#[tokio::test]
async fn a_scheduled_pod_holds_its_quota_until_the_grace_period_is_cut_to_zero() {
    let h = Harness::for_pods().await;
    h.post(&format!("{CORE}/resourcequotas"), &json!({"metadata": {"name": "q"}, "spec": {"hard": {"pods": "1"}}})).await.expect(201);
    let mut scheduled = pod("a", "1Mi");
    scheduled["spec"]["nodeName"] = "n".into();
    h.post(PODS, &scheduled).await.expect(201);
    assert_eq!(h.delete(POD).await.expect(200)["metadata"]["deletionGracePeriodSeconds"], 30);
    h.post(PODS, &pod("b", "1Mi")).await.expect_error(403, "exceeded quota");
    h.delete(&format!("{POD}?gracePeriodSeconds=0")).await.expect(200);
    h.post(PODS, &pod("b", "1Mi")).await.expect(201);
    h.post(PODS, &pod("c", "1Mi")).await.expect_error(403, "exceeded quota");
}

#[tokio::test]
async fn an_update_that_removes_a_service_does_not_leak_its_new_node_port() {
    let h = Harness::start().await;
    let services = format!("{CORE}/services");
    let spec = |node_port: u16| json!({"type": "NodePort", "ports": [{"port": 80, "nodePort": node_port}]});
    h.post(&services, &json!({"metadata": {"name": "a", "finalizers": ["example.com/hold"]}, "spec": spec(30001)})).await.expect(201);
    h.delete(&format!("{services}/a")).await.expect(200);
    h.merge(&format!("{services}/a"), &json!({"metadata": {"finalizers": null}, "spec": spec(30002)})).await.expect(200);
    for (name, node_port) in [("a", 30001), ("b", 30002)] {
        h.post(&services, &json!({"metadata": {"name": name}, "spec": spec(node_port)})).await.expect(201);
    }
}

/// kube-apiserver lists the collection in pages, so it reads exactly that version.
#[tokio::test]
async fn a_collection_delete_at_an_old_version_takes_the_objects_of_then_until_it_is_compacted() {
    let h = Harness::start().await;
    let mut versions = Vec::new();
    for name in ["a", "b"] {
        versions.push(h.store.snapshot().revision());
        h.post(MAPS, &named(name)).await.expect(201);
    }
    let [empty, only_a] = [0, 1].map(|index| format!("{MAPS}?resourceVersion={}", versions[index]));
    assert_eq!(h.delete(&empty).await.expect(200)["items"], json!([]));
    h.get(&format!("{MAPS}/a")).await.expect(200);
    assert_eq!(h.delete(&only_a).await.expect(200)["items"].as_array().map(Vec::len), Some(1));
    h.get(&format!("{MAPS}/a")).await.expect(404);

    h.store.commit(wheelhouse_mvcc::Command::Compact { revision: h.store.snapshot().revision() }).await.unwrap();
    assert_eq!(h.delete(&only_a).await.expect(410)["reason"], "Expired");
    h.get(&format!("{MAPS}/b")).await.expect(200);
    assert_eq!(h.delete(&format!("{only_a}&resourceVersionMatch=NotOlderThan")).await.expect(200)["items"][0]["metadata"]["name"], "b");
}
