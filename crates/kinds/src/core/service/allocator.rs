//! Addresses and ports of Services.
//!
//! Each allocation is a key of its own, compared and written in the Service's transaction: two Services cannot hold one address, and none leaks.
//! Addresses are IPAddress objects ([`super::ranges`]), ports lie below `/registry/ranges/`. A free one is picked at random, as upstream does: first from the upper part of the range, since the lower
//! part is where people choose fixed ones (KEP-3070, KEP-3668), then from the lower.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use bytes::Bytes;
use serde_json::{Value, json};
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_meta::object::Object;

use super::range::Range;
use super::ranges::Ranges;
use super::{HEADLESS, families, ranges};
use crate::framework::cluster_state::{Allocator, ApiResult, ClusterContext, Reservation};
use crate::typed;

pub(super) const PORTS: &str = "/registry/ranges/servicenodeports/";

/// The first node port that a dry run shows, unless the request names a new one. It is outside the default range.
const DRY_RUN_PORT: i32 = 32_769;

/// Random picks before the range is walked in order. A range that is half full needs two.
const RANDOM_PICKS: u32 = 64;

pub struct AddressesAndPorts;

impl Allocator for AddressesAndPorts {
    fn allocate(&self, service: &mut Value, old: Option<&Value>, cx: ClusterContext<'_>) -> ApiResult<Vec<Reservation>> {
        if let Some(old) = old {
            keep_allocated(service, old);
        }
        let held = old.map(claims).unwrap_or_default();
        let ranges = ranges::ranges(cx.network, cx.state);
        let mut picker = Picker { cx, ranges: &ranges, held: &held, taken: BTreeSet::new(), random: cx.seed };
        let mut errors = ErrorList::new();
        picker.addresses(service, old, &mut errors);
        if errors.is_empty() {
            picker.ports(service, &mut errors);
        }
        if !errors.is_empty() {
            return Err(Status::invalid(&GroupKind::new("", "Service"), service.name(), &errors).into());
        }
        let wanted = claims(service);
        let holder = Bytes::from(format!("{{\"service\":\"{}/{}\"}}", service.namespace(), service.name()));
        let acquired = wanted.difference(&held).map(|key| match ranges::address_of(key) {
            Some(address) => Reservation::AcquireObject { key: key.clone(), object: ranges::record(address, service, cx.now) },
            None => Reservation::Acquire { key: key.clone(), holder: holder.clone() },
        });
        let released = held.difference(&wanted).map(|key| Reservation::Release { key: key.clone() });
        Ok(acquired.chain(released).collect())
    }

    /// Only node ports appear in errors, for example if two ports would share one.
    fn preview(&self, service: &mut Value, old: Option<&Value>, cx: ClusterContext<'_>) -> bool {
        if let Some(old) = old {
            keep_allocated(service, old);
        }
        let held = old.map(claims).unwrap_or_default();
        Picker { cx, ranges: &Ranges::default(), held: &held, taken: BTreeSet::new(), random: cx.seed }.ports(service, &mut ErrorList::new());
        true
    }

    fn adopt(&self, service: &mut Value, cx: ClusterContext<'_>) -> ApiResult<Vec<Reservation>> {
        // It may be from the time before its cluster became dual-stack.
        let spec = &mut service["spec"];
        if spec["ipFamilyPolicy"] == "PreferDualStack" && spec["ipFamilies"].as_array().is_some_and(|families| families.len() == 1) {
            spec["ipFamilyPolicy"] = "SingleStack".into();
        }
        self.allocate(service, None, cx)
    }

    fn release(&self, old: &Value) -> Vec<Reservation> {
        claims(old).into_iter().map(|key| Reservation::Release { key }).collect()
    }
}

/// The allocation keys that a Service holds.
fn claims(service: &Value) -> BTreeSet<String> {
    let spec = &service["spec"];
    let mut keys = BTreeSet::new();
    for address in spec["clusterIPs"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        // IPv6 has several spellings.
        keys.extend(address.parse::<IpAddr>().map(|address| ranges::key(&address.to_string())));
    }
    let node_ports = spec["ports"].as_array().into_iter().flatten().map(|port| &port["nodePort"]);
    for port in node_ports.chain([&spec["healthCheckNodePort"]]).filter_map(Value::as_i64).filter(|port| *port > 0) {
        keys.insert(format!("{PORTS}{port}"));
    }
    keys
}

fn kind_of(service: &Value) -> &str {
    service["spec"]["type"].as_str().unwrap_or("ClusterIP")
}

fn needs_node_ports(service: &Value) -> bool {
    match kind_of(service) {
        "NodePort" => true,
        "LoadBalancer" => service["spec"]["allocateLoadBalancerNodePorts"].as_bool().unwrap_or(true),
        _ => false,
    }
}

fn needs_health_port(service: &Value) -> bool {
    kind_of(service) == "LoadBalancer" && service["spec"]["externalTrafficPolicy"] == "Local"
}

/// Whether an update leaves a Service that prefers two families as it is. It then keeps its one, although the cluster has since got two.
fn keeps_preference(service: &Value, old: &Value) -> bool {
    let (new, old) = (&service["spec"], &old["spec"]);
    new["ipFamilyPolicy"] == "PreferDualStack" && ["type", "ipFamilyPolicy", "clusterIPs", "ipFamilies"].iter().all(|field| new[field] == old[field])
}

/// Sets the IP families and their policy.
fn assign_families(service: &mut Value, cluster: &[&str], errors: &mut ErrorList) {
    let Ok(mut typed) = typed::from_value(service) else { return };
    errors.extend(families::assign(&mut typed, cluster));
    let spec = typed.spec.unwrap_or_default();
    service["spec"]["ipFamilies"] = json!(spec.ip_families);
    service["spec"]["ipFamilyPolicy"] = json!(spec.ip_family_policy);
}

/// What an update leaves out although it had it and still needs it.
fn keep_allocated(service: &mut Value, old: &Value) {
    let cluster = |service: &Value| kind_of(service) != "ExternalName";
    if cluster(service) && cluster(old) && service["spec"]["clusterIP"].as_str().unwrap_or("").is_empty() {
        for field in ["clusterIP", "clusterIPs"] {
            if let Some(value) = old["spec"].get(field) {
                service["spec"][field] = value.clone();
            }
        }
    }
    if needs_node_ports(service) && needs_node_ports(old) {
        let node_port = |port: &Value| numbers(port).1;
        let before: BTreeMap<Option<&str>, i64> =
            old["spec"]["ports"].as_array().into_iter().flatten().map(|port| (port["name"].as_str(), node_port(port))).collect();
        let taken: BTreeSet<i64> = service["spec"]["ports"].as_array().into_iter().flatten().map(node_port).collect();
        for port in service["spec"]["ports"].as_array_mut().into_iter().flatten().filter(|port| node_port(port) == 0) {
            let known = before.get(&port["name"].as_str()).copied().filter(|known| !taken.contains(known));
            if let Some(known) = known {
                port["nodePort"] = known.into();
            }
        }
    }
    if needs_health_port(service) && needs_health_port(old) && service["spec"]["healthCheckNodePort"].as_i64().unwrap_or(0) == 0 {
        service["spec"]["healthCheckNodePort"] = old["spec"]["healthCheckNodePort"].clone();
    }
}

struct Picker<'a> {
    cx: ClusterContext<'a>,
    ranges: &'a Ranges,
    /// What the Service holds already.
    held: &'a BTreeSet<String>,
    /// What this request took so far.
    taken: BTreeSet<String>,
    random: u64,
}

impl Picker<'_> {
    fn addresses(&mut self, service: &mut Value, old: Option<&Value>, errors: &mut ErrorList) {
        if kind_of(service) == "ExternalName" || old.is_some_and(|old| keeps_preference(service, old)) {
            return;
        }
        assign_families(service, &["IPv4", "IPv6"][..self.ranges.own.len()], errors);
        if !errors.is_empty() {
            return;
        }
        let spec = &mut service["spec"];
        let families = spec["ipFamilies"].as_array().cloned().unwrap_or_default();
        let asked_at = |index: usize| spec["clusterIPs"].get(index).or(spec.get("clusterIP").filter(|_| index == 0)).and_then(Value::as_str);
        let asked: Vec<&str> = (0..families.len().max(1)).map(|index| asked_at(index).unwrap_or("")).collect();
        let addresses: Option<Vec<String>> = if asked[0] == HEADLESS {
            Some(vec![HEADLESS.to_owned()])
        } else {
            let allocate = |(index, text): (usize, &&str)| {
                let is_ipv6 = families.get(index).is_some_and(|family| family == "IPv6");
                let own = *self.ranges.own.get(usize::from(is_ipv6))?;
                if text.is_empty() { self.pick_address(own, errors) } else { self.claim_address(text, own, &asked, errors) }
            };
            asked.iter().enumerate().map(allocate).collect()
        };
        let Some(addresses) = addresses else { return };
        spec["clusterIPs"] = json!(addresses);
        spec["clusterIP"] = json!(addresses[0]);
    }

    /// `own` is the cluster's own range of that family, and `asked` has all addresses of the request.
    fn claim_address(&mut self, text: &str, own: Range, asked: &[&str], errors: &mut ErrorList) -> Option<String> {
        let address = text.parse::<IpAddr>().ok();
        let key = ranges::key(&address.map_or_else(|| text.to_owned(), |address| address.to_string()));
        let any_range = |test: fn(&Range, IpAddr) -> bool| address.is_some_and(|address| self.ranges.ready.iter().any(|range| test(range, address)));
        let why = if self.held.contains(&key) {
            return Some(text.to_owned());
        } else if any_range(Range::is_edge) || !(self.cx.dry_run || any_range(Range::contains)) {
            "the provided network does not match the current range".to_owned()
        } else if !any_range(Range::contains) {
            // As in Kubernetes, only a dry run names the range.
            format!("the provided IP ({text}) is not in the valid range. The range of valid IPs is {own}")
        } else if !self.is_free(&key) {
            "provided IP is already allocated".to_owned()
        } else {
            self.taken.insert(key);
            return Some(text.to_owned());
        };
        errors.push(FieldError::invalid(&Path::new("spec").child("clusterIPs"), json!(asked), format!("failed to allocate IP {text}: {why}")));
        None
    }

    fn pick_address(&mut self, own: Range, errors: &mut ErrorList) -> Option<String> {
        // Nothing is searched for in a dry run; the answer shows the network's own address.
        if self.cx.dry_run {
            return Some(own.address(0).to_string());
        }
        for range in self.ranges.ready.iter().filter(|range| range.is_ipv6() == own.is_ipv6()) {
            let found = self.pick(1, range.hosts(), range.reserved(), |number| ranges::key(&range.address(number).to_string()));
            if let Some(number) = found {
                return Some(range.address(number).to_string());
            }
        }
        let why = "failed to allocate a serviceIP: range is full";
        errors.push(FieldError::internal(&Path::new("spec").child("clusterIPs"), why));
        None
    }

    fn ports(&mut self, service: &mut Value, errors: &mut ErrorList) {
        let spec = Path::new("spec");
        let ports = spec.child("ports");
        let automatic = needs_node_ports(service);
        if matches!(kind_of(service), "NodePort" | "LoadBalancer") {
            let mut by_number: BTreeSet<i64> = BTreeSet::new();
            // A port that several protocols use has one node port.
            let mut by_port: BTreeMap<i64, i64> = BTreeMap::new();
            let asked_for: Vec<(i64, i64)> = service["spec"]["ports"].as_array().into_iter().flatten().map(numbers).collect();
            for (at, (port, asked)) in asked_for.iter().copied().enumerate() {
                if asked == 0 && !automatic {
                    continue;
                }
                let item = ports.index(at);
                let path = item.child("nodePort");
                if asked != 0 && !by_number.contains(&asked) {
                    self.claim_port(asked, &path, "", errors);
                }
                let shared = by_port.get(&port).copied().or_else(|| asked_for.iter().find(|(p, n)| *p == port && *n != 0).map(|(_, n)| *n));
                let number = if asked != 0 { Some(asked) } else { shared.or_else(|| self.pick_port(&path, errors)) };
                // The first complaint is the only one, as upstream's allocator gives up there.
                if !errors.is_empty() {
                    return;
                }
                if let Some(number) = number {
                    by_number.insert(number);
                    by_port.entry(port).or_insert(number);
                    service["spec"]["ports"][at]["nodePort"] = number.into();
                }
            }
        }
        if needs_health_port(service) {
            let path = spec.child("healthCheckNodePort");
            let asked = service["spec"]["healthCheckNodePort"].as_i64().unwrap_or(0);
            if asked != 0 {
                let prefix = format!("failed to allocate requested HealthCheck NodePort {asked}: ");
                self.claim_port(asked, &path, &prefix, errors);
            } else if let Some(number) = self.pick_port(&path, errors) {
                service["spec"]["healthCheckNodePort"] = number.into();
            }
        }
    }

    fn claim_port(&mut self, port: i64, path: &Path<'_>, prefix: &str, errors: &mut ErrorList) {
        let key = format!("{PORTS}{port}");
        if self.held.contains(&key) {
            return;
        }
        let (first, last) = (self.cx.network.first_node_port, self.cx.network.last_node_port);
        // Kubernetes does not check the range in a dry run.
        if !self.cx.dry_run && !(i64::from(first)..=i64::from(last)).contains(&port) {
            let why = format!("{prefix}provided port is not in the valid range. The range of valid ports is {first}-{last}");
            errors.push(FieldError::invalid(path, json!(port), why));
        } else if self.is_free(&key) {
            self.taken.insert(key);
        } else {
            errors.push(FieldError::invalid(path, json!(port), format!("{prefix}provided port is already allocated")));
        }
    }

    fn pick_port(&mut self, path: &Path<'_>, errors: &mut ErrorList) -> Option<i64> {
        if self.cx.dry_run {
            // As in Kubernetes, a dry run counts on from the request's highest new port.
            let highest = self.taken.iter().filter_map(|key| key.strip_prefix(PORTS)?.parse::<i32>().ok()).max();
            let port = highest.map_or(DRY_RUN_PORT, |port| port.wrapping_add(1));
            self.taken.insert(format!("{PORTS}{port}"));
            return Some(port.into());
        }
        let first = u32::from(self.cx.network.first_node_port);
        let (count, reserved) = (self.cx.network.ports(), self.cx.network.reserved_ports());
        let found = self.pick(first, first + count - 1, reserved, |number| format!("{PORTS}{number}"));
        if found.is_none() {
            errors.push(FieldError::internal(path, "failed to allocate a nodePort: range is full"));
        }
        found.map(i64::from)
    }

    /// A free number in `first..=last`, the first `reserved` of them last.
    fn pick(&mut self, first: u32, last: u32, reserved: u32, key_of: impl Fn(u32) -> String) -> Option<u32> {
        let upper = first + reserved;
        for (from, to) in [(upper, last), (first, upper.saturating_sub(1))] {
            if from > to {
                continue;
            }
            let span = u64::from(to - from) + 1;
            for _ in 0..RANDOM_PICKS {
                let number = from + u32::try_from(self.next_random() % span).unwrap_or(0);
                if self.take(&key_of(number)) {
                    return Some(number);
                }
            }
            if let Some(number) = (from..=to).find(|number| self.take(&key_of(*number))) {
                return Some(number);
            }
        }
        None
    }

    fn take(&mut self, key: &str) -> bool {
        let free = self.is_free(key) && !self.held.contains(key);
        if free {
            self.taken.insert(key.to_owned());
        }
        free
    }

    fn is_free(&self, key: &str) -> bool {
        !self.taken.contains(key) && !self.cx.state.is_reserved(key)
    }

    /// SplitMix64: the request's seed makes a retry choose anew only where it must.
    fn next_random(&mut self) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.random;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }
}

/// A port's number and its node port; 0 where there is none.
fn numbers(port: &Value) -> (i64, i64) {
    let number = |field: &str| port[field].as_i64().unwrap_or(0);
    (number("port"), number("nodePort"))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;
    use crate::framework::cluster_state::ClusterState;
    use crate::framework::service_network::ServiceNetwork;
    use crate::kind::KindInfo;

    struct EmptyCluster;

    impl ClusterState for EmptyCluster {
        fn get(&self, _: &KindInfo, _: &str, _: &str) -> ApiResult<Option<Value>> {
            Ok(None)
        }

        fn list(&self, _: &KindInfo, _: &str) -> Vec<ApiResult<Value>> {
            Vec::new()
        }

        fn count(&self, _: &KindInfo, _: &str) -> usize {
            0
        }

        fn is_reserved(&self, _: &str) -> bool {
            false
        }
    }

    fn allocate(network: &ServiceNetwork, seed: u64, service: &mut Value, old: Option<&Value>) -> ApiResult<Vec<Reservation>> {
        let cx = ClusterContext { state: &EmptyCluster, namespace: "n", network, now: Default::default(), seed, dry_run: false };
        AddressesAndPorts.allocate(service, old, cx)
    }

    fn service(kind: &str) -> Value {
        json!({"metadata": {"name": "s", "namespace": "n"}, "spec": {"type": kind, "ports": [{"port": 80, "protocol": "TCP"}]}})
    }

    #[test]
    fn addresses_and_ports_come_from_the_upper_parts() {
        let network = ServiceNetwork::default();
        for seed in 0..50 {
            let mut object = service("NodePort");
            let reservations = allocate(&network, seed, &mut object, None).unwrap();
            let address: Ipv4Addr = object["spec"]["clusterIP"].as_str().unwrap().parse().unwrap();
            assert!(Range::from(&network).contains(address.into()) && address >= Ipv4Addr::new(10, 96, 1, 1), "{address}");
            let port = object["spec"]["ports"][0]["nodePort"].as_u64().unwrap();
            assert!((30_086..=32_767).contains(&port), "{port}");
            let [Reservation::AcquireObject { object: record, .. }, Reservation::Acquire { .. }] = &reservations[..] else {
                panic!("{reservations:?}")
            };
            assert_eq!(record.name(), address.to_string());
        }
    }

    #[test]
    fn an_update_keeps_and_frees() {
        let network = ServiceNetwork::default();
        let mut old = service("NodePort");
        allocate(&network, 1, &mut old, None).unwrap();
        let mut same = service("NodePort");
        let reservations = allocate(&network, 2, &mut same, Some(&old)).unwrap();
        assert_eq!(same["spec"], old["spec"]);
        assert!(reservations.is_empty());
        let mut external = json!({"metadata": {"name": "s", "namespace": "n"}, "spec": {"type": "ExternalName", "externalName": "a.b"}});
        let reservations = allocate(&network, 3, &mut external, Some(&old)).unwrap();
        assert!(matches!(reservations[..], [Reservation::Release { .. }, Reservation::Release { .. }]));
    }

    #[test]
    fn requested_node_port_is_checked_without_automatic_allocation() {
        let network = ServiceNetwork::default();
        let mut object = service("LoadBalancer");
        object["spec"]["allocateLoadBalancerNodePorts"] = false.into();
        for port in [22, -1] {
            object["spec"]["ports"][0]["nodePort"] = port.into();
            let Err(error) = allocate(&network, 1, &mut object, None) else { panic!("port {port} was allocated") };
            assert!(error.message.contains("provided port is not in the valid range"), "{}", error.message);
        }
    }

    #[test]
    fn headless_service_without_selector_gets_both_families() {
        let mut object = service("ClusterIP");
        object["spec"]["clusterIP"] = "None".into();
        allocate(&ServiceNetwork::default(), 1, &mut object, None).unwrap();
        assert_eq!(object["spec"]["ipFamilies"], json!(["IPv4", "IPv6"]));
        assert_eq!(object["spec"]["ipFamilyPolicy"], "RequireDualStack");
    }

    #[test]
    fn foreign_addresses_are_refused() {
        let network = ServiceNetwork::default();
        for address in ["10.97.0.1", "10.96.0.0"] {
            let mut object = service("ClusterIP");
            object["spec"]["clusterIP"] = address.into();
            let Err(error) = allocate(&network, 1, &mut object, None) else { panic!("{address} was allocated") };
            assert!(error.message.contains("the provided network does not match the current range"), "{}", error.message);
        }
    }
}
