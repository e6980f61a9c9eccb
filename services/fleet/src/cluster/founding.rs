//! Lets a new group start although its founder does not.
//!
//! Raft allows several replicas to initialise a group if all use the same members. So a replica with `founder` always carries the founding members:
//! the members do not change until the group has run, and the write that later changes them also clears the flag. When the first founder is down or
//! slow, the other replicas become founders too. That is safe at any time, so a wrong guess costs only a restart of empty replicas.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_base::{ReplicaId, Timestamp};
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_kinds::fleet::cluster::Member;
use wheelhouse_kinds::fleet::control_plane_replica::Role;

use super::{Subject, replicas, restores};

/// A group usually starts within half a second. This covers a founder whose host is Ready and cannot be reached.
const FOUNDER_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether the group has not started yet, so that its members must not change.
pub(super) fn is_pending(subject: &Subject<'_>) -> bool {
    founder(subject).is_some() || subject.cluster.spec.members.iter().any(|member| will_found(subject, member))
}

/// Whether a member's replica is created as the founder. The group is founded once: by its first replica, while no replica has ever been there.
pub(super) fn will_found(subject: &Subject<'_>, member: &Member) -> bool {
    let never_ran = subject.cluster.status.as_ref().is_none_or(|status| status.members.iter().all(|m| !m.voter) && status.proven.is_empty());
    subject.replicas.is_empty() && never_ran && member.replica_id == ReplicaId(restores::after_replica_id(&subject.cluster) + 1)
}

/// Whether a suspended cluster that has never run must start its stores, so that a replica can move.
pub(super) fn holds_back_a_move(subject: &Subject<'_>) -> bool {
    is_pending(subject) && subject.best_placement().members != subject.cluster.spec.members
}

/// When all replicas become founders. `None` once the group has run.
pub(super) fn all_found_at(subject: &Subject<'_>) -> Option<Timestamp> {
    let founder = founder(subject)?;
    if !subject.is_heard(&founder.spec.host) || replicas::is_lost(founder) {
        return Some(subject.now);
    }
    founder.metadata.creation_timestamp.as_ref().map(|created| Timestamp::from_secs(created.0.as_second()).plus(FOUNDER_TIMEOUT))
}

/// The value of a replica's `founder` in the write that gives it the cluster's present members.
pub(super) fn is_founder(subject: &Subject<'_>, replica: &ControlPlaneReplica) -> bool {
    replica.spec.members == subject.cluster.spec.members && (replica.spec.founder || all_found_at(subject).is_some_and(|at| at <= subject.now))
}

/// `init` founds the system cluster alone, whatever its objects say.
fn founder<'a>(subject: &'a Subject<'_>) -> Option<&'a Arc<ControlPlaneReplica>> {
    if subject.cluster.is_system() || subject.replicas.iter().any(|replica| has_run(replica)) {
        return None;
    }
    subject.replicas.iter().find(|replica| replica.spec.founder && replica.spec.members == subject.cluster.spec.members)
}

/// A role needs a committed entry, and so does a revision above that of an empty store.
fn has_run(replica: &ControlPlaneReplica) -> bool {
    replica.status.as_ref().is_some_and(|status| status.role != Role::Unknown || status.revision > 1)
}
