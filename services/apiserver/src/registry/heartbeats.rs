//! Batches heartbeats: the updates in a strategy's `heartbeat_namespace`.
//!
//! ```text
//! renewals arrive   |  x   x x    x |x  x     x   |
//! are handled                       xxxx          xxx
//! are committed                         E             E       one entry for all
//! ```
//!
//! A node renews its lease every ten seconds, and a delay of 125 ms does not affect it. The API server therefore delays each renewal twice:
//!
//! 1. Before decoding it. Renewals then run back to back, and reuse the code and the store's index in the CPU caches.
//! 2. Before committing it. Renewals then share one Raft entry and one disk sync.
//!
//! Both delays end at fixed times of the wall clock, so replicas on different hosts form the same batches. Leases in other namespaces, such as those
//! for leader election, are not delayed.

use std::time::Duration;

use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_objects::resource::Resource;

/// From one batch to the next: a hundredth of the time between a node's renewals.
const HANDLE_EVERY: Duration = Duration::from_millis(100);

/// Long enough to handle a batch of 5,000 nodes. A renewal that takes longer joins a later commit.
const COMMIT_EVERY: Duration = Duration::from_millis(25);

pub fn applies_to(resource: &Resource, namespace: &str) -> bool {
    resource.strategy().heartbeat_namespace == Some(namespace)
}

/// Waits until the next batch is handled.
pub async fn wait_to_handle(clock: &dyn Clock) {
    tokio::time::sleep(until_next(HANDLE_EVERY, clock.now())).await;
}

/// Waits until the rest of the batch is handled too.
pub async fn wait_to_commit(clock: &dyn Clock) {
    tokio::time::sleep(until_next(COMMIT_EVERY, clock.now())).await;
}

fn until_next(period: Duration, now: Timestamp) -> Duration {
    let (now, period) = (now.as_micros().max(0).unsigned_abs(), period.as_micros() as u64);
    Duration::from_micros(period - now % period)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wait(period: Duration, millis: u64) -> u128 {
        until_next(period, Timestamp::from_secs(7).plus(Duration::from_millis(millis))).as_millis()
    }

    #[test]
    fn renewals_of_one_tenth_of_a_second_are_handled_at_its_end() {
        assert_eq!([0, 1, 99, 100, 150].map(|millis| wait(HANDLE_EVERY, millis)), [100, 99, 1, 100, 50]);
    }

    #[test]
    fn a_batch_is_committed_together_and_a_straggler_before_the_next_batch() {
        assert_eq!([100, 101, 124, 130].map(|millis| millis + wait(COMMIT_EVERY, millis) as u64), [125, 125, 125, 150]);
    }
}
