//! `wheelhouse image`, from an archive to a pod on each node.

use std::fs;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use wheelhouse_node::image::{self, Content, File};
use wheelhouse_tests::{Ran, Tenant, Vm, images, until};

use crate::workloads::{Cluster, TIMEOUT, pod};

const SHOP: &str = "docker.io/library/shop:1";

#[test]
fn a_loaded_image_runs_on_each_node_until_a_second_build_replaces_it() {
    let Some((cluster, tenant)) = Cluster::start_with_tenant() else { return };
    let mut first = Vm::new(&cluster.lan, "vm-1");
    fs::create_dir_all(first.at("state/images")).unwrap();
    fs::write(first.at("state/images/ignored.tar.gz"), "").unwrap();
    cluster.join(&mut first, &[]);
    let mut second = cluster.add_node("vm-2");
    let skipped = || cluster.run("get events --field-selector reason=InvalidImageArchive");
    until("an event names the compressed archive", TIMEOUT, || skipped().contains("ignored.tar.gz: it is compressed").then_some(()));

    let file = first.at("shop.tar").display().to_string();
    fs::write(&file, build("one")).unwrap();
    assert_eq!(rows(&tenant, &["load", "demo", &file], "result"), ["vm-1 loaded", "vm-2 loaded"]);
    assert_eq!(rows(&tenant, &["load", "demo", &file], "result"), ["vm-1 unchanged", "vm-2 unchanged"]);
    assert_eq!(["vm-1", "vm-2"].map(|node| version_in_new_pod(&cluster, &format!("old-{node}"), node)), ["one", "one"]);

    fs::write(&file, build("two")).unwrap();
    let mut compressor = Command::new("xz").args(["-0", "--stdout", &file]).stdout(Stdio::piped()).spawn().unwrap();
    let piped = tenant.command(&["image", "load", "demo", "-", "--nodes=vm-1"]).stdin(compressor.stdout.take().unwrap()).output().unwrap();
    let piped = Ran::of_output(piped);
    assert!(piped.code == 0 && piped.err.contains("vm-1: 0 % of ") && piped.out.lines().count() == 2, "{piped:?}");
    assert!(compressor.wait().unwrap().success());
    assert_eq!(["vm-1", "vm-2"].map(|node| version_in_new_pod(&cluster, &format!("new-{node}"), node)), ["two", "one"]);
    assert_eq!(cluster.ready("pod/old-vm-1")["status"]["containerStatuses"][0]["restartCount"], 0);

    refusals_name_their_cause_and_change_nothing(&tenant, &file);
    first.kill_agent();
    first.start();
    assert_eq!(rows(&tenant, &["list", "demo"], "name"), ["vm-1", "vm-2"].map(|node| format!("{node} {SHOP}")));
    assert_eq!(tenant.run(&["image", "list", "demo", "-o", "name"]).ok().trim(), SHOP);
    assert_eq!(fs::read_dir(first.at("state/kubelet/image-uploads")).unwrap().count(), 0);

    assert_eq!(rows(&tenant, &["load", "demo", &file, "--name=other:1", "--nodes=vm-1"], "result"), ["vm-1 loaded"]);
    assert_eq!(rows(&tenant, &["remove", "demo", "shop:1"], "result"), ["vm-1 removed", "vm-2 removed"]);
    assert_eq!(rows(&tenant, &["list", "demo"], "name"), ["vm-1 docker.io/library/other:1"]);
    assert!(tenant.run(&["image", "list", "demo"]).err.contains("No loaded images on vm-2."));
    assert!(!second.ctr(&["images", "list", "--quiet"]).contains(SHOP));
    assert_eq!(tenant.run(&["image", "remove", "demo", "shop:1"]).code, 3);

    second.kill_agent();
    let not_ready = r#"{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}"#;
    cluster.kubectl.run(&["patch", "node", "vm-2", "--subresource=status", "--patch", not_ready]).ok();
    let partly = tenant.run(&["image", "load", "demo", &file]);
    assert!(partly.code == 1 && partly.out.contains("vm-1") && partly.err.contains("failed on 1 of 2 nodes:\n  vm-2: "), "{partly:?}");
}

#[test]
#[ignore = "slow; make soak runs it"]
fn a_node_that_is_short_of_disk_keeps_a_loaded_image_and_refuses_another() {
    let Some((cluster, tenant)) = Cluster::start_with_tenant() else { return };
    let node = super::disk_full::node_with_a_bystander(&cluster);
    let file = node.at("shop.tar").display().to_string();
    for version in ["replaced", "kept"] {
        fs::write(&file, build(version)).unwrap();
        tenant.run(&["image", "load", "demo", &file]).ok();
    }
    let count = || node.ctr(&["images", "list", "--quiet"]).lines().filter(|name| name.starts_with("sha256:")).count();
    let before = count();
    let space = wheelhouse_kubelet::node::machine::space(&node.at("state"));
    fs::write(node.at("state/filler"), vec![1; usize::try_from(space.available).unwrap() - (15 << 20)]).unwrap();
    until("the replaced build is collected", TIMEOUT, || (count() < before).then_some(()));
    assert_eq!(rows(&tenant, &["list", "demo"], "name"), [format!("vm-1 {SHOP}")]);
    let refused = tenant.run(&["image", "load", "demo", &file, "--name=other:1"]);
    assert!(refused.code == 1 && refused.err.contains("left before it evicts pods"), "{refused:?}");
}

fn refusals_name_their_cause_and_change_nothing(tenant: &Tenant, file: &str) {
    let before = rows(tenant, &["list", "demo"], "id");
    let (broken, mut damaged) = (format!("{file}.broken"), build("three"));
    let middle = damaged.len() / 2;
    damaged[middle] ^= 1;
    fs::write(&broken, damaged).unwrap();
    let viewer = tenant.with_key(tenant.run(&["api-key", "create", "--role=viewer"]).ok().trim());
    for (ran, code, cause) in [
        (tenant.run(&["image", "load", "demo", &broken]), 1, "shop.tar.broken: "),
        (tenant.run(&["image", "load", "demo", "shop:1"]), 1, "pipe `docker save shop:1`"),
        (tenant.run(&["image", "load", "demo", file, "--nodes=typo"]), 3, "no node \"typo\""),
        (viewer.run(&["image", "load", "demo", file]), 4, "only an admin of cluster demo"),
        (viewer.run(&["image", "remove", "demo", "shop:1"]), 4, "only an admin of cluster demo"),
    ] {
        assert!(ran.code == code && ran.err.contains(cause), "{ran:?}");
    }
    assert_eq!(rows(tenant, &["list", "demo"], "id"), before);
}

/// An archive of more than one part.
fn build(version: &str) -> Vec<u8> {
    let file = |path: &str, content: Vec<u8>| File { path: path.into(), mode: 0o644, content: Content::Bytes(content) };
    let files = [images::busybox_files(), vec![file("version", version.into()), file("padding", vec![7; 3 << 20])]].concat();
    image::archive("shop:1", &files, &json!({"Env": ["PATH=/bin"]}))
}

/// Each row's node, and one more field.
fn rows(tenant: &Tenant, arguments: &[&str], field: &str) -> Vec<String> {
    let list = tenant.run(&[&["image", "-o", "json"], arguments].concat()).json();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    list["items"].as_array().unwrap().iter().map(|row| format!("{} {}", text(&row["node"]), text(&row[field]))).collect()
}

fn version_in_new_pod(cluster: &Cluster, name: &str, node: &str) -> String {
    let mut pod = pod(name, "cat /version; echo; sleep 100000");
    pod["spec"]["containers"][0]["image"] = "shop:1".into();
    pod["spec"]["nodeName"] = node.into();
    cluster.create(&pod);
    until("the pod prints its version", TIMEOUT, || cluster.kubectl.run(&["logs", name]).out.strip_suffix('\n').map(str::to_owned))
}
