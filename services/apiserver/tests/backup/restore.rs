//! Restores of namespaces and kinds: order, identity, owners, dry runs and repetition.

use super::common::Options;
use super::*;

const WEB: &str = "/api/v1/namespaces/web";
const REPLICA_SETS: &str = "/apis/apps/v1/namespaces/web/replicasets";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleted_namespace_returns_while_all_controllers_run() {
    let cluster = Cluster::with_controllers(&["*"]).await;
    cluster.install_widgets().await;
    cluster.until(&format!("{WEB}/serviceaccounts/default"), |account| account["kind"] == "ServiceAccount").await;
    let account = cluster.merge(&format!("{WEB}/serviceaccounts/default"), &json!({"imagePullSecrets": [{"name": "registry"}]})).await.expect(200);
    let operated = cluster.create(WIDGETS, widget("w")).await;
    let password =
        cluster.create(&format!("{WEB}/secrets"), owned_by(json!({"metadata": {"name": "password"}, "data": {"p": "eA=="}}), &operated)).await;
    let shop = cluster.create(DEPLOYMENTS, deployment("shop", "shop")).await;
    let service = json!({"metadata": {"name": "shop"}, "spec": {"type": "NodePort", "selector": {"app": "shop"}, "ports": [{"port": 80}]}});
    let service = cluster.create(&format!("{WEB}/services"), service).await;
    let bare = cluster.create(&format!("{WEB}/pods"), json!({"metadata": {"name": "bare"}, "spec": pod_spec()})).await;
    cluster.until(&format!("{WEB}/pods"), |pods| items(&pods["items"]).len() == 2).await;
    cluster.create("/api/v1/namespaces/default/configmaps", config_map("elsewhere", "old")).await;
    let at = cluster.revision();
    cluster.merge("/api/v1/namespaces/default/configmaps/elsewhere", &config_map("elsewhere", "new")).await.expect(200);
    cluster.remove(WEB).await;

    let planned = cluster.restore(at, json!({"dryRun": true})).await;
    planned.assert_all(&["Create"]);
    let kinds: Vec<&str> = items(&planned.0["objects"]).iter().map(|line| text(&line["kind"])).collect();
    assert_eq!(kinds, ["Namespace", "ServiceAccount", "Service", "Widget", "Secret", "Deployment", "Pod", "ReplicaSet"]);
    cluster.get(WEB).await.expect(404);

    cluster.restore(at, json!({})).await.assert_all(&["Create", "Update", "Unchanged"]);
    cluster.until(&format!("{WEB}/pods"), |pods| items(&pods["items"]).len() == 2).await;
    for (path, before) in [("secrets/password", &password), ("services/shop", &service), ("pods/bare", &bare), ("serviceaccounts/default", &account)]
    {
        let after = cluster.get(&format!("{WEB}/{path}")).await.expect(200);
        assert_eq!((uid(&after), &after["spec"], &after["data"]), (uid(before), &before["spec"], &before["data"]));
    }
    assert_eq!(uid(&cluster.get(&format!("{DEPLOYMENTS}/shop")).await.body), uid(&shop));
    assert_eq!(cluster.get(&format!("{WEB}/serviceaccounts/default")).await.body["imagePullSecrets"][0]["name"], "registry");
    assert_eq!(cluster.get("/api/v1/namespaces/default/configmaps/elsewhere").await.body["data"]["key"], "new");
    cluster.restore(at, json!({})).await.assert_all(&["Unchanged"]);
}

#[tokio::test]
async fn rollback_keeps_newer_objects_and_a_repetition_writes_nothing() {
    let cluster = Cluster::start().await;
    let apply = async |value: &str| {
        let body = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"key": value}}).to_string();
        let options = Options { content_type: "application/apply-patch+yaml", body: body.as_bytes(), ..Options::default() };
        cluster.call("PATCH", &format!("{MAPS}/a?fieldManager=helm"), options).await
    };
    apply("old").await.expect(201);
    let at = cluster.revision();
    cluster.merge(&format!("{MAPS}/a"), &config_map("a", "edited")).await.expect(200);
    cluster.create(MAPS, named("newer")).await;
    cluster.create(MAPS, named("kube-root-ca.crt")).await;

    let writes = || cluster.store.snapshot().get(b"/registry/core/configmaps/web/a").map(|record| record.version);
    assert_eq!(cluster.restore(at, json!({"dryRun": true})).await.lines(), ["Unchanged Namespace/web", "Update ConfigMap/a"]);
    assert_eq!(writes(), Some(2));
    assert_eq!(cluster.restore(at, json!({})).await.lines(), ["Unchanged Namespace/web", "Update ConfigMap/a"]);
    cluster.restore(at, json!({})).await.assert_all(&["Unchanged"]);
    assert_eq!(writes(), Some(3));
    assert_eq!(cluster.get(&format!("{MAPS}/a")).await.body["data"]["key"], "old");
    cluster.get(&format!("{MAPS}/newer")).await.expect(200);
    let newer = json!([{"apiVersion": "v1", "kind": "ConfigMap", "namespace": "web", "name": "newer"}]);
    assert_eq!(cluster.restore(at, json!({})).await.0["createdSince"], newer);
    // The old manager owns its fields again, so it has no conflict.
    apply("next").await.expect(200);
}

#[tokio::test]
async fn custom_resource_returns_with_its_definition_namespace_and_status() {
    let cluster = Cluster::with_controllers(&["namespace-controller"]).await;
    cluster.install_widgets().await;
    let before = cluster.create(WIDGETS, widget("w")).await;
    cluster.merge(&format!("{WIDGETS}/w/status"), &json!({"status": {"externalID": "db-7"}})).await.expect(200);
    let at = cluster.revision();
    cluster.remove(WEB).await;
    cluster.remove(&format!("{DEFINITIONS}/widgets.example.com")).await;

    for dry_run in [true, false] {
        let report = cluster.restore(at, json!({"kinds": ["wd"], "dryRun": dry_run})).await;
        assert_eq!(report.lines(), ["Create Namespace/web", "Create CustomResourceDefinition/widgets.example.com", "Create Widget/w"]);
    }
    let after = cluster.get(&format!("{WIDGETS}/w")).await.expect(200);
    assert_eq!((uid(&after), text(&after["status"]["externalID"])), (uid(&before), "db-7"));
    assert_eq!(cluster.restore(at, json!({"kinds": ["wd"]})).await.lines(), ["Unchanged Widget/w"]);
}

#[tokio::test]
async fn terminating_namespace_is_named_and_what_was_being_deleted_stays_away() {
    let cluster = Cluster::start().await;
    cluster.create(MAPS, named("a")).await;
    cluster.create(MAPS, json!({"metadata": {"name": "leaving", "finalizers": ["example.com/hold"]}})).await;
    cluster.delete(&format!("{MAPS}/leaving")).await.expect(200);
    let at = cluster.revision();
    cluster.delete(WEB).await.expect(200);

    let report = cluster.restore(at, json!({})).await;
    assert_eq!(report.lines(), ["Failed Namespace/web", "Failed ConfigMap/a"]);
    assert_eq!(report.message("a"), r#"Namespace "web" is still Terminating; repeat the restore when it is gone"#);
}

#[tokio::test]
async fn references_follow_an_owners_name_and_are_dropped_if_it_is_gone() {
    let cluster = Cluster::start().await;
    let recreated = cluster.create(DEPLOYMENTS, deployment("recreated", "a")).await;
    let gone = cluster.create(DEPLOYMENTS, deployment("gone", "b")).await;
    cluster.create(MAPS, owned_by(named("follows"), &recreated)).await;
    cluster.create(MAPS, owned_by(named("orphan"), &gone)).await;
    cluster.create(REPLICA_SETS, owned_by(deployment("gone-1", "b"), &gone)).await;
    let at = cluster.revision();
    for collection in [MAPS, REPLICA_SETS, DEPLOYMENTS] {
        cluster.delete(collection).await.expect(200);
    }
    let recreated = cluster.create(DEPLOYMENTS, deployment("recreated", "a")).await;

    let report = cluster.restore(at, json!({"kinds": ["cm", "rs"]})).await;
    assert_eq!(report.lines(), ["Create ConfigMap/follows", "Create ConfigMap/orphan", "Failed ReplicaSet/gone-1"]);
    assert!(report.message("orphan").contains("reference is dropped") && report.message("gone-1").contains("restore that too"));
    assert_eq!(cluster.get(&format!("{MAPS}/follows")).await.body["metadata"]["ownerReferences"][0]["uid"], uid(&recreated));
    assert!(cluster.get(&format!("{MAPS}/orphan")).await.body["metadata"]["ownerReferences"].is_null());
}

#[tokio::test]
async fn objects_that_own_each_other_return_with_both_references() {
    let cluster = Cluster::start().await;
    let one = cluster.create(MAPS, named("one")).await;
    let other = cluster.create(MAPS, owned_by(named("other"), &one)).await;
    cluster.merge(&format!("{MAPS}/one"), &owned_by(named("one"), &other)).await.expect(200);
    let at = cluster.revision();
    cluster.delete(MAPS).await.expect(200);

    cluster.restore(at, json!({"kinds": ["cm"]})).await.assert_all(&["Create"]);
    for (name, owner) in [("one", &other), ("other", &one)] {
        assert_eq!(cluster.get(&format!("{MAPS}/{name}")).await.body["metadata"]["ownerReferences"][0]["uid"], uid(owner));
    }
}

#[tokio::test]
async fn immutable_field_fails_unless_the_object_may_be_replaced() {
    let cluster = Cluster::with_controllers(&["garbage-collector-controller"]).await;
    let before = cluster.create(DEPLOYMENTS, deployment("shop", "old")).await;
    cluster.create(MAPS, config_map("sealed", "old")).await;
    let at = cluster.revision();
    cluster.remove(&format!("{DEPLOYMENTS}/shop")).await;
    let newer = cluster.create(DEPLOYMENTS, deployment("shop", "new")).await;
    cluster.merge(&format!("{MAPS}/sealed"), &json!({"immutable": true, "data": {"key": "new"}})).await.expect(200);

    let report = cluster.restore(at, json!({"kinds": ["deploy", "cm"]})).await;
    report.assert_all(&["Failed"]);
    assert_eq!(report.message("shop"), "spec.selector cannot be changed in place; pass --replace to delete and create the object");
    for (dry_run, expected) in [(true, &newer), (false, &before)] {
        cluster.restore(at, json!({"kinds": ["deploy", "cm"], "replace": true, "dryRun": dry_run})).await.assert_all(&["Replace"]);
        assert_eq!(uid(&cluster.get(&format!("{DEPLOYMENTS}/shop")).await.body), uid(expected));
    }
    assert_eq!(cluster.get(&format!("{MAPS}/sealed")).await.body["data"]["key"], "old");
}

#[tokio::test]
async fn admission_refuses_objects_in_a_dry_run_too_and_clients_cannot_set_a_uid() {
    let cluster = Cluster::start().await;
    let first = cluster.create(MAPS, named("a")).await;
    let at = cluster.revision();
    cluster.remove(&format!("{MAPS}/a")).await;
    assert_ne!(uid(&cluster.create(MAPS, json!({"metadata": {"name": "b", "uid": uid(&first)}})).await), uid(&first));
    cluster.create(&format!("{WEB}/resourcequotas"), json!({"metadata": {"name": "q"}, "spec": {"hard": {"configmaps": "1"}}})).await;

    for dry_run in [true, false] {
        let report = cluster.restore(at, json!({"kinds": ["cm"], "dryRun": dry_run})).await;
        assert!(report.lines() == ["Failed ConfigMap/a"] && report.message("a").contains("exceeded quota"), "{}", report.0);
    }
}

#[tokio::test(start_paused = true)]
async fn restore_outlasts_the_request_timeout() {
    let cluster = Cluster::start().await;
    *cluster.history.delay.lock() = 2 * cluster.server.config.limits.request_timeout;
    assert_eq!(cluster.restore(cluster.revision(), json!({})).await.lines(), ["Unchanged Namespace/web"]);
}
