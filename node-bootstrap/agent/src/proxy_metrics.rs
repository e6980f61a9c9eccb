//! Serves the agent's metrics where Prometheus looks for kube-proxy's.

use std::net::SocketAddr;

use wheelhouse_kubelet::node::machine;
use wheelhouse_runtime::metrics::Exposition;
use wheelhouse_runtime::status_server::{self, Page};
use wheelhouse_runtime::{Metrics, Tasks, accept};

/// Waits for the port if it is taken: a node works without its metrics.
pub async fn serve(address: SocketAddr, metrics: Metrics, tasks: Tasks) {
    let Some(listener) = tasks.stop_signal().or(accept::listen_when_free(address, "kube-proxy metrics")).await else { return };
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
