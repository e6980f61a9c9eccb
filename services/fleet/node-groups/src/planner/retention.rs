//! Takes each machine that is ending through the gate, and looks after those that it retains.
//!
//! ```text
//! drained ─▶ last copy ─▶ gate ─▶ retained: tagged with a deadline, stopped, its Node deleted
//!                                   ├─▶ the group grows: untagged, and started like any stopped machine
//!                                   └─▶ the deadline passes, or the user discards it ─▶ gate ─▶ terminated
//! ```
//!
//! A retained machine does not count toward the group's size, and does not hold up its deletion.

use std::collections::BTreeMap;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::DISCARD_INSTANCES;
use wheelhouse_kinds::fleet::conditions::{self, Reading};
use wheelhouse_kinds::time::api_time;
use wheelhouse_tenant_types::consent::Holder;
use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES, MACHINES_RETAINED, RETENTION_DAYS};

use super::Round;
use crate::action::Action;
use crate::gate::{self, Consent, EXPIRY_DELAY, Facts, LastCopy, Verdict};
use crate::world::{ClusterSeen, Instance};

/// Bounds the inventory's list of terminated machines.
const MAX_TERMINATED: usize = 200;

impl<'w> Round<'w, '_> {
    pub(super) fn end(&mut self) {
        for at in 0..self.machines.len() {
            let machine = &self.machines[at];
            let (Some((why, _)), true) = (machine.going.clone(), machine.ending) else { continue };
            let instance = machine.instance;
            let consent = self.consent(at);
            match gate::check(&instance.id, &Facts { last_copy: self.last_copy(machine), ..self.facts(instance, consent) }) {
                // A deleted group leaves it to the sweep, which never erases it. Others wait for it.
                _ if instance.unlisted && consent == Consent::Removal => {
                    if self.is_ending() {
                        continue;
                    }
                }
                Verdict::Terminate(instance) => {
                    self.actions.push(Action::Terminate { instance, why });
                    continue;
                }
                Verdict::Retain => {
                    let until = self.now().as_secs() + RETENTION_DAYS * 24 * 3600;
                    self.actions.push(Action::Retain { instance: instance.id.clone(), until: Some(until) });
                }
                Verdict::AwaitLastCopy => self.await_last_copy(at),
                Verdict::Refuse => {
                    self.keeps_for_volumes(&instance.node);
                }
            }
            self.machines[at].ending = false;
        }
    }

    fn facts(&self, instance: &Instance, consent: Consent) -> Facts {
        let holds_claims = match self.world.cluster {
            // The cluster has stopped, so the last reading is the only one.
            ClusterSeen::Gone | ClusterSeen::Suspended => self.memory.without_volumes.contains(&instance.node).then_some(false),
            cluster => cluster.holds_volumes(&instance.node),
        };
        // A provider lists only the machines that carry the group's uid.
        Facts { is_ours: true, holds_claims, consent, last_copy: LastCopy::Settled, can_retain: instance.can_retain }
    }

    /// Notes the machines that this plan terminates, so that their PersistentVolumes do not make them look lost later.
    pub(super) fn remember_terminations(&mut self) {
        let Some(instances) = self.world.instances else { return };
        let failed = std::mem::take(&mut self.memory.failed_terminations);
        let terminated = &mut self.inventory.terminated;
        for instance in instances {
            let is_ending = self.actions.iter().any(|action| matches!(action, Action::Terminate { instance: it, .. } if it.id() == instance.id));
            let is_serving = self.machines.iter().any(|machine| machine.instance.id == instance.id && machine.going.is_none() && machine.ready());
            if is_ending && !terminated.contains(&instance.node) {
                terminated.push(instance.node.clone());
            } else if !is_ending && (is_serving || failed.contains(&instance.id)) {
                terminated.retain(|node| *node != instance.node);
            }
        }
        terminated.retain(|node| self.world.cluster.holds_volumes(node) != Some(false));
        terminated.drain(..terminated.len().saturating_sub(MAX_TERMINATED));
    }

    /// Stops the retained machines, and terminates those whose retention is over.
    pub(super) fn keep_retained(&mut self, instances: &'w [Instance]) {
        let discards = DISCARD_INSTANCES.get(&self.world.group.metadata).unwrap_or_default();
        let now = self.now().as_secs();
        let expired_since = std::mem::take(&mut self.memory.expired_since);
        for instance in instances {
            let Some(until) = instance.retained_until.filter(|_| instance.exists()) else { continue };
            let retention = group_volumes::retention(&instance.id, until);
            let since = (until <= now).then(|| expired_since.get(&instance.id).copied().unwrap_or(now));
            self.memory.expired_since.extend(since.map(|since| (instance.id.clone(), since)));
            // The deadline may be from a stale list, or the user has scaled up to get the machine back.
            let is_wanted = self.serving_count() < self.wanted() && self.world.cluster.holds_volumes(&instance.node) != Some(false);
            let is_expired = !is_wanted && since.is_some_and(|since| now - since >= EXPIRY_DELAY.as_secs().cast_signed());
            let is_over = is_expired || discards.contains(&retention) || self.has_expired();
            if is_over && let Verdict::Terminate(instance) = gate::check(&instance.id, &self.facts(instance, Consent::Erasure)) {
                self.actions.push(Action::Terminate { instance, why: "its retention is over".to_owned() });
                continue;
            }
            if !instance.stopped && !self.in_trouble() {
                self.actions.push(Action::Stop { instance: instance.id.clone() });
            }
            self.retained.push((instance, retention));
        }
    }

    /// Brings back up to `most` retained machines whose volumes still exist. Returns how many.
    pub(super) fn bring_back(&mut self, most: i64) -> i64 {
        let mut returning = 0;
        for (instance, _) in &self.retained {
            if returning < most && self.world.cluster.holds_volumes(&instance.node) != Some(false) {
                returning += 1;
                // Not while its stop is under way, which would look like a failure.
                if instance.stopped {
                    self.actions.push(Action::Retain { instance: instance.id.clone(), until: None });
                }
            }
        }
        returning
    }

    pub(super) fn report_volumes(&mut self) {
        let cluster = self.world.cluster;
        // Otherwise the last reading stays, so that deleting a suspended cluster warns too.
        if matches!(cluster, ClusterSeen::Seen { volume_hosts: Some(_), .. }) {
            let nodes = self.machines.iter().map(|machine| machine.instance.node.as_str());
            let nodes: Vec<&str> = nodes.filter(|node| cluster.holds_volumes(node) == Some(true)).collect();
            let entries: Vec<_> = nodes.iter().map(|node| group_volumes::entry(node, cluster.claims(node))).collect();
            let has_claims = |node: &str| cluster.volumes(node).iter().any(|volume| !volume.is_deleted());
            let holders = nodes.iter().map(|node| Holder::new(node, self.volume_names(node), has_claims(node), nodes.len())).collect();
            self.set_condition(HOLDS_VOLUMES, (!entries.is_empty()).then(|| group_volumes::holders_message(&entries)));
            self.set_holders(holders);
        }
        let entries = self.retained_entries();
        let message = (!entries.is_empty()).then(|| group_volumes::retained_message(&entries, &self.spec.cluster_ref, self.world.group.group_name()));
        self.set_condition(MACHINES_RETAINED, message);
    }

    /// Clients identify what they have shown by the time of `HoldsVolumes`, so each change advances it.
    fn set_holders(&mut self, holders: Vec<Holder>) {
        if holders != self.inventory.holders
            && let Some(old) = conditions::find(&self.old.conditions, HOLDS_VOLUMES)
            && let Some(new) = self.status.conditions.iter_mut().find(|condition| condition.type_ == HOLDS_VOLUMES)
        {
            new.last_transition_time = api_time(Timestamp::from_secs(conditions::since(old).as_secs() + 1).max(self.world.now));
        }
        self.inventory.holders = holders;
    }

    /// An entry is all that is known of a retained machine's deleted volumes. So it stays as it is
    /// while the volumes are unknown, and while the provider's list lacks the machine.
    fn retained_entries(&mut self) -> Vec<String> {
        let cluster = self.world.cluster;
        let mut entries = BTreeMap::new();
        for (instance, retention) in &self.retained {
            entries.insert(instance.id.as_str(), (retention.as_str(), group_volumes::entry(retention, cluster.claims(&instance.node))));
        }
        let discards = DISCARD_INSTANCES.get(&self.world.group.metadata).unwrap_or_default();
        let old = group_volumes::retentions(&self.old.conditions).zip(group_volumes::entries(&self.old.conditions, MACHINES_RETAINED));
        for ((id, retention), entry) in old {
            let stays = match self.world.instances.unwrap_or_default().iter().find(|instance| instance.id == id) {
                Some(instance) => cluster.holds_volumes(&instance.node).is_none() && (instance.is_active() || entries.contains_key(id)),
                None => discards.iter().all(|discard| discard != retention),
            };
            if stays {
                entries.insert(id, (retention, entry.to_owned()));
            }
        }
        self.inventory.retentions = entries.iter().map(|(id, (retention, _))| ((*id).to_owned(), (*retention).to_owned())).collect();
        entries.into_values().map(|(_, entry)| entry).collect()
    }

    /// The condition is present only while it has a message.
    pub(super) fn set_condition(&mut self, kind: &str, message: Option<String>) {
        let Some(message) = message else { return self.status.conditions.retain(|condition| condition.type_ != kind) };
        let reading = Reading { kind, status: Some(true), reason: "VolumesOnDisk", message };
        conditions::set(&mut self.status.conditions, reading, self.world.group.generation(), self.world.now);
    }
}
