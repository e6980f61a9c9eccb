//! A client's stream that another task can close, when the client loses its access.
//!
//! Credentials are checked at the start of each request. Closing the connection also ends what is already running on it, whatever the protocol:
//! watches, logs, exec, port-forward and etcd streams.
//!
//! The [`Closer`] drops the socket itself. Failing the next read or write is not enough: an `exec` whose command does not take its input attempts
//! neither.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::watch;

/// Indexes of `Open::waiting`.
const READER: usize = 0;
const WRITER: usize = 1;

/// A stream whose reads and writes fail once its [`Closer`] has closed it.
pub struct Closable<S> {
    /// `None` once it is closed.
    open: Arc<Mutex<Option<Open<S>>>>,
    /// Dropping it resolves [`Closer::closed`].
    _in_use: watch::Receiver<()>,
}

struct Open<S> {
    stream: S,
    /// The tasks that wait for the stream, which does not wake them when it is dropped.
    waiting: [Waker; 2],
}

/// Closes one [`Closable`]. It does not keep the stream open.
#[derive(Clone)]
pub struct Closer {
    stream: Weak<dyn Close>,
    in_use: watch::Sender<()>,
}

/// Hides the stream's type from the [`Closer`].
trait Close: Send + Sync {
    fn close(&self);
}

impl<S: Send> Close for Mutex<Option<Open<S>>> {
    fn close(&self) {
        let open = self.lock().take();
        open.into_iter().flat_map(|open| open.waiting).for_each(Waker::wake);
    }
}

impl Closer {
    /// Does nothing if the stream is gone.
    pub fn close(&self) {
        if let Some(stream) = self.stream.upgrade() {
            stream.close();
        }
    }

    /// Whether the stream's owner still has it.
    pub fn is_open(&self) -> bool {
        !self.in_use.is_closed()
    }

    /// Resolves when the stream's owner has dropped it.
    pub async fn closed(&self) {
        self.in_use.closed().await;
    }

    /// Closes the stream when `lost` resolves, or when the returned future is dropped, so that an aborted task leaves no stream unguarded.
    /// Ends with the stream.
    pub fn close_when<F: Future<Output = ()>>(&self, lost: F) -> impl Future<Output = ()> + use<F> {
        let guard = CloseOnDrop(self.clone());
        async move {
            let guard = guard;
            tokio::select! {
                () = guard.0.closed() => {}
                () = lost => {}
            }
        }
    }
}

struct CloseOnDrop(Closer);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl<S: Send + 'static> Closable<S> {
    pub fn new(stream: S) -> (Self, Closer) {
        let open = Arc::new(Mutex::new(Some(Open { stream, waiting: [Waker::noop().clone(), Waker::noop().clone()] })));
        let (in_use, _in_use) = watch::channel(());
        let stream: Weak<Mutex<Option<Open<S>>>> = Arc::downgrade(&open);
        (Self { open, _in_use }, Closer { stream, in_use })
    }
}

impl<S: Unpin> Closable<S> {
    fn poll<T>(
        &self,
        side: usize,
        cx: &mut Context<'_>,
        poll: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let mut open = self.open.lock();
        let open = open.as_mut().ok_or_else(|| io::Error::new(io::ErrorKind::PermissionDenied, "the client has lost its access"))?;
        let polled = poll(Pin::new(&mut open.stream), cx);
        if polled.is_pending() {
            open.waiting[side].clone_from(cx.waker());
        }
        polled
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Closable<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.poll(READER, cx, |stream, cx| stream.poll_read(cx, buffer))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Closable<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll(WRITER, cx, |stream, cx| stream.poll_write(cx, bytes))
    }

    fn poll_write_vectored(self: Pin<&mut Self>, cx: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        self.poll(WRITER, cx, |stream, cx| stream.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.open.lock().as_ref().is_some_and(|open| open.stream.is_write_vectored())
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(WRITER, cx, S::poll_flush)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(WRITER, cx, S::poll_shutdown)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn closing_ends_the_socket_and_a_waiting_read() {
        let (near, mut far) = tokio::io::duplex(16);
        let (mut near, closer) = Closable::new(near);
        let (read, ()) = tokio::join!(near.read_u8(), closer.close_when(tokio::task::yield_now()));
        assert_eq!(read.unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        assert_eq!(far.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn guard_ends_with_its_stream_and_closes_it_when_dropped() {
        let (near, closer) = Closable::new(tokio::io::empty());
        drop(near);
        assert!(!closer.is_open());
        closer.close_when(std::future::pending()).await;

        let (mut near, closer) = Closable::new(tokio::io::repeat(1));
        drop(closer.close_when(std::future::pending()));
        assert!(near.read_u8().now_or_never().unwrap().is_err());
    }
}
