//! Keeps a deleted cluster serving until its node groups have taken the last copies of their volumes, so that an undelete finds the rows.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::REFRESH_VOLUMES;
use wheelhouse_kinds::fleet::{Cluster, NodeGroup};
use wheelhouse_kinds::time::timestamp;
use wheelhouse_kinds::view::{Key, ObjectChange, View};
use wheelhouse_tenant_types::consent;

use super::{Settings, Subject, archiving};
use crate::names::CLUSTERS;

/// How long a deletion waits for a group's controller to read volumes that it has not seen yet.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(20);

/// Whether a deleted cluster still serves its node groups.
pub(crate) fn are_awaited(cluster: &Arc<Cluster>, view: &View, settings: &Settings, now: Timestamp) -> bool {
    awaited(&Subject::of(Arc::clone(cluster), view, settings, now)).is_some()
}

/// What the deletion waits for.
pub(super) fn awaited(subject: &Subject<'_>) -> Option<String> {
    let cluster = &subject.cluster;
    let is_stopped = subject.is_suspended() || subject.replicas.iter().all(|replica| replica.spec.suspended || replica.is_deleting());
    // The clusters of a deleted account cannot be undeleted.
    if is_stopped || !subject.has_archive() || !subject.has_tenant() || archiving::is_skipped(cluster) || archiving::has_lost_quorum(subject) {
        return None;
    }
    let is_overdue = cluster.metadata.deletion_timestamp.as_ref().is_some_and(|at| subject.now.since(timestamp(at)) >= REFRESH_TIMEOUT);
    let needs_it = |group: &Arc<NodeGroup>| {
        let mut group = (**group).clone();
        if is_overdue {
            REFRESH_VOLUMES.set(&mut group.metadata, None);
        }
        consent::may_need_last_copy(&group)
    };
    let is_own = |group: &Arc<NodeGroup>| {
        group.spec.cluster_ref == cluster.name() && group.metadata.owner_references.iter().flatten().all(|owner| owner.uid == cluster.uid())
    };
    let group = subject.view.list::<NodeGroup>(Some(cluster.namespace())).filter(is_own).find(needs_it)?;
    let blocker = group.status.as_ref().and_then(|status| status.blocked_by.first()).map(|blocker| format!(": {}", blocker.message));
    Some(format!("the cluster is being deleted; waiting for node group {} to copy its volumes{}", group.group_name(), blocker.unwrap_or_default()))
}

/// A group's cluster, while that is being deleted.
pub(super) fn deleted_cluster(view: &View, change: &ObjectChange) -> Vec<Key> {
    let Some((cluster, _)) = change.reference.key.name.rsplit_once('.') else { return Vec::new() };
    let key = Key::new(change.reference.key.namespace.clone(), cluster);
    view.record(&CLUSTERS, &key).filter(|record| record.deleting()).map(|_| key.clone()).into_iter().collect()
}
