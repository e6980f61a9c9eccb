//! Connections: HTTP/1.1 and HTTP/2 on any byte stream, and calls from inside the process.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use wheelhouse_client::{ResponseBody, Transport, TransportError};
use wheelhouse_meta::Status;
use wheelhouse_objects::status::RETRY_AFTER_REFUSAL;
use wheelhouse_runtime::boxed::{BoxFuture, BoxStream};
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_runtime::first_bytes;
use wheelhouse_runtime::gather::cork;

use crate::request::media;
use crate::respond::abort::abortable;
use crate::respond::bookmarks::Schedule;
use crate::respond::status_response;
use crate::security::ConnectionInfo;
use crate::server::ApiServer;
use crate::transit::backlog::Backlog;

/// Bytes that one HTTP/2 stream buffers for a client that does not read; hyper's default is ten times as much.
const STREAM_SEND_BUFFER: usize = 48 * 1024;
/// Watches of one client share a connection, so there must be room for a few hundred.
const MAX_STREAMS: u32 = 500;
/// Bearer tokens and impersonation make long headers.
const MAX_HEADER_LIST: u32 = 64 * 1024;
/// Impersonation sends a header for each group and extra value; hyper's default is 100.
const MAX_HTTP1_HEADERS: usize = 512;
/// A dead peer is noticed after the interval and the timeout together.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a connection beyond the cluster's limit stays open to get its 429.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(2);

/// How an HTTP/2 client begins (RFC 9113, section 3.4).
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Runs hyper's tasks on the CPU budget of the connection's cluster.
#[derive(Clone, Copy)]
pub struct ClusterExecutor;

impl<F: Future<Output: Send + 'static> + Send + 'static> hyper::rt::Executor<F> for ClusterExecutor {
    fn execute(&self, task: F) {
        tokio::spawn(inherit(task));
    }
}

/// Where a request comes from.
#[derive(Clone)]
pub enum Origin {
    Network(Arc<ConnectionInfo>),
    /// This process; the request's extensions name its user.
    InProcess,
}

impl Origin {
    pub fn is_in_process(&self) -> bool {
        matches!(self, Origin::InProcess)
    }

    /// The endpoint's span, where one is traced.
    pub(crate) fn traceparent(&self) -> Option<&str> {
        match self {
            Origin::Network(connection) => connection.traceparent.as_deref(),
            Origin::InProcess => None,
        }
    }

    /// When the watches of this connection send bookmarks.
    pub(crate) fn bookmarks(&self) -> Schedule {
        match self {
            Origin::Network(connection) => *connection.bookmarks.get_or_init(Schedule::starting_now),
            Origin::InProcess => Schedule::starting_now(),
        }
    }

    /// The client's address; `None` for calls from inside the process.
    pub fn peer(&self) -> Option<std::net::SocketAddr> {
        match self {
            Origin::Network(connection) => Some(connection.peer),
            Origin::InProcess => None,
        }
    }
}

/// Whether this replica could not do what another may: its quorum or the leader was out of reach. The client keeps one connection for everything, so
/// it would go on asking here; a connection that is closed after the answer takes it to a replica that endpoints hold ready.
fn is_unable(status: StatusCode) -> bool {
    matches!(status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT)
}

/// Serves one connection until it ends, or until the server drains or was unable to serve it; requests in flight are still answered.
pub async fn serve_connection<I>(server: Arc<ApiServer>, io: I, info: ConnectionInfo)
where
    I: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    serve_boxed(server, Box::new(io), info).await;
}

/// Neither generic nor `async`, so that hyper's server is compiled once, in this crate.
#[inline(never)]
fn serve_boxed(server: Arc<ApiServer>, io: BoxStream, info: ConnectionInfo) -> BoxFuture<'static, ()> {
    Box::pin(serve(server, io, info))
}

async fn serve(server: Arc<ApiServer>, io: BoxStream, info: ConnectionInfo) {
    let Ok(_counted) = server.connections().try_charge(1) else { return refuse(io, server.connections().limit()).await };
    let header_timeout = server.config.limits.header_timeout;
    let Ok(io) = first_bytes(io, header_timeout).await else {
        tracing::debug!("closed a connection that sent no request");
        return;
    };
    let mut builder = auto::Builder::new(ClusterExecutor);
    builder.http1().timer(TokioTimer::new()).header_read_timeout(header_timeout).max_headers(MAX_HTTP1_HEADERS);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_send_buf_size(STREAM_SEND_BUFFER)
        .max_concurrent_streams(MAX_STREAMS)
        .max_header_list_size(MAX_HEADER_LIST)
        .keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT);
    let info = Arc::new(info);
    let mut draining = server.draining();
    let elsewhere = Arc::new(Notify::new());
    let unable = Arc::clone(&elsewhere);
    let (backlog, account) = (Arc::new(Backlog::default()), server.transit().clone());
    let responses = Arc::clone(&backlog);
    let service = service_fn(move |request: Request<hyper::body::Incoming>| {
        let responses = Arc::clone(&responses);
        let (server, origin, unable) = (Arc::clone(&server), Origin::Network(Arc::clone(&info)), Arc::clone(&unable));
        let watched = info.user_agent.as_ref().and_then(|_| Some((Arc::clone(&info), request.headers().get(http::header::USER_AGENT)?.clone())));
        // Boxed, since hyper sends an answer from where it was made: a watch would keep the room of all that a request may need.
        Box::pin(async move {
            let response = server.handle(origin, request).await;
            if let Some((info, user_agent)) = watched {
                info.note_user_agent(&user_agent);
            }
            if is_unable(response.status()) {
                unable.notify_one();
            }
            Ok::<_, Infallible>(abortable(response.map(|body| responses.track(body))))
        })
    });
    let is_http2 = io.buffer().starts_with(HTTP2_PREFACE);
    let (io, cork) = cork(io, is_http2);
    let connection = builder.serve_connection_with_upgrades(TokioIo::new(io), service);
    tokio::pin!(connection);
    let served = async {
        tokio::select! {
            ended = connection.as_mut() => return ended,
            _ = draining.wait_for(|draining| *draining) => {}
            () = elsewhere.notified() => {}
        }
        connection.as_mut().graceful_shutdown();
        connection.await
    };
    // A task of its own, because its timer would otherwise poll all of an idle connection.
    let mut stalled = JoinSet::new();
    stalled.spawn(async move { backlog.stalled(&account).await });
    let ended = tokio::select! {
        biased;
        ended = cork.drive(served) => ended.unwrap_or_else(|error| Err(error.into())),
        Some(Ok(())) = stalled.join_next() => return tracing::debug!("closed a connection whose client stopped reading"),
    };
    if let Err(error) = ended {
        tracing::debug!(error = %error, "a client's connection ended early");
    }
}

/// Answers the first requests of a connection beyond the limit with 429, and closes it so that the client's retry connects again.
async fn refuse(io: impl AsyncRead + AsyncWrite + Unpin + Send + 'static, limit: usize) {
    let status = Status::too_many_requests(format!("the cluster has reached its limit of {limit} connections; try again later"), RETRY_AFTER_REFUSAL);
    let answered = Arc::new(Notify::new());
    let service = service_fn(|request: Request<hyper::body::Incoming>| {
        answered.notify_one();
        std::future::ready(Ok::<_, Infallible>(status_response(&status, media::negotiate_error(request.headers()), &[])))
    });
    let builder = auto::Builder::new(ClusterExecutor);
    let mut connection = std::pin::pin!(builder.serve_connection(TokioIo::new(io), service));
    let served = async {
        tokio::select! {
            _ = connection.as_mut() => return,
            () = answered.notified() => {}
        }
        connection.as_mut().graceful_shutdown();
        // The client has its answer, or is gone.
        let _ = connection.await;
    };
    let _ = tokio::time::timeout(REFUSAL_TIMEOUT, served).await;
}

/// Calls a server in the same process: the same path as over the network, without sockets and TLS.
#[derive(Clone)]
pub struct InProcess(pub Arc<ApiServer>);

#[async_trait]
impl Transport for InProcess {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let response = self.0.handle(Origin::InProcess, request.map(Full::new)).await;
        Ok(abortable(response).map(|body| body.map_err(Into::into).boxed_unsync()))
    }
}
