//! `matchLabelKeys` and `mismatchLabelKeys` of affinity terms and topology spread constraints (KEP-3633, KEP-3243).
//!
//! When a pod is created, the API server merges the pod's own values for these keys into the label selector.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Pod, PodAffinityTerm, WeightedPodAffinityTerm};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use wheelhouse_meta::validation as names;

use crate::prelude::*;

const MAX_LABEL_VALUE: usize = 63;

pub fn merge_into_selectors(pod: &mut Pod) {
    let (Some(labels), Some(spec)) = (&pod.metadata.labels, &mut pod.spec) else { return };
    let merge = |selector: &mut Option<LabelSelector>, keys: &[String], operator: &str| {
        let Some(selector) = selector else { return };
        // An invalid value fails validation anyway, and copying it for every key could multiply the request's size.
        for (key, value) in keys.iter().filter_map(|key| labels.get_key_value(key)).filter(|(_, value)| value.len() <= MAX_LABEL_VALUE) {
            let requirement = LabelSelectorRequirement { key: key.clone(), operator: operator.to_owned(), values: Some(vec![value.clone()]) };
            selector.match_expressions.get_or_insert_default().push(requirement);
        }
    };
    let merge_terms = |required: &mut Option<Vec<PodAffinityTerm>>, preferred: &mut Option<Vec<WeightedPodAffinityTerm>>| {
        for term in required.iter_mut().flatten().chain(preferred.iter_mut().flatten().map(|weighted| &mut weighted.pod_affinity_term)) {
            merge(&mut term.label_selector, items(&term.match_label_keys), "In");
            merge(&mut term.label_selector, items(&term.mismatch_label_keys), "NotIn");
        }
    };
    if let Some(terms) = spec.affinity.as_mut().and_then(|affinity| affinity.pod_affinity.as_mut()) {
        merge_terms(&mut terms.required_during_scheduling_ignored_during_execution, &mut terms.preferred_during_scheduling_ignored_during_execution);
    }
    if let Some(terms) = spec.affinity.as_mut().and_then(|affinity| affinity.pod_anti_affinity.as_mut()) {
        merge_terms(&mut terms.required_during_scheduling_ignored_during_execution, &mut terms.preferred_during_scheduling_ignored_during_execution);
    }
    for constraint in spec.topology_spread_constraints.iter_mut().flatten() {
        merge(&mut constraint.label_selector, items(&constraint.match_label_keys), "In");
    }
}

/// `path` is that of the term or constraint.
pub fn validate(matching: &[String], mismatching: &[String], selector: Option<&LabelSelector>, path: &Path<'_>, errors: &mut ErrorList) {
    for (field, keys) in [("matchLabelKeys", matching), ("mismatchLabelKeys", mismatching)] {
        let path = path.child(field);
        if selector.is_none() && !keys.is_empty() {
            errors.push(FieldError::forbidden(&path, "must not be specified when labelSelector is not set"));
            continue;
        }
        for (index, key) in keys.iter().enumerate() {
            validation::texts(names::qualified_name(key), key, &path.index(index), errors);
        }
    }
    if let Some(selector) = selector {
        // The merge adds each key once, so only a second use of the key is the user's.
        let positions: BTreeMap<&String, usize> = matching.iter().zip(0..).collect();
        let mut used: BTreeSet<&String> = selector.match_labels.iter().flat_map(BTreeMap::keys).collect();
        for key in items(&selector.match_expressions).iter().map(|requirement| &requirement.key) {
            if !used.insert(key)
                && let Some(index) = positions.get(key)
            {
                errors.push(FieldError::invalid(&path.index(*index), key, "exists in both matchLabelKeys and labelSelector"));
            }
        }
    }
    let mismatching: BTreeSet<&String> = mismatching.iter().collect();
    for (index, key) in matching.iter().enumerate().filter(|(_, key)| mismatching.contains(key)) {
        errors.push(FieldError::invalid(&path.child("matchLabelKeys").index(index), key, "exists in both matchLabelKeys and mismatchLabelKeys"));
    }
}
