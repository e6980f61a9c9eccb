//! The generic write path. Expected codes and messages are those of kube-apiserver.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

mod admission;
mod applies;
mod bodies;
mod creates;
mod custom_types;
mod decoding;
mod deletes;
mod dual_stack;
mod etcd_snapshot;
mod large_objects;
mod legacy_tokens;
mod loopback_webhook;
mod memory_budget;
mod metadata;
mod metrics;
mod old_records;
mod old_versions;
mod parameters;
mod quotas;
mod rare_forms;
mod recorded;
mod repeated_lists;
mod responses;
mod reviews;
mod strategies;
mod unknown_outcomes;
mod warnings;
mod watches;
mod websocket_watches;

use common::{Answer, Harness, Options};
use serde_json::{Value, json};

const CORE: &str = "/api/v1/namespaces/default";
const MAPS: &str = "/api/v1/namespaces/default/configmaps";
const PODS: &str = "/api/v1/namespaces/default/pods";
const THINGS: &str = "/apis/example.com/v1/namespaces/default/things";

const JSON: &str = "application/json";
const YAML: &str = "application/yaml";
const APPLY: &str = "application/apply-patch+yaml";
const MERGE: &str = "application/merge-patch+json";
const STRATEGIC: &str = "application/strategic-merge-patch+json";
const JSON_PATCH: &str = "application/json-patch+json";

impl Harness {
    /// Starts a server with the service account that pods need.
    async fn for_pods() -> Self {
        let h = Self::start().await;
        h.post(&format!("{CORE}/serviceaccounts"), &named("default")).await;
        h
    }

    /// Starts a server with the custom resource `Thing` and one empty object, `a`.
    async fn with_thing() -> Self {
        let h = Self::with_versions(json!([{
            "name": "v1", "served": true, "storage": true,
            "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}},
            "subresources": {"scale": {"specReplicasPath": ".spec.size.count", "statusReplicasPath": ".status.count"}},
        }]))
        .await;
        h.post(THINGS, &json!({"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": "a"}})).await.expect(201);
        h
    }

    /// Starts a server with these versions of `Thing`.
    async fn with_versions(versions: Value) -> Self {
        let h = Self::start().await;
        let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
        let definition = json!({"metadata": {"name": "things.example.com"}, "spec": {
            "group": "example.com", "scope": "Namespaced", "names": {"plural": "things", "kind": "Thing"},
            "versions": versions,
        }});
        let mut definition = h.post(definitions, &definition).await.expect(201);
        definition["status"]["acceptedNames"] = definition["spec"]["names"].clone();
        definition["status"]["conditions"] = json!([{"type": "NamesAccepted", "status": "True"}, {"type": "Established", "status": "True"}]);
        h.put(&format!("{definitions}/things.example.com/status"), &definition).await.expect(200);
        h
    }

    async fn raw(&self, method: &str, path: &str, content_type: &str, body: impl AsRef<[u8]>) -> Answer {
        self.call(method, path, Options { content_type, body: body.as_ref(), ..Options::default() }).await
    }

    async fn apply(&self, path: &str, body: impl AsRef<[u8]>) -> Answer {
        self.raw("PATCH", &format!("{path}?fieldManager=test&force=true"), APPLY, body).await
    }
}

impl Answer {
    fn warnings(&self) -> Vec<String> {
        self.headers.get_all("warning").iter().map(|header| serde_json::from_slice(&header.as_bytes()["299 - ".len()..]).unwrap()).collect()
    }
}

fn named(name: &str) -> Value {
    json!({"metadata": {"name": name}})
}

fn pod(name: &str, memory: &str) -> Value {
    let container = json!({"name": "c", "image": "i", "resources": {"limits": {"cpu": "1", "memory": memory}}});
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [container]}})
}

/// A YAML manifest of a core object named `a`.
fn manifest(kind: &str, fields: &str) -> String {
    format!("apiVersion: v1\nkind: {kind}\nmetadata: {{name: a}}\n{fields}\n")
}

/// A version of `Thing` whose spec has these properties.
fn thing_version(name: &str, storage: bool, properties: Value) -> Value {
    let schema = json!({"type": "object", "properties": {"spec": {"type": "object", "properties": properties}}});
    json!({"name": name, "served": true, "storage": storage, "schema": {"openAPIV3Schema": schema}})
}

/// The JSON of the `Thing` named `a`.
fn thing_with(spec: &str) -> String {
    format!(r#"{{"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {{"name": "a"}}, "spec": {spec}}}"#)
}
