//! Bounds a group's history and Raft log in bytes. [`maintain`](crate::maintain) bounds them by time and count.
//!
//! The leader trims history with an ordinary `Compact` command. Trimming on each replica would save that entry, but a transaction may read
//! an old revision, and replicas with different histories would apply it differently.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;

use openraft::async_runtime::watch::WatchReceiver;
use wheelhouse_mvcc::{Command, MemoryUse};

use crate::blocking::blocking;
use crate::group::Group;

/// History of a small cluster. Holds about two minutes of lease renewals of 5,000 nodes.
pub const HISTORY_BYTES: u64 = 64 << 20;

/// History shrinks by this factor while a member's host is short of memory.
const LOW_MEMORY_DIVISOR: u64 = 4;

/// Log of a small cluster. A larger one keeps as much log as state, since below that a follower catches up faster from the log.
const LOG_BYTES: u64 = 128 << 20;

/// The log's size is tracked in segments of this size.
const SEGMENT_BYTES: u64 = 8 << 20;

/// Entries of about 4 KiB. Measuring a log that was found on disk would take reading it.
const ESTIMATED_SEGMENT_ENTRIES: usize = 2000;

/// The log may grow by this factor while a snapshot is sent.
const HELD_FACTOR: u64 = 2;

impl Group {
    /// The most history that a store of this size keeps.
    pub fn history_limit(&self, memory: MemoryUse) -> u64 {
        let limit = self.quota.history_bytes.load(Ordering::Relaxed).max(memory.live / 4);
        match self.memory_ceiling() {
            u64::MAX => limit,
            // It falls with the ceiling, or the histories of many small clusters would fill the host.
            ceiling => (limit / LOW_MEMORY_DIVISOR).min(ceiling.max(memory.live / 4)),
        }
    }

    /// Starts a compaction if the history is over its limit, and returns whether it is.
    ///
    /// Called for every write, since a fast client outruns periodic maintenance.
    pub fn trim_history(&self, memory: MemoryUse) -> bool {
        let limit = self.history_limit(memory);
        let is_over = memory.history > limit;
        if is_over && !self.trimming.swap(true, Ordering::AcqRel) {
            self.start_trimming(limit);
        }
        is_over
    }

    fn start_trimming(&self, limit: u64) {
        let Some(group) = self.this() else { return };
        let mut stop = self.tasks.stop_signal();
        self.tasks.spawn("trim-history", async move {
            let root = group.machine.hub().snapshot();
            // Small steps keep the pause in applying short.
            let wanted = || blocking(|| root.compaction_keeping(limit - limit.min(HISTORY_BYTES) / 16));
            let bound = group.hold.compaction_bound();
            let revision = if bound > root.compacted() { wanted().min(bound) } else { bound };
            let advances = revision > root.compacted();
            drop(root);
            if advances {
                // After a failure, the next write or maintenance pass retries.
                stop.or(group.propose_here(Command::Compact { revision })).await;
            }
            group.trimming.store(false, Ordering::Release);
        });
    }

    /// Purges the older half of a log that is over its limit. Takes two calls: Raft purges only entries that a snapshot covers.
    pub async fn trim_log(&self) {
        let factor = if self.log.is_held() { HELD_FACTOR } else { 1 };
        let Some(upto) = self.log.excess(LOG_BYTES.max(self.machine.hub().memory().live) * factor) else { return };
        let covered = self.raft.metrics().borrow_watched().snapshot.map_or(0, |id| id.index());
        // Both fail only if Raft has stopped.
        if covered > 0 {
            let _ = self.raft.trigger().purge_log(upto.min(covered)).await;
        }
        if covered < upto {
            let _ = self.raft.trigger().snapshot().await;
        }
    }
}

/// The approximate size of the log.
#[derive(Default)]
pub struct LogSize {
    /// The last index of each full segment, oldest first.
    segments: VecDeque<u64>,
    open_bytes: u64,
}

impl LogSize {
    /// For a log that has the entries from `first` to `last` when it is opened.
    pub fn estimate(first: u64, last: u64) -> Self {
        Self { segments: (first..=last).step_by(ESTIMATED_SEGMENT_ENTRIES).skip(1).collect(), open_bytes: 0 }
    }

    /// The highest index to purge up to so that `bytes` remain, rounded down to whole segments. 0 if the log is not that long.
    pub fn purge_keeping(&self, bytes: u64) -> u64 {
        match usize::try_from(bytes / SEGMENT_BYTES).unwrap_or(usize::MAX) {
            0 => u64::MAX,
            kept => self.segments.iter().nth_back(kept).copied().unwrap_or(0),
        }
    }

    pub fn append(&mut self, index: u64, bytes: usize) {
        self.open_bytes += bytes as u64;
        if self.open_bytes >= SEGMENT_BYTES {
            self.open_bytes -= SEGMENT_BYTES;
            self.segments.push_back(index);
        }
    }

    /// Forgets the entries outside `kept`.
    pub fn retain(&mut self, kept: impl std::ops::RangeBounds<u64>) {
        self.segments.retain(|index| kept.contains(index));
    }

    /// If the log has reached `limit` bytes, the index to purge up to so that half of that remains.
    pub fn excess(&self, limit: u64) -> Option<u64> {
        let allowed = usize::try_from(limit / SEGMENT_BYTES).ok()?;
        self.segments.iter().nth_back(allowed / 2).copied().filter(|_| self.segments.len() >= allowed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_store_keeps_log_by_bytes_also_after_a_restart() {
        let mut size = LogSize::estimate(1, 100_001);
        assert_eq!([1 << 20, 80 << 20, 1 << 30].map(|bytes| size.purge_keeping(bytes)), [u64::MAX, 80_001, 0]);
        (100_002..100_162).for_each(|index| size.append(index, 1 << 20));
        assert_eq!(size.purge_keeping(80 << 20), 100_081);
    }

    #[test]
    fn log_at_its_limit_is_halved_once() {
        let mut size = LogSize::default();
        (1..128).for_each(|index| size.append(index, 1 << 20));
        assert_eq!(size.excess(LOG_BYTES), None);
        size.append(128, 1 << 20);
        assert_eq!(size.excess(LOG_BYTES), Some(64));
        size.retain(65..);
        assert_eq!(size.excess(LOG_BYTES), None);
    }
}
