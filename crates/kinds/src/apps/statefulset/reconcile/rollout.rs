//! The next steps of a set: missing pods, pods that are too many, pods of an old revision, in this order.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Pod;
use wheelhouse_base::Timestamp;

use super::{SETS, Sync, claims, identity, note};
use crate::apps::controllerrevision::history::{name, revision_of};
use crate::apps::workload::resolve;
use crate::core::pod::state;
use crate::plan::{EventType, Plan};
use crate::reconciler::Context;
use crate::validation::text;

/// Missing pods that a plan tries after a refusal: the first three batches of Kubernetes' slow start.
const PODS_AFTER_REFUSAL: usize = 7;

/// Running, ready for long enough, and not on its way out. Asks to look again when time alone will make it so.
fn is_available(sync: &Sync<'_>, pod: &Pod, now: Timestamp, plan: &mut Plan) -> bool {
    state::phase(pod) == "Running" && pod.metadata.deletion_timestamp.is_none() && state::is_available(pod, sync.min_ready(), now, plan)
}

pub fn step(sync: &Sync<'_>, cx: &Context<'_>, plan: &mut Plan) {
    let ordinal = |pod: &Pod| identity::ordinal(sync.set, text(&pod.metadata.name)).unwrap_or(-1);
    let all: BTreeMap<i32, Arc<Pod>> = sync.pods.iter().map(|pod| (ordinal(pod), pod.clone())).collect();
    let (replicas, condemned): (BTreeMap<_, _>, BTreeMap<_, _>) = all.into_iter().partition(|(ordinal, _)| sync.is_in_range(*ordinal));
    let available: BTreeMap<i32, bool> =
        replicas.iter().chain(&condemned).map(|(ordinal, pod)| (*ordinal, is_available(sync, pod, cx.now, plan))).collect();
    let is_available = |ordinal: i32| available.get(&ordinal).copied().unwrap_or(false);
    let was_refused = cx.failure.is_some_and(|failure| failure.is_refusal() && failure.resource != SETS);
    if fill(sync, &replicas, &is_available, was_refused, plan) {
        return;
    }
    for (ordinal, pod) in &condemned {
        claims::fix_owners(sync, pod, *ordinal, plan);
    }
    let ordered = sync.start()..sync.start().saturating_add(sync.replicas());
    let first_unavailable = ordered.chain(condemned.keys().copied()).find(|ordinal| !is_available(*ordinal));
    if shrink(sync, &condemned, &is_available, first_unavailable, plan) {
        return;
    }
    update(sync, &replicas, &is_available, plan);
}

/// Every number has its pod. In order, each waits for the one before. Answers whether nothing else may be done now.
fn fill(sync: &Sync<'_>, replicas: &BTreeMap<i32, Arc<Pod>>, is_available: &impl Fn(i32) -> bool, was_refused: bool, plan: &mut Plan) -> bool {
    let ordered = !sync.is_parallel();
    let mut tried = 0;
    let mut waits_for_claim = false;
    for ordinal in sync.start()..sync.start().saturating_add(sync.replicas()) {
        if plan.is_cut {
            return true;
        }
        let Some(pod) = replicas.get(&ordinal) else {
            if was_refused && tried == PODS_AFTER_REFUSAL {
                plan.is_cut = true;
                return true;
            }
            let planned = plan.operations.len();
            sync.create(ordinal, plan);
            tried += usize::from(plan.operations.len() > planned);
            waits_for_claim |= claims::being_deleted(sync, &identity::pod_name(sync.set, ordinal)).is_some();
            if ordered {
                return true;
            }
            continue;
        };
        // Ended pods are made anew, however they ended.
        if matches!(state::phase(pod), "Failed" | "Succeeded") {
            if pod.metadata.deletion_timestamp.is_none() {
                sync.delete(pod, plan);
            }
            if ordered {
                return true;
            }
            continue;
        }
        let is_pending = matches!(state::phase(pod), "Pending" | "");
        if is_pending {
            if pod.metadata.deletion_timestamp.is_none() {
                sync.create_claims(ordinal, plan);
            }
            claims::fix_owners(sync, pod, ordinal, plan);
        }
        if ordered && !is_available(ordinal) {
            return true;
        }
        let planned = plan.operations.len();
        sync.fix_identity(pod, ordinal, plan);
        if !is_pending {
            claims::fix_owners(sync, pod, ordinal, plan);
        }
        if plan.operations.len() > planned {
            let message = format!("Update Pod {} in StatefulSet {} successful", text(&pod.metadata.name), text(&sync.set.metadata.name));
            plan.events.push(note(sync.set, EventType::Normal, "SuccessfulUpdate", message));
        }
    }
    waits_for_claim || plan.is_cut
}

/// Pods beyond the range go, from the highest; in order, one at a time and only while all others are well, unless it is the sick one.
fn shrink(
    sync: &Sync<'_>,
    condemned: &BTreeMap<i32, Arc<Pod>>,
    is_available: &impl Fn(i32) -> bool,
    first_unavailable: Option<i32>,
    plan: &mut Plan,
) -> bool {
    for (ordinal, pod) in condemned.iter().rev() {
        let going = pod.metadata.deletion_timestamp.is_some();
        if sync.is_parallel() {
            if !going {
                sync.delete(pod, plan);
            }
            continue;
        }
        let blocked = going || (!is_available(*ordinal) && first_unavailable != Some(*ordinal));
        if !blocked {
            sync.delete(pod, plan);
        }
        return true;
    }
    false
}

/// Pods of another revision go, from the highest down to the partition, as long as no more than `maxUnavailable` are not available.
fn update(sync: &Sync<'_>, replicas: &BTreeMap<i32, Arc<Pod>>, is_available: &impl Fn(i32) -> bool, plan: &mut Plan) {
    let strategy = sync.spec.update_strategy.clone().unwrap_or_default();
    if strategy.type_.as_deref() == Some("OnDelete") {
        return;
    }
    let rolling = strategy.rolling_update.unwrap_or_default();
    let partition = sync.start().saturating_add(rolling.partition.unwrap_or(0));
    let Some(max_unavailable) = &rolling.max_unavailable else {
        // One pod at a time. Each waits for the pods above it, whatever the state of those below.
        for ordinal in (partition..sync.start().saturating_add(sync.replicas())).rev() {
            let Some(pod) = replicas.get(&ordinal).filter(|pod| state::is_active(pod)) else { return };
            if revision_of(&pod.metadata) != name(&sync.update) {
                sync.delete(pod, plan);
                return;
            }
            if !is_available(ordinal) {
                return;
            }
        }
        return;
    };
    // Rounded down, as in Kubernetes' controller, although its API text says up.
    // At least one, or nothing would ever move.
    let most = resolve(Some(max_unavailable), sync.replicas(), false).max(1);
    let unavailable = (sync.start()..sync.start().saturating_add(sync.replicas())).filter(|ordinal| !is_available(*ordinal)).count();
    let mut budget = usize::try_from(most).unwrap_or(0).saturating_sub(unavailable);
    for (ordinal, pod) in replicas.iter().rev().filter(|(ordinal, _)| **ordinal >= partition) {
        if revision_of(&pod.metadata) == name(&sync.update) || pod.metadata.deletion_timestamp.is_some() {
            continue;
        }
        // One that serves nobody costs nothing.
        if is_available(*ordinal) {
            if budget == 0 {
                return;
            }
            budget -= 1;
        }
        sync.delete(pod, plan);
    }
}
