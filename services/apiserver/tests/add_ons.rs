//! The bootstrap objects for add-ons: the Service `kube-dns` and the ConfigMap `kubeadm-config`.

#![allow(clippy::unwrap_used, reason = "test helpers")]

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, NodeNetwork, Security, Shared, bootstrap};
use wheelhouse_base::SystemClock;
use wheelhouse_kinds::backup::{Meaning, meaning};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::EcKey;
use wheelhouse_store::{MemoryStore, Store};

use crate::common::Harness;

const SERVICES: &str = "/api/v1/namespaces/kube-system/services";
const SERVICE: &str = "/api/v1/namespaces/kube-system/services/kube-dns";
const ENDPOINTS: &str = "/api/v1/namespaces/kube-system/endpoints/kube-dns";
const SLICE: &str = "/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns";
const KUBEADM: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
const DNS: &str = "10.96.0.10";

/// Bootstraps the store as a new leader does.
async fn lead(store: Arc<dyn Store>, dns: &str) -> Harness {
    let signing = SigningKey::from_pem(EcKey::generate().unwrap().to_pem().as_bytes()).unwrap();
    let issuer = Issuer { url: "https://kubernetes.default.svc".into(), audiences: Vec::new(), signing, retired: Vec::new() };
    let security = Security::new(store.clone(), Arc::new(SystemClock), Credentials::new(Vec::new(), issuer));
    let config = Config { node_network: Some(NodeNetwork { pod_cidr: "10.32.0.0/16".into(), dns: dns.into() }), ..Config::default() };
    let server = ApiServer::new(
        config,
        store.clone(),
        Shared::new(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))),
        security,
    );
    bootstrap::run(&server).await.unwrap();
    Harness { server, store }
}

pub async fn new_cluster() -> Harness {
    lead(Arc::new(MemoryStore::default()), DNS).await
}

async fn assert_dns_is_published(api: &Harness, address: &str) {
    let service = api.get(SERVICE).await.expect(200);
    assert_eq!(service["spec"]["clusterIP"], address);
    assert!(service["metadata"]["labels"]["service.kubernetes.io/service-proxy-name"].is_string(), "proxies must skip it");
    for (path, pointer) in [(SLICE, "/endpoints/0/addresses/0"), (ENDPOINTS, "/subsets/0/addresses/0/ip")] {
        let object = api.get(path).await.expect(200);
        assert_eq!(object.pointer(pointer).unwrap(), address);
        assert_eq!(object["metadata"]["ownerReferences"][0]["uid"], service["metadata"]["uid"]);
    }
}

fn coredns(name: &str, address: &str) -> Value {
    json!({"metadata": {"name": name}, "spec": {"clusterIP": address, "selector": {"k8s-app": "kube-dns"}, "ports": [{"port": 53}]}})
}

#[tokio::test]
async fn a_new_cluster_has_the_objects_and_the_next_leader_writes_none_of_them() {
    let api = new_cluster().await;
    assert_dns_is_published(&api, DNS).await;
    let config = api.get(KUBEADM).await.expect(200);
    assert!(config["data"]["ClusterConfiguration"].as_str().unwrap().lines().any(|line| line == "  podSubnet: 10.32.0.0/16"), "{config}");
    for path in [SERVICE, ENDPOINTS, SLICE, KUBEADM] {
        assert_eq!(meaning(&api.get(path).await.expect(200)), Meaning::Allocation, "an export must leave out {path}");
    }
    let revision = api.store.snapshot().revision();
    assert_eq!(lead(api.store, DNS).await.store.snapshot().revision(), revision);
}

#[tokio::test]
async fn an_existing_cluster_gets_the_service_but_no_kubeadm_config() {
    let api = lead(Harness::start().await.store, DNS).await;
    assert_dns_is_published(&api, DNS).await;
    api.get(KUBEADM).await.expect(404);
}

#[tokio::test]
async fn the_service_follows_the_dns_address_of_an_import() {
    let api = lead(new_cluster().await.store, "10.96.0.53").await;
    assert_dns_is_published(&api, "10.96.0.53").await;
}

#[tokio::test]
async fn a_users_service_with_the_name_or_the_address_is_left_alone() {
    for (name, address) in [("kube-dns", DNS), ("kube-dns", "10.96.0.11"), ("coredns", DNS)] {
        let api = Harness::start().await;
        let service = api.post(SERVICES, &coredns(name, address)).await.expect(201);
        assert_eq!(meaning(&service), Meaning::Intent);
        let api = lead(api.store, DNS).await;
        let services = api.get(SERVICES).await.expect(200);
        let versions: Vec<_> = services["items"].as_array().unwrap().iter().map(|item| &item["metadata"]["resourceVersion"]).collect();
        assert_eq!(versions, [&service["metadata"]["resourceVersion"]]);
        api.get(SLICE).await.expect(404);
    }
}

#[tokio::test]
async fn a_refused_service_does_not_fail_the_bootstrap() {
    let api = Harness::start().await;
    let rule = json!({"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["services"]});
    let webhook = json!({
        "name": "gone.example.com", "rules": [rule], "clientConfig": {"service": {"namespace": "default", "name": "gone"}},
        "sideEffects": "None", "admissionReviewVersions": ["v1"],
    });
    let configuration = json!({"metadata": {"name": "gone"}, "webhooks": [webhook]});
    api.post("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", &configuration).await.expect(201);
    let api = lead(api.store, DNS).await;
    api.get(SERVICE).await.expect(404);
    api.get(SLICE).await.expect(404);
}
