//! Backups of a whole service: restores, clones, undeletes, and a recovery after every host is lost.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod faults;
mod minio;
mod moves;
mod s3;
mod stops;
mod story;
mod upload_wait;

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rustix::fs::{CWD, RenameFlags, renameat_with};
use serde_json::{Value, json};
use wheelhouse_tests::disaster::{burn, until_archived};
use wheelhouse_tests::{Kubectl, Service, holds, until};

const SOON: Duration = Duration::from_secs(120);

/// Retries, because a cluster may be electing a leader.
fn set(kubectl: &Kubectl, name: &str, value: &str) {
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}, "data": {"value": value}});
    until("the write succeeds", SOON, || (kubectl.feed(&["apply", "-f", "-"], &object.to_string()).code == 0).then_some(()));
}

/// `None` if the ConfigMap does not exist. Waits while the cluster does not answer.
fn get(kubectl: &Kubectl, name: &str) -> Option<String> {
    until("the cluster answers", SOON, || {
        let ran = kubectl.run(&["get", "configmap", name, "--ignore-not-found", "-o", "jsonpath={.data.value}"]);
        (ran.code == 0).then(|| Some(ran.out).filter(|value| !value.is_empty()))
    })
}

fn revision(kubectl: &Kubectl) -> u64 {
    let list = until("the cluster answers", SOON, || Some(kubectl.run(&["get", "--raw", "/api/v1/namespaces"])).filter(|ran| ran.code == 0));
    list.json()["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap()
}

/// The present as a moment. A revision is exact however late a replica notes its time.
fn now(kubectl: &Kubectl) -> String {
    revision(kubectl).to_string()
}

/// The operator's view of a cluster.
fn object(service: &Service, name: &str) -> Value {
    let clusters = service.operator().object(&["clusters", "-A"]);
    clusters["items"].as_array().into_iter().flatten().find(|cluster| cluster["metadata"]["name"] == name).cloned().unwrap_or_default()
}

fn until_ready(service: &Service, name: &str) {
    until(&format!("{name} is ready"), SOON, || holds(&object(service, name), "Ready").then_some(()));
}

/// Runs `work` while every request to the archive fails.
fn during_outage<T>(service: &Service, work: impl FnOnce() -> T) -> T {
    until_archived(service);
    let (folder, aside) = (service.data().join("archive"), service.data().join("aside"));
    std::fs::rename(&folder, &aside).unwrap();
    // A host may create the folder again in between.
    until("a file is in the folder's place", SOON, || std::fs::write(&folder, "").map_err(|_| std::fs::remove_dir_all(&folder)).ok());
    let result = work();
    // In one step: hosts would take a half-filled folder for a bucket that has lost objects.
    renameat_with(CWD, &aside, CWD, &folder, RenameFlags::EXCHANGE).unwrap();
    std::fs::remove_file(aside).unwrap();
    result
}

/// Retries, because hosts write to one of the folders meanwhile.
fn copy_into(from: &Path, to: &Path) {
    until("the folder is copied", SOON, || Command::new("cp").arg("-aT").args([from, to]).status().unwrap().success().then_some(()));
}
