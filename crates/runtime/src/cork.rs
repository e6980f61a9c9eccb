//! Flushes an HTTP/2 connection once per poll, instead of once per frame.
//!
//! The `h2` crate flushes its stream after every DATA frame of 256 bytes or more. That costs a TLS record, a system call and a wake-up of the
//! endpoint and the client for each watch event or response. A [`Corked`] stream only notes those flushes, and [`Cork::drive`] flushes once the
//! connection has written all that is ready.
//!
//! The connection's future must be the only user of the stream, so this does not suit HTTP/1.1, whose upgrades move it to another task.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Splits a stream into the end that a connection uses and the handle that flushes it. With `is_corked` false, flushes pass through.
pub fn cork<S>(stream: S, is_corked: bool) -> (Corked<S>, Cork<S>) {
    let shared = Arc::new(Mutex::new(Shared { stream, owes_flush: false }));
    let cork = Cork(is_corked.then(|| Arc::clone(&shared)));
    (Corked { shared, is_corked }, cork)
}

/// A stream whose flushes are left to its [`Cork`].
pub struct Corked<S> {
    shared: Arc<Mutex<Shared<S>>>,
    is_corked: bool,
}

/// Flushes a [`Corked`] stream.
pub struct Cork<S>(Option<Arc<Mutex<Shared<S>>>>);

/// Both ends are polled by one task, so the lock is never contended.
struct Shared<S> {
    stream: S,
    owes_flush: bool,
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
                ready!(Pin::new(&mut shared.stream).poll_flush(cx))?;
                shared.owes_flush = false;
            }
            Poll::Pending
        })
        .await
    }
}

impl<S> Corked<S> {
    /// After a write that blocked, the connection writes again, so no flush is due until then.
    fn write(&self, cx: &mut Context<'_>, write: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<usize>>) -> Poll<io::Result<usize>>
    where
        S: Unpin,
    {
        let mut shared = self.shared.lock();
        let written = write(Pin::new(&mut shared.stream), cx);
        shared.owes_flush = written.is_ready();
        written
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Corked<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.write(cx, |stream, cx| stream.poll_write(cx, bytes))
    }

    fn poll_write_vectored(self: Pin<&mut Self>, cx: &mut Context<'_>, slices: &[IoSlice<'_>]) -> Poll<io::Result<usize>> {
        self.write(cx, |stream, cx| stream.poll_write_vectored(cx, slices))
    }

    fn is_write_vectored(&self) -> bool {
        self.shared.lock().stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.is_corked { Poll::Ready(Ok(())) } else { Pin::new(&mut self.shared.lock().stream).poll_flush(cx) }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut shared = self.shared.lock();
        shared.owes_flush = false;
        Pin::new(&mut shared.stream).poll_shutdown(cx)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Corked<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.shared.lock().stream).poll_read(cx, buffer)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, BufWriter};

    use super::*;
    use crate::Gather;

    #[tokio::test]
    async fn flushes_take_effect_when_the_connection_waits() {
        let (near, mut far) = tokio::io::duplex(64);
        let (mut stream, cork) = cork(BufWriter::new(near), true);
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
        let (mut stream, cork) = cork(Gather::new(near), true);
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
        let (mut stream, cork) = cork(BufWriter::new(near), true);
        let connection = async {
            stream.write_all(b"frame").await.unwrap();
            std::future::pending::<()>().await;
        };
        assert_eq!(cork.drive(connection).await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
