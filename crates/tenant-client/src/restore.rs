//! Follows a restore in place to its end.

use std::time::Duration;

use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_tenant_types::{Cluster, ClusterState};

use crate::{Api, ApiError, Reply};

impl Api {
    /// Waits for the restore that `accepted` reports, which is the response to [`Api::restore`]. Returns the cluster once the restore has
    /// succeeded and the cluster is ready.
    pub async fn follow_restore(
        &self,
        accepted: &Cluster,
        limit: Duration,
        progress: impl FnMut(&Reply<Cluster>),
    ) -> Result<Reply<Cluster>, ApiError> {
        let name = &accepted.name;
        let id = accepted.restore.as_ref().map_or("", |restore| &restore.id);
        let what = format!("the restore of cluster {name} has not finished");
        let has_ended = |cluster: Option<&Reply<Cluster>>| cluster.is_some_and(|cluster| outcome(cluster, id).is_some());
        let cluster = self.follow_cluster(name, limit, &what, progress, has_ended).await?.unwrap_or_default();
        match outcome(&cluster, id) {
            Some(Err(reason)) => Err(ApiError::Answer(format!("cannot restore cluster {name}: {reason}"))),
            _ => Ok(cluster),
        }
    }
}

/// `None` while the restore `id` runs.
fn outcome<'a>(cluster: &'a Cluster, id: &str) -> Option<Result<(), &'a str>> {
    let Some(restore) = cluster.restore.as_ref().filter(|restore| restore.id == id) else {
        return Some(Err("another restore has replaced this one"));
    };
    match restore.phase {
        RestorePhase::Failed => Some(Err(&restore.message)),
        RestorePhase::Succeeded if cluster.state != ClusterState::Pending => Some(Ok(())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn restore_ends_with_its_own_result_only() {
        let cluster = |state: &str, id: &str, phase: &str| -> Cluster {
            serde_json::from_value(json!({"state": state, "restore": {"id": id, "phase": phase, "message": "too old"}})).unwrap()
        };
        assert_eq!(outcome(&cluster("Ready", "a", "Running"), "a"), None);
        assert_eq!(outcome(&cluster("Pending", "a", "Succeeded"), "a"), None);
        assert_eq!(outcome(&cluster("Ready", "a", "Succeeded"), "a"), Some(Ok(())));
        assert_eq!(outcome(&cluster("Ready", "a", "Failed"), "a"), Some(Err("too old")));
        assert_eq!(outcome(&cluster("Ready", "b", "Succeeded"), "a"), Some(Err("another restore has replaced this one")));
    }
}
