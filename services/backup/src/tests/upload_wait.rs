//! How long changes wait for their upload.

use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_base::ClusterId;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_store::{HistoryHolder, Store};

use super::world::World;
use super::{Cluster, Timers};

async fn pass(seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
}

#[test]
fn the_setting_replaces_both_flags_but_never_delays_the_system_cluster() {
    let flags = Timers { archive_upload_seconds: 30, audit_upload_seconds: 2, ..Timers::default() };
    let seconds = |cluster: ClusterId, wait: &str| {
        let settings: ClusterSettings = serde_json::from_value(serde_json::json!({"uploadWait": wait})).unwrap();
        let timers = flags.of_cluster(&cluster, &settings);
        [timers.archive_upload(), timers.audit_upload(), timers.audit_repair()].map(|timer| timer.as_secs())
    };
    assert_eq!(seconds(ClusterId::from_random(1), "none"), [30, 2, 10]);
    assert_eq!(seconds(ClusterId::from_random(1), "1m"), [60, 60, 65]);
    assert_eq!(seconds(ClusterId::from_random(1), "6m"), [30, 2, 10], "an older build may have accepted it");
    assert_eq!(seconds(ClusterId::system(), "none"), [5, 2, 10]);
}

#[tokio::test(start_paused = true)]
async fn a_long_wait_is_no_problem_until_it_is_overdue_and_a_shorter_one_applies_at_once() {
    let world = World::new();
    let cluster = Cluster::new(&world, 1, true, |_| {});
    cluster.group.set_upload_wait("2m");
    let is_archived = || cluster.backup.held_after() == Some(cluster.group.store.snapshot().revision());
    let checks = async {
        cluster.deploy("first").await;
        pass(6).await;
        assert!(is_archived(), "a new leader does not wait long");

        cluster.deploy("waits").await;
        pass(119).await;
        assert_eq!((is_archived(), cluster.backup.problem().as_str()), (false, ""));
        pass(2).await;
        assert!(is_archived());

        cluster.deploy("hurried").await;
        pass(60).await;
        cluster.group.set_upload_wait("30s");
        pass(1).await;
        assert!(is_archived());

        world.set_bucket_away(true);
        cluster.deploy("late").await;
        pass(56).await;
        assert!(cluster.backup.problem().contains("are not archived"), "{}", cluster.backup.problem());
    };
    tokio::select! {
        () = cluster.backup.archive() => unreachable!(),
        () = checks => {}
    }
}
