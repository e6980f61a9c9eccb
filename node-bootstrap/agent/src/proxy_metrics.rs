//! Serves the agent's metrics where Prometheus looks for kube-proxy's.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpListener;
use wheelhouse_kubelet::node::machine;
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
        "/metrics" => Some(Page::ok(metrics.render() + &process_metrics())),
        "/healthz" => Some(Page::ok("ok")),
        "/proxyMode" => Some(Page::ok("nftables")),
        _ => None,
    });
}

/// These are not in the registry, because the kubelet's page includes the registry and has its own.
fn process_metrics() -> String {
    let machine::Process { cpu_seconds, resident, open_files, .. } = machine::process();
    format!(
        "# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total {cpu_seconds}\n\
         # TYPE process_resident_memory_bytes gauge\nprocess_resident_memory_bytes {resident}\n\
         # TYPE process_open_fds gauge\nprocess_open_fds {open_files}\n"
    )
}
