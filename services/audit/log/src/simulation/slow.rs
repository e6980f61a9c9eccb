//! Links and buckets that are slow, and still make progress.

use std::time::Duration;

use rand::SeedableRng;
use rand::distr::{Alphanumeric, SampleString};
use rand::rngs::StdRng;
use serde_json::json;
use tokio::time::{Instant, sleep};
use wheelhouse_base::Clock;

use super::world::{World, ids, limit};
use crate::{CLUSTER_SPOOL_BYTES, Query};

#[tokio::test(start_paused = true)]
async fn backlog_crosses_a_slow_link_in_small_batches_and_a_large_event_alone() {
    let (world, mut random) = (World::new(0, CLUSTER_SPOOL_BYTES).await, StdRng::seed_from_u64(0));
    world.control.lock().bytes_per_second = 10_000;
    for id in 0..100 {
        let line = json!({"id": id, "body": Alphanumeric.sample_string(&mut random, if id == 50 { 100_000 } else { 10_000 })});
        world.replicas[&1].spool.append(world.clock.now(), line.to_string().as_bytes()).unwrap();
    }
    world.control.lock().link_failures = 1.0;
    sleep(Duration::from_secs(5)).await;
    world.control.lock().link_failures = 0.0;
    world.drain(1).await;
    assert_eq!((ids(&world.read().await.0), world.causes()), (Vec::from_iter(0..100), Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn search_in_a_slow_bucket_returns_short_pages_that_cover_the_log() {
    let mut world = World::new(0, CLUSTER_SPOOL_BYTES).await;
    for _ in 0..20 {
        world.use_all().await;
    }
    world.bucket.faults.lock().max_delay = Duration::from_secs(2);
    let (query, within) = (Query::default(), Duration::from_secs(5));
    let (mut forwards, mut after, mut pages) = (Vec::new(), 0, 0);
    while forwards.len() < 60 {
        let began = Instant::now();
        let page = world.log.reader().within(within).page(&query, after, limit(1000)).await.unwrap();
        assert!(page.after > after && page.missing.is_none() && began.elapsed() < 4 * within);
        forwards.extend(ids(&page.events));
        (after, pages) = (page.after, pages + 1);
    }
    let (mut backwards, mut before) = (Vec::new(), u64::MAX);
    while backwards.len() < 60 {
        let page = world.log.reader().within(within).page_before(&query, before, limit(1000)).await.unwrap();
        assert!(page.before < before && page.missing.is_none() && page.events.len() < 60);
        backwards.splice(..0, ids(&page.events));
        before = page.before;
    }
    assert!(pages > 1);
    assert_eq!((forwards, backwards), (Vec::from_iter(0..60), Vec::from_iter(0..60)));
}
