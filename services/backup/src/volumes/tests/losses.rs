//! A bucket that loses files.

use wheelhouse_maintenance::backup::RecallError;

use super::*;
use crate::volumes::verify;

/// Deletes the objects whose names contain `part`.
async fn lose(world: &World, part: &str) {
    let bucket = world.bucket();
    let mut names: Vec<String> = bucket.objects().list("wheelhouse/1/volumes").await.unwrap().into_iter().map(|object| object.name).collect();
    names.retain(|name| name.contains(part));
    assert!(!names.is_empty(), "{part}");
    bucket.delete_all(names).await.unwrap();
}

fn pack(rows: &str) -> String {
    let name = sha256_hex(rows.as_bytes());
    format!("data/{}/{name}", &name[..2])
}

#[tokio::test(start_paused = true)]
async fn every_check_finds_each_lost_file_and_the_next_copy_is_whole() {
    let parts = [pack("first"), pack("second"), file("index", files::index("first")), "keys/".into(), "config".into(), "password".into()];
    // 0.5.0 wrote no inventories.
    for (part, is_old) in parts.iter().flat_map(|part| [(part, false), (part, true)]) {
        let world = World::new();
        let cluster = Cluster::new(&world, 1, None).await;
        cluster.copy("first").await;
        let second = cluster.copy("second").await;
        if is_old {
            lose(&world, "packs-").await;
        }
        let (volumes, state) = (&cluster.backup.volumes, cluster.group.store.snapshot());
        let verified = || verify(cluster.backup.archive.as_ref().unwrap(), &second.cluster, &state);
        assert!(volumes.find(&second).await.is_ok() && volumes.lacking().await.unwrap().is_empty() && verified().await.unwrap().whole == 1);

        lose(&world, part).await;
        assert!(matches!(volumes.find(&second).await, Err(RecallError::Unreachable(cause)) if cause.contains("the archive has lost")), "{part}");
        assert!(verified().await.unwrap().incomplete[0].starts_with("the newest copy of claim db/data is incomplete"));
        let lacking = volumes.lacking().await.unwrap().remove(0).copies;
        assert!(lacking.last.is_none() && lacking.is_due(DAY, world.clock.now()) && lacking.failure.unwrap().contains("the archive has lost"));

        let third = cluster.copy("third").await;
        assert!(third.repository != second.repository && volumes.find(&third).await.is_ok(), "{part}");
    }
}

#[tokio::test(start_paused = true)]
async fn order_that_loses_a_file_during_its_upload_is_repeated_and_fails_only_if_that_lasts() {
    for losses in [1, 3] {
        let world = World::new();
        let cluster = Cluster::new(&world, 1, None).await;
        cluster.order().await;
        for _ in 0..losses {
            assert_eq!(cluster.volume().copies.ended, 0);
            let (order, result) = cluster.upload("pvc-u", "rows").await;
            lose(&world, &pack("rows")).await;
            cluster.end("pvc-u", order, result).await;
        }
        if cluster.volume().copies.is_open() {
            let (order, result) = cluster.upload("pvc-u", "rows").await;
            cluster.end("pvc-u", order, result).await;
        }
        let copies = cluster.volume().copies;
        let failure = (losses == 3).then(|| format!("the archive has lost {}", file("data", "rows")));
        assert_eq!((copies.is_open(), copies.last.is_some(), copies.failure), (false, losses == 1, failure));
    }
}

#[tokio::test(start_paused = true)]
async fn truncated_file_is_lost_and_an_outage_is_not() {
    let world = World::new();
    let cluster = Cluster::new(&world, 1, None).await;
    let copy = cluster.copy("rows").await;
    world.set_bucket_away(true);
    assert!(matches!(cluster.backup.volumes.find(&copy).await, Err(RecallError::Unavailable(_))) && cluster.backup.volumes.lacking().await.is_err());
    world.set_bucket_away(false);
    let name = format!("wheelhouse/1/volumes/{}/pvc-u/{}/{}", copy.cluster, copy.repository, pack("rows"));
    world.bucket().objects().put(&name, "ro".into()).await.unwrap();
    assert!(cluster.backup.volumes.find(&copy).await.unwrap_err().to_string().contains("has lost the end of data/"));
}
