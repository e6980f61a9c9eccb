//! Keeps the moment before a burst restorable. A mass deletion can replace the store's whole history within a second.

use std::convert::Infallible;

use tokio::time::sleep;
use wheelhouse_base::{Point, Revision, Timestamp};
use wheelhouse_mvcc::Snapshot;

use super::{Archiver, Cursor, SCAN_PAUSE};
use crate::ArchiveError;
use crate::names::{Base, Name};

impl Archiver {
    /// Keeps in `held` the newest state that has the changes after `revision`. That holds one more history in memory, so it ends with the upload.
    pub(super) async fn hold_history(&self, revision: Revision, held: &mut Snapshot) -> Infallible {
        while let Some(present) = Some(self.parts.store.snapshot()).filter(|present| present.history_since(revision).is_ok()) {
            *held = present;
            sleep(SCAN_PAUSE).await;
        }
        std::future::pending().await
    }

    /// The changes after `end` are lost, but its state lasted until the first of them.
    pub(super) async fn close_overtaken_run(&self, end: Cursor) -> Result<(), ArchiveError> {
        let first_lost = self.parts.timeline.committed(end.revision + 1).earliest;
        if first_lost <= end.known.time {
            return Ok(());
        }
        let at = Point { revision: end.revision, time: Timestamp::from_micros(first_lost.as_micros() - 1) };
        self.parts.archive.put(Name::Idle(Base { run: end.run, at }), &[]).await
    }
}
