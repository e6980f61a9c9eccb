//! Records which volumes a user has given up. The gate lets go of no others.
//!
//! ```text
//! a user lowers the size, or deletes the group ─▶ Unknown: until the volumes can be listed
//!     ─▶ True: the machines that must go, each with the volumes that it had at the request
//!         ─▶ a machine has left, or has a place again: its entry is removed
//! ```
//!
//! The record is a condition, so it is stored before anything that depends on it, whichever client
//! sent the request. The number of machines is never consent: it also exceeds the size after a
//! cancelled roll, or when a provider has lost a machine for a while.

use std::collections::BTreeMap;

use wheelhouse_kinds::fleet::conditions::{self, Reading, reason::DELETING};
use wheelhouse_kinds::fleet::node_group::reason::SCALING_DOWN;
use wheelhouse_tenant_types::group_volumes::{self, DISCARDS_ANNOTATION, HOLDS_VOLUMES};
use wheelhouse_tenant_types::scaling;

use super::Round;
use super::machines::Machine;
use super::surplus::Worth;
use crate::data::{Volume, parse_entry};
use crate::gate::Consent;
use crate::world::ClusterSeen;

/// Lists the machines that a request removes, as `NODE (VOLUME, …)`.
const GIVEN_UP: &str = "VolumesGivenUp";
/// The reason of a machine that the user erases with its volumes.
const DISCARDED: &str = "Discarded";
/// Volumes that are named for each machine; the rest are counted. 100 machines take about 200 KiB.
const MAX_NAMED: usize = 50;
/// A request wakes the controller, which then reads the cluster within this time.
const PROMPT_SECONDS: i64 = 10;

impl Round<'_, '_> {
    pub(super) fn consent(&self, at: usize) -> Consent {
        let machine = &self.machines[at];
        let must_go = self.deleting() || machine.is_surplus;
        // Even a machine that never joined, by the status, may have done so since.
        let is_given_up = self.world.cluster.holds_volumes(&machine.instance.node).is_some() && self.is_given_up(machine);
        if self.is_discarded(machine) {
            Consent::Erasure
        } else if self.cluster_is_gone() || (must_go && is_given_up) {
            Consent::Removal
        } else {
            Consent::None
        }
    }

    /// Whether the record has the machine, and all volumes that are on it now.
    pub(super) fn is_given_up(&self, machine: &Machine<'_>) -> bool {
        let node = &machine.instance.node;
        let mut entries = group_volumes::entries(&self.status.conditions, GIVEN_UP).map(parse_entry);
        entries.find(|(name, ..)| name == node).is_some_and(|(_, named, more)| {
            self.world.cluster.volumes(node).iter().filter(|volume| !named.contains(&volume.name.as_str())).count() <= more
        })
    }

    /// Notes a new request. The same status records the new size, so this happens once for each.
    pub(super) fn note_request(&mut self) {
        let known = conditions::find(&self.status.conditions, GIVEN_UP);
        let is_new = if self.deleting() { known.is_none_or(|known| known.reason != DELETING) } else { self.has_user_lowered_size() };
        let is_withdrawn = !self.deleting() && self.spec.wanted() > self.old.desired && known.is_some_and(|known| known.status != "True");
        if self.world.group.status.is_some() {
            // Also while the provider fails, or a later write would pass for the time of the request.
            self.status.desired = self.spec.wanted();
        }
        if is_new || is_withdrawn {
            self.status.conditions.retain(|condition| condition.type_ != GIVEN_UP);
        }
        if is_new && !self.cluster_is_gone() {
            self.set_record(None, "waiting for the list of the cluster's volumes".to_owned());
        }
        self.withdraw_entries();
    }

    /// A higher size takes back as many entries as it adds places, the most valuable first. It does
    /// so at once, because another machine may get a volume before the next reading.
    fn withdraw_entries(&mut self) {
        let places = usize::try_from(self.spec.wanted() - self.old.desired).unwrap_or(0);
        if places == 0 || self.deleting() || !conditions::is_true(&self.status.conditions, GIVEN_UP) {
            return;
        }
        let mut entries: Vec<String> = group_volumes::entries(&self.status.conditions, GIVEN_UP).map(str::to_owned).collect();
        entries.sort_by_cached_key(|entry| {
            let node = parse_entry(entry).0;
            let known = self.old.instances.iter().find(|known| known.node == node && known.state != "Terminating");
            known.map(|known| (Worth::of(self.world.cluster.volumes(node)), -known.ordinal))
        });
        entries.truncate(entries.len().saturating_sub(places));
        self.set_entries(entries);
    }

    /// Completes a noted request with the machines that it removes, and their volumes of that time.
    pub(super) fn record_request(&mut self) {
        let cluster = self.world.cluster;
        let Some(noted) = conditions::find(&self.status.conditions, GIVEN_UP).filter(|noted| noted.status != "True") else { return };
        if !matches!(cluster, ClusterSeen::Seen { volume_hosts: Some(_), .. }) {
            return;
        }
        let asked_at = self.accepted_at().unwrap_or(i64::MAX).min(conditions::since(noted).as_secs());
        let is_prompt = self.now().as_secs() - asked_at <= PROMPT_SECONDS;
        let entries = group_volumes::entries(&self.old.conditions, HOLDS_VOLUMES).map(parse_entry);
        let shown: BTreeMap<_, _> = entries.map(|(node, labels, more)| (node, (labels, more))).collect();
        let of_then = |machine: &Machine<'_>| -> Vec<&Volume> {
            let node = machine.instance.node.as_str();
            // A deleted volume has no creation time.
            let was_shown = |volume: &Volume| shown.get(node).is_some_and(|(labels, more)| *more > 0 || labels.contains(&volume.label.as_str()));
            let existed = |volume: &&Volume| if volume.is_deleted() { is_prompt || was_shown(volume) } else { volume.created <= asked_at };
            cluster.volumes(node).iter().filter(existed).collect()
        };
        let mut leaving =
            if self.deleting() { (0..self.machines.len()).collect() } else { self.split_surplus(|machine| Worth::of(of_then(machine))).0 };
        leaving.sort_unstable();
        let entries = leaving.into_iter().filter_map(|at| entry(&self.machines[at].instance.node, &of_then(&self.machines[at]))).collect();
        self.set_entries(entries);
    }

    /// Removes the entries of machines that have left or may stay, so that each is used only once.
    pub(super) fn prune_record(&mut self) {
        if self.deleting() || !conditions::is_true(&self.status.conditions, GIVEN_UP) {
            return;
        }
        let instances = self.world.instances.unwrap_or_default();
        let is_leaving = |node: &str| match self.machines.iter().find(|machine| machine.instance.node == node) {
            Some(machine) => machine.is_surplus || self.world.cluster.holds_volumes(node).is_none(),
            None => instances.iter().any(|instance| instance.node == node && !instance.has_left()),
        };
        let kept = group_volumes::entries(&self.status.conditions, GIVEN_UP).filter(|entry| is_leaving(parse_entry(entry).0));
        let kept = kept.map(str::to_owned).collect();
        self.set_entries(kept);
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

    /// The tenant API stores the machine's entry in `HoldsVolumes`, without its commas. So a discard
    /// does not apply to other volumes than those that the user was shown.
    fn is_discarded(&self, machine: &Machine<'_>) -> bool {
        let (node, cluster) = (&machine.instance.node, self.world.cluster);
        let Some(discards) = self.world.group.annotation(DISCARDS_ANNOTATION) else { return false };
        let entry = group_volumes::entry(node, cluster.claims(node)).replace(',', "");
        cluster.holds_volumes(node) == Some(true) && discards.split(',').any(|discard| discard == entry)
    }

    /// An autoscaler lowers the size too. It names the machines to remove, or withdraws launches.
    fn has_user_lowered_size(&self) -> bool {
        let removals = scaling::removals(self.world.group);
        let staying = || self.old.instances.iter().filter(|known| !["Draining", "Terminating"].contains(&known.state.as_str()));
        let named = super::count(staying().filter(|known| removals.contains(known.id.as_str())));
        let joined = super::count(self.old.instances.iter().filter(|known| !["Pending", "Joining"].contains(&known.state.as_str())));
        let only_launches = scaling::is_enabled(self.world.group) && self.spec.wanted() >= joined;
        self.spec.wanted() + named < self.old.desired && !only_launches
    }

    /// When the API server accepted the request, which may be long before this controller sees it.
    fn accepted_at(&self) -> Option<i64> {
        let metadata = &self.world.group.metadata;
        let writes = metadata.managed_fields.iter().flatten().filter(|write| write.subresource.as_deref().is_none_or(str::is_empty));
        let last_write = writes.filter_map(|write| write.time.as_ref()).map(|time| time.0.as_second()).max();
        metadata.deletion_timestamp.as_ref().map(|time| time.0.as_second()).or(last_write)
    }

    /// A deletion keeps its record even if it is empty, because nothing else marks it as noted.
    fn set_entries(&mut self, entries: Vec<String>) {
        if entries.is_empty() && !self.deleting() {
            return self.status.conditions.retain(|condition| condition.type_ != GIVEN_UP);
        }
        self.set_record(Some(true), group_volumes::holders_message(&entries));
    }

    fn set_record(&mut self, status: Option<bool>, message: String) {
        let reading = Reading { kind: GIVEN_UP, status, reason: if self.deleting() { DELETING } else { SCALING_DOWN }, message };
        conditions::set(&mut self.status.conditions, reading, self.world.group.generation(), self.world.now);
    }
}

/// `None` for a machine without volumes, which needs no consent.
fn entry(node: &str, volumes: &[&Volume]) -> Option<String> {
    let names: Vec<&str> = volumes.iter().take(MAX_NAMED).map(|volume| volume.name.as_str()).collect();
    let more = if volumes.len() > MAX_NAMED { format!(" and {} more", volumes.len() - MAX_NAMED) } else { String::new() };
    (!names.is_empty()).then(|| format!("{node} ({}{more})", names.join(", ")))
}
