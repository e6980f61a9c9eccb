//! Shares the DNS port between a process and its successor. While both listen, the kernel spreads the queries over them.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::{Domain, Socket, Type};
use tokio::net::{TcpListener, UdpSocket};

/// Connections that wait to be accepted.
const BACKLOG: i32 = 1024;
/// A socket that is silent for this long has no queued queries.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(20);

pub fn bind(address: SocketAddr) -> io::Result<(UdpSocket, TcpListener)> {
    let open = |kind: Type| -> io::Result<Socket> {
        let socket = Socket::new(Domain::for_address(address), kind, None)?;
        // On a UDP socket, this would let other users bind the port too.
        socket.set_reuse_address(kind == Type::STREAM)?;
        socket.set_reuse_port(true)?;
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        Ok(socket)
    };
    let listener = open(Type::STREAM)?;
    listener.listen(BACKLOG)?;
    Ok((UdpSocket::from_std(open(Type::DGRAM)?.into())?, TcpListener::from_std(listener.into())?))
}

pub fn is_in_use(address: SocketAddr) -> bool {
    std::net::UdpSocket::bind(address).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse)
}

/// Leaves new queries to the other process, and receives one that is already queued. The socket can still send replies.
pub async fn drain(socket: &UdpSocket, buffer: &mut [u8]) -> Option<io::Result<(usize, SocketAddr)>> {
    // A connected socket receives only from its peer.
    socket.connect(socket.local_addr().ok()?).await.ok()?;
    tokio::time::timeout(DRAIN_TIMEOUT, socket.recv_from(buffer)).await.ok()
}
