//! Turns the paths to other nodes into WireGuard's peers and the routes into the tunnel. Pure.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::{IpAddr, SocketAddr};

use wheelhouse_net::Cidr;
use wheelhouse_tenant_types::mesh::{Mesh, MeshNode, Path, is_public};

/// A peer of the WireGuard interface.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Peer {
    /// `None` for a peer behind NAT, whose address WireGuard learns from its packets.
    pub endpoint: Option<SocketAddr>,
    /// WireGuard sends these destinations to the peer, and accepts only these sources from it.
    pub allowed: BTreeSet<Cidr>,
    /// This node must keep the way open, because the peer cannot dial it.
    pub keeps_alive: bool,
    /// The peer's own address in the tunnel.
    pub address: Option<IpAddr>,
}

/// By public key.
pub type Peers = BTreeMap<String, Peer>;

/// `is_local` says whether an address means something else on this machine, so that no node's address may take its route.
pub fn peers<'a>(mesh: &Mesh<'a>, me: &MeshNode, nodes: &'a [MeshNode], is_local: impl Fn(&IpAddr) -> bool) -> Peers {
    let mut holders: HashMap<IpAddr, u32> = HashMap::new();
    for address in nodes.iter().flat_map(|node| &node.internal) {
        *holders.entry(*address).or_default() += 1;
    }
    // A route to an endpoint would lead the tunnel into itself.
    for endpoint in nodes.iter().flat_map(|node| &node.endpoints) {
        holders.remove(&endpoint.ip());
    }
    let is_routable = |address: &&IpAddr| holders.get(address) == Some(&1) && !is_public(address) && !is_local(address);

    let mut peers = Peers::new();
    for node in nodes.iter().filter(|node| node.name != me.name) {
        let path = mesh.path(me, node);
        let (carrier, endpoint) = match path {
            Path::Inside(at) | Path::Dials(at) | Path::LastResort(at) => (node, Some(at)),
            Path::IsDialled(_) => (node, None),
            Path::Relayed(relay) => (relay, None),
            _ => continue,
        };
        let peer = peers.entry(carrier.key.clone().unwrap_or_default()).or_default();
        peer.allowed.extend(node.pod_cidrs.iter().copied().map(Cidr::from));
        if node.site != me.site && !matches!(path, Path::LastResort(_)) {
            peer.allowed.extend(node.internal.iter().filter(is_routable).map(|address| Cidr::from(*address)));
        }
        if carrier.name == node.name {
            peer.endpoint = endpoint;
            peer.address = node.pod_cidrs.first().map(|cidr| cidr.network());
            peer.keeps_alive = match path {
                // A firewall in front of a global IPv6 address opens only from inside.
                Path::Dials(at) => at.is_ipv6() || node.dials(me).is_none(),
                // Nodes that lack their site's label may still have NAT between them.
                Path::Inside(at) => is_public(&at.ip()) && !me.internal.iter().any(is_public),
                _ => false,
            };
        }
    }
    peers
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
    use wheelhouse_tenant_types::mesh::{ENDPOINT, KEY, RELAY, SITE};

    use super::*;

    fn key(number: usize) -> String {
        format!("B{number:041}A=")
    }

    /// Node 0 is the relay.
    fn nodes<S: AsRef<str>>(rows: impl IntoIterator<Item = (S, S, S)>) -> Vec<MeshNode> {
        let node = |(number, (site, address, endpoint)): (usize, (S, S, S))| {
            let labels = json!({SITE: site.as_ref(), RELAY: (number == 0).to_string()});
            let object = json!({
                "metadata": {"name": format!("n{number}"), "labels": labels, "annotations": {KEY: key(number), ENDPOINT: endpoint.as_ref()}},
                "spec": {"podCIDR": format!("10.{}.{}.0/24", 128 + number / 256, number % 256)},
                "status": {"addresses": [{"type": "InternalIP", "address": address.as_ref()}]},
            });
            MeshNode::of(&serde_json::from_value(object).unwrap())
        };
        rows.into_iter().enumerate().map(node).collect()
    }

    fn planned(nodes: &[MeshNode], me: usize) -> Peers {
        let mesh = Mesh::new(PodEncryption::Required, nodes, &["10.128.0.0/9".parse().unwrap()]);
        peers(&mesh, &nodes[me], nodes, |address| "192.168.1.0/24".parse::<Cidr>().unwrap().contains(address))
    }

    fn shown(nodes: &[MeshNode], me: usize) -> Vec<String> {
        let line = |peer: Peer| {
            let allowed: Vec<String> = peer.allowed.iter().map(Cidr::to_string).collect();
            let endpoint = peer.endpoint.map_or("learned".to_owned(), |endpoint| endpoint.to_string());
            format!("{endpoint}{}: {}", if peer.keeps_alive { " kept alive" } else { "" }, allowed.join(" "))
        };
        planned(nodes, me).into_values().map(line).collect()
    }

    #[test]
    fn the_relay_carries_the_addresses_of_nodes_behind_other_nats() {
        let nodes =
            nodes([("cloud", "10.0.0.1", "203.0.113.7:51820"), ("a", "192.168.1.10", ""), ("a", "192.168.1.11", ""), ("b", "172.16.0.3", "")]);
        let expected = ["203.0.113.7:51820 kept alive: 10.0.0.1/32 10.128.0.0/24 10.128.3.0/24 172.16.0.3/32", "192.168.1.11:51820: 10.128.2.0/24"];
        assert_eq!(shown(&nodes, 1), expected);
        assert_eq!(shown(&nodes, 0)[2], "learned: 10.128.3.0/24 172.16.0.3/32");
    }

    #[test]
    fn an_address_that_is_public_shared_local_or_an_endpoint_is_not_routed() {
        let others = [
            ("b", "172.16.0.3", ""),
            ("c", "172.16.0.3", ""),
            ("d", "192.168.1.77", ""),
            ("e", "10.0.0.5", "10.0.0.5:51820"),
            ("f", "172.16.0.1", ""),
        ];
        let nodes = nodes([("cloud", "203.0.113.7", ""), ("a", "172.16.0.1", "")].into_iter().chain(others));
        let routed: Vec<Cidr> = planned(&nodes, 1).into_values().flat_map(|peer| peer.allowed).collect();
        assert!(routed.len() == 6 && routed.iter().all(|cidr| cidr.length() == 24), "{routed:?}");
    }

    #[test]
    fn a_node_without_a_site_keeps_the_way_to_a_public_one_open() {
        let nodes = nodes([("", "203.0.113.7", ""), ("", "172.16.0.1", "")]);
        assert_eq!([shown(&nodes, 1), shown(&nodes, 0)], [["203.0.113.7:51820 kept alive: 10.128.0.0/24"], ["172.16.0.1:51820: 10.128.1.0/24"]]);
    }

    #[test]
    fn five_thousand_sites_go_through_one_peer() {
        let endpoint = |number| if number == 0 { "203.0.113.7:51820" } else { "" }.to_owned();
        let nodes = nodes((0..5000).map(|number| (format!("s{number}"), format!("172.16.{}.{}", number / 250, number % 250 + 1), endpoint(number))));
        let started = std::time::Instant::now();
        let (of_a_site, of_the_relay) = (planned(&nodes, 1), planned(&nodes, 0));
        eprintln!("two plans took {:?}", started.elapsed());
        assert_eq!((of_a_site.len(), of_a_site[&key(0)].allowed.len(), of_the_relay.len()), (1, 2 * 4999, 4999));
    }
}
