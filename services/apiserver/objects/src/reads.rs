//! The reads of a store that wait, for a state that a client will see. They refuse a [`frozen`] one.

use std::time::Duration;

use wheelhouse_access::Answer;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_store::Store;

use crate::frozen;
use crate::status::read_status;

/// How long a read waits for this replica to reach the revision asked for; upstream's watch cache waits as long.
pub const CATCH_UP: Duration = Duration::from_secs(3);

/// Everything that was acknowledged so far.
pub async fn linearizable(store: &dyn Store) -> Answer<Snapshot> {
    unfrozen(store.barrier().await.map_err(|error| read_status(&error))?)
}

pub async fn at_least(store: &dyn Store, revision: Revision) -> Answer<Snapshot> {
    unfrozen(store.wait_for(revision, CATCH_UP).await.map_err(|error| read_status(&error))?)
}

#[inline]
pub fn unfrozen(snapshot: Snapshot) -> Answer<Snapshot> {
    frozen::check(&snapshot).map(|()| snapshot)
}
