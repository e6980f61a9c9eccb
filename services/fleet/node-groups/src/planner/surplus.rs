//! Chooses the machines of a scale-down, and cancels drains that are no longer needed.
//!
//! The mark on a node only says that a drain has begun. Each reconcile chooses again, so a size
//! that was raised again, or a volume that appeared since, changes the choice.

use wheelhouse_kinds::fleet::node_group::reason::SCALING_DOWN;
use wheelhouse_tenant_types::scaling;

use super::machines::Machine;
use super::{Round, count};
use crate::action::Action;
use crate::world::ClusterSeen;

impl Round<'_, '_> {
    /// Machines without volumes go first, then those with only deleted ones. Among equals: those
    /// already draining, the outdated, the unready, those with the fewest pods, the newest.
    ///
    /// Launches do not count: one that waits for capacity must not displace a running machine.
    pub(super) fn choose_surplus(&mut self) {
        let cluster = self.world.cluster;
        let removals = scaling::removals(self.world.group);
        let is_candidate = |machine: &Machine<'_>| {
            !machine.ending && !removals.contains(machine.instance.id.as_str()) && machine.going.as_ref().is_none_or(|(why, _)| why == SCALING_DOWN)
        };
        let pods = |node: &str| match cluster {
            ClusterSeen::Seen { pods, .. } => count(pods.iter().filter(|pod| pod.node == node)),
            _ => 0,
        };
        let mut candidates: Vec<_> = (0..self.machines.len()).filter(|at| is_candidate(&self.machines[*at])).collect();
        candidates.sort_by_cached_key(|at| {
            let machine = &self.machines[*at];
            let holds_volumes = cluster.holds_volumes(&machine.instance.node).unwrap_or(machine.joined);
            let data = (holds_volumes, !cluster.claims(&machine.instance.node).is_empty());
            (data, machine.going.is_none(), machine.updated, machine.ready(), pods(&machine.instance.node), -machine.instance.ordinal)
        });
        let surplus = usize::try_from(count(candidates.iter()) - self.wanted()).unwrap_or(0);
        for (rank, at) in candidates.into_iter().enumerate() {
            if rank >= surplus {
                self.cancel_drain(at);
                continue;
            }
            let Machine { instance, joined, .. } = self.machines[at];
            // Without the volumes, the choice is a guess unless all machines go.
            self.machines[at].is_surplus = self.wanted() == 0 || cluster.holds_volumes(&instance.node).is_some();
            if !self.machines[at].is_surplus && joined {
                self.keeps_for_volumes(&instance.node);
            } else if self.machines[at].going.is_none() {
                self.send_away(at, SCALING_DOWN);
            }
        }
    }

    /// Cancels a replacement whose cause is gone, or that a volume forbids. Not once the new machine
    /// was launched: that one may get a volume too, and then one of the two would be surplus.
    pub(super) fn cancel_replacements(&mut self) {
        let removals = scaling::removals(self.world.group);
        for at in 0..self.machines.len() {
            let machine = &self.machines[at];
            let is_needless = machine.updated && !machine.has_old_agent();
            let is_forbidden = self.world.cluster.holds_volumes(&machine.instance.node) == Some(true) && !machine.is_reclaimed();
            let has_place = self.serving_count() + self.launches() < self.wanted();
            if (is_needless || is_forbidden) && has_place && !machine.ending && !removals.contains(machine.instance.id.as_str()) {
                self.cancel_drain(at);
            }
        }
    }

    fn cancel_drain(&mut self, at: usize) {
        let machine = &mut self.machines[at];
        if let (Some(_), Some(node)) = (machine.going.take(), machine.node) {
            self.memory.excluded_since.remove(&node.name);
            self.actions.push(Action::Uncordon { node: node.name.clone() });
        }
    }
}
