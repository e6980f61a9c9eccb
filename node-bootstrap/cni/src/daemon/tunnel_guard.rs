//! Accepts the tunnel's packets only from Nodes' addresses.
//!
//! The rules are part of the masquerade table.

use wheelhouse_net::{Chain, Family, Ruleset, Set};

use super::fabric::{NodeNetwork, PORT, VNI};
use crate::BRIDGE;

/// Adds the rules to `table`. Other VXLAN networks on the same port are left alone.
pub(super) fn with_tunnel_guard<'a>(mut table: Ruleset, family: Family, nodes: impl IntoIterator<Item = &'a NodeNetwork>) -> Ruleset {
    let mut senders = Set::plain(format!("type {};", family.address_type()));
    let addresses = nodes.into_iter().flat_map(|node| &node.addresses).filter(|address| Family::of(address) == family);
    senders.elements = addresses.map(|address| (address.to_string(), String::new())).collect();
    table.sets.insert("nodes".into(), senders);

    let ip = family.keyword();
    // Masquerading would give a pod's packet its node's address.
    let from_pods = format!("iifname \"{BRIDGE}\" {ip} daddr @nodes");
    for (hook, stranger) in [("input", format!("{ip} saddr != @nodes")), ("forward", from_pods)] {
        // The network's identifier begins 12 bytes after the UDP header does.
        let rule = format!("udp dport {PORT} @th,96,24 {VNI} {stranger} drop");
        table.chains.insert(format!("tunnel-{hook}"), Chain::base(format!("type filter hook {hook} priority filter; policy accept;"), [rule]));
    }
    table
}
