//! Copies that cannot be made fail with their cause, and harm no pod.

use std::fs;

use serde_json::Value;
use wheelhouse_tests::volumes::{Volumes, stateful_set};
use wheelhouse_tests::workload::TIMEOUT;
use wheelhouse_tests::{Vm, until};

use super::kills::is_frozen;
use crate::workloads::install_script;

#[test]
fn failed_copy_names_its_cause_and_a_full_disk_loses_only_the_mirror() {
    let Some(volumes) = Volumes::start() else { return };
    let cluster = &volumes.cluster;
    let node = volumes.add_node_with_disk("vm-1", "ext4", 128);
    cluster.create(&stateful_set("db", "head -c 20000000 /dev/urandom > /data/rows; touch /tmp/ready; exec sleep 100000"));
    cluster.ready("pod/db-0");
    let fails_with = |cause: &str| {
        let ran = volumes.wheelhouse("cluster backup-volumes demo --wait");
        assert!(ran.code != 0 && ran.err.contains(cause), "{}{}", ran.out, ran.err);
    };

    install_script(&node, "restic", "echo restic 0.12.1 compiled with go1.15");
    fails_with("restic 0.12 is too old");
    fs::remove_file(node.at("bin/restic")).unwrap();

    set_quota(&volumes, "10Mi");
    fails_with("the cluster's copies exceed its quota of 10Mi");
    set_quota(&volumes, "1Gi");

    volumes.wheelhouse("cluster settings demo volumeBackups=1d").ok();
    volumes.copy("data-db-0");
    let unchanged = volumes.copy("data-db-0");
    assert!(unchanged["uploadedBytes"].as_u64().unwrap() < 10_000 && unchanged["bytes"] == 20_000_000, "{unchanged}");

    assert_eq!(mirrors(&node), 1);
    cluster.kubectl.run(&["exec", "db-0", "--", "sh", "-c", "cat /dev/zero > /data/filler; true"]).ok();
    until("the mirror is removed", TIMEOUT, || (mirrors(&node) == 0).then_some(()));
    fails_with("has no room for it");
    assert!(mirrors(&node) == 0 && !is_frozen(&node));
    assert_eq!(cluster.ready("pod/db-0")["status"]["containerStatuses"][0]["restartCount"], 0);

    let listed = volumes.wheelhouse("cluster backups demo --volumes -o json").json();
    assert_eq!(listed["items"][0]["lastCopy"], unchanged);
    until("the metric counts it", TIMEOUT, || {
        let page = cluster.run("get --raw /metrics?replica=all");
        page.lines().any(|line| line.starts_with("wheelhouse_volume_copies_behind") && line.ends_with(" 1")).then_some(())
    });
    cluster.run("annotate pvc data-db-0 storage.wheelhouse.dev/backup=off");
    fails_with("no node-disk volumes to copy");
    super::wait_for_condition(&volumes, "True");
}

fn mirrors(node: &Vm) -> usize {
    fs::read_dir(node.at("state/volumes"))
        .unwrap()
        .filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().starts_with("mirror."))
        .count()
}

/// Returns once every replica has it.
fn set_quota(volumes: &Volumes, quota: &str) {
    let (operator, key) = (volumes.cluster.service.operator(), "settings.fleet.wheelhouse.dev/volumeBackupQuota");
    let clusters = operator.run(&["get", "clusters", "-A", "-o", "json"]).json();
    let demo = clusters["items"].as_array().unwrap().iter().find(|cluster| cluster["metadata"]["name"] == "demo").unwrap();
    operator.run(&["annotate", "--overwrite", "-n", demo["metadata"]["namespace"].as_str().unwrap(), "cluster/demo", &format!("{key}={quota}")]).ok();
    for host in ["host-a", "host-b", "host-c"] {
        let has_it = |file: &std::path::Path| fs::read_to_string(file).is_ok_and(|text| text.contains(quota));
        let folder = volumes.cluster.service.data().join(host).join("replicas");
        until("the host has stored the quota", TIMEOUT, || {
            fs::read_dir(&folder).unwrap().any(|file| has_it(&file.unwrap().path())).then_some(Value::Null)
        });
    }
}
