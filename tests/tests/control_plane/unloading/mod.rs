//! A cluster leaves memory while it is unused, and comes back for a request, for its controllers' work and for an election.

use serde_json::json;
use wheelhouse_base::{Clock, SystemClock, Timestamp, rfc3339};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Https, Options, Service, until};

use crate::service::SOON;

/// An exit code of curl.
const UNTRUSTED_CERTIFICATE: i32 = 60;

fn metric(service: &Service, host: &str, name: &str) -> Option<usize> {
    service.metrics(host).lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

fn until_unloaded(service: &Service, replicas: usize) {
    let unloaded = || HOSTS.iter().map(|host| metric(service, host, "wheelhouse_host_replicas_unloaded")).sum::<Option<usize>>();
    until(&format!("{replicas} replicas are unloaded"), SOON, || (unloaded() == Some(replicas)).then_some(()));
}

#[test]
fn an_unused_cluster_leaves_memory_and_comes_back() {
    let environment = ["WHEELHOUSE_UNLOAD_AFTER_SECONDS", "WHEELHOUSE_PARK_AFTER_SECONDS"].map(|name| (name, "1".to_owned())).into();
    let service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait=3m"]).ok();
    let kubectl = tenant.kubectl("demo");
    kubectl.run(&["create", "configmap", "kept", "--from-literal=a=b"]).ok();

    until_unloaded(&service, 3);
    assert_eq!(tenant.run(&["cluster", "get", "demo", "-o", "json"]).json()["state"], "Ready");
    assert_eq!(kubectl.object(&["configmap", "kept"])["data"], json!({"a": "b"}));
    assert!(HOSTS.iter().any(|host| metric(&service, host, "wheelhouse_store_load_seconds_count") > Some(0)));

    // A failed handshake counts as a use but loads no records. The replica must count as unloaded again.
    until_unloaded(&service, 3);
    let distrusting = Https { ca: tenant.api().ca, ..kubectl.https() };
    assert_eq!(distrusting.get("/version").exit, UNTRUSTED_CERTIFICATE);

    // A write starts the controllers.
    until_unloaded(&service, 3);
    kubectl.run(&["create", "namespace", "new"]).ok();
    until("the namespace has its account", SOON, || kubectl.object(&["serviceaccount", "default", "-n", "new"]).is_object().then_some(()));

    // A pending timer keeps the leader, which deletes the token without any request.
    let expiration = rfc3339(Timestamp::from_secs(SystemClock.now().as_secs() + 5));
    kubectl.apply(&json!({
        "apiVersion": "v1", "kind": "Secret", "type": "bootstrap.kubernetes.io/token",
        "metadata": {"name": "bootstrap-token-abcdef", "namespace": "kube-system"},
        "stringData": {"token-id": "abcdef", "token-secret": "0123456789abcdef", "expiration": expiration},
    }));
    until_unloaded(&service, 3);
    assert_eq!(kubectl.run(&["get", "secret", "bootstrap-token-abcdef", "-n", "kube-system", "--ignore-not-found"]).ok(), "");

    // A watch keeps its replica.
    let mut watch = kubectl.start(&["get", "configmaps", "--field-selector=metadata.name=kept", "--watch", "-o", "name"]);
    assert_eq!(watch.line(), "configmap/kept\n");
    until_unloaded(&service, 2);
    drop(watch);

    until_unloaded(&service, 3);
    let lease = kubectl.object(&["lease", "kube-scheduler", "-n", "kube-system"]);
    let (leader, _) = lease["spec"]["holderIdentity"].as_str().and_then(|holder| holder.split_once('_')).expect("the Lease names the leader's host");
    until_unloaded(&service, 3);
    service.kill_host(leader);
    until("a write succeeds", SOON, || Some(kubectl.run(&["label", "configmap", "kept", "a=b", "--overwrite"])).filter(|ran| ran.code == 0));

    until_unloaded(&service, 3);
    tenant.run(&["cluster", "delete", "demo", "--yes", "--wait=2m"]).ok();
    until_unloaded(&service, 0);
}
