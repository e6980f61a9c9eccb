//! Applies the [record](wheelhouse_tenant_types::consent) of the volumes that users have given up.
//!
//! The planner only ever removes entries. A size, a deletion or a number of machines is never
//! consent: a write without a record removes empty machines, and reports the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::REFRESH_VOLUMES;
use wheelhouse_tenant_types::consent::{self, Holder, INVENTORY};
use wheelhouse_tenant_types::group_volumes;

use super::Round;
use super::machines::Machine;
use crate::data;
use crate::gate::Consent;
use crate::world::ClusterSeen;

/// Shows the record's removals to people. No program reads it.
const GIVEN_UP: &str = "VolumesGivenUp";
/// The reason of a machine that the user erases with its volumes.
const DISCARDED: &str = "Discarded";
/// A deletion cannot carry an annotation, so its record is written first. If the deletion has not
/// reached the group after this long, it has failed.
const DELETION_TIMEOUT: Duration = Duration::from_secs(600);

impl Round<'_, '_> {
    pub(super) fn consent(&self, at: usize) -> Consent {
        let machine = &self.machines[at];
        if self.is_discarded(machine) {
            Consent::Erasure
        } else if self.has_expired() {
            Consent::Expiry
        } else if (self.is_ending() || machine.is_surplus) && self.is_given_up(machine) {
            Consent::Removal
        } else {
            Consent::None
        }
    }

    /// Whether the group or its cluster is being deleted.
    pub(super) fn is_ending(&self) -> bool {
        self.deleting() || self.cluster_is_deleted()
    }

    pub(super) fn has_expired(&self) -> bool {
        self.record.expiry && self.cluster_is_deleted()
    }

    /// Whether the record has the machine, and all volumes that are on it now.
    pub(super) fn is_given_up(&self, machine: &Machine<'_>) -> bool {
        let node = &machine.instance.node;
        let entry = consent::find(&self.record.removals, node);
        if self.has_expired() {
            return true;
        }
        if self.cluster_is_gone() || (self.deleting() && *self.world.cluster == ClusterSeen::Suspended) {
            // The last reading is the only one. One of release 0.4.0 left no inventory.
            let is_covered = |last: &Holder| entry.is_some_and(|entry| entry.covers(&last.volumes));
            return consent::find(&self.inventory.holders, node)
                .map_or(self.record.deletion || !data::was_holder(&self.old.conditions, node), is_covered);
        }
        (self.is_ending() || !self.record.deletion) && self.covers(entry, node)
    }

    /// False while the volumes are unknown.
    fn covers(&self, entry: Option<&Holder>, node: &str) -> bool {
        self.world.cluster.holds_volumes(node).is_some() && entry.is_some_and(|entry| entry.covers(&self.volume_names(node)))
    }

    pub(super) fn volume_names(&self, node: &str) -> BTreeSet<String> {
        self.world.cluster.volumes(node).iter().map(|volume| volume.name.clone()).collect()
    }

    /// Takes back what a higher size has a place for, and the record of a deletion that has failed.
    pub(super) fn withdraw_consent(&mut self) {
        let awaited_since = self.memory.deletion_awaited_since.take();
        if self.is_ending() {
            return;
        }
        self.record.follow(self.spec.wanted());
        let since = awaited_since.unwrap_or(self.now().as_secs());
        if self.record.deletion && self.now().since(Timestamp::from_secs(since)) >= DELETION_TIMEOUT {
            self.record.deletion = false;
            self.record.expiry = false;
            self.record.removals.clear();
        }
        self.memory.deletion_awaited_since = self.record.deletion.then_some(since);
    }

    /// Removes the entries of machines that have left or may stay, so that each is used only once.
    pub(super) fn prune_record(&mut self) {
        let mut record = std::mem::take(&mut self.record);
        let instances = self.world.instances.unwrap_or_default();
        let is_pending =
            |entry: &Holder, applies: &dyn Fn(&Machine<'_>) -> bool| match self.machines.iter().find(|machine| machine.instance.node == entry.node) {
                Some(machine) => applies(machine) || self.world.cluster.holds_volumes(&entry.node).is_none(),
                None => instances.iter().any(|instance| instance.node == entry.node && !instance.has_left()),
            };
        record.discards.retain(|entry| is_pending(entry, &|_| self.covers(Some(entry), &entry.node)));
        if !record.deletion {
            record.removals.retain(|entry| is_pending(entry, &|machine| machine.is_surplus || self.is_ending()));
        }
        self.record = record;
    }

    /// Ends the machines that the user has discarded. No drain: their nodes are usually dead.
    pub(super) fn end_discarded(&mut self) {
        for at in 0..self.machines.len() {
            if self.is_discarded(&self.machines[at]) {
                self.machines[at].going = Some((DISCARDED.to_owned(), self.now()));
                self.machines[at].ending = true;
            }
        }
    }

    fn is_discarded(&self, machine: &Machine<'_>) -> bool {
        let node = &machine.instance.node;
        self.world.cluster.holds_volumes(node) == Some(true) && self.covers(consent::find(&self.record.discards, node), node)
    }

    /// Shows the record in the status. Returns the group's annotations if they must change.
    pub(super) fn report_record(&mut self) -> Option<BTreeMap<String, String>> {
        let entry = |holder: &Holder| group_volumes::entry(&holder.node, &Vec::from_iter(holder.volumes.iter().cloned()));
        let entries: Vec<String> = self.record.removals.iter().map(entry).collect();
        self.set_condition(GIVEN_UP, (!entries.is_empty()).then(|| group_volumes::holders_message(&entries)));

        let mut group = self.world.group.clone();
        self.record.store(&mut group);
        INVENTORY.set(&mut group.metadata, &self.inventory);
        REFRESH_VOLUMES.set(&mut group.metadata, None);
        self.report_ages(&mut group);
        group.metadata.annotations.filter(|annotations| Some(annotations) != self.world.group.metadata.annotations.as_ref())
    }
}
