//! Serves the test server's store over etcd's API.
//!
//! A test can then check an object's storage version, or plant one that validation would refuse.

use std::net::SocketAddr;
use std::sync::Arc;

use tonic::transport::Server;
use wheelhouse_etcd::Identity;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::accept;
use wheelhouse_store::Store;

use super::listen;
use crate::error::CliError;

/// Asks for no credentials, like the etcd that envtest starts.
pub async fn start(address: SocketAddr, store: Arc<dyn Store>, tasks: &Tasks) -> Result<(), CliError> {
    let incoming = accept::incoming(listen(address).await?);
    let etcd = wheelhouse_etcd::full(store, Identity::default());
    let router = Server::builder().add_routes(etcd.routes);
    tasks.spawn("lease-expiry", etcd.expiry.run());
    tasks.spawn("store", async move {
        if let Err(error) = router.serve_with_incoming(incoming).await {
            eprintln!("failed to serve the store: {error}");
        }
    });
    Ok(())
}
