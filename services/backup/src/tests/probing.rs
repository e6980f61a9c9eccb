//! A host's probe of the service's bucket.

use tokio::time::timeout;
use wheelhouse_runtime::Metrics;

use super::MINUTE;
use super::world::World;

#[tokio::test(start_paused = true)]
async fn gauge_appears_once_the_bucket_answers() {
    let (world, folder, metrics) = (World::new(), tempfile::tempdir().unwrap(), Metrics::default());
    let service = world.service(folder.path(), true);
    let mut probing = Box::pin(service.backups.as_ref().unwrap().keep_probing(&metrics));
    let zeros = || metrics.render().lines().filter(|line| line.starts_with("wheelhouse_archive_bucket_lacks{") && line.ends_with(" 0")).count();
    for (is_away, expected) in [(true, 0), (false, 6)] {
        world.set_bucket_away(is_away);
        assert!(timeout(2 * MINUTE, &mut probing).await.is_err());
        assert_eq!(zeros(), expected);
    }
}
