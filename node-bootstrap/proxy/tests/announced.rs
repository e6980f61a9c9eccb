//! What answers at a LoadBalancer's address on the node that announces it.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

use std::io::ErrorKind;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use socket2::{Domain, Protocol, Socket, Type};
use wheelhouse_net::Holder;
use wheelhouse_net::testing::{Namespace, PATIENCE, SILENCE, ask, can_run, wait_for};

use crate::packets::{World, with_ipv6};

const ADDRESSES: [&str; 2] = ["192.0.2.50", "2001:db8::50"];
const SSH: u16 = 22;
/// The Service's port, which a server of the node and a host port have too.
const WEB: u16 = 80;
const HOST_PORT: u16 = 8443;
const NODE_PORT: u16 = 30080;
const HEALTH: u16 = 31999;

fn at(address: &str, port: u16) -> String {
    SocketAddr::new(address.parse().unwrap(), port).to_string()
}

fn datagrams(client: &Namespace, address: &str) -> UdpSocket {
    client.datagrams(if address.contains(':') { "[::]:0" } else { "0.0.0.0:0" })
}

/// A node with servers of its own, and with host ports.
fn world() -> World {
    let world = with_ipv6(World::new());
    world.a.ip("route add default via fd00:244::1");
    world.outside.ip("route del 10.96.0.0/16");
    for port in [SSH, WEB] {
        world.node.serve("node", &format!("[::]:{port}"));
    }
    open_host_ports(&world);
    world.endpoints("lb", "TCP", &[(2, "n1")]);
    ipv6_endpoints(&world, "{addresses: ['fd00:244::2'], nodeName: n1}");
    world
}

fn open_host_ports(world: &World) {
    for (ip, pod) in [("ip", "10.244.1.3:8080"), ("ip6", "[fd00:244::2]:8080")] {
        let rule = format!("fib daddr type local tcp dport {{ {WEB}, {HOST_PORT} }} dnat to {pod}");
        let chain = |hook: &str| format!("chain {hook} {{ type nat hook {hook} priority -95; {rule}; }}\n");
        world.node.run("nft", &["-f", "-"], &format!("table {ip} host-ports {{\n{}{}}}\n", chain("prerouting"), chain("output")));
    }
}

fn ipv6_endpoints(world: &World, endpoints: &str) {
    world.put(&format!(
        "{{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv6, endpoints: [{endpoints}], ports: [{{name: '', port: 8080}}],
          metadata: {{namespace: default, name: lb-6, labels: {{kubernetes.io/service-name: lb}}}}}}"
    ));
}

fn announce(world: &World, addresses: [&str; 2], policy: &str, port: u16) {
    let [v4, v6] = addresses;
    world.put(&format!(
        "{{apiVersion: v1, kind: Service, metadata: {{namespace: default, name: lb}},
          spec: {{type: LoadBalancer, clusterIP: 10.96.0.72, clusterIPs: [10.96.0.72, 'fd00:96::72'], {policy}, ports: [{{port: {port}, nodePort: {NODE_PORT}}}]}},
          status: {{conditions: [{{type: wheelhouse.dev/AddressAssigned, status: 'True', reason: A, message: '', lastTransitionTime: '2030-01-01T00:00:00Z'}}],
                    loadBalancer: {{ingress: [{{ip: {v4}}}, {{ip: '{v6}'}}]}}}}}}"
    ));
}

const CLUSTER: &str = "externalTrafficPolicy: Cluster";

fn until_served(world: &World, port: u16) {
    for address in ADDRESSES {
        wait_for(|| world.outside.call(&at(address, port), SILENCE).ok(), |answer| answer.as_ref().is_some_and(|answer| answer.starts_with("a ")));
    }
}

/// Waits until the Service answers, and both addresses have nearly their whole lifetime ahead.
fn until_renewed(world: &World) {
    until_served(world, WEB);
    let is_fresh = |line: &&str| line.contains("valid_lft 10sec") || line.contains("valid_lft 9sec");
    wait_for(|| world.node.run("ip", &["address"], ""), |shown| shown.lines().filter(is_fresh).count() == 2);
}

fn announced(world: &World) -> usize {
    let shown = world.node.run("ip", &["address"], "");
    ADDRESSES.iter().filter(|address| shown.contains(&format!(" {address}/"))).count()
}

/// The TCP and UDP ports that answer at any address to any client. All are tried at once, because an address outlives its agent only briefly.
fn answering(world: &World, ports: &[u16]) -> Vec<String> {
    std::thread::scope(|scope| {
        let mut attempts = Vec::new();
        for (name, client) in [("outside", &world.outside), ("pod", &world.a), ("node", &world.node)] {
            for (address, port) in ADDRESSES.into_iter().flat_map(|address| ports.iter().map(move |port| (address, *port))) {
                attempts.push(scope.spawn(move || {
                    let target = at(address, port);
                    let answer = client.call(&target, SILENCE).or_else(|_| ask(&datagrams(client, address), &target));
                    answer.ok().map(|answer| format!("{name} to {target}: {answer}"))
                }));
            }
        }
        attempts.into_iter().filter_map(|attempt| attempt.join().unwrap()).collect()
    })
}

/// An ICMP socket of the address's family, which has sent `message` there.
fn send_icmp(client: &Namespace, address: &str, mut message: Vec<u8>) -> Socket {
    let target: SocketAddr = at(address, 0).parse().unwrap();
    let protocol = if target.is_ipv4() { Protocol::ICMPV4 } else { Protocol::ICMPV6 };
    if target.is_ipv4() {
        let sum = checksum(&message);
        message[2..4].copy_from_slice(&sum);
    }
    let socket = client.enter(|| Socket::new(Domain::for_address(target), Type::RAW, Some(protocol))).unwrap();
    socket.set_read_timeout(Some(SILENCE)).unwrap();
    socket.connect(&target.into()).unwrap();
    socket.send(&message).unwrap();
    socket
}

fn checksum(bytes: &[u8]) -> [u8; 2] {
    let sum: u32 = bytes.as_chunks::<2>().0.iter().map(|word| u32::from(u16::from_be_bytes(*word))).sum();
    (!u16::try_from(sum % 0xffff).unwrap()).to_be_bytes()
}

fn answers_ping(client: &Namespace, address: &str) -> bool {
    let (request, reply, offset) = if address.contains(':') { (128, 129, 0) } else { (8, 0, 20) };
    let mut socket = send_icmp(client, address, vec![request, 0, 0, 0, 0, 1, 0, 1]);
    let mut packet = [0; 256];
    std::iter::from_fn(|| std::io::Read::read(&mut socket, &mut packet).ok().map(|_| packet[offset])).any(|kind| kind == reply)
}

#[test]
fn an_announced_address_serves_only_its_services_ports() {
    if !can_run() {
        return;
    }
    let world = world();
    announce(&world, ADDRESSES, &format!("externalTrafficPolicy: Local, healthCheckNodePort: {HEALTH}"), WEB);
    until_served(&world, WEB);
    assert_eq!(answering(&world, &[SSH, HOST_PORT, NODE_PORT]), [""; 0]);
    for (address, own) in ADDRESSES.into_iter().zip(["192.0.2.1", "2001:db8::1"]) {
        for client in [&world.outside, &world.a, &world.node] {
            assert!(client.call(&at(address, WEB), PATIENCE).unwrap().starts_with("a "));
            assert!(ask(&datagrams(client, address), &at(address, WEB)).is_err(), "the Service has no UDP port");
            client.enter(|| std::net::TcpStream::connect_timeout(&at(address, HEALTH).parse().unwrap(), PATIENCE)).unwrap();
        }
        for port in [SSH, HOST_PORT, NODE_PORT] {
            world.outside.call(&at(own, port), PATIENCE).unwrap();
        }
        assert_eq!([own, address].map(|address| answers_ping(&world.outside, address)), [true, false]);
    }

    // A neighbour confirms its entry by a solicitation to the address itself.
    let entry = || world.outside.run("ip", &["neighbour", "show", ADDRESSES[1]], "");
    let mac = entry().split(' ').nth(4).unwrap().to_owned();
    world.outside.sysctl("net.ipv6.neigh.eth1.mcast_solicit", "0");
    world.outside.ip(&format!("neighbour replace {} dev eth1 lladdr {mac} nud probe", ADDRESSES[1]));
    wait_for(entry, |entry| entry.contains("REACHABLE"));

    announce(&world, ADDRESSES, CLUSTER, SSH);
    until_served(&world, SSH);
    assert_eq!(answering(&world, &[WEB]), [""; 0]);

    // Without endpoints, neither the host port nor the node's server stands in.
    announce(&world, ADDRESSES, CLUSTER, WEB);
    until_served(&world, WEB);
    world.endpoints("lb", "TCP", &[]);
    ipv6_endpoints(&world, "");
    for address in ADDRESSES {
        let call = || world.outside.call(&at(address, WEB), SILENCE).map_err(|error| error.kind());
        let _ = wait_for(call, |answer| *answer == Err(ErrorKind::ConnectionRefused));
    }
}

#[test]
fn a_routers_report_of_a_smaller_mtu_reaches_the_pod_behind_an_announced_address() {
    if !can_run() {
        return;
    }
    let world = world();
    let far = Namespace::new("far");
    world.outside.sysctl("net.ipv4.ip_forward", "1");
    world.outside.sysctl("net.ipv6.conf.all.forwarding", "1");
    for (link, router, client) in [("far4", "198.51.100.1/24", "198.51.100.2/24"), ("far6", "2001:db8:2::1/64", "2001:db8:2::2/64")] {
        world.outside.join(link, router, &far, link, client);
        // Only the router knows of it, so the client offers large segments.
        let network = if link == "far4" { "198.51.100.2" } else { "2001:db8:2::2" };
        world.outside.ip(&format!("route add {network} dev {link} mtu lock 1280"));
        far.ip(&format!("route add default via {}", router.split('/').next().unwrap()));
    }
    world.node.ip("route add default via 2001:db8::100");
    let large = "x".repeat(10_000);
    world.a.serve(&large, "[::]:9090");
    for (family, pod) in [("IPv4", "10.244.1.2"), ("IPv6", "fd00:244::2")] {
        let name = if family == "IPv4" { "lb-1" } else { "lb-6" };
        world.put(&format!(
            "{{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: {family}, endpoints: [{{addresses: ['{pod}'], nodeName: n1}}],
              ports: [{{name: '', port: 9090}}], metadata: {{namespace: default, name: {name}, labels: {{kubernetes.io/service-name: lb}}}}}}"
        ));
    }
    announce(&world, ADDRESSES, "externalTrafficPolicy: Local", WEB);
    wait_for(|| announced(&world), |count| *count == 2);
    for (address, client) in ADDRESSES.into_iter().zip(["198.51.100.2", "2001:db8:2::2"]) {
        assert_eq!(far.call(&at(address, WEB), PATIENCE).unwrap().replace("::ffff:", ""), format!("{large} {client}"));
        assert!(world.a.run("ip", &["route", "get", client], "").contains("mtu 1280"));
    }
}

#[test]
fn the_nodes_ports_stay_closed_from_before_an_address_is_added_until_after_it_is_gone() {
    if !can_run() {
        return;
    }
    let mut world = world();
    let witness = world.node.datagrams("[::]:9");
    let senders = ADDRESSES.map(|address| (datagrams(&world.outside, address), at(address, 9)));
    // With these entries, the datagrams arrive even while nothing answers for the address.
    for (address, link) in ADDRESSES.into_iter().zip(["eth0", "eth1"]) {
        let mac = world.node.run("ip", &["-brief", "link", "show", link], "").split_whitespace().nth(2).unwrap().to_owned();
        world.outside.ip(&format!("neighbour replace {address} dev {link} lladdr {mac} nud permanent"));
    }
    let is_running = Arc::new(());
    let running = Arc::downgrade(&is_running);
    let sending = std::thread::spawn(move || {
        while running.strong_count() > 0 {
            assert!(senders.iter().all(|(socket, to)| socket.send_to(b"?", to).is_ok()));
            std::thread::park_timeout(Duration::from_micros(500));
        }
    });

    announce(&world, ADDRESSES, CLUSTER, WEB);
    until_renewed(&world);
    world.node.run("nft", &["flush ruleset"], "");
    until_renewed(&world);

    world.stop_proxy();
    world.node.run("nft", &["flush ruleset"], "");
    open_host_ports(&world);
    assert_eq!((answering(&world, &[SSH, WEB, HOST_PORT]), announced(&world)), (vec![], 2));
    world.start_proxy();
    until_renewed(&world);

    // The next proxy finds addresses that no Service has any more.
    world.stop_proxy();
    world.api.delete("/api/v1/services", "default", "lb");
    world.start_proxy();
    wait_for(|| world.node.run("nft", &["list ruleset"], ""), |rules| !rules.contains("50 . tcp . 80"));
    assert_eq!((answering(&world, &[SSH, WEB, HOST_PORT]), announced(&world)), (vec![], 2));

    announce(&world, ADDRESSES, CLUSTER, WEB);
    until_renewed(&world);
    world.stop_proxy();
    world.node.block_on(async || wheelhouse_proxy::remove(&Holder::attach(world.pipes.path()).unwrap()).await.unwrap());
    assert!(announced(&world) == 0 && !world.node.run("nft", &["list tables"], "").contains("wheelhouse"));

    world.start_proxy();
    until_renewed(&world);
    world.api.delete("/api/v1/services", "default", "lb");
    wait_for(|| announced(&world), |count| *count == 0);
    // A deleted table brings the next check forward.
    world.node.run("nft", &["add table ip other; delete table ip other"], "");
    wait_for(|| world.node.run("nft", &["list tables"], ""), |tables| !tables.contains("announced"));

    drop(is_running);
    sending.join().unwrap();
    assert!(witness.recv(&mut [0]).is_err(), "a datagram has reached the node");
}

#[test]
fn a_service_with_the_nodes_own_address_closes_nothing() {
    if !can_run() {
        return;
    }
    let world = world();
    announce(&world, ["192.0.2.1", ADDRESSES[1]], CLUSTER, WEB);
    wait_for(|| announced(&world), |count| *count == 1);
    assert_eq!(world.outside.call("192.0.2.1:22", PATIENCE).unwrap(), "node ::ffff:192.0.2.100");
}
