//! Reads what each revision in a range changed. Needs only segments, and no base.

use futures::StreamExt;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::KeyValue;

use crate::names::{Name, Segment};
use crate::{Archive, ArchiveError, Catalog, codec};

impl Archive {
    /// Calls `visit` with the records of each revision in `after + 1..=until`, in order, until it returns false.
    ///
    /// Skips the revisions that the archive lacks, or has only in a damaged segment.
    pub async fn changes(
        &self,
        mut after: Revision,
        until: Revision,
        visit: &mut (dyn FnMut(Revision, &[&KeyValue]) -> bool + Send + '_),
    ) -> Result<(), ArchiveError> {
        let mut excluded = Vec::new();
        'listing: loop {
            let catalog = self.catalog().await?.without(&excluded);
            let mut downloads = self.downloads(catalog.covering(after, until).into_iter().map(Name::Segment).collect());
            while let Some((name, object)) = downloads.next().await {
                let opened = match object {
                    Ok(object) => self.open(name, &object, codec::decode_segment).await,
                    Err(error) => Err(error),
                };
                let entries = match opened {
                    Ok(entries) => entries,
                    Err(ArchiveError::Damaged { .. }) => {
                        // A missing segment may have been merged into one that the listing did not have yet.
                        excluded.push(name);
                        continue 'listing;
                    }
                    Err(error) => return Err(error),
                };
                for entry in &entries {
                    // Overlapping segments repeat revisions.
                    if (after + 1..=until).contains(&entry.point.revision) {
                        after = entry.point.revision;
                        if !visit(after, &entry.records.iter().collect::<Vec<_>>()) {
                            return Ok(());
                        }
                    }
                }
            }
            return Ok(());
        }
    }
}

impl Catalog {
    /// Segments that hold all archived revisions of the range, in order.
    fn covering(&self, mut after: Revision, until: Revision) -> Vec<Segment> {
        let mut all: Vec<Segment> = self.runs.iter().flat_map(|run| &run.segments).map(|(segment, _)| *segment).collect();
        all.sort_by_key(|segment| (segment.first.revision, std::cmp::Reverse(segment.last.revision)));
        all.retain(|segment| {
            let adds = after < until && segment.last.revision > after && segment.first.revision <= until;
            if adds {
                after = segment.last.revision;
            }
            adds
        });
        all
    }
}
