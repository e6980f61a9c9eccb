//! Calls to URLs that tenants choose, which must not lead into the network that the service runs in.
//!
//! ```text
//! https URL -> one of the account's permits -> one lookup -> Filter -> connect to a checked address -> TLS -> one request
//! ```
//!
//! The name is resolved once and only the checked addresses are dialled, so DNS rebinding has no effect. Redirects are not followed. Errors never
//! quote a response's body. Webhooks have their own timeouts and messages, and share only the [`Filter`] and [`client_config`].

mod filter;
pub mod issuers;
#[cfg(test)]
mod tests;

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, USER_AGENT};
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, Uri};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio_rustls::TlsConnector;

pub use filter::{Filter, FlagError};

use crate::lenient_eof::lenient_eof;
use crate::{WeakTable, tls};

/// For a whole call, from the wait for a permit to the last byte.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The largest key sets of public providers have a tenth of this.
const MAX_BODY_BYTES: usize = 256 * 1024;

const MAX_URL_BYTES: usize = 2048;

/// Further calls wait, so a provider that hangs holds only this many sockets or lookup threads.
const CALLS_PER_ACCOUNT: usize = 4;

const SYSTEM_ROOTS: &str = "/etc/ssl/certs/ca-certificates.crt";

type Resolver = dyn Fn(&str, u16) -> io::Result<Vec<SocketAddr>> + Send + Sync;

/// Makes calls for accounts. Clones share the limits.
#[derive(Clone)]
pub struct Egress(Arc<Inner>);

struct Inner {
    filter: Filter,
    /// Blocks its thread.
    resolver: Box<Resolver>,
    permits: WeakTable<String, Semaphore>,
}

/// Where a call goes, and for whom.
#[derive(Clone, Copy, Debug)]
pub struct Target<'a> {
    pub account: &'a str,
    pub url: &'a str,
    /// The certificates to trust, in PEM; the system's if empty.
    pub authority: &'a str,
}

/// A response of any status.
pub struct Reply {
    pub status: StatusCode,
    pub body: Bytes,
}

/// Why a call failed. The messages are for the tenant.
#[derive(Debug, thiserror::Error)]
pub enum EgressError {
    #[error("the URL must start with https://, have a valid host and port, no user name and at most {} bytes", MAX_URL_BYTES)]
    Url,
    #[error("failed to look up {host}: {cause}")]
    Lookup { host: String, cause: io::Error },
    #[error("{host} is not a public address, or is one of this service; the operator can allow it with --egress-allow {host}:{port}")]
    Refused { host: String, port: u16 },
    #[error("failed to connect to {host}: {cause}")]
    Connect { host: String, cause: io::Error },
    #[error("failed to load the certificates to trust: {0}")]
    Authority(String),
    #[error("the TLS handshake failed: {0}")]
    Tls(io::Error),
    #[error("the response is incomplete or not HTTP")]
    Protocol,
    #[error("the response is larger than {} KiB", MAX_BODY_BYTES / 1024)]
    TooLarge,
    #[error("no response within {} seconds", TIMEOUT.as_secs())]
    Timeout,
    #[error("the server answered with status {0}; redirects are not followed")]
    Redirect(u16),
    #[error("the server answered with status {0}")]
    Status(u16),
}

impl Default for Egress {
    fn default() -> Self {
        Self::new(Filter::default())
    }
}

impl Egress {
    pub fn new(filter: Filter) -> Self {
        Self::with_resolver(filter, Box::new(|host, port| Ok((host, port).to_socket_addrs()?.collect())))
    }

    fn with_resolver(filter: Filter, resolver: Box<Resolver>) -> Self {
        Self(Arc::new(Inner { filter, resolver, permits: WeakTable::default() }))
    }

    pub fn filter(&self) -> &Filter {
        &self.0.filter
    }

    /// The body of a response with status 200.
    pub async fn get(&self, target: Target<'_>) -> Result<Bytes, EgressError> {
        self.get_authorized(target, None).await
    }

    /// Like [`Self::get`], with an `Authorization` header.
    pub async fn get_authorized(&self, target: Target<'_>, authorization: Option<HeaderValue>) -> Result<Bytes, EgressError> {
        let mut request = Request::new(Full::default());
        request.headers_mut().extend(authorization.map(|value| (AUTHORIZATION, value)));
        let reply = self.send(target, request).await?;
        match reply.status.as_u16() {
            200 => Ok(reply.body),
            status @ 300..400 => Err(EgressError::Redirect(status)),
            status => Err(EgressError::Status(status)),
        }
    }

    /// Posts a form that is URL-encoded already.
    pub async fn post_form(&self, target: Target<'_>, form: String, authorization: Option<HeaderValue>) -> Result<Reply, EgressError> {
        let mut request = Request::new(Full::new(Bytes::from(form)));
        *request.method_mut() = Method::POST;
        request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
        request.headers_mut().extend(authorization.map(|value| (AUTHORIZATION, value)));
        self.send(target, request).await
    }

    /// Posts a body, and returns a response of any status. Its body is `None` if it is too large.
    pub async fn post(&self, target: Target<'_>, headers: HeaderMap, body: Bytes) -> Result<Response<Option<Bytes>>, EgressError> {
        let mut request = Request::new(Full::new(body));
        *request.method_mut() = Method::POST;
        *request.headers_mut() = headers;
        self.call(target, request).await
    }

    async fn send(&self, target: Target<'_>, request: Request<Full<Bytes>>) -> Result<Reply, EgressError> {
        let (head, body) = self.call(target, request).await?.into_parts();
        Ok(Reply { status: head.status, body: body.ok_or(EgressError::TooLarge)? })
    }

    async fn call(&self, target: Target<'_>, mut request: Request<Full<Bytes>>) -> Result<Response<Option<Bytes>>, EgressError> {
        let url = https_url(target.url)?;
        let authority = url.authority().ok_or(EgressError::Url)?;
        let (host, port) = (authority.host(), authority.port_u16().unwrap_or(443));
        let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(|_| EgressError::Url)?;
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        *request.uri_mut() = format!("{}{query}", url.path()).parse().map_err(|_| EgressError::Url)?;
        let headers = request.headers_mut();
        headers.insert(HOST, HeaderValue::from_str(authority.as_str()).map_err(|_| EgressError::Url)?);
        headers.insert(ACCEPT, HeaderValue::from_static("application/json, */*"));
        headers.insert(USER_AGENT, HeaderValue::from_static("wheelhouse"));
        let call = async {
            let permits = self.0.permits.share(target.account, Semaphore::new(CALLS_PER_ACCOUNT));
            let permit = permits.acquire_owned().await.expect("the semaphore is never closed");
            let (resolved, _permit) = self.look_up(host, port, permit).await.map_err(|cause| EgressError::Lookup { host: host.to_owned(), cause })?;
            let addresses = self.filter().permitted(host, port, resolved);
            if addresses.is_empty() {
                return Err(EgressError::Refused { host: host.to_owned(), port });
            }
            let stream =
                self.filter().connect(host, port, &addresses).await.map_err(|cause| EgressError::Connect { host: host.to_owned(), cause })?;
            let _ = stream.set_nodelay(true);
            let connector = TlsConnector::from(client_config(target.authority).map_err(EgressError::Authority)?);
            exchange(connector.connect(name, stream).await.map_err(EgressError::Tls)?, request).await
        };
        tokio::time::timeout(TIMEOUT, call).await.map_err(|_| EgressError::Timeout)?
    }

    /// A lookup cannot be cancelled. So it keeps the permit past a timeout, and gets a new thread instead of one of the runtime's pool.
    async fn look_up(&self, host: &str, port: u16, permit: OwnedSemaphorePermit) -> io::Result<(Vec<SocketAddr>, OwnedSemaphorePermit)> {
        let (sender, receiver) = oneshot::channel();
        let (inner, host) = (Arc::clone(&self.0), host.trim_matches(['[', ']']).to_owned());
        std::thread::Builder::new().name("lookup".to_owned()).spawn(move || {
            let _ = sender.send((inner.resolver)(&host, port).map(|addresses| (addresses, permit)));
        })?;
        receiver.await.map_err(io::Error::other)?
    }
}

/// Parses a URL that may be called, or that a browser may be sent to.
pub fn https_url(text: &str) -> Result<Uri, EgressError> {
    let url: Uri = text.parse().map_err(|_| EgressError::Url)?;
    let authority = url.authority().ok_or(EgressError::Url)?;
    let has_valid_port = authority.port_u16().is_some() || authority.as_str() == authority.host();
    let is_plain = text.len() <= MAX_URL_BYTES && text.is_ascii() && !text.contains(['#', '\\']) && !authority.as_str().contains('@');
    if url.scheme_str() == Some("https") && !authority.host().is_empty() && has_valid_port && is_plain { Ok(url) } else { Err(EgressError::Url) }
}

/// An HTTP/1.1 client that trusts the certificates in `authority`, or the system's if it is empty.
pub fn client_config(authority: &str) -> Result<Arc<ClientConfig>, String> {
    let system;
    let roots = if authority.is_empty() {
        system = std::fs::read_to_string(SYSTEM_ROOTS).map_err(|error| format!("{SYSTEM_ROOTS}: {error}"))?;
        system.as_str()
    } else {
        authority
    };
    tls::tenant_client_config(roots, None, &[b"http/1.1"]).map_err(|error| error.to_string())
}

async fn exchange(stream: tokio_rustls::client::TlsStream<TcpStream>, request: Request<Full<Bytes>>) -> Result<Response<Option<Bytes>>, EgressError> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(lenient_eof(stream))).await.map_err(|_| EgressError::Protocol)?;
    let mut reading = pin!(async move {
        let (head, body) = sender.send_request(request).await.map_err(|_| EgressError::Protocol)?.into_parts();
        match Limited::new(body, MAX_BODY_BYTES).collect().await {
            Ok(body) => Ok(Response::from_parts(head, Some(body.to_bytes()))),
            Err(error) if error.is::<LengthLimitError>() => Ok(Response::from_parts(head, None)),
            Err(_) => Err(EgressError::Protocol),
        }
    });
    tokio::select! {
        reply = &mut reading => reply,
        // The response may arrive together with the end of the connection.
        _ = connection => reading.await,
    }
}
