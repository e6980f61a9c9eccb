//! The writes that must have an audit event, according to the receipts that were committed with them.

use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_access::audit::Receipt;
use wheelhouse_base::Revision;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_maintenance::backup::receipts::{Committed, receipt_of, replay};
use wheelhouse_mvcc::KeyValue;
use wheelhouse_runtime::boxed::BoxFuture;

use crate::request::path::RequestInfo;
use crate::server::ApiServer;

/// Bounds the memory of [`Receipts`] to about 15 MB.
const MAX_ENTRIES: usize = 50_000;

/// The subresource that a request's receipt names. The object of a Binding is its pod.
pub(crate) fn subresource(info: &RequestInfo) -> &str {
    if info.group.is_empty() && info.resource == "bindings" { "binding" } else { &info.subresource }
}

/// A transaction that has been proposed and may still commit.
pub struct InFlight {
    /// It commits after this revision.
    pub base: Revision,
    pub key: Bytes,
    pub receipt: Bytes,
}

/// The writes in a range of revisions that must have an audit event.
#[derive(Debug, Default)]
pub struct Receipts {
    /// Oldest first. The writes of one request share an audit id.
    pub entries: Vec<Committed>,
    /// The last revision that this covers.
    pub reached: Revision,
    /// Some revisions are in neither the history nor the archive.
    pub unknown: bool,
}

impl ApiServer {
    /// The writes of all replicas in `after + 1..=until` for which their policy asked for a `ResponseComplete` event. May stop before `until`.
    pub fn receipts(&self, after: Revision, until: Revision) -> BoxFuture<'_, Result<Receipts, RecallError>> {
        Box::pin(async move {
            // No write has the first revision.
            let mut found = Receipts { reached: after.max(1), ..Receipts::default() };
            let visit = |revision: Revision, records: &[&KeyValue]| {
                found.unknown |= revision > found.reached + 1;
                found.reached = revision;
                if let Some(value) = receipt_of(records).filter(|value| Receipt::parse(value).is_some_and(|receipt| receipt.replica != 0)) {
                    found.entries.push(Committed::of_record(revision, records[0], value));
                }
                found.entries.len() < MAX_ENTRIES
            };
            replay(self.cluster(), self.past().map(Arc::as_ref), after, until, visit).await?;
            if found.entries.len() < MAX_ENTRIES && found.reached < until {
                found.unknown = true;
                found.reached = until;
            }
            Ok(found)
        })
    }
}
