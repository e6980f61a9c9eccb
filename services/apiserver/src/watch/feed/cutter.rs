//! The task that follows the store and cuts a feed's batches.
//!
//! A cursor only wakes it. It reads the changes from the history of one snapshot, so it knows exactly which revision a batch reaches.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use wheelhouse_base::Revision;
use wheelhouse_store::{Store, WatchError};

use super::encoder::Encoder;
use super::log::Log;
use super::pace::Pace;
use crate::respond::bookmarks;
use crate::storage::Freezes;

pub struct Cutter {
    pub encoder: Encoder,
    pub store: Weak<dyn Store>,
    pub freezes: Arc<Freezes>,
    pub log: Arc<Mutex<Log>>,
    pub batches: watch::Sender<()>,
    pub position: watch::Sender<Revision>,
    pub advance: Arc<Notify>,
}

enum End {
    Stopped,
    /// The history is gone, or a restore replaced the objects.
    Expired,
}

impl Cutter {
    /// Runs until the last subscriber has left.
    pub async fn run(self) {
        tokio::select! {
            () = self.batches.closed() => {}
            ended = self.follow() => self.log.lock().is_expired = matches!(ended, Err(End::Expired)),
        }
    }

    async fn follow(&self) -> Result<(), End> {
        let mut next_bookmark = Instant::now() + bookmarks::PERIOD;
        loop {
            let unchanged = self.wait(next_bookmark).await?;
            let is_bookmark_due = Instant::now() >= next_bookmark;
            let has_sent = self.cut(unchanged, is_bookmark_due).await?;
            if has_sent || is_bookmark_due {
                next_bookmark = Instant::now() + bookmarks::PERIOD;
            }
            if has_sent {
                // The feed itself holds one receiver.
                let subscribers = self.batches.receiver_count().saturating_sub(1);
                tokio::time::sleep(Pace::of(&self.encoder.resource).interval(subscribers)).await;
            }
        }
    }

    /// Waits for a change, a new subscriber or `deadline`. Returns a revision up to which nothing has changed.
    async fn wait(&self, deadline: Instant) -> Result<Revision, End> {
        let position = *self.position.borrow();
        let cursor = self.store.upgrade().ok_or(End::Stopped)?.watch(self.encoder.range(), position);
        let woken = match cursor {
            Ok(mut cursor) => tokio::select! {
                changes = cursor.next() => changes.map(|changes| changes.revision - 1),
                () = self.advance.notified() => Ok(cursor.position()),
                () = tokio::time::sleep_until(deadline) => Ok(cursor.position()),
            },
            Err(error) => Err(error),
        };
        match woken {
            Ok(unchanged) => Ok(unchanged.max(position)),
            Err(WatchError::Lagged) => Ok(position),
            Err(WatchError::Compacted { .. }) => Err(End::Expired),
            Err(WatchError::Stopped) => Err(End::Stopped),
        }
    }

    /// Advances to the store's revision. Returns whether that woke the subscribers. A batch without events does not: each of them sends it with
    /// the other [`bookmarks`] of its connection.
    async fn cut(&self, unchanged: Revision, is_bookmark_due: bool) -> Result<bool, End> {
        let state = self.store.upgrade().ok_or(End::Stopped)?.snapshot();
        let (after, through) = (self.log.lock().end(), state.revision());
        if self.freezes.since(after, through, || self.store.upgrade()) {
            return Err(End::Expired);
        }
        let events = self.encoder.events(&state, unchanged.min(through), through).map_err(|_| End::Expired)?;
        drop(state);
        let mut has_sent = false;
        if through > after && (is_bookmark_due || !events.is_empty()) {
            let frames = self.encoder.changes(events).await.map_err(|_| End::Expired)?;
            has_sent = frames.has_events();
            if has_sent || is_bookmark_due {
                let batch = frames.finish(after, through).map_err(|_| End::Expired)?;
                self.log.lock().append(Arc::new(batch));
            }
            if has_sent {
                self.batches.send_replace(());
            }
        }
        self.position.send_replace(through);
        Ok(has_sent)
    }
}
