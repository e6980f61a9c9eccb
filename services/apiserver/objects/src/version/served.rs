//! Follows the record for a replica's requests, and for its watches of kinds that a rollback can remove.

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use wheelhouse_access::Answer;
use wheelhouse_base::Revision;
use wheelhouse_meta::Status;
use wheelhouse_mvcc::KeyRange;
use wheelhouse_schema::{Gate, Minor};
use wheelhouse_store::{Changes, Store, Watch, WatchError};

use super::{KEY, Record, Unreadable, minor_of};

/// After this timeout a request continues under the applied minor, so that a replica without a leader still serves what it can.
const BARRIER_TIMEOUT: Duration = Duration::from_secs(2);

/// The minor that one replica serves. Minors are kept as their numbers, and 0 is none.
#[derive(Default)]
pub struct Served {
    /// The newest revision that was looked at, and in the lowest byte its minor. It outlives the state of an unloaded store.
    seen: AtomicU64,
    /// The target of an order that is running.
    expected: AtomicU8,
}

impl Served {
    /// Loads an unloaded store only if it has never seen it loaded.
    pub fn minor(&self, store: &dyn Store) -> Result<Minor, Unreadable> {
        let mut seen = self.seen.load(Ordering::Relaxed);
        let state = store.snapshot_if_loaded().or_else(|| (seen == 0).then(|| store.snapshot()));
        if let Some(state) = state.filter(|state| seen == 0 || state.revision() > seen >> 8) {
            seen = (state.revision() << 8) | minor_of(&state).map_or(0, |minor| u64::from(minor.number()));
            self.seen.fetch_max(seen, Ordering::Relaxed);
        }
        Minor::from_number(u32::from(seen as u8)).ok_or(Unreadable)
    }

    pub fn expect(&self, minor: Option<Minor>) {
        self.expected.store(minor.map_or(0, |minor| minor.number() as u8), Ordering::SeqCst);
    }

    /// Whether the leader may have committed a switch away from `applied`.
    pub fn may_lag(&self, applied: Minor) -> bool {
        let expected = u32::from(self.expected.load(Ordering::SeqCst));
        expected != 0 && expected != applied.number()
    }

    /// The minor after everything that the leader has acknowledged.
    pub async fn catch_up(&self, store: &dyn Store) -> Result<Minor, Unreadable> {
        let _ = tokio::time::timeout(BARRIER_TIMEOUT, store.barrier()).await;
        self.minor(store)
    }
}

/// A cursor on the record that delivers nothing, and stops when the cluster changes to a minor without `gate`.
pub struct Vanishing {
    record: Box<dyn Watch>,
    gate: Gate,
}

impl Vanishing {
    /// Fails with 404 if the kind has vanished since the request was routed.
    pub fn watch(store: &dyn Store, gate: Gate) -> Answer<Box<dyn Watch>> {
        let state = store.snapshot();
        if !minor_of(&state)?.has(gate) {
            return Err(Status::path_not_found().into());
        }
        let record = store.watch(KeyRange::key(KEY), state.revision()).map_err(|error| Status::service_unavailable(error.to_string()))?;
        Ok(Box::new(Self { record, gate }))
    }
}

#[async_trait]
impl Watch for Vanishing {
    async fn next(&mut self) -> Result<Changes, WatchError> {
        loop {
            for event in self.record.next().await?.events {
                if !serde_json::from_slice::<Record>(&event.kv.value).is_ok_and(|record| record.minor.has(self.gate)) {
                    return Err(WatchError::Stopped);
                }
            }
        }
    }

    fn position(&self) -> Revision {
        self.record.position()
    }
}
