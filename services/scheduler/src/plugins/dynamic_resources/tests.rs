use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::view::ObjectChange;
use wheelhouse_schema::Minor;

use super::*;
use crate::engine::{Engine, Report, Step};
use crate::simulation::{INPUTS, Input, Simulation, record};
use crate::testing::{pod_value, sized};

const NOW: Timestamp = Timestamp::from_secs(1_000);
pub(super) const DRIVER: &str = "gpu.example.com";

/// An engine with the nodes `a` and `b` and the class `gpu`.
pub(super) struct Cluster {
    pub(super) engine: Engine,
    revision: Revision,
}

fn input(kind: &str) -> &'static Input {
    INPUTS.iter().find(|input| input.kind == kind).unwrap()
}

fn node(name: &str) -> Value {
    let mut node = sized("64", "64Gi", "110");
    node["metadata"] = json!({"name": name, "labels": {"rack": name}});
    node
}

fn class() -> Value {
    let config = json!([{"opaque": {"driver": DRIVER, "parameters": {"from": "class"}}}]);
    json!({"metadata": {"name": "gpu"}, "spec": {"selectors": [cel(&format!("device.driver == '{DRIVER}'"))], "config": config}})
}

pub(super) fn cel(expression: &str) -> Value {
    json!({"cel": {"expression": expression}})
}

/// A slice that is a whole pool on node `a`, with the fields of `spec` on top.
fn slice(name: &str, spec: Value) -> Value {
    let base = json!({"driver": DRIVER, "nodeName": "a", "pool": {"name": name, "generation": 1, "resourceSliceCount": 1}});
    json!({"metadata": {"name": name}, "spec": with(base, spec)})
}

pub(super) fn with(mut base: Value, fields: Value) -> Value {
    base.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    base
}

pub(super) fn request(name: &str, fields: Value) -> Value {
    json!({"name": name, "exactly": with(json!({"deviceClassName": "gpu"}), fields)})
}

fn one(fields: Value) -> Value {
    json!({"requests": [request("r", fields)]})
}

fn plain(count: usize) -> Vec<Value> {
    (0..count).map(|at| json!({"name": format!("d{at}")})).collect()
}

fn claim(name: &str, devices: Value) -> Value {
    json!({"metadata": {"namespace": "default", "name": name, "uid": name}, "spec": {"devices": devices}})
}

fn pod(name: &str, claims: &[&str]) -> Value {
    let entries: Vec<Value> = claims.iter().map(|claim| json!({"name": claim, "resourceClaimName": claim})).collect();
    pod_value(name, json!({"spec": {"resourceClaims": entries}}))
}

impl Cluster {
    pub(super) fn new() -> Self {
        let mut cluster = Self { engine: Engine::new(7), revision: 0 };
        cluster.put("Node", node("a"));
        cluster.put("Node", node("b"));
        cluster.put("DeviceClass", class());
        cluster
    }

    fn with_devices(devices: Value) -> Self {
        let mut cluster = Self::new();
        cluster.slice("s", json!({"devices": devices}));
        cluster
    }

    fn put(&mut self, kind: &str, mut object: Value) {
        self.revision += 1;
        object["metadata"]["resourceVersion"] = json!(self.revision.to_string());
        let record = record(input(kind), &object).unwrap();
        self.engine.apply(&ObjectChange { reference: record.reference(), old: None, new: Some(Arc::new(record)) }, NOW);
    }

    pub(super) fn slice(&mut self, name: &str, spec: Value) {
        self.put("ResourceSlice", slice(name, spec));
    }

    fn step(&mut self) -> Result<(String, Vec<ClaimStep>), Report> {
        match self.engine.step(NOW).expect("a pod is due") {
            Step::Bind { node, claims, .. } => Ok((node.to_string(), claims)),
            Step::Report { report, .. } => Err(report),
        }
    }

    /// Schedules a new pod with one new claim. Its devices stay held.
    pub(super) fn allocate(&mut self, devices: Value) -> Result<Arc<AllocationResult>, String> {
        let name = format!("c{}", self.revision);
        self.put("ResourceClaim", claim(&name, devices));
        self.put("Pod", pod(&name, &[&name]));
        let outcome = self.step().map(|(_, steps)| steps[0].allocation.clone()).map_err(|report| report.message);
        self.engine.queue.remove(&Key::new("default", name));
        outcome
    }

    /// As `allocate`: the names of the devices, or the reasons.
    fn names(&mut self, devices: Value) -> String {
        match self.allocate(devices) {
            Ok(allocation) => references::results(&allocation).iter().map(|result| result.device.as_str()).collect::<Vec<_>>().join(" "),
            Err(message) => message.split(" preemption: ").next().unwrap().trim_start_matches("0/2 nodes are available: ").to_owned(),
        }
    }

    /// Stores a claim with this allocation, reserved for these pods.
    fn store(&mut self, name: &str, allocation: &AllocationResult, pods: &[&str]) {
        let consumers: Vec<Value> = pods.iter().map(|pod| json!({"resource": "pods", "name": pod, "uid": format!("uid-{pod}")})).collect();
        self.put("ResourceClaim", with(claim(name, one(json!({}))), json!({"status": {"allocation": allocation, "reservedFor": consumers}})));
    }

    fn written(&mut self, name: &str, revision: Revision) {
        self.engine.claims_written(vec![(Key::new("default", name), revision)], NOW);
    }

    fn is_idle(&mut self) -> bool {
        self.engine.step(NOW).is_none()
    }
}

const NONE_LEFT: &str = "2 cannot allocate all claims.";

#[test]
fn an_allocation_names_devices_node_and_configuration() {
    let mut cluster = Cluster::with_devices(json!(plain(3)));
    let config = json!([{"requests": ["r"], "opaque": {"driver": DRIVER, "parameters": {"from": "claim"}}}]);
    let allocation = cluster.allocate(with(one(json!({"count": 2})), json!({"config": config}))).unwrap();
    let result = |device| json!({"request": "r", "driver": DRIVER, "pool": "s", "device": device});
    let config = |source, from| json!({"source": source, "requests": ["r"], "opaque": {"driver": DRIVER, "parameters": {"from": from}}});
    let expected = json!({
        "devices": {"results": [result("d0"), result("d1")], "config": [config("FromClass", "class"), config("FromClaim", "claim")]},
        "nodeSelector": {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}]},
    });
    assert_eq!(json!(*allocation), expected);
    assert_eq!(cluster.names(one(json!({"count": 2}))), NONE_LEFT);
    assert_eq!(cluster.names(one(json!({}))), "d2");
}

#[test]
fn selectors_read_attributes_versions_and_capacity() {
    let devices = json!([
        {"name": "old", "attributes": {"model": {"string": "a"}, "driver": {"version": "1.9.0"}}, "capacity": {"memory": {"value": "16Gi"}}},
        {"name": "new", "attributes": {"model": {"string": "b"}, "driver": {"version": "1.10.0"}, "other.io/numa": {"int": 1}},
            "capacity": {"memory": {"value": "80Gi"}}},
    ]);
    let cases = [
        "device.attributes['gpu.example.com'].model == 'b'",
        "device.attributes['gpu.example.com'].driver.isGreaterThan(semver('1.9.5'))",
        "device.capacity['gpu.example.com'].memory.compareTo(quantity('40Gi')) >= 0",
        "has(device.attributes['other.io'].numa)",
        "'numa' in device.attributes['other.io'] && !device.allowMultipleAllocations",
        "'other.io' in device.attributes && device.attributes['other.io'].numa == 1",
        "cel.bind(other, device.attributes['other.io'], other.?numa.orValue(0) == 1)",
    ];
    for expression in cases {
        assert_eq!(Cluster::with_devices(devices.clone()).names(one(json!({"selectors": [cel(expression)]}))), "new", "{expression}");
    }
    let message = Cluster::with_devices(devices).names(one(json!({"selectors": [cel("device.attributes['other.io'].numa == 1")]})));
    assert!(message.starts_with("claim default/c4: selector #0: CEL runtime error: no such key: numa"), "{message}");
}

#[test]
fn a_runtime_error_on_one_node_keeps_the_pod_off_all() {
    let mut cluster = Cluster::with_devices(json!([{"name": "d", "attributes": {"ok": {"bool": true}}}]));
    let wanted = || one(json!({"selectors": [cel("device.attributes['gpu.example.com'].ok")]}));
    cluster.slice("t", json!({"nodeName": "b", "devices": [{"name": "e"}]}));
    let message = cluster.names(wanted());
    assert!(message.contains("CEL runtime error: no such key: ok"), "{message}");
    cluster.slice("t", json!({"nodeName": "b", "devices": [{"name": "e", "attributes": {"ok": {"bool": false}}}]}));
    assert_eq!(cluster.names(wanted()), "d");
}

#[test]
fn a_runtime_error_keeps_a_simulated_pod_off_later_nodes() {
    let mut simulation = Simulation::default();
    let wanted = one(json!({"selectors": [cel("device.attributes['gpu.example.com'].ok")]}));
    let objects = [
        ("Node", node("a")),
        ("Node", node("b")),
        ("DeviceClass", class()),
        ("ResourceSlice", slice("s", json!({"devices": plain(1)}))),
        ("ResourceSlice", slice("t", json!({"nodeName": "b", "devices": [{"name": "e", "attributes": {"ok": {"bool": true}}}]}))),
        ("ResourceClaim", claim("c", wanted)),
        ("Pod", pod("p", &["c"])),
    ];
    objects.iter().for_each(|(kind, object)| simulation.load(input(kind), object));
    let pod = simulation.pending().remove(0);
    assert!(simulation.check(&pod, &["a", "b"]).unwrap_err().message.contains("no such key: ok"));
}

#[test]
fn a_changed_slice_is_evaluated_again() {
    let healthy = |value: bool| json!([{"name": "d", "attributes": {"healthy": {"bool": value}}}]);
    let wanted = one(json!({"selectors": [cel("device.attributes['gpu.example.com'].healthy")]}));
    let mut cluster = Cluster::with_devices(healthy(false));
    assert_eq!(cluster.names(wanted.clone()), NONE_LEFT);
    cluster.slice("s", json!({"devices": healthy(true)}));
    assert_eq!(cluster.names(wanted), "d");
}

#[test]
fn all_devices_need_to_be_free_except_for_admin_access() {
    let all = one(json!({"allocationMode": "All"}));
    let admin = one(json!({"allocationMode": "All", "adminAccess": true}));
    let mut cluster = Cluster::with_devices(json!(plain(2)));
    assert_eq!(cluster.names(admin.clone()), "d0 d1");
    assert_eq!(cluster.names(one(json!({}))), "d0");
    assert_eq!(cluster.names(all.clone()), NONE_LEFT);
    assert_eq!(cluster.names(admin), "d0 d1");
    assert_eq!(Cluster::with_devices(json!(plain(2))).names(all.clone()), "d0 d1");
    assert!(Cluster::with_devices(json!(plain(33))).names(all).contains("exceed the limit of 32 per claim"));
}

#[test]
fn the_node_with_the_preferred_alternative_wins() {
    let mut cluster = Cluster::with_devices(json!(plain(1)));
    cluster.slice("t", json!({"nodeName": "b", "devices": plain(2)}));
    let alternative = |name, count| json!({"name": name, "deviceClassName": "gpu", "count": count});
    let config = |request| json!({"requests": [request], "opaque": {"driver": DRIVER, "parameters": {}}});
    let wanted = json!({
        "requests": [{"name": "r", "firstAvailable": [alternative("two", 2), alternative("one", 1)]}],
        "config": [config("r/two"), config("r/one")],
    });
    for (pool, request) in [("t", "r/two"), ("s", "r/one")] {
        let devices = json!(cluster.allocate(wanted.clone()).unwrap().devices);
        assert_eq!((&devices["results"][0]["pool"], &devices["results"][0]["request"]), (&json!(pool), &json!(request)));
        assert!(devices["config"].as_array().unwrap().iter().all(|config| config["requests"] == json!([request])));
    }
}

#[test]
fn constraints_make_the_search_backtrack() {
    let on = |name, numa| json!({"name": name, "attributes": {"numa": {"int": numa}}});
    let devices = json!([{"name": "none"}, on("x0", 0), on("y1", 1), on("z1", 1)]);
    let pair = |constraint| json!({"requests": [request("a", json!({})), request("b", json!({}))], "constraints": [constraint]});
    let numa = format!("{DRIVER}/numa");
    assert_eq!(Cluster::with_devices(devices.clone()).names(pair(json!({"matchAttribute": numa}))), "y1 z1");
    assert_eq!(Cluster::with_devices(devices.clone()).names(pair(json!({"distinctAttribute": numa}))), "x0 y1");
    assert_eq!(Cluster::with_devices(devices).names(pair(json!({"matchAttribute": numa, "requests": ["b"]}))), "none x0");
}

#[test]
fn only_the_complete_newest_generation_of_a_valid_pool_counts() {
    let part = |generation, device| json!({"pool": {"name": "p", "generation": generation, "resourceSliceCount": 2}, "devices": [{"name": device}]});
    let mut cluster = Cluster::new();
    cluster.slice("old-1", part(1, "old1"));
    cluster.slice("old-2", part(1, "old2"));
    cluster.slice("new-1", part(2, "new1"));
    assert_eq!(cluster.names(one(json!({}))), NONE_LEFT);
    assert!(cluster.names(one(json!({"allocationMode": "All"}))).contains("a resource pool is currently being updated"));
    cluster.slice("new-2", part(2, "new1"));
    assert!(cluster.names(one(json!({}))).contains("1 invalid resource pools were encountered"));
    cluster.slice("new-2", part(2, "new2"));
    assert_eq!(cluster.names(one(json!({"allocationMode": "All"}))), "new1 new2");
}

#[test]
fn network_attached_devices_keep_their_node_selector() {
    let rack = json!({"nodeSelectorTerms": [{"matchExpressions": [{"key": "rack", "operator": "In", "values": ["b"]}]}]});
    let selector = |spec: Value| {
        let mut cluster = Cluster::new();
        cluster.slice("s", with(json!({"nodeName": null, "devices": plain(2)}), spec));
        json!(cluster.allocate(one(json!({"count": 2}))).unwrap().node_selector)
    };
    assert_eq!(selector(json!({"allNodes": true})), Value::Null);
    assert_eq!(selector(json!({"nodeSelector": rack})), rack);
    let devices = json!([{"name": "x", "nodeName": "a"}, {"name": "y", "nodeSelector": rack}, {"name": "z", "nodeName": "b"}]);
    let per_device = selector(json!({"perDeviceNodeSelection": true, "devices": devices}));
    assert_eq!(per_device["nodeSelectorTerms"][0]["matchFields"][0]["values"], json!(["b"]));
    let binding = selector(json!({"nodeSelector": rack, "devices": [{"name": "x"}, {"name": "y", "bindsToNode": true}]}));
    assert_eq!(binding, per_device);
}

#[test]
fn tainted_devices_need_a_toleration() {
    let tainted = |name, effect| json!({"name": name, "taints": [{"key": "k", "value": "v", "effect": effect}]});
    let mut cluster = Cluster::with_devices(json!([tainted("repels", "NoSchedule"), tainted("informs", "None")]));
    assert_eq!(cluster.names(one(json!({}))), "informs");
    assert_eq!(cluster.names(one(json!({"tolerations": [{"key": "k", "value": "other"}]}))), NONE_LEFT);
    assert_eq!(cluster.names(one(json!({"tolerations": [{"key": "k", "operator": "Exists"}]}))), "repels");
}

#[test]
fn a_rule_taints_the_devices_that_it_selects_until_it_changes() {
    let rule = |selector: Value, effect: &str| json!({"metadata": {"name": "r"}, "spec": {"deviceSelector": selector, "taint": {"key": "k", "effect": effect}}});
    let mut cluster = Cluster::with_devices(json!(plain(3)));
    cluster.put("DeviceTaintRule", rule(json!({"driver": DRIVER, "device": "d0"}), "NoSchedule"));
    assert_eq!(cluster.names(one(json!({}))), "d1");
    cluster.put("DeviceTaintRule", rule(json!({}), "NoExecute"));
    assert_eq!(cluster.names(one(json!({}))), NONE_LEFT);
    assert_eq!(cluster.names(one(json!({"tolerations": [{"key": "k", "operator": "Exists"}]}))), "d0");

    cluster.put("ResourceClaim", claim("waiting", one(json!({}))));
    cluster.put("Pod", pod("waiting", &["waiting"]));
    assert!(cluster.step().is_err());
    cluster.put("DeviceTaintRule", rule(json!({}), "NoExecute"));
    assert!(cluster.is_idle(), "a write of the status frees nothing");
    cluster.put("DeviceTaintRule", rule(json!({}), "None"));
    assert!(cluster.step().is_ok());
}

#[test]
fn without_their_gates_taints_and_sharing_are_ignored_and_prepared_devices_left_out() {
    let mut cluster = Cluster::with_devices(json!([
        {"name": "prepared", "bindingConditions": ["a"], "bindingFailureConditions": ["b"]},
        {"name": "partition", "consumesCounters": [{"counterSet": "card", "counters": {}}]},
        {"name": "tainted", "allowMultipleAllocations": true, "taints": [{"key": "k", "effect": "NoSchedule"}]},
    ]));
    cluster.engine.snapshot.set_minor(Minor::OLDEST);
    assert_eq!(cluster.names(one(json!({}))), "tainted");
    assert_eq!(cluster.names(one(json!({}))), NONE_LEFT);

    cluster.slice("more", json!({"devices": plain(1)}));
    let container = json!({"name": "c", "resources": {"requests": {"deviceclass.resource.kubernetes.io/gpu": "1"}}});
    cluster.put("Pod", pod_value("p", json!({"spec": {"containers": [container]}})));
    assert!(cluster.step().unwrap_err().message.contains("2 Insufficient deviceclass.resource.kubernetes.io/gpu"));
}

#[test]
fn partitions_of_one_device_share_its_counters() {
    let pool = json!({"name": "p", "generation": 1, "resourceSliceCount": 2});
    let part = |name, memory| json!({"name": name, "consumesCounters": [{"counterSet": "card", "counters": {"memory": {"value": memory}}}]});
    let mut cluster = Cluster::new();
    cluster.slice("counters", json!({"pool": pool, "sharedCounters": [{"name": "card", "counters": {"memory": {"value": "8Gi"}}}]}));
    cluster.slice("devices", json!({"pool": pool, "devices": [part("whole", "8Gi"), part("left", "4Gi"), part("right", "4Gi")]}));
    assert_eq!(cluster.names(one(json!({"count": 2}))), "left right");
    assert_eq!(cluster.names(one(json!({}))), NONE_LEFT);
}

#[test]
fn a_shareable_device_serves_claims_until_its_capacity_is_used() {
    let mut cluster = Cluster::with_devices(json!([{"name": "nic", "allowMultipleAllocations": true, "capacity": {"rate": {"value": "10G"}}}]));
    let rate = |rate| one(json!({"capacity": {"requests": {"rate": rate}}}));
    let [first, second] = ["6G", "3G"].map(|amount| json!(references::results(&cluster.allocate(rate(amount)).unwrap())[0]));
    assert_eq!(first["consumedCapacity"], json!({"rate": "6G"}));
    assert_ne!(first["shareID"], second["shareID"]);
    assert_eq!(cluster.names(rate("2G")), NONE_LEFT);
    assert_eq!(cluster.names(one(json!({}))), NONE_LEFT);
    assert_eq!(cluster.names(rate("1G")), "nic");
}

#[test]
fn a_device_stays_held_until_the_informer_shows_the_write() {
    let mut cluster = Cluster::with_devices(json!(plain(1)));
    for name in ["first", "second"] {
        cluster.put("ResourceClaim", claim(name, one(json!({}))));
        cluster.put("Pod", pod(name, &[name]));
    }
    let allocation = cluster.step().unwrap().1[0].allocation.clone();
    cluster.step().unwrap_err();
    cluster.written("first", cluster.revision + 2);
    cluster.put("Node", node("a"));
    assert!(cluster.is_idle());
    cluster.store("first", &allocation, &["first"]);
    assert!(cluster.is_idle());
    assert_eq!(cluster.names(one(json!({}))), NONE_LEFT);

    cluster.put("ResourceClaim", claim("first", one(json!({}))));
    assert_eq!(cluster.step().unwrap().1[0].allocation, allocation);
}

#[test]
fn a_failed_write_frees_the_device_for_a_waiting_pod() {
    let mut cluster = Cluster::with_devices(json!(plain(1)));
    for name in ["first", "second"] {
        cluster.put("ResourceClaim", claim(name, one(json!({}))));
        cluster.put("Pod", pod(name, &[name]));
    }
    cluster.step().unwrap();
    cluster.step().unwrap_err();
    cluster.written("first", 0);
    assert_eq!(key_of(&cluster.step().unwrap().1[0].claim), Key::new("default", "second"));
}

#[test]
fn a_pod_waits_for_its_claim_its_class_and_the_allocation_of_another_pod() {
    let mut cluster = Cluster::with_devices(json!(plain(2)));
    cluster.put("Pod", pod("p", &["c"]));
    assert!(cluster.step().unwrap_err().message.contains("resourceclaim \"c\" not found"));
    cluster.put("ResourceClaim", claim("unrelated", one(json!({}))));
    assert!(cluster.is_idle());
    cluster.put("ResourceClaim", claim("c", one(json!({"deviceClassName": "late"}))));
    assert!(cluster.step().unwrap_err().message.contains("request r: device class late does not exist"));
    cluster.put("DeviceClass", json!({"metadata": {"name": "late"}, "spec": {}}));
    let allocation = cluster.step().unwrap().1[0].allocation.clone();

    cluster.put("Pod", pod("q", &["c"]));
    assert!(cluster.step().unwrap_err().message.contains("is being allocated"));
    cluster.store("c", &allocation, &["p"]);
    let (node, steps) = cluster.step().unwrap();
    assert_eq!((node.as_str(), &steps[0].action), ("a", &Action::Reserve));
}

#[test]
fn a_pod_is_gated_until_its_claim_is_generated_and_must_own_it() {
    let mut cluster = Cluster::with_devices(json!(plain(1)));
    let mut waiting = pod_value("p", json!({"spec": {"resourceClaims": [{"name": "gpu", "resourceClaimTemplateName": "t"}]}}));
    cluster.put("Pod", waiting.clone());
    assert!(cluster.is_idle());
    cluster.put("ResourceClaim", claim("c", one(json!({}))));
    waiting["status"] = json!({"resourceClaimStatuses": [{"name": "gpu", "resourceClaimName": "c"}]});
    cluster.put("Pod", waiting);
    assert!(cluster.step().unwrap_err().message.contains("(Pod is not owner)"));
}

#[test]
fn an_allocation_on_an_unusable_node_is_released_unless_another_pod_uses_it() {
    let allocation = Cluster::with_devices(json!(plain(1))).allocate(one(json!({}))).unwrap();
    let mut cluster = Cluster::with_devices(json!(plain(1)));
    cluster.slice("t", json!({"nodeName": "b", "devices": plain(1)}));
    cluster.put("Node", with(node("a"), json!({"spec": {"unschedulable": true}})));
    cluster.store("c", &allocation, &["other"]);
    cluster.put("Pod", pod("p", &["c"]));
    assert_eq!(cluster.step().unwrap_err().releases, []);

    cluster.store("c", &allocation, &["p"]);
    assert!(matches!(cluster.step().unwrap_err().releases[..], [Release::Deallocate(_)]));
    // The node comes back while the release is under way.
    cluster.put("Pod", pod("q", &["c"]));
    cluster.put("Node", node("a"));
    for _ in ["p", "q"] {
        assert!(cluster.step().unwrap_err().message.contains("is being allocated or deallocated"));
    }
    cluster.put("ResourceClaim", claim("c", one(json!({}))));
    cluster.written("c", cluster.revision);
    assert_eq!(cluster.step().unwrap().1[0].action, Action::Allocate);
}

#[test]
fn preemption_makes_room_only_where_the_devices_are() {
    let mut cluster = Cluster::new();
    cluster.slice("s", json!({"nodeName": "b", "devices": plain(1)}));
    let containers = json!([{"name": "c", "resources": {"requests": {"cpu": "64"}}}]);
    for (node, priority) in [("a", 0), ("b", 5)] {
        cluster.put("Pod", pod_value(node, json!({"spec": {"nodeName": node, "priority": priority, "containers": containers}})));
    }
    cluster.put("ResourceClaim", claim("c", one(json!({}))));
    let mut urgent = pod("p", &["c"]);
    urgent["spec"] = with(urgent["spec"].take(), json!({"priority": 9, "containers": containers}));
    cluster.put("Pod", urgent);
    assert_eq!(cluster.step().unwrap_err().nomination.as_deref(), Some("b"));
}

#[test]
fn extended_resources_get_a_claim_where_no_device_plugin_provides_them() {
    let container = |name, count: u8| json!({"name": name, "resources": {"requests": {"cpu": "1", "example.com/gpu": count.to_string()}}});
    let spec = json!({"spec": {"initContainers": [container("init", 3)], "containers": [container("main", 2)]}});
    let mut cluster = Cluster::with_devices(json!(plain(3)));
    cluster.put("Pod", pod_value("p", spec.clone()));
    assert!(cluster.step().unwrap_err().message.contains("2 Insufficient example.com/gpu"));
    cluster.put("DeviceClass", json!({"metadata": {"name": "extended"}, "spec": {"extendedResourceName": "example.com/gpu"}}));
    let step = cluster.step().unwrap().1.remove(0);
    let Action::Create(mappings) = &step.action else { panic!("{step:?}") };
    let mappings: Vec<_> = mappings.iter().map(|mapping| (mapping.container_name.as_str(), mapping.request_name.as_str())).collect();
    assert_eq!(mappings, [("init", "container-0-request-1"), ("main", "container-1-request-1"), ("init", "container-1-request-1")]);
    assert_eq!(references::results(&step.allocation).len(), 3);

    let mut with_plugin = node("b");
    with_plugin["status"]["allocatable"]["example.com/gpu"] = json!("3");
    cluster.put("Node", with_plugin);
    cluster.put("Pod", pod_value("q", spec.clone()));
    assert_eq!(cluster.step().unwrap(), ("b".to_owned(), Vec::new()));

    // A new leader finds the claim of a pod that was not bound.
    let mut cluster = Cluster::new();
    cluster.put("ResourceClaim", json!(*step.claim));
    cluster.put("Pod", pod_value("p", spec));
    assert!(matches!(cluster.step().unwrap_err().releases[..], [Release::Delete(_)]));
}

#[test]
fn more_requests_than_devices_are_refused_without_trying_every_order() {
    let requests = |count: usize| (0..count).map(|at| request(&format!("r{at}"), json!({}))).collect::<Vec<_>>();
    assert_eq!(Cluster::with_devices(json!(plain(31))).names(json!({"requests": requests(32)})), NONE_LEFT);

    // The last request needs the device that the first would take.
    let mut devices = plain(16);
    devices[0]["attributes"] = json!({"special": {"bool": true}});
    let mut wanted = requests(15);
    wanted.push(request("last", json!({"selectors": [cel("has(device.attributes['gpu.example.com'].special)")]})));
    assert!(Cluster::with_devices(json!(devices)).names(json!({"requests": wanted})).ends_with("d15 d0"));
}

#[test]
fn searches_and_selectors_stop_at_their_cost_limit() {
    let device = |at: usize| json!({"name": format!("d{at}"), "attributes": {"group": {"int": at % 15}}});
    let mut cluster = Cluster::with_devices((0..120).map(device).collect());
    let distinct = with(one(json!({"count": 16})), json!({"constraints": [{"distinctAttribute": format!("{DRIVER}/group")}]}));
    assert!(cluster.names(distinct).contains("1 the search for devices exceeded its cost limit"));

    let digits = "[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]";
    let slow = format!("{digits}.exists(a, {digits}.exists(b, {digits}.exists(c, {digits}.exists(d, a + b + c + d < 0))))");
    assert!(cluster.names(one(json!({"selectors": [cel(&slow)]}))).contains("exceeded its cost limit"));
    assert!(cluster.names(one(json!({"count": i64::MAX}))).contains("exceeds the claim limit of 32"));
    assert_eq!(cluster.names(one(json!({}))), "d0");
}

#[test]
fn a_template_node_gets_the_devices_of_its_model() {
    let mut simulation = Simulation::default();
    for (kind, object) in [("Node", node("a")), ("DeviceClass", class()), ("ResourceSlice", slice("s", json!({"devices": plain(1)})))] {
        simulation.load(input(kind), &object);
    }
    simulation.add_node(&serde_json::from_value(node("new")).unwrap(), Some("a"));
    let mut place = |name: &str, claim_name: &str| {
        if name == claim_name {
            simulation.load(input("ResourceClaim"), &claim(name, one(json!({}))));
        }
        let pod: Pod = serde_json::from_value(pod(name, &[claim_name])).unwrap();
        simulation.place(&Arc::new(pod), &["a", "new"]).map_or_else(|unfit| unfit.message, |node| node.to_string())
    };
    assert_eq!([place("x", "x"), place("y", "y"), place("with-y", "y")], ["a", "new", "new"]);
    assert_eq!(place("z", "z"), format!("0/2 nodes are available: {NONE_LEFT}"));
}
