//! HTTPS to one server: a single HTTP/2 connection, opened when needed and replaced when it breaks.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::Instant;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use wheelhouse_runtime::tls::certificates;

use crate::dial::dial;
use crate::traced::SampledProtocol;
use crate::{ResponseBody, Transport, TransportError};

/// How long connecting, TLS included, may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// HTTP/2 pings tell a dead peer from a quiet watch.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// At most one sampled request in this time gets its own connection, because any caller can ask to be sampled.
const SAMPLED_INTERVAL: Duration = Duration::from_secs(1);

/// Where to connect and whom to expect there.
#[derive(Clone, Debug)]
pub struct Target {
    /// `host:port` to dial.
    pub address: String,
    /// The name in the server's certificate; also sent as SNI.
    pub server_name: String,
}

/// Trust and identity.
pub struct TlsOptions {
    /// Certificates of the authorities to trust; nothing else is trusted.
    pub roots: Vec<CertificateDer<'static>>,
    /// Client certificate chain and key.
    pub identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
}

impl TlsOptions {
    /// Trusts the certificates in `roots`. `identity` has the client's chain and its key. `None` if either is not such PEM.
    pub fn from_pem(roots: &str, identity: Option<&str>) -> Option<Self> {
        let identity = match identity {
            Some(pem) => Some((certificates(pem)?, PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()?)),
            None => None,
        };
        Some(Self { roots: certificates(roots)?, identity })
    }

    /// The rustls configuration that offers `alpn`.
    pub fn config(self, alpn: &[&[u8]]) -> Result<rustls::ClientConfig, rustls::Error> {
        let mut roots = rustls::RootCertStore::empty();
        for root in self.roots {
            roots.add(root)?;
        }
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let builder = rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?.with_root_certificates(roots);
        let mut config = match self.identity {
            Some((chain, key)) => builder.with_client_auth_cert(chain, key)?,
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = alpn.iter().map(|protocol| protocol.to_vec()).collect();
        Ok(config)
    }
}

/// A [`Transport`] over TLS. Shared by all clients of one server.
pub struct HttpsTransport {
    target: Target,
    name: ServerName<'static>,
    tls: Arc<rustls::ClientConfig>,
    held: Mutex<Held>,
    /// When a sampled request last got its own connection.
    sampled_at: parking_lot::Mutex<Option<Instant>>,
}

/// The connection of all clients, and how the last attempt at one failed.
#[derive(Default)]
struct Held {
    connection: Option<http2::SendRequest<Full<Bytes>>>,
    failure: Option<Failure>,
}

struct Failure {
    at: Instant,
    kind: io::ErrorKind,
    message: String,
}

enum Sender {
    H2(http2::SendRequest<Full<Bytes>>),
    H1(http1::SendRequest<Full<Bytes>>),
}

impl HttpsTransport {
    /// Fails on a certificate, key or server name that cannot be used.
    pub fn new(target: Target, tls: TlsOptions) -> Result<Self, rustls::Error> {
        let config = tls.config(&[b"h2", b"http/1.1"])?;
        let name = ServerName::try_from(target.server_name.clone()).map_err(|e| rustls::Error::General(e.to_string()))?;
        Ok(Self { target, name, tls: Arc::new(config), held: Mutex::default(), sampled_at: parking_lot::Mutex::default() })
    }

    /// A transport for one sampled request, unless another has just had one. Its connection closes with the response.
    fn for_sampled(&self, protocol: &SampledProtocol) -> Option<Self> {
        let mut sampled_at = self.sampled_at.lock();
        if sampled_at.is_some_and(|at| at.elapsed() < SAMPLED_INTERVAL) {
            return None;
        }
        *sampled_at = Some(Instant::now());
        let mut tls = rustls::ClientConfig::clone(&self.tls);
        tls.alpn_protocols.push(protocol.0.clone());
        let (held, sampled_at) = Default::default();
        Some(Self { target: self.target.clone(), name: self.name.clone(), tls: Arc::new(tls), held, sampled_at })
    }

    async fn connect(&self) -> Result<TlsStream<TcpStream>, TransportError> {
        let connector = TlsConnector::from(Arc::clone(&self.tls));
        let connecting = async { connector.connect(self.name.clone(), dial(&self.target.address).await?).await };
        let timed_out = |_| Err(io::ErrorKind::TimedOut.into());
        tokio::time::timeout(CONNECT_TIMEOUT, connecting).await.unwrap_or_else(timed_out).map_err(|source| self.unreachable(source))
    }

    fn unreachable(&self, source: io::Error) -> TransportError {
        TransportError::Connect { address: self.target.address.clone(), source }
    }

    fn broken(&self, source: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> TransportError {
        TransportError::Broken { address: self.target.address.clone(), source: source.into() }
    }

    /// The live HTTP/2 connection, or a fresh one of whatever the server speaks. Connections to HTTP/1.1 servers are not kept.
    async fn sender(&self) -> Result<Sender, TransportError> {
        let asked = Instant::now();
        let mut held = self.held.lock().await;
        if let Some(sender) = held.connection.as_ref().filter(|sender| !sender.is_closed()) {
            return Ok(Sender::H2(sender.clone()));
        }
        // An attempt that failed while this one waited for its turn was made for all who waited: else the last of many waits for a timeout of each.
        if let Some(failure) = held.failure.as_ref().filter(|failure| failure.at > asked) {
            return Err(self.unreachable(io::Error::new(failure.kind, failure.message.clone())));
        }
        let stream = match self.connect().await {
            Ok(stream) => stream,
            Err(error) => {
                if let TransportError::Connect { source, .. } = &error {
                    held.failure = Some(Failure { at: Instant::now(), kind: source.kind(), message: source.to_string() });
                }
                return Err(error);
            }
        };
        let is_h2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
        let io = TokioIo::new(stream);
        if is_h2 {
            let (sender, connection) = http2::Builder::new(TokioExecutor::new())
                .timer(TokioTimer::new())
                .keep_alive_interval(KEEP_ALIVE)
                .keep_alive_timeout(KEEP_ALIVE)
                .keep_alive_while_idle(true)
                .handshake(io)
                .await
                .map_err(|e| self.broken(e))?;
            tokio::spawn(async move {
                // Its error reaches whoever waits for an answer on it.
                let _ = connection.await;
            });
            held.connection = Some(sender.clone());
            Ok(Sender::H2(sender))
        } else {
            let (sender, connection) = http1::handshake(io).await.map_err(|e| self.broken(e))?;
            tokio::spawn(async move {
                let _ = connection.with_upgrades().await;
            });
            Ok(Sender::H1(sender))
        }
    }
}

/// Why a request has no answer.
enum Failed {
    Transport(TransportError),
    /// The connection was closed before the request was written to it.
    Unsent(Box<http::request::Parts>),
}

impl From<TransportError> for Failed {
    fn from(error: TransportError) -> Self {
        Self::Transport(error)
    }
}

impl HttpsTransport {
    async fn exchange(&self, mut parts: http::request::Parts, body: Bytes) -> Result<Response<Incoming>, Failed> {
        match self.sender().await? {
            Sender::H2(mut sender) => {
                let path = parts.uri.path_and_query().cloned();
                let mut uri = Uri::builder().scheme("https").authority(self.target.server_name.as_str());
                if let Some(path) = path {
                    uri = uri.path_and_query(path);
                }
                parts.uri = uri.build().map_err(|e| self.broken(e))?;
                let sent = sender.try_send_request(Request::from_parts(parts, Full::new(body))).await;
                sent.map_err(|mut error| match error.take_message() {
                    Some(unsent) => Failed::Unsent(Box::new(unsent.into_parts().0)),
                    None => self.broken(error.into_error()).into(),
                })
            }
            Sender::H1(mut sender) => {
                let host = http::HeaderValue::from_str(&self.target.server_name).map_err(|e| self.broken(e))?;
                parts.headers.insert(http::header::HOST, host);
                Ok(sender.send_request(Request::from_parts(parts, Full::new(body))).await.map_err(|e| self.broken(e))?)
            }
        }
    }
}

#[async_trait]
impl Transport for HttpsTransport {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let (parts, body) = request.into_parts();
        let own = parts.extensions.get::<SampledProtocol>().and_then(|protocol| self.for_sampled(protocol));
        let answered = match own.as_ref().unwrap_or(self).exchange(parts, body.clone()).await {
            // A server that drains closes its connections, and the news of it can cross a request.
            Err(Failed::Unsent(parts)) => self.exchange(*parts, body).await,
            answered => answered,
        };
        match answered {
            Ok(response) => Ok(response.map(|body| body.map_err(Into::into).boxed_unsync())),
            Err(Failed::Transport(error)) => Err(error),
            Err(Failed::Unsent(_)) => Err(self.unreachable(io::ErrorKind::ConnectionAborted.into())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Client;

    #[tokio::test(start_paused = true)]
    async fn everybody_waits_once_for_a_server_that_does_not_answer() {
        // The kernel takes connections, and nobody ever speaks on them.
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = Target { address: listener.local_addr().unwrap().to_string(), server_name: "c.example".into() };
        let client = Client::new(Arc::new(HttpsTransport::new(target, TlsOptions { roots: Vec::new(), identity: None }).unwrap()));
        let started = Instant::now();
        let asking = (0..20).map(|_| client.read::<serde_json::Value>("/version"));
        for answer in futures::future::join_all(asking).await {
            assert!(answer.unwrap_err().to_string().contains("cannot connect to 127.0.0.1"));
        }
        assert_eq!(started.elapsed().as_secs(), CONNECT_TIMEOUT.as_secs());
        // Whoever comes later tries anew.
        assert!(client.read::<serde_json::Value>("/version").await.is_err());
        assert_eq!(started.elapsed().as_secs(), 2 * CONNECT_TIMEOUT.as_secs());
    }
}
