//! Controllers that read through the API, running against a real API server.

#![allow(clippy::unwrap_used, reason = "test helpers")]

mod autoregister;
mod autoscaler;
#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;
mod definitions;
mod essentials;
mod flow_defaults;
mod garbage_collector;
mod minors;
mod namespaces;

use std::sync::Arc;
use std::time::Duration;

use common::Harness;
use common::pod::Pod;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use wheelhouse_apiserver::InProcess;
use wheelhouse_base::SystemClock;
use wheelhouse_client::Client;
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::{Controllers, catalog};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_kinds::view::View;
use wheelhouse_mvcc::Fence;

/// Only reached when a test fails.
const TIMEOUT: Duration = Duration::from_secs(90);
const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const DATABASES: &str = "/apis/example.com/v1/namespaces/default/databases";

struct Cluster {
    api: Harness,
    views: watch::Receiver<Arc<View>>,
    running: JoinHandle<()>,
}

impl Cluster {
    /// Runs the named controller and those that are part of the API server.
    async fn start(controller: &str) -> Self {
        Self::over(Harness::start().await, &[controller])
    }

    /// Runs controllers of the minor that the cluster has now.
    fn over(api: Harness, names: &[&str]) -> Self {
        let minor = api.server.minor().unwrap();
        let term = api.store.leadership().borrow().term;
        let mut controllers = Controllers {
            store: api.store.clone(),
            registry: Arc::new(Registry::of(Profile::Tenant, minor)),
            client: Client::new(Arc::new(InProcess(api.server.clone()))).extension(Fence { term }),
            clock: Arc::new(SystemClock),
            effects: Arc::new(NoEffects),
            reconcilers: catalog::all(minor, "").into_iter().filter(|known| known.is_part_of_the_server() || names.contains(&known.name())).collect(),
            consumers: Vec::new(),
        };
        controllers.reconcilers.push(Arc::new(wheelhouse_apiserver::bootstrap::FlowDefaultsController));
        let pod_ranges = vec!["10.32.0.0/16".to_owned(), "10.40.0.0/16".to_owned()];
        controllers.reconcilers.push(Arc::new(wheelhouse_apiserver::bootstrap::EssentialsController { server: api.server.clone(), pod_ranges }));
        let (views, running) = controllers.prepare();
        Self { api, views, running: tokio::spawn(running) }
    }

    /// Stops the controllers, as a lost leadership does.
    async fn stop(self) -> Harness {
        self.running.abort();
        assert!(self.running.await.unwrap_err().is_cancelled());
        self.api
    }

    async fn create(&self, path: &str, object: Value) -> Value {
        let response = self.api.post(path, &object).await;
        assert_eq!(response.code, 201, "{}", response.body);
        response.body
    }

    /// Gets `path` after every write to the cluster until the response body satisfies `done`.
    async fn until(&self, path: &str, done: impl Fn(&Value) -> bool) -> Value {
        let mut views = self.views.clone();
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        loop {
            let body = self.api.get(path).await.body;
            if done(&body) {
                return body;
            }
            tokio::time::timeout_at(deadline, views.changed()).await.unwrap_or_else(|_| panic!("timed out; {path} is {body}")).unwrap();
        }
    }

    /// Installs the scalable kind `Database` in `example.com/v1` and `v1beta1`.
    async fn install_crd(&self) {
        let spec = json!({"type": "object", "properties": {"instances": {"type": "integer", "maximum": 5}}});
        let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true, "properties": {"spec": spec}});
        let scale =
            json!({"specReplicasPath": ".spec.instances", "statusReplicasPath": ".status.instances", "labelSelectorPath": ".status.selector"});
        let versions = ["v1", "v1beta1"].map(|name| {
            json!({"name": name, "served": true, "storage": name == "v1", "schema": {"openAPIV3Schema": schema}, "subresources": {"scale": scale}})
        });
        let spec = json!({"group": "example.com", "scope": "Namespaced", "names": {"plural": "databases", "kind": "Database"}, "versions": versions});
        self.create(DEFINITIONS, json!({"metadata": {"name": "databases.example.com"}, "spec": spec})).await;
        self.until(DATABASES, |list| list["items"].is_array()).await;
    }

    /// Registers `example.com/v1` as an aggregated API that `pod` serves, and waits until it is available.
    async fn aggregate(&self, pod: &Pod) {
        let spec = json!({"group": "example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100,
            "caBundle": pod.authority(), "service": {"namespace": "default", "name": "pod"}});
        self.create("/apis/apiregistration.k8s.io/v1/apiservices", json!({"metadata": {"name": "v1.example.com"}, "spec": spec})).await;
        self.until("/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com", |api| api["status"]["conditions"][0]["status"] == "True").await;
    }
}

/// The discovery document of the aggregated API.
fn resource_list() -> Value {
    json!({"apiVersion": "v1", "kind": "APIResourceList", "groupVersion": "example.com/v1", "resources": [
        {"name": "databases/status", "singularName": "", "kind": "Database", "namespaced": true, "verbs": ["get"]},
        {"name": "databases", "singularName": "database", "kind": "Database", "namespaced": true, "verbs": ["get"]}]})
}
