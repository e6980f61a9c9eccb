//! Copies of node-disk volumes, with real restic: from the setting to the rows on another node.

mod databases;
mod kills;
mod limits;

use std::fs;
use std::process::Command;

use serde_json::Value;
use wheelhouse_tests::console::{Console, hidden_value};
use wheelhouse_tests::disaster::{burn, until_archived};
use wheelhouse_tests::volumes::{Volumes, claim, stateful_set};
use wheelhouse_tests::workload::{TIMEOUT, condition};
use wheelhouse_tests::{Request, Vm, holds, until};

/// Says at each start what the volume had then.
const TABLE: &str = "cat /data/rows > /tmp/found; touch /tmp/ready; exec sleep 100000";
const RESTORE: &str = "cluster restore demo --at latest --namespace default --kind pvc/data-db-0 --volumes";

#[test]
fn rows_outlive_a_mistake_and_their_node_and_a_clone_has_them() {
    let Some(volumes) = Volumes::start() else { return };
    let cluster = &volumes.cluster;
    let first = cluster.add_node("vm-1");
    cluster.create(&stateful_set("db", TABLE));
    cluster.ready("pod/db-0");
    write(&volumes, "one");
    let older = volumes.copy("data-db-0");
    let older = older["id"].as_str().unwrap();

    wait_for_condition(&volumes, "True");
    let listed = volumes.wheelhouse("cluster backups demo --volumes").ok();
    assert!(listed.lines().nth(1).unwrap().split_whitespace().take(3).eq(["default/data-db-0", "vm-1", "Copied"]), "{listed}");
    write(&volumes, "two");
    let copy = volumes.copy("data-db-0");
    assert_eq!(copy["bytes"], 4, "{copy}");
    operator_reads_it_with_stock_restic(&volumes, "two\n");

    write(&volumes, "mistake");
    let restored = restore(&volumes, "which is", "two");
    let undo = restored.split('`').nth(1).unwrap().strip_prefix("wheelhouse ").unwrap();
    replace_pod(&volumes, &format!("{undo} --yes"), "mistake");

    volumes.copy("data-db-0");
    let copies = volumes.wheelhouse("cluster backups demo --volumes default/data-db-0 -o name").ok();
    assert!(copies.lines().any(|listed| listed == older), "{copies}");
    mistyped_restores_change_nothing(&volumes, older);
    replace_pod(&volumes, &format!("{RESTORE} --copy {older} --yes"), "one");
    let repeated = volumes.wheelhouse(&format!("{RESTORE} --copy {older} --yes")).ok();
    assert!(repeated.contains("keeps its later writes") && repeated.contains("0 restored"), "{repeated}");
    console_restores(&volumes, copy["id"].as_str().unwrap(), "two");

    let second = cluster.add_node("vm-2");
    other_node_reaches_nothing(&volumes, &second, copy["id"].as_str().unwrap());
    write(&volumes, "three");
    volumes.copy("data-db-0");
    drop(first);
    cluster.run("delete node vm-1");
    let failed = volumes.wheelhouse("cluster backup-volumes demo --wait");
    assert!(failed.code != 0 && failed.err.contains("its node vm-1 is gone"), "{}", failed.err);
    assert_eq!(wait_for_condition(&volumes, "False"), "claim default/data-db-0: its node vm-1 does not exist");
    restore(&volumes, "is deleted without waiting for node vm-1", "three");
    wait_for_condition(&volumes, "True");

    clone_has_the_rows(&volumes, "three");
    volumes.wheelhouse("cluster settings demo volumeBackups=off").ok();
    let has_mirror =
        || fs::read_dir(second.at("state/volumes")).unwrap().any(|entry| entry.unwrap().file_name().to_string_lossy().starts_with("mirror."));
    until("the mirror is removed", TIMEOUT, || (!has_mirror()).then_some(()));
}

#[test]
fn service_that_is_recovered_from_its_bucket_has_the_copies() {
    let Some(mut volumes) = Volumes::start() else { return };
    let first = volumes.cluster.add_node("vm-1");
    volumes.cluster.create(&stateful_set("db", TABLE));
    volumes.cluster.ready("pod/db-0");
    write(&volumes, "before");
    volumes.copy("data-db-0");
    until_archived(&volumes.cluster.service);
    drop(first);
    burn(&mut volumes.cluster.service);

    volumes.cluster.service.up_with(&["--recover"]);
    until("the cluster is back", TIMEOUT, || {
        (volumes.cluster.kubectl.run(&["delete", "node", "vm-1", "--ignore-not-found"]).code == 0).then_some(())
    });
    let _second = volumes.cluster.add_node("vm-2");
    restore(&volumes, "which is", "before");
}

#[test]
fn restore_that_begins_before_the_node_is_known_to_be_lost_finishes_by_itself() {
    let Some(volumes) = Volumes::start() else { return };
    let cluster = &volumes.cluster;
    let first = cluster.add_node("vm-1");
    cluster.create(&stateful_set("db", TABLE));
    cluster.ready("pod/db-0");
    write(&volumes, "before");
    volumes.copy("data-db-0");
    let _second = cluster.add_node("vm-2");
    drop(first);
    let ran = volumes.wheelhouse(&format!("{RESTORE} --yes --wait=1s"));
    assert!(ran.code == 5 && !ran.out.contains("without waiting"), "{}{}", ran.out, ran.err);
    let listed = volumes.wheelhouse("cluster backups demo --volumes");
    assert!(listed.out.contains("Restoring") && listed.err.contains("until node vm-1 has stopped pod db-0"), "{}{}", listed.out, listed.err);

    // What the node controller does after 50 s.
    let silent = r#"{"status":{"conditions":[{"type":"Ready","status":"Unknown"}]}}"#;
    cluster.kubectl.run(&["patch", "node", "vm-1", "--subresource=status", "-p", silent]).ok();
    cluster.wait("pod/db-0", "runs on the other node", |pod| pod["spec"]["nodeName"] == "vm-2" && holds(pod, "Ready"));
    assert_eq!(cluster.run("exec db-0 -- cat /tmp/found").trim(), "before");
}

fn mistyped_restores_change_nothing(volumes: &Volumes, copy: &str) {
    volumes.cluster.create(&claim("other"));
    let uids = || volumes.cluster.run("get pvc,pod -o jsonpath={.items[*].metadata.uid}");
    let before = uids();
    for (arguments, cause) in [
        ("--kind pvc/data-db-O".to_owned(), "no claim matched"),
        ("--kind pvc/other".to_owned(), "no selected claim had a copy"),
        (format!("--kind pvc --copy {copy}"), "2 are selected"),
        (format!("--kind pvc/other --copy {copy}"), "that copy is of the claim default/data-db-0"),
        (format!("--kind pvc/data-db-0 --copy {copy}0"), "has expired"),
        ("--kind pvc/data-db-0 --copy yesterday".to_owned(), "must be the name of a copy"),
    ] {
        let ran = volumes.wheelhouse(&format!("cluster restore demo --at latest --namespace default --volumes --yes {arguments}"));
        assert!(ran.code != 0 && format!("{}{}", ran.out, ran.err).contains(cause), "{arguments}: {}{}", ran.out, ran.err);
    }
    let forgotten = volumes.wheelhouse(RESTORE.strip_suffix(" --volumes").unwrap()).ok();
    assert!(forgotten.contains("unless you pass --volumes") && uids() == before, "{forgotten}");
    volumes.cluster.run("delete pvc/other");
}

fn write(volumes: &Volumes, rows: &str) {
    volumes.cluster.kubectl.run(&["exec", "db-0", "--", "sh", "-c", &format!("echo {rows} > /data/rows")]).ok();
}

/// Returns the message of `VolumesCopied`.
fn wait_for_condition(volumes: &Volumes, status: &str) -> String {
    until(&format!("VolumesCopied is {status}"), TIMEOUT, || {
        let cluster = serde_json::json!({"status": volumes.wheelhouse("cluster get demo -o json").json()});
        let copied = condition(&cluster, "VolumesCopied");
        (copied["status"] == status).then(|| copied["message"].as_str().unwrap_or_default().to_owned())
    })
}

/// Previews and runs the restore of the claim with its files, and returns what it printed.
fn restore(volumes: &Volumes, previewed: &str, rows: &str) -> String {
    let uid = || volumes.cluster.run("get pvc/data-db-0 -o jsonpath={.metadata.uid}");
    let (before, preview) = (uid(), volumes.wheelhouse(RESTORE).ok());
    assert!(preview.contains(previewed) && uid() == before, "{preview}");
    replace_pod(volumes, &format!("{RESTORE} --yes"), rows)
}

/// Runs a command that must give the database a new pod, which finds `rows` at its start.
fn replace_pod(volumes: &Volumes, command: &str, rows: &str) -> String {
    let run = || {
        let printed = volumes.wheelhouse(command).ok();
        assert_eq!(volumes.cluster.run("get pvc/data-db-0 -o jsonpath={.status.phase}"), "Bound", "{printed}");
        printed
    };
    replace_pod_by(volumes, run, rows)
}

fn replace_pod_by(volumes: &Volumes, action: impl FnOnce() -> String, rows: &str) -> String {
    let old = volumes.cluster.kubectl.object(&["pod/db-0"])["metadata"]["uid"].clone();
    let printed = action();
    volumes.cluster.wait("pod/db-0", "is replaced", |pod| pod["metadata"]["uid"] != old && holds(pod, "Ready"));
    assert_eq!(volumes.cluster.run("exec db-0 -- cat /tmp/found").trim(), rows, "{printed}");
    printed
}

fn console_restores(volumes: &Volumes, copy: &str, rows: &str) {
    let (console, form) = (Console::sign_in(&volumes.tenant.api()), "/clusters/demo/restore-namespace");
    let link = "/clusters/demo/volume-copies?claim=default%2Fdata-db-0";
    assert!(console.get("/clusters/demo/backups").body.contains(link));
    let page = console.get(link);
    assert!(page.body.contains(copy), "{page:?}");
    let chosen = ["namespace", "claim", "at", "volumes"].map(|name| (name, hidden_value(&page, name)));
    let preview = console.submit(form, &[&chosen[..], &[("copy", copy)]].concat());
    assert!(preview.body.contains("1 object to restore"), "{preview:?}");
    let fields = ["namespace", "claim", "at", "volumes", "copy", "replace", "apply"].map(|name| (name, hidden_value(&preview, name)));
    replace_pod_by(volumes, || console.submit(form, &fields).body, rows);
}

fn other_node_reaches_nothing(volumes: &Volumes, node: &Vm, copy: &str) {
    let volume = copy.split('.').nth(1).unwrap();
    let (admin, mut api) = (volumes.cluster.kubectl.https(), volumes.cluster.kubectl.https());
    api.certificate = Some((node.at("state/client.pem"), node.at("state/client.pem")));
    for path in ["copy", "restore"].iter().flat_map(|verb| ["begin", "config"].map(|rest| format!("/wheelhouse/volumes/{verb}/{volume}/{rest}"))) {
        for method in ["GET", "POST", "DELETE"] {
            assert_eq!([&api, &admin].map(|client| client.send(&Request::new(method, &path, "")).status), [403; 2], "{method} {path}");
        }
    }
}

fn operator_reads_it_with_stock_restic(volumes: &Volumes, rows: &str) {
    let [archive, key] = ["archive", "recovery.key"].map(|name| volumes.cluster.service.data().join(name));
    let mut list = Command::new(wheelhouse_tests::binary("wheelhouse-host"));
    list.arg("volume-copies").arg(&archive).arg("--key").arg(key);
    let listed = wheelhouse_tests::Ran::of(&mut list).ok();
    let copy: Value = serde_json::from_str(listed.lines().last().unwrap()).unwrap();
    let [repository, snapshot, password] = ["repository", "snapshot", "password"].map(|field| copy[field].as_str().unwrap());
    let mut restic = Command::new("restic");
    restic.env("RESTIC_PASSWORD", password).arg("--repo").arg(archive.join(repository)).args([
        "--no-lock",
        "--no-cache",
        "dump",
        snapshot,
        "/volume/rows",
    ]);
    assert_eq!(wheelhouse_tests::Ran::of(&mut restic).ok(), rows);
}

fn clone_has_the_rows(volumes: &Volumes, rows: &str) {
    volumes.wheelhouse("cluster create empty --from demo --set fillVolumes=false --wait=120s").ok();
    assert_eq!(volumes.tenant.kubectl("empty").object(&["pvc/data-db-0"])["spec"]["dataSourceRef"], Value::Null);

    volumes.wheelhouse("cluster create trial --from demo --wait=120s").ok();
    let copied_at = volumes.wheelhouse("cluster backups demo --volumes -o json").json()["items"][0]["lastCopy"]["time"].take();
    assert_eq!(volumes.wheelhouse("cluster get trial -o json").json()["clonedFrom"]["volumesAsOf"], copied_at);
    write(volumes, "later");
    volumes.copy("data-db-0");
    volumes.wheelhouse("cluster release trial").ok();
    let mut node = Vm::new(&volumes.cluster.lan, "vm-3");
    fs::create_dir_all(node.at("state/images")).unwrap();
    fs::write(node.at("state/images/busybox.tar"), wheelhouse_tests::images::busybox()).unwrap();
    node.join(volumes.wheelhouse("node-token create trial -o json").json()["joinCommand"].as_str().unwrap(), &[]);
    let kubectl = volumes.tenant.kubectl("trial");
    until("the clone's database starts", TIMEOUT, || holds(&kubectl.object(&["pod/db-0"]), "Ready").then_some(()));
    let found =
        until("its node takes requests", TIMEOUT, || Some(kubectl.run(&["exec", "db-0", "--", "cat", "/tmp/found"])).filter(|ran| ran.code == 0));
    assert_eq!(found.out.trim(), rows);
}
