//! A cluster's Kubernetes minor: one record in its store, and the operations that write it.
//!
//! ```text
//! found --> record --check--> switch --> record --check--> switch back --> sweep
//!             |                 '-- the new minor's roles, then one transaction
//!             '-- each request reads it once, and keeps that minor until it ends
//! ```
//!
//! Stored objects are never migrated. A replica serves the minor of the record that it has applied. A watch changes its catalogue with the
//! record, and ends only if its kind vanishes.
//!
//! Writes do not compare the record, so one that was checked under the old minor may commit after a rollback. [`sweep()`] looks for such writes.
//! An object of a vanished kind that it leaves is hidden, and the next upgrade deletes it.

mod check;
mod helm;
pub mod routes;
mod semver;
mod switch;

use wheelhouse_client::ClientError;
use wheelhouse_kinds::fleet::cluster::upgrade::Report;
use wheelhouse_mvcc::{Command, Fence, Outcome, Snapshot, Txn};
use wheelhouse_objects::frozen;
use wheelhouse_objects::version::Unreadable;
use wheelhouse_schema::Minor;

use crate::Cluster;

pub(crate) use check::gates_in_use;
pub use check::{KIND_REMOVED, check, check_state};
pub use switch::{Order, found, hidden_prefixes, sweep, switch};

/// Why an operation on the record failed. The messages are for the tenant.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    #[error("cannot change from {from} to {to}: a cluster moves by one minor at a time")]
    NotAdjacent { from: Minor, to: Minor },
    #[error("the order starts from {expected}, and the cluster has {found}")]
    Changed { expected: Minor, found: Minor },
    #[error("the cluster is being restored or imported")]
    Frozen,
    #[error("the check blocks the change to {}: {}", .0.to, .0.summary(false))]
    Blocked(Report),
    #[error("this replica no longer leads the cluster")]
    Deposed,
    #[error("failed to add the roles of the new minor")]
    Roles(#[source] BootstrapError),
    #[error("the cluster's store did not take the request: {0}")]
    Store(String),
}

/// A step of the API server's bootstrap that failed; the ones before it are done, and running again does the rest.
#[derive(Debug, thiserror::Error)]
#[error("failed to create {what}")]
pub struct BootstrapError {
    pub what: String,
    #[source]
    pub source: ClientError,
}

impl Error {
    /// Whether the same order would fail again. Otherwise it may even have succeeded, and a retry finds that out.
    pub fn is_final(&self) -> bool {
        matches!(self, Self::Unreadable(_) | Self::NotAdjacent { .. } | Self::Changed { .. } | Self::Blocked(_))
    }
}

/// Everything that was acknowledged so far, also if it is frozen.
async fn newest(cluster: Cluster<'_>) -> Result<Snapshot, Error> {
    let state = cluster.store.barrier().await.map_err(|error| Error::Store(error.to_string()))?;
    Ok(state.without_history())
}

fn require_unfrozen(state: &Snapshot) -> Result<(), Error> {
    if frozen::is_frozen(state) { Err(Error::Frozen) } else { Ok(()) }
}

/// Returns false if a compare failed.
async fn commit(cluster: Cluster<'_>, txn: Txn, fence: Option<Fence>) -> Result<bool, Error> {
    match cluster.store.commit(Command::Txn { txn, fence }).await {
        Ok(Outcome::Txn(outcome)) => Ok(outcome.succeeded),
        Ok(Outcome::Fenced { .. }) | Err(wheelhouse_store::CommitError::NotLeader) => Err(Error::Deposed),
        Ok(other) => Err(Error::Store(format!("unexpected outcome {other:?}"))),
        Err(error) => Err(Error::Store(error.to_string())),
    }
}
