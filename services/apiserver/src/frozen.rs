//! While a cluster's objects are being replaced, by a restore or an import, its store holds a marker.
//!
//! Such a change takes many transactions, and no client may see or write the states between them. The marker is replicated, so every replica
//! refuses requests, the host runs no controllers, and the next leader knows that the work is unfinished.

use wheelhouse_meta::Status;
use wheelhouse_mvcc::Snapshot;

use crate::request::Answer;

/// The marker's key. Its value belongs to whoever wrote it.
pub const KEY: &str = "/wheelhouse/frozen";

pub fn is_frozen(state: &Snapshot) -> bool {
    state.get(KEY.as_bytes()).is_some()
}

/// Refuses a request to a frozen cluster with a 503 that clients retry.
pub(crate) fn check(state: &Snapshot) -> Answer<()> {
    if is_frozen(state) { Err(Status::service_unavailable("the cluster is being restored; try again shortly").into()) } else { Ok(()) }
}
