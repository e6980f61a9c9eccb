//! What a host measures of a cluster is what the cluster takes, and decides who gives way.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Kubectl, Options, Process, Service, observe, string, until};

use super::SOON;
use super::reservation::definition;
use super::world::{create, is_stopped, store_secrets};

/// In this time a replica packs its history, and the allocator returns its free pages.
const QUIET: Duration = Duration::from_secs(45);

#[test]
fn cluster_whose_controllers_fill_a_host_gives_way_and_is_told_so() {
    let limit = |mib: u32| vec![("WHEELHOUSE_MEMORY_LIMIT_MIB", mib.to_string())];
    let mut service = Service::start_with(Options { environment: limit(2000), ..Options::default() });
    let (busy, other) = (service.tenant("busy"), service.tenant("other"));
    let neighbour = other.create_cluster("shop");
    store_secrets(&neighbour, 8);
    store_pods(&busy.create_cluster("busy"), 1500);
    let neighbour_id = string(&other.json("cluster get shop")["id"]);

    service.stop();
    service.set_environment(limit(150));
    service.up();
    until("the tenant is told that its controllers took the memory", SOON, || {
        let conditions = busy.api().get("/v1/clusters/busy").json()["conditions"].clone();
        observe(|| conditions.to_string());
        let limits = conditions.as_array()?.iter().find(|condition| condition["type"] == "WithinLimits")?;
        limits["message"].as_str()?.contains("MiB (controllers ").then_some(())
    });
    until("the neighbour writes", SOON, || (neighbour.run(&["create", "configmap", "order"]).code == 0).then_some(()));
    assert!(!is_stopped(&service, &neighbour_id), "the neighbour stores more, and takes less");
}

#[test]
#[ignore = "waits for the hosts' memory to settle eight times; run by `make soak ARGS=neighbours`"]
fn measured_memory_is_what_the_hosts_free() {
    let service = Service::start();
    let tenant = service.tenant("first");
    let definitions = |cluster: &Kubectl| {
        for number in 0..200 {
            create(cluster, &definition(number));
            let thing = json!({"apiVersion": "example.test/v1", "kind": format!("Thing{number}"), "metadata": {"name": "a"}}).to_string();
            let request = wheelhouse_tests::Request::new("POST", format!("/apis/example.test/v1/namespaces/default/things{number}"), thing);
            until("the kind is served", SOON, || (cluster.https().send(&request).status == 201).then_some(()));
        }
    };
    let (pods, secrets) = (|cluster: &Kubectl| store_pods(cluster, 1500), |cluster: &Kubectl| store_secrets(cluster, 40));
    // The first deletion fills the database's cache, which belongs to no cluster.
    let loads = [("first", &secrets as &dyn Fn(&Kubectl)), ("definitions", &definitions), ("pods", &pods), ("secrets", &secrets)];
    let mut wrong = Vec::new();
    for (name, load) in loads {
        load(&tenant.create_cluster(name));
        let before = settled_bytes(&service);
        let series = format!("wheelhouse_cluster_memory_bytes{{cluster={}", tenant.json(&format!("cluster get {name}"))["id"]);
        let pages = HOSTS.map(|host| service.metrics(host)).concat();
        let measured: f64 = pages.lines().filter_map(|line| line.strip_prefix(&series)?.rsplit(' ').next()?.parse::<f64>().ok()).sum();
        tenant.run(&["cluster", "delete", name, "--yes", "--wait=1m"]).ok();
        let freed = before as f64 - settled_bytes(&service) as f64;
        eprintln!("{name}: measured {:.0} MiB, freed {:.0} MiB", measured / f64::from(1 << 20), freed / f64::from(1 << 20));
        wrong.extend((name != "first" && (measured - freed).abs() > freed / 4.0).then_some(name));
    }
    assert_eq!(wrong, [""; 0]);
}

/// Pods that wait for a node. Decoded, each takes many times its JSON.
fn store_pods(cluster: &Kubectl, count: u64) {
    let variable = |number| json!({"name": format!("V{number}"), "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}});
    let labels = json!({"app": "web"});
    let pod = json!({"containers": [{"name": "web", "image": "web", "env": (0..60).map(variable).collect::<Value>()}]});
    let spec = json!({"replicas": count, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}});
    create(cluster, &json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "web"}, "spec": spec}));
    until("the pods exist", SOON, || (cluster.object(&["replicaset", "web"])["status"]["replicas"] == count).then_some(()));
}

/// The hosts' resident memory, once it has stayed within 3 MiB for a while.
fn settled_bytes(service: &Service) -> u64 {
    let mut steady = (0, Instant::now());
    until("the hosts' memory settles", 5 * SOON, || {
        let bytes: u64 = Process::hosts(&service.data()).ok()?.into_iter().filter_map(|host| host.anonymous().ok()).sum();
        if bytes.abs_diff(steady.0) > 3 << 20 {
            steady = (bytes, Instant::now());
        }
        (steady.1.elapsed() > QUIET).then_some(bytes)
    })
}
