//! Checks that a pod would work on this node: starts a sandbox, resolves a name in it, and connects
//! to the Service of that name.
//!
//! ```text
//! runtime, CNI plugin ── sandbox ──▶ the node's DNS ── kubernetes.default ──▶ Service rules ──▶ the node's API port
//! ```
//!
//! No packet leaves the node, and no image or API object is needed, so a fault elsewhere in the
//! cluster does not fail it. The sandbox lacks the kubelet's labels, so the built-in kubelet ignores
//! it. Kubernetes' kubelet may stop it as an orphan, so repeat a probe before believing its fault.

use std::fmt;
use std::fs::File;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::os::fd::AsFd;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{Name, RecordType};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, oneshot};
use tokio::time::timeout;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kubelet::cri::{Runtime, api};
use wheelhouse_kubelet::spec::cgroups;
use wheelhouse_net::DNS_LISTEN_PORT;

use crate::layout::NodeFile;
use crate::network::{ClusterNetwork, DNS_PORT};

/// The sandbox's name and namespace. No namespace has a dot, so no NetworkPolicy applies to it.
const NAME: &str = "probe.wheelhouse.dev";
/// Longer than the CNI plugin waits for the agent.
const SANDBOX_TIMEOUT: Duration = Duration::from_secs(20);
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);
const PACKET_TIMEOUT: Duration = Duration::from_secs(2);
const API_PORT: u16 = 443;

/// How far a probe has come. Each step needs the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reached {
    Nothing,
    Sandbox,
    Name,
    Service,
}

/// The first step that failed.
#[derive(Clone, Debug)]
pub struct Fault {
    pub reached: Reached,
    /// The DNS server answers, but has not got the cluster's Services from the control plane yet.
    pub lacks_zone: bool,
    cause: String,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let step = match self.reached {
            Reached::Nothing => "start a pod's sandbox",
            Reached::Sandbox => "resolve a name in a pod",
            Reached::Name => "reach a Service from a pod",
            Reached::Service => "reach another pod",
        };
        write!(f, "failed to {step}: {}", self.cause)
    }
}

/// Makes an error the fault of the step that follows `reached`.
pub fn after(reached: Reached) -> impl Fn(anyhow::Error) -> Fault {
    move |error| Fault { reached, lacks_zone: error.is::<NoZone>(), cause: without_ids(&format!("{error:#}")) }
}

/// The runtime's errors name the sandbox, and a message that differed at each attempt would rewrite the Node each time.
fn without_ids(message: &str) -> String {
    const ID_LENGTH: usize = 64;
    let pieces = message.split_inclusive(|character: char| !character.is_ascii_hexdigit());
    pieces.map(|piece| piece.get(..ID_LENGTH).filter(|id| id.is_ascii()).map_or_else(|| piece.to_owned(), |id| piece.replacen(id, "ID", 1))).collect()
}

#[derive(Debug, thiserror::Error)]
#[error("the DNS server has not loaded the cluster's Services")]
struct NoZone;

#[derive(Clone)]
pub struct PodProbe<'a> {
    runtime: Runtime,
    file: &'a NodeFile,
    network: &'a ClusterNetwork,
    /// Clones take turns, because each removes all probes' sandboxes.
    turn: Arc<Mutex<()>>,
}

impl<'a> PodProbe<'a> {
    pub fn new(runtime: Runtime, file: &'a NodeFile, network: &'a ClusterNetwork) -> Self {
        Self { runtime, file, network, turn: Arc::default() }
    }

    /// Takes about a second, and at most 35.
    pub async fn run(&self) -> Result<(), Fault> {
        self.run_within(SANDBOX_TIMEOUT).await
    }

    /// Like [`Self::run`], but the sandbox has as long to start as a pod's, which the runtime's client limits.
    pub async fn run_patiently(&self) -> Result<(), Fault> {
        self.run_within(Duration::MAX).await
    }

    async fn run_within(&self, limit: Duration) -> Result<(), Fault> {
        let _turn = self.turn.lock().await;
        let result = self.check(limit).await;
        self.remove_sandboxes().await;
        result
    }

    /// Resolves the name and connects to the Service from a network namespace that is attached already. Takes a millisecond, and at most 6 s.
    pub async fn check_network(&self, namespace: Arc<File>) -> Result<(), Fault> {
        let (network, is_stock) = (self.network.clone(), self.file.stock);
        let check = move || {
            // On a stock node, port 53 may lead to a user's CoreDNS, which is not this node's to answer for.
            let address = resolve_api(&network, DNS_PORT).or_else(|error| if is_stock { resolve_api(&network, DNS_LISTEN_PORT) } else { Err(error) });
            connect(SocketAddr::new(address.map_err(after(Reached::Sandbox))?, API_PORT)).map_err(after(Reached::Name))
        };
        inside(namespace, check).await.map_err(after(Reached::Nothing))?
    }

    /// Connects from one attached namespace to another. Unlike the other steps, this passes the machine's forward chains.
    pub async fn check_forwarding(&self, client: Arc<File>, server: Arc<File>) -> Result<(), Fault> {
        let outside = self.network.dns.first().copied();
        let connected = async {
            let listener = inside(server, move || listen(outside.context("the cluster has no DNS address")?)).await??;
            let address = listener.local_addr()?;
            // The port is left out, because a message that differed at each attempt would rewrite the Node each time.
            inside(client, move || TcpStream::connect_timeout(&address, PACKET_TIMEOUT)).await?.with_context(|| address.ip().to_string())
        };
        connected.await.map(drop).map_err(after(Reached::Service))
    }

    /// Removes the sandboxes of earlier probes, which a broken CNI plugin may have left.
    pub async fn clean(&self) {
        let _turn = self.turn.lock().await;
        self.remove_sandboxes().await;
    }

    async fn remove_sandboxes(&self) {
        let removal = async {
            for sandbox in self.runtime.sandboxes(None).await?.into_iter().filter(is_probe) {
                self.runtime.stop_sandbox(&sandbox.id).await?;
                self.runtime.remove_sandbox(&sandbox.id).await?;
            }
            anyhow::Ok(())
        };
        if let Err(error) = timeout(CLEANUP_TIMEOUT, removal).await.context("timed out").and_then(|removed| removed) {
            tracing::warn!(error = format!("{error:#}"), "failed to remove the probe's sandbox");
        }
    }

    /// Whether a pod runs with an address of its own, which shows that sandboxes used to start.
    pub async fn finds_pods(&self) -> bool {
        let sandboxes = self.runtime.sandboxes(None).await.unwrap_or_default();
        for sandbox in sandboxes.iter().filter(|sandbox| sandbox.state == api::PodSandboxState::SandboxReady as i32 && !is_probe(sandbox)) {
            if self.runtime.sandbox_status(&sandbox.id).await.is_ok_and(|status| status.network.is_some_and(|network| !network.ip.is_empty())) {
                return true;
            }
        }
        false
    }

    async fn check(&self, limit: Duration) -> Result<(), Fault> {
        let started = timeout(limit, self.start_sandbox()).await.context("timed out").and_then(|started| started);
        self.check_network(Arc::new(started.map_err(after(Reached::Nothing))?)).await
    }

    /// Returns the sandbox's network namespace.
    async fn start_sandbox(&self) -> anyhow::Result<File> {
        let driver = self.runtime.profile().await?.cgroup_driver.unwrap_or(self.file.containers.cgroup_driver);
        // A sandbox that could not be removed keeps its uid reserved.
        let uid = format!("probe-{}", SystemClock.now().as_micros());
        let pid = api::NamespaceMode::Container as i32;
        let config = api::PodSandboxConfig {
            metadata: Some(api::PodSandboxMetadata { name: NAME.into(), namespace: NAME.into(), uid, attempt: 0 }),
            hostname: "probe".into(),
            // Without it, the runtime copies /etc/resolv.conf, which the machine may lack and no pod needs.
            dns_config: Some(api::DnsConfig { servers: self.network.dns.iter().map(IpAddr::to_string).collect(), ..Default::default() }),
            linux: Some(api::LinuxPodSandboxConfig {
                cgroup_parent: cgroups::path(&self.file.cgroup_root, &["besteffort"], driver),
                security_context: Some(api::LinuxSandboxSecurityContext {
                    namespace_options: Some(api::NamespaceOption { pid, ..Default::default() }),
                    ..Default::default()
                }),
                ..Default::default()
            }),
            ..Default::default()
        };
        let id = self.runtime.run_sandbox(config, String::new()).await?;
        let path = self.runtime.sandbox_network(&id).await?;
        File::open(&path).with_context(|| format!("cannot open {}", path.display()))
    }
}

fn is_probe(sandbox: &api::PodSandbox) -> bool {
    sandbox.metadata.as_ref().is_some_and(|metadata| metadata.namespace == NAME)
}

/// Runs blocking work in a network namespace. A thread stays in the namespace that it enters, so it cannot be one of a pool.
pub async fn inside<T: Send + 'static>(namespace: Arc<File>, work: impl FnOnce() -> T + Send + 'static) -> anyhow::Result<T> {
    let (sender, result) = oneshot::channel();
    let run = move || drop(sender.send(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).map(|()| work())));
    std::thread::Builder::new().spawn(run).context("failed to start a thread")?;
    result.await.context("the probe's thread has panicked")?.context("cannot enter its network")
}

/// Listens on the address from which this namespace would reach `outside`.
fn listen(outside: IpAddr) -> anyhow::Result<TcpListener> {
    let socket = UdpSocket::bind((any_address(outside), 0))?;
    socket.connect((outside, DNS_PORT))?;
    Ok(TcpListener::bind((socket.local_addr()?.ip(), 0))?)
}

fn any_address(of_family: IpAddr) -> IpAddr {
    if of_family.is_ipv6() { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() }
}

fn connect(service: SocketAddr) -> anyhow::Result<()> {
    TcpStream::connect_timeout(&service, PACKET_TIMEOUT).map(drop).with_context(|| service.to_string())
}

/// The Service `kubernetes` has an address of the first Service range.
fn resolve_api(network: &ClusterNetwork, port: u16) -> anyhow::Result<IpAddr> {
    let server = *network.dns.first().context("the cluster has no DNS address")?;
    let name = format!("kubernetes.default.svc.{}.", network.domain);
    let kind = if network.services.first().is_some_and(|range| range.contains(':')) { RecordType::AAAA } else { RecordType::A };
    let mut query = Message::new(1, MessageType::Query, OpCode::Query);
    query.metadata.recursion_desired = true;
    query.add_query(Query::query(Name::from_ascii(&name)?, kind));

    let socket = UdpSocket::bind((any_address(server), 0))?;
    socket.set_read_timeout(Some(PACKET_TIMEOUT))?;
    socket.connect((server, port))?;
    socket.send(&query.to_vec()?)?;
    let mut buffer = [0; 512];
    let received = socket.recv(&mut buffer).map_err(|error| if error.kind() == ErrorKind::WouldBlock { ErrorKind::TimedOut.into() } else { error });
    let length = received.with_context(|| format!("no reply from {server}"))?;
    let reply = Message::from_vec(&buffer[..length])?;
    anyhow::ensure!(reply.metadata.response_code != ResponseCode::ServFail, NoZone);
    reply.answers.iter().find_map(|record| record.data.ip_addr()).with_context(|| format!("{server} has no address for {name}"))
}
