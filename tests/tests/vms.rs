//! Three machines make one cluster: pods reach one another and services across nodes, by real packets; nodes are drained, lost and taken out; faults of
//! every part of a node. Needs root, as `node.rs` does.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_tests::images::{self, POD};
use wheelhouse_tests::{Kubectl, Lan, Options, Service, Tenant, Vm, binary, can_run, fetch, holds, until};

/// Everything asked for here takes seconds on an idle machine.
const SOON: Duration = Duration::from_secs(60);
/// A node is given up 40 s after its last sign of life, and its pods when their tolerations end.
const LOSS: Duration = Duration::from_secs(90);

/// Dropped in this order: machines before the service that they say goodbye to, and the link last.
struct Cluster {
    vms: Vec<Vm>,
    kubectl: Kubectl,
    tenant: Tenant,
    command: String,
    _service: Service,
    lan: Lan,
}

/// A pod of the DaemonSet, from which the others are asked.
#[derive(Clone, Debug)]
struct Client {
    node: String,
    name: String,
    ip: String,
}

impl Cluster {
    /// Three nodes that are ready, with the image on each.
    fn start() -> Self {
        let lan = Lan::new();
        let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
        let tenant = service.tenant("vms");
        tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
        let kubectl = tenant.kubectl("demo");
        let command = join_command(&tenant);
        let started = Instant::now();
        let mut vms: Vec<Vm> = ["vm-1", "vm-2", "vm-3"].iter().map(|name| Vm::new(&lan, name)).collect();
        for vm in &mut vms {
            vm.join(&command, &[]);
        }
        until("three nodes are ready", SOON, || {
            let nodes = kubectl.object(&["nodes"]);
            let ready = nodes["items"].as_array().into_iter().flatten().filter(|node| holds(node, "Ready")).count();
            (ready == 3).then_some(())
        });
        eprintln!("three machines, token to Ready: {:?}", started.elapsed());
        let archive = vms[0].at("pod.tar");
        std::fs::write(&archive, images::pod()).expect("the image is written");
        for vm in &vms {
            vm.import(&archive);
        }
        Self { vms, kubectl, tenant, command, _service: service, lan }
    }

    fn vm(&self, name: &str) -> &Vm {
        self.vms.iter().find(|vm| vm.name == name).expect("a machine of that name")
    }

    fn vm_mut(&mut self, name: &str) -> &mut Vm {
        self.vms.iter_mut().find(|vm| vm.name == *name).expect("a machine of that name")
    }

    /// What a client's pod answers.
    fn ask(&self, client: &Client, path: &str) -> std::io::Result<String> {
        self.vm(&client.node).fetch(&format!("{}:8080", client.ip), path)
    }

    /// Running pods of an application, with their nodes and addresses.
    fn pods(&self, app: &str) -> Vec<Client> {
        let pods = self.kubectl.object(&["pods", "-l", &format!("app={app}")]);
        let running =
            pods["items"].as_array().into_iter().flatten().filter(|pod| pod["metadata"]["deletionTimestamp"].is_null() && holds(pod, "Ready"));
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let client =
            |pod: &Value| Client { node: text(&pod["spec"]["nodeName"]), name: text(&pod["metadata"]["name"]), ip: text(&pod["status"]["podIP"]) };
        running.map(client).collect()
    }

    fn wait_for_pods(&self, app: &str, count: usize) -> Vec<Client> {
        until(&format!("{count} pods of {app} are ready"), SOON, || Some(self.pods(app)).filter(|pods| pods.len() == count))
    }
}

fn join_command(tenant: &Tenant) -> String {
    let token = tenant.run(&["node-token", "create", "demo", "-o", "json"]).json();
    token["joinCommand"].as_str().expect("a join command").to_owned()
}

/// A pod's template that answers on 8080, is taken out of services before it ends, and gives connections time to.
fn template(app: &str) -> Value {
    json!({
        "metadata": {"labels": {"app": app}},
        "spec": {
            "terminationGracePeriodSeconds": 10,
            "containers": [{
                "name": "pod", "image": POD, "ports": [{"name": "http", "containerPort": 8080}],
                "readinessProbe": {"httpGet": {"path": "/", "port": "http"}, "periodSeconds": 1},
                "lifecycle": {"preStop": {"sleep": {"seconds": 2}}},
            }],
        },
    })
}

fn workload(kind: &str, app: &str, spec: Value) -> Value {
    let mut spec = spec;
    spec["selector"] = json!({"matchLabels": {"app": app}});
    if spec["template"].is_null() {
        spec["template"] = template(app);
    }
    json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": app}, "spec": spec})
}

fn service(name: &str, app: &str, spec: Value) -> Value {
    let mut spec = spec;
    spec["selector"] = json!({"app": app});
    if spec["ports"].is_null() {
        spec["ports"] = json!([{"name": "http", "port": 80, "targetPort": "http"}]);
    }
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
}

#[test]
fn three_machines_are_one_cluster() {
    if !can_run() {
        return;
    }
    let started = Instant::now();
    let lap = |what: &str| eprintln!("{:>5.1} s  {what}", started.elapsed().as_secs_f64());
    let mut cluster = Cluster::start();
    lap("nodes are ready");
    let clients = workloads_run(&cluster);
    lap("pods run");
    pods_reach_each_other_untranslated(&cluster, &clients);
    lap("pods reach each other");
    services_are_reached(&cluster, &clients);
    lap("services");
    outside_reaches_node_ports(&cluster);
    lap("node ports");
    policies_hold(&cluster, &clients);
    lap("policies");
    people_look_into_pods(&cluster, &clients);
    lap("logs, exec, port-forward, the API from pods");
    a_rolling_update_fails_no_request(&cluster, &clients[0]);
    lap("rolling update");
    a_node_is_drained(&cluster);
    lap("drain");
    // It takes 40 s until a node is given up; the others go through their own faults meanwhile.
    let loss = Loss::begin(&cluster);
    lap("a cable is pulled");
    agents_and_runtimes_die_alone(&mut cluster, &loss.others);
    lap("agent and containerd killed");
    a_machine_reboots(&mut cluster, &clients, &loss.others);
    lap("reboot");
    joins_that_must_fail(&cluster, &loss.others[0]);
    lap("joins that must fail");
    loss.make_good(&cluster);
    lap("the lost node's pods are replaced, and it is back");
    a_missing_kernel_feature_is_reported_and_the_rest_works(&mut cluster);
    lap("missing kernel feature");
    nodes_leave_cleanly(&mut cluster);
    lap("leave");
}

/// A DaemonSet on all three, and a Deployment spread over them.
fn workloads_run(cluster: &Cluster) -> Vec<Client> {
    let kubectl = &cluster.kubectl;
    kubectl.apply(&workload("DaemonSet", "client", json!({})));
    kubectl.apply(&workload("Deployment", "web", json!({"replicas": 3})));
    kubectl.apply(&workload("Deployment", "single", json!({"replicas": 1})));
    for (name, app, spec) in [
        (
            "web",
            "web",
            json!({"ports": [{"name": "http", "port": 80, "targetPort": "http"}, {"name": "udp", "port": 81, "targetPort": 8080, "protocol": "UDP"}]}),
        ),
        ("sticky", "web", json!({"sessionAffinity": "ClientIP"})),
        ("headless", "web", json!({"clusterIP": "None"})),
        ("open", "web", json!({"type": "NodePort"})),
        ("local", "single", json!({"type": "NodePort", "externalTrafficPolicy": "Local"})),
    ] {
        kubectl.apply(&service(name, app, spec));
    }
    let clients = cluster.wait_for_pods("client", 3);
    let nodes: BTreeSet<&str> = clients.iter().map(|client| client.node.as_str()).collect();
    assert_eq!(nodes, ["vm-1", "vm-2", "vm-3"].into(), "one on each");
    cluster.wait_for_pods("web", 3);
    cluster.wait_for_pods("single", 1);
    clients
}

fn pods_reach_each_other_untranslated(cluster: &Cluster, clients: &[Client]) {
    for from in clients {
        for to in clients {
            let seen = until("pods reach each other", SOON, || cluster.ask(from, &format!("/fetch/{}:8080", to.ip)).ok());
            assert_eq!(seen, format!("{} {}", to.name, from.ip), "the caller's own address is seen");
        }
    }
    // Outside the cluster a pod is its node.
    let listener = TcpListener::bind((cluster.lan.host(), 0)).expect("a free port");
    let address = listener.local_addr().expect("a bound address");
    std::thread::spawn(move || {
        while let Ok((mut stream, peer)) = listener.accept() {
            let body = peer.ip().to_string();
            // Up to the blank line: closing over an unread request would reset the connection under the answer.
            let lines = BufReader::new(&stream).lines();
            lines.map_while(Result::ok).take_while(|line| !line.is_empty()).for_each(drop);
            let _ = write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        }
    });
    for client in clients {
        assert_eq!(cluster.ask(client, &format!("/fetch/{address}")).expect("an answer"), cluster.vm(&client.node).address);
    }
}

fn services_are_reached(cluster: &Cluster, clients: &[Client]) {
    let (web, kubectl) = (cluster.pods("web"), &cluster.kubectl);
    let names: BTreeSet<String> = web.iter().map(|pod| pod.name.clone()).collect();
    let address = kubectl.object(&["service", "web"])["spec"]["clusterIP"].as_str().expect("an address").to_owned();
    let pod_of = |answer: std::io::Result<String>| answer.ok().and_then(|text| text.split(' ').next().map(str::to_owned));
    for client in clients {
        // Every endpoint gets its share, wherever it is.
        let mut seen = BTreeSet::new();
        until("the service leads to all its pods", SOON, || {
            seen.extend(pod_of(cluster.ask(client, &format!("/fetch/{address}:80"))));
            (seen == names).then_some(())
        });
        for name in ["web", "web.default", "web.default.svc", "web.default.svc.cluster.local"] {
            assert_eq!(cluster.ask(client, &format!("/resolve/{name}")).expect("a name"), address);
        }
        let answer = cluster.ask(client, "/ask/web:81").expect("a datagram's answer");
        assert!(names.contains(answer.split(' ').next().unwrap_or_default()), "{answer}");
        let mut all: Vec<String> = web.iter().map(|pod| pod.ip.clone()).collect();
        all.sort();
        assert_eq!(cluster.ask(client, "/resolve/headless").expect("a headless name"), all.join(" "));
        let dashed = client.ip.replace('.', "-");
        assert_eq!(cluster.ask(client, &format!("/resolve/{dashed}.default.pod.cluster.local")).expect("a pod's name"), client.ip);
        assert!(cluster.ask(client, "/resolve/nothing.default.svc.cluster.local").is_err());
        let chosen: BTreeSet<_> = (0..10).filter_map(|_| pod_of(cluster.ask(client, "/fetch/sticky:80"))).collect();
        assert_eq!(chosen.len(), 1, "a client keeps its pod");
    }
}

fn outside_reaches_node_ports(cluster: &Cluster) {
    let port = |name: &str| cluster.kubectl.object(&["service", name])["spec"]["ports"][0]["nodePort"].as_u64().expect("a node port");
    let (open, local) = (port("open"), port("local"));
    let single = cluster.wait_for_pods("single", 1).remove(0);
    for vm in &cluster.vms {
        fetch(&format!("{}:{open}", vm.address), "/").expect("a node port leads to a pod from every node");
        let answer = fetch(&format!("{}:{local}", vm.address), "/");
        if vm.name == single.node {
            assert_eq!(answer.expect("the node that has the pod answers"), format!("{} {}", single.name, cluster.lan.host()));
        } else {
            assert!(answer.is_err(), "{} has no pod of its own to answer with", vm.name);
        }
    }
}

fn policies_hold(cluster: &Cluster, clients: &[Client]) {
    let single = cluster.wait_for_pods("single", 1).remove(0);
    let everyone: Vec<&Client> = clients.iter().chain([&single]).collect();
    let who = || everyone.iter().map(|from| cluster.ask(from, "/fetch/web:80").is_ok()).collect::<Vec<_>>();
    let policy = |ingress: Value| {
        cluster.kubectl.apply(&json!({
            "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "web"},
            "spec": {"podSelector": {"matchLabels": {"app": "web"}}, "policyTypes": ["Ingress"], "ingress": ingress},
        }));
    };
    assert_eq!(who(), [true; 4]);
    policy(json!([]));
    until("nobody reaches the pods", SOON, || (who() == [false; 4]).then_some(()));
    assert!(cluster.ask(&single, &format!("/fetch/{}:8080", clients[0].ip)).is_ok(), "others are not concerned");
    policy(json!([{"from": [{"podSelector": {"matchLabels": {"app": "client"}}}], "ports": [{"port": "http"}]}]));
    until("those that are named reach them", SOON, || (who() == [true, true, true, false]).then_some(()));
    cluster.kubectl.run(&["delete", "networkpolicy", "web"]).ok();
    until("everybody reaches them", SOON, || (who() == [true; 4]).then_some(()));
}

fn a_rolling_update_fails_no_request(cluster: &Cluster, client: &Client) {
    let done = AtomicBool::new(false);
    let (asked, failed) = std::thread::scope(|scope| {
        let asking = scope.spawn(|| {
            let (mut asked, mut failed) = (0, Vec::new());
            while !done.load(Ordering::Relaxed) {
                asked += 1;
                failed.extend(cluster.ask(client, "/fetch/web:80").err().map(|error| error.to_string()));
            }
            (asked, failed)
        });
        let before: BTreeSet<String> = cluster.pods("web").into_iter().map(|pod| pod.name).collect();
        cluster.kubectl.run(&["set", "env", "deployment/web", "ROUND=2"]).ok();
        cluster.kubectl.run(&["rollout", "status", "deployment/web", "--timeout=60s"]).ok();
        let after = cluster.wait_for_pods("web", 3);
        assert!(after.iter().all(|pod| !before.contains(&pod.name)));
        done.store(true, Ordering::Relaxed);
        asking.join().expect("the asking thread ends")
    });
    eprintln!("        {asked} requests during the update");
    assert!(asked > 20 && failed.is_empty(), "{asked} requests, failed: {failed:?}");
}

/// Agent and containerd are killed; the pods' containers are the same afterwards, and the next pod starts.
fn agents_and_runtimes_die_alone(cluster: &mut Cluster, nodes: &[String; 2]) {
    let containers = |kubectl: &Kubectl| -> BTreeMap<String, (String, Value)> {
        let pods = kubectl.object(&["pods", "-l", "app in (client,web,single)"]);
        let of = |pod: &Value| {
            let status = &pod["status"]["containerStatuses"][0];
            (pod["metadata"]["name"].to_string(), (status["containerID"].to_string(), status["restartCount"].clone()))
        };
        pods["items"].as_array().into_iter().flatten().filter(|pod| pod["metadata"]["deletionTimestamp"].is_null()).map(of).collect()
    };
    let before = containers(&cluster.kubectl);
    cluster.vm_mut(&nodes[0]).kill_agent();
    cluster.vm(&nodes[1]).kill_containerd();
    cluster.vm_mut(&nodes[0]).start();
    for vm in nodes {
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": format!("next-{vm}"), "labels": {"app": "next"}},
            "spec": {"nodeName": vm, "terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": POD}]}});
        cluster.kubectl.apply(&pod);
    }
    cluster.wait_for_pods("next", 2);
    assert_eq!(containers(&cluster.kubectl), before, "no container was started again");
    cluster.kubectl.run(&["delete", "pods", "-l", "app=next", "--wait=false"]).ok();
}

/// Containers died with the power; the pods are the same and come back, with addresses that others reach.
fn a_machine_reboots(cluster: &mut Cluster, clients: &[Client], [other, name]: &[String; 2]) {
    let before = clients.iter().find(|client| client.node == *name).expect("a client on each").clone();
    let Cluster { vms, lan, .. } = cluster;
    vms.iter_mut().find(|vm| vm.name == *name).expect("a machine of that name").reboot(lan);
    let restarted = until("the pod is started again", SOON, || {
        let pod = cluster.kubectl.object(&["pod", &before.name]);
        (pod["status"]["containerStatuses"][0]["restartCount"] == 1 && holds(&pod, "Ready")).then_some(pod)
    });
    let address = restarted["status"]["podIP"].as_str().expect("an address");
    let from = clients.iter().find(|client| client.node == *other).expect("a client on each");
    let seen = until("it is reached from elsewhere", SOON, || cluster.ask(from, &format!("/fetch/{address}:8080")).ok());
    assert_eq!(seen, format!("{} {}", before.name, from.ip));
}

fn a_node_is_drained(cluster: &Cluster) {
    let drain = ["drain", "vm-3", "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=60s"];
    cluster.kubectl.run(&drain).ok();
    let web = cluster.wait_for_pods("web", 3);
    assert!(web.iter().all(|pod| pod.node != "vm-3"), "{web:?}");
    assert_eq!(cluster.pods("client").len(), 3, "a DaemonSet's pods stay");
    cluster.kubectl.run(&["uncordon", "vm-3"]).ok();
}

/// A fourth machine that does not get in; each reason is told, and nothing of the attempt is left.
fn joins_that_must_fail(cluster: &Cluster, taken: &str) {
    let vm = Vm::new(&cluster.lan, "vm-4");
    let after = |flag: &str| cluster.command.split_whitespace().skip_while(|word| *word != flag).nth(1).expect("the command has the flag");
    let refused = |command: &str, more: &[&str], reason: &str| {
        let said = vm.fail_to_join(command, more);
        assert!(said.contains(reason), "{reason:?} is not in: {said}");
    };
    let hash = after("--ca-cert-hash");
    refused(&cluster.command.replace(hash, &format!("sha256:{}", "0".repeat(64))), &[], "does not match --ca-cert-hash");
    refused(&cluster.command.replace(after("--token"), "abcdef.0123456789abcdef"), &[], "the token is not valid: it has expired, was revoked");
    refused(&cluster.command.replace(after("join"), "https://198.18.251.9:6443"), &["--timeout", "2"], "cannot connect to the endpoint");
    let twin = Vm::new(&cluster.lan, taken);
    let said = twin.fail_to_join_as("0123456789abcdef0123456789abcdef", &cluster.command);
    assert!(said.contains(&format!("node {taken} already exists on another machine")), "{said}");
    vm.namespace.serve("somebody", "0.0.0.0:10250");
    refused(&cluster.command, &[], "port 10250 is in use by");
    // A token that somebody revoked while it was on its way.
    let id = after("--token").split('.').next().expect("a token has an id");
    cluster.kubectl.run(&["delete", "secret", "-n", "kube-system", &format!("bootstrap-token-{id}")]).ok();
    refused(&cluster.command, &["--port", "10260"], "the token is not valid: it has expired, was revoked");
    assert!(!vm.at("state/client.pem").exists() && !vm.at("state/node.json").exists());

    // The table: everything that is missing, and what is right.
    let words = ["check", "--server-name", after("--server-name"), "--ca-cert-hash", hash, after("join"), "--state-dir", "/tmp"].map(str::to_owned);
    let table = vm.run("wheelhouse-node", &words);
    let line =
        |what: &str| table.out.lines().find(|line| line.starts_with(what)).unwrap_or_else(|| panic!("no line for {what}: {}", table.out)).to_owned();
    for good in ["root", "containerd", "nft", "network rules", "endpoint", "cluster CA", "clock"] {
        assert!(line(good).ends_with(" ok"), "{}", line(good));
    }
    assert!(line("kubelet port").contains("is in use by"), "{}", table.out);
    assert!(table.err.contains("1 of "), "{}", table.err);
    let bare = Command::new(binary("wheelhouse-node")).args(["check", "--state-dir", "/tmp"]).env("PATH", "/var/empty").output().expect("it runs");
    let table = String::from_utf8_lossy(&bare.stdout).into_owned();
    assert!(
        table.contains("containerd is not installed; on Debian: apt-get install containerd") && table.contains("apt-get install nftables"),
        "{table}"
    );
}

/// A node that is not heard any more: its pods come up elsewhere, and when it is back nothing runs twice.
struct Loss {
    node: String,
    pod: String,
    others: [String; 2],
    since: Instant,
}

impl Loss {
    /// Pulls the cable of a node with one of two pods that go soon where their node is lost.
    fn begin(cluster: &Cluster) -> Self {
        let soon = |key: &str| json!({"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1});
        let mut pods = template("lossy");
        pods["spec"]["tolerations"] = json!([soon("node.kubernetes.io/unreachable"), soon("node.kubernetes.io/not-ready")]);
        pods["spec"]["affinity"] = json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
            {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "lossy"}}}]}});
        cluster.kubectl.apply(&workload("Deployment", "lossy", json!({"replicas": 2, "template": pods})));
        let pod = cluster.wait_for_pods("lossy", 2).remove(0);
        cluster.vm(&pod.node).set_link(false);
        let mut others = cluster.vms.iter().map(|vm| vm.name.clone()).filter(|name| *name != pod.node);
        let others = std::array::from_fn(|_| others.next().expect("three machines"));
        Self { node: pod.node, pod: pod.name, others, since: Instant::now() }
    }

    fn make_good(self, cluster: &Cluster) {
        let lost = cluster.vm(&self.node);
        until("the node is not ready", LOSS, || (!holds(&cluster.kubectl.object(&["node", &self.node]), "Ready")).then_some(()));
        until("two pods run on the others", LOSS, || {
            let now = cluster.pods("lossy");
            (now.len() == 2 && now.iter().all(|pod| pod.node != self.node)).then_some(())
        });
        eprintln!("        silent to replaced, at most: {:?}", self.since.elapsed());
        let pods = || lost.ctr(&["containers", "list", "--quiet", &format!(r#"labels."io.kubernetes.pod.name"=={}"#, self.pod)]);
        assert_eq!(pods().lines().count(), 2, "the lost node does not know yet: sandbox and container run on");
        lost.set_link(true);
        until("the node is ready again", SOON, || holds(&cluster.kubectl.object(&["node", &self.node]), "Ready").then_some(()));
        until("the old pod is gone", SOON, || cluster.kubectl.object(&["pod", &self.pod]).is_null().then_some(()));
        until("and its containers", SOON, || pods().trim().is_empty().then_some(()));
    }
}

/// logs, exec and port-forward to a pod of each node, through the API server; and from each pod to the API server.
fn people_look_into_pods(cluster: &Cluster, clients: &[Client]) {
    let kubectl = &cluster.kubectl;
    for client in clients {
        assert_eq!(kubectl.run(&["logs", &client.name]).ok(), format!("{} serves\n", client.name));
        assert_eq!(kubectl.run(&["exec", &client.name, "--", "/bin/cat", "/etc/hostname"]).ok().trim(), client.name);
        assert_eq!(kubectl.feed(&["exec", "-i", &client.name, "--", "/bin/cat"], "through and back").ok(), "through and back");
        assert_eq!(kubectl.run(&["exec", &client.name, "--", "/bin/sh", "-c", "exit 7"]).code, 7);
        let mut forward = kubectl.start(&["port-forward", &format!("pod/{}", client.name), ":8080"]);
        let line = forward.line();
        let port = line.split_whitespace().find_map(|word| word.strip_prefix("127.0.0.1:")).unwrap_or_else(|| panic!("no port in {line:?}"));
        let answer = fetch(&format!("127.0.0.1:{port}"), "/").expect("an answer through the forwarded port");
        assert!(answer.starts_with(&client.name), "{answer}");
        assert_eq!(cluster.ask(client, "/whoami").expect("the API server answers a pod"), "system:serviceaccount:default:default");
    }
}

fn nodes_leave_cleanly(cluster: &mut Cluster) {
    let said = cluster.vm_mut("vm-3").leave(&["--timeout", "60"]).ok();
    assert!(said.contains("node vm-3 has left"), "{said}");
    until("the node is gone", SOON, || cluster.kubectl.object(&["node", "vm-3"]).is_null().then_some(()));
    let vm = cluster.vm("vm-3");
    let started = Instant::now();
    while !vm.leftovers().is_empty() {
        assert!(started.elapsed() < SOON, "left behind: {:#?}", vm.leftovers());
        std::thread::park_timeout(Duration::from_millis(100));
    }
    let again = cluster.vm_mut("vm-3").leave(&[]);
    assert!(again.err.contains("has not joined a cluster"), "{}", again.err);
    let _ = &cluster.tenant;
}

/// Wraps `nft` and rejects transactions as a kernel without the `fib` expression does.
const NFT_WITHOUT_FIB: &str = r#"#!/bin/sh
[ "$1" != --interactive ] || PATH=${PATH#*:} exec nft "$@"
input=$(cat)
case $input in *" fib "*) echo "Error: Could not process rule: No such file or directory" >&2; exit 1 ;; esac
printf '%s\n' "$input" | PATH=${PATH#*:} nft "$@"
"#;

fn a_missing_kernel_feature_is_reported_and_the_rest_works(cluster: &mut Cluster) {
    let kubectl = &cluster.kubectl;
    let vm = &mut cluster.vms[0];
    let name = vm.name.clone();
    let is_degraded = || holds(&kubectl.object(&["node", &name]), "NetworkDegraded");
    let is_reported = |object: &str| {
        let events = kubectl.object(&["events", "--field-selector", &format!("involvedObject.name={object}")]);
        events.to_string().contains("no kernel support for IPv4 fib lookups")
    };
    assert!(!is_degraded());
    vm.kill_agent();
    std::fs::create_dir(vm.at("bin")).expect("the directory is created");
    std::fs::write(vm.at("bin/nft"), NFT_WITHOUT_FIB).expect("the wrapper is written");
    std::fs::set_permissions(vm.at("bin/nft"), std::fs::Permissions::from_mode(0o755)).expect("the wrapper is made executable");
    let check = vm.run("wheelhouse-node", &["check", "--state-dir", "/tmp"].map(str::to_owned));
    assert!(check.code == 1 && check.out.contains("no kernel support for IPv4 fib lookups: node ports do not work"), "{}", check.out);
    vm.start();
    until("the node has the condition and the event", SOON, || (is_degraded() && is_reported(&name)).then_some(()));

    for (pod, port, host_ip) in [("one-address", 8081, vm.address.as_str()), ("any-address", 8082, "")] {
        let container = json!({"name": "c", "image": POD, "ports": [{"containerPort": 8080, "hostPort": port, "hostIP": host_ip}]});
        kubectl.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod, "labels": {"app": pod}},
            "spec": {"nodeName": name, "terminationGracePeriodSeconds": 1, "containers": [container]}}));
    }
    kubectl.run(&["expose", "pod", "one-address", "--port=80", "--target-port=8080"]).ok();
    let service = kubectl.object(&["service", "one-address"]);
    let cluster_ip = service["spec"]["clusterIP"].as_str().expect("a cluster IP");
    until("the host port with a hostIP answers", SOON, || vm.fetch(&format!("{}:8081", vm.address), "/").ok());
    until("a new Service answers", SOON, || vm.fetch(&format!("{cluster_ip}:80"), "/").ok());
    until("the pod that needs the feature has an event", SOON, || is_reported("any-address").then_some(()));
    kubectl.run(&["delete", "pod", "one-address", "any-address", "--timeout=60s"]).ok();

    vm.kill_agent();
    std::fs::remove_dir_all(vm.at("bin")).expect("the wrapper is removed");
    vm.start();
    until("the condition is cleared", SOON, || (!is_degraded()).then_some(()));
}
