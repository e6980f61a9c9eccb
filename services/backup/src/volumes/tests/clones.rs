//! A clone's own files of its source's copies.

use super::*;
use crate::volumes::Sources;

/// A clone whose claim in `namespace` waits for `copy`.
async fn clone_of(world: &World, source: &Cluster, id: u64, namespace: &str, copy: &CopyId) -> Cluster {
    source.publish_keys(world).await;
    let clone = Cluster::new(world, id, Some(Origin::clone_of(source.group.bundle.cluster.clone(), Moment::Latest))).await;
    clone.wait_for(namespace, copy).await;
    let mut sources = Sources::default();
    sources.add(&volumes::object(&clone.group.store.snapshot(), volumes::CLAIMS_PREFIX, "any/new").unwrap());
    for _ in 0..2 {
        clone.backup.volumes.adopt(&sources, source.group.revision()).await.unwrap();
    }
    clone
}

#[tokio::test(start_paused = true)]
async fn template_passes_its_files_on_weeks_after_its_source_is_purged() {
    let world = World::new();
    let production = Cluster::new(&world, 1, None).await;
    production.copy("first").await;
    let (copy, later) = (production.copy("second").await, production.copy("later").await);
    let template = clone_of(&world, &production, 2, "db", &copy).await;
    let of_other_namespace = clone_of(&world, &production, 3, "other", &copy).await;
    assert_eq!(of_other_namespace.repositories().await, 0);
    assert!(clone_of(&world, &template, 4, "db", &later).await.backup.volumes.find(&later).await.is_err(), "the template has not taken it");

    world.bucket().purge(&copy.cluster).await.unwrap();
    tokio::time::advance(30 * DAY).await;
    assert_eq!(template.repositories().await, 1);
    let preview = clone_of(&world, &template, 5, "db", &copy).await;
    world.bucket().purge(&template.group.bundle.cluster).await.unwrap();
    assert_eq!(preview.backup.volumes.find(&copy).await.unwrap().1, "db/data");
    assert_eq!(preview.json("b", "POST restore/pvc-new/begin").await["snapshot"], sha256_hex(b"of second"));
    for (rows, body) in [("first", Some("first".into())), ("later", None)] {
        assert_eq!(preview.call("b", &format!("GET restore/pvc-new/{}", file("data", rows)), "").await.ok(), body);
    }
}
