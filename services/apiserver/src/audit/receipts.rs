//! Commits the author of a client's write with the write, and reads authors back from the history.

use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_access::audit::{EventStage, Receipt};
use wheelhouse_base::Revision;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_maintenance::backup::receipts::{Committed, receipt_of, replay};
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::{KeyValue, Snapshot, Txn};
use wheelhouse_runtime::boxed::BoxFuture;

use super::latency::Layer;
use crate::registry::Call;
use crate::request::Answer;
use crate::server::ApiServer;
use crate::storage;

/// Bounds the memory of [`Receipts`] to about 15 MB.
const MAX_ENTRIES: usize = 50_000;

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
    /// Receipts of older builds, which name no author.
    pub anonymous: u64,
    /// The last revision that this covers.
    pub reached: Revision,
    /// Some revisions are in neither the history nor the archive.
    pub unknown: bool,
}

/// Commits a client's transaction, whose first operation is on `key`, together with its receipt. Returns its revision, or `None` after a conflict.
///
/// `created` is the value of a new object. A create from inside the process has no author, and uses that value as its receipt.
pub async fn commit(
    call: &Call<'_>,
    txn: Txn,
    base: &Snapshot,
    key: &Bytes,
    created: Option<Bytes>,
    resource: &GroupResource,
) -> Answer<Option<Revision>> {
    let (storage, trail) = (&call.server.storage, call.trail);
    let receipt = match (trail.address(), created) {
        (None, Some(value)) => storage::Receipt::Object { key: key.clone(), value },
        (None, None) => storage::Receipt::Added(Receipt { nonce: rand::random(), ..Receipt::default() }.encode().into()),
        (Some(address), _) => {
            let receipt = authored(call, address);
            trail.seen().in_flight = Some(InFlight { base: base.revision(), key: key.clone(), receipt: receipt.clone() });
            storage::Receipt::Added(receipt)
        }
    };
    let timer = trail.timer(Layer::Store);
    let outcome = storage.commit_resolving(txn, base, receipt, resource).await;
    drop(timer);
    let mut seen = trail.seen();
    // Only an unknown outcome is a timeout.
    if !outcome.as_ref().is_err_and(|status| status.code == 504) {
        seen.in_flight = None;
    }
    let outcome = outcome?;
    if outcome.succeeded {
        seen.committed(key, outcome.revision);
        seen.has_receipt = trail.peer().is_some();
    }
    Ok(outcome.succeeded.then_some(outcome.revision))
}

fn authored(call: &Call<'_>, address: &str) -> Bytes {
    let (auditor, info) = (&call.server.security.auditor, call.info);
    let has_event = auditor.verdict(call.trail, info).records(EventStage::ResponseComplete);
    let seen = call.trail.seen();
    let user = seen.user.as_ref().unwrap_or(call.user);
    let receipt = Receipt {
        nonce: rand::random(),
        replica: auditor.recorder.get().filter(|_| has_event).map_or(0, |(_, replica)| *replica),
        time: call.now,
        audit_id: call.trail.id(),
        user: &user.name,
        impersonated: seen.impersonated.as_ref().map_or("", |impersonated| impersonated.user.name.as_str()),
        verb: &info.verb,
        version: &info.version,
        // The object of a Binding is its pod.
        subresource: if info.group.is_empty() && info.resource == "bindings" { "binding" } else { &info.subresource },
        address,
        issued_by: user.groups.iter().find_map(|group| group.strip_prefix(Receipt::ISSUED_BY_GROUP)).unwrap_or_default(),
    };
    receipt.encode().into()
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
                match receipt_of(records).map(|value| (value, Receipt::parse(value))) {
                    Some((value, Some(receipt))) if receipt.replica != 0 => found.entries.push(Committed::of_record(revision, records[0], value)),
                    Some((_, None)) => found.anonymous += 1,
                    _ => {}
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
