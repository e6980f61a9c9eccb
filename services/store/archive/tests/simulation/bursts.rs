//! The moment before a burst stays restorable, though the burst pushes it out of the store's history.

use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_base::{Clock, Moment};
use wheelhouse_mvcc::Txn;
use wheelhouse_store::Store;

use crate::archived;
use crate::world::World;

#[tokio::test(start_paused = true)]
async fn mass_deletion_is_uploaded_before_the_history_is_compacted() {
    let mut world = archived().await;
    for number in 0..5 {
        world.write(Txn::default().put(format!("{number}"), vec![0; 1 << 20])).await;
    }
    sleep(Duration::from_secs(10)).await;
    let just_before = world.put("small", 1).await;
    for number in 0..5 {
        world.write(Txn::default().delete(format!("{number}"))).await;
    }
    sleep(Duration::from_millis(200)).await;
    world.compact().await;
    sleep(Duration::from_secs(10)).await;
    assert_eq!(world.recall(Moment::Revision(just_before)).await.unwrap(), just_before);
}

#[tokio::test(start_paused = true)]
async fn changes_that_leave_the_history_during_a_slow_upload_are_archived() {
    let mut world = archived().await;
    world.bucket.faults.lock().max_delay = Duration::from_secs(600);
    let uploading = world.put("uploading", 6).await;
    world.bucket.faults.lock().max_delay = Duration::ZERO;
    let compacted = world.put("compacted", 1).await;
    world.put("kept", 1).await;
    world.trim().await;
    assert!(world.recall(Moment::Revision(uploading)).await.is_err(), "the upload is under way");
    let last = world.put("last", 1300).await;
    assert_eq!(world.spans().await, [(2, last)]);
    assert_eq!(world.recall(Moment::Revision(compacted)).await.unwrap(), compacted);
}

/// Bases and segments share a task, so no segment is written while a base computes.
#[tokio::test(start_paused = true)]
async fn base_gives_way_after_each_part() {
    let mut world = World::new(0);
    for number in 0..16 {
        world.write(Txn::default().put(format!("{number}"), vec![0; 1 << 20])).await;
    }
    let state = world.store.snapshot();
    let mut saving = world.archive.save(&state, world.clock.now());
    for _part in 0..4 {
        assert!(futures::poll!(&mut saving).is_pending());
    }
    saving.await.unwrap();
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), state.revision());
}

#[tokio::test(start_paused = true)]
async fn idle_time_before_lost_changes_stays_reachable() {
    let mut world = archived().await;
    let idle = world.clock.now();
    sleep(Duration::from_millis(1)).await;
    world.bucket.faults.lock().failures = 1.0;
    let lost = world.clock.now();
    world.put("lost", 1).await;
    world.put("last", 1).await;
    world.compact().await;
    world.bucket.faults.lock().failures = 0.0;
    sleep(Duration::from_secs(10)).await;
    assert_eq!(world.recall(Moment::Time(idle)).await.unwrap(), 2);
    assert!(world.recall(Moment::Time(lost)).await.is_err());
}
