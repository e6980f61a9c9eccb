//! Requests and limits.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{ResourceClaim, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use wheelhouse_meta::validation as names;

use super::{optional_name, quantity};
use crate::prelude::*;

/// Names without a domain that mean something somewhere, besides those in [`INTEGER`].
const STANDARD: &[&str] = &[
    "cpu",
    "memory",
    "ephemeral-storage",
    "requests.cpu",
    "requests.memory",
    "requests.ephemeral-storage",
    "limits.cpu",
    "limits.memory",
    "limits.ephemeral-storage",
    "storage",
    "requests.storage",
];

/// Those that count whole things.
const INTEGER: &[&str] = &[
    "pods",
    "resourcequotas",
    "services",
    "replicationcontrollers",
    "secrets",
    "configmaps",
    "persistentvolumeclaims",
    "services.nodeports",
    "services.loadbalancers",
];

pub fn is_huge_pages(name: &str) -> bool {
    name.starts_with("hugepages-")
}

pub fn is_standard(name: &str) -> bool {
    STANDARD.contains(&name) || INTEGER.contains(&name) || is_huge_pages(name) || name.starts_with("requests.hugepages-")
}

fn is_native(name: &str) -> bool {
    !name.contains('/') || name.contains("kubernetes.io/")
}

/// A domain of its own, and short enough to be prefixed for a quota.
pub fn is_extended(name: &str) -> bool {
    !is_native(name) && !name.starts_with("requests.") && names::qualified_name(&format!("requests.{name}")).is_empty()
}

/// Qualified, and known unless it has a domain.
pub fn name_is_sound(name: &str, path: &Path<'_>, errors: &mut ErrorList) {
    let before = errors.len();
    validation::texts(names::qualified_name(name), name, path, errors);
    if errors.len() == before && !name.contains('/') && !is_standard(name) {
        errors.push(FieldError::invalid(path, name, "must be a standard resource type or fully qualified"));
    }
}

pub fn container_resource_name(name: &str, path: &Path<'_>, errors: &mut ErrorList) {
    name_is_sound(name, path, errors);
    if !name.contains('/') {
        if !matches!(name, "cpu" | "memory" | "ephemeral-storage") && !is_huge_pages(name) {
            errors.push(FieldError::invalid(path, name, "must be a standard resource for containers"));
        }
    } else if !is_native(name) && !is_extended(name) {
        errors.push(FieldError::invalid(path, name, "doesn't follow extended resource name standard"));
    }
}

/// Not negative, and whole where it counts things.
pub fn value_is_sound(name: &str, value: &Quantity, path: &Path<'_>, errors: &mut ErrorList) {
    let amount = quantity(value);
    if amount.sign() < 0 {
        errors.push(FieldError::invalid(path, &value.0, "must be greater than or equal to 0"));
    }
    if (INTEGER.contains(&name) || is_extended(name)) && !amount.clone().round_up(0) {
        errors.push(FieldError::invalid(path, &value.0, "must be an integer"));
    }
}

pub fn validate(resources: &ResourceRequirements, claims: &[&str], path: &Path<'_>, errors: &mut ErrorList) {
    validate_with(resources, container_resource_name, claims, path, errors);
}

/// Pods and containers differ only in the resource names that they allow.
pub(crate) fn validate_with(
    resources: &ResourceRequirements,
    check_name: fn(&str, &Path<'_>, &mut ErrorList),
    claims: &[&str],
    path: &Path<'_>,
    errors: &mut ErrorList,
) {
    let (limits_path, requests_path) = (path.child("limits"), path.child("requests"));
    let (mut computes, mut huge) = (false, false);
    for (name, limit) in resources.limits.iter().flatten() {
        let path = limits_path.key(name);
        check_name(name, &path, errors);
        value_is_sound(name, limit, &path, errors);
        whole_pages(name, limit, &path, errors);
        computes |= matches!(name.as_str(), "cpu" | "memory");
        huge |= is_huge_pages(name);
    }
    for (name, request) in resources.requests.iter().flatten() {
        let path = requests_path.key(name);
        check_name(name, &path, errors);
        value_is_sound(name, request, &path, errors);
        whole_pages(name, request, &path, errors);
        computes |= matches!(name.as_str(), "cpu" | "memory");
        huge |= is_huge_pages(name);
        let overcommits = is_native(name) && !is_huge_pages(name);
        match resources.limits.as_ref().and_then(|l| l.get(name)) {
            Some(limit) => {
                let (asked, most) = (quantity(request), quantity(limit));
                if asked != most && !overcommits {
                    let why = format!("must be equal to {name} limit of {}", limit.0);
                    errors.push(FieldError::invalid(&requests_path, &request.0, why));
                } else if asked > most {
                    let why = format!("must be less than or equal to {name} limit of {}", limit.0);
                    errors.push(FieldError::invalid(&requests_path, &request.0, why));
                }
            }
            None if !overcommits => {
                errors.push(FieldError::required(&limits_path, "Limit must be set for non overcommitable resources"));
            }
            None => {}
        }
    }
    if huge && !computes {
        errors.push(FieldError::forbidden(path, "HugePages require cpu or memory"));
    }
    claim_names(items(&resources.claims), claims, &path.child("claims"), errors);
}

fn whole_pages(name: &str, value: &Quantity, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(size) = name.strip_prefix("hugepages-") else { return };
    let mut size = wheelhouse_meta::Quantity::parse(size).unwrap_or_default();
    if size.sign() <= 0 || !size.round_up(0) || quantity(value).value().checked_rem(size.value()) != Some(0) {
        errors.push(FieldError::invalid(path, &value.0, format!("{} is not positive integer multiple of {name}", value.0)));
    }
}

/// A container uses a claim of its pod either whole or by distinct requests.
fn claim_names(used: &[ResourceClaim], declared: &[&str], path: &Path<'_>, errors: &mut ErrorList) {
    /// Bounds the names that each error repeats.
    const MAX_LISTED: usize = 32;
    const MAX_NAME: usize = 63;
    let mut requests: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (index, claim) in used.iter().enumerate() {
        let path = path.index(index);
        let name = claim.name.as_str();
        let request = text(&claim.request);
        if name.is_empty() {
            errors.push(FieldError::required(&path, ""));
            continue;
        }
        optional_name(request, names::dns1123_label, &path.child("request"), errors);
        let seen = requests.entry(name).or_default();
        if seen.contains("") || (request.is_empty() && !seen.is_empty()) {
            errors.push(FieldError::duplicate(&path, name));
        } else if !seen.insert(request) {
            errors.push(FieldError::duplicate(&path, format!("{name}/{request}")));
        }
        if !declared.contains(&name) {
            let listed: Vec<&str> = declared.iter().copied().take(MAX_LISTED).filter(|name| (1..=MAX_NAME).contains(&name.len())).collect();
            let listed = if listed.is_empty() { " which is empty".to_owned() } else { format!(": {}", listed.join(", ")) };
            errors.push(FieldError::not_found(&path, name).with_detail(format!("must be one of the names in pod.spec.resourceClaims{listed}")));
        }
    }
}
