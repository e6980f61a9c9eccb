//! Expires what a silent host last said about its replicas, and says when a cluster runs without one.

use std::time::Duration;

use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::ClusterStatus;
use wheelhouse_kinds::fleet::conditions::{self, DEGRADED, READY, Reading, reason};
use wheelhouse_kinds::fleet::control_plane_replica::Role;
use wheelhouse_kinds::fleet::{ControlPlaneReplica, SYSTEM_NAMESPACE};
use wheelhouse_kinds::plan::{Operation, PatchStrategy, Plan};
use wheelhouse_kinds::view::Key;

use super::Subject;
use crate::names::REPLICAS;

/// A replica that restarts, or waits for an election, is back within this time.
const STARTING_GRACE: Duration = Duration::from_secs(10);

/// Sets Ready and the role to Unknown for the replicas of hosts that are silent or deleted. A host that returns sees that, and reports again.
pub(super) fn expire(subject: &Subject<'_>) -> Vec<Operation> {
    // A stopped replica is not reported, so its status would never be renewed.
    let runs = |replica: &ControlPlaneReplica| !replica.spec.suspended || replica.spec.moving;
    let unheard = subject.replicas.iter().filter(|replica| runs(replica) && !subject.is_heard(&replica.spec.host));
    unheard.filter_map(|replica| expiry(replica, subject.now)).collect()
}

fn expiry(replica: &ControlPlaneReplica, now: Timestamp) -> Option<Operation> {
    // A replica without a status has never started, and its host must find it so.
    let mut current = replica.status.as_ref()?.conditions.clone();
    // Lost, Faulted and Unreadable stay true while the host is down.
    conditions::find(&current, READY).filter(|ready| [reason::SERVING, reason::STARTING].contains(&ready.reason.as_str()))?;
    let message = format!("host {} sends no heartbeats", replica.spec.host);
    conditions::set(&mut current, Reading { kind: READY, status: None, reason: reason::HEARTBEAT_MISSED, message }, replica.generation(), now);
    let patch = json!({"metadata": {"resourceVersion": replica.metadata.resource_version}, "status": {"conditions": current, "role": Role::Unknown}});
    let key = Key::new(SYSTEM_NAMESPACE, replica.name());
    Some(Operation::Patch { resource: REPLICAS, key, subresource: "status", strategy: PatchStrategy::Merge, patch })
}

/// The condition of a ready cluster with a voter that does not serve.
pub(super) fn degraded(subject: &Subject<'_>, status: &ClusterStatus, plan: &mut Plan) -> Option<Reading<'static>> {
    let voters: Vec<_> = status.members.iter().filter(|member| member.voter).collect();
    let absent = subject.replicas.iter().filter(|replica| voters.iter().any(|voter| !voter.ready && voter.replica_id == replica.spec.replica_id));
    let (down, later): (Vec<_>, Vec<_>) = absent.filter_map(|replica| down_at(subject, replica)).partition(|at| *at <= subject.now);
    later.into_iter().for_each(|at| plan.requeue_no_later_than(at));
    let message = format!("{} of {} replicas down; the cluster serves while {} are up", down.len(), voters.len(), voters.len() / 2 + 1);
    (!down.is_empty()).then_some(Reading { kind: DEGRADED, status: Some(true), reason: reason::REPLICA_DOWN, message })
}

/// From when a replica that does not serve counts as down.
fn down_at(subject: &Subject<'_>, replica: &ControlPlaneReplica) -> Option<Timestamp> {
    if !subject.is_heard(&replica.spec.host) {
        return Some(subject.now);
    }
    let Some(ready) = replica.status.as_ref().and_then(|status| conditions::find(&status.conditions, READY)) else {
        return replica.metadata.creation_timestamp.as_ref().map(|created| Timestamp::from_secs(created.0.as_second()).plus(STARTING_GRACE));
    };
    Some(if ready.reason == reason::STARTING { conditions::since(ready).plus(STARTING_GRACE) } else { subject.now })
}
