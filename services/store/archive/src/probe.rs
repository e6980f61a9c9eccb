//! Tries everything that backups and audit logs need of a bucket, on one small object.
//!
//! They need no multipart uploads and no bulk deletion, and accept a listing in any order.

use std::time::Duration;

use bytes::Bytes;
use tokio::time::sleep;

use crate::bucket::ROOT;
use crate::{ArchiveError, Bucket};

/// Some stores allow one write a second to a name, and some show a change late.
const PAUSE: Duration = Duration::from_secs(1);
const ATTEMPTS: u32 = 5;

const FIRST: Bytes = Bytes::from_static(b"first\n");
const SECOND: Bytes = Bytes::from_static(b"second\n");

/// Something that a bucket may lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    ConditionalCreate,
    Listing,
    /// A read can ask for a part of an object.
    Ranges,
    Replacement,
    Deletion,
    /// A deletion leaves no old version.
    Erasure,
}

impl Feature {
    pub const ALL: &[Self] = &[Self::ConditionalCreate, Self::Listing, Self::Ranges, Self::Replacement, Self::Deletion, Self::Erasure];

    /// Its label in metrics and logs.
    pub fn name(self) -> &'static str {
        match self {
            Self::ConditionalCreate => "conditional_create",
            Self::Listing => "listing",
            Self::Ranges => "ranges",
            Self::Replacement => "replacement",
            Self::Deletion => "deletion",
            Self::Erasure => "erasure",
        }
    }

    /// What its lack means, and what the operator can do.
    pub fn warning(self) -> &'static str {
        match self {
            Self::ConditionalCreate => "the bucket does not support conditional writes, so there are no audit logs; upgrade the store",
            Self::Listing => "the bucket does not list its objects, so no backup can be found; allow listings",
            Self::Ranges => "the bucket does not return parts of objects, so no volume can be restored; upgrade the store",
            Self::Replacement => "the bucket refuses to replace objects, so nothing expires; use a lock that keeps versions instead",
            Self::Deletion => "the bucket refuses to delete objects, so expired backups, deleted clusters and replaced keys stay; allow deletions",
            Self::Erasure => {
                "the bucket keeps old versions, so deleted clusters and replaced keys stay readable; \
                 make sure that a lifecycle rule expires noncurrent versions"
            }
        }
    }
}

impl Bucket {
    /// Returns what the bucket lacks. Fails if it is away or takes no new object, which says nothing about its features.
    pub async fn probe(&self) -> Result<Vec<Feature>, ArchiveError> {
        // Hosts probe at the same time, so each has a folder of its own.
        let folder = format!("{ROOT}/probe-{:016x}", rand::random::<u64>());
        let name = format!("{folder}/object");
        self.objects.put(&name, FIRST).await?;
        let lacking = self.probe_object(&folder, &name).await;
        if lacking.is_err() {
            // The first error is the one to report.
            let _ = self.objects.delete(&name).await;
        }
        lacking
    }

    async fn probe_object(&self, folder: &str, name: &str) -> Result<Vec<Feature>, ArchiveError> {
        let objects = &self.objects;
        let creates = unless_refused(self.supports_conditions().await)? == Some(true);
        let is_listed = || async { Ok(unless_refused(objects.list(folder).await)?.is_some_and(|all| all.iter().any(|object| object.name == name))) };
        let lists = eventually(is_listed).await?;
        let has_part = || async {
            match objects.get_range(name, 1..3).await {
                // The library reports a whole object in place of a part like an outage, so a plain read tells the two apart.
                Err(_) => objects.get(name).await.map(|_| false),
                Ok(part) => Ok(part == Some(FIRST.slice(1..3))),
            }
        };
        let has_ranges = eventually(has_part).await?;

        sleep(PAUSE).await;
        let is_replaced = || async { Ok(objects.get(name).await? == Some(SECOND)) };
        let replaces = unless_refused(objects.put(name, SECOND).await)?.is_some() && eventually(is_replaced).await?;

        let leaves_version = unless_refused(objects.delete_leaves_version(name).await)?;
        let deletes = leaves_version.is_some() && eventually(|| async { Ok(objects.get(name).await?.is_none()) }).await?;

        let found = [
            (Feature::ConditionalCreate, creates),
            (Feature::Listing, lists),
            (Feature::Ranges, has_ranges),
            (Feature::Replacement, replaces),
            (Feature::Deletion, deletes),
            (Feature::Erasure, leaves_version != Some(true)),
        ];
        Ok(found.into_iter().filter_map(|(feature, works)| (!works).then_some(feature)).collect())
    }
}

fn unless_refused<T>(result: Result<T, ArchiveError>) -> Result<Option<T>, ArchiveError> {
    match result {
        Err(error) if error.is_refusal() => Ok(None),
        result => result.map(Some),
    }
}

async fn eventually<F: Future<Output = Result<bool, ArchiveError>>>(holds: impl Fn() -> F) -> Result<bool, ArchiveError> {
    for _ in 1..ATTEMPTS {
        if holds().await? {
            return Ok(true);
        }
        sleep(PAUSE).await;
    }
    holds().await
}
