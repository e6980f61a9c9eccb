//! The tunnels that this replica holds, by node.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, StatusCode};
use http_body_util::Full;
use hyper::client::conn::http2::SendRequest;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use wheelhouse_base::tunnel::{REASON_HEADER, REPLICAS_TARGET, Replicas};

/// Serves [`Tunnels::sources`] as JSON, for the tenant API's check of an address list.
pub const SOURCES_PATH: &str = "/wheelhouse/node-addresses";

/// A destination on a node: the round trip to it, and the node's own dialling.
const DIAL_TIME: Duration = Duration::from_secs(12);

#[derive(Debug, thiserror::Error)]
pub enum DialError {
    #[error("node {0} is not connected: its agent has no tunnel to this control plane")]
    NotConnected(String),
    #[error("lost the tunnel to node {node}: {reason}")]
    Broken { node: String, reason: String },
    #[error("{reason}")]
    Refused { code: u16, reason: String },
    #[error("node {0} did not answer in time")]
    Slow(String),
}

type Sender = SendRequest<Full<Bytes>>;

/// A node has at most one tunnel here, but for the moment in which a new one replaces one whose end was not noticed yet.
#[derive(Default)]
pub struct Tunnels {
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    next: u64,
    by_node: HashMap<String, Vec<(u64, Sender)>>,
    /// Where each node's newest tunnel came from.
    sources: HashMap<String, IpAddr>,
}

/// Keeps a tunnel registered.
pub struct Registered {
    tunnels: Arc<Tunnels>,
    node: String,
    id: u64,
}

impl Tunnels {
    pub fn register(self: &Arc<Self>, node: &str, sender: Sender) -> Registered {
        let mut inner = self.inner.lock();
        inner.next += 1;
        let id = inner.next;
        inner.by_node.entry(node.to_owned()).or_default().push((id, sender));
        Registered { tunnels: Arc::clone(self), node: node.to_owned(), id }
    }

    /// Nodes that have a tunnel here.
    pub fn connected(&self) -> usize {
        self.inner.lock().by_node.len()
    }

    /// The address from which each connected node reaches this replica, which behind a NAT is none of its own.
    pub fn sources(&self) -> HashMap<String, IpAddr> {
        self.inner.lock().sources.clone()
    }

    pub fn has(&self, node: &str) -> bool {
        self.newest(node).is_some()
    }

    /// Changes when the node connects again.
    pub(crate) fn newest_id(&self, node: &str) -> Option<u64> {
        self.inner.lock().by_node.get(node)?.last().map(|(id, _)| *id)
    }

    fn newest(&self, node: &str) -> Option<Sender> {
        let inner = self.inner.lock();
        inner.by_node.get(node)?.iter().rev().find(|(_, sender)| !sender.is_closed()).map(|(_, sender)| sender.clone())
    }

    /// Connects to a destination of a node.
    pub async fn dial(&self, node: &str, destination: &str) -> Result<TokioIo<Upgraded>, DialError> {
        let sender = self.newest(node).ok_or_else(|| DialError::NotConnected(node.to_owned()))?;
        match tokio::time::timeout(DIAL_TIME, connect(sender, node, destination)).await {
            Ok(connected) => connected,
            Err(_) => Err(DialError::Slow(node.to_owned())),
        }
    }
}

async fn connect(mut sender: Sender, node: &str, destination: &str) -> Result<TokioIo<Upgraded>, DialError> {
    let broken = |error: hyper::Error| DialError::Broken { node: node.to_owned(), reason: error.to_string() };
    let malformed = || DialError::Refused { code: 400, reason: format!("{destination:?} is not a destination") };
    let request = Request::builder().method(Method::CONNECT).uri(destination).body(Full::default()).map_err(|_| malformed())?;
    sender.ready().await.map_err(broken)?;
    let response = sender.send_request(request).await.map_err(broken)?;
    if response.status() != StatusCode::OK {
        let reason = response.headers().get(REASON_HEADER).and_then(|value| value.to_str().ok()).unwrap_or("the node refused the connection");
        return Err(DialError::Refused { code: response.status().as_u16(), reason: reason.to_owned() });
    }
    Ok(TokioIo::new(hyper::upgrade::on(response).await.map_err(broken)?))
}

/// Tells a node which replicas there are.
pub async fn tell(mut sender: Sender, replicas: &Replicas) -> Result<(), hyper::Error> {
    let body = serde_json::to_vec(replicas).expect("a list of numbers is plain data");
    let request = Request::put(format!("http://node{REPLICAS_TARGET}")).body(Full::from(body)).expect("a constant target");
    sender.ready().await?;
    sender.send_request(request).await.map(|_| ())
}

impl Registered {
    pub(super) fn set_source(&self, address: IpAddr) {
        self.tunnels.inner.lock().sources.insert(self.node.clone(), address.to_canonical());
    }
}

impl Drop for Registered {
    fn drop(&mut self) {
        let mut inner = self.tunnels.inner.lock();
        if let Some(senders) = inner.by_node.get_mut(&self.node) {
            senders.retain(|(id, _)| *id != self.id);
            if senders.is_empty() {
                inner.by_node.remove(&self.node);
                inner.sources.remove(&self.node);
            }
        }
    }
}
