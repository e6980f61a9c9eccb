//! Turns the devices picked for a claim into its `status.allocation`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{NodeSelector, NodeSelectorRequirement, NodeSelectorTerm};
use k8s_openapi::api::resource::v1::{
    AllocationResult, DeviceAllocationConfiguration, DeviceAllocationResult, DeviceClass, DeviceRequestAllocationResult, ResourceClaim,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity as ApiQuantity;
use wheelhouse_base::fnv;
use wheelhouse_kinds::validation::{items, text};

use super::inventory::Reach;
use super::request::{self, Alternative, WantedClaim};
use super::search::Pick;

pub(super) fn describe(wanted: &WantedClaim, picks: &[&Pick], node: &str) -> AllocationResult {
    let alternative = |pick: &Pick| &wanted.requests[pick.request][pick.alternative];
    let results = picks.iter().map(|pick| result(&wanted.claim, alternative(pick), pick)).collect();
    let mut chosen: Vec<&Alternative> = picks.iter().map(|pick| alternative(pick)).collect();
    chosen.dedup_by(|a, b| a.name == b.name);
    let devices = DeviceAllocationResult { results: non_empty(results), config: non_empty(configuration(&wanted.claim, &chosen)) };
    AllocationResult { devices: Some(devices), node_selector: node_selector(picks, node), allocation_timestamp: None }
}

fn result(claim: &ResourceClaim, alternative: &Alternative, pick: &Pick) -> DeviceRequestAllocationResult {
    let (device, spec) = (&pick.device, pick.device.spec());
    let names = spec.capacity.iter().flat_map(BTreeMap::keys).cloned();
    let consumed: BTreeMap<String, ApiQuantity> = names.zip(pick.consumes.iter().map(|amount| ApiQuantity(amount.canonical()))).collect();
    DeviceRequestAllocationResult {
        request: alternative.name.clone(),
        driver: device.driver().to_owned(),
        pool: device.slice.spec.pool.name.clone(),
        device: spec.name.clone(),
        admin_access: alternative.admin_access.then_some(true),
        tolerations: non_empty(alternative.tolerations.clone()),
        binding_conditions: spec.binding_conditions.clone(),
        binding_failure_conditions: spec.binding_failure_conditions.clone(),
        share_id: device.is_shareable().then(|| share_id(claim, &alternative.name, &device.id)),
        consumed_capacity: (!consumed.is_empty()).then_some(consumed),
    }
}

/// A UUID that differs for each claim, allocation, request and device. The scheduler's core has no random numbers.
fn share_id(claim: &ResourceClaim, request: &str, device: &str) -> String {
    let metadata = &claim.metadata;
    let parts = [text(&metadata.uid), text(&metadata.name), text(&metadata.resource_version), request, device];
    let bytes = || parts.iter().flat_map(|part| part.bytes().chain([0]));
    let hex = format!("{:016x}{:016x}", fnv::hash64(bytes()), fnv::hash64(bytes().rev()));
    format!("{}-{}-4{}-8{}-{}", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}

/// The configuration of the classes, then that of the claim, as far as it concerns the chosen alternatives. Drivers let later entries win.
fn configuration(claim: &ResourceClaim, chosen: &[&Alternative]) -> Vec<DeviceAllocationConfiguration> {
    let mut classes: Vec<(&DeviceClass, Vec<String>)> = Vec::new();
    for alternative in chosen {
        match classes.iter_mut().find(|(class, _)| class.metadata.name == alternative.class.metadata.name) {
            Some((_, requests)) => requests.push(alternative.name.clone()),
            None => classes.push((alternative.class.as_ref(), vec![alternative.name.clone()])),
        }
    }
    let entry = |source: &str, requests, opaque| DeviceAllocationConfiguration { source: source.to_owned(), requests, opaque };
    let mut entries = Vec::new();
    for (class, requests) in classes {
        entries.extend(items(&class.spec.config).iter().map(|config| entry("FromClass", Some(requests.clone()), config.opaque.clone())));
    }
    for config in claim.spec.devices.iter().flat_map(|devices| items(&devices.config)) {
        if items(&config.requests).is_empty() || chosen.iter().any(|alternative| request::includes(&config.requests, &alternative.name)) {
            entries.push(entry("FromClaim", config.requests.clone(), config.opaque.clone()));
        }
    }
    entries
}

/// The nodes that reach all of the devices; `None` for all nodes.
fn node_selector(picks: &[&Pick], node: &str) -> Option<NodeSelector> {
    let (mut labels, mut fields) = (Vec::new(), Vec::new());
    if picks.iter().any(|pick| matches!(pick.group.reach, Reach::Node(_)) || pick.device.spec().binds_to_node == Some(true)) {
        fields.push(NodeSelectorRequirement { key: "metadata.name".to_owned(), operator: "In".to_owned(), values: Some(vec![node.to_owned()]) });
    } else {
        let mut selectors: Vec<&NodeSelector> = Vec::new();
        for pick in picks {
            match &pick.group.reach {
                Reach::Selected(selector, _) if !selectors.contains(&selector) => selectors.push(selector),
                _ => {}
            }
        }
        // The API allows a slice one term, so all requirements together are the intersection.
        for term in selectors.into_iter().flat_map(|selector| &selector.node_selector_terms) {
            labels.extend_from_slice(items(&term.match_expressions));
            fields.extend_from_slice(items(&term.match_fields));
        }
    }
    let term = NodeSelectorTerm { match_expressions: non_empty(labels), match_fields: non_empty(fields) };
    (term != NodeSelectorTerm::default()).then(|| NodeSelector { node_selector_terms: vec![term] })
}

fn non_empty<T>(list: Vec<T>) -> Option<Vec<T>> {
    (!list.is_empty()).then_some(list)
}
