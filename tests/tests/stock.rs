//! A machine that runs upstream's kubelet and kube-proxy, joined with `--stock`: pods, a Service, logs, commands and ports through them. Needs root
//! as `node.rs` does, and both programs on PATH; without them it is skipped and says so.

use std::time::Duration;

use serde_json::json;
use wheelhouse_tests::images::{self, POD};
use wheelhouse_tests::{Kubectl, Lan, Options, Service, Vm, can_run, fetch, holds, until};

/// Everything asked for here takes seconds on an idle machine; upstream's kubelet looks at a new pod's network less often than ours.
const SOON: Duration = Duration::from_secs(90);

fn missing() -> Option<&'static str> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let installed = |name: &&str| std::env::split_paths(&path).any(|folder| folder.join(name).is_file());
    ["kubelet", "kube-proxy"].into_iter().find(|name| !installed(name))
}

#[test]
fn upstreams_kubelet_and_proxy_join() {
    if !can_run() {
        return;
    }
    if missing().is_some() {
        wheelhouse_test_support::skip("needs kubelet and kube-proxy on the PATH");
        return;
    }
    let lan = Lan::new();
    let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
    let tenant = service.tenant("stock");
    tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
    let kubectl = tenant.kubectl("demo");
    let token = tenant.run(&["node-token", "create", "demo", "-o", "json"]).json();
    let mut vm = Vm::new(&lan, "vm-1");
    vm.join(token["joinCommand"].as_str().expect("a join command"), &["--stock"]);
    let node = until("the node is ready", SOON, || Some(kubectl.object(&["node", "vm-1"])).filter(|node| holds(node, "Ready")));
    let version = node["status"]["nodeInfo"]["kubeletVersion"].as_str().unwrap_or_default();
    assert!(version.starts_with("v1.") && !version.contains("wheelhouse"), "{version} is this program's own");
    let archive = vm.at("pod.tar");
    std::fs::write(&archive, images::pod()).expect("the image is written");
    vm.import(&archive);

    pods_and_a_service_are_reached(&kubectl, &vm);
    a_pod_in_the_hosts_network_resolves_cluster_names(&kubectl, &vm);
    people_look_into_pods(&kubectl);

    let said = vm.leave(&["--timeout", "60"]).ok();
    assert!(said.contains("node vm-1 has left"), "{said}");
    until("the node is gone", SOON, || kubectl.object(&["node", "vm-1"]).is_null().then_some(()));
    vm.until_clean();
}

fn pods_and_a_service_are_reached(kubectl: &Kubectl, vm: &Vm) {
    kubectl.run(&["create", "deployment", "web", &format!("--image={POD}"), "--replicas=2", "--port=8080"]).ok();
    kubectl.run(&["expose", "deployment", "web", "--port=80", "--target-port=8080"]).ok();
    kubectl.run(&["rollout", "status", "deployment/web", "--timeout=90s"]).ok();
    let pods = kubectl.object(&["pods", "-l", "app=web"]);
    let text = |pointer: &str| pods["items"][0].pointer(pointer).and_then(|value| value.as_str()).unwrap_or_default().to_owned();
    let (name, ip) = (text("/metadata/name"), text("/status/podIP"));
    let address = kubectl.object(&["service", "web"])["spec"]["clusterIP"].as_str().expect("an address").to_owned();
    for (what, path) in [("by address", format!("/fetch/{address}:80")), ("by name", "/fetch/web:80".to_owned())] {
        until(&format!("a pod reaches the service {what}"), SOON, || vm.fetch(&format!("{ip}:8080"), &path).ok());
    }
    assert_eq!(vm.fetch(&format!("{ip}:8080"), "/whoami").expect("the API server answers a pod"), "system:serviceaccount:default:default");
    assert_eq!(kubectl.run(&["logs", &name]).ok(), format!("{name} serves\n"));
}

fn a_pod_in_the_hosts_network_resolves_cluster_names(kubectl: &Kubectl, vm: &Vm) {
    let containers = json!([{"name": "c", "image": POD}]);
    let spec = json!({"hostNetwork": true, "dnsPolicy": "ClusterFirstWithHostNet", "terminationGracePeriodSeconds": 1, "containers": containers});
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "on-host"}, "spec": spec}));
    let answer = until("the name resolves", SOON, || vm.fetch("127.0.0.1:8080", "/resolve/kube-dns.kube-system.svc.cluster.local.").ok());
    assert_eq!(answer, "10.96.0.10");
}

fn people_look_into_pods(kubectl: &Kubectl) {
    assert_eq!(kubectl.feed(&["exec", "-i", "deployment/web", "--", "/bin/cat"], "through and back").ok(), "through and back");
    assert_eq!(kubectl.run(&["exec", "deployment/web", "--", "/bin/sh", "-c", "exit 7"]).code, 7);
    let mut forward = kubectl.start(&["port-forward", "deployment/web", ":8080"]);
    let line = forward.line();
    let port = line.split_whitespace().find_map(|word| word.strip_prefix("127.0.0.1:")).unwrap_or_else(|| panic!("no port in {line:?}"));
    fetch(&format!("127.0.0.1:{port}"), "/").expect("an answer through the forwarded port");
    until("usage is shown", SOON, || (kubectl.run(&["top", "node"]).code == 0).then_some(()));
    // What a pod refers to may come after it.
    let colour = json!({"name": "COLOUR", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "colour"}}});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "reader"},
        "spec": {"terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": POD, "env": [colour]}]}});
    kubectl.apply(&pod);
    kubectl.run(&["create", "configmap", "settings", "--from-literal=colour=green"]).ok();
    until("the pod runs once its configuration is there", SOON, || {
        (kubectl.object(&["pod", "reader"])["status"]["phase"] == "Running").then_some(())
    });
    assert_eq!(kubectl.run(&["exec", "reader", "--", "/bin/sh", "-c", "echo $COLOUR"]).ok(), "green\n");
}
