//! Exports, differences and restores over a store's own history; held and frozen clusters.

#[allow(dead_code, clippy::unwrap_used, reason = "each test binary uses its part of the harness")]
use crate::common;

mod audit;
mod frozen;
mod held;
mod minors;
mod reading;
mod restore;
mod restore_copies;
mod restore_data;
mod restore_kinds;
mod token_secrets;
mod transfers;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use common::Harness;
use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_apiserver::InProcess;
use wheelhouse_base::{Moment, Point, Revision, SystemClock, Timestamp};
use wheelhouse_client::Client;
use wheelhouse_controllers::account_token::{TokenController, TrackingController};
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::{Controllers, catalog};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, VolumeCopy};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_maintenance::backup::{BackupStatus, Past, RecallError, Recalled};
use wheelhouse_maintenance::volume_copies::Copies;
use wheelhouse_mvcc::{Command, KeyRange, State, Txn};
use wheelhouse_store::Store;

/// Only reached when a test fails.
const TIMEOUT: Duration = Duration::from_secs(60);

const NAMESPACES: &str = "/api/v1/namespaces";
const MAPS: &str = "/api/v1/namespaces/web/configmaps";
const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/web/deployments";
const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const WIDGETS: &str = "/apis/example.com/v1/namespaces/web/widgets";

/// An archive that is the store's history. Like the real one, it returns only the prefixes that it is asked for.
struct History {
    store: Arc<dyn Store>,
    recalls: Mutex<Vec<Vec<Bytes>>>,
    delay: Mutex<Duration>,
    /// The copies that are whole, with their claims.
    copies: Mutex<Vec<(VolumeCopy, String)>>,
}

#[async_trait]
impl Past for History {
    async fn status(&self) -> Result<BackupStatus, RecallError> {
        Ok(BackupStatus { enabled: true, spans: Vec::new(), lag_seconds: 0.5 })
    }

    async fn recall(&self, moment: Moment, prefixes: &[Bytes]) -> Result<Recalled, RecallError> {
        self.recalls.lock().push(prefixes.to_vec());
        let delay = *self.delay.lock();
        tokio::time::sleep(delay).await;
        let newest = self.store.snapshot();
        let revision = if let Moment::Revision(revision) = moment { revision } else { newest.revision() };
        let then = newest.at(revision).map_err(|_| RecallError::Unreachable(format!("revisions up to {} can be read", newest.revision())))?;
        let mut state = State::new();
        for record in prefixes.iter().flat_map(|prefix| then.records(&KeyRange::prefix(prefix.clone()))) {
            state.apply(&Command::Txn { txn: Txn::default().put(record.key.clone(), record.value.clone()), fence: None }, 1);
        }
        Ok(Recalled { point: Point { revision, time: Timestamp::from_secs(7) }, state: state.snapshot(), charge: None })
    }

    fn copies(&self) -> Option<&dyn Copies> {
        Some(self)
    }
}

#[async_trait]
impl Copies for History {
    fn interval(&self) -> Option<Duration> {
        None
    }

    async fn find(&self, id: &CopyId) -> Result<(VolumeCopy, String), RecallError> {
        self.copies
            .lock()
            .iter()
            .find(|(copy, _)| copy.id == *id)
            .cloned()
            .ok_or_else(|| RecallError::Unreachable("the copy lacks a file".to_owned()))
    }

    async fn of_claim(&self, _: &str, _: &str) -> Result<Vec<VolumeCopy>, RecallError> {
        Ok(Vec::new())
    }
}

/// A cluster with the namespace `web`.
struct Cluster {
    api: Harness,
    history: Arc<History>,
}

impl Deref for Cluster {
    type Target = Harness;

    fn deref(&self) -> &Harness {
        &self.api
    }
}

impl Cluster {
    /// Without controllers, except for those that are part of the API server.
    async fn start() -> Self {
        Self::with_controllers(&[]).await
    }

    /// `*` runs them all.
    async fn with_controllers(names: &[&str]) -> Self {
        let api = Harness::start().await;
        let history =
            Arc::new(History { store: Arc::clone(&api.store), recalls: Mutex::default(), delay: Mutex::default(), copies: Mutex::default() });
        api.server.set_past(history.clone());
        let runs = |name: &str| names == ["*"] || names.contains(&name);
        let mut reconcilers = catalog::all(wheelhouse_schema::Minor::UNRECORDED, "ca");
        // Their first writes would race with tests that compare revisions.
        reconcilers.retain(|known| !["autoregister-controller", TrackingController::NAME].contains(&known.name()));
        reconcilers.push(Arc::new(TokenController { ca: "ca".into(), issuer: api.server.token_issuer() }));
        let controllers = Controllers {
            store: Arc::clone(&api.store),
            registry: Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)),
            client: Client::new(Arc::new(InProcess(Arc::clone(&api.server)))),
            clock: Arc::new(SystemClock),
            effects: Arc::new(NoEffects),
            reconcilers: reconcilers.into_iter().filter(|known| known.is_part_of_the_server() || runs(known.name())).collect(),
            consumers: Vec::new(),
        };
        tokio::spawn(controllers.prepare().1);
        let cluster = Self { api, history };
        cluster.create(NAMESPACES, named("web")).await;
        cluster
    }

    fn revision(&self) -> Revision {
        self.store.snapshot().revision()
    }

    async fn create(&self, path: &str, object: Value) -> Value {
        self.post(path, &object).await.expect(201)
    }

    /// Gets `path` after every write until the response body satisfies `done`.
    async fn until(&self, path: &str, done: impl Fn(&Value) -> bool) -> Value {
        loop {
            let revision = self.revision();
            let body = self.get(path).await.body;
            if done(&body) {
                return body;
            }
            assert!(self.store.wait_for(revision + 1, TIMEOUT).await.is_ok(), "timed out; {path} is {body}");
        }
    }

    /// Deletes an object and waits until it is gone.
    async fn remove(&self, path: &str) {
        self.delete(path).await.expect(200);
        self.until(path, |body| body["code"] == 404).await;
    }

    /// Installs the kind `Widget`, with a status.
    async fn install_widgets(&self) {
        let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        let version = json!({"name": "v1", "served": true, "storage": true, "schema": schema, "subresources": {"status": {}}});
        let names = json!({"plural": "widgets", "kind": "Widget", "shortNames": ["wd"]});
        let spec = json!({"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]});
        self.create(DEFINITIONS, json!({"metadata": {"name": "widgets.example.com"}, "spec": spec})).await;
        self.until(WIDGETS, |list| list["items"].is_array()).await;
    }

    /// Restores the namespace `web`, unless `options` say otherwise.
    async fn restore(&self, at: Revision, options: Value) -> Report {
        let mut request = json!({"at": at.to_string(), "namespace": "web"});
        for (name, value) in options.as_object().into_iter().flatten() {
            request[name] = value.clone();
        }
        Report(self.post("/wheelhouse/backup/restore", &request).await.expect(200))
    }
}

struct Report(Value);

impl Report {
    /// `Create ConfigMap/a`
    fn lines(&self) -> Vec<String> {
        items(&self.0["objects"]).iter().map(|line| format!("{} {}/{}", text(&line["action"]), text(&line["kind"]), text(&line["name"]))).collect()
    }

    fn message(&self, name: &str) -> &str {
        items(&self.0["objects"]).iter().find(|line| line["name"] == name).map_or("", |line| text(&line["message"]))
    }

    #[track_caller]
    fn assert_all(&self, actions: &[&str]) {
        assert!(items(&self.0["objects"]).iter().all(|line| actions.contains(&text(&line["action"]))), "{:#}", self.0);
    }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn uid(object: &Value) -> &str {
    object["metadata"]["uid"].as_str().expect("an object with a uid")
}

fn named(name: &str) -> Value {
    json!({"metadata": {"name": name}})
}

fn config_map(name: &str, value: &str) -> Value {
    json!({"metadata": {"name": name}, "data": {"key": value}})
}

fn widget(name: &str) -> Value {
    json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "spec": {"size": 1}})
}

fn pod_spec() -> Value {
    json!({"containers": [{"name": "main", "image": "shop:1"}]})
}

fn deployment(name: &str, label: &str) -> Value {
    let template = json!({"metadata": {"labels": {"app": label}}, "spec": pod_spec()});
    json!({"metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"app": label}}, "template": template}})
}

fn owned_by(mut object: Value, owner: &Value) -> Value {
    let name = &owner["metadata"]["name"];
    let reference = json!({"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": name, "uid": uid(owner), "controller": true});
    object["metadata"]["ownerReferences"] = json!([reference]);
    object
}
