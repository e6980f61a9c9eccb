//! A node's requests, against a store and a bucket in memory. The files stand in for restic's.

mod clones;
mod files;
mod losses;
mod quota;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde_json::{Value, json};
use tokio::sync::watch;
use wheelhouse_apiserver::volumes::{VolumeRequest, VolumeRoutes};
use wheelhouse_base::{ClusterId, Moment, Point};
use wheelhouse_fleet::names::{BUNDLE_KEY, bundle_name};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::ORDER_PREFIX;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Volume};
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::cluster::backup::Origin;
use wheelhouse_maintenance::volume_copies::{self as volumes, Copies};
use wheelhouse_mvcc::Txn;
use wheelhouse_objects::query::Query;
use wheelhouse_pki::sha256_hex;
use wheelhouse_store::Store;

use super::leader::Health;
use super::pass::Pass;
use super::{client, store_copies};
use crate::keys::{self, FOUNDED, Founded};
use crate::tests::world::{MemoryGroup, World};
use crate::{Group, ReplicaBackup};

const DAY: Duration = Duration::from_secs(86_400);

struct Cluster {
    group: Arc<MemoryGroup>,
    backup: ReplicaBackup,
}

impl Cluster {
    /// Its claim `db/data` has the volume `pvc-u` on the node `a`.
    async fn new(world: &World, id: u64, origin: Option<Origin>) -> Self {
        let group = MemoryGroup::new(ClusterId::from_random(id), Arc::clone(&world.clock));
        let orders = watch::Sender::new(group.spec(1));
        orders.send_modify(|orders| orders.origin = origin);
        let backup = ReplicaBackup::new(world.service("unused".as_ref(), true), group.join(orders));
        group.put("core/nodes/a", &json!({"metadata": {"name": "a", "annotations": {"storage.wheelhouse.dev/disk": "{}"}}})).await;
        let cluster = Self { group, backup };
        cluster.add_volume("data", "u").await;
        cluster
    }

    /// Adds a claim in `db`, with its volume on the node `a`.
    async fn add_volume(&self, name: &str, uid: &str) {
        let (reference, volume) = (json!({"namespace": "db", "name": name, "uid": uid}), format!("pvc-{uid}"));
        self.group.put(&format!("core/persistentvolumeclaims/db/{name}"), &json!({"metadata": reference, "spec": {"volumeName": volume}})).await;
        let volume = json!({"metadata": {"name": volume, "annotations": {"storage.wheelhouse.dev/node": "a"}}, "spec": {
            "claimRef": reference, "capacity": {"storage": "1"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/v"}}});
        client(&self.backup.replica.server).api("", "v1", "persistentvolumes", "").create::<Value>(&volume).await.unwrap();
    }

    /// Lets clones read its archive.
    async fn publish_keys(&self, world: &World) {
        let wrapped = self.group.bundle.wrap(&self.backup.service.operator_key.get()).unwrap();
        let (name, wrapped) = (bundle_name(&self.group.bundle.cluster), base64::Engine::encode(&base64::engine::general_purpose::STANDARD, wrapped));
        world
            .system
            .put(&format!("core/secrets/{SYSTEM_NAMESPACE}/{name}"), &json!({"metadata": {"name": name}, "data": {BUNDLE_KEY: wrapped}}))
            .await;
    }

    fn volume(&self) -> Volume {
        volumes::find(&self.group.store.snapshot(), "pvc-u").unwrap()
    }

    /// An error is its status code and message.
    async fn call(&self, node: &str, line: &str, body: impl AsRef<[u8]>) -> Result<Bytes, String> {
        let (method, path) = line.split_once(' ').unwrap();
        let (method, query, body) = (&method.parse().unwrap(), &Query::parse(""), Bytes::copy_from_slice(body.as_ref()));
        let served =
            self.backup.volumes.serve(VolumeRequest { loopback: client(&self.backup.replica.server), node, method, path, query, body }).await;
        served.map_err(|status| format!("{} {}", status.code, status.message))
    }

    async fn json(&self, node: &str, line: &str) -> Value {
        serde_json::from_slice(&self.call(node, line, "").await.unwrap()).unwrap()
    }

    async fn order(&self) {
        self.order_of("pvc-u").await;
    }

    async fn order_of(&self, volume: &str) {
        let mut volume = volumes::find(&self.group.store.snapshot(), volume).unwrap();
        volume.copies.order(self.backup.service.clock.now());
        store_copies(&client(&self.backup.replica.server), &volume).await.unwrap();
    }

    /// Orders and uploads a copy whose new data file has the body `rows`.
    async fn copy(&self, rows: &str) -> CopyId {
        self.try_copy("pvc-u", rows).await.unwrap()
    }

    async fn try_copy(&self, volume: &str, rows: &str) -> Result<CopyId, String> {
        self.order_of(volume).await;
        let (order, result) = self.upload(volume, rows).await;
        self.end(volume, order, result).await;
        let copies = volumes::find(&self.group.store.snapshot(), volume).unwrap().copies;
        assert!(!copies.is_open());
        copies.failure.map_or_else(|| Ok(copies.last.unwrap().id), Err)
    }

    /// Does what an agent and its restic do before they report. Returns the order, and its result.
    async fn upload(&self, volume: &str, rows: &str) -> (u64, Result<Value, String>) {
        tokio::time::advance(Duration::from_secs(1)).await;
        let ticket = self.json("a", &format!("POST copy/{volume}/begin")).await;
        let Some(order) = ticket["order"].as_u64() else { return (0, Err(String::new())) };
        let snapshot = format!("of {rows:.20}");
        let mut uploads = vec![("data", rows.into()), ("index", files::index(rows)), ("snapshots", snapshot.clone().into())];
        if ticket["isNew"] == true {
            self.call("a", &format!("POST copy/{volume}/config"), "config").await.unwrap();
            uploads.insert(0, ("keys", files::key(ticket["password"].as_str().unwrap())));
        }
        for (folder, body) in uploads {
            if let Err(cause) = self.call("a", &format!("POST copy/{volume}/{}", file(folder, &body)), &body).await {
                return (order, Err(cause));
            }
        }
        let mut files = vec![file("snapshots", snapshot)];
        for folder in ["keys", "index"] {
            let listed = self.json("a", &format!("GET copy/{volume}/{folder}/")).await;
            files.extend(listed.as_array().unwrap().iter().map(|entry| format!("{folder}/{}", entry["name"].as_str().unwrap())));
        }
        (order, Ok(json!({"files": files, "bytes": rows.len(), "uploadedBytes": rows.len(), "pauseMillis": 1, "ageSeconds": 0})))
    }

    async fn end(&self, volume: &str, order: u64, result: Result<Value, String>) {
        self.call("a", &format!("POST copy/{volume}/end"), json!({"order": order, "result": result}).to_string()).await.unwrap();
    }

    /// Adds a claim with the uid `new` that waits for `copy` on the node `b`.
    async fn wait_for(&self, namespace: &str, copy: &CopyId) {
        let annotations = json!({"volume.kubernetes.io/selected-node": "b"});
        let mut claim = json!({"metadata": {"namespace": namespace, "name": "new", "uid": "new", "annotations": annotations}, "spec": {}});
        copy.fill(&mut claim);
        self.group.put("core/persistentvolumeclaims/any/new", &claim).await;
    }

    async fn repositories(&self) -> usize {
        self.backup.volumes.trim().await.unwrap().len()
    }
}

fn file(folder: &str, body: impl AsRef<[u8]>) -> String {
    format!("{folder}/{}", sha256_hex(body.as_ref()))
}

fn assert_refused(result: Result<Bytes, String>, cause: &str) {
    assert!(result.as_ref().is_err_and(|error| error.contains(cause)), "{cause}: {result:?}");
}

#[tokio::test(start_paused = true)]
async fn node_writes_only_its_own_volume_during_an_order_and_replaces_nothing() {
    let cluster = Cluster::new(&World::new(), 1, None).await;
    let put = format!("POST copy/pvc-u/{}", file("data", "rows"));
    assert_eq!(cluster.json("a", "POST copy/pvc-u/begin").await, Value::Null);
    assert_refused(cluster.call("a", &put, "rows").await, "403 no copy of this volume is under way");

    cluster.copy("first").await;
    cluster.order().await;
    assert_refused(cluster.call("b", "POST copy/pvc-u/begin", "").await, "403 no claim is bound");
    assert_eq!(cluster.json("a", "POST copy/pvc-u/begin").await["isNew"], false);
    assert_refused(cluster.call("b", &put, "rows").await, "403 no claim is bound");
    assert_refused(cluster.call("a", &put, "other").await, "403 the body is not");
    assert_refused(cluster.call("a", "POST copy/pvc-u/config", "other").await, "403 the body is not");
    assert_refused(cluster.call("a", "DELETE copy/pvc-u/config", "").await, "405");
    assert_refused(cluster.call("a", "GET copy/pvc-u/wheelhouse/password", "").await, "404");
}

#[tokio::test(start_paused = true)]
async fn restore_sees_only_its_copy_and_only_from_the_selected_node_in_the_same_namespace() {
    let cluster = Cluster::new(&World::new(), 1, None).await;
    let first = cluster.copy("first").await;
    cluster.copy("later").await;
    cluster.wait_for("db", &first).await;
    assert_eq!(cluster.json("b", "POST restore/pvc-new/begin").await["snapshot"], sha256_hex(b"of first"));
    let index = files::index("first");
    assert_eq!(cluster.json("b", "GET restore/pvc-new/index/").await, json!([{"name": sha256_hex(&index), "size": index.len()}]));
    assert_refused(cluster.call("b", &format!("GET restore/pvc-new/{}", file("index", files::index("later"))), "").await, "404");
    assert_refused(cluster.call("b", &format!("POST restore/pvc-new/{}", file("index", "x")), "x").await, "405");
    assert_refused(cluster.call("a", "POST restore/pvc-new/begin", "").await, "403 no claim waits");
    cluster.wait_for("other", &first).await;
    assert_refused(cluster.call("b", "GET restore/pvc-new/config", "").await, "403 the copy is of a claim in another namespace");
}

#[tokio::test(start_paused = true)]
async fn clone_reads_its_sources_copies_up_to_its_moment_and_no_other_cluster_reads_any() {
    let world = World::new();
    let source = Cluster::new(&world, 1, None).await;
    let (first, revision) = (source.copy("first").await, source.group.revision());
    source.group.put("core/configmaps/db/a", &json!({})).await;
    let later = source.copy("later").await;
    source.publish_keys(&world).await;

    let clone = Cluster::new(&world, 2, Some(Origin::clone_of(first.cluster.clone(), Moment::Latest))).await;
    let founded = Founded { from: Point { revision, ..Point::default() }, revision: 0, time: None, oldest_copy: None };
    clone.group.commit(Txn::default().put(FOUNDED, keys::encode(&founded))).await;
    assert_eq!(clone.backup.volumes.find(&first).await.unwrap().0.id, first);
    assert!(clone.backup.volumes.find(&later).await.unwrap_err().to_string().contains("newer than the moment"));
    let stranger = Cluster::new(&world, 3, None).await;
    assert!(stranger.backup.volumes.find(&first).await.unwrap_err().to_string().contains("belongs to another cluster"));
}

#[tokio::test(start_paused = true)]
async fn order_fails_with_its_cause_if_the_bucket_is_away_or_the_agent_keeps_crashing() {
    let world = World::new();
    let cluster = Cluster::new(&world, 1, None).await;
    cluster.order().await;
    for _ in 0..5 {
        assert!(cluster.json("a", "POST copy/pvc-u/begin").await.is_object());
    }
    assert_eq!(cluster.json("a", "POST copy/pvc-u/begin").await, Value::Null);
    assert!(cluster.volume().copies.failure.unwrap().contains("began it 5 times"));
    cluster.order().await;
    world.set_bucket_away(true);
    assert_eq!(cluster.json("a", "POST copy/pvc-u/begin").await, Value::Null);
    assert!(cluster.volume().copies.failure.unwrap().contains("backup bucket failed"));
}

#[tokio::test(start_paused = true)]
async fn repository_lasts_while_a_claim_waits_for_it_and_a_whole_retention_more() {
    let cluster = Cluster::new(&World::new(), 1, None).await;
    cluster.group.set("volumeBackups", "none");
    let first = cluster.copy("first").await;
    cluster.wait_for("db", &first).await;
    tokio::time::advance(30 * DAY).await;
    assert_ne!(cluster.copy("later").await.repository, first.repository);
    assert_eq!(cluster.repositories().await, 2);

    cluster.group.commit(Txn::default().delete("/registry/core/persistentvolumeclaims/any/new")).await;
    for (days, left) in [(6, 2), (2, 1), (6, 0)] {
        tokio::time::advance(days * DAY).await;
        assert_eq!(cluster.repositories().await, left, "after {days} more days");
    }
    let lacking = cluster.backup.volumes.lacking().await.unwrap().remove(0).copies;
    assert_eq!((lacking.last, lacking.failure), (None, None));
    assert!(cluster.backup.volumes.find(&first).await.unwrap_err().to_string().contains("has expired"));
}

#[tokio::test(start_paused = true)]
async fn bucket_that_replaces_nothing_takes_repeated_uploads_and_later_weeks() {
    let world = World::new();
    world.lock_bucket();
    let cluster = Cluster::new(&world, 1, None).await;
    cluster.copy("same").await;
    let first = cluster.copy("same").await;
    cluster.wait_for("db", &first).await;
    for _ in 0..2 {
        tokio::time::advance(4 * DAY).await;
        assert_eq!(cluster.repositories().await, 1);
    }
    assert_ne!(cluster.copy("later").await.repository, first.repository);
    assert!(world.bucket().archived_bytes(&first.cluster).await.unwrap() > 0);
}

#[tokio::test(start_paused = true)]
async fn node_is_woken_once_its_order_is_stored_and_released_when_copies_stop() {
    let world = World::new();
    let cluster = Cluster::new(&world, 1, None).await;
    let plan = |interval| Pass::plan(&cluster.group.store.snapshot(), interval, true, world.clock.now());
    let key = format!("{ORDER_PREFIX}pvc-u");
    assert!(plan(None).due.is_empty() && plan(None).nodes.is_empty() && !plan(None).ticks);
    assert_eq!((plan(Some(DAY)).due.len(), plan(Some(DAY)).health()), (1, Health::Starting(1)));

    cluster.order().await;
    assert_eq!((plan(Some(DAY)).due.len(), json!(plan(None).nodes)), (0, json!({"a": {&key: "1"}})));
    cluster.copy("first").await;
    cluster.group.put("core/nodes/a", &json!({"metadata": {"name": "a", "annotations": {&key: "2"}}})).await;
    assert_eq!((plan(Some(DAY)).health(), plan(Some(DAY)).nodes.len()), (Health::Copied, 0));
    assert_eq!(json!(plan(None).nodes), json!({"a": {&key: null}}));
}

#[tokio::test(start_paused = true)]
async fn copies_of_a_claim_are_listed_newest_first_across_repositories() {
    let cluster = Cluster::new(&World::new(), 1, None).await;
    let (first, second) = (cluster.copy("first").await, cluster.copy("second").await);
    tokio::time::advance(8 * DAY).await;
    let third = cluster.copy("third").await;
    let listed = cluster.backup.volumes.of_claim("db", "data").await.unwrap();
    assert_eq!(Vec::from_iter(listed.into_iter().map(|copy| copy.id)), [third, second, first.clone()]);
    assert_eq!(cluster.backup.volumes.of_claim("other", "data").await.unwrap(), []);
    assert_eq!(cluster.backup.volumes.find(&first).await.unwrap().1, "db/data");
}

#[tokio::test(start_paused = true)]
async fn only_a_deleted_pod_of_a_waiting_claim_on_a_lost_node_is_stranded() {
    let world = World::new();
    let cluster = Cluster::new(&world, 1, None).await;
    cluster.wait_for("db", &cluster.copy("first").await).await;
    for (name, claim, is_deleted) in [("stuck", "new", true), ("running", "new", false), ("of-another-claim", "data", true)] {
        let metadata = json!({"namespace": "db", "name": name, "deletionTimestamp": is_deleted.then_some("2027-01-01T00:00:00Z")});
        let spec = json!({"nodeName": "a", "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]});
        cluster.group.put(&format!("core/pods/db/{name}"), &json!({"metadata": metadata, "spec": spec})).await;
    }
    let plan = || Pass::plan(&cluster.group.store.snapshot(), None, true, world.clock.now());
    assert!(plan().ticks && plan().stranded.is_empty());
    let silent = json!({"metadata": {"name": "a"}, "status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}});
    cluster.group.put("core/nodes/a", &silent).await;
    assert_eq!(Vec::from_iter(plan().stranded.iter().map(|pod| pod["metadata"]["name"].clone())), ["stuck"]);
    assert!(plan().stranded[0]["spec"]["volumes"].is_null(), "a claim keeps no copy of the whole pod");
}
