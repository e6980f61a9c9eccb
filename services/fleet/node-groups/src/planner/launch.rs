//! New machines: what became of those that were asked for, and whether to ask for more.

use std::time::Duration;

use wheelhouse_base::{Backoff, Timestamp};
use wheelhouse_kinds::fleet::node_group::{Launch, reason, roll};
use wheelhouse_kinds::time::{api_time, timestamp};

use super::{Round, count};
use crate::action::Action;
use crate::world::{Instance, Outcome};

/// A launch that shows no machine after so long has none: EC2 shows new instances within minutes.
const ABANDONED: Duration = Duration::from_secs(15 * 60);
/// The same for a group that is being deleted: the sweep of machines without a group catches what comes later.
const ABANDONED_AT_DELETION: Duration = Duration::from_secs(120);
/// Between rounds through all places when none has room.
const CROWDED_WAIT: Duration = Duration::from_secs(60);
/// After a machine that did not join; doubles with each further one up to [`MAX_JOIN_WAIT`].
const JOIN_WAIT: Duration = Duration::from_secs(30);
/// A cause that lasts (an image that cannot boot) costs two machines an hour.
const MAX_JOIN_WAIT: Duration = Duration::from_secs(30 * 60);

impl Round<'_, '_> {
    /// Takes over what the provider answered, and lets go of launches whose machine is there.
    pub(super) fn settle_launches(&mut self, instances: &[Instance]) {
        let highest = instances.iter().map(|instance| instance.ordinal).max().unwrap_or(0);
        self.status.last_ordinal = self.status.last_ordinal.max(highest);
        let patience = if self.deleting() { ABANDONED_AT_DELETION } else { ABANDONED };
        let mut kept = Vec::new();
        for mut launch in std::mem::take(&mut self.status.launches) {
            if instances.iter().any(|instance| instance.ordinal == launch.ordinal) {
                self.memory.launches.remove(&launch.ordinal);
                continue;
            }
            let begun = launch.at.as_ref().map_or(Timestamp::default(), timestamp);
            let gone_at = begun.plus(patience);
            if gone_at <= self.now() {
                self.memory.launches.remove(&launch.ordinal);
                continue;
            }
            self.plan.look_at(gone_at);
            match self.memory.launches.get(&launch.ordinal).filter(|(attempt, _)| *attempt == launch.attempt).cloned() {
                Some((_, Outcome::Started(id))) => launch.instance = id,
                // The group has shrunk since, and this attempt created nothing.
                Some((_, Outcome::Crowded(_))) if self.serving_count() + count(kept.iter()) >= self.wanted() => {
                    self.memory.launches.remove(&launch.ordinal);
                    continue;
                }
                Some((_, Outcome::Crowded(why))) => {
                    launch.attempt += 1;
                    // Each attempt has its own time to show a machine.
                    launch.at = Some(api_time(self.now()));
                    if launch.attempt % self.world.places.max(1) == 0 {
                        self.memory.crowded_until = Some(self.now().plus(CROWDED_WAIT).as_secs());
                    }
                    tracing::info!(ordinal = launch.ordinal, error = why, "insufficient capacity; trying the next instance type or subnet");
                    self.memory.capacity_error = why;
                }
                Some((_, Outcome::Terminated(why))) => {
                    self.memory.launches.remove(&launch.ordinal);
                    self.record_failure(&launch.instance, format!("machine {} terminated before it joined: {why}", launch.ordinal));
                    continue;
                }
                // Whatever was wrong with it is wrong with its template: the next launch is made from the spec as it is then.
                Some((_, Outcome::Refused(_))) => {
                    self.memory.launches.remove(&launch.ordinal);
                    continue;
                }
                None => {}
            }
            kept.push(launch);
        }
        self.status.launches = kept;
        if let Some(template) = self.memory.template.take() {
            self.status.template = Some(template);
        }
        self.forgive();
    }

    /// What failed to join counts until one joins that was launched later, or the group is changed.
    fn forgive(&mut self) {
        let failed_at = self.status.last_failure.as_ref().and_then(|failure| failure.at.as_ref()).map_or(0, |at| at.0.as_second());
        let joined = self.machines.iter().any(|machine| machine.ready() && machine.updated && machine.instance.launched >= failed_at);
        let changed = self.status.template.as_ref().is_some_and(|template| template.fingerprint != self.fingerprint);
        if joined || changed {
            self.status.join_failures = 0;
        }
    }

    pub(super) fn launch(&mut self) {
        let crowded = self.memory.crowded_until.filter(|until| *until > self.now().as_secs());
        if let Some(until) = crowded {
            let advice = "no capacity or quota for any of the group's instance types and subnets; add others or ask the operator";
            self.block(reason::INSUFFICIENT_CAPACITY, format!("{advice}; last error: {}", self.memory.capacity_error));
            self.plan.look_at(Timestamp::from_secs(until));
        }
        let short = count(self.serving().filter(|machine| machine.ready())) < self.wanted();
        if short
            && self.status.join_failures > 0
            && let Some(failure) = self.status.last_failure.clone()
        {
            match self.memory.creation_failure.clone().filter(|known| known.message == failure.message) {
                Some(blocker) => self.blockers.push(blocker),
                None => self.block(reason::JOIN_DEADLINE_EXCEEDED, failure.message),
            }
        }
        if self.is_ending() || self.in_trouble() || crowded.is_some() {
            return;
        }
        self.ask_for_launched();
        if !self.cluster_is_seen() {
            return;
        }
        let missing = self.wanted() - self.serving_count() - self.launches();
        let surviving = count(self.world.instances.unwrap_or_default().iter().filter(|instance| instance.may_survive));
        let room = self.spec.ceiling() - count(self.machines.iter()) - surviving - self.launches();
        let new = missing.min(room);
        let new = new - self.bring_back(new);
        if new <= 0 {
            return;
        }
        if let Some(rests_until) = self.rests_until().filter(|until| *until > self.now()) {
            return self.plan.look_at(rests_until);
        }
        let Some(template) = self.usable_template() else {
            return self.actions.push(Action::Prepare { fingerprint: self.fingerprint.clone() });
        };
        for _ in 0..new {
            self.status.last_ordinal += 1;
            let launch = Launch {
                ordinal: self.status.last_ordinal,
                attempt: 0,
                template: template.clone(),
                fingerprint: self.fingerprint.clone(),
                at: Some(api_time(self.now())),
                instance: String::new(),
            };
            self.status.launches.push(launch);
        }
        // They are asked for once they are read back.
        self.plan.look_at(self.now());
    }

    /// Only what was in the status when it was read is asked for, and not again what has been answered.
    fn ask_for_launched(&mut self) {
        for launch in &self.status.launches {
            let written = self.old.launches.iter().any(|old| old.ordinal == launch.ordinal && old.attempt == launch.attempt);
            let answered = self.memory.launches.get(&launch.ordinal).is_some_and(|(attempt, _)| *attempt == launch.attempt);
            if written && !answered && launch.instance.is_empty() {
                self.actions.push(Action::Launch(launch.clone()));
            }
        }
    }

    /// A template of this spec whose token lives long enough for a machine that starts now.
    fn usable_template(&self) -> Option<String> {
        let template = self.status.template.as_ref().filter(|template| template.fingerprint == self.fingerprint)?;
        if roll::retires_template(self.world.group, &template.token) || self.memory.revoked_token.as_ref() == Some(&template.token) {
            return None;
        }
        let deadline = Duration::from_secs(u64::try_from(self.spec.join_deadline_seconds).unwrap_or(0));
        let expires = timestamp(template.expires.as_ref()?);
        (expires > self.world.now.plus(deadline)).then(|| template.id.clone())
    }

    /// After machines that did not join, until when no other is made.
    fn rests_until(&self) -> Option<Timestamp> {
        let failures = u32::try_from(self.status.join_failures).ok().filter(|failures| *failures > 0)?;
        let wait = Backoff { first: JOIN_WAIT, max: MAX_JOIN_WAIT }.delay(failures - 1);
        Some(timestamp(self.status.last_failure.as_ref()?.at.as_ref()?).plus(wait))
    }
}
