//! Follows a running task of a maintenance window to its result, and stops it when the window ends. Pure.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::cluster::settings::{self, Record};
use wheelhouse_kinds::fleet::cluster::upgrade::UpgradePhase;
use wheelhouse_tenant_types::agent_offer::{Offer, WindowOrder};
use wheelhouse_tenant_types::agent_protocol::{AgentNode, Order};
use wheelhouse_tenant_types::maintenance_plan::{self as plan, OldMachines, REPLACE_OLD, ReplaceOld, Run, counted};
use wheelhouse_tenant_types::{MaintenanceTask, TaskName, TaskState};

use super::window::{Facts, Need, POLL, Seen};
use super::{Step, groups_of, stored_offer};

/// Tenants can write what their nodes report, and the system cluster stores it.
const MAX_MESSAGE_CHARS: usize = 1024;

/// How long after the end of an order its cluster may be unreadable, before the task ends without a result.
const UNREADABLE_SECONDS: i64 = 3600;

/// How an order to upgrade agents has ended.
enum Outcome {
    Passed,
    Failed(String),
    /// The order has expired, and no node is still trying the build.
    Stopped,
}

impl Facts<'_> {
    pub fn follow(&self, run: Run, name: TaskName) -> Result<Step, Need> {
        match name {
            TaskName::Agents => self.follow_agents(run),
            TaskName::Version => Ok(self.follow_version(run)),
            TaskName::Machines => Ok(self.follow_machines(run)),
            _ => Ok(self.finish(run, name, TaskState::Skipped, "a newer build of the service began it")),
        }
    }

    fn finish(&self, mut run: Run, name: TaskName, state: TaskState, message: &str) -> Step {
        run.set(MaintenanceTask::new(name, state, message.chars().take(MAX_MESSAGE_CHARS).collect::<String>()));
        self.store(&run, json!({}))
    }

    fn poll(&self) -> Step {
        Step::wait(self.now.plus(POLL))
    }

    fn follow_agents(&self, run: Run) -> Result<Step, Need> {
        let (now, cluster) = (self.now.as_secs(), self.cluster.cluster_id());
        let (stored, end, count) = (Offer::read(stored_offer(self.view).as_deref()), self.end_of(&run, TaskName::Agents), run.count);
        let mut offer = stored.clone();
        let finish = |offer: Offer, state, message: &str| {
            Ok(Step { offer: (offer != stored).then_some(offer), ..self.finish(run.clone(), TaskName::Agents, state, message) })
        };
        let Some(mut order) = WindowOrder::of(&self.cluster.settings()).filter(|order| order.order.id == run.order) else {
            offer.end(cluster.as_str(), false);
            return finish(offer, TaskState::Skipped, "an upgrade by hand has taken its place");
        };
        if end.is_some() && now < order.order.expires {
            order.order.expires = now;
            return Ok(self.store(&run, settings::merge_patch(&WindowOrder::SETTING.set_to(&Record(Some(order))))));
        }
        let outcome = match self.seen.ok_or(Need::Wave)? {
            Ok(seen) => outcome(&order.order, seen, now),
            Err(_) => (now >= order.order.expires + UNREADABLE_SECONDS).then_some(Outcome::Stopped),
        };
        match outcome {
            None => Ok(self.poll()),
            Some(Outcome::Passed) => {
                offer.end(cluster.as_str(), order.order.builds == stored.builds);
                finish(offer, TaskState::Done, &format!("upgraded the agents of {}", counted(count, "node")))
            }
            Some(Outcome::Failed(failure)) => {
                let failure: String = failure.chars().take(MAX_MESSAGE_CHARS).collect();
                offer.fail(cluster.as_str(), &order.order.builds, &failure);
                finish(offer, TaskState::Failed, &format!("the new agent failed, and no further node got it: {failure}"))
            }
            Some(Outcome::Stopped) => {
                offer.end(cluster.as_str(), false);
                finish(offer, TaskState::Skipped, &format!("{} before all agents were upgraded", end.unwrap_or("the order ended")))
            }
        }
    }

    /// An upgrade takes seconds and cannot be stopped, so it ignores the end of the window.
    fn follow_version(&self, run: Run) -> Step {
        if self.cluster.pending_upgrade().is_some_and(|order| order.id == run.order) {
            return Step::default();
        }
        let status = self.cluster.status.as_ref().and_then(|status| status.upgrade.as_ref()).filter(|status| status.id == run.order);
        let (state, message) = match status {
            Some(it) if it.phase == UpgradePhase::Succeeded => (TaskState::Done, format!("upgraded the cluster from {} to {}", it.from, it.to)),
            Some(it) if it.phase == UpgradePhase::Failed => (TaskState::Failed, format!("the upgrade to {} failed: {}", it.to, it.message)),
            _ => (TaskState::Skipped, format!("another order has taken its place, and the cluster has {}", self.cluster.spec.version)),
        };
        self.finish(run, TaskName::Version, state, &message)
    }

    fn follow_machines(&self, run: Run) -> Step {
        let (groups, now) = (groups_of(self.view, &self.cluster), self.now.as_secs());
        let order_of = |group: &NodeGroup| REPLACE_OLD.get(&group.metadata);
        let ordered: Vec<&Arc<NodeGroup>> = groups.iter().filter(|group| order_of(group).is_some_and(|order| order.until >= run.opens)).collect();
        let last_limit = ordered.iter().filter_map(|group| order_of(group)).map(|order| order.launched_before).max();
        let launched_before = plan::launched_before(&self.cluster, run.opens).or(last_limit).unwrap_or(i64::MIN);
        let old = OldMachines::find(groups.iter().map(|group| &**group), launched_before);
        let is_whole = ordered.iter().all(|group| group.status.as_ref().is_some_and(|status| status.ready >= status.desired));
        let end = self.end_of(&run, TaskName::Machines);
        if end.is_none() && (old.replaceable > 0 || !is_whole) {
            let wanted = ReplaceOld { launched_before, until: run.closes };
            let concerned =
                groups.iter().filter(|group| old.groups.iter().any(|name| name == group.name()) || order_of(group).is_some_and(|it| now < it.until));
            let patches = concerned.filter(|group| order_of(group) != Some(wanted)).map(|group| order_patch(group, &wanted));
            return Step { groups: patches.collect(), ..self.poll() };
        }
        let open = ordered.iter().filter_map(|group| Some((group, order_of(group).filter(|order| now < order.until)?)));
        let patches = open.map(|(group, order)| order_patch(group, &ReplaceOld { until: now, ..order })).collect();
        let replaced = counted(run.count.saturating_sub(old.replaceable), "old machine");
        let blocker = ordered.iter().find_map(|group| group.status.as_ref()?.blocked_by.first());
        let remarks = blocker.map(|blocker| format!("; {}", blocker.message)).unwrap_or_default() + &old.remarks();
        let (state, message) = match end {
            Some(end) if old.replaceable > 0 => {
                (TaskState::Skipped, format!("replaced {replaced}, and {end} with {} left{remarks}", old.replaceable))
            }
            Some(end) if !is_whole => (TaskState::Skipped, format!("removed {replaced}, and {end} before all new ones were ready{remarks}")),
            _ => (TaskState::Done, format!("replaced {replaced}{}", old.remarks())),
        };
        Step { groups: patches, ..self.finish(run, TaskName::Machines, state, &message) }
    }
}

fn order_patch(group: &NodeGroup, order: &ReplaceOld) -> (String, Value) {
    (group.name().to_owned(), REPLACE_OLD.set_in(json!({"metadata": {"uid": group.uid()}}), order))
}

/// `None` while it runs. The cluster's leader stores no result after the order has expired, so the last wave's nodes are read too.
fn outcome(order: &Order, seen: &Seen, now: i64) -> Option<Outcome> {
    let progress = order.progress(seen.progress.as_ref());
    let reported = || seen.nodes.iter().find_map(|node| Some(format!("node {}: {}", node.name, node.result_of(&order.id)?.failure.as_ref()?)));
    if let Some(failure) = progress.failure.or_else(reported) {
        return Some(Outcome::Failed(failure));
    }
    if progress.finished {
        return Some(Outcome::Passed);
    }
    let is_asked = |node: &&AgentNode| node.request.as_ref().is_some_and(|request| request.order == order.id);
    let trying = seen.nodes.iter().filter(is_asked).filter_map(|node| Some((node.upgrading_until()?, &node.name))).max();
    match trying {
        _ if now < order.expires => None,
        Some((deadline, _)) if now < deadline.min(order.expires + UNREADABLE_SECONDS) => None,
        Some((_, name)) => Some(Outcome::Failed(format!("node {name} did not report a result in time"))),
        None => Some(Outcome::Stopped),
    }
}
