//! The authors of restores of a whole cluster, whose writes bypass the API server.
//!
//! The transaction that ends a restore adds it to a list, and commits a receipt. The audit log's
//! leader turns the receipt into an event. A diff reads the list, because a restore drops the history.

use serde::{Deserialize, Serialize};
use wheelhouse_access::audit::{Entry, Receipt, annotation};
use wheelhouse_base::{Point, ReplicaId, Revision, Timestamp};
use wheelhouse_mvcc::{Snapshot, Txn};

/// The restores of every release leave the keys in this folder alone.
pub const KEY: &str = "/registry/writes/restores";

/// About 20 KiB. A diff names no author for earlier ones.
const MAX_KEPT: usize = 100;

/// A restore of the whole cluster that has succeeded.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Rewind {
    #[serde(rename = "auditID")]
    audit_id: String,
    user: String,
    time: Timestamp,
    /// The restored moment.
    pub(super) target: Point,
    /// The last revision before it. Restoring that undoes it.
    pub(super) before: Revision,
}

impl Rewind {
    pub fn new(user: String, target: Point, before: Revision, time: Timestamp) -> Self {
        Self { audit_id: uuid::Uuid::new_v4().to_string(), user, time, target, before }
    }

    /// The start of the transaction that ends the restore. `replica` is the leader.
    pub fn record(self, state: &Snapshot, replica: ReplicaId) -> Txn {
        let receipt = Receipt { replica: replica.0, ..self.receipt() }.encode();
        let mut all = Self::all(state);
        all.push(self);
        let kept = serde_json::to_vec(&all[all.len().saturating_sub(MAX_KEPT)..]).expect("these types have string keys");
        Txn::default().put(KEY, kept).put(Receipt::KEY, receipt)
    }

    /// Oldest first.
    pub(super) fn all(state: &Snapshot) -> Vec<Self> {
        state.get(KEY.as_bytes()).map(|record| Self::decode(&record.value)).unwrap_or_default()
    }

    pub(super) fn decode(value: &[u8]) -> Vec<Self> {
        serde_json::from_slice(value).unwrap_or_default()
    }

    pub(super) fn receipt(&self) -> Receipt<'_> {
        Receipt { time: self.time, audit_id: &self.audit_id, user: &self.user, verb: "restore", ..Receipt::default() }
    }

    /// `committed` is the revision of its receipt.
    pub(super) fn to_entry(&self, committed: Revision) -> Entry {
        let Self { target, before, .. } = self;
        let mut entry = self.receipt().to_entry("", committed);
        entry.annotations.remove(annotation::RECOVERED);
        entry
            .annotated(annotation::REVISION, before.to_string())
            .annotated(super::REVISION, target.revision.to_string())
            .annotated(annotation::MESSAGE, format!("restored the whole cluster to {target}; restoring revision {before} undoes that"))
    }
}
