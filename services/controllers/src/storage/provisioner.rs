//! Provisions and reclaims node-disk volumes.
//!
//! ```text
//! scheduler selects a node -> "create" on the Node -> "created" -> PersistentVolume
//! claim deleted, volume Released, policy Delete -> "delete" on the Node -> "deleted" -> PersistentVolume removed
//! claim restored, volume in the node's trash -> "create" -> "created" -> PersistentVolume
//! claim names a copy, scheduler selects a node -> "restore" -> "created" -> PersistentVolume
//! the selected node cannot take the claim -> the selection is removed -> the scheduler selects another
//! ```
//!
//! A missing PersistentVolume never deletes data: only a Released one does. Each volume has its own key, so one that fails delays no other.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{Node, PersistentVolume, PersistentVolumeClaim};
use k8s_openapi::api::storage::v1::StorageClass;
use serde_json::json;
use wheelhouse_kinds::core::persistentvolume::copies::filling::{Refusal, Site, copied_by, names_copy, needed_bytes};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::{self, RESTORE};
use wheelhouse_kinds::core::persistentvolume::matching::class_of;
use wheelhouse_kinds::core::persistentvolume::node_disk::{self, PROVISIONER, Request, Step};
use wheelhouse_kinds::core::persistentvolume::trash::{self, ERASE_PREFIX, NODE_ANNOTATION};
use wheelhouse_kinds::plan::{EventNote, EventType, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use super::reclaim::{self, Kept, Reclaimable};
use super::volume::{self, FINALIZER};
use super::{CLAIMS, CLASSES, NODES, SERVICE_ACCOUNT, VOLUMES, annotation};

const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// Keyed by node name, in the key's namespace, and volume name. The node name is empty until the scheduler selects one.
pub struct NodeDiskProvisioner;

impl Reconciler for NodeDiskProvisioner {
    type Memory = ();

    fn name(&self) -> &'static str {
        SERVICE_ACCOUNT
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger { resource: CLAIMS, keys: |_, change| change.old.iter().chain(&change.new).map(|claim| claim_key(claim)).collect() },
            Trigger { resource: VOLUMES, keys: |_, change| change.old.iter().chain(&change.new).filter_map(|volume| volume_key(volume)).collect() },
            Trigger { resource: CLASSES, keys: |view, _| view.records(&CLAIMS, None).map(|claim| claim_key(claim)).collect() },
            Trigger { resource: NODES, keys: node_keys },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let node = view.record(&NODES, &Key::cluster(key.namespace.clone())).map(|node| &**node);
        let request = node.and_then(|node| node_disk::requests(&node.meta).get(&*key.name).copied());
        let restore = node.and_then(|node| protocol::restores(&node.meta).get(&*key.name).copied());
        let mut planner = Planner { key, view, node, request, restore, asks_restore: false, erases_now: false, plan: Plan::default() };
        let next = match view.record(&VOLUMES, &Key::cluster(key.name.clone())) {
            Some(record) if volume_key(record).as_ref() == Some(key) => record.typed().and_then(|volume| planner.reclaim(&volume)),
            Some(_) => planner.discard(),
            None => planner.provision(cx).or_else(|| planner.discard()),
        };
        planner.finish(next)
    }
}

fn claim_key(claim: &Record) -> Key {
    Key::new(annotation(&claim.meta, SELECTED_NODE).unwrap_or_default(), node_disk::volume_name(claim.uid()))
}

fn volume_key(volume: &Record) -> Option<Key> {
    let node = annotation(&volume.meta, NODE_ANNOTATION).filter(|_| node_disk::is_volume_name(&volume.key.name))?;
    Some(Key::new(node, volume.key.name.clone()))
}

/// The node's requests, the changes to its trash, and all its claims and volumes when it appears or disappears.
fn node_keys(view: &View, change: &ObjectChange) -> Vec<Key> {
    let node = &change.reference.key.name;
    let requested = change.old.iter().chain(&change.new).flat_map(|side| node_disk::requests(&side.meta).into_keys());
    let requested = requested.chain(change.old.iter().chain(&change.new).flat_map(|side| protocol::restores(&side.meta).into_keys()));
    let mut keys: Vec<Key> = requested.map(|volume| Key::new(node.clone(), volume)).collect();
    let [before, after] = [&change.old, &change.new].map(|side| side.iter().flat_map(|side| trash::listed(&side.meta)).collect::<BTreeSet<_>>());
    keys.extend(before.symmetric_difference(&after).map(|volume| Key::new(node.clone(), *volume)));
    if change.old.is_none() || change.new.is_none() {
        let claims = view.records(&CLAIMS, None).filter(|claim| annotation(&claim.meta, SELECTED_NODE) == Some(&**node));
        let volumes = view.records(&VOLUMES, None).filter(|volume| annotation(&volume.meta, NODE_ANNOTATION) == Some(&**node));
        keys.extend(claims.map(|claim| claim_key(claim)).chain(volumes.filter_map(|volume| volume_key(volume))));
    }
    keys
}

/// Plans for one volume on one node. The methods return the step that the Node's annotation should have next.
struct Planner<'a> {
    key: &'a Key,
    view: &'a View,
    node: Option<&'a Record>,
    request: Option<Request<'a>>,
    /// Set while the node is asked for a restore, which is not a [`Step`]. It has the reason why the last attempt failed.
    restore: Option<Option<&'a str>>,
    /// Replaces the next step.
    asks_restore: bool,
    erases_now: bool,
    plan: Plan,
}

impl Planner<'_> {
    fn step(&self) -> Option<Step> {
        self.request.map(|request| request.step)
    }

    fn provision(&mut self, cx: &Context<'_>) -> Option<Step> {
        let record = self.view.by_uid(node_disk::claim_uid(&self.key.name)?)?;
        if record.resource != CLAIMS || record.deleting() || claim_key(record) != *self.key {
            return None;
        }
        let claim = record.typed::<PersistentVolumeClaim>()?;
        let named = text(&claim.spec.as_ref()?.volume_name);
        let is_restored = named == &*self.key.name && (self.is_in_trash() || matches!(self.step(), Some(Step::Create | Step::Created)));
        if !named.is_empty() && !is_restored {
            return None;
        }
        let class = self.view.get::<StorageClass>("", class_of(&claim)).filter(|class| class.provisioner == PROVISIONER);
        // A restored claim gets its files even if its class is gone.
        let class = if is_restored || names_copy(&claim) { class.unwrap_or_default() } else { class? };
        let warning = |message: String| EventNote::about::<PersistentVolumeClaim>(&claim.metadata, EventType::Warning, "ProvisioningFailed", message);
        if let Some(feature) = volume::unsupported(&claim, &class).filter(|_| !is_restored) {
            self.plan.events.push(warning(format!("{PROVISIONER} does not support {feature}")));
            return None;
        }
        let Some(node) = self.node else {
            if !self.key.namespace.is_empty() {
                self.select_again(&claim);
            }
            return None;
        };
        if !is_restored
            && self.step() != Some(Step::Created)
            && let Some(cause) = self.obstacle(&claim, node)
        {
            self.plan.events.push(warning(format!("node {} {cause}", node.key.name)));
            self.select_again(&claim);
            return None;
        }
        let refusal = cx.failure.filter(|failure| failure.resource == VOLUMES).map(|failure| failure.message.as_str());
        if let Some(error) = self.request.and_then(|request| request.error).or(refusal) {
            self.plan.events.push(warning(format!("failed to create the volume on node {}: {error}", node.key.name)));
        }
        if self.step() != Some(Step::Created) && !is_restored && names_copy(&claim) {
            self.ask_restore(&claim, &node.key.name);
            return None;
        }
        if self.step() != Some(Step::Created) {
            return Some(Step::Create);
        }
        if let Some(object) = volume::manifest(&claim, &class, node) {
            self.plan.operations.push(Operation::Create { resource: VOLUMES, namespace: String::new(), object });
            let message = format!("Successfully provisioned volume {}", self.key.name);
            self.plan.events.push(EventNote::about::<PersistentVolumeClaim>(&claim.metadata, EventType::Normal, "ProvisioningSucceeded", message));
        }
        Some(Step::Created)
    }

    /// Removing the annotation makes the scheduler select another node.
    fn select_again(&mut self, claim: &PersistentVolumeClaim) {
        let reset = json!({"metadata": {"annotations": {SELECTED_NODE: null}}});
        self.plan.operations.push(Operation::patch::<PersistentVolumeClaim>(&claim.metadata, reset));
    }

    /// Why the selected node cannot take the claim. The scheduler applies the same rules, so it does not select that node again.
    fn obstacle(&self, claim: &PersistentVolumeClaim, node: &Record) -> Option<String> {
        let site = Site::of(&*node.typed::<Node>()?);
        if !names_copy(claim) {
            return site.is_exceeded_by(claim).then(|| "has no disk as large as the claim".to_owned());
        }
        let has_copied = |node: &Record| self.view.records(&VOLUMES, None).any(|volume| copied_by(&volume.meta) == Some(&*node.key.name));
        // A download that is under way has taken some of the room itself.
        let needed = if self.restore == Some(None) { 0 } else { needed_bytes(&claim.metadata) };
        let refusal = site.refusal(needed, site.disk.is_none() && has_copied(node))?;
        // A restore may have selected it for a copy whose volume is gone by now. It stays until it fails, and another node can take over.
        let is_able = |other: &Record| other.typed::<Node>().is_some_and(|typed| Site::of(&typed).refusal(needed, has_copied(other)).is_none());
        let gives_way = || self.restore.flatten().is_some() && self.view.records(&NODES, None).any(|other| is_able(other));
        (refusal != Refusal::Unproven || gives_way()).then(|| refusal.to_string())
    }

    fn ask_restore(&mut self, claim: &PersistentVolumeClaim, node: &str) {
        self.asks_restore = true;
        let (kind, reason, message) = match self.restore {
            None => (EventType::Normal, "Restoring", format!("Asked node {node} to restore the copy")),
            Some(Some(error)) => (EventType::Warning, "ProvisioningFailed", format!("failed to restore the copy on node {node}: {error}")),
            Some(None) => return,
        };
        self.plan.events.push(EventNote::about::<PersistentVolumeClaim>(&claim.metadata, kind, reason, message));
    }

    /// Cleans up after a request that no claim needs any more.
    fn discard(&self) -> Option<Step> {
        matches!(self.step()?, Step::Create | Step::Created | Step::Discard).then_some(Step::Discard)
    }

    fn is_in_trash(&self) -> bool {
        self.node.is_some_and(|node| trash::listed(&node.meta).any(|name| name == &*self.key.name))
    }

    /// Brings back the directory of a volume that is needed after all. Withdrawing a `delete` would
    /// not suffice, because the node may have executed it already.
    fn recover(&self) -> Option<Step> {
        match self.step() {
            // An agent without a trash never updates the list, and must not be asked in a loop.
            Some(Step::Created) => self.is_in_trash().then_some(Step::Created),
            Some(_) => Some(Step::Create),
            None => self.is_in_trash().then_some(Step::Create),
        }
    }

    fn reclaim(&mut self, volume: &PersistentVolume) -> Option<Step> {
        match reclaim::permit(volume, &self.key.namespace, self.view) {
            Ok(permission) => self.delete(volume, permission),
            Err(Kept::Foreign) => None,
            Err(Kept::Claimed) => self.recover(),
            Err(Kept::NotRequested) => {
                self.unblock_deletion(volume);
                self.recover()
            }
        }
    }

    fn delete(&mut self, volume: &PersistentVolume, permission: Reclaimable) -> Option<Step> {
        self.erases_now = permission.erases_now();
        let is_deleting = volume.metadata.deletion_timestamp.is_some();
        let node = &self.key.namespace;
        let warning = |message: String| EventNote::about::<PersistentVolume>(&volume.metadata, EventType::Warning, "VolumeFailedDelete", message);
        if self.node.is_none() {
            let message = format!("node {node} not found; the data is deleted when it rejoins. If the machine is gone, delete this PersistentVolume");
            self.plan.events.extend((!is_deleting).then(|| warning(message)));
            self.unblock_deletion(volume);
            return None;
        }
        if self.step() != Some(Step::Deleted) {
            let error = self.request.and_then(|request| request.error);
            self.plan.events.extend(error.map(|error| warning(format!("failed to delete the volume on node {node}: {error}"))));
            return Some(Step::Delete);
        }
        self.plan.operations.extend((!is_deleting).then(|| Operation::delete::<PersistentVolume>(&volume.metadata)));
        self.unblock_deletion(volume);
        Some(Step::Deleted)
    }

    /// Removes the finalizer if the volume is being deleted.
    fn unblock_deletion(&mut self, volume: &PersistentVolume) {
        let (own, others): (Vec<_>, Vec<_>) = volume.metadata.finalizers.iter().flatten().partition(|name| *name == FINALIZER);
        if volume.metadata.deletion_timestamp.is_some() && !own.is_empty() {
            self.plan.operations.push(Operation::patch::<PersistentVolume>(&volume.metadata, json!({"metadata": {"finalizers": others}})));
        }
    }

    fn finish(mut self, next: Option<Step>) -> Plan {
        let word = |restores: bool, step: Option<Step>| if restores { Some(RESTORE) } else { step.map(Step::as_str) };
        let next = word(self.asks_restore, next);
        if let Some(node) = self.node.filter(|_| next != word(self.restore.is_some(), self.step())) {
            // No resourceVersion: requests for different volumes would conflict, and each request is idempotent.
            let mut annotations = json!({node_disk::request_key(&self.key.name): next});
            if self.erases_now || trash::to_erase(&node.meta).any(|name| name == &*self.key.name) {
                annotations[format!("{ERASE_PREFIX}{}", self.key.name)] = json!(self.erases_now.then_some("true"));
            }
            let patch = json!({"metadata": {"uid": node.uid(), "annotations": annotations}});
            let key = node.key.clone();
            self.plan.operations.push(Operation::Patch { resource: NODES, key, subresource: "", strategy: PatchStrategy::Merge, patch });
        }
        self.plan
    }
}
