//! A machine's link to the other hosts, which can become long or narrow. It needs a network namespace of its own, with one link at a time.
//!
//! ```text
//! a host ─▶ the machine's peers port ─┐ nft redirects ┌─▶ relay ─▶ the original destination
//! the machine ─▶ any port ────────────┘  (tc shapes)  └─▶ relay ─▶
//! ```
//!
//! Relays add the delay, because kernels for virtual machines often lack netem. The kernel limits the rate, so that senders feel it as in TCP.

use std::io;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::run;
use crate::Machine;

/// Half of the round trip.
const DELAY: Duration = Duration::from_millis(30);
const RATE: &str = "10mbit";

/// The relays' own connections come from here, and are not redirected.
const RELAY_ADDRESS: [u8; 4] = [127, 0, 0, 2];

/// Together they bound the data in flight on one connection, like a TCP window.
const CHUNK_BYTES: usize = 32 << 10;
const CHUNKS_IN_FLIGHT: usize = 128;

pub struct Link {
    is_long: Arc<AtomicBool>,
    /// The relays' ports, for connections to and from the machine.
    ports: [u16; 2],
    _relays: Runtime,
}

impl Link {
    /// A fast link. It carries only new connections, so start the host afterwards.
    pub fn of(machine: &Machine) -> Self {
        let relays = Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime");
        let is_long = Arc::new(AtomicBool::new(false));
        let ports = [(); 2].map(|()| {
            let listener = relays.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
            let port = listener.local_addr().expect("a bound address").port();
            relays.spawn(accept(listener, Arc::clone(&is_long)));
            port
        });
        let file = std::fs::read(machine.data().join("host.json")).expect("the machine has joined");
        let file: serde_json::Value = serde_json::from_slice(&file).expect("host.json is JSON");
        let (_, peers) = file["peersListen"].as_str().and_then(|address| address.rsplit_once(':')).expect("a peers port");
        let (relay, group, [to, from]) = (std::net::Ipv4Addr::from(RELAY_ADDRESS), machine.group(), ports);
        let rules = format!("ip saddr {relay} accept; tcp dport {peers} redirect to :{to}; meta skgid {group} ip protocol tcp redirect to :{from};");
        run("nft", &[&format!("table ip link {{ chain output {{ type nat hook output priority -100; {rules} }}; }}")]);
        // One of loopback's packets of 64 KiB would occupy the narrow link for 50 ms.
        run("ip", &["link", "set", "lo", "mtu", "1500"]);
        Self { is_long, ports, _relays: relays }
    }

    /// A round trip takes 60 ms.
    pub fn lengthen(&self) {
        self.is_long.store(true, Ordering::Relaxed);
    }

    /// Each direction carries 10 Mbit/s.
    pub fn narrow(&self) {
        let tc = |line: String| run("tc", &line.split(' ').collect::<Vec<_>>());
        tc("qdisc add dev lo root handle 1: htb".to_owned());
        let [to, from] = self.ports;
        for (class, requests, responses) in [("1:1", to, from), ("1:2", from, to)] {
            tc(format!("class add dev lo parent 1: classid {class} htb rate {RATE} quantum 1500"));
            tc(format!("filter add dev lo parent 1: protocol ip u32 match ip dport {requests} 0xffff flowid {class}"));
            tc(format!("filter add dev lo parent 1: protocol ip u32 match ip sport {responses} 0xffff flowid {class}"));
        }
    }

    pub fn heal(&self) {
        self.is_long.store(false, Ordering::Relaxed);
        // It fails if the link is not narrow.
        let _ = Command::new("tc").args(["qdisc", "delete", "dev", "lo", "root"]).output();
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.heal();
        let _ = Command::new("nft").arg("delete table ip link").output();
    }
}

async fn accept(listener: TcpListener, is_long: Arc<AtomicBool>) {
    while let Ok((client, _)) = listener.accept().await {
        tokio::spawn(relay(client, Arc::clone(&is_long)));
    }
}

async fn relay(client: TcpStream, is_long: Arc<AtomicBool>) -> io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.bind((RELAY_ADDRESS, 0).into())?;
    let server = socket.connect(rustix::net::sockopt::ip_original_dst(&client)?.into()).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (from_client, to_client) = client.into_split();
    let (from_server, to_server) = server.into_split();
    tokio::try_join!(carry(from_client, to_server, &is_long), carry(from_server, to_client, &is_long)).map(drop)
}

/// Reading continues while earlier chunks wait, so the delay does not limit the rate.
async fn carry(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, is_long: &AtomicBool) -> io::Result<()> {
    let (sender, mut in_flight) = mpsc::channel(CHUNKS_IN_FLIGHT);
    let read = async move {
        loop {
            let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
            let is_over = from.read_buf(&mut chunk).await? == 0;
            let due = is_long.load(Ordering::Relaxed).then(|| Instant::now() + DELAY);
            if is_over || sender.send((due, chunk)).await.is_err() {
                return io::Result::Ok(());
            }
        }
    };
    let write = async move {
        while let Some((due, chunk)) = in_flight.recv().await {
            if let Some(due) = due {
                sleep_until(due).await;
            }
            to.write_all(&chunk).await?;
        }
        Ok(())
    };
    tokio::try_join!(read, write).map(drop)
}
