//! Restores as the fleet sees them. A cluster's own leader does the work; the fleet passes orders on, reports progress, and replaces a lost group.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::backup::{Origin, OriginKind, Restore, RestorePhase, RestoreStatus};
use wheelhouse_kinds::fleet::conditions::{READY, Reading, reason};
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, annotations};
use wheelhouse_kinds::plan::Operation;

use super::{Subject, replicas};

/// What a leader reports if its host has no archive.
pub const NO_ARCHIVE: &str = "backups are off: the host runs without --archive";

/// Starts what a leader reports about the copy in the tenant's own bucket.
pub const OWN_BUCKET: &str = "the bucket in Secret kube-system/wheelhouse-backup-bucket: ";

/// A restore's status as a merge patch, which names what became empty.
pub fn restore_patch(status: Option<&RestoreStatus>) -> Value {
    status.map_or(Value::Null, |status| {
        let message = Some(&status.message).filter(|message| !message.is_empty());
        json!({"id": status.id, "phase": status.phase, "restored": status.restored, "message": message, "oldestCopy": status.oldest_copy})
    })
}

/// Replicas up to this id belong to earlier groups.
pub(super) fn after_replica_id(cluster: &Cluster) -> u64 {
    cluster.spec.origin.as_ref().map_or(0, |origin| origin.after_replica_id)
}

/// Such a cluster never had a state, so there is nothing to undelete.
pub(super) fn is_failed_clone(cluster: &Cluster) -> bool {
    let failed = cluster.status.as_ref().and_then(|status| status.restore.as_ref()).filter(|restore| restore.phase == RestorePhase::Failed);
    cluster.spec.origin.as_ref().zip(failed).is_some_and(|(origin, failed)| origin.kind == OriginKind::Clone && failed.id == origin.id())
}

/// The restore in place that the leader is to carry out.
pub(super) fn order(cluster: &Cluster) -> Option<Restore> {
    cluster.spec.restore.clone().filter(|restore| !restore.lost && cluster.is_restoring())
}

/// Who ordered the restore that is running.
pub(super) fn author(cluster: &Cluster) -> Option<&str> {
    let restore = cluster.spec.restore.as_ref().filter(|_| cluster.is_restoring())?;
    annotations::RESTORE_AUTHOR.text(&cluster.metadata)?.strip_prefix(restore.id.as_str())?.strip_prefix(':')
}

/// Gives up the members of a cluster that has lost its quorum, and orders a new group from its archive. Empty unless that is asked for.
pub(super) fn refound(subject: &Subject<'_>) -> Vec<Operation> {
    let cluster = &subject.cluster;
    let asked = cluster.spec.restore.as_ref().filter(|restore| restore.lost && cluster.is_restoring());
    let Some(restore) = asked.filter(|restore| annotations::REFOUNDED_FOR.text(&cluster.metadata) != Some(&restore.id)) else { return Vec::new() };
    let origin = Origin::recovery_of(subject.id.clone(), restore.at, cluster.spec.last_replica_id);
    let order = json!({"metadata": {"uid": cluster.uid()}, "spec": {"origin": origin, "members": null, "upgrade": null}});
    vec![
        // First, because only a cluster that has no proof and no voters gets a founder.
        subject.patch_cluster(
            "status",
            json!({"metadata": {"resourceVersion": cluster.metadata.resource_version}, "status": {"proven": null, "members": null}}),
        ),
        subject.patch_cluster("", annotations::REFOUNDED_FOR.set_in(order, restore.id.as_str())),
    ]
}

/// Stops the replicas of earlier groups at once, and deletes them only when the new group has its state.
pub(super) fn retire(subject: &Subject<'_>, superseded: &[Arc<ControlPlaneReplica>]) -> Vec<Operation> {
    let is_replaced = subject.cluster.status.as_ref().is_some_and(|status| !status.proven.is_empty());
    let step = |replica: &Arc<ControlPlaneReplica>| match replica {
        _ if replica.is_deleting() => replicas::release(subject, replica),
        _ if is_replaced => Some(replicas::delete(replica)),
        _ if replica.spec.suspended && !replica.spec.moving => None,
        _ => Some(replicas::patch_replica(replica, json!({"spec": {"suspended": true, "moving": null}}))),
    };
    superseded.iter().filter_map(step).collect()
}

/// The progress of what was asked for last. A finished restore in place keeps its result.
pub(super) fn progress(subject: &Subject<'_>) -> Option<RestoreStatus> {
    let cluster = &subject.cluster;
    let old = cluster.status.as_ref().and_then(|status| status.restore.clone());
    let origin = cluster.spec.origin.as_ref().map(Origin::id);
    let (reported_as, id) = match &cluster.spec.restore {
        Some(restore) if restore.lost => (origin?, restore.id.clone()),
        Some(restore) if cluster.is_restoring() => (restore.id.clone(), restore.id.clone()),
        Some(_) => return old,
        None => (origin.clone()?, origin?),
    };
    let reported = replicas::leader(&subject.replicas).and_then(|leader| leader.status.as_ref()?.restore.clone());
    reported.filter(|reported| reported.id == reported_as).map(|reported| RestoreStatus { id, ..reported }).or(old)
}

/// Why the cluster is not ready, if a restore is the reason.
pub(super) fn readiness(subject: &Subject<'_>, restore: Option<&RestoreStatus>) -> Option<Reading<'static>> {
    let restore = restore?;
    let is_in_place = subject.cluster.spec.restore.as_ref().is_some_and(|restore| !restore.lost);
    let (reason, message) = match restore.phase {
        RestorePhase::Running if restore.message.is_empty() => (reason::RESTORING, "loading objects from the archive".to_owned()),
        RestorePhase::Running => (reason::RESTORING, restore.message.clone()),
        RestorePhase::Failed if !is_in_place => (reason::RESTORE_FAILED, restore.message.clone()),
        RestorePhase::Failed | RestorePhase::Succeeded => return None,
    };
    Some(Reading { kind: READY, status: Some(false), reason, message })
}
