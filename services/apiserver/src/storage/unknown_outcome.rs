//! Finds out whether a transaction committed after its response was lost, as happens when a leader dies.
//!
//! ```text
//! transaction: compare EPOCH, write the object and a receipt
//!      `-- outcome unknown --> advance EPOCH --> search the history for the receipt --> committed, or never will be
//! ```
//!
//! Reading the object back is not enough, for two reasons. The transaction may still be in flight and commit after the read; advancing the epoch
//! makes its compare fail. And another client may have written the same bytes, so that two increments of a counter would both be acknowledged;
//! the receipt is unique to the transaction.
//!
//! The receipt of a client's write also names its author ([`crate::audit`]).
//!
//! Only the history of the two keys matters. Builds that do not know them ignore them.

use std::time::Duration;

use bytes::Bytes;
use wheelhouse_base::Revision;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::{Command, Outcome, Snapshot, Txn, TxnOutcome};
use wheelhouse_store::CommitError;

use super::{Storage, txn_outcome};
use crate::request::Answer;

/// Written only after an unknown outcome. Other writes in flight then fail their compare and retry.
const EPOCH: &str = "/registry/writes/epoch";
const RECEIPT: &str = wheelhouse_access::audit::Receipt::KEY;

/// Long enough for an election. Without a leader after this time, the client gets a 504.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(10);

/// Attempts to advance the epoch. The store waits for a leader in each, so they need no back-off.
const EPOCH_ATTEMPTS: usize = 4;

/// A value that only one transaction writes.
pub enum Receipt {
    /// A put that the transaction has anyway: a new object with its uid.
    Object { key: Bytes, value: Bytes },
    /// A value to put under the key of receipts.
    Added(Bytes),
}

impl Storage {
    /// Commits a transaction that was decided on `base`, and resolves an unknown outcome. A lost transaction is reported as a failed compare.
    pub async fn commit_resolving(&self, txn: Txn, base: &Snapshot, receipt: Receipt, resource: &GroupResource) -> Answer<TxnOutcome> {
        let epoch = base.get(EPOCH.as_bytes()).map_or(0, |record| record.mod_revision);
        let mut tracked = txn.clone().if_mod_revision(EPOCH, epoch);
        let (key, value) = match receipt {
            Receipt::Object { key, value } => (key, value),
            Receipt::Added(value) => {
                tracked = tracked.put(RECEIPT, value.clone());
                (Bytes::from(RECEIPT), value)
            }
        };
        let committed = self.propose(tracked, None, resource).await;
        match committed {
            // A full disk still accepts deletes, but not the receipt.
            Err(CommitError::DiskFull) => Box::pin(self.commit(txn, None, resource)).await,
            Err(CommitError::Unknown(_)) => {
                match tokio::time::timeout(RESOLVE_TIMEOUT, Box::pin(self.resolve(base.revision(), epoch, &key, &value))).await {
                    Ok(Some(outcome)) => Ok(outcome),
                    Ok(None) | Err(_) => txn_outcome(committed, resource),
                }
            }
            _ => txn_outcome(committed, resource),
        }
    }

    /// Returns `None` if the outcome stays unknown.
    async fn resolve(&self, base: Revision, epoch: Revision, key: &Bytes, value: &Bytes) -> Option<TxnOutcome> {
        let advanced = self.advance_epoch(epoch).await?;
        let snapshot = self.store.wait_for(advanced, RESOLVE_TIMEOUT).await.ok()?;
        let mut events = snapshot.history_since(base).ok()?.flat_map(|batch| &batch.events);
        let revision = events.find(|event| event.kv.key == *key && event.kv.value == *value).map(|event| event.kv.mod_revision);
        Some(TxnOutcome { succeeded: revision.is_some(), revision: revision.unwrap_or(advanced), responses: Vec::new() })
    }

    /// Returns a revision at which the epoch is past `epoch`. Idempotent: a failed compare means that the epoch has already advanced.
    async fn advance_epoch(&self, epoch: Revision) -> Option<Revision> {
        for _ in 0..EPOCH_ATTEMPTS {
            let txn = Txn::default().if_mod_revision(EPOCH, epoch).put(EPOCH, epoch.to_string());
            if let Ok(Outcome::Txn(outcome)) = self.store.commit(Command::Txn { txn, fence: None }).await {
                return Some(outcome.revision);
            }
        }
        None
    }
}
