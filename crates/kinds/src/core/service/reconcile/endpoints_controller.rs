//! `endpoints-controller`: the pods behind a service in the older shape, one object of the service's own name.
//!
//! Endpoints of services without a selector are their users'. Endpoints without a service go when the service goes; those that were never
//! this controller's are otherwise left alone, since they may be there before their service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{EndpointAddress, EndpointPort, EndpointSubset, Endpoints, Service, ServicePort, ServiceSpec};
use serde_json::{Value, json};

use super::backends::{self, NamedPorts, PortName, SERVICES};
use super::repack::{repack, truncate};
use super::trigger_time::{self, TriggerTimes};
use crate::plan::{DeleteOptions, EventNote, EventType, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::time::timestamp;
use crate::validation::items;
use crate::view::{Key, ObjectChange, Record, ResourceName, View};

const ENDPOINTS: ResourceName = ResourceName::new("", "endpoints");
const MANAGED_BY: &str = "endpoints.kubernetes.io/managed-by";
const MANAGER: &str = "endpoint-controller";
/// Locks of elections in the oldest style live in Endpoints without a service.
const LEADER: &str = "control-plane.alpha.kubernetes.io/leader";
/// Addresses that one object may hold, so that it stays small enough to be sent around; slices have the rest. The annotation tells of a cut.
const MAX_ADDRESSES: usize = 1000;
/// Ports after which further port numbers of pods are cut as well. That many fill most of the largest object that can be stored.
const MAX_PORTS: usize = 20_000;
const OVER_CAPACITY: &str = "endpoints.kubernetes.io/over-capacity";

/// How long new Endpoints with this controller's label wait for their Service. Backup tools
/// restore them first. After that they count as left over from a Service that was deleted unseen.
const SERVICE_GRACE: Duration = Duration::from_secs(600);

pub struct EndpointsController;

impl Reconciler for EndpointsController {
    type Memory = TriggerTimes;

    fn name(&self) -> &'static str {
        "endpoints-controller"
    }

    fn service_account(&self) -> &'static str {
        MANAGER
    }

    fn coalesces(&self) -> bool {
        true
    }

    fn triggers(&self) -> Vec<Trigger> {
        let endpoints = Trigger {
            resource: ENDPOINTS,
            keys: |_, change: &ObjectChange| {
                let mut sides = [&change.old, &change.new].into_iter().flatten();
                let ours = sides.any(|record| record.label(MANAGED_BY) == Some(MANAGER));
                if ours || change.new.is_none() { vec![change.reference.key.clone()] } else { Vec::new() }
            },
        };
        vec![Trigger::itself(SERVICES), backends::pod_trigger(), endpoints]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memory: &mut TriggerTimes) -> Plan {
        let mut plan = Plan::default();
        let current = view.record(&ENDPOINTS, key);
        let labelled = current.filter(|record| record.label(MANAGED_BY) == Some(MANAGER));
        if view.is_undecodable::<Service>(&key.namespace, &key.name) {
            return plan;
        }
        let Some(service) = view.get::<Service>(&key.namespace, &key.name) else {
            let was_deleted = memory.has_seen(key) || cx.failure.is_some();
            memory.forget(key);
            let created = labelled.and_then(|record| record.meta.creation_timestamp.as_ref());
            plan.requeue_at = created.map(|at| timestamp(at).plus(SERVICE_GRACE)).filter(|due| !was_deleted && *due > cx.now);
            if plan.requeue_at.is_some() {
                return plan;
            }
            plan.operations.extend(current.filter(|record| !is_election(record) && !record.deleting()).map(|record| Operation::Delete {
                resource: ENDPOINTS,
                key: key.clone(),
                options: DeleteOptions { uid: record.meta.uid.clone(), ..DeleteOptions::default() },
            }));
            return plan;
        };
        let Some(spec) = &service.spec else { return plan };
        if backends::selector(spec).is_none() {
            if labelled.is_some() {
                // So that they are deleted with this Service at once.
                memory.observe(key, &service, &[]);
            }
            return plan;
        }
        let pods = backends::pods(view, key);
        let time = memory.observe(key, &service, &pods);
        let (scattered, lacks_ports) = subsets_of(&pods, &service, spec);
        let mut subsets = repack(&scattered);
        let cut = truncate(&mut subsets, MAX_ADDRESSES) || lacks_ports;
        if let Some(failure) = cx.failure.filter(|failure| failure.resource == ENDPOINTS) {
            plan.events.push(failure_note(key, current.map_or("", |record| record.uid()), current.is_none(), &failure.message));
        }
        let labels = labels(&service, spec);
        let mut object = match current {
            Some(record) if is_right(record, &subsets, &labels, cut) => return plan,
            Some(record) => record.value(),
            None if !backends::accepts_objects(view, &key.namespace) => return Plan::default(),
            None => json!({"apiVersion": "v1", "kind": "Endpoints", "metadata": {"name": &*key.name, "namespace": &*key.namespace}}),
        };
        object["subsets"] = json!(subsets);
        object["metadata"]["labels"] = json!(labels);
        annotate(&mut object, trigger_time::ANNOTATION, time);
        annotate(&mut object, OVER_CAPACITY, cut.then(|| "truncated".to_owned()));
        plan.operations.push(match current {
            Some(_) => Operation::Update { resource: ENDPOINTS, subresource: "", object },
            None => Operation::Create { resource: ENDPOINTS, namespace: key.namespace.to_string(), object },
        });
        plan
    }
}

fn is_election(record: &Record) -> bool {
    record.meta.annotations.as_ref().is_some_and(|annotations| annotations.contains_key(LEADER))
}

/// Whether the stored object says all that it should, however it is laid out.
fn is_right(record: &Record, subsets: &[EndpointSubset], labels: &BTreeMap<String, String>, cut: bool) -> bool {
    let Some(stored) = record.typed::<Endpoints>() else { return false };
    let mut old = repack(items(&stored.subsets));
    for subset in &mut old {
        for address in subset.addresses.iter_mut().chain(subset.not_ready_addresses.iter_mut()).flatten() {
            // Which revision of the pod was seen is of no consequence.
            if let Some(target) = &mut address.target_ref {
                target.resource_version = None;
            }
        }
    }
    let annotated = stored.metadata.annotations.as_ref().is_some_and(|annotations| annotations.contains_key(OVER_CAPACITY));
    old == subsets && stored.metadata.labels.as_ref() == Some(labels) && annotated == cut
}

/// The pods' addresses: one subset for the ports that target a number, and one for each number of each named target. Also whether any were cut.
fn subsets_of(pods: &[&Arc<Record>], service: &Service, spec: &ServiceSpec) -> (Vec<EndpointSubset>, bool) {
    let unready_too = spec.publish_not_ready_addresses == Some(true);
    let targets = backends::target_names(spec);
    let mut by_target: BTreeMap<Option<PortName<'_>>, Vec<&ServicePort>> = BTreeMap::new();
    for port in items(&spec.ports) {
        by_target.entry(backends::target_name(port)).or_default().push(port);
    }
    if by_target.is_empty() && !backends::has_cluster_ip(spec) {
        by_target.insert(None, Vec::new());
    }
    let mut subsets: BTreeMap<Option<(PortName<'_>, i32)>, EndpointSubset> = BTreeMap::new();
    let mut total = 0;
    let mut is_cut = false;
    for pod in pods.iter().filter(|pod| backends::is_published(pod, unready_too)) {
        let Some(address) = address(pod, service, spec) else { continue };
        let named = backends::named_ports(pod, &targets);
        for target in std::iter::once(None).chain(named.iter().map(|(name, number)| Some((*name, *number)))) {
            let Some(ports) = by_target.get(&target.map(|(name, _)| name)) else { continue };
            if total >= MAX_PORTS && !subsets.contains_key(&target) {
                is_cut = true;
                continue;
            }
            let subset = subsets.entry(target).or_insert_with(|| {
                total += ports.len();
                let ports: Vec<EndpointPort> = ports.iter().filter_map(|port| endpoint_port(&named, port)).collect();
                EndpointSubset { ports: Some(ports), ..EndpointSubset::default() }
            });
            let list = if unready_too || pod.pod().is_ready { &mut subset.addresses } else { &mut subset.not_ready_addresses };
            list.get_or_insert_default().push(address.clone());
        }
    }
    (subsets.into_values().collect(), is_cut)
}

fn endpoint_port(named: &NamedPorts<'_>, port: &ServicePort) -> Option<EndpointPort> {
    Some(EndpointPort {
        name: port.name.clone().filter(|name| !name.is_empty()),
        port: backends::target_port(named, port)?,
        protocol: Some(port.protocol.clone().unwrap_or_else(|| "TCP".to_owned())),
        app_protocol: port.app_protocol.clone(),
    })
}

/// Endpoints are of one family only: the service's first.
fn address(pod: &Record, service: &Service, spec: &ServiceSpec) -> Option<EndpointAddress> {
    let wanted = match items(&spec.ip_families).first() {
        Some(family) => Some(family == "IPv6"),
        None => spec.cluster_ip.as_deref().and_then(|ip| ip.parse::<std::net::IpAddr>().ok()).map(|ip| ip.is_ipv6()),
    };
    let ip = pod.pod().addresses.iter().find(|ip| wanted.is_none_or(|v6| ip.is_ipv6() == v6))?;
    Some(EndpointAddress {
        hostname: backends::hostname(pod, service),
        ip: ip.to_string(),
        node_name: backends::node_name(pod),
        target_ref: Some(backends::pod_reference(pod)),
    })
}

fn labels(service: &Service, spec: &ServiceSpec) -> BTreeMap<String, String> {
    let mut labels = backends::inherited_labels(service, spec);
    labels.insert(MANAGED_BY.to_owned(), MANAGER.to_owned());
    labels
}

fn annotate(object: &mut Value, name: &str, value: Option<String>) {
    let Some(metadata) = object["metadata"].as_object_mut() else { return };
    let mut annotations = match metadata.remove("annotations") {
        Some(Value::Object(given)) => given,
        _ => serde_json::Map::new(),
    };
    match value {
        Some(value) => annotations.insert(name.to_owned(), Value::String(value)),
        None => annotations.remove(name),
    };
    if !annotations.is_empty() {
        metadata.insert("annotations".to_owned(), Value::Object(annotations));
    }
}

fn failure_note(key: &Key, uid: &str, creating: bool, why: &str) -> EventNote {
    let (reason, message) = if creating {
        ("FailedToCreateEndpoint", format!("Failed to create endpoint for service {key}: {why}"))
    } else {
        ("FailedToUpdateEndpoint", format!("Failed to update endpoint {key}: {why}"))
    };
    EventNote {
        api_version: "v1".into(),
        kind: "Endpoints".into(),
        key: key.clone(),
        uid: uid.to_owned(),
        kind_of_event: EventType::Warning,
        reason: reason.into(),
        message,
    }
}

#[cfg(test)]
mod tests;
