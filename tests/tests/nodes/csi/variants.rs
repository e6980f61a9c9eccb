//! Other kinds of volumes and of drivers.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use tonic::Code;
use wheelhouse_tests::until;
use wheelhouse_tests::workload::{TIMEOUT, condition, mount};

use crate::csi::driver::{Driver, Fault, Options, Step};
use crate::csi::site::{APPEND, DRIVER, Site, claim_spec, pod_on_a, writer};

pub fn ephemeral_and_block_volumes_end_with_their_pod(site: &Site) {
    let mut block = claim_spec(DRIVER);
    block["volumeMode"] = "Block".into();
    let script = "set -e; touch /inline/a /generic/b; if touch /fixed/c; then exit 1; fi; test -b /dev/disk0; echo raw | dd of=/dev/disk0 conv=fsync";
    let mut pod = pod_on_a("scratch", script);
    pod["spec"]["restartPolicy"] = "Never".into();
    pod["spec"]["volumes"] = json!([
        {"name": "inline", "csi": {"driver": DRIVER, "volumeAttributes": {"size": "small"}, "nodePublishSecretRef": {"name": "publish"}}},
        {"name": "fixed", "csi": {"driver": DRIVER, "readOnly": true}},
        {"name": "generic", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec(DRIVER)}}},
        {"name": "block", "ephemeral": {"volumeClaimTemplate": {"spec": block}}}]);
    let container = &mut pod["spec"]["containers"][0];
    container["volumeMounts"] = json!(["inline", "fixed", "generic"].map(|name| json!({"name": name, "mountPath": format!("/{name}")})));
    container["volumeDevices"] = json!([{"name": "block", "devicePath": "/dev/disk0"}]);
    site.cluster.create(&pod);
    wait_success(site, "scratch");

    let [generic, block] = ["scratch-generic", "scratch-block"].map(|claim| site.volume_of(claim));
    assert!(site.driver.directory(&generic).join("b").exists());
    assert!(fs::read(site.driver.directory(&block)).unwrap().starts_with(b"raw\n"));
    let inline = site.driver.wait_call(Step::Publish, |call| call.request["volume_context"]["size"] == "small");
    assert_eq!(
        (&inline.request["volume_context"]["csi.storage.k8s.io/ephemeral"], &inline.request["secrets"]["for"]),
        (&json!("true"), &json!("publish"))
    );
    // A finished pod releases its volumes before it is deleted.
    for volume in [&generic, &block] {
        site.driver.wait_call(Step::Detach, |call| call.volume == *volume);
    }
    site.cluster.run("delete pod scratch");
    assert_eq!(site.driver.steps(&inline.volume), [Step::Publish, Step::Unpublish].map(|step| (step, "a".to_owned())));
    site.driver.wait_call(Step::Delete, |call| call.volume == generic);
}

pub fn pods_share_one_staged_volume(site: &Site) {
    let volume = site.create_writer("first");
    site.wait_starts(&volume, 1);
    let mut reader = pod_on_a("reader", "cat /data/starts && ! touch /data/other");
    mount(&mut reader, json!({"persistentVolumeClaim": {"claimName": "first", "readOnly": true}}));
    reader["spec"]["restartPolicy"] = "Never".into();
    site.cluster.create(&reader);
    wait_success(site, "reader");
    site.cluster.run("delete pod reader");
    site.driver.wait_call(Step::Publish, |call| call.volume == volume && call.request["readonly"] == true);
    let count = |step| site.driver.calls().iter().filter(|call| call.volume == volume && call.step == step).count();
    assert_eq!([Step::Stage, Step::Publish, Step::Unpublish, Step::Unstage].map(count), [1, 2, 1, 0]);
    site.cluster.run("delete pod first");
    assert_eq!([Step::Unpublish, Step::Unstage].map(count), [2, 1]);
}

pub fn an_unmounted_volume_grows_at_its_next_mount(site: &Site) {
    site.request_size("first", "3Mi");
    site.cluster.create(&writer("second", "first"));
    site.cluster.ready("pod/second");
    assert_eq!(site.cluster.kubectl.object(&["pvc/first"])["status"]["capacity"]["storage"], "3Mi");
}

/// Without a change of the pod, so the periodic sync must find the request.
pub fn an_infeasible_expansion_is_reported(site: &Site) {
    site.driver.inject(Step::NodeExpand, Fault::Fail(Code::OutOfRange));
    site.request_size("first", "4Mi");
    let claim =
        site.cluster.wait("pvc/first", "cannot grow", |claim| claim["status"]["allocatedResourceStatuses"]["storage"] == "NodeResizeInfeasible");
    assert!(condition(&claim, "NodeResizeError")["message"].as_str().unwrap().contains("injected failure"));
    assert_eq!(claim["status"]["capacity"]["storage"], "3Mi");
    site.driver.heal(Step::NodeExpand);
}

pub fn a_driver_without_attach_and_stage_republishes(site: &Site) {
    let name = "files.csi.wheelhouse.dev";
    let spec = json!({"requiresRepublish": true, "tokenRequests": [{"audience": ""}], "serviceAccountTokenInSecrets": true});
    let driver =
        Driver::install(&site.cluster, Options { name: name.into(), attach: false, stage: false, mount_group: true, spec, ..Options::default() });
    driver.start(&site.a);
    driver.wait_registered(&site.a).unwrap();
    let mut pod = pod_on_a("files", APPEND);
    mount(&mut pod, json!({"ephemeral": {"volumeClaimTemplate": {"spec": claim_spec(name)}}}));
    pod["spec"]["securityContext"] = json!({"fsGroup": 2000});
    site.cluster.create(&pod);
    site.cluster.ready("pod/files");
    site.cluster.run("annotate pod files sync=now");
    let publishes = || driver.calls().into_iter().filter(|call| call.step == Step::Publish && call.ok).collect::<Vec<_>>();
    let calls = until("the volume is published again", TIMEOUT, || Some(publishes()).filter(|calls| calls.len() > 1));
    assert_eq!(calls[0].request, calls[1].request, "the token is reused");
    assert_eq!((calls[0].field("volume_mount_group"), calls[0].field("staging_target_path")), ("2000", ""));
    assert!(calls[0].request["secrets"]["csi.storage.k8s.io/serviceAccount.tokens"].is_string());
    assert_ne!(std::os::unix::fs::MetadataExt::gid(&driver.directory(&calls[0].volume).metadata().unwrap()), 2000, "the group is the driver's job");
    site.cluster.run("delete pod files");
    assert!(driver.is_idle() && driver.violations().is_empty());

    driver.stop(&site.a);
    site.cluster.wait("csinode/a", "has one driver", |node| node["spec"]["drivers"].as_array().is_some_and(|drivers| drivers.len() == 1));
}

pub fn a_local_device_is_passed_on(site: &Site) {
    let file = site.a.at("disk");
    fs::write(&file, vec![0; 1 << 20]).unwrap();
    let device = LoopDevice::attach(&file);
    let terms = json!([{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["a"]}]}]);
    site.cluster.create(&json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}, "spec": {
        "storageClassName": "disk", "capacity": {"storage": "1Mi"}, "accessModes": ["ReadWriteOnce"], "volumeMode": "Block",
        "local": {"path": device.0}, "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}}));
    let mut claim = claim_spec("disk");
    claim["volumeMode"] = "Block".into();
    let mut pod = pod_on_a("raw", "echo local | dd of=/dev/disk0 conv=fsync");
    pod["spec"]["restartPolicy"] = "Never".into();
    pod["spec"]["volumes"] = json!([{"name": "disk", "ephemeral": {"volumeClaimTemplate": {"spec": claim}}}]);
    pod["spec"]["containers"][0]["volumeDevices"] = json!([{"name": "disk", "devicePath": "/dev/disk0"}]);
    site.cluster.create(&pod);
    wait_success(site, "raw");
    assert!(fs::read(file).unwrap().starts_with(b"local\n"));
}

pub fn a_node_disk_claim_has_statistics(site: &Site) {
    let mut pod = pod_on_a("local", APPEND);
    mount(&mut pod, json!({"ephemeral": {"volumeClaimTemplate": {"spec": claim_spec("node-disk")}}}));
    site.cluster.create(&pod);
    site.cluster.ready("pod/local");
    assert_eq!(site.statistics("local-data")["capacityBytes"], wheelhouse_kubelet::node::machine::space(&site.a.at("state")).size);
}

pub fn an_in_tree_volume_names_its_driver(site: &Site) {
    let mut pod = pod_on_a("iscsi", APPEND);
    mount(&mut pod, json!({"iscsi": {"targetPortal": "disks.invalid", "iqn": "iqn.2001-04.com.example:disk", "lun": 0}}));
    site.cluster.create(&pod);
    site.wait_event("iscsi", "install the CSI driver iscsi.csi.k8s.io");
}

fn wait_success(site: &Site, pod: &str) {
    let has_ended = |pod: &Value| matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
    let ended = site.cluster.wait(&format!("pod/{pod}"), "has ended", has_ended);
    assert_eq!(ended["status"]["phase"], "Succeeded", "{}", site.cluster.kubectl.run(&["logs", pod]).out);
}

struct LoopDevice(String);

impl LoopDevice {
    fn attach(file: &std::path::Path) -> Self {
        let output = Command::new("losetup").args(["--find", "--show"]).arg(file).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        Self(String::from_utf8(output.stdout).unwrap().trim().to_owned())
    }
}

impl Drop for LoopDevice {
    fn drop(&mut self) {
        let _ = Command::new("losetup").args(["--detach", &self.0]).status();
    }
}
