//! The machine's own routes, which the pod network must neither replace nor hide.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde_json::Value;
use wheelhouse_base::cidr::parse_or_address;
use wheelhouse_net::Cidr;
use wheelhouse_net::program::ProgramError;

use crate::BRIDGE;
use crate::daemon::fabric::{PROTOCOL, TUNNEL};
use crate::daemon::mesh;
use crate::programs::Programs;

/// Of a route that must not replace one of the machine's to the same destination.
pub const LOW_PRIORITY: &str = "metric 4087";

/// The type of a fence. With `-N`, some versions of `ip` print its number.
const UNREACHABLE: [&str; 2] = ["7", "unreachable"];

/// A route of the main table that this crate did not write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub destination: Cidr,
    /// Empty for a route such as a blackhole.
    pub device: String,
    /// The destination is on a link of this machine.
    is_connected: bool,
}

/// The main table.
#[derive(Default)]
pub struct Routes {
    /// The routes to other nodes, spelt as in [`super::fabric::Fabric::routes`].
    pub ours: BTreeMap<Cidr, String>,
    /// The destinations of our routes of type `unreachable`.
    pub fences: BTreeSet<Cidr>,
    foreign: Vec<Route>,
}

impl Routes {
    pub fn read(here: &Programs) -> Result<Self, ProgramError> {
        let mut routes = Self::default();
        for family in ["-4", "-6"] {
            // Numeric, because a distribution may have a name for our protocol number.
            routes.extend(&here.ip_query(&[family, "-N", "route", "show"])?.unwrap_or_default());
        }
        Ok(routes)
    }

    fn extend(&mut self, shown: &Value) {
        let protocol = PROTOCOL.to_string();
        for route in shown.as_array().into_iter().flatten() {
            // `ip` prints a route to one address without a prefix length.
            let Some(destination) = route["dst"].as_str().and_then(parse_or_address).map(Cidr::from) else { continue };
            let (device, gateway) = (route["dev"].as_str().unwrap_or_default(), route["gateway"].as_str());
            let is_our_device = [BRIDGE, TUNNEL].contains(&device) || device.starts_with(mesh::PREFIX);
            if route["protocol"] != protocol.as_str() {
                let is_connected = gateway.is_none() && !device.is_empty();
                self.foreign.extend((!is_our_device).then(|| Route { destination, device: device.to_owned(), is_connected }));
            } else if UNREACHABLE.iter().any(|spelling| route["type"] == *spelling) {
                self.fences.insert(destination);
            } else {
                let mut words: Vec<&str> = gateway.into_iter().flat_map(|gateway| ["via", gateway]).collect();
                words.extend(["dev", device].into_iter().filter(|_| is_our_device));
                words.extend(route["flags"].as_array().into_iter().flatten().filter_map(Value::as_str));
                words.extend((device == BRIDGE).then_some(LOW_PRIORITY));
                self.ours.insert(destination, words.join(" "));
            }
        }
    }

    /// Whether the machine has a route to this address apart from its default route.
    pub fn leads_to(&self, address: &IpAddr) -> bool {
        // A VPN takes over the default route with two halves.
        self.foreign.iter().any(|route| route.destination.length() > 1 && route.destination.contains(address))
    }

    /// Lines of `ip` after which `ranges` are unreachable, unless a narrower route leads into them.
    pub fn fence_lines(&self, ranges: &[Cidr]) -> String {
        let missing = ranges.iter().filter(|range| !self.fences.contains(range));
        missing.map(|range| format!("route replace unreachable {range} {LOW_PRIORITY} proto {PROTOCOL}\n")).collect()
    }

    /// Lines of `ip` that remove the fences around all but `ranges`.
    pub fn unfence_lines(&self, ranges: &[Cidr]) -> String {
        let surplus = self.fences.iter().filter(|range| !ranges.contains(range));
        surplus.map(|range| format!("route del unreachable {range} proto {PROTOCOL}\n")).collect()
    }

    /// Takes the routes that are already right out of `wanted`, and returns the destinations of our other routes.
    ///
    /// To write a right route again would replace one that the machine has put in its place since this table was read.
    pub fn without_unchanged(self, wanted: &mut BTreeMap<Cidr, String>) -> BTreeSet<Cidr> {
        let mut others = self.ours;
        wanted.retain(|destination, way| others.get(destination) != Some(way) || others.remove(destination).is_none());
        others.into_keys().collect()
    }

    /// The route that one to a node's `pods` would replace or hide. A route that is wider than the pod range, such as a VPN's to 10.0.0.0/8, yields.
    pub fn conflict(&self, pods: &Cidr, pod_ranges: &[Cidr]) -> Option<&Route> {
        let covers = |outer: &Cidr, inner: &Cidr| outer.length() <= inner.length() && outer.contains(&inner.first());
        let is_lan_in_range = |route: &Route| route.is_connected && pod_ranges.iter().any(|range| covers(range, &route.destination));
        self.foreign.iter().find(|route| route.destination == *pods || (covers(&route.destination, pods) && is_lan_in_range(route)))
    }
}

impl std::fmt::Display for Route {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "this machine's own route to {}", self.destination)?;
        if self.device.is_empty() { Ok(()) } else { write!(f, " on {}", self.device) }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_lan_in_the_pod_range_or_an_equal_route_conflicts_and_a_wider_route_does_not() {
        let mut routes = Routes::default();
        routes.extend(&json!([
            {"dst": "default", "gateway": "10.0.0.1", "dev": "eth0"},
            {"dst": "10.0.0.0/8", "dev": "eth0", "protocol": "2"},
            {"dst": "10.244.0.0/16", "gateway": "10.0.0.1", "dev": "eth0"},
            {"dst": "10.244.0.0/24", "dev": BRIDGE, "protocol": "2"},
            {"dst": "10.244.1.0/24", "gateway": "10.0.0.2", "dev": "eth0", "protocol": "87"},
            {"dst": "10.244.2.0/24", "gateway": "10.0.0.9", "dev": "tun0"},
            {"dst": "10.244.16.0/20", "dev": "eth1", "protocol": "2"},
        ]));
        let conflict = |third: u8| {
            let pods = format!("10.244.{third}.0/24").parse().unwrap();
            routes.conflict(&pods, &["10.244.0.0/16".parse().unwrap()]).map(|route| route.device.as_str())
        };
        assert_eq!([0, 1, 2, 3, 17].map(conflict), [None, None, Some("tun0"), None, Some("eth1")]);
        assert_eq!(routes.without_unchanged(&mut BTreeMap::new()), ["10.244.1.0/24".parse().unwrap()].into());
    }

    #[test]
    fn routes_to_single_addresses_and_fences_are_recognised() {
        let cidr = |text: &str| text.parse::<Cidr>().unwrap();
        let mut routes = Routes::default();
        routes.extend(&json!([
            {"dst": "172.16.0.3", "dev": "wheelhousewgABC", "protocol": "87", "flags": []},
            {"type": "7", "dst": "10.244.0.0/16", "protocol": "87", "flags": []},
            {"type": "7", "dst": "fd00::/48", "dev": "lo", "protocol": "87", "flags": []},
            {"dst": "192.168.7.7", "gateway": "192.0.2.1", "dev": "eth0"},
            {"dst": "128.0.0.0/1", "dev": "tun0"},
        ]));
        assert_eq!(routes.ours, [(cidr("172.16.0.3/32"), "dev wheelhousewgABC".to_owned())].into());
        let ranges = [cidr("10.244.0.0/16"), cidr("10.8.0.0/16")];
        assert_eq!(routes.fence_lines(&ranges), "route replace unreachable 10.8.0.0/16 metric 4087 proto 87\n");
        assert_eq!(routes.unfence_lines(&ranges), "route del unreachable fd00::/48 proto 87\n");
        assert_eq!([[192, 168, 7, 7], [172, 16, 0, 3]].map(|address| routes.leads_to(&address.into())), [true, false]);
    }

    #[test]
    fn a_route_of_our_protocol_on_another_device_is_surplus_and_not_a_fence() {
        let mut routes = Routes::default();
        routes.extend(&json!([{"dst": "10.244.5.0/24", "dev": "eth0", "protocol": "87", "flags": []}]));
        assert_eq!(routes.unfence_lines(&[]), "");
        assert_eq!(routes.without_unchanged(&mut BTreeMap::new()), ["10.244.5.0/24".parse().unwrap()].into());
    }

    #[test]
    fn only_routes_that_are_missing_or_differ_are_written() {
        let pods = |third: u8| format!("10.244.{third}.0/24").parse::<Cidr>().unwrap();
        let mut routes = Routes::default();
        routes.extend(&json!([
            {"dst": "10.244.1.0/24", "gateway": "192.0.2.1", "dev": "eth0", "protocol": "87", "flags": []},
            {"dst": "10.244.2.0/24", "gateway": "10.244.2.0", "dev": TUNNEL, "protocol": "87", "flags": ["onlink"]},
            {"dst": "10.244.3.0/24", "gateway": "192.0.2.99", "dev": "eth0", "protocol": "87", "flags": []},
            {"dst": "10.244.4.0/24", "gateway": "192.0.2.4", "dev": "eth0", "protocol": "87", "flags": ["linkdown"]},
            {"dst": "10.244.9.0/24", "gateway": "192.0.2.9", "dev": "eth0", "protocol": "87", "flags": []},
        ]));
        let mut wanted = BTreeMap::from([1, 3, 4, 5].map(|third| (pods(third), format!("via 192.0.2.{third}"))));
        wanted.insert(pods(2), format!("via 10.244.2.0 dev {TUNNEL} onlink"));
        assert_eq!(routes.without_unchanged(&mut wanted), [3, 4, 9].map(pods).into());
        assert_eq!(Vec::from_iter(wanted.into_keys()), [3, 4, 5].map(pods));
    }
}
