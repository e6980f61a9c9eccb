use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim};
use serde_json::{Value, json};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::reconciler::Reconciler;
use wheelhouse_kinds::reconciler::testing::{Cluster, context};
use wheelhouse_kinds::view::{Key, ObjectChange, ResourceName};

use super::volume::VolumeId;
use super::{ATTACHMENTS, AttachDetachController, Memory, NODES};

const UNIQUE_NAME: &str = "kubernetes.io/csi/disk.example.com^vol-1";
const PODS: ResourceName = ResourceName::new("", "pods");

/// Nodes `a` and `b`, and the claim `ns/data`, which is bound to the CSI volume `pv`.
struct Fixture {
    cluster: Cluster,
    memory: Memory,
}

impl Fixture {
    fn new(access_mode: &str) -> Self {
        let mut cluster = Cluster::default();
        for name in ["a", "b"] {
            cluster.create(json!({"apiVersion": "v1", "kind": "Node",
                "metadata": {"name": name, "annotations": {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}},
                "status": {"conditions": [{"type": "Ready", "status": "True"}]}}));
        }
        cluster.create(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"namespace": "ns", "name": "data"},
            "spec": {"accessModes": [access_mode], "resources": {"requests": {"storage": "1Gi"}}, "volumeName": "pv"}, "status": {"phase": "Bound"}}));
        let uid = cluster.get(&ResourceName::of::<PersistentVolumeClaim>(), "ns", "data")["metadata"]["uid"].take();
        cluster.create(json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "pv"},
            "spec": {"accessModes": [access_mode], "capacity": {"storage": "1Gi"}, "claimRef": {"namespace": "ns", "name": "data", "uid": uid},
                "csi": {"driver": "disk.example.com", "volumeHandle": "vol-1"}}}));
        Self { cluster, memory: Memory::default() }
    }

    /// The pod `first` has the volume mounted on `a`.
    fn mounted() -> Self {
        let mut fixture = Self::new("ReadWriteOnce");
        fixture.add_pod("first", "a");
        fixture.settle();
        fixture.answer("a", json!({"attached": true}));
        fixture.patch_node("a", json!({"status": {"volumesInUse": [UNIQUE_NAME]}}));
        fixture
    }

    fn add_pod(&mut self, name: &str, node: &str) {
        self.cluster.create(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "ns", "name": name},
            "spec": {"nodeName": node, "containers": [{"name": "c", "image": "i"}],
                "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]}}));
    }

    fn stop_pod(&mut self, name: &str) {
        self.cluster.pod_stops("ns", name);
        self.settle();
    }

    /// Plays the external attacher.
    fn answer(&mut self, node: &str, status: Value) {
        self.cluster.edit(&ATTACHMENTS, "", &attachment_name(node), |attachment| attachment["status"] = status);
        self.settle();
    }

    fn patch_node(&mut self, name: &str, patch: Value) {
        self.cluster.edit(&NODES, "", name, |node| wheelhouse_meta::patch::merge_value(node, patch));
        self.settle();
    }

    fn wait(&mut self, seconds: u64) {
        self.cluster.wait(seconds);
        self.settle();
    }

    fn settle(&mut self) {
        for node in ["a", "b", "a"] {
            self.cluster.settle(&AttachDetachController, &Key::cluster(node), &mut self.memory);
        }
    }

    /// Reconciles without executing the plan.
    fn plan(&mut self, node: &str) -> Plan {
        AttachDetachController.reconcile(&Key::cluster(node), self.cluster.view(), &context(), &mut self.memory)
    }

    /// The nodes that have a VolumeAttachment.
    fn holders(&self) -> Vec<&'static str> {
        ["a", "b"].into_iter().filter(|node| self.cluster.get(&ATTACHMENTS, "", &attachment_name(node)).is_object()).collect()
    }

    fn reported(&self, node: &str) -> Value {
        self.cluster.get(&NODES, "", node)["status"]["volumesAttached"].take()
    }

    /// The nodes that are queued when `edit` changes the object.
    fn queued(&mut self, resource: &ResourceName, key: &Key, edit: impl FnOnce(&mut Self)) -> Vec<String> {
        let old = self.cluster.view().record(resource, key).cloned();
        edit(self);
        let new = self.cluster.view().record(resource, key).cloned();
        let reference = old.iter().chain(&new).next().unwrap().reference();
        let trigger = AttachDetachController.triggers().into_iter().find(|trigger| trigger.resource == *resource).unwrap();
        (trigger.keys)(self.cluster.view(), &ObjectChange { reference, old, new }).iter().map(Key::to_string).collect()
    }
}

fn attachment_name(node: &str) -> String {
    VolumeId::parse(UNIQUE_NAME).unwrap().attachment_name(node)
}

fn not_ready() -> Value {
    json!({"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}})
}

#[test]
fn attachment_name_hashes_handle_driver_and_node() {
    // printf vol-1disk.example.coma | sha256sum
    assert_eq!(attachment_name("a"), "csi-479c49867bc657374421c782725624775f47c6db6e4e68eba4e4addf84b5de8e");
}

#[test]
fn volume_is_reported_only_after_the_attacher_succeeds() {
    let mut fixture = Fixture::new("ReadWriteOnce");
    fixture.add_pod("first", "a");
    fixture.settle();
    assert_eq!((fixture.holders(), fixture.reported("a")), (vec!["a"], Value::Null));
    fixture.wait(120);
    fixture.answer("a", json!({"attached": false, "attachError": {"message": "no slot"}}));
    fixture.answer("a", json!({"attached": true}));
    assert_eq!(fixture.reported("a"), json!([{"name": UNIQUE_NAME, "devicePath": ""}]));
    let failed = "FailedAttachVolume: AttachVolume.Attach failed for volume \"pv\" :";
    let expected = [
        format!("{failed} timed out waiting for external-attacher of disk.example.com CSI driver to attach volume vol-1"),
        format!("{failed} no slot"),
        "SuccessfulAttachVolume: AttachVolume.Attach succeeded for volume \"pv\"".to_owned(),
    ];
    assert_eq!(fixture.cluster.events, expected);
    assert!(fixture.plan("a").is_empty(), "no write and no timer at rest");
}

#[test]
fn ready_node_keeps_a_volume_until_it_is_unmounted() {
    let mut fixture = Fixture::mounted();
    fixture.stop_pod("first");
    fixture.wait(3600);
    assert_eq!(fixture.holders(), ["a"]);
    fixture.cluster.edit(&NODES, "", "a", |node| node["status"]["volumesInUse"] = json!([]));
    let operations = fixture.plan("a").operations;
    let [Operation::Patch { patch, .. }, Operation::Delete { .. }] = &operations[..] else { panic!("{operations:?}") };
    assert!(patch["metadata"]["resourceVersion"].is_string(), "a mount that starts meanwhile must stop the detach");
    fixture.settle();
    assert_eq!((fixture.holders(), fixture.reported("a")), (vec![], Value::Null));
    assert!(fixture.memory.nodes.is_empty());
}

#[test]
fn single_node_volume_moves_only_after_the_detach_finishes() {
    let mut fixture = Fixture::mounted();
    fixture
        .cluster
        .edit(&ATTACHMENTS, "", &attachment_name("a"), |attachment| attachment["metadata"]["finalizers"] = json!(["example.com/attacher"]));
    fixture.add_pod("second", "b");
    fixture.wait(1);
    fixture.wait(1);
    assert_eq!(fixture.cluster.events[1..], ["FailedAttachVolume: Multi-Attach error for volume \"pv\" Volume is already used by pod(s) first"]);
    fixture.stop_pod("first");
    fixture.patch_node("a", json!({"status": {"volumesInUse": null}}));
    assert_eq!((fixture.holders(), fixture.reported("a")), (vec!["a"], Value::Null));
    let name = attachment_name("a");
    let queued = fixture.queued(&ATTACHMENTS, &Key::cluster(name.as_str()), |fixture| {
        fixture.cluster.edit(&ATTACHMENTS, "", &name, |attachment| attachment["metadata"]["finalizers"] = json!([]));
    });
    assert_eq!(queued, ["a", "b"]);
    fixture.settle();
    assert_eq!(fixture.holders(), ["b"]);
}

#[test]
fn concurrent_plans_attach_to_two_nodes_only_if_the_volume_allows_it() {
    for (access_mode, second_attaches) in [("ReadWriteOnce", 0), ("ReadWriteMany", 1), ("ReadOnlyMany", 1)] {
        let mut fixture = Fixture::new(access_mode);
        fixture.add_pod("first", "a");
        fixture.add_pod("second", "b");
        assert_eq!(fixture.plan("a").operations.len(), 1);
        assert_eq!(fixture.plan("b").operations.len(), second_attaches, "{access_mode}");
    }
}

#[test]
fn unhealthy_or_deleted_node_loses_a_mounted_volume_after_six_minutes() {
    let failures: [fn(&mut Fixture); 3] = [
        |fixture| fixture.patch_node("a", not_ready()),
        |fixture| fixture.cluster.delete(&NODES, "", "a"),
        |fixture| {
            fixture.cluster.delete(&NODES, "", "a");
            fixture.memory = Memory::default();
        },
    ];
    for fail in failures {
        let mut fixture = Fixture::mounted();
        fail(&mut fixture);
        fixture.wait(3600);
        assert_eq!(fixture.holders(), ["a"], "the pod still exists");
        fixture.stop_pod("first");
        assert!(fixture.plan("a").requeue_at.is_some());
        fixture.wait(359);
        assert_eq!(fixture.holders(), ["a"]);
        fixture.wait(1);
        assert!(fixture.holders().is_empty());
    }
}

#[test]
fn out_of_service_taint_detaches_at_once() {
    let mut fixture = Fixture::mounted();
    fixture.stop_pod("first");
    fixture.patch_node("a", json!({"spec": {"taints": [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]}}));
    assert!(fixture.holders().is_empty());
}

#[test]
fn deleted_node_that_had_unmounted_detaches_at_once() {
    let mut fixture = Fixture::mounted();
    fixture.patch_node("a", json!({"status": {"volumesInUse": null}}));
    fixture.cluster.delete(&NODES, "", "a");
    fixture.stop_pod("first");
    assert!(fixture.holders().is_empty());
}

#[test]
fn mounted_volume_stays_attached_when_its_persistent_volume_is_removed() {
    let mut fixture = Fixture::mounted();
    fixture.cluster.delete(&ResourceName::of::<PersistentVolume>(), "", "pv");
    fixture.settle();
    assert_eq!(fixture.reported("a")[0]["name"], UNIQUE_NAME);
    fixture.patch_node("a", json!({"status": {"volumesInUse": null}}));
    assert!(fixture.holders().is_empty());
}

#[test]
fn nothing_is_attached_for_unmanaged_nodes_or_drivers_without_attach() {
    let mut fixture = Fixture::new("ReadWriteOnce");
    fixture.patch_node("b", json!({"metadata": {"annotations": null}}));
    fixture.add_pod("second", "b");
    fixture.settle();
    assert!(fixture.holders().is_empty());
    fixture.add_pod("first", "a");
    fixture.settle();
    assert_eq!(fixture.holders(), ["a"], "the CSIDriver does not exist yet");
    let driver =
        json!({"apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": {"name": "disk.example.com"}, "spec": {"attachRequired": false}});
    fixture.cluster.create(driver);
    fixture.settle();
    assert!(fixture.holders().is_empty());
}

#[test]
fn attachments_and_status_entries_of_others_are_left_alone() {
    let mut fixture = Fixture::new("ReadWriteOnce");
    fixture.cluster.create(json!({"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": "manual"},
        "spec": {"attacher": "disk.example.com", "nodeName": "a", "source": {"persistentVolumeName": "pv"}}}));
    let foreign = json!({"name": "example.com/other", "devicePath": "/dev/sdb"});
    fixture.patch_node("a", json!({"status": {"volumesAttached": [foreign, {"name": UNIQUE_NAME, "devicePath": ""}]}}));
    assert_eq!(fixture.reported("a"), json!([foreign]));
    assert_eq!(fixture.cluster.names(&ATTACHMENTS, ""), ["manual"]);
}

#[test]
fn refused_attachment_becomes_an_event_of_the_pod() {
    let mut fixture = Fixture::new("ReadWriteOnce");
    fixture.cluster.refuse = Some((ATTACHMENTS, "denied by policy".to_owned()));
    fixture.add_pod("first", "a");
    for _ in 0..3 {
        fixture.cluster.run(&AttachDetachController, &Key::cluster("a"), &mut fixture.memory);
    }
    assert_eq!(fixture.cluster.events, ["FailedAttachVolume: AttachVolume.Attach failed for volume \"pv\" : denied by policy"]);
}

#[test]
fn only_relevant_changes_queue_a_node() {
    let mut fixture = Fixture::new("ReadWriteOnce");
    let (pod, node, claim) = (Key::new("ns", "first"), Key::cluster("a"), Key::new("ns", "data"));
    assert_eq!(fixture.queued(&PODS, &pod, |fixture| fixture.add_pod("first", "a")), ["a"]);
    let start = |fixture: &mut Fixture| fixture.cluster.edit(&PODS, "ns", "first", |pod| pod["status"]["phase"] = json!("Running"));
    assert!(fixture.queued(&PODS, &pod, start).is_empty());
    let plain = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "ns", "name": "plain"},
        "spec": {"nodeName": "a", "containers": [{"name": "c", "image": "i"}]}});
    assert!(fixture.queued(&PODS, &Key::new("ns", "plain"), |fixture| fixture.cluster.create(plain)).is_empty());

    assert!(fixture.queued(&NODES, &node, |fixture| fixture.patch_node("a", json!({"metadata": {"labels": {"x": "y"}}}))).is_empty());
    assert_eq!(fixture.queued(&NODES, &node, |fixture| fixture.patch_node("a", not_ready())), ["a"]);

    let claims = ResourceName::of::<PersistentVolumeClaim>();
    fixture.cluster.edit(&claims, "ns", "data", |claim| claim["status"]["phase"] = json!("Pending"));
    let bind = |fixture: &mut Fixture| fixture.cluster.edit(&claims, "ns", "data", |claim| claim["status"]["phase"] = json!("Bound"));
    assert_eq!(fixture.queued(&claims, &claim, bind), ["a"]);
    assert_eq!(fixture.queued(&PODS, &pod, |fixture| fixture.cluster.pod_stops("ns", "first")), ["a"]);
}

#[test]
fn refused_node_status_blocks_detaching_but_not_attaching() {
    let mut attaching = Fixture::new("ReadWriteOnce");
    attaching.add_pod("first", "a");
    let stale = json!([{"name": "kubernetes.io/csi/disk.example.com^gone", "devicePath": ""}]);
    attaching.cluster.edit(&NODES, "", "a", |node| node["status"]["volumesAttached"] = stale);
    let mut detaching = Fixture::mounted();
    detaching.patch_node("a", json!({"status": {"volumesInUse": null}}));
    detaching.cluster.pod_stops("ns", "first");
    for mut fixture in [attaching, detaching] {
        fixture.cluster.deny(|write| *write.resource() == NODES);
        let plan = fixture.cluster.run(&AttachDetachController, &Key::cluster("a"), &mut fixture.memory);
        assert_eq!((plan.operations.len(), fixture.holders()), (2, vec!["a"]));
    }
}

#[test]
fn pod_gets_one_short_warning_however_many_pods_and_volumes_share_the_claim() {
    let mut fixture = Fixture::mounted();
    for n in 10..30 {
        fixture.add_pod(&format!("p{n}"), "a");
    }
    let volumes: Vec<Value> = (0..20).map(|n| json!({"name": format!("v{n}"), "persistentVolumeClaim": {"claimName": "data"}})).collect();
    fixture.cluster.create(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "ns", "name": "second"},
        "spec": {"nodeName": "b", "containers": [{"name": "c", "image": "i"}], "volumes": volumes}}));
    let events = fixture.plan("b").events;
    let [warning] = &events[..] else { panic!("{events:?}") };
    assert!(warning.message.ends_with(", ...") && warning.message.matches(", ").count() == 10, "{warning:?}");
}
