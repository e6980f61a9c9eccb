//! The mesh with real packets, through the kernel's WireGuard or `wireguard-go`. A capture of the internet looks for what the pods say.
//!
//! ```text
//!  cloud-1 203.0.113.1 ─┐              ┌─ NAT ── store 172.16.3.2
//!  cloud-2 203.0.113.2 ─┴── internet ──┴─ NAT ── kiosk 172.16.4.2        all with strict rp_filter
//! ```

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::sync::watch;
use wheelhouse_cni::daemon::{self, Config, Report, Routing, Settings};
use wheelhouse_cni::plugin::call;
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::KernelSupport;
use wheelhouse_net::testing::{Capture, Namespace, PATIENCE, SILENCE, ask, can_run, enter};
use wheelhouse_runtime::shutdown::{StopHandle, stop_pair};
use wheelhouse_tenant_types::mesh::{KEY, PORT, RELAY, SITE};

use crate::cluster::api::Api;

/// In every answer of a pod.
const MARKER: &str = "secret-of-a-pod";
/// A new handshake after a lost session takes up to 20 s.
const TIMEOUT: Duration = Duration::from_secs(60);

fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let started = Instant::now();
    while !holds() {
        assert!(started.elapsed() < TIMEOUT, "timed out waiting until {what}");
        std::thread::park_timeout(Duration::from_millis(50));
    }
}

struct Node {
    name: &'static str,
    number: u8,
    address: String,
    namespace: Namespace,
    pod: Namespace,
    _router: Option<Namespace>,
    directory: tempfile::TempDir,
    settings: watch::Sender<Settings>,
    report: watch::Sender<Report>,
    daemon: Option<(StopHandle, std::thread::JoinHandle<()>)>,
}

struct World {
    internet: Namespace,
    capture: Capture,
    api: Api,
}

impl World {
    fn new() -> Self {
        let internet = Namespace::new("internet");
        internet.ip("link add br0 up type bridge");
        internet.ip("addr add 203.0.113.254/24 dev br0");
        Self { capture: Capture::start(&internet, MARKER), internet, api: Api::start() }
    }

    /// A node of the site `cloud` is on the internet, and any other is behind NAT. Its pod answers on port 80.
    fn node(&self, name: &'static str, number: u8, site: &str, encryption: PodEncryption) -> Node {
        let namespace = Namespace::new(name);
        let router = (site != "cloud").then(|| Namespace::new("nat"));
        let (outer, port) = (router.as_ref().unwrap_or(&namespace), format!("p{number}"));
        outer.join("eth0", &format!("203.0.113.{number}/24"), &self.internet, &port, "");
        outer.ip("route add default via 203.0.113.254");
        self.internet.ip(&format!("link set {port} master br0"));
        let address = if router.is_some() { format!("172.16.{number}.2") } else { format!("203.0.113.{number}") };
        if let Some(router) = &router {
            namespace.join("eth0", &format!("{address}/24"), router, "lan", &format!("172.16.{number}.1/24"));
            namespace.ip(&format!("route add default via 172.16.{number}.1"));
            router.masquerade("eth0");
        }
        namespace.sysctl("net.ipv4.conf.all.rp_filter", "1");
        // As if it had joined before the cluster became dual-stack.
        let ipv6 = if name == "cloud-1" { String::new() } else { format!(", 'fd00:0:0:{number}::/64'") };
        self.api.put(&format!(
            "{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{{SITE}: {site}, {RELAY}: '{}'}}}},
              spec: {{podCIDRs: [10.244.{number}.0/24{ipv6}]}}, status: {{addresses: [{{type: InternalIP, address: {address}}}]}}}}",
            router.is_none()
        ));
        let (directory, mut settings) = (tempfile::tempdir().unwrap(), Settings::default());
        (settings.encryption, settings.key_file) = (encryption, directory.path().join("mesh.key"));
        let (settings, report, pod) = (watch::Sender::new(settings), watch::Sender::default(), Namespace::new("pod"));
        let mut node = Node { name, number, address, namespace, pod, _router: router, directory, settings, report, daemon: None };
        node.start(&self.api);
        node.attach();
        node.pod.serve(MARKER, "[::]:80");
        node
    }

    fn key(&self, node: &Node) -> Value {
        self.api.patch_node(node.name, &json!({}))["metadata"]["annotations"][KEY].clone()
    }

    fn assert_nothing_was_plain(&self) {
        assert!(self.capture.matches() == 0 && self.capture.others() > 0, "{} packets had the marker", self.capture.matches());
    }
}

impl Node {
    fn start(&mut self, api: &Api) {
        let (handle, stop) = stop_pair();
        let config = Config {
            node_name: self.name.into(),
            cluster_cidrs: ["10.244.0.0/16", "fd00::/48"].map(|range| range.parse().unwrap()).into(),
            routing: Routing::Auto,
            mtu: None,
            cni_directory: self.directory.path().join("net.d"),
            data_directory: self.directory.path().join("data"),
            dns: Vec::new(),
            holder: wheelhouse_net::Holder::default(),
        };
        let (client, path, ranges) = (api.client.clone(), self.namespace.path(), watch::channel(config.cluster_cidrs.clone()).1);
        let (settings, report) = (self.settings.subscribe(), self.report.clone());
        let thread = std::thread::spawn(move || {
            enter(&path);
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(daemon::run(KernelSupport::default(), client, config, ranges, settings, report, stop));
        });
        self.daemon = Some((handle, thread));
    }

    fn stop(&mut self) {
        if let Some((handle, thread)) = self.daemon.take() {
            handle.stop();
            let _ = thread.join();
        }
    }

    fn attach(&self) {
        until("the node has a pod CIDR", || !self.report.borrow().pod_cidrs.is_empty());
        let list: Value = serde_json::from_slice(&std::fs::read(self.directory.path().join("net.d").join(daemon::CONFIG_FILE)).unwrap()).unwrap();
        let mut config = list["plugins"][0].clone();
        (config["cniVersion"], config["name"]) = (list["cniVersion"].clone(), list["name"].clone());
        let variables = [("CNI_COMMAND", "ADD"), ("CNI_CONTAINERID", "pod"), ("CNI_IFNAME", "eth0"), ("CNI_NETNS", &self.pod.path())];
        let variable = |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).to_owned());
        self.namespace.enter(|| call(variable, config.to_string().as_bytes())).unwrap();
    }

    fn set(&self, encryption: PodEncryption) {
        self.settings.send_modify(|settings| settings.encryption = encryption);
    }

    fn pod_address(&self) -> String {
        format!("10.244.{}.2", self.number)
    }

    fn reaches(&self, other: &Self) -> bool {
        self.pod.call(&format!("{}:80", other.pod_address()), SILENCE).is_ok_and(|answer| answer == format!("{MARKER} ::ffff:{}", self.pod_address()))
    }

    fn routes(&self) -> String {
        self.namespace.run("ip", &["route"], "")
    }

    fn goes_through_wireguard_to(&self, other: &Self) -> bool {
        self.routes().contains(&format!("10.244.{}.0/24 dev wheelhousewg", other.number))
    }

    /// Sends the marker itself, since a refused connection would carry none.
    fn shouts_at(&self, other: &Self) {
        for from in [&self.pod, &self.namespace] {
            let _ = from.datagrams("0.0.0.0:0").send_to(MARKER.as_bytes(), format!("{}:80", other.pod_address()));
            let _ = from.datagrams("[::]:0").send_to(MARKER.as_bytes(), format!("[fd00:0:0:{}::2]:80", other.number));
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.stop();
        self.namespace.end_wireguard();
    }
}

fn until_all_reach_each_other(nodes: &[&Node]) {
    for (from, to) in nodes.iter().flat_map(|from| nodes.iter().map(move |to| (from, to))).filter(|(from, to)| from.name != to.name) {
        until(&format!("{} reaches {}", from.name, to.name), || from.reaches(to));
    }
}

#[test]
fn nodes_behind_two_nats_meet_at_a_relay_and_move_to_the_next() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let sites = [("cloud-1", 1, "cloud"), ("cloud-2", 2, "cloud"), ("store", 3, "store"), ("kiosk", 4, "kiosk")];
    let [mut first, second, store, kiosk] = sites.map(|(name, number, site)| world.node(name, number, site, PodEncryption::Required));
    until_all_reach_each_other(&[&first, &second, &store, &kiosk]);
    assert_eq!(store.pod.call("[fd00:0:0:4::2]:80", PATIENCE).unwrap(), format!("{MARKER} fd00:0:0:3::2"));
    assert_eq!(store.namespace.call("[fd00:0:0:4::2]:80", PATIENCE).unwrap(), format!("{MARKER} fd00:0:0:3::1"));
    assert_eq!(store.namespace.call("10.244.4.2:80", PATIENCE).unwrap(), format!("{MARKER} ::ffff:10.244.3.0"));
    kiosk.namespace.serve(MARKER, &format!("{}:80", kiosk.address));
    assert_eq!(store.pod.call(&format!("{}:80", kiosk.address), PATIENCE).unwrap(), format!("{MARKER} 10.244.3.0"));

    // The largest datagram that a pod sends in one piece arrives at the first attempt.
    let socket = store.pod.datagrams("0.0.0.0:0");
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    socket.send_to(&[0; 1450 - 28], "10.244.4.2:80").unwrap();
    socket.recv(&mut [0; 64]).unwrap();

    first.stop();
    first.namespace.ip("link set eth0 down");
    assert!(!store.reaches(&kiosk));
    world.api.patch_node("cloud-1", &json!({"spec": {"taints": [{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]}}));
    until_all_reach_each_other(&[&second, &store, &kiosk]);

    // The deleted node still has its peers and its sessions.
    world.api.delete("/api/v1/nodes", "", "kiosk");
    until("the routes to the deleted node are gone", || [&second, &store].iter().all(|node| !node.routes().contains(".4.")));
    assert!(!kiosk.reaches(&second) && !kiosk.reaches(&store));
    store.shouts_at(&kiosk);
    assert!(store.reaches(&second));
    world.assert_nothing_was_plain();
}

#[test]
fn traffic_stops_when_wireguard_dies_and_resumes_with_the_same_key() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let [mut cloud, mut store] = [("cloud", 1), ("store", 2)].map(|(name, number)| world.node(name, number, name, PodEncryption::Required));
    until_all_reach_each_other(&[&cloud, &store]);
    let key = world.key(&cloud);

    // Without the agent, the sessions go on. Then either of the two guards is enough.
    cloud.stop();
    assert!(store.reaches(&cloud));
    cloud.namespace.end_wireguard();
    let rules = cloud.namespace.run("nft", &["list", "ruleset"], "");
    cloud.namespace.run("nft", &["flush", "ruleset"], "");
    cloud.shouts_at(&store);
    cloud.namespace.run("nft", &["-f", "-"], &rules);
    cloud.namespace.ip("route flush proto 87");
    assert!(ask(&cloud.pod.datagrams("0.0.0.0:0"), "10.244.2.2:80").is_err());
    cloud.pod.datagrams("0.0.0.0:0").send_to(MARKER.as_bytes(), "10.244.2.2:80").unwrap();

    // As after a reboot while the control plane is away.
    cloud.namespace.run("nft", &["flush", "ruleset"], "");
    world.api.withhold(&["/api/v1/nodes"]);
    cloud.start(&world.api);
    until("the pod range is fenced", || cloud.routes().contains("unreachable 10.244.0.0/16"));
    cloud.shouts_at(&store);
    world.api.withhold(&[]);
    // Only the node behind NAT can start the new session, and it has nothing to send.
    until("the public node reaches the other", || cloud.reaches(&store));
    store.namespace.end_wireguard();
    until_all_reach_each_other(&[&cloud, &store]);
    assert_eq!(world.key(&cloud), key);
    world.assert_nothing_was_plain();

    store.stop();
    store.namespace.enter(|| tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(daemon::remove()).unwrap());
    let left = store.namespace.run("ip", &["link"], "") + &store.routes() + &store.namespace.run("ip", &["-6", "route"], "");
    assert!(!["wheelhouse", "unreachable"].iter().any(|word| left.contains(word)), "{left}");
}

#[test]
fn a_handshake_for_a_former_endpoint_never_enters_the_tunnel() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let set_site = |name: &str, site: Option<&str>| world.api.patch_node(name, &json!({"metadata": {"labels": {SITE: site}}}));
    let cloud = world.node("cloud", 1, "cloud", PodEncryption::Required);
    let nft = |rules: &str| cloud.namespace.run("nft", &["-f", "-"], rules);
    nft("table ip closed { chain in { type filter hook input priority 0; udp dport 51820 drop; }; }");
    let count =
        |hook: &str| format!("chain {hook}-count {{ type filter hook {hook} priority -10; oifname \"wheelhousewg*\" udp sport 51820 counter; }}");
    nft(&format!("table ip witness {{\n{}\n{}\n}}", count("output"), count("postrouting")));
    let has_counted =
        |hook: &str| !cloud.namespace.run("nft", &["list", "chain", "ip", "witness", &format!("{hook}-count")], "").contains("packets 0 ");

    // Without sites, the public node dials the other's private address.
    set_site("cloud", None);
    let store = world.node("store", 2, "''", PodEncryption::Required);
    until("the nodes are peers", || cloud.goes_through_wireguard_to(&store));
    set_site("store", Some("store"));
    until("a handshake is routed into the tunnel", || has_counted("output"));
    nft("delete table ip closed");
    until_all_reach_each_other(&[&store, &cloud]);
    assert!(!has_counted("postrouting"));
}

#[test]
fn a_connection_outlives_each_change_of_the_setting() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let nodes = [("a", 1), ("b", 2)].map(|(name, number)| world.node(name, number, "cloud", PodEncryption::Off));
    let [a, b] = &nodes;
    until_all_reach_each_other(&[a, b]);
    until("the capture shows plain traffic", || world.capture.matches() > 0);
    let listener = b.pod.enter(|| TcpListener::bind("0.0.0.0:81")).unwrap();
    let mut client = a.pod.enter(|| TcpStream::connect("10.244.2.2:81")).unwrap();
    let mut server = listener.accept().unwrap().0;
    server.set_read_timeout(Some(TIMEOUT)).unwrap();
    // Large enough for full segments, which the connection has agreed on without the mesh.
    let mut exchange = || {
        client.write_all(&[7; 20_000]).unwrap();
        server.read_exact(&mut [0; 20_000]).unwrap();
    };

    // A node that has not learned of the setting is like one with an older agent.
    a.set(PodEncryption::Preferred);
    until("one node has a key", || world.key(a).is_string());
    exchange();
    assert!(!a.goes_through_wireguard_to(b));
    b.settings.send_modify(|settings| (settings.encryption, settings.is_on_trial) = (PodEncryption::Preferred, true));
    until("the build on trial has its interface", || b.namespace.run("ip", &["link"], "").contains("wheelhousewg"));
    exchange();
    assert!(world.key(b).is_null());
    b.settings.send_modify(|settings| settings.is_on_trial = false);
    until("both use the mesh", || a.goes_through_wireguard_to(b) && b.goes_through_wireguard_to(a));
    exchange();

    nodes.iter().for_each(|node| node.set(PodEncryption::Required));
    until("both are fenced", || nodes.iter().all(|node| node.routes().contains("unreachable")));
    let capture = Capture::start(&world.internet, MARKER);
    exchange();
    until_all_reach_each_other(&[a, b]);
    assert_eq!(capture.matches(), 0);

    nodes.iter().for_each(|node| node.set(PodEncryption::Off));
    until("nothing of the mesh is left", || {
        let left = |node: &Node| node.namespace.run("ip", &["link"], "") + &node.routes() + &node.namespace.run("nft", &["list", "ruleset"], "");
        nodes.iter().all(|node| world.key(node).is_null() && !["wheelhousewg", "unreachable"].iter().any(|word| left(node).contains(word)))
    });
    exchange();
}

#[test]
fn a_node_that_cannot_encrypt_says_why_and_is_cut_off_only_if_encryption_is_required() {
    if !can_run() {
        return;
    }
    let world = World::new();
    let nodes = [("a", 1), ("b", 2)].map(|(name, number)| world.node(name, number, "cloud", PodEncryption::Off));
    let [a, b] = &nodes;
    let _own_vpn = b.namespace.datagrams("0.0.0.0:51820");
    nodes.iter().for_each(|node| node.set(PodEncryption::Preferred));
    until("the node names the port", || b.report.borrow().mesh_faults.concat().contains("UDP port 51820 is in use"));
    until_all_reach_each_other(&[a, b]);
    assert_eq!(b.report.borrow().refusal, None);

    nodes.iter().for_each(|node| node.set(PodEncryption::Required));
    until("the node refuses pods", || b.report.borrow().refusal.is_some());
    until("its peer names the cause", || a.report.borrow().peers.iter().any(|peer| peer.is_doubtful && peer.advice.contains("no WireGuard key")));
    let capture = Capture::start(&world.internet, MARKER);
    a.shouts_at(b);
    b.shouts_at(a);
    assert!(!a.reaches(b) && !b.reaches(a));

    world.api.patch_node("b", &json!({"metadata": {"annotations": {PORT: "51821"}}}));
    until_all_reach_each_other(&[a, b]);
    until("the fault is cleared", || b.report.borrow().mesh_faults.is_empty());
    assert_eq!((b.report.borrow().refusal.clone(), capture.matches()), (None, 0));
}
