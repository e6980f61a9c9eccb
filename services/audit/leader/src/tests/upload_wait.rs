//! A cluster whose events wait longer than by default.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_archive::AUDIT_FOLDER;

use super::{Cluster, settle};
use crate::peers::Route;

/// A leader uploads its first event at once.
async fn waiting(wait: &str) -> Cluster {
    let cluster = Cluster::start().await;
    cluster.write("first").await;
    settle().await;
    cluster.group.set_upload_wait(wait);
    cluster
}

#[tokio::test(start_paused = true)]
async fn a_write_every_two_seconds_costs_three_uploads_in_two_minutes_and_no_event_is_doubled() {
    let cluster = waiting("1m").await;
    let stored = async || {
        let objects = cluster.world.bucket().objects().list(AUDIT_FOLDER).await.unwrap();
        objects.into_iter().map(|object| (object.name, object.written)).collect::<BTreeSet<_>>()
    };
    let (before, mut seen) = (stored().await, BTreeSet::new());
    for step in 0..90 {
        cluster.write(&format!("n{step}")).await;
        sleep(Duration::from_secs(2)).await;
        seen.extend(stored().await);
    }
    assert_eq!(seen.difference(&before).count(), 3, "two segments and the ledger, with the third segment about to be due");
    settle().await;
    let expected: Vec<String> =
        ["first".to_owned()].into_iter().chain((0..90).map(|step| format!("n{step}"))).map(|name| format!("jane: create {name}")).collect();
    assert_eq!(cluster.log().await, expected);
}

#[tokio::test(start_paused = true)]
async fn a_reader_gets_the_waiting_events_but_causes_one_upload_in_five_seconds_at_most() {
    let cluster = waiting("5m").await;
    let route = Route::to_leader_of(&cluster.follower.audit, &cluster.follower.replica().replica);
    for (name, logged) in [("a", 2), ("b", 2), ("c", 4)] {
        cluster.write(name).await;
        sleep(Duration::from_secs(3)).await;
        route.ask_for_upload().await;
        assert_eq!(cluster.log().await.len(), logged, "after {name}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_missing_event_is_recovered_after_the_wait_and_a_shorter_wait_applies_to_waiting_events() {
    let cluster = waiting("5m").await;
    cluster.write("sent").await;
    settle().await;
    assert_eq!(cluster.log().await.len(), 1);
    cluster.group.set_upload_wait("90s");
    settle().await;
    cluster.network.set_partitioned(true);
    cluster.write("cut-off").await;
    settle().await;
    assert_eq!(cluster.log().await[1..], ["jane: create sent"]);
    settle().await;
    assert_eq!(cluster.log().await[2..], ["jane: create cut-off, recovered"]);
}
