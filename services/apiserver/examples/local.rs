//! One API server over a store in memory, on a TLS port, with a generated CA and an administrator's kubeconfig.
//!
//! ```text
//! cargo run --example local -- --listen 127.0.0.1:16443 --kubeconfig /tmp/local.kubeconfig [--version v1.36] [--controllers a,b,-c] [--pod-port PORT]
//!     [--egress-allow HOST:PORT] [--ipv6-services CIDR] [--scheduler [--scoring MostAllocated]] [--codec]
//! ```
//!
//! It is for playing recorded answers and for trying `kubectl` by hand; the product's process is the host.

#[path = "local/codec.rs"]
mod codec;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::nodes::tunnels::DialError;
use wheelhouse_apiserver::nodes::{NodeAccess, Peers, Stream};
use wheelhouse_apiserver::{ApiServer, Config, ConnectionInfo, Credentials, InProcess, Security, Shared, bootstrap, serve_connection, version};
use wheelhouse_base::{Clock, ClusterId, SystemClock};
use wheelhouse_client::{Client, Identity, PatchKind};
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::feed::Consumer;
use wheelhouse_controllers::{Controllers, Selection, catalog};
use wheelhouse_kinds::fleet::cluster::settings::Scoring;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_meta::time::rfc3339_micro;
use wheelhouse_mvcc::{Command, Fence};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::{AltName, ClusterBundle, Credential, Kubeconfig, RsaKey, Subject, certificates_from_pem};
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::egress::{Egress, Filter};
use wheelhouse_runtime::tls::{CertificateSlot, api_server_config, client_config};
use wheelhouse_scheduler::{Scheduler, SchedulerMetrics};
use wheelhouse_schema::Minor;
use wheelhouse_store::{MemoryStore, Store};

/// What the recordings' server ran.
const CONTROLLERS: &str = "namespace-controller,serviceaccount-controller,garbage-collector-controller,clusterrole-aggregation-controller";

/// How long the store must be idle before the lease is renewed.
const PAUSE: Duration = Duration::from_secs(3);

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let flag = |name: &str, default: &str| {
        arguments.iter().position(|a| a == name).and_then(|at| arguments.get(at + 1)).map_or(default.to_owned(), String::clone)
    };
    let listen: SocketAddr = flag("--listen", "127.0.0.1:16443").parse().context("--listen")?;
    let kubeconfig = flag("--kubeconfig", "local.kubeconfig");
    let minor: Minor = flag("--version", Minor::FOR_NEW_CLUSTERS.name()).parse().context("--version")?;
    let has = |name: &str| arguments.iter().any(|argument| argument == name);
    if has("--codec") {
        return codec::run(minor);
    }
    tracing_subscriber::fmt().with_env_filter(tracing_subscriber::EnvFilter::from_default_env()).init();

    let now = SystemClock.now();
    let bundle = ClusterBundle::create(ClusterId::from_random(1), &RsaKey::generate()?, now)?;
    let issuer = Issuer {
        url: "https://kubernetes.default.svc".into(),
        audiences: vec!["https://kubernetes.default.svc".into()],
        signing: SigningKey::from_pem(bundle.service_account_key.as_bytes())?,
        retired: Vec::new(),
    };
    let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let credentials = Credentials::new(certificates_from_pem(&bundle.ca_certificate), issuer);
    let security = Security::new(store.clone(), clock.clone(), credentials);
    let registry = Registry::of(Profile::Tenant, minor);
    let egress = Egress::new(Filter::from_flags(&[], &[flag("--egress-allow", "")])?);
    let shared = Shared::with_egress(Catalogue::new(registry.clone()), egress);
    let config = Config { client_ca_pem: bundle.ca_certificate.clone(), ..Config::default() };
    let server = ApiServer::new(config, store.clone(), shared, security);
    version::found(&server, minor).await?;
    bootstrap::run(&server).await?;
    if has("--ipv6-services") {
        bootstrap::add_ipv6_services(&server, wheelhouse_base::cidr::parse(&flag("--ipv6-services", "")).context("--ipv6-services")?).await?;
    }
    // The recordings come from a server whose first revisions are compacted.
    store.commit(Command::Compact { revision: store.snapshot().revision() - 1 }).await?;

    let known = catalog::all(minor, &bundle.ca_certificate);
    let names: Vec<&str> = known.iter().map(|reconciler| reconciler.name()).collect();
    let selection = Selection::parse(&flag("--controllers", CONTROLLERS), &names)?;
    let term = store.leadership().borrow().term;
    let client = Client::new(Arc::new(InProcess(server.clone()))).extension(Fence { term });
    let scheduler = has("--scheduler").then(|| Scheduler::new(client.clone(), clock.clone(), SchedulerMetrics::new(server.metrics()), "local", None));
    if let Some(scheduler) = scheduler.as_ref().filter(|_| flag("--scoring", "") == "MostAllocated") {
        scheduler.set_scoring(Scoring::MostAllocated);
    }
    let controllers = Controllers {
        store: store.clone(),
        registry: Arc::new(registry),
        client,
        clock,
        effects: Arc::new(NoEffects),
        reconcilers: known.into_iter().filter(|reconciler| selection.takes(&**reconciler)).collect(),
        consumers: scheduler.iter().map(|scheduler| Arc::clone(scheduler) as Arc<dyn Consumer>).collect(),
    };
    let (views, running) = controllers.prepare();
    let _scheduling = scheduler.map(|scheduler| tokio::spawn(scheduler.run(views.clone(), None)));
    let controllers = tokio::spawn(running);
    let leading = tokio::spawn(renew(Client::new(Arc::new(InProcess(server.clone()))).extension(Identity::loopback()), store.clone()));

    let addresses = [AltName::Ip(listen.ip()), AltName::Dns("localhost".into())];
    let (certificate, key) =
        bundle.issue_serving("wheelhouse.internal", IpAddr::V4(Ipv4Addr::new(10, 96, 0, 1)), &addresses, wheelhouse_pki::SERVING_LIFE, now)?;
    let slot = CertificateSlot::from_pem(&certificate, &key)?;
    let tls = api_server_config(slot.clone(), &[b"h2", b"http/1.1"])?;
    let pod_port = flag("--pod-port", "");
    if !pod_port.is_empty() {
        server.nodes().set_up(NodeAccess {
            kubelet: client_config(&bundle.ca_certificate, None, &[b"http/1.1"])?,
            front_proxy: slot,
            api: tls.clone(),
            tasks: Tasks::new("node"),
            peers: Some(Arc::new(SimulatedNode { pod_port: pod_port.parse().context("--pod-port")? })),
        });
    }
    let administrator = Subject::new("admin", &["system:masters"]);
    let (certificate, key) = bundle.issue_client(administrator, Duration::from_secs(86_400), now)?;
    let file = Kubeconfig {
        name: "local".into(),
        user: "admin".into(),
        server: format!("https://{listen}"),
        tls_server_name: String::new(),
        ca_certificate: bundle.ca_certificate.clone(),
        credential: Credential::Certificate { certificate, key },
    };
    let listener = TcpListener::bind(listen).await?;
    std::fs::write(&kubeconfig, file.render())?;
    println!("serving on {listen}, kubeconfig {kubeconfig}");
    let acceptor = TlsAcceptor::from(tls);
    loop {
        let (socket, peer) = tokio::select! {
            accepted = listener.accept() => accepted?,
            _ = tokio::signal::ctrl_c() => break,
        };
        let (acceptor, server) = (acceptor.clone(), server.clone());
        tokio::spawn(async move {
            let _ = socket.set_nodelay(true);
            let Ok(stream) = acceptor.accept(socket).await else { return };
            let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default().iter().map(|c| c.as_ref().to_vec()).collect();
            serve_connection(server, stream, ConnectionInfo::new(peer, certificates)).await;
        });
    }
    server.drain();
    controllers.abort();
    leading.abort();
    Ok(())
}

/// Stands in for the tunnel of a node whose only pod listens on loopback, so that a webhook can be reached through its Service.
struct SimulatedNode {
    pod_port: u16,
}

#[async_trait::async_trait]
impl Peers for SimulatedNode {
    async fn dial(&self, _: &str, _: &str) -> Option<Result<Box<dyn Stream>, DialError>> {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.pod_port)).await.ok()?;
        stream.set_nodelay(true).ok()?;
        Some(Ok(Box::new(stream)))
    }
}

/// Renews a lease once in each pause of the clients' writes. Recorded bookmarks show that kube-apiserver's own lease advanced the revision
/// during a long watch, and not in the seconds after it. A fixed period reproduces that only by chance.
async fn renew(client: Client, store: Arc<dyn Store>) {
    let leases = client.api("coordination.k8s.io", "v1", "leases", "kube-system");
    loop {
        let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "apiserver-local"},
            "spec": {"holderIdentity": "local", "renewTime": rfc3339_micro(SystemClock.now())}});
        if let Err(error) = leases.patch::<Value>("apiserver-local", "", PatchKind::Apply, "kube-apiserver", &lease).await {
            tracing::warn!(%error, "the lease was not renewed");
        }
        let renewed = store.snapshot().revision();
        loop {
            let before = store.snapshot().revision();
            tokio::time::sleep(PAUSE).await;
            if before != renewed && before == store.snapshot().revision() {
                break;
            }
        }
    }
}
