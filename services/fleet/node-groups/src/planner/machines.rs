//! Machines with their nodes, and which of them are to go.

use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::conditions::reason::DELETING;
use wheelhouse_kinds::fleet::node_group::{NodeGroupStatus, reason};
use wheelhouse_tenant_types::scaling;

use super::rejoin::RETURNING;
use super::{Round, count};
use crate::action::Action;
use crate::world::{ClusterSeen, Instance, NodeSeen, Notice, Phase};

/// A notice that leaves less time than this is acted upon at once; one that leaves more waits for its turn in a rolling replacement.
const URGENT: Duration = Duration::from_secs(3600);

/// A machine that runs or will.
pub(super) struct Machine<'w> {
    pub instance: &'w Instance,
    pub node: Option<&'w NodeSeen>,
    /// Its node has been ready.
    pub joined: bool,
    /// It is as the spec wants it, and nobody will take it away.
    pub updated: bool,
    /// Why it is to go, and since when.
    pub going: Option<(String, Timestamp)>,
    /// Nothing keeps it any more: this plan ends it.
    pub ending: bool,
    /// The group's size has no place for it.
    pub is_surplus: bool,
    pub power: Power,
    /// Its retention has ended, and it has not registered again.
    pub is_returning: bool,
    /// The provider's notice, unless the machine is stopped: that may be wrong, so the machine is started and not replaced.
    pub notice: Option<&'w Notice>,
}

/// Whether a machine is off and must start again, after a suspension, or because its provider shows it as stopped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Power {
    On,
    /// It is off, or was asked to stop.
    Stopped,
    /// The cluster has resumed, and the node is not ready yet.
    Starting,
}

impl Machine<'_> {
    /// Whether the provider is about to terminate it. Its other events only stop or reboot a machine.
    pub fn is_reclaimed(&self) -> bool {
        self.instance.spot && self.notice.is_some_and(|notice| !notice.survives)
    }

    pub fn is_scaling_down(&self) -> bool {
        self.going.as_ref().is_some_and(|(why, _)| why == reason::SCALING_DOWN)
    }

    pub fn ready(&self) -> bool {
        !self.instance.stopped && self.node.is_some_and(|node| node.ready)
    }
}

pub(super) fn of<'w>(
    instances: &'w [Instance],
    cluster: &ClusterSeen,
    nodes: &'w [NodeSeen],
    old: &NodeGroupStatus,
    fingerprint: &str,
) -> Vec<Machine<'w>> {
    let there = instances.iter().filter(|instance| instance.is_active());
    let mut machines: Vec<Machine<'w>> = there
        .map(|instance| {
            let node = nodes.iter().find(|node| node.name == instance.node);
            let known = old.instances.iter().find(|known| known.id == instance.id);
            let was_ready = known.is_some_and(|known| ["Ready", "NotReady", "Draining"].contains(&known.state.as_str()));
            let holds_volumes = cluster.holds_volumes(&instance.node);
            let power = match known.map(|known| known.state.as_str()) {
                Some("Stopped") => Power::Stopped,
                Some("Starting") => Power::Starting,
                _ if instance.stopped => Power::Stopped,
                _ => Power::On,
            };
            let notice = instance.notice.as_ref().filter(|_| !instance.stopped);
            Machine {
                instance,
                node,
                joined: was_ready || holds_volumes == Some(true) || power != Power::On || node.is_some_and(|node| node.ready),
                updated: instance.fingerprint == fingerprint && notice.is_none(),
                going: node.and_then(|node| node.drain.clone()).map(|(since, why)| (why, Timestamp::from_secs(since))),
                ending: false,
                is_surplus: false,
                power,
                is_returning: node.is_none() && power != Power::On && known.is_none_or(|known| known.reason == RETURNING),
                notice,
            }
        })
        .collect();
    machines.sort_by_key(|machine| machine.instance.ordinal);
    machines
}

impl Round<'_, '_> {
    /// All of them with the group or its cluster; else those that the provider will take soon, and those that never joined.
    pub(super) fn decide_who_goes(&mut self) {
        let now = self.now();
        let all = if self.deleting() { Some(DELETING) } else { self.cluster_is_deleted().then_some("its cluster is gone") };
        let removals = scaling::removals(self.world.group);
        for at in 0..self.machines.len() {
            let machine = &self.machines[at];
            let holds_volumes = self.world.cluster.holds_volumes(&machine.instance.node);
            let is_named = removals.contains(machine.instance.id.as_str());
            if all.is_none() && is_named && holds_volumes == Some(true) && !machine.is_reclaimed() && !machine.ending {
                // It goes once it is empty. Until then, the pods of its volumes need the node.
                self.cancel_drain(at);
                self.machines[at].going = Some((reason::SCALING_DOWN.to_owned(), now));
                continue;
            }
            if machine.going.is_some() {
                continue;
            }
            let may_replace = machine.is_reclaimed() || holds_volumes == Some(false);
            if let Some(why) = all {
                self.send_away(at, why);
            } else if is_named {
                self.send_away(at, reason::SCALING_DOWN);
            } else if let Some(notice) = machine.notice.filter(|notice| !notice.survives && may_replace) {
                let urgent_from = Timestamp::from_secs(notice.at.saturating_sub(i64::try_from(URGENT.as_secs()).unwrap_or(0)));
                if urgent_from <= now {
                    self.send_away(at, &notice.what);
                } else {
                    self.plan.look_at(urgent_from);
                }
            }
        }
        if all.is_none() && self.cluster_is_seen() {
            self.repeat_terminations();
            self.give_up_one_that_never_joined();
        }
    }

    /// Ends the machines whose termination has failed and that no mark on a node sends away.
    fn repeat_terminations(&mut self) {
        for machine in self.machines.iter_mut().filter(|machine| machine.going.is_none() && !machine.joined) {
            if let Some(known) = self.old.instances.iter().find(|known| known.id == machine.instance.id && known.state == "Terminating") {
                machine.going = Some((known.reason.clone(), self.world.now));
                machine.ending = true;
            }
        }
    }

    /// One in each round, so that each is counted once whatever happens to the controller.
    fn give_up_one_that_never_joined(&mut self) {
        let deadline = Duration::from_secs(u64::try_from(self.spec.join_deadline_seconds).unwrap_or(0));
        let due = |launched: i64| Timestamp::from_secs(launched).plus(deadline);
        let mut overdue = None;
        for (at, machine) in self.machines.iter().enumerate().filter(|(_, machine)| !machine.joined && machine.going.is_none()) {
            let due = due(machine.instance.launched);
            if due > self.world.now && machine.instance.failure.is_none() {
                self.plan.look_at(due);
            } else if overdue.is_none() && self.world.cluster.holds_volumes(&machine.instance.node).is_some() {
                overdue = Some(at);
            }
        }
        let Some(at) = overdue else { return };
        let id = self.machines[at].instance.id.clone();
        if self.world.has_console && self.machines[at].instance.failure.is_none() && !self.memory.consoles.contains_key(&id) {
            self.actions.push(Action::ReadConsole { instance: id });
            self.plan.look_at(self.world.now);
            return;
        }
        self.count_failure(&id);
        let machine = &mut self.machines[at];
        machine.going = Some((reason::JOIN_DEADLINE_EXCEEDED.to_owned(), self.world.now));
        machine.ending = true;
    }

    fn count_failure(&mut self, id: &str) {
        if self.status.last_failure.as_ref().is_some_and(|failure| failure.instance == id) {
            return;
        }
        let seconds = self.spec.join_deadline_seconds;
        let mut message = format!("{id} did not become a ready node within {seconds} s");
        match self.memory.consoles.get(id).map(|text| text.trim()) {
            Some("") | None => {}
            Some(console) => message.push_str(&format!("; last console output:\n{console}")),
        }
        self.record_failure(id, message);
    }

    /// Counts a machine that the provider terminated before it joined, for example over an EBS quota. Several in one reconcile count once.
    pub(super) fn count_early_termination(&mut self, instances: &[Instance]) {
        // The status that this reconcile writes lists it in neither place, so it is not counted again.
        let awaited = |instance: &Instance| {
            self.old.launches.iter().any(|launch| launch.ordinal == instance.ordinal)
                || self.old.instances.iter().any(|known| known.id == instance.id && ["Pending", "Joining"].contains(&known.state.as_str()))
        };
        let joined = |instance: &Instance| self.nodes.iter().any(|node| node.name == instance.node && node.ready);
        let mut terminated = instances.iter().filter(|instance| matches!(instance.phase, Phase::Ending | Phase::Gone));
        if let Some(failed) = terminated.find(|instance| instance.fingerprint == self.fingerprint && awaited(instance) && !joined(instance)) {
            let cause = if failed.state_reason.is_empty() { "the provider reported no reason" } else { &failed.state_reason };
            self.record_failure(&failed.id, format!("{} terminated before it joined: {cause}", failed.id));
        }
    }

    pub(super) fn record_failure(&mut self, id: &str, message: String) {
        let instance = self.world.instances.unwrap_or_default().iter().find(|instance| instance.id == id);
        self.memory.creation_failure = instance.and_then(|instance| instance.failure.clone());
        let message = self.memory.creation_failure.as_ref().map_or(message, |failure| failure.message.clone());
        self.status.join_failures += 1;
        let at = Some(wheelhouse_kinds::time::api_time(self.world.now));
        self.status.last_failure = Some(wheelhouse_kinds::fleet::node_group::Failure { instance: id.to_owned(), at, message });
    }

    /// The machine is to go from now on. The mark on its node outlives this controller.
    pub(super) fn send_away(&mut self, at: usize, why: &str) {
        let now = self.now();
        let machine = &mut self.machines[at];
        machine.going = Some((why.to_owned(), now));
        if let Some(node) = machine.node {
            self.actions.push(Action::Cordon { node: node.name.clone(), reason: why.to_owned(), since: now });
        }
    }

    /// Machines that are not as the spec wants them, as many at once as may be away. Those that are no ready node serve nobody: they go first and at once.
    ///
    /// One that holds a volume stays. If its provider takes it away, `decide_who_goes` drains it shortly before.
    pub(super) fn choose_outdated(&mut self) {
        if !self.cluster_is_seen() || self.wanted() == 0 || self.machines.iter().any(|machine| machine.power != Power::On) {
            return;
        }
        let ready = count(self.serving().filter(|machine| machine.ready()));
        let mut may_go = self.spec.max_unavailable - (self.wanted() - ready).max(0);
        let mut outdated: Vec<_> = (0..self.machines.len()).filter(|at| self.machines[*at].going.is_none() && !self.machines[*at].updated).collect();
        outdated.sort_by_key(|at| (self.machines[*at].ready(), self.machines[*at].instance.ordinal));
        for at in outdated {
            let instance = self.machines[at].instance;
            if self.keeps_for_volumes(&instance.node) {
                continue;
            }
            let why = self.machines[at].notice.map_or(reason::REPLACING.to_owned(), |notice| notice.what.clone());
            if !self.machines[at].ready() {
                self.send_away(at, &why);
            } else if may_go > 0 {
                may_go -= 1;
                self.send_away(at, &why);
            }
        }
    }
}
