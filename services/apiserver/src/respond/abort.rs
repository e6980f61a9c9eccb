//! Fails a response whose head has already been sent.
//!
//! A [`Body`](crate::body::Body) cannot fail, and a list that merely stops can look complete, in YAML for example. So the response carries an
//! [`Abort`] as an extension, and the transport turns it into an error: HTTP/2 resets the stream, and HTTP/1.1 closes before the last chunk.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use bytes::Bytes;
use http::Response;
use http_body::{Frame, SizeHint};

/// Shared by the producer of a body and its transport.
#[derive(Clone, Default)]
pub struct Abort(Arc<AtomicBool>);

impl Abort {
    /// Call this before the body ends early.
    pub fn trigger(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the list was read too slowly while its objects changed; list again")]
pub struct Aborted;

/// A body that fails once its response's [`Abort`] is triggered.
pub struct Abortable<B> {
    body: B,
    abort: Option<Abort>,
}

pub fn abortable<B>(mut response: Response<B>) -> Response<Abortable<B>> {
    let abort = response.extensions_mut().remove();
    response.map(|body| Abortable { body, abort })
}

impl<B> Abortable<B> {
    fn is_aborted(&self) -> bool {
        self.abort.as_ref().is_some_and(|abort| abort.0.load(Ordering::Relaxed))
    }
}

impl<B: http_body::Body<Data = Bytes, Error = std::convert::Infallible> + Unpin> http_body::Body for Abortable<B> {
    type Data = Bytes;
    type Error = Aborted;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Aborted>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        // Checked afterwards, because this poll may be the one that triggers it.
        if self.is_aborted() { Poll::Ready(Some(Err(Aborted))) } else { polled.map_err(|never| match never {}) }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream() && !self.is_aborted()
    }

    fn size_hint(&self) -> SizeHint {
        if self.is_aborted() { SizeHint::default() } else { self.body.size_hint() }
    }
}
