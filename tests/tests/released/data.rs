//! A service that starts on a release's data has the same objects, keys and backups, and its clusters can be upgraded.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wheelhouse_tests::until;

use super::clients::Kubectl;
use super::saved::{Saved, TIMEOUT};
use super::{is_since, releases};

/// The kinds in `objects.txt`.
const KINDS: &str = "all,configmaps,secrets,persistentvolumeclaims,gadgets";

/// The one release without backups, clones and key rotation.
const FIRST: &str = "0.1.0";

/// One test for all releases, because their data has the same ports.
#[test]
fn data_of_every_release_is_served_unchanged() {
    for version in releases() {
        eprintln!("release {version}");
        let mut saved = Saved::unpack(&version);
        let [has_newer, has_later] = ["0.3.0", "0.5.0"].map(|first| is_since(&version, first));
        if version != FIRST {
            archive_opens_with_the_recovery_key(&saved, 4 + usize::from(has_newer) + usize::from(has_later));
        }
        saved.start();
        let shop = saved.kubectl("shop");
        assert_eq!(saved.wheelhouse(&["level", "show", "-o", "json"]).json()["level"], env!("CARGO_PKG_VERSION"), "`up` raises the level");
        api_key_shows_the_tenant(&saved);
        wait_for_controllers(&shop, 0);
        objects_are_the_same(&saved, &shop);
        super::roles::account_takes_roles(&saved, &shop);
        if version == FIRST {
            assert_eq!(cluster(&saved, "five")["replicas"], 5);
        } else {
            rotation_is_still_active(&saved);
            suspended_cluster_resumes(&saved);
            clone_is_still_held(&saved);
            past_moment_can_be_cloned(&saved, &shop);
        }
        if has_newer {
            super::since_0_3::additions_are_kept(&version, &saved, &shop);
        }
        if is_since(&version, "0.4.0") {
            super::since_0_4::additions_are_kept(&saved, &shop);
        }
        if has_later {
            super::since_0_5::additions_are_kept(&saved);
        }
        cluster_is_upgraded_and_rolled_back(&saved, &shop);
    }
}

fn cluster_is_upgraded_and_rolled_back(saved: &Saved, shop: &Kubectl) {
    let assert_runs = |version: &str| {
        assert_eq!(cluster(saved, "shop")["version"], version);
        assert_eq!(shop.run(&["get", "--raw", "/wheelhouse/version"]).json()["minor"], version);
    };
    assert_runs("v1.36");
    // The stored Hosts and Clusters are from before the stop until this build has reported them.
    until("the upgrade is offered", TIMEOUT, || (saved.wheelhouse(&["cluster", "upgrade", "shop", "--dry-run"]).code == 0).then_some(()));
    for (round, command, version) in [(1, "upgrade", "v1.37"), (2, "rollback", "v1.36")] {
        saved.wheelhouse(&["cluster", command, "shop"]).ok();
        assert_runs(version);
        wait_for_controllers(shop, round);
        objects_are_the_same(saved, shop);
    }
}

fn archive_opens_with_the_recovery_key(saved: &Saved, clusters: usize) {
    let checked = saved.run("wheelhouse-host", &["check-archive", "data/archive", "--key", "data/recovery.key"]).ok();
    assert_eq!(checked.matches(": ok, ").count(), clusters, "the system cluster and each of the tenant's have backups: {checked}");
}

fn api_key_shows_the_tenant(saved: &Saved) {
    assert_eq!(saved.wheelhouse(&["account", "show", "-o", "json"]).json()["name"], "keep");
    assert_eq!(cluster(saved, "shop")["name"], "shop");
}

/// Returns when this build's controllers have reconciled the saved workloads, so that any new pod or revision exists.
fn wait_for_controllers(shop: &Kubectl, round: usize) {
    // This raises the generations without changing a pod template. The Deployment passes it on to its ReplicaSet.
    let patch = json!({"spec": {"minReadySeconds": 7 + round}}).to_string();
    shop.run(&["-n", "apps", "patch", "deployment/web", "statefulset/db", "--patch", &patch]).ok();
    // A Job has no observed generation. A new one is queued behind the saved ones.
    shop.run(&["-n", "default", "create", "job", &format!("probe-{round}"), "--image=probe"]).ok();
    until("the controllers have reconciled the workloads", TIMEOUT, || {
        let workloads = items(shop, &["-n", "apps", "deployments,replicasets,statefulsets"]);
        let is_observed = workloads.iter().all(|object| object["status"]["observedGeneration"] == object["metadata"]["generation"]);
        (is_observed && items(shop, &["-n", "default", "pods"]).len() > round).then_some(())
    });
}

fn objects_are_the_same(saved: &Saved, shop: &Kubectl) {
    let list = saved.text("objects.txt");
    let before: BTreeSet<&str> = list.lines().map(|line| line.rsplit_once(' ').expect("a resource version ends the line").0).collect();
    assert!(before.iter().any(|line| line.starts_with("Pod apps ")), "objects.txt is incomplete: {list}");
    let objects = items(shop, &["--all-namespaces", KINDS]);
    let now: BTreeSet<String> = objects.iter().filter(|object| !is_from_cron_job(object, &objects)).map(identity).collect();

    let lost: Vec<_> = before.iter().filter(|line| !now.contains(**line)).collect();
    assert!(lost.is_empty(), "lost or replaced: {lost:#?}");
    // A newer build may add objects of its own to the system's namespaces.
    let added: Vec<_> = now.iter().filter(|line| line.split(' ').nth(1) == Some("apps") && !before.contains(line.as_str())).collect();
    assert!(added.is_empty(), "added: {added:#?}");
    let revisions: Vec<String> = items(shop, &["-n", "apps", "controllerrevisions"]).iter().map(identity).collect();
    assert_eq!(revisions.len(), 1, "the StatefulSet has one revision: {revisions:#?}");
}

fn rotation_is_still_active(saved: &Saved) {
    let shop = cluster(saved, "shop");
    let status = saved.wheelhouse(&["key", "status", text(&shop["id"]), "-o", "json"]).json();
    assert_eq!(status["keys"]["data"]["phase"], "Active", "{status}");
}

fn suspended_cluster_resumes(saved: &Saved) {
    assert_eq!(cluster(saved, "asleep")["state"], "Suspended");
    saved.wheelhouse(&["cluster", "resume", "asleep"]).ok();
    saved.kubectl("asleep").run(&["get", "configmap", "kept"]).ok();
}

fn clone_is_still_held(saved: &Saved) {
    assert_eq!(cluster(saved, "copy")["held"], true);
    saved.new_kubectl("copy").run(&["-n", "apps", "get", "deployment/web", "secret/login", "gadget/one"]).ok();
}

/// The moment is from before the rotation, so this reads backups of the old data key.
fn past_moment_can_be_cloned(saved: &Saved, shop: &Kubectl) {
    // The account of 0.5.0's data has as many clusters as its quota allows.
    saved.wheelhouse(&["cluster", "delete", "copy", "--yes", "--wait"]).ok();
    let source = format!("shop@{}", saved.text("moment").trim());
    saved.wheelhouse(&["cluster", "create", "then", "--from", &source, "--wait=2m"]).ok();
    let setting = |kubectl: &Kubectl| kubectl.run(&["-n", "apps", "get", "configmap/settings", "-o", "jsonpath={.data.v}"]).ok();
    assert_eq!([setting(&saved.new_kubectl("then")), setting(shop)], ["1", "2"]);
}

/// Whether the object is a Job of a CronJob, or a pod of such a Job. They appear if the schedule comes due after the data was saved.
fn is_from_cron_job(object: &Value, all: &[Value]) -> bool {
    let owner = &object["metadata"]["ownerReferences"][0];
    owner["kind"] == "CronJob" || all.iter().any(|other| other["metadata"]["uid"] == owner["uid"] && is_from_cron_job(other, all))
}

/// Kind, namespace, name and uid, as in `objects.txt`.
fn identity(object: &Value) -> String {
    let metadata = &object["metadata"];
    [&object["kind"], &metadata["namespace"], &metadata["name"], &metadata["uid"]].map(text).join(" ")
}

fn cluster(saved: &Saved, name: &str) -> Value {
    saved.wheelhouse(&["cluster", "get", name, "-o", "json"]).json()
}

fn items(kubectl: &Kubectl, what: &[&str]) -> Vec<Value> {
    let list = kubectl.run(&[&["get", "-o", "json"], what].concat()).json();
    list["items"].as_array().expect("a list has items").clone()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("the field is a string")
}
