//! Resizes of a pod's `spec.resources`, on a node whose CFS period is 50 ms.

use std::fs;

use serde_json::{Value, json};
use wheelhouse_tests::Vm;

use crate::workloads::{Cluster, condition, mount, pod};

/// The pod holds 16 MiB in a volume in memory.
pub fn create_pod(cluster: &Cluster) {
    let mut pod = pod("sized", "dd if=/dev/zero of=/data/file bs=1M count=16; sleep 100000");
    mount(&mut pod, json!({"emptyDir": {"medium": "Memory"}}));
    pod["spec"]["containers"][0]["readinessProbe"] = json!({"exec": {"command": ["test", "-f", "/data/file"]}, "periodSeconds": 1});
    pod["spec"]["resources"] = resources("100m", "500m", "64Mi");
    cluster.create(&pod);
}

pub fn pod_level_limits_change_in_place(cluster: &Cluster, node: &Vm) {
    assert_eq!(limits(node, &cluster.ready("pod/sized")), ["25000 50000 67108864"; 2]);
    let larger = resources("200m", "800m", "128Mi");
    resize(cluster, &larger);
    let resized = cluster.wait("pod/sized", "is resized", |pod| pod["status"]["resources"] == larger);
    assert_eq!(limits(node, &resized), ["40000 50000 134217728"; 2]);
    assert_eq!(resized["status"]["allocatedResources"], larger["requests"]);

    resize(cluster, &resources("200m", "300m", "8Mi"));
    let is_waiting = |pod: &Value| condition(pod, "PodResizeInProgress")["message"].to_string().contains(") below current usage");
    let waiting = cluster.wait("pod/sized", "uses too much memory", is_waiting);
    assert_eq!(waiting["status"]["resources"], larger);
    assert_eq!(limits(node, &waiting), ["40000 50000 134217728"; 2]);
}

/// Runs after a restart of the agent, which must not have applied the waiting limit.
pub fn waiting_resize_can_be_reverted(cluster: &Cluster, node: &Vm) {
    let smaller = resources("200m", "300m", "96Mi");
    resize(cluster, &smaller);
    let is_done = |pod: &Value| pod["status"]["resources"] == smaller && condition(pod, "PodResizeInProgress").is_null();
    let resized = cluster.wait("pod/sized", "is resized", is_done);
    assert_eq!(limits(node, &resized), ["15000 50000 100663296"; 2]);
    assert_eq!(resized["status"]["containerStatuses"][0]["restartCount"], 0);
}

fn resources(cpu_request: &str, cpu: &str, memory: &str) -> Value {
    json!({"requests": {"cpu": cpu_request, "memory": "8Mi"}, "limits": {"cpu": cpu, "memory": memory}})
}

fn resize(cluster: &Cluster, resources: &Value) {
    cluster.run(&format!("patch pod sized --subresource=resize -p {}", json!({"spec": {"resources": resources}})));
}

/// CPU quota, period and memory limit of the pod's cgroup and of its container's.
fn limits(node: &Vm, pod: &Value) -> [String; 2] {
    let own = format!("{}/burstable/pod{}", node.cgroup(), pod["metadata"]["uid"].as_str().unwrap());
    let id = pod["status"]["containerStatuses"][0]["containerID"].as_str().unwrap().replace("containerd://", "");
    let files: &[_] = match fs::exists("/sys/fs/cgroup/cgroup.controllers").unwrap() {
        true => &[("", "cpu.max"), ("", "memory.max")],
        false => &[("cpu", "cpu.cfs_quota_us"), ("cpu", "cpu.cfs_period_us"), ("memory", "memory.limit_in_bytes")],
    };
    [own.clone(), format!("{own}/{id}")].map(|cgroup| {
        let read = |(hierarchy, file): &(&str, &str)| fs::read_to_string(format!("/sys/fs/cgroup/{hierarchy}{cgroup}/{file}")).unwrap();
        files.iter().map(read).collect::<String>().trim().replace('\n', " ")
    })
}
