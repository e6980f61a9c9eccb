//! What the data holds since release 0.3.0: another minor, a cluster's settings, a key with a role,
//! and audit logs.

use serde_json::json;
use wheelhouse_tests::until;

use super::clients::Kubectl;
use super::saved::{Saved, TIMEOUT};

pub fn additions_are_kept(version: &str, saved: &Saved, shop: &Kubectl) {
    // First, because an event takes some seconds to reach the log.
    for verb in ["create", "delete"] {
        shop.run(&[verb, "configmap", "afterwards"]).ok();
    }
    upgraded_cluster_keeps_its_settings(version, saved);
    viewer_only_reads(saved);
    audit_logs_continue(saved);
}

fn upgraded_cluster_keeps_its_settings(version: &str, saved: &Saved) {
    let newer = saved.wheelhouse(&["cluster", "get", "newer", "-o", "json"]).json();
    assert_eq!(newer["version"], "v1.37");
    assert_eq!(newer["allowedAddresses"], json!(["203.0.113.0/24"]));
    // In the data of 0.3.0, the cluster named its first range, and so did not get the two default ones.
    let initial: &[&str] = if version == "0.3.0" { &[] } else { &["10.248.0.0/14", "10.112.0.0/12"] };
    assert_eq!(newer["additionalPodCIDRs"], json!([initial, &["10.60.0.0/16"]].concat()));
    let policy = saved.wheelhouse(&["cluster", "audit-policy", "newer"]).ok();
    assert!(policy.contains("configmaps"), "{policy}");

    let refused = saved.wheelhouse(&["cluster", "kubeconfig", "newer"]);
    assert!(refused.err.contains("does not allow your address"), "{refused:?}");
    saved.wheelhouse(&["cluster", "allow", "newer", "--all"]).ok();
    assert_eq!(saved.new_kubectl("newer").run(&["get", "--raw", "/version"]).json()["minor"], "37");
}

fn viewer_only_reads(saved: &Saved) {
    let key = saved.text("viewer.key");
    let run = |verb: &str| saved.wheelhouse(&["cluster", verb, "newer", "--api-key", key.trim()]);
    run("get").ok();
    let refused = run("protect");
    assert!(refused.code != 0 && refused.err.contains("viewer"), "{refused:?}");
}

fn audit_logs_continue(saved: &Saved) {
    let deletions = until("the log has a new deletion", TIMEOUT, || {
        Some(saved.wheelhouse(&["cluster", "audit", "shop", "--since=30d", "--verb=delete"]).out).filter(|log| log.contains("afterwards"))
    });
    assert!(deletions.contains("audited"), "{deletions}");
    let creations = saved.wheelhouse(&["account", "audit", "--since=30d", "--verb=create", "--resource=clusters"]).ok();
    assert!(creations.contains("asleep"), "{creations}");
}
