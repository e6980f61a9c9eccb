//! Defaults and validation of pod-level resources, `spec.resources` (KEP-2837).

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity as ApiQuantity;
use wheelhouse_meta::Quantity;

use super::validate::containers::is_sidecar;
use super::validate::resources::{self, is_huge_pages};
use super::validate::{os, quantity};
use crate::prelude::*;

type ResourceList = BTreeMap<String, ApiQuantity>;

/// Whether the pod as a whole has a request or a limit.
pub fn are_set(spec: &PodSpec) -> bool {
    spec.resources.iter().flat_map(|pod| [&pod.limits, &pod.requests]).flatten().any(|list| !list.is_empty())
}

/// Derives missing hugepage limits from the containers. If the pod then has limits, it also derives missing requests.
pub fn apply_defaults(spec: &mut PodSpec) {
    let Some(mut pod) = spec.resources.clone().filter(|pod| pod.limits.is_some() || pod.requests.is_some()) else { return };
    default_huge_pages(&mut pod, spec);
    if pod.limits.as_ref().is_some_and(|limits| !limits.is_empty()) {
        default_requests(&mut pod, spec);
        spec.resources = Some(pod);
    }
}

/// The defaults with `PodLevelResourcesFixDefaulting`. They run after admission, so that injected containers count, and only on create and resize.
pub fn complete(spec: &mut PodSpec) {
    let Some(mut pod) = spec.resources.clone().filter(|_| are_set(spec)) else { return };
    default_huge_pages(&mut pod, spec);
    default_requests(&mut pod, spec);
    default_limits(&mut pod, spec);
    spec.resources = Some(pod);
}

fn default_huge_pages(pod: &mut ResourceRequirements, spec: &PodSpec) {
    for (name, total) in aggregate(spec, limits) {
        if is_huge_pages(name) && pod.requests.as_ref().is_none_or(|requests| !requests.contains_key(name)) {
            pod.limits.get_or_insert_default().entry(name.to_owned()).or_insert_with(|| ApiQuantity(total.canonical()));
        }
    }
}

/// From the containers, or else from the pod's limits.
fn default_requests(pod: &mut ResourceRequirements, spec: &PodSpec) {
    let pod_requests = pod.requests.get_or_insert_default();
    for (name, total) in aggregate(spec, requests).into_iter().filter(|(name, _)| matches!(*name, "cpu" | "memory")) {
        pod_requests.entry(name.to_owned()).or_insert_with(|| ApiQuantity(total.canonical()));
    }
    for (name, limit) in pod.limits.iter().flatten().filter(|(name, _)| is_supported(name)) {
        pod_requests.entry(name.clone()).or_insert_with(|| limit.clone());
    }
}

/// A requested resource that every container limits gets their total as its limit, but at least the request.
fn default_limits(pod: &mut ResourceRequirements, spec: &PodSpec) {
    let totals = aggregate(spec, limits);
    for (name, request) in pod.requests.iter().flatten().filter(|(name, _)| is_supported(name)) {
        let mut containers = spec.containers.iter().chain(items(&spec.init_containers));
        if containers.all(|container| limits(container).is_some_and(|list| list.contains_key(name)))
            && let Some(total) = totals.get(name.as_str())
        {
            let limit = if quantity(request) > *total { request.clone() } else { ApiQuantity(total.canonical()) };
            pod.limits.get_or_insert_default().entry(name.clone()).or_insert(limit);
        }
    }
}

/// Undoes the defaults for a pod that was stored without them, because its resources are immutable.
pub fn keep_stored(spec: &mut PodSpec, stored: &PodSpec) {
    if spec.resources == stored.resources {
        return;
    }
    let mut defaulted = PodSpec { resources: stored.resources.clone(), ..spec.clone() };
    apply_defaults(&mut defaulted);
    if defaulted.resources == spec.resources {
        spec.resources.clone_from(&stored.resources);
    }
}

/// `path` is that of `spec.resources`.
pub fn validate(spec: &PodSpec, claims: &[&str], path: &Path<'_>, errors: &mut ErrorList) {
    let Some(pod) = &spec.resources else { return };
    if os::is_windows(spec) {
        errors.push(FieldError::forbidden(path, "may not be set for a windows pod"));
        return;
    }
    if pod.claims.is_some() {
        errors.push(FieldError::forbidden(&path.child("claims"), "claims may not be set for Resources at pod-level"));
    }
    resources::validate_with(pod, resource_name, claims, path, errors);
    let mut huge_pages = aggregate(spec, limits);
    huge_pages.retain(|name, _| is_huge_pages(name));
    for (field, list, totals) in [("requests", &pod.requests, aggregate(spec, requests)), ("limits", &pod.limits, huge_pages)] {
        for (name, value) in list.iter().flatten() {
            if let Some(total) = totals.get(name.as_str()).filter(|total| **total > quantity(value)) {
                let detail = format!("must be greater than or equal to aggregate container {field} of {}", total.canonical());
                errors.push(FieldError::invalid(&path.child(field).key(name), &value.0, detail));
            }
        }
    }
    for (index, container) in spec.containers.iter().enumerate() {
        for (name, limit) in limits(container).into_iter().flatten() {
            if let Some(most) = pod.limits.as_ref().and_then(|list| list.get(name)).filter(|most| quantity(limit) > quantity(most)) {
                let detail = format!("must be less than or equal to pod limits of {}", most.0);
                errors.push(FieldError::invalid(&path.child("containers").index(index).key(name).child("limits"), &limit.0, detail));
            }
        }
    }
}

fn is_supported(name: &str) -> bool {
    matches!(name, "cpu" | "memory") || is_huge_pages(name)
}

fn resource_name(name: &str, path: &Path<'_>, errors: &mut ErrorList) {
    let before = errors.len();
    resources::name_is_sound(name, path, errors);
    if errors.len() == before && !is_supported(name) {
        errors.push(FieldError::not_supported(path, name, &["cpu", "hugepages-", "memory"]));
    }
}

fn requests(container: &Container) -> Option<&ResourceList> {
    container.resources.as_ref()?.requests.as_ref()
}

fn limits(container: &Container) -> Option<&ResourceList> {
    container.resources.as_ref()?.limits.as_ref()
}

/// The peak of each resource over the pod's life: an init container runs with the sidecars before it, regular containers with all sidecars.
fn aggregate(spec: &PodSpec, list: fn(&Container) -> Option<&ResourceList>) -> BTreeMap<&str, Quantity> {
    let mut running: BTreeMap<&str, Quantity> = BTreeMap::new();
    let mut peak: BTreeMap<&str, Quantity> = BTreeMap::new();
    let init = items(&spec.init_containers).iter().map(|container| (container, is_sidecar(container)));
    for (container, keeps_running) in init.chain(spec.containers.iter().map(|container| (container, true))) {
        for (name, value) in list(container).into_iter().flatten() {
            let mut total = running.get(name.as_str()).cloned().unwrap_or_default();
            total.add(&quantity(value));
            if keeps_running {
                running.insert(name, total.clone());
            }
            if peak.get(name.as_str()).is_none_or(|peak| total > *peak) {
                peak.insert(name, total);
            }
        }
    }
    peak
}
