//! How many bytes of events a request carries. Pure.
//!
//! A request has a fixed deadline, so the size follows the receiver's speed: it falls after a timeout, and rises after a quick response.

use std::time::Duration;

/// With room for the list around the events. Common proxies accept no more than 1 MiB.
const MAX_BYTES: usize = (1 << 20) - 1024;

/// A batch that times out at this size is not too large, so its retries keep their webhook id or object name.
const MIN_BYTES: usize = 16 << 10;

/// Twice as much still fits well into the deadline of ten seconds.
const QUICK: Duration = Duration::from_secs(2);

pub(super) struct BatchSize {
    pub bytes: usize,
    /// What the receiver accepts.
    ceiling: usize,
}

impl BatchSize {
    pub fn new() -> Self {
        Self { bytes: MAX_BYTES, ceiling: MAX_BYTES }
    }

    /// The receiver found a batch of `sent` bytes too large.
    pub fn refused(&mut self, sent: usize) {
        *self = Self { bytes: sent / 2, ceiling: sent / 2 };
    }

    pub fn timed_out(&mut self, sent: usize) {
        self.bytes = self.bytes.min(MIN_BYTES.max(sent / 4));
    }

    /// Only a batch that was nearly full says that a larger one would pass.
    pub fn accepted(&mut self, sent: usize, took: Duration) {
        if took < QUICK {
            self.bytes = self.bytes.max(2 * sent).min(self.ceiling);
        }
    }
}
