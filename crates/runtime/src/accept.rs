//! Accepts connections, and outlasts a lack of file descriptors.
//!
//! `accept` then fails at once and leaves the connection in the queue, so a loop that does not pause would spin.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::Stream;
use tokio::net::{TcpListener, TcpStream};

/// Long enough to cost no processor time, and short enough that clients barely notice it.
const PAUSE: Duration = Duration::from_millis(50);

/// Between attempts to bind a port that another program has.
const BIND_RETRY: Duration = Duration::from_secs(5);

/// Listens at `address` as soon as it is free, for a port that the process can run without. `purpose` names the port in the log.
pub async fn listen_when_free(address: SocketAddr, purpose: &'static str) -> TcpListener {
    let mut has_warned = false;
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return listener,
            Err(_) if std::mem::replace(&mut has_warned, true) => {}
            Err(error) => tracing::warn!(%address, %error, "failed to bind the {purpose} port; retrying"),
        }
        tokio::time::sleep(BIND_RETRY).await;
    }
}

/// Calls `accept`, such as `|| listener.accept()`, until it succeeds. Cancel-safe if that is.
pub async fn next<T, F: Future<Output = io::Result<T>>>(mut accept: impl FnMut() -> F) -> T {
    let mut has_warned = false;
    loop {
        match accept().await {
            Ok(connection) => return connection,
            // One client has left while it was in the queue.
            Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
            Err(error) => {
                if !std::mem::replace(&mut has_warned, true) {
                    tracing::warn!(%error, "failed to accept a connection; retrying");
                }
                tokio::time::sleep(PAUSE).await;
            }
        }
    }
}

/// The connections of `listener`, with `TCP_NODELAY`, for a gRPC server. tonic's own loop does not pause.
pub fn incoming(listener: TcpListener) -> impl Stream<Item = io::Result<TcpStream>> {
    futures::stream::unfold(listener, |listener| async move {
        let (stream, _) = next(|| listener.accept()).await;
        Some((stream.set_nodelay(true).map(|()| stream), listener))
    })
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_taken_port_is_bound_once_it_is_free() {
        let other = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = other.local_addr().unwrap();
        let mut waiting = std::pin::pin!(listen_when_free(address, "test"));
        assert!(tokio::time::timeout(3 * BIND_RETRY, &mut waiting).await.is_err());
        drop(other);
        assert_eq!(waiting.await.local_addr().unwrap(), address);
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_failure_of_the_listener_is_followed_by_a_pause() {
        let mut results = [Err(Errno::MFILE), Err(Errno::CONNABORTED), Err(Errno::NFILE), Err(Errno::NOBUFS), Ok(7)].into_iter();
        let began = Instant::now();
        let accepted = next(|| std::future::ready(results.next().unwrap().map_err(io::Error::from))).await;
        assert_eq!((accepted, began.elapsed()), (7, 3 * PAUSE));
    }
}
