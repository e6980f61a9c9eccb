use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;

use super::inventory::{Device, Health, Inventory, Offer};
use crate::devices::edits::Edits;
use crate::pinning::IdSet;

const GPU: &str = "example.com/gpu";

/// Devices `a` and `b` are on NUMA node 0, later letters on node 1. Capitals are unhealthy.
fn listed(letters: &str) -> Option<BTreeMap<String, Device>> {
    let device =
        |letter: char| Device { healthy: letter.is_lowercase(), numa_nodes: IdSet::from_iter([u32::from(letter.to_ascii_lowercase() > 'b')]) };
    Some(letters.chars().map(|letter| (letter.to_ascii_lowercase().to_string(), device(letter))).collect())
}

fn inventory(letters: &str) -> Inventory {
    let mut inventory = Inventory::default();
    inventory.update(GPU, listed(letters));
    inventory
}

fn container(name: &str, count: u32) -> Value {
    json!({"name": name, "restartPolicy": (name == "sidecar").then_some("Always"), "resources": {"limits": {GPU: count.to_string(), "other.io/x": "1"}}})
}

fn pod(uid: &str, init: &[Value], main: &[Value]) -> Pod {
    serde_json::from_value(json!({"metadata": {"uid": uid}, "spec": {"initContainers": init, "containers": main}})).unwrap()
}

/// Returns the devices of each container that got new ones.
fn allocate(inventory: &mut Inventory, pod: &Pod, numa_node: Option<u32>) -> Result<Vec<String>, String> {
    let uid = pod.metadata.uid.as_deref().unwrap();
    let mut chosen = Vec::new();
    for request in inventory.requests(pod) {
        inventory.drop_broken(uid, GPU);
        if let Some(offer) = inventory.offer(uid, &request, numa_node)? {
            let ids = offer.choose(&[]);
            chosen.push(ids.concat());
            inventory.assign(uid, request, ids, Edits::default());
        }
    }
    Ok(chosen)
}

#[test]
fn later_containers_reuse_the_devices_of_init_containers_but_not_of_sidecars() {
    let mut inventory = inventory("abcd");
    let first = pod("1", &[container("init", 2), container("sidecar", 1), container("check", 2)], &[container("x", 1), container("y", 1)]);
    assert_eq!(allocate(&mut inventory, &first, None).unwrap(), ["ab", "a", "bc", "b", "c"]);
    assert!(allocate(&mut inventory, &first, None).unwrap().is_empty());
    let second = pod("2", &[], &[container("x", 2)]);
    assert_eq!(allocate(&mut inventory, &second, None).unwrap_err(), "container x needs 2 more example.com/gpu, and 1 are free and healthy");
    inventory.release("1");
    assert_eq!(allocate(&mut inventory, &second, None).unwrap(), ["ab"]);
}

#[test]
fn preference_cannot_take_foreign_devices_or_drop_required_ones() {
    let ids = |letters: &str| letters.chars().map(String::from).collect::<Vec<_>>();
    let offer = Offer { required: ids("a"), available: ids("abcd"), count: 3 };
    assert_eq!(offer.choose(&ids("zdd")), ids("adb"));
}

#[test]
fn admission_counts_healthy_devices_and_pods_that_have_none_yet() {
    let mut inventory = inventory("abc");
    let [holder, waiting, new] = ["1", "2", "3"].map(|uid| pod(uid, &[], &[container("x", 1)]));
    allocate(&mut inventory, &holder, None).unwrap();
    inventory.update(GPU, listed("Abc"));
    assert_eq!(inventory.admit(&new, &[&holder, &waiting]), Ok(()));
    inventory.update(GPU, listed("AbC"));
    assert_eq!(inventory.admit(&new, &[&holder, &waiting]).unwrap_err().reason, "OutOfexample.com/gpu");
    inventory.update(GPU, None);
    assert_eq!(inventory.admit(&new, &[&holder, &waiting]), Ok(()));
    assert_eq!(allocate(&mut inventory, &new, None).unwrap_err(), "the device plugin of example.com/gpu is not running");
}

#[test]
fn resource_that_a_claim_serves_is_not_requested_from_the_plugin() {
    let mut pod = pod("1", &[], &[container("x", 1)]);
    let mappings = json!([{"containerName": "x", "resourceName": GPU, "requestName": "r"}]);
    pod.status = serde_json::from_value(json!({"extendedResourceClaimStatus": {"resourceClaimName": "c", "requestMappings": mappings}})).unwrap();
    assert!(inventory("a").requests(&pod).is_empty());
}

#[test]
fn devices_come_from_one_numa_node_if_it_has_enough() {
    let mut inventory = inventory("aBcd");
    let pod = pod("1", &[], &[container("x", 1), container("y", 1)]);
    assert_eq!(inventory.numa_node_for(&pod, &IdSet::from_iter([0])), None);
    assert_eq!(inventory.numa_node_for(&pod, &IdSet::from_iter([0, 1])), Some(1));
    assert_eq!(allocate(&mut inventory, &pod, Some(1)).unwrap(), ["c", "d"]);
}

#[test]
fn absent_plugin_loses_allocatable_at_once_and_capacity_after_five_minutes() {
    let mut inventory = inventory("abC");
    allocate(&mut inventory, &pod("1", &[], &[container("x", 1)]), None).unwrap();
    let totals = |inventory: &mut Inventory, seconds| inventory.totals(Timestamp::from_secs(seconds)).pop().map(|(_, all, healthy)| (all, healthy));
    assert_eq!(totals(&mut inventory, 0), Some((3, 2)));
    assert_eq!(inventory.update(GPU, listed("bc")), [("1".into(), "a".into(), Health::Gone)].into());
    assert_eq!(inventory.update(GPU, None), [("1".into(), "a".into(), Health::Unknown)].into());
    assert_eq!([10, 309, 310].map(|seconds| totals(&mut inventory, seconds)), [Some((2, 0)), Some((2, 0)), Some((0, 0))]);
    inventory.release("1");
    inventory.forget_expired();
    assert_eq!(totals(&mut inventory, 320), None);
}

#[test]
fn restored_pod_keeps_its_devices_and_replaces_broken_ones_only_if_it_starts_over() {
    let pod = pod("1", &[], &[container("x", 1)]);
    let mut before = inventory("Ab");
    allocate(&mut before, &pod, None).unwrap();
    let restart = |running: bool, letters: &str| {
        let mut inventory: Inventory = serde_json::from_value(serde_json::to_value(&before).unwrap()).unwrap();
        assert!(inventory.is_restored("1"));
        inventory.confirm("1", running);
        inventory.update(GPU, listed(letters));
        allocate(&mut inventory, &pod, None).unwrap().concat()
    };
    assert_eq!([restart(true, "aB"), restart(false, "ab"), restart(false, "aB")], ["", "b", "a"]);
}
