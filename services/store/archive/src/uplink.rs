//! Shares a host's link among the clusters that upload whole states.

use std::sync::Arc;

use tokio::sync::{Semaphore, SemaphorePermit};

/// An object up to this size never waits for larger ones.
pub(crate) const SMALL_BYTES: usize = 256 << 10;

/// Parts in transit. They fill a fast link, and leave a fifth of a slow one to another request.
const SENDING: usize = 4;

/// Parts that are encoded or in transit, at up to 8 MiB each. There are more than [`SENDING`], so that a cluster that waits for CPU time does
/// not leave the link idle.
const STAGED: usize = 16;

/// Large parts take turns on it, in the order of their arrival. Clones share the turns.
#[derive(Clone)]
pub struct Uplink {
    staged: Arc<Semaphore>,
    sending: Arc<Semaphore>,
}

impl Default for Uplink {
    fn default() -> Self {
        Self { staged: Arc::new(Semaphore::new(STAGED)), sending: Arc::new(Semaphore::new(SENDING)) }
    }
}

impl Uplink {
    /// Waits until a part of `bytes` may be encoded.
    pub(crate) async fn stage(&self, bytes: usize) -> Option<SemaphorePermit<'_>> {
        turn(&self.staged, bytes).await
    }

    /// Waits until a part of `bytes` may be sent.
    pub(crate) async fn send(&self, bytes: usize) -> Option<SemaphorePermit<'_>> {
        turn(&self.sending, bytes).await
    }
}

async fn turn(queue: &Semaphore, bytes: usize) -> Option<SemaphorePermit<'_>> {
    if bytes <= SMALL_BYTES { None } else { queue.acquire().await.ok() }
}
