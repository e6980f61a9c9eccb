//! Throughput and latency between two nodes' pods: with plain routes, through the mesh, and through WireGuard that is set up by hand.
//!
//! All three use the same two nodes and the same pods' namespaces, in turns.

use std::io::{Read, Write};
use std::net::{IpAddr, TcpListener, TcpStream, UdpSocket};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::runtime::Runtime;
use wheelhouse_net::testing::enter;
use wheelhouse_tests::workload::{Cluster, TIMEOUT};
use wheelhouse_tests::{Vm, until};

use crate::figure::{Figure, percentile};

const TURNS: usize = 3;
const TRANSFER: Duration = Duration::from_secs(3);
const ROUND_TRIPS: usize = 2000;
const BY_HAND: [&str; 2] = ["bench-wg-a", "bench-wg-b"];

/// Gigabits per second, and the median round trip in microseconds.
type Reading = [f64; 2];

pub fn run(_: &Runtime) -> Result<()> {
    let Some((cluster, tenant)) = Cluster::start_with_tenant() else { return Ok(()) };
    let nodes = ["a", "b"].map(|name| cluster.add_node(name));
    for node in &nodes {
        let mut pod = wheelhouse_tests::workload::pod(&node.name, "sleep 100000");
        pod["spec"]["nodeName"] = node.name.as_str().into();
        cluster.create(&pod);
    }
    let address: IpAddr = cluster.ready("pod/b")["status"]["podIP"].as_str().context("the pod has an address")?.parse()?;
    cluster.ready("pod/a");
    let pods = [namespace_of_pod(&nodes[0])?, namespace_of_pod(&nodes[1])?];
    let set = |value: &str, is_encrypted: bool| {
        tenant.run(&["cluster", "settings", "demo", &format!("podEncryption={value}")]).ok();
        let is_done = |node: &Vm| node.namespace.run("ip", &["route"], "").contains("/24 dev wheelhousewg") == is_encrypted;
        until("both nodes have changed their routes", TIMEOUT, || nodes.iter().all(is_done).then_some(()));
    };
    let mut readings: [Vec<Reading>; 3] = Default::default();
    for _ in 0..TURNS {
        readings[0].push(measure(&pods, address)?);
        set("required", true);
        readings[1].push(measure(&pods, address)?);
        set("off", false);
        connect_by_hand(&nodes);
        let by_hand = measure(&pods, address);
        nodes.iter().zip(BY_HAND).for_each(|(node, link)| node.namespace.ip(&format!("link del {link}")));
        readings[2].push(by_hand?);
    }
    let median = |path: usize, part: usize| {
        let mut values: Vec<f64> = readings[path].iter().map(|reading| reading[part]).collect();
        values.sort_by(f64::total_cmp);
        values[TURNS / 2]
    };
    Figure::new("pod_throughput_plain", median(0, 0), "Gbit/s").print();
    Figure::new("pod_throughput_mesh", median(1, 0), "Gbit/s").peer("WireGuard by hand", median(2, 0)).print();
    Figure::new("pod_round_trip_plain", median(0, 1), "µs").print();
    Figure::new("pod_round_trip_mesh", median(1, 1), "µs").cost().peer("WireGuard by hand", median(2, 1)).print();
    Ok(())
}

/// The path of the network namespace of the node's only pod.
fn namespace_of_pod(node: &Vm) -> Result<String> {
    let tasks = node.ctr(&["tasks", "list"]);
    let process = tasks.lines().find(|line| line.contains("RUNNING")).and_then(|line| line.split_whitespace().nth(1)).context("no container runs")?;
    Ok(format!("/proc/{process}/ns/net"))
}

/// With `wg-quick`'s MTU, and routes that are narrower than the agent's.
fn connect_by_hand(nodes: &[Vm; 2]) {
    let keys = nodes.each_ref().map(|node| node.namespace.run("wg", &["genkey"], ""));
    for (own, other) in [(0, 1), (1, 0)] {
        let (machine, link) = (&nodes[own].namespace, BY_HAND[own]);
        let pods = format!("10.244.{other}.0/25");
        machine.run("sh", &["-c", &format!("ip link add {link} type wireguard || wireguard-go {link}")], "");
        let (public, endpoint) = (machine.run("wg", &["pubkey"], &keys[other]), format!("{}:51830", nodes[other].address));
        let peer = ["peer", public.trim(), "endpoint", &endpoint, "allowed-ips", &pods];
        machine.run("wg", &[&["set", link, "listen-port", "51830", "private-key", "/dev/stdin"][..], &peer].concat(), &keys[own]);
        machine.ip(&format!("link set {link} mtu 1420 up"));
        machine.ip(&format!("route add {pods} dev {link}"));
    }
}

fn inside<T: Send>(path: &str, work: impl FnOnce() -> T + Send) -> T {
    let entered = || {
        enter(path);
        work()
    };
    std::thread::scope(|scope| scope.spawn(entered).join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
}

fn measure([client, server]: &[String; 2], address: IpAddr) -> Result<Reading> {
    let listener = inside(server, || TcpListener::bind((address, 0)))?;
    let to = listener.local_addr()?;
    let mut sender = inside(client, || TcpStream::connect_timeout(&to, TIMEOUT))?;
    let mut receiver = listener.accept()?.0;
    let started = Instant::now();
    let sending = std::thread::spawn(move || while started.elapsed() < TRANSFER && sender.write_all(&[0; 1 << 16]).is_ok() {});
    let (mut bytes, mut buffer) = (0, vec![0; 1 << 18]);
    while let length @ 1.. = receiver.read(&mut buffer)? {
        bytes += length;
    }
    let throughput = 8e-9 * bytes as f64 / started.elapsed().as_secs_f64();
    drop(sending.join());

    let (echo, asking) = (inside(server, || UdpSocket::bind((address, 0)))?, inside(client, || UdpSocket::bind("0.0.0.0:0"))?);
    asking.connect(echo.local_addr()?)?;
    [&echo, &asking].iter().try_for_each(|socket| socket.set_read_timeout(Some(TIMEOUT)))?;
    let mut took = Vec::new();
    for _ in 0..ROUND_TRIPS {
        let started = Instant::now();
        asking.send(&[0])?;
        echo.send_to(&[0], echo.recv_from(&mut [0])?.1)?;
        asking.recv(&mut [0])?;
        took.push(started.elapsed());
    }
    Ok([throughput, percentile(&took, 50).as_secs_f64() * 1e6])
}
