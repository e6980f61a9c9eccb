//! The backup fields of a Cluster: an account kubeconfig may set `deletionProtection`, and none of the others.

use serde_json::{Value, json};
use wheelhouse_tests::Kubectl;

use super::{Account, manifest};

/// A foreign id in `origin` would open another tenant's archive.
pub fn origin_and_restore_cannot_be_set(owner: &Account, operator: &Kubectl) {
    let kubectl = &owner.kubectl;
    let origin = json!({"kind": "Recovery", "sourceID": "c-aaaaaaaaaa"});
    for (field, value) in [("origin", origin), ("restore", json!({"id": "a", "at": "latest"})), ("held", json!(true))] {
        for command in [&["create"][..], &["apply", "--server-side"]] {
            owner.send(command, &manifest("Cluster", "new", json!({field: value}))).assert_refused(field);
        }
        for command in [&["replace"][..], &["apply"], &["apply", "--server-side", "--force-conflicts"]] {
            owner.send(command, &manifest("Cluster", "shop", json!({field: value}))).assert_refused(field);
        }
        let patch = |kind: &str, body: Value| kubectl.run(&["patch", "cluster", "shop", "--type", kind, "-p", &body.to_string()]);
        patch("merge", json!({"spec": {field: value}})).assert_refused(field);
        patch("json", json!([{"op": "add", "path": format!("/spec/{field}"), "value": value}])).assert_refused(field);
        assert_ne!(patch("strategic", json!({"spec": {field: value}})).code, 0);
        assert_eq!(operator.object(&["cluster", "shop", "-n", &owner.namespace])["spec"][field], Value::Null);
    }
}

pub fn deletion_protection_holds_until_it_is_turned_off(owner: &Account) {
    let shop = |spec| manifest("Cluster", "shop", spec);
    let is_protected = || owner.tenant.api().get("/v1/clusters/shop").json()["deletionProtection"] == true;
    owner.send(&["apply", "--server-side", "--field-manager=guard"], &shop(json!({"deletionProtection": true}))).ok();
    owner.send(&["replace"], &shop(json!({"replicas": 3}))).ok();
    assert!(is_protected(), "a manifest that omits the field keeps it");
    for flag in ["--dry-run=server", "--force", "--cascade=foreground"] {
        owner.kubectl.run(&["delete", "cluster", "shop", flag]).assert_refused("deletion protection");
    }
    owner.send(&["replace"], &shop(json!({"replicas": 3, "deletionProtection": false}))).ok();
    assert!(!is_protected());
}
