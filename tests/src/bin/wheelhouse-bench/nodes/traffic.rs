//! Traffic from one pod through a Service to another, and how soon it follows a changed EndpointSlice.
//!
//! Client and servers are threads of this process in the network namespaces of three pods. A server sends its number and then discards what it reads.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tokio::task::block_in_place;
use wheelhouse_client::PatchKind;

use super::contender::Contender;
use super::{LIMIT, pods};
use crate::figure::{Figure, percentile};

const PORT: u16 = 8080;
const CHANGES: u8 = 10;
/// kube-proxy syncs at most once a second. Changes are further apart, so that its rate limit is not what is measured.
const BETWEEN_CHANGES: Duration = Duration::from_millis(1100);
const BETWEEN_PROBES: Duration = Duration::from_micros(500);
const CONNECTIONS: usize = 5000;
const TRANSFER: Duration = Duration::from_secs(3);
const CHUNK: usize = 128 << 10;
const SOCKET_TIMEOUT: Duration = Duration::from_secs(2);

/// Needs three running pods.
pub async fn measure(node: &Contender) -> Result<Vec<Figure>> {
    let client = PodNetwork::of(node, 0).await?;
    let servers = [Server::start(node, 1).await?, Server::start(node, 2).await?];
    let name = &node.vm.name;
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"ports": [{"port": PORT}]}});
    let service: Value = node.client.api("", "v1", "services", "default").create(&service).await?;
    let address = SocketAddr::new(service["spec"]["clusterIP"].as_str().context("the Service has no IP")?.parse()?, PORT);
    let slices = node.client.api("discovery.k8s.io", "v1", "endpointslices", "default");
    let slice = json!({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4", "endpoints": servers[0].endpoints(),
        "metadata": {"name": name, "labels": {"kubernetes.io/service-name": name}}, "ports": [{"name": "", "port": PORT}]});
    slices.create::<Value>(&slice).await?;
    client.run(|| until_reached(address, servers[0].number))?;

    let mut changes = Vec::new();
    for server in servers.iter().cycle().skip(1).take(CHANGES.into()) {
        tokio::time::sleep(BETWEEN_CHANGES).await;
        let started = Instant::now();
        slices.patch::<Value>(name, "", PatchKind::Merge, "", &json!({"endpoints": server.endpoints()})).await?;
        client.run(|| until_reached(address, server.number))?;
        changes.push(started.elapsed());
    }
    let latencies = client.run(|| latencies(address))?;
    let micros = |percent| percentile(&latencies, percent).as_secs_f64() * 1e6;
    Ok(vec![
        Figure::time("endpoint_to_traffic_p50", percentile(&changes, 50)),
        Figure::new("service_connect_p50", micros(50), "µs"),
        Figure::new("service_connect_p99", micros(99), "µs"),
        Figure::new("service_throughput", client.run(|| throughput(address))?, "Gbit/s"),
    ])
}

struct PodNetwork {
    namespace: String,
    ip: String,
}

impl PodNetwork {
    async fn of(node: &Contender, number: u8) -> Result<Self> {
        let pod: Value = node.client.api("", "v1", "pods", "default").get(&pods::name(number.into())).await?;
        let id = pod["status"]["containerStatuses"][0]["containerID"].as_str().and_then(|id| id.rsplit('/').next()).context("no container id")?;
        let tasks = node.vm.ctr(&["tasks", "list"]);
        let process = tasks.lines().find_map(|line| line.strip_prefix(id)?.split_whitespace().next()).context("the container is not running")?;
        let ip = pod["status"]["podIP"].as_str().context("the pod has no IP")?.to_owned();
        Ok(Self { namespace: format!("/proc/{process}/ns/net"), ip })
    }

    /// Runs `work` on a thread in the pod's network namespace.
    fn run<T: Send>(&self, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
        let inside = || {
            wheelhouse_net::testing::enter(&self.namespace);
            work()
        };
        block_in_place(|| std::thread::scope(|scope| scope.spawn(inside).join())).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

/// Serves one connection at a time, until the process ends.
struct Server {
    number: u8,
    ip: String,
}

impl Server {
    async fn start(node: &Contender, number: u8) -> Result<Self> {
        let network = PodNetwork::of(node, number).await?;
        let listener = network.run(|| Ok(TcpListener::bind(("0.0.0.0", PORT))?))?;
        std::thread::spawn(move || {
            let mut buffer = vec![0; CHUNK];
            for mut stream in listener.incoming().flatten() {
                // A connection that fails is the client's to report.
                let _ = stream.set_read_timeout(Some(SOCKET_TIMEOUT)).and_then(|()| stream.write_all(&[number]));
                while stream.read(&mut buffer).is_ok_and(|length| length > 0) {}
            }
        });
        Ok(Self { number, ip: network.ip })
    }

    fn endpoints(&self) -> Value {
        json!([{"addresses": [self.ip]}])
    }
}

/// Connects, and returns the number of the server that accepted.
fn connect(address: SocketAddr) -> io::Result<(TcpStream, u8)> {
    let mut stream = TcpStream::connect_timeout(&address, SOCKET_TIMEOUT)?;
    stream.set_read_timeout(Some(SOCKET_TIMEOUT))?;
    let mut number = [0];
    stream.read_exact(&mut number)?;
    Ok((stream, number[0]))
}

fn until_reached(address: SocketAddr, server: u8) -> Result<()> {
    let started = Instant::now();
    while !connect(address).is_ok_and(|(_, number)| number == server) {
        ensure!(started.elapsed() < LIMIT, "the Service does not lead to its endpoint within {LIMIT:?}");
        std::thread::park_timeout(BETWEEN_PROBES);
    }
    Ok(())
}

/// From `connect` to the first byte. Only a connection's first packet passes the proxy's rules.
fn latencies(address: SocketAddr) -> Result<Vec<Duration>> {
    let one = |_| {
        let started = Instant::now();
        let _connection = connect(address)?;
        Ok(started.elapsed())
    };
    (0..CONNECTIONS).map(one).collect()
}

/// Of one connection, in gigabits per second.
fn throughput(address: SocketAddr) -> Result<f64> {
    let (mut stream, _) = connect(address)?;
    let chunk = vec![1; CHUNK];
    let started = Instant::now();
    let mut bytes = 0;
    while started.elapsed() < TRANSFER {
        stream.write_all(&chunk)?;
        bytes += CHUNK;
    }
    // The server closes when it has read everything.
    stream.shutdown(Shutdown::Write)?;
    stream.read_to_end(&mut Vec::new())?;
    Ok(bytes as f64 * 8.0 / started.elapsed().as_secs_f64() / 1e9)
}
