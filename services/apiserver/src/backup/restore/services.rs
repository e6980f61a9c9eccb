//! A Service returns with its cluster IP and node ports if they are free, and otherwise gets new ones.

use std::net::Ipv4Addr;

use serde_json::Value;
use wheelhouse_mvcc::Snapshot;

use super::rules::{keep, remove};

/// The keys that the allocator of Services reserves.
const ADDRESSES: &str = "/registry/networking.k8s.io/ipaddresses/";
const NODE_PORTS: &str = "/registry/ranges/servicenodeports/";

/// Removes the address and the ports that another Service has taken, so that the allocator picks others.
///
/// A Service that exists keeps its address, unless the old one is free and the user has allowed to `replace` it.
pub fn give_up_taken(service: &mut Value, live: Option<&Value>, replace: bool, now: &Snapshot) {
    let is_taken = |prefix: &str, what: &dyn std::fmt::Display| now.get(format!("{prefix}{what}").as_bytes()).is_some();
    let live = live.unwrap_or(&Value::Null);
    if let Some(address) = address(service)
        && (is_taken(ADDRESSES, &address) || (!replace && self::address(live).is_some()))
    {
        let source = if self::address(live).is_some() { &live["spec"] } else { &Value::Null };
        keep(&mut service["spec"], source, "clusterIP");
        keep(&mut service["spec"], source, "clusterIPs");
    }

    let own: Vec<u64> = node_ports(live).flatten().collect();
    let is_foreign = |port: &Value| port.as_u64().is_some_and(|port| !own.contains(&port) && is_taken(NODE_PORTS, &port));
    if is_foreign(&service["spec"]["healthCheckNodePort"]) {
        keep(&mut service["spec"], &live["spec"], "healthCheckNodePort");
    }
    for port in service["spec"].get_mut("ports").and_then(Value::as_array_mut).into_iter().flatten() {
        if is_foreign(&port["nodePort"]) {
            remove(port, "nodePort");
        }
    }
}

/// Names the address and the ports that differ from those of `past`. Those that a dry run has allocated are made up.
pub fn describe_changes(past: &Value, restored: &Value, is_made_up: bool) -> Vec<String> {
    let describe = |what: &str, old: String, new: Option<String>| match new.filter(|_| !is_made_up) {
        Some(new) => format!("its {what} is {new} instead of {old}"),
        None => format!("its {what} {old} is taken, so it gets another"),
    };
    let mut notes = Vec::new();
    if let Some(old) = address(past).filter(|old| address(restored) != Some(*old)) {
        notes.push(describe("cluster IP", old.to_string(), address(restored).map(|new| new.to_string())));
    }
    for (old, new) in node_ports(past).zip(node_ports(restored)).filter(|(old, new)| old != new) {
        notes.extend(old.map(|old| describe("node port", old.to_string(), new.map(|new| new.to_string()))));
    }
    notes
}

/// `None` for a headless Service and for an ExternalName.
fn address(service: &Value) -> Option<Ipv4Addr> {
    service["spec"]["clusterIP"].as_str()?.parse().ok()
}

/// One item for the health check and one for each port.
fn node_ports(service: &Value) -> impl Iterator<Item = Option<u64>> {
    let ports = service["spec"]["ports"].as_array().into_iter().flatten().map(|port| &port["nodePort"]);
    [&service["spec"]["healthCheckNodePort"]].into_iter().chain(ports).map(Value::as_u64)
}
