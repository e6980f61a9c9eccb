//! Turns what the watchdog finds into strikes, stores them, and restarts a host that has lost a thread.

use std::sync::Arc;
use std::time::{Duration, Instant};

use wheelhouse_backup::keys;
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_runtime::ticks::tick;
use wheelhouse_runtime::watchdog::Runaway;
use wheelhouse_store::Store;

use crate::host::Host;

const INTERVAL: Duration = Duration::from_secs(1);

/// The CPU time after which a reconcile counts as endless. The longest that ends, in a cluster of 150,000 pods, takes a few seconds.
const PATIENCE: Duration = Duration::from_secs(30);

/// A host restarts once all its peers have been up for so long, because the same cluster may just have restarted one of them.
const PEERS_UP: Duration = Duration::from_secs(10);

/// Added for each host with a lower name. Two clusters may get the same manifest at once, and their leaders' hosts must not restart together.
const STAGGER: Duration = Duration::from_secs(5);

/// It does not wait longer for a peer that is down.
const MAX_RESTART_DELAY: Duration = Duration::from_secs(10 * 60);

/// Returns when the process must restart.
pub(crate) async fn until_restart(host: &Host) {
    // When a thread was first lost, and since when all peers are up.
    let mut lost: Option<(Instant, Instant)> = None;
    loop {
        tick(INTERVAL).await;
        let now = Instant::now();
        for Runaway { cluster, subject, failure } in host.lanes.watchdog.runaways(PATIENCE) {
            host.runaways.add(&cluster, host.replicas_of(&cluster).first().map(Arc::as_ref), &subject, &failure);
        }
        if host.runaways.has_lost_thread() {
            let (since, peers_up) = lost.get_or_insert((now, now));
            let place = host.routes.hosts().iter().filter(|other| other.name < host.file.name).count();
            if !host.groups.reaches_all_peers() {
                *peers_up = now;
            }
            if now >= *peers_up + PEERS_UP + STAGGER.mul_f64(place as f64) || now >= *since + MAX_RESTART_DELAY {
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
