//! Keeps clients away from a store that has no objects yet.
//!
//! A new Raft group is empty until its leader has created the first objects, or has read an archive and [frozen](wheelhouse_objects::frozen) the
//! store to load it. Old credentials already work then. A kubelet that lists no pods stops its containers, so an empty store must not answer.

use std::sync::atomic::{AtomicBool, Ordering};

use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::reads;
use wheelhouse_objects::resource::DEFAULT_NAMESPACE;
use wheelhouse_objects::status::unavailable;
use wheelhouse_store::Store;

use crate::request::Answer;

/// Whether this replica still waits for the namespace `default`, which no client can delete.
#[derive(Default)]
pub(crate) struct FirstObjects(AtomicBool);

impl FirstObjects {
    pub fn start_waiting(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    pub fn are_awaited(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Fails with a 503 that clients retry. A replica that is only behind catches up first.
    pub async fn require(&self, store: &dyn Store) -> Answer<()> {
        let has_them = |state: &Snapshot| state.get(DEFAULT_NAMESPACE.as_bytes()).is_some();
        if !has_them(&store.snapshot()) && !has_them(&reads::linearizable(store).await?) {
            return Err(unavailable("the cluster is starting; try again shortly").into());
        }
        self.0.store(false, Ordering::Relaxed);
        Ok(())
    }
}
