//! Keeps the followers of a large cluster ready to run its controllers and its scheduler.

use std::sync::Arc;
use std::time::Duration;

use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_controllers::Standby;
use wheelhouse_kinds::registry::Registry;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_scheduler::engine::Engine;
use wheelhouse_store::Store;

use crate::host::Host;
use crate::replica::Replica;

/// A pod that starts within this time is decoded once. It also keeps the first refresh away from a restarted host's catching up.
const REFRESH_INTERVAL: Duration = Duration::from_secs(20);

/// What a follower has prepared for its next leadership.
pub(crate) struct Prepared {
    pub view: Standby,
    /// Has applied every change of `view`, and has decided nothing. `None` on a host that does not schedule.
    pub engine: Option<Engine>,
}

impl Prepared {
    fn new(with_scheduler: bool) -> Box<Self> {
        let engine = with_scheduler.then(|| Engine::new(SystemClock.now().as_micros().unsigned_abs()));
        Box::new(Self { view: Standby::default(), engine })
    }

    fn refresh(&mut self, state: &Snapshot, registry: Arc<Registry>) {
        let now = SystemClock.now();
        self.view.refresh(state, registry, |change| {
            if let Some(engine) = &mut self.engine {
                engine.apply(&change, now);
            }
        });
    }
}

/// Runs until the replica's orders end. Sets no timer while the operator does not allow a large cluster.
pub(crate) async fn keep_ready(host: Arc<Host>, replica: Arc<Replica>) {
    let mut orders = replica.orders();
    while orders.wait_for(|orders| crate::replica::limits::may_grow(&orders.limits)).await.is_ok() {
        tokio::time::sleep(REFRESH_INTERVAL).await;
        // A new leader waits for a refresh that has begun, because it would repeat the same work.
        let mut standby = replica.standby.lock().await;
        let is_large = crate::replica::limits::may_grow(&orders.borrow().limits) && replica.meters.nodes() > 0;
        let is_leader = replica.store.leadership().borrow().here;
        if !is_large || host.memory.is_low() {
            if let Some(prepared) = standby.take() {
                drop(standby);
                // Freeing 150,000 pods would hold up a worker.
                replica.server.cpu().compute("feed", || drop(prepared)).await;
            }
        } else if !is_leader {
            // Taken out meanwhile, so that a panic cannot leave a view and an engine that disagree.
            let mut prepared = standby.take().unwrap_or_else(|| Prepared::new(host.scheduler));
            let registry = host.registry_of(&replica.id.cluster, replica.server.minor().unwrap_or_default());
            replica
                .server
                .cpu()
                .compute("feed", || replica.memory.controllers.charge(|| prepared.refresh(&replica.store.snapshot(), registry)))
                .await;
            *standby = Some(prepared);
        }
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::registry::Profile;
    use wheelhouse_mvcc::{Command, State, Txn};
    use wheelhouse_scheduler::engine::Step;

    use super::*;

    #[test]
    fn the_engine_follows_the_store_also_across_a_compaction() {
        let pod = |name: &str, node: &str| {
            let value = format!(r#""name":"{name}","uid":"{name}"}},"spec":{{"nodeName":"{node}","containers":[{{"name":"c"}}]}}}}"#);
            Txn::default().put(format!("/registry/core/pods/a/{name}"), value)
        };
        let node = |name: &str| {
            let value = format!(r#""name":"{name}"}},"status":{{"allocatable":{{"cpu":"1","memory":"1Gi","pods":"1"}}}}}}"#);
            Txn::default().put(format!("/registry/core/nodes/{name}"), value)
        };
        for is_compacted in [false, true] {
            let (mut state, mut prepared) = (State::new(), Prepared::new(true));
            let before = vec![node("full"), node("freed"), pod("stays", ""), pod("leaves", "freed")];
            let after = vec![pod("stays", "full"), Txn::default().delete("/registry/core/pods/a/leaves"), pod("waits", "")];
            for txns in [before, after] {
                for txn in txns {
                    state.apply(&Command::Txn { txn, fence: None }, 1);
                }
                if is_compacted {
                    state.apply(&Command::Compact { revision: state.snapshot().revision() }, 1);
                }
                prepared.refresh(&state.snapshot(), Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));
            }
            let engine = prepared.engine.as_mut().unwrap();
            let step = engine.step(SystemClock.now());
            assert!(matches!(&step, Some(Step::Bind { pod, node, .. }) if &*pod.key.name == "waits" && &**node == "freed"), "{step:?}");
            assert!(engine.step(SystemClock.now()).is_none());
        }
    }
}
