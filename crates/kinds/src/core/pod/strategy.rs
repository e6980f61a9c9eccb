//! What each request may touch of a Pod.

use k8s_openapi::api::core::v1::{Pod, PodCondition, PodStatus};

use super::qos::qos_class;
use super::{label_keys, pod_resources, resize};
use crate::prelude::*;

pub fn create(object: &mut Pod, cx: &RequestContext<'_>) {
    label_keys::merge_into_selectors(object);
    let spec = object.spec.get_or_insert_default();
    // Upstream takes a negative period for the shortest one.
    spec.termination_grace_period_seconds = spec.termination_grace_period_seconds.map(|seconds| if seconds < 0 { 1 } else { seconds });
    if cx.minor.has(Gate::PodLevelResourcesFixDefaulting) {
        pod_resources::complete(spec);
    }
    let mut status = PodStatus { phase: Some("Pending".to_owned()), qos_class: Some(qos_class(spec, cx.minor).to_owned()), ..PodStatus::default() };
    if !items(&spec.scheduling_gates).is_empty() {
        status.conditions = Some(vec![PodCondition {
            type_: "PodScheduled".to_owned(),
            status: "False".to_owned(),
            reason: Some("SchedulingGated".to_owned()),
            message: Some("Scheduling is blocked due to non-empty scheduling gates".to_owned()),
            last_transition_time: validation::time(cx.now),
            ..PodCondition::default()
        }]);
    }
    object.status = Some(status);
}

pub fn update(new: &mut Pod, old: &Pod, subresource: &str, minor: Minor) {
    if let (Some(spec), Some(stored)) = (&mut new.spec, &old.spec) {
        if !minor.has(Gate::PodLevelResourcesFixDefaulting) {
            pod_resources::keep_stored(spec, stored);
        } else if spec.resources.is_none() {
            // The client may not know the field.
            spec.resources.clone_from(&stored.resources);
        }
        if spec.termination_grace_period_seconds.is_some_and(|seconds| seconds < 0) {
            spec.termination_grace_period_seconds = Some(1);
        }
    }
    match subresource {
        "status" => {
            new.spec.clone_from(&old.spec);
            new.metadata.deletion_timestamp.clone_from(&old.metadata.deletion_timestamp);
            new.metadata.owner_references.clone_from(&old.metadata.owner_references);
            let status = new.status.get_or_insert_default();
            if text(&status.qos_class).is_empty() {
                status.qos_class = old.status.as_ref().and_then(|s| s.qos_class.clone());
            }
            keep_observed(status, old.status.as_ref());
            if let Some(old) = old.status.as_ref().filter(|_| minor.has(Gate::PreserveDRAPodStatus)) {
                keep_claims(status, old);
            }
        }
        "ephemeralcontainers" => {
            let added = new.spec.as_mut().and_then(|s| s.ephemeral_containers.take());
            let labels_and_more = new.metadata.resource_version.clone();
            *new = old.clone();
            new.metadata.resource_version = labels_and_more;
            if let Some(spec) = new.spec.as_mut() {
                spec.ephemeral_containers = added;
            }
        }
        "resize" => resize::prepare(new, old, minor),
        _ => new.status.clone_from(&old.status),
    }
}

/// A client that does not know the pod's claims does not take them away.
fn keep_claims(new: &mut PodStatus, old: &PodStatus) {
    if new.resource_claim_statuses.is_none() {
        new.resource_claim_statuses.clone_from(&old.resource_claim_statuses);
    }
    if new.extended_resource_claim_status.is_none() {
        new.extended_resource_claim_status.clone_from(&old.extended_resource_claim_status);
    }
}

/// A client that does not know `observedGeneration` does not take it away.
fn keep_observed(new: &mut PodStatus, old: Option<&PodStatus>) {
    let known = |generation: Option<i64>| generation.filter(|g| *g != 0);
    let Some(old) = old else { return };
    new.observed_generation = known(new.observed_generation).or(old.observed_generation);
    let mut before: Vec<&PodCondition> = items(&old.conditions).iter().collect();
    for condition in new.conditions.iter_mut().flatten() {
        // A type may be there more than once, each has the one before it.
        let Some(at) = before.iter().position(|old| old.type_ == condition.type_) else { continue };
        let old = before.remove(at);
        condition.observed_generation = known(condition.observed_generation).or(old.observed_generation);
    }
}
