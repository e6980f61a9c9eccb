//! Which orders are allowed, and which changes of a Cluster's version.

use serde_json::{Value, json};

use super::*;
use crate::fleet::cluster::DEFAULT_VERSION;
use crate::fleet::cluster::backup::DeletedCluster;

const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);
const NEXT: Direction = Direction::Upgrade(None);

/// A cluster that has been ready, with more fields in its spec and its status.
fn cluster(version: &str, mut spec: Value, mut status: Value) -> Cluster {
    spec["version"] = version.into();
    status.as_object_mut().unwrap().entry("proven").or_insert("1/1".into());
    serde_json::from_value(json!({"metadata": {"namespace": "tenant-a", "name": "shop"}, "spec": spec, "status": status})).unwrap()
}

fn plain(version: &str) -> Cluster {
    cluster(version, json!({}), json!({}))
}

fn order(id: &str, from: &str, to: &str) -> Value {
    json!({"upgrade": {"id": id, "from": from, "to": to}})
}

fn to(version: &str) -> Direction {
    Direction::Upgrade(Some(version.parse().unwrap()))
}

fn decided(cluster: &Cluster, direction: Direction) -> String {
    let order = decide(cluster, direction, false, "new", ServiceLevel::NEWEST, NOW);
    order.map_or_else(|refusal| refusal.to_string(), |order| format!("{} {} {}", order.id, order.from, order.to))
}

fn refused(new: &Cluster, old: Option<&Cluster>) -> Vec<String> {
    let mut verdict = Verdict::default();
    validate(new, old, NOW, &mut verdict);
    verdict.errors.iter().map(|error| error.field.clone()).collect()
}

#[test]
fn version_lists_agree_with_the_minors() {
    assert_eq!(VERSIONS, Minor::all().map(Minor::name).collect::<Vec<_>>());
    assert_eq!(DEFAULT_VERSION, Minor::FOR_NEW_CLUSTERS.name());
}

#[test]
fn upgrade_goes_to_the_next_minor_only() {
    assert_eq!(decided(&plain("v1.35"), NEXT), "new v1.35 v1.36");
    assert_eq!(decided(&plain("v1.36"), to("v1.37")), "new v1.36 v1.37");
    assert_eq!(decided(&plain("v1.35"), to("v1.37")), "cannot upgrade from v1.35 to v1.37 in one step; upgrade to v1.36 first");
    assert_eq!(decided(&plain("v1.36"), to("v1.36")), "the cluster already has Kubernetes v1.36");
    assert!(decided(&plain("v1.36"), to("v1.35")).contains("the older v1.35"));
    assert_eq!(decided(&plain(Minor::NEWEST.name()), NEXT), Refusal::Newest(Minor::NEWEST).to_string());
}

#[test]
fn rollback_needs_an_upgrade_within_its_time() {
    let until = |seconds| cluster("v1.37", json!({}), json!({"rollbackUntil": crate::time::api_time(Timestamp::from_secs(NOW.as_secs() + seconds))}));
    assert_eq!(decided(&until(0), Direction::Rollback), "new v1.37 v1.36");
    assert!(decided(&until(-1), Direction::Rollback).starts_with("the upgrade could be rolled back only until 2027-"));
    assert_eq!(decided(&plain("v1.37"), Direction::Rollback), Refusal::NoUpgrade.to_string());
}

#[test]
fn running_order_is_repeated_and_another_is_refused() {
    let running = cluster("v1.36", order("old", "v1.35", "v1.36"), json!({}));
    assert_eq!([decided(&running, NEXT), decided(&running, to("v1.36"))], ["old v1.35 v1.36"; 2]);
    for (direction, force) in [(to("v1.37"), false), (Direction::Rollback, false), (NEXT, true)] {
        assert!(matches!(decide(&running, direction, force, "new", ServiceLevel::NEWEST, NOW), Err(Refusal::AnotherOrder { .. })));
    }
}

#[test]
fn no_order_during_a_restore_an_import_or_a_suspension() {
    for (spec, status, refusal) in [
        (json!({"restore": {"id": "r"}}), json!({}), Refusal::Restoring),
        (json!({"origin": {"kind": "Import"}}), json!({"proven": ""}), Refusal::Importing),
        (json!({"suspended": true}), json!({}), Refusal::Suspended),
        (json!({}), json!({"proven": ""}), Refusal::Starting),
    ] {
        assert!(refusal.is_conflict());
        assert_eq!(decided(&cluster("v1.36", spec, status), NEXT), refusal.to_string());
    }
}

#[test]
fn version_is_checked_only_when_it_changes_and_then_follows_the_status() {
    assert_eq!(refused(&plain("v1.99"), None), ["spec.version"]);
    assert_eq!(refused(&plain("v1.99"), Some(&plain("v1.99"))), [""; 0]);
    assert_eq!(refused(&plain("v1.37"), Some(&plain("v1.36"))), ["spec.version"]);
    assert_eq!(refused(&plain("v1.37"), Some(&cluster("v1.36", json!({}), json!({"version": "v1.37"})))), [""; 0]);
}

#[test]
fn system_api_refuses_the_orders_that_the_tenant_api_refuses() {
    let asking = |spec| cluster("v1.35", spec, json!({}));
    let running = asking(order("a", "v1.35", "v1.36"));
    assert_eq!(refused(&running, Some(&plain("v1.35"))), [""; 0]);
    for wrong in [order("a", "v1.35", "v1.37"), order("a", "v1.34", "v1.36"), order("a", "v1.35", "x"), order("", "v1.35", "v1.36")] {
        assert_eq!(refused(&asking(wrong), Some(&plain("v1.35"))), ["spec.upgrade"]);
    }
    for second in [order("b", "v1.35", "v1.36"), json!({})] {
        assert_eq!(refused(&asking(second), Some(&running)), ["spec.upgrade"]);
    }
    for (lost, expected) in [(false, vec!["spec.restore"]), (true, vec![])] {
        let mut spec = order("a", "v1.35", "v1.36");
        spec["restore"] = json!({"id": "r", "lost": lost});
        assert_eq!(refused(&asking(spec), Some(&running)), expected);
    }
}

#[test]
fn cluster_cannot_be_suspended_until_its_order_has_ended() {
    let with = |suspended: bool, phase: &str| {
        let (mut spec, mut status) = (order("a", "v1.35", "v1.36"), order("a", "v1.35", "v1.36"));
        spec["suspended"] = suspended.into();
        status["upgrade"]["phase"] = phase.into();
        cluster("v1.35", spec, status)
    };
    assert_eq!(refused(&with(true, "Running"), Some(&with(false, "Running"))), ["spec.suspended"]);
    assert_eq!(refused(&with(true, "Running"), Some(&plain("v1.35"))), ["spec.suspended"], "nor in the write that orders it");
    assert_eq!(refused(&with(true, "Failed"), Some(&with(false, "Failed"))), [""; 0]);
    assert_eq!(refused(&with(true, "Running"), Some(&with(true, "Running"))), [""; 0], "an older build may have allowed it");
}

#[test]
fn undeleted_cluster_does_not_repeat_its_last_order() {
    let deleted = DeletedCluster::of(&cluster("v1.36", order("a", "v1.37", "v1.36"), json!({})), NOW);
    assert_eq!(deleted.undeleted("tenant-a", "shop").spec.upgrade, None);
}
