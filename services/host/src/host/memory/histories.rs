//! Compresses the replicas' older history, one replica at a time and off Raft's threads.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_replication::ReplicatedStore;
use wheelhouse_runtime::Stop;

use crate::host::Host;

/// History stays whole for at least this long. By then, watches and the archive have read it.
const INTERVAL: Duration = Duration::from_secs(20);

/// Runs until stopped.
pub(crate) async fn pack(host: Arc<Host>, mut stop: Stop) {
    while stop.or(tokio::time::sleep(INTERVAL)).await.is_some() {
        let stores = host.groups.running();
        let pass = tokio::task::spawn_blocking(move || stores.iter().for_each(ReplicatedStore::pack_history));
        if let Some(Err(error)) = stop.or(pass).await {
            tracing::warn!(%error, "failed to compress the replicas' history; retrying");
        }
    }
}
