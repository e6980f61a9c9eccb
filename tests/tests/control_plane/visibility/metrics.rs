//! One scrape shows all replicas of a cluster, also while it is idle or has lost a host.

use std::collections::BTreeSet;

use serde_json::json;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Https, Kubectl, Options, Request, Service, until};

use super::SOON;

/// The values of the series that start with `family{` and contain `labels`.
fn values(page: &str, family: &str, labels: &str) -> Vec<f64> {
    let lines = page.lines().filter(|line| line.strip_prefix(family).is_some_and(|rest| rest.starts_with(['{', ' '])) && line.contains(labels));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse().unwrap()).collect()
}

fn sum(page: &str, family: &str, labels: &str) -> u64 {
    values(page, family, labels).iter().sum::<f64>() as u64
}

fn of_hosts(service: &Service, family: &str) -> u64 {
    HOSTS.iter().map(|host| sum(&service.metrics(host), family, "")).sum()
}

fn scrape(https: &Https, path: &str) -> String {
    let answer = until("the scrape succeeds", SOON, || Some(https.get(path)).filter(|answer| answer.status == 200));
    let families: Vec<&str> = answer.body.lines().filter(|line| line.starts_with("# TYPE ")).collect();
    assert_eq!(families.iter().collect::<BTreeSet<_>>().len(), families.len(), "each family appears once: {families:?}");
    assert!(!answer.body.contains("cluster=\""), "that label is the tenant's own: {}", answer.body);
    answer.body
}

fn replica(cluster: &Https, number: u64) -> Https {
    cluster.named(&format!("r{number}.{}", cluster.server_name))
}

#[test]
fn one_scrape_shows_all_replicas_and_leaves_the_others_idle() {
    let environment = ["WHEELHOUSE_UNLOAD_AFTER_SECONDS", "WHEELHOUSE_PARK_AFTER_SECONDS"].map(|name| (name, "1".to_owned())).into();
    let service = Service::start_with(Options { environment, ..Options::default() });
    let tenant = service.tenant("metrics");
    let kubectl = tenant.create_cluster("shop");
    let cluster = kubectl.https();

    each_replica_counts_its_own_requests(&cluster);
    a_plain_scrape_keeps_its_labels(&kubectl, &cluster);
    for query in ["replica=2", "component=etcd"] {
        assert_eq!(cluster.get(format!("/metrics?{query}")).status, 400, "{query}");
    }

    // The controllers stop, and their series stay.
    scrape(&cluster, "/metrics?component=controller-manager");
    kubectl.run(&["create", "namespace", "new"]).ok();
    until("the namespace has its account", SOON, || kubectl.object(&["serviceaccount", "default", "-n", "new"]).is_object().then_some(()));
    until("all replicas are unloaded", SOON, || (of_hosts(&service, "wheelhouse_host_replicas_unloaded") == 3).then_some(()));
    let loads = of_hosts(&service, "wheelhouse_store_load_seconds_count");
    let idle = scrape(&replica(&cluster, 1), "/metrics?component=apiserver");
    assert_eq!(sum(&idle, "wheelhouse_replica_up", ""), 3);
    assert_eq!(values(&idle, "apiserver_storage_objects", "resource=\"namespaces\"").len(), 3, "{idle}");
    assert!(!idle.contains("scheduler_"), "{idle}");
    assert!(of_hosts(&service, "wheelhouse_store_load_seconds_count") <= loads + 1, "only the replica that answers loads its store");

    let api = tenant.api();
    until("the stopped controllers' work shows", SOON, || {
        let page = scrape(&api, "/v1/clusters/shop/metrics?component=controller-manager");
        let families = ["workqueue_adds_total", "workqueue_queue_duration_seconds_count", "rest_client_request_duration_seconds_count"];
        (sum(&page, "rest_client_requests_total", "code=\"201\"") > 0 && families.iter().all(|family| sum(&page, family, "") > 0)).then_some(())
    });
    assert_eq!(api.get("/v1/clusters/shop/metrics?component=etcd").status, 400);
    let helm = tenant.run(&["cluster", "monitoring", "shop"]).ok();
    assert!(helm.contains("additionalServiceMonitors:") && helm.contains("replacement: kube-scheduler"), "{helm}");

    a_frozen_host_is_down(&service, &kubectl, &cluster);
}

fn each_replica_counts_its_own_requests(cluster: &Https) {
    for number in 1..=3 {
        let replica = replica(cluster, number);
        until("the replica accepts the kubeconfig", SOON, || (replica.get("/api").status == 200).then_some(()));
        for answer in replica.send_all(&vec![Request::get("/api/v1/podtemplates"); number as usize]) {
            answer.json();
        }
    }
    let page = scrape(cluster, "/metrics?replica=all");
    assert_eq!(
        values(&page, "apiserver_request_total", "resource=\"podtemplates\"").iter().map(|count| *count as u64).collect::<Vec<_>>(),
        [1, 2, 3]
    );
    let in_each = [
        ("wheelhouse_replica_up", ""),
        ("kubernetes_build_info", "git_version=\"v1."),
        ("process_cpu_seconds_total", ""),
        ("apiserver_client_certificate_expiration_seconds_count", ""),
        ("wheelhouse_limit", "limit=\"streams\""),
    ];
    for (family, labels) in in_each {
        assert_eq!(values(&page, family, labels).iter().filter(|value| **value > 0.0).count(), 3, "{family}: {page}");
    }
    assert_eq!(sum(&page, "apiserver_client_certificate_expiration_seconds_bucket", "le=\"604800\""), 0, "the service's certificates do not count");
    let memory = sum(&page, "process_resident_memory_bytes", "");
    assert!((1..20 << 20).contains(&memory), "{memory} bytes are the cluster's, not its hosts'");
    assert_eq!(values(&scrape(cluster, "/metrics/slis?replica=all"), "process_start_time_seconds", "replica=").len(), 3);
}

fn a_plain_scrape_keeps_its_labels(kubectl: &Kubectl, cluster: &Https) {
    kubectl.apply(&json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "things.example.com"},
        "spec": {
            "group": "example.com", "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}],
        },
    }));
    let second = replica(cluster, 2);
    until("the resource is served", SOON, || (second.get("/apis/example.com/v1/things").status == 200).then_some(()));
    let page = scrape(&second, "/metrics");
    assert!(page.contains("apiserver_request_sli_duration_seconds_count{verb=\"LIST\",resource=\"podtemplates\",scope=\"cluster\"} 2\n"), "{page}");
    assert!(!page.contains("replica=\"") && values(&page, "apiserver_request_total", "resource=\"things\"").is_empty(), "{page}");
    // Each replica has a cache of its own, so the first one's is still empty for the idle scrape.
    assert!(sum(&scrape(&second, "/metrics?component=apiserver"), "apiserver_request_total", "resource=\"things\"") > 0);
}

fn a_frozen_host_is_down(service: &Service, kubectl: &Kubectl, cluster: &Https) {
    let lease = kubectl.object(&["lease", "kube-scheduler", "-n", "kube-system"]);
    let (host, number) = lease["spec"]["holderIdentity"].as_str().and_then(|holder| holder.split_once('_')).unwrap();
    let other = replica(cluster, if number == "1" { 2 } else { 1 });
    let frozen = service.host(host);
    frozen.signal("STOP").unwrap();
    let page = scrape(&other, "/metrics?component=scheduler");
    frozen.signal("CONT").unwrap();
    assert!(page.contains(&format!("wheelhouse_replica_up{{replica=\"{number}\"}} 0\n")), "{page}");
    assert_eq!(values(&page, "scheduler_pod_scheduling_sli_duration_seconds_count", "").len(), 2, "{page}");
}

#[test]
#[ignore = "takes half a minute"]
fn events_of_a_follower_leave_the_leader_unloaded() {
    let environment = ["WHEELHOUSE_UNLOAD_AFTER_SECONDS", "WHEELHOUSE_PARK_AFTER_SECONDS"].map(|name| (name, "1".to_owned())).into();
    let service = Service::start_with(Options { environment, default_timers: true, ..Options::default() });
    let kubectl = service.tenant("idle").create_cluster("shop");
    kubectl.run(&["create", "configmap", "written"]).ok();
    let (shop, leader) = until("the cluster has three members and a leader", SOON, || {
        let clusters = service.operator().object(&["clusters", "-A"]);
        let shop = clusters["items"].as_array()?.iter().find(|cluster| cluster["metadata"]["name"] == "shop")?.clone();
        let leader = HOSTS.into_iter().find(|host| shop["status"]["leader"] == *host)?;
        (shop["spec"]["members"].as_array()?.len() == 3).then_some((shop, leader))
    });
    let follower = shop["spec"]["members"].as_array().unwrap().iter().find(|member| member["host"] != leader).unwrap();
    let (follower, label) = (replica(&kubectl.https(), follower["replicaID"].as_u64().unwrap()), format!("cluster={}", shop["status"]["clusterID"]));
    // The archive's upload loads the store too.
    until("the write is archived", SOON, || (values(&service.metrics(leader), "wheelhouse_archive_lag_seconds", &label) == [0.0]).then_some(()));
    let read = || {
        until("the follower answers", SOON, || (follower.get("/api/v1/podtemplates").status == 200).then_some(()));
        let is_stored = || HOSTS.iter().all(|host| sum(&service.metrics(host), "wheelhouse_audit_spool_bytes", &label) == 0);
        until("the event is stored and all replicas are unloaded", SOON, || {
            (is_stored() && of_hosts(&service, "wheelhouse_host_replicas_unloaded") == 3).then_some(())
        });
        sum(&service.metrics(leader), "wheelhouse_store_load_seconds_count", "")
    };
    // Each takes five seconds, so they also span the saving of the write's checkpoint.
    let loads = [(); 4].map(|()| read());
    assert_eq!(loads, [loads[0]; 4]);
}
