//! The requests that a group sends for lone writes, and between them.

use std::sync::Weak;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use tokio::time::sleep;
use wheelhouse_replication::{FrameReceiver, NotSent, PeerTransport};

use super::*;

/// Counts the frames that name a cluster, which are its requests. Beats and pings belong to the hosts.
struct Counting {
    transport: Arc<dyn PeerTransport>,
    cluster: ClusterId,
    frames: Arc<AtomicUsize>,
}

impl PeerTransport for Counting {
    fn attach(&self, receiver: Weak<dyn FrameReceiver>) {
        self.transport.attach(receiver);
    }

    fn send(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        let name = self.cluster.as_str().as_bytes();
        self.frames.fetch_add(usize::from(frame.windows(name.len()).any(|bytes| bytes == name)), Ordering::Relaxed);
        self.transport.send(to, frame)
    }

    fn send_beat(&self, to: &HostName, frame: Bytes) -> Result<(), NotSent> {
        self.transport.send_beat(to, frame)
    }
}

#[tokio::test(start_paused = true)]
async fn a_trickle_of_writes_needs_no_heartbeats_and_they_resume_after_it() {
    let (world, frames) = (World::new(3), Arc::new(AtomicUsize::new(0)));
    let (mut managers, mut stores) = (Vec::new(), Vec::new());
    for i in 0..3 {
        let transport = Arc::new(Counting { transport: world.network.host(host(i)), cluster: world.cluster.clone(), frames: frames.clone() });
        let disk = HostDisk::simulated(&world.disks[i]);
        let manager = GroupManager::new(HostParts { host: host(i), disk, transport, clock: Arc::new(ManualClock::default()) });
        stores.push(manager.start(world.spec(i, if i == 0 { world.founding() } else { Start::Join })).await.unwrap());
        managers.push(manager);
    }
    let first = leader(&stores).await;
    sleep(Duration::from_secs(2)).await;
    stores[first].commit(put("/k", "value")).await.unwrap();
    sleep(Duration::from_millis(100)).await;

    frames.store(0, Ordering::Relaxed);
    for _ in 0..20 {
        stores[first].commit(put("/k", "value")).await.unwrap();
        sleep(Duration::from_millis(400)).await;
    }
    // Each follower gets the entry, and then the commit.
    assert_eq!(frames.swap(0, Ordering::Relaxed), 20 * 2 * 2);

    sleep(Duration::from_millis(700)).await;
    assert!(frames.load(Ordering::Relaxed) >= 2, "both followers have got a heartbeat");
    sleep(Duration::from_secs(10)).await;
    assert_eq!(leader(&stores).await, first);
}
