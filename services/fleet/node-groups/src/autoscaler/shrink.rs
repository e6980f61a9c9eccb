//! Scale-down: removes nodes that have been underused for the group's delay, and whose pods fit on the nodes that stay.
//!
//! Drains add up in the simulation, so two nodes never count on the same free room, or on each other. Empty nodes go together. Nodes with pods go
//! one at a time, because the real scheduler spreads the evicted pods differently from first fit.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Pod, Volume};
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_scheduler::resources::{Resources, pod_requests};
use wheelhouse_scheduler::simulation::Simulation;
use wheelhouse_tenant_types::scaling;

use super::pool::{Member, Pool, name};
use super::snapshot::{Snapshot, is_expendable, is_tied_to_node};
use super::{Decision, Inputs, Memory, Resize, event};
use crate::well_known::{SAFE_TO_EVICT_ANNOTATION, SAFE_TO_EVICT_VOLUMES_ANNOTATION, SCALE_DOWN_DISABLED_ANNOTATION};
use crate::world::{BudgetSeen, PodSeen};

/// A node is underused below this share of requested resources. It is cluster-autoscaler's `--scale-down-utilization-threshold`.
const UNDERUSED_PERCENT: i128 = 50;

struct Candidate<'a> {
    pool: &'a Pool<'a>,
    member: &'a Member<'a>,
    percent: i128,
}

pub fn plan(inputs: &Inputs<'_>, pools: &[Pool<'_>], simulation: &mut Simulation, memory: &mut Memory, decision: &mut Decision) {
    if inputs.cluster.pending.is_empty() {
        decision.resizes.extend(pools.iter().filter_map(abandon_missing));
    }
    let mut targets: BTreeSet<&str> = inputs.cluster.nodes.iter().map(name).collect();
    let leaving: Vec<&str> = pools.iter().flat_map(|pool| &pool.leaving).map(|node| name(node)).collect();
    targets.retain(|node| !leaving.contains(node));
    // The pods of nodes that are being drained need their room first.
    let mut receivers = BTreeSet::new();
    for node in &leaving {
        let moves = simulation.drain(node, &Vec::from_iter(targets.iter().copied()), must_move);
        receivers.extend(moves.into_iter().flatten().map(|moved| moved.node));
    }

    let known = std::mem::take(&mut memory.unneeded_since);
    let mut candidates = candidates(inputs.cluster, pools);
    // Nodes whose delay is running keep their turn.
    candidates.sort_by_key(|candidate| (!known.contains_key(name(candidate.member.node)), candidate.percent, -candidate.member.instance.ordinal));
    let mut unneeded: BTreeMap<&str, i64> = BTreeMap::new();
    let mut may_evict = leaving.is_empty();
    for candidate in candidates.iter().take_while(|_| !(inputs.is_out_of_time)()) {
        let (group, node) = (candidate.pool.group, name(candidate.member.node));
        let count = unneeded.entry(group.name()).or_default();
        if receivers.contains(node) || group.spec.wanted() - *count <= group.spec.min {
            continue;
        }
        let Ok(moves) = simulation.drain(node, &Vec::from_iter(targets.iter().copied()), must_move) else { continue };
        *count += 1;
        targets.remove(node);
        receivers.extend(moves.iter().map(|moved| moved.node.clone()));

        let since = known.get(node).copied().unwrap_or(inputs.now);
        memory.unneeded_since.insert(node.to_owned(), since);
        let due = since.plus(scaling::scale_down_delay(group));
        if due > inputs.now {
            decision.again_at = Some(decision.again_at.map_or(due, |at| at.min(due)));
        } else if moves.is_empty() || std::mem::take(&mut may_evict) {
            remove(candidate, moves.len(), decision);
        }
    }
}

/// Stops asking for machines that the group cannot get and that no pod needs any more.
fn abandon_missing(pool: &Pool<'_>) -> Option<Resize> {
    let spec = &pool.group.spec;
    // A stopped machine that cannot start is missing too, but it may hold volumes.
    let instances = pool.group.status.iter().flat_map(|status| &status.instances);
    let joined: i64 = instances.map(|instance| i64::from(["Ready", "NotReady", "Stopped", "Starting"].contains(&instance.state.as_str()))).sum();
    let desired = (spec.wanted() - pool.missing()).max(spec.min).max(joined);
    let applies = scaling::is_enabled(pool.group) && pool.blocker.is_some() && pool.leaving.is_empty() && desired < spec.wanted();
    applies.then(|| Resize { group: pool.group.name().to_owned(), desired, remove: Vec::new(), events: Vec::new() })
}

fn remove(candidate: &Candidate<'_>, moved: usize, decision: &mut Decision) {
    let Candidate { pool: Pool { group, .. }, member, percent } = candidate;
    let index = decision.resizes.iter().position(|resize| resize.group == group.name()).unwrap_or_else(|| {
        decision.resizes.push(Resize { group: group.name().to_owned(), desired: group.spec.wanted(), remove: Vec::new(), events: Vec::new() });
        decision.resizes.len() - 1
    });
    let resize = &mut decision.resizes[index];
    resize.desired -= 1;
    resize.remove.push(member.instance.id.clone());
    let why = match moved {
        0 => "it has no pods to move".to_owned(),
        pods => format!("{percent}% of it is requested, and its {pods} pod(s) fit on other nodes"),
    };
    let (name, delay) = (group.group_name(), scaling::scale_down_delay(group).as_secs());
    let message = format!("removing the node from node group {name} after it was unneeded for {delay} s: {why}");
    resize.events.push(event("Node", &member.node.metadata, "ScaleDown", message));
}

/// Underused nodes that nothing protects, in groups that are neither growing nor replacing machines.
fn candidates<'a>(cluster: &Snapshot, pools: &'a [Pool<'a>]) -> Vec<Candidate<'a>> {
    let mut pods: BTreeMap<&str, Vec<&Pod>> = BTreeMap::new();
    for pod in cluster.bound.iter().filter(|pod| must_move(pod)) {
        pods.entry(state::node(pod)).or_default().push(pod);
    }
    let is_steady = |pool: &&Pool<'_>| {
        let is_surplus = i64::try_from(pool.arrived.len()).unwrap_or(i64::MAX) > pool.group.spec.wanted();
        scaling::is_enabled(pool.group) && pool.missing() == 0 && !is_surplus && pool.arrived.iter().all(|member| member.instance.updated)
    };
    let mut candidates = Vec::new();
    for pool in pools.iter().filter(is_steady) {
        for member in pool.arrived.iter().filter(|member| member.seen.ready) {
            let node = name(member.node);
            let pods = pods.get(node).map(Vec::as_slice).unwrap_or_default();
            let is_disabled = annotation(&member.node.metadata.annotations, SCALE_DOWN_DISABLED_ANNOTATION) == Some("true");
            let percent = requested_percent(member, pods);
            let is_protected = is_disabled || cluster.volume_hosts.contains(node);
            if !is_protected && percent < UNDERUSED_PERCENT && pods.iter().all(|pod| may_evict(pod, cluster)) {
                candidates.push(Candidate { pool, member, percent });
            }
        }
    }
    candidates
}

/// The largest share of CPU, memory or an extended resource that `pods` request.
fn requested_percent(member: &Member<'_>, pods: &[&Pod]) -> i128 {
    let allocatable = Resources::from_list(member.node.status.as_ref().and_then(|status| status.allocatable.as_ref()));
    let requests: Vec<Resources> = pods.iter().filter(|pod| !is_expendable(pod)).map(|pod| pod_requests(pod, false)).collect();
    let percent = |of: &dyn Fn(&Resources) -> i64| {
        let requested: i128 = requests.iter().map(|request| i128::from(of(request))).sum();
        requested * 100 / i128::from(of(&allocatable).max(1))
    };
    let extended = allocatable.scalar.iter().map(|(name, _)| percent(&|resources| resources.scalar(name)));
    extended.chain([percent(&|resources| resources.milli_cpu), percent(&|resources| resources.memory)]).max().unwrap_or(0)
}

fn must_move(pod: &Pod) -> bool {
    !is_tied_to_node(pod) && pod.metadata.deletion_timestamp.is_none()
}

fn may_evict(pod: &Pod, cluster: &Snapshot) -> bool {
    let is_safe = match annotation(&pod.metadata.annotations, SAFE_TO_EVICT_ANNOTATION) {
        Some("true") => true,
        Some("false") => false,
        _ => items(&pod.metadata.owner_references).iter().any(|owner| owner.controller == Some(true)) && !has_local_data(pod),
    };
    is_safe && budgets_allow(pod, cluster)
}

fn has_local_data(pod: &Pod) -> bool {
    let disposable = annotation(&pod.metadata.annotations, SAFE_TO_EVICT_VOLUMES_ANNOTATION).unwrap_or_default();
    let is_on_disk = |volume: &&Volume| volume.host_path.is_some() || volume.empty_dir.as_ref().is_some_and(|dir| text(&dir.medium) != "Memory");
    let volumes = pod.spec.iter().flat_map(|spec| items(&spec.volumes));
    volumes.filter(is_on_disk).any(|volume| !disposable.split(',').any(|name| name.trim() == volume.name))
}

/// The Eviction API refuses a pod that more than one budget selects.
fn budgets_allow(pod: &Pod, cluster: &Snapshot) -> bool {
    let Some(seen) = PodSeen::of(pod, &cluster.budgets) else { return true };
    let mut budgets = cluster.budgets.iter().filter(|budget| text(&budget.metadata.namespace) == seen.namespace);
    seen.budgets.len() <= 1 && budgets.all(|budget| !seen.budgets.contains(text(&budget.metadata.name)) || BudgetSeen::of(budget).allowed > 0)
}

fn annotation<'a>(annotations: &'a Option<BTreeMap<String, String>>, key: &str) -> Option<&'a str> {
    annotations.as_ref()?.get(key).map(String::as_str)
}
