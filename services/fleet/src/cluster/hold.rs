//! The condition `ControllersHeld`, which repeats what the cluster's leader reports.

use wheelhouse_kinds::fleet::conditions::{self, CONTROLLERS_HELD, Reading, reason};
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica};

/// Whether the cluster has run away. Its replicas then stay where they are, unless their data is lost or an operator empties their host.
pub fn is_held(cluster: &Cluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| conditions::is_true(&status.conditions, CONTROLLERS_HELD))
}

/// `None` unless the cluster is held. Without a leader the last report stands.
pub(super) fn reading(cluster: &Cluster, leader: Option<&ControlPlaneReplica>) -> Option<Reading<'static>> {
    let reported = match leader {
        Some(leader) => &leader.status.as_ref()?.conditions,
        None => &cluster.status.as_ref()?.conditions,
    };
    let message = conditions::find(reported, CONTROLLERS_HELD)?.message.clone();
    Some(Reading { kind: CONTROLLERS_HELD, status: Some(true), reason: reason::RUNAWAY, message })
}
