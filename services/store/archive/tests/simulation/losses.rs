//! A bucket that loses objects or stops answering is reported, and filled again.

use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_base::Moment;

use crate::archived;

#[tokio::test(start_paused = true)]
async fn emptied_bucket_is_filled_again_within_seconds_though_the_cluster_is_idle() {
    let world = archived().await;
    sleep(Duration::from_secs(100)).await;
    world.bucket.objects.lock().clear();
    sleep(Duration::from_secs(11)).await;
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), 2);
    assert_eq!(["/keys/", "/service"].map(|part| world.bucket.names(part).len()), [1, 1]);
    assert_eq!(world.archiver().problem(), None);
}

#[tokio::test(start_paused = true)]
async fn single_lost_object_is_replaced_within_an_hour() {
    for part in ["/keys/", "/base/", "/part/"] {
        let world = archived().await;
        sleep(Duration::from_secs(2 * 3600)).await;
        world.bucket.objects.lock().retain(|name, _| !name.contains(part));
        sleep(Duration::from_secs(3601)).await;
        assert_eq!((world.recall(Moment::Latest).await.unwrap(), world.bucket.names("/keys/").len()), (2, 1), "{part}");
    }
}

#[tokio::test(start_paused = true)]
async fn loss_is_reported_until_the_backup_is_replaced() {
    let world = archived().await;
    world.bucket.faults.lock().max_delay = Duration::from_secs(1);
    world.bucket.objects.lock().clear();
    let mut reports = Vec::new();
    for _ in 0..600 {
        sleep(Duration::from_millis(100)).await;
        reports.push(world.archiver().problem());
    }
    reports.dedup();
    assert_eq!(reports, [None, Some("the latest backup is missing from the bucket: uploading it again".to_owned()), None]);
}

#[tokio::test(start_paused = true)]
async fn hanging_bucket_is_named_as_the_cause() {
    let mut world = archived().await;
    world.bucket.faults.lock().max_delay = Duration::from_secs(1_000_000);
    world.put("a", 31).await;
    assert!(world.archiver().problem().unwrap().ends_with("the backup bucket does not answer"));
}
