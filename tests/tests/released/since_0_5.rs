//! What the data holds since release 0.5.0: the cluster `later` with its settings, its window, a reservation and a volume's copy.

use std::process::Command;

use serde_json::{Value, json};
use wheelhouse_base::release::Release;
use wheelhouse_kinds::fleet::Host;
use wheelhouse_kinds::fleet::annotations::MACHINE;
use wheelhouse_tests::{Ran, until};

use super::clients::Kubectl;
use super::saved::{Saved, TIMEOUT};

pub fn additions_are_kept(saved: &Saved) {
    let later = saved.new_kubectl("later");
    settings_are_in_effect(saved, &later);
    window_and_reservation_are_kept(saved);
    copy_of_a_lost_node_has_its_file(saved, &later);
}

fn settings_are_in_effect(saved: &Saved, later: &Kubectl) {
    let (listed, stored) = (saved.wheelhouse(&["cluster", "settings", "later"]).ok(), saved.text("later.settings"));
    // The file has the first two words of each row.
    let rows: Vec<String> = listed.lines().map(|row| Vec::from_iter(row.split_whitespace().take(2)).join(" ")).collect();
    assert!(stored.contains("schedulerScoring MostAllocated"), "{stored}");
    assert_eq!(Vec::from_iter(stored.lines().filter(|line| !rows.iter().any(|row| row == line))), [""; 0], "{listed}");

    later.run(&["create", "service", "clusterip", "both", "--tcp=80"]).ok();
    let patch = json!({"spec": {"ipFamilyPolicy": "RequireDualStack"}}).to_string();
    let service = later.run(&["patch", "service/both", "--patch", &patch, "-o", "json"]).json();
    assert_eq!(service["spec"]["ipFamilies"], json!(["IPv4", "IPv6"]));
}

fn window_and_reservation_are_kept(saved: &Saved) {
    let plan = saved.wheelhouse(&["cluster", "maintenance", "later"]).ok();
    assert!(["Window: Sat 02:00-06:00 Europe/Berlin", "Next window: ", "agents", "machines"].iter().all(|part| plan.contains(part)), "{plan}");

    // Check the hosts' reports, because the Cluster's condition may still be the saved one.
    let operator = Kubectl::new(saved.path("data/system.kubeconfig"));
    until("each host of this build reserves the memory", TIMEOUT, || {
        let hosts: Vec<Host> = serde_json::from_value(operator.run(&["get", "hosts", "-o", "json"]).json()["items"].take()).ok()?;
        let reserved =
            |host: &Host| MACHINE.get(&host.metadata).filter(|_| host.release() == Some(Release::CURRENT))?["memoryReservedBytes"].as_u64();
        (hosts.iter().map(reserved).eq([Some(128 << 20); 3])).then_some(())
    });
}

/// Asks for the copy as a node does, and then lets restic read it.
fn copy_of_a_lost_node_has_its_file(saved: &Saved, later: &Kubectl) {
    let copies = saved.wheelhouse(&["cluster", "backups", "later", "--volumes", "default/data-db-0", "-o", "json"]).json();
    let id = text(&copies["items"][0]["id"]);
    let claim = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "restored", "annotations": {"volume.kubernetes.io/selected-node": "reader"}},
        "spec": {
            "storageClassName": "none",
            "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1Gi"}},
            "dataSourceRef": {"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": id},
        },
    });
    let disk = json!({"storage.wheelhouse.dev/disk": json!({"availableBytes": 1 << 30}).to_string()});
    let metadata = json!({"name": "reader", "labels": {"storage.wheelhouse.dev/node-disk": "true"}, "annotations": disk});
    let create = |object: Value| {
        let manifest = saved.path("restored.json");
        std::fs::write(&manifest, object.to_string()).expect("the manifest is written");
        later.run(&["create", "-f", &manifest.display().to_string(), "-o", "jsonpath={.metadata.uid}"]).ok()
    };
    create(json!({"apiVersion": "v1", "kind": "Node", "metadata": metadata}));
    let uid = create(claim);
    let begin = format!("/wheelhouse/volumes/restore/pvc-{uid}/begin");
    let source = later.run(&["--as=system:node:reader", "--as-group=system:nodes", "create", "--raw", &begin, "-f", "/dev/null"]).json();

    let repository = saved.path("data/archive/wheelhouse/1/volumes").join(Vec::from_iter(id.split('.').take(3)).join("/"));
    let mut restic = Command::new("restic");
    restic.args(["--no-cache", "--no-lock", "dump", text(&source["snapshot"]), "/volume/table"]);
    restic.env("RESTIC_REPOSITORY", repository).env("RESTIC_PASSWORD", text(&source["password"]));
    assert_eq!(Ran::of_output(restic.output().expect("restic runs")).ok(), "rows\n");
}

fn text(value: &Value) -> &str {
    value.as_str().expect("the field is a string")
}
