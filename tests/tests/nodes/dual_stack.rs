//! A cluster becomes dual-stack while it is in use. Needs root.
#![cfg(test)]

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_tests::webhook::Webhook;
use wheelhouse_tests::workload::{Cluster, TIMEOUT, pod};
use wheelhouse_tests::{Request, Tenant, Vm, until};

const SERVICES: &str = "/api/v1/namespaces/default/services";
/// Far fewer than the Service range holds.
const MAX_SERVICES: usize = 2000;

fn service(name: &str, mut spec: Value) -> Value {
    spec["selector"] = json!({"app": name});
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
}

fn start_pod(cluster: &Cluster, name: &str, node: &Vm, script: &str) {
    let mut pod = pod(name, script);
    (pod["spec"]["nodeName"], pod["spec"]["restartPolicy"]) = (node.name.as_str().into(), "Never".into());
    cluster.create(&pod);
    cluster.ready(&format!("pod/{name}"));
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_conversion_keeps_services_and_connections_and_new_nodes_serve_ipv6() {
    let Some((cluster, tenant)) = Cluster::start_with_tenant() else { return };
    let old = ["vm-1", "vm-2"].map(|name| cluster.add_node(name));
    // The server accepts one connection, and its log counts what arrives on it.
    start_pod(&cluster, "sink", &old[0], "sleep 3600 | busybox nc -l -p 80");
    cluster.create(&service("sink", json!({"ports": [{"port": 80}], "ipFamilyPolicy": "PreferDualStack"})));
    start_pod(&cluster, "source", &old[1], "until (while echo line; do sleep 0.05; done) | busybox nc sink 80; do sleep 0.2; done");
    let connection_works = || {
        let lines = || cluster.run("logs sink").lines().count();
        let before = lines();
        until("the connection carries more lines", TIMEOUT, || (lines() > before + 10).then_some(()));
    };
    connection_works();

    convert_while_services_are_created(&cluster, &tenant);
    let mut new = Vm::new(&cluster.lan, "vm-3");
    new.add_ipv6(1, 3);
    cluster.join(&mut new, &[]);
    a_load_balancer_has_both_families(&cluster, &new);
    a_webhook_behind_an_ipv6_service_is_called(&cluster, &new);
    connection_works();
}

fn convert_while_services_are_created(cluster: &Cluster, tenant: &Tenant) {
    let (api, has_failed) = (cluster.kubectl.https(), AtomicBool::new(false));
    let create = |number: usize| {
        let spec = json!({"ports": [{"port": 80}], "ipFamilyPolicy": "PreferDualStack"});
        let created = api.send(&Request::new("POST", SERVICES, service(&format!("s{number}"), spec).to_string()));
        assert_eq!(created.status, 201, "{created:?}");
        created.json()
    };
    let mut created: Vec<Value> = (0..20).map(create).collect();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let ran = tenant.run(&["cluster", "settings", "demo", "ipv6CIDRs=fd12:3456:789a::/49,fd12:3456:789a:8000::/112"]);
            has_failed.store(ran.code != 0, Ordering::Relaxed);
        });
        while created.iter().filter(|service| service["spec"]["clusterIPs"][1].is_string()).count() < 20 {
            assert!(created.len() < MAX_SERVICES && !has_failed.load(Ordering::Relaxed), "the cluster is not converted");
            created.push(create(created.len()));
        }
    });
    let stored = api.get("/api/v1/services").json()["items"].take();
    let stored = stored.as_array().unwrap();
    for service in &created {
        let now = stored.iter().find(|stored| stored["metadata"]["name"] == service["metadata"]["name"]).unwrap();
        assert_eq!((&now["metadata"], &now["spec"]), (&service["metadata"], &service["spec"]));
    }
    let used: Vec<String> = stored.iter().flat_map(|service| service["spec"]["clusterIPs"].as_array().unwrap()).map(Value::to_string).collect();
    let held = api.get("/apis/networking.k8s.io/v1/ipaddresses").json()["items"].take();
    let held: BTreeSet<String> = held.as_array().unwrap().iter().map(|address| address["metadata"]["name"].to_string()).collect();
    assert_eq!((used.len(), BTreeSet::from_iter(used)), (held.len(), held));
}

fn a_load_balancer_has_both_families(cluster: &Cluster, node: &Vm) {
    start_pod(cluster, "web", node, "exec busybox httpd -f -p 80 -h /etc");
    let ipv4 = format!("{}.200", cluster.lan.host().rsplit_once('.').unwrap().0);
    cluster.run(&format!("-n kube-system create configmap wheelhouse-load-balancer --from-literal=addresses={ipv4},fd16:1::200"));
    cluster.create(&service("web", json!({"ports": [{"port": 80}], "type": "LoadBalancer", "ipFamilyPolicy": "RequireDualStack"})));
    let ingress = |service: &Value| [0, 1].map(|index| service["status"]["loadBalancer"]["ingress"][index]["ip"].clone());
    cluster.wait("service/web", "has both addresses", |service| ingress(service) == [ipv4.as_str(), "fd16:1::200"]);
    // A machine on the link that is not a node.
    let outsider = Vm::new(&cluster.lan, "outsider");
    outsider.add_ipv6(1, 9);
    for address in [format!("{ipv4}:80"), "[fd16:1::200]:80".to_owned()] {
        until(&format!("{address} answers"), TIMEOUT, || outsider.fetch(&address, "/hostname").ok().filter(|name| name.trim() == "web"));
    }
}

/// The pod passes the connection on to this process, because busybox has no TLS server.
fn a_webhook_behind_an_ipv6_service_is_called(cluster: &Cluster, node: &Vm) {
    let webhook = Webhook::start_on(&cluster.lan.host(), &["hook.default.svc"]);
    start_pod(cluster, "hook", node, &format!("exec busybox nc -ll -p 443 -e busybox nc {}", webhook.address().replace(':', " ")));
    cluster.create(&service("hook", json!({"ports": [{"port": 443}], "ipFamilies": ["IPv6"]})));
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"], "operations": ["CREATE"]});
    let client = json!({"service": {"namespace": "default", "name": "hook", "path": "/review"}, "caBundle": STANDARD.encode(webhook.ca())});
    let hook = json!({"name": "six.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "rules": [rule], "clientConfig": client});
    cluster.create(&json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "six"}, "webhooks": [hook]}));
    until("the webhook gets a review", TIMEOUT, || {
        cluster.kubectl.run(&["create", "secret", "generic", "probe", "--dry-run=server"]);
        webhook.requests("review").into_iter().find(|request| request.json()["request"]["name"] == "probe")
    });
}
