//! What the tenant is told.

use wheelhouse_kinds::fleet::conditions::{self, PROGRESSING, READY, Reading, reason::SETTLED};
use wheelhouse_kinds::fleet::node_group::{InstanceStatus, reason};

use super::agents::AGENT_TOO_OLD;
use super::machines::Power;
use super::rejoin::RETURNING;
use super::{Round, count};
use crate::world::{ClusterSeen, Instance, Phase};

/// Beyond this many reasons nobody reads.
const MAX_BLOCKERS: usize = 10;

impl Round<'_, '_> {
    pub(super) fn report(&mut self) {
        let ready = count(self.serving().filter(|machine| machine.ready()));
        let updated = count(self.machines.iter().filter(|machine| machine.updated && !machine.has_old_agent() && machine.going.is_none()));
        let wanted = self.wanted();
        // A cluster that does not answer says nothing about its nodes: what was known last stays.
        if !matches!(self.world.cluster, ClusterSeen::Unreachable(_)) {
            self.status.ready = count(self.machines.iter().filter(|machine| machine.ready()));
        }
        self.status.updated = updated;
        self.status.desired = self.spec.wanted();
        self.status.observed_generation = self.world.group.generation();
        self.status.instances = self.instances();
        self.report_blockers();

        let going = count(self.machines.iter().filter(|machine| machine.going.is_some()));
        let outdated = self.serving().any(|machine| !machine.updated)
            || self.machines.iter().any(|m| m.going.as_ref().is_some_and(|g| g.0 == reason::REPLACING));
        let (serving, launches) = (self.serving_count(), self.launches());
        let settled = ready == wanted && serving == wanted && launches == 0 && going == 0 && !outdated;
        let doing = if settled {
            SETTLED
        } else if outdated {
            reason::REPLACING
        } else if going > 0 {
            reason::SCALING_DOWN
        } else {
            reason::SCALING_UP
        };
        let message = format!("{ready} of {wanted} nodes are ready, {launches} launching, {going} draining");
        let why = match self.status.blocked_by.first() {
            Some(blocker) if !settled => blocker.reason.clone(),
            _ => doing.to_owned(),
        };
        let (generation, now) = (self.world.group.generation(), self.now());
        let progressing = Reading { kind: PROGRESSING, status: Some(!settled), reason: doing, message: String::new() };
        conditions::set(&mut self.status.conditions, progressing, generation, now);
        let ready = Reading { kind: READY, status: Some(settled), reason: &why, message: if settled { String::new() } else { message } };
        conditions::set(&mut self.status.conditions, ready, generation, now);
    }

    pub(super) fn report_blockers(&mut self) {
        let mut blockers = std::mem::take(&mut self.blockers);
        blockers.sort();
        blockers.dedup();
        blockers.truncate(MAX_BLOCKERS);
        self.status.blocked_by = blockers;
    }

    fn instances(&self) -> Vec<InstanceStatus> {
        let show = |instance: &Instance, state: &str, updated: bool, why: &str| InstanceStatus {
            id: instance.id.clone(),
            ordinal: instance.ordinal,
            node: instance.node.clone(),
            state: state.to_owned(),
            instance_type: instance.instance_type.clone(),
            zone: instance.zone.clone(),
            updated,
            reason: why.to_owned(),
        };
        let unseen = matches!(self.world.cluster, ClusterSeen::Unreachable(_) | ClusterSeen::Suspended);
        let known = |id: &str| self.old.instances.iter().find(|known| known.id == id);
        let there = self.machines.iter().map(|machine| {
            let why = machine.going.as_ref().map_or("", |(why, _)| why.as_str());
            let state = match machine.instance.phase {
                _ if machine.ending => "Terminating",
                _ if machine.power == Power::Stopped => "Stopped",
                _ if machine.power == Power::Starting => "Starting",
                _ if !why.is_empty() => "Draining",
                _ if machine.ready() => "Ready",
                _ if unseen && known(&machine.instance.id).is_some() => known(&machine.instance.id).map_or("", |known| known.state.as_str()),
                _ if machine.joined => "NotReady",
                Phase::Pending => "Pending",
                _ => "Joining",
            };
            let why = if machine.is_returning && !machine.ending { RETURNING } else { why };
            let is_old = machine.has_old_agent();
            show(machine.instance, state, machine.updated && !is_old, if is_old && why.is_empty() { AGENT_TOO_OLD } else { why })
        });
        let ending = self.world.instances.unwrap_or_default().iter().filter(|instance| instance.phase == Phase::Ending).map(|instance| {
            let why = known(&instance.id).map_or("", |known| known.reason.as_str());
            show(instance, "Terminating", instance.fingerprint == self.fingerprint, why)
        });
        // Until its Node is deleted, only this entry tells a terminated machine from one that a driver has lost.
        let is_away = matches!(self.world.cluster, ClusterSeen::Unreachable(_) | ClusterSeen::NotReady);
        let gone = self.world.instances.unwrap_or_default().iter().filter(|instance| is_away && instance.phase == Phase::Gone);
        let gone = gone.filter_map(|instance| known(&instance.id)).filter(|known| known.state == "Terminating").cloned();
        let mut all: Vec<InstanceStatus> = there.chain(ending).chain(gone).collect();
        all.sort_by_key(|instance| instance.ordinal);
        all
    }
}
