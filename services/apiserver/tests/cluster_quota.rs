//! A tenant has no more Clusters than it may, however many are asked for at once.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use std::sync::Arc;
use std::time::Duration;

use common::Harness;
use serde_json::json;
use tokio::sync::watch;
use wheelhouse_apiserver::Limits;
use wheelhouse_base::{ReplicaId, Revision};
use wheelhouse_kinds::fleet::system_registry;
use wheelhouse_mvcc::{Command, KeyRange, Outcome, Snapshot};
use wheelhouse_store::{CommitError, Leadership, MemoryStore, ReadError, Store, Watch, WatchError};

/// A store whose commits take a round trip, so that writers do meet.
struct Quorum(MemoryStore);

#[async_trait::async_trait]
impl Store for Quorum {
    fn snapshot(&self) -> Snapshot {
        self.0.snapshot()
    }

    async fn barrier(&self) -> Result<Snapshot, ReadError> {
        self.0.barrier().await
    }

    async fn wait_for(&self, revision: Revision, timeout: Duration) -> Result<Snapshot, ReadError> {
        self.0.wait_for(revision, timeout).await
    }

    async fn commit(&self, command: Command) -> Result<Outcome, CommitError> {
        tokio::time::sleep(Duration::from_micros(200)).await;
        self.0.commit(command).await
    }

    fn watch(&self, range: KeyRange, after: Revision) -> Result<Box<dyn Watch>, WatchError> {
        self.0.watch(range, after)
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.0.leadership()
    }

    fn replica(&self) -> ReplicaId {
        self.0.replica()
    }
}

const CLUSTERS: &str = "/apis/fleet.wheelhouse.dev/v1/namespaces/tenant-t/clusters";

async fn tenant_with(clusters: i64) -> Harness {
    let harness = Harness::over(Arc::new(Quorum(MemoryStore::default())), Limits::default(), system_registry()).await;
    for (path, object) in [
        ("/api/v1/namespaces", json!({"metadata": {"name": "tenant-t"}})),
        (
            "/apis/fleet.wheelhouse.dev/v1/tenants",
            json!({"metadata": {"name": "t"}, "spec": {"displayName": "T", "email": "t@example.com", "quota": {"clusters": clusters}}}),
        ),
    ] {
        let made = harness.post(path, &object).await;
        assert_eq!(made.code, 201, "{}", made.body);
    }
    harness
}

#[tokio::test(flavor = "multi_thread")]
async fn creations_at_once_do_not_exceed_it() {
    let harness = tenant_with(3).await;
    let path = CLUSTERS;
    let objects: Vec<_> = (0..12).map(|n| json!({"metadata": {"name": format!("c{n}")}, "spec": {"replicas": 3}})).collect();
    let answers = futures::future::join_all(objects.iter().map(|object| harness.post(path, object))).await;
    let made: Vec<_> = answers.iter().filter(|answer| answer.code == 201).collect();
    assert_eq!(made.len(), 3, "{:?}", answers.iter().map(|answer| answer.code).collect::<Vec<_>>());
    let refused = answers.iter().find(|answer| answer.code != 201).unwrap();
    assert_eq!(refused.code, 403);
    let message = refused.body["message"].as_str().unwrap();
    assert!(message.ends_with("exceeded quota: used clusters=3, limited clusters=3"), "{message}");

    let name = made[0].body["metadata"]["name"].as_str().unwrap();
    assert_eq!(harness.delete(&format!("{path}/{name}")).await.code, 200);
    let another = |name: &str| json!({"metadata": {"name": name}, "spec": {"replicas": 3}});
    assert_eq!(harness.post(path, &another("in-its-place")).await.code, 201);
    assert_eq!(harness.post(path, &another("one-too-many")).await.code, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn as_many_as_fit_are_made_however_many_meet() {
    const CREATORS: i64 = 200;
    let harness = tenant_with(CREATORS).await;
    let objects: Vec<_> = (0..CREATORS).map(|n| json!({"metadata": {"name": format!("c{n}")}, "spec": {"replicas": 3}})).collect();
    let answers = futures::future::join_all(objects.iter().map(|object| harness.post(CLUSTERS, object))).await;
    let refused: Vec<_> = answers.iter().filter(|answer| answer.code != 201).map(|answer| &answer.body["message"]).collect();
    assert!(refused.is_empty(), "{} of {CREATORS} refused: {:?}", refused.len(), refused.first());
}
