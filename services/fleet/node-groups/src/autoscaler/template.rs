//! Template nodes: what a new machine of a group will look like to the scheduler, with the pods that DaemonSets will start on it.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{Node, NodeSpec, NodeStatus, Pod, PodSpec};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_kinds::core::node::declared_features;
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_kinds::validation::text;
use wheelhouse_scheduler::resources::Resources;
use wheelhouse_scheduler::simulation::Simulation;

use super::pool::{Pool, name};
use crate::provider::Shape;
use crate::well_known::{HOSTNAME_LABEL, OS_LABEL};

/// The node agent's defaults: its eviction thresholds, and its limit of pods.
const MEMORY_RESERVE: i64 = 100 << 20;
const DISK_RESERVE_PERCENT: i64 = 10;
const MAX_PODS: i64 = 110;

type Labels = BTreeMap<String, String>;
type Allocatable = BTreeMap<String, Quantity>;

pub struct Template<'a> {
    /// One node for each zone that the machine may start in.
    pub nodes: Vec<Node>,
    pub size: Resources,
    /// An existing node, whose volume limits and devices the new one gets.
    like: Option<&'a str>,
}

impl<'a> Template<'a> {
    /// Prefers what the group's nodes report to the provider's estimate. `None` if neither is known.
    pub fn of(pool: &Pool<'a>) -> Option<Self> {
        let shape = pool.shape.and_then(|shape| shape.as_ref().ok());
        let allocatable = allocatable(pool, shape)?;
        let spec = &pool.group.spec;
        let node = |placement: &Labels| {
            let own = [(OS_LABEL, "linux"), (node_disk::ENABLED_LABEL, "true"), (NODE_LABEL, pool.group.group_name())];
            let mut labels = Labels::from(own.map(|(key, value)| (key.to_owned(), value.to_owned())));
            labels.extend(common_labels(pool));
            labels.extend(placement.clone());
            labels.extend(spec.labels.clone());
            Node {
                metadata: ObjectMeta { labels: Some(labels), ..ObjectMeta::default() },
                spec: Some(NodeSpec { taints: Some(spec.taints.clone()), ..NodeSpec::default() }),
                status: Some(NodeStatus { allocatable: Some(allocatable.clone()), declared_features: Some(features(pool)), ..NodeStatus::default() }),
            }
        };
        let nodes = shape.map_or_else(|| vec![node(&Labels::new())], |shape| shape.placements.iter().map(node).collect());
        Some(Self { nodes, size: Resources::from_list(Some(&allocatable)), like: pool.samples().next().map(|sample| name(sample.node)) })
    }

    /// Adds `node`, one of [`Template::nodes`], to the simulation as `name`.
    pub fn add(&self, simulation: &mut Simulation, node: &Node, name: &str, daemon_sets: &[DaemonSet]) {
        let mut node = node.clone();
        node.metadata.name = Some(name.to_owned());
        node.metadata.labels.get_or_insert_default().insert(HOSTNAME_LABEL.to_owned(), name.to_owned());
        simulation.add_node(&node, self.like);
        for pod in daemon_sets.iter().filter_map(|set| daemon_pod(set, name)) {
            // The filters reject the pods of DaemonSets that do not select this node.
            let _ = simulation.place(&Arc::new(pod), &[name]);
        }
    }
}

fn allocatable(pool: &Pool<'_>, shape: Option<&Shape>) -> Option<Allocatable> {
    let reported = pool.samples().filter_map(|sample| sample.node.status.as_ref()?.allocatable.as_ref());
    let smallest = reported.min_by_key(|list| {
        let size = Resources::from_list(Some(list));
        (size.milli_cpu, size.memory)
    });
    smallest.cloned().or_else(|| shape.map(estimate))
}

/// The features of one of the group's nodes. Without a node, the one that every agent has and that scheduling can need.
fn features(pool: &Pool<'_>) -> Vec<String> {
    let sampled = pool.samples().next().map(|sample| declared_features::of_node(sample.node));
    sampled.unwrap_or_else(|| vec![declared_features::RESTART_ALL_CONTAINERS.to_owned()])
}

fn estimate(shape: &Shape) -> Allocatable {
    let disk = shape.disk - shape.disk / 100 * DISK_RESERVE_PERCENT;
    let plain = [("cpu", shape.cpus), ("memory", shape.memory - MEMORY_RESERVE), ("ephemeral-storage", disk), ("pods", MAX_PODS)];
    let devices = shape.devices.iter().map(|(name, count)| (name.as_str(), *count));
    plain.into_iter().chain(devices).map(|(name, amount)| (name.to_owned(), Quantity(amount.to_string()))).collect()
}

/// The labels that all of the group's nodes share, such as those of a CSI driver. A label that a user put on one node is not expected on the next.
fn common_labels(pool: &Pool<'_>) -> Labels {
    let mut all = pool.samples().filter_map(|sample| sample.node.metadata.labels.as_ref());
    let mut common = all.next().cloned().unwrap_or_default();
    for labels in all {
        common.retain(|key, value| labels.get(key) == Some(&*value));
    }
    common
}

fn daemon_pod(set: &DaemonSet, node: &str) -> Option<Pod> {
    let template = &set.spec.as_ref().filter(|_| set.metadata.deletion_timestamp.is_none())?.template;
    let mut spec = template.spec.clone().filter(|spec| text(&spec.node_name).is_empty())?;
    default_requests(&mut spec);
    let metadata = ObjectMeta {
        name: Some(format!("{}-{node}", text(&set.metadata.name))),
        namespace: set.metadata.namespace.clone(),
        labels: template.metadata.as_ref().and_then(|metadata| metadata.labels.clone()),
        ..ObjectMeta::default()
    };
    Some(Pod { metadata, spec: Some(spec), status: None })
}

/// The API server copies limits to missing requests in pods, but not in their templates.
fn default_requests(spec: &mut PodSpec) {
    let containers = spec.containers.iter_mut().chain(spec.init_containers.iter_mut().flatten());
    for resources in containers.filter_map(|container| container.resources.as_mut()) {
        for (name, limit) in resources.limits.iter().flatten() {
            resources.requests.get_or_insert_default().entry(name.clone()).or_insert_with(|| limit.clone());
        }
    }
}
