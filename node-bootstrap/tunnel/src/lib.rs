//! The node's end of the tunnel: connections that the control plane makes to this node, over connections that this node made.
//!
//! ```text
//! run: one Link for each replica (learned from the API, then from the replicas themselves)
//!        Link: TLS to r<id>.<cluster> through the endpoint -> upgrade -> HTTP/2, this side the server -> CONNECT -> Gate -> kubelet or pod
//!      ApiPort: 100.127.255.1:6443 on this node -> the same bytes to any replica, each client on a connection of its own
//! ```
//!
//! Every replica holds a tunnel of its own, so that each reaches every node without asking another. A link that breaks is there again within a
//! second; what it carried is lost and its owners try again. The gate lets through the node's kubelet and its own pods and nothing else: whoever
//! holds the control plane does not hold the machine's other ports.
//!
//! Clients in the cluster are not multiplexed: each gets its own connection, whose flow control is TCP's, and TLS stays between it and the API server.
//! That costs a handshake per client, of which a node has a handful, and nothing while they run.

mod api_port;
mod dial;
mod gate;
mod link;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use http::Method;
use http_body_util::BodyExt;
use tokio::sync::{oneshot, watch};
use wheelhouse_base::ReplicaId;
use wheelhouse_base::tunnel::{REPLICAS_PATH, Replicas};
use wheelhouse_client::Client;
use wheelhouse_runtime::{Stop, Tasks};

use gate::Gate;
use link::Link;

pub use api_port::{remove_address, serve as serve_api};
/// For `tests/fuzz`.
#[doc(hidden)]
pub use gate::{Destination, parse as parse_destination};

/// Where clients in the cluster find the API; every cluster publishes it as the endpoints of `default/kubernetes`.
pub const API_ADDRESS: Ipv4Addr = Ipv4Addr::new(100, 127, 255, 1);
pub const API_PORT: u16 = 6443;

/// Between attempts to learn which replicas there are.
const LEARN_RETRY: Duration = Duration::from_secs(1);

/// With every link down for so long, the replicas may be others by now.
const LEARN_AGAIN: Duration = Duration::from_secs(10);

/// How long connections that are carried may go on once the agent stops.
const STOP_GRACE: Duration = Duration::from_millis(500);

/// What the tunnel must know.
#[derive(Clone)]
pub struct TunnelConfig {
    /// `host:port` of the service's endpoint.
    pub endpoint: String,
    /// The cluster's name, `<cluster>.<base-domain>`.
    pub server_name: String,
    pub node_name: String,
    /// PEM of the cluster's CA.
    pub ca: PathBuf,
    /// PEM, certificate and key; read anew for each connection, so that a renewed one is used from then on.
    pub identity: PathBuf,
    /// Where the kubelet listens.
    pub kubelet: SocketAddr,
    /// Acts as the node; asks which pods it has.
    pub client: Client,
    /// Where clients in the cluster are taken in, [`API_ADDRESS`] and [`API_PORT`] unless in tests; an address that the machine lacks is added to it.
    pub api_listen: SocketAddr,
}

/// Runs until stopped; failures are logged and tried again.
///
/// It reports when the API address accepts connections, and whether any replica has a tunnel.
pub async fn run(config: TunnelConfig, listening: oneshot::Sender<()>, is_up: watch::Sender<bool>, mut stop: Stop) {
    let tasks = Tasks::new("tunnel");
    let config = Arc::new(config);
    tasks.spawn("api-port", api_port::serve(Arc::clone(&config), listening, tasks.clone()));
    let (told, replicas) = watch::channel(Vec::new());
    let told = Arc::new(told);
    let gate = Arc::new(Gate::new(&config));
    let follow = follow(Arc::clone(&config), Arc::clone(&told), replicas, gate, is_up, tasks.clone());
    let _ = stop.or(follow).await;
    tasks.stop(STOP_GRACE).await;
}

/// Keeps a link to each replica.
async fn follow(
    config: Arc<TunnelConfig>,
    told: Arc<watch::Sender<Vec<ReplicaId>>>,
    mut replicas: watch::Receiver<Vec<ReplicaId>>,
    gate: Arc<Gate>,
    is_up: watch::Sender<bool>,
    tasks: Tasks,
) {
    let mut links: BTreeMap<ReplicaId, Link> = BTreeMap::new();
    let mut last_up = tokio::time::Instant::now();
    loop {
        let wanted = replicas.borrow_and_update().clone();
        links.retain(|id, _| wanted.contains(id));
        for id in wanted {
            links.entry(id).or_insert_with(|| Link::start(id, Arc::clone(&config), Arc::clone(&gate), Arc::clone(&told), &tasks));
        }
        is_up.send_replace(links.values().any(Link::is_up));
        if *is_up.borrow() {
            last_up = tokio::time::Instant::now();
        }
        if links.is_empty() || last_up.elapsed() > LEARN_AGAIN {
            match learn(&config.client).await {
                Ok(list) if !list.is_empty() => {
                    last_up = tokio::time::Instant::now();
                    told.send_if_modified(|known| std::mem::replace(known, list.clone()) != list);
                    continue;
                }
                Ok(_) => tracing::debug!("the cluster reports no replicas; retrying"),
                Err(error) => tracing::debug!(%error, "failed to list the control plane replicas; retrying"),
            }
        }
        tokio::select! {
            changed = replicas.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(LEARN_RETRY) => {}
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum LearnError {
    #[error(transparent)]
    Client(#[from] wheelhouse_client::ClientError),
    #[error("the response was truncated")]
    Body,
    #[error("answered {0}")]
    Refused(http::StatusCode),
    #[error("the response is not a list of replicas")]
    Malformed(#[source] serde_json::Error),
}

async fn learn(client: &Client) -> Result<Vec<ReplicaId>, LearnError> {
    let response = client.send(Method::GET, REPLICAS_PATH, None, bytes::Bytes::new()).await?;
    let status = response.status();
    let body = response.into_body().collect().await.map_err(|_| LearnError::Body)?.to_bytes();
    if !status.is_success() {
        return Err(LearnError::Refused(status));
    }
    serde_json::from_slice::<Replicas>(&body).map(|list| list.replicas).map_err(LearnError::Malformed)
}
