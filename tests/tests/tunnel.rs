//! What the API server carries to nodes, with real kubectl: logs, exec, attach, port-forward, proxies, top, and the API for clients in the cluster.
//!
//! The node is real as far as its tunnel goes: it joined with a token, its certificates are the cluster's, its agent's tunnel runs in this process. Its
//! kubelet is a small one that speaks upstream's protocol and runs nothing, so this needs no root.

mod kubelet;
#[path = "nodes/revocation/mod.rs"]
mod revocation;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kubelet::backend;
use serde_json::{Value, json};
use wheelhouse_client::{Client, PatchKind, Target};
use wheelhouse_node::args::Place;
use wheelhouse_node::credentials::{self, Purpose};
use wheelhouse_node::layout::Layout;
use wheelhouse_node::transport::NodeTransport;
use wheelhouse_pki::AltName;
use wheelhouse_runtime::Tasks;
use wheelhouse_tests::identity::Company;
use wheelhouse_tests::{Kubectl, until};
use wheelhouse_tunnel::TunnelConfig;

/// Everything asked for here takes milliseconds on an idle machine.
const SOON: Duration = Duration::from_secs(30);

const NODE: &str = "vm-1";

/// A joined node whose agent is this process.
struct Node {
    client: Client,
    config: TunnelConfig,
    tasks: Tasks,
    runtime: tokio::runtime::Runtime,
    _folder: tempfile::TempDir,
}

impl Node {
    fn join(command: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let place = Place { state_dir: folder.path().join("state"), run_dir: folder.path().join("run") };
        let words: Vec<&str> = command.split_whitespace().skip(1).collect();
        let ran = Command::new(wheelhouse_tests::binary("wheelhouse-node"))
            .args(words)
            .args(["--node-name", NODE, "--port", "20350", "--runtime-endpoint", "unix:///nowhere.sock", "--no-start"])
            .arg("--state-dir")
            .arg(&place.state_dir)
            .arg("--run-dir")
            .arg(&place.run_dir)
            .output()
            .expect("wheelhouse-node runs");
        assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
        let layout = Layout::new(&place);
        let file = layout.read().expect("the node has joined");
        let target = Target { address: file.endpoint.clone(), server_name: file.server_name.clone() };
        let transport =
            NodeTransport::new(target, layout.text(&layout.ca()).expect("the CA"), &layout.text(&layout.client()).expect("a certificate"));
        let client = Client::new(transport.expect("a transport"));
        let runtime = tokio::runtime::Runtime::new().expect("a runtime");
        let tasks = Tasks::new("node");
        let kubelet = runtime.block_on(async {
            register(&client).await;
            let names = [AltName::Dns(NODE.to_owned())];
            let serving = credentials::obtain(&client, NODE, &Purpose::Serving(&names)).await.expect("a serving certificate");
            kubelet::serve(&serving, &layout.text(&layout.ca()).expect("the CA"), &tasks).await
        });
        let config = TunnelConfig { kubelet, api_listen: SocketAddr::from(([127, 0, 0, 1], free_port())), ..layout.tunnel(&file, client.clone()) };
        let node = Self { client, config, tasks, runtime, _folder: folder };
        node.open_tunnel();
        node
    }

    fn open_tunnel(&self) {
        let (config, stop) = (self.config.clone(), self.tasks.stop_signal());
        let running = wheelhouse_tunnel::run(config, tokio::sync::oneshot::channel().0, Default::default(), stop);
        self.runtime.block_on(async { self.tasks.spawn("tunnel", running) });
    }

    /// What a kubelet says of a pod that runs. Its address is this machine's, so that the tunnel reaches what listens here.
    fn pod_runs(&self, name: &str, ip: &str) {
        let status = json!({"status": {"phase": "Running", "podIP": ip, "podIPs": [{"ip": ip}], "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{"name": "c", "image": "i", "imageID": "i", "ready": true, "restartCount": 0, "state": {"running": {}}}]}});
        let patch = async { self.client.api("", "v1", "pods", "default").patch::<Value>(name, "status", PatchKind::Strategic, "", &status).await };
        self.runtime.block_on(patch).expect("the pod's status is the node's to write");
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.runtime.block_on(self.tasks.stop(Duration::from_secs(1)));
    }
}

async fn register(client: &Client) {
    let nodes = client.api("", "v1", "nodes", "");
    let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE}});
    nodes.create::<Value>(&node).await.expect("a node registers itself");
    let status = json!({"status": {"addresses": [{"type": "Hostname", "address": NODE}],
        "conditions": [{"type": "Ready", "status": "True"}], "capacity": {"cpu": "2", "memory": "4Gi", "pods": "10"}}});
    nodes.patch::<Value>(NODE, "status", PatchKind::Strategic, "", &status).await.expect("a node's status is its own");
}

fn free_port() -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    listener.local_addr().expect("a bound address").port()
}

fn pod(kubectl: &Kubectl, node: &Node, name: &str, containers: &[&str], ip: &str) {
    let containers: Vec<Value> =
        containers.iter().map(|name| json!({"name": name, "image": "i", "ports": [{"name": "web", "containerPort": 80}]})).collect();
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}},
        "spec": {"nodeName": NODE, "terminationGracePeriodSeconds": 0, "containers": containers}});
    kubectl.feed(&["create", "-f", "-"], &pod.to_string()).ok();
    node.pod_runs(name, ip);
}

#[test]
fn what_is_carried_to_nodes() {
    // The node is a stand-in without heartbeats. A slow run must not outlast its grace period.
    let environment = vec![("WHEELHOUSE_NODE_GRACE_SECONDS", "600".to_owned())];
    let company = Company::start_with(wheelhouse_tests::Options { environment, ..Default::default() });
    let account = company.account("carried");
    let tenant = &account.tenant;
    tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
    let kubectl = tenant.kubectl("demo");
    let token = tenant.run(&["node-token", "create", "demo", "-o", "json"]).json();
    let node = Node::join(token["joinCommand"].as_str().expect("a join command"));
    let address = backend::own_address().to_string();
    pod(&kubectl, &node, "one", &["c"], &address);
    pod(&kubectl, &node, "two", &["c", "d"], &address);
    until("the tunnel is up", SOON, || (kubectl.run(&["logs", "one"]).code == 0).then_some(()));

    logs(&kubectl);
    for websockets in ["true", "false"] {
        exec(&kubectl, websockets);
        port_forward(&kubectl, websockets);
    }
    revocation::ends_open_streams(tenant, &kubectl, &node.config.api_listen.to_string());
    revocation::losing_a_role_ends_open_streams(&account);
    proxies(&kubectl);
    top(&kubectl);
    the_api_inside_the_cluster(&kubectl, &node);
    servers_in_pods(&kubectl, &node);
    usage_is_sampled(&tenant.api());
    a_node_that_is_away(&kubectl, &node);
}

fn usage_is_sampled(api: &wheelhouse_tests::Https) {
    let sample = until("a sample with the node's usage", 4 * SOON, || {
        let usage = api.get("/v1/clusters/demo/usage").json();
        usage["items"].as_array()?.iter().find(|sample| sample["cpuMillicores"].is_number()).cloned()
    });
    let fields = ["cpuMillicores", "cpuAllocatableMillicores", "memoryMiB", "memoryAllocatableMiB"];
    assert_eq!(fields.map(|field| sample[field].as_u64()), [250, 2000, 1024, 4096].map(Some));
}

fn logs(kubectl: &Kubectl) {
    let text = kubectl.run(&["logs", "one", "--tail=5", "--timestamps", "--since=1h", "--limit-bytes=100"]).ok();
    assert_eq!(
        text,
        "GET /containerLogs/default/one/c?timestamps=true&sinceSeconds=3600&tailLines=5&limitBytes=100 as kube-apiserver-kubelet-client\n"
    );
    assert!(kubectl.run(&["logs", "one", "-f"]).ok().starts_with("GET /containerLogs/default/one/c?follow=true "));
    let refused = |arguments: &[&str]| {
        let ran = kubectl.run(arguments);
        assert_ne!(ran.code, 0, "{arguments:?}");
        ran.err
    };
    assert!(
        refused(&["get", "--raw", "/api/v1/namespaces/default/pods/two/log"])
            .contains("a container name must be specified for pod two, choose one of: [c d]")
    );
    assert!(refused(&["logs", "two", "-c", "x"]).contains("container x is not valid for pod two"));
    let waiting = refused(&["logs", "two", "-c", "d"]);
    assert!(waiting.contains("(BadRequest)") && waiting.contains("is waiting to start: ContainerCreating"), "{waiting}");
}

/// With WebSockets as kubectl speaks them, and without, as older ones do.
fn exec(kubectl: &Kubectl, websockets: &str) {
    let run = |arguments: &[&str], input: &str| {
        let mut command = kubectl.command(&[]);
        command.env("KUBECTL_REMOTE_COMMAND_WEBSOCKETS", websockets).args(arguments);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("kubectl starts");
        child.stdin.take().expect("piped").write_all(input.as_bytes()).expect("kubectl reads");
        let ran = child.wait_with_output().expect("kubectl ends");
        (ran.status.code(), String::from_utf8_lossy(&ran.stdout).into_owned(), String::from_utf8_lossy(&ran.stderr).into_owned())
    };
    let (code, out, err) = run(&["exec", "-i", "one", "--", "cat", "a b"], "hello\n");
    assert_eq!((code, out.as_str()), (Some(3), "exec cat|a b\nHELLO\n"), "{err}");
    assert!(err.contains("to stderr") && err.contains("exit code 3"), "{err}");
    // More than any window or buffer holds, both ways.
    let long = "0123456789abcde\n".repeat(1 << 17);
    let (code, out, _) = run(&["exec", "-i", "one", "--", "cat"], &long);
    assert_eq!((code, out.len()), (Some(3), "exec cat\n".len() + long.len()));
    assert!(out.ends_with(&long.to_uppercase()));
    let (_, out, err) = run(&["attach", "-i", "one"], "x");
    assert!(out.ends_with("attach \nX"), "{out}{err}");
    let (code, _, err) = run(&["exec", "one", "--", "refuse"], "");
    assert!(code == Some(1) && err.contains("the container is not there"), "{err}");
}

fn port_forward(kubectl: &Kubectl, websockets: &str) {
    let mut command = kubectl.command(&[]);
    command.env("KUBECTL_PORT_FORWARD_WEBSOCKETS", websockets).args(["port-forward", "pod/one", ":80"]);
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("kubectl starts");
    let mut out = child.stdout.take().expect("piped");
    let mut text = Vec::new();
    let address: SocketAddr = until("kubectl listens", SOON, || {
        let mut byte = [0];
        while out.read(&mut byte).is_ok_and(|read| read == 1) {
            text.push(byte[0]);
            if byte[0] == b'\n' {
                let line = String::from_utf8_lossy(&text).into_owned();
                return line.split_whitespace().nth(2).and_then(|address| address.parse().ok());
            }
        }
        None
    });
    // Two at once, so that they must be told apart.
    let mut streams = [TcpStream::connect(address).expect("a connection"), TcpStream::connect(address).expect("a connection")];
    let long = "abcdefgh".repeat(1 << 15);
    for (at, stream) in streams.iter_mut().enumerate() {
        stream.write_all(format!("{at}{long}").as_bytes()).expect("written");
        stream.shutdown(std::net::Shutdown::Write).expect("shut down");
    }
    for (at, stream) in streams.iter_mut().enumerate() {
        let mut text = String::new();
        stream.read_to_string(&mut text).expect("an answer");
        assert_eq!(text, format!("80:{at}{}", long.to_uppercase()));
    }
    child.kill().expect("kubectl is killed");
    child.wait().expect("kubectl ends");
}

fn proxies(kubectl: &Kubectl) {
    let get = |path: &str| kubectl.run(&["get", "--raw", path]);
    assert_eq!(get("/api/v1/nodes/vm-1/proxy/pods?x=1").ok(), "GET /pods?x=1 as kube-apiserver-kubelet-client\n");
    assert_eq!(get("/api/v1/nodes/vm-1:10250/proxy/healthz").ok(), "GET /healthz as kube-apiserver-kubelet-client\n");
    // Upstream answers these in plain text, which kubectl does not show.
    let text = |path: &str| kubectl.https().get(path);
    let other = text("/api/v1/nodes/vm-1:22/proxy/");
    assert!(other.status == 503 && other.body.contains("is not a pod of node vm-1"), "{other:?}");
    let unanswered = text("/api/v1/namespaces/default/pods/one:9/proxy/");
    assert!(unanswered.status == 503 && unanswered.body.contains("error trying to reach service: dial tcp"), "{unanswered:?}");
    assert!(unanswered.body.contains("refused"), "{unanswered:?}");
    assert!(get("/api/v1/namespaces/default/services/kubernetes:https/proxy/").err.contains("no endpoints available for service"));
}

fn top(kubectl: &Kubectl) {
    let nodes = kubectl.run(&["top", "node"]).ok();
    assert!(nodes.contains("vm-1") && nodes.contains("250m") && nodes.contains("1024Mi"), "{nodes}");
    let pods = kubectl.run(&["top", "pod", "--containers"]).ok();
    assert!(pods.contains("one") && pods.contains("7m") && pods.contains("12Mi") && !pods.contains("two"), "{pods}");
}

/// Proxies, webhooks and an aggregated API, all in one pod.
fn servers_in_pods(kubectl: &Kubectl, node: &Node) {
    let (plain, secure) = (free_port(), free_port());
    let authority = node.runtime.block_on(backend::serve(plain, secure, "served.default.svc", &node.tasks));
    let bundle = STANDARD.encode(authority);
    pod(kubectl, node, "served", &["c"], &backend::own_address().to_string());
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "served"}, "spec": {"selector": {"app": "served"},
        "ports": [{"name": "web", "port": 80, "targetPort": plain}, {"name": "api", "port": 443, "targetPort": secure}]}});
    kubectl.feed(&["create", "-f", "-"], &service.to_string()).ok();
    let get = |path: &str| kubectl.run(&["get", "--raw", path]);
    until("the service has an endpoint", SOON, || (get("/api/v1/namespaces/default/services/served:80/proxy/").code == 0).then_some(()));

    assert_eq!(get("/api/v1/namespaces/default/services/served:web/proxy/a/b?c=d").ok(), "GET /a/b?c=d  none");
    assert_eq!(get("/api/v1/namespaces/default/services/https:served:api/proxy/x").ok(), "GET /x  none");
    assert_eq!(get(&format!("/api/v1/namespaces/default/pods/served:{plain}/proxy/")).ok(), "GET /  none");
    let posted = kubectl.feed(&["create", "--raw", &format!("/api/v1/namespaces/default/pods/http:served:{plain}/proxy/p"), "-f", "-"], "text");
    assert_eq!(posted.ok(), "POST /p text none");

    let rule = json!([{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]}]);
    let hook = |name: &str, path: &str| {
        let client = json!({"service": {"namespace": "default", "name": "served", "path": path}, "caBundle": bundle});
        json!([{"name": name, "sideEffects": "None", "admissionReviewVersions": ["v1"], "rules": rule, "clientConfig": client,
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}}}])
    };
    for (kind, path) in [("MutatingWebhookConfiguration", "/mutate"), ("ValidatingWebhookConfiguration", "/validate")] {
        let hooks = hook("one.example.com", path);
        let configuration = json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "metadata": {"name": "hooks"}, "webhooks": hooks});
        kubectl.feed(&["create", "-f", "-"], &configuration.to_string()).ok();
    }
    until("the hook is called", SOON, || {
        let made = kubectl.run(&["create", "configmap", "good", "-o", "json"]);
        let labelled = made.code == 0 && made.json()["metadata"]["labels"]["hooked"] == "yes";
        kubectl.run(&["delete", "configmap", "good", "--ignore-not-found"]).ok();
        labelled.then_some(())
    });
    let denied = kubectl.run(&["create", "configmap", "bad", "--from-literal=bad=1"]);
    assert!(denied.err.contains("admission webhook \"one.example.com\" denied the request: it is bad"), "{}", denied.err);

    let api = json!({"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.test.example.com"}, "spec": {
        "group": "test.example.com", "version": "v1", "groupPriorityMinimum": 1000, "versionPriority": 10, "caBundle": bundle,
        "service": {"namespace": "default", "name": "served"}}});
    kubectl.feed(&["create", "-f", "-"], &api.to_string()).ok();
    kubectl.run(&["wait", "--for=condition=Available", "apiservice", "v1.test.example.com", "--timeout=30s"]).ok();
    let things = until("the API is discovered", SOON, || {
        let ran = kubectl.run(&["get", "things", "-o", "json"]);
        (ran.code == 0).then(|| ran.json())
    });
    let user = things["items"][0]["metadata"]["annotations"]["user"].as_str().unwrap_or_default();
    assert!(user.starts_with("tenant:"), "the user goes along: {things}");

    // A hook that is gone is an error, and not a way around it.
    kubectl.run(&["delete", "service", "served"]).ok();
    let failed = kubectl.run(&["create", "configmap", "late"]);
    assert!(failed.err.contains("failed calling webhook \"one.example.com\""), "{}", failed.err);
    kubectl.run(&["delete", "mutatingwebhookconfiguration,validatingwebhookconfiguration", "hooks"]).ok();
    kubectl.run(&["delete", "apiservice", "v1.test.example.com"]).ok();
}

/// As a pod does: by address, with TLS to whoever is behind it, by the name that pods know.
fn the_api_inside_the_cluster(kubectl: &Kubectl, node: &Node) {
    let server = format!("https://{}", node.config.api_listen);
    let inside = ["--server", &server, "--tls-server-name", "kubernetes.default.svc", "get", "--raw"];
    let review = kubectl.run(&[&inside[..], &["/api/v1/namespaces/default"]].concat()).json();
    assert_eq!(review["metadata"]["name"], "default");
    let slice = kubectl.run(&["get", "endpointslice", "kubernetes", "-o", "json"]).json();
    assert_eq!((&slice["endpoints"][0]["addresses"][0], &slice["ports"][0]["port"]), (&json!("100.127.255.1"), &json!(6443)));
    let stranger = kubectl.run(&["--server", &server, "--tls-server-name", "other.example.org", "get", "ns"]);
    assert!(stranger.code != 0 && stranger.err.contains("certificate"), "{}", stranger.err);
}

fn a_node_that_is_away(kubectl: &Kubectl, node: &Node) {
    node.runtime.block_on(node.tasks.stop(Duration::from_secs(1)));
    let error =
        until("the node's absence is known", SOON, || Some(kubectl.run(&["logs", "one"]).err).filter(|error| error.contains("is not connected")));
    assert!(error.contains("ServiceUnavailable") && error.contains("node vm-1 is not connected"), "{error}");
}
