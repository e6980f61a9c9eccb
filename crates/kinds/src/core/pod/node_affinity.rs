//! Changes to the node affinity of a gated pod or a suspended Job (KEP-3838, KEP-2926).

use k8s_openapi::api::core::v1::{Affinity, NodeSelectorTerm, PodSpec};

use crate::prelude::*;

const TERM: &str = "io.k8s.api.core.v1.NodeSelectorTerm";

/// Copies the node affinity, so that comparing the two specs ignores it.
pub fn copy(from: &PodSpec, to: &mut PodSpec) {
    let mut affinity = to.affinity.take().unwrap_or_default();
    affinity.node_affinity = from.affinity.as_ref().and_then(|affinity| affinity.node_affinity.clone());
    to.affinity = Some(affinity).filter(|affinity| from.affinity.is_some() || *affinity != Affinity::default());
}

/// A gated pod may only narrow the set of nodes that it requires.
pub fn validate_narrowing(new: &PodSpec, old: &PodSpec, errors: &mut ErrorList) {
    let path = Path::new("spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms");
    let old = required_terms(old).unwrap_or_default();
    let new = required_terms(new).unwrap_or_default();
    if !old.is_empty() && new.len() != old.len() {
        let detail = "no additions/deletions to non-empty NodeSelectorTerms list are allowed";
        errors.push(FieldError::invalid(&path, super::validate::untagged_list(new, TERM), detail));
        return;
    }
    for (index, (new, old)) in new.iter().zip(old).enumerate() {
        // An empty term matches no node, so any addition widens it.
        let extends = *old != NodeSelectorTerm::default()
            && items(&new.match_expressions).starts_with(items(&old.match_expressions))
            && items(&new.match_fields).starts_with(items(&old.match_fields));
        if new != old && !extends {
            let detail = "only additions are allowed (no mutations or deletions)";
            errors.push(FieldError::invalid(&path.index(index), validation::untagged(new, TERM), detail));
        }
    }
}

fn required_terms(spec: &PodSpec) -> Option<&[NodeSelectorTerm]> {
    Some(&spec.affinity.as_ref()?.node_affinity.as_ref()?.required_during_scheduling_ignored_during_execution.as_ref()?.node_selector_terms)
}
