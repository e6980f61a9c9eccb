//! Whole states cross a slow or unreliable link, and keep what has crossed it.

use std::time::Duration;

use bytes::Bytes;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::time::{Instant, sleep};
use wheelhouse_archive::Bucket;
use wheelhouse_base::Moment;
use wheelhouse_mvcc::Txn;

use crate::odd::{OddStore, lead, open};
use crate::world::World;

/// 2.6 Mbit/s.
const SLOW: u32 = 330_000;

/// Starts a cluster whose state has `records` of `bytes` that do not compress.
async fn start(bucket: &Bucket, number: u8, records: usize, bytes: usize) -> World {
    let (mut world, mut value) = (World::new(0), vec![0; bytes]);
    StdRng::seed_from_u64(0).fill_bytes(&mut value);
    let value = Bytes::from(value);
    for record in 0..records {
        world.write(Txn::default().put(format!("large/{record}"), value.clone())).await;
    }
    lead(&mut world, bucket, number);
    world
}

/// Fails the first `times` requests of one kind for the second part.
fn fail_second_part(store: &OddStore, failing: &'static str, mut times: u32) {
    store.fail(move |operation, name| {
        let fails = operation == failing && name.ends_with("/000001") && times > 0;
        times -= u32::from(fails);
        fails.then_some(503)
    });
}

#[tokio::test(start_paused = true)]
async fn retry_sends_only_the_unfinished_part_though_the_cluster_has_changed() {
    let (store, bucket) = open(OddStore::with_link(SLOW));
    fail_second_part(&store, "put", 3);
    let mut world = start(&bucket, 0, 5, 1 << 20).await;
    sleep(Duration::from_secs(10)).await;
    let latest = world.put("later", 120).await;
    assert_eq!(store.inner.puts.lock().iter().filter(|name| name.contains("/part/")).count(), 2);

    fail_second_part(&store, "get", 5);
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), latest);
}

#[tokio::test(start_paused = true)]
async fn retry_sends_a_finished_part_again_if_the_bucket_has_lost_it() {
    let (store, bucket) = open(OddStore::new());
    fail_second_part(&store, "put", u32::MAX);
    let world = start(&bucket, 0, 5, 1 << 20).await;
    sleep(Duration::from_secs(6)).await;
    assert_eq!(store.inner.names("/part/").len(), 1);
    store.inner.objects.lock().retain(|name, _| !name.contains("/part/"));
    store.fail(|_, _| None);
    sleep(Duration::from_secs(10)).await;
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), 6);
}

#[tokio::test(start_paused = true)]
async fn write_once_bucket_gets_its_backup_though_responses_are_lost() {
    let (store, bucket) = open(OddStore::new());
    store.fail(|operation, name| match operation {
        "replace" => Some(403),
        "stored" if name.contains("/part/") => Some(503),
        _ => None,
    });
    let world = start(&bucket, 0, 1, 100).await;
    sleep(Duration::from_secs(10)).await;
    assert_eq!((world.recall(Moment::Latest).await.unwrap(), world.archiver().problem()), (2, None));
}

#[tokio::test(start_paused = true)]
async fn many_states_all_finish_and_a_small_cluster_does_not_wait_for_them() {
    let (_, bucket) = open(OddStore::with_link(SLOW / 4));
    let mut large = Vec::new();
    for number in 1..=24 {
        large.push(start(&bucket, number, 1, 512 << 10).await);
    }
    sleep(Duration::from_secs(40)).await;
    let (small, began) = (start(&bucket, 0, 1, 100).await, Instant::now());
    small.archiver().flush().await.unwrap();
    // Each of its three uploads shares the link with four parts.
    assert!(began.elapsed() < Duration::from_secs(13), "{:?}", began.elapsed());
    assert!(large.iter().any(|world| !world.archiver().has_backup()));
    sleep(Duration::from_secs(200)).await;
    assert!(large.iter().all(|world| world.archiver().has_backup()));
}

#[tokio::test(start_paused = true)]
async fn flush_waits_for_a_slow_bucket_but_not_for_a_hanging_one() {
    let (store, bucket) = open(OddStore::with_link(SLOW / 10));
    let (mut world, began) = (start(&bucket, 0, 1, 1 << 20).await, Instant::now());
    let limit = Duration::from_secs(10);
    world.archiver().flush_unless_stalled(limit).await.unwrap().unwrap();
    assert!(began.elapsed() > 3 * limit);

    store.inner.faults.lock().max_delay = Duration::from_secs(1_000_000);
    world.put("a", 0).await;
    let began = Instant::now();
    assert!(world.archiver().flush_unless_stalled(limit).await.is_none());
    assert_eq!(began.elapsed().as_secs(), 10);
}

#[tokio::test(start_paused = true)]
async fn bucket_that_hangs_during_a_state_is_told_from_a_slow_one() {
    let (store, bucket) = open(OddStore::with_link(SLOW / 100));
    let world = start(&bucket, 0, 1, 1 << 20).await;
    sleep(Duration::from_secs(120)).await;
    assert!(world.archiver().problem().unwrap().ends_with("uploads are slow"));
    store.inner.faults.lock().max_delay = Duration::from_secs(1_000_000);
    sleep(Duration::from_secs(26)).await;
    assert!(world.archiver().problem().unwrap().ends_with("the backup bucket does not answer"));
}
