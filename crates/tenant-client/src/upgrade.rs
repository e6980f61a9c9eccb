//! Follows an upgrade or a rollback to its end.

use std::time::Duration;

use wheelhouse_tenant_types::{Cluster, Upgrade, UpgradePhase};

use crate::{Api, ApiError, Reply};

impl Api {
    /// Waits for the order that `accepted` reports, which is the cluster in the response to [`Api::upgrade`] or [`Api::rollback`].
    /// Returns the cluster once all its ready replicas serve the version.
    pub async fn follow_upgrade(
        &self,
        accepted: &Cluster,
        limit: Duration,
        progress: impl FnMut(&Reply<Cluster>),
    ) -> Result<Reply<Cluster>, ApiError> {
        let name = &accepted.name;
        let order = accepted.upgrade.as_ref().ok_or_else(|| ApiError::Answer(format!("cluster {name} reports no upgrade")))?;
        let what = format!("the {} of cluster {name} to {}", order.noun(), order.to);
        let has_ended = |cluster: Option<&Reply<Cluster>>| cluster.is_some_and(|cluster| outcome(cluster, order).is_some());
        let cluster = self.follow_cluster(name, limit, &format!("{what} has not finished"), progress, has_ended).await?.unwrap_or_default();
        match outcome(&cluster, order) {
            Some(Err(reason)) => Err(ApiError::Answer(format!("{what} failed: {reason}"))),
            _ => Ok(cluster),
        }
    }
}

/// `None` while the order runs.
fn outcome<'a>(cluster: &'a Cluster, order: &Upgrade) -> Option<Result<(), &'a str>> {
    match &cluster.upgrade {
        Some(last) if last.id == order.id => match last.phase {
            UpgradePhase::Succeeded => Some(Ok(())),
            UpgradePhase::Failed => Some(Err(&last.message)),
            _ => None,
        },
        // Orders do not overlap, so the next one starts where this one ended.
        Some(next) if next.from == order.to => Some(Ok(())),
        _ => Some(Err("another order has replaced it")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_ends_with_its_own_result_or_with_the_next_order() {
        let order = |id: &str, from: &str, phase| Upgrade { id: id.into(), from: from.into(), to: "v1.36".into(), phase, message: "blocked".into() };
        let ours = order("a", "v1.35", UpgradePhase::Running);
        for (last, expected) in [
            (ours.clone(), None),
            (order("a", "v1.35", UpgradePhase::Other("Queued".into())), None),
            (order("a", "v1.35", UpgradePhase::Succeeded), Some(Ok(()))),
            (order("a", "v1.35", UpgradePhase::Failed), Some(Err("blocked"))),
            (order("b", "v1.36", UpgradePhase::Running), Some(Ok(()))),
            (order("b", "v1.35", UpgradePhase::Succeeded), Some(Err("another order has replaced it"))),
        ] {
            assert_eq!(outcome(&Cluster { upgrade: Some(last), ..Cluster::default() }, &ours), expected);
        }
    }
}
