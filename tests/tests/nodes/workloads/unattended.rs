//! Maintenance windows, an expiry and a new CA, with real nodes.

use std::collections::BTreeSet;
use std::fs;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_tests::agents::AgentSite;
use wheelhouse_tests::disaster::{burn, until_archived};
use wheelhouse_tests::images;
use wheelhouse_tests::unattended::{approve_agent, expire_in, open_window, operator, task, until_task};
use wheelhouse_tests::workload::{Cluster, TIMEOUT, mount, pod};
use wheelhouse_tests::{Kubectl, Machine, Options, Service, can_run, holds, until};

#[test]
#[ignore = "three minutes of trials; run by `make soak ARGS=unattended`"]
fn window_holds_a_bad_agent_back_from_other_clusters_and_installs_a_good_one_unnoticed() {
    let Some(mut site) = AgentSite::start() else { return };
    let settings = |site: &AgentSite, cluster: &str, minutes: u64| {
        let window = open_window(SystemClock.now().plus(Duration::from_secs(60 * minutes)));
        site.tenant.run(&["cluster", "settings", cluster, "autoUpgrade=agents", &window]).ok();
    };
    let seen = site.under_traffic(|site| {
        let bad = site.offer(b"#!/bin/sh\n[ $1 = --version ] || exit 1\n");
        until("the hosts offer it", TIMEOUT, || operator(&site.cluster.service, &["host", "agents"]).out.contains(&bad).then_some(()));
        settings(site, "demo", 0);
        until_task(&site.tenant, "demo", "agents", "Skipped", "the offered agent is new");
        approve_agent(&site.cluster.service, &bad);
        until("the bad agent has failed", 4 * TIMEOUT, || {
            site.nodes.iter_mut().for_each(|node| {
                if node.agent_ended() {
                    node.start()
                }
            });
            (task(&site.tenant, "demo", "last", "agents")["state"] == "Failed").then_some(())
        });
        site.tenant.run(&["cluster", "create", "other", "--wait"]).ok();
        settings(site, "other", 0);
        until_task(&site.tenant, "other", "agents", "Skipped", "until the operator has looked");
        assert!(operator(&site.cluster.service, &["host", "agents"]).ok().contains("node a: the new agent exited"));
        until("the tenant is notified", TIMEOUT, || site.tenant.run(&["notification", "list"]).out.contains("MaintenanceFailed").then_some(()));

        let good = site.offer_agent("good");
        approve_agent(&site.cluster.service, &good);
        assert_eq!(task(&site.tenant, "demo", "next", "agents")["message"], "upgrades the agents of 2 nodes");
        settings(site, "demo", 5);
        until_task(&site.tenant, "demo", "agents", "Done", "2 nodes");
        until_task(&site.tenant, "other", "agents", "Skipped", "no nodes");
        assert!(site.status()["nodes"].as_array().unwrap().iter().all(|node| node["sha256"] == good.as_str()));
    });
    assert!(seen.sent > 0 && seen.failures.is_empty() && seen.restarted_containers == 0, "{seen:?}");
}

#[test]
fn window_replaces_an_old_machine_and_spares_a_volume_which_only_the_expiry_erases() {
    if !can_run() {
        return;
    }
    let service = Service::start_with(Options { environment: vec![("WHEELHOUSE_NODE_DISK_RESERVE", "1".to_owned())], ..Options::default() });
    let folder = service.data().join("nodes");
    fs::create_dir_all(folder.join("images")).unwrap();
    fs::write(folder.join("images/busybox.tar"), images::busybox()).unwrap();
    let tenant = service.tenant("first");
    tenant.run(&["cluster", "create", "demo", "--wait"]).ok();
    tenant.run(&["node-group", "create", "demo", "workers", "--provider=local", "--desired=2", "--max=3", "--wait"]).ok();
    let kubectl = tenant.kubectl("demo");
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
    kubectl.apply(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": spec}));
    let mut database = pod("db", "sleep 3600");
    mount(&mut database, json!({"persistentVolumeClaim": {"claimName": "data"}}));
    kubectl.apply(&database);
    let database = until("the pod runs", TIMEOUT, || Some(kubectl.object(&["pod", "db"])).filter(|pod| holds(pod, "Ready")));
    let holder = database["spec"]["nodeName"].as_str().unwrap();

    let records = || fs::read_dir(folder.join("machines")).into_iter().flatten().flatten().map(|machine| machine.path().join("machine.json"));
    for path in records() {
        let mut record: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        record["launched"] = (SystemClock.now().as_secs() - 3 * 86_400).into();
        fs::write(path.with_extension("old"), record.to_string()).and_then(|()| fs::rename(path.with_extension("old"), &path)).unwrap();
    }
    // A change of the group makes its controller read the machines now.
    tenant.run(&["node-group", "scale", "demo", "workers", "--desired=2", "--max=4"]).ok();
    let window = open_window(SystemClock.now().plus(Duration::from_secs(4 * 3600)));
    tenant.run(&["cluster", "settings", "demo", "machineMaxAge=2d", &window]).ok();
    let plan = format!("replaces 1 old machine; too old, but kept for their volumes: {holder}");
    until("the next window is announced", TIMEOUT, || (task(&tenant, "demo", "next", "machines")["message"] == plan.as_str()).then_some(()));
    assert_eq!(node_names(&kubectl), ["workers-1", "workers-2"]);

    tenant.run(&["cluster", "settings", "demo", &open_window(SystemClock.now())]).ok();
    until_task(&tenant, "demo", "machines", "Done", &plan.replace("replaces", "replaced"));
    until("the old node is gone", TIMEOUT, || (node_names(&kubectl) == [holder, "workers-3"]).then_some(()));
    assert_eq!(kubectl.object(&["pod", "db"])["metadata"]["uid"], database["metadata"]["uid"]);

    expire_in(&service, &tenant, "demo", 3);
    until("the group is gone", 2 * TIMEOUT, || (service.operator().object(&["nodegroups", "-A"])["items"] == json!([])).then_some(()));
    assert_eq!(records().filter(|path| path.exists()).count(), 0);
}

fn node_names(kubectl: &Kubectl) -> Vec<String> {
    kubectl.run(&["get", "nodes", "-o", "jsonpath={.items[*].metadata.name}"]).out.split_whitespace().map(str::to_owned).collect()
}

#[test]
fn new_ca_locks_old_hosts_out_and_keeps_writes_kubeconfigs_and_pods() {
    let Some((mut cluster, tenant)) = Cluster::start_with_tenant() else { return };
    let node = cluster.add_node("vm-1");
    cluster.create(&pod("web", "sleep 3600"));
    cluster.ready("pod/web");
    tenant.run(&["cluster", "create", "deleted", "--wait"]).ok();
    tenant.run(&["cluster", "delete", "deleted", "--yes", "--wait"]).ok();
    let mut stolen = Machine::enrolled(&cluster.service, "host-d");
    let data = cluster.service.data();
    fs::copy(data.join("host-a/credentials/operator.kubeconfig"), data.join("stolen.kubeconfig")).unwrap();
    // The leader needs a while to read these from the archive.
    for number in 0..30 {
        cluster.create(
            &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": format!("large-{number}")}, "data": {"a": "x".repeat(900_000)}}),
        );
    }
    cluster.run("create configmap last --from-literal=a=b");
    let (containers, owner) = (node.running(), || fs::read_to_string(data.join("archive/wheelhouse/1/service")).unwrap());
    let old_owner = owner();
    until_archived(&cluster.service);
    burn(&mut cluster.service);

    // A node that got an answer before the objects are loaded would stop its pods.
    let client = cluster.kubectl.https();
    let started = Instant::now();
    let statuses = std::thread::scope(|scope| {
        let polling = scope.spawn(|| {
            let mut statuses = BTreeSet::new();
            while !statuses.contains(&200) && started.elapsed() < 2 * TIMEOUT {
                statuses.insert(client.get("/api/v1/namespaces/default/configmaps/last").status);
            }
            statuses
        });
        cluster.service.up_with(&["--recover", "--new-ca"]);
        polling.join().unwrap()
    });
    assert!(statuses.contains(&200) && statuses.iter().all(|status| [0, 200, 503].contains(status)), "{statuses:?}");
    until("the node takes requests", 2 * TIMEOUT, || (cluster.kubectl.run(&["exec", "web", "--", "true"]).code == 0).then_some(()));
    assert_eq!(node.running(), containers);
    tenant.run(&["cluster", "undelete", "deleted", "--wait"]).ok();
    until_archived(&cluster.service);
    assert_ne!(owner(), old_owner);

    let old_operator = Kubectl::with_kubeconfig(data.join("stolen.kubeconfig")).https();
    let system = cluster.service.operator().https();
    assert_eq!(system.get("/apis/fleet.wheelhouse.dev/v1/hosts").status, 200);
    assert_ne!(system.with_certificate_of(&old_operator).get("/apis/fleet.wheelhouse.dev/v1/hosts").status, 200);
    stolen.run();
    until("the old host is refused", TIMEOUT, || cluster.service.log("host-d").contains("failed to send a heartbeat").then_some(()));
    let hosts = cluster.service.operator().run(&["get", "hosts", "-o", "name"]).ok();
    assert!(!hosts.contains("host-d"), "{hosts}");
    stolen.kill();

    burn(&mut cluster.service);
    cluster.service.up_with(&["--recover"]);
    until("a later recovery has the write", TIMEOUT, || (cluster.kubectl.run(&["get", "configmap", "last"]).code == 0).then_some(()));
    until_archived(&cluster.service);
}
