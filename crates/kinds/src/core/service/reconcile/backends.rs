//! The pods behind a service, and what both endpoint controllers ask about them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Namespace, ObjectReference, Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::super::HEADLESS;
use crate::reconciler::Trigger;
use crate::validation::items;
use crate::view::{Key, ObjectChange, Record, ResourceName, View};

pub const SERVICES: ResourceName = ResourceName::new("", "services");
pub const PODS: ResourceName = ResourceName::new("", "pods");
/// Set by both controllers on services without a cluster IP, so that proxies can leave their endpoints out.
const HEADLESS_LABEL: &str = "service.kubernetes.io/headless";

type Labels = BTreeMap<String, String>;

/// The name and protocol of a container port.
pub type PortName<'a> = (&'a str, &'a str);
/// The numbers of those named ports of a pod that a service targets. Many ports of the service may target one, so this is all that is kept per pod.
pub type NamedPorts<'a> = BTreeMap<PortName<'a>, i32>;

/// The labels that pick the pods. None for services whose endpoints are somebody else's: without a selector, or mere aliases of a DNS name.
pub fn selector(spec: &ServiceSpec) -> Option<&Labels> {
    if spec.type_.as_deref() == Some("ExternalName") {
        return None;
    }
    spec.selector.as_ref().filter(|selector| !selector.is_empty())
}

/// Every pod that the service selects, in name order.
pub fn pods<'a>(view: &'a View, service: &Key) -> Vec<&'a Arc<Record>> {
    view.record(&SERVICES, service).map(|record| view.selected(&PODS, &service.namespace, record.selector())).unwrap_or_default()
}

/// The services that select any of the pods.
pub fn services_of<'a>(view: &View, pods: impl Iterator<Item = &'a Arc<Record>>) -> Vec<Key> {
    let mut keys: Vec<Key> = pods.flat_map(|pod| view.selecting(&SERVICES, pod)).map(|service| service.key.clone()).collect();
    keys.sort();
    keys.dedup();
    keys
}

/// A pod's change concerns the services that published it before or publish it now, unless their endpoints stay the same.
pub fn pod_trigger() -> Trigger {
    Trigger {
        resource: PODS,
        keys: |view, change: &ObjectChange| {
            if let (Some(old), Some(new)) = (&change.old, &change.new)
                && (old.uid(), old.deleting(), old.pod(), &old.meta.labels) == (new.uid(), new.deleting(), new.pod(), &new.meta.labels)
            {
                return Vec::new();
            }
            // The trigger times must see this change now, or it would date the next one.
            let both = change.old.as_ref().zip(change.new.as_ref());
            let stops = both.is_some_and(|(old, new)| new.deleting() && old.pod().readiness_changed != new.pod().readiness_changed);
            services_of(view, change.old.iter().chain(&change.new).filter(|pod| stops || is_published(pod, true)))
        },
    }
}

/// Whether the pod is published at all: it has an address and has not ended. Pods being deleted are where `terminating_too`.
pub fn is_published(pod: &Record, terminating_too: bool) -> bool {
    pod.pod().has_address && !pod.pod().has_ended && (terminating_too || !pod.deleting())
}

/// The container port that a service port targets, unless it does so by number.
pub fn target_name(port: &ServicePort) -> Option<PortName<'_>> {
    let Some(IntOrString::String(name)) = &port.target_port else { return None };
    Some((name.as_str(), protocol(&port.protocol)))
}

pub fn target_names(spec: &ServiceSpec) -> BTreeSet<PortName<'_>> {
    items(&spec.ports).iter().filter_map(target_name).collect()
}

/// Of two ports with one name and protocol, the first counts.
pub fn named_ports<'a>(pod: &'a Record, targets: &BTreeSet<PortName<'a>>) -> NamedPorts<'a> {
    let mut named = NamedPorts::new();
    for port in pod.pod().ports.iter() {
        let name: PortName<'a> = (port.name.as_str(), protocol(&port.protocol));
        if targets.contains(&name) {
            named.entry(name).or_insert(port.number);
        }
    }
    named
}

/// The number of the container port that a service port leads to. None when the pod has no port of that name and protocol.
pub fn target_port<'a>(named: &NamedPorts<'a>, port: &'a ServicePort) -> Option<i32> {
    match &port.target_port {
        None => Some(port.port),
        Some(IntOrString::Int(number)) => Some(*number),
        Some(IntOrString::String(_)) => named.get(&target_name(port)?).copied(),
    }
}

fn protocol(given: &Option<String>) -> &str {
    given.as_deref().unwrap_or("TCP")
}

/// The pod's own DNS name under a headless service: only where the pod names the service as its subdomain.
pub fn hostname(pod: &Record, service: &Service) -> Option<String> {
    let facts = pod.pod();
    let subdomain = Some(&facts.subdomain) == service.metadata.name.as_ref();
    (subdomain && !facts.hostname.is_empty() && pod.meta.namespace == service.metadata.namespace).then(|| facts.hostname.clone())
}

pub fn node_name(pod: &Record) -> Option<String> {
    Some(&pod.pod().node).filter(|node| !node.is_empty()).cloned()
}

pub fn pod_reference(pod: &Record) -> ObjectReference {
    ObjectReference {
        kind: Some("Pod".to_owned()),
        namespace: pod.meta.namespace.clone(),
        name: pod.meta.name.clone(),
        uid: pod.meta.uid.clone(),
        ..ObjectReference::default()
    }
}

pub fn has_cluster_ip(spec: &ServiceSpec) -> bool {
    !matches!(spec.cluster_ip.as_deref(), None | Some("" | HEADLESS))
}

/// The Service's labels, with [`HEADLESS_LABEL`] only if it has no cluster IP.
pub fn inherited_labels(service: &Service, spec: &ServiceSpec) -> Labels {
    let mut labels = service.metadata.labels.clone().unwrap_or_default();
    labels.remove(HEADLESS_LABEL);
    if !has_cluster_ip(spec) {
        labels.insert(HEADLESS_LABEL.to_owned(), String::new());
    }
    labels
}

/// Nothing can be created in a namespace that is being deleted; trying would only fail again and again.
pub fn accepts_objects(view: &View, namespace: &str) -> bool {
    view.get::<Namespace>("", namespace).is_none_or(|namespace| namespace.metadata.deletion_timestamp.is_none())
}
