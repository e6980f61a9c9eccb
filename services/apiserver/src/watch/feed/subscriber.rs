//! One client's stream of a feed: a position in the shared log, and the batch that it is sending.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use tokio::sync::watch;
use tokio::time::Instant;
use wheelhouse_base::Revision;
use wheelhouse_runtime::metrics::Counter;

use super::Feed;
use super::log::{Batch, Next};
use super::pace::Pace;
use crate::request::media::Encoding;
use crate::respond::bookmarks::Schedule;
use crate::respond::encode_status;

/// Where a subscriber begins.
pub struct Start {
    /// Sent before the log's batches.
    pub first: Option<Arc<Batch>>,
    /// The revision that the client is at after `first`.
    pub seen: Revision,
    /// The initial events end once they have reached this revision.
    pub initial_until: Option<Revision>,
}

pub struct Subscriber {
    feed: Arc<Feed>,
    ordinal: usize,
    batches: watch::Receiver<()>,
    /// The rest of the batch that is being sent.
    frames: std::vec::IntoIter<Bytes>,
    seen: Revision,
    initial_until: Option<Revision>,
    /// Resolves at the timeout, or when the server drains.
    end: Pin<Box<dyn Future<Output = ()> + Send>>,
    is_finished: bool,
    sent: Counter,
    /// When it sends the batches that have only a bookmark.
    bookmarks: Schedule,
}

impl Subscriber {
    pub(super) fn new(
        feed: Arc<Feed>,
        start: Start,
        timeout_seconds: Option<u64>,
        mut draining: watch::Receiver<bool>,
        sent: Counter,
        bookmarks: Schedule,
    ) -> Self {
        let timeout = tokio::time::sleep(crate::watch::life(timeout_seconds));
        let end = Box::pin(async move {
            tokio::select! {
                () = timeout => {}
                _ = draining.wait_for(|draining| *draining) => {}
            }
        });
        let frames = start.first.map(|first| first.frames.clone()).unwrap_or_default().into_iter();
        let (batches, ordinal) = (feed.batches.clone(), feed.joined.fetch_add(1, Ordering::Relaxed));
        Self { feed, ordinal, batches, frames, seen: start.seen, initial_until: start.initial_until, end, is_finished: false, sent, bookmarks }
    }

    /// `None` ends the response.
    pub async fn next_frame(&mut self) -> Option<Bytes> {
        loop {
            if let Some(frame) = self.frames.next() {
                return Some(frame);
            }
            if self.is_finished || futures::poll!(&mut self.end).is_ready() {
                return None;
            }
            // Read before the log, so that the log has every batch up to it.
            let position = *self.feed.position.borrow();
            self.batches.mark_unchanged();
            let next = self.feed.log.lock().next(self.seen);
            if self.initial_until.is_some_and(|until| self.seen >= until || (matches!(next, Next::Nothing) && position >= until)) {
                self.seen = self.seen.max(self.initial_until.take()?);
                return Some(self.feed.encoder.initial_end(self.seen));
            }
            match next {
                Next::Batch(batch) => {
                    self.seen = batch.through;
                    self.frames = batch.frames.clone().into_iter();
                    self.sent.add(batch.events);
                }
                Next::Lagged => return None,
                Next::Nothing if self.wait().await? => {}
                Next::Nothing => return self.last_frame(),
            }
        }
    }

    /// Waits for a batch with events, for the time of a bookmark, or for the feed to reach the end of the initial events. False if the feed has
    /// ended, `None` if this stream has.
    async fn wait(&mut self) -> Option<bool> {
        let bookmark = tokio::time::sleep_until(self.bookmarks.next_tick(Instant::now()));
        let advanced = async {
            let Some(until) = self.initial_until else {
                let is_running = self.batches.changed().await.is_ok();
                // Each subscriber holds the feed.
                let delay = Pace::of(&self.feed.encoder.resource).delay(self.ordinal, Arc::strong_count(&self.feed));
                if !delay.is_zero() {
                    tokio::time::sleep(delay).await;
                }
                return is_running;
            };
            self.feed.advance.notify_one();
            self.feed.position.clone().wait_for(|position| *position >= until).await.is_ok()
        };
        tokio::select! {
            () = &mut self.end => None,
            is_running = advanced => Some(is_running),
            () = bookmark => Some(true),
        }
    }

    /// An ERROR event if the client must start again; nothing if it may resume.
    fn last_frame(&mut self) -> Option<Bytes> {
        self.is_finished = true;
        if !self.feed.log.lock().is_expired {
            return None;
        }
        let status = encode_status(&super::expired(), Encoding::Json);
        Some(wheelhouse_client::feed::frame(&[br#"{"type":"ERROR","object":"#, status.trim_ascii_end(), b"}\n"].concat()).into())
    }
}
