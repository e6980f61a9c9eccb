//! `persistentvolume-binder-controller`: brings claims and volumes together, and says of both where they stand.
//!
//! ```text
//! claim  Pending --a volume fits--> volume's claimRef -> volume Bound -> claim's volumeName -> claim Bound --volume gone--> Lost
//! volume Available -> Bound --claim gone--> Released
//! ```
//!
//! Each step is one write to each object and rests on what was read; the next call sees it and goes on. The claimRef comes first: a volume that carries it
//! is nobody else's. A class that waits for the first consumer leaves the choice to the scheduler, who writes the claimRef or names a node.
//! Nothing here makes or deletes storage: what is to be provisioned is left to the provisioner that the class names, what is to be deleted fails and stays.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{ObjectReference, PersistentVolume, PersistentVolumeClaim};
use k8s_openapi::api::storage::v1::StorageClass;

use super::super::copies::filling::names_copy;
use super::super::matching::{self, Search, class_of, refers_to};
use crate::plan::{EventNote, EventType, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::text;
use crate::view::{Key, ObjectChange, ResourceName, Term, View};

const VOLUMES: ResourceName = ResourceName::new("", "persistentvolumes");
const CLAIMS: ResourceName = ResourceName::new("", "persistentvolumeclaims");
const CLASSES: ResourceName = ResourceName::new("storage.k8s.io", "storageclasses");
/// On a claim: its binding is complete, and what it is bound to is not chosen again.
const COMPLETED: &str = crate::view::BIND_COMPLETED;
/// On either: this controller chose, so it may take the choice back.
const BY_CONTROLLER: &str = "pv.kubernetes.io/bound-by-controller";
/// On a claim: where the scheduler wants it.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
/// On a claim: who is to provision for it, under both of its names.
const PROVISIONER: [&str; 2] = ["volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner"];
/// On a volume: who provisioned it and will delete it.
const PROVISIONED_BY: &str = "pv.kubernetes.io/provisioned-by";
/// Provisioners under this name were once built in. What is left of them is `no-provisioner`, of classes whose volumes people make.
const BUILT_IN: &str = "kubernetes.io/";
/// In-tree provisioners whose claims Kubernetes passes to a CSI driver.
const CSI_DRIVERS: [(&str, &str); 7] = [
    ("kubernetes.io/aws-ebs", "ebs.csi.aws.com"),
    ("kubernetes.io/azure-disk", "disk.csi.azure.com"),
    ("kubernetes.io/azure-file", "file.csi.azure.com"),
    ("kubernetes.io/cinder", "cinder.csi.openstack.org"),
    ("kubernetes.io/gce-pd", "pd.csi.storage.gke.io"),
    ("kubernetes.io/portworx-volume", "pxd.portworx.com"),
    ("kubernetes.io/vsphere-volume", "csi.vsphere.vmware.com"),
];

/// Keyed by claims, and by volumes, whose keys have no namespace.
pub struct PvBinderController;

impl Reconciler for PvBinderController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "persistentvolume-binder-controller"
    }

    fn service_account(&self) -> &'static str {
        "persistent-volume-binder"
    }

    fn component(&self) -> &'static str {
        "persistentvolume-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        let classes = Trigger { resource: CLASSES, keys: |view, change| open_claims(view, |claim| class_of(claim) == &*change.reference.key.name) };
        vec![Trigger { resource: CLAIMS, keys: of_claim }, Trigger { resource: VOLUMES, keys: of_volume }, classes]
    }

    fn reconcile(&self, key: &Key, view: &View, _: &Context<'_>, (): &mut ()) -> Plan {
        let mut plan = Plan::default();
        if key.namespace.is_empty() {
            if let Some(volume) = view.get::<PersistentVolume>("", &key.name) {
                follow_claim(&volume, view, &mut plan);
            }
        } else if let Some(claim) = view.get::<PersistentVolumeClaim>(&key.namespace, &key.name) {
            if annotated(&claim.metadata.annotations, COMPLETED) {
                keep(&claim, view, &mut plan);
            } else {
                settle(&claim, view, &mut plan);
            }
        }
        plan
    }
}

/// The claim, the volume that it names, and volumes that name it.
fn of_claim(view: &View, change: &ObjectChange) -> Vec<Key> {
    let key = change.reference.key.clone();
    let sides = [&change.old, &change.new].into_iter().flatten();
    let named = sides.filter_map(|record| record.typed::<PersistentVolumeClaim>()?.spec.as_ref()?.volume_name.clone());
    let mut keys: BTreeSet<Key> = named.filter(|name| !name.is_empty()).map(Key::cluster).collect();
    if change.new.is_none() || change.old.is_none() {
        keys.extend(view.indexed(&VOLUMES, Term::Claim { namespace: &key.namespace, name: &key.name }).map(|volume| volume.key.clone()));
    }
    keys.insert(key);
    keys.into_iter().collect()
}

/// The volume, the claim that it is bound to, and claims that it might be for.
fn of_volume(view: &View, change: &ObjectChange) -> Vec<Key> {
    let key = change.reference.key.clone();
    let mut keys: BTreeSet<Key> = [key.clone()].into();
    for record in [&change.old, &change.new].into_iter().flatten() {
        let volume = record.typed::<PersistentVolume>();
        if let Some(reference) = volume.as_ref().and_then(|volume| volume.spec.as_ref()?.claim_ref.as_ref()) {
            keys.insert(Key::new(text(&reference.namespace), text(&reference.name)));
        }
    }
    let volume = change.new.as_ref().and_then(|record| record.typed::<PersistentVolume>());
    if let Some(volume) = volume.filter(|volume| volume.spec.as_ref().is_some_and(|spec| spec.claim_ref.is_none())) {
        keys.extend(open_claims(view, |claim| matching::misfit(&volume, claim).is_none()));
    }
    // Claims that name it, whether it came or went.
    keys.extend(view.indexed(&CLAIMS, Term::Volume(&key.name)).map(|claim| claim.key.clone()));
    keys.into_iter().collect()
}

fn open_claims(view: &View, wanted: impl Fn(&PersistentVolumeClaim) -> bool) -> Vec<Key> {
    let open = view.indexed(&CLAIMS, Term::Unbound).filter(|record| record.typed().is_some_and(|claim| wanted(&claim)));
    open.map(|claim| claim.key.clone()).collect()
}

fn annotated(annotations: &Option<std::collections::BTreeMap<String, String>>, name: &str) -> bool {
    annotations.as_ref().is_some_and(|annotations| annotations.contains_key(name))
}

/// A claim that is not bound yet.
fn settle(claim: &PersistentVolumeClaim, view: &View, plan: &mut Plan) {
    let named = claim.spec.as_ref().map_or("", |spec| text(&spec.volume_name));
    if named.is_empty() {
        let class = view.get::<StorageClass>("", class_of(claim));
        let is_delayed = class.as_ref().is_some_and(|class| text(&class.volume_binding_mode) == "WaitForFirstConsumer");
        let waits = is_delayed && !annotated(&claim.metadata.annotations, SELECTED_NODE);
        let reserved = view.indexed(&VOLUMES, Term::Claim { namespace: text(&claim.metadata.namespace), name: text(&claim.metadata.name) });
        let free = view.indexed(&VOLUMES, Term::Unbound).take_while(|_| !is_delayed);
        let all: Vec<Arc<PersistentVolume>> = reserved.chain(free).filter_map(|volume| volume.typed()).collect();
        // Also after a node is selected: a free volume may be out of that node's reach.
        let search = if is_delayed { Search::Reserved } else { Search::Binder };
        return match matching::best(claim, all.iter().map(|volume| &**volume), search, &BTreeSet::new()) {
            Some(volume) => bind(volume, claim, plan),
            None => await_volume(claim, class.as_deref(), waits, plan),
        };
    }
    let Some(volume) = view.get::<PersistentVolume>("", named) else { return pending(claim, plan) };
    match volume.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref()) {
        Some(reference) if !refers_to(reference, claim) => {
            plan.events.push(note(claim, EventType::Warning, "FailedBinding", format!("volume \"{named}\" already bound to a different claim.")));
            pending(claim, plan);
        }
        None => match matching::misfit(&volume, claim) {
            Some(why) => {
                let message = format!("Cannot bind to requested volume \"{named}\": {why}");
                plan.events.push(note(claim, EventType::Warning, "VolumeMismatch", message));
                pending(claim, plan);
            }
            None => bind(&volume, claim, plan),
        },
        Some(_) => bind(&volume, claim, plan),
    }
}

/// No volume fits: says so, and who may yet make one.
fn await_volume(claim: &PersistentVolumeClaim, class: Option<&StorageClass>, waits: bool, plan: &mut Plan) {
    let provisioner = class.map(|class| class.provisioner.as_str());
    match provisioner {
        _ if waits => {
            let message = "waiting for first consumer to be created before binding".to_owned();
            plan.events.push(note(claim, EventType::Normal, "WaitForFirstConsumer", message));
        }
        // The node-disk provisioner fills it without a class.
        None if names_copy(claim) => {}
        Some(provisioner) if provisioner.starts_with(BUILT_IN) => {
            let driver = CSI_DRIVERS.iter().find(|(in_tree, _)| *in_tree == provisioner);
            let advice = driver.map(|(_, driver)| format!("; install the CSI driver {driver}, and use a StorageClass with that provisioner"));
            let message = format!("no volume plugin matched name: {provisioner}{}", advice.unwrap_or_default());
            plan.events.push(note(claim, EventType::Warning, "ProvisioningFailed", message));
        }
        Some(provisioner) => {
            let annotations = claim.metadata.annotations.as_ref();
            if PROVISIONER.iter().any(|name| annotations.and_then(|all| all.get(*name)).map(String::as_str) != Some(provisioner)) {
                let mut named = claim.clone();
                let annotations = named.metadata.annotations.get_or_insert_default();
                PROVISIONER.iter().for_each(|name| drop(annotations.insert((*name).to_owned(), provisioner.to_owned())));
                plan.operations.push(update_claim(&named, ""));
            }
            let message = format!(
                "Waiting for a volume to be created either by the external provisioner '{provisioner}' or manually by the system administrator. If volume \
                 creation is delayed, please verify that the provisioner is running and correctly registered."
            );
            plan.events.push(note(claim, EventType::Normal, "ExternalProvisioning", message));
        }
        None if !class_of(claim).is_empty() => {
            let message = format!("storageclass.storage.k8s.io \"{}\" not found", class_of(claim));
            plan.events.push(note(claim, EventType::Warning, "ProvisioningFailed", message));
        }
        None => {
            let message = "no persistent volumes available for this claim and no storage class is set".to_owned();
            plan.events.push(note(claim, EventType::Normal, "FailedBinding", message));
        }
    }
    if plan.operations.is_empty() {
        pending(claim, plan);
    }
}

/// A claim that was bound: it stays so, or its data is lost.
fn keep(claim: &PersistentVolumeClaim, view: &View, plan: &mut Plan) {
    let named = claim.spec.as_ref().map_or("", |spec| text(&spec.volume_name));
    let lost = |message: &str, reason: &str, plan: &mut Plan| {
        if phase(claim) != "Lost" {
            let mut lost = claim.clone();
            let status = lost.status.get_or_insert_default();
            (status.phase, status.access_modes, status.capacity) = (Some("Lost".to_owned()), None, None);
            plan.operations.push(update_claim(&lost, "status"));
            plan.events.push(note(claim, EventType::Warning, reason, message.to_owned()));
        }
    };
    let Some(volume) = view.get::<PersistentVolume>("", named) else {
        return lost("Bound claim has lost its PersistentVolume. Data on the volume is lost!", "ClaimLost", plan);
    };
    let reference = volume.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref());
    if reference.is_some_and(|reference| !refers_to(reference, claim)) {
        return lost("Two claims are bound to the same volume, this one is bound incorrectly", "ClaimMisbound", plan);
    }
    bind(&volume, claim, plan);
}

/// The next writes that the binding lacks: to the volume first, since its reference decides.
fn bind(volume: &PersistentVolume, claim: &PersistentVolumeClaim, plan: &mut Plan) {
    let reference = volume.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref());
    if reference.is_none_or(|reference| reference.uid != claim.metadata.uid) {
        let mut reserved = volume.clone();
        if reference.is_none() {
            reserved.metadata.annotations.get_or_insert_default().insert(BY_CONTROLLER.to_owned(), "yes".to_owned());
        }
        reserved.spec.get_or_insert_default().claim_ref = Some(ObjectReference {
            api_version: Some("v1".into()),
            kind: Some("PersistentVolumeClaim".into()),
            namespace: claim.metadata.namespace.clone(),
            name: claim.metadata.name.clone(),
            uid: claim.metadata.uid.clone(),
            resource_version: claim.metadata.resource_version.clone(),
            field_path: None,
        });
        plan.operations.push(update_volume(&reserved, ""));
        return;
    }
    set_phase(volume, "Bound", "", plan);
    let named = claim.spec.as_ref().map_or("", |spec| text(&spec.volume_name));
    if named.is_empty() || !annotated(&claim.metadata.annotations, COMPLETED) {
        let mut bound = claim.clone();
        let annotations = bound.metadata.annotations.get_or_insert_default();
        annotations.insert(COMPLETED.to_owned(), "yes".to_owned());
        if named.is_empty() {
            annotations.insert(BY_CONTROLLER.to_owned(), "yes".to_owned());
        }
        bound.spec.get_or_insert_default().volume_name.clone_from(&volume.metadata.name);
        plan.operations.push(update_claim(&bound, ""));
        return;
    }
    let offered = volume.spec.clone().unwrap_or_default();
    let mut bound = claim.clone();
    let status = bound.status.get_or_insert_default();
    (status.phase, status.access_modes) = (Some("Bound".to_owned()), offered.access_modes);
    // A claim that grew has more than its volume said at first.
    if phase(claim) != "Bound" {
        status.capacity = offered.capacity;
    }
    // From then on the external resizer keeps it.
    if phase(claim) == "Pending" {
        status.current_volume_attributes_class_name = offered.volume_attributes_class_name;
    }
    if bound.status != claim.status {
        plan.operations.push(update_claim(&bound, "status"));
    }
}

/// A volume by itself: free, reserved, bound, or left behind by its claim.
fn follow_claim(volume: &PersistentVolume, view: &View, plan: &mut Plan) {
    let spec = volume.spec.clone().unwrap_or_default();
    // Without a uid it is reserved by hand, and free for the claim that it names.
    let Some(reference) = spec.claim_ref.as_ref().filter(|reference| !text(&reference.uid).is_empty()) else {
        return set_phase(volume, "Available", "", plan);
    };
    let claim = view.get::<PersistentVolumeClaim>(text(&reference.namespace), text(&reference.name));
    let Some(claim) = claim.filter(|claim| claim.metadata.uid == reference.uid) else { return release(volume, plan) };
    let named = claim.spec.as_ref().map_or("", |spec| text(&spec.volume_name));
    if named == text(&volume.metadata.name) {
        return set_phase(volume, "Bound", "", plan);
    }
    if named.is_empty() {
        // The claim's own turn completes the binding.
        return;
    }
    // A volume that was provisioned for this claim is of no use now; its provisioner deletes it.
    if annotated(&volume.metadata.annotations, PROVISIONED_BY) && text(&spec.persistent_volume_reclaim_policy) == "Delete" {
        return release(volume, plan);
    }
    // The claim went elsewhere: what this controller reserved is free again, what a person reserved stays reserved.
    let mut free = volume.clone();
    let spec = free.spec.get_or_insert_default();
    if annotated(&volume.metadata.annotations, BY_CONTROLLER) {
        spec.claim_ref = None;
        free.metadata.annotations.iter_mut().for_each(|annotations| drop(annotations.remove(BY_CONTROLLER)));
    } else if let Some(reference) = &mut spec.claim_ref {
        reference.uid = None;
    }
    plan.operations.push(update_volume(&free, ""));
}

/// The claim is gone. Its data stays until somebody looks at it, or until whoever provisioned the volume deletes it.
fn release(volume: &PersistentVolume, plan: &mut Plan) {
    let policy = volume.spec.as_ref().map_or("", |spec| text(&spec.persistent_volume_reclaim_policy));
    let is_csi = volume.spec.as_ref().is_some_and(|spec| spec.csi.is_some());
    let deletes = policy == "Delete" && !is_csi && !annotated(&volume.metadata.annotations, PROVISIONED_BY);
    if deletes && volume.metadata.deletion_timestamp.is_none() {
        let name = text(&volume.metadata.name);
        let message = format!("error getting deleter volume plugin for volume \"{name}\": no deletable volume plugin matched");
        let known = volume.status.as_ref().is_some_and(|status| text(&status.phase) == "Failed");
        set_phase(volume, "Failed", &message, plan);
        if !known {
            plan.events.push(EventNote::about::<PersistentVolume>(&volume.metadata, EventType::Warning, "VolumeFailedDelete", message));
        }
        return;
    }
    set_phase(volume, "Released", "", plan);
}

fn set_phase(volume: &PersistentVolume, phase: &str, message: &str, plan: &mut Plan) {
    let mut next = volume.clone();
    let status = next.status.get_or_insert_default();
    (status.phase, status.message) = (Some(phase.to_owned()), (!message.is_empty()).then(|| message.to_owned()));
    if next.status != volume.status {
        plan.operations.push(update_volume(&next, "status"));
    }
}

fn phase(claim: &PersistentVolumeClaim) -> &str {
    claim.status.as_ref().map_or("", |status| text(&status.phase))
}

fn pending(claim: &PersistentVolumeClaim, plan: &mut Plan) {
    if phase(claim) != "Pending" {
        let mut pending = claim.clone();
        pending.status.get_or_insert_default().phase = Some("Pending".to_owned());
        plan.operations.push(update_claim(&pending, "status"));
    }
}

fn update_claim(claim: &PersistentVolumeClaim, subresource: &'static str) -> Operation {
    Operation::Update { resource: CLAIMS, subresource, object: serde_json::to_value(claim).expect("a claim is plain data") }
}

fn update_volume(volume: &PersistentVolume, subresource: &'static str) -> Operation {
    Operation::Update { resource: VOLUMES, subresource, object: serde_json::to_value(volume).expect("a volume is plain data") }
}

fn note(claim: &PersistentVolumeClaim, kind_of_event: EventType, reason: &str, message: String) -> EventNote {
    EventNote::about::<PersistentVolumeClaim>(&claim.metadata, kind_of_event, reason, message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};
    use serde_json::{Value, json};

    const NO_PROVISIONER: &str = "kubernetes.io/no-provisioner";

    fn class(mode: &str, provisioner: &str) -> Value {
        json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local", "uid": "sc"}, "provisioner": provisioner, "volumeBindingMode": mode})
    }

    fn volume() -> Value {
        json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "v", "uid": "v-uid", "resourceVersion": "5"},
            "spec": {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local", "local": {"path": "/x"},
                "persistentVolumeReclaimPolicy": "Retain"},
            "status": {"phase": "Available"}})
    }

    fn claim() -> Value {
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "c", "namespace": "ns", "uid": "c-uid", "resourceVersion": "6"},
            "spec": {"resources": {"requests": {"storage": "1Gi"}}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local"}, "status": {"phase": "Pending"}})
    }

    fn plan(world: &World, key: &Key) -> Plan {
        PvBinderController.reconcile(key, world.view(), &context(), &mut ())
    }

    /// Carries plans for both out until nothing is left to do; answers how many writes it took.
    fn run(world: &mut World) -> usize {
        let mut writes = 0;
        for _ in 0..10 {
            let mut idle = true;
            for key in [Key::new("ns", "c"), Key::cluster("v")] {
                for operation in plan(world, &key).operations {
                    let Operation::Update { object, .. } = operation else { panic!("{operation:?}") };
                    world.put(object);
                    (writes, idle) = (writes + 1, false);
                }
            }
            if idle {
                return writes;
            }
        }
        panic!("it does not come to rest");
    }

    fn at(world: &World) -> (Arc<PersistentVolumeClaim>, Arc<PersistentVolume>) {
        (world.view().get("ns", "c").unwrap(), world.view().get("", "v").unwrap())
    }

    fn world(objects: &[Value]) -> World {
        objects.iter().fold(World::new(), |world, object| world.with(&object.to_string()))
    }

    #[test]
    fn a_claim_and_a_volume_come_together() {
        let mut world = world(&[volume(), claim()]);
        assert_eq!(run(&mut world), 4, "two writes to each");
        let (claim, volume) = at(&world);
        assert_eq!((phase(&claim), claim.spec.as_ref().unwrap().volume_name.as_deref()), ("Bound", Some("v")));
        assert_eq!(claim.status.as_ref().unwrap().capacity.as_ref().unwrap()["storage"].0, "1Gi");
        assert!(annotated(&claim.metadata.annotations, COMPLETED) && annotated(&claim.metadata.annotations, BY_CONTROLLER));
        assert_eq!(volume.status.as_ref().unwrap().phase.as_deref(), Some("Bound"));
        assert_eq!(volume.spec.as_ref().unwrap().claim_ref.as_ref().unwrap().uid.as_deref(), Some("c-uid"));
        // The claim goes: its data stays, and the volume is nobody's.
        world.remove(&crate::view::ObjectRef { resource: CLAIMS, key: Key::new("ns", "c") });
        assert_eq!(run(&mut world), 1);
        assert_eq!(world.view().get::<PersistentVolume>("", "v").unwrap().status.as_ref().unwrap().phase.as_deref(), Some("Released"));
    }

    #[test]
    fn a_claim_that_waits_for_its_pod_is_left_to_the_scheduler() {
        let mut world = world(&[class("WaitForFirstConsumer", NO_PROVISIONER), volume(), claim()]);
        let waiting = plan(&world, &Key::new("ns", "c"));
        assert_eq!((waiting.operations.len(), waiting.events[0].reason.as_str()), (0, "WaitForFirstConsumer"));
        // The scheduler reserves one.
        let mut reserved = volume();
        reserved["spec"]["claimRef"] = json!({"kind": "PersistentVolumeClaim", "apiVersion": "v1", "namespace": "ns", "name": "c", "uid": "c-uid"});
        world.put(reserved);
        run(&mut world);
        assert_eq!(phase(&at(&world).0), "Bound");
    }

    #[test]
    fn a_claim_with_a_selected_node_does_not_take_a_free_volume() {
        let mut selected = claim();
        selected["metadata"]["annotations"] = json!({SELECTED_NODE: "a"});
        let mut world = world(&[class("WaitForFirstConsumer", "csi.example.com"), volume(), selected]);
        run(&mut world);
        assert_eq!(phase(&at(&world).0), "Pending");
    }

    #[test]
    fn a_bound_claim_reports_the_attributes_class_of_its_volume() {
        let mut objects = [volume(), claim()];
        objects.iter_mut().for_each(|object| object["spec"]["volumeAttributesClassName"] = json!("gold"));
        let mut world = world(&objects);
        run(&mut world);
        assert_eq!(at(&world).0.status.as_ref().unwrap().current_volume_attributes_class_name.as_deref(), Some("gold"));
    }

    #[test]
    fn volumes_that_a_provisioner_deletes_are_released() {
        let mut elsewhere = claim();
        elsewhere["spec"]["volumeName"] = json!("w");
        let mut unneeded = volume();
        unneeded["spec"]["claimRef"] = json!({"namespace": "ns", "name": "c", "uid": "c-uid"});
        unneeded["spec"]["persistentVolumeReclaimPolicy"] = json!("Delete");
        let mut imported = unneeded.clone();
        imported["spec"]["csi"] = json!({"driver": "csi.example.com", "volumeHandle": "h"});
        unneeded["metadata"]["annotations"] = json!({PROVISIONED_BY: "csi.example.com"});
        for objects in [vec![elsewhere, unneeded], vec![imported]] {
            let plan = plan(&world(&objects), &Key::cluster("v"));
            let [Operation::Update { object, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
            assert_eq!(object["status"]["phase"], "Released");
        }
    }

    #[test]
    fn who_cannot_be_served_is_told_why() {
        let told = |objects: &[Value]| {
            let plan = plan(&world(objects), &Key::new("ns", "c"));
            (plan.events[0].reason.clone(), plan.events[0].message.clone())
        };
        let mut classless = claim();
        classless["spec"]["storageClassName"] = json!("");
        assert_eq!(told(&[classless]).1, "no persistent volumes available for this claim and no storage class is set");
        assert_eq!(told(&[claim()]).1, "storageclass.storage.k8s.io \"local\" not found");
        assert_eq!(told(&[class("Immediate", NO_PROVISIONER), claim()]).1, "no volume plugin matched name: kubernetes.io/no-provisioner");
        assert!(told(&[class("Immediate", "kubernetes.io/aws-ebs"), claim()]).1.contains("install the CSI driver ebs.csi.aws.com"));
        let external = plan(&world(&[class("Immediate", "csi.example.com"), claim()]), &Key::new("ns", "c"));
        let [Operation::Update { object, .. }] = &external.operations[..] else { panic!() };
        assert_eq!(object["metadata"]["annotations"]["volume.kubernetes.io/storage-provisioner"], "csi.example.com");
        assert_eq!(external.events[0].reason, "ExternalProvisioning");
        let mut picky = claim();
        picky["spec"]["volumeName"] = json!("v");
        let mut taken = volume();
        taken["spec"]["claimRef"] = json!({"namespace": "ns", "name": "other", "uid": "o"});
        assert_eq!(told(&[picky.clone(), taken]).1, "volume \"v\" already bound to a different claim.");
        let mut small = volume();
        small["spec"]["capacity"]["storage"] = json!("1Mi");
        assert_eq!(told(&[picky, small]).0, "VolumeMismatch");
    }

    #[test]
    fn a_bound_claim_without_its_volume_is_lost_and_comes_back_with_it() {
        let mut world = world(&[volume(), claim()]);
        run(&mut world);
        let kept = at(&world).1;
        world.remove(&crate::view::ObjectRef { resource: VOLUMES, key: Key::cluster("v") });
        let lost = plan(&world, &Key::new("ns", "c"));
        assert_eq!(lost.events[0].reason, "ClaimLost");
        run(&mut world);
        assert_eq!(phase(&world.view().get::<PersistentVolumeClaim>("ns", "c").unwrap()), "Lost");
        world.put(serde_json::to_value(&*kept).unwrap());
        run(&mut world);
        assert_eq!(phase(&at(&world).0), "Bound");
    }

    #[test]
    fn a_volume_that_was_not_chosen_in_the_end_is_free_again() {
        let mut elsewhere = claim();
        elsewhere["spec"]["volumeName"] = json!("w");
        let mut reserved = volume();
        reserved["spec"]["claimRef"] = json!({"namespace": "ns", "name": "c", "uid": "c-uid"});
        reserved["metadata"]["annotations"] = json!({BY_CONTROLLER: "yes"});
        let plan = plan(&world(&[elsewhere, reserved]), &Key::cluster("v"));
        let [Operation::Update { object, .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        assert!(object["spec"]["claimRef"].is_null() && object["metadata"]["annotations"][BY_CONTROLLER].is_null());
    }

    #[test]
    fn what_shall_be_deleted_and_cannot_be_fails_and_says_so() {
        let mut released = volume();
        released["spec"]["claimRef"] = json!({"namespace": "ns", "name": "gone", "uid": "g"});
        released["spec"]["persistentVolumeReclaimPolicy"] = json!("Delete");
        let plan = plan(&world(&[released]), &Key::cluster("v"));
        let [Operation::Update { object, subresource: "status", .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        assert_eq!((&object["status"]["phase"], plan.events[0].reason.as_str()), (&json!("Failed"), "VolumeFailedDelete"));
    }
}
