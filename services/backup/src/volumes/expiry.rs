//! Deletes the repositories that nothing needs, and finds the copies that the bucket has lost.
//!
//! A repository expires when nothing was written to it for the archive's retention. One that is still needed gets a small write now and then. So
//! it also lasts a whole retention after its claim is deleted, however old its last copy is.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_archive::{ArchiveError, RepositoryListing, shortened};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Mode, Volume};
use wheelhouse_kinds::core::persistentvolumeclaim::backup::volume_name;
use wheelhouse_maintenance::volume_copies::{self as volumes, CLAIMS_PREFIX, Copies};
use wheelhouse_mvcc::{KeyRange, Snapshot, Txn};

use super::leader::{Leader, MARKER};
use super::{VolumeBackups, manifest_name, store_copies, takes_copies};

const FIRST_EXPIRY: Duration = Duration::from_secs(60);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(3600);
/// The sealed object that renews a repository.
const RENEWAL: &str = "kept";
/// Well below the shortest retention, which is a day.
const RENEW_AFTER: Duration = Duration::from_secs(6 * 3600);

/// What a pass has found.
#[derive(Default)]
pub(super) struct Expired {
    /// Volumes whose last copy no longer exists.
    pub lacking: Vec<Volume>,
    /// The cluster had no repository.
    pub was_empty: bool,
}

impl Leader<'_> {
    pub(super) async fn expire(&self) {
        sleep(shortened(FIRST_EXPIRY)).await;
        loop {
            if let Err(error) = self.expire_once().await {
                tracing::warn!(cluster = %self.backup.replica.id.cluster, error = format!("{error:#}"), "failed to expire copies of volumes; retrying");
            }
            sleep(shortened(EXPIRY_INTERVAL)).await;
        }
    }

    async fn expire_once(&self) -> anyhow::Result<()> {
        let store = &self.backup.replica.store;
        if store.snapshot().get(MARKER.as_bytes()).is_none() {
            return Ok(());
        }
        let expired = self.backup.volumes.expire().await?;
        for mut volume in expired.lacking {
            // Without the time of its last order, the next one is due.
            volume.copies.last = None;
            volume.copies.ordered_at.take_if(|_| volume.copies.ended >= volume.copies.ordered);
            store_copies(&self.client(), &volume).await?;
        }
        if expired.was_empty && volumes::all(&store.snapshot()).iter().all(|volume| volume.copies.ordered == 0) {
            self.loader.commit(Txn::default().delete(MARKER)).await?;
        }
        Ok(())
    }
}

impl VolumeBackups {
    pub(super) async fn expire(&self) -> Result<Expired, ArchiveError> {
        let (Some(backups), Some(archive)) = (&self.service.backups, &self.archive) else { return Ok(Expired::default()) };
        // Before the listing, which then has every copy that a volume names.
        let state = self.store.snapshot();
        let (now, volumes) = (self.service.clock.now(), volumes::all(&state));
        let needed = needed(&state, &volumes, self.interval().is_some(), now);
        drop(state);
        let mut listed = archive.repositories().await?;
        let was_empty = listed.is_empty();
        let retention = shortened(Duration::from_secs(u64::from(backups.retention.days) * 86_400));
        for listing in &mut listed {
            let (repository, idle) = (archive.repository(&listing.volume, listing.created), now.since(listing.written));
            if needed.contains(&(listing.volume.clone(), listing.created)) {
                // A bucket that refuses to replace an object refuses to delete it too, so the pass can continue.
                if idle >= RENEW_AFTER.min(retention / 4)
                    && let Err(error) = repository.put_sealed(RENEWAL, b"").await
                {
                    tracing::debug!(repository = repository.folder(), error = error.detailed(), "failed to renew copies of a volume; retrying");
                }
            } else if idle > retention && backups.bucket.confirms(now).await? {
                repository.delete().await?;
                tracing::info!(repository = repository.folder(), bytes = listing.bytes, "deleted expired copies of a volume");
                listing.sealed.clear();
            }
        }
        let mut lacking = Vec::new();
        for volume in volumes {
            let Some(id) = volume.copies.last.as_ref().map(|copy| &copy.id).filter(|id| !is_listed(id, &listed)) else { continue };
            // A listing may lack recent objects.
            if archive.repository(&id.volume, id.repository).get_sealed(&manifest_name(id.number)).await?.is_none() {
                lacking.push(volume);
            }
        }
        Ok(Expired { lacking, was_empty })
    }
}

/// The repositories that may get uploads, those that a claim waits for, and while copies are scheduled, those with a claim's newest copy.
fn needed(state: &Snapshot, volumes: &[Volume], is_scheduled: bool, now: Timestamp) -> BTreeSet<(String, i64)> {
    let mut needed = BTreeSet::new();
    let mut without_copy = BTreeSet::new();
    for Volume { name, mode, copies, .. } in volumes {
        needed.extend(copies.repository.filter(|created| copies.is_open() || takes_copies(*created, now)).map(|created| (name.clone(), created)));
        match &copies.last {
            _ if !is_scheduled || *mode == Mode::Off => {}
            Some(copy) => drop(needed.insert((name.clone(), copy.id.repository))),
            None => drop(without_copy.insert(name.as_str())),
        }
    }
    let range = KeyRange::prefix(CLAIMS_PREFIX);
    let claims = state.records(&range).map(|record| volumes::decode(record));
    let relying = claims.filter(|claim| volume_name(claim).is_none_or(|volume| without_copy.contains(volume)));
    needed.extend(relying.filter_map(|claim| CopyId::source_of(&claim)).map(|id| (id.volume, id.repository)));
    needed
}

fn is_listed(id: &CopyId, listed: &[RepositoryListing]) -> bool {
    let name = manifest_name(id.number);
    listed.iter().any(|listing| listing.volume == id.volume && listing.created == id.repository && listing.sealed.contains(&name))
}
