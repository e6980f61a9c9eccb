//! Accepting connections, counting them, and letting them go.

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, RwLock};
use tokio::net::TcpListener;
use wheelhouse_base::{ClusterId, HostName};
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::accept;
use wheelhouse_runtime::proxies::ProxyNetwork;

use crate::connection;
use crate::drain::{Drain, Member};
use crate::forward::{Forward, Forwarder};
use crate::metrics::EndpointMetrics;
use crate::pacing::Pacing;
use crate::silence::SilentHosts;
use crate::table::{Candidate, Route, Table};

/// How long a host is avoided after a connection to it failed. Its stream or the next attempt says sooner if it is back.
const EJECTION: Duration = Duration::from_secs(5);

/// A cluster's limits hold for this many nodes, and grow in proportion beyond. At the default, each node has eight connections.
const NODES_PER_LIMIT: u64 = 1250;

/// What all connections share.
pub struct Endpoint {
    pub base_domain: String,
    pub metrics: EndpointMetrics,
    pub table: RwLock<Table>,
    pub(crate) drain: Drain,
    pub(crate) pacing: Pacing,
    pub(crate) proxies: Vec<ProxyNetwork>,
    pub(crate) silent: SilentHosts,
    pub(crate) table_changed: tokio::sync::Notify,
    forwarders: OnceLock<Vec<Forwarder>>,
    limits: Limits,
    counts: Mutex<Counts>,
    turn: AtomicUsize,
}

/// Connections at a time.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub per_cluster: usize,
    pub total: usize,
    /// The rate at which one cluster's new connections are passed on.
    pub new_per_second: NonZeroU32,
}

impl Limits {
    /// The limits for a cluster of this many nodes. Its growth leaves half of all connections to the others.
    pub(crate) fn for_nodes(self, nodes: u64) -> Self {
        let grown = |value: u64| value.saturating_mul(nodes.max(NODES_PER_LIMIT)) / NODES_PER_LIMIT;
        let connections = usize::try_from(grown(self.per_cluster as u64)).unwrap_or(usize::MAX);
        let rate = u32::try_from(grown(self.new_per_second.get().into())).ok().and_then(NonZeroU32::new);
        Self { per_cluster: connections.min(self.total / 2).max(self.per_cluster), new_per_second: rate.unwrap_or(NonZeroU32::MAX), ..self }
    }
}

#[derive(Default)]
struct Counts {
    total: usize,
    by_cluster: HashMap<ClusterId, usize>,
    by_host: HashMap<HostName, usize>,
    ejected: HashMap<HostName, Instant>,
    /// Hosts that accepted a connection but failed the handshake of one cluster.
    ejected_replicas: HashMap<(ClusterId, HostName), Instant>,
}

impl Endpoint {
    /// `proxies` are the load balancers whose PROXY headers are trusted.
    pub fn new(proxies: Vec<ProxyNetwork>, base_domain: String, table: Table, limits: Limits, metrics: EndpointMetrics) -> Arc<Self> {
        let silent = SilentHosts::default();
        let table_changed = tokio::sync::Notify::new();
        Arc::new(Self {
            base_domain,
            metrics,
            table: RwLock::new(table),
            drain: Drain::default(),
            pacing: Pacing::default(),
            proxies,
            silent,
            table_changed,
            forwarders: OnceLock::new(),
            limits,
            counts: Mutex::default(),
            turn: AtomicUsize::new(0),
        })
    }

    /// Sets the names that go to other servers, each with a cluster's limit on open connections. Only the first call counts.
    pub fn forward(&self, forwards: &[Forward]) {
        self.forwarders.get_or_init(|| forwards.iter().map(|forward| Forwarder::new(forward.clone(), self.limits.per_cluster)).collect());
    }

    pub(crate) fn forwarder(&self, name: &str) -> Option<&Forwarder> {
        self.forwarders.get()?.iter().find(|forwarder| forwarder.takes(name))
    }

    pub(crate) fn limits_of(&self, cluster: &ClusterId) -> Limits {
        self.limits.for_nodes(self.table.read().nodes(cluster))
    }

    /// Replicas to try for a connection, best first.
    pub fn candidates(&self, route: &Route) -> Vec<Candidate> {
        if !self.table.read().has_ready_replica(&route.cluster) {
            self.metrics.unready.increment();
        }
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        let counts = self.counts.lock();
        let load = |host: &HostName| counts.by_host.get(host).copied().unwrap_or(0);
        let ejected = |host: &HostName| {
            let replica = counts.ejected_replicas.get(&(route.cluster.clone(), host.clone()));
            counts.ejected.get(host).into_iter().chain(replica).any(|since| since.elapsed() < EJECTION)
        };
        self.table.read().candidates(route, load, ejected, turn)
    }

    /// Notes whether a replica answered a connection. One without a quorum answers too, and does not count.
    pub(crate) fn note_answer(&self, cluster: &ClusterId, is_answered: bool) {
        // Held, so that a cluster that leaves the table meanwhile leaves no entry.
        let table = self.table.read();
        self.metrics.set_unreachable(cluster, table.knows(cluster) && !(is_answered && table.has_ready_replica(cluster)));
    }

    pub fn eject(&self, host: &HostName) {
        self.metrics.ejections.increment();
        let ejected = &mut self.counts.lock().ejected;
        ejected.retain(|_, since| since.elapsed() < EJECTION);
        ejected.insert(host.clone(), Instant::now());
    }

    /// Avoids `host` for one cluster only. Returns `false` if the cluster avoided it already.
    pub(crate) fn eject_replica(&self, cluster: &ClusterId, host: &HostName) -> bool {
        self.metrics.ejections.increment();
        let ejected = &mut self.counts.lock().ejected_replicas;
        ejected.retain(|_, since| since.elapsed() < EJECTION);
        ejected.insert((cluster.clone(), host.clone()), Instant::now()).is_none()
    }

    /// A host's stream says that it is there.
    pub fn readmit(&self, host: &HostName) {
        self.counts.lock().ejected.remove(host);
    }

    /// Room for one more connection of any kind.
    pub(crate) fn admit(self: &Arc<Self>) -> Option<Admitted> {
        let mut counts = self.counts.lock();
        if counts.total >= self.limits.total {
            return None;
        }
        counts.total += 1;
        self.metrics.open.set(counts.total as f64);
        Some(Admitted { endpoint: Arc::clone(self), cluster: None, host: None, drain: self.drain.join() })
    }

    pub fn open_connections(&self) -> usize {
        self.counts.lock().total
    }
}

/// One connection's place in the counts, given back when it is dropped.
pub(crate) struct Admitted {
    endpoint: Arc<Endpoint>,
    cluster: Option<ClusterId>,
    host: Option<HostName>,
    pub(crate) drain: Member,
}

impl Admitted {
    /// Whether the cluster has room too.
    pub(crate) fn enter_cluster(&mut self, cluster: &ClusterId) -> bool {
        let limit = self.endpoint.limits_of(cluster).per_cluster;
        let mut counts = self.endpoint.counts.lock();
        let count = counts.by_cluster.entry(cluster.clone()).or_default();
        if *count >= limit {
            return false;
        }
        *count += 1;
        self.cluster = Some(cluster.clone());
        true
    }

    pub(crate) fn enter_host(&mut self, host: &HostName) {
        *self.endpoint.counts.lock().by_host.entry(host.clone()).or_default() += 1;
        self.host = Some(host.clone());
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        let mut counts = self.endpoint.counts.lock();
        counts.total -= 1;
        self.endpoint.metrics.open.set(counts.total as f64);
        if let Some(cluster) = &self.cluster {
            leave(&mut counts.by_cluster, cluster);
        }
        if let Some(host) = &self.host {
            leave(&mut counts.by_host, host);
        }
    }
}

fn leave<K: std::hash::Hash + Eq>(counts: &mut HashMap<K, usize>, key: &K) {
    if let Some(count) = counts.get_mut(key) {
        *count -= 1;
        if *count == 0 {
            counts.remove(key);
        }
    }
}

/// Accepts until `accepting` stops; connections run in `connections`.
pub fn serve(accepting: &Tasks, connections: &Tasks, endpoint: Arc<Endpoint>, listener: TcpListener) {
    let (mut stop, connections) = (accepting.stop_signal(), connections.clone());
    accepting.spawn("accept", async move {
        while let Some((stream, client)) = stop.or(accept::next(|| listener.accept())).await {
            let Some(admitted) = endpoint.admit() else {
                endpoint.metrics.ended("limit");
                continue;
            };
            connections.spawn("connection", connection::carry(Arc::clone(&endpoint), admitted, stream, client));
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_grow_with_the_nodes_and_leave_half_of_the_connections_to_others() {
        let limits = Limits { per_cluster: 10_000, total: 100_000, new_per_second: NonZeroU32::new(2000).unwrap() };
        let grown = [0, 1250, 5000, 10_000].map(|nodes| limits.for_nodes(nodes)).map(|grown| (grown.per_cluster, grown.new_per_second.get()));
        assert_eq!(grown, [(10_000, 2000), (10_000, 2000), (40_000, 8000), (50_000, 16_000)]);
        assert_eq!(Limits { total: 12_000, ..limits }.for_nodes(5000).per_cluster, 10_000);
    }
}
