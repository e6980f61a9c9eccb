//! Reads the authors of writes back from the receipts in a cluster's history.
//!
//! The history is the store's own where that reaches, and the archive's before it. A daily state has no history, and so no authors.

use wheelhouse_access::audit::{Entry, Receipt, annotation};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_mvcc::KeyValue;
use wheelhouse_objects::reads::CATCH_UP;

use super::rewinds::{self, Rewind};
use super::{Past, RecallError};
use crate::Cluster;

/// Up to this many revisions are read without a CPU slot.
const LIGHT_REVISIONS: Revision = 1000;

/// One write and its author.
#[derive(Clone, Debug)]
pub struct Committed {
    pub revision: Revision,
    key: Box<[u8]>,
    /// Copied, so that it does not keep a segment of the archive in memory.
    receipt: Box<[u8]>,
    rewind: Option<Box<Rewind>>,
}

impl Committed {
    #[inline]
    pub(super) fn new(revision: Revision, key: &[u8], receipt: &[u8]) -> Self {
        Self { revision, key: key.into(), receipt: receipt.into(), rewind: None }
    }

    /// `record` is the first of its transaction.
    #[inline]
    pub fn of_record(revision: Revision, record: &KeyValue, receipt: &[u8]) -> Self {
        let rewind = (record.key == rewinds::KEY).then(|| Rewind::decode(&record.value).pop()).flatten();
        Self { rewind: rewind.map(Box::new), ..Self::new(revision, &record.key, receipt) }
    }

    /// Whether it ended a restore of the whole cluster, for which no replica records an event.
    pub fn is_restore(&self) -> bool {
        self.rewind.is_some()
    }

    pub(super) fn receipt(&self) -> Receipt<'_> {
        Receipt::parse(&self.receipt).unwrap_or_default()
    }

    pub fn audit_id(&self) -> &str {
        self.receipt().audit_id
    }

    pub fn time(&self) -> Timestamp {
        self.receipt().time
    }

    /// The event that replaces a lost one.
    pub fn to_entry(&self) -> Entry {
        if let Some(rewind) = &self.rewind {
            return rewind.to_entry(self.revision);
        }
        let receipt = self.receipt();
        receipt.to_entry(&String::from_utf8_lossy(&self.key), self.revision).annotated(annotation::REPLICA, receipt.replica.to_string())
    }
}

/// The receipt among the records of one revision.
#[inline]
pub fn receipt_of<'a>(records: &[&'a KeyValue]) -> Option<&'a [u8]> {
    records.iter().copied().rfind(|record| record.key == Receipt::KEY).map(|record| &record.value[..])
}

/// Calls `visit` with the records of each revision in `after + 1..=until`, in order, until it returns false. Skips revisions that cannot be read.
pub async fn replay(
    cluster: Cluster<'_>,
    past: Option<&dyn Past>,
    after: Revision,
    until: Revision,
    mut visit: impl FnMut(Revision, &[&KeyValue]) -> bool + Send,
) -> Result<(), RecallError> {
    let state = cluster.store.wait_for(until, CATCH_UP).await;
    let state = state.map_err(|error| RecallError::Unavailable(error.to_string()))?;
    let compacted = state.history_start().saturating_sub(1).min(until);
    if let Some(past) = past.filter(|_| after < compacted) {
        let mut continues = true;
        let mut visit_archived = |revision: Revision, records: &[&KeyValue]| {
            continues = visit(revision, records);
            continues
        };
        past.replay(after, compacted, &mut visit_archived).await?;
        if !continues {
            return Ok(());
        }
    }
    let from = after.max(compacted);
    // Older history may have to be decompressed, however short the range is.
    let is_light = state.revision().saturating_sub(from) <= LIGHT_REVISIONS;
    let mut visit_history = move || {
        let mut records: Vec<&KeyValue> = Vec::new();
        for batch in state.history_since(from).into_iter().flatten().take_while(|batch| batch.revision <= until) {
            records.clear();
            records.extend(batch.events.iter().map(|event| &*event.kv));
            if !visit(batch.revision, &records) {
                return;
            }
        }
    };
    if is_light {
        visit_history();
    } else {
        cluster.cpu.compute("history", visit_history).await;
    }
    Ok(())
}
