//! Emptying the machines that are to go, and ending those that are empty.

use std::collections::BTreeMap;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::reason;

use super::Round;
use crate::action::Action;
use crate::gate::{Consent, LastCopy};
use crate::world::{BudgetSeen, ClusterSeen, PodSeen};

/// A deleted group without a limit of its own waits this long for its pods: whoever deletes it does not expect it to stay.
const DELETION_LIMIT: Duration = Duration::from_secs(15 * 60);

/// Evictions of one round: enough for a full node, and few enough that the next look is soon.
const MAX_EVICTIONS: usize = 50;

/// What blocks is told of at most so many pods; the rest would say the same.
const MAX_BLOCKED: usize = 5;

/// Allowances of the budgets, as evictions use them up.
type Allowances<'w> = BTreeMap<(&'w str, &'w str), (i32, &'w BudgetSeen)>;

impl<'w> Round<'w, '_> {
    pub(super) fn drain(&mut self) {
        let ClusterSeen::Seen { pods, budgets, .. } = self.world.cluster else {
            // Nobody can be asked to move. Machines without a node have nobody on them; with the cluster everybody is gone.
            let gone = self.cluster_is_gone();
            let may_end = |joined: bool| gone || !joined;
            for machine in self.machines.iter_mut().filter(|machine| machine.going.is_some()) {
                machine.ending |= may_end(machine.joined || machine.node.is_some());
            }
            return self.end();
        };
        let mut allowances: Allowances<'_> =
            budgets.iter().map(|budget| ((budget.namespace.as_str(), budget.name.as_str()), (budget.allowed, budget))).collect();
        let mut evictions = 0;
        let mut blocked: Vec<String> = Vec::new();
        let mut unhealthy = Vec::new();
        for at in 0..self.machines.len() {
            let machine = &self.machines[at];
            let (Some((_, since)), false) = (machine.going.clone(), machine.ending) else { continue };
            let instance = machine.instance;
            // The provider will not wait for a drain.
            if machine.is_reclaimed() && self.last_copy(machine) == LastCopy::Due {
                self.await_last_copy(at);
            }
            let machine = &self.machines[at];
            // An autoscaler or a rolling replacement chose it, and a volume may have been provisioned on it since.
            if self.consent(at) == Consent::None && !machine.is_reclaimed() && self.keeps_for_volumes(&instance.node) {
                continue;
            }
            let machine = &self.machines[at];
            let left: Vec<&PodSeen> = pods.iter().filter(|pod| pod.node == machine.instance.node).collect();
            let limit = self.limit(at, since);
            // A node that was not closed yet when it was looked at may have got another pod since.
            let empty = left.is_empty() && machine.node.is_none_or(|node| node.unschedulable);
            // A deleted cluster has nothing to keep running.
            let expired = self.world.is_closing || limit.is_some_and(|limit| limit <= self.world.now);
            if machine.node.is_none() || instance.unlisted || empty || expired {
                self.machines[at].ending = expired || !self.awaits_deregistration(at);
                continue;
            }
            if let Some(limit) = limit {
                self.plan.look_at(limit);
            }
            for pod in left.into_iter().filter(|pod| !pod.ending) {
                let refusing = refusing(&allowances, pod);
                if refusing.is_some() && pod.unhealthy && pod.budgets.len() == 1 {
                    unhealthy.push(Action::Evict { namespace: pod.namespace.clone(), name: pod.name.clone() });
                }
                match refusing {
                    // What is evicted in this round is why: the next round tells.
                    Some(budget) if budget.allowed > 0 && pod.budgets.len() == 1 => {}
                    Some(budget) => blocked.push(format!(
                        "{}/{} on {}: PodDisruptionBudget {} needs {} healthy pods and has {}",
                        pod.namespace, pod.name, pod.node, budget.name, budget.desired, budget.healthy
                    )),
                    None if evictions < MAX_EVICTIONS => {
                        evictions += 1;
                        spend(&mut allowances, pod);
                        self.actions.push(Action::Evict { namespace: pod.namespace.clone(), name: pod.name.clone() });
                    }
                    None => {}
                }
            }
        }
        // The API server decides, by each budget's `unhealthyPodEvictionPolicy`.
        self.actions.extend(unhealthy.into_iter().take(MAX_EVICTIONS));
        if !blocked.is_empty() {
            let more = blocked.len().saturating_sub(MAX_BLOCKED);
            blocked.truncate(MAX_BLOCKED);
            if more > 0 {
                blocked.push(format!("and {more} more"));
            }
            self.block(reason::BLOCKED_BY_DISRUPTION_BUDGET, blocked.join("; "));
        }
        self.end();
    }

    /// When this drain is over whatever is left.
    fn limit(&self, at: usize, since: Timestamp) -> Option<Timestamp> {
        let own = u64::try_from(self.spec.drain_timeout_seconds).ok().filter(|seconds| *seconds > 0).map(Duration::from_secs);
        let own = own.or_else(|| self.deleting().then_some(DELETION_LIMIT)).map(|limit| since.plus(limit));
        let notice = self.machines[at].notice.filter(|notice| !notice.survives).map(|notice| Timestamp::from_secs(notice.at));
        [own, notice].into_iter().flatten().min()
    }
}

/// A budget that allows no eviction of this pod. A pod under several budgets can never be evicted, as the API has it.
fn refusing<'w>(allowances: &Allowances<'w>, pod: &'w PodSeen) -> Option<&'w BudgetSeen> {
    let of = pod.budgets.iter().filter_map(|name| allowances.get(&(pod.namespace.as_str(), name.as_str())));
    let several = pod.budgets.len() > 1;
    of.into_iter().find(|(allowed, _)| several || *allowed <= 0).map(|(_, budget)| *budget)
}

fn spend<'w>(allowances: &mut Allowances<'w>, pod: &'w PodSeen) {
    for name in &pod.budgets {
        if let Some((allowed, _)) = allowances.get_mut(&(pod.namespace.as_str(), name.as_str())) {
            *allowed -= 1;
        }
    }
}
