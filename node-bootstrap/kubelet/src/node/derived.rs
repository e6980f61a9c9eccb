//! Maintains the node-wide state that follows from the set of pods: the limits of their parent cgroups and the container log links.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use wheelhouse_runtime::Stop;

use crate::config::KubeletConfig;
use crate::logs::links;
use crate::pods::{Shared, cgroup};
use crate::spec::NodeFacts;
use crate::spec::resources::burstable_shares;

/// Minimum time between passes, so that starting many pods costs few of them.
const DEBOUNCE: Duration = Duration::from_millis(500);

pub async fn maintain(config: Arc<KubeletConfig>, facts: Arc<ArcSwap<NodeFacts>>, shared: Arc<Shared>, mut stop: Stop) {
    let mut changes = shared.changes();
    let mut applied = None;
    loop {
        let pods = shared.pods();
        let facts = facts.load_full();
        let wanted = (burstable_shares(pods.values().map(|view| &*view.pod)), facts.cgroup_driver());
        // Until a pod has a sandbox the cgroup driver may be unknown, and the weights of the previous agent are the better guess.
        if applied != Some(wanted) && pods.values().any(|view| !view.runtime.is_empty()) {
            match cgroup::apply_to_parents(wanted.0, &facts).await {
                Ok(()) => applied = Some(wanted),
                Err(error) => tracing::warn!(%error, "failed to set the limits of the parent cgroups of pods"),
            }
        }
        if let Err(error) = links::sync(&config, pods.values()) {
            tracing::warn!(%error, "failed to update the container log links");
        }
        drop(pods);
        let next = async {
            tokio::time::sleep(DEBOUNCE).await;
            changes.changed().await
        };
        if !matches!(stop.or(next).await, Some(Ok(()))) {
            return;
        }
    }
}
