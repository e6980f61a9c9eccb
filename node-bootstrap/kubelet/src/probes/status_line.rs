//! Accepts `HTTP/1.1  200 OK`, with several spaces before the status code. Go's client does, and hyper has no option for it.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};

/// Reads a response without the spaces that follow its first one.
pub(super) struct SingleSpace<R> {
    inner: R,
    position: Position,
}

#[derive(Clone, Copy, PartialEq)]
enum Position {
    Version,
    Spaces,
    Rest,
}

impl<R> SingleSpace<R> {
    pub(super) fn new(inner: R) -> Self {
        Self { inner, position: Position::Version }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for SingleSpace<R> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let start = buffer.filled().len();
        // A read of only surplus spaces would look like the end of the stream.
        while buffer.filled().len() == start {
            ready!(Pin::new(&mut self.inner).poll_read(context, buffer))?;
            if buffer.filled().len() == start || self.position == Position::Rest {
                break;
            }
            let (bytes, mut kept) = (buffer.filled_mut(), start);
            for at in start..bytes.len() {
                self.position = match (self.position, bytes[at]) {
                    (Position::Spaces, b' ') => continue,
                    (Position::Version, b' ') => Position::Spaces,
                    (Position::Version, _) => Position::Version,
                    _ => Position::Rest,
                };
                bytes[kept] = bytes[at];
                kept += 1;
            }
            buffer.set_filled(kept);
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;

    #[tokio::test]
    async fn only_the_spaces_before_the_code_are_joined_wherever_a_read_ends() {
        let response = b"HTTP/1.1   200  OK\r\n\r\na  b";
        for first in 0..response.len() {
            for second in first..response.len() {
                let pieces = response[..first].chain(&response[first..second]).chain(&response[second..]);
                let mut text = String::new();
                SingleSpace::new(pieces).read_to_string(&mut text).await.unwrap();
                assert_eq!(text, "HTTP/1.1 200  OK\r\n\r\na  b", "split at {first} and {second}");
            }
        }
    }
}
