//! When the changes that are not archived yet are due. Pure.

use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::{Event, Snapshot};

/// How long a change waits for others to share its upload, by default.
pub const CUT_AFTER: Duration = Duration::from_secs(5);

/// Nothing is lost with a heartbeat, and uploading each would cost a cluster half a million requests a month. With merges and bases, this makes
/// less than one upload in five minutes.
const HEARTBEATS_AFTER: Duration = Duration::from_secs(6 * 60);

/// A segment ends with the revision that takes it past this size. Its buffers stay in the allocator, so 4 MiB cost a busy leader 70 MiB more.
pub(crate) const SEGMENT_BYTES: usize = 1 << 20;

/// How soon a change must be in the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    Heartbeat,
    Normal,
    Immediate,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Pending {
    /// The last revision that was looked at.
    pub scanned: Revision,
    /// The first revision that is more than a heartbeat.
    pub first_change: Option<Revision>,
    pub due: Option<Instant>,
    bytes: usize,
    cut_after: Duration,
}

impl Pending {
    pub(crate) fn after(archived: Revision, cut_after: Duration) -> Self {
        Self { scanned: archived, first_change: None, due: None, bytes: 0, cut_after }
    }

    pub(crate) fn set_cut_after(&mut self, cut_after: Duration, now: Instant) {
        if cut_after < self.cut_after && self.first_change.is_some() {
            self.due = Some(now);
        }
        self.cut_after = cut_after;
    }

    pub(crate) fn scan(&mut self, state: &Snapshot, urgency: fn(&Event) -> Urgency, now: Instant) {
        let Ok(batches) = state.history_since(self.scanned) else {
            self.note(self.scanned + 1, Urgency::Immediate, now);
            self.scanned = state.revision();
            return;
        };
        for batch in batches {
            for event in &batch.events {
                // Old values count too, because they fill the history: a mass deletion would get it compacted before the upload.
                self.bytes += event.kv.key.len() + event.kv.value.len() + event.prev.as_ref().map_or(0, |prev| prev.value.len());
                self.note(batch.revision, urgency(event), now);
            }
            self.scanned = batch.revision;
        }
        if self.bytes >= SEGMENT_BYTES {
            self.due = Some(now);
        }
    }

    fn note(&mut self, revision: Revision, urgency: Urgency, now: Instant) {
        let wait = match urgency {
            Urgency::Heartbeat => HEARTBEATS_AFTER,
            Urgency::Normal => self.cut_after,
            Urgency::Immediate => Duration::ZERO,
        };
        self.due = Some(self.due.map_or(now + wait, |due| due.min(now + wait)));
        if urgency > Urgency::Heartbeat {
            self.first_change.get_or_insert(revision);
        }
    }
}
