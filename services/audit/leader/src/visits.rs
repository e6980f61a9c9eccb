//! When the system cluster's leader next lists a log. Pure.
//!
//! Stores bill a listing like an upload, and most clusters are idle. So a log is visited hourly while it grows, when one of its objects
//! expires, and otherwise daily. That is soon enough for one that starts to grow, because no event is cut within its first day.

use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_audit_log::Kept;
use wheelhouse_base::Timestamp;

const DAY: Duration = Duration::from_secs(86_400);

/// A log counts as growing for this long after its last segment. It covers the merge, which follows within the hour.
const GROWING_FOR: Duration = Duration::from_secs(2 * 3600);

/// When the next requests for one log are due.
#[derive(Clone, Copy)]
pub(super) struct Visits {
    /// Of the retention.
    pub expiry: Instant,
    /// Of the size of its cluster's backups.
    measurement: Instant,
}

impl Visits {
    /// A new leader knows nothing about a log.
    pub fn at_once(now: Instant) -> Self {
        Self { expiry: now, measurement: now }
    }

    /// Plans the next visit after one that found `kept`, at `now` and the time of day `time`. Returns whether to measure the backups too.
    pub fn visited(&mut self, kept: &Kept, now: Instant, time: Timestamp) -> bool {
        let is_growing = kept.grown_at.is_some_and(|at| time.since(at) < GROWING_FOR);
        let measures = is_growing || self.measurement <= now;
        if measures {
            self.measurement = now + DAY;
        }
        let wait = if is_growing { Duration::ZERO } else { kept.next_expiry.map_or(DAY, |at| at.since(time)) };
        self.expiry = self.measurement.min(now + wait);
        measures
    }
}
