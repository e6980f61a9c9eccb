//! Services in a backup: intent. A load balancer belongs to the cluster that created it.

use std::net::IpAddr;

use serde_json::{Value, json};

use super::allocator::PORTS;
use super::ranges;
use crate::core::endpoints::EndpointsKind;
use crate::framework::backup::{Backup, Meaning, Rank, is_for_add_ons, names_api_server, remove};
use crate::framework::cluster_state::ApiResult;
use crate::framework::external_addresses;
use crate::framework::restore::{Present, Restore, keep};
use crate::kind::TypedKind;

/// The API server's own Services stay together with their IPAddresses.
pub const RULES: Backup = Backup::intent(Rank::Configuration)
    .except(|service| (names_api_server(service) || is_for_add_ons(service)).then_some(Meaning::Allocation))
    .detached_by(forget_load_balancer)
    .portable_by(forget_load_balancer)
    .restored_as(&RESTORE);

const RESTORE: Restore = Restore {
    collects: Some((&EndpointsKind::INFO, |service, after, name| after.is_none() && service["metadata"]["name"] == name)),
    adapt: give_up_taken,
    describe_create: describe_changes,
    describe_update: |past, _, updated| describe_changes(past, updated, false),
    ..Restore::CASCADING
};

fn forget_load_balancer(service: &mut Value) {
    if service["spec"]["type"] == "LoadBalancer" {
        service["status"] = json!({"loadBalancer": {}});
    } else if service["spec"]["type"] != "NodePort" {
        // Only its external IPs allowed this field.
        remove(service, "/spec", &["externalTrafficPolicy"]);
    }
    external_addresses::forget(service);
}

/// Removes the address and the ports that another Service has taken, so that the allocator picks others.
///
/// A Service that exists keeps its address, unless the old one is free and the user has allowed to replace it.
fn give_up_taken(service: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>> {
    let live = live.unwrap_or(&Value::Null);
    let (past, present) = (addresses(service), addresses(live));
    let is_taken = |address: &IpAddr| now.is_reserved(&ranges::key(&address.to_string()));
    let spec = &mut service["spec"];
    if past.first().is_some_and(|first| is_taken(first) || (!now.may_replace() && !present.is_empty())) {
        let source = if present.is_empty() { &Value::Null } else { &live["spec"] };
        keep(spec, source, "clusterIP");
        keep(spec, source, "clusterIPs");
        match present[..] {
            [] => {}
            [first] if first.is_ipv6() == past[0].is_ipv6() => {
                let second = past.get(1).filter(|second| !is_taken(second));
                spec["clusterIPs"].as_array_mut().into_iter().for_each(|list| list.extend(second.map(|second| json!(second))));
            }
            // Only this policy gives up the second address.
            [first, _] if first.is_ipv6() == past[0].is_ipv6() && spec["ipFamilyPolicy"] == "SingleStack" => drop_second_address(spec),
            [first, _] if first.is_ipv6() == past[0].is_ipv6() => keep(spec, source, "ipFamilies"),
            _ => ["ipFamilies", "ipFamilyPolicy"].into_iter().for_each(|field| keep(spec, source, field)),
        }
    } else if past.get(1).is_some_and(is_taken) {
        drop_second_address(spec);
    }

    let own: Vec<u64> = node_ports(live).flatten().collect();
    let is_foreign = |port: &Value| port.as_u64().is_some_and(|port| !own.contains(&port) && now.is_reserved(&format!("{PORTS}{port}")));
    if is_foreign(&service["spec"]["healthCheckNodePort"]) {
        keep(&mut service["spec"], &live["spec"], "healthCheckNodePort");
    }
    for port in service["spec"].get_mut("ports").and_then(Value::as_array_mut).into_iter().flatten() {
        if is_foreign(&port["nodePort"]) {
            remove(port, "", &["nodePort"]);
        }
    }
    Ok(None)
}

fn drop_second_address(spec: &mut Value) {
    spec["clusterIPs"].as_array_mut().into_iter().for_each(|list| list.truncate(1));
}

/// Names the address and the ports that differ from those of `past`. Those that a dry run has allocated are made up.
fn describe_changes(past: &Value, restored: &Value, is_made_up: bool) -> Vec<String> {
    let describe = |what: &str, old: String, new: Option<String>| match new.filter(|_| !is_made_up) {
        Some(new) => format!("its {what} is {new} instead of {old}"),
        None => format!("its {what} {old} is taken, so it gets another"),
    };
    let mut notes = Vec::new();
    let now = addresses(restored);
    for (index, old) in addresses(past).iter().enumerate().filter(|(_, old)| !now.contains(old)) {
        notes.push(describe("cluster IP", old.to_string(), now.get(index).map(IpAddr::to_string)));
    }
    for (old, new) in node_ports(past).zip(node_ports(restored)).filter(|(old, new)| old != new) {
        notes.extend(old.map(|old| describe("node port", old.to_string(), new.map(|new| new.to_string()))));
    }
    notes
}

/// Empty for a headless Service and for an ExternalName.
fn addresses(service: &Value) -> Vec<IpAddr> {
    let spec = &service["spec"];
    [&spec["clusterIP"], &spec["clusterIPs"][1]].into_iter().map_while(|address| address.as_str()?.parse().ok()).collect()
}

/// One item for the health check and one for each port.
fn node_ports(service: &Value) -> impl Iterator<Item = Option<u64>> {
    let ports = service["spec"]["ports"].as_array().into_iter().flatten().map(|port| &port["nodePort"]);
    [&service["spec"]["healthCheckNodePort"]].into_iter().chain(ports).map(Value::as_u64)
}
