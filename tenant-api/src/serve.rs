//! HTTPS: the listener, its certificate, and the end of it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::connect_info::ConnectInfo;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use rustls::ServerConfig;
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};
use tokio_rustls::TlsAcceptor;
use tower::ServiceExt;
use wheelhouse_runtime::accept;
use wheelhouse_runtime::first_bytes;
use wheelhouse_runtime::handover::Handover;
use wheelhouse_runtime::proxies::{ProxyNetwork, client_address};

/// A client that does not finish its TLS handshake or request head by then is cut off.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// HTTP/2 pings tell a dead client from one that waits.
const KEEP_ALIVE: Duration = Duration::from_secs(30);
/// How long requests under way may take after the stop was asked for.
const DRAIN: Duration = Duration::from_secs(10);
/// The same for connections that were accepted during the drain. New clients wait for the next process meanwhile.
const LAST_DRAIN: Duration = Duration::from_secs(2);

/// A request's extension: the TLS server name of its connection, if the client sent one.
#[derive(Clone)]
pub(crate) struct ServerName(pub Arc<str>);

/// Serves `router` until `stop` resolves, then lets requests finish. It accepts connections until it passes the listener on.
pub async fn serve(
    listener: TcpListener,
    handover: &Handover,
    proxies: &[ProxyNetwork],
    tls: Arc<ServerConfig>,
    router: Router,
    stop: impl Future<Output = ()>,
) {
    let (acceptor, proxies) = (TlsAcceptor::from(tls), Arc::<[ProxyNetwork]>::from(proxies));
    let earlier = accept(&listener, &proxies, &acceptor, &router, stop).await;
    let later = accept(&listener, &proxies, &acceptor, &router, drain(earlier, DRAIN)).await;
    handover.pass_on();
    drop(listener);
    drain(later, LAST_DRAIN).await;
}

/// Asks connections to close after their requests, and waits up to `limit` for that.
async fn drain(connections: watch::Sender<()>, limit: Duration) {
    connections.send_replace(());
    let _ = tokio::time::timeout(limit, connections.closed()).await;
}

/// Accepts until `stop` resolves. Each connection holds a receiver of the result.
async fn accept(
    listener: &TcpListener,
    proxies: &Arc<[ProxyNetwork]>,
    acceptor: &TlsAcceptor,
    router: &Router,
    stop: impl Future<Output = ()>,
) -> watch::Sender<()> {
    let connections = watch::Sender::new(());
    tokio::pin!(stop);
    loop {
        let (mut tcp, peer) = tokio::select! {
            accepted = accept::next(|| listener.accept()) => accepted,
            () = &mut stop => break,
        };
        let (acceptor, router, mut draining) = (acceptor.clone(), router.clone(), connections.subscribe());
        let proxies = Arc::clone(proxies);
        tokio::spawn(async move {
            let Ok(Ok(peer)) = tokio::time::timeout(HANDSHAKE_TIMEOUT, client_address(&proxies, peer, &mut tcp)).await else {
                tracing::debug!(%peer, "load balancer sent no PROXY header");
                return;
            };
            let Ok(Ok(stream)) = tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(tcp)).await else { return };
            let server_name = stream.get_ref().1.server_name().map(|name| ServerName(name.into()));
            let Ok(stream) = first_bytes(stream, HANDSHAKE_TIMEOUT).await else { return };
            let requested = Arc::new(Notify::new());
            let on_request = Arc::clone(&requested);
            let service = hyper::service::service_fn(move |mut request: hyper::Request<hyper::body::Incoming>| {
                on_request.notify_one();
                request.extensions_mut().insert(ConnectInfo::<SocketAddr>(peer));
                if let Some(name) = &server_name {
                    request.extensions_mut().insert(name.clone());
                }
                router.clone().oneshot(request.map(axum::body::Body::new))
            });
            let mut builder = auto::Builder::new(TokioExecutor::new());
            builder.http1().timer(TokioTimer::new()).header_read_timeout(HANDSHAKE_TIMEOUT);
            builder.http2().timer(TokioTimer::new()).max_send_buf_size(64 * 1024).keep_alive_interval(KEEP_ALIVE);
            let mut connection = std::pin::pin!(builder.serve_connection(TokioIo::new(stream), service).into_owned());
            // A shutdown before the first request would drop it, and its client could not tell whether it ran.
            let closing = async { tokio::join!(requested.notified(), draining.changed()) };
            let ended = tokio::select! {
                ended = connection.as_mut() => ended,
                _ = closing => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
            };
            if let Err(error) = ended {
                tracing::debug!(%peer, error = &*error, "connection closed with an error");
            }
        });
    }
    connections
}
