//! `spec.version` in a manifest.

use serde_json::{Value, json};
use wheelhouse_tests::Service;

use super::{Account, manifest};

#[test]
fn a_manifest_upgrades_a_cluster_and_never_rolls_it_back() {
    let service = Service::start();
    let owner = Account::new(&service, "owner");
    let shop = |spec: Value| manifest("Cluster", "shop", spec);
    let state = || {
        let cluster = owner.tenant.api().get("/v1/clusters/shop").json();
        json!([cluster["id"], cluster["version"], cluster["upgrade"]["phase"]])
    };
    let server_side = ["apply", "--server-side"];
    owner.send(&server_side, &shop(json!({"version": "v1.35"}))).ok();
    let id = owner.tenant.run(&["cluster", "get", "shop", "--wait", "-o", "json"]).json()["id"].clone();

    // Forbidden, not Invalid: Flux's `force` would recreate the cluster.
    for (version, reason) in [(json!("v1.37"), "upgrade to v1.36 first"), (json!("v1.99"), "not offered"), (json!(1.36), "with the v")] {
        let refused = owner.send(&server_side, &shop(json!({"version": version})));
        assert!(refused.err.contains("Forbidden"), "{refused:?}");
        refused.assert_refused(reason);
    }
    let dry_run = owner.send(&["apply", "--server-side", "--dry-run=server", "-o", "json"], &shop(json!({"version": "v1.36"}))).json();
    assert_eq!(dry_run["spec"]["version"], "v1.36");
    owner.send(&server_side, &shop(json!({}))).ok();
    owner.kubectl.run(&["patch", "cluster", "shop", "--type=merge", "-p", r#"{"spec":{"version":null}}"#]).ok();
    assert_eq!(state(), json!([id, "v1.35", null]));

    let wait = || owner.kubectl.run(&["wait", "cluster/shop", "--for=jsonpath={.status.upgrade.phase}=Succeeded", "--timeout=2m"]).ok();
    for _ in 0..2 {
        owner.send(&server_side, &shop(json!({"version": "v1.36"}))).ok();
    }
    wait();
    assert_eq!(state(), json!([id, "v1.36", "Succeeded"]));
    owner.kubectl.run(&["patch", "cluster", "shop", "--type=merge", "-p", r#"{"spec":{"version":"v1.37"}}"#]).ok();
    wait();
    owner.send(&server_side, &shop(json!({"version": "v1.36"}))).assert_refused("wheelhouse cluster rollback shop");
    assert_eq!(state(), json!([id, "v1.37", "Succeeded"]));
}
