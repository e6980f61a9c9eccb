//! Keeps an archive small: merges short segments, and deletes what has expired once its replacement was read back.

use std::time::Duration;

use wheelhouse_base::Timestamp;

use crate::catalog::Run;
use crate::names::{Name, Segment};
use crate::pending::SEGMENT_BYTES;
use crate::{Archive, ArchiveError, Catalog, Retention};

/// Segments are merged up to about this size in the bucket, where they are compressed.
const MERGED_BYTES: u64 = SEGMENT_BYTES as u64 / 4;

/// A merge costs two requests and a deletion for each segment, which fewer segments are not worth.
const MIN_MERGED: usize = 16;

/// Older segments have had their turn. No segment expires this early.
const MERGED_WITHIN: Duration = Duration::from_secs(6 * 3600);

/// A pass gives up after this many damaged pieces.
const MAX_DAMAGED: usize = 16;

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
            let Some(piece) = self.damaged_piece(&error).filter(|_| damaged.len() < MAX_DAMAGED) else { return Err(error) };
            tracing::error!(cluster = %self.cluster, %error, "found a damaged piece in the archive");
            damaged.push(piece);
            catalog = self.catalog().await?.without(&damaged);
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
            for group in merge_groups(run, now) {
                self.merge(&group).await?;
            }
        }
        Ok(())
    }

    /// Bodies are simply joined: a reader skips the revisions that repeat.
    async fn merge(&self, group: &[Segment]) -> Result<(), ArchiveError> {
        let (mut start, mut body) = (0, Vec::new());
        for (index, segment) in group.iter().enumerate() {
            body.extend_from_slice(&self.get(Name::Segment(*segment), Some).await?);
            // The sizes in the listing say little about data that compresses well.
            if body.len() >= SEGMENT_BYTES || index + 1 == group.len() {
                self.replace(&group[start..=index], &std::mem::take(&mut body)).await?;
                start = index + 1;
            }
        }
        Ok(())
    }

    async fn replace(&self, segments: &[Segment], body: &[u8]) -> Result<(), ArchiveError> {
        let [first, .., last] = segments else { return Ok(()) };
        let merged = Name::Segment(Segment { last: last.last, ..*first });
        self.put(merged, body).await?;
        self.get(merged, |stored| (stored == body).then_some(())).await?;
        self.delete(&segments.iter().copied().map(Name::Segment).collect::<Vec<_>>()).await
    }
}

/// Series of short, recent segments without a hole. A series ends at a base, so that the log before it can expire.
fn merge_groups(run: &Run, now: Timestamp) -> Vec<Vec<Segment>> {
    let (mut groups, mut end) = (Vec::<(Vec<Segment>, u64)>::new(), 0);
    for (segment, bytes) in run.segments.iter().filter(|(segment, _)| now.since(segment.last.time) < MERGED_WITHIN) {
        // A segment that its predecessors cover adds nothing; it expires with them.
        if segment.last.revision <= end {
            continue;
        }
        let last_base = run.bases[..run.bases.partition_point(|base| base.at.revision <= end)].last();
        let spans_base = |group: &[Segment]| last_base.is_some_and(|base| base.at.revision >= group[0].first.revision);
        match groups.last_mut().filter(|(group, size)| segment.first.revision <= end + 1 && size + bytes <= MERGED_BYTES && !spans_base(group)) {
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
