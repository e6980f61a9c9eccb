//! When the state of a bulk load reaches the disk.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_base::{ClusterId, ReplicaId};
use wheelhouse_mvcc::{Command, State, Txn};
use wheelhouse_rocks::{BULK_BYTES, DataKey, Expect, GroupDisk, GroupId, HostDisk, MemoryDisk, StateWrite};

/// A group's disk with its live state, in which each log entry is one put.
struct Replica {
    disk: GroupDisk,
    state: State,
    index: u64,
}

impl Replica {
    fn on(host: &Arc<HostDisk>, number: u64) -> Self {
        let id = GroupId::new(ClusterId::from_random(number), ReplicaId(0));
        Self { disk: host.group(&id, DataKey::random(), Expect::MayBeNew).unwrap(), state: State::new(), index: 0 }
    }

    fn simulated() -> Self {
        Self::on(&HostDisk::simulated(&MemoryDisk::default()), 1)
    }

    fn put(&mut self, key: u64, bytes: usize) {
        self.index += 1;
        let txn = Txn::default().put(key.to_string(), vec![0; bytes]);
        let batch = self.state.apply(&Command::Txn { txn, fence: None }, 1).batch.unwrap();
        let (puts, header) = (vec![batch.events[0].kv.clone()], Some(self.state.root().header()));
        let write = StateWrite { puts, batches: vec![batch], header, applied: Bytes::from(self.index.to_string()), ..StateWrite::default() };
        self.disk.queue_state(0, write, self.index);
    }

    fn load(&mut self, keys: RangeInclusive<u64>) {
        keys.for_each(|key| self.put(key, BULK_BYTES));
    }

    /// The last entry that the state on disk includes.
    async fn written(&self) -> u64 {
        self.disk.disk().drain().await;
        self.disk.boot().unwrap().applied.map_or(0, |index| str::from_utf8(&index).unwrap().parse().unwrap())
    }
}

#[tokio::test]
async fn small_writes_wait_only_behind_a_load() {
    let mut replica = Replica::simulated();
    replica.put(1, 10);
    replica.load(2..=3);
    replica.put(4, 10);
    assert_eq!(replica.written().await, 1);

    for index in 2..=4 {
        assert!(replica.disk.release_oldest());
        assert_eq!(replica.written().await, index);
    }
    assert!(!replica.disk.release_oldest());
    replica.put(5, 10);
    assert_eq!((replica.written().await, replica.disk.held_bytes()), (5, 0));
    assert_eq!(replica.disk.load(0).unwrap().root().len(), 5);
}

#[tokio::test]
async fn purge_first_writes_the_state_of_the_entries_that_it_removes() {
    let mut replica = Replica::simulated();
    replica.load(1..=4);
    replica.disk.purge(2, b"", Box::new(drop));
    assert_eq!(replica.written().await, 2);
}

#[tokio::test]
async fn direct_write_does_not_overtake_held_ones() {
    let mut replica = Replica::simulated();
    replica.load(1..=2);
    replica.disk.write_state(0, &StateWrite { applied: Bytes::from_static(b"3"), ..StateWrite::default() }, None);
    assert_eq!(replica.written().await, 3);
    assert_eq!(replica.disk.load(0).unwrap().root().len(), 2);
}

#[tokio::test]
async fn snapshot_discards_what_is_held_of_the_former_state() {
    let mut replica = Replica::simulated();
    replica.load(1..=2);
    let generation = replica.disk.begin_generation();
    replica.disk.switch_generation(0, generation, b"9", Box::new(drop));
    assert!(!replica.disk.release_oldest());
    assert_eq!((replica.written().await, replica.disk.boot().unwrap().generation), (9, generation));
}

#[tokio::test]
async fn rewriting_the_same_record_holds_little() {
    let mut replica = Replica::simulated();
    for _ in 0..8 {
        replica.load(1..=1);
        assert!(replica.disk.held_bytes() < 3 * BULK_BYTES);
    }
}

#[tokio::test]
async fn groups_of_a_host_together_hold_a_quarter_of_its_reserve() {
    let folder = tempfile::tempdir().unwrap();
    let host = HostDisk::open_reserving(folder.path(), Some(18 * BULK_BYTES as u64)).unwrap();
    let (mut first, mut second) = (Replica::on(&host, 1), Replica::on(&host, 2));
    first.load(1..=4);
    second.load(1..=2);
    assert_eq!((first.written().await, second.written().await), (0, 2));

    first.disk.close();
    second.load(3..=6);
    assert_eq!(second.written().await, 2);
}
