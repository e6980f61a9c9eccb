//! Warnings about IP addresses, CIDRs and the networking kinds.

use std::net::IpAddr;

use serde_json::Value;
use wheelhouse_meta::validation::{parse_cidr, parse_ip};
use wheelhouse_schema::Gate;

use super::{Field, Warnings};

pub fn service(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    const HINTS: &str = "service.kubernetes.io/topology-aware-hints";
    let spec = object.get("spec");
    let external_name = spec.value["type"] == "ExternalName";
    let headless = spec.value["type"] == "ClusterIP" && spec.value["clusterIP"] == "None";
    let external_ips = spec.get("externalIPs").is_set();
    if object.annotation(HINTS).is_set() {
        out.push(format_args!("annotation {HINTS} is deprecated, please use service.kubernetes.io/topology-mode instead"));
    }
    ips(&spec, "clusterIPs[]", out);
    let need_cluster_ip = [
        ("loadBalancerIP", spec.get("loadBalancerIP").is_set()),
        ("externalIPs", external_ips),
        ("SessionAffinity", spec.value["sessionAffinity"] != "None"),
    ];
    for (name, _) in need_cluster_ip.into_iter().filter(|(_, set)| headless && *set) {
        out.push(format_args!("spec.{name} is ignored for headless services"));
    }
    ips(&spec, "externalIPs[]", out);
    if external_ips && !headless && !external_name && out.minor().has(Gate::ServiceExternalIPsWarning) {
        out.push("spec.externalIPs is deprecated and may no longer be implemented in some clusters");
    }
    ips(&spec, "loadBalancerIP", out);
    cidrs(&spec, "loadBalancerSourceRanges[]", out);
    if external_name && external_ips {
        out.push(r#"spec.externalIPs is ignored when spec.type is "ExternalName""#);
    }
    if !external_name && spec.get("externalName").is_set() {
        out.push(r#"spec.externalName is ignored when spec.type is not "ExternalName""#);
    }
    if spec.value["trafficDistribution"] == "PreferClose" {
        out.push(r#"spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone""#);
    }
}

pub fn endpoints(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    if object.value["metadata"]["labels"]["endpoints.kubernetes.io/managed-by"] == "endpoint-controller" {
        return;
    }
    for subset in object.select("subsets[]") {
        ips(&subset, "addresses[].ip", out);
        ips(&subset, "notReadyAddresses[].ip", out);
    }
}

pub fn endpoint_slice(object: &Field<'_>, old: Option<&Value>, out: &mut Warnings) {
    if old.is_none() && object.value["addressType"] == "FQDN" {
        out.push("spec.addressType: FQDN endpoints are deprecated");
    }
    let manager = object.value["metadata"]["labels"]["endpointslice.kubernetes.io/managed-by"].as_str();
    if !matches!(manager, Some("endpointslice-controller.k8s.io" | "endpointslicemirroring-controller.k8s.io")) {
        ips(object, "endpoints[].addresses[]", out);
    }
}

pub fn ingress(object: &Field<'_>, old: Option<&Value>, out: &mut Warnings) {
    if old.is_some() {
        return;
    }
    if object.annotation("kubernetes.io/ingress.class").is_set() && !object.get("spec.ingressClassName").is_set() {
        out.push(r#"annotation "kubernetes.io/ingress.class" is deprecated, please use 'spec.ingressClassName' instead"#);
    }
}

pub fn policy(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    for block in ["spec.ingress[].from[].ipBlock", "spec.egress[].to[].ipBlock"].into_iter().flat_map(|pattern| object.select(pattern)) {
        cidrs(&block, "cidr", out);
        cidrs(&block, "except[]", out);
    }
}

pub fn pod_status(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    ips(object, "status.podIPs[].ip", out);
    ips(object, "status.hostIPs[].ip", out);
}

pub fn load_balancer_status(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    for entry in object.select("status.loadBalancer.ingress[]") {
        ip(&entry, entry.get("ip").text(), out);
    }
}

pub fn ips(parent: &Field<'_>, pattern: &str, out: &mut Warnings) {
    for field in parent.select(pattern) {
        ip(&field, field.text(), out);
    }
}

fn ip(field: &Field<'_>, value: &str, out: &mut Warnings) {
    match parse_ip(value).filter(|address| address.to_string() != value) {
        Some(IpAddr::V4(address)) => out.if_set(field, format_args!(r#"non-standard IP address "{value}" is invalid: use "{address}""#)),
        Some(address) => out.if_set(field, format_args!(r#"IPv6 address "{value}" should be in RFC 5952 canonical format ("{address}")"#)),
        None => {}
    }
}

pub fn cidrs(parent: &Field<'_>, pattern: &str, out: &mut Warnings) {
    for field in parent.select(pattern) {
        cidr(&field, out);
    }
}

fn cidr(field: &Field<'_>, out: &mut Warnings) {
    /// The length of `::ffff:0:0/96`, which holds the IPv4-mapped addresses.
    const MAPPED_PREFIX: u8 = 96;
    let value = field.text();
    let Some((address_text, length_text)) = value.split_once('/') else { return };
    let (Some(address), Some((network, length))) = (parse_ip(address_text), parse_cidr(value)) else { return };
    let unmapped = network.to_canonical();
    let canonical = format!("{unmapped}/{}", if unmapped == network { length } else { length.saturating_sub(MAPPED_PREFIX) });
    let has_host_bits = address != unmapped;
    if has_host_bits {
        let bits = if network.is_ipv4() { 32 } else { 128 };
        out.if_set(field, format_args!(r#"CIDR value "{value}" is ambiguous in this context (should be "{canonical}" or "{address}/{bits}"?)"#));
    }
    if address_text.parse() != Ok(address) || length_text != length.to_string() {
        out.if_set(field, format_args!(r#"non-standard CIDR value "{value}" is invalid: use "{canonical}""#));
    } else if !has_host_bits && value != canonical {
        out.if_set(field, format_args!(r#"IPv6 CIDR value "{value}" should be in RFC 5952 canonical format ("{canonical}")"#));
    }
}
