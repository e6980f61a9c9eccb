//! TCP that notices when nobody is there any more.
//!
//! A machine whose cable is pulled sends no farewell. By itself TCP repeats what it sent for a quarter of an hour, and for good it waits for whom it
//! sends nothing; whoever reads from such a connection misses all that happens once the way is back.

use std::io;
use std::time::Duration;

use tokio::net::TcpStream;

/// What was sent and is not acknowledged for so long has nobody to reach.
const UNACKNOWLEDGED: Duration = Duration::from_secs(10);
/// A quiet connection is asked whether it lives: a packet each way, and one lost packet is no verdict.
const PROBE_AFTER: Duration = Duration::from_secs(10);
const PROBE_EVERY: Duration = Duration::from_secs(3);

/// Connects to `host:port`. A connection that leads nowhere any more breaks within [`PROBE_AFTER`] and [`UNACKNOWLEDGED`] together.
///
/// If the name has several addresses, the next one is tried after 250 ms.
pub async fn dial(address: &str) -> io::Result<TcpStream> {
    let stream = crate::addresses::connect_any(tokio::net::lookup_host(address).await?, TcpStream::connect).await?;
    stream.set_nodelay(true)?;
    let socket = socket2::SockRef::from(&stream);
    socket.set_tcp_keepalive(&socket2::TcpKeepalive::new().with_time(PROBE_AFTER).with_interval(PROBE_EVERY))?;
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(UNACKNOWLEDGED))?;
    Ok(stream)
}
