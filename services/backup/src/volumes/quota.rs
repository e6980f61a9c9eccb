//! Counts what a cluster's copies take in the bucket, and refuses uploads beyond its quota.
//!
//! A replica adds its own uploads to the last listing, and does not see those of the others. It lists again after each hundredth of
//! the quota, so all replicas together exceed it by a few per cent at most.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use wheelhouse_archive::Archive;
use wheelhouse_kinds::fleet::cluster::settings::{SettingType, Size};

use super::{Answer, refusal, unavailable};

/// Bounds the time and memory of a listing. A day of hourly copies of a small volume has about 100.
const MAX_FILES: u64 = 200_000;
const LISTING_LIFE: Duration = Duration::from_secs(3600);
/// A refusal rests on a listing of at most this age, because repositories expire.
const REFUSING_LIFE: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Usage(Mutex<Option<Count>>);

#[derive(Clone, Copy)]
struct Count {
    listed_at: Instant,
    listed: Amount,
    added: Amount,
}

#[derive(Clone, Copy, Default)]
struct Amount {
    bytes: u64,
    files: u64,
}

impl Usage {
    /// Counts one more file, unless it does not fit.
    pub async fn charge(&self, archive: &Archive, bytes: u64, quota: Size) -> Answer<()> {
        let mut known = self.0.lock().await;
        let is_current = |count: &Count| {
            let life = if count.excess(bytes, quota).is_some() { REFUSING_LIFE } else { LISTING_LIFE };
            count.listed_at.elapsed() < life && count.added.bytes <= quota.0 / 100 && count.added.files <= MAX_FILES / 100
        };
        let count = match known.filter(is_current) {
            Some(count) => known.insert(count),
            None => {
                let all = archive.repositories().await.map_err(unavailable)?;
                let listed = Amount { bytes: all.iter().map(|one| one.bytes).sum(), files: all.iter().map(|one| one.files).sum() };
                known.insert(Count { listed_at: Instant::now(), listed, added: Amount::default() })
            }
        };
        if let Some(excess) = count.excess(bytes, quota) {
            return Err(refusal(excess));
        }
        count.added = Amount { bytes: count.added.bytes + bytes, files: count.added.files + 1 };
        Ok(())
    }
}

impl Count {
    fn excess(&self, bytes: u64, quota: Size) -> Option<String> {
        let advice = "copy less often or fewer claims, and wait for old copies to expire";
        if self.listed.bytes + self.added.bytes + bytes > quota.0 {
            let quota = quota.to_json();
            return Some(format!("the cluster's copies exceed its quota of {}; ask the operator to raise it, or {advice}", quota.as_str()?));
        }
        (self.listed.files + self.added.files >= MAX_FILES)
            .then(|| format!("the cluster's copies have reached the limit of {MAX_FILES} files; {advice}"))
    }
}
