//! Serves each cluster on its own loopback address (see [`loopback_address`]), for local clients that send no SNI.
//!
//! Each address has its own socket, because a wildcard socket would open the port to the network.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;
use wheelhouse_pki::loopback_address;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::handover::Handover;

use crate::listener::{self, Endpoint};
use crate::table::Route;

/// How often an address that could not be bound is retried while the routing table does not change.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// An accept loop has nothing to finish; this only bounds the wait for it.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// The route of a connection without SNI, from the address that the client connected to.
pub(crate) fn route(endpoint: &Endpoint, client: &TcpStream) -> Option<Route> {
    let cluster = endpoint.table.read().cluster_at(client.local_addr().ok()?.ip())?;
    Some(Route { cluster, replica: None })
}

/// Whether `address` can be a cluster's, next to the `main` listener.
pub(crate) fn is_beside(main: SocketAddr, address: SocketAddr) -> bool {
    !main.ip().is_unspecified() && address.ip().is_loopback() && address.port() == main.port()
}

/// Keeps one listener for each tenant cluster in the routing table, on the port of the `main` listener, until `accepting` stops.
pub fn serve(accepting: &Tasks, connections: &Tasks, endpoint: Arc<Endpoint>, main: SocketAddr, handover: Arc<Handover>) {
    // A wildcard listener already accepts on every loopback address.
    if main.ip().is_unspecified() {
        return;
    }
    let mut stop = accepting.stop_signal();
    let mut listeners = Listeners { endpoint, connections: connections.clone(), main, handover, open: BTreeMap::new() };
    accepting.spawn("cluster-addresses", async move {
        while !stop.is_stopped() {
            let wanted = listeners.endpoint.table.read().clusters().filter(|cluster| !cluster.is_system()).map(loopback_address).collect();
            listeners.reconcile(wanted).await;
            stop.or(tokio::time::timeout(RETRY_INTERVAL, listeners.endpoint.table_changed.notified())).await;
        }
        listeners.reconcile(BTreeSet::new()).await;
    });
}

struct Listeners {
    endpoint: Arc<Endpoint>,
    connections: Tasks,
    main: SocketAddr,
    handover: Arc<Handover>,
    open: BTreeMap<Ipv4Addr, Tasks>,
}

impl Listeners {
    async fn reconcile(&mut self, mut wanted: BTreeSet<Ipv4Addr>) {
        let obsolete: Vec<_> = self.open.extract_if(.., |address, _| !wanted.remove(address)).collect();
        for address in wanted {
            match self.handover.bind((address, self.main.port()).into()) {
                Ok(socket) => {
                    let accepting = Tasks::new("cluster-address");
                    listener::serve(&accepting, &self.connections, Arc::clone(&self.endpoint), socket);
                    self.open.insert(address, accepting);
                }
                Err(error) => tracing::warn!(%address, port = self.main.port(), %error, "failed to listen on a cluster's address; retrying"),
            }
        }
        for (_, accepting) in obsolete {
            accepting.stop(STOP_GRACE).await;
        }
        self.handover.retain(|address| address == self.main || matches!(address.ip(), IpAddr::V4(ip) if self.open.contains_key(&ip)));
    }
}
