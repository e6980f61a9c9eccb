//! Copies that cannot be made fail with their cause, and harm no pod.

use std::fs;

use serde_json::Value;
use wheelhouse_kinds::core::persistentvolume::disk::Disk;
use wheelhouse_tests::volumes::{Volumes, stateful_set};
use wheelhouse_tests::workload::TIMEOUT;
use wheelhouse_tests::{Vm, holds, until};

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
    cluster.wait("node/vm-1", "reports the old restic", |node| Disk::of(node).is_some_and(|disk| disk.unable.is_some()));
    fails_with("restic 0.12 is too old");
    fs::remove_file(node.at("bin/restic")).unwrap();
    cluster.wait("node/vm-1", "reports its disk", |node| Disk::of(node).is_some_and(|disk| disk.unable.is_none() && disk.capacity_bytes < 128 << 20));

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
    fails_with("it needs a staging copy of");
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

#[test]
fn mirror_gives_way_to_another_mirror_and_to_a_restore() {
    let Some(volumes) = Volumes::start() else { return };
    let cluster = &volumes.cluster;
    // It has room for three of the four: two volumes, and their mirrors.
    let node = volumes.add_node_with_disk("vm-1", "ext4", 192);
    volumes.wheelhouse("cluster settings demo volumeBackups=1d").ok();
    for name in ["db", "logs"] {
        cluster.create(&stateful_set(name, "test -e /data/rows || yes row | head -c 42000000 > /data/rows; touch /tmp/ready; exec sleep 100000"));
        cluster.ready(&format!("pod/{name}-0"));
        volumes.copy(&format!("data-{name}-0"));
    }
    assert_eq!(mirrors(&node), 1);

    let old = cluster.kubectl.object(&["pod/db-0"])["metadata"]["uid"].take();
    volumes.wheelhouse("cluster restore demo --at latest --namespace default --kind pvc/data-db-0 --volumes --yes").ok();
    cluster.wait("pod/db-0", "runs on the restored volume", |pod| pod["metadata"]["uid"] != old && holds(pod, "Ready"));
    let is_deleted = |entry: std::io::Result<fs::DirEntry>| entry.unwrap().file_name().to_string_lossy().starts_with("deleted.");
    until("the replaced files are in the trash", TIMEOUT, || fs::read_dir(node.at("state/volumes")).unwrap().any(is_deleted).then_some(()));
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
