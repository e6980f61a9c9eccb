//! The key files: who may write them, and which recovery key opens them.

use wheelhouse_archive::{ArchiveError, Archiver, ArchiverParts, Bucket, Escrow, RecoveryKey};

use crate::archived;
use crate::world::{KEY, World, cluster};

fn archiver(world: &World, founded: u64, key: &RecoveryKey, secrets: &'static [u8]) -> Archiver {
    let escrow = Escrow { service: "ours".into(), recipient: key.public().clone(), secrets: Box::new(move || secrets.to_vec().into()) };
    Archiver::new(ArchiverParts { founded, escrow, ..world.parts() })
}

async fn opened(world: &World, key: &RecoveryKey) -> Result<Vec<Vec<u8>>, ArchiveError> {
    let opened = Bucket::new(world.bucket.clone()).open_escrow(&cluster(), key).await?;
    Ok(opened.secrets.iter().map(|secrets| secrets.to_vec()).collect())
}

#[tokio::test(start_paused = true)]
async fn superseded_group_writes_no_keys() {
    let world = archived().await;
    archiver(&world, 1, &world.recovery_key, b"rotated").flush().await.unwrap();
    world.bucket.puts.lock().clear();
    let old = archiver(&world, 0, &RecoveryKey::generate(), b"outdated");
    assert!(matches!(old.flush().await, Err(ArchiveError::Superseded)));
    old.superseded().await;
    assert_eq!(*world.bucket.puts.lock(), [""; 0]);
    assert_eq!(opened(&world, &world.recovery_key).await.unwrap(), [&KEY[..], &b"rotated"[..]]);
}

#[tokio::test(start_paused = true)]
async fn replaced_recovery_key_opens_nothing() {
    let (world, new) = (archived().await, RecoveryKey::generate());
    archiver(&world, 0, &new, &KEY).flush().await.unwrap();
    assert_eq!(opened(&world, &new).await.unwrap(), [KEY]);
    assert!(opened(&world, &world.recovery_key).await.unwrap_err().to_string().ends_with("does not open with this recovery key"));
}
