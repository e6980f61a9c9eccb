//! Lets a call fail when it stalls, however long its bodies take.

use std::convert::Infallible;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use tokio::sync::Notify;

/// HTTP/2's default frame size.
const CHUNK_BYTES: usize = 16 << 10;

/// Notes that the bytes of one call move.
#[derive(Clone, Default)]
pub struct Progress(Arc<Notify>);

impl Progress {
    pub fn note(&self) {
        self.0.notify_one();
    }

    /// Runs `call` until it ends. `None` if it makes no progress for `timeout`.
    pub async fn unless_stalled<T>(&self, timeout: Duration, call: impl Future<Output = T>) -> Option<T> {
        let mut call = pin!(call);
        loop {
            tokio::select! {
                biased;
                ended = &mut call => return Some(ended),
                noted = tokio::time::timeout(timeout, self.0.notified()) => noted.ok()?,
            }
        }
    }
}

/// A request body. HTTP/2 takes a chunk only when the receiver has made room, so each one is progress.
pub struct Upload {
    pub rest: Bytes,
    pub progress: Progress,
}

impl Body for Upload {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.progress.note();
        let bytes = self.rest.len().min(CHUNK_BYTES);
        Poll::Ready((bytes > 0).then(|| Ok(Frame::data(self.rest.split_to(bytes)))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.rest.len() as u64)
    }
}
