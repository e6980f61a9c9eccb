//! The undo of a deleted namespace brings back the files of its volumes.

use std::fs;

use serde_json::Value;
use wheelhouse_tests::{Lan, Options, Service, can_run, until};

use crate::workloads::{Cluster, TIMEOUT, storage};

#[test]
fn printed_undo_of_a_namespace_brings_back_a_stateful_sets_files() {
    let Some(lan) = can_run().then(Lan::new) else { return };
    let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
    let tenant = service.tenant("undo");
    tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
    let join_command = tenant.run(&["node-token", "create", "demo", "-o", "json"]).json()["joinCommand"].as_str().unwrap().to_owned();
    let cluster = Cluster { kubectl: tenant.kubectl("demo"), join_command, service, lan };
    let node = cluster.add_node("vm-1");
    cluster.run("create namespace shop");
    cluster.run("config set-context --current --namespace=shop");
    cluster.create(&storage::stateful_set());
    cluster.ready("pod/db-0");
    let volume = cluster.run("get pvc data-db-0 -o jsonpath={.spec.volumeName}");
    let file = node.at("state/volumes").join(&volume).join("starts");
    let started = |times: usize| until("the pod appends", TIMEOUT, || (fs::read_to_string(&file).ok()?.lines().count() == times).then_some(()));
    started(1);

    cluster.run("delete namespace shop");
    cluster.wait(&format!("pv/{volume}"), "is deleted", Value::is_null);
    assert!(!file.exists());
    let printed = until("the audit log has the deletion", TIMEOUT, || {
        let ran = tenant.run(&["cluster", "audit", "demo", "--verb", "delete", "--resource", "namespaces", "--clients"]);
        ran.out.lines().chain(ran.err.lines()).find(|line| line.trim_start().starts_with("wheelhouse cluster restore")).map(str::to_owned)
    });
    let undo: Vec<&str> = printed.split_whitespace().skip(1).collect();
    let preview = tenant.run(undo.strip_suffix(&["--yes"]).unwrap()).ok();
    assert!(preview.contains("its data still exists on node vm-1"), "{preview}");
    tenant.run(&undo).ok();
    started(2);
    let order = format!("copy.volumes.wheelhouse.dev/{volume}");
    cluster.wait("node/vm-1", "has an empty trash", |node| !node["metadata"]["annotations"].to_string().replace(&order, "").contains(&volume));
}
