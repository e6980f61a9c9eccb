//! The API server on a store in memory.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use wheelhouse_apiserver::nodes::NodeAccess;
use wheelhouse_apiserver::{ApiServer, Config, ConnectionInfo, Credentials, Security, Shared, bootstrap, serve_connection, version};
use wheelhouse_base::SystemClock;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::Command;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::certificates_from_pem;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::accept;
use wheelhouse_runtime::egress::{Egress, Filter};
use wheelhouse_runtime::tls::{api_server_config, client_config};
use wheelhouse_store::{MemoryStore, Store};

use super::flags::Flags;
use super::keys::Keys;
use super::{Envtest, controllers, failed, listen, store};
use crate::error::CliError;

/// As in kube-apiserver, each compaction keeps the history since the one before.
const COMPACTION_INTERVAL: Duration = Duration::from_secs(300);

/// A bootstrapped server. Connections wait until [`Server::serve`] runs.
pub struct Server {
    pub address: SocketAddr,
    listener: TcpListener,
    tls: TlsAcceptor,
    api: Arc<ApiServer>,
    tasks: Tasks,
}

impl Server {
    pub async fn start(options: &Envtest, flags: &Flags, keys: &Keys) -> Result<Self, CliError> {
        // Listening first lets an early health check wait, instead of failing until the next poll.
        let listener = listen(SocketAddr::new(flags.bind_address, flags.secure_port)).await?;
        let address = listener.local_addr().map_err(failed("read the server's address"))?;
        let tls = api_server_config(keys.serving.clone(), &[b"h2", b"http/1.1"]).map_err(failed("set up TLS"))?;
        let selection = controllers::select(&options.controllers)?;
        let registry = flags.features.apply(Registry::of(Profile::Tenant, options.version), options.controllers != "none")?;
        let catalogue = Catalogue::new(registry.clone());

        let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
        let mut credentials = Credentials::new(certificates_from_pem(&keys.client_cas), keys.issuer.clone());
        credentials.client_cas.retain(|der| wheelhouse_access::authn::x509::is_client_ca(der));
        credentials.anonymous = flags.access.accepts_anonymous();
        let security = flags.access.apply(&options.plugins, Security::new(Arc::clone(&store), Arc::new(SystemClock), credentials))?;
        let (client_ca_pem, front_proxy_ca_pem) = (keys.client_cas.clone(), keys.front_proxy_cas.clone());
        let config = Config { client_ca_pem, front_proxy_ca_pem, api_port: address.port(), ..flags.config()? };
        let shared = Shared::with_egress(catalogue, Egress::new(Filter::for_test_server()));
        let api = ApiServer::new(config, Arc::clone(&store), shared, security);
        version::found(&api, options.version).await.map_err(failed("record the version"))?;
        bootstrap::run(&api).await.map_err(failed("bootstrap the server"))?;
        if let Some(range) = flags.ipv6_services() {
            bootstrap::add_ipv6_services(&api, range).await.map_err(failed("add the IPv6 range of Services"))?;
        }
        flags.audit.apply(&api)?;

        let tasks = Tasks::new("envtest");
        // WebSockets and APIServices need this too.
        api.nodes().set_up(NodeAccess {
            kubelet: client_config(&keys.authority.certificate_pem(), None, &[b"http/1.1"]).map_err(failed("set up TLS"))?,
            front_proxy: keys.serving.clone(),
            api: Arc::clone(&tls),
            tasks: tasks.clone(),
            peers: None,
        });
        if let Some(address) = flags.store_listen {
            store::start(address, Arc::clone(&store), &tasks).await?;
        }
        tasks.spawn("compaction", compact(store));
        controllers::start(&api, registry, &selection, keys, &tasks)?;
        Ok(Self { address, listener, tls: tls.into(), api, tasks })
    }

    pub async fn serve(self) -> ! {
        loop {
            let (socket, peer) = accept::next(|| self.listener.accept()).await;
            self.tasks.spawn("connection", connection(Arc::clone(&self.api), self.tls.clone(), socket, peer));
        }
    }
}

async fn connection(api: Arc<ApiServer>, tls: TlsAcceptor, socket: TcpStream, peer: SocketAddr) {
    let _ = socket.set_nodelay(true);
    let Ok(stream) = tls.accept(socket).await else { return };
    let certificates = stream.get_ref().1.peer_certificates().unwrap_or_default().iter().map(|der| der.to_vec()).collect();
    serve_connection(api, stream, ConnectionInfo::new(peer, certificates)).await;
}

async fn compact(store: Arc<dyn Store>) {
    loop {
        let revision = store.snapshot().revision();
        tokio::time::sleep(COMPACTION_INTERVAL).await;
        if let Err(error) = store.commit(Command::Compact { revision }).await {
            eprintln!("failed to compact the history: {error}");
        }
    }
}
