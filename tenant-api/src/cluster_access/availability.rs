//! Tells the states of a cluster that pass by themselves from those that last until its tenant acts.

use std::time::Duration;

use wheelhouse_kinds::fleet::{Cluster, conditions};

use crate::problem::Problem;

/// A cluster starts in about a second, and a small one is restored in a few.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// Fails with 409 if the cluster will not serve until its tenant acts.
pub fn refuse_lasting_state(cluster: &Cluster) -> Result<(), Problem> {
    let name = cluster.name();
    let ready = cluster.status.as_ref().and_then(|status| conditions::find(&status.conditions, conditions::READY));
    if cluster.is_deleting() {
        // It is about to become a 404.
        Ok(())
    } else if cluster.spec.suspended {
        Err(Problem::conflict(format!("cluster {name:?} is suspended; resume it with `wheelhouse cluster resume {name}`")))
    } else if ready.is_some_and(|ready| ready.reason == conditions::reason::RESTORE_FAILED) {
        Err(Problem::conflict(format!("cluster {name:?} could not be loaded from its archive; see `wheelhouse cluster get {name}`")))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_states_that_need_the_tenant_are_conflicts() {
        let status = |suspended: bool, reason: &str| {
            let ready = json!({"type": "Ready", "status": "False", "reason": reason, "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"});
            let cluster = json!({"metadata": {}, "spec": {"suspended": suspended}, "status": {"conditions": [ready]}});
            refuse_lasting_state(&serde_json::from_value(cluster).unwrap()).err().map(|problem| problem.status.as_u16())
        };
        assert_eq!([status(true, "Proven"), status(false, "RestoreFailed")], [Some(409); 2]);
        assert_eq!(["Suspended", "NotProven", "Restoring", "NoQuorum"].map(|reason| status(false, reason)), [None; 4]);
    }
}
