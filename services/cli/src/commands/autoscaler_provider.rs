//! `wheelhouse node-group externalgrpc`: serves a cluster's node groups to cluster-autoscaler.

use std::net::SocketAddr;

use tokio::net::TcpListener;
use wheelhouse_node_groups::externalgrpc;
use wheelhouse_tenant_client::Api;

use crate::error::CliError;
use crate::output;

/// Runs until SIGINT or SIGTERM.
pub async fn run(api: Api, cluster: &str, listen: SocketAddr) -> Result<(), CliError> {
    if !listen.ip().is_loopback() {
        let advice = "the server does not authenticate its clients; run it in cluster-autoscaler's pod";
        return Err(CliError::Usage(format!("--listen must be a loopback address: {advice}")));
    }
    // A wrong key or name fails here, and not in cluster-autoscaler's log.
    api.cluster(cluster).await?;
    let cannot_listen = |error| CliError::Failed(format!("cannot listen on {listen}: {error}"));
    let listener = TcpListener::bind(listen).await.map_err(cannot_listen)?;
    let address = listener.local_addr().map_err(cannot_listen)?;
    output::print_text(&format!("Serving the node groups of cluster {cluster} on {address}\n"));
    let stop = async {
        // Without signal handlers, the signals' default action ends the process.
        if wheelhouse_runtime::shutdown::requested().await.is_err() {
            std::future::pending::<()>().await;
        }
    };
    externalgrpc::serve(api, cluster, listener, stop).await.map_err(|error| CliError::Failed(format!("failed to serve gRPC: {error}")))
}
