//! Holds a replica's history for its archivers: the one for the service's bucket, and the one for the tenant's.

use async_trait::async_trait;
use wheelhouse_base::Revision;
use wheelhouse_store::HistoryHolder;

use crate::ReplicaBackup;
use crate::stopping::is_whole;

#[async_trait]
impl HistoryHolder for ReplicaBackup {
    fn held_after(&self) -> Option<Revision> {
        // The states within a restore, a clone or an import are not archived.
        let is_loading = self.replica.store.snapshot_if_loaded().is_some_and(|state| !is_whole(&self.replica, &state));
        if self.archive.is_none() || is_loading {
            return None;
        }
        // A new leader needs what its predecessor left, before it has an archiver.
        let Some(archiver) = self.archiver() else { return Some(0) };
        archiver.held_after().into_iter().chain(self.copy_archiver().and_then(|copy| copy.held_after())).min()
    }

    async fn admit(&self, bytes: u64, limit: u64) {
        for archiver in [self.archiver(), self.copy_archiver()].into_iter().flatten() {
            archiver.admit(bytes, limit).await;
        }
    }
}
