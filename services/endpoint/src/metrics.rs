//! What an endpoint counts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;
use wheelhouse_base::ClusterId;
use wheelhouse_runtime::metrics::{Counter, Exposition, Gauge, Metrics};

use crate::unreachable::Unreachable;

#[derive(Clone)]
pub struct EndpointMetrics {
    metrics: Metrics,
    /// Bytes in and out. `metrics` has room for only 10,000 clusters, and reads all their series to drop one.
    clusters: Arc<Mutex<BTreeMap<ClusterId, (Counter, Counter)>>>,
    unreachable: Arc<Mutex<Unreachable>>,
    /// Connections that are open.
    pub open: Gauge,
    /// Hosts whose routes stream is up.
    pub hosts: Gauge,
    /// Attempts to reach a replica that failed.
    pub ejections: Counter,
    /// Connections for which no ready replica was found. A replica without a quorum still accepts them, so they end as `ok`.
    pub unready: Counter,
}

impl EndpointMetrics {
    pub fn new(metrics: Metrics) -> Self {
        Self {
            open: metrics.gauge("wheelhouse_endpoint_connections", "Open client connections.", &[]),
            hosts: metrics.gauge("wheelhouse_endpoint_hosts", "Hosts whose routes stream is up.", &[]),
            ejections: metrics.counter("wheelhouse_endpoint_ejections_total", "Failed attempts to reach a replica.", &[]),
            unready: metrics.counter("wheelhouse_endpoint_unready_connections_total", "Connections to a cluster without a ready replica.", &[]),
            metrics,
            clusters: Arc::default(),
            unreachable: Arc::default(),
        }
    }

    pub fn render(&self) -> String {
        let mut page = Exposition(self.metrics.render());
        // A copy, so that connections do not wait for the page.
        let clusters = self.clusters.lock().clone();
        page.family("wheelhouse_endpoint_bytes_total", "counter", "Bytes forwarded.");
        for (cluster, (inbound, outbound)) in &clusters {
            for (direction, bytes) in [("in", inbound), ("out", outbound)] {
                page.sample("wheelhouse_endpoint_bytes_total", &[("cluster", cluster.as_str()), ("direction", direction)], bytes.value(), None);
            }
        }
        let help = "Time for which all connections to a cluster have found no ready replica, for the ten longest.";
        page.family("wheelhouse_endpoint_unreachable_seconds", "gauge", help);
        for (cluster, time) in self.unreachable.lock().longest(Instant::now()) {
            page.sample("wheelhouse_endpoint_unreachable_seconds", &[("cluster", cluster.as_str())], time.as_secs(), None);
        }
        page.0
    }

    /// A connection ended with this result: `ok`, `unknown_name`, `no_replica`, `limit`, `slow`, `plain_http`, `malformed`, `silent_host`,
    /// `forward_failed`.
    pub fn ended(&self, result: &'static str) {
        let help = "Client connections by how they ended.";
        self.metrics.counter("wheelhouse_endpoint_connections_total", help, &[("result", result)]).increment();
    }

    /// Bytes of one cluster, from clients and to clients.
    pub fn bytes(&self, cluster: &ClusterId) -> (Counter, Counter) {
        self.clusters.lock().entry(cluster.clone()).or_default().clone()
    }

    pub(crate) fn set_unreachable(&self, cluster: &ClusterId, is_unreachable: bool) {
        let mut unreachable = self.unreachable.lock();
        if is_unreachable { unreachable.failed(cluster, Instant::now()) } else { unreachable.forget(cluster) }
    }

    pub fn drop_cluster(&self, cluster: &ClusterId) {
        self.clusters.lock().remove(cluster);
        self.unreachable.lock().forget(cluster);
    }
}
