//! The recent batches of a feed, and the snapshot that they continue.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;
use wheelhouse_base::Revision;

/// The log keeps its newest batch, and older ones within these limits. A subscriber that falls behind them is ended, and resumes from history.
const MAX_BATCHES: usize = 512;
const MAX_BYTES: usize = 2 << 20;
const MAX_AGE: Duration = Duration::from_secs(150);

/// A snapshot is dropped once the batches after it are larger than it is and than this: a new one is then cheaper to send.
const MIN_REPLAY_BYTES: usize = 16 * 1024;

/// The frames that take a client from any revision in `after..=through` to `through`. For a snapshot, `after` is 0.
pub struct Batch {
    pub after: Revision,
    pub through: Revision,
    pub frames: Vec<Bytes>,
    /// Without the bookmark.
    pub events: u64,
}

impl Batch {
    fn bytes(&self) -> usize {
        self.frames.iter().map(Bytes::len).sum()
    }
}

/// What follows a revision.
pub enum Next {
    Batch(Arc<Batch>),
    Nothing,
    /// The log no longer reaches back that far.
    Lagged,
}

pub struct Log {
    /// Each begins where the one before it ends.
    batches: VecDeque<(Instant, Arc<Batch>)>,
    end: Revision,
    bytes: usize,
    /// With the bytes of the batches that were appended after it.
    snapshot: Option<(Arc<Batch>, usize)>,
    /// The feed has ended, and its subscribers cannot resume.
    pub is_expired: bool,
}

impl Log {
    pub fn new(start: Revision) -> Self {
        Self { batches: VecDeque::new(), end: start, bytes: 0, snapshot: None, is_expired: false }
    }

    /// The oldest revision that a subscriber can be at.
    pub fn start(&self) -> Revision {
        self.batches.front().map_or(self.end, |(_, batch)| batch.after)
    }

    pub fn end(&self) -> Revision {
        self.end
    }

    pub fn next(&self, seen: Revision) -> Next {
        if seen < self.start() {
            return Next::Lagged;
        }
        let index = self.batches.partition_point(|(_, batch)| batch.through <= seen);
        self.batches.get(index).map_or(Next::Nothing, |(_, batch)| Next::Batch(Arc::clone(batch)))
    }

    pub fn append(&mut self, batch: Arc<Batch>) {
        let bytes = batch.bytes();
        self.end = batch.through;
        self.bytes += bytes;
        self.batches.push_back((Instant::now(), batch));
        while self.batches.len() > 1 && (self.is_full() || self.batches[0].0.elapsed() > MAX_AGE) {
            self.bytes -= self.batches.pop_front().map_or(0, |(_, oldest)| oldest.bytes());
        }
        let start = self.start();
        self.snapshot.take_if(|(snapshot, replay)| {
            *replay += bytes;
            snapshot.through < start || *replay > snapshot.bytes().max(MIN_REPLAY_BYTES)
        });
    }

    /// Extends the log into the past, unless it is full or was trimmed while the batch was made.
    pub fn prepend(&mut self, batch: Arc<Batch>) {
        if batch.through == self.start() && !self.is_full() {
            self.bytes += batch.bytes();
            self.batches.push_front((Instant::now(), batch));
        }
    }

    pub fn snapshot(&self) -> Option<Arc<Batch>> {
        self.snapshot.as_ref().filter(|(snapshot, _)| snapshot.through >= self.start()).map(|(snapshot, _)| Arc::clone(snapshot))
    }

    pub fn set_snapshot(&mut self, snapshot: Arc<Batch>) {
        self.snapshot = Some((snapshot, 0));
    }

    fn is_full(&self) -> bool {
        self.batches.len() > MAX_BATCHES || self.bytes > MAX_BYTES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(after: Revision, through: Revision, bytes: usize) -> Arc<Batch> {
        Arc::new(Batch { after, through, frames: vec![vec![0; bytes].into()], events: 1 })
    }

    #[test]
    fn a_subscriber_behind_the_limits_has_lagged() {
        let mut log = Log::new(10);
        log.set_snapshot(batch(0, 10, MAX_BYTES));
        log.append(batch(10, 20, MAX_BYTES / 2));
        log.append(batch(20, 30, MAX_BYTES / 2));
        assert!(matches!(log.next(15), Next::Batch(next) if next.through == 20));
        assert!(matches!(log.next(30), Next::Nothing));
        assert!(log.snapshot().is_some());
        log.append(batch(30, 40, 1));
        assert!(matches!(log.next(15), Next::Lagged));
        assert!(log.snapshot().is_none());
        log.prepend(batch(5, 10, 1));
        assert_eq!(log.start(), 20, "a batch that leaves a gap is not kept");
    }

    #[test]
    fn a_snapshot_is_dropped_when_its_replay_outgrows_it() {
        let mut log = Log::new(10);
        log.set_snapshot(batch(0, 10, 100));
        log.append(batch(10, 20, MIN_REPLAY_BYTES));
        assert!(log.snapshot().is_some());
        log.append(batch(20, 30, 1));
        assert!(log.snapshot().is_none());
    }
}
