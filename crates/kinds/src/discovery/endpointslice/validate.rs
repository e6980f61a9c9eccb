//! What an EndpointSlice must be.

use k8s_openapi::api::discovery::v1::{Endpoint, EndpointPort, EndpointSlice};
use wheelhouse_meta::validation as names;

use crate::core::endpoints::validate::ordinary_ip;
use crate::prelude::*;
use crate::{domain_names, legacy_ip};

/// What one slice may hold.
const MAX_ENDPOINTS: usize = 1000;
const MAX_ADDRESSES: usize = 100;
const MAX_PORTS: usize = 20_000;
const MAX_HINTS: usize = 8;

pub fn create(object: &EndpointSlice, minor: Minor) -> ErrorList {
    let mut errors = ErrorList::new();
    let type_ = object.address_type.as_str();
    if type_.is_empty() {
        errors.push(FieldError::required(&Path::new("addressType"), ""));
    } else if !matches!(type_, "FQDN" | "IPv4" | "IPv6") {
        errors.push(FieldError::not_supported(&Path::new("addressType"), type_, &["FQDN", "IPv4", "IPv6"]));
    }
    content(object, minor, &mut errors);
    errors
}

pub fn update(new: &EndpointSlice, old: &EndpointSlice, minor: Minor) -> ErrorList {
    let mut errors = create(new, minor);
    if new.address_type != old.address_type {
        // Kubernetes does not validate unchanged endpoints against the new type.
        if new.endpoints == old.endpoints {
            errors = errors.into_iter().filter(|error| !error.field.starts_with("endpoints")).collect();
        }
        errors.push(FieldError::immutable(&Path::new("addressType"), &new.address_type));
    }
    errors
}

fn content(object: &EndpointSlice, minor: Minor, errors: &mut ErrorList) {
    let path = Path::new("endpoints");
    let endpoints = items(&object.endpoints);
    if endpoints.len() > MAX_ENDPOINTS {
        errors.push(FieldError::too_many(&path, endpoints.len(), MAX_ENDPOINTS));
    } else {
        for (at, endpoint_) in endpoints.iter().enumerate() {
            endpoint(endpoint_, &object.address_type, minor, &path.index(at), errors);
        }
    }
    let path = Path::new("ports");
    let ports = items(&object.ports);
    if ports.len() > MAX_PORTS {
        errors.push(FieldError::too_many(&path, ports.len(), MAX_PORTS));
        return;
    }
    let mut taken: Vec<&str> = Vec::new();
    for (at, port_) in ports.iter().enumerate() {
        port(port_, &mut taken, &path.index(at), errors);
    }
}

fn endpoint(endpoint: &Endpoint, type_: &str, minor: Minor, path: &Path<'_>, errors: &mut ErrorList) {
    let addresses = path.child("addresses");
    if endpoint.addresses.is_empty() {
        errors.push(FieldError::required(&addresses, "must contain at least 1 address"));
    } else if endpoint.addresses.len() > MAX_ADDRESSES {
        errors.push(FieldError::too_many(&addresses, endpoint.addresses.len(), MAX_ADDRESSES));
    }
    for (at, value) in endpoint.addresses.iter().enumerate() {
        address(value, type_, minor, &addresses, at, errors);
    }
    if let Some(node) = &endpoint.node_name {
        validation::texts(names::dns1123_subdomain(node), node, &path.child("nodeName"), errors);
    }
    if let Some(hostname) = &endpoint.hostname {
        validation::texts(names::dns1123_label(hostname), hostname, &path.child("hostname"), errors);
    }
    let Some(all) = &endpoint.hints else { return };
    let path = path.child("hints");
    let zones: Vec<&str> = items(&all.for_zones).iter().map(|zone| zone.name.as_str()).collect();
    hints(&zones, names::label_value, &path.child("forZones"), errors);
    let nodes: Vec<&str> = items(&all.for_nodes).iter().map(|node| node.name.as_str()).collect();
    hints(&nodes, names::dns1123_subdomain, &path.child("forNodes"), errors);
}

fn hints(list: &[&str], check: fn(&str) -> Vec<String>, path: &Path<'_>, errors: &mut ErrorList) {
    if list.len() > MAX_HINTS {
        errors.push(FieldError::too_many(path, list.len(), MAX_HINTS));
        return;
    }
    for (index, name) in list.iter().enumerate() {
        let path = path.index(index);
        if list[..index].contains(name) {
            errors.push(FieldError::duplicate(&path.child("name"), *name));
        }
        validation::texts(check(name), name, &path.child("name"), errors);
    }
}

fn address(value: &str, type_: &str, minor: Minor, list: &Path<'_>, index: usize, errors: &mut ErrorList) {
    let path = list.index(index);
    let problems = match type_ {
        "FQDN" => return domain_names::fully_qualified(value, &path, errors),
        "IPv4" => legacy_ip::ip(value, &path),
        "IPv6" => names::ip_strict(value, &path),
        _ => return,
    };
    let is_accepted = legacy_ip::is_accepted(&problems, minor);
    errors.extend(problems);
    if !is_accepted {
        return;
    }
    if names::parse_ip(value).is_some_and(|ip| ip.is_ipv6()) != (type_ == "IPv6") {
        errors.push(FieldError::invalid(list, value, format!("must be an {type_} address")));
    }
    ordinary_ip(value, &path, errors);
}

fn port<'a>(port: &'a EndpointPort, taken: &mut Vec<&'a str>, path: &Path<'_>, errors: &mut ErrorList) {
    let name = text(&port.name);
    validation::optional_name(name, names::dns1123_label, &path.child("name"), errors);
    if taken.contains(&name) {
        errors.push(FieldError::duplicate(&path.child("name"), name));
    } else {
        taken.push(name);
    }
    validation::supported(text(&port.protocol), &["SCTP", "TCP", "UDP"], &path.child("protocol"), errors);
    if let Some(protocol) = &port.app_protocol {
        validation::texts(names::qualified_name(protocol), protocol, &path.child("appProtocol"), errors);
    }
}
