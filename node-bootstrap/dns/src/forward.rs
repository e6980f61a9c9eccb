//! Asks the node's own resolvers, or those that the cluster configures.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use hickory_proto::op::{Edns, Message, MessageType, OpCode, Query};
use parking_lot::{Mutex, RwLock};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};

use crate::answer::MAX_DATAGRAM;
use crate::cache::Upstream;
use crate::forwarding::Forwarding;

/// How long one server may take, as in CoreDNS. A third server is asked within the five seconds after which resolvers give up.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Rounds over all servers before the client is told that nobody answers.
const ROUNDS: usize = 2;

/// Servers of one file that are used, as in the C library.
pub const MAX_SERVERS: usize = 3;

/// How often the file is looked at.
const RELOAD: Duration = Duration::from_secs(5);

pub const PORT: u16 = 53;

/// The servers of a `resolv.conf`, read again every few seconds.
pub struct Upstreams {
    file: PathBuf,
    /// Our own addresses: asking ourselves would go in a circle.
    own: Vec<IpAddr>,
    state: Mutex<State>,
    pub forwarding: RwLock<Forwarding>,
    /// Servers whose last query failed go last.
    failed: Mutex<BTreeSet<SocketAddr>>,
}

struct State {
    servers: Vec<SocketAddr>,
    looked: Option<Instant>,
}

#[derive(Debug, thiserror::Error)]
enum AskError {
    #[error("query timed out")]
    Timeout,
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error("malformed response")]
    Malformed,
}

impl Upstreams {
    pub fn new(file: PathBuf, own: Vec<IpAddr>) -> Self {
        let state = Mutex::new(State { servers: parse("", &own), looked: None });
        Self { file, own, state, forwarding: RwLock::default(), failed: Mutex::default() }
    }

    fn servers(&self) -> Vec<SocketAddr> {
        let mut state = self.state.lock();
        if state.looked.is_none_or(|looked| looked.elapsed() >= RELOAD) {
            state.looked = Some(Instant::now());
            // A file that is missing for a moment, as when it is replaced, changes nothing.
            if let Ok(bytes) = std::fs::read(&self.file) {
                state.servers = parse(&String::from_utf8_lossy(&bytes), &self.own);
            }
        }
        state.servers.clone()
    }

    fn servers_for(&self, question: &Query) -> Vec<SocketAddr> {
        let forwarding = self.forwarding.read();
        let mut servers = forwarding.stub_servers(&question.name).or(forwarding.upstreams()).map_or_else(|| self.servers(), <[_]>::to_vec);
        let failed = self.failed.lock();
        servers.sort_by_key(|server| failed.contains(server));
        servers
    }

    /// The answer of the first server that gives one; SERVFAIL when none does.
    pub async fn ask(&self, question: &Query, dnssec: bool) -> Upstream {
        let servers = self.servers_for(question);
        for _ in 0..ROUNDS {
            for server in &servers {
                match ask(*server, question, dnssec).await {
                    Ok(message) => {
                        self.failed.lock().remove(server);
                        return Upstream::of(message);
                    }
                    Err(error) => {
                        tracing::debug!(%server, name = %question.name, %error, "query to an upstream resolver failed");
                        self.failed.lock().insert(*server);
                    }
                }
            }
        }
        Upstream::failure()
    }
}

/// As in the C library, a line may go on after its address, and a file without servers means this machine.
fn parse(text: &str, own: &[IpAddr]) -> Vec<SocketAddr> {
    let lines = text.split(['\n', '\r']);
    let values = lines.filter_map(|line| line.split(['#', ';']).next()?.trim().strip_prefix("nameserver")?.split_whitespace().next());
    let mut servers: Vec<SocketAddr> = values.filter_map(server).collect();
    if servers.is_empty() {
        servers.push((Ipv4Addr::LOCALHOST, PORT).into());
    }
    servers.into_iter().filter(|server| !own.contains(&server.ip())).take(MAX_SERVERS).collect()
}

/// A link-local address names its interface, as in `fe80::1%eth0` or `fe80::1%2`.
fn server(value: &str) -> Option<SocketAddr> {
    let Some((address, zone)) = value.split_once('%') else { return Some(SocketAddr::new(value.parse().ok()?, PORT)) };
    let by_name = || rustix::net::netdevice::name_to_index(std::os::unix::net::UnixDatagram::unbound().ok()?, zone).ok();
    Some(SocketAddrV6::new(address.parse().ok()?, PORT, 0, by_name().or_else(|| zone.parse().ok())?).into())
}

fn query(question: &Query, dnssec: bool) -> Message {
    let mut message = Message::new(rand::random(), MessageType::Query, OpCode::Query);
    message.metadata.recursion_desired = true;
    message.add_query(question.clone());
    let mut edns = Edns::new();
    edns.set_max_payload(MAX_DATAGRAM as u16);
    edns.set_dnssec_ok(dnssec);
    message.set_edns(edns);
    message
}

async fn ask(server: SocketAddr, question: &Query, dnssec: bool) -> Result<Message, AskError> {
    let message = query(question, dnssec);
    let bytes = message.to_vec().map_err(|_| AskError::Malformed)?;
    let answer = tokio::time::timeout(TIMEOUT, datagram(server, &message, &bytes)).await.map_err(|_| AskError::Timeout)??;
    if !answer.metadata.truncation {
        return Ok(answer);
    }
    tokio::time::timeout(TIMEOUT, stream(server, &message, &bytes)).await.map_err(|_| AskError::Timeout)?
}

/// A fresh socket and so a fresh port for each question: with the random id that makes forged answers hard.
async fn datagram(server: SocketAddr, asked: &Message, bytes: &[u8]) -> Result<Message, AskError> {
    let any: IpAddr = if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    socket.send(bytes).await?;
    let mut buffer = [0; 4096];
    loop {
        let length = socket.recv(&mut buffer).await?;
        // Anything that is not the answer to this question is somebody's attempt.
        if let Some(answer) = Message::from_vec(&buffer[..length]).ok().filter(|answer| belongs(answer, asked)) {
            return Ok(answer);
        }
    }
}

async fn stream(server: SocketAddr, asked: &Message, bytes: &[u8]) -> Result<Message, AskError> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(bytes.len()).map_err(|_| AskError::Malformed)?;
    stream.write_all(&[&length.to_be_bytes(), bytes].concat()).await?;
    let mut answer = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut answer).await?;
    Message::from_vec(&answer).ok().filter(|answer| belongs(answer, asked)).ok_or(AskError::Malformed)
}

fn belongs(answer: &Message, asked: &Message) -> bool {
    answer.metadata.id == asked.metadata.id && answer.metadata.message_type == MessageType::Response && answer.queries == asked.queries
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_gives_the_servers_that_the_c_library_would_ask() {
        for (text, expected) in [
            (
                "# made by dhcp\nsearch example.org\nnameserver 192.0.2.1 # first\nnameserver 10.96.0.10\nnameserver 2001:db8::1\n",
                "192.0.2.1:53 [2001:db8::1]:53",
            ),
            ("nameserver fe80::1%lo\nnameserver fe80::2%7\nnameserver fe80::3%no-such-link\n", "[fe80::1%1]:53 [fe80::2%7]:53"),
            ("nameserver 192.0.2.1 ; office\n\tnameserver\t192.0.2.2 backup\n; nameserver 192.0.2.3\n", "192.0.2.1:53 192.0.2.2:53"),
            ("nameserver 192.0.2.1\r\nnameserver 192.0.2.2\rnameserver 192.0.2.3", "192.0.2.1:53 192.0.2.2:53 192.0.2.3:53"),
            ("search example.org\n", "127.0.0.1:53"),
            ("nameserver 10.96.0.10\n", ""),
        ] {
            let servers: Vec<String> = parse(text, &["10.96.0.10".parse().unwrap()]).iter().map(ToString::to_string).collect();
            assert_eq!(servers.join(" "), expected, "{text}");
        }
    }
}
