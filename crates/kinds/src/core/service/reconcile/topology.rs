//! Zone hints for Services with `service.kubernetes.io/topology-mode: Auto` (KEP-2433).
//!
//! A zone is assumed to send traffic in proportion to its allocatable CPU, and gets that share of the ready endpoints. An endpoint serves
//! another zone only if its own has enough. The hints depend only on nodes and pods, so a new leader computes the same ones.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointHints, EndpointSlice, ForZone};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_schema::quantity::Quantity;

use super::backends::SERVICES;
use super::endpoint_slice_controller::{NODES, ZONE};
use crate::plan::{EventNote, EventType};
use crate::validation::{items, text};
use crate::view::{Key, ObjectChange, Record, TOPOLOGY_MODES, Term, View};

/// The highest expected load of an endpoint, relative to an even spread. The value is Kubernetes'.
const MAX_LOAD_PERCENT: u128 = 120;
/// Nodes with these labels run few workloads, so their CPU does not count.
const CONTROL_PLANE_LABELS: [&str; 2] = ["node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"];

/// Whether a Service asks for these hints.
pub fn is_auto(service: &ObjectMeta) -> bool {
    let mode = TOPOLOGY_MODES.iter().find_map(|name| service.annotations.as_ref()?.get(*name));
    mode.is_some_and(|mode| mode == "Auto" || mode == "auto")
}

/// The Services whose hints may change with this node. Empty for a heartbeat.
pub fn affected_services(view: &View, node: &ObjectChange) -> Vec<Key> {
    if node.old.as_deref().and_then(capacity) == node.new.as_deref().and_then(capacity) {
        return Vec::new();
    }
    view.indexed(&SERVICES, Term::TopologyMode).filter(|service| is_auto(&service.meta)).map(|service| service.key.clone()).collect()
}

/// Sets the hints of one address family. Returns an event if that is not possible, or if the `existing` slices had no hints.
pub fn add_hints<'a>(
    service: &Service,
    family: &str,
    existing: &[Arc<EndpointSlice>],
    endpoints: impl Iterator<Item = &'a mut Endpoint>,
    view: &View,
) -> Option<EventNote> {
    let ready = endpoints.filter(|endpoint| endpoint.conditions.as_ref().is_some_and(|conditions| conditions.ready == Some(true)));
    let had_hints = existing.iter().flat_map(|slice| items(&slice.endpoints)).any(|endpoint| endpoint.hints.is_some());
    let (severity, reason, message) = match assign(ready.collect(), view) {
        Ok(()) if had_hints => return None,
        Ok(()) => (EventType::Normal, "TopologyAwareHintsEnabled", format!("Added zone hints for {family}")),
        Err(why) => (EventType::Warning, "TopologyAwareHintsDisabled", format!("No zone hints for {family}: {why}")),
    };
    Some(EventNote::about::<Service>(&service.metadata, severity, reason, message))
}

#[derive(Debug, thiserror::Error)]
enum NoHints {
    #[error("node {0} has no zone label or no allocatable CPU")]
    IncompleteNode(String),
    #[error("fewer than two zones have ready nodes")]
    TooFewZones,
    #[error("a ready endpoint has no zone")]
    EndpointWithoutZone,
    #[error("too few ready endpoints ({endpoints}) to balance {zones} zones; add replicas")]
    TooFewEndpoints { endpoints: u128, zones: usize },
}

#[derive(Default)]
struct Zone {
    millicores: u128,
    /// Ready endpoints that run in the zone.
    local: u128,
    /// Endpoints that are still to be assigned to the zone.
    quota: u128,
}

/// Gives a hint to every endpoint, or to none.
fn assign(ready: Vec<&mut Endpoint>, view: &View) -> Result<(), NoHints> {
    let mut zones = read_zones(view)?;
    for endpoint in &ready {
        let name = endpoint.zone.as_deref().ok_or(NoHints::EndpointWithoutZone)?;
        if let Some(zone) = zones.get_mut(name) {
            zone.local += 1;
        }
    }
    set_quotas(&mut zones, ready.len() as u128)?;
    let mut spare = Vec::new();
    for endpoint in ready {
        match zones.get_mut(text(&endpoint.zone)) {
            Some(zone) if zone.quota > 0 => {
                zone.quota -= 1;
                endpoint.hints = Some(hint(text(&endpoint.zone)));
            }
            _ => spare.push(endpoint),
        }
    }
    let vacancies = zones.iter().flat_map(|(name, zone)| (0..zone.quota).map(move |_| hint(name)));
    for (endpoint, hints) in spare.into_iter().zip(vacancies) {
        endpoint.hints = Some(hints);
    }
    Ok(())
}

/// Divides `endpoints` among the zones, starting with the minimum that prevents an overload.
fn set_quotas(zones: &mut BTreeMap<String, Zone>, endpoints: u128) -> Result<(), NoHints> {
    let total: u128 = zones.values().map(|zone| zone.millicores).sum();
    for zone in zones.values_mut() {
        zone.quota = (endpoints * zone.millicores * 100).div_ceil(total * MAX_LOAD_PERCENT).max(1);
    }
    let required: u128 = zones.values().map(|zone| zone.quota).sum();
    if required > endpoints {
        return Err(NoHints::TooFewEndpoints { endpoints, zones: zones.len() });
    }
    for _ in required..endpoints {
        // A shortfall of less than one endpoint does not justify traffic between zones.
        let next = zones.values_mut().max_by_key(|zone| {
            let shortfall = (endpoints * zone.millicores).saturating_sub(zone.quota * total);
            (shortfall / total, zone.local > zone.quota, shortfall)
        });
        if let Some(zone) = next {
            zone.quota += 1;
        }
    }
    Ok(())
}

fn read_zones(view: &View) -> Result<BTreeMap<String, Zone>, NoHints> {
    let mut zones: BTreeMap<String, Zone> = BTreeMap::new();
    for node in view.records(&NODES, None) {
        let Some((zone, millicores)) = capacity(node) else { continue };
        if zone.is_empty() || millicores == 0 {
            return Err(NoHints::IncompleteNode(node.key.name.to_string()));
        }
        zones.entry(zone.to_owned()).or_default().millicores += millicores;
    }
    if zones.len() < 2 { Err(NoHints::TooFewZones) } else { Ok(zones) }
}

/// The zone and allocatable millicores of a ready worker node, empty or zero if unknown. `None` for other nodes.
fn capacity(record: &Record) -> Option<(&str, u128)> {
    let node = record.typed::<Node>()?;
    let status = node.status.as_ref()?;
    let ready = items(&status.conditions).iter().any(|condition| condition.type_ == "Ready" && condition.status == "True");
    if !ready || CONTROL_PLANE_LABELS.iter().any(|label| record.label(label).is_some()) {
        return None;
    }
    let cpu = status.allocatable.as_ref().and_then(|allocatable| Quantity::parse(&allocatable.get("cpu")?.0).ok());
    let millicores = cpu.and_then(|cpu| u128::try_from(cpu.milli_value()).ok());
    Some((record.label(ZONE).unwrap_or_default(), millicores.unwrap_or_default()))
}

fn hint(zone: &str) -> EndpointHints {
    EndpointHints { for_zones: Some(vec![ForZone { name: zone.to_owned() }]), for_nodes: None }
}
