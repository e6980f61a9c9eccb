//! Idle clusters cost few requests, and their losses are still found.

use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_archive::Bucket;
use wheelhouse_base::Moment;
use wheelhouse_runtime::Metrics;

use crate::DAY;
use crate::odd::{OddStore, lead, open};
use crate::world::World;

const CLUSTERS: u8 = 40;

/// The host's polls of the canary in a day, however many clusters it has.
const POLLS: u64 = DAY / 10;

async fn idle_clusters(bucket: &Bucket) -> Vec<World> {
    let mut worlds = Vec::new();
    for number in 0..CLUSTERS {
        let mut world = World::new(0);
        lead(&mut world, bucket, number);
        world.put("first", 10).await;
        world.put("second", 0).await;
        worlds.push(world);
    }
    sleep(Duration::from_secs(2 * 3600)).await;
    worlds
}

/// The requests since the last call.
fn requests(bucket: &Bucket) -> [u64; 4] {
    let metrics = Metrics::default();
    bucket.update_metrics(&metrics);
    ["put", "get", "list", "delete"].map(|operation| metrics.counter("wheelhouse_archive_requests_total", "", &[("operation", operation)]).value())
}

#[tokio::test(start_paused = true)]
async fn idle_cluster_costs_under_five_requests_a_day() {
    let (_, bucket) = open(OddStore::new());
    let _worlds = idle_clusters(&bucket).await;
    requests(&bucket);
    sleep(Duration::from_secs(DAY)).await;
    let [put, get, list, delete] = requests(&bucket);
    assert_eq!((put, delete), (0, 0));
    assert!((2 * u64::from(CLUSTERS)..5 * u64::from(CLUSTERS)).contains(&(get + list - POLLS)), "{get} gets and {list} listings");
}

#[tokio::test(start_paused = true)]
async fn loss_that_spares_the_canary_is_repaired_for_all_once_one_cluster_finds_it() {
    let (store, bucket) = open(OddStore::new());
    let worlds = idle_clusters(&bucket).await;
    store.inner.objects.lock().retain(|name, _| !name.contains("/cluster/"));
    for _ in 0..2 * DAY / 60 {
        if !store.inner.names("/base/").is_empty() {
            break;
        }
        sleep(Duration::from_secs(60)).await;
    }
    sleep(Duration::from_secs(60)).await;
    for world in &worlds {
        assert_eq!(world.recall(Moment::Latest).await.unwrap(), 3);
    }
}
