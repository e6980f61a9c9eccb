//! The peers port: one TLS listener, the protocol name says what a connection is for.
//!
//! | protocol | who | what |
//! |---|---|---|
//! | `wheelhouse-raft/1` | hosts | frames between replicas |
//! | `wheelhouse-routes/2` | endpoints, hosts | the routes stream |
//! | `wheelhouse-routes/1` | endpoints up to 0.4.0 | a refusal |
//! | `wheelhouse-node/1` | hosts | a connection to a node, through a tunnel that is here |
//! | `wheelhouse-calls/1` | hosts | requests and responses, routed by path |
//! | `wheelhouse-witness/1` | hosts | how far their databases have come |
//! | `wheelhouse-join/1` | anybody with a token | becoming a host |
//! | `h2` | hosts | the system API, where a system replica serves here |
//!
//! A certificate must be the operator's authority's if there is one; what a connection without one may do is join.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;
use rustls::server::Acceptor;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use wheelhouse_apiserver::{ApiServer, ConnectionInfo, serve_connection};
use wheelhouse_base::release::{self, Release};
use wheelhouse_base::{ClusterId, routes};
use wheelhouse_runtime::accept;
use wheelhouse_runtime::tls::{self, CertificateSlot, TlsError};
use wheelhouse_runtime::{Tasks, boxed};

use crate::clients::Serving;
use crate::directory::KeptHosts;
use crate::host::Host;
use crate::identity::Peer;
use crate::join::{self, Registrar};
use crate::membership_checks::witness;
use crate::node_peers;
use crate::peer_calls::{self, PeerCalls};
use crate::routes::Routes;
use crate::transport::{self, MtlsTransport};

/// A handshake on a local network takes milliseconds.
const HANDSHAKE: Duration = Duration::from_secs(5);

const H2: &[u8] = b"h2";
const REFUSED_ROUTES: &[u8] = b"wheelhouse-routes/1";

/// What the port leads to.
pub struct PeersPort {
    pub transport: Arc<MtlsTransport>,
    pub routes: Routes,
    pub registrar: Registrar,
    pub serving: Serving,
    pub calls: Arc<PeerCalls>,
    /// Saves a host that has joined before it has its answer: from then on it may be one of a quorum that this host must find again after a restart.
    kept: Arc<KeptHosts>,
    /// With and without the system API: a host that does not serve it refuses the protocol, so that a client tries the next.
    with_api: Arc<ServerConfig>,
    without_api: Arc<ServerConfig>,
}

impl PeersPort {
    pub fn new(
        host: &Host,
        transport: Arc<MtlsTransport>,
        registrar: Registrar,
        certificate: CertificateSlot,
        kept: Arc<KeptHosts>,
    ) -> Result<Self, TlsError> {
        let authority = registrar.authority.certificate_pem();
        let base = [transport::ALPN, routes::ALPN, REFUSED_ROUTES, node_peers::ALPN, join::ALPN, witness::ALPN, peer_calls::ALPN];
        let without_api = tls::joining_server_config(certificate.clone(), &authority, &base)?;
        let with_api = tls::joining_server_config(certificate, &authority, &[base.as_slice(), &[H2]].concat())?;
        let (routes, serving, calls) = (host.routes.clone(), host.serving.clone(), Arc::clone(&host.calls));
        Ok(Self { transport, routes, registrar, serving, calls, kept, with_api, without_api })
    }

    /// Accepts until stopped. Handshakes and Raft connections run on the runtime of `tasks`, all other protocols on the caller's.
    pub fn serve(self: Arc<Self>, tasks: &Tasks, listener: TcpListener) {
        let (mut stop, inner) = (tasks.stop_signal(), tasks.clone());
        let api_tasks = tasks.on(&tokio::runtime::Handle::current());
        tasks.spawn("peers-port", async move {
            while let Some((stream, _)) = stop.or(accept::next(|| listener.accept())).await {
                let port = Arc::clone(&self);
                let api_tasks = api_tasks.clone();
                inner.spawn("peer", async move { log_end(port.connection(stream, api_tasks).await) });
            }
        });
    }

    async fn connection(self: Arc<Self>, stream: TcpStream, api_tasks: Tasks) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let system = self.serving.ready_cluster(&ClusterId::system());
        let config = if system.is_some() { &self.with_api } else { &self.without_api };
        let accept = async {
            let hello = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
            let offered = hello.client_hello().alpn().into_iter().flatten().find_map(release_in);
            io::Result::Ok((hello.into_stream(Arc::clone(config)).await?, offered))
        };
        let (stream, release) = tokio::time::timeout(HANDSHAKE, accept).await.map_err(|_| io::ErrorKind::TimedOut)??;
        if matches!(stream.get_ref().1.alpn_protocol(), Some(transport::ALPN | witness::ALPN)) {
            return self.dispatch(stream, None, release).await;
        }
        api_tasks.spawn("peer", async move { log_end(self.dispatch(stream, system, release).await) });
        Ok(())
    }

    async fn dispatch(&self, mut stream: TlsStream<TcpStream>, system: Option<Arc<ApiServer>>, release: Option<Release>) -> io::Result<()> {
        let (tcp, session) = stream.get_ref();
        let client = tcp.peer_addr()?;
        let peer = Peer::of(session.peer_certificates());
        let protocol = session.alpn_protocol().unwrap_or_default().to_vec();
        match (protocol.as_slice(), peer) {
            (transport::ALPN, Peer::Host(host)) => self.transport.read_from(host, boxed::tls_stream(stream.into())).await,
            (witness::ALPN, Peer::Host(_)) => self.transport.witness.serve(stream).await,
            (routes::ALPN, Peer::Host(_) | Peer::Endpoint) => {
                let _listed = self.serving.older_programs.connect("wheelhouse-endpoint", release, client.ip());
                let _trusted = self.serving.endpoints.connect(client.ip());
                self.routes.stream(stream).await
            }
            (REFUSED_ROUTES, Peer::Host(_) | Peer::Endpoint) => {
                // The endpoint expects an object, and so logs this string.
                let refusal = serde_json::json!(release::too_old("this endpoint", "0.4.0 or older"));
                stream.write_all(format!("{refusal}\n").as_bytes()).await?;
                stream.shutdown().await
            }
            (node_peers::ALPN, Peer::Host(_)) => node_peers::serve(stream, &self.serving).await,
            (peer_calls::ALPN, Peer::Host(host)) => Arc::clone(&self.calls).accept(host, stream).await,
            (join::ALPN, _) => self.registrar.serve(stream, self.routes.hosts(), |host| self.kept.keep(&self.routes.learn(host))).await,
            (H2, Peer::Host(_)) => {
                let Some(system) = system else { return Ok(()) };
                let certificates = session.peer_certificates().unwrap_or_default().iter().map(|c| c.as_ref().to_vec()).collect();
                serve_connection(system, boxed::tls_stream(stream.into()), ConnectionInfo::new(client, certificates)).await;
                Ok(())
            }
            (protocol, peer) => {
                tracing::warn!(protocol = %String::from_utf8_lossy(protocol), ?peer, "peer is not authorized for this protocol");
                Ok(())
            }
        }
    }
}

fn release_in(protocol: &[u8]) -> Option<Release> {
    Release::parse(str::from_utf8(protocol).ok()?.strip_prefix(routes::RELEASE_ALPN_PREFIX)?)
}

fn log_end(result: io::Result<()>) {
    if let Err(error) = result {
        tracing::debug!(%error, "peer connection closed");
    }
}
