//! Turns what the watchdog finds into strikes, stores them, and restarts a host that has lost a thread.

use std::sync::Arc;
use std::time::{Duration, Instant};

use wheelhouse_backup::keys;
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_runtime::ticks::tick;
use wheelhouse_runtime::watchdog::{Failure, Runaway};
use wheelhouse_store::Store;

use super::strike::Strike;
use crate::host::Host;

const INTERVAL: Duration = Duration::from_secs(1);

/// The CPU time after which a reconcile counts as endless. The longest that ends, in a cluster of 150,000 pods, takes a few seconds.
const PATIENCE: Duration = Duration::from_secs(30);

/// A host restarts once all its peers have been up for so long, because the same cluster may just have restarted one of them.
const PEERS_UP: Duration = Duration::from_secs(10);

/// It does not wait longer for a peer that is down.
const MAX_RESTART_DELAY: Duration = Duration::from_secs(10 * 60);

/// Returns when the process must restart.
pub(crate) async fn until_restart(host: &Host) {
    // When a thread was first lost, and since when all peers are up.
    let mut lost: Option<(Instant, Instant)> = None;
    loop {
        tick(INTERVAL).await;
        let now = Instant::now();
        for Runaway { budget, subject, failure } in host.lanes.watchdog.runaways(PATIENCE) {
            if !matches!(failure, Failure::Panicked(_)) {
                lost.get_or_insert((now, now));
            }
            let owner = host.running().into_values().find(|replica| replica.meters.cpu.as_ref().is_some_and(|own| own.has_same_owner(&budget)));
            if let Some(replica) = owner {
                host.runaways.add(&replica.id.cluster, Strike::of_controller(&replica.store, &subject, &failure));
            }
        }
        if let Some((since, peers_up)) = &mut lost {
            if !host.groups.reaches_all_peers() {
                *peers_up = now;
            }
            if now >= *peers_up + PEERS_UP || now >= *since + MAX_RESTART_DELAY {
                return;
            }
        }
    }
}

/// Writes each strike into its cluster's store, as soon as a replica here can.
pub(crate) async fn store_strikes(host: Arc<Host>) {
    loop {
        tick(INTERVAL).await;
        for (cluster, strike) in host.runaways.pending() {
            let write = Command::Txn { txn: Txn::default().put(strike.key(), keys::encode(&strike)), fence: None };
            let is_stored = match host.replicas_of(&cluster).pop() {
                Some(replica) => replica.store.commit(write).await.is_ok(),
                None => false,
            };
            host.runaways.remove(is_stored.then_some(&strike));
        }
    }
}
