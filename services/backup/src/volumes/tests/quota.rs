//! Old copies give way, and only data that cannot fit is refused.

use super::*;

const QUOTA: u64 = 1 << 20;

async fn cluster_with_quota() -> Cluster {
    let cluster = Cluster::new(&World::new(), 1, None).await;
    cluster.group.set("volumeBackupQuota", "1Mi");
    cluster.add_volume("cache", "v").await;
    cluster
}

/// Data that no other hour has, and that takes `percent` of the quota.
fn rows(hour: u64, percent: u64) -> String {
    format!("{hour}{}", "x".repeat((QUOTA * percent / 100) as usize))
}

/// Returns the size of what is left.
async fn trim(cluster: &Cluster) -> u64 {
    cluster.backup.volumes.trim().await.unwrap().iter().map(|listing| listing.bytes).sum()
}

#[tokio::test(start_paused = true)]
async fn databases_that_change_entirely_are_copied_every_hour_while_one_copy_of_each_fits() {
    for (sizes, at_rest) in [([5, 1], QUOTA), ([60, 1], 2 * QUOTA), ([45, 45], 2 * QUOTA), ([1, 90], 2 * QUOTA)] {
        let cluster = cluster_with_quota().await;
        let awaited = cluster.copy("awaited").await;
        cluster.wait_for("db", &awaited).await;
        tokio::time::advance(8 * DAY).await;
        for hour in 0..30 {
            tokio::time::advance(DAY / 24).await;
            for (volume, percent) in ["pvc-u", "pvc-v"].into_iter().zip(sizes) {
                let copy = cluster.try_copy(volume, &rows(hour, percent)).await.unwrap_or_else(|cause| panic!("{sizes:?}, hour {hour}: {cause}"));
                assert!(trim(&cluster).await <= at_rest, "{sizes:?}, hour {hour}");
                assert!(cluster.backup.volumes.find(&copy).await.is_ok() && cluster.backup.volumes.find(&awaited).await.is_ok());
            }
        }
        let history = cluster.backup.volumes.of_claim("db", "data").await.unwrap().len();
        assert!(sizes != [5, 1] || history >= 10, "{history}");
    }
}

#[tokio::test(start_paused = true)]
async fn volume_that_cannot_fit_costs_no_other_its_copies_or_its_room() {
    let cluster = cluster_with_quota().await;
    let first = cluster.copy(&rows(0, 30)).await;
    tokio::time::advance(8 * DAY).await;
    cluster.copy(&rows(1, 30)).await;
    let before = trim(&cluster).await;
    let refusal = cluster.try_copy("pvc-v", &rows(0, 75)).await.unwrap_err();
    assert!(refusal.contains("the cluster's copies exceed its quota of 1Mi"), "{refusal}");
    assert_eq!(trim(&cluster).await, before);
    assert!(cluster.backup.volumes.find(&first).await.is_err(), "it has expired");
    cluster.copy(&rows(2, 30)).await;
    assert!(cluster.try_copy("pvc-v", &rows(0, 65)).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn lowered_quota_refuses_the_largest_volume_and_deletes_no_newest_copy() {
    let cluster = cluster_with_quota().await;
    cluster.group.set("volumeBackupQuota", "2Mi");
    cluster.copy(&rows(0, 40)).await;
    let large = cluster.try_copy("pvc-v", &rows(0, 80)).await.unwrap();
    cluster.group.set("volumeBackupQuota", "1Mi");
    for hour in 1..4 {
        assert!(cluster.try_copy("pvc-u", &rows(hour, 40)).await.is_ok() && cluster.try_copy("pvc-v", &rows(hour, 80)).await.is_err());
        trim(&cluster).await;
    }
    assert!(cluster.backup.volumes.find(&large).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn copy_stays_without_a_schedule_until_the_refilled_volume_has_its_own() {
    let cluster = cluster_with_quota().await;
    cluster.group.set("volumeBackups", "none");
    let source = cluster.copy("rows").await;
    cluster.group.commit(Txn::default().delete("/registry/core/persistentvolumeclaims/db/data")).await;
    let mut claim = json!({"metadata": {"namespace": "db", "name": "cache", "uid": "v"}, "spec": {"volumeName": "pvc-v"}});
    source.fill(&mut claim);
    cluster.group.put("core/persistentvolumeclaims/db/cache", &claim).await;
    for (has_own, is_kept) in [(false, true), (true, false)] {
        if has_own {
            cluster.try_copy("pvc-v", "later").await.unwrap();
        }
        tokio::time::advance(30 * DAY).await;
        trim(&cluster).await;
        assert_eq!(cluster.backup.volumes.find(&source).await.is_ok(), is_kept);
    }
}
