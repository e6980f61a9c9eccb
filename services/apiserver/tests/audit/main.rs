//! The events that a recorder gets for requests from the network, and the authors in receipts.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod admission;
mod authors;
mod bodies;
mod delivery;
mod latency;
mod undo;

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use serde_json::{Value, json};
use tokio::sync::{Notify, watch};
use wheelhouse_access::audit::Policy;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::audit::{Recorder, Room};
use wheelhouse_apiserver::body::Body;
use wheelhouse_apiserver::{ApiServer, Config, ConnectionInfo, Credentials, Origin, Security, Shared, bootstrap};
use wheelhouse_base::{Clock, Moment, Point, ReplicaId, Revision, SystemClock, Timestamp};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_maintenance::backup::{BackupStatus, Past, RecallError, Recalled, Visit};
use wheelhouse_mvcc::{Command, KeyRange, Outcome, Snapshot};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::{Authority, EcKey, Leaf, Subject, Usage, Validity};
use wheelhouse_store::{CommitError, Leadership, MemoryStore, ReadError, Store, Watch, WatchError};

/// Only reached when a test fails.
const TIMEOUT: Duration = Duration::from_secs(60);

const MAPS: &str = "/api/v1/namespaces/default/configmaps";
const JSON: &str = "application/json";
const REPLICA: u64 = 7;

/// A recorder in memory.
struct Log {
    events: watch::Sender<Vec<Value>>,
    room: watch::Sender<Room>,
    operator_accesses: AtomicUsize,
}

#[async_trait]
impl Recorder for Log {
    fn record(&self, _: Timestamp, line: &[u8]) {
        assert!(!line.contains(&b'\n'));
        self.events.send_modify(|events| events.push(serde_json::from_slice(line).unwrap()));
    }

    fn room(&self) -> Room {
        *self.room.borrow()
    }

    async fn wait_for_room(&self) {
        self.room.subscribe().wait_for(|room| *room != Room::Busy).await.unwrap();
    }

    fn operator_access(&self) {
        self.operator_accesses.fetch_add(1, Ordering::Relaxed);
    }
}

/// A memory store that can commit a command and never answer. It is its own archive.
#[derive(Default)]
struct Stalling {
    inner: MemoryStore,
    stalls_next: AtomicBool,
    stalled: Notify,
    /// Once set, moments are read from this state, and the revisions between them cannot be read.
    only_state: OnceLock<Snapshot>,
}

#[async_trait]
impl Store for Stalling {
    async fn commit(&self, command: Command) -> Result<Outcome, CommitError> {
        let outcome = self.inner.commit(command).await;
        if self.stalls_next.swap(false, Ordering::Relaxed) {
            self.stalled.notify_one();
            std::future::pending::<()>().await;
        }
        outcome
    }

    fn snapshot(&self) -> Snapshot {
        self.inner.snapshot()
    }

    async fn barrier(&self) -> Result<Snapshot, ReadError> {
        self.inner.barrier().await
    }

    async fn wait_for(&self, revision: Revision, timeout: Duration) -> Result<Snapshot, ReadError> {
        self.inner.wait_for(revision, timeout).await
    }

    fn watch(&self, range: KeyRange, after: Revision) -> Result<Box<dyn Watch>, WatchError> {
        self.inner.watch(range, after)
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.inner.leadership()
    }

    fn replica(&self) -> ReplicaId {
        self.inner.replica()
    }
}

#[async_trait]
impl Past for Stalling {
    async fn status(&self) -> Result<BackupStatus, RecallError> {
        Ok(BackupStatus::default())
    }

    async fn recall(&self, moment: Moment, _: &[Bytes]) -> Result<Recalled, RecallError> {
        let newest = self.only_state.get().cloned().unwrap_or_else(|| self.snapshot());
        let revision = if let Moment::Revision(revision) = moment { revision } else { newest.revision() };
        Ok(Recalled { point: Point { revision, time: SystemClock.now() }, state: newest.at(revision).unwrap().without_history(), charge: None })
    }

    async fn replay(&self, _: Revision, _: Revision, _: &mut Visit<'_>) -> Result<(), RecallError> {
        self.only_state.get().map_or(Ok(()), |_| Err(RecallError::Unavailable("the bucket does not answer".to_owned())))
    }
}

struct Cluster {
    server: Arc<ApiServer>,
    store: Arc<Stalling>,
    log: Arc<Log>,
    authority: Authority,
}

/// One connection from the network, with the headers of its requests.
#[derive(Clone)]
struct Client {
    server: Arc<ApiServer>,
    connection: Arc<ConnectionInfo>,
    headers: Vec<(&'static str, &'static str)>,
}

fn validity() -> Validity {
    Validity::lasting(SystemClock.now(), Duration::from_secs(3600))
}

impl Cluster {
    async fn start() -> Self {
        Self::with_clock(Arc::new(SystemClock)).await
    }

    async fn with_clock(clock: Arc<dyn Clock>) -> Self {
        let (store, authority) = (Arc::new(Stalling::default()), Authority::create("ca", validity()).unwrap());
        let signing = SigningKey::from_pem(EcKey::generate().unwrap().to_pem().as_bytes()).unwrap();
        let url = "https://kubernetes.default.svc";
        let issuer = Issuer { url: url.into(), audiences: vec![url.into()], signing, retired: Vec::new() };
        let security = Security::new(store.clone(), clock.clone(), Credentials::new(vec![authority.certificate_der().to_vec()], issuer));
        let server = ApiServer::with_clock(
            Config::default(),
            store.clone(),
            Shared::new(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))),
            security,
            clock,
        );
        bootstrap::run(&server).await.unwrap();
        let log = Arc::new(Log { events: watch::Sender::new(Vec::new()), room: watch::Sender::new(Room::Free), operator_accesses: 0.into() });
        server.set_recorder(log.clone(), REPLICA);
        server.set_past(store.clone());
        Self { server, store, log, authority }
    }

    /// The cluster with a policy of one rule.
    async fn with_rule(rule: Value) -> Self {
        let cluster = Self::start().await;
        let policy = Policy::parse(&json!({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]})).unwrap();
        cluster.server.set_audit_policy(Some(Arc::new(policy)), false);
        cluster
    }

    fn admin(&self, name: &str) -> Client {
        self.user(name, &["system:masters"])
    }

    fn user(&self, name: &str, groups: &[&str]) -> Client {
        let leaf = Leaf { subject: Subject::new(name, groups), alt_names: Vec::new(), usage: Usage::Client, validity: validity() };
        self.connect(vec![self.authority.issue(&leaf, &EcKey::generate().unwrap().public_key_der()).unwrap()])
    }

    fn connect(&self, certificates: Vec<Vec<u8>>) -> Client {
        let connection = Arc::new(ConnectionInfo::new(([127, 0, 0, 9], 1).into(), certificates));
        Client { server: Arc::clone(&self.server), connection, headers: Vec::new() }
    }

    fn revision(&self) -> Revision {
        self.store.snapshot().revision()
    }

    /// The events since the last call.
    fn events(&self) -> Vec<Value> {
        self.log.events.send_replace(Vec::new())
    }

    /// The last of [`events`](Self::events).
    fn event(&self) -> Value {
        self.events().pop().expect("an event")
    }

    /// Waits until there is an event.
    async fn late_event(&self) -> Value {
        let mut events = self.log.events.subscribe();
        tokio::time::timeout(TIMEOUT, events.wait_for(|events| !events.is_empty())).await.unwrap().unwrap();
        self.event()
    }
}

impl Client {
    fn with(&self, name: &'static str, value: &'static str) -> Self {
        let mut client = self.clone();
        client.headers.push((name, value));
        client
    }

    async fn send(&self, method: &str, path: &str, content_type: &str, body: Vec<u8>) -> Response<Body> {
        let mut request = Request::builder().method(method).uri(path).header("content-type", content_type);
        for (name, value) in &self.headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(Bytes::from(body))).unwrap();
        Box::pin(self.server.handle(Origin::Network(Arc::clone(&self.connection)), request)).await
    }

    /// Sends JSON, or nothing for null, and checks the status code. Returns null if the response is not JSON.
    async fn call(&self, method: &str, path: &str, body: Value, code: u16) -> Value {
        let content_type = if method == "PATCH" { "application/merge-patch+json" } else { JSON };
        let body = if body.is_null() { Vec::new() } else { serde_json::to_vec_pretty(&body).unwrap() };
        let (head, body) = self.send(method, path, content_type, body).await.into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        assert_eq!(head.status.as_u16(), code, "{method} {path}: {}", String::from_utf8_lossy(&body));
        serde_json::from_slice(&body).unwrap_or_default()
    }

    async fn get(&self, path: &str, code: u16) -> Value {
        self.call("GET", path, Value::Null, code).await
    }

    async fn delete(&self, path: &str) {
        self.call("DELETE", path, Value::Null, 200).await;
    }
}

fn config_map(name: &str, value: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"key": value}})
}

/// An event's annotation `wheelhouse.dev/NAME`; empty if it is absent.
fn annotation<'a>(event: &'a Value, name: &str) -> &'a str {
    event["annotations"][format!("wheelhouse.dev/{name}")].as_str().unwrap_or_default()
}

fn field<'a>(events: &'a [Value], name: &str) -> Vec<&'a str> {
    events.iter().map(|event| event[name].as_str().unwrap()).collect()
}
