//! The leader deletes the repositories that nothing needs, and finds the copies that the bucket has lost.
//!
//! A repository expires when nothing was written to it for the archive's retention. One that is still needed gets a small write now and then. So
//! it also lasts a whole retention after its claim is deleted, however old its last copy is. Between the hourly passes, repositories go as soon as
//! a copy has failed or has taken the cluster over its quota.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};
use wheelhouse_archive::{Archive, ArchiveError, RepositoryListing, shortened};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Volume};
use wheelhouse_maintenance::volume_copies::{self as volumes, Copies, VOLUMES_PREFIX};
use wheelhouse_mvcc::{KeyRange, Snapshot, Txn};
use wheelhouse_objects::frozen::is_frozen;

use super::inventory::CheckError;
use super::leader::{Leader, MARKER};
use super::retention::{Cause, Limits, Needs};
use super::{Manifest, VolumeBackups, store_copies};
use crate::keys::{self, FOUNDED, Founded};

const FIRST_PASS: Duration = Duration::from_secs(60);
const INTERVAL: Duration = Duration::from_secs(3600);
/// Copies that end within this time share a listing.
const GATHER: Duration = Duration::from_secs(5);
/// The sealed object that renews a repository.
const RENEWAL: &str = "kept";
/// Well below the shortest retention, which is a day.
const RENEW_AFTER: Duration = Duration::from_secs(6 * 3600);

/// Follows the orders that end between two listings.
#[derive(Default)]
struct Growth {
    /// The size at the last listing, and what was uploaded since.
    bytes: u64,
    /// By volume, its last order that is counted.
    ended: BTreeMap<String, u64>,
}

impl Leader<'_> {
    pub(super) async fn expire(&self) {
        let (store, volumes) = (&self.backup.replica.store, &self.backup.volumes);
        let (mut due, mut growth) = (Instant::now() + shortened(FIRST_PASS), Growth::default());
        loop {
            let state = store.snapshot();
            let (revision, needs_room) = (state.revision(), growth.needs_room(&state, volumes.quota().0));
            drop(state);
            let passed = if Instant::now() >= due {
                due = Instant::now() + shortened(INTERVAL);
                self.expire_once().await
            } else if needs_room {
                volumes.trim().await.map(|left| size(&left))
            } else {
                Ok(growth.bytes)
            };
            match passed {
                Ok(bytes) => growth.bytes = bytes,
                Err(error) => {
                    let cluster = &self.backup.replica.id.cluster;
                    tracing::warn!(%cluster, error = format!("{error:#}"), "failed to expire copies of volumes; retrying");
                }
            }
            let change = async { store.watch(KeyRange::prefix(VOLUMES_PREFIX), revision)?.next().await };
            if timeout_at(due, change).await.is_ok() {
                sleep(GATHER).await;
            }
        }
    }

    /// Returns the size of the cluster's repositories.
    async fn expire_once(&self) -> anyhow::Result<u64> {
        let (store, volumes) = (&self.backup.replica.store, &self.backup.volumes);
        if store.snapshot().get(MARKER.as_bytes()).is_none() {
            // A clone that 0.5.0 has loaded has no marker.
            if volumes::waiting::all(&store.snapshot()).is_empty() {
                return Ok(0);
            }
            self.loader.commit(Txn::default().put(MARKER, "")).await?;
        }
        // Before the deletions, which spare the older copies of such a volume.
        for volume in volumes.lacking().await? {
            match store_copies(&self.client(), &volume).await {
                Err(error) if !error.is_conflict() && !error.is_not_found() => return Err(error.into()),
                _ => {}
            }
        }
        let left = volumes.trim().await?;
        let (needs, cloned_at) = (volumes.needs(&store.snapshot()), volumes.cloned_at());
        if left.is_empty() && needs.sources.is_empty() && needs.volumes.iter().all(|volume| volume.copies.ordered == 0) {
            self.loader.commit(Txn::default().delete(MARKER)).await?;
        }
        volumes.adopt(&needs.sources, cloned_at).await?;
        Ok(size(&left))
    }
}

impl VolumeBackups {
    /// Renews the repositories that are needed, deletes those that must go, and returns what is left.
    pub(super) async fn trim(&self) -> anyhow::Result<Vec<RepositoryListing>> {
        let (Some(backups), Some(archive)) = (&self.service.backups, &self.archive) else { return Ok(Vec::new()) };
        let listed = archive.repositories().await?;
        // After the listing, so that it knows of every upload in it.
        let (needs, now) = (self.needs(&self.store.snapshot()), self.service.clock.now());
        let limits = Limits { quota: self.quota().0, retention: shortened(Duration::from_secs(u64::from(backups.retention.days) * 86_400)) };
        for listing in listed.iter().filter(|listing| needs.keeps(listing) && now.since(listing.written) >= RENEW_AFTER.min(limits.retention / 4)) {
            let repository = archive.repository(&listing.volume, listing.created);
            // A bucket that refuses to replace an object refuses to delete it too, so the pass can continue.
            if let Err(error) = repository.put_sealed(RENEWAL, b"").await {
                tracing::debug!(repository = repository.folder(), error = error.detailed(), "failed to renew copies of a volume; retrying");
            }
        }
        let (surplus, mut left) = (needs.surplus(&listed, limits, now), listed.clone());
        if surplus.is_empty() || self.is_superseded(archive).await? {
            return Ok(left);
        }
        for (cause, listing) in surplus {
            if cause == Cause::Expired && !backups.bucket.confirms(now).await? {
                continue;
            }
            // A deletion takes a while, and a restore may have chosen this repository meanwhile.
            let state = self.store.barrier().await?;
            let needs = self.needs(&state);
            if is_frozen(&state) || needs.keeps(listing) || needs.is_last(listing) && cause != Cause::Expired {
                continue;
            }
            drop(state);
            let repository = archive.repository(&listing.volume, listing.created);
            repository.delete().await?;
            tracing::info!(repository = repository.folder(), bytes = listing.bytes, ?cause, "deleted copies of a volume");
            left.retain(|other| other != listing);
        }
        Ok(left)
    }

    /// The volumes whose last copy is not whole, each with the state that says so and makes the next copy due.
    pub(super) async fn lacking(&self) -> Result<Vec<Volume>, ArchiveError> {
        let Some(archive) = &self.archive else { return Ok(Vec::new()) };
        let (all, mut lacking) = (volumes::all(&self.store.snapshot()), Vec::new());
        for mut volume in all {
            let Some(copy) = volume.copies.last.take() else { continue };
            let cause = match check(archive, &copy.id).await {
                Ok(()) => continue,
                Err(CheckError::Incomplete(cause)) => cause,
                Err(CheckError::Bucket(error)) => return Err(error),
            };
            // Without a schedule, a copy expires like any other.
            if self.needs(&self.store.snapshot()).keeps_copy(&copy.id) {
                tracing::warn!(copy = %copy.id, cause, "the last copy of a volume is incomplete");
                volume.copies.failure = Some(cause);
            }
            volume.copies.ordered_at.take_if(|_| volume.copies.ended >= volume.copies.ordered);
            lacking.push(volume);
        }
        Ok(lacking)
    }

    fn needs(&self, state: &Snapshot) -> Needs {
        Needs::of(state, self.interval().is_some(), self.service.clock.now())
    }

    /// Whether the cluster was rebuilt on other replicas. This group does not know what those need.
    async fn is_superseded(&self, archive: &Archive) -> Result<bool, ArchiveError> {
        let founded = keys::read::<Founded>(&self.store.snapshot(), FOUNDED).map_or(0, |founded| founded.revision);
        Ok(archive.catalog().await?.founding() > founded)
    }
}

impl Growth {
    /// Counts the orders that have ended since the last call. Returns whether one has failed, or has exceeded the quota.
    fn needs_room(&mut self, state: &Snapshot, quota: u64) -> bool {
        let (known, mut needs_room) = (std::mem::take(&mut self.ended), false);
        for Volume { name, copies, .. } in volumes::all(state) {
            if copies.ended != known.get(&name).copied().unwrap_or(0) {
                self.bytes = self.bytes.saturating_add(copies.last.map_or(0, |copy| copy.uploaded_bytes));
                needs_room |= copies.failures > 0 || self.bytes > quota;
            }
            self.ended.insert(name, copies.ended);
        }
        needs_room
    }
}

/// Fails unless `archive` has all of a copy.
pub(super) async fn check(archive: &Archive, id: &CopyId) -> Result<(), CheckError> {
    let repository = archive.repository(&id.volume, id.repository);
    Manifest::required(&repository, id).await?.check(&repository).await.map(drop)
}

fn size(listed: &[RepositoryListing]) -> u64 {
    listed.iter().map(|listing| listing.bytes).sum()
}
