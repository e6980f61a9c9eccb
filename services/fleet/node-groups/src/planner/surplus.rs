//! Chooses the machines of a scale-down, and cancels drains that are no longer needed.
//!
//! The mark on a node only says that a drain has begun. Each reconcile chooses again, so a size
//! that was raised again, or a volume that appeared since, changes the choice.

use wheelhouse_kinds::fleet::node_group::reason::SCALING_DOWN;
use wheelhouse_tenant_types::scaling;

use super::machines::Machine;
use super::repair::HOLDS_VOLUMES;
use super::{Round, count};
use crate::action::Action;
use crate::world::ClusterSeen;

/// What a machine's removal costs, from the least to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Worth {
    Empty,
    /// Volumes that the user has given up.
    GivenUp,
    /// Volumes that the user has not given up.
    Kept,
}

impl Round<'_, '_> {
    /// Drains the machines that the size has no place for, and cancels the drains of the others.
    pub(super) fn choose_surplus(&mut self) {
        if self.is_ending() {
            return;
        }
        let cluster = self.world.cluster;
        let (surplus, staying) = self.split_surplus(|machine| match cluster.holds_volumes(&machine.instance.node).unwrap_or(machine.joined) {
            false => Worth::Empty,
            true if self.is_given_up(machine) => Worth::GivenUp,
            true => Worth::Kept,
        });
        for at in surplus {
            let Machine { instance, joined, .. } = self.machines[at];
            let holds_volumes = cluster.holds_volumes(&instance.node);
            self.machines[at].is_surplus = true;
            if holds_volumes == Some(true) && !self.is_given_up(&self.machines[at]) {
                self.cancel_drain(at);
                let (group, size) = (self.world.group.group_name(), self.wanted());
                let advice = format!("if they may go, run `wheelhouse node-group scale {} {group} --desired {size}`", self.spec.cluster_ref);
                self.block(HOLDS_VOLUMES, format!("{} exceeds the group's size, but holds volumes that no request gave up; {advice}", instance.node));
            } else if holds_volumes.is_none() && joined && self.wanted() > 0 {
                // Without the volumes, the choice is a guess unless all machines go.
                self.keeps_for_volumes(&instance.node);
            } else if !self.machines[at].is_scaling_down() {
                self.send_away(at, SCALING_DOWN);
            }
        }
        for at in staying {
            self.cancel_drain(at);
        }
    }

    /// The machines that exceed the size, and those that have a place. The least `worth` goes first.
    /// Among equals: those already draining, the outdated, the unready, those with the fewest pods,
    /// the newest. After a cancelled replacement pods do not count, so that the new machine goes.
    ///
    /// Launches do not count: one that waits for capacity must not displace a running machine.
    fn split_surplus(&self, worth: impl Fn(&Machine<'_>) -> Worth) -> (Vec<usize>, Vec<usize>) {
        let removals = scaling::removals(self.world.group);
        let is_candidate = |machine: &Machine<'_>| {
            let may_stay = machine.going.is_none() || machine.is_scaling_down() || self.is_replacement_cancelled(machine);
            may_stay && !machine.ending && !removals.contains(machine.instance.id.as_str())
        };
        let mut candidates: Vec<_> = (0..self.machines.len()).filter(|at| is_candidate(&self.machines[*at])).collect();
        let has_cancelled = candidates.iter().any(|at| self.is_replacement_cancelled(&self.machines[*at]));
        let pods = |node: &str| match self.world.cluster {
            ClusterSeen::Seen { pods, .. } if !has_cancelled => count(pods.iter().filter(|pod| pod.node == node)),
            _ => 0,
        };
        candidates.sort_by_cached_key(|at| {
            let machine = &self.machines[*at];
            (worth(machine), !machine.is_scaling_down(), machine.updated, machine.ready(), pods(&machine.instance.node), -machine.instance.ordinal)
        });
        let staying = candidates.split_off(usize::try_from(count(candidates.iter()) - self.wanted()).unwrap_or(0));
        (candidates, staying)
    }

    /// Whether the machine drains for a replacement whose cause is gone, or that a volume forbids.
    fn is_replacement_cancelled(&self, machine: &Machine<'_>) -> bool {
        let is_needless = machine.updated && !machine.has_old_agent();
        let is_forbidden = self.world.cluster.holds_volumes(&machine.instance.node) == Some(true) && !machine.is_reclaimed();
        machine.going.is_some() && !machine.is_scaling_down() && (is_needless || is_forbidden)
    }

    pub(super) fn cancel_drain(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        if let (Some(_), Some(node)) = (machine.going.take(), machine.node) {
            self.memory.excluded_since.remove(&node.name);
            self.actions.push(Action::Uncordon { node: node.name.clone() });
        }
    }
}
