//! Asynchronous locks by name.

use tokio::sync::{Mutex, OwnedMutexGuard};
use wheelhouse_runtime::WeakTable;

/// Serializes the work on one image, volume, resource or claim, so that a slow registry or driver delays only the pods that need it.
#[derive(Default)]
pub struct KeyedLocks(WeakTable<String, Mutex<()>>);

impl KeyedLocks {
    pub async fn lock(&self, key: &str) -> OwnedMutexGuard<()> {
        self.0.share(key, Mutex::new(())).lock_owned().await
    }
}
