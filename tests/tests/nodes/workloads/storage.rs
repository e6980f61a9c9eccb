//! The default StorageClass, from a StatefulSet's first claim to its deletion.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use serde_json::{Value, json};
use wheelhouse_tests::{Request, Vm, until};

use crate::workloads::{Cluster, TIMEOUT, container, mount, pod};

#[test]
fn volume_content_is_deleted_only_with_its_claim() {
    let Some(cluster) = Cluster::start() else { return };
    cluster.create(&stateful_set());
    cluster.wait("pvc/data-db-0", "exists before any node or class", |claim| !claim.is_null());
    let mut node = cluster.add_node("vm-1");
    cluster.ready("pod/db-0");
    let volume = cluster.run("get pvc data-db-0 -o jsonpath={.spec.volumeName}");
    let file = node.at("state/volumes").join(&volume).join("starts");
    let started = |times: usize| until("the pod writes", TIMEOUT, || (fs::read_to_string(&file).ok()?.lines().count() == times).then_some(()));
    started(1);
    node_cannot_manage_volumes(&cluster, &node, &volume);
    let image = until("the agent has counted its start", TIMEOUT, || fs::read_to_string(node.at("state/generation.json")).ok());
    agent_restart_keeps_permissions(&cluster, &mut node, &file);
    earlier_image_is_refused(&cluster, &mut node, &image);
    second_pod_changes_no_files(&cluster, &node, &volume, &file);

    cluster.run("delete storageclass node-disk");
    leave_keeps_data(&cluster, &mut node);
    cluster.join(&mut node, &[]);
    started(2);
    assert_eq!(cluster.run("get storageclass -o name"), "", "a new node does not bring the class back");

    cluster.run("delete statefulset/db pod/db-0 --ignore-not-found");
    assert!(file.exists());
    cluster.run("delete pvc data-db-0");
    cluster.wait(&format!("pv/{volume}"), "is deleted", Value::is_null);
    let entries = || fs::read_dir(node.at("state/volumes")).unwrap().count();
    assert!(!file.exists() && entries() == 1, "the volume is in the trash");
    cluster.run(&format!("annotate node vm-1 erase.volumes.wheelhouse.dev/{volume}=true"));
    cluster.wait("node/vm-1", "has erased it", |node| !node["metadata"]["annotations"].to_string().contains(&volume));
    assert_eq!(entries(), 0);
}

pub fn stateful_set() -> Value {
    let mut pod = pod("db", "umask 077; echo started >> /data/starts; sleep 100000");
    mount(&mut pod, json!({}));
    pod["spec"]["volumes"] = json!([]);
    pod["spec"]["securityContext"] = json!({"runAsUser": 999, "fsGroup": 2000});
    let claim = json!({"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": {"selector": {"matchLabels": {"app": "db"}},
        "template": {"metadata": pod["metadata"], "spec": pod["spec"]}, "volumeClaimTemplates": [claim]}})
}

fn node_cannot_manage_volumes(cluster: &Cluster, node: &Vm, volume: &str) {
    let mut api = cluster.kubectl.https();
    api.certificate = Some((node.at("state/client.pem"), node.at("state/client.pem")));
    let path = format!("/api/v1/persistentvolumes/{volume}");
    assert_eq!(api.get(&path).status, 200);
    assert_eq!(api.get("/api/v1/persistentvolumes").status, 403);
    assert_eq!(api.send(&Request::new("DELETE", &path, "")).status, 403);
}

fn agent_restart_keeps_permissions(cluster: &Cluster, node: &mut Vm, file: &Path) {
    node.kill_agent();
    node.start();
    // An ephemeral container starts only after the new agent has set up the pod's volumes.
    cluster.run(&format!("debug db-0 --profile=baseline --image={} -- true", wheelhouse_tests::images::BUSYBOX));
    cluster.wait("pod/db-0", "is adopted", |pod| pod["status"]["ephemeralContainerStatuses"][0]["containerID"].is_string());
    let metadata = fs::metadata(file).unwrap();
    assert_eq!((metadata.uid(), metadata.gid(), metadata.mode() & 0o777), (999, 2000, 0o600));
}

/// `image` is the generation that the disk had before the agent's last start.
fn earlier_image_is_refused(cluster: &Cluster, node: &mut Vm, image: &str) {
    let (path, annotation) = (node.at("state/generation.json"), "node.wheelhouse.dev/generation");
    cluster.wait("node/vm-1", "has a later generation", |node| node["metadata"]["annotations"][annotation].as_str().is_some_and(|now| now != image));
    node.kill_agent();
    let latest = fs::read(&path).unwrap();
    fs::write(&path, image).unwrap();
    node.start();
    until("the agent refuses to start", TIMEOUT, || node.agent_ended().then_some(()));
    assert!(fs::read_to_string(node.at("agent.log")).unwrap().contains("this disk is an earlier image of node vm-1"));
    fs::write(&path, latest).unwrap();
    node.start();
}

/// The pod also has volumes that it does not use, until an ephemeral container does.
fn second_pod_changes_no_files(cluster: &Cluster, node: &Vm, volume: &str, file: &Path) {
    cluster.run(&format!("annotate pv {volume} pv.beta.kubernetes.io/gid=4000"));
    let mut backup = pod("backup", "id -G > /data/groups; sleep 100000");
    let claim = json!({"claimName": "data-db-0"});
    mount(&mut backup, json!({"persistentVolumeClaim": claim}));
    let unused = [json!({"name": "late", "persistentVolumeClaim": claim}), json!({"name": "inline", "csi": {"driver": "absent.example"}})];
    backup["spec"]["volumes"].as_array_mut().unwrap().extend(unused);
    backup["spec"]["securityContext"] = json!({"fsGroup": 3000});
    cluster.create(&backup);
    let uid = cluster.ready("pod/backup")["metadata"]["uid"].as_str().unwrap().to_owned();
    let for_velero = node.at(&format!("state/kubelet/pods/{uid}/volumes/kubernetes.io~local-volume/{volume}"));
    until("the pod has the volume's group", TIMEOUT, || fs::read_to_string(for_velero.join("groups")).ok().filter(|ids| ids.contains("4000")));

    let mut debugger = container("debugger", "touch /late/debugged");
    debugger["volumeMounts"] = json!([{"name": "late", "mountPath": "/late"}]);
    let patch = json!({"spec": {"ephemeralContainers": [debugger]}}).to_string();
    cluster.kubectl.run(&["patch", "pod/backup", "--subresource=ephemeralcontainers", "-p", &patch]).ok();
    until("the ephemeral container writes", TIMEOUT, || for_velero.join("debugged").exists().then_some(()));

    cluster.run("delete pod backup");
    assert!(!for_velero.exists());
    let metadata = fs::metadata(file).unwrap();
    assert_eq!((metadata.gid(), metadata.mode() & 0o777), (2000, 0o600));
}

/// Also covers a volume that a CSI driver has staged below the kubelet's directory.
fn leave_keeps_data(cluster: &Cluster, node: &mut Vm) {
    let [disk, staged] = ["disk", "state/kubelet/plugins/globalmount"].map(|path| node.at(path));
    fs::create_dir_all(disk.join("content")).unwrap();
    fs::create_dir_all(&staged).unwrap();
    node.namespace.run("mount", &["--bind", disk.to_str().unwrap(), staged.to_str().unwrap()], "");
    let output = node.leave(&[]).ok();
    assert!(output.contains("kept the persistent volumes"), "{output}");
    assert!(disk.join("content").exists());
    assert_eq!(fs::read_dir(node.at("state")).unwrap().map(|entry| entry.unwrap().file_name()).collect::<Vec<_>>(), ["volumes"]);
    cluster.wait("node/vm-1", "is deleted", Value::is_null);
}
