//! While a cluster's objects are being replaced, by a restore or an import, its store holds a marker.
//!
//! Such a change takes many transactions, and no client may see or write the states between them. The marker is replicated, so every replica
//! refuses requests, the host runs no controllers, and the next leader knows that the work is unfinished.
//!
//! | A request that began before the marker | Is stopped by |
//! |---|---|
//! | reads | `check` of the snapshot that it reads |
//! | writes | `unless_frozen`, a compare in its transaction |
//! | watches | the API server's `Freezes`, before each event and bookmark |

use serde::{Deserialize, Serialize};
use wheelhouse_access::Answer;
use wheelhouse_base::Revision;
use wheelhouse_base::phrases::BEING_IMPORTED;
use wheelhouse_mvcc::{Snapshot, Txn};

use crate::status::unavailable;

/// The marker's key. A restore and an import each define their own value.
pub const KEY: &str = "/wheelhouse/frozen";

/// The marker's value during an import.
#[derive(Deserialize, Serialize)]
pub struct ImportMarker {
    pub import: bool,
    /// Empty before the first start.
    pub attempt: String,
}

impl ImportMarker {
    /// The marker and its revision, if the cluster is waiting for its objects.
    pub fn of(state: &Snapshot) -> Option<(Self, Revision)> {
        let record = state.get(KEY.as_bytes())?;
        let marker: Self = serde_json::from_slice(&record.value).ok()?;
        marker.import.then_some((marker, record.mod_revision))
    }
}

pub fn is_frozen(state: &Snapshot) -> bool {
    state.get(KEY.as_bytes()).is_some()
}

/// Refuses a request to a frozen cluster with a 503 that clients retry.
pub fn check(state: &Snapshot) -> Answer<()> {
    if !is_frozen(state) {
        return Ok(());
    }
    let work = if ImportMarker::of(state).is_some() { BEING_IMPORTED } else { "the cluster is being restored" };
    Err(unavailable(format!("{work}; try again shortly")).into())
}

/// Makes a transaction fail if the marker is committed before it, even if this replica has not applied the marker yet.
pub fn unless_frozen(txn: Txn) -> Txn {
    txn.if_mod_revision(KEY, 0)
}
