//! From what was seen of a group to what is to be done: pure, synchronous, the same for every provider.
//!
//! ```text
//! launches settled ─▶ who is going (drain marks, notices, deadlines) ─▶ too many? ─▶ outdated? ─▶ too few? ─▶ status ─▶ actions
//! ```
//!
//! The status is written before anything that depends on it is done, and a machine is asked for only when its launch was read back from the status.
//! So whatever moment a controller is lost at, the next one repeats requests that mean the same, and no machine is made twice or forgotten.
//!
//! A group never has more machines than `spec.max`, those that are being drained included. A replacement therefore begins with a drain unless there is
//! room below `max`; then the new machine comes while the old one empties.

mod age;
mod agents;
mod cloud_node;
mod consent;
mod drain;
mod last_copy;
mod launch;
mod machines;
mod rejoin;
mod repair;
mod retention;
mod status;
mod surplus;
mod suspend;

use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::{Blocker, FINALIZER, NodeGroupSpec, NodeGroupStatus, reason, roll};
use wheelhouse_tenant_types::consent::{Consent, Inventory};
use wheelhouse_tenant_types::scaling::CLUSTER_SUSPENDED;

use crate::action::{Action, Plan};
use crate::world::{ClusterSeen, Instance, Memory, NodeSeen, World};
use machines::Machine;

/// A Node without a machine is given this long, for a provider that shows new machines late.
const LONELY_NODE: Duration = Duration::from_secs(300);

/// What is worked out step by step.
struct Round<'w, 'm> {
    world: &'w World<'w>,
    memory: &'m mut Memory,
    spec: &'w NodeGroupSpec,
    fingerprint: String,
    /// As it was read.
    old: NodeGroupStatus,
    /// As it will be written.
    status: NodeGroupStatus,
    /// What users have given up, as it will be written.
    record: Consent,
    /// As it was read, until the volumes are reported.
    inventory: Inventory,
    machines: Vec<Machine<'w>>,
    /// Machines that stay retained, each with the name of its retention.
    retained: Vec<(&'w Instance, String)>,
    nodes: &'w [NodeSeen],
    blockers: Vec<Blocker>,
    /// What follows the status.
    actions: Vec<Action>,
    plan: Plan,
}

/// Decides. Whatever it takes out of `memory` is in the status of the plan.
pub fn plan(world: &World<'_>, memory: &mut Memory) -> Plan {
    let group = world.group;
    if !group.has_finalizer(FINALIZER) {
        let actions = if group.is_deleting() { Vec::new() } else { vec![Action::Hold] };
        return Plan { actions, ..Plan::default() };
    }
    let mut round = Round::new(world, memory);
    round.note_trouble();
    round.remember_empty_machines();
    round.withdraw_consent();
    if let Some(instances) = world.instances {
        round.settle_launches(instances);
        round.count_early_termination(instances);
        round.blockers.extend(instances.iter().filter_map(|instance| instance.problem.clone()));
        round.keep_retained(instances);
        if *world.cluster == ClusterSeen::Suspended {
            round.memory.not_ready_since.clear();
            round.suspend();
            return round.finish();
        }
        round.report_contradictions();
        round.resume();
        round.end_discarded();
        round.decide_who_goes();
        round.repair();
        round.restart_silent();
        round.judge_agents();
        round.judge_age();
        round.choose_surplus();
        round.prune_record();
        round.choose_outdated();
        round.drain();
        round.launch();
        round.forget_nodes(instances);
        round.initialize_nodes();
    }
    round.finish()
}

impl<'w, 'm> Round<'w, 'm> {
    fn new(world: &'w World<'w>, memory: &'m mut Memory) -> Self {
        let old = world.group.status.clone().unwrap_or_default();
        let nodes: &[NodeSeen] = match world.cluster {
            ClusterSeen::Seen { nodes, .. } => nodes,
            _ => &[],
        };
        let spec = &world.group.spec;
        let fingerprint = spec.fingerprint();
        let mut machines = machines::of(world.instances.unwrap_or_default(), world.cluster, nodes, &old, &fingerprint);
        for machine in &mut machines {
            machine.updated &= !roll::replaces(world.group, machine.instance.ordinal);
        }
        Self {
            world,
            memory,
            spec,
            fingerprint,
            status: old.clone(),
            old,
            record: Consent::of(world.group),
            inventory: Inventory::of(world.group).unwrap_or_default(),
            machines,
            retained: Vec::new(),
            nodes,
            blockers: Vec::new(),
            actions: Vec::new(),
            plan: Plan::default(),
        }
    }

    fn now(&self) -> Timestamp {
        self.world.now
    }

    fn block(&mut self, why: &str, message: impl Into<String>) {
        self.blockers.push(Blocker { reason: why.to_owned(), message: message.into() });
    }

    fn deleting(&self) -> bool {
        self.world.group.is_deleting()
    }

    /// Whether anything is worth waiting for in the cluster.
    fn cluster_is_gone(&self) -> bool {
        matches!(self.world.cluster, ClusterSeen::Gone)
    }

    fn cluster_is_deleted(&self) -> bool {
        self.cluster_is_gone() || self.world.is_closing
    }

    fn cluster_is_seen(&self) -> bool {
        matches!(self.world.cluster, ClusterSeen::Seen { .. })
    }

    fn note_trouble(&mut self) {
        match self.world.cluster {
            ClusterSeen::NotReady => self.block(reason::CLUSTER_NOT_READY, "waiting for the cluster to become ready"),
            ClusterSeen::Unreachable(why) => self.block(reason::CLUSTER_UNREACHABLE, format!("cannot reach the cluster: {why}")),
            ClusterSeen::Suspended if self.deleting() => {}
            ClusterSeen::Suspended if self.is_always_on() => {
                self.block(CLUSTER_SUSPENDED, "the machines keep running, because the provider cannot stop them")
            }
            ClusterSeen::Suspended => self.block(CLUSTER_SUSPENDED, "the machines are stopped until the cluster is resumed"),
            ClusterSeen::Gone | ClusterSeen::Seen { .. } => {}
        }
        if let Some((blocker, until)) = self.memory.trouble.clone() {
            self.blockers.push(blocker);
            let until = Timestamp::from_secs(until);
            if until > self.now() {
                self.plan.look_at(until);
            }
        }
    }

    /// Whether the provider is not to be asked for anything new just now.
    fn in_trouble(&self) -> bool {
        self.memory.trouble.as_ref().is_some_and(|(_, until)| *until > self.now().as_secs())
    }

    /// Machines that are there and meant to stay.
    fn serving(&self) -> impl Iterator<Item = &Machine<'w>> {
        self.machines.iter().filter(|machine| machine.going.is_none())
    }

    fn serving_count(&self) -> i64 {
        count(self.serving())
    }

    fn launches(&self) -> i64 {
        i64::try_from(self.status.launches.len()).unwrap_or(i64::MAX)
    }

    /// None while the group is being deleted.
    fn wanted(&self) -> i64 {
        if self.is_ending() { 0 } else { self.spec.wanted() }
    }

    /// Reports the machines that the provider shows as stopped although their nodes are ready. They are only started, which harms no running machine.
    fn report_contradictions(&mut self) {
        for at in 0..self.machines.len() {
            let Machine { instance, node, .. } = self.machines[at];
            if instance.stopped && node.is_some_and(|node| node.ready) && !self.had_state(instance, "Stopped") {
                self.block(reason::PROVIDER_UNAVAILABLE, format!("the provider shows {} as stopped, but its node is ready", instance.id));
            }
        }
    }

    /// A Node stays ready for up to a minute after the group itself has stopped or terminated its machine.
    fn had_state(&self, instance: &Instance, state: &str) -> bool {
        self.old.instances.iter().any(|known| known.id == instance.id && known.state == state)
    }

    /// Nodes of machines that are no more.
    fn forget_nodes(&mut self, instances: &[Instance]) {
        for node in self.nodes {
            let of = |instance: &&Instance| instance.node == node.name;
            if instances.iter().any(|instance| of(&instance) && !instance.has_left()) {
                continue;
            }
            // The Node may be the only record of what is on a machine that can return.
            let is_gone = instances.iter().any(|instance| of(&instance) && !instance.exists());
            if !is_gone && self.world.cluster.holds_volumes(&node.name).is_none() {
                continue;
            }
            let is_expected = self.is_ending() || instances.iter().any(|instance| of(&instance) && self.had_state(instance, "Terminating"));
            if is_gone && node.ready && !is_expected {
                self.block(reason::PROVIDER_UNAVAILABLE, format!("the provider shows {} as terminated, but its node is ready", node.name));
                continue;
            }
            let was_ours = instances.iter().any(|instance| of(&instance));
            let lonely_since = Timestamp::from_secs(node.created).plus(LONELY_NODE);
            if was_ours || (!node.ready && lonely_since <= self.now()) {
                self.actions.push(Action::DeleteNode { node: node.name.clone() });
            } else if !node.ready {
                self.plan.look_at(lonely_since);
            }
        }
    }

    fn finish(mut self) -> Plan {
        if self.world.instances.is_some() {
            self.report();
            self.report_volumes();
            self.report_always_on();
        } else {
            self.report_blockers();
        }
        self.remember_terminations();
        self.plan.annotations = self.report_record();
        let held = self.world.instances.is_some_and(|all| all.iter().any(|i| !i.has_left())) || !self.status.launches.is_empty();
        if self.deleting() && self.world.instances.is_some() && !held {
            // The status goes with the object, unless something keeps it.
            if self.status.blocked_by != self.old.blocked_by && !self.status.blocked_by.is_empty() {
                self.plan.actions.push(Action::WriteStatus(Box::new(self.status)));
            }
            self.plan.actions.append(&mut self.actions);
            self.plan.actions.extend([Action::CleanUp, Action::Release]);
            return self.plan;
        }
        if self.status != self.old {
            self.plan.actions.push(Action::WriteStatus(Box::new(self.status)));
        }
        self.plan.actions.append(&mut self.actions);
        self.plan
    }
}

fn count<T>(items: impl Iterator<Item = T>) -> i64 {
    i64::try_from(items.count()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod golden;
#[cfg(test)]
mod simulation;
