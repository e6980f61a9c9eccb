//! A disk reports how long its writes take, also while one hangs.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use wheelhouse_base::{ClusterId, ReplicaId};
use wheelhouse_rocks::{DataKey, Expect, GroupId, HostDisk, Latency, MemoryDisk};

#[tokio::test(start_paused = true)]
async fn a_hung_probe_is_visible_until_it_ends() {
    let (platter, seconds) = (MemoryDisk::default(), Duration::from_secs);
    let disk = HostDisk::simulated(&platter);
    platter.set_sync_delay(seconds(60));
    disk.probe();
    tokio::time::sleep(seconds(45)).await;
    assert_eq!(disk.latency(), Latency { outstanding: seconds(45), ..Latency::default() });
    tokio::time::sleep(seconds(20)).await;
    assert_eq!(disk.latency(), Latency { outstanding: Duration::ZERO, last_sync: seconds(60), since_sync: Some(seconds(5)) });
}

#[tokio::test]
async fn probes_around_flushes_and_restarts_lose_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let id = |n| GroupId::new(ClusterId::system(), ReplicaId(n));
    for start in 0..3 {
        let disk = HostDisk::open(folder.path()).unwrap();
        assert_eq!(disk.groups().unwrap().len() as u64, 2 * start);
        for n in [2 * start, 2 * start + 1] {
            disk.probe();
            disk.drain().await;
            disk.flush_buffers().unwrap();
            disk.group(&id(n), DataKey::random(), Expect::MayBeNew).unwrap();
        }
        disk.probe();
    }
}
