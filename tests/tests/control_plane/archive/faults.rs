//! Leaders that die during restores, a bucket that is away, and a group that is given up.

use std::process::Command;

use serde_json::{Value, json};
use wheelhouse_tests::{Kubectl, Ran, Request, Service, Tenant, binary, holds, until};

use crate::archive::{SOON, burn, copy_into, during_outage, get, now, object, set, until_archived, until_ready};

/// ConfigMaps of 256 KiB, so that loading them takes many transactions.
const LARGE: usize = 64;

#[test]
fn restores_survive_dead_leaders_and_the_archive_survives_an_absent_bucket() {
    let mut service = Service::start();
    let tenant = service.tenant("acme");
    let shop = tenant.create_cluster("shop");

    bucket_that_is_away_delays_no_write(&service, &shop);
    next_leader_finishes_restore_and_clone(&service, &tenant, &shop);
    lost_group_is_rebuilt_after_its_data_key_was_rotated(&service, &shop);
    cluster_that_the_system_never_archived_is_adopted(&mut service, &tenant);
}

fn bucket_that_is_away_delays_no_write(service: &Service, shop: &Kubectl) {
    during_outage(service, || {
        set(shop, "unarchived", "yes");
        until("the cluster says that it is behind", SOON, || object(service, "shop").to_string().contains("are not archived").then_some(()));
    });
    until("the archive has caught up", SOON, || holds(&object(service, "shop"), "Archived").then_some(()));
}

fn next_leader_finishes_restore_and_clone(service: &Service, tenant: &Tenant, shop: &Kubectl) {
    let large = |number| {
        let metadata = json!({"name": format!("large-{number}"), "labels": {"size": "large"}});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"value": "x".repeat(256 << 10)}})
    };
    shop.feed(&["create", "-f", "-"], &json!({"apiVersion": "v1", "kind": "List", "items": (0..LARGE).map(large).collect::<Vec<_>>()}).to_string())
        .ok();
    let full = now(shop);
    shop.run(&["delete", "--raw", "/api/v1/namespaces/default/configmaps?labelSelector=size%3Dlarge"]).ok();
    let count = |kubectl: &Kubectl| {
        let ran = until("the cluster answers", SOON, || {
            Some(kubectl.run(&["get", "configmaps", "-l", "size=large", "--no-headers"])).filter(|ran| ran.code == 0)
        });
        ran.out.lines().count()
    };
    assert_eq!(count(shop), 0);

    let (leader, https) = (leader_of(service, "shop"), shop.https());
    let restore = Request::new("POST", "/v1/clusters/shop/restore", json!({"at": full}).to_string());
    assert_eq!(tenant.api().send(&restore).status, 202);
    let phase = |name| object(service, name)["status"]["restore"]["phase"].clone();
    until("the restore has begun", SOON, || (https.get("/api/v1/namespaces/default/configmaps/large-0").status != 404).then_some(()));
    service.kill_host(&leader);
    assert!([0, LARGE].contains(&count(shop)), "no client sees half a restore");
    until("the restore ends", SOON, || (phase("shop") != "Running" && !phase("shop").is_null()).then_some(()));
    assert_eq!((phase("shop"), count(shop)), (json!("Succeeded"), LARGE));

    until_ready(service, "shop");
    until("the clone is created", SOON, || (tenant.run(&["cluster", "create", "copy", "--from", "shop"]).code == 0).then_some(()));
    service.kill_host(&leader_of(service, "copy"));
    until_ready(service, "copy");
    assert_eq!(
        count(&until("a kubeconfig", SOON, || tenant.run(&["cluster", "kubeconfig", "copy"]).code.eq(&0).then(|| tenant.kubectl("copy")))),
        LARGE
    );
}

fn lost_group_is_rebuilt_after_its_data_key_was_rotated(service: &Service, shop: &Kubectl) {
    until_ready(service, "shop");
    set(shop, "key", "old");
    let under_old_key = now(shop);
    until_archived(service);
    let cluster = object(service, "shop");
    for step in ["rotate", "retire"] {
        let mut command = Command::new(binary("wheelhouse"));
        command.args(["key", step, cluster["status"]["clusterID"].as_str().unwrap(), "data", "--wait=3m"]);
        Ran::of(command.env("WHEELHOUSE_SYSTEM_KUBECONFIG", service.operator().path())).ok();
    }
    assert_eq!(get(shop, "key").as_deref(), Some("old"));
    set(shop, "key", "new");

    // The tenant API refuses this while the cluster is ready.
    let patch = json!({"spec": {"restore": {"id": "lost", "at": under_old_key, "lost": true}}}).to_string();
    service
        .operator()
        .run(&["patch", "cluster", "shop", "-n", cluster["metadata"]["namespace"].as_str().unwrap(), "--type=merge", "-p", &patch])
        .ok();
    until("the group is rebuilt", SOON, || {
        let status = &object(service, "shop")["status"]["restore"];
        (status["id"] == "lost" && status["phase"] == "Succeeded").then_some(())
    });
    until("the old replicas are gone", SOON, || (replicas(service, &cluster).len() == 3 && holds(&object(service, "shop"), "Ready")).then_some(()));
    assert_eq!(get(shop, "key").as_deref(), Some("old"));
}

fn cluster_that_the_system_never_archived_is_adopted(service: &mut Service, tenant: &Tenant) {
    until_archived(service);
    let (system, earlier) = (service.data().join("archive/wheelhouse/1/cluster/system"), service.data().join("earlier"));
    copy_into(&system, &earlier);
    let late = tenant.create_cluster("late");
    set(&late, "late", "yes");
    until_archived(service);
    burn(service);
    std::fs::remove_dir_all(&system).unwrap();
    std::fs::rename(&earlier, &system).unwrap();

    service.up_with(&["--recover"]);
    assert!(service.printed().contains(", adopted: "), "{}", service.printed());
    until_ready(service, "late");
    assert_eq!(get(&late, "late").as_deref(), Some("yes"));
    assert_eq!(tenant.api().get("/v1/clusters/late").json()["state"], "Ready");
}

fn replicas(service: &Service, cluster: &Value) -> Vec<Value> {
    let selector = format!("spec.clusterID={}", cluster["status"]["clusterID"].as_str().unwrap_or_default());
    service.operator().object(&["controlplanereplicas", "-A", "--field-selector", &selector])["items"].as_array().cloned().unwrap_or_default()
}

/// The host of the leading replica, also of a cluster that is not ready yet.
fn leader_of(service: &Service, name: &str) -> String {
    until("the cluster has a leader", SOON, || {
        let leader = replicas(service, &object(service, name)).into_iter().find(|replica| replica["status"]["role"] == "Leader")?;
        leader["spec"]["host"].as_str().map(str::to_owned)
    })
}
