//! What-if scheduling for autoscalers: the scheduler's own filters on a copy of a cluster.
//!
//! ```text
//! load the cluster's objects -> add template nodes -> place pending pods one after the other
//!                            -> drain a node: do its pods fit on the others?
//! ```
//!
//! A simulation is pure. It takes the first node that fits instead of scoring, which packs pods
//! tightly, and it never preempts.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Node, Pod};
use serde::Serialize;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::disk::Disk;
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRule;
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, ResourceName};
use wheelhouse_schema::Minor;

use crate::cycle::{self, Decision};
use crate::engine::Engine;
use crate::node::NodeFacts;
use crate::plugins::dynamic_resources;
use crate::plugins::volume_binding::VolumeStep;
use crate::pod::PodInfo;
use crate::snapshot::NodeId;

/// A resource that the filters read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Input {
    /// Empty for the core group.
    pub group: &'static str,
    pub version: &'static str,
    pub plural: &'static str,
    pub kind: &'static str,
}

/// Everything that the filters read. Only pods and nodes matter to a pod without claims and
/// namespace selectors.
pub const INPUTS: &[Input] = {
    use k8s_openapi::api::{core::v1 as core, resource::v1 as resource, storage::v1 as storage};
    &[
        Input::of::<Node>(),
        Input::of::<Pod>(),
        Input::of::<core::Namespace>(),
        Input::of::<core::PersistentVolumeClaim>(),
        Input::of::<core::PersistentVolume>(),
        Input::of::<storage::StorageClass>(),
        Input::of::<storage::CSINode>(),
        Input::of::<storage::CSIDriver>(),
        Input::of::<storage::CSIStorageCapacity>(),
        Input::of::<storage::VolumeAttachment>(),
        Input::of::<resource::DeviceClass>(),
        Input::of::<resource::ResourceSlice>(),
        Input::of::<resource::ResourceClaim>(),
        TAINT_RULES,
    ]
};

/// The one input that older minors do not serve.
pub const TAINT_RULES: Input = Input::of::<DeviceTaintRule>();

impl Input {
    const fn of<T: k8s_openapi::Resource>() -> Self {
        Self { group: T::GROUP, version: T::VERSION, plural: T::URL_PATH_SEGMENT, kind: T::KIND }
    }

    fn api_version(&self) -> String {
        match self.group {
            "" => self.version.to_owned(),
            group => format!("{group}/{}", self.version),
        }
    }
}

/// A pod that fits on none of the nodes that were tried.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("pod {pod} does not fit: {message}")]
pub struct Unfit {
    pub pod: Key,
    /// The scheduler's reasons, such as `0/2 nodes are available: 2 Insufficient cpu.`
    pub message: String,
}

/// Where a pod of a drained node would go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    pub pod: Key,
    pub node: Arc<str>,
}

/// A copy of a cluster in which pods can be placed and nodes added or drained.
pub struct Simulation {
    engine: Engine,
}

impl Default for Simulation {
    /// With the newest gates, which suit every minor: a cluster stores no field or kind that its own filters ignore.
    fn default() -> Self {
        Self { engine: Engine::default().in_minor(Minor::NEWEST) }
    }
}

impl Simulation {
    /// Adds an object, or replaces the one of its name. `kind` and `apiVersion` may be missing,
    /// as in the items of a list. An object that does not decode is ignored.
    pub fn load(&mut self, input: &Input, object: &Value) {
        let Some(record) = record(input, object) else { return };
        let change = ObjectChange { reference: record.reference(), old: None, new: Some(Arc::new(record)) };
        self.engine.apply(&change, Timestamp::default());
    }

    /// As [`Simulation::load`], for a typed object.
    pub fn insert<T: k8s_openapi::Resource + Serialize>(&mut self, object: &T) {
        let object = serde_json::to_value(object).expect("an API object is plain data");
        self.load(&Input::of::<T>(), &object);
    }

    /// Pods that wait for the default scheduler and are not placed yet: the highest priority
    /// first, then the oldest.
    pub fn pending(&self) -> Vec<Arc<Pod>> {
        let waits = |pod: &&Arc<PodInfo>| !pod.is_gated() && self.engine.snapshot.placed(&pod.key).is_none();
        let mut pods: Vec<&Arc<PodInfo>> = self.engine.queue.pods().filter(waits).collect();
        pods.sort_by_cached_key(|pod| (Reverse(pod.priority), pod.pod.metadata.creation_timestamp.clone(), pod.key.clone()));
        pods.into_iter().map(|pod| pod.pod.clone()).collect()
    }

    /// The names of all nodes, templates included.
    pub fn nodes(&mut self) -> Vec<Arc<str>> {
        let snapshot = &mut self.engine.snapshot;
        snapshot.order().iter().map(|id| snapshot.node(*id).name.clone()).collect()
    }

    /// Adds a node that does not exist yet. It gets the CSI drivers, volume limits and node-local devices
    /// of the node `like`.
    pub fn add_node(&mut self, node: &Node, like: Option<&str>) {
        let name = node.metadata.name.as_deref().unwrap_or_default();
        let snapshot = &self.engine.snapshot;
        let model = like.and_then(|like| snapshot.id(like)).map(|id| snapshot.facts(id).site.clone()).unwrap_or_default();
        // A new machine has an empty disk, and an agent that reports it.
        let mut disk = model.disk.unwrap_or(Disk { capacity_bytes: u64::MAX, ..Disk::default() });
        disk.available_bytes = disk.capacity_bytes;
        let mut facts = NodeFacts::parse(name, node);
        (facts.site.disk, facts.site.ephemeral_bytes) = (Some(disk), model.ephemeral_bytes);
        self.engine.snapshot.set_node(name, Some(Arc::new(facts)));
        self.engine.snapshot.storage.add_template(name, like);
        if let Some(like) = like {
            self.copy_devices(like, name);
        }
    }

    fn copy_devices(&mut self, from: &str, to: &str) {
        let inventory = &mut self.engine.snapshot.devices.inventory;
        for slice in inventory.slices_of_node(from) {
            let mut slice = Arc::unwrap_or_clone(slice);
            let name = format!("{to}/{}", text(&slice.metadata.name));
            slice.metadata.name = Some(name.clone());
            slice.spec.pool.name = format!("{to}/{}", slice.spec.pool.name);
            slice.spec.node_name = Some(to.to_owned());
            inventory.set_slice(&name, Some(Arc::new(slice)));
        }
    }

    /// Removes a node with its pods and devices.
    pub fn remove_node(&mut self, name: &str) {
        self.take_node(name);
        let inventory = &mut self.engine.snapshot.devices.inventory;
        for slice in inventory.slices_of_node(name) {
            inventory.set_slice(text(&slice.metadata.name), None);
        }
    }

    fn take_node(&mut self, name: &str) -> (Option<Arc<NodeFacts>>, Vec<Arc<PodInfo>>) {
        let snapshot = &mut self.engine.snapshot;
        let pods = snapshot.id(name).map(|id| snapshot.node(id).pods.clone()).unwrap_or_default();
        for pod in &pods {
            snapshot.remove(&pod.key);
        }
        (snapshot.set_node(name, None), pods)
    }

    /// The first of `nodes` that passes all filters. The pod's `spec.nodeName` is ignored, and so
    /// are unknown nodes.
    pub fn check(&mut self, pod: &Arc<Pod>, nodes: &[&str]) -> Result<Arc<str>, Unfit> {
        self.first_fit(&unbound(pod), nodes).map(|(node, _)| node)
    }

    /// As [`Simulation::check`], and the pod counts on that node from now on.
    pub fn place(&mut self, pod: &Arc<Pod>, nodes: &[&str]) -> Result<Arc<str>, Unfit> {
        let pod = unbound(pod);
        let (node, volumes) = self.first_fit(&pod, nodes)?;
        self.engine.assume(&pod, &node, &volumes);
        self.allocate_claims(&node);
        Ok(node)
    }

    /// Removes `node` and places those of its pods for which `moves` is true on `targets`, the
    /// largest first. If one of them does not fit, the simulation stays as it was.
    pub fn drain(&mut self, node: &str, targets: &[&str], moves: impl Fn(&Pod) -> bool) -> Result<Vec<Move>, Unfit> {
        let (facts, pods) = self.take_node(node);
        let mut moving: Vec<&Arc<PodInfo>> = pods.iter().filter(|pod| moves(&pod.pod)).collect();
        moving.sort_by_key(|pod| (Reverse((pod.requests.milli_cpu, pod.requests.memory)), pod.key.clone()));
        let moved = moving.into_iter().map(|pod| {
            let node = self.check(&pod.pod, targets)?;
            self.engine.snapshot.place(pod.clone(), &node);
            Ok(Move { pod: pod.key.clone(), node })
        });
        let moved: Result<Vec<Move>, Unfit> = moved.collect();
        if moved.is_err() {
            self.engine.snapshot.set_node(node, facts);
            for pod in pods {
                self.engine.snapshot.place(pod, node);
            }
        }
        moved
    }

    /// Stores the allocations of the pod that was just placed, so that pods that share its claims follow it.
    fn allocate_claims(&mut self, node: &str) {
        for step in dynamic_resources::steps(&self.engine.snapshot, node) {
            let mut claim = Arc::unwrap_or_clone(step.claim);
            claim.status.get_or_insert_default().allocation = Some(Arc::unwrap_or_clone(step.allocation));
            self.engine.snapshot.devices.claims.set(&dynamic_resources::key_of(&claim), Some(Arc::new(claim)));
        }
    }

    fn first_fit(&mut self, pod: &PodInfo, nodes: &[&str]) -> Result<(Arc<str>, Vec<VolumeStep>), Unfit> {
        let snapshot = &mut self.engine.snapshot;
        let nodes: Vec<NodeId> = nodes.iter().filter_map(|name| snapshot.id(name)).collect();
        match cycle::first_fit(pod, snapshot, &nodes) {
            Decision::Fits { node, volumes } => Ok((node, volumes)),
            Decision::Unschedulable(diagnosis) => Err(Unfit { pod: pod.key.clone(), message: diagnosis.to_string() }),
        }
    }
}

fn unbound(pod: &Arc<Pod>) -> Arc<PodInfo> {
    let mut pod = pod.clone();
    if pod.spec.as_ref().is_some_and(|spec| spec.node_name.is_some()) {
        Arc::make_mut(&mut pod).spec.get_or_insert_default().node_name = None;
    }
    let metadata = &pod.metadata;
    let key = Key::new(metadata.namespace.as_deref().unwrap_or_default(), metadata.name.as_deref().unwrap_or_default());
    Arc::new(PodInfo::parse(key, 0, pod))
}

/// Encodes an object as the store does: its JSON from after `"metadata":{` on.
pub(crate) fn record(input: &Input, object: &Value) -> Option<Record> {
    let metadata = &object["metadata"];
    let key = Key::new(metadata["namespace"].as_str().unwrap_or_default(), metadata["name"].as_str()?);
    let revision = metadata["resourceVersion"].as_str().and_then(|version| version.parse().ok());
    let mut body = metadata.to_string().split_off(1);
    for (field, value) in object.as_object()? {
        if !matches!(field.as_str(), "apiVersion" | "kind" | "metadata") {
            body.push_str(&format!(",{}:{value}", json!(field)));
        }
    }
    body.push('}');
    let resource = ResourceName::new(input.group, input.plural);
    let api_version = Cow::Owned(input.api_version());
    Record::parse(resource, key, api_version, input.kind, revision.unwrap_or(0), body.into()).ok()
}

#[cfg(test)]
mod tests;
