//! The clients port: endpoints' connections, told apart by server name, served by the replica that is here.

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::RwLock;
use rustls::ServerConfig;
use rustls::server::Acceptor;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::LazyConfigAcceptor;
use wheelhouse_apiserver::security::Closable;
use wheelhouse_apiserver::{ApiServer, ConnectionInfo, serve_connection};
use wheelhouse_base::{ClusterId, ReplicaId};
use wheelhouse_rocks::GroupId;
use wheelhouse_runtime::accept;
use wheelhouse_runtime::boxed::{self, BoxStream};
use wheelhouse_runtime::cpu_time::{CpuBudget, meter_with};
use wheelhouse_runtime::{Tasks, proxy};

use crate::connections::ConnectionBudgets;
use crate::connections::allowed_addresses::{self, AddressGate};
use crate::connections::endpoints::Endpoints;
use crate::connections::handshakes::Handshakes;
use crate::connections::revocation;
use crate::etcd::EtcdAccess;
use crate::older_programs::OlderPrograms;

/// The PROXY header comes with the first segment, the handshake within a few round trips of the client.
const HANDSHAKE: Duration = Duration::from_secs(10);

/// How long a client may hold one of its cluster's handshake slots. Allows for two retransmissions.
const TLS_TIMEOUT: Duration = Duration::from_secs(5);

/// A replica as connections need it.
#[derive(Clone)]
pub struct Served {
    pub replica: ReplicaId,
    pub server: Arc<ApiServer>,
    pub tls: Arc<ServerConfig>,
    /// The etcd API, under the name `etcd.<cluster>`.
    pub etcd: EtcdAccess,
    /// The cluster's own tasks: its connections end with it.
    pub tasks: Tasks,
    pub(crate) addresses: AddressGate,
    pub(crate) handshakes: Arc<Handshakes>,
    pub(crate) connection_cpu: Arc<OnceLock<ConnectionBudgets>>,
    /// Whether endpoints send clients here.
    pub ready: bool,
}

/// Every replica that runs here, by cluster. It is one of each, but for the moment in which a replica comes back to a host that its predecessor has
/// not left. Clones share it.
#[derive(Clone, Default)]
pub struct Serving {
    replicas: Arc<RwLock<HashMap<ClusterId, Vec<Served>>>>,
    is_avoided: Arc<AtomicBool>,
    pub(crate) older_programs: OlderPrograms,
    pub(crate) endpoints: Endpoints,
}

impl Serving {
    pub fn insert(&self, cluster: ClusterId, served: Served) {
        self.replicas.write().entry(cluster).or_default().push(served);
    }

    pub fn remove(&self, replica: &GroupId) {
        let mut all = self.replicas.write();
        if let Some(served) = all.get_mut(&replica.cluster) {
            served.retain(|served| served.replica != replica.replica);
            if served.is_empty() {
                all.remove(&replica.cluster);
            }
        }
    }

    pub fn set_ready(&self, replica: &GroupId, ready: bool) {
        let mut all = self.replicas.write();
        let served = all.get_mut(&replica.cluster).into_iter().flatten().find(|served| served.replica == replica.replica);
        if let Some(served) = served {
            served.ready = ready;
        }
    }

    /// While it is set, no cluster counts as ready, so that other hosts use the system API elsewhere.
    pub(crate) fn set_avoided(&self, is_avoided: bool) {
        self.is_avoided.store(is_avoided, Ordering::Relaxed);
    }

    /// The newest one that is ready, or the newest.
    fn get(&self, cluster: &ClusterId) -> Option<Served> {
        self.replicas.read().get(cluster)?.iter().max_by_key(|served| (served.ready, served.replica)).cloned()
    }

    /// The server of a cluster, ready or not.
    pub fn server(&self, cluster: &ClusterId) -> Option<Arc<ApiServer>> {
        self.get(cluster).map(|served| served.server)
    }

    pub fn ready_cluster(&self, cluster: &ClusterId) -> Option<Arc<ApiServer>> {
        self.get(cluster).filter(|served| served.ready && !self.is_avoided.load(Ordering::Relaxed)).map(|served| served.server)
    }
}

/// What a server name asks of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Service {
    Api,
    Etcd,
}

/// `<cluster>.<base>`, `r<replica>.<cluster>.<base>` or `etcd.<cluster>.<base>`.
fn target(server_name: &str, base_domain: &str) -> Option<(ClusterId, Service)> {
    let labels = server_name.strip_suffix(base_domain)?.strip_suffix('.')?;
    match labels.split_once('.') {
        None => Some((labels.parse().ok()?, Service::Api)),
        Some(("etcd", cluster)) => Some((cluster.parse().ok()?, Service::Etcd)),
        Some((_, cluster)) => Some((cluster.parse().ok()?, Service::Api)),
    }
}

/// Accepts until stopped.
pub fn serve(tasks: &Tasks, listener: TcpListener, serving: Serving, base_domain: String) {
    let (mut stop, inner) = (tasks.stop_signal(), tasks.clone());
    let base_domain = Arc::<str>::from(base_domain);
    tasks.spawn("clients-port", async move {
        while let Some((stream, _)) = stop.or(accept::next(|| listener.accept())).await {
            let (serving, base_domain) = (serving.clone(), Arc::clone(&base_domain));
            inner.spawn("client-handshake", async move {
                let begun = tokio::time::timeout(HANDSHAKE, begin(stream, &serving, &base_domain)).await;
                match begun {
                    Ok(Ok(connection)) => connection.run(),
                    Ok(Err(error)) => tracing::debug!(%error, "client handshake failed"),
                    Err(_) => tracing::debug!("client handshake timed out"),
                }
            });
        }
    });
}

/// A client that has shown what it wants.
struct Connection {
    served: Served,
    service: Service,
    stream: Closable<BoxStream>,
    info: ConnectionInfo,
    wants_snapshots: bool,
    budget: Option<CpuBudget>,
}

async fn begin(mut stream: TcpStream, serving: &Serving, base_domain: &str) -> io::Result<Connection> {
    stream.set_nodelay(true)?;
    let here = stream.peer_addr()?;
    if !serving.endpoints.trusts(here.ip(), stream.local_addr()?.ip()) {
        return Err(io::Error::other(format!("{} has no routes stream, so it is not an endpoint of this service", here.ip())));
    }
    let header = proxy::read_header(&mut stream).await.map_err(io::Error::other)?;
    let destination = header.destination;
    let client: SocketAddr = header.client.unwrap_or(here);
    let mut hello = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
    let name = hello.client_hello().server_name().unwrap_or_default().to_ascii_lowercase();
    let by_address = destination.filter(|_| name.is_empty()).and_then(|address| wheelhouse_pki::cluster_at(address, serving.replicas.read().keys()));
    let wanted = target(&name, base_domain).or(by_address.map(|cluster| (cluster, Service::Api)));
    let wanted = wanted.and_then(|(cluster, service)| Some((serving.get(&cluster)?, service, cluster.is_system())));
    let (served, service, is_system) = wanted.ok_or_else(|| io::Error::other(format!("this host does not serve {name:?}")))?;
    // A process on the endpoint's own machine, such as the tenant API, comes from the address that it dials.
    let is_local = destination == Some(client.ip());
    if !is_local && !served.addresses.admits(client.ip()) {
        allowed_addresses::refuse(&mut hello.io).await?;
        return Err(io::Error::other(format!("{} is not an allowed address of {name:?}", client.ip())));
    }
    let tls = match service {
        Service::Api => Arc::clone(&served.tls),
        Service::Etcd => served.etcd.tls().map_err(io::Error::other)?,
    };
    let budget_for = |certificate: Option<&[u8]>| budget_of_client(served.connection_cpu.get(), certificate).or_else(|| served.tasks.budget());
    let handshake = Box::pin(async { tokio::time::timeout(TLS_TIMEOUT, hello.into_stream(tls)).await });
    let handshake = meter_with(budget_for(None), wheelhouse_heap::Charged::new(served.tasks.memory(), handshake));
    let store = &served.etcd.store;
    let stream = served.handshakes.run(client.ip(), handshake).await??;
    let certificates: Vec<Vec<u8>> = stream.get_ref().1.peer_certificates().unwrap_or_default().iter().map(|c| c.as_ref().to_vec()).collect();
    let wants_snapshots = stream.get_ref().1.alpn_protocol() == Some(crate::connections::etcd_snapshot::PROTOCOL);
    let (stream, closer) = Closable::new(boxed::tls_stream(stream.into()));
    if !is_local {
        served.addresses.guard(client.ip(), &closer, &served.tasks);
    }
    revocation::watch(&closer, certificates.first().map(Vec::as_slice), store, &served.tasks);
    if service == Service::Etcd {
        let may_read = match certificates.first() {
            Some(certificate) => served.etcd.may_read(&served.server, certificate).await,
            None => false,
        };
        if !may_read {
            return Err(io::Error::other("client certificate is revoked or does not belong to an administrator"));
        }
        revocation::watch_ledger(&closer, &certificates[0], store, &served.tasks);
    }
    let budget = budget_for(certificates.first().map(Vec::as_slice));
    let mut info = ConnectionInfo::new(client, certificates).traced(header.traceparent).closed_by(closer);
    if is_system {
        served.tasks.spawn_until_stopped("client-release", serving.older_programs.clone().follow_client(info.watch_user_agent(), client.ip()));
    }
    Ok(Connection { served, service, stream, info, wants_snapshots, budget })
}

/// `None` for a small cluster, which has one budget. A handshake has no certificate yet, and counts as a client's: on the controllers' budget, each
/// `kubectl` and each node that reconnects would wait behind their bulk work.
fn budget_of_client(budgets: Option<&ConnectionBudgets>, certificate: Option<&[u8]>) -> Option<CpuBudget> {
    let ConnectionBudgets { nodes, clients } = budgets?;
    Some(if certificate.is_some_and(names_a_node) { nodes } else { clients }.clone())
}

/// The certificate is not verified yet. A client that lies here only spends another budget of the same cluster.
fn names_a_node(certificate: &[u8]) -> bool {
    wheelhouse_pki::CertificateInfo::parse(certificate).is_ok_and(|info| info.subject.common_name.starts_with("system:node:"))
}

impl Connection {
    /// Goes on among the cluster's own tasks.
    fn run(self) {
        let Self { served, service, stream, info, wants_snapshots, budget } = self;
        match service {
            Service::Api => served.tasks.spawn_charged_to(budget, "client", serve_connection(served.server, stream, info)),
            Service::Etcd => {
                // etcd has no answer for this; its clients connect again.
                let Ok(counted) = served.server.connections().try_charge(1) else { return };
                let serving = served.etcd.serve(&served.server, info, wants_snapshots, stream);
                served.tasks.spawn("etcd-client", async move {
                    let _counted = counted;
                    serving.await;
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::{Clock, SystemClock};
    use wheelhouse_pki::{Authority, Validity};
    use wheelhouse_runtime::lanes::Lanes;

    use super::*;

    #[tokio::test]
    async fn a_large_cluster_charges_handshakes_to_its_clients_and_not_to_its_controllers() {
        let controllers = CpuBudget::new(Arc::new(Lanes::beside_current_runtime()), 100);
        let budgets = ConnectionBudgets { nodes: controllers.second(), clients: controllers.second() };
        for (name, millis) in [(None, 1), (Some("admin"), 2), (Some("system:node:a"), 4)] {
            let signed = name.map(|name| Authority::create(name, Validity::lasting(SystemClock.now(), HANDSHAKE)).unwrap());
            let certificate = signed.as_ref().map(Authority::certificate_der);
            budget_of_client(Some(&budgets), certificate).unwrap().charge_estimate(Duration::from_millis(millis));
            assert!(budget_of_client(None, certificate).is_none());
        }
        assert_eq!([&controllers, &budgets.clients, &budgets.nodes].map(|budget| budget.used().as_millis()), [0, 3, 4]);
    }

    #[test]
    fn names_say_cluster_and_service() {
        let base = "w.internal";
        let cluster: ClusterId = "c-aaaaaaaaaa".parse().unwrap();
        assert_eq!(target("c-aaaaaaaaaa.w.internal", base), Some((cluster.clone(), Service::Api)));
        assert_eq!(target("r7.c-aaaaaaaaaa.w.internal", base), Some((cluster.clone(), Service::Api)));
        assert_eq!(target("etcd.c-aaaaaaaaaa.w.internal", base), Some((cluster, Service::Etcd)));
        assert_eq!(target("system.w.internal", base), Some((ClusterId::system(), Service::Api)));
        for bad in ["w.internal", "x.w.internal", "c-aaaaaaaaaa.other", ""] {
            assert_eq!(target(bad, base), None, "{bad}");
        }
    }
}
