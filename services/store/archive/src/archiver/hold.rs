//! Holds the store's history until it is uploaded, and paces writers so that its memory stays bounded.
//!
//! ```text
//! history within its limit ─▶ writes do not wait
//! history over its limit   ─▶ writes draw on an allowance, and uploads refill it ─▶ allowance used up: writes wait
//! the bucket has an outage ─▶ the history may be compacted, and writes do not wait
//! ```
//!
//! Only the bucket's own failures and delays end the hold. An archiver that gets no CPU time keeps it, however long that lasts.
//!
//! Writers do not wait until the history is within its limit again. That would stop all of them for the length of the backlog, whereas an
//! allowance lets them continue at the speed of the uploads.

use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use wheelhouse_base::Revision;
use wheelhouse_store::HistoryHolder;

use super::{Archiver, REPORTED_FAILURES};

/// A bucket that takes longer for a request counts as out. For a full segment, that is about 100 KiB a second.
const OVERDUE_AFTER: Duration = Duration::from_secs(10);

/// Larger writes may use only half of the allowance, so that leases and status updates do not wait behind them.
const SMALL_WRITE_BYTES: u64 = 16 << 10;

#[derive(Default)]
pub(super) struct Hold {
    state: Mutex<State>,
    /// Wakes the waiting writers.
    eased: Notify,
    /// A writer waits, so the next segment is due.
    pub awaited: Notify,
}

#[derive(Default)]
struct State {
    /// 0 until this leader has found the end of the archive, so a new leader holds everything.
    archived: Revision,
    /// Bytes that were admitted over the limit, less those uploaded since.
    drawn: u64,
    /// Writers wait only for an archiver that runs. A restore stops it, and must still write its marker.
    is_running: bool,
    is_bucket_out: bool,
    /// Since the last uploaded segment.
    failures: u32,
    /// When a request last became overdue.
    overdue_at: Option<Instant>,
}

/// Lasts as long as [`Archiver::run`].
pub(super) struct Running<'a>(&'a Hold);

#[async_trait]
impl HistoryHolder for Archiver {
    fn held_after(&self) -> Option<Revision> {
        let state = self.hold.state.lock();
        (!state.is_bucket_out).then_some(state.archived)
    }

    async fn admit(&self, bytes: u64, limit: u64) {
        loop {
            let eased = self.hold.eased.notified();
            if self.hold.state.lock().draw(bytes, limit) {
                return;
            }
            self.hold.awaited.notify_one();
            eased.await;
        }
    }
}

impl Hold {
    pub fn start(&self) -> Running<'_> {
        self.state.lock().is_running = true;
        Running(self)
    }

    /// The archive continues after `revision`, as requests since `began` have shown.
    pub fn attached(&self, revision: Revision, began: Instant) {
        self.update(|state| state.advance(revision, began));
    }

    /// A segment with `bytes` of keys and values, whose upload `began` then, ends at `revision`.
    pub fn uploaded(&self, revision: Revision, bytes: u64, began: Instant) {
        self.update(|state| {
            state.advance(revision, began);
            state.drawn = state.drawn.saturating_sub(bytes);
            state.failures = 0;
        });
    }

    /// The archive has every change. This also refunds the writes that changed nothing, such as conflicts.
    pub fn caught_up(&self) {
        self.update(|state| state.drawn = 0);
    }

    pub fn failed(&self) {
        self.update(|state| {
            state.failures += 1;
            state.is_bucket_out |= state.failures >= REPORTED_FAILURES;
        });
    }

    /// Ends the hold if the bucket is slow to answer `request`. An answer that has arrived wins, so a late poll is not the bucket's fault.
    pub async fn time<T>(&self, mut request: impl Future<Output = T> + Unpin) -> T {
        if let Ok(answer) = timeout(OVERDUE_AFTER, &mut request).await {
            return answer;
        }
        self.update(|state| {
            state.is_bucket_out = true;
            state.overdue_at = Some(Instant::now());
        });
        request.await
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        change(&mut self.state.lock());
        self.eased.notify_waiters();
    }
}

impl State {
    /// Returns whether a write may proceed. One of any size does while some allowance is left.
    fn draw(&mut self, bytes: u64, limit: u64) -> bool {
        if !self.is_running || self.is_bucket_out {
            self.drawn = 0;
            return true;
        }
        let allowance = if bytes <= SMALL_WRITE_BYTES { limit } else { limit / 2 };
        let is_admitted = self.drawn <= allowance;
        if is_admitted {
            self.drawn += bytes;
        }
        is_admitted
    }

    fn advance(&mut self, revision: Revision, began: Instant) {
        self.archived = revision;
        self.is_bucket_out = self.overdue_at.is_some_and(|at| at > began);
    }
}

impl Drop for Running<'_> {
    /// Holds again, because this replica may lead again before it has a new archiver.
    fn drop(&mut self) {
        self.0.update(|state| *state = State { archived: state.archived, ..State::default() });
    }
}
