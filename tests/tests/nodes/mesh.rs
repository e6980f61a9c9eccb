//! A running cluster becomes dual-stack and encrypted, with real agents and pods at three sites. Needs root.
#![cfg(test)]

use std::time::Instant;

use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_net::testing::Capture;
use wheelhouse_tests::workload::{Cluster, TIMEOUT, condition, pod};
use wheelhouse_tests::{Tenant, Vm, holds, observe, sites, until};

const MARKER: &str = "secret-of-a-pod";
const RANGES: &str = "ipv6CIDRs=fd12:3456:789a::/49,fd12:3456:789a:8000::/112";

fn fetches(cluster: &Cluster, from: &str, host: &str) -> bool {
    let ran = cluster.kubectl.run(&["exec", from, "--", "busybox", "timeout", "3", "wget", "-qO-", &format!("http://{host}/")]);
    observe(|| format!("{from} to {host}: {}{}", ran.out, ran.err));
    ran.out.contains(MARKER)
}

fn paths(tenant: &Tenant, node: &str) -> Value {
    tenant.run(&["cluster", "paths", "demo", "--node", node, "-o", "json"]).json()
}

/// Starts the pods `client` on vm-2 and `web` on vm-3, and the Service `web`.
fn start_pods(cluster: &Cluster, policy: &str) {
    for (name, node) in [("client", "vm-2"), ("web", "vm-3")] {
        let mut pod = pod(name, &format!("mkdir -p /www; echo {MARKER} >/www/index.html; exec httpd -f -h /www"));
        pod["spec"]["nodeName"] = node.into();
        cluster.create(&pod);
    }
    let spec = json!({"selector": {"app": "web"}, "ports": [{"port": 80}], "type": "NodePort", "ipFamilyPolicy": policy});
    cluster.create(&json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec}));
    cluster.ready("pod/client");
}

#[test]
fn nodes_behind_nat_say_that_they_are_cut_off_and_then_serve_pods_over_both_families() {
    let Some((cluster, tenant)) = Cluster::start_with_tenant() else { return };
    let mut machines = sites::machines(&cluster.lan, 3);
    cluster.run("create service clusterip early --tcp=80");
    cluster.run(r#"patch service early -p {"spec":{"ipFamilyPolicy":"PreferDualStack"}}"#);
    tenant.run(&["cluster", "settings", "demo", RANGES]).ok();
    cluster.wait("servicecidr/kubernetes", "has both ranges", |range| range["spec"]["cidrs"][1] == "fd12:3456:789a:8000::/112");
    cluster.run("label service early changed=true");
    assert_eq!(cluster.kubectl.object(&["service/early"])["spec"]["ipFamilies"], json!(["IPv4"]));

    machines.iter_mut().for_each(|machine| cluster.join(machine, &[]));
    start_pods(&cluster, "RequireDualStack");
    assert!(cluster.ready("pod/web")["status"]["podIPs"][1]["ip"].as_str().unwrap().starts_with("fd12:3456:789a:2::"));
    assert_eq!(cluster.kubectl.object(&["node/vm-3"])["status"]["addresses"][1], json!({"type": "InternalIP", "address": "fd16:3::2"}));
    let cut_off = cluster.wait("node/vm-2", "says that it is cut off", |node| holds(node, "NetworkDegraded"));
    assert!(condition(&cut_off, "NetworkDegraded")["message"].as_str().unwrap().contains("podEncryption=preferred"));
    assert_eq!(paths(&tenant, "vm-2")["nodes"][0]["paths"]["plain"], 2);

    // Without an endpoint and a relay, the sites have no path.
    cluster.run("label node vm-2 network.wheelhouse.dev/site=vm-2");
    tenant.run(&["cluster", "settings", "demo", "podEncryption=required"]).ok();
    until("the command names the remedy", TIMEOUT, || {
        let shown = tenant.run(&["cluster", "paths", "demo"]).ok();
        observe(|| shown.clone());
        shown.contains("vm-2: pods cannot reach vm-3: neither node has an endpoint").then_some(())
    });
    let capture = Capture::start(machines[2].uplink(), MARKER);
    sites::describe(&cluster.kubectl, &machines);
    let service = cluster.kubectl.object(&["service/web"])["spec"].take();
    let (ipv6, node_port) = (format!("[{}]", service["clusterIPs"][1].as_str().unwrap()), &service["ports"][0]["nodePort"]);
    for host in ["web", &ipv6, &format!("172.16.3.2:{node_port}"), &format!("[fd16:1::2]:{node_port}")] {
        until("the client reaches the other site", TIMEOUT, || fetches(&cluster, "client", host).then_some(()));
    }
    // The control plane reaches a webhook in the same way.
    let spec = json!({"selector": {"app": "web"}, "ports": [{"port": 80}], "ipFamilies": ["IPv6"]});
    cluster.create(&json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "six"}, "spec": spec}));
    until("the API server reaches an IPv6 Service", TIMEOUT, || {
        cluster.kubectl.run(&["get", "--raw", "/api/v1/namespaces/default/services/six:80/proxy/"]).out.contains(MARKER).then_some(())
    });
    machines[1].namespace.ip("-6 route del default");
    assert!(machines[1].fetch(&format!("{ipv6}:80"), "/").unwrap().contains(MARKER));
    cluster.wait("node/vm-2", "reaches its peers", |node| condition(node, "PeersUnreachable")["status"] == "False");
    assert_eq!(paths(&tenant, "vm-2")["peers"][1], json!({"name": "vm-3", "kind": "relayed", "details": "through vm-1"}));

    // Neither a killed agent nor an edit of the nodes' ConfigMap undoes the setting.
    let published = |value: Value| cluster.kubectl.object(&["-n", "kube-system", "configmap/wheelhouse-network"])["data"]["podEncryption"] == value;
    machines[2].kill_agent();
    assert!(fetches(&cluster, "client", "web"));
    machines[2].start();
    until("the agent serves exec again", TIMEOUT, || fetches(&cluster, "web", "web").then_some(()));
    assert!(capture.matches() == 0 && capture.others() > 0);
    cluster.run(r#"patch -n kube-system configmap wheelhouse-network -p {"data":{"podEncryption":"preferred"}}"#);
    until("the setting is published again", TIMEOUT, || published("required".into()).then_some(()));

    // A mistake in another key of that ConfigMap shows on the Nodes, until the key is removed.
    let is_at_fault = |node: &Value| condition(node, "NetworkDegraded")["message"].as_str().is_some_and(|message| message.contains("for clusterDNS"));
    cluster.run(r#"patch -n kube-system configmap wheelhouse-network -p {"data":{"clusterDNS":"typo"}}"#);
    cluster.wait("node/vm-1", "names the key", is_at_fault);
    cluster.run(r#"patch -n kube-system configmap wheelhouse-network -p {"data":{"clusterDNS":null}}"#);
    cluster.wait("node/vm-1", "has the key again", |node| !is_at_fault(node));

    tenant.run(&["cluster", "create", "copy", "--from", "demo", "--wait=120s"]).ok();
    let copy = tenant.kubectl("copy");
    assert_eq!(copy.object(&["service/web"])["spec"]["clusterIPs"], service["clusterIPs"]);
    assert_eq!(copy.object(&["-n", "kube-system", "configmap/wheelhouse-network"])["data"]["podEncryption"], "required");

    tenant.run(&["cluster", "settings", "demo", "--reset", "podEncryption"]).ok();
    until("the nodes are told", TIMEOUT, || published(Value::Null).then_some(()));
    cluster.wait("node/vm-1", "has withdrawn its key", |node| node["metadata"]["annotations"]["network.wheelhouse.dev/public-key"].is_null());
}

#[test]
#[ignore = "slow; make soak runs it"]
fn nothing_is_plain_across_a_restore_reboots_and_the_death_of_a_relay() {
    let Some((cluster, tenant)) = Cluster::start_with_tenant() else { return };
    let mut machines = sites::machines(&cluster.lan, 3);
    machines.push(Vm::new(&cluster.lan, "vm-4"));
    machines.iter_mut().for_each(|machine| cluster.join(machine, &[]));
    sites::describe(&cluster.kubectl, &machines);
    cluster.run(&format!("annotate node vm-4 network.wheelhouse.dev/endpoint={}:51820", machines[3].address));
    cluster.run("label node vm-4 node-restriction.kubernetes.io/wheelhouse-relay=true");
    start_pods(&cluster, "SingleStack");
    // A DNS query carries the marker without a handshake, so it shows also on a path that is dead.
    let target = cluster.ready("pod/web")["status"]["podIP"].take();
    let mut shouter = pod("shouter", &format!("while :; do busybox timeout 1 nslookup {MARKER} {target} & sleep 0.2; done >/dev/null 2>&1"));
    shouter["spec"]["nodeName"] = "vm-2".into();
    cluster.create(&shouter);
    let plain = Capture::start(machines[1].uplink(), MARKER);
    until("the capture shows plain traffic", TIMEOUT, || (plain.matches() > 0).then_some(()));

    let before = rfc3339(SystemClock.now());
    tenant.run(&["cluster", "settings", "demo", "podEncryption=required"]).ok();
    let flows = |what: &str| until(&format!("traffic flows {what}"), TIMEOUT, || fetches(&cluster, "client", "web").then_some(()));
    flows("through the relay");
    let captures = [1, 2].map(|index| Capture::start(machines[index].uplink(), MARKER));

    tenant.run(&["cluster", "restore", "demo", "--at", &before, "--yes"]).ok();
    flows("after a restore to before the setting");
    machines[1].kill_agent();
    machines[1].namespace.end_wireguard();
    machines[1].start();
    flows("after the agent and WireGuard were killed");
    for index in [1, 2] {
        machines[index].reboot(&cluster.lan);
        flows("after a reboot");
    }
    cluster.wait("pod/shouter", "runs again", |pod| holds(pod, "Ready") && pod["status"]["containerStatuses"][0]["restartCount"] != 0);

    assert_eq!(paths(&tenant, "vm-2")["peers"][1]["details"], "through vm-1");
    machines[0].set_link(false);
    let died = Instant::now();
    assert!(!fetches(&cluster, "client", "web"));
    flows("through the second relay");
    eprintln!("relay failover: {:?}", died.elapsed());
    assert_eq!(paths(&tenant, "vm-2")["peers"][1]["details"], "through vm-4");
    assert!(captures.iter().all(|capture| capture.matches() == 0 && capture.others() > 0));
}
