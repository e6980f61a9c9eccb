//! ClusterTrustBundles and PodCertificateRequests in a 1.37 cluster.

#![allow(clippy::unwrap_used, reason = "test helpers")]

mod bundles;
mod conformance;
mod nodes;
mod requests;

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_apiserver::{InProcess, version};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::{Client, Identity};
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::{Controllers, catalog};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_meta::time::rfc3339;
use wheelhouse_pki::{Authority, CertificateRequest, EcKey, Leaf, Subject, Usage, Validity, certificates_to_pem, pem_blocks};

use crate::access_by_minor::{grant, minor};
use crate::common::{Answer, Events, Harness, Options};

const GROUP: &str = "certificates.k8s.io";
const BUNDLES: &str = "/apis/certificates.k8s.io/v1/clustertrustbundles";
const REQUESTS: &str = "/apis/certificates.k8s.io/v1/namespaces/default/podcertificaterequests";
const PODS: &str = "/api/v1/namespaces/default/pods";
const ACCOUNTS: &str = "/api/v1/namespaces/default/serviceaccounts";
const SIGNER: &str = "example.com/signer";
const HOUR: i64 = 3600;

pub fn authority() -> Authority {
    Authority::create("ca", Validity::lasting(SystemClock.now(), Duration::from_secs(1_000_000))).unwrap()
}

/// `signer` is empty for a bundle without one.
fn bundle(name: &str, signer: &str, pem: &str) -> Value {
    json!({
        "apiVersion": "certificates.k8s.io/v1", "kind": "ClusterTrustBundle",
        "metadata": {"name": name}, "spec": {"signerName": signer, "trustBundle": pem},
    })
}

fn request(name: &str, key: &EcKey) -> Value {
    let pem = CertificateRequest::create(&Subject::new("stub", &[]), &[], key).unwrap();
    let spec = json!({
        "signerName": SIGNER, "podName": "web", "podUID": "p", "serviceAccountName": "default", "serviceAccountUID": "s",
        "nodeName": "n1", "nodeUID": "n", "stubPKCS10Request": STANDARD.encode(&pem_blocks(&pem)[0].der),
    });
    json!({"apiVersion": "certificates.k8s.io/v1", "kind": "PodCertificateRequest", "metadata": {"name": name}, "spec": spec})
}

fn condition(type_: &str) -> Value {
    json!({"type": type_, "status": "True", "reason": "Test", "message": "by a test", "lastTransitionTime": "2026-01-01T00:00:00Z"})
}

/// The status that issues a certificate for `key`. It began `age` seconds ago, and lasts for `lifetime` seconds.
fn issued(key: &EcKey, age: i64, lifetime: i64) -> Value {
    let start = SystemClock.now().as_secs() - age;
    let [not_before, refresh, not_after] = [0, 900, lifetime].map(|seconds| Timestamp::from_secs(start + seconds));
    let leaf = Leaf { subject: Subject::new("web", &[]), alt_names: Vec::new(), usage: Usage::Both, validity: Validity { not_before, not_after } };
    let certificate = authority().issue(&leaf, &key.public_key_der()).unwrap();
    json!({
        "conditions": [condition("Issued")], "certificateChain": certificates_to_pem([certificate.as_slice()]),
        "notBefore": rfc3339(not_before), "beginRefreshAt": rfc3339(refresh), "notAfter": rfc3339(not_after),
    })
}

/// A pod on `n1` that mounts a certificate of [`SIGNER`].
fn pod(name: &str, max_seconds: i64) -> Value {
    let source = json!({"signerName": SIGNER, "keyType": "ECDSAP256", "credentialBundlePath": "bundle.pem", "maxExpirationSeconds": max_seconds});
    let volume = json!({"name": "identity", "projected": {"sources": [{"podCertificate": source}]}});
    json!({"metadata": {"name": name}, "spec": {"nodeName": "n1", "containers": [{"name": "c", "image": "web"}], "volumes": [volume]}})
}

/// Sends JSON, or a merge patch, as a user.
async fn send_as(h: &Harness, user: &Identity, method: &str, path: &str, body: &Value) -> Answer {
    let content_type = if method == "PATCH" { "application/merge-patch+json" } else { "application/json" };
    let body = if body.is_null() { String::new() } else { body.to_string() };
    h.call(method, path, Options { content_type, body: body.as_bytes(), user: Some(user.clone()), ..Options::default() }).await
}

/// The cells of each row that `kubectl get` shows.
async fn table(h: &Harness, path: &str) -> Value {
    let table = h.call("GET", path, Options { accept: "application/json;as=Table;v=v1;g=meta.k8s.io", ..Options::default() }).await.expect(200);
    table["rows"].as_array().unwrap().iter().map(|row| row["cells"].clone()).collect()
}

/// Watches the changes from now on.
async fn watch(h: &Harness, collection: &str) -> Events {
    h.watch(&format!("{collection}?watch=true&resourceVersion={}", h.store.snapshot().revision())).await
}

async fn expect_event(events: &mut Events, type_: &str, name: &str) {
    let event = tokio::time::timeout(Duration::from_secs(90), events.summary()).await.unwrap_or_else(|_| panic!("no {type_} event for {name}"));
    assert_eq!(event, (type_.to_owned(), name.to_owned()));
}

/// Runs one controller of 1.37 as its own service account.
fn run_controller(h: &Harness, name: &str, ca: &str) -> impl Sized + use<> {
    let controllers = Controllers {
        store: h.store.clone(),
        registry: Arc::new(Registry::of(Profile::Tenant, minor(37))),
        client: Client::new(Arc::new(InProcess(h.server.clone()))),
        clock: Arc::new(SystemClock),
        effects: Arc::new(NoEffects),
        reconcilers: catalog::all(minor(37), ca).into_iter().filter(|known| known.name() == name).collect(),
        consumers: Vec::new(),
    };
    assert_eq!(controllers.reconcilers.len(), 1, "{name}");
    let (views, running) = controllers.prepare();
    tokio::spawn(running);
    views
}

#[tokio::test]
async fn only_the_objects_of_users_block_a_rollback() {
    let h = Harness::of(minor(36)).await;
    h.get(BUNDLES).await.expect(404);
    h.switch(minor(37)).await;
    let (key, pem) = (EcKey::generate().unwrap(), authority().certificate_pem());
    let mut of_kubelet = request("req-1", &key);
    of_kubelet["metadata"]["ownerReferences"] = json!([{"apiVersion": "v1", "kind": "Pod", "name": "web", "uid": "p"}]);
    h.post(REQUESTS, &of_kubelet).await.expect(201);
    h.post(BUNDLES, &bundle("kubernetes.io:kube-apiserver-serving:abc", "kubernetes.io/kube-apiserver-serving", &pem)).await.expect(201);
    assert!(!version::check(&h.server, minor(36)).await.unwrap().blocks(false));

    h.post(REQUESTS, &request("by-hand", &key)).await.expect(201);
    h.post(BUNDLES, &bundle("by-hand", "", &pem)).await.expect(201);
    let report = version::check(&h.server, minor(36)).await.unwrap();
    assert!(report.blocks(false));
    assert_eq!(report.findings.iter().filter(|finding| finding.object.contains("by-hand")).count(), 2, "{report:?}");
}
