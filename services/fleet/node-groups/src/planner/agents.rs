//! Marks machines as outdated whose agent is older than the cluster's minor.
//!
//! The controller cannot choose the agent that a new machine downloads. So the newest machine decides:
//!
//! | Its agent | Launched | Result |
//! |---|---|---|
//! | Current | | All old machines are outdated |
//! | Old | Before old agents were first seen | One machine is outdated, as a trial |
//! | Old | Since then | None is outdated, because its replacement would be as old |
//!
//! The condition `AgentsOutdated` holds that time across restarts. An old agent still runs pods, so it does not make the group unready.

use wheelhouse_kinds::fleet::conditions::{self, Reading};
use wheelhouse_kinds::fleet::node_group::reason::REPLACING;

use super::Round;
use super::machines::Machine;
use crate::world::Agent;

const AGENTS_OUTDATED: &str = "AgentsOutdated";
const NEW_MACHINES_ARE_OLD: &str = "NewMachinesGetOldAgent";
/// The reason of a machine in the status.
pub(super) const AGENT_TOO_OLD: &str = "AgentTooOld";
/// Nodes that the condition names.
const MAX_NAMED: usize = 10;

impl Machine<'_> {
    fn agent(&self) -> Option<Agent> {
        self.node?.agent
    }

    pub(super) fn has_old_agent(&self) -> bool {
        self.agent().is_some_and(Agent::is_old)
    }
}

impl Round<'_, '_> {
    pub(super) fn judge_agents(&mut self) {
        let Some(Agent { cluster, .. }) = self.machines.iter().filter_map(Machine::agent).find(|agent| agent.is_old()) else {
            // Not while a replacement is on its way, or its old agent would start another trial.
            let all_known = !self.machines.is_empty() && self.machines.iter().all(|machine| machine.agent().is_some());
            if all_known && self.is_complete() && self.launches() == 0 {
                self.status.conditions.retain(|condition| condition.type_ != AGENTS_OUTDATED);
            }
            return;
        };
        // Each minor gets its own trial.
        let subject = format!("too old for v1.{cluster}: ");
        self.status.conditions.retain(|condition| condition.type_ != AGENTS_OUTDATED || condition.message.starts_with(&subject));
        let since = conditions::find(&self.status.conditions, AGENTS_OUTDATED).map(|known| conditions::since(known).as_secs());
        let Some(newest) = self.machines.iter().rfind(|machine| machine.agent().is_some()) else { return };
        let is_futile = newest.has_old_agent() && since.is_some_and(|since| newest.instance.launched >= since);
        let may_try = !is_futile && self.is_complete() && self.launches() == 0;
        let most = if newest.has_old_agent() { usize::from(may_try) } else { usize::MAX };

        let cluster_seen = self.world.cluster;
        let holds_volumes = |machine: &Machine<'_>| cluster_seen.holds_volumes(&machine.instance.node);
        // The user did not request this replacement, so it skips cordoned nodes, and leaves NotReady ones to `repair`.
        let is_serving = |machine: &Machine<'_>| machine.ready() && machine.node.is_some_and(|node| !node.unschedulable);
        let replaceable =
            self.machines.iter_mut().filter(|machine| machine.has_old_agent() && is_serving(machine) && holds_volumes(machine) == Some(false));
        replaceable.take(most).for_each(|machine| machine.updated = false);

        let old = || self.machines.iter().filter(|machine| machine.has_old_agent());
        let named = |machine: &Machine<'_>| {
            let kept = if holds_volumes(machine) == Some(true) { " (kept for its PersistentVolumes)" } else { "" };
            format!("{}{kept}", machine.instance.node)
        };
        let mut message = subject + &old().take(MAX_NAMED).map(named).collect::<Vec<_>>().join(", ");
        if old().count() > MAX_NAMED {
            message.push_str(&format!(" and {} more", old().count() - MAX_NAMED));
        }
        let reason = if is_futile {
            message.push_str("; new machines get an old agent too; ask the operator for a newer one, then add a machine");
            NEW_MACHINES_ARE_OLD
        } else if old().all(|machine| holds_volumes(machine) == Some(true)) {
            super::repair::HOLDS_VOLUMES
        } else {
            REPLACING
        };
        let reading = Reading { kind: AGENTS_OUTDATED, status: Some(true), reason, message };
        conditions::set(&mut self.status.conditions, reading, self.world.group.generation(), self.world.now);
    }
}

#[cfg(test)]
mod tests;
