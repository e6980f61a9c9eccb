//! Replaces machines whose node stays NotReady.
//!
//! A network fault between the nodes and the control plane looks the same as dead machines. So only one machine is replaced at a time, and the next
//! only after the replacement has joined, which it cannot do during such a fault.

use std::time::Duration;

use wheelhouse_base::Timestamp;

use super::Round;
use super::machines::Machine;
use crate::action::Action;
use crate::data::{self, Volume};

/// Why such a machine is terminated.
const NOT_READY: &str = "NotReady";
/// The reason of the blocker for a machine that is kept because of its data.
pub(super) const HOLDS_VOLUMES: &str = "NodeHoldsVolumes";

impl Round<'_, '_> {
    pub(super) fn repair(&mut self) {
        if !self.cluster_is_seen() {
            return self.memory.not_ready_since.clear();
        }
        for at in self.overdue() {
            let machine = &self.machines[at];
            let node = machine.instance.node.clone();
            // A user who cordoned the node is probably working on it.
            let is_cordoned = machine.going.is_none() && machine.node.is_some_and(|node| node.unschedulable);
            // A new agent that hangs is undone on the machine, which may outlast the join deadline.
            let is_upgrading = machine.node.and_then(|node| node.upgrading_until).is_some_and(|until| self.world.now.as_secs() < until);
            if machine.ending || is_cordoned || is_upgrading || self.keeps_for_volumes(&node) {
                continue;
            }
            if self.machines[at].going.is_none() {
                // A machine that is stuck on its way out does not count once it is replaced.
                if self.serving_count() < self.wanted() || self.serving().any(|machine| !machine.joined) {
                    continue;
                }
                let (seconds, instance) = (self.spec.join_deadline_seconds, &self.machines[at].instance.id);
                let message = format!("terminating and replacing machine {instance}: its node has not been ready for {seconds} s");
                let uid = self.machines[at].node.map(|node| node.uid.clone()).unwrap_or_default();
                self.actions.push(Action::Warn { node, uid, reason: "ReplacingNotReadyNode", message });
                self.machines[at].going = Some((NOT_READY.to_owned(), self.now()));
            }
            // No drain: pods on a dead node never finish terminating.
            self.machines[at].ending = true;
        }
    }

    /// Whether `node` may hold the data of a PersistentVolume. If so, reports a blocker.
    pub(super) fn keeps_for_volumes(&mut self, node: &str) -> bool {
        let volumes = self.world.cluster.volumes(node);
        let message = match self.world.cluster.holds_volumes(node) {
            Some(false) => return false,
            holds if self.is_ending() && (holds.is_some() || (self.cluster_is_gone() && data::was_holder(&self.old.conditions, node))) => {
                let command = format!("wheelhouse node-group delete {} {}", self.spec.cluster_ref, self.world.group.group_name());
                format!("{node} holds volumes that no request gave up; if they may go, run `{command}`")
            }
            Some(true) if !volumes.is_empty() && volumes.iter().all(Volume::is_deleted) => {
                format!("{node} keeps deleted volumes for an undo, and is not terminated until they are erased, seven days after their deletion")
            }
            Some(true) => format!(
                "{node} holds the data of PersistentVolumes and is not terminated; move the data and delete the claims, or cancel a roll that waits for it"
            ),
            None => format!("{node} is not terminated until the cluster's PersistentVolumes can be listed"),
        };
        self.block(HOLDS_VOLUMES, message);
        true
    }

    /// Machines that have been NotReady for the group's join deadline, as this controller has observed it.
    fn overdue(&mut self) -> Vec<usize> {
        // A stopped machine is started first. If it holds volumes, that is all that can be done.
        let may_replace =
            |machine: &Machine<'_>| !machine.instance.stopped || self.world.cluster.holds_volumes(&machine.instance.node) == Some(false);
        let is_down = |machine: &Machine<'_>| machine.joined && machine.node.is_none_or(|node| !node.ready) && may_replace(machine);
        let deadline = Duration::from_secs(self.spec.join_deadline_seconds.unsigned_abs());
        let known = std::mem::take(&mut self.memory.not_ready_since);
        let mut overdue = Vec::new();
        for (at, machine) in self.machines.iter().enumerate().filter(|(_, machine)| is_down(machine)) {
            let since = known.get(&machine.instance.id).copied().unwrap_or(self.world.now.as_secs());
            self.memory.not_ready_since.insert(machine.instance.id.clone(), since);
            if Timestamp::from_secs(since).plus(deadline) <= self.world.now {
                overdue.push(at);
            }
        }
        overdue
    }

    /// Whether every wanted machine exists and has joined, and none is leaving.
    pub(super) fn is_complete(&self) -> bool {
        self.serving_count() >= self.wanted() && self.machines.iter().all(|machine| machine.joined && machine.going.is_none())
    }
}
