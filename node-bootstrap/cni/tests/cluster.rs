//! Three nodes, each with the daemon and the plugin, and pods on them: routes, tunnel, masquerade and policies, by real packets.
//!
//! ```text
//!  a 192.0.2.1 ─┐
//!  b 192.0.2.2 ─┴─ router ─── c 198.51.100.3        a and b share a link; c is reached through the tunnel
//! ```

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[path = "../../testing/api.rs"]
pub(crate) mod api;

use std::io::ErrorKind;

use api::Api;
use serde_json::Value;
use tokio::sync::watch;
use wheelhouse_cni::daemon::{self, Config, Routing};
use wheelhouse_cni::plugin::call;
use wheelhouse_net::testing::{Namespace, PATIENCE, SILENCE, ask, can_run, enter, wait_for};
use wheelhouse_net::{Family, Feature, Holder, KernelSupport, MissingFeature};
use wheelhouse_runtime::shutdown::{StopHandle, stop_pair};

struct Node {
    name: &'static str,
    namespace: Namespace,
    directory: tempfile::TempDir,
    pod_ranges: watch::Sender<Vec<wheelhouse_net::Cidr>>,
    daemon: Option<(StopHandle, std::thread::JoinHandle<()>)>,
}

impl Node {
    fn new(name: &'static str) -> Self {
        let pod_ranges = watch::Sender::new(vec!["10.244.0.0/16".parse().unwrap()]);
        Self { name, namespace: Namespace::new(name), directory: tempfile::tempdir().unwrap(), pod_ranges, daemon: None }
    }

    fn start(&mut self, api: &Api, kernel: KernelSupport) {
        let (handle, stop) = stop_pair();
        let (client, path, pod_ranges) = (api.client.clone(), self.namespace.path(), self.pod_ranges.subscribe());
        let (pipes, pid_file) = (self.directory.path().join("held"), self.directory.path().join("agent.pid"));
        let has_owned_tables = kernel.features(Family::V4).has(Feature::OwnedTables);
        let config = Config {
            node_name: self.name.into(),
            cluster_cidrs: vec!["10.244.0.0/16".parse().unwrap()],
            routing: Routing::Auto,
            mtu: None,
            cni_directory: self.directory.path().join("net.d"),
            data_directory: self.directory.path().join("data"),
            dns: vec!["10.96.0.10".parse().unwrap()],
            holder: if has_owned_tables { Holder::attach(&pipes).unwrap() } else { Holder::default() },
        };
        wheelhouse_runtime::files::replace(&pid_file, "1", wheelhouse_runtime::files::PRIVATE).unwrap();
        let thread = std::thread::spawn(move || {
            enter(&path);
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let settings = watch::channel(daemon::Settings::default()).1;
            runtime.block_on(config.holder.outlive(&pid_file)).unwrap();
            runtime.block_on(daemon::run(kernel, client, config, pod_ranges, settings, watch::Sender::default(), stop));
        });
        self.daemon = Some((handle, thread));
    }

    fn stop(&mut self) {
        if let Some((handle, thread)) = self.daemon.take() {
            handle.stop();
            let _ = thread.join();
        }
    }

    /// What `leave` does to the network.
    fn leave(&self) {
        self.namespace.block_on(async || {
            Holder::release(&self.directory.path().join("held")).await.unwrap();
            daemon::remove().await.unwrap();
        });
    }

    /// Attaches a pod as containerd would, with the configuration that the daemon wrote, and answers its address.
    fn attach(&self, pod: &Namespace) -> String {
        self.attach_as(pod, None)
    }

    /// `pod_name` is the name and the uid of a pod in the namespace `default`.
    fn attach_as(&self, pod: &Namespace, pod_name: Option<&str>) -> String {
        self.attach_with_ports(pod, pod_name, &[])
    }

    fn attach_with_ports(&self, pod: &Namespace, pod_name: Option<&str>, host_ports: &[Value]) -> String {
        let path = self.directory.path().join("net.d/05-wheelhouse.conflist");
        let text = wait_for(|| std::fs::read_to_string(&path).ok(), Option::is_some).unwrap();
        let list: Value = serde_json::from_str(&text).unwrap();
        let mut config = list["plugins"][0].clone();
        config["cniVersion"] = list["cniVersion"].clone();
        config["name"] = list["name"].clone();
        config["runtimeConfig"]["portMappings"] = host_ports.into();
        let (id, netns) = (format!("{}-{}", self.name, pod.path().len()), pod.path());
        let id = format!("{id}-{}", netns.rsplit('/').next().unwrap());
        let variable = |name: &str| match name {
            "CNI_COMMAND" => Some("ADD".to_owned()),
            "CNI_CONTAINERID" => Some(id.clone()),
            "CNI_NETNS" => Some(netns.clone()),
            "CNI_IFNAME" => Some("eth0".to_owned()),
            "CNI_ARGS" => pod_name.map(|name| format!("IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={name}")),
            _ => None,
        };
        let result = self.namespace.enter(|| call(variable, config.to_string().as_bytes())).unwrap().unwrap();
        result["ips"][0]["address"].as_str().unwrap().trim_end_matches("/32").to_owned()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.stop();
    }
}

struct Cluster {
    a: Node,
    b: Node,
    c: Node,
    router: Namespace,
    api: Api,
}

impl Cluster {
    fn new() -> Self {
        Self::without(&[])
    }

    fn without(features: &[(Family, Feature)]) -> Self {
        let missing = features.iter().map(|&(family, feature)| MissingFeature { family, feature, error: String::new() }).collect();
        let kernel = KernelSupport { missing };
        let router = Namespace::new("router");
        router.sysctl("net.ipv4.ip_forward", "1");
        router.ip("link add br0 type bridge");
        router.ip("addr add 192.0.2.254/24 dev br0");
        router.ip("link set br0 up");
        let [mut a, mut b, mut c] = ["a", "b", "c"].map(Node::new);
        for (node, port, address) in [(&a, "pa", "192.0.2.1/24"), (&b, "pb", "192.0.2.2/24")] {
            node.namespace.join("eth0", address, &router, port, "");
            router.ip(&format!("link set {port} master br0"));
            node.namespace.ip("route add default via 192.0.2.254");
        }
        c.namespace.join("eth0", "198.51.100.3/24", &router, "pc", "198.51.100.254/24");
        c.namespace.ip("route add default via 198.51.100.254");
        let api = Api::start();
        for (number, (name, address)) in [("a", "192.0.2.1"), ("b", "192.0.2.2"), ("c", "198.51.100.3")].into_iter().enumerate() {
            api.put(&format!(
                "{{apiVersion: v1, kind: Node, metadata: {{name: {name}}}, spec: {{podCIDR: 10.244.{number}.0/24, podCIDRs: [10.244.{number}.0/24]}},
                  status: {{addresses: [{{type: InternalIP, address: {address}}}]}}}}"
            ));
        }
        for node in [&mut a, &mut b, &mut c] {
            node.start(&api, kernel.clone());
        }
        Self { a, b, c, router, api }
    }

    /// Tells the API of a pod.
    fn pod(&self, namespace: &str, name: &str, labels: &str, node: &str, address: &str) {
        self.api.put(&format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{namespace: {namespace}, name: {name}, labels: {{{labels}}}}},
              spec: {{nodeName: {node}, containers: [{{name: c, ports: [{{name: web, containerPort: 80}}]}}]}}, status: {{podIP: {address}, podIPs: [{{ip: {address}}}]}}}}"
        ));
    }
}

#[test]
fn pods_of_all_nodes_reach_each_other() {
    if !can_run() {
        return;
    }
    let cluster = Cluster::new();
    let pods = ["p0", "p1", "p2"].map(Namespace::new);
    let nodes = [&cluster.a, &cluster.b, &cluster.c];
    let addresses: Vec<String> = nodes.iter().zip(&pods).map(|(node, pod)| node.attach(pod)).collect();
    assert_eq!(addresses, ["10.244.0.2", "10.244.1.2", "10.244.2.2"]);
    for (pod, address) in pods.iter().zip(&addresses) {
        pod.serve("pod", &format!("{address}:80"));
    }
    // Every pair, with the caller's own address at the other end.
    for (from, own) in pods.iter().zip(&addresses) {
        for to in addresses.iter().filter(|to| *to != own) {
            let answer = wait_for(|| from.call(&format!("{to}:80"), SILENCE).ok(), Option::is_some);
            assert_eq!(answer.unwrap(), format!("pod {own}"));
        }
    }
    let routes = cluster.a.namespace.run("ip", &["route"], "");
    assert!(routes.contains("10.244.1.0/24 via 192.0.2.2") && routes.contains("10.244.2.0/24 via 10.244.2.0 dev wheelhouse-vx"), "{routes}");
    // Nodes reach pods of others; a large datagram passes the tunnel in one piece or several.
    assert!(cluster.a.namespace.call("10.244.2.2:80", PATIENCE).is_ok());
    assert!(cluster.c.namespace.call("10.244.0.2:80", PATIENCE).is_ok());
    // The outside sees the node.
    cluster.router.serve("outside", "192.0.2.254:80");
    assert_eq!(pods[0].call("192.0.2.254:80", PATIENCE).unwrap(), "outside 192.0.2.1");
    assert_eq!(pods[2].call("192.0.2.254:80", PATIENCE).unwrap(), "outside 198.51.100.3");

    // A node that goes takes its route along; what somebody removed comes back with the next change.
    cluster.a.namespace.ip("route del 10.244.2.0/24");
    cluster.api.delete("/api/v1/nodes", "", "b");
    wait_for(|| cluster.a.namespace.run("ip", &["route"], ""), |routes| !routes.contains("10.244.1.0/24") && routes.contains("10.244.2.0/24"));

    // A node that leaves is as it was before; a second time there is nothing to do.
    let mut a = cluster.a;
    a.stop();
    for _ in 0..2 {
        a.leave();
    }
    let left = a.namespace.run("ip", &["link"], "") + &a.namespace.run("ip", &["route"], "") + &a.namespace.run("nft", &["list", "tables"], "");
    // The test's own namespaces are called so too, where the other end of the cable is.
    let left = left.replace("link-netns whl", "");
    assert!(!left.contains("wheelhouse") && !left.contains("whl") && !left.contains("10.244."), "{left}");
}

/// What Docker leaves with the nftables backend of iptables.
const DOCKER_FORWARD: &str = "table ip filter { chain FORWARD { type filter hook forward priority filter; policy drop; iifname docker0 accept; }; }";

/// The chain of Oracle Cloud's images.
const ORACLE_FORWARD: &str =
    "table ip filter { chain FORWARD { type filter hook forward priority filter; counter reject with icmp type host-prohibited; }; }";

#[test]
fn pods_pass_a_forward_chain_that_drops_by_default_and_the_rules_leave_with_the_node() {
    if can_run() {
        [DOCKER_FORWARD, ORACLE_FORWARD].into_iter().for_each(assert_pods_pass);
    }
}

fn assert_pods_pass(firewall: &str) {
    let mut cluster = Cluster::new();
    let rules = |node: &Node| node.namespace.run("nft", &["--stateless", "list", "table", "ip", "filter"], "");
    let [near, far] = ["near", "far"].map(Namespace::new);
    let (from, to) = (cluster.a.attach(&near), cluster.c.attach(&far));
    far.serve("far", &format!("{to}:80"));
    cluster.a.stop();
    cluster.a.namespace.run("nft", &["-f", "-"], firewall);
    let before = rules(&cluster.a);
    assert!(near.call(&format!("{to}:80"), SILENCE).is_err());
    for _ in 0..2 {
        cluster.a.start(&cluster.api, KernelSupport::default());
        wait_for(|| near.call(&format!("{to}:80"), SILENCE).ok(), |answer| *answer == Some(format!("far {from}")));
        cluster.a.stop();
    }
    assert_eq!(rules(&cluster.a).matches("10.244.0.0/16").count(), 2);
    cluster.a.leave();
    assert_eq!(rules(&cluster.a), before);
}

#[test]
fn a_network_of_the_machine_keeps_its_route_when_a_node_gets_the_same_cidr() {
    if !can_run() {
        return;
    }
    let mut cluster = Cluster::new();
    let office = Namespace::new("office");
    cluster.a.namespace.join("eth1", "10.244.7.11/24", &office, "eth0", "10.244.7.77/24");
    office.serve("office", "10.244.7.77:80");
    for (name, third) in [("overlapping", 7), ("unrelated", 8)] {
        cluster.api.put(&format!(
            "{{apiVersion: v1, kind: Node, metadata: {{name: {name}}}, spec: {{podCIDR: 10.244.{third}.0/24}},
              status: {{addresses: [{{type: InternalIP, address: 192.0.2.{third}}}]}}}}"
        ));
    }
    wait_for(|| cluster.a.namespace.run("ip", &["route"], ""), |routes| routes.contains("10.244.8.0/24 via 192.0.2.8"));
    assert_eq!(cluster.a.namespace.call("10.244.7.77:80", PATIENCE).unwrap(), "office 10.244.7.11");

    cluster.api.put("{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {podCIDR: 10.244.7.0/24}}");
    wait_for(|| cluster.a.directory.path().join("net.d/05-wheelhouse.conflist").exists(), |is_configured| !is_configured);
    assert!(!cluster.a.namespace.run("ip", &["addr"], "").contains("10.244.7.1/"), "the bridge must not take the office's gateway");
    cluster.a.stop();
    cluster.a.leave();
    assert_eq!(cluster.a.namespace.call("10.244.7.77:80", PATIENCE).unwrap(), "office 10.244.7.11");
}

#[test]
fn a_new_pod_range_passes_the_firewall_and_is_not_masqueraded() {
    if !can_run() {
        return;
    }
    let cluster = Cluster::new();
    let [near, far] = ["near", "far"].map(Namespace::new);
    cluster.b.namespace.run("nft", &["-f", "-"], DOCKER_FORWARD);
    cluster.api.put(
        "{apiVersion: v1, kind: Node, metadata: {name: b}, spec: {podCIDR: 10.248.0.0/24}, status: {addresses: [{type: InternalIP, address: 192.0.2.2}]}}",
    );
    for node in [&cluster.a, &cluster.b] {
        node.pod_ranges.send_modify(|ranges| ranges.push("10.248.0.0/14".parse().unwrap()));
    }
    let configuration = || std::fs::read_to_string(cluster.b.directory.path().join("net.d/05-wheelhouse.conflist")).unwrap_or_default();
    wait_for(configuration, |text| text.contains("10.248.0.0/24"));
    let (source, target) = (cluster.a.attach(&near), format!("{}:80", cluster.b.attach(&far)));
    far.serve("far", &target);
    wait_for(|| near.call(&target, SILENCE).ok(), |answer| *answer == Some(format!("far {source}")));
    cluster.router.serve("outside", "192.0.2.254:80");
    wait_for(|| far.call("192.0.2.254:80", SILENCE).ok(), |answer| answer.as_deref() == Some("outside 192.0.2.2"));
}

#[test]
fn policies_hold() {
    if !can_run() {
        return;
    }
    let cluster = Cluster::new();
    for namespace in ["default", "other"] {
        cluster.api.put(&format!("{{apiVersion: v1, kind: Namespace, metadata: {{name: {namespace}, labels: {{team: {namespace}}}}}}}"));
    }
    // `server` and `near` on a, `far` on b, `alien` of another namespace on b.
    let pods = ["server", "near", "far", "alien"].map(Namespace::new);
    let [server, near, far, alien] = &pods;
    let places = [
        (&cluster.a, "default", "app: server"),
        (&cluster.a, "default", "app: near"),
        (&cluster.b, "default", "app: far"),
        (&cluster.b, "other", "app: alien"),
    ];
    let addresses: Vec<String> = places.iter().zip(&pods).map(|((node, ..), pod)| node.attach(pod)).collect();
    for (number, ((node, namespace, labels), address)) in places.iter().zip(&addresses).enumerate() {
        cluster.pod(namespace, &format!("p{number}"), labels, node.name, address);
    }
    let target = &addresses[0];
    for port in [80, 81, 85] {
        server.serve("server", &format!("{target}:{port}"));
    }
    near.serve("near", &format!("{}:80", addresses[1]));
    let open = |from: &Namespace, port: u16| from.call(&format!("{target}:{port}"), SILENCE).is_ok();
    let seen = |port| [near, far, alien].map(|from| open(from, port));
    wait_for(|| seen(80), |seen| *seen == [true; 3]);

    let policy = |name: &str, spec: &str| {
        cluster.api.put(&format!(
            "{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{namespace: default, name: {name}}}, spec: {{{spec}}}}}"
        ))
    };
    // Nobody but the node itself, whose probes always pass.
    policy("deny", "podSelector: {matchLabels: {app: server}}, policyTypes: [Ingress]");
    wait_for(|| seen(80), |seen| *seen == [false; 3]);
    assert!(open(&cluster.a.namespace, 80));
    // By labels, on a named port and on a range.
    policy(
        "some",
        "podSelector: {matchLabels: {app: server}}, policyTypes: [Ingress], ingress: [{from: [{podSelector: {matchLabels: {app: near}}}], ports: [{port: web}, {port: 84, endPort: 86}]}]",
    );
    wait_for(|| seen(80), |seen| *seen == [true, false, false]);
    assert_eq!((seen(81), seen(85)), ([false; 3], [true, false, false]));
    // By namespace.
    policy(
        "team",
        "podSelector: {matchLabels: {app: server}}, policyTypes: [Ingress], ingress: [{from: [{namespaceSelector: {matchLabels: {team: other}}}]}]",
    );
    wait_for(|| seen(81), |seen| *seen == [false, false, true]);
    // By block, with an exception: `near` has an address of a's network, `far` is the first of b's.
    policy(
        "team",
        &format!(
            "podSelector: {{matchLabels: {{app: server}}}}, policyTypes: [Ingress], ingress: [{{from: [{{ipBlock: {{cidr: 10.244.0.0/16, except: [{}/32]}}}}]}}]",
            addresses[2]
        ),
    );
    wait_for(|| seen(81), |seen| *seen == [true, false, true]);
    // A pod that changes its labels changes what it may.
    cluster.pod("default", "p2", "app: near", "b", &addresses[2]);
    wait_for(|| seen(80), |seen| *seen == [true, true, true]);

    // What the server sends: nothing but to `near`, and DNS.
    assert!(server.call(&format!("{}:80", addresses[1]), SILENCE).is_ok());
    cluster.a.namespace.serve("node", "10.244.0.1:8000");
    cluster.a.namespace.ip("addr add 10.96.0.10/32 dev lo");
    cluster.a.namespace.serve("dns", "10.96.0.10:53");
    assert!(server.call("10.244.0.1:8000", PATIENCE).is_ok());
    policy(
        "egress",
        "podSelector: {matchLabels: {app: server}}, policyTypes: [Egress], egress: [{to: [{podSelector: {matchLabels: {app: near}}}], ports: [{port: web, protocol: TCP}]}]",
    );
    let _ = wait_for(|| server.call("10.244.0.1:8000", SILENCE).map_err(|error| error.kind()), |answer| *answer == Err(ErrorKind::TimedOut));
    assert!(server.call(&format!("{}:80", addresses[1]), PATIENCE).is_ok());
    assert!(server.call("10.96.0.10:53", PATIENCE).is_ok());
    assert!(ask(&server.datagrams(&format!("{target}:0")), "10.96.0.10:53").is_ok());
    // Answers to what came in still leave, and without policies all is open again.
    assert!(open(near, 80));
    for name in ["deny", "some", "team", "egress"] {
        cluster.api.delete("/apis/networking.k8s.io/v1/networkpolicies", "default", name);
    }
    wait_for(|| seen(81), |seen| *seen == [true; 3]);
    wait_for(|| server.call("10.244.0.1:8000", SILENCE).is_ok(), |open| *open);
}

#[test]
fn other_nodes_pods_are_listed_only_for_a_selector_and_denied_until_then() {
    if !can_run() {
        return;
    }
    let mut cluster = Cluster::new();
    let [server, friend, stranger] = ["server", "friend", "stranger"].map(Namespace::new);
    let addresses =
        [("server", &cluster.a, &server), ("friend", &cluster.b, &friend), ("stranger", &cluster.b, &stranger)].map(|(name, node, pod)| {
            let address = node.attach(pod);
            cluster.pod("default", name, &format!("app: {name}"), node.name, &address);
            address
        });
    let target = format!("{}:80", addresses[0]);
    server.serve("server", &target);
    let seen = || [&friend, &stranger].map(|from| from.call(&target, SILENCE).is_ok());
    wait_for(seen, |seen| *seen == [true, true]);
    assert_eq!(cluster.api.lists_of("/api/v1/pods"), 0);

    cluster.api.withhold(&["/api/v1/pods"]);
    cluster.api.put(
        "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: default, name: friends},
          spec: {podSelector: {matchLabels: {app: server}}, ingress: [{from: [{podSelector: {matchLabels: {app: friend}}}]}]}}",
    );
    wait_for(seen, |seen| *seen == [false, false]);
    cluster.api.withhold(&[]);
    wait_for(seen, |seen| *seen == [true, false]);
    assert_eq!(cluster.api.lists_of("/api/v1/pods"), 1, "only the server's node needs them");

    cluster.a.stop();
    cluster.api.withhold(&["/api/v1/pods"]);
    cluster.a.start(&cluster.api, KernelSupport::default());
    wait_for(|| cluster.api.lists_of("/api/v1/pods"), |lists| *lists == 2);
    assert_eq!([seen(), seen()], [[true, false]; 2], "a restarted daemon keeps the rules until it has the peers");
}

#[test]
fn without_policy_support_only_isolated_pods_are_cut_off() {
    if !can_run() {
        return;
    }
    let cluster = Cluster::without(&[(Family::V6, Feature::Tables), (Family::V4, Feature::Masquerade), (Family::V4, Feature::NetworkPolicies)]);
    let [isolated, open, client] = ["isolated", "open", "client"].map(Namespace::new);
    cluster.b.attach(&client);
    let addresses = [("isolated", &isolated), ("open", &open)].map(|(name, pod)| {
        let address = cluster.a.attach(pod);
        cluster.pod("default", name, &format!("app: {name}"), "a", &address);
        pod.serve(name, &format!("{address}:80"));
        address
    });
    let reachable = || addresses.each_ref().map(|address| client.call(&format!("{address}:80"), SILENCE).is_ok());
    wait_for(reachable, |reachable| *reachable == [true, true]);
    cluster.api.put(
        "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: default, name: web},
          spec: {podSelector: {matchLabels: {app: isolated}}, policyTypes: [Ingress], ingress: [{ports: [{port: 80}]}]}}",
    );
    wait_for(reachable, |reachable| *reachable == [false, true]);
    assert_eq!(cluster.a.namespace.run("nft", &["list", "tables"], ""), "table ip wheelhouse-policy\ntable ip wheelhouse-policy-held\n");
}

#[test]
fn a_pod_is_isolated_before_its_status_has_an_address_and_across_restarts() {
    if !can_run() {
        return;
    }
    let mut cluster = Cluster::new();
    let [server, isolated, free] = ["server", "isolated", "free"].map(Namespace::new);
    // Without policies, a pod need not be in the API.
    let target = format!("{}:80", cluster.a.attach_as(&server, Some("static")));
    server.serve("server", &target);
    cluster.a.stop();
    cluster.api.put(
        "{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: default, name: deny},
          spec: {podSelector: {matchLabels: {app: isolated}}, policyTypes: [Ingress, Egress]}}",
    );
    for name in ["isolated", "free"] {
        cluster.api.put(&format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{namespace: default, name: {name}, uid: {name}, labels: {{app: {name}}}}},
              spec: {{nodeName: a, containers: []}}, status: {{phase: Pending}}}}"
        ));
    }
    // The status of this dead pod still has the address that `free` gets.
    cluster.pod("default", "dead", "app: isolated", "a", "10.244.0.4");
    cluster.a.start(&cluster.api, KernelSupport::default());
    assert_eq!(cluster.a.attach_as(&isolated, Some("isolated")), "10.244.0.3");
    cluster.a.stop();
    isolated.serve("isolated", "10.244.0.3:80");
    let open = || [isolated.call(&target, SILENCE).is_ok(), server.call("10.244.0.3:80", SILENCE).is_ok()];
    assert_eq!(open(), [false, false]);

    cluster.a.start(&cluster.api, KernelSupport::default());
    assert_eq!(cluster.a.attach_as(&free, Some("free")), "10.244.0.4");
    assert_eq!(free.call(&target, PATIENCE).unwrap(), "server 10.244.0.4");
    assert_eq!(open(), [false, false]);
}

#[test]
fn a_node_that_returns_with_another_pod_cidr_moves_its_bridge_and_tunnel() {
    if !can_run() {
        return;
    }
    let cluster = Cluster::new();
    let [near, far] = ["near", "far"].map(Namespace::new);
    let target = format!("{}:80", cluster.c.attach(&far));
    far.serve("far", &target);
    let configuration = || std::fs::read_to_string(cluster.a.directory.path().join("net.d/05-wheelhouse.conflist")).unwrap_or_default();
    wait_for(configuration, |text| text.contains("10.244.0.0/24"));
    cluster.api.delete("/api/v1/nodes", "", "a");
    cluster.api.put(
        "{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {podCIDR: 10.244.9.0/24},
          status: {addresses: [{type: InternalIP, address: 192.0.2.1}]}}",
    );
    wait_for(configuration, |text| text.contains("10.244.9.0/24"));
    cluster.a.attach_as(&near, Some("near"));
    assert_eq!(wait_for(|| near.call(&target, SILENCE).ok(), Option::is_some).unwrap(), "far 10.244.9.2");
    let addresses = cluster.a.namespace.run("ip", &["addr"], "");
    assert!(!addresses.contains("10.244.0."), "{addresses}");
}

#[test]
fn whatever_is_removed_from_the_kernel_comes_back() {
    if !can_run() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.a.namespace;
    let [open, closed, far] = ["open", "closed", "far"].map(Namespace::new);
    cluster.a.attach_with_ports(&open, None, &[serde_json::json!({"hostPort": 8080, "containerPort": 80})]);
    cluster.pod("default", "closed", "", "a", &cluster.a.attach(&closed));
    cluster.c.attach(&far);
    cluster
        .api
        .put("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: default, name: deny}, spec: {policyTypes: [Ingress]}}");
    for server in [&open, &closed, &far, &cluster.router] {
        server.serve("from", "0.0.0.0:80");
    }
    let paths = [
        (&far, "10.244.0.2:80", Some("from 10.244.2.2")),
        (node, "10.244.2.2:80", Some("from 10.244.0.0")),
        (&open, "192.0.2.254:80", Some("from 192.0.2.1")),
        (&cluster.router, "192.0.2.1:8080", Some("from 192.0.2.254")),
        (&far, "10.244.0.3:80", None),
    ];
    for damage in [
        "true",
        "nft flush ruleset",
        "ip route del 10.244.2.0/24",
        "ip neigh del 10.244.2.0 dev wheelhouse-vx",
        "bridge fdb del 02:b8:0a:f4:02:00 dev wheelhouse-vx",
        "ip addr flush dev wheelhouse-vx",
        "ip addr flush dev wheelhouse0",
        "ip link set wheelhouse-vx down",
        "ip link set wheelhouse0 down",
        "ip link del wheelhouse-vx",
        "ip link del wheelhouse0",
        "echo 0 > /proc/sys/net/ipv4/ip_forward",
    ] {
        // A deleted table brings the next check forward.
        node.run("sh", &["-ec", &format!("{damage}; nft 'add table ip other; delete table ip other'")], "");
        for (from, to, expected) in paths {
            wait_for(|| (damage, to, from.call(to, SILENCE).ok()), |(_, _, answer)| answer.as_deref() == expected);
        }
    }
}

#[test]
fn a_policy_holds_through_flushes_with_and_without_the_daemon_and_after_an_upgrade() {
    if !can_run() {
        return;
    }
    // Without owned tables, the daemon leaves what 0.5.0 does.
    let mut cluster = Cluster::without(&[(Family::V4, Feature::OwnedTables)]);
    let [server, friend, stranger] = ["server", "friend", "stranger"].map(Namespace::new);
    for (name, pod) in [("server", &server), ("friend", &friend), ("stranger", &stranger)] {
        cluster.pod("default", name, &format!("app: {name}"), "a", &cluster.a.attach(pod));
        pod.serve(name, "0.0.0.0:80");
    }
    cluster.a.namespace.serve("node", "0.0.0.0:22");
    let allow = |app: &str| {
        format!(
            "{{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {{namespace: default, name: closed}},
              spec: {{podSelector: {{matchLabels: {{app: server}}}}, policyTypes: [Ingress, Egress],
                      ingress: [{{from: [{{podSelector: {{matchLabels: {{app: {app}}}}}}}]}}]}}}}"
        )
    };
    let paths = [(&friend, "10.244.0.2:80"), (&stranger, "10.244.0.2:80"), (&server, "10.244.0.4:80"), (&server, "10.244.0.1:22")];
    let open = || paths.map(|(from, to)| from.call(to, SILENCE).is_ok());
    cluster.api.put(&allow("friend"));
    wait_for(open, |open| *open == [true, false, false, false]);

    // Each way is tried all the time, so no moment without the rules goes unnoticed.
    let witnesses = [(&server, "10.244.0.2:9"), (&stranger, "10.244.0.4:9")].map(|(pod, address)| (pod.datagrams(address), address));
    let is_running = std::sync::Arc::new(());
    let running = std::sync::Arc::downgrade(&is_running);
    let senders = [(&stranger, witnesses[0].1), (&server, witnesses[1].1)].map(|(pod, to)| (pod.datagrams("0.0.0.0:0"), to));
    let sending = std::thread::spawn(move || {
        while running.strong_count() > 0 {
            assert!(senders.iter().all(|(socket, to)| socket.send_to(b"?", to).is_ok()));
            std::thread::park_timeout(std::time::Duration::from_micros(500));
        }
    });
    let nft = |cluster: &Cluster, command: &str| cluster.a.namespace.run("nft", &[command], "");
    for _ in 0..2 {
        cluster.a.stop();
        cluster.a.start(&cluster.api, KernelSupport::default());
        for _ in 0..3 {
            wait_for(|| nft(&cluster, "list tables"), |tables| tables.contains("ip wheelhouse-policy\n") && tables.contains("ip wheelhouse-policy-held"));
            nft(&cluster, "flush ruleset");
        }
        cluster.a.stop();
        nft(&cluster, "flush ruleset");
        assert_eq!(open(), [true, false, false, false]);
    }
    drop(is_running);
    sending.join().unwrap();
    for (witness, address) in witnesses {
        assert!(witness.recv(&mut [0]).is_err(), "a datagram has reached {address}");
    }

    // The copy that the next daemon inherits must not keep out whom the policy allows by then.
    cluster.api.put(&allow("stranger"));
    cluster.a.start(&cluster.api, KernelSupport::default());
    wait_for(open, |open| *open == [false, true, false, false]);
}

#[test]
fn a_flush_does_not_open_the_nodes_loopback_to_pods() {
    if !can_run() {
        return;
    }
    let mut cluster = Cluster::new();
    let pod = Namespace::new("pod");
    cluster.a.attach_with_ports(&pod, None, &[serde_json::json!({"hostPort": 8080, "containerPort": 80})]);
    cluster.a.stop();
    let node = &cluster.a.namespace;
    node.serve("node", "0.0.0.0:81");
    node.run("nft", &["flush ruleset"], "");
    pod.ip("address flush dev lo");
    pod.sysctl("net.ipv4.conf.eth0.route_localnet", "1");
    assert!(pod.call("10.244.0.1:81", PATIENCE).is_ok());
    assert_eq!(pod.call("127.0.0.1:81", SILENCE).unwrap_err().kind(), ErrorKind::TimedOut);
    node.block_on(async || Holder::release(&cluster.a.directory.path().join("held")).await.unwrap());
    assert!(pod.call("127.0.0.1:81", PATIENCE).is_ok(), "the copy is what has closed it");
}

#[test]
fn the_tunnel_accepts_only_nodes() {
    if can_run() {
        [false, true].into_iter().for_each(assert_only_nodes_pass);
    }
}

fn assert_only_nodes_pass(is_flushed: bool) {
    let mut cluster = Cluster::new();
    let [near, far] = ["near", "far"].map(Namespace::new);
    cluster.a.attach(&near);
    cluster.c.attach(&far);
    if is_flushed {
        cluster.a.stop();
        cluster.a.namespace.run("nft", &["flush ruleset"], "");
    }
    let node = &cluster.a.namespace;
    // Remembers the senders of the empty datagrams that pass the guard.
    let witness = "add table ip witness; add set ip witness passed { type ipv4_addr; flags dynamic; }
        add chain ip witness late { type filter hook input priority 10; }
        add rule ip witness late udp dport 8472 udp length 16 add @passed { ip saddr }";
    node.run("nft", &["-f", "-"], witness);
    let header = [8, 0, 0, 0, 0, 0x0f, 0xed, 0];
    for sender in [&cluster.router, &near, &far, &cluster.b.namespace] {
        sender.datagrams("0.0.0.0:0").send_to(&header, "192.0.2.1:8472").unwrap();
    }
    let passed = wait_for(|| node.run("nft", &["list set ip witness passed"], ""), |set| set.contains("192.0.2.2 "));
    assert!(passed.contains("{ 192.0.2.2 }"), "{passed}");
}
