//! A deleted cluster whose node group has claims.

use wheelhouse_tenant_types::consent::INVENTORY;

use super::restores::archived;
use super::*;
use crate::names::NODE_GROUPS;

fn put_group(world: &mut World, state: &str) {
    let inventory = json!({"holders": [{"node": "pool-1", "volumes": ["pvc-a"], "hasClaims": true}]});
    let metadata = json!({"namespace": KEY.0, "name": "demo.pool", "annotations": {INVENTORY.key: inventory.to_string()}});
    let blocker = json!({"reason": "LastCopyFailed", "message": "no room"});
    let status = json!({"instances": [{"id": "i-1", "node": "pool-1", "state": state}], "blockedBy": [blocker]});
    let api_version = format!("{}/{}", wheelhouse_kinds::fleet::GROUP, wheelhouse_kinds::fleet::VERSION);
    world.put(
        NODE_GROUPS,
        json!({"apiVersion": api_version, "kind": "NodeGroup", "metadata": metadata, "spec": {"clusterRef": KEY.1}, "status": status}),
    );
}

fn serves(world: &World) -> bool {
    world.replicas().iter().any(|replica| !replica.spec.suspended && !replica.is_deleting())
}

#[test]
fn deleted_cluster_serves_until_its_machines_with_claims_have_gone_and_says_why() {
    let mut world = archived();
    put_group(&mut world, "Draining");
    world.delete();
    let reported = world.cluster().status.clone().unwrap().conditions;
    let message = &conditions::find(&reported, conditions::PROGRESSING).unwrap().message;
    assert!(serves(&world) && message.ends_with("waiting for node group pool to copy its volumes: no room"), "{message}");
    put_group(&mut world, "Terminating");
    world.settle();
    assert!(!serves(&world));
}

#[test]
fn deletion_waits_for_no_copy_without_an_archive() {
    let mut world = running();
    put_group(&mut world, "Ready");
    world.delete();
    assert!(!serves(&world));
}
