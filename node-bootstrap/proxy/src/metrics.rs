//! The proxy's metrics, with the names that Kubernetes' kube-proxy uses.

use std::time::Instant;

use k8s_openapi::api::discovery::v1::EndpointSlice;
use k8s_openapi::jiff;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::{Counter, Gauge, Histogram};

/// When the change of a pod or Service happened that caused this version of a slice.
const TRIGGER_TIME: &str = "endpoints.kubernetes.io/last-change-trigger-time";

const SYNC_BUCKETS: &[f64] = &[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0];
const PROGRAMMING_BUCKETS: &[f64] = &[0.25, 0.5, 1.0, 2.0, 3.0, 5.0, 10.0, 20.0, 30.0, 60.0, 120.0, 300.0];

/// Trigger times that wait for a successful sync. Later ones are not measured.
const MAX_PENDING: usize = 10_000;

pub struct ProxyMetrics {
    sync_duration: Histogram,
    programming_duration: Histogram,
    last_sync: Gauge,
    last_queued: Gauge,
    pub service_changes: Counter,
    endpoint_changes: Counter,
    pub sync_failures: Counter,
    started: Timestamp,
    pending: Vec<Timestamp>,
}

impl ProxyMetrics {
    pub fn new(metrics: &Metrics) -> Self {
        let histogram = |name, help, buckets| metrics.histogram(name, help, buckets, &[]);
        Self {
            sync_duration: histogram(
                "kubeproxy_sync_proxy_rules_duration_seconds",
                "Seconds from receiving a change to applying its rules.",
                SYNC_BUCKETS,
            ),
            programming_duration: histogram(
                "kubeproxy_network_programming_duration_seconds",
                "Seconds from the change of a pod or Service to applying its rules.",
                PROGRAMMING_BUCKETS,
            ),
            last_sync: metrics.gauge("kubeproxy_sync_proxy_rules_last_timestamp_seconds", "Time of the last successful sync.", &[]),
            last_queued: metrics.gauge("kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds", "Time at which the last sync began.", &[]),
            service_changes: metrics.counter("kubeproxy_sync_proxy_rules_service_changes_total", "Changes of Services.", &[]),
            endpoint_changes: metrics.counter("kubeproxy_sync_proxy_rules_endpoint_changes_total", "Changes of EndpointSlices.", &[]),
            sync_failures: metrics.counter("kubeproxy_sync_proxy_rules_failures_total", "Failed nftables transactions.", &[]),
            started: SystemClock.now(),
            pending: Vec::new(),
        }
    }

    /// Changes from before the proxy started are not measured: they would report its downtime as latency.
    pub fn slice_changed(&mut self, slice: &EndpointSlice, exists: bool) {
        self.endpoint_changes.increment();
        let annotation = slice.metadata.annotations.as_ref().and_then(|annotations| annotations.get(TRIGGER_TIME));
        let triggered = annotation.and_then(|time| time.parse::<jiff::Timestamp>().ok()).map(|time| Timestamp::from_micros(time.as_microsecond()));
        if exists && self.pending.len() < MAX_PENDING {
            self.pending.extend(triggered.filter(|triggered| *triggered > self.started));
        }
    }

    pub fn sync_began(&self) {
        self.last_queued.set(now_in_seconds());
    }

    pub fn sync_succeeded(&self) {
        self.last_sync.set(now_in_seconds());
    }

    /// A change that was received at `arrived` has been synced.
    pub fn change_synced(&self, arrived: Instant) {
        self.sync_duration.observe(arrived.elapsed().as_secs_f64());
    }

    /// The kernel's rules reflect every change so far.
    pub fn caught_up(&mut self) {
        let now = SystemClock.now();
        for triggered in self.pending.drain(..) {
            self.programming_duration.observe(now.since(triggered).as_secs_f64());
        }
    }
}

fn now_in_seconds() -> f64 {
    SystemClock.now().as_micros() as f64 / 1e6
}
