//! Keeps a log small: merges short segments, and deletes what has expired. Any host may do so at any time, also two at once.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use wheelhouse_archive::{ArchiveError, Bucket, shortened};
use wheelhouse_base::Timestamp;
use wheelhouse_runtime::boxed::BoxFuture;

use crate::catalog::{Catalog, MERGED_STAY_FOR, Piece};
use crate::named_records::outdated_revisions;
use crate::segment::{Merged, Object, Place, Progress, Segment};
use crate::{Log, LogId};

/// Downloads in flight. All clusters share the bucket's connections.
const AT_ONCE: usize = 8;

/// A log after its retention was applied.
#[derive(Debug)]
pub struct Kept {
    /// Without the segments that a merged object has replaced.
    pub bytes: u64,
    /// When the newest segment was written, by the bucket's clock.
    pub grown_at: Option<Timestamp>,
    /// When there is more to delete, unless the log grows.
    pub next_expiry: Option<Timestamp>,
    /// Why expired objects remain.
    pub failure: Option<ArchiveError>,
}

/// Consecutive segments, joined.
struct Joined {
    name: Merged,
    segment: Segment,
}

impl Log {
    /// [`Self::merge`], then [`Self::expire`].
    #[cfg(test)]
    pub(crate) async fn upkeep(&self, max_bytes: u64, now: Timestamp) -> Result<u64, ArchiveError> {
        self.merge().await?;
        Self::expire(&self.bucket, self.id(), max_bytes, now).await
    }

    /// Copies short segments into larger objects. [`Self::expire`] deletes the segments later.
    pub fn merge(&self) -> BoxFuture<'_, Result<(), ArchiveError>> {
        Box::pin(async move {
            let catalog = self.catalog().await?;
            for group in catalog.merge_groups() {
                let mut joined: Option<Joined> = None;
                for pieces in group.chunks(AT_ONCE) {
                    let downloads: Vec<_> = pieces.iter().map(|piece| self.download(piece.object)).collect();
                    for (piece, body) in pieces.iter().zip(try_join_all(downloads).await?) {
                        let Some(part) = self.part(piece, body.as_deref()).await? else { continue };
                        if let Some(finished) = join(&mut joined, part) {
                            self.store(finished).await?;
                        }
                    }
                }
                if let Some(finished) = joined {
                    self.store(finished).await?;
                }
            }
            Ok(())
        })
    }

    /// Deletes events after 30 days, and the oldest beyond `max_bytes` after one day. Deletes nothing unless the bucket's clock confirms `now`.
    /// Returns the bytes that remain, without the segments that a merged object has replaced.
    pub fn expire<'a>(bucket: &'a Bucket, id: &'a LogId, max_bytes: u64, now: Timestamp) -> BoxFuture<'a, Result<u64, ArchiveError>> {
        Box::pin(async move {
            let kept = Self::apply_retention(bucket, id, max_bytes, now).await?;
            kept.failure.map_or(Ok(kept.bytes), Err)
        })
    }

    /// Like [`Self::expire`], and describes the log even if the store refuses to delete. It is one listing if nothing has expired.
    pub async fn apply_retention(bucket: &Bucket, id: &LogId, max_bytes: u64, now: Timestamp) -> Result<Kept, ArchiveError> {
        let folder = id.folder();
        let mut listing = bucket.objects().list(&folder).await?;
        // A store that locks objects releases the oldest first, and the first refusal ends the deletion.
        listing.sort_by_key(|object| object.written);
        let catalog = Catalog::of_listing(&folder, &listing);
        let expiry = catalog.expire(max_bytes, now);
        let mut expired: BTreeSet<String> = expiry.expired.iter().map(|object| format!("{folder}/{object}")).collect();
        let revisions = outdated_revisions(&folder, &listing).into_iter().filter(|(_, since)| since.plus(shortened(MERGED_STAY_FOR)) <= now);
        expired.extend(revisions.map(|(revision, _)| revision.name.clone()));

        let grown_at = catalog.pieces.last().map(Piece::stored);
        let kept = Kept { bytes: catalog.bytes(), grown_at, next_expiry: catalog.next_expiry(max_bytes, now), failure: None };
        if expired.is_empty() {
            return Ok(kept);
        }
        if !bucket.confirms(now).await? {
            return Ok(Kept { next_expiry: Some(now), ..kept });
        }
        Ok(match bucket.delete_all(listing.into_iter().map(|object| object.name).filter(|name| expired.contains(name)).collect()).await {
            Ok(()) => Kept { bytes: expiry.bytes, ..kept },
            Err(error) => Kept { next_expiry: Some(now), failure: Some(error), ..kept },
        })
    }

    /// `None` for a segment that is gone or corrupt, or that starts after a hole. It stays as it is.
    async fn part(&self, piece: &Piece, body: Option<&[u8]>) -> Result<Option<Joined>, ArchiveError> {
        let Some(body) = body else { return Ok(None) };
        let segment = match self.open(piece.object, body).await {
            Ok(segment) => Segment { progress: Progress::default(), ..segment },
            Err(error) if error.is_corrupt() => return Ok(None),
            Err(error) => return Err(error),
        };
        let from = piece.object.place();
        let name = Merged { from, to: Place { sequence: segment.end(), number: from.number + 1 }, times: segment.times(), stored: piece.stored() };
        Ok((segment.first == from.sequence).then_some(Joined { name, segment }))
    }

    async fn store(&self, joined: Joined) -> Result<(), ArchiveError> {
        if joined.name.to.number - joined.name.from.number < 2 {
            return Ok(());
        }
        let (path, body) = self.encrypt(Object::Merged(joined.name), &joined.segment).await;
        self.bucket.objects().put(&path, body).await
    }
}

/// Appends `part`. If it does not continue `joined`, it takes its place, and the old one is returned.
fn join(joined: &mut Option<Joined>, part: Joined) -> Option<Joined> {
    match joined {
        Some(Joined { name, segment }) if name.to == part.name.from => {
            *name = Merged { from: name.from, times: name.times.union(part.name.times), ..part.name };
            segment.blocks.extend(part.segment.blocks);
            None
        }
        _ => joined.replace(part),
    }
}
