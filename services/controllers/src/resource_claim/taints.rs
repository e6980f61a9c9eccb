//! `device-taint-eviction-controller`: deletes pods whose devices have a `NoExecute` taint that their claim does not tolerate.
//!
//! A toleration's time counts from the taint's `timeAdded`, so a change of leader does not extend it. Taints come from ResourceSlices and
//! from DeviceTaintRules. A key with a namespace is a claim; one without is a rule, whose status is written.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::resource::v1::{DeviceRequestAllocationResult, DeviceTaint, DeviceToleration, ResourceClaim, ResourceSlice};
use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::plan::{EventNote, EventType, Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::resource::devicetaintrule::DeviceTaintRule;
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, ResourceName, View};

use super::{CLAIMS, PODS, references, rule_status};

const SLICES: ResourceName = ResourceName::new("resource.k8s.io", "resourceslices");
pub(super) const RULES: ResourceName = ResourceName::new("resource.k8s.io", "devicetaintrules");

/// Longer tolerations are cut to this, a hundred years, so that the sum with a timestamp cannot overflow.
const MAX_TOLERATION_SECONDS: i64 = 100 * 365 * 24 * 3600;

pub struct DeviceTaintEvictionController;

impl Reconciler for DeviceTaintEvictionController {
    /// How many pods each rule has evicted, by its name. A new leader counts from zero.
    type Memory = BTreeMap<Key, usize>;

    fn name(&self) -> &'static str {
        "device-taint-eviction-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![
            Trigger::itself(CLAIMS),
            Trigger { resource: SLICES, keys: claims_in_tainted_pool },
            Trigger { resource: PODS, keys: claims_of_bound_pod },
            Trigger::itself(RULES),
            Trigger { resource: RULES, keys: claims_under_rule },
            Trigger { resource: CLAIMS, keys: rule_status::rules_of_claim },
            Trigger { resource: PODS, keys: rule_status::rules_of_pod },
        ]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, evicted: &mut Self::Memory) -> Plan {
        if key.namespace.is_empty() {
            return rule_status::reconcile(key, view, cx.now, evicted);
        }
        let mut plan = Plan::default();
        let claim = view.get::<ResourceClaim>(&key.namespace, &key.name).filter(|claim| !references::consumers(claim).is_empty());
        let Some(claim) = claim else { return plan };
        let results = results_of(&claim);
        let rules = evicting_rules(view).filter_map(|rule| Some((time_under_rule(&rule, results)?, rule)));
        let rules: Vec<(Timestamp, Arc<DeviceTaintRule>)> = rules.collect();
        match eviction_time(results, view).into_iter().chain(rules.iter().map(|(due, _)| *due)).min() {
            Some(due) if due > cx.now => plan.requeue_no_later_than(due),
            Some(_) => running_pods(&claim, view).for_each(|pod| evict(&pod, cx.now, &mut plan)),
            None => {}
        }
        // Each eviction has one event. A retry repeats evictions that are counted.
        for (_, rule) in rules.iter().filter(|(due, _)| *due <= cx.now && cx.failure.is_none()) {
            *evicted.entry(Key::cluster(text(&rule.metadata.name))).or_default() += plan.events.len();
        }
        plan
    }
}

/// Whether a toleration matches a taint. An empty key or effect matches all.
pub fn tolerates(toleration: &DeviceToleration, taint: &DeviceTaint) -> bool {
    let matches = |wanted: &Option<String>, actual: &str| text(wanted).is_empty() || text(wanted) == actual;
    matches(&toleration.effect, &taint.effect)
        && matches(&toleration.key, &taint.key)
        && (text(&toleration.operator) == "Exists" || text(&toleration.value) == text(&taint.value))
}

fn is_no_execute(taint: &DeviceTaint) -> bool {
    taint.effect == "NoExecute"
}

fn claims_in_tainted_pool(view: &View, change: &ObjectChange) -> Vec<Key> {
    let Some(slice) = change.new.as_deref().and_then(Record::typed::<ResourceSlice>) else { return Vec::new() };
    let devices = items(&slice.spec.devices).iter();
    let tainted: BTreeSet<&String> = devices.filter(|device| items(&device.taints).iter().any(is_no_execute)).map(|device| &device.name).collect();
    if tainted.is_empty() {
        return Vec::new();
    }
    claims_with(view, |results| results.iter().any(|result| is_in_pool(result, &slice) && tainted.contains(&result.device)))
}

/// A rule whose spec is new triggers the claims that it would evict.
fn claims_under_rule(view: &View, change: &ObjectChange) -> Vec<Key> {
    let [old, new] = [&change.old, &change.new].map(|record| record.as_deref().and_then(Record::typed::<DeviceTaintRule>));
    let Some(rule) = new.filter(|new| is_no_execute(&new.spec.taint) && old.is_none_or(|old| old.spec != new.spec)) else { return Vec::new() };
    claims_with(view, |results| time_under_rule(&rule, results).is_some())
}

fn claims_with(view: &View, are_wanted: impl Fn(&[DeviceRequestAllocationResult]) -> bool) -> Vec<Key> {
    let is_affected = |claim: Arc<ResourceClaim>| are_wanted(results_of(&claim));
    view.records(&CLAIMS, None).filter(|record| record.typed().is_some_and(is_affected)).map(|record| record.key.clone()).collect()
}

pub(super) fn evicting_rules(view: &View) -> impl Iterator<Item = Arc<DeviceTaintRule>> {
    view.list::<DeviceTaintRule>(None).filter(|rule| is_no_execute(&rule.spec.taint))
}

pub(super) fn results_of(claim: &ResourceClaim) -> &[DeviceRequestAllocationResult] {
    references::allocation(claim).map(references::results).unwrap_or_default()
}

/// When the rule's taint stops being tolerated on these devices, if its effect is or were `NoExecute`.
pub(super) fn time_under_rule(rule: &DeviceTaintRule, results: &[DeviceRequestAllocationResult]) -> Option<Timestamp> {
    let mut selected = results.iter().filter(|result| rule.selects(&result.driver, &result.pool, &result.device)).peekable();
    selected.peek()?;
    let taint = DeviceTaint { effect: "NoExecute".to_owned(), ..rule.spec.taint.clone() };
    selected.filter_map(|result| tolerated_until(&taint, items(&result.tolerations))).min()
}

/// A pod is reserved before it is bound, so the binding needs a trigger of its own.
fn claims_of_bound_pod(_: &View, change: &ObjectChange) -> Vec<Key> {
    let was_bound = change.old.as_ref().is_some_and(|pod| !pod.pod().node.is_empty());
    let bound = change.new.as_deref().filter(|pod| !was_bound && !pod.pod().node.is_empty() && pod.pod().has_resource_claims);
    bound.map(claims_of_pod).unwrap_or_default()
}

pub(super) fn claims_of_pod(record: &Record) -> Vec<Key> {
    let Some(pod) = record.typed::<Pod>() else { return Vec::new() };
    let extended = pod.status.as_ref().and_then(|status| status.extended_resource_claim_status.as_ref());
    let names = references::names(&pod).chain(extended.map(|status| status.resource_claim_name.as_str()));
    names.map(|name| Key::new(record.key.namespace.clone(), name)).collect()
}

fn is_in_pool(result: &DeviceRequestAllocationResult, slice: &ResourceSlice) -> bool {
    result.pool == slice.spec.pool.name && result.driver == slice.spec.driver
}

/// When the first taint on these devices stops being tolerated. Only the newest generation of a pool counts.
fn eviction_time(results: &[DeviceRequestAllocationResult], view: &View) -> Option<Timestamp> {
    let slices: Vec<Arc<ResourceSlice>> =
        view.list::<ResourceSlice>(None).filter(|slice| results.iter().any(|result| is_in_pool(result, slice))).collect();
    let mut times = Vec::new();
    for result in results {
        let pool = || slices.iter().filter(|slice| is_in_pool(result, slice));
        let generation = pool().map(|slice| slice.spec.pool.generation).max();
        let devices = pool().filter(|slice| Some(slice.spec.pool.generation) == generation).flat_map(|slice| items(&slice.spec.devices));
        let taints = devices.filter(|device| device.name == result.device).flat_map(|device| items(&device.taints));
        times.extend(taints.filter(|taint| is_no_execute(taint)).filter_map(|taint| tolerated_until(taint, items(&result.tolerations))));
    }
    times.into_iter().min()
}

/// `None` if a toleration has no time limit; otherwise the shortest decides.
fn tolerated_until(taint: &DeviceTaint, tolerations: &[DeviceToleration]) -> Option<Timestamp> {
    let matching = tolerations.iter().filter(|toleration| tolerates(toleration, taint));
    let seconds: Vec<i64> = matching.map(|toleration| toleration.toleration_seconds).collect::<Option<_>>()?;
    let Some(shortest) = seconds.into_iter().min() else { return Some(Timestamp::default()) };
    let added = taint.time_added.as_ref().map(timestamp).unwrap_or_default();
    Some(added.plus(Duration::from_secs(shortest.clamp(0, MAX_TOLERATION_SECONDS).unsigned_abs())))
}

pub(super) fn running_pods(claim: &ResourceClaim, view: &View) -> impl Iterator<Item = Arc<Pod>> {
    let consumers = references::consumers(claim).iter().filter(|consumer| references::is_pod(consumer));
    let pods = consumers.filter_map(move |consumer| {
        view.get::<Pod>(text(&claim.metadata.namespace), &consumer.name).filter(|pod| text(&pod.metadata.uid) == consumer.uid)
    });
    // Only pods that use the claim are evicted, whatever else its reservations name.
    let uses_claim = move |pod: &Pod| references::is_owned_by(claim, pod) || references::names(pod).any(|name| name == text(&claim.metadata.name));
    pods.filter(move |pod| uses_claim(pod) && !state::node(pod).is_empty() && state::is_active(pod))
}

fn evict(pod: &Pod, now: Timestamp, plan: &mut Plan) {
    let condition = json!({
        "type": "DisruptionTarget",
        "status": "True",
        "reason": "DeletionByDeviceTaintManager",
        "message": "Device Taint manager: deleting due to NoExecute taint",
        "lastTransitionTime": api_time(now),
    });
    let key = Key::new(text(&pod.metadata.namespace), text(&pod.metadata.name));
    let patch = json!({"metadata": {"uid": pod.metadata.uid}, "status": {"conditions": [condition]}});
    plan.operations.push(Operation::Patch { resource: PODS, key, subresource: "status", strategy: PatchStrategy::Strategic, patch });
    plan.operations.push(Operation::delete::<Pod>(&pod.metadata));
    plan.events.push(EventNote::about::<Pod>(&pod.metadata, EventType::Normal, "DeviceTaintManagerEviction", "Marking for deletion"));
}
