//! The printed undo reverses its request with all that followed from it, and nothing else.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use wheelhouse_apiserver::InProcess;
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::{Controllers, catalog};
use wheelhouse_tenant_types::AuditEvent;

use super::*;

const RESTORE: &str = "/wheelhouse/backup/restore";
const NAMESPACES: &str = "/api/v1/namespaces";
const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

/// What users have put into each object, by its path.
type Objects = BTreeMap<String, Value>;

/// Two namespaces of ConfigMaps and custom resources with drawn labels and owners.
struct Scene {
    cluster: Cluster,
    jane: Client,
    random: StdRng,
    collections: Vec<String>,
}

/// Follows tokio's clock from a start.
#[derive(Debug)]
struct PausedClock(Timestamp, tokio::time::Instant);

impl Clock for PausedClock {
    fn now(&self) -> Timestamp {
        self.0.plus(self.1.elapsed())
    }
}

impl Cluster {
    /// The body of the command that is printed for jane's last request.
    fn printed_undo(&self) -> Value {
        let event = self.events().into_iter().rfind(|event| event["user"]["username"] == "jane").unwrap();
        let command = serde_json::from_value::<AuditEvent>(event).unwrap().undo("shop").unwrap();
        let flag = |name: &str| command.split(' ').skip_while(|word| *word != name).nth(1);
        let through = flag("--through").map(|revision| revision.parse::<u64>().unwrap());
        json!({"at": flag("--at"), "undo": {"auditID": flag("--request"), "through": through}, "dryRun": !command.ends_with(" --yes")})
    }
}

impl Client {
    /// Returns a line such as `Create a` for each object.
    async fn undo(&self, body: &Value) -> Vec<String> {
        let report = self.call("POST", RESTORE, body.clone(), 200).await;
        let line = |object: &Value| ["action", "name", "message"].map(|field| object[field].as_str().unwrap()).join(" ").trim().to_owned();
        report["objects"].as_array().unwrap().iter().map(line).collect()
    }

    /// Null for a resource that is not served.
    async fn read(&self, path: &str) -> Value {
        serde_json::from_slice(&self.send("GET", path, JSON, Vec::new()).await.into_body().collect().await.unwrap().to_bytes()).unwrap_or_default()
    }
}

impl Scene {
    async fn start(seed: u64) -> Self {
        let cluster = Cluster::start().await;
        let controllers = Controllers {
            store: cluster.store.clone(),
            registry: Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)),
            client: wheelhouse_client::Client::new(Arc::new(InProcess(Arc::clone(&cluster.server)))),
            clock: Arc::new(PausedClock(SystemClock.now(), tokio::time::Instant::now())),
            effects: Arc::new(NoEffects),
            reconcilers: catalog::all(wheelhouse_schema::Minor::UNRECORDED, "ca"),
            consumers: Vec::new(),
        };
        tokio::spawn(controllers.prepare().1);
        let mut scene = Self { jane: cluster.admin("jane"), cluster, random: StdRng::seed_from_u64(seed), collections: Vec::new() };
        let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        let versions = json!([{"name": "v1", "served": true, "storage": true, "schema": schema}]);
        let spec = json!({"group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"}, "versions": versions});
        scene.jane.call("POST", DEFINITIONS, json!({"metadata": {"name": "widgets.example.com"}, "spec": spec}), 201).await;
        settle().await;
        for namespace in ["a", "b"] {
            scene.fill(namespace).await;
        }
        settle().await;
        scene
    }

    async fn fill(&mut self, namespace: &str) {
        self.jane.call("POST", NAMESPACES, json!({"metadata": {"name": namespace}}), 201).await;
        let kinds = [
            ("v1", "ConfigMap", format!("{NAMESPACES}/{namespace}/configmaps")),
            ("example.com/v1", "Widget", format!("/apis/example.com/v1/namespaces/{namespace}/widgets")),
        ];
        let mut earlier: Vec<Value> = Vec::new();
        for number in 0..8 {
            let (version, kind, path) = &kinds[number % 2];
            let owners: Vec<&Value> = earlier.iter().filter(|_| self.random.random_bool(0.3)).collect();
            let name = format!("o{number}");
            let labels = json!({"job": if number < 2 || self.random.random_bool(0.4) { "done" } else { "running" }});
            let metadata = json!({"name": name, "labels": labels, "ownerReferences": owners});
            let object = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "data": {"changed": "old", "removed": "old"}});
            let created = self.jane.call("POST", path, object, 201).await;
            earlier.push(json!({"apiVersion": version, "kind": kind, "name": name, "uid": created["metadata"]["uid"]}));
        }
        self.collections.extend(kinds.map(|(_, _, path)| path));
    }

    async fn objects(&self) -> Objects {
        let mut objects = Objects::new();
        for path in &self.collections {
            let list = self.jane.read(&format!("{path}?labelSelector=job")).await;
            for object in list["items"].as_array().into_iter().flatten() {
                objects.insert(format!("{path}/{}", object["metadata"]["name"].as_str().unwrap()), content(object));
            }
        }
        objects
    }

    /// Sends a request of one of five classes, and returns its path.
    async fn request(&mut self, class: u64) -> String {
        let kind = self.random.random_range(0..2_usize);
        let collection = &self.collections[kind];
        let object = format!("{collection}/o{}", kind + 2 * self.random.random_range(0..2_usize));
        let policy = ["Background", "Foreground", "Orphan"][self.random.random_range(0..3_usize)];
        let (method, path, body) = match class {
            0 => ("PATCH", object, json!({"data": {"changed": "new", "removed": null, "added": "new"}})),
            1 => ("DELETE", format!("{object}?propagationPolicy={policy}"), Value::Null),
            2 => ("DELETE", format!("{collection}?labelSelector=job%3Ddone&propagationPolicy={policy}"), Value::Null),
            3 => ("DELETE", format!("{NAMESPACES}/a"), Value::Null),
            _ => ("DELETE", format!("{DEFINITIONS}/widgets.example.com"), Value::Null),
        };
        self.jane.call(method, &path, body, 200).await;
        path
    }

    /// Changes, deletes and creates objects beside the request to `requested`, also in `expected`.
    async fn write_others(&mut self, requested: &str, expected: &mut Objects) {
        for (path, object) in self.objects().await {
            let is_owner = expected.values().any(|other| other["owners"].as_array().unwrap().contains(&object["uid"]));
            match self.random.random_range(0..4_u32) {
                0 if !is_owner && path != requested => {
                    self.jane.delete(&path).await;
                    expected.remove(&path);
                }
                1 => {
                    let (collection, name) = path.rsplit_once('/').unwrap();
                    let mut copy = self.jane.get(&path, 200).await;
                    copy["metadata"] = json!({"name": format!("{name}-copy"), "labels": {"job": "done"}});
                    expected.insert(format!("{path}-copy"), content(&self.jane.call("POST", collection, copy, 201).await));
                }
                _ => {
                    self.jane.call("PATCH", &path, json!({"data": {"later": "yes"}}), 200).await;
                    expected.get_mut(&path).unwrap()["data"]["later"] = "yes".into();
                }
            }
        }
    }
}

fn content(object: &Value) -> Value {
    let owners: Vec<&Value> = object["metadata"]["ownerReferences"].as_array().into_iter().flatten().map(|owner| &owner["uid"]).collect();
    json!({"uid": object["metadata"]["uid"], "owners": owners, "data": object["data"]})
}

/// The paused clock advances only once the controllers are idle. It takes no real time.
async fn settle() {
    tokio::time::sleep(Duration::from_secs(20)).await;
}

#[test]
fn undo_removes_the_effects_of_a_drawn_request_and_keeps_other_writes() {
    for seed in wheelhouse_test_support::seeds(0..20) {
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap().block_on(async {
            let mut scene = Scene::start(seed).await;
            let mut expected = scene.objects().await;
            let path = scene.request(seed % 5).await;
            let undo = scene.cluster.printed_undo();
            settle().await;
            assert_ne!(scene.objects().await, expected, "seed {seed}: {path} had no effect");
            scene.write_others(&path, &mut expected).await;

            let lines = scene.jane.undo(&undo).await;
            settle().await;
            assert_eq!(scene.objects().await, expected, "seed {seed}: {path}: {lines:?}");
            let again = scene.jane.undo(&undo).await;
            assert!(again.iter().all(|line| line.starts_with("Unchanged")), "seed {seed}: {path}: {again:?}");
        });
    }
}

#[tokio::test]
async fn label_of_a_node_returns_and_a_later_value_is_kept() {
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    let node = |labels: Value| json!({"metadata": {"name": "a", "labels": labels}});
    jane.call("POST", "/api/v1/nodes", node(json!({"disk": "ssd", "rack": "1"})), 201).await;
    jane.call("PATCH", "/api/v1/nodes/a", node(json!({"disk": null, "rack": "2"})), 200).await;
    let undo = cluster.printed_undo();
    jane.call("PATCH", "/api/v1/nodes/a", node(json!({"rack": "3"})), 200).await;
    assert_eq!(jane.undo(&undo).await, ["Update a changed again since, and kept: metadata.labels.rack"]);
    assert_eq!(jane.get("/api/v1/nodes/a", 200).await["metadata"]["labels"], json!({"disk": "ssd", "rack": "3"}));
}

#[tokio::test]
async fn object_that_was_created_again_is_overwritten_only_on_request() {
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    jane.call("POST", MAPS, config_map("a", "old"), 201).await;
    jane.delete(&format!("{MAPS}/a")).await;
    let mut undo = cluster.printed_undo();
    jane.call("POST", MAPS, config_map("a", "new"), 201).await;
    for (replace, value) in [(false, "new"), (true, "old")] {
        undo["replace"] = replace.into();
        jane.undo(&undo).await;
        assert_eq!(jane.get(&format!("{MAPS}/a"), 200).await["data"]["key"], value);
    }
}

#[tokio::test]
async fn undo_of_a_claim_that_was_created_again_names_the_way_to_its_data() {
    const CLAIMS: &str = "/api/v1/namespaces/default/persistentvolumeclaims";
    let cluster = Cluster::start().await;
    let (jane, path) = (cluster.admin("jane"), format!("{CLAIMS}/data"));
    let (modes, size) = (json!(["ReadWriteOnce"]), json!({"storage": "1Gi"}));
    let claim =
        |volume: &str| json!({"metadata": {"name": "data"}, "spec": {"accessModes": modes, "resources": {"requests": size}, "volumeName": volume}});
    let delete = async || {
        jane.call("PATCH", &path, json!({"metadata": {"finalizers": null}}), 200).await;
        jane.delete(&path).await;
    };
    let old = jane.call("POST", CLAIMS, claim("old"), 201).await;
    let reference = json!({"namespace": "default", "name": "data", "uid": old["metadata"]["uid"]});
    let spec = json!({"accessModes": modes, "capacity": size, "hostPath": {"path": "/data"}, "claimRef": reference});
    jane.call("POST", "/api/v1/persistentvolumes", json!({"metadata": {"name": "old"}, "spec": spec}), 201).await;
    delete().await;
    let mut undo = cluster.printed_undo();
    let new = jane.call("POST", CLAIMS, claim("new"), 201).await;
    for is_preview in [true, false] {
        undo["dryRun"] = is_preview.into();
        let report = jane.undo(&undo).await.concat();
        assert!(report.starts_with("Failed data "), "{report}");
        assert!(report.contains("whose data still exists; stop its pods, delete the claim and repeat") && !report.contains("--replace"), "{report}");
    }
    assert_eq!(jane.get(&path, 200).await, new);
    delete().await;
    jane.undo(&undo).await;
    assert_eq!(jane.get(&path, 200).await["spec"]["volumeName"], "old");
}

#[tokio::test]
async fn undo_fails_without_the_data_even_if_another_request_deleted_the_claim() {
    const CLAIMS: &str = "/api/v1/namespaces/default/persistentvolumeclaims";
    const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/default/deployments";
    let cluster = Cluster::start().await;
    let (jane, claim) = (cluster.admin("jane"), format!("{CLAIMS}/data"));
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, "volumeName": "erased"});
    jane.call("POST", CLAIMS, json!({"metadata": {"name": "data"}, "spec": spec}), 201).await;
    jane.call("PATCH", &claim, json!({"metadata": {"finalizers": null}}), 200).await;
    let pod = json!({"containers": [{"name": "db", "image": "db"}], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]});
    let spec = json!({"selector": {"matchLabels": {"app": "db"}}, "template": {"metadata": {"labels": {"app": "db"}}, "spec": pod}});
    jane.call("POST", DEPLOYMENTS, json!({"metadata": {"name": "db"}, "spec": spec}), 201).await;
    jane.delete(&format!("{DEPLOYMENTS}/db")).await;
    let of_workload = cluster.printed_undo();
    jane.delete(&claim).await;
    let of_claim = cluster.printed_undo();
    for (undo, start) in [(&of_workload, "Failed db held back"), (&of_claim, "Failed data its volume"), (&of_claim, "Failed data its old volume")] {
        let report = jane.undo(undo).await.concat();
        assert!(report.starts_with(start) && report.contains("is gone"), "{report}");
    }
    jane.get(&format!("{DEPLOYMENTS}/db"), 404).await;
}

#[tokio::test]
async fn undo_of_a_scale_down_brings_back_only_the_claims_that_it_deleted() {
    const SETS: &str = "/apis/apps/v1/namespaces/default/statefulsets";
    const CLAIMS: &str = "/api/v1/namespaces/default/persistentvolumeclaims";
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    let storage = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let claim = |name: &str| json!({"metadata": {"name": name}, "spec": storage});
    let spec = json!({
        "replicas": 2, "selector": {"matchLabels": {"app": "db"}}, "volumeClaimTemplates": [claim("data")],
        "template": {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "db"}]}},
        "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"},
    });
    jane.call("POST", SETS, json!({"metadata": {"name": "db"}, "spec": spec}), 201).await;
    let names = ["data-db-0", "data-db-1", "data-db-2"];
    for name in names {
        jane.call("POST", CLAIMS, claim(name), 201).await;
    }
    jane.call("PATCH", &format!("{SETS}/db/scale"), json!({"spec": {"replicas": 1}}), 200).await;
    let undo = cluster.printed_undo();
    for name in names {
        jane.call("PATCH", &format!("{CLAIMS}/{name}"), json!({"metadata": {"finalizers": null}}), 200).await;
        jane.delete(&format!("{CLAIMS}/{name}")).await;
    }
    let report = jane.call("POST", RESTORE, undo, 200).await;
    let objects = report["objects"].as_array().unwrap();
    assert_eq!([field(objects, "action"), field(objects, "name")], [["Create", "Update"], ["data-db-1", "db"]]);
}

#[tokio::test]
async fn undo_whose_writes_are_not_all_known_changes_nothing() {
    let cluster = Cluster::start().await;
    let jane = cluster.admin("jane");
    for name in ["a", "b"] {
        jane.call("POST", MAPS, config_map(name, "old"), 201).await;
    }
    jane.delete(MAPS).await;
    let undo = cluster.printed_undo();
    let revision = cluster.revision();
    let edits = [("/undo/auditID", json!("other"), 422), ("/undo/through", json!(u64::MAX), 422), ("/undo/through", Value::Null, 400)];
    for (pointer, value, code) in edits.into_iter().chain([("/at", json!("latest"), 400), ("/at", json!("5"), 422)]) {
        let mut wrong = undo.clone();
        *wrong.pointer_mut(pointer).unwrap() = value;
        jane.call("POST", RESTORE, wrong, code).await;
    }
    cluster.store.commit(Command::Compact { revision }).await.unwrap();
    jane.call("POST", RESTORE, undo, 422).await;
    assert_eq!(cluster.revision(), revision);
}
