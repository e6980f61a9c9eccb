//! What a Node must be.

use k8s_openapi::api::core::v1::{Node, Taint};
use wheelhouse_meta::{gotext, validation as names};

use crate::core::pod::validate::{resources, scheduling};
use crate::legacy_ip;
use crate::prelude::*;

/// In bytes.
const MAX_FEATURE_NAME: usize = 253;

pub fn create(object: &Node) -> ErrorList {
    node(object, Part::Spec)
}

fn node(object: &Node, part: Part) -> ErrorList {
    let mut errors = ErrorList::new();
    let spec = object.spec.clone().unwrap_or_default();
    // Upstream reports taints under metadata.
    taints(items(&spec.taints), &Path::new("metadata").child("taints"), &mut errors);
    amounts(object, &mut errors);
    let status = object.status.as_ref();
    let swap = status.and_then(|status| status.node_info.as_ref()?.swap.as_ref()?.capacity);
    // Kubernetes does not check this in a write to the status.
    if let Some(bytes) = swap.filter(|bytes| *bytes <= 0 && part == Part::Spec) {
        errors.push(FieldError::invalid(&Path::new("metadata.nodeSwapStatus.capacity"), bytes, "must be greater than zero"));
    }
    declared_features(status.map(|status| items(&status.declared_features)).unwrap_or_default(), &mut errors);
    let path = Path::new("spec");
    let path = path.child("podCIDRs");
    let ranges = items(&spec.pod_cidrs);
    for (at, range) in ranges.iter().enumerate() {
        errors.extend(legacy_ip::cidr(range, &path.index(at)));
    }
    if ranges.len() > 1 {
        let families: Vec<bool> = ranges.iter().filter_map(|r| names::parse_cidr(r)).map(|(ip, _)| ip.is_ipv4()).collect();
        let both = families.contains(&true) && families.contains(&false);
        if !both || ranges.len() > 2 {
            let why = "may specify no more than one CIDR for each IP family";
            errors.push(FieldError::invalid(&path, BadValue::typed(&ranges), why));
        }
    }
    errors
}

fn amounts(object: &Node, errors: &mut ErrorList) {
    let Some(status) = &object.status else { return };
    let path = Path::new("status");
    for (field, amounts) in [("capacity", &status.capacity), ("allocatable", &status.allocatable)] {
        let path = path.child(field);
        for (name, amount) in amounts.iter().flatten() {
            resources::value_is_sound(name, amount, &path.child(name), errors);
        }
    }
}

fn declared_features(features: &[String], errors: &mut ErrorList) {
    const FORMAT: &str = "must start with an UpperCamelCase segment, with subsequent segments separated by '/' \
                          (e.g., MyFeature or MyFeature/mySubFeature), and contain only alphanumeric characters and slashes";
    let is_segment = |part: &str| part.starts_with(|c: char| c.is_ascii_alphabetic()) && part.chars().all(|c| c.is_ascii_alphanumeric());
    let list = Path::new("status.declaredFeatures");
    for (at, name) in features.iter().enumerate() {
        let path = list.index(at);
        match features[..at].last() {
            Some(previous) if previous == name => errors.push(FieldError::duplicate(&path, name)),
            Some(previous) if previous > name => errors.push(FieldError::invalid(&path, name, "list must be sorted alphabetically")),
            _ => {}
        }
        let invalid = |why: &str| FieldError::invalid(&path, name, format!("invalid feature name {}: {why}", gotext::quote(name)));
        if name.len() > MAX_FEATURE_NAME {
            errors.push(invalid(&format!("must be no more than {MAX_FEATURE_NAME} characters")));
        } else if !name.starts_with(|c: char| c.is_ascii_uppercase()) || !name.split('/').all(is_segment) {
            errors.push(invalid(FORMAT));
        }
    }
}

pub fn taints(list: &[Taint], path: &Path<'_>, errors: &mut ErrorList) {
    for (at, taint) in list.iter().enumerate() {
        let path = path.index(at);
        validation::texts(names::qualified_name(&taint.key), &taint.key, &path.child("key"), errors);
        let problems = names::label_value(text(&taint.value));
        if !problems.is_empty() {
            errors.push(FieldError::invalid(&path.child("value"), text(&taint.value), problems.join(";")));
        }
        if taint.effect.is_empty() {
            errors.push(FieldError::required(&path.child("effect"), ""));
        } else if !scheduling::EFFECTS.contains(&taint.effect.as_str()) {
            errors.push(FieldError::not_supported(&path.child("effect"), &taint.effect, scheduling::EFFECTS));
        }
        if list[..at].iter().any(|other| other.key == taint.key && other.effect == taint.effect) {
            let shown = validation::untagged(taint, "io.k8s.api.core.v1.Taint");
            errors.push(FieldError::duplicate(&path, shown).with_detail("taints must be unique by key and effect pair"));
        }
    }
}

pub fn update(new: &Node, old: &Node, part: Part) -> ErrorList {
    let mut errors = node(new, part);
    let addresses = new.status.as_ref().map(|s| items(&s.addresses)).unwrap_or_default();
    let path = Path::new("status");
    let path = path.child("addresses");
    for (at, address) in addresses.iter().enumerate() {
        if addresses[..at].contains(address) {
            let shown = validation::untagged(address, "io.k8s.api.core.v1.NodeAddress");
            errors.push(FieldError::duplicate(&path.index(at), shown));
        }
    }
    let (new, old) = (new.spec.clone().unwrap_or_default(), old.spec.clone().unwrap_or_default());
    let path = Path::new("spec");
    if !items(&old.pod_cidrs).is_empty() && items(&new.pod_cidrs) != items(&old.pod_cidrs) {
        let why = "node updates may not change podCIDR except from \"\" to valid";
        errors.push(FieldError::forbidden(&path.child("podCIDRs"), why));
    }
    if !text(&old.provider_id).is_empty() && new.provider_id != old.provider_id {
        let why = "node updates may not change providerID except from \"\" to valid";
        errors.push(FieldError::forbidden(&path.child("providerID"), why));
    }
    if text(&new.external_id) != text(&old.external_id) {
        errors.push(FieldError::forbidden(&path.child("externalID"), "may not be updated"));
    }
    errors
}
