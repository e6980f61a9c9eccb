//! Serves restic's REST protocol on loopback, and passes its requests to the cluster as the node.
//!
//! restic could not connect by itself: it knows neither the cluster's server name nor the node's proxy, gives up on a dead host within a minute,
//! and hides why a request was refused. A random prefix in the URL keeps other processes out. Locks are acknowledged and dropped, because nothing
//! is ever deleted from a repository.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use http::header::{CONTENT_TYPE, RANGE};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use wheelhouse_base::Backoff;
use wheelhouse_client::Client;
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{Listed, MAX_FILE_BYTES};
use wheelhouse_runtime::accept;

/// A transfer fails once no request has succeeded for this long. A host is replaced within seconds.
const PATIENCE: Duration = Duration::from_secs(180);
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(8) };
/// Tells restic that a listing has sizes.
const LISTING_TYPE: &str = "application/vnd.x.restic.rest.v2";

pub struct Relay {
    listener: TcpListener,
    port: u16,
    secret: String,
    client: Client,
    /// The cluster's path for the repository, with a final slash.
    base: String,
    /// Why restic cannot succeed.
    failure: watch::Sender<Option<String>>,
    progress: Mutex<Progress>,
}

/// What restic has done so far.
#[derive(Clone, Default)]
pub struct Progress {
    /// The keys and indexes that it knows, and the snapshots that it has written.
    pub files: BTreeSet<String>,
    pub uploaded_bytes: u64,
    succeeded_at: Option<Instant>,
}

impl Relay {
    pub async fn bind(client: Client, base: String) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let mut random = [0; 32];
        aws_lc_rs::rand::fill(&mut random).map_err(|_| io::Error::other("the system has no random numbers"))?;
        let (port, secret) = (listener.local_addr()?.port(), wheelhouse_pki::sha256_hex(&random));
        Ok(Self { listener, port, secret, client, base, failure: watch::Sender::new(None), progress: Mutex::default() })
    }

    pub fn url(&self) -> String {
        format!("rest:http://127.0.0.1:{}/{}/", self.port, self.secret)
    }

    pub fn progress(&self) -> Progress {
        self.progress.lock().clone()
    }

    /// Serves until a request has failed for good, and returns the cause.
    pub async fn run(&self) -> String {
        let (mut connections, mut failure) = (FuturesUnordered::new(), self.failure.subscribe());
        loop {
            if let Some(cause) = failure.borrow_and_update().clone() {
                return cause;
            }
            tokio::select! {
                (stream, _) = accept::next(|| self.listener.accept()) => {
                    let service = service_fn(|request| async { Ok::<_, Infallible>(self.answer(request).await) });
                    connections.push(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
                }
                Some(_) = connections.next() => {}
                _ = failure.changed() => {}
            }
        }
    }

    async fn answer(&self, request: Request<Incoming>) -> Response<Full<Bytes>> {
        let (head, body) = request.into_parts();
        let (secret, path) = head.uri.path().trim_start_matches('/').split_once('/').unwrap_or_default();
        if aws_lc_rs::constant_time::verify_slices_are_equal(secret.as_bytes(), self.secret.as_bytes()).is_err() {
            return reply(StatusCode::NOT_FOUND, Bytes::new());
        }
        let body = match Limited::new(body, MAX_FILE_BYTES).collect().await {
            Ok(body) => body.to_bytes(),
            Err(error) => {
                return self.fail(format!("failed to read {path} from restic, which may have at most {} MiB: {error}", MAX_FILE_BYTES >> 20));
            }
        };
        let sent = match (head.method, path.split('/').next().unwrap_or_default()) {
            (Method::GET, "locks") => Ok((path == "locks/").then(|| "[]".into())),
            (Method::POST | Method::DELETE, "locks" | "") => Ok(Some(Bytes::new())),
            (Method::POST, _) => self.send(Method::POST, path, body).await,
            (Method::GET | Method::HEAD, _) => {
                let range = head.headers.get(RANGE).and_then(|range| query_of(range.to_str().ok()?)).unwrap_or_default();
                self.send(Method::GET, &format!("{path}{range}"), Bytes::new()).await
            }
            _ => return reply(StatusCode::FORBIDDEN, Bytes::new()),
        };
        match sent {
            Ok(Some(body)) => reply(StatusCode::OK, body),
            Ok(None) => reply(StatusCode::NOT_FOUND, Bytes::new()),
            Err(cause) => self.fail(cause),
        }
    }

    /// `None` for a file that does not exist. Every request can be repeated, because a file is named by its content.
    async fn send(&self, method: Method, path: &str, body: Bytes) -> Result<Option<Bytes>, String> {
        let (mut failed_at, mut pause) = (None, BACKOFF.first);
        loop {
            let cause = match self.send_once(&method, path, &body).await {
                Ok((StatusCode::OK, response)) => {
                    self.note(&method, path, body.len(), &response);
                    return Ok(Some(response));
                }
                Ok((StatusCode::NOT_FOUND, _)) if method == Method::GET && !path.starts_with("data/") => return Ok(None),
                Ok((StatusCode::NOT_FOUND, _)) => return Err(format!("the archive has lost {}", path.split('?').next().unwrap_or(path))),
                Ok((status, response)) if status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error() => message(status, &response),
                Ok((status, response)) => return Err(message(status, &response)),
                Err(cause) => cause,
            };
            let since = *failed_at.get_or_insert_with(Instant::now);
            if self.progress.lock().succeeded_at.map_or(since, |at| at.max(since)).elapsed() >= PATIENCE {
                return Err(cause);
            }
            sleep(pause).await;
            pause = BACKOFF.after(pause);
        }
    }

    async fn send_once(&self, method: &Method, path: &str, body: &Bytes) -> Result<(StatusCode, Bytes), String> {
        let response = self.client.send(method.clone(), &format!("{}{path}", self.base), None, body.clone()).await;
        let (head, body) = response.map_err(|error| error.to_string())?.into_parts();
        Ok((head.status, body.collect().await.map_err(|error| format!("failed to read the response: {error}"))?.to_bytes()))
    }

    fn note(&self, method: &Method, path: &str, sent: usize, response: &[u8]) {
        let mut progress = self.progress.lock();
        progress.succeeded_at = Some(Instant::now());
        progress.uploaded_bytes += sent as u64;
        if method == Method::POST && ["keys/", "index/", "snapshots/"].iter().any(|folder| path.starts_with(folder)) {
            progress.files.insert(path.to_owned());
        } else if matches!(path, "keys/" | "index/") {
            let listed: Vec<Listed> = serde_json::from_slice(response).unwrap_or_default();
            progress.files.extend(listed.iter().map(|file| format!("{path}{}", file.name)));
        }
    }

    fn fail(&self, cause: String) -> Response<Full<Bytes>> {
        self.failure.send_modify(|failure| *failure = failure.take().or(Some(cause)));
        reply(StatusCode::BAD_GATEWAY, Bytes::new())
    }
}

fn reply(status: StatusCode, body: Bytes) -> Response<Full<Bytes>> {
    Response::builder().status(status).header(CONTENT_TYPE, LISTING_TYPE).body(Full::new(body)).expect("the header is valid")
}

/// The message of a Status.
fn message(status: StatusCode, response: &[u8]) -> String {
    let parsed: serde_json::Value = serde_json::from_slice(response).unwrap_or_default();
    parsed["message"].as_str().map_or_else(|| format!("the cluster answered {status}"), str::to_owned)
}

/// The query for a Range header such as `bytes=4-7` or `bytes=0-`.
fn query_of(range: &str) -> Option<String> {
    let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
    let offset: u64 = first.parse().ok()?;
    let length = last.parse::<u64>().ok().and_then(|last| last.checked_sub(offset)?.checked_add(1));
    Some(length.map_or_else(|| format!("?offset={offset}"), |length| format!("?offset={offset}&length={length}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_includes_its_last_byte() {
        let queries = ["bytes=4-7", "bytes=0-", "lines=1-2"].map(|range| query_of(range).unwrap_or_default());
        assert_eq!(queries, ["?offset=4&length=4", "?offset=0", ""]);
    }
}
