//! The controllers that differ between minors, and the conformance cases of DeviceTaintRule and StorageVersionMigration.

use serde_json::{Value, json};
use wheelhouse_objects::stored;
use wheelhouse_schema::Minor;

use super::{Cluster, DATABASES, DEFINITIONS};
use crate::common::{Harness, Options};

const RULES: &str = "/apis/resource.k8s.io/v1/devicetaintrules";
const MIGRATIONS: &str = "/apis/storagemigration.k8s.io/v1/storageversionmigrations";
const MIGRATOR: &str = "storage-version-migrator-controller";

fn v(number: u32) -> Minor {
    Minor::from_number(number).unwrap()
}

/// Null if the object has no condition of this type.
fn condition<'a>(object: &'a Value, kind: &str) -> &'a Value {
    object["status"]["conditions"].as_array().into_iter().flatten().find(|condition| condition["type"] == kind).unwrap_or(&Value::Null)
}

/// Sends `{top: {field: value}}` as each of the four kinds of patch, with another value each time.
async fn patch_in_every_way(api: &Harness, path: &str, identity: &Value, [top, field]: [&str; 2], value: impl Fn(usize) -> Value) {
    let types = ["merge-patch+json", "strategic-merge-patch+json", "json-patch+json", "apply-patch+yaml"];
    for (at, kind) in types.into_iter().enumerate() {
        let mut body = identity.clone();
        body[top][field] = value(at);
        if kind == "json-patch+json" {
            body = json!([{"op": "add", "path": format!("/{top}/{field}"), "value": value(at)}]);
        }
        let query = if kind == "apply-patch+yaml" { "?fieldManager=test&force=true" } else { "" };
        let (content_type, body) = (format!("application/{kind}"), body.to_string());
        let options = Options { content_type: &content_type, body: body.as_bytes(), ..Options::default() };
        assert_eq!(api.call("PATCH", &format!("{path}{query}"), options).await.expect(200)[top][field], value(at), "{kind}");
    }
}

/// The steps of Kubernetes' "CRUD Tests" for a cluster-scoped kind with a status, and that 1.36 does not serve it.
async fn crud(collection: &str, kind: &str, spec: Value) {
    let api = Harness::of(v(36)).await;
    api.get(collection).await.expect(404);
    api.switch(v(37)).await;
    let (group_version, plural) = collection.rsplit_once('/').unwrap();
    let discovery = api.get(group_version).await.expect(200);
    let verbs = |name: &str| discovery["resources"].as_array().unwrap().iter().find(|resource| resource["name"] == name).unwrap()["verbs"].clone();
    assert_eq!(verbs(plural), json!(["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]));
    assert_eq!(verbs(&format!("{plural}/status")), json!(["get", "patch", "update"]));

    let conditions = |step: usize| json!([{"type": "Tested", "status": "True", "reason": "Test", "message": step.to_string(), "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
    let identity = json!({"apiVersion": group_version.strip_prefix("/apis/"), "kind": kind, "metadata": {"name": "a"}});
    let mut new = identity.clone();
    new["spec"] = spec;
    new["status"] = json!({"conditions": conditions(8)});
    let created = api.post(collection, &new).await.expect(201);
    assert_eq!(created["status"], json!({}));
    let (path, status_path) = (format!("{collection}/a"), format!("{collection}/a/status"));
    assert_eq!(api.get(&path).await.expect(200), created);
    let mut events =
        api.watch(&format!("{collection}?watch=true&resourceVersion={}", created["metadata"]["resourceVersion"].as_str().unwrap())).await;

    // Each of the two paths writes its own part, and ignores the other.
    let mut edited = created;
    edited["metadata"]["labels"] = json!({"step": "update"});
    edited["status"] = json!({"conditions": conditions(8)});
    let mut edited = api.put(&path, &edited).await.expect(200);
    assert_eq!(edited["status"], json!({}));
    edited["metadata"]["labels"] = json!({"step": "status"});
    edited["status"] = json!({"conditions": conditions(9)});
    api.put(&status_path, &edited).await.expect(200);
    let read = api.get(&status_path).await.expect(200);
    assert_eq!([&read["metadata"]["labels"]["step"], &read["status"]["conditions"][0]["message"]], ["update", "9"]);
    api.put(&path, &edited).await.expect(409);

    patch_in_every_way(&api, &path, &identity, ["metadata", "labels"], |step| json!({"step": step.to_string()})).await;
    patch_in_every_way(&api, &status_path, &identity, ["status", "conditions"], conditions).await;
    let selected = format!("{collection}?labelSelector=step%3D3");
    assert_eq!(api.get(&selected).await.expect(200)["items"][0]["metadata"]["name"], "a");
    api.delete(&selected).await.expect(200);
    api.post(collection, &new).await.expect(201);
    api.delete(&path).await.expect(200);
    api.get(&path).await.expect(404);
    for expected in ["MODIFIED"; 10].into_iter().chain(["DELETED", "ADDED", "DELETED"]) {
        assert_eq!(events.summary().await, (expected.to_owned(), "a".to_owned()));
    }
}

/// `[sig-node] [DRA] CRUD Tests resource.k8s.io/v1 DeviceTaintRule`
#[tokio::test]
async fn device_taint_rules_support_every_operation() {
    crud(RULES, "DeviceTaintRule", json!({"taint": {"key": "example.com/broken", "effect": "NoExecute"}})).await;
}

/// `[sig-api-machinery] StorageVersionMigration CRUD Tests storagemigration.k8s.io/v1 StorageVersionMigration`
#[tokio::test]
async fn storage_version_migrations_support_every_operation() {
    crud(MIGRATIONS, "StorageVersionMigration", json!({"resource": {"group": "", "resource": "foo"}})).await;
}

#[tokio::test]
async fn a_rule_gets_a_condition_for_each_generation() {
    let cluster = Cluster::over(Harness::of(v(37)).await, &["device-taint-eviction-controller"]);
    let path = format!("{RULES}/r");
    cluster.create(RULES, json!({"metadata": {"name": "r"}, "spec": {"deviceSelector": {}, "taint": {"key": "k", "effect": "None"}}})).await;
    cluster.until(&path, |rule| condition(rule, "EvictionInProgress")["reason"] == "NoEffect").await;
    cluster.api.merge(&path, &json!({"spec": {"taint": {"effect": "NoExecute"}}})).await.expect(200);
    let rule = cluster.until(&path, |rule| condition(rule, "EvictionInProgress")["observedGeneration"] == 2).await;
    assert_eq!(condition(&rule, "EvictionInProgress")["reason"], "NotStarted");
}

#[tokio::test]
async fn a_migration_rewrites_custom_resources_across_a_change_of_leader() {
    const OBJECTS: usize = 120;
    let cluster = Cluster::over(Harness::of(v(37)).await, &[MIGRATOR]);
    cluster.install_crd().await;
    let mut created = Vec::new();
    for at in 0..OBJECTS {
        let database = json!({"apiVersion": "example.com/v1", "kind": "Database", "metadata": {"name": format!("d{at}")}, "spec": {"instances": 1}});
        created.push(cluster.create(DATABASES, database).await);
    }
    let definition = format!("{DEFINITIONS}/databases.example.com");
    let mut versions = cluster.api.get(&definition).await.expect(200)["spec"]["versions"].take();
    versions[0]["storage"] = json!(false);
    versions[1]["storage"] = json!(true);
    let changed = cluster.api.merge(&definition, &json!({"spec": {"versions": versions}})).await.expect(200);
    assert_eq!(changed["status"]["storedVersions"], json!(["v1", "v1beta1"]));

    cluster.create(MIGRATIONS, json!({"metadata": {"name": "m"}, "spec": {"resource": {"group": "example.com", "resource": "databases"}}})).await;
    let first = &created[0]["metadata"];
    let rewritten = cluster.until(&format!("{DATABASES}/d0"), |object| object["metadata"]["resourceVersion"] != first["resourceVersion"]).await;
    assert_eq!([&rewritten["metadata"]["generation"], &rewritten["spec"]], [&first["generation"], &created[0]["spec"]]);
    let cluster = Cluster::over(cluster.stop().await, &[MIGRATOR]);
    let migration = cluster.until(&format!("{MIGRATIONS}/m"), |migration| condition(migration, "Running")["status"] == "False").await;
    assert_eq!(condition(&migration, "Succeeded")["status"], "True", "{migration}");

    let snapshot = cluster.api.store.snapshot();
    for at in 0..OBJECTS {
        let record = snapshot.get(format!("/registry/example.com/databases/default/d{at}").as_bytes()).unwrap();
        assert_eq!(stored::api_version(&record.value), Some("example.com/v1beta1"), "d{at}");
    }
    assert_eq!(cluster.api.get(&definition).await.expect(200)["status"]["storedVersions"], json!(["v1beta1"]));
}

#[tokio::test]
async fn migrations_of_built_in_resources_end_and_keep_their_outcome() {
    let cluster = Cluster::over(Harness::of(v(37)).await, &[MIGRATOR]);
    cluster.create("/api/v1/namespaces/default/secrets", json!({"metadata": {"name": "s"}})).await;
    for (group, resource, outcome) in [("", "secrets", "Succeeded"), ("authentication.k8s.io", "tokenreviews", "Failed")] {
        let path = format!("{MIGRATIONS}/{resource}");
        cluster.create(MIGRATIONS, json!({"metadata": {"name": resource}, "spec": {"resource": {"group": group, "resource": resource}}})).await;
        let migration = cluster.until(&path, |migration| condition(migration, "Running")["status"] == "False").await;
        assert_eq!(condition(&migration, outcome)["status"], "True", "{migration}");
        let taken_back = cluster.api.merge(&format!("{path}/status"), &json!({"status": {"conditions": null}})).await;
        taken_back.expect_error(422, "cannot be set to false once it is true");
        cluster.api.merge(&path, &json!({"spec": {"resource": {"resource": "pods"}}})).await.expect_error(422, "field is immutable");
    }
    let bad = json!({"metadata": {"name": "bad"}, "spec": {"resource": {"group": "a/b", "resource": ""}}});
    cluster.api.post(MIGRATIONS, &bad).await.expect_error(422, "resource is required to be set");
}

#[tokio::test]
async fn controllers_that_restart_under_another_minor_keep_the_pods_and_follow_its_groups() {
    const APPS: &str = "/apis/apps/v1/namespaces/default";
    const PODS: &str = "/api/v1/namespaces/default/pods";
    const WORKLOADS: [&str; 2] = ["deployments", "statefulsets"];
    let names = ["serviceaccount-controller", "deployment-controller", "replicaset-controller", "statefulset-controller"];
    let uids = |pods: &Value| pods["items"].as_array().unwrap().iter().map(|pod| pod["metadata"]["uid"].clone()).collect::<Vec<_>>();
    let mut cluster = Cluster::over(Harness::of(v(35)).await, &names);
    cluster.until("/api/v1/namespaces/default/serviceaccounts/default", |account| account["kind"] == "ServiceAccount").await;
    for plural in WORKLOADS {
        let template = json!({"metadata": {"labels": {"of": plural}}, "spec": {"containers": [{"name": "c", "image": "i"}]}});
        let spec = json!({"selector": {"matchLabels": {"of": plural}}, "template": template});
        cluster.create(&format!("{APPS}/{plural}"), json!({"metadata": {"name": "a"}, "spec": spec})).await;
    }
    let before = uids(&cluster.until(PODS, |pods| uids(pods).len() == WORKLOADS.len()).await);

    for (step, (number, has_migrations)) in [(36, false), (37, true), (36, false)].into_iter().enumerate() {
        let api = cluster.stop().await;
        api.switch(v(number)).await;
        cluster = Cluster::over(api, &names);
        for plural in WORKLOADS {
            let path = format!("{APPS}/{plural}/a");
            cluster.api.merge(&path, &json!({"spec": {"revisionHistoryLimit": 20 + step}})).await.expect(200);
            cluster.until(&path, |object| object["status"]["observedGeneration"] == object["metadata"]["generation"]).await;
        }
        let service = "/apis/apiregistration.k8s.io/v1/apiservices/v1.storagemigration.k8s.io";
        cluster.until(service, |answer| (answer["kind"] == "APIService") == has_migrations).await;
        assert_eq!(uids(&cluster.api.get(PODS).await.expect(200)), before, "1.{number}");
    }
}
