//! Feeds, read frame by frame and through the client's shared informers.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http_body_util::{BodyStream, Empty};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tokio::time::Instant;
use wheelhouse_apiserver::body::Body;
use wheelhouse_apiserver::{ConnectionInfo, InProcess, Limits, Origin};
use wheelhouse_client::feed::MEDIA_TYPE;
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, Identity, ListOptions};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_objects::frozen;
use wheelhouse_schema::Minor;

use crate::common::{Harness, Options};

const NODES: &str = "/api/v1/nodes";
const ACCEPT: &str = "application/vnd.wheelhouse.feed, application/json";
const INITIAL: &str = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan";

/// A client of the feed of Nodes.
struct Reader {
    body: BodyStream<Body>,
    /// Each node's first address.
    nodes: BTreeMap<String, String>,
    revision: u64,
}

async fn request(h: &Harness, start: &str) -> http::Response<Body> {
    let path = format!("{NODES}?watch=true&allowWatchBookmarks=true&{start}");
    Box::pin(h.send("GET", &path, Options { accept: ACCEPT, ..Options::default() })).await
}

impl Reader {
    async fn open(h: &Harness, start: &str) -> Self {
        let response = request(h, start).await;
        assert_eq!(response.headers()["content-type"], MEDIA_TYPE, "{}", response.status());
        Self { body: BodyStream::new(response.into_body()), nodes: BTreeMap::new(), revision: 0 }
    }

    async fn join(h: &Harness) -> Self {
        let mut reader = Self::open(h, INITIAL).await;
        while reader.next().await.1.last().unwrap()["object"]["metadata"]["annotations"]["k8s.io/initial-events-end"] != "true" {}
        reader
    }

    async fn next(&mut self) -> (Bytes, Vec<Value>) {
        let frame = self.body.next().await.unwrap().unwrap().into_data().unwrap();
        assert_eq!(frame[..4], u32::try_from(frame.len() - 4).unwrap().to_be_bytes());
        let mut lines = String::new();
        flate2::read::GzDecoder::new(&frame[4..]).read_to_string(&mut lines).unwrap();
        let events: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        for event in &events {
            let name = event["object"]["metadata"]["name"].as_str().unwrap_or_default().to_owned();
            match event["type"].as_str().unwrap() {
                "BOOKMARK" => self.revision = revision(&event["object"]),
                "DELETED" => drop(self.nodes.remove(&name)),
                "ERROR" => {}
                _ => drop(self.nodes.insert(name, address(&event["object"]))),
            }
        }
        (frame, events)
    }

    async fn read_until(&mut self, revision: u64) {
        while self.revision < revision {
            self.next().await;
        }
    }
}

fn revision(object: &Value) -> u64 {
    object["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap()
}

fn address(node: &Value) -> String {
    node["status"]["addresses"][0]["address"].as_str().unwrap().to_owned()
}

fn status(address: &str) -> Value {
    json!({"addresses": [{"type": "InternalIP", "address": address}]})
}

async fn create(h: &Harness, name: &str) -> u64 {
    revision(
        &h.post(NODES, &json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status("192.0.2.1")})).await.expect(201),
    )
}

async fn set_status(h: &Harness, name: &str, status: Value) -> u64 {
    revision(&h.merge(&format!("{NODES}/{name}/status"), &json!({"status": status})).await.expect(200))
}

async fn listed(h: &Harness) -> BTreeMap<String, String> {
    let list = h.get(NODES).await.expect(200);
    list["items"].as_array().unwrap().iter().map(|node| (node["metadata"]["name"].as_str().unwrap().to_owned(), address(node))).collect()
}

#[tokio::test]
async fn subscribers_share_the_bytes_of_slim_changes_and_get_no_heartbeats() {
    let h = Harness::start().await;
    create(&h, "a").await;
    let (mut one, mut two) = (Reader::open(&h, INITIAL).await, Reader::open(&h, INITIAL).await);
    assert_eq!(one.next().await.0.as_ptr(), two.next().await.0.as_ptr(), "one snapshot");
    one.next().await;
    two.next().await;
    set_status(&h, "a", json!({"nodeInfo": {"bootID": "heartbeat"}})).await;
    let created = create(&h, "b").await.to_string();
    let (frame, events) = one.next().await;
    assert_eq!(frame.as_ptr(), two.next().await.0.as_ptr());
    let born = h.get("/api/v1/nodes/b").await.body["metadata"]["creationTimestamp"].clone();
    let metadata = json!({"name": "b", "resourceVersion": created, "creationTimestamp": born});
    let spec = json!({"taints": [{"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"}]});
    let slim = json!({"kind": "Node", "apiVersion": "v1", "metadata": metadata, "spec": spec, "status": status("192.0.2.1")});
    assert_eq!((events.len(), &events[0]), (2, &json!({"type": "ADDED", "object": slim})));

    create(&h, "c").await;
    assert_eq!(Reader::join(&h).await.nodes.len(), 3, "the initial events are current, though the snapshot is not");
    h.server.drain();
    assert!(one.body.next().await.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_client_resumes_at_any_revision_on_another_replica() {
    let h = Harness::start().await;
    let mut random = StdRng::seed_from_u64(28);
    let mut live = Reader::join(&h).await;
    let mut states = Vec::new();
    for step in 0..60 {
        let name = ["a", "b", "c"][random.random_range(0..3)];
        match random.random_range(0..6) {
            _ if !listed(&h).await.contains_key(name) => drop(create(&h, name).await),
            0 => drop(h.delete(&format!("{NODES}/{name}")).await.expect(200)),
            1 => drop(set_status(&h, name, json!({"nodeInfo": {"bootID": step.to_string()}})).await),
            other => drop(set_status(&h, name, status(&format!("192.0.2.{}", 1 + other % 2))).await),
        }
        states.push((h.store.snapshot().revision(), listed(&h).await));
        if random.random_ratio(1, 8) {
            tokio::time::advance(Duration::from_secs(1)).await;
        }
    }
    let last = create(&h, "last").await;
    let expected = listed(&h).await;
    live.read_until(last).await;
    assert_eq!(live.nodes, expected);

    // The other replica starts its feed now, and extends it into the past in two long batches.
    let other = Harness::over(Arc::clone(&h.store), Limits::default(), Registry::of(Profile::Tenant, Minor::UNRECORDED)).await;
    let mut readers = Vec::new();
    for (revision, nodes) in [&states[30]].into_iter().chain(&states) {
        for replica in [&h, &other] {
            let mut reader = Reader { nodes: nodes.clone(), ..Reader::open(replica, &format!("resourceVersion={revision}")).await };
            reader.read_until(last).await;
            assert_eq!(reader.nodes, expected, "from {revision}");
            readers.push(reader);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_feed_sends_its_bookmark_with_the_other_watches_of_its_connection() {
    let h = Harness::start().await;
    let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"});
    let binding = json!({"metadata": {"name": "all"}, "roleRef": role, "subjects": [{"kind": "User", "name": "system:anonymous"}]});
    h.post("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", &binding).await.expect(201);
    let created = create(&h, "a").await;
    let connection = Origin::Network(Arc::new(ConnectionInfo::new(([127, 0, 0, 1], 1).into(), Vec::new())));
    let open = async |resource: &str| {
        let request = http::Request::get(format!("/api/v1/{resource}?watch=true&allowWatchBookmarks=true&resourceVersion={created}"));
        let request = request.header("accept", ACCEPT).body(Empty::<Bytes>::new()).unwrap();
        BodyStream::new(Box::pin(h.server.handle(connection.clone(), request)).await.into_body())
    };
    let (began, plain) = (Instant::now(), open("secrets").await);
    tokio::time::advance(Duration::from_secs(20)).await;
    let mut feed = Reader { body: open("nodes").await, nodes: BTreeMap::new(), revision: created };
    let heartbeat = set_status(&h, "a", json!({"nodeInfo": {"bootID": "heartbeat"}})).await;

    let of_plain = plain.take(2).map(|_| began.elapsed().as_secs()).collect::<Vec<_>>();
    let of_feed = async { (feed.next().await.1.len(), began.elapsed().as_secs()) };
    assert_eq!(tokio::join!(of_plain, of_feed), (vec![60, 120], (1, 120)));
    assert_eq!(feed.revision, heartbeat);

    feed.read_until(create(&h, "b").await).await;
    assert_eq!(began.elapsed().as_secs(), 120, "a change does not wait for the schedule");
}

#[tokio::test]
async fn a_feed_expires_with_a_restore_and_with_its_history() {
    let h = Harness::start().await;
    let before = create(&h, "a").await;
    let mut reader = Reader::join(&h).await;
    let commit = async |txn| h.store.commit(Command::Txn { txn, fence: None }).await.unwrap();
    commit(Txn::default().put(frozen::KEY, "{}")).await;
    assert_eq!(request(&h, INITIAL).await.status(), 503);
    commit(Txn::default().delete(frozen::KEY)).await;
    let after = create(&h, "b").await;
    assert_eq!(reader.next().await.1[0]["object"]["code"], 410);
    assert!(reader.body.next().await.is_none());
    assert_eq!(request(&h, &format!("resourceVersion={before}")).await.status(), 410);

    create(&h, "c").await;
    let revision = create(&h, "d").await;
    h.store.commit(Command::Compact { revision }).await.unwrap();
    assert_eq!(request(&h, &format!("resourceVersion={after}")).await.status(), 410);
    assert_eq!(Reader::join(&h).await.nodes.len(), 4);
}

#[tokio::test]
async fn a_selector_gets_a_plain_watch_and_a_stranger_nothing() {
    let h = Harness::start().await;
    assert_eq!(request(&h, &format!("{INITIAL}&labelSelector=a")).await.headers()["content-type"], "application/json");
    let options = Options { accept: ACCEPT, user: Some(Identity::component("stranger")), ..Options::default() };
    h.call("GET", &format!("{NODES}?watch=true&allowWatchBookmarks=true&{INITIAL}"), options).await.expect(403);
}

#[tokio::test]
async fn a_shared_informer_reads_a_snapshot_of_several_frames() {
    const COUNT: usize = 24;
    let h = Harness::start().await;
    let labels: BTreeMap<_, _> = (0..800).map(|label| (format!("{label:060}"), "v")).collect();
    for name in 0..COUNT {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": format!("big-{name}"), "labels": labels}});
        h.post("/api/v1/namespaces", &namespace).await.expect(201);
    }
    let client = Client::new(Arc::new(InProcess(Arc::clone(&h.server)))).identity(Identity::loopback()).with_node_informers();
    let (sender, mut counts) = tokio::sync::mpsc::unbounded_channel();
    let report = move |all: &Objects<Value>| {
        assert!(all.values().all(|namespace| namespace["spec"].is_null()));
        sender.send(all.keys().filter(|(_, name)| name.starts_with("big-")).count()).unwrap();
    };
    let resource = Resource { group: "", version: "v1", plural: "namespaces" };
    tokio::spawn(keep(client, resource, ListOptions::default(), Duration::from_secs(1), report));
    assert_eq!(counts.recv().await, Some(COUNT));
    h.post("/api/v1/namespaces", &json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "big-last"}})).await.expect(201);
    assert_eq!(counts.recv().await, Some(COUNT + 1));
}

#[tokio::test]
async fn a_feed_continues_through_an_upgrade_and_a_rollback() {
    let h = Harness::start().await;
    let mut reader = Reader::join(&h).await;
    for (name, minor) in [("a", Minor::NEWEST), ("b", Minor::UNRECORDED)] {
        h.switch(minor).await;
        reader.read_until(create(&h, name).await).await;
        assert_eq!(reader.nodes, listed(&h).await);
        assert_eq!(Reader::join(&h).await.nodes, reader.nodes);
    }
}
