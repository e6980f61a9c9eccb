//! What operators see of a node: metrics, the health port, logs and checkpoints. The same node then shuts down.

use std::fs;
use std::net::TcpListener;

use serde_json::{Value, json};
use wheelhouse_tests::{Request, Vm, until};

use crate::workloads::{Cluster, TIMEOUT, mount, pod, shutdown, watches};

const HEALTH: &str = "127.0.0.1:10248";
const PROXY: &str = "/api/v1/nodes/vm-1/proxy";

/// The series that kubernetes-mixin reads from `/metrics`, except those that need a CSI driver.
const KUBELET: &[&str] = &[
    "kubelet_certificate_manager_client_expiration_renew_errors 0",
    "kubelet_certificate_manager_client_ttl_seconds ",
    "kubelet_certificate_manager_server_ttl_seconds ",
    "kubelet_cgroup_manager_duration_seconds_bucket{operation_type=\"create\"",
    "kubelet_evictions{eviction_signal=\"memory.available\"} 0",
    "kubelet_node_name{node=\"vm-1\"} 1",
    "kubelet_pleg_relist_duration_seconds_bucket{",
    "kubelet_pleg_relist_interval_seconds_bucket{",
    "kubelet_pod_start_duration_seconds_bucket{",
    "kubelet_pod_worker_duration_seconds_bucket{operation_type=\"create\"",
    "kubelet_running_containers{container_state=\"running\"} ",
    "kubelet_running_pods ",
    "kubelet_runtime_operations_duration_seconds_bucket{operation_type=\"run_podsandbox\"",
    "kubelet_runtime_operations_errors_total{operation_type=\"checkpoint_container\"} 1",
    "kubelet_runtime_operations_total{operation_type=\"start_container\"} ",
    "kubelet_server_expiration_renew_errors 0",
    "kubelet_volume_stats_available_bytes{namespace=\"default\",persistentvolumeclaim=\"data\"} ",
    "kubelet_volume_stats_capacity_bytes{",
    "kubelet_volume_stats_inodes{",
    "kubelet_volume_stats_inodes_free{",
    "kubelet_volume_stats_inodes_used{",
    "kubelet_volume_stats_used_bytes{",
    "kubernetes_build_info{git_version=\"v1.",
    "process_cpu_seconds_total ",
    "process_resident_memory_bytes ",
    "rest_client_request_duration_seconds_bucket{",
    "rest_client_requests_total{code=\"200\"",
    "volume_manager_total_volumes{state=\"actual_state_of_world\"} ",
    "volume_manager_total_volumes{state=\"desired_state_of_world\"} ",
];

/// The same for `/metrics/cadvisor`, except disk operations, which depend on the machine's devices.
const CADVISOR: &[&str] = &[
    "container_cpu_cfs_periods_total",
    "container_cpu_cfs_throttled_periods_total",
    "container_cpu_usage_seconds_total",
    "container_memory_cache",
    "container_memory_rss",
    "container_memory_swap",
    "container_memory_working_set_bytes",
    "container_network_receive_bytes_total",
    "container_network_receive_packets_dropped_total",
    "container_network_receive_packets_total",
    "container_network_transmit_bytes_total",
    "container_network_transmit_packets_dropped_total",
    "container_network_transmit_packets_total",
];

#[test]
fn node_is_monitored_and_shuts_down_gracefully() {
    let Some(cluster) = Cluster::start() else { return };
    let mut node = Vm::new(&cluster.lan, "vm-1");
    let squatter = node.namespace.enter(|| TcpListener::bind(HEALTH)).unwrap();
    let orphan = leave_orphan(&node);
    cluster.join(&mut node, shutdown::FLAGS);
    drop(squatter);

    cluster.create(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}));
    cluster.create(&busy_pod());
    shutdown::create_pods(&cluster, &node);
    cluster.ready("pod/busy");
    until("the kubelet serves", TIMEOUT, || (cluster.kubectl.run(&["get", "--raw", &format!("{PROXY}/healthz")]).out == "ok").then_some(()));
    checkpoint_reaches_the_runtime(&cluster);
    dashboards_find_their_series(&cluster);
    events_name_their_container_and_node(&cluster);
    summary_has_volumes(&cluster);
    watches::agent_opens_the_listed_watches(&cluster, "vm-1");
    deployment_with_the_longest_name_gets_a_replica_set(&cluster);
    until("the health port is bound once it is free", TIMEOUT, || node.fetch(HEALTH, "/healthz").ok().filter(|body| body == "ok"));
    assert!(node.fetch(HEALTH, "/pods").is_err());

    until("only the orphan without a mounted volume is removed", TIMEOUT, || {
        let is_refused = fs::read_to_string(node.at("agent.log")).unwrap().contains("failed to remove an orphaned pod directory");
        (is_refused && !node.at("logs/default_gone_plain").exists()).then_some(())
    });
    assert!(orphan.join("data").exists(), "the CSI volume of an orphaned pod stays mounted");

    shutdown::agent_restart_leaves_pods_running(&cluster, &mut node);
    until("the new agent is healthy", TIMEOUT, || node.fetch(HEALTH, "/healthz").ok());
    shutdown::pods_end_by_class(&cluster, &mut node);
}

/// Leaves the directories of two pods that the API does not know. Returns the mount point of one's CSI volume.
fn leave_orphan(node: &Vm) -> std::path::PathBuf {
    let [disk, target] = ["disk", "state/kubelet/pods/mounted/volumes/kubernetes.io~csi/pv/mount"].map(|path| node.at(path));
    for directory in [&disk, &target, &node.at("state/kubelet/pods/plain"), &node.at("logs/default_gone_plain")] {
        fs::create_dir_all(directory).unwrap();
    }
    fs::write(disk.join("data"), "kept").unwrap();
    node.namespace.run("mount", &["--bind", disk.to_str().unwrap(), target.to_str().unwrap()], "");
    target
}

fn busy_pod() -> Value {
    let mut pod = pod("busy", "while :; do :; done");
    mount(&mut pod, json!({"persistentVolumeClaim": {"claimName": "data"}}));
    pod["spec"]["volumes"].as_array_mut().unwrap().push(json!({"name": "scratch", "emptyDir": {}}));
    pod["spec"]["containers"][0]["resources"] = json!({"limits": {"cpu": "100m", "memory": "64Mi"}});
    let mut writer = crate::workloads::container("writer", "dd if=/dev/zero of=/scratch/file bs=1M count=2");
    writer["volumeMounts"] = json!([{"name": "scratch", "mountPath": "/scratch"}]);
    pod["spec"]["initContainers"] = json!([writer]);
    pod
}

/// containerd 1.6 cannot checkpoint, so the most that can be seen here is its refusal.
fn checkpoint_reaches_the_runtime(cluster: &Cluster) {
    let post = |path: &str| cluster.kubectl.https().send(&Request::new("POST", format!("{PROXY}/checkpoint/default/{path}"), ""));
    cluster.run("create clusterrole checkpoint --verb=create --resource=nodes/checkpoint");
    cluster.run("create clusterrolebinding checkpoint --clusterrole=checkpoint --user=kube-apiserver-kubelet-client");
    assert_eq!(["absent/main", "busy/absent", "busy/main?timeout=soon"].map(|path| post(path).status), [404, 404, 400]);
    let refused = post("busy/main");
    assert!(refused.status == 500 && refused.body.contains("checkpointing of default/busy/main failed"), "{refused:?}");
}

fn dashboards_find_their_series(cluster: &Cluster) {
    let page = |path: &str| cluster.run(&format!("get --raw {PROXY}/{path}"));
    let kubelet = until("volumes are measured", TIMEOUT, || Some(page("metrics")).filter(|page| page.contains("persistentvolumeclaim=\"data\"")));
    let missing: Vec<_> = KUBELET.iter().filter(|series| !kubelet.lines().any(|line| line.starts_with(**series))).collect();
    assert!(missing.is_empty(), "{missing:?} in\n{kubelet}");
    let mut families: Vec<&str> = kubelet.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()).collect();
    families.sort_unstable();
    assert!(families.windows(2).all(|pair| pair[0] != pair[1]), "a family appears twice: {families:?}");

    let value = |page: &str, name: &str| {
        let line = page.lines().find(|line| line.starts_with(&format!("{name}{{")) && line.contains("pod=\"busy\""))?;
        line.split(' ').nth(1)?.parse::<f64>().ok()
    };
    let is_throttled = |page: &String| value(page, "container_cpu_cfs_throttled_periods_total").is_some_and(|periods| periods > 0.0);
    let cadvisor = until("the pod is throttled", TIMEOUT, || Some(page("metrics/cadvisor")).filter(is_throttled));
    for name in CADVISOR {
        assert!(value(&cadvisor, name).is_some(), "{name} in\n{cadvisor}");
    }
    let limits = ["spec_memory_limit_bytes", "spec_cpu_quota", "spec_cpu_period", "oom_events_total"];
    assert_eq!(limits.map(|name| value(&cadvisor, &format!("container_{name}"))), [67_108_864.0, 10_000.0, 100_000.0, 0.0].map(Some));
    assert!(value(&cadvisor, "container_last_seen") >= value(&cadvisor, "container_start_time_seconds"));
    let has = |name: &str, labels: &[&str]| cadvisor.lines().any(|line| line.starts_with(name) && labels.iter().all(|label| line.contains(label)));
    assert!(has("container_memory_working_set_bytes{", &["id=\"/\""]), "{cadvisor}");
    assert!(has("container_network_receive_bytes_total{", &["pod=\"busy\"", "/pause:"]), "{cadvisor}");
    assert!(page("metrics/slis").contains("kubernetes_healthcheck{name=\"syncloop\",type=\"healthz\"} 1"));
}

fn events_name_their_container_and_node(cluster: &Cluster) {
    cluster.run("cordon vm-1");
    let wanted = [
        ("busy", "Started", json!("spec.initContainers{writer}")),
        ("busy", "Started", json!("spec.containers{main}")),
        ("vm-1", "Starting", Value::Null),
        ("vm-1", "NodeReady", Value::Null),
        ("vm-1", "NodeNotSchedulable", Value::Null),
    ];
    cluster.wait("events", "has the kubelet's", |list| {
        let of_node = || list["items"].as_array().into_iter().flatten().filter(|event| event["source"]["host"] == "vm-1");
        wanted.iter().all(|(name, reason, path)| {
            of_node()
                .any(|event| event["reason"] == *reason && event["involvedObject"]["name"] == *name && event["involvedObject"]["fieldPath"] == *path)
        })
    });
    cluster.run("uncordon vm-1");
}

fn summary_has_volumes(cluster: &Cluster) {
    let pod = until("the emptyDir counts as ephemeral storage", TIMEOUT, || {
        let summary: Value = serde_json::from_str(&cluster.run(&format!("get --raw {PROXY}/stats/summary"))).unwrap();
        let pod = summary["pods"].as_array()?.iter().find(|pod| pod["podRef"]["name"] == "busy").cloned();
        pod.filter(|pod| pod["ephemeral-storage"]["usedBytes"].as_u64() >= Some(2 << 20))
    });
    let volume = |name: &str| pod["volume"].as_array().unwrap().iter().find(|volume| volume["name"] == name).unwrap();
    assert_eq!(volume("data")["pvcRef"], json!({"name": "data", "namespace": "default"}));
    assert!(volume("data")["capacityBytes"].as_u64() > Some(0), "{pod}");
    assert!(volume("data")["usedBytes"].as_u64().is_some_and(|used| used < 10 << 20), "a claim reports only its own files: {pod}");
    assert_eq!(volume("scratch")["inodesUsed"], 1);
}

fn deployment_with_the_longest_name_gets_a_replica_set(cluster: &Cluster) {
    let (name, template) = ("d".repeat(253), pod("long", "true"));
    cluster.create(&json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {"replicas": 0,
        "selector": {"matchLabels": {"app": "long"}}, "template": {"metadata": template["metadata"], "spec": template["spec"]}}}));
    cluster.wait("replicasets", "has one", |list| list["items"][0].is_object());
}
