//! The condition `EvictionInProgress` of a DeviceTaintRule: how many pods it has yet to evict, or with the effect `None` how many it would.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::resource::v1::{ResourceClaim, ResourceSlice};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::resource::devicetaintrule::{DeviceTaintRule, DeviceTaintRuleStatus, MAX_CONDITIONS};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_kinds::view::{Key, ObjectChange, View};

use super::taints::{RULES, claims_of_pod, evicting_rules, results_of, running_pods, time_under_rule};

const EVICTION: &str = "EvictionInProgress";
/// The least time between two writes for one generation of a rule. Counting reads every claim.
const PERIOD: Duration = Duration::from_secs(10);

pub fn rules_of_claim(view: &View, change: &ObjectChange) -> Vec<Key> {
    if view.count(&RULES) == 0 {
        return Vec::new();
    }
    rules_over(view, &change.old.iter().chain(&change.new).filter_map(|record| record.typed()).collect::<Vec<_>>())
}

/// A pod changes the counts when it begins or ceases to run on a node.
pub fn rules_of_pod(view: &View, change: &ObjectChange) -> Vec<Key> {
    if view.count(&RULES) == 0 {
        return Vec::new();
    }
    let running = [&change.old, &change.new].map(|pod| pod.as_deref().filter(|pod| pod.is_active_pod() && !pod.pod().node.is_empty()));
    let ([Some(pod), None] | [None, Some(pod)]) = running else { return Vec::new() };
    if !pod.pod().has_resource_claims {
        return Vec::new();
    }
    rules_over(view, &claims_of_pod(pod).iter().filter_map(|key| view.get(&key.namespace, &key.name)).collect::<Vec<_>>())
}

fn rules_over(view: &View, claims: &[Arc<ResourceClaim>]) -> Vec<Key> {
    let rules = evicting_rules(view).filter(|rule| claims.iter().any(|claim| time_under_rule(rule, results_of(claim)).is_some()));
    rules.map(|rule| Key::cluster(text(&rule.metadata.name))).collect()
}

pub fn reconcile(key: &Key, view: &View, now: Timestamp, evicted: &mut BTreeMap<Key, usize>) -> Plan {
    let mut plan = Plan::default();
    let Some(rule) = view.get::<DeviceTaintRule>("", &key.name) else {
        evicted.remove(key);
        return plan;
    };
    let (own, mut conditions): (Vec<Condition>, Vec<Condition>) = rule.conditions().iter().cloned().partition(|known| known.type_ == EVICTION);
    let current = own.first().filter(|known| known.observed_generation == rule.metadata.generation);
    let effect = rule.spec.taint.effect.as_str();
    if conditions.len() >= MAX_CONDITIONS || (current.is_some() && effect != "NoExecute") {
        return plan;
    }
    plan.requeue_at = current.map(|current| timestamp(&current.last_transition_time).plus(PERIOD)).filter(|due| *due > now);
    if plan.requeue_at.is_some() {
        return plan;
    }
    let evicted = evicted.get(key).copied().unwrap_or(0);
    let (status, reason, mut sentences) = match effect {
        "NoExecute" => match pending(&rule, view) {
            (0, _) if evicted > 0 => ("False", "Completed", Vec::new()),
            // What an earlier leader has counted stays.
            (0, _) if current.is_some_and(|current| current.status == "False") => return plan,
            (0, _) => ("False", "NotStarted", Vec::new()),
            (pods, namespaces) => {
                let pods = counted(pods, "pod needs", "pods need");
                ("True", "PodsPendingEviction", vec![format!("{pods} to be evicted in {}.", counted_namespaces(namespaces))])
            }
        },
        "None" => ("False", "NoEffect", vec![preview(&rule, view)]),
        _ => ("False", "OtherEffect", vec!["Eviction only happens for the NoExecute effect.".to_owned()]),
    };
    if evicted > 0 {
        sentences.push(format!("{} evicted since starting the controller.", counted(evicted, "pod", "pods")));
    }
    let message = sentences.join(" ");
    if current.is_none_or(|current| current.reason != reason || current.message != message) {
        conditions.push(Condition {
            type_: EVICTION.to_owned(),
            status: status.to_owned(),
            reason: reason.to_owned(),
            message,
            last_transition_time: api_time(now),
            observed_generation: rule.metadata.generation,
        });
        plan.operations.push(Operation::status(&*rule, &DeviceTaintRuleStatus { conditions: Some(conditions) }));
    }
    plan
}

/// How many running pods do not tolerate the rule for good, and in how many namespaces.
fn pending(rule: &DeviceTaintRule, view: &View) -> (usize, usize) {
    let mut pods = BTreeSet::new();
    for claim in view.list::<ResourceClaim>(None).filter(|claim| time_under_rule(rule, results_of(claim)).is_some()) {
        pods.extend(running_pods(&claim, view).map(|pod| Key::new(text(&pod.metadata.namespace), text(&pod.metadata.name))));
    }
    let namespaces: BTreeSet<&str> = pods.iter().map(|pod| &*pod.namespace).collect();
    (pods.len(), namespaces.len())
}

fn preview(rule: &DeviceTaintRule, view: &View) -> String {
    let allocated_to =
        |claim: Arc<ResourceClaim>| results_of(&claim).iter().filter(|result| rule.selects(&result.driver, &result.pool, &result.device)).count();
    let (pods, namespaces) = pending(rule, view);
    format!(
        "{} selected. {} selected. {} would be evicted in {} if the effect was NoExecute. This information will not be updated again. \
         Recreate the DeviceTaintRule to trigger an update.",
        counted(published(rule, view), "published device", "published devices"),
        counted(view.list::<ResourceClaim>(None).map(allocated_to).sum(), "allocated device", "allocated devices"),
        counted(pods, "pod", "pods"),
        counted_namespaces(namespaces),
    )
}

/// The selected devices in the newest generation of each pool.
fn published(rule: &DeviceTaintRule, view: &View) -> usize {
    let mut pools: HashMap<(String, String), BTreeMap<i64, usize>> = HashMap::new();
    for slice in view.list::<ResourceSlice>(None) {
        let (driver, pool) = (&slice.spec.driver, &slice.spec.pool);
        let selected = items(&slice.spec.devices).iter().filter(|device| rule.selects(driver, &pool.name, &device.name)).count();
        *pools.entry((driver.clone(), pool.name.clone())).or_default().entry(pool.generation).or_default() += selected;
    }
    pools.values().filter_map(|generations| generations.values().next_back()).sum()
}

fn counted(count: usize, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

fn counted_namespaces(count: usize) -> String {
    counted(count, "namespace", "different namespaces")
}
