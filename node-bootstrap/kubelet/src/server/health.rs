//! `/healthz` on the loopback interface, without TLS or authentication, for watchdogs on the machine itself.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::time::Duration;

use http::{Request, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use wheelhouse_runtime::accept;

use super::route::Route;
use super::{State, answer};

/// The default of Kubernetes' kubelet.
const ADDRESS: SocketAddr = SocketAddr::V4(SocketAddrV4::new(Ipv4Addr::LOCALHOST, 10248));
/// Any local user can connect, so connections are few and short.
const MAX_CONNECTIONS: usize = 16;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Never returns. The node works without this port, so a port in use is logged once and retried.
pub(super) async fn serve(state: Arc<State>) {
    let listener = accept::listen_when_free(ADDRESS, "health").await;
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Some(_) = connections.join_next() => {}
            (stream, _) = accept::next(|| listener.accept()), if connections.len() < MAX_CONNECTIONS => {
                connections.spawn(respond(Arc::clone(&state), stream));
            }
        }
    }
}

async fn respond(state: Arc<State>, stream: TcpStream) {
    let service = service_fn(move |request: Request<Incoming>| {
        let response = match Route::of(request.method(), request.uri().path()) {
            Ok(Route::Healthz) => state.health(),
            _ => answer::text(StatusCode::NOT_FOUND, "404 page not found\n"),
        };
        std::future::ready(Ok::<_, Infallible>(response))
    });
    let connection = http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
    // A failed connection concerns only its client.
    let _ = tokio::time::timeout(CONNECTION_TIMEOUT, connection).await;
}
