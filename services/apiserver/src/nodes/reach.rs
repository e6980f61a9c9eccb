//! HTTP to a kubelet or a pod, one request per stream of the tunnel.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http::{HeaderMap, Request, Response, StatusCode, header, response};
use http_body_util::{BodyDataStream, BodyExt, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;
use wheelhouse_base::tunnel::KUBELET;
use wheelhouse_meta::Status;
use wheelhouse_runtime::lenient_eof::lenient_eof;
use wheelhouse_runtime::tls::TlsError;

use super::tunnels::DialError;
use super::{Kubelet, NodeAccess, Nodes, Stream};
use crate::body::Body;
pub use crate::body::ProxyBody;
use crate::respond::Reply;
use crate::security::AuditTrail;

/// A handshake with a kubelet or a pod, through a tunnel that stands.
const HANDSHAKE: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
pub enum ReachError {
    #[error(transparent)]
    Dial(#[from] DialError),
    #[error("this API server does not accept node connections")]
    NoAccess,
    #[error("{0:?} is not a valid server name")]
    Name(String),
    #[error("tls: {0}")]
    Tls(std::io::Error),
    #[error("tls: no handshake within {HANDSHAKE:?}")]
    SlowTls,
    #[error(transparent)]
    Setup(#[from] TlsError),
    #[error("{0}")]
    Http(#[source] hyper::Error),
}

impl ReachError {
    /// Whether the node has no tunnel at all.
    pub fn is_not_connected(&self) -> bool {
        matches!(self, Self::NoAccess | Self::Dial(DialError::NotConnected(_)))
    }

    /// What the client is told: 503 for a node that is not connected, 500 in upstream's words for one whose kubelet does not answer.
    pub fn status(&self) -> Box<Status> {
        if self.is_not_connected() {
            Status::service_unavailable(self.to_string()).into()
        } else {
            Status::internal_error(format!("error dialing backend: {self}")).into()
        }
    }
}

/// An empty body.
pub fn no_body() -> ProxyBody {
    http_body_util::Empty::new().map_err(|never| match never {}).boxed_unsync()
}

impl Nodes {
    /// Asks a node's kubelet.
    pub async fn ask_kubelet(&self, kubelet: &Kubelet, request: Request<ProxyBody>) -> Result<Response<Incoming>, ReachError> {
        let access = self.access().ok_or(ReachError::NoAccess)?;
        let stream = self.dial(&kubelet.node, KUBELET).await?;
        let stream = secure(stream, Arc::clone(&access.kubelet), &kubelet.server_name).await?;
        send(access, stream, request, &format!("{}:{}", kubelet.server_name, kubelet.port)).await
    }

    /// Asks something at an address of a node: a pod, or a port of a pod in the node's network. Over TLS nobody's certificate is checked, as
    /// upstream's proxy does: what a pod shows is of no authority that anybody could know.
    pub async fn ask(&self, node: &str, destination: &str, https: bool, request: Request<ProxyBody>) -> Result<Response<Incoming>, ReachError> {
        let access = self.access().ok_or(ReachError::NoAccess)?;
        let stream = self.dial(node, destination).await?;
        if !https {
            return send(access, stream, request, destination).await;
        }
        let name = destination.rsplit_once(':').map_or(destination, |(host, _)| host).trim_matches(['[', ']']).to_owned();
        let tls = wheelhouse_runtime::tls::unverified_client_config(&[b"http/1.1"])?;
        send(access, Box::new(lenient_eof(secure(stream, tls, &name).await?)), request, destination).await
    }
}

async fn secure(stream: Box<dyn Stream>, tls: Arc<rustls::ClientConfig>, name: &str) -> Result<Box<dyn Stream>, ReachError> {
    let server = ServerName::try_from(name.to_owned()).map_err(|_| ReachError::Name(name.to_owned()))?;
    match tokio::time::timeout(HANDSHAKE, TlsConnector::from(tls).connect(server, stream)).await {
        Ok(Ok(stream)) => Ok(Box::new(stream)),
        Ok(Err(error)) => Err(ReachError::Tls(error)),
        Err(_) => Err(ReachError::SlowTls),
    }
}

pub async fn send(
    access: &NodeAccess,
    stream: Box<dyn Stream>,
    mut request: Request<ProxyBody>,
    host: &str,
) -> Result<Response<Incoming>, ReachError> {
    let (mut sender, connection) = lenient_client().preserve_header_case(true).handshake(TokioIo::new(stream)).await.map_err(ReachError::Http)?;
    // It ends with the answer's body, with whoever reads it, or becomes the upgraded stream.
    access.tasks.spawn("node-request", async move {
        if let Err(error) = connection.with_upgrades().await {
            tracing::debug!(%error, "lost a connection to a node");
        }
    });
    if let Ok(host) = http::HeaderValue::try_from(host) {
        request.headers_mut().entry(header::HOST).or_insert(host);
    }
    sender.send_request(request).await.map_err(ReachError::Http)
}

/// A client that reads folded headers, spaces before a colon, and over 100 headers, as Go's does.
pub(crate) fn lenient_client() -> http1::Builder {
    const MAX_HEADERS: usize = 1_000;
    let mut builder = http1::Builder::new();
    builder.allow_obsolete_multiline_headers_in_responses(true).allow_spaces_after_header_name_in_responses(true).max_headers(MAX_HEADERS);
    builder
}

/// Headers that belong to one hop (RFC 9110, 7.6.1).
const HOP_BY_HOP: [&str; 8] =
    ["connection", "keep-alive", "proxy-authenticate", "proxy-authorization", "te", "trailer", "transfer-encoding", "upgrade"];

/// Takes out what must not be passed on.
pub fn strip_hop_by_hop(headers: &mut HeaderMap) {
    let named: Vec<String> = headers
        .get_all(header::CONNECTION)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .map(|name| name.trim().to_owned())
        .collect();
    for name in named.iter().map(String::as_str).chain(HOP_BY_HOP) {
        headers.remove(name);
    }
}

/// Takes out what the client proved itself with, as upstream's authentication does: nothing behind this server may act as the client.
pub fn strip_credentials(headers: &mut HeaderMap) {
    let secret = |name: &str| name == "authorization" || name.starts_with("impersonate-") || name.starts_with("x-remote-");
    let names: Vec<header::HeaderName> = headers.keys().filter(|name| secret(name.as_str())).cloned().collect();
    for name in names {
        headers.remove(name);
    }
    let offered: Vec<String> =
        headers.get_all(header::SEC_WEBSOCKET_PROTOCOL).iter().filter_map(|value| value.to_str().ok()).map(str::to_owned).collect();
    if offered.iter().any(|value| value.contains("base64url.bearer.authorization.k8s.io.")) {
        let kept: Vec<&str> = offered
            .iter()
            .flat_map(|value| value.split(','))
            .map(str::trim)
            .filter(|protocol| !protocol.starts_with("base64url.bearer.authorization.k8s.io."))
            .collect();
        headers.remove(header::SEC_WEBSOCKET_PROTOCOL);
        if let Ok(value) = http::HeaderValue::try_from(kept.join(", "))
            && !kept.is_empty()
        {
            headers.insert(header::SEC_WEBSOCKET_PROTOCOL, value);
        }
    }
}

/// Tells a server behind this one where a request came from, and its ID, so that both audit logs can be joined.
pub(crate) fn add_origin(headers: &mut HeaderMap, trail: &AuditTrail, path: &str) {
    let earlier = headers.get_all("x-forwarded-for").iter().filter_map(|value| value.to_str().ok()).map(str::to_owned);
    let addresses = earlier.chain(trail.peer().map(|peer| peer.ip().to_canonical().to_string())).collect::<Vec<_>>().join(", ");
    for (name, value) in [("audit-id", trail.id()), ("x-forwarded-for", &addresses), ("x-forwarded-proto", "https"), ("x-forwarded-uri", path)] {
        if let Some(value) = http::HeaderValue::try_from(value).ok().filter(|value| !value.is_empty()) {
            headers.insert(name, value);
        }
    }
}

/// A kubelet's or pod's answer as this server's.
pub fn relay(response: Response<Incoming>) -> Reply {
    let (parts, body) = response.into_parts();
    reply(parts, stream(body))
}

/// The head of such an answer with another body.
pub fn reply(parts: response::Parts, body: Body) -> Reply {
    let mut headers = parts.headers;
    strip_hop_by_hop(&mut headers);
    Reply::new(parts.status, "", body).relaying(headers)
}

/// A body as it comes; one that breaks off ends.
pub fn stream(body: Incoming) -> Body {
    Body::stream(pieces(body))
}

pub fn pieces(body: Incoming) -> impl futures::Stream<Item = Bytes> + Send {
    BodyDataStream::new(body).take_while(|piece| std::future::ready(piece.is_ok())).filter_map(|piece| std::future::ready(piece.ok()))
}

/// Text of a refusal, of which at most `most` bytes are wanted.
pub async fn text(body: Incoming, most: usize) -> String {
    let collected = Limited::new(body, most).collect().await;
    String::from_utf8_lossy(&collected.map(|body| body.to_bytes()).unwrap_or_default()).into_owned()
}

/// Whether a status is a kubelet's yes.
pub fn is_fine(code: StatusCode) -> bool {
    (200..=206).contains(&code.as_u16())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_that_is_the_clients_reaches_a_pod() {
        let mut headers = HeaderMap::new();
        for (name, value) in [
            ("authorization", "Bearer secret"),
            ("impersonate-user", "admin"),
            ("impersonate-extra-x", "y"),
            ("x-remote-user", "admin"),
            ("connection", "close, X-Hop"),
            ("x-hop", "1"),
            ("te", "trailers"),
            ("accept", "text/html"),
            ("cookie", "kept"),
            ("sec-websocket-protocol", "base64url.bearer.authorization.k8s.io.c2VjcmV0, v4.channel.k8s.io"),
        ] {
            headers.append(name, value.parse().unwrap());
        }
        strip_hop_by_hop(&mut headers);
        strip_credentials(&mut headers);
        let mut left: Vec<(&str, &str)> = headers.iter().map(|(name, value)| (name.as_str(), value.to_str().unwrap())).collect();
        left.sort_unstable();
        assert_eq!(left, [("accept", "text/html"), ("cookie", "kept"), ("sec-websocket-protocol", "v4.channel.k8s.io")]);
    }
}
