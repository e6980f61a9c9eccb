//! A reader of the history that must not miss a revision, such as the archive.

use async_trait::async_trait;
use wheelhouse_base::Revision;

/// Keeps a leader from compacting the history for its size or age. An explicit `Compact` command is not affected.
#[async_trait]
pub trait HistoryHolder: Send + Sync {
    /// The changes after this revision must stay. `None` holds nothing.
    fn held_after(&self) -> Option<Revision>;

    /// Returns when a write of `bytes` may be added to a history that is over its `limit`. This bounds the held history. Cancel-safe.
    async fn admit(&self, bytes: u64, limit: u64);
}
