//! Upgrades and rollbacks as the fleet sees them. A cluster's own leader checks and switches; the fleet tells it when it may.
//!
//! ```text
//! spec.upgrade ─▶ each replica's spec ─▶ its host writes its file ─▶ status.prepared ─▶ allPrepared ─▶ the leader writes the record
//!              ─▶ each replica's status.version ─▶ the Cluster's status.version ─▶ spec.version ─▶ Succeeded
//! ```
//!
//! A member that is down could return with a build that lacks the minor. So an upgrade to another minor waits for it, and fails after
//! [`PREPARE_TIMEOUT`]. Other orders need no such wait: every build serves 1.36, and a replica's file stays guarded while a rollback is possible.

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_kinds::fleet::cluster::ClusterStatus;
use wheelhouse_kinds::fleet::cluster::upgrade::{AppliedVersion, Upgrade, UpgradePhase, UpgradeStatus};
use wheelhouse_kinds::fleet::conditions::{self, READY, reason};
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_schema::Minor;

use super::{Subject, replicas};

/// Long enough for a host to restart. An order that waited longer would be carried out when the tenant no longer expects it.
pub const PREPARE_TIMEOUT: Duration = Duration::from_secs(120);

/// The order that waits for a member, and since when this leader of the system cluster has seen it wait.
pub(super) type Waiting = Option<(String, Timestamp)>;

/// An order's status as a merge patch, which names what became empty.
pub fn upgrade_patch(status: Option<&UpgradeStatus>) -> Value {
    status.map_or(Value::Null, |status| {
        let message = Some(&status.message).filter(|message| !message.is_empty());
        json!({"id": status.id, "from": status.from, "to": status.to, "phase": status.phase, "message": message})
    })
}

/// The order for the replicas, and whether the leader may write its minor. Without an order, that is the minor of an origin that is being loaded.
pub(super) fn for_replicas(subject: &Subject<'_>) -> (Option<Upgrade>, bool) {
    let cluster = &subject.cluster;
    let Some(order) = cluster.pending_upgrade() else {
        let is_loading = cluster.spec.origin.is_some() && cluster.status.as_ref().is_none_or(|status| status.proven.is_empty());
        let is_guarded = cluster.minor().is_some_and(|minor| minor != Minor::UNRECORDED);
        return (None, is_loading && is_guarded && holders(subject).all(|replica| is_prepared(replica, &cluster.spec.version)));
    };
    (Some(order.clone()), is_released(subject, order) || obstacle(subject, order).is_none())
}

/// Sets `spec.version` to `status.version`.
pub(super) fn follow_record(subject: &Subject<'_>) -> Option<Operation> {
    let cluster = &subject.cluster;
    let version = cluster.status.as_ref().map(|status| &status.version).filter(|version| !version.is_empty() && **version != cluster.spec.version)?;
    Some(subject.patch_cluster("", json!({"metadata": {"uid": cluster.uid()}, "spec": {"version": version}})))
}

/// Updates the version, the end of the rollback's time and the order's progress.
pub(super) fn report(subject: &Subject<'_>, status: &mut ClusterStatus, waiting: &mut Waiting, plan: &mut Plan) {
    let leader = replicas::leader(&subject.replicas).and_then(|leader| leader.status.as_ref());
    // Without the leader's report, the others may all be outdated.
    if let Some(of_leader) = leader.and_then(|leader| leader.version.as_ref()) {
        let later = subject.replicas.iter().filter_map(|replica| applied(replica)).filter(|version| version.revision > of_leader.revision);
        let latest = later.max_by_key(|version| version.revision).unwrap_or(of_leader);
        status.version.clone_from(&latest.minor);
        status.rollback_until.clone_from(&latest.rollback_until);
    }
    let reported = |id: &str| leader.and_then(|leader| leader.upgrade.clone()).filter(|reported| reported.id == id);
    let Some(order) = subject.cluster.pending_upgrade() else {
        *waiting = None;
        // After a rollback, the leader may add what it found when it looked again.
        let ended =
            |old: UpgradeStatus| reported(&old.id).filter(|reported| reported.phase != UpgradePhase::Running).unwrap_or_else(|| withdrawn(old));
        status.upgrade = status.upgrade.take().map(ended);
        return;
    };
    let running = |message| order.status(UpgradePhase::Running, message);
    status.upgrade = Some(match reported(&order.id) {
        Some(done) if done.phase == UpgradePhase::Succeeded && !has_arrived(subject, order) => running(String::new()),
        Some(reported) => reported,
        None => match obstacle(subject, order).filter(|_| !is_released(subject, order)) {
            None => running(String::new()),
            Some(obstacle) => {
                waiting.take_if(|(id, _)| *id != order.id);
                let deadline = waiting.get_or_insert_with(|| (order.id.clone(), subject.now)).1.plus(PREPARE_TIMEOUT);
                if subject.now < deadline {
                    plan.requeue_no_later_than(deadline);
                    running(obstacle)
                } else {
                    order.status(UpgradePhase::Failed, format!("gave up {obstacle}; try again later"))
                }
            }
        },
    });
}

/// A restore of a lost cluster drops an order.
fn withdrawn(status: UpgradeStatus) -> UpgradeStatus {
    match status.phase {
        UpgradePhase::Running => {
            UpgradeStatus { phase: UpgradePhase::Failed, message: "the order was withdrawn; see the cluster's version".to_owned(), ..status }
        }
        UpgradePhase::Succeeded | UpgradePhase::Failed => status,
    }
}

/// What keeps the leader from carrying out the order, in words for the tenant.
fn obstacle(subject: &Subject<'_>, order: &Upgrade) -> Option<String> {
    let needs_all = !order.is_rollback() && order.to != Minor::UNRECORDED.name();
    let unprepared = holders(subject).find(|replica| (needs_all || subject.serves(replica)) && !is_prepared(replica, &order.to))?;
    Some(format!("waiting for replica {} to prepare for {}", unprepared.spec.replica_id, order.to))
}

/// Once the leader may have begun, only the leader ends the order.
fn is_released(subject: &Subject<'_>, order: &Upgrade) -> bool {
    subject.replicas.iter().any(|replica| replica.spec.all_prepared && replica.spec.upgrade.as_ref() == Some(order))
}

fn has_arrived(subject: &Subject<'_>, order: &Upgrade) -> bool {
    let mut serving = subject.replicas.iter().filter(|replica| subject.serves(replica) && !replica.is_deleting());
    subject.cluster.spec.version == order.to && serving.all(|replica| applied(replica).is_none_or(|version| version.minor == order.to))
}

/// The replicas that may apply the record. Former members count, because they get the log until the leader has removed them.
fn holders<'a>(subject: &'a Subject<'_>) -> impl Iterator<Item = &'a ControlPlaneReplica> {
    subject.replicas.iter().map(|replica| &**replica).filter(|replica| !replica.is_deleting() && !replicas::is_lost(replica))
}

/// A replica that has never run starts from its present spec.
fn is_prepared(replica: &ControlPlaneReplica, minor: &str) -> bool {
    let Some(status) = &replica.status else { return true };
    let has_failed_to_start = || conditions::find(&status.conditions, READY).is_some_and(|ready| ready.reason == reason::FAULTED);
    status.prepared == minor || (status.prepared.is_empty() && has_failed_to_start())
}

fn applied(replica: &ControlPlaneReplica) -> Option<&AppliedVersion> {
    replica.status.as_ref()?.version.as_ref()
}
