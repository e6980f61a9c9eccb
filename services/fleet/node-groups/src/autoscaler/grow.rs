//! Scale-up: packs all pending pods, the largest first, onto as few new nodes as first fit needs.
//!
//! A pod goes to an existing node if it fits, then to a machine that is already coming, then to a new machine of the smallest group that suits it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Pod, PodSpec};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_scheduler::resources::pod_requests;
use wheelhouse_scheduler::simulation::Simulation;
use wheelhouse_tenant_types::scaling;

use super::pool::{Pool, name};
use super::snapshot::priority;
use super::template::Template;
use super::{Decision, Inputs, Memory, Resize, event};

/// Pods that get an event of one kind in one decision. Each event is a write to the tenant's cluster.
const MAX_EVENTS: usize = 10;
/// Groups whose reasons one event lists.
const MAX_REASONS: usize = 8;

/// What the pending pods need.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Demand {
    /// Some fit only on machines that are coming or were just requested.
    NewNodes,
    Nothing,
}

/// What one group can contribute.
struct Supply<'a> {
    pool: &'a Pool<'a>,
    template: Option<Template<'a>>,
    /// Template nodes in use. The first [`Pool::missing`] of them are coming anyway.
    used: i64,
    /// The pods on those nodes.
    pods: Vec<&'a Pod>,
}

struct Packer<'a, 's> {
    inputs: &'a Inputs<'a>,
    simulation: &'s mut Simulation,
    supplies: Vec<Supply<'a>>,
    /// Nodes that pods may go to, each template node with the index of its supply.
    targets: Vec<(String, Option<usize>)>,
}

pub fn plan<'a>(inputs: &'a Inputs<'a>, pools: &'a [Pool<'a>], simulation: &mut Simulation, memory: &mut Memory, decision: &mut Decision) -> Demand {
    let mut pending: Vec<&Arc<Pod>> = inputs.cluster.pending.iter().collect();
    pending.sort_by_cached_key(|pod| {
        let requests = pod_requests(pod, false);
        Reverse((priority(pod), !requests.scalar.is_empty(), requests.milli_cpu, requests.memory))
    });
    let uids: BTreeSet<&str> = pending.iter().map(|pod| text(&pod.metadata.uid)).collect();
    memory.explained.retain(|uid| uids.contains(uid.as_str()));

    let mut packer = Packer::new(inputs, pools, simulation);
    // By controller, so that a thousand replicas that fit nowhere cost as much as one.
    let mut unfit: BTreeMap<&str, &Pod> = BTreeMap::new();
    for pod in pending.into_iter().take_while(|_| !(inputs.is_out_of_time)()) {
        if controller(pod).and_then(|uid| unfit.get(uid)).is_some_and(|other| schedules_alike(pod, other)) {
            continue;
        }
        let Err(reasons) = packer.place(pod) else { continue };
        unfit.extend(controller(pod).map(|uid| (uid, &**pod)));
        if decision.events.len() < MAX_EVENTS && memory.explained.insert(text(&pod.metadata.uid).to_owned()) {
            let message = format!("no node group can add a node for this pod: {}", reasons.join("; "));
            decision.events.push(event("Pod", &pod.metadata, "NotTriggerScaleUp", message));
        }
    }
    decision.resizes.extend(packer.supplies.iter().filter_map(Supply::resize));
    if packer.supplies.iter().any(|supply| supply.used > 0) { Demand::NewNodes } else { Demand::Nothing }
}

impl<'a, 's> Packer<'a, 's> {
    fn new(inputs: &'a Inputs<'a>, pools: &'a [Pool<'a>], simulation: &'s mut Simulation) -> Self {
        let mut supplies: Vec<Supply<'a>> =
            pools.iter().map(|pool| Supply { pool, template: Template::of(pool), used: 0, pods: Vec::new() }).collect();
        // Machines with devices cost the most, so they come last.
        supplies.sort_by_key(|supply| {
            let size = supply.template.as_ref().map(|template| &template.size);
            size.map(|size| (size.scalar.iter().any(|(name, amount)| name.contains('/') && *amount > 0), size.milli_cpu, size.memory))
        });
        let leaving: BTreeSet<&str> = pools.iter().flat_map(|pool| &pool.leaving).map(|node| name(node)).collect();
        let staying = inputs.cluster.nodes.iter().map(name).filter(|node| !leaving.contains(node));
        Self { inputs, simulation, supplies, targets: staying.map(|node| (node.to_owned(), None)).collect() }
    }

    /// `Err`: why each autoscaled group cannot help.
    fn place(&mut self, pod: &'a Arc<Pod>) -> Result<(), Vec<String>> {
        let targets: Vec<&str> = self.targets.iter().map(|(node, _)| node.as_str()).collect();
        if let Ok(node) = self.simulation.place(pod, &targets) {
            if let Some((_, Some(index))) = self.targets.iter().find(|(name, _)| **name == *node) {
                self.supplies[*index].pods.push(pod);
            }
            return Ok(());
        }
        let mut order: Vec<usize> = (0..self.supplies.len()).collect();
        order.sort_by_key(|index| !self.supplies[*index].has_coming());
        let mut reasons = Vec::new();
        for index in order {
            let Err(reason) = self.place_on_new_node(pod, index) else { return Ok(()) };
            let group = self.supplies[index].pool.group;
            if scaling::is_enabled(group) && reasons.len() < MAX_REASONS {
                reasons.push(format!("{}: {reason}", group.group_name()));
            }
        }
        Err(reasons)
    }

    fn place_on_new_node(&mut self, pod: &'a Arc<Pod>, index: usize) -> Result<(), String> {
        let supply = &self.supplies[index];
        let template = supply.next_node()?;
        // No real node has a name with an underscore.
        let name = format!("{}_{}", supply.pool.group.group_name(), supply.used);
        let mut reason = String::new();
        for node in &template.nodes {
            template.add(self.simulation, node, &name, &self.inputs.cluster.daemon_sets);
            match self.simulation.place(pod, &[name.as_str()]) {
                Ok(_) => {
                    self.targets.push((name, Some(index)));
                    self.supplies[index].used += 1;
                    self.supplies[index].pods.push(pod);
                    return Ok(());
                }
                Err(unfit) => reason = unfit.message,
            }
            self.simulation.remove_node(&name);
        }
        Err(reason)
    }
}

impl<'a> Supply<'a> {
    fn has_coming(&self) -> bool {
        self.used < self.pool.missing()
    }

    fn desired(&self) -> i64 {
        self.pool.group.spec.wanted() + (self.used - self.pool.missing()).max(0)
    }

    /// The template of one more node, or why the group cannot have one.
    fn next_node(&self) -> Result<&Template<'a>, String> {
        let group = self.pool.group;
        if let Some(blocker) = self.pool.blocker {
            return Err(format!("blocked by {blocker}"));
        }
        let limit = if scaling::is_enabled(group) { group.spec.ceiling() } else { group.spec.wanted() };
        if !self.has_coming() && self.desired() >= limit {
            return Err(format!("at its maximum size of {limit}"));
        }
        self.template.as_ref().ok_or_else(|| match self.pool.shape {
            Some(Err(error)) => format!("the size of its machines is unknown: {error}"),
            _ => "the size of its machines is unknown".to_owned(),
        })
    }

    fn resize(&self) -> Option<Resize> {
        let (group, desired) = (self.pool.group, self.desired());
        let (from, max) = (group.spec.wanted(), group.spec.ceiling());
        if desired == from {
            return None;
        }
        let message = format!("node group {} grows from {from} to {desired} (max {max}) for {} pending pod(s)", group.group_name(), self.pods.len());
        let triggered = |pod: &&Pod| event("Pod", &pod.metadata, "TriggeredScaleUp", format!("{message}: {}", scheduler_message(pod)));
        let events = self.pods.iter().rev().take(MAX_EVENTS).map(triggered).collect();
        Some(Resize { group: group.name().to_owned(), desired, remove: Vec::new(), events })
    }
}

fn scheduler_message(pod: &Pod) -> &str {
    wheelhouse_kinds::core::pod::state::condition(pod, "PodScheduled").map_or("", |condition| text(&condition.message))
}

fn controller(pod: &Pod) -> Option<&str> {
    items(&pod.metadata.owner_references).iter().find(|owner| owner.controller == Some(true)).map(|owner| owner.uid.as_str())
}

/// Whether the filters treat two pods of one controller the same. Pods with claims differ in what their claims are bound to.
fn schedules_alike(pod: &Pod, other: &Pod) -> bool {
    let (Some(a), Some(b)) = (&pod.spec, &other.spec) else { return false };
    let has_claims = |spec: &PodSpec| {
        spec.resource_claims.is_some()
            || items(&spec.volumes).iter().any(|volume| volume.persistent_volume_claim.is_some() || volume.ephemeral.is_some())
    };
    let same_placement = a.node_selector == b.node_selector && a.affinity == b.affinity && a.tolerations == b.tolerations;
    !has_claims(a) && !has_claims(b) && same_placement && pod_requests(pod, false) == pod_requests(other, false)
}
