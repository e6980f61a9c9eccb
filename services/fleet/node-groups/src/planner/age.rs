//! Marks the machines as outdated that a maintenance window has ordered replaced for their age.
//!
//! The window's fleet controller decides when and how old. `maxUnavailable` applies as in a roll.

use std::collections::BTreeMap;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::reason::REPLACING;
use wheelhouse_tenant_types::maintenance_plan::{LAUNCHED, REPLACE_OLD};

use super::Round;

impl Round<'_, '_> {
    pub(super) fn judge_age(&mut self) {
        let Some(order) = REPLACE_OLD.get(&self.world.group.metadata) else { return };
        let (until, cluster) = (Timestamp::from_secs(order.until), self.world.cluster);
        let is_open = self.now() < until;
        if is_open {
            self.plan.look_at(until);
        }
        for machine in self.machines.iter_mut().filter(|machine| machine.instance.launched < order.launched_before) {
            // The user did not request this replacement, so it skips cordoned nodes, and leaves NotReady ones to `repair`.
            let is_serving = machine.ready() && machine.node.is_some_and(|node| !node.unschedulable);
            let begins = is_open && is_serving && cluster.holds_volumes(&machine.instance.node) == Some(false);
            let has_begun = machine.going.as_ref().is_some_and(|(why, since)| why == REPLACING && *since <= until);
            machine.updated &= !(begins || has_begun);
        }
    }

    /// The fleet reads the ages to plan a window.
    pub(super) fn report_ages(&self, group: &mut NodeGroup) {
        if self.world.instances.is_some() {
            let launched: BTreeMap<i64, i64> = self.machines.iter().map(|machine| (machine.instance.ordinal, machine.instance.launched)).collect();
            LAUNCHED.set(&mut group.metadata, (!launched.is_empty()).then_some(&launched));
        }
    }
}
