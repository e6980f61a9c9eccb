//! Serves the agent's metrics where Prometheus looks for kube-proxy's.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpListener;
use wheelhouse_kubelet::node::machine;
use wheelhouse_runtime::metrics::Exposition;
use wheelhouse_runtime::status_server::{self, Page};
use wheelhouse_runtime::{Metrics, Tasks};

const RETRY: Duration = Duration::from_secs(5);

/// Waits for the port if it is taken: a node works without its metrics.
pub async fn serve(address: SocketAddr, metrics: Metrics, tasks: Tasks) {
    let (mut stop, mut is_reported) = (tasks.stop_signal(), false);
    let listener = loop {
        match TcpListener::bind(address).await {
            Ok(listener) => break listener,
            Err(_) if is_reported => {}
            Err(error) => tracing::warn!(%address, %error, "failed to listen for kube-proxy's metrics; retrying"),
        }
        is_reported = true;
        if stop.or(tokio::time::sleep(RETRY)).await.is_none() {
            return;
        }
    };
    status_server::serve(&tasks, listener, move |path| match path {
        "/metrics" => {
            // The process is not in the registry, because the kubelet's page includes the registry and reports the process itself.
            let mut page = Exposition(metrics.render());
            machine::process().write(&mut page);
            Some(Page::ok(page.0))
        }
        "/healthz" => Some(Page::ok("ok")),
        "/proxyMode" => Some(Page::ok("nftables")),
        _ => None,
    });
}
