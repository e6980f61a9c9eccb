//! What a Service must be.

use std::net::IpAddr;

use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use wheelhouse_meta::validation as names;

use super::{HEADLESS, families, is_external, is_headless, needs_cluster_ip, needs_health_check_port};
use crate::core::endpoints::validate::{ordinary_ip, protocol};
use crate::core::pod::validate::one_of;
use crate::legacy_ip;
use crate::prelude::*;

const TOPOLOGY_MODE: &str = "service.kubernetes.io/topology-mode";
const TOPOLOGY_HINTS: &str = "service.kubernetes.io/topology-aware-hints";
const SOURCE_RANGES: &str = "service.beta.kubernetes.io/load-balancer-source-ranges";
/// The longest session affinity in seconds.
const CLIENT_SECONDS_MAX: i32 = 86_400;
const TYPES: &[&str] = &["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"];
const ONLY_LOAD_BALANCER: &str = "may only be used when `type` is 'LoadBalancer'";

pub fn create(object: &Service, minor: Minor) -> ErrorList {
    let counts = || Some(families::check_counts(object.spec.as_ref().filter(|spec| needs_cluster_ip(spec))?)).filter(|errors| !errors.is_empty());
    addresses(object, &[]).or_else(counts).unwrap_or_else(|| other_fields(object, minor))
}

/// Kubernetes checks the cluster IP fields before it allocates, and reports their errors alone.
fn addresses(object: &Service, held: &[String]) -> Option<ErrorList> {
    let mut errors = ErrorList::new();
    cluster_ips(object.spec.as_ref()?, held, &Path::new("spec"), &mut errors);
    (!errors.is_empty()).then_some(errors)
}

fn other_fields(object: &Service, minor: Minor) -> ErrorList {
    let mut errors = ErrorList::new();
    let spec = object.spec.clone().unwrap_or_default();
    let path = Path::new("spec");
    let type_ = text(&spec.type_);
    let ports = items(&spec.ports);
    let ports_path = path.child("ports");
    if ports.is_empty() && !is_headless(&spec) && type_ != "ExternalName" {
        errors.push(FieldError::required(&ports_path, ""));
    }
    by_type(&spec, &path, &mut errors);
    let mut taken: Vec<&str> = Vec::new();
    for (at, port_) in ports.iter().enumerate() {
        port(port_, ports.len() > 1, &mut taken, &ports_path.index(at), &mut errors);
    }
    validation::labels(&spec.selector, &path.child("selector"), &mut errors);
    session_affinity(&spec, &path, &mut errors);
    let external = path.child("externalIPs");
    for (at, ip) in items(&spec.external_ips).iter().enumerate() {
        let path = external.index(at);
        let problems = legacy_ip::ip(ip, &path);
        if legacy_ip::is_accepted(&problems, minor) {
            ordinary_ip(ip, &path, &mut errors);
        }
        errors.extend(problems);
    }
    one_of(type_, TYPES, &path.child("type"), &mut errors);
    distinct_ports(&spec, &ports_path, &mut errors);
    load_balancer(&spec, &path, &mut errors);
    traffic(&spec, &path, &mut errors);
    annotations(object, &spec, &mut errors);
    errors
}

/// Validates the annotations that configure a Service.
fn annotations(object: &Service, spec: &ServiceSpec, errors: &mut ErrorList) {
    let Some(annotations) = &object.metadata.annotations else { return };
    let path = Path::new("metadata.annotations");
    if let (Some(mode), Some(hints)) = (annotations.get(TOPOLOGY_MODE), annotations.get(TOPOLOGY_HINTS))
        && mode != hints
    {
        errors.push(FieldError::invalid(&path.key(TOPOLOGY_MODE), mode, format!("must match annotations[{TOPOLOGY_HINTS}] when both are specified")));
    }
    let Some(ranges) = annotations.get(SOURCE_RANGES).filter(|_| items(&spec.load_balancer_source_ranges).is_empty()) else { return };
    let path = path.key(SOURCE_RANGES);
    if text(&spec.type_) != "LoadBalancer" {
        errors.push(FieldError::forbidden(&path, ONLY_LOAD_BALANCER));
    }
    if !ranges.trim().is_empty() {
        errors.extend(ranges.split(',').flat_map(|range| legacy_ip::cidr(range.trim(), &path)));
    }
}

fn by_type(spec: &ServiceSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let type_ = text(&spec.type_);
    let ips = path.child("clusterIPs");
    match type_ {
        "LoadBalancer" | "NodePort" if is_headless(spec) => {
            let why = format!("may not be set to 'None' for {type_} services");
            errors.push(FieldError::invalid(&ips.index(0), HEADLESS, why));
        }
        "ExternalName" => {
            let mut unset = |field: &str, is_set: bool| {
                if is_set {
                    errors.push(FieldError::forbidden(&path.child(field), "may not be set for ExternalName services"));
                }
            };
            unset("clusterIPs", !items(&spec.cluster_ips).is_empty());
            unset("ipFamilies", !items(&spec.ip_families).is_empty());
            unset("ipFamilyPolicy", spec.ip_family_policy.is_some());
            let name = text(&spec.external_name);
            let bare = name.strip_suffix('.').unwrap_or(name);
            validation::required_name(bare, names::dns1123_subdomain, &path.child("externalName"), errors);
        }
        _ => {}
    }
}

fn port<'a>(port: &'a ServicePort, name_required: bool, taken: &mut Vec<&'a str>, path: &Path<'_>, errors: &mut ErrorList) {
    let name = text(&port.name);
    if name.is_empty() {
        if name_required {
            errors.push(FieldError::required(&path.child("name"), ""));
        }
    } else {
        validation::texts(names::dns1123_label(name), name, &path.child("name"), errors);
        if taken.contains(&name) {
            errors.push(FieldError::duplicate(&path.child("name"), name));
        }
        taken.push(name);
    }
    validation::port(port.port, &path.child("port"), errors);
    protocol(text(&port.protocol), &path.child("protocol"), errors);
    let target = path.child("targetPort");
    match &port.target_port {
        Some(IntOrString::String(name)) => validation::texts(names::port_name(name), name, &target, errors),
        Some(IntOrString::Int(number)) => validation::port(*number, &target, errors),
        None => validation::port(0, &target, errors),
    }
    if let Some(protocol) = &port.app_protocol {
        validation::texts(names::qualified_name(protocol), protocol, &path.child("appProtocol"), errors);
    }
}

fn session_affinity(spec: &ServiceSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let affinity = text(&spec.session_affinity);
    one_of(affinity, &["ClientIP", "None"], &path.child("sessionAffinity"), errors);
    let path = path.child("sessionAffinityConfig");
    match (affinity, &spec.session_affinity_config) {
        ("None", Some(_)) => errors.push(FieldError::forbidden(&path, "must not be set when session affinity is None")),
        ("ClientIP", config) => {
            let seconds = config.as_ref().and_then(|c| c.client_ip.as_ref()).and_then(|c| c.timeout_seconds);
            match seconds {
                None => errors.push(FieldError::required(&path, "when session affinity type is ClientIP")),
                Some(seconds) if !(1..=CLIENT_SECONDS_MAX).contains(&seconds) => {
                    let why = format!("must be greater than 0 and less than {CLIENT_SECONDS_MAX}");
                    errors.push(FieldError::invalid(&path.child("clientIP").child("timeoutSeconds"), seconds, why));
                }
                Some(_) => {}
            }
        }
        _ => {}
    }
}

/// Addresses, families and policy, as far as they are asked for. The spelling of the addresses in `held` is not checked again.
fn cluster_ips(spec: &ServiceSpec, held: &[String], path: &Path<'_>, errors: &mut ErrorList) {
    if text(&spec.type_) == "ExternalName" {
        return;
    }
    let (single, list) = (text(&spec.cluster_ip), items(&spec.cluster_ips));
    let ips = path.child("clusterIPs");
    let shown = || BadValue::typed(&list);
    if single.is_empty() && !list.is_empty() {
        errors.push(FieldError::invalid(&ips, shown(), "must be empty when `clusterIP` is not specified"));
    }
    if !single.is_empty() {
        match list.first() {
            None => errors.push(FieldError::required(&ips, "")),
            Some(first) if first != single => errors.push(FieldError::invalid(&ips, shown(), "first value must match `clusterIP`")),
            Some(_) => {}
        }
    }
    let families = items(&spec.ip_families);
    let families_path = path.child("ipFamilies");
    for (at, family) in families.iter().enumerate() {
        validation::supported(family, &["IPv4", "IPv6"], &families_path.index(at), errors);
        if families[..at].contains(family) {
            errors.push(FieldError::duplicate(&families_path.index(at), family));
        }
    }
    if let Some(policy) = &spec.ip_family_policy {
        validation::supported(policy, &["PreferDualStack", "RequireDualStack", "SingleStack"], &path.child("ipFamilyPolicy"), errors);
    }
    let mut sound = true;
    for (at, ip) in list.iter().enumerate() {
        if at == 0 && ip == HEADLESS {
            if list.len() > 1 {
                errors.push(FieldError::invalid(&ips, shown(), "'None' must be the first and only value"));
                sound = false;
            }
            continue;
        }
        let problems = if held.contains(ip) { ErrorList::new() } else { legacy_ip::ip(ip, &ips.index(at)) };
        sound &= problems.is_empty();
        errors.extend(problems);
    }
    if list.len() > 2 {
        errors.push(FieldError::invalid(&ips, shown(), "may only hold up to 2 values"));
    }
    if !sound {
        return;
    }
    let is_four = |ip: &String| matches!(names::parse_ip(ip), Some(IpAddr::V4(_)));
    if list.len() > 1 && list.iter().all(is_four) | list.iter().all(|ip| !is_four(ip)) {
        errors.push(FieldError::invalid(&ips, shown(), "may specify no more than one IP for each IP family"));
    }
    if is_headless(spec) {
        return;
    }
    for (at, (ip, family)) in list.iter().zip(families).enumerate() {
        if matches!((family.as_str(), is_four(ip)), ("IPv4", false) | ("IPv6", true)) {
            let why = format!("expected an {family} value as indicated by `ipFamilies[{at}]`");
            errors.push(FieldError::invalid(&ips.index(at), ip, why));
        }
    }
}

fn distinct_ports(spec: &ServiceSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let ports = items(&spec.ports);
    let number = |port: &ServicePort| port.node_port.unwrap_or_default();
    if text(&spec.type_) == "ClusterIP" {
        for (at, _) in ports.iter().enumerate().filter(|(_, p)| number(p) != 0) {
            errors.push(FieldError::forbidden(&path.index(at).child("nodePort"), "may not be used when `type` is 'ClusterIP'"));
        }
    }
    for (at, port) in ports.iter().enumerate().filter(|(_, p)| number(p) != 0) {
        if ports[..at].iter().any(|o| number(o) == number(port) && o.protocol == port.protocol) {
            errors.push(FieldError::duplicate(&path.index(at).child("nodePort"), number(port)));
        }
    }
    for (at, port) in ports.iter().enumerate() {
        if ports[..at].iter().any(|o| o.port == port.port && o.protocol == port.protocol) {
            let key = ServicePort { port: port.port, protocol: port.protocol.clone(), ..ServicePort::default() };
            errors.push(FieldError::duplicate(&path.index(at), validation::untagged(&key, "io.k8s.api.core.v1.ServicePort")));
        }
    }
}

fn load_balancer(spec: &ServiceSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let is_balancer = text(&spec.type_) == "LoadBalancer";
    let ranges = items(&spec.load_balancer_source_ranges);
    // Upstream names the Go field here.
    let ranges_path = path.child("LoadBalancerSourceRanges");
    if !ranges.is_empty() && !is_balancer {
        errors.push(FieldError::forbidden(&ranges_path, ONLY_LOAD_BALANCER));
    }
    for (at, range) in ranges.iter().enumerate() {
        errors.extend(legacy_ip::cidr(range.trim(), &ranges_path.index(at)));
    }
    let allocate = path.child("allocateLoadBalancerNodePorts");
    match spec.allocate_load_balancer_node_ports {
        Some(_) if !is_balancer => errors.push(FieldError::forbidden(&allocate, ONLY_LOAD_BALANCER)),
        None if is_balancer => errors.push(FieldError::required(&allocate, "")),
        _ => {}
    }
    if let Some(class) = &spec.load_balancer_class {
        let path = path.child("loadBalancerClass");
        if is_balancer {
            validation::texts(names::qualified_name(class), class, &path, errors);
        } else {
            errors.push(FieldError::forbidden(&path, ONLY_LOAD_BALANCER));
        }
    }
}

fn traffic(spec: &ServiceSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let policy = text(&spec.external_traffic_policy);
    let external = path.child("externalTrafficPolicy");
    if is_external(spec) {
        one_of(policy, &["Cluster", "Local"], &external, errors);
    } else if !policy.is_empty() {
        errors.push(FieldError::invalid(&external, policy, "may only be set for externally-accessible services"));
    }
    let health = path.child("healthCheckNodePort");
    match spec.health_check_node_port.unwrap_or_default() {
        0 => {}
        port if needs_health_check_port(spec) => validation::port(port, &health, errors),
        port => {
            let why = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'";
            errors.push(FieldError::invalid(&health, port, why));
        }
    }
    if needs_cluster_ip(spec) || spec.internal_traffic_policy.is_some() {
        validation::supported(text(&spec.internal_traffic_policy), &["Cluster", "Local"], &path.child("internalTrafficPolicy"), errors);
    }
    if let Some(distribution) = &spec.traffic_distribution {
        validation::supported(distribution, &["PreferClose", "PreferSameZone", "PreferSameNode"], &path.child("trafficDistribution"), errors);
    }
}

/// Drops the second address and family if the policy no longer has room for them. Kubernetes does that between two of these checks.
pub fn update(new: &mut Service, old: &Service, minor: Minor) -> ErrorList {
    if let Some(errors) = addresses(new, old.spec.as_ref().map_or(&[], |spec| items(&spec.cluster_ips))) {
        return errors;
    }
    let mut errors = new.spec.as_mut().zip(old.spec.as_ref()).map(|(new, old)| families::follow_policy(new, old)).unwrap_or_default();
    if !errors.is_empty() {
        return errors;
    }
    let path = Path::new("spec");
    if let (Some(new), Some(old)) = (&new.spec, &old.spec)
        && needs_cluster_ip(new)
        && needs_cluster_ip(old)
    {
        changed_addresses(new, old, &mut errors);
        let health = (new.health_check_node_port, old.health_check_node_port);
        if needs_health_check_port(new) && needs_health_check_port(old) && health.0 != health.1 {
            errors.push(FieldError::forbidden(&path.child("healthCheckNodePort"), "field is immutable"));
        }
        if text(&old.type_) == "LoadBalancer" && text(&new.type_) == "LoadBalancer" && new.load_balancer_class != old.load_balancer_class {
            errors.push(FieldError::invalid(&path.child("loadBalancerClass"), new.load_balancer_class.clone(), "may not change once set"));
        }
    }
    errors.extend(other_fields(new, minor));
    errors
}

/// The first address and the first family are for life. A second of each may come and go, but not change.
fn changed_addresses(new: &ServiceSpec, old: &ServiceSpec, errors: &mut ErrorList) {
    let changed = |is: &Option<Vec<String>>, was: &Option<Vec<String>>| -> Vec<usize> {
        items(is).iter().zip(items(was)).enumerate().filter(|(_, (is, was))| is != was).map(|(index, _)| index).collect()
    };
    for index in changed(&new.cluster_ips, &old.cluster_ips) {
        errors.push(FieldError::invalid(&Path::new("spec.clusterIPs").index(index), BadValue::typed(&new.cluster_ips), "may not change once set"));
    }
    if !is_headless(new) && !is_headless(old) && !changed(&new.ip_families, &old.ip_families).is_empty() {
        errors.push(FieldError::invalid(&Path::new("spec.ipFamilies").index(0), BadValue::typed(&new.ip_families), "may not change once set"));
    }
}

pub fn status(object: &Service) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("status");
    let path = path.child("loadBalancer");
    let path = path.child("ingress");
    let balancer = object.status.as_ref().and_then(|s| s.load_balancer.as_ref());
    let ingresses = balancer.map(|b| items(&b.ingress)).unwrap_or_default();
    if !ingresses.is_empty() && object.spec.as_ref().is_none_or(|spec| text(&spec.type_) != "LoadBalancer") {
        return vec![FieldError::forbidden(&path, "may only be used when `spec.type` is 'LoadBalancer'")].into();
    }
    for (at, ingress) in ingresses.iter().enumerate() {
        let path = path.index(at);
        if let Some(ip) = ingress.ip.as_ref().filter(|i| !i.is_empty()) {
            errors.extend(legacy_ip::ip(ip, &path.child("ip")));
        }
        let mode_path = path.child("ipMode");
        match (text(&ingress.ip), &ingress.ip_mode) {
            ("", None) => {}
            ("", Some(_)) => errors.push(FieldError::forbidden(&mode_path, "may not be specified when `ip` is not set")),
            (_, None) => errors.push(FieldError::required(&mode_path, "must be specified when `ip` is set")),
            (_, Some(mode)) => validation::supported(mode, &["Proxy", "VIP"], &mode_path, &mut errors),
        }
        if let Some(name) = ingress.hostname.as_ref().filter(|h| !h.is_empty()) {
            validation::texts(names::dns1123_subdomain(name), name, &path.child("hostname"), &mut errors);
            if names::parse_ip(name).is_some() {
                errors.push(FieldError::invalid(&path.child("hostname"), name, "must be a DNS name, not an IP address"));
            }
        }
    }
    errors
}
