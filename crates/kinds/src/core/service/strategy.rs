//! What requests may leave out of a Service, and what a change of type gives back.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Service, ServiceSpec, ServiceStatus};

use super::{is_external, needs_health_check_port, needs_node_port};
use crate::prelude::*;

pub fn create(object: &mut Service) {
    object.status = Some(ServiceStatus::default());
    if let Some(spec) = object.spec.as_mut() {
        mirror_cluster_ip(spec, None);
        drop_unused_traffic_policy(spec);
    }
}

pub fn update(new: &mut Service, old: &Service) {
    let is_balancer = new.spec.as_ref().is_some_and(|spec| text(&spec.type_) == "LoadBalancer");
    if !is_balancer && let Some(status) = new.status.as_mut() {
        status.load_balancer = None;
    }
    let (Some(new), Some(old)) = (new.spec.as_mut(), old.spec.as_ref()) else { return };
    keep_allocated(new, old);
    mirror_cluster_ip(new, Some(old));
    drop_what_the_type_lacks(new, old);
    drop_unused_traffic_policy(new);
}

/// Kubernetes hides the policy of an ExternalName Service only on reading, so it is still validated and its writer still owns it.
fn drop_unused_traffic_policy(spec: &mut ServiceSpec) {
    if !keeps_cluster_ip(spec) {
        spec.internal_traffic_policy.take_if(|policy| matches!(policy.as_str(), "Cluster" | "Local"));
    }
}

/// A client that knows only the single address leaves the list alone, so the list follows.
fn mirror_cluster_ip(new: &mut ServiceSpec, old: Option<&ServiceSpec>) {
    let single = text(&new.cluster_ip).to_owned();
    let Some(old) = old else {
        if !single.is_empty() && items(&new.cluster_ips).is_empty() {
            new.cluster_ips = Some(vec![single]);
        }
        return;
    };
    let was = text(&old.cluster_ip);
    let list_follows = items(&new.cluster_ips) == items(&old.cluster_ips);
    if was == single && items(&new.cluster_ips).is_empty() {
        new.cluster_ips.clone_from(&old.cluster_ips);
    } else if list_follows && was != single {
        new.cluster_ips = if single.is_empty() { None } else { Some(vec![single]) };
    }
}

/// What was allocated and is left out of an update stays.
fn keep_allocated(new: &mut ServiceSpec, old: &ServiceSpec) {
    if keeps_cluster_ip(old) && keeps_cluster_ip(new) {
        if text(&new.cluster_ip).is_empty() {
            new.cluster_ip.clone_from(&old.cluster_ip);
        }
        if items(&new.cluster_ips).is_empty() {
            new.cluster_ips.clone_from(&old.cluster_ips);
        }
        if new.ip_family_policy.is_none() {
            new.ip_family_policy.clone_from(&old.ip_family_policy);
        }
    }
    if needs_node_port(old) && needs_node_port(new) {
        // Ports are matched by name, so a port keeps its node port when its number changes.
        let taken = node_ports(new);
        let by_name: BTreeMap<&str, i32> = items(&old.ports).iter().filter_map(|port| Some((text(&port.name), port.node_port?))).collect();
        for port in new.ports.iter_mut().flatten().filter(|p| p.node_port.unwrap_or_default() == 0) {
            port.node_port = by_name.get(text(&port.name)).copied().filter(|number| !taken.contains(number));
        }
    }
    if needs_health_check_port(old) && needs_health_check_port(new) && new.health_check_node_port.unwrap_or_default() == 0 {
        new.health_check_node_port = old.health_check_node_port;
    }
}

/// A client that changes only the type need not know which fields went with the old one.
fn drop_what_the_type_lacks(new: &mut ServiceSpec, old: &ServiceSpec) {
    if keeps_cluster_ip(old) && !keeps_cluster_ip(new) {
        if items(&new.cluster_ips) == items(&old.cluster_ips) {
            (new.cluster_ip, new.cluster_ips) = (None, None);
        }
        if new.ip_families == old.ip_families {
            new.ip_families = None;
        }
        if new.ip_family_policy == old.ip_family_policy {
            new.ip_family_policy = None;
        }
    }
    let allows_node_ports = |spec: &ServiceSpec| matches!(text(&spec.type_), "NodePort" | "LoadBalancer");
    if allows_node_ports(old) && !allows_node_ports(new) && node_ports(new).is_subset(&node_ports(old)) {
        new.ports.iter_mut().flatten().for_each(|p| p.node_port = None);
    }
    if needs_health_check_port(old) && !needs_health_check_port(new) && new.health_check_node_port == old.health_check_node_port {
        new.health_check_node_port = None;
    }
    let balancer = |spec: &ServiceSpec| text(&spec.type_) == "LoadBalancer";
    if balancer(old) && !balancer(new) {
        if new.allocate_load_balancer_node_ports == old.allocate_load_balancer_node_ports {
            new.allocate_load_balancer_node_ports = None;
        }
        if new.load_balancer_class == old.load_balancer_class {
            new.load_balancer_class = None;
        }
    }
    if is_external(old) && !is_external(new) && new.external_traffic_policy == old.external_traffic_policy {
        new.external_traffic_policy = None;
    }
}

fn node_ports(spec: &ServiceSpec) -> BTreeSet<i32> {
    items(&spec.ports).iter().filter_map(|port| port.node_port).filter(|number| *number != 0).collect()
}

/// An unknown type keeps the address too, so that validation reports only the type.
fn keeps_cluster_ip(spec: &ServiceSpec) -> bool {
    spec.type_.as_deref() != Some("ExternalName")
}
