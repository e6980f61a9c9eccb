//! What the data holds since release 0.4.0: a revoked token, settings by name, and a deleted volume.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_kubelet::volumes::trash::Trash;
use wheelhouse_node::node_disk::NodeDisk;
use wheelhouse_runtime::shutdown::stop_pair;
use wheelhouse_tests::until;

use super::clients::Kubectl;
use super::saved::{Saved, TIMEOUT};

const NODE: &str = "keeper";

pub fn additions_are_kept(saved: &Saved, shop: &Kubectl) {
    token_stays_revoked(saved);
    settings_are_kept(saved);
    deleted_volume_returns(saved, shop);
}

/// Both tokens are of one service account and have the same lifetime, so only the revocation tells them apart.
fn token_stays_revoked(saved: &Saved) {
    let whoami = |name: &str| Kubectl::new(saved.path(name)).run(&["auth", "whoami", "-o", "jsonpath={.status.userInfo.username}"]);
    assert_eq!(whoami("valid-token.kubeconfig").ok(), "system:serviceaccount:default:robot");
    let refused = whoami("revoked-token.kubeconfig");
    assert!(refused.code != 0 && refused.err.contains("Unauthorized"), "{refused:?}");
}

fn settings_are_kept(saved: &Saved) {
    assert_eq!(saved.wheelhouse(&["cluster", "settings", "shop", "-o", "json"]).json()["deletionProtection"], true);
    let refused = saved.wheelhouse(&["cluster", "delete", "shop", "--yes"]);
    assert!(refused.code != 0 && refused.err.contains("protect"), "{refused:?}");

    // The spec has no field for this setting, and tenants cannot read it by name.
    let operator = Kubectl::new(saved.path("data/system.kubeconfig"));
    let path = r#"jsonpath={.items[?(@.metadata.name=="shop")].metadata.annotations.settings\.fleet\.wheelhouse\.dev/agentUpgrade}"#;
    let order = operator.run(&["get", "clusters", "--all-namespaces", "-o", path]).ok();
    assert!(order.contains("id"), "{order}");
    assert_eq!(order, saved.text("agent-upgrade.json"));
}

/// Runs only the agent's part that serves volumes, which needs no root.
fn deleted_volume_returns(saved: &Saved, shop: &Kubectl) {
    let deleted: Value = serde_json::from_str(&saved.text("deleted-volume.json")).expect("the file is JSON");
    let [volume, revision] = ["volume", "revision"].map(|field| deleted[field].as_str().expect("the field is a string"));
    let listed = || shop.run(&["get", "node", NODE, "-o", r"jsonpath={.metadata.annotations.storage\.wheelhouse\.dev/deleted-volumes}"]).ok();
    assert_eq!(listed(), volume);

    let root = saved.path("node/volumes");
    let cluster = saved.wheelhouse(&["cluster", "get", "shop", "-o", "json"]).json();
    let cluster = cluster["id"].as_str().expect("the cluster has an id").to_owned();
    let trash = Arc::new(Trash::open(&root, &cluster));
    assert!(trash.sweep(false).is_none(), "the volume is not due");
    assert_eq!(trash.list().expect("the trash is readable"), [volume]);

    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let (_running, stop) = stop_pair();
    let client = saved.time.client(&shop.kubeconfig());
    runtime.spawn(NodeDisk { client, node_name: NODE.to_owned(), root, trash, cluster, report: tokio::sync::watch::channel(None).1 }.run(stop));
    // A preview trusts only a node that reports, which is the kubelet's part.
    let ready = json!({"status": {"conditions": [{"type": "Ready", "status": "True", "lastHeartbeatTime": format!("{:.0}", saved.time.now())}]}});
    shop.run(&["patch", "node", NODE, "--subresource=status", "--patch", &ready.to_string()]).ok();
    let restore = ["cluster", "restore", "shop", "--at", revision, "--namespace=default", "--kind=persistentvolumeclaims/files"];
    let preview = saved.wheelhouse(&restore).ok();
    assert!(preview.contains(&format!("its data still exists on node {NODE}")), "{preview}");
    saved.wheelhouse(&[&restore[..], &["--yes"]].concat()).ok();
    until("the claim has its old volume", TIMEOUT, || {
        let state = shop.run(&["get", "persistentvolumeclaim/files", "-o", "jsonpath={.status.phase} {.spec.volumeName}"]);
        (state.out == format!("Bound {volume}")).then_some(())
    });
    assert_eq!(saved.text(&format!("node/volumes/{volume}/note")), "kept\n");
    assert_eq!(listed(), "");
}
