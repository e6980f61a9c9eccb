//! Searches, pages, retention and records.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_archive::Bucket;
use wheelhouse_base::{Clock, ClusterId, Timestamp};

use super::world::{HOUR, World, event, ids, limit};
use crate::{CLUSTER_SPOOL_BYTES, Event, Limit, Log, LogId, Missing, Query};

/// 1,000 events, ten a second, in 20 segments. An event's sequence is its ID plus one.
async fn filled() -> World {
    let world = World::new(0, CLUSTER_SPOOL_BYTES).await;
    assert_eq!(world.log.fill((0..1000).map(|id| event(id, time_of(id)))).await.unwrap(), 1000);
    world
}

fn time_of(id: usize) -> Timestamp {
    Timestamp::from_secs(1_800_000_000).plus(Duration::from_millis(100 * id as u64))
}

#[tokio::test(start_paused = true)]
async fn pages_in_both_directions_find_the_same_events_before_and_after_a_merge() {
    let world = filled().await;
    let query = Query { user: Some("user-7".into()), from: Some(time_of(107)), to: Some(time_of(807)), ..Query::default() };
    for lag in [HOUR, Duration::ZERO, Duration::ZERO] {
        world.bucket.faults.lock().listing_lag = lag;
        let mut reader = world.log.reader();
        let first = reader.page(&query, 0, limit(5)).await.unwrap();
        let rest = reader.page(&query, first.after, limit(5)).await.unwrap();
        assert_eq!((ids(&first.events), first.at_end), (vec![107, 207, 307, 407, 507], false));
        assert_eq!((ids(&rest.events), rest.at_end, rest.after), (vec![607, 707, 807], true, 1000));

        let newest = reader.page_before(&query, u64::MAX, limit(5)).await.unwrap();
        let older = reader.page_before(&query, newest.before, limit(5)).await.unwrap();
        assert_eq!((ids(&newest.events), newest.at_start, newest.last), (vec![407, 507, 607, 707, 807], false, 1000));
        assert_eq!((ids(&older.events), older.at_start, older.missing), (vec![107, 207, 307], true, None));

        let mut lines = Vec::new();
        assert_eq!(reader.scan(999, |line| lines.push(line.to_vec())).await.unwrap(), 1000);
        assert_eq!(lines, [event(999, time_of(999)).line]);
        assert_eq!(reader.page(&Query::default(), 0, Limit { events: 9, bytes: 1 }).await.unwrap().after, 1);
        world.log.merge().await.unwrap();
    }
    assert_eq!(world.bucket.names("/merged/").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn search_downloads_no_segment_outside_its_times() {
    let world = filled().await;
    // A reader that opened one of these would fail for lack of its key.
    for name in &world.bucket.names("/new/")[..10] {
        world.bucket.objects.lock().get_mut(name).unwrap().0 = vec![1; 64].into();
    }
    let mut reader = world.log.reader();
    let page = reader.page(&Query { from: Some(time_of(998)), ..Query::default() }, 0, limit(9)).await.unwrap();
    assert_eq!((ids(&page.events), page.missing), (vec![998, 999], None));
    assert!(reader.page(&Query::default(), 0, limit(9)).await.unwrap_err().to_string().ends_with("is encrypted with another key"));
}

#[tokio::test(start_paused = true)]
async fn page_stops_after_64_mib_unless_marks_rule_the_blocks_out() {
    let world = World::new(0, CLUSTER_SPOOL_BYTES).await;
    let line = format!(r#"{{"verb":"get","requestObject":"{}"}}"#, "x".repeat(1 << 20)).into_bytes();
    world.log.fill((0..70).map(|id| Event { time: time_of(id), line: line.clone() })).await.unwrap();
    let mut reader = world.log.reader();
    let unmarked = reader.page(&Query { group: Some("ops".into()), ..Query::default() }, 0, limit(1)).await.unwrap();
    assert!(unmarked.events.is_empty() && !unmarked.at_end && (60..=64).contains(&unmarked.after), "{}", unmarked.after);
    let marked = reader.page(&Query { verb: Some("delete".into()), ..Query::default() }, 0, limit(1)).await.unwrap();
    assert_eq!((marked.at_end, marked.after), (true, 70));
}

#[tokio::test(start_paused = true)]
async fn expired_and_lost_sequences_are_reported() {
    let world = filled().await;
    let (bucket, id) = (Bucket::new(world.bucket.clone()), world.log.id());
    let names = world.bucket.names("/new/");
    world.bucket.objects.lock().remove(&names[names.len() - 2]);
    let lost = Missing { first: 901, last: 950, expired: false };
    assert_eq!(world.read().await.1, [lost]);
    let newest = world.log.reader().page_before(&Query::default(), u64::MAX, limit(99)).await.unwrap();
    assert_eq!((newest.events.len(), newest.missing, newest.before), (50, Some(lost), 901));

    let size = world.log.catalog().await.unwrap().bytes();
    let ahead = world.clock.now().plus(31 * 24 * HOUR);
    assert_eq!(Log::expire(&bucket, id, 0, ahead).await.unwrap(), size, "a clock that is ahead deletes nothing");
    assert_eq!(Log::expire(&bucket, id, 0, world.clock.now()).await.unwrap(), size, "the last day stays");
    sleep(25 * HOUR).await;
    assert!(Log::expire(&bucket, id, 0, world.clock.now()).await.unwrap() < size);
    let (events, missing) = world.read().await;
    assert_eq!((events.len(), missing), (50, vec![Missing { first: 1, last: 950, expired: true }]));
    assert_eq!(world.log.last_sequence().await.unwrap(), 1000);
}

#[tokio::test(start_paused = true)]
async fn records_and_segments_survive_a_rotation_and_go_with_a_purge() {
    let world = filled().await;
    let (bucket, log) = (Bucket::new(world.bucket.clone()), &world.log);
    log.put_record("positions", b"7").await.unwrap();
    world.keys.lock().insert(0, [2; 32]);
    assert_eq!((log.get_record("positions").await.unwrap().unwrap(), world.read().await.0.len()), ("7".into(), 1000));
    assert_eq!(log.get_record("other").await.unwrap(), None);
    for name in ["", "..", "a/b"] {
        assert!(log.put_record(name, b"").await.is_err(), "{name}");
    }

    let cluster = ClusterId::system();
    Log::new(bucket.clone(), LogId::cluster(&cluster), Arc::new(|| vec![[3; 32]])).put_record("a", b"").await.unwrap();
    assert_eq!(Log::accounts(&bucket).await.unwrap().into_iter().map(|(uid, _)| uid).collect::<Vec<_>>(), ["a"]);
    Log::purge(&bucket, log.id()).await.unwrap();
    assert_eq!(world.bucket.names("/audit/").len(), 1);
    bucket.purge(&cluster).await.unwrap();
    assert!(world.bucket.names("/audit/").is_empty());
}
