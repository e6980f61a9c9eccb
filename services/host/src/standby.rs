//! Keeps the followers of a large cluster ready to run its controllers.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_controllers::Standby;
use wheelhouse_store::Store;

use crate::host::Host;
use crate::replica::Replica;

/// A pod that starts within this time is decoded once. It also keeps the first refresh away from a restarted host's catching up.
const REFRESH_INTERVAL: Duration = Duration::from_secs(20);

/// Runs until the replica's orders end. Sets no timer while the operator does not allow a large cluster.
pub(crate) async fn keep_ready(host: Arc<Host>, replica: Arc<Replica>) {
    let mut orders = replica.orders();
    while orders.wait_for(|orders| crate::limits::may_grow(&orders.limits)).await.is_ok() {
        tokio::time::sleep(REFRESH_INTERVAL).await;
        // A new leader waits for a refresh that has begun, because it would repeat the same work.
        let mut standby = replica.standby.lock().await;
        let is_large = crate::limits::may_grow(&orders.borrow().limits) && replica.meters.nodes() > 0;
        if !is_large || host.memory.is_low() || replica.store.leadership().borrow().here {
            *standby = Standby::default();
            continue;
        }
        let registry = host.registry(&replica.id.cluster);
        replica.server.cpu().compute("feed", || standby.refresh(&replica.store.snapshot(), registry)).await;
    }
}
