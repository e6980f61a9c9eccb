//! A bucket that refuses to replace objects.

use std::sync::atomic::Ordering::Relaxed;

use super::accounts::System;
use super::*;
use crate::Owner;

#[tokio::test(start_paused = true)]
async fn change_of_a_quota_is_one_event_across_leaders_without_replacement() {
    let system = System::start().await;
    system.network.proxy.is_write_once.store(true, Relaxed);
    for quota in [91, 92] {
        system.set_quota("acme", quota).await;
        system.restart().await;
    }
    assert_eq!(system.quotas("acme").await, [91, 92]);
}

#[tokio::test(start_paused = true)]
async fn change_of_a_quota_is_one_event_while_the_ledger_cannot_be_saved() {
    let system = System::start().await;
    system.network.proxy.refuses_records.store(true, Relaxed);
    system.set_quota("acme", 91).await;
    system.set_quota("acme", 92).await;
    system.network.proxy.refuses_records.store(false, Relaxed);
    settle().await;
    system.restart().await;
    assert_eq!(system.quotas("acme").await, [91, 92]);
}

#[tokio::test(start_paused = true)]
async fn newest_value_of_a_record_wins_and_outdated_revisions_expire() {
    let system = System::start().await;
    let (bucket, id) = (system.network.proxy.to(&system.world.bucket()), Owner::Cluster.log(&ClusterId::from_random(1)));
    let log = Log::new(bucket.clone(), id.clone(), keys_of(&system.world.system.bundle));
    let objects = async || bucket.objects().list(&format!("{}/{id}", wheelhouse_archive::AUDIT_FOLDER)).await.unwrap().len();
    for (is_write_once, values, kept) in [(true, ["a", "b", "c"], 2), (false, ["d", "e", "f"], 1)] {
        system.network.proxy.is_write_once.store(is_write_once, Relaxed);
        for value in values {
            log.put_record("positions", value.as_bytes()).await.unwrap();
            assert_eq!(log.get_record("positions").await.unwrap().unwrap(), value);
            tokio::time::sleep(Duration::from_secs(1800)).await;
        }
        system.network.proxy.is_write_once.store(false, Relaxed);
        Log::expire(&bucket, &id, u64::MAX, system.world.clock.now()).await.unwrap();
        assert_eq!((objects().await, log.get_record("positions").await.unwrap().unwrap()), (kept, values[2].into()));
    }
}
