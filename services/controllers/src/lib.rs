//! Drives every kind's reconcilers where the leader is.
//!
//! ```text
//! leadership here -> Controllers::run -> Feed (one View for all) -> one Driver per reconciler
//! leadership lost -> the future is dropped; whatever is still under way is refused by the fence
//! ```
//!
//! The reconcilers themselves are pure and live with their kinds; this crate holds the loop around them and the one that spans all kinds
//! (`garbage_collector`).

pub mod account_token;
pub mod attach;
mod backlog;
pub mod catalog;
pub mod driver;
pub mod effects;
pub mod feed;
pub mod garbage_collector;
pub mod load_balancer;
mod queue_metrics;
pub mod resource_claim;
pub mod resource_quota;
pub mod storage;

use std::sync::Arc;

use tokio::task::JoinSet;
use wheelhouse_base::{Clock, Revision};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::executor::Executor;
use wheelhouse_client::resources::Resources;
use wheelhouse_client::{Client, Identity};
use wheelhouse_kinds::reconciler::AnyReconciler;
use wheelhouse_kinds::registry::Registry;
use wheelhouse_kinds::view::View;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_store::Store;

pub use backlog::Backlog;
pub use catalog::{Selection, SelectionError};
pub use feed::Standby;
pub use queue_metrics::QueueSeries;

use crate::driver::{Account, Driver, Hands, Pace};
use crate::effects::{ApiEffects, EffectHandler};
use crate::feed::{Consumer, Feed};

/// Under this name the API server owns what it writes itself.
const API_SERVER: &str = "kube-apiserver";
/// The field manager of the other controllers. Tools such as Argo CD match it by name.
const CONTROLLER_MANAGER: &str = "kube-controller-manager";

/// The controllers of one cluster for the length of one leadership.
pub struct Controllers {
    pub store: Arc<dyn Store>,
    pub registry: Arc<Registry>,
    /// In-process client, already fenced to this leadership; each controller adds its identity.
    pub client: Client,
    pub clock: Arc<dyn Clock>,
    pub effects: Arc<dyn EffectHandler>,
    pub reconcilers: Vec<Arc<dyn AnyReconciler>>,
    /// Others that live off the same view, as the scheduler does.
    pub consumers: Vec<Arc<dyn Consumer>>,
}

impl Controllers {
    /// The feed, and a future that runs it and every controller until the store stops. Subscribe to the feed's view before awaiting.
    pub fn prepare(self) -> (tokio::sync::watch::Receiver<Arc<wheelhouse_kinds::view::View>>, impl Future<Output = ()> + Send) {
        let (views, _, running) = self.prepare_with_backlog(None, None, Standby::default());
        (views, running)
    }

    /// As [`prepare`](Self::prepare), with the CPU slots for large objects, and for a caller that stops the controllers when they have no work.
    /// `stopped_at` is the revision at which it did so last: these controllers continue from there.
    pub fn prepare_with_backlog(
        self,
        cpu: Option<CpuShare>,
        stopped_at: Option<Revision>,
        standby: Standby,
    ) -> (tokio::sync::watch::Receiver<Arc<View>>, Arc<Backlog>, impl Future<Output = ()> + Send) {
        let mut drivers = Vec::new();
        let resources = Resources::new(self.registry);
        let pace = Arc::new(Pace::default());
        for reconciler in self.reconcilers {
            let (identity, agent) = if reconciler.is_part_of_the_server() {
                (Identity::loopback(), API_SERVER)
            } else if let Some(user) = reconciler.acts_as() {
                (Identity::component(user), CONTROLLER_MANAGER)
            } else {
                (Identity::service_account(reconciler.service_account()), CONTROLLER_MANAGER)
            };
            let agent = reconciler.field_manager().unwrap_or(agent);
            let client = self.client.clone().identity(identity).component_agent(agent, reconciler.name());
            let hands = Hands {
                store: self.store.clone(),
                executor: Executor::new(client.clone(), resources.clone(), agent),
                recorder: EventRecorder::new(client.clone(), reconciler.component(), self.clock.clone()),
                effects: Arc::new(ApiEffects { client, others: self.effects.clone() }),
            };
            drivers.push((Driver::resumed(reconciler, self.clock.clone(), stopped_at.unwrap_or(0), pace.clone()), Arc::new(hands)));
        }
        let mut consumers = self.consumers;
        consumers.extend(drivers.iter().map(|(driver, _)| driver.clone() as Arc<dyn Consumer>));
        let backlog = Arc::new(Backlog::new(drivers.iter().map(|(driver, _)| driver.clone()).collect()));
        consumers.push(backlog.clone());
        // A resumed driver recognises unchanged objects by the view's revision, so it must not lag.
        let is_lagging = stopped_at.is_none().then(|| backlog.is_lagging.clone());
        let feed =
            Feed::new(self.store, resources, consumers).with_cpu(cpu.clone()).starting_at(stopped_at).with_lag(is_lagging).with_standby(standby);
        let views = feed.subscribe();
        let subscription = views.clone();
        let running: BoxFuture<'static, ()> = Box::pin(async move {
            // Dropping the set aborts the tasks: a lost leadership ends them all at once, and so does the end of the feed.
            let mut tasks = JoinSet::new();
            let long_plans = Account::default();
            for (driver, hands) in drivers {
                tasks.spawn(inherit(driver.run(hands, subscription.clone(), cpu.clone(), long_plans.clone())));
            }
            tasks.spawn(inherit(feed.run()));
            if let Some(Err(error)) = tasks.join_next().await {
                pass_panic_on(error);
            }
        });
        (views, backlog, running)
    }
}

/// A task that panics takes all controllers with it, so that their owner can start them again. Any other error means that the runtime is ending.
fn pass_panic_on(error: tokio::task::JoinError) {
    if let Ok(panic) = error.try_into_panic() {
        std::panic::resume_unwind(panic);
    }
}
