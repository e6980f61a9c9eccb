//! Finds the machine's own networks that lie in a range of the cluster.

use std::net::IpAddr;

use serde_json::Value;
use wheelhouse_cni::Programs;
use wheelhouse_kinds::fleet::cluster::pod_ranges::DEFAULT_ADDITIONAL_POD_CIDRS;
use wheelhouse_net::Cidr;

use crate::layout::{Layout, NodeFile};
use crate::network::ClusterNetwork;

/// The ranges that a cluster uses first, unless it was created with others.
const DEFAULT_PODS: &str = "10.244.0.0/16";
const DEFAULT_SERVICES: &str = "10.96.0.0/16";
/// The starts of the names of the node's own interfaces.
const OWN_INTERFACES: [&str; 2] = ["wheelhouse", "dummy-wh-"];

#[derive(Debug, PartialEq, Eq)]
pub struct Overlap {
    pub message: String,
    /// The machine would lose its own address or network. Otherwise it loses only a part of a wider network, or the range is not in use yet.
    pub is_fatal: bool,
}

/// For a machine that joins. Another CNI plugin or kube-proxy gives interfaces addresses in its own ranges, so those are left out.
pub fn of_node(layout: &Layout, file: &NodeFile, network: &ClusterNetwork) -> Vec<Overlap> {
    let mut network = network.clone();
    if !layout.attaches_pods(file) {
        network.pods.clear();
        network.spare_pods.clear();
    }
    if file.network.no_kube_proxy {
        network.services.clear();
    }
    find(&interfaces(), &network)
}

/// For `check`, which cannot read the cluster's ranges before the join.
pub fn warning(layout: &Layout) -> Option<String> {
    let (overlaps, scope) = match (layout.read(), ClusterNetwork::kept(layout)) {
        (Ok(file), Some(network)) => (of_node(layout, &file, &network), ""),
        _ => {
            let defaults = ClusterNetwork {
                pods: vec![DEFAULT_PODS.into()],
                spare_pods: DEFAULT_ADDITIONAL_POD_CIDRS.map(str::to_owned).into(),
                services: vec![DEFAULT_SERVICES.into()],
                ..ClusterNetwork::default()
            };
            (find(&interfaces(), &defaults), "in a cluster with the default ranges, ")
        }
    };
    overlaps.first().map(|overlap| format!("{scope}{}", overlap.message))
}

/// Among the machine's own interfaces, apart from the loopback.
pub fn largest_mtu() -> Option<u64> {
    let is_own = |link: &&Value| link["link_type"] != "loopback" && link["master"] != wheelhouse_cni::BRIDGE && !is_of_the_node(link);
    interfaces().as_array()?.iter().filter(is_own).filter_map(|link| link["mtu"].as_u64()).max()
}

fn is_of_the_node(interface: &Value) -> bool {
    interface["ifname"].as_str().is_some_and(|name| OWN_INTERFACES.iter().any(|own| name.starts_with(own)))
}

fn interfaces() -> Value {
    Programs::here().ip_query(&["addr", "show"]).unwrap_or_default().unwrap_or_default()
}

/// `interfaces` is the output of `ip -j addr show`.
fn find(interfaces: &Value, network: &ClusterNetwork) -> Vec<Overlap> {
    let ranges = [("pod", &network.pods, true), ("Service", &network.services, true), ("pod", &network.spare_pods, false)];
    let mut overlaps = Vec::new();
    for (name, address, own) in networks(interfaces) {
        for (kind, range, is_in_use) in ranges.iter().flat_map(|(kind, ranges, is_in_use)| ranges.iter().map(move |range| (kind, range, is_in_use))) {
            let Ok(range) = range.parse::<Cidr>() else { continue };
            if range.contains(&address) || own.contains(&range.first()) {
                let message = format!("the network {own} on {name} overlaps the {kind} range {range}");
                overlaps.push(Overlap { message, is_fatal: *is_in_use && range.contains(&address) });
            }
        }
    }
    overlaps
}

fn networks(interfaces: &Value) -> Vec<(&str, IpAddr, Cidr)> {
    let mut networks = Vec::new();
    for interface in interfaces.as_array().into_iter().flatten() {
        let Some(name) = interface["ifname"].as_str().filter(|_| !is_of_the_node(interface)) else { continue };
        networks.extend(interface["addr_info"].as_array().into_iter().flatten().filter_map(|info| {
            let address = info["local"].as_str()?;
            Some((name, address.parse().ok()?, format!("{address}/{}", info["prefixlen"]).parse().ok()?))
        }));
    }
    networks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_in_a_range_that_is_in_use_is_fatal_and_other_overlaps_are_not() {
        let network = ClusterNetwork {
            pods: vec![DEFAULT_PODS.into()],
            spare_pods: vec!["172.16.0.0/12".into()],
            services: vec!["100.64.0.0/16".into()],
            ..ClusterNetwork::default()
        };
        let found = |name: &str, address: &str, length: u8| {
            find(&serde_json::json!([{"ifname": name, "addr_info": [{"local": address, "prefixlen": length}]}]), &network).pop()
        };
        let message = "the network 10.244.7.0/24 on eth0 overlaps the pod range 10.244.0.0/16".to_owned();
        assert_eq!(found("eth0", "10.244.7.11", 24), Some(Overlap { message, is_fatal: true }));
        for (name, address, length, expected) in [
            ("tailscale0", "100.64.0.7", 32, Some(true)),
            ("eth0", "10.0.0.7", 8, Some(false)),
            ("docker0", "172.17.0.1", 16, Some(false)),
            ("eth0", "10.245.0.7", 16, None),
            ("wheelhouse0", "10.244.0.1", 24, None),
        ] {
            assert_eq!(found(name, address, length).map(|overlap| overlap.is_fatal), expected, "{address}");
        }
    }
}
