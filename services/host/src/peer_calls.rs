//! Requests and responses between hosts: HTTP/2 on the peers port, one connection from each host to each other.
//!
//! ```text
//! call(host, path, cluster, body) ── wheelhouse-calls/1: POST <path>?<cluster> ──▶ the handler of that path
//!                                 ◀── 200 and a body, or a status and a reason ──
//! ```
//!
//! Calls do not share Raft's connection, so a large body never delays a vote. A connection is dialled by the first call that needs it. Both sides
//! read whole bodies at once, so a slow handler holds none of the connection's flow-control window.

mod progress;

use std::collections::HashMap;
use std::convert::Infallible;
use std::fmt::Display;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http2::SendRequest;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use parking_lot::{Mutex, RwLock};
use rustls::ClientConfig;
use tokio::io::{AsyncRead, AsyncWrite};
pub(crate) use wheelhouse_audit_leader::calls::{Call, CallError, Refusal};
use wheelhouse_base::{ClusterId, HostName};

use self::progress::{Progress, Upload};
use crate::node_peers::PeerDialer;

pub const ALPN: &[u8] = b"wheelhouse-calls/1";

/// The largest body of a request or a response.
pub const MAX_BODY_BYTES: usize = 16 << 20;

/// TCP and TLS on a local network take milliseconds.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// While calls are open, a connection that is silent for this long gets a ping, and is closed if the ping is not answered in the same time.
const CALLER_PING: Duration = Duration::from_secs(3);

/// Frees the connections of hosts that have vanished.
const SERVER_PING: Duration = Duration::from_secs(120);

/// All clusters of a host may give up their calls at once; HTTP/2's default takes more than 20 such resets for an attack.
const MAX_PENDING_RESETS: usize = 10_000;

/// The bytes on their way in each direction at most. Raft's frames wait behind them at a slow link: 0.2 s at 10 Mbit/s.
const WINDOW_BYTES: u32 = 256 << 10;

type Handler = Arc<dyn Fn(Call) -> BoxFuture<'static, Result<Bytes, Refusal>> + Send + Sync>;
type Sender = SendRequest<Upload>;

/// Locked while it is dialled, so that concurrent calls share one connection.
type Connection = Arc<tokio::sync::Mutex<Option<Sender>>>;

/// This host's calls to others, and its handlers for theirs.
pub struct PeerCalls {
    own: HostName,
    dialer: PeerDialer,
    handlers: RwLock<HashMap<&'static str, Handler>>,
    connections: Mutex<HashMap<HostName, Connection>>,
}

impl PeerCalls {
    /// Takes addresses and credentials from `dialer`.
    pub fn new(own: HostName, dialer: &PeerDialer) -> Arc<Self> {
        let mut tls = ClientConfig::clone(&dialer.tls);
        tls.alpn_protocols = vec![ALPN.to_vec()];
        let dialer = PeerDialer { tls: Arc::new(tls), ..dialer.clone() };
        Arc::new(Self { own, dialer, handlers: RwLock::default(), connections: Mutex::default() })
    }

    /// Registers the handler of `path`. Its future is dropped if the caller gives up.
    pub fn serve<F, Fut>(&self, path: &'static str, handler: F)
    where
        F: Fn(Call) -> Fut + Send + Sync + 'static,
        Fut: Future<Output = Result<Bytes, Refusal>> + Send + 'static,
    {
        let handler: Handler = Arc::new(move |call| handler(call).boxed());
        self.handlers.write().insert(path, handler);
    }

    /// Calls `host` once, and fails if no byte of the call moves for `timeout`. A call to this host runs the handler directly.
    pub async fn call(&self, host: &HostName, path: &'static str, cluster: &ClusterId, body: Bytes, timeout: Duration) -> Result<Bytes, CallError> {
        let progress = Progress::default();
        let calling = async {
            if *host == self.own {
                return self.handle(path, Call { from: host.clone(), cluster: cluster.clone(), body }).await.map_err(CallError::from);
            }
            exchange(self.sender(host).await?, path, cluster, body, &progress).await
        };
        progress.unless_stalled(timeout, calling).await.unwrap_or(Err(CallError::TimedOut))
    }

    /// Serves a connection that `from` dialled, until it ends.
    pub async fn accept<IO>(self: Arc<Self>, from: HostName, stream: IO) -> io::Result<()>
    where
        IO: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let service = service_fn(move |request| Arc::clone(&self).respond(from.clone(), request).boxed());
        let mut builder = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
        builder.timer(TokioTimer::new()).keep_alive_interval(SERVER_PING);
        builder.initial_connection_window_size(WINDOW_BYTES);
        // With a limit, one cluster's long calls could block the calls of all others.
        builder.max_concurrent_streams(None::<u32>).max_pending_accept_reset_streams(MAX_PENDING_RESETS);
        builder.serve_connection(TokioIo::new(stream), service).await.map_err(io::Error::other)
    }

    async fn respond(self: Arc<Self>, from: HostName, request: Request<Incoming>) -> Result<Response<Full<Bytes>>, Infallible> {
        let (parts, body) = request.into_parts();
        let handling = async {
            let cluster = parts.uri.query().unwrap_or_default().parse::<ClusterId>().map_err(|error| Refusal::new(StatusCode::BAD_REQUEST, error))?;
            let body = read_body(body, &Progress::default()).await.map_err(|reason| Refusal::new(StatusCode::BAD_REQUEST, reason))?;
            self.handle(parts.uri.path(), Call { from, cluster, body }).await
        };
        let (status, body) = match handling.await {
            Ok(body) => (StatusCode::OK, body),
            Err(refusal) => (refusal.status, Bytes::from(refusal.reason)),
        };
        let mut response = Response::new(Full::new(body));
        *response.status_mut() = status;
        Ok(response)
    }

    async fn handle(&self, path: &str, call: Call) -> Result<Bytes, Refusal> {
        let handler = self.handlers.read().get(path).cloned();
        let handler = handler.ok_or_else(|| Refusal::new(StatusCode::NOT_IMPLEMENTED, "unknown call"))?;
        handler(call).await
    }

    async fn sender(&self, host: &HostName) -> Result<Sender, CallError> {
        let connection = Arc::clone(self.connections.lock().entry(host.clone()).or_default());
        let mut connection = connection.lock().await;
        if let Some(open) = connection.as_ref().filter(|sender| !sender.is_closed()) {
            return Ok(open.clone());
        }
        let dialled = tokio::time::timeout(CONNECT_TIMEOUT, self.dial(host)).await.map_err(|_| unreachable("timed out connecting"))?;
        let sender = dialled.map_err(unreachable)?;
        *connection = Some(sender.clone());
        Ok(sender)
    }

    async fn dial(&self, host: &HostName) -> io::Result<Sender> {
        let stream = self.dialer.connect(host, None).await?.await?;
        handshake(stream).await
    }
}

async fn handshake<IO: AsyncRead + AsyncWrite + Unpin + Send + 'static>(stream: IO) -> io::Result<Sender> {
    let mut builder = hyper::client::conn::http2::Builder::new(TokioExecutor::new());
    builder.timer(TokioTimer::new()).keep_alive_interval(CALLER_PING).keep_alive_timeout(CALLER_PING);
    builder.initial_connection_window_size(WINDOW_BYTES);
    let (sender, connection) = builder.handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
    // It ends with the connection or with the last sender; each call reports its own error.
    tokio::spawn(connection);
    Ok(sender)
}

async fn exchange(mut sender: Sender, path: &str, cluster: &ClusterId, body: Bytes, progress: &Progress) -> Result<Bytes, CallError> {
    let body = Upload { rest: body, progress: progress.clone() };
    let request = Request::post(format!("https://host{path}?{cluster}")).body(body).map_err(unreachable)?;
    let (parts, body) = sender.send_request(request).await.map_err(unreachable)?.into_parts();
    let body = read_body(body, progress).await.map_err(CallError::Unreachable)?;
    if parts.status == StatusCode::OK { Ok(body) } else { Err(Refusal::new(parts.status, String::from_utf8_lossy(&body)).into()) }
}

async fn read_body(body: Incoming, progress: &Progress) -> Result<Bytes, String> {
    let progress = progress.clone();
    let body = body.map_frame(move |frame| {
        progress.note();
        frame
    });
    match Limited::new(body, MAX_BODY_BYTES).collect().await {
        Ok(collected) => Ok(collected.to_bytes()),
        Err(error) => Err(format!("failed to read the body: {error}")),
    }
}

fn unreachable(cause: impl Display) -> CallError {
    CallError::Unreachable(cause.to_string())
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::routes::KnownHost;

    use super::*;
    use crate::routes::Routes;

    const TIMEOUT: Duration = Duration::from_secs(10);

    fn host(name: &str) -> HostName {
        name.parse().unwrap()
    }

    /// Host `a`, with a handler that echoes, one that refuses and one that never answers.
    fn calls() -> Arc<PeerCalls> {
        let routes = Routes::new(KnownHost { name: host("a"), clients: String::new(), peers: String::new() }, String::new(), Vec::new());
        let tls = Arc::new(wheelhouse_client::TlsOptions { roots: Vec::new(), identity: None }.config(&[ALPN]).unwrap());
        let calls = PeerCalls::new(host("a"), &PeerDialer { routes, base_domain: "example.com".to_owned(), tls });
        calls.serve("/echo", |call: Call| async move { Ok(Bytes::from(format!("{} {} {}", call.from, call.cluster, call.body.len()))) });
        calls.serve("/refuse", |_| async { Err(Refusal::new(StatusCode::CONFLICT, "not the leader")) });
        calls.serve("/hang", |_| std::future::pending());
        calls
    }

    async fn exchange(sender: Sender, path: &str, cluster: &ClusterId, body: Bytes) -> Result<Bytes, CallError> {
        super::exchange(sender, path, cluster, body, &Progress::default()).await
    }

    /// Copies 10 Mbit/s.
    async fn trickle(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
        use tokio::io::{AsyncReadExt, AsyncWriteExt};
        let mut buffer = vec![0; 12_500];
        while let bytes @ 1.. = from.read(&mut buffer).await? {
            tokio::time::sleep(Duration::from_millis(10)).await;
            to.write_all(&buffer[..bytes]).await?;
        }
        Ok(())
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_fails_when_it_stalls_and_not_when_it_is_long() {
        let ((near, near_link), (far, far_link)) = (tokio::io::duplex(16 << 20), tokio::io::duplex(16 << 20));
        let ((from_near, to_near), (from_far, to_far)) = (tokio::io::split(near_link), tokio::io::split(far_link));
        tokio::spawn(futures::future::join(trickle(from_near, to_far), trickle(from_far, to_near)));
        let (caller, server) = (calls(), calls());
        server.serve("/mirror", |call: Call| async move { Ok(call.body) });
        tokio::spawn(server.accept(host("a"), far));
        let sender = handshake(near).await.unwrap();
        caller.connections.lock().insert(host("b"), Arc::new(Some(sender).into()));

        let (to, system, timeout, began) = (host("b"), ClusterId::system(), Duration::from_secs(1), tokio::time::Instant::now());
        assert_eq!(caller.call(&to, "/mirror", &system, vec![0; 4 << 20].into(), timeout).await.unwrap().len(), 4 << 20);
        assert!(began.elapsed() > 6 * timeout);
        assert_eq!(caller.call(&to, "/hang", &system, vec![0; 1 << 20].into(), timeout).await, Err(CallError::TimedOut));
    }

    #[tokio::test]
    async fn calls_share_a_connection_and_are_routed_by_path() {
        let (near, far) = tokio::io::duplex(1 << 16);
        tokio::spawn(calls().accept(host("b"), far));
        let sender = handshake(near).await.unwrap();
        let system = ClusterId::system();
        for _ in 0..300 {
            let sender = sender.clone();
            tokio::spawn(async move { exchange(sender, "/hang", &ClusterId::system(), Bytes::new()).await });
        }
        assert_eq!(exchange(sender.clone(), "/echo", &system, vec![0; 3 << 20].into()).await.unwrap(), "b system 3145728");
        let refusal = Refusal::new(StatusCode::CONFLICT, "not the leader");
        assert_eq!(exchange(sender.clone(), "/refuse", &system, Bytes::new()).await, Err(CallError::Refused(refusal)));
        assert_eq!(exchange(sender, "/newer", &system, Bytes::new()).await, Err(Refusal::new(StatusCode::NOT_IMPLEMENTED, "unknown call").into()));
    }

    #[tokio::test]
    async fn a_call_to_the_own_host_needs_no_connection() {
        let (calls, system) = (calls(), ClusterId::system());
        assert_eq!(calls.call(&host("a"), "/echo", &system, Bytes::new(), TIMEOUT).await.unwrap(), "a system 0");
        assert_eq!(calls.call(&host("a"), "/hang", &system, Bytes::new(), Duration::ZERO).await, Err(CallError::TimedOut));
        assert_eq!(calls.call(&host("b"), "/echo", &system, Bytes::new(), TIMEOUT).await, Err(unreachable("unknown host")));
    }
}
