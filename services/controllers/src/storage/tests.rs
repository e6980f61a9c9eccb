use serde_json::{Value, json};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::Reconciler;
use wheelhouse_kinds::reconciler::testing::{World, context};
use wheelhouse_kinds::view::Key;

use super::{DefaultStorageClassController, ExpandController, NodeDiskProvisioner};

const REQUEST: &str = "volumes.wheelhouse.dev/pvc-c1";
const IS_DEFAULT: &str = "storageclass.kubernetes.io/is-default-class";

fn plan(controller: &impl Reconciler<Memory = ()>, key: &Key, objects: &[Value]) -> Plan {
    let world = objects.iter().fold(World::new(), |world, object| world.with(&object.to_string()));
    controller.reconcile(key, world.view(), &context(), &mut ())
}

/// The bodies of a plan's operations.
fn writes(plan: Plan) -> Vec<Value> {
    let body = |operation| match operation {
        Operation::Create { object, .. } | Operation::Patch { patch: object, .. } => object,
        Operation::Delete { .. } => json!("DELETE"),
        other => panic!("unexpected {other:?}"),
    };
    plan.operations.into_iter().map(body).collect()
}

fn install(objects: &[Value]) -> Vec<Value> {
    writes(plan(&DefaultStorageClassController, &Key::cluster("node-disk"), objects))
}

fn provision(node: &str, objects: &[Value]) -> Vec<Value> {
    writes(plan(&NodeDiskProvisioner, &Key::new(node, "pvc-c1"), objects))
}

fn with(mut object: Value, patch: Value) -> Value {
    wheelhouse_meta::patch::merge_value(&mut object, patch);
    object
}

fn request(node: &str, step: Option<&str>) -> Value {
    json!({"metadata": {"uid": node, "annotations": {REQUEST: step}}})
}

fn node(name: &str, step: Option<&str>) -> Value {
    let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name,
        "labels": {"storage.wheelhouse.dev/node-disk": "true"}, "annotations": {"storage.wheelhouse.dev/directory": "/data"}}});
    with(node, request(name, step))
}

fn class() -> Value {
    install(&[node("a", None)]).remove(0)
}

fn claim() -> Value {
    json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
        "metadata": {"name": "c", "namespace": "n", "uid": "c1", "annotations": {"volume.kubernetes.io/selected-node": "a"}},
        "spec": {"storageClassName": "node-disk", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
}

fn volume(phase: &str) -> Value {
    with(provision("a", &[class(), claim(), node("a", Some("created"))]).remove(0), json!({"status": {"phase": phase}}))
}

fn deleting(object: Value) -> Value {
    with(object, json!({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}))
}

#[test]
fn class_is_installed_once_with_the_first_node() {
    assert!(install(&[]).is_empty());
    assert_eq!(class()["metadata"]["annotations"][IS_DEFAULT], "true");
    let marker = install(&[node("a", None), class()]).remove(0);
    assert_eq!(marker["kind"], "ConfigMap");
    assert!(install(&[node("a", None), marker]).is_empty(), "a deleted class stays deleted");
}

#[test]
fn class_is_not_default_where_that_would_redirect_claims() {
    let own_default = with(class(), json!({"metadata": {"name": "ebs"}}));
    let classless = with(volume("Available"), json!({"spec": {"storageClassName": null}}));
    for existing in [own_default, classless] {
        assert_eq!(install(&[node("a", None), existing])[0]["metadata"]["annotations"][IS_DEFAULT], "false");
    }
}

#[test]
fn only_unbound_claims_with_an_unset_class_get_the_default() {
    let assign = |spec: Value| writes(plan(&DefaultStorageClassController, &Key::new("n", "c"), &[class(), with(claim(), json!({"spec": spec}))]));
    assert_eq!(assign(json!({"storageClassName": null}))[0]["spec"], json!({"storageClassName": "node-disk"}));
    assert!(assign(json!({"storageClassName": ""})).is_empty());
    assert!(assign(json!({"storageClassName": null, "volumeName": "v"})).is_empty());
}

#[test]
fn volume_is_created_after_its_directory() {
    assert_eq!(provision("a", &[class(), claim(), node("a", None)]), [request("a", Some("create"))]);
    assert!(provision("a", &[class(), claim(), node("a", Some("create"))]).is_empty());
    let spec = &volume("Bound")["spec"];
    assert_eq!(spec["local"]["path"], "/data/pvc-c1");
    assert_eq!(spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchFields"][0]["values"], json!(["a"]));
    assert_eq!(provision("a", &[class(), claim(), volume("Bound"), node("a", Some("created"))]), [request("a", None)]);
}

#[test]
fn claim_that_names_a_copy_never_gets_an_empty_volume() {
    let source = json!({"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": "system.pvc-old.1.2"});
    let filled = with(claim(), json!({"spec": {"dataSource": source, "dataSourceRef": source}}));
    for step in [None, Some("create"), Some("deleted")] {
        assert_eq!(provision("a", &[class(), filled.clone(), node("a", step)]), [request("a", Some("restore"))], "{step:?}");
    }
    let failed = plan(&NodeDiskProvisioner, &Key::new("a", "pvc-c1"), &[class(), filled.clone(), node("a", Some("restore: no room"))]);
    assert!(failed.operations.is_empty() && failed.events[0].message.ends_with("on node a: no room"));
    assert_eq!(provision("a", &[class(), filled, node("a", Some("created"))])[0]["kind"], "PersistentVolume");
    assert_eq!(provision("a", &[class(), node("a", Some("restore"))]), [request("a", None)], "the claim is gone");
}

fn filled() -> Value {
    let source = json!({"apiGroup": "storage.wheelhouse.dev", "kind": "VolumeCopy", "name": "system.pvc-old.1.2"});
    with(claim(), json!({"metadata": {"annotations": {"storage.wheelhouse.dev/copy-bytes": "100"}}, "spec": {"dataSourceRef": source}}))
}

fn with_disk(node: Value, disk: Value) -> Value {
    with(node, json!({"metadata": {"annotations": {"storage.wheelhouse.dev/disk": disk.to_string()}}}))
}

fn is_given_back(objects: &[Value]) -> bool {
    provision("a", objects).first().is_some_and(|patch| patch["metadata"]["annotations"] == json!({"volume.kubernetes.io/selected-node": null}))
}

#[test]
fn copy_is_restored_without_its_class_and_keeps_the_policy_retain() {
    assert_eq!(provision("a", &[filled(), node("a", None)]), [request("a", Some("restore"))]);
    let retained = with(filled(), json!({"metadata": {"annotations": {"storage.wheelhouse.dev/reclaim-policy": "Retain"}}}));
    for (claim, policy) in [(filled(), "Delete"), (retained, "Retain")] {
        assert_eq!(provision("a", &[class(), claim, node("a", Some("created"))])[0]["spec"]["persistentVolumeReclaimPolicy"], policy);
    }
}

#[test]
fn node_that_cannot_restore_a_copy_gives_the_claim_back() {
    let roomy = |name, step| with_disk(node(name, step), json!({"availableBytes": 100}));
    let small = |step| with_disk(node("a", step), json!({"availableBytes": 99}));
    let silent = json!({"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}});
    for (node, expected) in [
        (roomy("a", None), false),
        (small(None), true),
        (small(Some("restore")), false),
        (small(Some("restore: no room")), true),
        (with_disk(node("a", None), json!({"availableBytes": 100, "unable": "no restic"})), true),
        (with(roomy("a", Some("restore")), json!({"spec": {"unschedulable": true}})), true),
        (with(roomy("a", Some("restore")), silent), true),
        (node("a", Some("restore: no restic")), false),
    ] {
        assert_eq!(is_given_back(&[class(), filled(), node.clone()]), expected, "{node}");
    }
    assert!(is_given_back(&[class(), filled(), node("a", Some("restore: no restic")), roomy("b", None)]));
}

#[test]
fn claim_that_exceeds_every_disk_of_its_node_gets_no_volume() {
    let node = |ephemeral: &str| {
        with(with_disk(node("a", None), json!({"capacityBytes": 1000})), json!({"status": {"capacity": {"ephemeral-storage": ephemeral}}}))
    };
    assert_eq!(["1023Mi", "1Gi"].map(|ephemeral| is_given_back(&[class(), claim(), node(ephemeral)])), [true, false]);
}

#[test]
fn replies_of_another_node_affect_neither_claim_nor_volume() {
    assert_eq!(provision("b", &[class(), claim(), node("b", Some("created"))]), [request("b", Some("discard"))]);
    assert_eq!(provision("b", &[volume("Released"), node("b", Some("deleted"))]), [request("b", None)]);
}

#[test]
fn released_volume_is_deleted_after_its_directory() {
    assert_eq!(provision("a", &[volume("Released"), node("a", None)]), [request("a", Some("delete"))]);
    assert_eq!(provision("a", &[volume("Released"), node("a", Some("deleted"))]), ["DELETE"]);
    assert_eq!(provision("a", &[deleting(volume("Released")), node("a", Some("deleted"))])[0]["metadata"]["finalizers"], json!([]));
    assert_eq!(provision("a", &[node("a", Some("deleted"))]), [request("a", None)]);
}

#[test]
fn data_is_kept_while_claimed_or_retained() {
    assert!(provision("a", &[claim(), deleting(volume("Bound")), node("a", None)]).is_empty());
    assert!(provision("a", &[claim(), volume("Released"), node("a", None)]).is_empty());
    let retained = with(volume("Released"), json!({"spec": {"persistentVolumeReclaimPolicy": "Retain"}}));
    assert_eq!(provision("a", &[retained, node("a", Some("delete"))]), [request("a", Some("create"))], "a pending request is reversed");
}

fn with_trash(node: Value) -> Value {
    with(node, json!({"metadata": {"annotations": {"storage.wheelhouse.dev/deleted-volumes": "pvc-other,pvc-c1"}}}))
}

#[test]
fn only_the_restored_claim_gets_a_volume_from_the_trash() {
    let restored = || with(claim(), json!({"spec": {"volumeName": "pvc-c1"}}));
    assert_eq!(provision("a", &[restored(), with_trash(node("a", None))]), [request("a", Some("create"))]);
    assert_eq!(provision("a", &[restored(), node("a", Some("created"))])[0]["spec"], volume("Bound")["spec"], "it needs no class");
    assert!(provision("a", &[class(), restored(), node("a", None)]).is_empty(), "lost data is not replaced by an empty volume");
    let stranger = with(restored(), json!({"metadata": {"uid": "c2"}}));
    assert!(provision("a", &[class(), stranger, with_trash(node("a", None))]).is_empty());
}

#[test]
fn claim_that_returns_during_the_deletion_gets_its_directory_back() {
    for node in [node("a", Some("delete")), node("a", Some("deleted")), with_trash(node("a", None))] {
        assert_eq!(provision("a", &[claim(), volume("Released"), node]), [request("a", Some("create"))]);
    }
    assert!(provision("a", &[claim(), volume("Bound"), with_trash(node("a", Some("created")))]).is_empty());
}

#[test]
fn class_parameter_and_ephemeral_claims_bypass_the_trash() {
    let keeping = |value: &str| with(class(), json!({"parameters": {"keepDeleted": value}}));
    let owner = json!({"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "p", "controller": true});
    let ephemeral = with(claim(), json!({"metadata": {"ownerReferences": [owner]}}));
    for (class, claim, erases) in [(keeping("false"), claim(), true), (class(), ephemeral, true), (keeping("true"), claim(), false)] {
        let released = with(provision("a", &[class, claim, node("a", Some("created"))]).remove(0), json!({"status": {"phase": "Released"}}));
        let patch = provision("a", &[released, node("a", None)]).remove(0);
        assert_eq!(patch["metadata"]["annotations"]["erase.volumes.wheelhouse.dev/pvc-c1"] == "true", erases);
    }
    assert!(provision("a", &[keeping("no"), claim(), node("a", None)]).is_empty());
}

#[test]
fn missing_node_reschedules_claims_and_does_not_block_deletion() {
    assert_eq!(provision("a", &[class(), claim()])[0]["metadata"]["annotations"], json!({"volume.kubernetes.io/selected-node": null}));
    assert!(provision("a", &[volume("Released")]).is_empty());
    assert_eq!(provision("a", &[deleting(volume("Released"))])[0]["metadata"]["finalizers"], json!([]));
}

#[test]
fn failures_become_events_of_the_claim() {
    let event =
        |claim: Value, step| plan(&NodeDiskProvisioner, &Key::new("a", "pvc-c1"), &[class(), claim, node("a", step)]).events.remove(0).message;
    assert_eq!(event(claim(), Some("create: disk full")), "failed to create the volume on node a: disk full");
    assert_eq!(event(with(claim(), json!({"spec": {"volumeMode": "Block"}})), None), "wheelhouse.dev/node-disk does not support volumeMode Block");
}

#[test]
fn claim_that_outgrows_its_volume_waits_for_a_resizer() {
    let reasons = |size: &str| {
        let claim = with(claim(), json!({"spec": {"volumeName": "pvc-c1", "resources": {"requests": {"storage": size}}}}));
        plan(&ExpandController, &Key::new("n", "c"), &[claim, volume("Bound")]).events.into_iter().map(|event| event.reason).collect::<Vec<_>>()
    };
    assert_eq!(reasons("2Gi"), ["ExternalExpanding"]);
    assert!(reasons("1024Mi").is_empty());
}
