//! Times the writer, so that a write that never returns is visible while it lasts.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::engine::Durability;

/// How long the disk takes at present.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Latency {
    /// The age of the write in progress, or zero.
    pub outstanding: Duration,
    /// How long the last synced write took.
    pub last_sync: Duration,
    /// How long ago that write ended. `None` before the first.
    pub since_sync: Option<Duration>,
}

/// Its lock is never held during I/O.
#[derive(Default)]
pub(crate) struct Stopwatch(Mutex<Times>);

#[derive(Default)]
struct Times {
    began: Option<Instant>,
    last_sync: Duration,
    synced_at: Option<Instant>,
}

impl Stopwatch {
    pub fn start(&self) {
        self.0.lock().began = Some(Instant::now());
    }

    pub fn stop(&self, durability: Durability) {
        let mut times = self.0.lock();
        if let (Some(began), Durability::Synced) = (times.began.take(), durability) {
            let now = Instant::now();
            times.last_sync = now - began;
            times.synced_at = Some(now);
        }
    }

    pub fn read(&self) -> Latency {
        let times = self.0.lock();
        let outstanding = times.began.map_or(Duration::ZERO, |began| began.elapsed());
        Latency { outstanding, last_sync: times.last_sync, since_sync: times.synced_at.map(|at| at.elapsed()) }
    }
}
