//! The agent's own metrics: requests to the API server, and the node's certificates. Names are those of Kubernetes' kubelet.

use std::sync::Arc;
use std::time::Instant;

use async_trait::async_trait;
use bytes::Bytes;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{ResponseBody, Transport, TransportError};
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::Counter;

use crate::credentials::{self, Purpose};
use crate::layout::Layout;
use crate::transport::NodeTransport;

/// Bucket bounds in seconds.
const SECONDS: &[f64] = &[0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 15.0, 30.0, 60.0];

/// Counts requests to the API server, and times them until the response's headers.
pub struct MeasuredTransport {
    transport: Arc<NodeTransport>,
    host: String,
    metrics: Metrics,
}

impl MeasuredTransport {
    pub fn new(transport: Arc<NodeTransport>, host: &str, metrics: Metrics) -> Self {
        Self { transport, host: host.to_owned(), metrics }
    }
}

#[async_trait]
impl Transport for MeasuredTransport {
    async fn send(&self, mut request: http::Request<Bytes>) -> Result<http::Response<ResponseBody>, TransportError> {
        wheelhouse_kubelet::traces::propagate(request.headers_mut());
        let (method, started) = (request.method().clone(), Instant::now());
        let response = self.transport.send(request).await;
        let labels = [("host", self.host.as_str()), ("verb", method.as_str())];
        let duration = self.metrics.histogram("rest_client_request_duration_seconds", "Time of a request to the API server.", SECONDS, &labels);
        duration.observe(started.elapsed().as_secs_f64());
        let status = response.as_ref().ok().map(http::Response::status);
        let code = status.as_ref().map_or("<error>", http::StatusCode::as_str);
        let labels = [("code", code), ("host", self.host.as_str()), ("method", method.as_str())];
        self.metrics.counter("rest_client_requests_total", "Requests to the API server.", &labels).increment();
        response
    }
}

pub fn renewal_errors(metrics: &Metrics, purpose: &Purpose<'_>) -> Counter {
    let name = match purpose {
        Purpose::Client => "kubelet_certificate_manager_client_expiration_renew_errors",
        Purpose::Serving(_) => "kubelet_server_expiration_renew_errors",
    };
    metrics.counter(name, "Failed renewals of the certificate.", &[])
}

/// Renders `metrics` for a scrape, with the certificates' remaining lifetimes.
pub fn page(layout: Layout, metrics: Metrics) -> impl Fn() -> String + Send + Sync + 'static {
    // `increase` misses the first failure of a series that does not start at zero.
    for purpose in [Purpose::Client, Purpose::Serving(&[])] {
        renewal_errors(&metrics, &purpose);
    }
    move || {
        let certificates = [
            ("kubelet_certificate_manager_client_ttl_seconds", layout.client()),
            ("kubelet_certificate_manager_server_ttl_seconds", layout.serving()),
        ];
        // A registry of their own, so that no other port serves a stale value.
        let lifetimes = Metrics::default();
        for (name, path) in certificates {
            if let Some(certificate) = layout.text(&path).ok().and_then(|pem| credentials::first(&pem)) {
                let left = certificate.validity.not_after.as_secs() - SystemClock.now().as_secs();
                lifetimes.gauge(name, "Seconds until the certificate expires.", &[]).set(left as f64);
            }
        }
        metrics.render() + &lifetimes.render()
    }
}
