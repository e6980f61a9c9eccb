//! Connects to the first of a name's addresses that responds, as in RFC 8305 ("Happy Eyeballs").
//!
//! A dead machine drops packets and refuses nothing. Trying its address to the end would use up the time for all others.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;

/// How long an attempt runs alone. The RFC recommends this value.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Starts an attempt for each address in turn, when the previous one is [`ATTEMPT_DELAY`] old or any has failed. Earlier attempts continue.
///
/// Returns the first success, or the last error.
pub(crate) async fn connect_any<T, F>(addresses: impl IntoIterator<Item = SocketAddr>, connect: impl Fn(SocketAddr) -> F) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    let mut waiting = addresses.into_iter().peekable();
    let mut attempts = FuturesUnordered::new();
    let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    loop {
        attempts.extend(waiting.next().map(&connect));
        let has_next = waiting.peek().is_some();
        tokio::select! {
            biased;
            ended = attempts.next() => match ended {
                Some(Ok(connection)) => return Ok(connection),
                Some(Err(error)) => last_error = error,
                None => return Err(last_error),
            },
            () = tokio::time::sleep(ATTEMPT_DELAY), if has_next => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use io::ErrorKind::{ConnectionRefused, HostUnreachable, NotFound};
    use tokio::time::Instant;

    use super::*;

    const NEVER: (u64, Option<io::ErrorKind>) = (3_600_000, None);

    /// Each address responds after some milliseconds, with an error or not. Returns the position of the winner, and the milliseconds taken.
    async fn race(responses: &[(u64, Option<io::ErrorKind>)]) -> (Result<u16, io::ErrorKind>, u128) {
        let addresses = (0..).zip(responses).map(|(port, _)| SocketAddr::from(([127, 0, 0, 1], port)));
        let connect = |address: SocketAddr| async move {
            let (millis, error) = responses[usize::from(address.port())];
            tokio::time::sleep(Duration::from_millis(millis)).await;
            error.map_or(Ok(address.port()), |kind| Err(io::Error::from(kind)))
        };
        let began = Instant::now();
        (connect_any(addresses, connect).await.map_err(|error| error.kind()), began.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_address_is_tried_after_250_ms_or_a_failure() {
        assert_eq!(race(&[(200, None), (1, None)]).await, (Ok(0), 200));
        assert_eq!(race(&[NEVER, NEVER, (1, None)]).await, (Ok(2), 501));
        assert_eq!(race(&[(5, Some(ConnectionRefused)), (1, None)]).await, (Ok(1), 6));
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_address_can_still_win() {
        assert_eq!(race(&[(900, None), NEVER, (1, Some(ConnectionRefused))]).await, (Ok(0), 900));
    }

    #[tokio::test(start_paused = true)]
    async fn it_fails_only_when_all_addresses_have_failed() {
        assert_eq!(race(&[(3000, Some(HostUnreachable)), (1, Some(ConnectionRefused))]).await, (Err(HostUnreachable), 3000));
        assert_eq!(race(&[]).await, (Err(NotFound), 0));
    }
}
