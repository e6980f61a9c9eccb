//! Counts what a cluster's copies take in the bucket, and refuses the uploads that cannot fit its quota.
//!
//! Older copies give way to newer ones, but only once those are complete, so a copy that fails costs no other. An upload may therefore exceed the
//! quota, as long as one copy of each volume would fit. The leader then deletes old repositories (`retention.rs`). It deletes them whole, so a
//! volume starts a new one before the old copies in it take much of the quota.
//!
//! A replica adds its own uploads to the last listing, and does not see those of the others. It lists again after each hundredth of
//! the quota, so all replicas together exceed a limit by a few per cent at most.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use wheelhouse_archive::{Archive, RepositoryListing};
use wheelhouse_kinds::core::persistentvolume::copies::{Mode, Volume};
use wheelhouse_kinds::fleet::cluster::settings::table::VOLUME_BACKUP_QUOTA;
use wheelhouse_kinds::fleet::cluster::settings::{SettingType, Size};
use wheelhouse_maintenance::volume_copies as volumes;

use super::{Answer, VolumeBackups, refusal, unavailable};

/// Bounds the time and memory of a listing. A day of hourly copies of a small volume has about 120.
pub(super) const MAX_FILES: u64 = 200_000;
/// No upload takes a cluster beyond this many quotas. A volume that fills one and changes entirely has two copies while its next is uploaded.
const MAX_OVERDRAFT: u64 = 3;
const LISTING_LIFE: Duration = Duration::from_secs(3600);
/// A refusal rests on a listing of at most this age, because copies end and repositories go.
const REFUSING_LIFE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Usage(Mutex<Option<Count>>);

struct Count {
    listed_at: Instant,
    /// With this replica's uploads since.
    repositories: Vec<RepositoryListing>,
    added_bytes: u64,
    added_files: u64,
}

impl VolumeBackups {
    pub(super) fn quota(&self) -> Size {
        self.settings.borrow().read(&VOLUME_BACKUP_QUOTA)
    }

    /// Counts one more file in the repository `created` of `volume`, unless it does not fit.
    pub(super) async fn charge(&self, volume: &Volume, created: i64, bytes: u64) -> Answer<()> {
        let (quota, mut known) = (self.quota(), self.usage.0.lock().await);
        let excess = |count: &Count| count.excess(|| volumes::all(&self.store.snapshot()), volume, created, bytes, quota);
        known.take_if(|count| count.listed_at.elapsed() >= REFUSING_LIFE && excess(count).is_some());
        let count = Count::current(&mut known, self.archive()?, quota).await?;
        if let Some(excess) = excess(count) {
            return Err(refusal(excess));
        }
        count.add(&volume.name, created, bytes);
        Ok(())
    }

    /// Whether the older copies in the repository of a volume's last copy take so much room that they must be able to give way.
    pub(super) async fn has_outgrown(&self, volume: &Volume) -> Answer<bool> {
        let (quota, mut known) = (self.quota(), self.usage.0.lock().await);
        let count = Count::current(&mut known, self.archive()?, quota).await?;
        let Some(own) = count.last_of(volume) else { return Ok(false) };
        let all = volumes::all(&self.store.snapshot());
        let (weight, shares) = (count.weight(volume), 4 * all.len().max(1) as u64);
        let surplus = own.bytes - weight;
        let is_full = all.iter().filter_map(|other| count.last_of(other)).map(|listing| listing.bytes).sum::<u64>() > quota.0;
        // A new repository uploads the whole volume, so it is not worth less than that.
        let exceeds_share = surplus > weight.max(quota.0 / shares) || own.files - own.first_files > own.first_files.max(MAX_FILES / shares);
        Ok(exceeds_share || is_full && surplus > (weight / 4).max(quota.0 / 100))
    }

    /// Notes that the uploads into a repository have become a copy.
    pub(super) async fn note_copy(&self, volume: &str, created: i64) {
        let mut known = self.usage.0.lock().await;
        if let Some(listing) = known.as_mut().map(|count| count.entry(volume, created)) {
            if listing.first_files == 0 {
                (listing.first_bytes, listing.first_files) = (listing.bytes, listing.files);
            }
            listing.pending_bytes = 0;
        }
    }
}

impl Count {
    async fn current<'a>(known: &'a mut Option<Self>, archive: &Archive, quota: Size) -> Answer<&'a mut Self> {
        let is_current =
            |count: &Self| count.listed_at.elapsed() < LISTING_LIFE && count.added_bytes <= quota.0 / 100 && count.added_files <= MAX_FILES / 100;
        let count = match known.take().filter(is_current) {
            Some(count) => count,
            None => {
                let mut repositories = archive.repositories().await.map_err(unavailable)?;
                repositories.iter_mut().for_each(|listing| listing.sealed = Vec::new());
                Self { listed_at: Instant::now(), repositories, added_bytes: 0, added_files: 0 }
            }
        };
        Ok(known.insert(count))
    }

    fn add(&mut self, volume: &str, created: i64, bytes: u64) {
        self.added_bytes += bytes;
        self.added_files += 1;
        let listing = self.entry(volume, created);
        listing.bytes += bytes;
        listing.pending_bytes += bytes;
        listing.files += 1;
    }

    /// Why `bytes` more do not fit into the repository `created` of `own`.
    fn excess(&self, all: impl FnOnce() -> Vec<Volume>, own: &Volume, created: i64, bytes: u64, quota: Size) -> Option<String> {
        if self.repositories.iter().map(|listing| listing.files).sum::<u64>() >= MAX_FILES {
            return Some(format!("the cluster's copies have reached the limit of {MAX_FILES} files; copy less often or fewer claims"));
        }
        let total = bytes + self.repositories.iter().map(|listing| listing.bytes).sum::<u64>();
        if total <= quota.0 {
            return None;
        }
        // If the volumes do not all fit, those without a copy are refused first, and then the largest.
        let rank = |volume: &Volume| (volume.copies.last.is_none(), self.weight(volume), volume.name.clone());
        let (all, own_rank) = (all(), rank(own));
        let ahead = all.iter().filter(|other| other.name != own.name && other.mode != Mode::Off && rank(other) < own_rank);
        let uploaded = self.find(&own.name, created).map_or(0, |listing| listing.pending_bytes);
        let needed = bytes + uploaded + ahead.map(|other| self.weight(other)).sum::<u64>();
        let name = quota.to_json();
        let advice = "ask the operator to raise it, or copy fewer claims";
        let fits = needed <= quota.0 && total <= quota.0.saturating_mul(MAX_OVERDRAFT);
        (!fits).then(|| format!("the cluster's copies exceed its quota of {}; {advice}", name.as_str().unwrap_or_default()))
    }

    /// About what one copy of a volume takes: the size of its repository's first copy, unless the volume has shrunk below that.
    fn weight(&self, volume: &Volume) -> u64 {
        self.last_of(volume).zip(volume.copies.last.as_ref()).map_or(0, |(listing, copy)| listing.first_bytes.min(copy.bytes))
    }

    fn last_of(&self, volume: &Volume) -> Option<&RepositoryListing> {
        self.find(&volume.name, volume.copies.last.as_ref()?.id.repository)
    }

    fn find(&self, volume: &str, created: i64) -> Option<&RepositoryListing> {
        self.position(volume, created).ok().map(|index| &self.repositories[index])
    }

    fn entry(&mut self, volume: &str, created: i64) -> &mut RepositoryListing {
        let index = self.position(volume, created).unwrap_or_else(|index| {
            self.repositories.insert(index, RepositoryListing { volume: volume.to_owned(), created, ..RepositoryListing::default() });
            index
        });
        &mut self.repositories[index]
    }

    fn position(&self, volume: &str, created: i64) -> Result<usize, usize> {
        self.repositories.binary_search_by(|listing| (listing.volume.as_str(), listing.created).cmp(&(volume, created)))
    }
}
