//! Gathering what several tasks write to one connection.
//!
//! The streams of an HTTP/2 connection are tasks of their own. When an event reaches a hundred watches of one client, the first of their tasks to run
//! wakes the connection, which would write and encrypt that one frame and be woken again for each of the others: a system call, a TLS record and a turn
//! of every process on the way for each kilobyte. A [`Gather`] lets the tasks that are ready run first: it keeps small writes, and its first
//! flush yields once to the scheduler. An idle connection pays a few microseconds, a busy one writes in pieces of kilobytes.
//!
//! The `h2` crate also flushes after every DATA frame of 256 bytes or more. A stream from [`cork`] ignores those flushes, and [`Cork::drive`] flushes once
//! the connection has written all that is ready. The connection's future must be the only user of such a stream, so corking does not suit HTTP/1.1, whose
//! upgrades move the stream to another task.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::ops::Deref;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// What is kept at most: four full TLS records, which is what rustls takes at once and the kernel sends as one segment.
const KEPT: usize = 64 * 1024;

/// A write of this size is passed on without a copy.
const LARGE: usize = KEPT;

/// The buffer begins at this size, and grows to [`KEPT`] in one step.
const SMALL: usize = 4 * 1024;

/// A stream that gathers small writes until the flush after next. Reads pass through.
pub struct Gather<S> {
    shared: Arc<Mutex<Buffered<S>>>,
    is_corked: bool,
}

/// A stream whose flushes may be left to its [`Cork`].
pub type Corked<S> = Gather<S>;

/// Flushes a [`Corked`] stream.
pub struct Cork<S>(Option<Arc<Mutex<Buffered<S>>>>);

/// One task polls both the stream and its cork, so the lock is never contended.
struct Buffered<S> {
    inner: S,
    kept: BytesMut,
    /// Whether the flush that is under way has let the other tasks run.
    yielded: bool,
    /// False after a write that blocked: the connection writes again, so no flush is due until then.
    owes_flush: bool,
}

/// Returns the stream that a connection uses and the handle that flushes it. With `is_corked` false, the stream flushes itself.
pub fn cork<S>(stream: S, is_corked: bool) -> (Corked<S>, Cork<S>) {
    let gather = Gather { is_corked, ..Gather::new(stream) };
    let cork = Cork(is_corked.then(|| Arc::clone(&gather.shared)));
    (gather, cork)
}

impl<S> Gather<S> {
    pub fn new(inner: S) -> Self {
        Self { shared: Arc::new(Mutex::new(Buffered { inner, kept: BytesMut::new(), yielded: false, owes_flush: false })), is_corked: false }
    }
}

impl<S: AsyncWrite + Unpin> Cork<S> {
    /// Runs the future that uses the stream, and flushes whenever it waits. The future must shut the stream down to get its last bytes out.
    pub async fn drive<F: Future>(self, connection: F) -> io::Result<F::Output> {
        let mut connection = pin!(connection);
        poll_fn(|cx| {
            if let Poll::Ready(output) = connection.as_mut().poll(cx) {
                return Poll::Ready(Ok(output));
            }
            if let Some(mut shared) = self.0.as_ref().map(|shared| shared.lock()).filter(|shared| shared.owes_flush) {
                ready!(shared.poll_flush(cx))?;
            }
            Poll::Pending
        })
        .await
    }
}

impl<S: AsyncWrite + Unpin> Buffered<S> {
    fn poll_pass_on(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.kept.is_empty() {
            let written = ready!(Pin::new(&mut self.inner).poll_write(cx, &self.kept))?;
            if written == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.kept.advance(written);
        }
        Poll::Ready(Ok(()))
    }

    /// Keeps small writes. `pass` makes a large one.
    fn poll_write<B: Deref<Target = [u8]>>(
        &mut self,
        cx: &mut Context<'_>,
        slices: &[B],
        pass: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        self.owes_flush = false;
        let is_large = slices.iter().map(|slice| slice.len()).sum::<usize>() >= LARGE;
        if is_large || self.kept.len() == KEPT {
            ready!(self.poll_pass_on(cx))?;
        }
        let written = if is_large { ready!(pass(Pin::new(&mut self.inner), cx))? } else { slices.iter().map(|slice| self.keep(slice)).sum() };
        self.owes_flush = true;
        Poll::Ready(Ok(written))
    }

    fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.kept.is_empty() && !std::mem::replace(&mut self.yielded, true) {
            // A task that wakes itself is run after those that are ready now.
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        ready!(self.poll_pass_on(cx))?;
        // An idle connection holds no buffer.
        self.kept = BytesMut::new();
        ready!(Pin::new(&mut self.inner).poll_flush(cx))?;
        self.yielded = false;
        self.owes_flush = false;
        Poll::Ready(Ok(()))
    }

    /// Keeps as much of `bytes` as fits, and returns how much that is.
    fn keep(&mut self, bytes: &[u8]) -> usize {
        let bytes = &bytes[..bytes.len().min(KEPT - self.kept.len())];
        let needed = self.kept.len() + bytes.len();
        if needed > self.kept.capacity() {
            self.kept.reserve(if needed <= SMALL { SMALL } else { KEPT } - self.kept.len());
        }
        self.kept.extend_from_slice(bytes);
        bytes.len()
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Gather<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.shared.lock().poll_write(cx, &[bytes], |inner, cx| inner.poll_write(cx, bytes))
    }

    fn poll_write_vectored(self: Pin<&mut Self>, cx: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        self.shared.lock().poll_write(cx, slices, |inner, cx| inner.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_corked { Poll::Ready(Ok(())) } else { self.shared.lock().poll_flush(cx) }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut this = self.shared.lock();
        this.owes_flush = false;
        ready!(this.poll_pass_on(cx))?;
        Pin::new(&mut this.inner).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Gather<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.shared.lock().inner).poll_read(cx, buffer)
    }
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    /// Takes at most `room` bytes at once, and counts the writes.
    #[derive(Default)]
    struct Sink {
        writes: Vec<usize>,
        bytes: Vec<u8>,
        room: usize,
    }

    impl AsyncWrite for Sink {
        fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
            let taken = bytes.len().min(self.room);
            self.writes.push(taken);
            self.bytes.extend_from_slice(&bytes[..taken]);
            Poll::Ready(Ok(taken))
        }

        fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }

        fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Ready(Ok(()))
        }
    }

    fn gather() -> Gather<Sink> {
        Gather::new(Sink { room: usize::MAX, ..Sink::default() })
    }

    fn write(gather: &mut Gather<Sink>, bytes: &[u8]) {
        let mut cx = Context::from_waker(Waker::noop());
        assert!(matches!(Pin::new(gather).poll_write(&mut cx, bytes), Poll::Ready(Ok(n)) if n == bytes.len()));
    }

    fn flush(gather: &mut Gather<Sink>) -> bool {
        let mut cx = Context::from_waker(Waker::noop());
        Pin::new(gather).poll_flush(&mut cx).is_ready()
    }

    #[test]
    fn what_is_written_before_the_second_poll_of_a_flush_leaves_together() {
        let mut gather = gather();
        for round in 1..=2 {
            write(&mut gather, b"one");
            assert!(!flush(&mut gather), "the other tasks run first");
            write(&mut gather, b"two");
            assert!(flush(&mut gather));
            assert_eq!(gather.shared.lock().inner.writes, vec![6; round]);
        }
        assert!(flush(&mut gather), "nothing to flush is flushed at once");
        assert_eq!(gather.shared.lock().kept.capacity(), 0, "an idle connection holds no buffer");
    }

    #[test]
    fn large_writes_pass_in_their_order() {
        let mut gather = gather();
        write(&mut gather, b"small");
        write(&mut gather, &[b'x'; LARGE]);
        assert_eq!(gather.shared.lock().inner.writes, [5, LARGE]);
        for _ in 0..5 {
            write(&mut gather, &[b'y'; KEPT / 4]);
        }
        assert_eq!(gather.shared.lock().inner.writes, [5, LARGE, KEPT], "what would exceed the limit waits for nothing");
    }

    #[tokio::test]
    async fn bytes_arrive_as_they_were_written_through_a_narrow_stream() {
        let (near, mut far) = tokio::io::duplex(7);
        let mut gather = Gather::new(near);
        let reading = tokio::spawn(async move {
            let mut read = Vec::new();
            far.read_to_end(&mut read).await.map(|_| read)
        });
        let mut written = Vec::new();
        for size in [1, 40, 3, LARGE, 2, 0, KEPT + 1, 9] {
            let piece = vec![size as u8; size];
            gather.write_all(&piece).await.unwrap();
            written.extend(piece);
            if size % 2 == 1 {
                gather.flush().await.unwrap();
            }
        }
        gather.shutdown().await.unwrap();
        drop(gather);
        assert!(reading.await.unwrap().unwrap() == written);
    }

    #[tokio::test]
    async fn flushes_take_effect_when_the_connection_waits() {
        let (near, mut far) = tokio::io::duplex(64);
        let (mut stream, cork) = cork(near, true);
        let connection = async {
            for frame in [b"one", b"two"] {
                stream.write_all(frame).await.unwrap();
                stream.flush().await.unwrap();
            }
            let mut first_read = [0; 64];
            let length = far.read(&mut first_read).await.unwrap();
            first_read[..length].to_vec()
        };
        assert_eq!(cork.drive(connection).await.unwrap(), b"onetwo");
    }

    #[tokio::test]
    async fn everything_arrives_through_a_narrow_stream_without_a_shutdown() {
        let sent: Vec<u8> = (0..300_000_u32).map(|n| (n % 251) as u8).collect();
        let (near, mut far) = tokio::io::duplex(1000);
        let (mut stream, cork) = cork(near, true);
        let mut received = vec![0; sent.len()];
        let reader = tokio::spawn(async move { far.read_exact(&mut received).await.map(|_| received) });
        let connection = async {
            for frame in sent.chunks(7_000) {
                stream.write_all(frame).await.unwrap();
                stream.flush().await.unwrap();
            }
            reader.await.unwrap().unwrap()
        };
        assert!(cork.drive(connection).await.unwrap() == sent);
    }

    #[tokio::test]
    async fn a_failed_flush_ends_the_connection() {
        let (near, _) = tokio::io::duplex(64);
        let (mut stream, cork) = cork(near, true);
        let connection = async {
            stream.write_all(b"frame").await.unwrap();
            std::future::pending::<()>().await;
        };
        assert_eq!(cork.drive(connection).await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
