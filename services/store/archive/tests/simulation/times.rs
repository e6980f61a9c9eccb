//! A time restores the state of that time, or is refused.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::sleep;
use wheelhouse_archive::{Archiver, ArchiverParts};
use wheelhouse_base::{Clock, Moment, Point, Revision};
use wheelhouse_mvcc::KeyValue;

use crate::archived;
use crate::world::HEARTBEAT;

const SECOND: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn restart_during_an_outage_refuses_the_forgotten_times_and_keeps_their_revisions() {
    let mut world = archived().await;
    world.bucket.faults.lock().failures = 1.0;
    let good = world.put("good", 1).await;
    let forgotten = world.clock.now();
    sleep(SECOND).await;
    let bad = world.put("bad", 1).await;
    world.restart().await;
    let restarted = world.clock.now();
    sleep(SECOND).await;
    world.bucket.faults.lock().failures = 0.0;
    let later = world.put("later", 10).await;

    assert_eq!(world.spans().await, [(2, 2), (good, later)]);
    assert!(world.recall(Moment::Time(forgotten)).await.is_err());
    assert_eq!(world.recall(Moment::Revision(good)).await.unwrap(), good);
    assert_eq!(world.recall(Moment::Time(restarted)).await.unwrap(), bad);
}

#[tokio::test(start_paused = true)]
async fn restart_with_only_heartbeats_waiting_ends_no_period() {
    let mut world = archived().await;
    world.put(HEARTBEAT, 10).await;
    world.restart().await;
    let later = world.put("later", 10).await;
    assert_eq!(world.spans().await, [(2, later)]);
}

#[tokio::test(start_paused = true)]
async fn idle_time_before_a_group_was_rebuilt_stays_reachable() {
    let mut world = archived().await;
    let idle = world.clock.now();
    sleep(SECOND).await;
    let rebuilt_from = Some(Point { revision: 2, time: world.clock.now() });
    world.put("founded", 1).await;
    Archiver::new(ArchiverParts { founded: 1, rebuilt_from, ..world.parts() }).flush().await.unwrap();
    assert_eq!(world.recall(Moment::Time(idle)).await.unwrap(), world.revision_at(idle));
}

#[tokio::test(start_paused = true)]
async fn changes_of_a_range_come_once_and_in_order_across_leaders() {
    let mut world = archived().await;
    let after = world.put("before", 10).await;
    let a = world.put("a", 10).await;
    world.restart().await;
    let b = world.put("b", 0).await;
    world.put("beyond", 10).await;
    let mut seen = Vec::new();
    let mut visit = |revision: Revision, records: &[&KeyValue]| {
        seen.push((revision, records[0].key.clone()));
        true
    };
    world.archive.changes(after, b, &mut visit).await.unwrap();
    assert_eq!(seen, [(a, Bytes::from("a")), (b, Bytes::from("b"))]);
}
