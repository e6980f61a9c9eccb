//! Measures the link to each peer, for the operator.

use std::sync::Weak;
use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_runtime::Metrics;

use crate::bulk::STALL_TIMEOUT;
use crate::peers::Peers;

const PING_INTERVAL: Duration = Duration::from_secs(5);

/// Pings the hosts that are up. Unlike a beat, a ping waits behind Raft's frames.
pub async fn run(peers: Weak<Peers>) {
    loop {
        tokio::time::sleep(PING_INTERVAL).await;
        let Some(peers) = peers.upgrade() else { return };
        let hosts = peers.detector.lock().hosts();
        let pings = hosts.into_iter().filter(|host| peers.alive(host).is_some()).map(|host| {
            let (sent, ping) = (Instant::now(), peers.ping(&host));
            async move { (host, ping.await.map_or(STALL_TIMEOUT, |_| sent.elapsed())) }
        });
        let round_trips = futures::future::join_all(pings).await;
        *peers.round_trips.lock() = round_trips;
    }
}

impl Peers {
    pub fn report_links(&self, metrics: &Metrics) {
        for (host, round_trip) in self.round_trips.lock().iter() {
            let help = "Latest round trip to another host on Raft's connection, queues included.";
            metrics.gauge("wheelhouse_peer_round_trip_seconds", help, &[("peer", host.as_str())]).set(round_trip.as_secs_f64());
        }
        let hosts = self.detector.lock().hosts();
        for host in hosts {
            let (bytes, age) = self.lanes.backlog(&host);
            let peer = [("peer", host.as_str())];
            metrics.gauge("wheelhouse_peer_backlog_bytes", "Bulk data that waits for the link to another host.", &peer).set(bytes as f64);
            let help = "Time for which bulk data has been waiting for the link to another host.";
            metrics.gauge("wheelhouse_peer_backlog_seconds", help, &peer).set(age.as_secs_f64());
        }
    }
}
