//! Key rotation on a running service. One service covers every key, because starting one is the expensive part.

mod node;
mod service_keys;

use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use wheelhouse_pki::certificates_from_pem;
use wheelhouse_tests::{Kubectl, Lan, Options, Ran, Service, Tenant, binary, can_run, until};

use node::Node;

const SOON: Duration = Duration::from_secs(120);
const WAIT: &str = "--wait=3m";

#[test]
fn every_key_is_replaced_while_the_service_runs() {
    let lan = can_run().then(Lan::new);
    let mut service = Service::start_with(Options { address: lan.as_ref().map(Lan::host), ..Options::default() });
    let tenant = service.tenant("keys");
    let [demo, asleep] = ["demo", "asleep"].map(|name| create_cluster(&service, &tenant, name));
    tenant.run(&["cluster", "suspend", "asleep"]).ok();
    let old = tenant.kubectl("demo");
    let node = lan.as_ref().map(|lan| Node::join(lan, &tenant, &old));
    let old_token = token(&old);
    let old_front_proxy = front_proxy_cas(&old);

    let all = [demo.as_str(), "ca", "front-proxy-ca", "service-account", "data"];
    operator(&service, &[&["key", "rotate"][..], &all].concat()).ok();
    operator(&service, &["key", "rotate", &asleep, "data", "service-account", WAIT]).ok();
    operator(&service, &["key", "retire", &asleep, "data", WAIT]).ok();
    let refused = operator(&service, &["key", "retire", &asleep, "service-account"]);
    assert!(refused.code == 1 && refused.out.contains("while it is suspended"), "{refused:?}");
    operator(&service, &[&["key", "rotate", WAIT][..], &all].concat()).ok();

    let new = fresh_kubectl(&tenant, "demo");
    let new_token = token(&new);
    for kubectl in [&old, &new] {
        assert_eq!(stored_value(kubectl), "kept");
        // Unlike kubectl, curl verifies the chain with OpenSSL.
        until("curl reaches the cluster", SOON, || (kubectl.https().get("/api/v1/namespaces").status == 200).then_some(()));
    }
    assert_eq!([&old_token, &new_token].map(|token| status_with(&new, token)), [200, 200]);
    assert_eq!(signing_keys(&new), 2);
    assert_eq!(front_proxy_cas(&new).len(), 2);
    retirement_names_the_dependents(&service, &tenant, &demo, node.as_ref());

    operator(&service, &[&["key", "retire", "--force", WAIT][..], &all].concat()).ok();
    assert_eq!(stored_value(&new), "kept");
    let refused = old.run(&["get", "namespaces"]);
    assert!(refused.err.contains("certificate signed by unknown authority"), "{refused:?}");
    assert_eq!(new.https().with_certificate_of(&old.https()).get("/api/v1/namespaces").status, 401);
    assert_eq!([&old_token, &new_token].map(|token| status_with(&new, token)), [401, 200]);
    assert_eq!(signing_keys(&new), 1);
    until("only the new front-proxy CA is published", SOON, || Some(front_proxy_cas(&new)).filter(|cas| cas.len() == 1 && *cas != old_front_proxy));
    if let Some(node) = node {
        node.works_with_only_the_new_ca(&new);
        node.joins_again_with_retired_credentials(&tenant, &new);
    }

    service_keys::replace(&mut service, &tenant, &demo);
    assert_eq!(stored_value(&fresh_kubectl(&tenant, "demo")), "kept");
    tenant.run(&["cluster", "resume", "asleep", WAIT]).ok();
    assert_eq!(stored_value(&fresh_kubectl(&tenant, "asleep")), "kept");
}

/// Creates a cluster with one ConfigMap and returns its ID.
fn create_cluster(service: &Service, tenant: &Tenant, name: &str) -> String {
    tenant.run(&["cluster", "create", name, WAIT]).ok();
    tenant.kubectl(name).run(&["create", "configmap", "stored", "--from-literal=value=kept"]).ok();
    let selector = format!("--field-selector=metadata.name={name}");
    service.operator().run(&["get", "clusters", "-A", &selector, "-o", "jsonpath={.items[0].status.clusterID}"]).ok()
}

fn retirement_names_the_dependents(service: &Service, tenant: &Tenant, cluster: &str, node: Option<&Node>) {
    let dependents = || {
        let status = operator(service, &["key", "status", cluster, "-o", "json"]).json();
        serde_json::from_value::<Vec<String>>(status["keys"]["ca"]["dependents"].clone()).expect("a list")
    };
    let listed = until("the dependents are listed", SOON, || Some(dependents()).filter(|all| !all.concat().contains("cannot be checked")));
    let count = |prefix: &str| listed.iter().filter(|line| line.starts_with(prefix)).count();
    assert_eq!(count("kubeconfig "), 2, "two of the three kubeconfigs are older than the new CA: {listed:?}");
    assert_eq!(count("node vm-1"), 0, "a CA is active only when nodes have renewed their certificates: {listed:?}");
    assert_eq!([count("node token "), count("pod default/client")], [usize::from(node.is_some()); 2], "{listed:?}");

    let refused = operator(service, &["key", "retire", cluster, "ca"]);
    assert!(refused.code == 1 && refused.err.contains("still in use") && refused.out.contains(&listed[0]), "{refused:?}");
    let id = listed[0].split([' ', ':']).nth(1).expect("a kubeconfig's ID");
    assert!(tenant.run(&["cluster", "kubeconfig", "demo", "--list"]).ok().contains(id));
}

fn operator(service: &Service, args: &[&str]) -> Ran {
    let mut command = Command::new(binary("wheelhouse"));
    command.args(args).env("WHEELHOUSE_SYSTEM_KUBECONFIG", service.operator().path()).stdin(Stdio::null());
    Ran::of(&mut command)
}

/// Unlike `Tenant::kubectl`, it keeps the earlier kubeconfig, and waits for a cluster that has just restarted.
fn fresh_kubectl(tenant: &Tenant, cluster: &str) -> Kubectl {
    let ran = until("a kubeconfig is issued", SOON, || Some(tenant.run(&["cluster", "kubeconfig", cluster])).filter(|ran| ran.code == 0));
    let path = tenant.config().join(cluster);
    std::fs::write(&path, ran.out).expect("the kubeconfig is written");
    Kubectl::with_kubeconfig(path)
}

/// Retries, because leaders change on a busy machine.
fn read(kubectl: &Kubectl, args: &[&str]) -> String {
    until(&format!("kubectl {args:?} succeeds"), SOON, || Some(kubectl.run(args)).filter(|ran| ran.code == 0)).out
}

fn stored_value(kubectl: &Kubectl) -> String {
    read(kubectl, &["get", "configmap", "stored", "-o", "jsonpath={.data.value}"])
}

fn token(kubectl: &Kubectl) -> String {
    read(kubectl, &["create", "token", "default"]).trim().to_owned()
}

fn status_with(kubectl: &Kubectl, token: &str) -> u16 {
    let client = kubectl.https().anonymous().with_bearer(token);
    until("the cluster responds", SOON, || Some(client.get("/api").status).filter(|code| (200..500).contains(code)))
}

fn signing_keys(kubectl: &Kubectl) -> usize {
    let jwks: Value = serde_json::from_str(&read(kubectl, &["get", "--raw", "/openid/v1/jwks"])).expect("a key set");
    jwks["keys"].as_array().map_or(0, Vec::len)
}

fn front_proxy_cas(kubectl: &Kubectl) -> Vec<Vec<u8>> {
    let path = "jsonpath={.data.requestheader-client-ca-file}";
    certificates_from_pem(&read(kubectl, &["get", "-n", "kube-system", "configmap", "extension-apiserver-authentication", "-o", path]))
}
