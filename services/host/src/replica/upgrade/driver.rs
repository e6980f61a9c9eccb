//! A leader's upgrades and rollbacks. [`Step`] decides, and this file does the I/O. The next leader can repeat each step.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use wheelhouse_apiserver::version;
use wheelhouse_backup::Loader;
use wheelhouse_backup::keys::{self, UPGRADED};
use wheelhouse_base::{Backoff, Term};
use wheelhouse_kinds::fleet::cluster::upgrade::{Report, Severity, Upgrade, UpgradePhase, UpgradeStatus};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_maintenance::version::{Error, KIND_REMOVED};
use wheelhouse_mvcc::{Fence, Txn};
use wheelhouse_objects::version::Record;
use wheelhouse_store::Store;

use super::Applied;
use super::step::{Journal, Outcome, Step, held_up};
use crate::host::Host;
use crate::replica::Replica;

const RETRY: Backoff = Backoff { first: Duration::from_millis(50), max: Duration::from_secs(5) };

pub(crate) struct Upgrader<'a> {
    host: &'a Host,
    replica: &'a Replica,
    fence: Fence,
    /// The id of an order that has failed because the one before it could not end.
    refused: Mutex<String>,
}

impl<'a> Upgrader<'a> {
    pub fn new(host: &'a Host, replica: &'a Replica, term: Term) -> Self {
        *replica.versions.order.lock() = None;
        Self { host, replica, fence: Fence { term }, refused: Mutex::default() }
    }

    /// Finishes the last order, and then carries out each new one, until it is dropped. The cluster must not be frozen.
    pub async fn run(&self) {
        let mut last = String::new();
        if let Some(journal) = self.journal() {
            Box::pin(self.advance(&journal.order, journal.generation, journal.step())).await;
            last.clone_from(&journal.order.id);
        }
        loop {
            let (order, generation) = self.order_after(&last).await;
            if Journal::lacks(self.journal().as_deref(), &order, generation) {
                Box::pin(self.advance(&order, generation, Step::first(&order, &self.recorded_order()))).await;
            }
            last.clone_from(&order.id);
        }
    }

    /// Returns an order other than `last` that all members are prepared for, with its generation.
    async fn order_after(&self, last: &str) -> (Box<Upgrade>, i64) {
        let mut orders = self.replica.orders();
        let due = |spec: &ReplicaSpec| {
            let order = spec.upgrade.as_ref().filter(|order| spec.all_prepared && order.id != last && order.id != *self.refused.lock())?;
            Some((Box::new(order.clone()), spec.generation))
        };
        loop {
            let found = due(&orders.borrow_and_update());
            if let Some(found) = found {
                return found;
            }
            // The sender is a part of the replica.
            let _ = orders.changed().await;
        }
    }

    /// Takes steps until the order has ended.
    async fn advance(&self, order: &Upgrade, generation: i64, mut step: Step) {
        let cluster = &self.replica.id.cluster;
        let (mut since, mut retries, mut delay) = (Instant::now(), 0_u32, String::new());
        loop {
            self.report(self.status(&step, order, &delay, since.elapsed()));
            if matches!(step, Step::Ended(..)) {
                return;
            }
            let outcome = self.perform(&step, order, generation).await.unwrap_or_else(|error| outcome_of(error, order.force));
            if let Outcome::Failed(error) = &outcome
                && *error != delay
            {
                tracing::warn!(%cluster, id = order.id, ?step, error, "a step of an upgrade or a rollback failed");
                delay.clone_from(error);
            }
            match step.next(order, outcome, since.elapsed()) {
                Some(next) => {
                    if let Step::Ended(phase, detail) = &next {
                        tracing::info!(%cluster, id = order.id, from = order.from, to = order.to, ?phase, detail, "an upgrade or a rollback has ended");
                    }
                    step = next;
                    (since, retries) = (Instant::now(), 0);
                    delay.clear();
                }
                None => {
                    self.report(self.status(&step, order, &delay, since.elapsed()));
                    sleep(RETRY.delay(retries)).await;
                    retries = retries.saturating_add(1);
                }
            }
        }
    }

    async fn perform(&self, step: &Step, order: &Upgrade, generation: i64) -> Result<Outcome, Error> {
        let (server, fence) = (&self.replica.server, Some(self.fence));
        if let Some(journal) = step.journal(order, generation) {
            let loader = Loader { store: &self.replica.store, fence: self.fence };
            loader.commit(Txn::default().put(UPGRADED, keys::encode(&journal))).await.map_err(|error| Error::Store(error.to_string()))?;
            return Ok(Outcome::Done);
        }
        let (from, to) = order.minors().ok_or(wheelhouse_objects::version::Unreadable)?;
        match step {
            Step::Switch => {
                let switched = version::switch(server, &order.id, from, to, order.force, fence).await;
                if let Some(applied) = Applied::of(&self.replica.store.snapshot()) {
                    self.replica.note_version(self.host, applied);
                }
                // A commit whose answer was lost must not pass for a refusal.
                if self.recorded_order() != order.id {
                    switched?;
                }
            }
            Step::Sweep(_) => return Ok(left_by(version::sweep(server, false, fence).await?, order.force)),
            Step::Archive(_) => {
                let has_gap = self.host.vitals.borrow().archive_gap.is_some();
                return Ok(self.replica.backup.archive_present(has_gap).await.map_or_else(Outcome::Failed, |()| Outcome::Done));
            }
            Step::Delete(_) => {
                version::sweep(server, true, fence).await?;
            }
            Step::Wait => tokio::select! {
                () = sleep(server.config.limits.request_timeout) => {}
                // Only an upgrade can follow, and that deletes what is hidden.
                _ = self.order_after(&order.id) => {}
            },
            Step::Note | Step::Refuse(_) | Step::Close(_) | Step::Ended(..) => {}
        }
        Ok(Outcome::Done)
    }

    /// The status of `order`, or that of the next one while a failing sweep holds it up.
    fn status(&self, step: &Step, order: &Upgrade, delay: &str, failing_for: Duration) -> UpgradeStatus {
        let own = step.status(order, delay);
        let next = self.replica.orders().borrow().upgrade.clone().filter(|next| next.id != order.id && !delay.is_empty());
        let Some(next) = next else { return own };
        let status = held_up(&next, &own.message, failing_for);
        if status.phase == UpgradePhase::Failed {
            *self.refused.lock() = next.id;
        }
        status
    }

    fn journal(&self) -> Option<Box<Journal>> {
        keys::read(&self.replica.store.snapshot(), UPGRADED)
    }

    fn recorded_order(&self) -> String {
        Record::of(&self.replica.store.snapshot()).map(|record| record.order).unwrap_or_default()
    }

    fn report(&self, status: UpgradeStatus) {
        let old = self.replica.versions.order.lock().replace(Box::new(status.clone()));
        if old.as_deref() != Some(&status) {
            self.host.report_now();
        }
    }
}

fn outcome_of(error: Error, force: bool) -> Outcome {
    match error {
        Error::Blocked(report) => Outcome::Refused(format!("the check blocks it: {}", report.summary(force))),
        error if error.is_final() => Outcome::Refused(error.to_string()),
        error => Outcome::Failed(error.to_string()),
    }
}

/// With `force`, the tenant has accepted the objects that use a gate, and only those of vanished kinds are left to deal with.
fn left_by(mut sweep: Report, force: bool) -> Outcome {
    sweep.findings.retain(|finding| !force || finding.reason == KIND_REMOVED);
    // The summary names only what blocks.
    for finding in &mut sweep.findings {
        finding.severity = Severity::Blocks;
    }
    if sweep.findings.is_empty() { Outcome::Done } else { Outcome::Left(sweep.summary(false)) }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::fleet::cluster::upgrade::Finding;
    use wheelhouse_schema::Minor;

    use super::*;

    fn report(severity: Severity, reason: &str) -> Report {
        let finding = Finding { severity, reason: reason.into(), object: "policy a".into(), message: "it ends".into() };
        Report::new(Minor::UNRECORDED, Minor::OLDEST, vec![finding])
    }

    #[test]
    fn blocked_order_is_refused_with_the_objects_and_a_store_error_is_retried() {
        let blocked = Error::Blocked(report(Severity::Blocks, KIND_REMOVED));
        assert_eq!(outcome_of(blocked, false), Outcome::Refused("the check blocks it: policy a: it ends".into()));
        assert!(matches!(outcome_of(Error::Store("timed out".into()), false), Outcome::Failed(_)));
    }

    #[test]
    fn forced_rollback_needs_the_archive_only_for_objects_that_it_deletes() {
        let left = |reason, force| left_by(report(Severity::Warning, reason), force);
        assert_eq!(left("GateInUse", true), Outcome::Done);
        for outcome in [left(KIND_REMOVED, true), left("GateInUse", false)] {
            assert_eq!(outcome, Outcome::Left("policy a: it ends".into()));
        }
    }
}
