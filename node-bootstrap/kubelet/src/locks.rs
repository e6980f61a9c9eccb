//! Asynchronous locks by name.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use tokio::sync::{Mutex, OwnedMutexGuard};

/// Serializes the work on one image, volume, resource or claim, so that a slow registry or driver delays only the pods that need it.
#[derive(Default)]
pub struct KeyedLocks(parking_lot::Mutex<BTreeMap<String, Weak<Mutex<()>>>>);

impl KeyedLocks {
    pub async fn lock(&self, key: &str) -> OwnedMutexGuard<()> {
        self.find(key).lock_owned().await
    }

    fn find(&self, key: &str) -> Arc<Mutex<()>> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(key).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(key.to_owned(), Arc::downgrade(&lock));
        lock
    }
}
