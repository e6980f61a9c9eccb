//! A node's disk fills up. Whatever fills it goes, and a bystander stays.

use std::fs;

use serde_json::{Value, json};
use wheelhouse_tests::{Vm, until};

use crate::workloads::{Cluster, TIMEOUT, mount, pod, registry};

#[test]
#[ignore = "slow; make soak runs it"]
fn pod_that_fills_the_disk_through_an_empty_dir_is_evicted() {
    evicts_only("dd if=/dev/zero of=/data/file bs=1M", "ephemeral-storage");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn pod_that_fills_the_disk_with_logs_is_evicted() {
    evicts_only("busybox yes $(seq 500)", "ephemeral-storage");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn pod_that_uses_up_the_inodes_is_evicted() {
    evicts_only("cd /data; seq 100000 | busybox xargs touch 2> /dev/null", "inodes");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn unused_images_are_removed_and_no_pod_is_evicted() {
    let Some(cluster) = Cluster::start() else { return };
    let node = node_with_a_bystander(&cluster);
    registry::start(&node);
    let mut large = pod("large", "true");
    large["spec"]["restartPolicy"] = "Never".into();
    large["spec"]["containers"][0]["image"] = format!("{}/large:1", registry::ADDRESS).into();
    cluster.create(&large);
    cluster.wait("pod/large", "succeeds", |pod| pod["status"]["phase"] == "Succeeded");
    cluster.run("delete pod large");

    // A file that belongs to no pod takes all but a megabyte.
    let space = wheelhouse_kubelet::node::machine::space(&node.at("state"));
    fs::write(node.at("state/filler"), vec![1; usize::try_from(space.available).unwrap() - (1 << 20)]).unwrap();
    until("the pressure ends", TIMEOUT, || agent_log(&node).contains("reclaimed enough disk space").then_some(()));
    assert_evictions(&cluster, &node, 0);
    assert!(!node.ctr(&["images", "list", "--quiet"]).contains("/large:"));
}

#[test]
#[ignore = "slow; make soak runs it"]
fn oldest_deleted_volume_is_erased_and_no_pod_is_evicted() {
    let Some(cluster) = Cluster::start() else { return };
    let node = node_with_a_bystander(&cluster);
    let [older, newer] = ["older", "newer"].map(|name| {
        cluster.create(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}));
        let mut writer = pod(name, "dd if=/dev/zero of=/data/file bs=1M count=40");
        writer["spec"]["restartPolicy"] = "Never".into();
        mount(&mut writer, json!({"persistentVolumeClaim": {"claimName": name}}));
        cluster.create(&writer);
        cluster.wait(&format!("pod/{name}"), "succeeds", |pod| pod["status"]["phase"] == "Succeeded");
        let volume = cluster.run(&format!("get pvc {name} -o jsonpath={{.spec.volumeName}}"));
        cluster.run(&format!("delete pod/{name} pvc/{name}"));
        cluster.wait(&format!("pv/{volume}"), "is deleted", Value::is_null);
        volume
    });

    let space = wheelhouse_kubelet::node::machine::space(&node.at("state"));
    fs::write(node.at("state/filler"), vec![1; usize::try_from(space.available).unwrap() - (1 << 20)]).unwrap();
    until("an event names it", TIMEOUT, || cluster.run("get events --field-selector reason=VolumeErasedEarly").contains(&older).then_some(()));
    cluster.wait("node/vm-1", "keeps the other", |node| node["metadata"]["annotations"]["storage.wheelhouse.dev/deleted-volumes"] == newer);
    assert_evictions(&cluster, &node, 0);
}

fn evicts_only(script: &str, resource: &str) {
    let Some(cluster) = Cluster::start() else { return };
    let node = node_with_a_bystander(&cluster);
    let mut hog = pod("hog", &format!("until test -f /go; do sleep 0.1; done; {script}; sleep 100000"));
    mount(&mut hog, json!({"emptyDir": {}}));
    cluster.create(&hog);
    cluster.ready("pod/hog");
    until("the pod is told to begin", TIMEOUT, || (cluster.kubectl.run(&["exec", "hog", "--", "touch", "/go"]).code == 0).then_some(()));
    let evicted = cluster.wait("pod/hog", "is evicted", |pod| pod["status"]["reason"] == "Evicted");
    let message = evicted["status"]["message"].as_str().unwrap();
    assert!(message.starts_with(&format!("The node was low on resource: {resource}.")), "{message}");
    assert!(cluster.run("get events --field-selector reason=EvictionThresholdMet").contains(&format!("Attempting to reclaim {resource}")));
    until("the space is free again", TIMEOUT, || {
        let space = wheelhouse_kubelet::node::machine::space(&node.at("state"));
        (space.available > space.size / 2 && space.inodes_free > space.inodes / 2).then_some(())
    });
    assert_evictions(&cluster, &node, 1);
}

/// State and logs share one small disk.
pub fn node_with_a_bystander(cluster: &Cluster) -> Vm {
    let mut node = Vm::new(&cluster.lan, "vm-1");
    let [state, logs, logs_on_disk] = ["state", "logs", "state/logs"].map(|path| node.at(path).display().to_string());
    fs::create_dir(&state).unwrap();
    node.namespace.run("mount", &["-t", "tmpfs", "-o", "size=2000m,nr_inodes=5000", "tmpfs", &state], "");
    [&logs, &logs_on_disk].iter().for_each(|directory| fs::create_dir(directory).unwrap());
    node.namespace.run("mount", &["--bind", &logs_on_disk, &logs], "");
    cluster.join(&mut node, &[]);
    // `join` refuses a disk this small.
    node.namespace.run("mount", &["-o", "remount,size=200m", &state], "");
    let mut settings: Value = serde_json::from_slice(&fs::read(node.at("state/node.json")).unwrap()).unwrap();
    settings["diskReserve"] = 10.into();
    node.kill_agent();
    fs::write(node.at("state/node.json"), settings.to_string()).unwrap();
    node.start();
    // More bytes than a pod with many empty files has.
    cluster.create(&pod("bystander", "dd if=/dev/zero of=/file bs=1M count=5; sleep 100000"));
    cluster.ready("pod/bystander");
    node
}

fn assert_evictions(cluster: &Cluster, node: &Vm, evictions: usize) {
    assert_eq!(agent_log(node).matches("evicting a pod").count(), evictions);
    assert_eq!(cluster.ready("pod/bystander")["status"]["containerStatuses"][0]["restartCount"], 0);
}

fn agent_log(node: &Vm) -> String {
    fs::read_to_string(node.at("agent.log")).unwrap()
}
