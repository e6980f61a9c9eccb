//! Minors, upgrades and rollbacks on one store, without a host.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

mod check;
mod newest;
mod rollback;
mod serving;
mod workloads;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_apiserver::Limits;
use wheelhouse_apiserver::version;
use wheelhouse_base::{Clock, ManualClock, ReplicaId, Revision, SystemClock};
use wheelhouse_client::Identity;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_maintenance::version::Error;
use wheelhouse_mvcc::{Command, KeyRange, Outcome, Snapshot, Txn};
use wheelhouse_objects::version::Record;
use wheelhouse_objects::{frozen, stored};
use wheelhouse_schema::Minor;
use wheelhouse_store::{CommitError, Leadership, ReadError, Store, Watch, WatchError};

use crate::common::{Harness, Options};

const MAPS: &str = "/api/v1/namespaces/default/configmaps";
const POLICIES: &str = "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies";
const POLICY_KEY: &str = "/registry/admissionregistration.k8s.io/mutatingadmissionpolicies/label";
const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const DAY: Duration = Duration::from_secs(86_400);

/// Only reached when a test fails.
const TIMEOUT: Duration = Duration::from_secs(60);

fn v(number: u32) -> Minor {
    Minor::from_number(number).unwrap()
}

fn named(name: &str) -> Value {
    json!({"metadata": {"name": name}})
}

/// A kind that 1.35 lacks.
fn mutating_policy() -> Value {
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]});
    let expression = "Object{metadata: Object.metadata{labels: {'a': 'b'}}}";
    json!({"metadata": {"name": "label"}, "spec": {
        "matchConstraints": {"resourceRules": [rule]}, "reinvocationPolicy": "Never", "failurePolicy": "Fail",
        "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}],
    }})
}

fn definition(plural: &str, group: &str, kind: &str, version: &str) -> Value {
    let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    json!({
        "metadata": {"name": format!("{plural}.{group}"), "annotations": {"api-approved.kubernetes.io": "unapproved, a test"}},
        "spec": {
            "group": group, "scope": "Cluster", "names": {"plural": plural, "kind": kind},
            "versions": [{"name": version, "served": true, "storage": true, "schema": schema}],
        },
    })
}

/// A cluster that has just been upgraded to `minor`.
async fn upgraded_to(minor: Minor) -> Harness {
    let h = Harness::of(minor.previous().unwrap()).await;
    h.switch(minor).await;
    h
}

/// Writes to the store directly.
async fn put(h: &Harness, key: &str, value: impl Into<Bytes>) {
    h.store.commit(Command::Txn { txn: Txn::default().put(key.to_owned(), value), fence: None }).await.unwrap();
}

fn is_stored(h: &Harness, key: &str) -> bool {
    h.store.snapshot().get(key.as_bytes()).is_some()
}

async fn add_node(h: &Harness, name: &str, kubelet: &str) {
    h.post("/api/v1/nodes", &json!({"metadata": {"name": name}, "status": {"nodeInfo": {"kubeletVersion": kubelet}}})).await.expect(201);
}

/// The check's findings, as `Severity Reason Object`.
async fn findings(h: &Harness, to: Minor) -> Vec<String> {
    let report = h.get(&format!("/wheelhouse/version/check?to={to}")).await.expect(200);
    let line = |finding: &Value| ["severity", "reason", "object"].map(|field| finding[field].as_str().unwrap()).join(" ");
    report["findings"].as_array().unwrap().iter().map(line).collect()
}

/// An order without force.
async fn order(h: &Harness, id: &str, from: Minor, to: Minor) -> Result<Record, Error> {
    version::switch(&h.server, id, from, to, false, None).await
}

/// Another replica's view of a store. It can stay behind until its next barrier, and be unloaded until its next read.
struct Follower {
    leader: Arc<dyn Store>,
    behind: Mutex<Option<Snapshot>>,
    is_unloaded: AtomicBool,
}

impl Follower {
    fn of(leader: &Harness) -> (Harness, Arc<Self>) {
        let store = Arc::new(Self { leader: Arc::clone(&leader.store), behind: Mutex::new(None), is_unloaded: AtomicBool::new(false) });
        (Harness::replica(store.clone(), Limits::default(), Registry::of(Profile::Tenant, Minor::UNRECORDED), Arc::new(SystemClock)), store)
    }

    fn fall_behind(&self) {
        *self.behind.lock() = Some(self.leader.snapshot());
    }
}

#[async_trait::async_trait]
impl Store for Follower {
    fn snapshot(&self) -> Snapshot {
        self.is_unloaded.store(false, Ordering::SeqCst);
        self.behind.lock().clone().unwrap_or_else(|| self.leader.snapshot())
    }

    fn snapshot_if_loaded(&self) -> Option<Snapshot> {
        (!self.is_unloaded.load(Ordering::SeqCst)).then(|| self.snapshot())
    }

    async fn barrier(&self) -> Result<Snapshot, ReadError> {
        *self.behind.lock() = None;
        self.leader.barrier().await
    }

    async fn wait_for(&self, revision: Revision, timeout: Duration) -> Result<Snapshot, ReadError> {
        self.leader.wait_for(revision, timeout).await
    }

    async fn commit(&self, command: Command) -> Result<Outcome, CommitError> {
        self.leader.commit(command).await
    }

    fn watch(&self, range: KeyRange, after: Revision) -> Result<Box<dyn Watch>, WatchError> {
        self.leader.watch(range, after)
    }

    fn leadership(&self) -> tokio::sync::watch::Receiver<Leadership> {
        self.leader.leadership()
    }

    fn replica(&self) -> ReplicaId {
        self.leader.replica()
    }
}
