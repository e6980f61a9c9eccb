//! A follower that was away: whether it gets the log or a snapshot.

use std::sync::Weak;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use wheelhouse_replication::{FrameReceiver, MemoryTransport, NotSent, PeerTransport};

use super::*;

const MIB: usize = 1 << 20;

/// Adds up the bytes that a host sends.
struct Counting(Arc<MemoryTransport>, Arc<AtomicUsize>);

impl PeerTransport for Counting {
    fn attach(&self, receiver: Weak<dyn FrameReceiver>) {
        self.0.attach(receiver);
    }

    fn send(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        self.1.fetch_add(frame.len(), Ordering::Relaxed);
        self.0.send(to, frame)
    }
}

/// The bytes that a follower needs after it has missed 400 small writes to a store of `mebibytes`.
async fn bytes_to_catch_up(mebibytes: usize) -> usize {
    let (world, sent) = (World::new(3), Arc::new(AtomicUsize::new(0)));
    let (mut managers, mut stores) = (Vec::new(), Vec::new());
    for i in 0..3 {
        let transport = Arc::new(Counting(world.network.host(host(i)), sent.clone()));
        let parts = HostParts { host: host(i), disk: HostDisk::simulated(&world.disks[i]), transport, clock: Arc::new(ManualClock::default()) };
        managers.push(GroupManager::with_limits(parts, Limits { log: LogLimits { entries: 100, kept: 20 }, ..Limits::default() }));
        stores.push(managers[i].start(world.spec(i, if i == 0 { world.founding() } else { Start::Join })).await.unwrap());
    }
    let first = leader(&stores).await;
    for key in 0..mebibytes {
        stores[first].commit(put(&format!("/large/{key}"), &"x".repeat(MIB))).await.unwrap();
    }
    let away = (first + 1) % 3;
    stores[away].barrier().await.unwrap();
    managers[away].stop(&world.id(away)).await;
    for key in 0..400 {
        stores[first].commit(put(&format!("/small/{key}"), "1")).await.unwrap();
    }
    // Virtual time, for the log's maintenance.
    tokio::time::sleep(Duration::from_secs(5)).await;
    sent.store(0, Ordering::Relaxed);
    let back = managers[away].start(world.spec(away, Start::Resume)).await.unwrap();
    assert_eq!(back.barrier().await.unwrap().len(), mebibytes + 400);
    sent.load(Ordering::Relaxed)
}

#[tokio::test(start_paused = true)]
async fn small_store_purges_by_entries_and_sends_a_snapshot_in_parts() {
    assert!(bytes_to_catch_up(3).await > 3 * MIB);
}

#[tokio::test(start_paused = true)]
async fn large_store_keeps_its_log_for_a_follower() {
    assert!(bytes_to_catch_up(12).await < MIB);
}
