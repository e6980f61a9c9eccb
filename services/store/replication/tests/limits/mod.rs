//! History, quota and disk limits, and groups of mixed builds. Time is virtual.

use bytes::Bytes;
use wheelhouse_mvcc::{DeleteRange, KeyRange, Op, OpOutcome, Range};
use wheelhouse_replication::MAX_FRAME_BYTES;
use wheelhouse_store::{CommitError, WatchError};

use super::*;

/// Lets adverts and maintenance take effect.
async fn settle() {
    tokio::time::sleep(Duration::from_secs(3)).await;
}

async fn write(store: &ReplicatedStore, key: &str, bytes: usize) -> Result<Outcome, CommitError> {
    store.commit(put(key, &"x".repeat(bytes))).await
}

fn delete(key: &'static str) -> Command {
    Command::Txn { txn: Txn::default().delete(key), fence: None }
}

#[tokio::test(start_paused = true)]
async fn rewriting_a_large_value_keeps_history_bounded_and_other_watches_open() {
    const HOT: &str = "/registry/core/configmaps/hot";
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let store = &stores[leader(&stores).await];
    let mut pods = store.watch(KeyRange::prefix("/registry/core/pods/"), 1).unwrap();
    let mut stalled = store.watch(KeyRange::key(HOT), 1).unwrap();
    for _ in 0..3 {
        write(store, HOT, 1 << 20).await.unwrap();
    }
    stalled.next().await.unwrap();
    let early_version = Arc::downgrade(store.snapshot().get(HOT.as_bytes()).unwrap());
    for _ in 0..80 {
        write(store, HOT, 1 << 20).await.unwrap();
        assert!(stores.iter().all(|store| store.snapshot().memory().history < 68 << 20));
    }
    write(store, "/registry/core/pods/a", 1).await.unwrap();
    assert_eq!(pods.next().await.unwrap().events[0].kv.key, "/registry/core/pods/a");
    tokio::time::sleep(Duration::from_secs(60)).await;
    assert!(early_version.upgrade().is_none(), "the stalled watch pins a compacted version");
    assert!(matches!(stalled.next().await, Err(WatchError::Lagged)));
    assert!(stores.iter().all(|store| store.is_parked() && store.snapshot().memory().history > 56 << 20));
}

#[tokio::test(start_paused = true)]
async fn follower_returns_more_records_than_a_frame_holds() {
    const RECORDS: usize = (MAX_FRAME_BYTES >> 20) + 1;
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let follower = &stores[(leader(&stores).await + 1) % 3];
    for number in 0..RECORDS {
        write(follower, &format!("/large/{number}"), 1 << 20).await.unwrap();
    }
    let (range, stored) = (KeyRange::prefix("/large/"), follower.barrier().await.unwrap());
    let records: Vec<_> = stored.records(&range).cloned().collect();
    let success = vec![Op::Range(Range::of(range.clone())), Op::Delete(DeleteRange { range, prev_kv: true })];
    let outcome = follower.commit(Command::Txn { txn: Txn { success, ..Txn::default() }, fence: None }).await.unwrap();
    let expected = [OpOutcome::Range { kvs: records.clone(), more: false, count: RECORDS }, OpOutcome::Delete { deleted: RECORDS, prevs: records }];
    assert!(matches!(outcome, Outcome::Txn(txn) if txn.responses == expected));
}

#[tokio::test(start_paused = true)]
async fn command_larger_than_a_frame_is_refused_and_its_group_continues() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let value = Bytes::from(vec![0; 1 << 20]);
    let txn = (0..=MAX_FRAME_BYTES >> 20).fold(Txn::default(), |txn, number| txn.put(format!("/{number}"), value.clone()));
    for store in &stores {
        assert!(matches!(store.commit(Command::Txn { txn: txn.clone(), fence: None }).await, Err(CommitError::TooLarge { .. })));
        write(store, "/small", 1).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn full_quota_refuses_growth_and_admits_cleanup() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    write(&stores[0], "/large", 500_000).await.unwrap();
    stores.iter().for_each(|store| store.set_quota(100_000));
    settle().await;
    for store in &stores {
        assert!(matches!(write(store, "/large", 510_000).await, Err(CommitError::QuotaExceeded)));
        assert_eq!(store.space_alarms().len(), 3);
    }
    write(&stores[0], "/within-two-percent", 1_500).await.unwrap();
    assert!(matches!(write(&stores[0], "/beyond", 1_500).await, Err(CommitError::QuotaExceeded)));
    write(&stores[1], "/large", 501_000).await.expect("a deletion timestamp fits");
    stores[1].commit(delete("/large")).await.unwrap();
    write(&stores[2], "/beyond", 50_000).await.unwrap();
    assert_eq!(stores[2].barrier().await.unwrap().len(), 2);
    assert_eq!(stores[2].space_alarms(), []);
}

#[tokio::test(start_paused = true)]
async fn leader_stops_filling_the_disk_of_a_follower() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let store = &stores[first];
    let follower = (first + 1) % 3;
    write(store, "/large", 100_000).await.unwrap();

    world.disks[follower].set_full(true);
    settle().await;
    assert_eq!(store.space_alarms(), [ReplicaId(follower as u64)]);
    assert!(matches!(write(store, "/large", 100_000).await, Err(CommitError::DiskFull)));
    write(store, "/lease", 500).await.unwrap();

    world.disks[follower].set_free(1 << 20);
    settle().await;
    assert!(matches!(write(store, "/lease", 500).await, Err(CommitError::DiskFull)));
    store.commit(delete("/large")).await.unwrap();

    world.network.down(&host(follower));
    write(store, "/large", 100_000).await.expect("a host that is down does not block writes");
}

#[tokio::test(start_paused = true)]
async fn leader_stops_growth_and_shortens_history_for_a_follower_that_is_short_of_memory() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let (store, follower) = (&stores[first], &managers[(first + 1) % 3]);
    store.set_history_limit(4 << 20);
    write(store, "/large", 500_000).await.unwrap();

    follower.set_memory_ceiling(Some(400_000));
    settle().await;
    assert!(store.is_at_memory_ceiling());
    assert!(matches!(write(store, "/more", 100_000).await, Err(CommitError::QuotaExceeded)));
    for _ in 0..8 {
        write(store, "/large", 500_000).await.unwrap();
    }
    settle().await;
    assert!(stores.iter().all(|store| store.snapshot().memory().history < 2 << 20));
    assert_eq!(store.history_limit(), 400_000);
    for step in 1..=50 {
        write(store, "/large", 500_000 + step * 8000).await.unwrap();
    }
    assert!(matches!(write(store, "/large", 908_000).await, Err(CommitError::QuotaExceeded)), "small updates add up to the ceiling at most");

    follower.set_memory_ceiling(None);
    settle().await;
    write(store, "/more", 100_000).await.unwrap();
    assert_eq!(store.history_limit(), 4 << 20);
}
