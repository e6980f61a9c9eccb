//! Spaces out each cluster's new connections before they reach a host.
//!
//! A connection costs the endpoint, the kernel and the host's accept loop some work before the host knows whose CPU budget to charge. A thousand at
//! once would fill the queues that all clusters share. Here they wait as idle sockets instead:
//!
//! ```text
//! ClientHello --> queue of the cluster and client address --> queue of the cluster --> connect to a replica
//! ```
//!
//! Connections wait instead of failing, because many nodes behind one NAT address reconnect at the same time. An address has one connection in its
//! cluster's queue at a time, so addresses take turns and a flood from one does not lock the others out.
//!
//! Not chosen: a limit on unanswered handshakes. One frozen host would use it up, and block the way to the other replicas.

use std::collections::HashMap;
use std::net::IpAddr;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};
use wheelhouse_base::ClusterId;

/// One address may use this fraction of its cluster's rate, as of a replica's handshake slots.
const ADDRESS_DIVISOR: u32 = 4;

/// How far a queue may run ahead of its rate. At the default rate, 16 connections of one address do not wait.
const BURST: Duration = Duration::from_millis(30);

/// Holds the time at which the rate will have paid for all connections so far. tokio's mutex is the queue: it is first in, first out, and a waiter
/// that is dropped gives up its place.
type Queue = Arc<Mutex<Instant>>;

/// A cluster's own queue has no address.
type Key = (ClusterId, Option<IpAddr>);

#[derive(Default)]
pub(crate) struct Pacing {
    queues: parking_lot::Mutex<HashMap<Key, Queue>>,
}

impl Pacing {
    /// Waits until `client` may open another connection to `cluster`. A wait that is cancelled costs the others nothing.
    pub(crate) async fn wait(&self, cluster: &ClusterId, client: IpAddr, per_second: NonZeroU32) {
        let interval = Duration::from_secs(1) / per_second.get();
        let address_queue = self.queue((cluster.clone(), Some(client)));
        let mut address_paid_at = address_queue.lock().await;
        wait_for_turn(*address_paid_at).await;

        let cluster_queue = self.queue((cluster.clone(), None));
        let mut cluster_paid_at = cluster_queue.lock().await;
        wait_for_turn(*cluster_paid_at).await;

        let now = Instant::now();
        *address_paid_at = now.max(*address_paid_at) + interval * ADDRESS_DIVISOR;
        *cluster_paid_at = now.max(*cluster_paid_at) + interval;
    }

    fn queue(&self, key: Key) -> Queue {
        let now = Instant::now();
        let mut queues = self.queues.lock();
        if queues.len() == queues.capacity() {
            queues.retain(|_, queue| Arc::strong_count(queue) > 1 || queue.try_lock().is_ok_and(|paid_at| *paid_at > now));
            // Room for as many again keeps sweeps rare.
            let kept = queues.len();
            queues.reserve(kept);
        }
        Arc::clone(queues.entry(key).or_insert_with(|| Arc::new(Mutex::new(now))))
    }
}

async fn wait_for_turn(paid_at: Instant) {
    // A timer that is already due would still wait for tokio's next tick.
    if paid_at > Instant::now() + BURST {
        sleep_until(paid_at - BURST).await;
    }
}

#[cfg(test)]
mod tests {
    use tokio::task::JoinSet;
    use tokio::time::sleep;

    use super::*;

    fn pacing() -> Arc<Pacing> {
        Arc::default()
    }

    /// Starts `count` connections from each address. Each task returns how many milliseconds it waited, in virtual time.
    fn connect(pacing: &Arc<Pacing>, cluster: u64, addresses: std::ops::Range<u32>, count: usize) -> JoinSet<u128> {
        let began = Instant::now();
        let one = |address: u32| {
            let pacing = Arc::clone(pacing);
            async move {
                pacing.wait(&ClusterId::from_random(cluster), IpAddr::from(address.to_be_bytes()), NonZeroU32::new(2000).unwrap()).await;
                began.elapsed().as_millis()
            }
        };
        addresses.flat_map(|address| std::iter::repeat_n(address, count)).map(one).collect()
    }

    async fn longest(connections: JoinSet<u128>) -> u128 {
        connections.join_all().await.into_iter().max().unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_from_one_address_delays_neither_other_addresses_nor_other_clusters() {
        let pacing = pacing();
        let flood = connect(&pacing, 1, 0..1, 1000);
        sleep(Duration::from_millis(100)).await;
        assert_eq!(longest(connect(&pacing, 1, 1..2, 16)).await, 0);
        assert_eq!(longest(connect(&pacing, 2, 0..1, 16)).await, 0);
        assert_eq!(longest(flood).await, (1000 - 16) * 2);
    }

    #[tokio::test(start_paused = true)]
    async fn many_addresses_take_turns_at_the_clusters_rate() {
        let pacing = pacing();
        let flood = connect(&pacing, 1, 0..20, 100);
        sleep(Duration::from_millis(100)).await;
        assert!(longest(connect(&pacing, 1, 20..21, 1)).await <= 11, "it waits for one connection of each address");
        assert_eq!(longest(flood).await, 970);
    }

    #[tokio::test(start_paused = true)]
    async fn clients_that_give_up_free_their_places() {
        let pacing = pacing();
        let mut flood = connect(&pacing, 1, 0..1, 1000);
        sleep(Duration::from_millis(100)).await;
        flood.shutdown().await;
        assert!(longest(connect(&pacing, 1, 0..1, 1)).await <= 2);
    }

    #[tokio::test(start_paused = true)]
    async fn idle_queues_are_removed() {
        let pacing = pacing();
        for round in 0..100 {
            longest(connect(&pacing, 1, round * 10..(round + 1) * 10, 1)).await;
            sleep(BURST).await;
        }
        assert!(pacing.queues.lock().len() < 50);
    }
}
