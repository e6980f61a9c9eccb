//! Keeps an archive small: merges short segments, and deletes what has expired once its replacement was read back.

use wheelhouse_base::Timestamp;

use crate::catalog::Run;
use crate::names::{Name, Segment};
use crate::pending::SEGMENT_BYTES;
use crate::{Archive, ArchiveError, Catalog, Retention};

/// Segments are merged up to about this size in the bucket, where they are compressed.
const MERGED_BYTES: u64 = SEGMENT_BYTES as u64 / 4;

/// A merge costs two requests and a deletion for each segment, which fewer segments are not worth.
const MIN_MERGED: usize = 16;

pub(crate) struct Tidied {
    /// A later pass will find something to delete, even if the cluster does not change.
    pub will_expire: bool,
    /// The latest state cannot be restored, because a piece is damaged or missing.
    pub needs_base: bool,
}

impl Archive {
    pub(crate) async fn tidy(&self, retention: Retention, now: Timestamp) -> Result<Tidied, ArchiveError> {
        let mut catalog = self.catalog().await?;
        let end = catalog.end();
        let mut damaged = Vec::new();
        while let Err(error) = self.tidy_once(&catalog, retention, now).await {
            let Some(piece) = self.damaged_piece(&error).filter(|piece| !damaged.contains(piece)) else { return Err(error) };
            tracing::error!(cluster = %self.cluster, %error, "found a damaged piece in the archive");
            damaged.push(piece);
            catalog = self.catalog().await?;
            damaged.iter().for_each(|piece| catalog.exclude(*piece));
        }
        let will_expire = !retention.expire(&catalog, Timestamp::from_micros(i64::MAX)).expired.is_empty();
        Ok(Tidied { will_expire, needs_base: !end.is_some_and(|end| catalog.reaches(end.revision)) })
    }

    async fn tidy_once(&self, catalog: &Catalog, retention: Retention, now: Timestamp) -> Result<(), ArchiveError> {
        let expiry = retention.expire(catalog, now);
        if !expiry.expired.is_empty() && self.bucket.confirms(now).await? {
            for anchor in expiry.anchors {
                self.verify(anchor).await?;
            }
            let (parts, others): (Vec<Name>, Vec<Name>) = expiry.expired.iter().partition(|name| matches!(name, Name::Part(..)));
            self.delete(&others).await?;
            self.delete(&parts).await?;
        }
        for run in &catalog.runs {
            for group in merge_groups(run, &expiry.expired) {
                self.merge(&group).await?;
            }
        }
        Ok(())
    }

    /// Bodies are simply joined: a reader skips the revisions that repeat.
    async fn merge(&self, group: &[Segment]) -> Result<(), ArchiveError> {
        let [first, .., last] = group else { return Ok(()) };
        let merged = Name::Segment(Segment { last: last.last, ..*first });
        let names: Vec<Name> = group.iter().copied().map(Name::Segment).collect();
        let mut body = Vec::new();
        for name in &names {
            body.extend_from_slice(&self.get(*name, Some).await?);
        }
        self.put(merged, &body).await?;
        self.get(merged, |stored| (stored == body).then_some(())).await?;
        self.delete(&names.into_iter().filter(|name| *name != merged).collect::<Vec<_>>()).await
    }
}

/// Series of short segments without a hole.
fn merge_groups(run: &Run, expired: &[Name]) -> Vec<Vec<Segment>> {
    let mut groups: Vec<(Vec<Segment>, u64)> = Vec::new();
    let expired_through = expired.iter().filter_map(|name| match name {
        Name::Segment(segment) if segment.run == run.id => Some(segment.last.revision),
        _ => None,
    });
    let mut end = expired_through.max().unwrap_or(0);
    for (segment, bytes) in &run.segments {
        // A segment that its predecessors cover adds nothing; it expires with them.
        if segment.last.revision <= end {
            continue;
        }
        match groups.last_mut().filter(|(_, size)| segment.first.revision <= end + 1 && size + bytes <= MERGED_BYTES) {
            Some((group, size)) => {
                group.push(*segment);
                *size += bytes;
            }
            None => groups.push((vec![*segment], *bytes)),
        }
        end = segment.last.revision;
    }
    groups.into_iter().map(|(group, _)| group).filter(|group| group.len() >= MIN_MERGED).collect()
}
