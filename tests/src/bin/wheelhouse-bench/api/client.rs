//! A minimal HTTP/2 client with client-go's settings. It never retries and does not ask for compression.

use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use http::header::{ACCEPT, CONTENT_TYPE, USER_AGENT};
use http::uri::{Authority, Scheme};
use http::{HeaderValue, Method, Request, Response, Uri};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http2::{Builder, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use wheelhouse_client::kubeconfig::Connection;

// The defaults of the transport in golang.org/x/net/http2, which client-go does not change.
const STREAM_WINDOW: u32 = 4 << 20;
const CONNECTION_WINDOW: u32 = 1 << 30;
const MAX_FRAME: u32 = 16 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Json,
    Protobuf,
}

impl Format {
    fn media_type(self) -> &'static str {
        match self {
            Self::Json => "application/json",
            Self::Protobuf => "application/vnd.kubernetes.protobuf",
        }
    }
}

/// Connections to one cluster. Each worker always uses the same one.
#[derive(Clone)]
pub struct Client {
    links: Arc<[Link]>,
}

struct Link {
    sender: SendRequest<Full<Bytes>>,
    authority: Authority,
}

impl Client {
    /// Opens `count` connections, spread over the servers.
    pub async fn connect(servers: &[Connection], count: usize) -> Result<Self> {
        let mut links = Vec::new();
        for server in servers.iter().cycle().take(count) {
            links.push(Link::open(server).await.with_context(|| format!("failed to connect to {}", server.target.address))?);
        }
        Ok(Self { links: links.into() })
    }

    /// Returns the body of a successful response, unread.
    pub async fn get(&self, worker: usize, path: &str, format: Format) -> Result<Incoming> {
        let response = self.send(worker, Method::GET, path, format, String::new()).await?;
        let content_type = response.headers().get(CONTENT_TYPE);
        let has_format = content_type.is_some_and(|found| found.as_bytes().starts_with(format.media_type().as_bytes()));
        let body = successful(&Method::GET, path, response).await?;
        ensure!(has_format, "GET {path}: the response is not {}", format.media_type());
        Ok(body)
    }

    pub async fn post(&self, worker: usize, path: &str, body: String) -> Result<()> {
        self.write(worker, Method::POST, path, body).await
    }

    pub async fn merge_patch(&self, worker: usize, path: &str, body: String) -> Result<()> {
        self.write(worker, Method::PATCH, path, body).await
    }

    /// Creates an object unless it exists.
    pub async fn ensure(&self, path: &str, body: String) -> Result<()> {
        let response = self.send(0, Method::POST, path, Format::Json, body).await?;
        if response.status() != http::StatusCode::CONFLICT {
            discard(successful(&Method::POST, path, response).await?).await?;
        }
        Ok(())
    }

    async fn write(&self, worker: usize, method: Method, path: &str, body: String) -> Result<()> {
        let response = self.send(worker, method.clone(), path, Format::Json, body).await?;
        discard(successful(&method, path, response).await?).await.map(drop)
    }

    async fn send(&self, worker: usize, method: Method, path: &str, format: Format, body: String) -> Result<Response<Incoming>> {
        let link = &self.links[worker % self.links.len()];
        let uri = Uri::builder().scheme(Scheme::HTTPS).authority(link.authority.clone()).path_and_query(path).build()?;
        let mut request = Request::builder()
            .method(&method)
            .uri(uri)
            .header(USER_AGENT, HeaderValue::from_static("wheelhouse-bench"))
            .header(ACCEPT, HeaderValue::from_static(format.media_type()));
        if !body.is_empty() {
            let content_type = if method == Method::PATCH { "application/merge-patch+json" } else { "application/json" };
            request = request.header(CONTENT_TYPE, HeaderValue::from_static(content_type));
        }
        link.sender.clone().send_request(request.body(Full::from(body))?).await.with_context(|| format!("{method} {path} failed"))
    }
}

impl Link {
    async fn open(server: &Connection) -> Result<Self> {
        ensure!(server.certificate().is_some(), "the kubeconfig has no client certificate");
        let socket = TcpStream::connect(&server.target.address).await?;
        socket.set_nodelay(true)?;
        let name = ServerName::try_from(server.target.server_name.clone())?;
        let stream = TlsConnector::from(Arc::new(server.tls(&[b"h2"])?)).connect(name, socket).await?;
        let (sender, connection) = Builder::new(TokioExecutor::new())
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_frame_size(MAX_FRAME)
            .handshake(TokioIo::new(stream))
            .await?;
        // Ends with the last sender and stream. Its errors reach the requests.
        tokio::spawn(connection);
        Ok(Self { sender, authority: server.target.server_name.parse()? })
    }
}

async fn successful(method: &Method, path: &str, response: Response<Incoming>) -> Result<Incoming> {
    let status = response.status();
    if !status.is_success() {
        bail!("{method} {path}: {status}: {}", String::from_utf8_lossy(&read(response.into_body()).await?).trim_end());
    }
    Ok(response.into_body())
}

pub async fn read(body: Incoming) -> Result<Bytes> {
    Ok(body.collect().await.context("failed to read a response")?.to_bytes())
}

/// Reads a body without keeping it, and returns its length.
pub async fn discard(mut body: Incoming) -> Result<u64> {
    let mut length = 0;
    while let Some(frame) = body.frame().await {
        length += frame.context("failed to read a response")?.data_ref().map_or(0, |data| data.len() as u64);
    }
    Ok(length)
}
