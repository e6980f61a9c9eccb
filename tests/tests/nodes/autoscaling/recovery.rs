//! Suspended clusters and dead nodes.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::json;
use wheelhouse_tests::{Terraform, can_run, until};

use crate::autoscaling::{Demo, TIMEOUT};

#[test]
#[ignore = "slow; make soak runs it"]
fn a_suspended_cluster_stops_its_machines_and_keeps_their_volumes() {
    if !can_run() {
        return;
    }
    let demo = Demo::start("--desired 0 --max 2 --autoscaling --scale-down-delay 2s");
    write_to_a_volume(&demo);
    demo.run("node-group update demo workers --autoscaling");

    demo.run("cluster suspend demo");
    until("the machine is off", TIMEOUT, || (demo.group()["instances"][0]["state"] == "Stopped" && init_process(&demo).is_none()).then_some(()));
    assert_eq!((&demo.group()["ready"], &demo.group()["blockedBy"][0]["reason"]), (&json!(0), &json!("ClusterSuspended")));

    demo.run("cluster resume demo --wait=120s");
    let read = || demo.kubectl.run(&["exec", "deployment/web", "--", "cat", "/data/file"]).out;
    until("the pod reads its file", TIMEOUT, || (read() == "kept\n").then_some(()));
    assert_eq!(demo.await_nodes(1)[0]["metadata"]["name"], "workers-1");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_node_that_stays_not_ready_is_replaced() {
    if !can_run() {
        return;
    }
    let demo = Demo::start("--desired 1 --join-deadline 60s --wait=120s");
    demo.deploy(1, json!({}), json!({}));
    demo.await_ready_pods(1);
    freeze_agent(&demo);

    until("the node is not ready", TIMEOUT, || (demo.group()["instances"][0]["state"] == "NotReady").then_some(()));
    assert!(demo.await_event("ReplacingNotReadyNode").contains("has not been ready for 60 s"));
    until("the pod runs on a new node", TIMEOUT, || demo.list(&["pods"]).into_iter().find(|pod| pod["spec"]["nodeName"] == "workers-2"));
    assert_eq!(demo.await_nodes(1)[0]["metadata"]["name"], "workers-2");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_node_without_a_valid_certificate_returns_and_its_removal_names_the_claim() {
    if !can_run() {
        return;
    }
    let demo = Demo::start("--desired 0 --max 1");
    write_to_a_volume(&demo);
    // What a year without the agent leaves: an old heartbeat, no token and no usable certificate.
    freeze_agent(&demo);
    let status = json!({"status": {"conditions": [{"type": "Ready", "lastHeartbeatTime": "2020-01-01T00:00:00Z"}]}});
    demo.kubectl.run(&["patch", "node", "workers-1", "--subresource=status", "-p", &status.to_string()]).ok();
    demo.kubectl.run(&["delete", "secrets", "-n", "kube-system", "-l", "wheelhouse.dev/node-group"]).ok();
    demo.run("cluster suspend demo");
    until("the machine is off", TIMEOUT, || init_process(&demo).is_none().then_some(()));
    let id = demo.group()["instances"][0]["id"].as_str().unwrap().to_owned();
    fs::remove_file(demo.service.data().join("nodes/machines").join(id).join("state/client.pem")).unwrap();

    demo.run("cluster resume demo --wait=120s");
    let read = || demo.kubectl.run(&["exec", "deployment/web", "--", "cat", "/data/file"]).out;
    until("the pod reads its file", TIMEOUT, || (read() == "kept\n").then_some(()));

    let terraform = Terraform::of(&demo.tenant);
    terraform.configure("resource \"wheelhouse_node_group\" \"a\" {\ncluster = \"demo\"\nname = \"workers\"\nmachines = \"local\"\ndesired = 0\n}");
    terraform.run(&["import", "wheelhouse_node_group.a", "demo/workers"]).ok();
    for mode in ["-destroy=false", "-destroy"] {
        let plan = terraform.run(&["plan", mode]).ok();
        assert!(plan.contains("(default/data)"), "{plan}");
    }
    terraform.run(&["plan", "-out=scale"]).ok();
    terraform.run(&["plan", "-destroy", "-out=destroy"]).ok();
    let metadata = json!({"name": "later", "annotations": {"volume.kubernetes.io/selected-node": "workers-1"}});
    let spec = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
    demo.kubectl.apply(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec}));
    demo.kubectl.run(&["wait", "pvc/later", "--for=jsonpath={.status.phase}=Bound", "--timeout=60s"]).ok();
    // An apply makes the other saved plan stale.
    let state = fs::read(terraform.folder().join("terraform.tfstate")).unwrap();
    for saved in ["scale", "destroy"] {
        let refused = terraform.run(&["apply", saved]);
        assert!(refused.code == 1 && refused.err.contains("volumes of node group"), "a saved plan gives up no later volume: {refused:?}");
        fs::write(terraform.folder().join("terraform.tfstate"), &state).unwrap();
    }
    // Without a terminal, the deletions stop after the warning.
    for command in ["cluster delete demo", "node-group delete demo workers", "node-group scale demo workers --desired 0"] {
        let warning = demo.tenant.run(&Vec::from_iter(command.split(' '))).err;
        assert!(warning.contains("workers-1 (default/"), "{command}: {warning}");
    }
}

/// Starts one node, and a pod that writes `kept` to `/data/file` on the claim `data`.
fn write_to_a_volume(demo: &Demo) {
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}});
    // The class `node-disk` is installed when the first node joins.
    demo.run("node-group scale demo workers --desired 1 --wait=120s");
    demo.kubectl.apply(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": claim}));
    let volumes = json!({"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]});
    demo.deploy(1, volumes, json!({"volumeMounts": [{"name": "data", "mountPath": "/data"}]}));
    demo.await_ready_pods(1);
    demo.kubectl.run(&["exec", "deployment/web", "--", "sh", "-c", "echo kept > /data/file"]).ok();
}

fn freeze_agent(demo: &Demo) {
    let init = init_process(demo).unwrap();
    let children = fs::read_to_string(format!("/proc/{init}/task/{init}/children")).unwrap();
    let agent = children.split_whitespace().next().unwrap();
    assert!(Command::new("kill").args(["-STOP", agent]).status().unwrap().success());
}

/// The process id of the only machine's first process, while it runs.
fn init_process(demo: &Demo) -> Option<u32> {
    let machine: PathBuf = fs::read_dir(demo.service.data().join("nodes/machines")).ok()?.next()?.ok()?.path();
    let id = fs::read_to_string(machine.join("pid")).ok()?.trim().parse().ok()?;
    fs::read_to_string(format!("/proc/{id}/cmdline")).ok()?.contains(machine.file_name()?.to_str()?).then_some(id)
}
