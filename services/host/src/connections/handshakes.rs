//! Limits one replica's concurrent TLS handshakes, so that half-open connections delay only their own cluster.
//!
//! Handshakes over a limit queue instead of failing: many nodes behind one NAT address reconnect at the same time.

use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;
use wheelhouse_runtime::WeakTable;

/// One address may take this fraction of the slots.
const ADDRESS_DIVISOR: usize = 4;

pub struct Handshakes(Mutex<Queues>);

struct Queues {
    limit: usize,
    all: Arc<Semaphore>,
    by_address: WeakTable<IpAddr, Semaphore>,
    begun: u64,
}

impl Queues {
    fn new(limit: usize) -> Self {
        Self { limit, all: Arc::new(Semaphore::new(limit)), by_address: WeakTable::default(), begun: 0 }
    }

    fn of_address(&self, client: IpAddr) -> Arc<Semaphore> {
        self.by_address.share(&client, Semaphore::new(self.limit.div_ceil(ADDRESS_DIVISOR)))
    }
}

impl Handshakes {
    pub fn new(limit: usize) -> Self {
        Self(Mutex::new(Queues::new(limit)))
    }

    /// Applies to handshakes that arrive from now on.
    pub fn set_limit(&self, limit: usize) {
        let mut queues = self.0.lock();
        if queues.limit != limit {
            *queues = Queues { begun: queues.begun, ..Queues::new(limit) };
        }
    }

    /// The handshakes in progress, and their limit.
    pub fn usage(&self) -> (usize, usize) {
        let queues = self.0.lock();
        (queues.limit - queues.all.available_permits(), queues.limit)
    }

    /// How many handshakes have begun so far.
    pub fn begun(&self) -> u64 {
        self.0.lock().begun
    }

    /// Runs `handshake` once the address and the replica each have a free slot.
    pub async fn run<T>(&self, client: IpAddr, handshake: impl Future<Output = T>) -> T {
        let (address, all) = {
            let mut queues = self.0.lock();
            queues.begun += 1;
            (queues.of_address(client), Arc::clone(&queues.all))
        };
        // The semaphores are never closed, so both results hold a permit.
        let _address = address.acquire().await;
        let _replica = all.acquire().await;
        handshake.await
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::FutureExt;

    use super::*;

    #[test]
    fn stalled_handshakes_block_only_their_address_and_then_their_replica() {
        let handshakes = Handshakes::new(256);
        let address = |n: u8| IpAddr::from([192, 0, 2, n]);
        let admits = |n| handshakes.run(address(n), ready(())).now_or_never().is_some();
        let mut stalled = Vec::new();
        for n in 0..4 {
            assert!(admits(n));
            for _ in 0..250 {
                let mut handshake = Box::pin(handshakes.run(address(n), pending::<()>()));
                assert!(handshake.as_mut().now_or_never().is_none());
                stalled.push(handshake);
            }
            assert!(!admits(n));
        }
        assert!(!admits(9));
        assert_eq!(handshakes.usage(), (256, 256));
        drop(stalled);
        assert!(admits(0));
    }
}
