//! Applies a [`HistoryHolder`] at the leader: compactions stop at its revision, and writes wait for it while the history is over its limit.
//!
//! Only the leader compacts, so every replica has the held changes, and the next leader finds them.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::FutureExt;
use tokio::sync::Semaphore;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::Command;
use wheelhouse_store::{CommitError, HistoryHolder};

use crate::propose;

/// A write that has waited this long is refused as `Overloaded`. Its outcome is then known, well before the write's deadline.
const MAX_WAIT: Duration = Duration::from_secs(4);

/// Further writes are refused at once. A forwarded write occupies one of the requests that all groups of two hosts share.
const MAX_WAITING: usize = 64;

pub struct Hold {
    holder: OnceLock<Weak<dyn HistoryHolder>>,
    /// Everything is held until the holder is set.
    awaits_holder: bool,
    waiting: Semaphore,
}

impl Hold {
    pub fn new(awaits_holder: bool) -> Self {
        Self { holder: OnceLock::new(), awaits_holder, waiting: Semaphore::new(MAX_WAITING) }
    }

    pub fn set(&self, holder: Weak<dyn HistoryHolder>) {
        self.holder.get_or_init(|| holder);
    }

    /// The highest revision to which the history may be compacted.
    pub fn compaction_bound(&self) -> Revision {
        match self.holder() {
            Some(holder) => holder.held_after().unwrap_or(Revision::MAX),
            None if self.awaits_holder => 0,
            None => Revision::MAX,
        }
    }

    /// Waits for the holder, in a history that is over `limit`. A delete never waits: it only moves bytes from the records to the history.
    pub async fn admit(&self, command: &Command, limit: u64) -> Result<(), CommitError> {
        let Some(holder) = self.holder().filter(|_| matches!(command, Command::Txn { .. }) && propose::adds_data(command)) else { return Ok(()) };
        let mut admitted = holder.admit(propose::size(command) as u64, limit);
        if admitted.as_mut().now_or_never().is_some() {
            return Ok(());
        }
        let _waiting = self.waiting.try_acquire().map_err(|_| CommitError::Overloaded)?;
        tokio::time::timeout(MAX_WAIT, admitted).await.map_err(|_| CommitError::Overloaded)
    }

    fn holder(&self) -> Option<Arc<dyn HistoryHolder>> {
        self.holder.get()?.upgrade()
    }
}
