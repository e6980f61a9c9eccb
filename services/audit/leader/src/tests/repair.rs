//! Every committed write gets an event.

use std::collections::BTreeSet;
use std::time::Duration;

use wheelhouse_access::audit::Receipt;
use wheelhouse_archive::AUDIT_FOLDER;
use wheelhouse_mvcc::Txn;

use super::{Cluster, Timers, World, settle};

#[tokio::test(start_paused = true)]
async fn only_a_write_whose_event_is_missing_is_recovered() {
    let cluster = Cluster::start().await;
    cluster.write("sent").await;
    settle().await;
    cluster.network.set_partitioned(true);
    cluster.write("cut-off").await;
    settle().await;
    assert_eq!(cluster.log().await, ["jane: create sent", "jane: create cut-off, recovered"]);
}

#[tokio::test(start_paused = true)]
async fn shorter_timers_store_and_recover_events_sooner() {
    let short = Timers { audit_upload_seconds: 1, audit_repair_seconds: 3, ..Timers::default() };
    for (timers, is_soon) in [(short, true), (Timers::default(), false)] {
        let mut world = World::new();
        world.timers = timers;
        let cluster = Cluster::start_in(world, true).await;
        cluster.write("first").await;
        settle().await;
        let is_logged = async |event: &str| cluster.log().await.iter().any(|logged| logged == event);
        cluster.write("sent").await;
        tokio::time::sleep(Duration::from_millis(2500)).await;
        assert_eq!(is_logged("jane: create sent").await, is_soon);
        settle().await;
        cluster.network.set_partitioned(true);
        cluster.write("cut-off").await;
        tokio::time::sleep(Duration::from_secs(6)).await;
        assert_eq!(is_logged("jane: create cut-off, recovered").await, is_soon);
    }
}

#[tokio::test(start_paused = true)]
async fn next_leaders_recover_a_write_once() {
    let cluster = Cluster::start().await;
    cluster.network.set_partitioned(true);
    cluster.write("web").await;
    for _ in 0..2 {
        cluster.leader.lead(&cluster.group);
        settle().await;
        assert_eq!(cluster.log().await, ["jane: create web, recovered"]);
    }
}

#[tokio::test(start_paused = true)]
async fn event_that_waits_for_the_bucket_is_not_recovered() {
    let cluster = Cluster::start().await;
    cluster.world.set_bucket_away(true);
    cluster.write("web").await;
    settle().await;
    cluster.world.set_bucket_away(false);
    settle().await;
    assert_eq!(cluster.log().await, ["jane: create web"]);
}

#[tokio::test(start_paused = true)]
async fn stopping_cluster_recovers_writes_without_a_grace_period() {
    let cluster = Cluster::start().await;
    cluster.network.set_partitioned(true);
    cluster.write("web").await;
    let began = tokio::time::Instant::now();
    cluster.leader.replica().finish().await;
    assert!(began.elapsed().as_secs() < 10);
    assert_eq!(cluster.log().await, ["jane: create web, recovered"]);
}

#[tokio::test(start_paused = true)]
async fn writes_without_an_event_upload_the_ledger_once_an_hour() {
    let cluster = Cluster::start().await;
    cluster.write("web").await;
    settle().await;
    let mut uploads = BTreeSet::new();
    for nonce in 0..90 {
        let receipt = Receipt { nonce, user: "controller", verb: "update", ..Receipt::default() };
        cluster.group.commit(Txn::default().put("lease", "renewed").put(Receipt::KEY, receipt.encode())).await;
        settle().await;
        let objects = cluster.world.bucket().objects().list(AUDIT_FOLDER).await.unwrap();
        uploads.extend(objects.into_iter().filter(|object| object.name.ends_with("/ledger")).map(|object| object.written));
    }
    assert_eq!(uploads.len(), 2, "one for the audited write, and one after an hour");
}
