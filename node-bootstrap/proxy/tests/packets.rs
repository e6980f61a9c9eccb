//! The proxy on a node with two pods and a neighbour, all of them network namespaces: what packets do.
//!
//! ```text
//!  outside 192.0.2.100 ── 192.0.2.1 node ── 10.244.1.2 pod a
//!                                        └─ 10.244.1.3 pod b
//! ```

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[path = "../../testing/api.rs"]
pub(crate) mod api;

use std::collections::BTreeSet;
use std::io::ErrorKind;

use api::Api;
use wheelhouse_net::testing::{Namespace, PATIENCE, SILENCE, ask, can_run, wait_for};
use wheelhouse_net::{Family, Feature, Holder, KernelSupport, MissingFeature};
use wheelhouse_proxy::Config;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::shutdown::{StopHandle, stop_pair};

pub(crate) struct World {
    pub node: Namespace,
    pub a: Namespace,
    b: Namespace,
    pub outside: Namespace,
    pub api: Api,
    holder: Holder,
    pub pipes: tempfile::TempDir,
    metrics: Metrics,
    kernel: KernelSupport,
    pod_ranges: tokio::sync::watch::Sender<Vec<wheelhouse_net::Cidr>>,
    proxy: Option<(StopHandle, std::thread::JoinHandle<()>)>,
}

impl World {
    pub fn new() -> Self {
        Self::without(&[])
    }

    fn without(features: &[(Family, Feature)]) -> Self {
        let missing = features.iter().map(|&(family, feature)| MissingFeature { family, feature, error: String::new() }).collect();
        let kernel = KernelSupport { missing };
        let [node, a, b, outside] = ["node", "a", "b", "outside"].map(Namespace::new);
        node.sysctl("net.ipv4.ip_forward", "1");
        node.join("eth0", "192.0.2.1/24", &outside, "eth0", "192.0.2.100/24");
        for (pod, last) in [(&a, 2), (&b, 3)] {
            let host_side = format!("pod{last}");
            node.join(&host_side, "169.254.1.1/32", pod, "eth0", &format!("10.244.1.{last}/32"));
            node.ip(&format!("route add 10.244.1.{last} dev {host_side}"));
            pod.ip("route add 169.254.1.1 dev eth0");
            pod.ip("route add default via 169.254.1.1");
            pod.serve(if last == 2 { "a" } else { "b" }, &format!("10.244.1.{last}:8080"));
        }
        node.ip("route add default via 192.0.2.100");
        outside.ip("route add 10.96.0.0/16 via 192.0.2.1");
        let (holder, pipes) = (Holder::default(), tempfile::tempdir().unwrap());
        let mut world = Self {
            node,
            a,
            b,
            outside,
            api: Api::start(),
            holder,
            pipes,
            metrics: Metrics::default(),
            kernel,
            pod_ranges: Default::default(),
            proxy: None,
        };
        world.start_proxy();
        world
    }

    /// The proxy runs on one thread inside the node's namespace, as do the programs that it starts.
    pub fn start_proxy(&mut self) {
        self.holder = Holder::attach(self.pipes.path()).unwrap();
        let (handle, stop) = stop_pair();
        let (client, path, metrics) = (self.api.client.clone(), self.node.path(), self.metrics.clone());
        let config = Config {
            node_name: "n1".into(),
            cluster: "c-1".into(),
            cluster_cidrs: vec!["10.244.0.0/16".into()],
            own_addresses: BTreeSet::new(),
            health_listen: Some("0.0.0.0:10256".parse().unwrap()),
            holder: self.holder.clone(),
        };
        let kernel = self.kernel.clone();
        let pod_ranges = self.pod_ranges.subscribe();
        let thread = std::thread::spawn(move || {
            wheelhouse_net::testing::enter(&path);
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(wheelhouse_proxy::run(kernel, client, config, pod_ranges, &metrics, stop)).unwrap();
        });
        self.proxy = Some((handle, thread));
    }

    pub fn stop_proxy(&mut self) {
        let (handle, thread) = self.proxy.take().unwrap();
        handle.stop();
        thread.join().unwrap();
    }

    /// Every change was taken as a change: writing the whole tables would hide a wrong one, and forget clients.
    fn assert_no_patch_was_refused(&self) {
        assert!(!self.metrics.render().contains("refused_patches"), "{}", self.metrics.render());
    }

    pub fn put(&self, yaml: &str) {
        self.api.put(yaml);
    }

    fn service(&self, name: &str, spec: &str) {
        self.put(&format!("{{apiVersion: v1, kind: Service, metadata: {{namespace: default, name: {name}}}, spec: {{{spec}}}}}"));
    }

    /// Endpoints by the last number of their address and their node.
    pub fn endpoints(&self, name: &str, protocol: &str, endpoints: &[(u8, &str)]) {
        let list: Vec<String> =
            endpoints.iter().map(|(last, node)| format!("{{addresses: [10.244.1.{last}], nodeName: {node}, conditions: {{ready: true}}}}")).collect();
        self.put(&format!(
            "{{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [{}], ports: [{{name: '', port: 8080, protocol: {protocol}}}],
              metadata: {{namespace: default, name: {name}-1, labels: {{kubernetes.io/service-name: {name}}}}}}}",
            list.join(", ")
        ));
    }

    /// What twenty calls one after the other were answered.
    fn calls(from: &Namespace, address: &str) -> BTreeSet<String> {
        (0..20).map(|_| from.call(address, PATIENCE).unwrap_or_else(|error| format!("{:?}", error.kind()))).collect()
    }

    fn until(from: &Namespace, address: &str, expected: &[&str]) {
        let expected: BTreeSet<String> = expected.iter().map(|s| (*s).to_owned()).collect();
        wait_for(|| Self::calls(from, address), |seen| *seen == expected);
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if let Some((handle, thread)) = self.proxy.take() {
            handle.stop();
            let _ = thread.join();
        }
    }
}

#[test]
fn cluster_ips() {
    if !can_run() {
        return;
    }
    let mut world = World::new();
    world.service("web", "clusterIP: 10.96.0.50, ports: [{port: 80, targetPort: 8080}]");
    world.endpoints("web", "TCP", &[(2, "n1"), (3, "n1")]);
    // Both endpoints get their share, the caller's address stays, and a pod that reaches itself sees the node instead.
    World::until(&world.a, "10.96.0.50:80", &["a 169.254.1.1", "b 10.244.1.2"]);
    World::until(&world.b, "10.96.0.50:80", &["a 10.244.1.3", "b 169.254.1.1"]);
    // The node itself, and who comes from outside with a route.
    World::until(&world.node, "10.96.0.50:80", &["a 169.254.1.1", "b 169.254.1.1"]);
    World::until(&world.outside, "10.96.0.50:80", &["a 169.254.1.1", "b 169.254.1.1"]);
    // A port that the service does not have is refused at once, not dropped.
    assert_eq!(world.a.call("10.96.0.50:81", PATIENCE).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    assert_eq!(world.node.call("10.96.0.50:81", PATIENCE).unwrap_err().kind(), ErrorKind::ConnectionRefused);

    world.endpoints("web", "TCP", &[(3, "n1")]);
    World::until(&world.a, "10.96.0.50:80", &["b 10.244.1.2"]);
    world.endpoints("web", "TCP", &[]);
    World::until(&world.a, "10.96.0.50:80", &["ConnectionRefused"]);

    world.assert_no_patch_was_refused();

    // What changes while no proxy runs, and what somebody else removed, is made good.
    world.stop_proxy();
    world.service("late", "clusterIP: 10.96.0.51, ports: [{port: 80}]");
    world.endpoints("late", "TCP", &[(2, "n1")]);
    world.api.delete("/api/v1/services", "default", "web");
    world.start_proxy();
    World::until(&world.b, "10.96.0.51:80", &["a 10.244.1.3"]);
    assert!(!world.node.run("nft", &["list", "table", "ip", "wheelhouse-proxy"], "").contains("10.96.0.50"));
    world.node.run("nft", &["flush", "ruleset"], "");
    World::until(&world.b, "10.96.0.51:80", &["a 10.244.1.3"]);
    world.node.run("nft", &["flush", "ruleset"], "");
    world.endpoints("late", "TCP", &[(3, "n1")]);
    World::until(&world.a, "10.96.0.51:80", &["b 10.244.1.2"]);
}

#[test]
fn a_new_pod_range_keeps_its_source_addresses_and_a_slice_can_change_its_service() {
    if !can_run() {
        return;
    }
    let world = World::new();
    world.service("web", "clusterIP: 10.96.0.50, ports: [{port: 80, targetPort: 8080}]");
    world.endpoints("web", "TCP", &[(2, "n1")]);
    World::until(&world.outside, "10.96.0.50:80", &["a 169.254.1.1"]);
    world.pod_ranges.send_replace(["10.244.0.0/16", "192.0.2.0/24"].map(|range| range.parse().unwrap()).into());
    World::until(&world.outside, "10.96.0.50:80", &["a 192.0.2.100"]);

    world.put(
        "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [],
          metadata: {namespace: default, name: web-1, labels: {kubernetes.io/service-name: other}}}",
    );
    World::until(&world.b, "10.96.0.50:80", &["ConnectionRefused"]);
    world.assert_no_patch_was_refused();
}

#[test]
fn from_outside() {
    if !can_run() {
        return;
    }
    let world = World::new();
    world.outside.ip("route add 198.51.100.0/24 via 192.0.2.1");
    world.service("np", "type: NodePort, clusterIP: 10.96.0.71, externalIPs: [198.51.100.7], ports: [{port: 80, targetPort: 8080, nodePort: 30080}]");
    world.endpoints("np", "TCP", &[(2, "n1"), (3, "n2")]);
    World::until(&world.outside, "192.0.2.1:30080", &["a 169.254.1.1", "b 169.254.1.1"]);
    World::until(&world.outside, "198.51.100.7:80", &["a 169.254.1.1", "b 169.254.1.1"]);
    World::until(&world.a, "192.0.2.1:30080", &["a 169.254.1.1", "b 169.254.1.1"]);
    World::until(&world.node, "192.0.2.1:30080", &["a 169.254.1.1", "b 169.254.1.1"]);

    // With the policy Local only the endpoint of this node is used, and the caller's address stays.
    world.service("np", "type: NodePort, clusterIP: 10.96.0.71, externalTrafficPolicy: Local, externalIPs: [198.51.100.7], ports: [{port: 80, targetPort: 8080, nodePort: 30080}]");
    World::until(&world.outside, "192.0.2.1:30080", &["a 192.0.2.100"]);
    World::until(&world.outside, "198.51.100.7:80", &["a 192.0.2.100"]);
    World::until(&world.a, "198.51.100.7:80", &["a 169.254.1.1", "b 10.244.1.2"]);
    // With none here, the outside hears nothing, which tells a load balancer to go elsewhere; pods still reach it.
    world.endpoints("np", "TCP", &[(3, "n2")]);
    World::until(&world.a, "198.51.100.7:80", &["b 10.244.1.2"]);
    assert_eq!(world.outside.call("192.0.2.1:30080", SILENCE).unwrap_err().kind(), ErrorKind::TimedOut);
    world.endpoints("np", "TCP", &[]);
    World::until(&world.outside, "192.0.2.1:30080", &["ConnectionRefused"]);

    let lb = "type: LoadBalancer, clusterIP: 10.96.0.72, externalTrafficPolicy: Local, healthCheckNodePort: 31999, loadBalancerSourceRanges: [203.0.113.0/24], ports: [{port: 80, targetPort: 8080, nodePort: 30081}]";
    world.put(&format!("{{apiVersion: v1, kind: Service, metadata: {{namespace: default, name: lb}}, spec: {{{lb}}}, status: {{loadBalancer: {{ingress: [{{ip: 198.51.100.8}}]}}}}}}"));
    world.endpoints("lb", "TCP", &[(2, "n1")]);
    let health = |port: u16| {
        world.node.enter(|| {
            let mut stream = std::net::TcpStream::connect_timeout(&([127, 0, 0, 1], port).into(), PATIENCE)?;
            std::io::Write::write_all(&mut stream, b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n")?;
            let mut answer = String::new();
            std::io::Read::read_to_string(&mut stream, &mut answer)?;
            Ok::<_, std::io::Error>(answer)
        })
    };
    let _ = wait_for(|| health(31999), |answer| answer.as_ref().is_ok_and(|text| text.contains("200 OK") && text.contains("\"localEndpoints\":1")));
    assert!(health(10256).unwrap().contains("200 OK"));
    // Outside of the allowed ranges.
    assert_eq!(world.outside.call("198.51.100.8:80", SILENCE).unwrap_err().kind(), ErrorKind::TimedOut);
    world.outside.ip("addr add 203.0.113.5/32 dev lo");
    world.node.ip("route add 203.0.113.5 via 192.0.2.100");
    world.outside.ip("route replace 198.51.100.8 via 192.0.2.1 src 203.0.113.5");
    World::until(&world.outside, "198.51.100.8:80", &["a 203.0.113.5"]);
    world.endpoints("lb", "TCP", &[(3, "n2")]);
    let _ = wait_for(|| health(31999), |answer| answer.as_ref().is_ok_and(|text| text.contains("503")));
    world.assert_no_patch_was_refused();
}

/// The status code of a GET from the node, or 0.
fn status(world: &World, address: &str, path: &str) -> u16 {
    let answer = world.node.enter(|| {
        let mut stream = std::net::TcpStream::connect_timeout(&address.parse().unwrap(), PATIENCE)?;
        std::io::Write::write_all(&mut stream, format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes())?;
        std::io::read_to_string(stream)
    });
    answer.ok().and_then(|text| text.split(' ').nth(1)?.parse().ok()).unwrap_or(0)
}

#[test]
fn health_checks_answer_in_both_families_and_follow_the_node() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let until = |expected: [u16; 2]| wait_for(|| ["/healthz", "/livez"].map(|path| status(&world, "[::1]:10256", path)), |seen| *seen == expected);
    let node =
        |metadata: &str, spec: &str| world.put(&format!("{{apiVersion: v1, kind: Node, metadata: {{name: n1, {metadata}}}, spec: {{{spec}}}}}"));
    until([200, 200]);
    node("", "taints: [{key: ToBeDeletedByClusterAutoscaler, effect: NoSchedule}]");
    until([503, 200]);
    node("", "unschedulable: true");
    until([200, 200]);
    node("deletionTimestamp: '2030-01-01T00:00:00Z'", "");
    until([503, 200]);

    world.service("lb", "type: LoadBalancer, clusterIP: 10.96.0.72, externalTrafficPolicy: Local, healthCheckNodePort: 31999, ports: [{port: 80}]");
    world.endpoints("lb", "TCP", &[(2, "n1")]);
    wait_for(|| ["127.0.0.1:31999", "[::1]:31999"].map(|address| status(&world, address, "/")), |seen| *seen == [200, 200]);
}

#[test]
fn unanswered_connections_to_a_removed_endpoint_are_forgotten_and_established_ones_are_not() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let entries = |state: &str| world.node.run("conntrack", &["-L", "-p", "tcp", "--state", state, "--reply-src", "10.244.1.3"], "").lines().count();
    world.service("web", "clusterIP: 10.96.0.50, ports: [{port: 80, targetPort: 8080}]");
    world.endpoints("web", "TCP", &[(3, "n2")]);
    World::until(&world.a, "10.96.0.50:80", &["b 10.244.1.2"]);
    // The server closes its half at once; the client's half stays open.
    let mut open = world.a.enter(|| std::net::TcpStream::connect("10.96.0.50:80")).unwrap();
    std::io::read_to_string(&mut open).unwrap();
    world.b.run("nft", &["-f", "-"], "table ip dead { chain input { type filter hook input priority 0; policy drop; }; }");
    assert!(world.a.call("10.96.0.50:80", SILENCE).is_err());
    assert_eq!(entries("SYN_SENT"), 1);
    world.endpoints("web", "TCP", &[(2, "n1")]);
    wait_for(|| entries("SYN_SENT"), |entries| *entries == 0);
    let port = open.local_addr().unwrap().port().to_string();
    assert_eq!(world.node.run("conntrack", &["-L", "-p", "tcp", "--sport", &port], "").lines().count(), 1);
}

/// What nft 1.0.2 lacks.
const OLD_NFT: [(Family, Feature); 2] = [(Family::V4, Feature::IntegerKeys), (Family::V6, Feature::IntegerKeys)];

#[test]
fn the_rules_for_an_old_nft_spread_connections_and_leave_no_conntrack_mark() {
    if !can_run() {
        return;
    }
    let world = World::without(&OLD_NFT);
    world.service("web", "type: NodePort, externalTrafficPolicy: Local, clusterIP: 10.96.0.50, ports: [{port: 80, nodePort: 30080}]");
    world.endpoints("web", "TCP", &[(2, "n1"), (3, "n2")]);
    World::until(&world.a, "10.96.0.50:80", &["a 169.254.1.1", "b 10.244.1.2"]);
    World::until(&world.outside, "192.0.2.1:30080", &["a 192.0.2.100"]);
    let connections = world.node.run("conntrack", &["-L", "--dst-nat"], "");
    assert!(connections.lines().count() >= 40 && connections.lines().all(|line| line.contains(" mark=0 ")), "{connections}");
    let rules = world.node.run("nft", &["list", "ruleset"], "");
    assert!(!rules.contains(". numgen") && !rules.contains("@nh"), "{rules}");
    world.assert_no_patch_was_refused();
}

#[test]
fn clients_stay_with_their_endpoint() {
    if can_run() {
        [World::new(), World::without(&OLD_NFT)].iter().for_each(assert_affinity);
    }
}

fn assert_affinity(world: &World) {
    world.service(
        "sticky",
        "type: NodePort, clusterIP: 10.96.0.60, sessionAffinity: ClientIP, ports: [{port: 80, targetPort: 8080, nodePort: 30090}]",
    );
    world.endpoints("sticky", "TCP", &[(2, "n1"), (3, "n1")]);
    let first = |calls: BTreeSet<String>| {
        assert_eq!(calls.len(), 1, "{calls:?}");
        calls.first().unwrap()[..1].to_owned()
    };
    let _ = wait_for(|| world.outside.call("10.96.0.60:80", SILENCE), Result::is_ok);
    let chosen = first(World::calls(&world.outside, "10.96.0.60:80"));
    // The node port shares the memory, as one service.
    assert_eq!(first(World::calls(&world.outside, "192.0.2.1:30090")), chosen);
    // Its endpoint leaves: the client is given the other one, and stays with that when the first is back.
    let (gone, left) = if chosen == "a" { (2, 3) } else { (3, 2) };
    world.endpoints("sticky", "TCP", &[(left, "n1")]);
    let other = if chosen == "a" { "b 169.254.1.1" } else { "a 169.254.1.1" };
    World::until(&world.outside, "10.96.0.60:80", &[other]);
    world.endpoints("sticky", "TCP", &[(gone, "n1"), (left, "n1")]);
    world.service("marker", "clusterIP: 10.96.0.61, ports: [{port: 80, targetPort: 8080}]");
    world.endpoints("marker", "TCP", &[(2, "n1")]);
    World::until(&world.b, "10.96.0.61:80", &["a 10.244.1.3"]);
    assert_eq!(World::calls(&world.outside, "10.96.0.60:80"), BTreeSet::from([other.to_owned()]));
    world.assert_no_patch_was_refused();
}

#[test]
fn datagrams_follow_the_endpoints() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let socket = world.a.datagrams("10.244.1.2:5000");
    // Asked before the service exists: conntrack remembers that it led nowhere.
    assert!(ask(&socket, "10.96.0.70:53").is_err());
    world.service("dns", "clusterIP: 10.96.0.70, ports: [{port: 53, targetPort: 8080, protocol: UDP}]");
    world.endpoints("dns", "UDP", &[(3, "n1")]);
    wait_for(|| ask(&socket, "10.96.0.70:53").ok(), |answer| answer.as_deref() == Some("b 10.244.1.2"));
    // The same flow moves on when its endpoint goes, though it never falls silent.
    world.endpoints("dns", "UDP", &[(2, "n1")]);
    wait_for(|| ask(&socket, "10.96.0.70:53").ok(), |answer| answer.as_deref() == Some("a 169.254.1.1"));
    world.assert_no_patch_was_refused();
}

#[test]
fn connections_that_begin_while_the_table_is_missing_are_forgotten_when_it_returns() {
    if !can_run() {
        return;
    }
    let mut world = World::new();
    world.service("web", "clusterIP: 10.96.0.50, ports: [{port: 80, targetPort: 8080}]");
    world.endpoints("web", "TCP", &[(3, "n1")]);
    World::until(&world.a, "10.96.0.50:80", &["b 10.244.1.2"]);
    world.stop_proxy();
    world.outside.ip("route del 10.96.0.0/16");
    world.node.run("nft", &["flush ruleset; table ip firewall { chain f { type filter hook forward priority 0; ct state invalid drop; }; }"], "");
    let entries = |world: &World| world.node.run("conntrack", &["-L", "-p", "tcp", "--reply-src", "10.96.0.50"], "").lines().count();
    assert!(world.a.call("10.96.0.50:80", SILENCE).is_err());
    assert_eq!(entries(&world), 1);
    world.start_proxy();
    wait_for(|| entries(&world), |entries| *entries == 0);
}

/// Sends a datagram with a destination options header from the given source address and prints the reply. The standard library cannot set
/// `IPV6_DSTOPTS`.
const SEND_WITH_EXTENSION_HEADER: &str = "
import select, socket, sys
s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
s.bind((sys.argv[1], 0))
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_DSTOPTS, bytes([0, 0, 1, 4, 0, 0, 0, 0]))
s.sendto(b'?', ('2001:db8:1::8', 53))
print(s.recv(512).decode() if select.select([s], [], [], float(sys.argv[2]))[0] else 'dropped', end='')
";

#[test]
fn ipv6_source_ranges_apply_behind_extension_headers() {
    if !can_run() {
        return;
    }
    let world = with_ipv6(World::new());
    world.put(
        "{apiVersion: v1, kind: Service, metadata: {namespace: default, name: lb}, status: {loadBalancer: {ingress: [{ip: '2001:db8:1::8'}]}},
          spec: {type: LoadBalancer, clusterIP: 'fd00:96::8', loadBalancerSourceRanges: ['2001:db8::100/120'], ports: [{port: 53, protocol: UDP}]}}",
    );
    world.put(
        "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv6, endpoints: [{addresses: ['fd00:244::2']}],
          ports: [{name: '', port: 8080, protocol: UDP}], metadata: {namespace: default, name: lb-1, labels: {kubernetes.io/service-name: lb}}}",
    );
    let plain = |source: &str| ask(&world.outside.datagrams(&format!("[{source}]:0")), "[2001:db8:1::8]:53").ok();
    wait_for(|| plain("2001:db8::100"), |reply| reply.as_deref() == Some("a fd00:244::1"));
    assert_eq!(plain("2001:db8::200"), None);

    if std::process::Command::new("python3").arg("--version").output().is_err() {
        wheelhouse_test_support::skip("needs python3");
        return;
    }
    let extended = |source: &str, timeout: std::time::Duration| {
        world.outside.run("python3", &["-c", SEND_WITH_EXTENSION_HEADER, source, &timeout.as_secs_f64().to_string()], "")
    };
    assert_eq!(extended("2001:db8::100", PATIENCE), "a fd00:244::1");
    assert_eq!(extended("2001:db8::200", SILENCE), "dropped");
}

#[test]
fn without_optional_features_cluster_ips_work_and_source_ranges_fail_closed() {
    if !can_run() {
        return;
    }
    let world = World::without(&[
        (Family::V6, Feature::Tables),
        (Family::V4, Feature::Masquerade),
        (Family::V4, Feature::LocalAddresses),
        (Family::V4, Feature::Reject),
        (Family::V4, Feature::SessionAffinity),
        (Family::V4, Feature::SourceRanges),
    ]);
    world.outside.ip("route add 198.51.100.0/24 via 192.0.2.1");
    let load_balancer = |ranges: &str| {
        world.put(&format!(
            "{{apiVersion: v1, kind: Service, metadata: {{namespace: default, name: lb}}, status: {{loadBalancer: {{ingress: [{{ip: 198.51.100.8}}]}}}},
              spec: {{type: LoadBalancer, clusterIP: 10.96.0.72, sessionAffinity: ClientIP, loadBalancerSourceRanges: [{ranges}], ports: [{{port: 80}}]}}}}"
        ));
    };
    let both_pods_answer = |address: &str| {
        let _ = wait_for(|| world.outside.call(address, SILENCE), Result::is_ok);
        World::until(&world.outside, address, &["a 192.0.2.100", "b 192.0.2.100"]);
    };
    load_balancer("192.0.2.0/24");
    world.endpoints("lb", "TCP", &[(2, "n1"), (3, "n1")]);
    both_pods_answer("10.96.0.72:80");
    assert_eq!(world.outside.call("198.51.100.8:80", SILENCE).unwrap_err().kind(), ErrorKind::TimedOut);
    load_balancer("");
    both_pods_answer("198.51.100.8:80");
    assert_eq!(world.node.run("nft", &["list", "tables"], ""), "table ip wheelhouse-proxy\n");
    world.assert_no_patch_was_refused();
}

/// Adds IPv6 links from the node to the outside and to pod a.
pub(crate) fn with_ipv6(world: World) -> World {
    world.node.sysctl("net.ipv6.conf.all.forwarding", "1");
    world.node.sysctl("net.ipv6.conf.default.accept_dad", "0");
    world.node.join("eth1", "2001:db8::1/64", &world.outside, "eth1", "2001:db8::100/64");
    world.node.join("pod6", "fd00:244::1/64", &world.a, "eth1", "fd00:244::2/64");
    world.outside.ip("addr add 2001:db8::200/64 dev eth1 nodad");
    world.outside.ip("route add 2001:db8:1::/64 via 2001:db8::1");
    world.a.serve("a", "[fd00:244::2]:8080");
    world
}

#[test]
fn ipv6_clients_stay_with_their_endpoint() {
    if can_run() {
        [World::new(), World::without(&OLD_NFT)].map(with_ipv6).iter().for_each(assert_ipv6_affinity);
    }
}

fn assert_ipv6_affinity(world: &World) {
    world.a.ip("addr add fd00:244::3/64 dev eth1 nodad");
    world.a.serve("second", "[fd00:244::3]:8080");
    world.service("sticky", "clusterIP: '2001:db8:1::9', sessionAffinity: ClientIP, ports: [{port: 80}]");
    world.put(
        "{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv6, endpoints: [{addresses: ['fd00:244::2']}, {addresses: ['fd00:244::3']}],
          ports: [{name: '', port: 8080}], metadata: {namespace: default, name: sticky-1, labels: {kubernetes.io/service-name: sticky}}}",
    );
    let first = wait_for(|| world.outside.call("[2001:db8:1::9]:80", SILENCE), Result::is_ok).unwrap();
    assert_eq!(World::calls(&world.outside, "[2001:db8:1::9]:80"), BTreeSet::from([first]));
    world.assert_no_patch_was_refused();
}
