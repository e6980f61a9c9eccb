//! One replica's tunnels to nodes, used by another: while a node's agent has not reached every replica.
//!
//! ```text
//! replica without the node's tunnel --peers port, wheelhouse-node/1--> {"cluster","node","destination"}\n
//!                                  <-------------------------------- {}\n, or {"code","reason"}\n; then the connection's bytes
//! ```
//!
//! Each connection is one of its own: they are rare and short, and a stalled one must not hold back Raft's frames.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufStream};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::{Connect, TlsConnector};
use wheelhouse_apiserver::Peers;
use wheelhouse_apiserver::nodes::Stream;
use wheelhouse_apiserver::nodes::tunnels::DialError;
use wheelhouse_base::routes::host_server_name;
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;

use crate::clients::Serving;
use crate::routes::Routes;

pub const ALPN: &[u8] = b"wheelhouse-node/1";

/// TCP, TLS and the answer of a host on the same network, whose own dialling is bounded too.
const CONNECT_TIME: Duration = Duration::from_secs(1);
const ANSWER_TIME: Duration = Duration::from_secs(13);

/// Names and an address.
const MAX_LINE: u64 = 4 * 1024;

#[derive(Debug, Serialize, Deserialize)]
struct Ask {
    cluster: ClusterId,
    node: String,
    destination: String,
}

/// Without a code, the bytes follow.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Answer {
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<u16>,
    #[serde(skip_serializing_if = "String::is_empty")]
    reason: String,
}

/// The answer of a host that has no tunnel of the node either.
const NO_TUNNEL: u16 = 404;

/// Serves another host until the carried connection ends.
pub async fn serve<IO: AsyncRead + AsyncWrite + Unpin>(stream: IO, serving: &Serving) -> io::Result<()> {
    let mut stream = BufStream::new(stream);
    let ask: Ask = read_line(&mut stream).await?;
    let Some(server) = serving.server(&ask.cluster) else {
        return write_line(&mut stream, &refused(NO_TUNNEL, "cluster not found on this host")).await;
    };
    let mut node = match server.nodes().tunnels().dial(&ask.node, &ask.destination).await {
        Ok(node) => node,
        Err(error) => {
            let code = match &error {
                DialError::NotConnected(_) | DialError::Broken { .. } => NO_TUNNEL,
                DialError::Refused { code, .. } => *code,
                DialError::Slow(_) => 504,
            };
            return write_line(&mut stream, &refused(code, &error.to_string())).await;
        }
    };
    drop(server);
    write_line(&mut stream, &Answer::default()).await?;
    tokio::io::copy_bidirectional(&mut stream, &mut node).await.map(|_| ())
}

fn refused(code: u16, reason: &str) -> Answer {
    Answer { code: Some(code), reason: reason.to_owned() }
}

async fn read_line<T: for<'de> Deserialize<'de>>(stream: &mut (impl AsyncBufReadExt + Unpin)) -> io::Result<T> {
    let mut line = Vec::new();
    tokio::io::AsyncReadExt::take(stream, MAX_LINE).read_until(b'\n', &mut line).await?;
    serde_json::from_slice(&line).map_err(io::Error::from)
}

async fn write_line(stream: &mut (impl AsyncWrite + Unpin), value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    stream.write_all(&line).await?;
    stream.flush().await
}

/// How this host reaches the peers ports of other hosts.
#[derive(Clone)]
pub struct PeerDialer {
    pub routes: Routes,
    pub base_domain: String,
    /// Offers one protocol, such as [`ALPN`].
    pub tls: Arc<ClientConfig>,
}

/// One replica's way to the others.
pub struct ReplicaPeers {
    pub dialer: PeerDialer,
    pub cluster: ClusterId,
    pub own: ReplicaId,
    pub orders: watch::Receiver<ReplicaSpec>,
}

#[async_trait]
impl Peers for ReplicaPeers {
    async fn dial(&self, node: &str, destination: &str) -> Option<Result<Box<dyn Stream>, DialError>> {
        let hosts: Vec<HostName> = self.orders.borrow().members.iter().filter(|m| m.replica_id != self.own).map(|m| m.host.clone()).collect();
        let ask = Ask { cluster: self.cluster.clone(), node: node.to_owned(), destination: destination.to_owned() };
        for host in hosts {
            match self.dialer.ask(&host, &ask).await {
                Ok((_, Answer { code: Some(NO_TUNNEL), .. })) => {}
                Ok((_, Answer { code: Some(504), .. })) => return Some(Err(DialError::Slow(node.to_owned()))),
                Ok((_, Answer { code: Some(code), reason })) => return Some(Err(DialError::Refused { code, reason })),
                Ok((stream, _)) => return Some(Ok(stream)),
                Err(error) => tracing::debug!(%host, %error, "failed to reach the node through a peer's tunnel"),
            }
        }
        None
    }
}

impl PeerDialer {
    /// Opens a TCP connection to a current or former host, and returns the TLS handshake for the caller to await.
    pub(crate) async fn connect(&self, host: &HostName, ack_timeout: Option<Duration>) -> io::Result<Connect<TcpStream>> {
        let address = self.routes.peers_address(host).ok_or_else(|| io::Error::other("unknown host"))?;
        let name = ServerName::try_from(host_server_name(host, &self.base_domain)).map_err(io::Error::other)?;
        let tcp = TcpStream::connect(&address).await?;
        tcp.set_nodelay(true)?;
        if ack_timeout.is_some() {
            socket2::SockRef::from(&tcp).set_tcp_user_timeout(ack_timeout)?;
        }
        Ok(TlsConnector::from(Arc::clone(&self.tls)).connect(name, tcp))
    }

    async fn ask(&self, host: &HostName, ask: &Ask) -> io::Result<(Box<dyn Stream>, Answer)> {
        if !self.routes.hosts().iter().any(|known| known.name == *host) {
            return Err(io::Error::other("unknown host"));
        }
        let connecting = async { self.connect(host, None).await?.await };
        let stream = tokio::time::timeout(CONNECT_TIME, connecting).await.map_err(|_| io::ErrorKind::TimedOut)??;
        let mut stream = BufStream::new(stream);
        let answering = async {
            write_line(&mut stream, ask).await?;
            read_line::<Answer>(&mut stream).await
        };
        let answer = tokio::time::timeout(ANSWER_TIME, answering).await.map_err(|_| io::ErrorKind::TimedOut)??;
        Ok((Box::new(stream), answer))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_host_without_the_cluster_says_so() {
        let (near, far) = tokio::io::duplex(1024);
        let serving = tokio::spawn(async move { serve(far, &Serving::default()).await });
        let mut near = BufStream::new(near);
        write_line(&mut near, &Ask { cluster: ClusterId::system(), node: "n".into(), destination: "kubelet:0".into() }).await.unwrap();
        let answer: Answer = read_line(&mut near).await.unwrap();
        assert_eq!(answer.code, Some(NO_TUNNEL));
        serving.await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn what_is_no_question_ends_the_connection() {
        let (mut near, far) = tokio::io::duplex(1 << 16);
        let serving = tokio::spawn(async move { serve(far, &Serving::default()).await });
        near.write_all(&[b'x'; 5000]).await.unwrap();
        assert!(serving.await.unwrap().is_err());
    }
}
