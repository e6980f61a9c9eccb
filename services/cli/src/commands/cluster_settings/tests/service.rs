//! The tenant API on a loopback port, over a system control plane in memory. It has no hosts.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::Parser;
use http::{Method, Request, Response};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::watch;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, InProcess, Security, Shared, bootstrap};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, HttpsTransport, Identity, PatchKind, ResponseBody, Target, TlsOptions, Transport, TransportError, empty_body};
use wheelhouse_kinds::fleet::level::ServiceLevel;
use wheelhouse_kinds::fleet::{Role, system_registry};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::{AltName, Authority, EcKey, Leaf, SERVING_LIFE, SealingKey, Subject, Usage, Validity};
use wheelhouse_runtime::handover::Handover;
use wheelhouse_runtime::shutdown::{Stop, StopHandle, stop_pair};
use wheelhouse_runtime::tls::{CertificateSlot, web_server_config};
use wheelhouse_store::{MemoryStore, Store};
use wheelhouse_tenant_api::state::App;
use wheelhouse_tenant_client::{Api, Profile};

/// Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(20);

pub struct Service {
    address: String,
    authority: Authority,
    pub ca_file: tempfile::NamedTempFile,
    audit_log: watch::Receiver<Vec<Value>>,
    /// Never stopped while the service exists.
    pub stop: Stop,
    _stop_handle: StopHandle,
}

/// Does the two things that the fronts need of hosts: it reports a new cluster as ready, and takes audit events.
struct System {
    server: InProcess,
    audit_log: watch::Sender<Vec<Value>>,
}

#[async_trait::async_trait]
impl Transport for System {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let path = request.uri().path().to_owned();
        let bodies: Vec<Value> = serde_json::Deserializer::from_slice(request.body()).into_iter().flatten().collect();
        if path.ends_with("/audit") {
            self.audit_log.send_modify(|log| log.extend(bodies));
            return Ok(Response::new(empty_body()));
        }
        let response = self.server.send(request).await?;
        if response.status() == 201 && path.ends_with("/clusters") {
            let members: Value = (1..=3).map(|id| json!({"replicaID": id, "host": format!("host-{id}"), "ready": true})).collect();
            let ready = json!({"type": "Ready", "status": "True", "reason": "Proven", "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"});
            let status = json!({"status": {"members": members, "conditions": [ready]}});
            let client = Client::new(Arc::new(self.server.clone())).identity(Identity::loopback());
            let metadata = &bodies[0]["metadata"];
            let namespace = path.rsplit('/').nth(1).unwrap();
            let clusters = client.api("fleet.wheelhouse.dev", "v1", "clusters", namespace);
            clusters.patch::<Value>(metadata["name"].as_str().unwrap(), "status", PatchKind::Merge, "", &status).await.unwrap();
        }
        Ok(response)
    }
}

async fn system_control_plane(audit_log: watch::Sender<Vec<Value>>) -> Client {
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let signing = SigningKey::from_pem(EcKey::generate().unwrap().to_pem().as_bytes()).unwrap();
    let issuer = Issuer { url: "https://kubernetes.default.svc".into(), audiences: Vec::new(), signing, retired: Vec::new() };
    let security = Security::new(Arc::clone(&store), Arc::new(SystemClock), Credentials::new(Vec::new(), issuer));
    let server = ApiServer::new(Config::default(), store, Shared::new(Catalogue::new(system_registry())), security);
    bootstrap::run(&server).await.unwrap();
    let client = Client::new(Arc::new(System { server: InProcess(server), audit_log })).identity(Identity::loopback());
    for wanted in wheelhouse_fleet::bootstrap::system_cluster().into_iter().chain([wheelhouse_fleet::bootstrap::level(ServiceLevel::NEWEST)]) {
        let (group, version, plural) = wanted.resource;
        client.api(group, version, plural, wanted.namespace).create::<Value>(&wanted.object).await.unwrap();
    }
    client
}

impl Service {
    pub async fn start() -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let validity = Validity::lasting(SystemClock.now(), SERVING_LIFE);
        let authority = Authority::create("test", validity).unwrap();
        let alt_names = vec![AltName::Ip(Ipv4Addr::LOCALHOST.into())];
        let (certificate, key) =
            authority.issue_with_key(&Leaf { subject: Subject::new("api", &[]), alt_names, usage: Usage::Server, validity }).unwrap();
        let tls = web_server_config(CertificateSlot::from_pem(&certificate, &key).unwrap(), &[b"h2", b"http/1.1"]).unwrap();
        let ca_file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&ca_file, authority.certificate_pem()).unwrap();

        // The files are not read. The endpoint is this listener, so that nothing else is ever called.
        let flags = "api --kubeconfig - --operator-key - --tls-cert - --tls-key - --signups-per-hour 10000 --requests-per-second 10000 --endpoint";
        let config = wheelhouse_tenant_api::config::Config::parse_from(flags.split(' ').chain([address.as_str()]));
        let (sender, audit_log) = watch::channel(Vec::new());
        let router = wheelhouse_tenant_api::router(App::new(system_control_plane(sender).await, SealingKey::generate().unwrap(), &config));
        tokio::spawn(
            async move { wheelhouse_tenant_api::serve::serve(listener, &Handover::default(), &[], tls, router, std::future::pending()).await },
        );
        let (handle, stop) = stop_pair();
        Self { address, authority, ca_file, audit_log, stop, _stop_handle: handle }
    }

    pub fn endpoint(&self) -> String {
        format!("https://{}", self.address)
    }

    pub fn api(&self, key: &str) -> Api {
        Api::with_profile(&Profile { endpoint: self.endpoint(), ca: self.authority.certificate_pem(), api_key: key.to_owned() }).unwrap()
    }

    /// Returns the owner's client of a new account.
    pub async fn sign_up(&self) -> Api {
        let tenant = self.api("").create::<Value>("/v1/tenants", &json!({"name": "shop", "email": "ops@example.com"})).await.unwrap();
        self.api(tenant["apiKey"]["key"].as_str().unwrap())
    }

    pub fn client(&self) -> Client {
        let target = Target { address: self.address.clone(), server_name: Ipv4Addr::LOCALHOST.to_string() };
        let options = TlsOptions { roots: vec![self.authority.certificate_der().to_vec().into()], identity: None };
        Client::new(Arc::new(HttpsTransport::new(target, options).unwrap()))
    }

    /// Waits for the event of a change of `cluster` that has `setting`, and returns what all such events say about it.
    pub async fn audited(&self, cluster: &str, setting: &str) -> Vec<Value> {
        let changes = |log: &[Value]| -> Vec<Value> {
            let events = log.iter().filter(|event| event["annotations"]["wheelhouse.dev/cluster"] == cluster);
            let changes = events.filter_map(|event| serde_json::from_str::<Value>(event["annotations"]["wheelhouse.dev/changes"].as_str()?).ok());
            changes.filter_map(|changes| changes.get(setting).cloned()).collect()
        };
        let mut log = self.audit_log.clone();
        let found = tokio::time::timeout(TIMEOUT, log.wait_for(|log| !changes(log).is_empty())).await;
        changes(&found.unwrap_or_else(|_| panic!("no event has {setting} of {cluster}")).unwrap())
    }
}

pub async fn key_with(owner: &Api, role: Role) -> String {
    owner.create::<Value>("/v1/api-keys", &json!({"role": role})).await.unwrap()["key"].as_str().unwrap().to_owned()
}

/// Returns the cookie that the response sets, and its body. The body of a failure is the error.
pub async fn send(client: &Client, method: Method, path: &str, content_type: &str, body: String) -> Result<(String, String), String> {
    use http_body_util::BodyExt;

    let (head, body) = client.send(method, path, Some(content_type), body.into()).await.unwrap().into_parts();
    let body = String::from_utf8(body.collect().await.unwrap().to_bytes().to_vec()).unwrap();
    let cookies = head.headers.get_all("set-cookie").iter().filter_map(|cookie| cookie.to_str().ok()?.split(';').next());
    if head.status.as_u16() < 400 { Ok((cookies.collect::<Vec<_>>().join("; "), body)) } else { Err(body) }
}
