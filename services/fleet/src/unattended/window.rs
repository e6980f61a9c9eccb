//! Starts the tasks of a cluster's maintenance window, one at a time. Pure.
//!
//! A task that cannot start is `Skipped` with the reason, and is tried again while the window is open.
//! The write that gives an order also stores the [`Run`], so the next leader gives no second one.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::DECLARED_VERSION;
use wheelhouse_kinds::fleet::cluster::settings::table::{AUTO_UPGRADE, MACHINE_MAX_AGE, MAINTENANCE_WINDOW};
use wheelhouse_kinds::fleet::cluster::settings::{self, Record, Setting, Window};
use wheelhouse_kinds::fleet::{Cluster, Notification};
use wheelhouse_kinds::view::{Key, View};
use wheelhouse_tenant_types::agent_offer::{Offer, WindowOrder};
use wheelhouse_tenant_types::agent_protocol::{AgentNode, Order};
use wheelhouse_tenant_types::maintenance_plan::{self as plan, OldMachines, RUN, Run, UPGRADE_DUE};
use wheelhouse_tenant_types::{MaintenanceTask, TaskName, TaskState, UpgradePhase};

use super::{Act, Step, Write, current_offer, groups_of, subject};
use crate::notifications::object_name;

/// Between attempts at a skipped task.
const RETRY: Duration = Duration::from_secs(60);
/// Between checks of a task that runs or waits for its turn.
pub(super) const POLL: Duration = Duration::from_secs(2);

/// What a decision needs to know of the tenant's cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    AllNodes,
    /// Only the nodes that are being upgraded.
    Wave,
}

/// The answer to a [`Need`].
#[derive(Debug, Default)]
pub(super) struct Seen {
    pub progress: Option<ConfigMap>,
    pub nodes: Vec<AgentNode>,
}

/// What one decision rests on.
pub(super) struct Facts<'a> {
    pub view: &'a View,
    pub cluster: Arc<Cluster>,
    pub window: Option<Window>,
    pub now: Timestamp,
    pub seen: Option<&'a Result<Seen, String>>,
}

/// Whether a task starts.
enum Attempt {
    /// With what it does, the Cluster's merge patch, and the offer to store first.
    Start(String, Value, Option<Box<Offer>>),
    Skip(String),
    Wait(&'static str),
}

/// After an `Err`, call it again with what it needs in `seen`.
pub(super) fn decide(view: &View, key: &Key, now: Timestamp, seen: Option<&Result<Seen, String>>) -> Result<Step, Need> {
    let Some(cluster) = subject(view, key) else { return Ok(Step::default()) };
    let last = RUN.get(&cluster.metadata);
    let facts = Facts { view, window: cluster.setting(&MAINTENANCE_WINDOW), cluster, now, seen };
    let in_state = |state| last.iter().flat_map(|run| &run.tasks).find(|task| task.state == state).map(|task| task.name);
    if let Some((run, name)) = last.clone().zip(in_state(TaskState::Running)) {
        return facts.follow(run, name);
    }
    if let Some((mut run, name)) = last.clone().zip(in_state(TaskState::Waiting))
        && let Some(cause) = facts.end_of(&run, name)
    {
        for name in [name].into_iter().chain(plan::chosen(&facts.cluster).into_iter().filter(|name| run.task(*name).is_none())).collect::<Vec<_>>() {
            run.set(MaintenanceTask::new(name, TaskState::Skipped, format!("{cause} while other clusters were trying the new agent")));
        }
        return Ok(facts.store(&run, json!({})));
    }
    let next = facts.window.as_ref().and_then(|window| window.next(now)).filter(|_| !plan::chosen(&facts.cluster).is_empty());
    let Some(fresh) = next.map(|occurrence| Run::of(&facts.cluster, occurrence)) else { return Ok(Step::default()) };
    if now.as_secs() < fresh.starts {
        return Ok(facts.missed(last.as_ref()).map_or_else(|| Step::wait(Timestamp::from_secs(fresh.starts)), |run| facts.store(&run, json!({}))));
    }
    facts.start_next(last.filter(|run| (run.opens, run.closes) == (fresh.opens, fresh.closes)).unwrap_or(fresh))
}

/// The setting that turns a task on.
fn setting_of(name: TaskName) -> Setting {
    if name == TaskName::Machines { MACHINE_MAX_AGE.setting } else { AUTO_UPGRADE.setting }
}

impl Facts<'_> {
    /// Writes `patch` with the run, unless nothing would change.
    pub fn store(&self, run: &Run, patch: Value) -> Step {
        let is_new = patch != json!({}) || RUN.get(&self.cluster.metadata).as_ref() != Some(run);
        Step { write: is_new.then(|| Write::Patch(RUN.set_in(patch, run))), ..Step::default() }
    }

    /// Why the task may not go on.
    pub fn end_of(&self, run: &Run, name: TaskName) -> Option<&'static str> {
        let causes = [
            (self.now.as_secs() >= run.closes, "the window closed"),
            (!self.window.as_ref().is_some_and(|window| window.is_open(self.now)), "the window was changed"),
            (plan::paused_until(&self.cluster, self.now).is_some(), "maintenance was paused"),
            (!plan::chosen(&self.cluster).contains(&name), "the task was turned off"),
        ];
        causes.into_iter().find_map(|(applies, cause)| applies.then_some(cause))
    }

    /// A record that the service missed the last window, if the tenant had chosen a task by then. Its tasks wait for the next window.
    fn missed(&self, last: Option<&Run>) -> Option<Run> {
        let mut run = Run::of(&self.cluster, self.window.as_ref()?.previous(self.now)?);
        let starts = run.starts;
        let was_set = |setting: &Setting| self.cluster.author_of(setting).is_some_and(|author| author.at < starts);
        if last.is_some_and(|last| last.closes > run.opens) || !was_set(&MAINTENANCE_WINDOW.setting) {
            return None;
        }
        for name in plan::chosen(&self.cluster).into_iter().filter(|name| was_set(&setting_of(*name))) {
            run.set(MaintenanceTask::new(name, TaskState::Skipped, "the service did not run maintenance during this window"));
        }
        (!run.tasks.is_empty()).then_some(run)
    }

    fn start_next(&self, mut run: Run) -> Result<Step, Need> {
        let mut pause = None;
        for name in plan::chosen(&self.cluster) {
            if run.task(name).is_some_and(|task| matches!(task.state, TaskState::Done | TaskState::Failed)) {
                continue;
            }
            match self.attempt(&mut run, name)? {
                Attempt::Start(message, patch, offer) => {
                    run.set(MaintenanceTask::new(name, TaskState::Running, message.as_str()));
                    let act = Act { setting: setting_of(name), message: format!("the maintenance window {message}") };
                    return Ok(Step { offer: offer.map(|offer| *offer), act: Some(act), ..self.store(&run, patch) });
                }
                Attempt::Skip(reason) => {
                    run.set(MaintenanceTask::new(name, TaskState::Skipped, reason));
                    pause = Some(RETRY);
                }
                Attempt::Wait(reason) => {
                    run.set(MaintenanceTask::new(name, TaskState::Waiting, reason));
                    pause = Some(POLL);
                    break;
                }
            }
        }
        let closes = Timestamp::from_secs(run.closes);
        Ok(Step { again_at: Some(pause.map_or(closes, |pause| closes.min(self.now.plus(pause)))), ..self.store(&run, json!({})) })
    }

    fn attempt(&self, run: &mut Run, name: TaskName) -> Result<Attempt, Need> {
        let needless_offer = if name == TaskName::Agents { run.needless_offer.take() } else { None };
        if let Some(obstacle) = plan::obstacle(&self.cluster, self.now) {
            return Ok(Attempt::Skip(obstacle));
        }
        let id = format!("window-{}", self.now.as_secs());
        match name {
            TaskName::Agents => self.order_agents(run, id, needless_offer),
            TaskName::Version => Ok(self.order_version(run, id)),
            _ => Ok(self.order_machines(run)),
        }
    }

    fn order_agents(&self, run: &mut Run, id: String, needless_offer: Option<i64>) -> Result<Attempt, Need> {
        let Some(mut offer) = current_offer(self.view, self.now) else { return Ok(Attempt::Skip(plan::OFFER_UNKNOWN.to_owned())) };
        if let Some(obstacle) = offer.obstacle(self.now) {
            return Ok(Attempt::Skip(obstacle));
        }
        if let Some(task) = run.task(TaskName::Agents).filter(|_| needless_offer == Some(offer.since)).cloned() {
            run.needless_offer = needless_offer;
            return Ok(Attempt::Skip(task.message));
        }
        let cluster_id = self.cluster.cluster_id();
        if !offer.has_turn(cluster_id.as_str(), self.now) {
            return Ok(Attempt::Wait("other clusters are trying the new agent first"));
        }
        let Ok(seen) = self.seen.ok_or(Need::AllNodes)? else { return Ok(Attempt::Skip("failed to read the cluster's nodes".to_owned())) };
        let last = Order::of(&self.cluster.settings()).map(|order| order.status(seen.progress.as_ref(), self.now.as_secs()));
        if last.is_some_and(|last| last.phase == UpgradePhase::Running) {
            return Ok(Attempt::Skip("another upgrade of agents is running".to_owned()));
        }
        match plan::agents(&offer, &seen.nodes, id, Timestamp::from_secs(run.closes)) {
            Ok((order, message)) => {
                offer.begin(cluster_id.as_str(), self.now);
                run.order.clone_from(&order.order.id);
                run.count = seen.nodes.iter().filter(|node| order.upgrades(node)).count();
                Ok(Attempt::Start(message, settings::merge_patch(&WindowOrder::SETTING.set_to(&Record(Some(order)))), Some(Box::new(offer))))
            }
            Err(reason) => {
                run.needless_offer = Some(offer.since);
                Ok(Attempt::Skip(reason))
            }
        }
    }

    /// The cluster's leader runs the check, and fails the order if that blocks.
    fn order_version(&self, run: &mut Run, id: String) -> Attempt {
        let cluster = &self.cluster;
        let notice = self.view.get::<Notification>(cluster.namespace(), &object_name(UPGRADE_DUE, cluster.name()));
        match plan::version(cluster, notice.as_deref(), crate::level::of(self.view), &id, [self.now; 2]) {
            Ok(order) => {
                run.order = id;
                // A merge patch keeps the fields that it omits, so `force` is spelled out.
                let patch = json!({"spec": {"upgrade": {"id": order.id, "from": order.from, "to": order.to, "force": false}}});
                let declared = cluster.declared_version().map_or(order.from.as_str(), |minor| minor.name());
                Attempt::Start(plan::describe_upgrade(&order), DECLARED_VERSION.set_in(patch, declared), None)
            }
            Err(reason) => Attempt::Skip(reason),
        }
    }

    /// The groups get their orders once the task is stored as running, so that a pause always finds them.
    fn order_machines(&self, run: &mut Run) -> Attempt {
        let groups = groups_of(self.view, &self.cluster);
        let old = OldMachines::find(groups.iter().map(|group| &**group), plan::launched_before(&self.cluster, run.opens).unwrap_or(i64::MIN));
        match old.plan() {
            Ok(message) => {
                run.count = old.replaceable;
                Attempt::Start(message, json!({}), None)
            }
            Err(reason) => Attempt::Skip(reason),
        }
    }
}
