//! The garbage collector deletes a dependent only with proof that its owners are gone.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_apiserver::InProcess;
use wheelhouse_client::{Client, Identity};
use wheelhouse_controllers::effects::{ApiEffects, EffectHandler, NoEffects};
use wheelhouse_kinds::plan::{Effect, EffectKind};

use crate::common::pod::Pod;
use crate::controllers::{Cluster, DATABASES, DEFINITIONS, resource_list};

const CONTROLLER: &str = "garbage-collector-controller";
const SECRETS: &str = "/api/v1/namespaces/default/secrets";
const CONFIG_MAPS: &str = "/api/v1/namespaces/default/configmaps";
const CLUSTER_ROLES: &str = "/apis/rbac.authorization.k8s.io/v1/clusterroles";

fn reference(api_version: &str, kind: &str, name: &str, uid: &str) -> Value {
    json!({"apiVersion": api_version, "kind": kind, "name": name, "uid": uid, "blockOwnerDeletion": true})
}

fn uid(object: &Value) -> &str {
    object["metadata"]["uid"].as_str().unwrap()
}

impl Cluster {
    /// Creates a dependent in the collection and returns its path.
    async fn dependent(&self, collection: &str, owners: &[&Value]) -> String {
        let object = self.create(collection, json!({"metadata": {"generateName": "dependent-", "ownerReferences": owners}})).await;
        format!("{collection}/{}", object["metadata"]["name"].as_str().unwrap())
    }

    async fn assert_deleted(&self, path: &str) {
        self.until(path, |status| status["code"] == 404).await;
    }

    /// Waits until the collector has deleted a newer object, and so has reconciled this one too.
    async fn assert_kept(&self, path: &str) {
        self.assert_deleted(&self.dependent(SECRETS, &[&reference("v1", "ConfigMap", "missing", path)]).await).await;
        assert_eq!(self.api.get(path).await.code, 200, "{path}");
    }

    /// The result of the collector's lookup for a dependent in `default`.
    async fn look_up(&self, owner: &Value) -> Result<Value, String> {
        let client = Client::new(Arc::new(InProcess(self.api.server.clone()))).identity(Identity::service_account("generic-garbage-collector"));
        let mut input = owner.clone();
        input["namespace"] = "default".into();
        ApiEffects { client, others: Arc::new(NoEffects) }.run(&Effect { kind: EffectKind::LookUpOwner, id: String::new(), input }).await
    }
}

#[tokio::test]
async fn an_unresolvable_owner_keeps_the_dependent_even_next_to_an_absent_one() {
    let cluster = Cluster::start(CONTROLLER).await;
    let absent = reference("v1", "ConfigMap", "missing", "absent");
    for (api_version, kind, name) in [
        ("postgresql.cnpg.io/v1", "Cluster", "x"),
        ("extensions/v1beta1", "Deployment", "x"),
        ("apps/v1beta2", "Deployment", "x"),
        ("apps/v1", "Unknown", "x"),
        ("apps/v1", "Scale", "x"),
        ("v1", "Deployment", "x"),
        ("v1", "Pod", "x/log"),
    ] {
        let owner = reference(api_version, kind, name, "unknown");
        assert!(cluster.look_up(&owner).await.is_err(), "{owner}");
        cluster.assert_kept(&cluster.dependent(SECRETS, &[&absent, &owner]).await).await;
    }
}

#[tokio::test]
async fn wrong_references_to_served_kinds_are_collected_and_only_wrong_namespaces_are_reported() {
    let cluster = Cluster::start(CONTROLLER).await;
    let object = cluster.create(CONFIG_MAPS, json!({"metadata": {"name": "owner"}})).await;
    let owner = reference("v1", "ConfigMap", "owner", uid(&object));
    let valid = cluster.dependent(SECRETS, &[&owner]).await;
    let lower_case = cluster.dependent(SECRETS, &[&reference("v1", "configmap", "owner", uid(&object))]).await;
    let cluster_scoped = cluster.dependent(CLUSTER_ROLES, &[&owner]).await;
    for (collection, wrong) in [
        (SECRETS, reference("v1", "ConfigMap", "owner", "another-uid")),
        (SECRETS, reference("v1", "ConfigMap", "another-name", uid(&object))),
        (SECRETS, reference("v1", "Pod", "owner", uid(&object))),
        (SECRETS, reference("v1", "Node", "missing", "node")),
        (CLUSTER_ROLES, reference("v1", "Node", "missing", "node")),
        ("/api/v1/namespaces/kube-public/secrets", owner),
    ] {
        cluster.assert_deleted(&cluster.dependent(collection, &[&wrong]).await).await;
    }
    cluster.assert_kept(&valid).await;
    cluster.assert_kept(&lower_case).await;
    let events = cluster.api.get("/api/v1/events?fieldSelector=reason%3DOwnerRefInvalidNamespace").await.body;
    let namespaces: Vec<_> = events["items"].as_array().unwrap().iter().map(|event| event["involvedObject"]["namespace"].as_str()).collect();
    assert_eq!(namespaces, [None, Some("kube-public")]);

    cluster.api.delete(&format!("{CONFIG_MAPS}/owner")).await;
    cluster.assert_deleted(&valid).await;
    cluster.assert_deleted(&lower_case).await;
    cluster.assert_kept(&cluster_scoped).await;
}

#[tokio::test]
async fn a_dependent_is_collected_once_the_owners_crd_is_installed() {
    let cluster = Cluster::start(CONTROLLER).await;
    let dependent = cluster.dependent(SECRETS, &[&reference("example.com/v1", "Database", "db", "restored")]).await;
    cluster.assert_kept(&dependent).await;
    cluster.install_crd().await;
    cluster.assert_deleted(&dependent).await;
}

#[tokio::test]
async fn custom_owners_cascade_in_every_served_version_unless_orphaned() {
    let cluster = Cluster::start(CONTROLLER).await;
    cluster.install_crd().await;
    let path = format!("{DATABASES}/db");
    let definition = format!("{DEFINITIONS}/databases.example.com");
    for (deleted, policy) in [(&path, "Background"), (&path, "Foreground"), (&path, "Orphan"), (&definition, "Background")] {
        let object = cluster.create(DATABASES, json!({"apiVersion": "example.com/v1", "kind": "Database", "metadata": {"name": "db"}})).await;
        let mut dependents = Vec::new();
        for api_version in ["example.com/v1", "example.com/v1beta1"].repeat(20) {
            dependents.push(cluster.dependent(SECRETS, &[&reference(api_version, "Database", "db", uid(&object))]).await);
        }
        cluster.api.delete(&format!("{deleted}?propagationPolicy={policy}")).await;
        cluster.assert_deleted(deleted).await;
        for dependent in &dependents {
            if policy == "Orphan" { cluster.assert_kept(dependent).await } else { cluster.assert_deleted(dependent).await }
        }
    }
}

#[tokio::test]
async fn an_aggregated_owner_keeps_its_dependent_until_its_server_reports_it_gone() {
    let cluster = Cluster::start(CONTROLLER).await;
    let serving = |object: Value| {
        move |path: &str, _: Value| match path {
            "/apis/example.com/v1" => resource_list(),
            "/apis/example.com/v1/namespaces/default/databases/db" => object.clone(),
            _ => Value::Null,
        }
    };
    let pod = Pod::start(&cluster.api, serving(json!({"metadata": {"uid": "db"}}))).await;
    cluster.aggregate(&pod).await;
    let owner = reference("example.com/v1", "Database", "db", "db");
    let dependent = cluster.dependent(SECRETS, &[&owner]).await;
    assert_eq!(cluster.look_up(&owner).await, Ok(json!("Present")));
    cluster.assert_kept(&dependent).await;

    let slice = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/pod";
    let endpoints = cluster.api.get(slice).await.body["endpoints"].take();
    cluster.api.merge(slice, &json!({"endpoints": []})).await;
    assert!(cluster.look_up(&owner).await.is_err());
    let during_outage = cluster.dependent(SECRETS, &[&reference("example.com/v1", "Database", "missing", "missing")]).await;
    cluster.assert_kept(&during_outage).await;
    cluster.api.merge(slice, &json!({"endpoints": endpoints})).await;
    cluster.assert_deleted(&during_outage).await;
    cluster.assert_kept(&dependent).await;

    pod.answer(serving(Value::Null));
    cluster.assert_deleted(&dependent).await;
}
