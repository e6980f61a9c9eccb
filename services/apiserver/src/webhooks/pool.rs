//! One cluster's idle connections to its admission and conversion webhooks.
//!
//! A call first chooses its peer and then looks for a connection to it, so a pod that is no longer an
//! endpoint gets no calls. hyper-util's pool knows a peer by its URL alone, and has no overall limit.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use http::header::HOST;
use http::{Request, Response, Uri};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::cpu_time::CpuBudget;

use crate::nodes::Stream;
use crate::nodes::reach::lenient_client;

/// client-go's limits.
const MAX_IDLE_TIME: Duration = Duration::from_secs(90);
const MAX_IDLE_PER_KEY: usize = 25;

/// Each may hold one of the 500 streams of a node's tunnel.
const MAX_IDLE: usize = 64;

const SWEEP_INTERVAL: Duration = Duration::from_secs(15);

/// All that two calls must have in common to use the same connection.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Key {
    /// The URL's host and port.
    pub host: String,
    pub bundle_hash: String,
    pub peer: Peer,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Peer {
    /// A node's new tunnel may replace one whose end has not been noticed, so its ID counts too.
    Pod { node: String, destination: String, tunnel: Option<u64> },
    /// What the URL's host resolves to, sorted.
    Addresses(Vec<SocketAddr>),
}

pub(super) struct Connection {
    sender: Sender,
    /// Dropping the last one ends the connection's task.
    alive: Arc<oneshot::Sender<()>>,
}

enum Sender {
    Http1(http1::SendRequest<Full<Bytes>>),
    Http2(http2::SendRequest<Full<Bytes>>),
}

impl Connection {
    /// `request` has the form of HTTP/1.1, and `url` is its whole URL.
    pub async fn send(&mut self, url: &Uri, mut request: Request<Full<Bytes>>) -> hyper::Result<Response<Incoming>> {
        match &mut self.sender {
            Sender::Http1(sender) => {
                sender.ready().await?;
                sender.send_request(request).await
            }
            Sender::Http2(sender) => {
                request.headers_mut().remove(HOST);
                let mut parts = url.clone().into_parts();
                parts.path_and_query = request.uri().path_and_query().cloned();
                *request.uri_mut() = Uri::from_parts(parts).unwrap_or_else(|_| url.clone());
                sender.send_request(request).await
            }
        }
    }
}

struct Idle {
    key: Key,
    connection: Connection,
    since: Instant,
}

impl Idle {
    fn is_usable(&self) -> bool {
        !self.connection.alive.is_closed() && self.since.elapsed() < MAX_IDLE_TIME
    }
}

pub(crate) struct Pool {
    /// Oldest first.
    idle: Arc<Mutex<Vec<Idle>>>,
    tasks: Tasks,
}

impl Default for Pool {
    fn default() -> Self {
        Self { idle: Arc::default(), tasks: Tasks::new("webhooks") }
    }
}

impl Pool {
    pub(super) async fn open(&self, stream: Box<dyn Stream>, is_http2: bool, budget: Option<CpuBudget>) -> hyper::Result<Connection> {
        let (sender, mut running) = if is_http2 {
            let (sender, running) = http2::handshake::<_, _, Full<Bytes>>(TokioExecutor::new(), TokioIo::new(stream)).boxed().await?;
            (Sender::Http2(sender), running.boxed())
        } else {
            let (sender, running) = lenient_client().handshake::<_, Full<Bytes>>(TokioIo::new(stream)).await?;
            (Sender::Http1(sender), running.boxed())
        };
        let (alive, mut dropped) = oneshot::channel::<()>();
        let idle = Arc::clone(&self.idle);
        self.tasks.spawn_charged_to(budget, "connection", async move {
            loop {
                tokio::select! {
                    _ = &mut running => break,
                    _ = &mut dropped => break,
                    () = tokio::time::sleep(SWEEP_INTERVAL) => {}
                }
                idle.lock().retain(Idle::is_usable);
            }
        });
        Ok(Connection { sender, alive: Arc::new(alive) })
    }

    /// The connection that was used last. One of HTTP/2 stays available to other calls.
    pub(super) fn take(&self, key: &Key) -> Option<Connection> {
        let mut idle = self.idle.lock();
        idle.retain(Idle::is_usable);
        let at = idle.iter().rposition(|idle| idle.key == *key)?;
        if let Connection { sender: Sender::Http2(sender), alive } = &idle[at].connection {
            return Some(Connection { sender: Sender::Http2(sender.clone()), alive: Arc::clone(alive) });
        }
        Some(idle.remove(at).connection)
    }

    /// Keeps a connection whose response has been read to its end.
    pub(super) fn put(&self, key: Key, connection: Connection) {
        let most = if matches!(connection.sender, Sender::Http2(_)) { 1 } else { MAX_IDLE_PER_KEY };
        let mut idle = self.idle.lock();
        let surplus = (0..idle.len()).rev().filter(|at| idle[*at].key == key).nth(most - 1);
        if let Some(at) = surplus.or((idle.len() >= MAX_IDLE).then_some(0)) {
            idle.remove(at);
        }
        idle.push(Idle { key, connection, since: Instant::now() });
    }

    /// Closes the idle connections to a host and port.
    pub(super) fn forget(&self, host: &str) {
        self.idle.lock().retain(|idle| idle.key.host != host);
    }

    pub(crate) fn clear(&self) {
        self.idle.lock().clear();
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;

    fn key(pod: usize) -> Key {
        let peer = Peer::Pod { node: "n".to_owned(), destination: format!("10.0.0.{pod}:443"), tunnel: None };
        Key { host: "hook.ns.svc:443".to_owned(), bundle_hash: String::new(), peer }
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connections_are_limited_and_expire() {
        let (pool, began) = (Pool::default(), Instant::now());
        let mut peers = Vec::new();
        for (pod, expected) in [(1, 25), (2, 50), (3, 64)] {
            for _ in 0..30 {
                let (near, far) = tokio::io::duplex(64);
                pool.put(key(pod), pool.open(Box::new(near), false, None).await.unwrap());
                peers.push(far);
            }
            assert_eq!(pool.idle.lock().len(), expected);
        }
        assert!(pool.take(&key(4)).is_none() && pool.take(&key(3)).is_some());
        for mut peer in peers {
            assert_eq!(peer.read(&mut [0]).await.unwrap(), 0);
        }
        assert_eq!(began.elapsed().as_secs(), 90);
    }
}
