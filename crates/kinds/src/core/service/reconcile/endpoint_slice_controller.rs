//! `endpointslice-controller`: the pods behind a service, in slices per address family and set of ports.
//!
//! Hints follow `spec.trafficDistribution`. Those of the annotation `service.kubernetes.io/topology-mode: Auto` take precedence.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Service, ServiceSpec};
use k8s_openapi::api::discovery::v1::{Endpoint, EndpointConditions, EndpointHints, EndpointPort, EndpointSlice, ForNode, ForZone};
use serde_json::{Value, json};

use super::backends::{self, NamedPorts, PortName, SERVICES};
use super::slice_packing::{Identity, Packing, identity, pack};
use super::slices::{self, MANAGED_BY, PortsKey, SERVICE_NAME, SLICES, deletion, family_of, ports_key};
use super::topology;
use super::trigger_time::{self, TriggerTimes};
use crate::framework::dependency::{Dependency, deletions_last};
use crate::owned::controller_reference;
use crate::plan::{Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::{items, text};
use crate::view::{Key, ObjectChange, Record, ResourceName, View};

pub(super) const NODES: ResourceName = ResourceName::new("", "nodes");
const MANAGER: &str = "endpointslice-controller.k8s.io";
pub(super) const ZONE: &str = "topology.kubernetes.io/zone";

pub struct EndpointSliceController;

/// What each set of ports should lead to. Only a slice that is written spells its ports out, as all sets together may hold pods times ports.
type Groups<'a> = BTreeMap<NamedPorts<'a>, BTreeMap<Identity, Endpoint>>;

impl Reconciler for EndpointSliceController {
    type Memory = TriggerTimes;

    fn name(&self) -> &'static str {
        "endpointslice-controller"
    }

    fn coalesces(&self) -> bool {
        true
    }

    fn dependency(&self) -> Dependency {
        deletions_last
    }

    fn triggers(&self) -> Vec<Trigger> {
        let managed = Trigger { resource: SLICES, keys: |_, change: &ObjectChange| slices::services_named(change, MANAGER) };
        // Endpoints carry their node's zone, and pods of a node that is not there are left out.
        let nodes = Trigger {
            resource: NODES,
            keys: |view, change: &ObjectChange| {
                let zone = |side: &Option<Arc<Record>>| side.as_ref().map(|node| node.label(ZONE).unwrap_or_default().to_owned());
                if zone(&change.old) == zone(&change.new) {
                    return Vec::new();
                }
                backends::services_of(view, view.pod_records_on_node(&change.reference.key.name))
            },
        };
        let capacity = Trigger { resource: NODES, keys: topology::affected_services };
        vec![Trigger::itself(SERVICES), backends::pod_trigger(), managed, nodes, capacity]
    }

    fn reconcile(&self, key: &Key, view: &View, _: &Context<'_>, memory: &mut TriggerTimes) -> Plan {
        let mut plan = Plan::default();
        // The slices of a service that is gone are the garbage collector's: it is their owner.
        let Some(service) = view.get::<Service>(&key.namespace, &key.name) else {
            memory.forget(key);
            return plan;
        };
        let Some(spec) = &service.spec else { return plan };
        if backends::selector(spec).is_none() {
            return plan;
        }
        let pods = backends::pods(view, key);
        let cx = Sync { service: &service, spec, labels: labels(&service, spec), time: memory.observe(key, &service, &pods), view };
        let (ours, others) = cx.existing();
        let families = families(spec);
        // The placeholder of an earlier service of this name serves until there are endpoints.
        if let ([], [slice]) = (&ours[..], &others[..])
            && cx.is_placeholder(slice)
            && families.iter().all(|family| *family == slice.address_type && cx.groups(family, &pods).is_empty())
        {
            return plan;
        }
        // Left over from an earlier service of this name, unless the deletion of this one has just orphaned them.
        if service.metadata.deletion_timestamp.is_none() {
            plan.operations = others.iter().map(|slice| deletion(slice)).collect();
        }
        let mut names: BTreeSet<String> = BTreeSet::new();
        let mut creations = Plan::default();
        for family in ["IPv4", "IPv6"] {
            let slices: Vec<Arc<EndpointSlice>> = ours.iter().filter(|slice| slice.address_type == family).cloned().collect();
            if families.contains(family) {
                cx.family(family, &slices, &pods, &mut names, &mut creations, &mut plan);
            } else {
                plan.operations.extend(slices.iter().map(|slice| deletion(slice)));
            }
        }
        slices::put_creations_first(&mut plan, creations, &service.metadata, view);
        plan
    }
}

/// One service at one moment.
struct Sync<'a> {
    service: &'a Service,
    spec: &'a ServiceSpec,
    labels: BTreeMap<String, String>,
    time: Option<String>,
    view: &'a View,
}

impl Sync<'_> {
    fn namespace(&self) -> &str {
        self.service.metadata.namespace.as_deref().unwrap_or_default()
    }

    /// The service's slices that this controller manages, and those that carry its name but belong to another object.
    fn existing(&self) -> (Vec<Arc<EndpointSlice>>, Vec<Arc<EndpointSlice>>) {
        let uid = self.service.metadata.uid.as_deref().unwrap_or_default();
        let managed = slices::managed(self.view, self.namespace(), text(&self.service.metadata.name), MANAGER);
        managed.partition(|slice| items(&slice.metadata.owner_references).iter().any(|owner| owner.uid == uid && owner.kind == "Service"))
    }

    fn family(
        &self,
        family: &str,
        existing: &[Arc<EndpointSlice>],
        pods: &[&Arc<Record>],
        names: &mut BTreeSet<String>,
        creations: &mut Plan,
        plan: &mut Plan,
    ) {
        let mut groups = self.groups(family, pods);
        if topology::is_auto(&self.service.metadata) {
            let endpoints = groups.values_mut().flat_map(|endpoints| endpoints.values_mut());
            plan.events.extend(topology::add_hints(self.service, family, existing, endpoints, self.view));
        }
        let mut by_ports: BTreeMap<PortsKey, Vec<Arc<EndpointSlice>>> = BTreeMap::new();
        for slice in existing {
            by_ports.entry(ports_key(items(&slice.ports))).or_default().push(slice.clone());
        }
        let mut packing = Packing::default();
        let mut create: Vec<(Option<NamedPorts<'_>>, Vec<Endpoint>)> = Vec::new();
        let targets: BTreeMap<&str, PortName<'_>> =
            items(&self.spec.ports).iter().filter_map(|port| Some((text(&port.name), backends::target_name(port)?))).collect();
        for (ports, slices) in by_ports {
            let named: NamedPorts<'_> = ports.iter().filter_map(|(name, _, number, _)| Some((*targets.get(name.as_str())?, (*number)?))).collect();
            let is_wanted = groups.contains_key(&named) && ports_key(&self.ports(&named)) == ports;
            let wanted = if is_wanted { groups.remove(&named) } else { None };
            match wanted {
                Some(wanted) => {
                    let packed = pack(&slices, wanted, |slice| slice.metadata.labels.as_ref() == Some(&self.labels));
                    create.extend(packed.create.into_iter().map(|endpoints| (Some(named.clone()), endpoints)));
                    packing.update.extend(packed.update);
                    packing.delete.extend(packed.delete);
                }
                None => packing.delete.extend(slices),
            }
        }
        for (named, wanted) in groups {
            let packed = pack(&[], wanted, |_| true);
            create.extend(packed.create.into_iter().map(|endpoints| (Some(named.clone()), endpoints)));
        }
        // A service always has a slice, so that a proxy can tell "no endpoints" from "not looked at yet".
        if create.is_empty() && packing.delete.len() == existing.len() {
            if packing.delete.len() == 1 && self.is_placeholder(&packing.delete[0]) {
                packing.delete.clear();
            } else {
                create.push((None, Vec::new()));
            }
        }
        for (slice, endpoints) in packing.update {
            if plan.has_room(self.view.budget) {
                plan.operations.push(self.update(&slice, &endpoints, None));
            }
        }
        // A slice that would go becomes one that would come: one write instead of two.
        let mut surplus = packing.delete.into_iter();
        for (named, endpoints) in create {
            let ports = || -> Vec<EndpointPort> { named.as_ref().map(|named| self.ports(named)).unwrap_or_default() };
            match surplus.next() {
                Some(slice) if plan.has_room(self.view.budget) => plan.operations.push(self.update(&slice, &endpoints, Some(&ports()))),
                None if creations.has_room(self.view.budget) => creations.operations.push(self.create(family, &ports(), &endpoints, names)),
                _ => {}
            }
        }
        plan.operations.extend(surplus.map(|slice| deletion(&slice)));
    }

    fn groups<'p>(&'p self, family: &str, pods: &'p [&'p Arc<Record>]) -> Groups<'p> {
        let targets = backends::target_names(self.spec);
        let mut groups: Groups<'p> = BTreeMap::new();
        for pod in pods.iter().filter(|pod| backends::is_published(pod, true)) {
            let node = Some(pod.pod().node.as_str()).filter(|node| !node.is_empty());
            let known = node.and_then(|node| self.view.record(&NODES, &Key::cluster(node)));
            let unreserved = self.spec.publish_not_ready_addresses == Some(true);
            if node.is_some() && known.is_none() && !unreserved {
                continue;
            }
            let Some(endpoint) = self.endpoint(family, pod, known.map(|node| &**node)) else { continue };
            groups.entry(backends::named_ports(pod, &targets)).or_default().insert(identity(&endpoint), endpoint);
        }
        groups
    }

    fn ports(&self, named: &NamedPorts<'_>) -> Vec<EndpointPort> {
        let resolved = items(&self.spec.ports).iter().filter_map(|port| {
            Some(EndpointPort {
                name: Some(text(&port.name).to_owned()),
                port: Some(backends::target_port(named, port)?),
                protocol: Some(port.protocol.clone().unwrap_or_else(|| "TCP".to_owned())),
                app_protocol: port.app_protocol.clone(),
            })
        });
        resolved.collect()
    }

    fn endpoint(&self, family: &str, pod: &Record, node: Option<&Record>) -> Option<Endpoint> {
        let of_family = pod.pod().addresses.iter().filter(|ip| family_of(ip) == family);
        let addresses: Vec<String> = of_family.map(|ip| ip.to_string()).collect();
        if addresses.is_empty() {
            return None;
        }
        let serving = pod.pod().is_ready;
        let terminating = pod.deleting();
        let ready = self.spec.publish_not_ready_addresses == Some(true) || (serving && !terminating);
        let zone = node.and_then(|node| node.label(ZONE)).filter(|zone| !zone.is_empty()).map(str::to_owned);
        let node_name = backends::node_name(pod);
        Some(Endpoint {
            addresses,
            conditions: Some(EndpointConditions { ready: Some(ready), serving: Some(serving), terminating: Some(terminating) }),
            hints: if ready { self.hints(zone.as_deref(), node_name.as_deref()) } else { None },
            hostname: backends::hostname(pod, self.service),
            node_name,
            target_ref: Some(backends::pod_reference(pod)),
            zone,
            ..Endpoint::default()
        })
    }

    fn hints(&self, zone: Option<&str>, node: Option<&str>) -> Option<EndpointHints> {
        if topology::is_auto(&self.service.metadata) {
            return None;
        }
        let (by_zone, by_node) = match self.spec.traffic_distribution.as_deref() {
            Some("PreferClose" | "PreferSameZone") => (true, false),
            Some("PreferSameNode") => (true, true),
            _ => (false, false),
        };
        let for_zones = zone.filter(|_| by_zone).map(|name| vec![ForZone { name: name.to_owned() }]);
        let for_nodes = node.filter(|_| by_node).map(|name| vec![ForNode { name: name.to_owned() }]);
        (for_zones.is_some() || for_nodes.is_some()).then_some(EndpointHints { for_zones, for_nodes })
    }

    fn is_placeholder(&self, slice: &EndpointSlice) -> bool {
        items(&slice.endpoints).is_empty() && items(&slice.ports).is_empty() && slice.metadata.labels.as_ref() == Some(&self.labels)
    }

    fn create(&self, family: &str, ports: &[EndpointPort], endpoints: &[Endpoint], names: &mut BTreeSet<String>) -> Operation {
        let meta = &self.service.metadata;
        let base = format!("{}-", text(&meta.name));
        let name = slices::free_name(self.view, self.namespace(), &base, &[text(&meta.uid), family], names);
        let mut object = json!({
            "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
            "metadata": {
                "name": name, "generateName": base, "namespace": meta.namespace, "labels": self.labels,
                "ownerReferences": [controller_reference("v1", "Service", meta)],
            },
            "addressType": family,
        });
        // The controller does not own the empty lists of a placeholder.
        if !(endpoints.is_empty() && ports.is_empty()) {
            object["ports"] = json!(ports);
            object["endpoints"] = json!(endpoints);
        }
        if let Some(time) = &self.time {
            object["metadata"]["annotations"] = json!({trigger_time::ANNOTATION: time});
        }
        Operation::Create { resource: SLICES, namespace: self.namespace().to_owned(), object }
    }

    fn update(&self, slice: &EndpointSlice, endpoints: &[Endpoint], ports: Option<&[EndpointPort]>) -> Operation {
        let mut object = serde_json::to_value(slice).expect("a slice is plain data");
        // Writing the lists of a placeholder that stays one would make the controller their owner.
        if endpoints != items(&slice.endpoints) {
            object["endpoints"] = json!(endpoints);
        }
        if let Some(ports) = ports.filter(|ports| *ports != items(&slice.ports)) {
            object["ports"] = json!(ports);
        }
        object["metadata"]["labels"] = json!(self.labels);
        let mut annotations = slice.metadata.annotations.clone().unwrap_or_default();
        match &self.time {
            Some(time) => annotations.insert(trigger_time::ANNOTATION.to_owned(), time.clone()),
            None => annotations.remove(trigger_time::ANNOTATION),
        };
        object["metadata"]["annotations"] = if annotations.is_empty() { Value::Null } else { json!(annotations) };
        Operation::Update { resource: SLICES, subresource: "", object }
    }
}

/// The service's labels, and the reserved ones over them.
fn labels(service: &Service, spec: &ServiceSpec) -> BTreeMap<String, String> {
    let mut labels = backends::inherited_labels(service, spec);
    labels.insert(SERVICE_NAME.to_owned(), text(&service.metadata.name).to_owned());
    labels.insert(MANAGED_BY.to_owned(), MANAGER.to_owned());
    labels
}

/// The address types to publish. A service stored without families is read by its cluster IP, or as both if it is headless.
fn families(spec: &ServiceSpec) -> BTreeSet<&str> {
    let given: BTreeSet<&str> = items(&spec.ip_families).iter().map(String::as_str).collect();
    if !given.is_empty() {
        return given;
    }
    match spec.cluster_ip.as_deref().and_then(|ip| ip.parse::<IpAddr>().ok()) {
        Some(ip) => BTreeSet::from([family_of(&ip)]),
        None => BTreeSet::from(["IPv4", "IPv6"]),
    }
}

#[cfg(test)]
mod tests;
