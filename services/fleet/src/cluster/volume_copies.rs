//! The condition `VolumesCopied`, which repeats what the cluster's leader reports.

use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_kinds::fleet::cluster::settings::table::VOLUME_BACKUPS;
use wheelhouse_kinds::fleet::conditions::{self, Reading, VOLUMES_COPIED, reason};

use super::Subject;

/// `None` unless the cluster runs, and has volumes that it copies.
pub(super) fn reading(subject: &Subject<'_>, leader: Option<&ControlPlaneReplica>) -> Option<Reading<'static>> {
    subject.cluster.settings().read(&VOLUME_BACKUPS).filter(|_| !subject.is_suspended())?;
    let reported = leader.and_then(|leader| conditions::find(&leader.status.as_ref()?.conditions, VOLUMES_COPIED));
    let (status, reason, message) = match reported.map(|condition| (condition.status.as_str(), condition.message.as_str())) {
        Some(("True", message)) => (Some(true), reason::COPIED, message),
        Some(("False", message)) => (Some(false), reason::BEHIND, message),
        Some((_, message)) => (None, reason::AWAITING_COPY, message),
        None if leader.is_none() && conditions::find(&subject.cluster.status.as_ref()?.conditions, VOLUMES_COPIED).is_some() => {
            (None, reason::AWAITING_COPY, "waiting for a leader to report")
        }
        None => return None,
    };
    Some(Reading { kind: VOLUMES_COPIED, status, reason, message: message.to_owned() })
}
