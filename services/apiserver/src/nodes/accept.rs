//! Requests of agents: the tunnel itself, carried clients, and the list of replicas.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::header::{CONNECTION, HeaderValue, UPGRADE};
use http::{HeaderMap, StatusCode};
use hyper::client::conn::http2;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio_rustls::TlsAcceptor;
use wheelhouse_access::User;
use wheelhouse_base::tunnel::{API_PATH, CLIENT_HEADER, CONNECTION_WINDOW, PATH, PROTOCOL, REPLICAS_PATH, STREAM_WINDOW};
use wheelhouse_meta::Status;

use super::tunnels::tell;
use crate::body::Body;
use crate::connection::serve_connection;
use crate::request::{Answer, media};
use crate::respond::Reply;
use crate::security::{Closable, ConnectionInfo, ledger};
use crate::server::ApiServer;

/// A node that is gone is noticed after both together; the agent pings on its own.
const PING: Duration = Duration::from_secs(30);
const PONG: Duration = Duration::from_secs(20);

/// What a stream holds for a node that does not read.
const SEND_BUFFER: usize = 64 * 1024;

/// A carried client's handshake, over two connections that stand already.
const HANDSHAKE: Duration = Duration::from_secs(10);

const NODE_PREFIX: &str = "system:node:";

/// Whether a path is the tunnel's.
pub fn is_tunnel(path: &str) -> bool {
    path == PATH || path == API_PATH || path == REPLICAS_PATH
}

/// Answers an agent. Authorization has said that this user may ask; which node it is, its name says.
pub fn answer(
    server: &Arc<ApiServer>,
    path: &str,
    headers: &HeaderMap,
    user: &User,
    peer: Option<SocketAddr>,
    upgrade: Option<OnUpgrade>,
) -> Answer<Reply> {
    if path == REPLICAS_PATH {
        let list = serde_json::to_vec(&server.nodes().replicas()).unwrap_or_default();
        return Ok(Reply::ok(media::JSON, list));
    }
    let node = user.name.strip_prefix(NODE_PREFIX).filter(|name| !name.is_empty() && user.in_group("system:nodes"));
    let node = node.ok_or_else(|| Box::new(Status::bad_request("only a node has a tunnel")))?.to_owned();
    let asked = headers.get(UPGRADE).is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(PROTOCOL.as_bytes()));
    let upgrade =
        upgrade.filter(|_| asked).ok_or_else(|| Box::new(Status::bad_request(format!("upgrade to {PROTOCOL} over HTTP/1.1 is required"))))?;
    let access = server.nodes().access().ok_or_else(|| Box::new(Status::service_unavailable("this API server does not accept node connections")))?;
    if path == PATH {
        access.tasks.spawn("tunnel", hold(Arc::clone(server), node, peer, upgrade));
    } else {
        let pod = headers.get(CLIENT_HEADER).and_then(|value| value.to_str().ok()).and_then(|value| value.parse().ok());
        let Some(client) = pod.or(peer) else { return Err(Status::bad_request("a carried client has an address").into()) };
        access.tasks.spawn("carried-client", serve(Arc::clone(server), client, upgrade));
    }
    let switching = Reply::new(StatusCode::SWITCHING_PROTOCOLS, "", Body::empty());
    Ok(switching.with_header(CONNECTION, HeaderValue::from_static("Upgrade")).with_header(UPGRADE, HeaderValue::from_static(PROTOCOL)))
}

/// Holds a node's tunnel until it ends.
async fn hold(server: Arc<ApiServer>, node: String, peer: Option<SocketAddr>, upgrade: OnUpgrade) {
    let Ok(upgraded) = upgrade.await else { return };
    let mut builder = http2::Builder::new(crate::connection::ClusterExecutor);
    builder
        .timer(TokioTimer::new())
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_send_buf_size(SEND_BUFFER)
        .keep_alive_interval(PING)
        .keep_alive_timeout(PONG)
        .keep_alive_while_idle(true);
    let (sender, connection) = match builder.handshake(upgraded).await {
        Ok(made) => made,
        Err(error) => return tracing::debug!(node, %error, "a tunnel did not come up"),
    };
    let mut replicas = server.nodes().follow_replicas();
    let mut draining = server.draining();
    let registered = server.nodes().tunnels().register(&node, sender.clone());
    if let Some(peer) = peer {
        registered.set_source(peer.ip());
    }
    // The connection's task must not keep the server alive.
    drop(server);
    tracing::info!(node, "the node's tunnel is up");
    let telling = async {
        loop {
            let list = replicas.borrow_and_update().clone();
            if !list.replicas.is_empty() && tell(sender.clone(), &list).await.is_err() {
                break;
            }
            if replicas.changed().await.is_err() {
                break;
            }
        }
        std::future::pending::<()>().await
    };
    let ended = tokio::select! {
        ended = connection => ended,
        () = telling => Ok(()),
        // The agent comes back at once, to another replica's own tunnel it has anyway.
        _ = draining.wait_for(|draining| *draining) => Ok(()),
    };
    drop(registered);
    tracing::info!(node, error = ended.err().map(|error| error.to_string()), "the node's tunnel ended");
}

/// Serves a client in the cluster, whose TLS begins here.
async fn serve(server: Arc<ApiServer>, client: SocketAddr, upgrade: OnUpgrade) {
    let Ok(upgraded) = upgrade.await else { return };
    let Some(access) = server.nodes().access() else { return };
    let accept = TlsAcceptor::from(Arc::clone(&access.api)).accept(TokioIo::new(upgraded));
    let stream = match tokio::time::timeout(HANDSHAKE, accept).await {
        Ok(Ok(stream)) => stream,
        Ok(Err(error)) => return tracing::debug!(%client, %error, "a carried client's handshake failed"),
        Err(_) => return tracing::debug!(%client, "a carried client's handshake took too long"),
    };
    let certificates: Vec<Vec<u8>> = stream.get_ref().1.peer_certificates().unwrap_or_default().iter().map(|c| c.as_ref().to_vec()).collect();
    let (stream, closer) = Closable::new(stream);
    if let Some(ended) = certificates.first().and_then(|leaf| ledger::until_kubeconfig_ends(Arc::clone(server.store()), leaf)) {
        access.tasks.spawn_until_stopped("revocation", closer.close_when(ended));
    }
    serve_connection(server, stream, ConnectionInfo::new(client, certificates).closed_by(closer)).await;
}
