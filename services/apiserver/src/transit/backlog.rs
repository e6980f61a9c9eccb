//! Detects connections whose clients have stopped reading, so that their responses do not hold the cluster's memory budget for ever.
//!
//! HTTP/2 flow control stalls a response while the socket stays healthy, so progress is counted where hyper takes the bytes of a body.

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Frame, SizeHint};
use wheelhouse_runtime::budget::Account;

use crate::body::Body;

/// How long a connection may stall while the budget is more than three quarters full. Far below the 40 s after which a node counts as NotReady.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Checks after which a stalled response is abandoned in any case: kube-apiserver's request timeout of a minute. Watches and logs are exempt.
const MAX_STALLED_CHECKS: u32 = 6;

/// hyper would take a large body in one step, whether or not the client reads it.
const SLICE_BYTES: usize = 64 * 1024;

/// The responses of one connection that wait for their client.
#[derive(Default)]
pub struct Backlog {
    responses: AtomicUsize,
    streams: AtomicUsize,
    slices_taken: AtomicU64,
}

impl Backlog {
    pub fn track(self: &Arc<Self>, body: Body) -> Tracked {
        let mut tracked = Tracked { is_stream: body.is_stream(), body, rest: Bytes::new(), backlog: Arc::clone(self), waits_for_client: false };
        tracked.set_waiting(true);
        tracked
    }

    /// Resolves when the connection should be closed.
    pub async fn stalled(&self, account: &Account) {
        let (mut taken, mut stalled_checks) = (0, 0);
        loop {
            let was_waiting = self.responses.load(Ordering::Relaxed) + self.streams.load(Ordering::Relaxed) > 0;
            tokio::time::sleep(CHECK_INTERVAL).await;
            let before = std::mem::replace(&mut taken, self.slices_taken.load(Ordering::Relaxed));
            let (responses, streams) = (self.responses.load(Ordering::Relaxed), self.streams.load(Ordering::Relaxed));
            stalled_checks = if was_waiting && taken == before && responses + streams > 0 { stalled_checks + 1 } else { 0 };
            if (stalled_checks > 0 && is_short(account)) || (stalled_checks >= MAX_STALLED_CHECKS && responses > 0) {
                return;
            }
        }
    }
}

fn is_short(account: &Account) -> bool {
    account.used() > account.limit() / 4 * 3
}

/// Applies the rule for streams to one write on an upgraded connection, which has no [`Backlog`].
pub async fn unless_stalled(account: &Account, write: impl Future<Output = io::Result<()>>) -> io::Result<()> {
    tokio::pin!(write);
    loop {
        match tokio::time::timeout(CHECK_INTERVAL, &mut write).await {
            Ok(written) => return written,
            Err(elapsed) if is_short(account) => return Err(elapsed.into()),
            Err(_) => {}
        }
    }
}

/// A response body that reports its progress to the connection's [`Backlog`].
pub struct Tracked {
    body: Body,
    /// What remains of the last frame.
    rest: Bytes,
    backlog: Arc<Backlog>,
    is_stream: bool,
    /// False while a stream waits for its next event.
    waits_for_client: bool,
}

impl Tracked {
    fn set_waiting(&mut self, waiting: bool) {
        let count = if self.is_stream { &self.backlog.streams } else { &self.backlog.responses };
        match (std::mem::replace(&mut self.waits_for_client, waiting), waiting) {
            (false, true) => count.fetch_add(1, Ordering::Relaxed),
            (true, false) => count.fetch_sub(1, Ordering::Relaxed),
            _ => return,
        };
    }
}

impl Drop for Tracked {
    fn drop(&mut self) {
        self.set_waiting(false);
    }
}

impl http_body::Body for Tracked {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        // Empty pieces are skipped: the `h2` crate, and so every Rust client, closes a connection after 100 empty DATA frames.
        while self.rest.is_empty() {
            let polled = Pin::new(&mut self.body).poll_frame(cx);
            self.set_waiting(polled.is_ready());
            let Some(Ok(frame)) = std::task::ready!(polled) else { return Poll::Ready(None) };
            self.rest = frame.into_data().unwrap_or_default();
        }
        self.backlog.slices_taken.fetch_add(1, Ordering::Relaxed);
        // Pieces are a little longer than a slice, and are not worth splitting.
        let slice = if self.rest.len() > 2 * SLICE_BYTES { self.rest.split_to(SLICE_BYTES) } else { std::mem::take(&mut self.rest) };
        Poll::Ready(Some(Ok(Frame::data(slice))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint().exact().map_or_else(SizeHint::default, |length| SizeHint::with_exact(length + self.rest.len() as u64))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use http_body_util::BodyExt;
    use tokio::time::{Instant, timeout};

    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    async fn closed_after(backlog: &Backlog, account: &Account) -> Option<u64> {
        let began = Instant::now();
        timeout(HOUR, backlog.stalled(account)).await.ok().map(|()| began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn an_unread_response_closes_its_connection_after_a_minute() {
        let (backlog, account) = (Arc::new(Backlog::default()), Account::new(100));
        let response = backlog.track(vec![0; 1 << 20].into());
        assert_eq!(closed_after(&backlog, &account).await, Some(60));
        assert_eq!(response.collect().await.unwrap().to_bytes().len(), 1 << 20);
        assert_eq!(closed_after(&backlog, &account).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_reader_keeps_its_connection() {
        let (backlog, account) = (Arc::new(Backlog::default()), Account::new(100));
        let mut response = backlog.track(vec![0; 1 << 20].into());
        let read = async {
            while response.frame().await.is_some() {
                assert_eq!(timeout(Duration::from_secs(45), std::future::pending::<()>()).await.ok(), None);
            }
            drop(response);
        };
        assert_eq!(tokio::join!(read, closed_after(&backlog, &account)).1, None);
    }

    #[tokio::test(start_paused = true)]
    async fn an_unread_stream_is_closed_only_when_memory_is_short() {
        let (backlog, account) = (Arc::new(Backlog::default()), Account::new(100));
        let mut watch = backlog.track(Body::stream(futures::stream::pending()));
        assert_eq!(closed_after(&backlog, &account).await, None);
        let _full = account.charge(100);
        assert_eq!(closed_after(&backlog, &account).await, Some(10));
        assert!(watch.frame().now_or_never().is_none());
        assert_eq!(closed_after(&backlog, &account).await, None, "the client has read everything");
    }

    #[tokio::test]
    async fn empty_pieces_are_not_sent() {
        let pieces = ["", "a", "", "", "b", ""].map(Bytes::from);
        let mut body = Arc::new(Backlog::default()).track(Body::pieces(pieces.into_iter()));
        let mut frames = Vec::new();
        while let Some(frame) = http_body_util::BodyExt::frame(&mut body).await {
            frames.push(frame.unwrap().into_data().unwrap());
        }
        assert_eq!(frames, ["a", "b"]);
    }
}
