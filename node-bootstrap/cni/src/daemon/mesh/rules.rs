//! The mesh's nftables rules. Pure.
//!
//! They are part of the masquerade table.

use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::{Chain, Family, Ruleset, Set};
use wheelhouse_tenant_types::mesh::MeshNode;

use super::device::PREFIX;
use crate::BRIDGE;

/// The tunnel has the pods' MTU, which leaves room for VXLAN's 50 bytes. WireGuard takes up to 80, so rules lower TCP's MSS. Larger datagrams are
/// fragmented outside the tunnel, whereas a lower MTU would lose the first one of each running pod.
const EXTRA_OVERHEAD: u32 = 30;

/// Adds the rules to `table`, which has the sets `own` and `cluster`. `mtu` is the pods', once it is known.
pub fn with_mesh_rules(
    mut table: Ruleset,
    family: Family,
    encryption: PodEncryption,
    me: &MeshNode,
    nodes: &[MeshNode],
    mtu: Option<u32>,
) -> Ruleset {
    if encryption == PodEncryption::Off {
        return table;
    }
    let (ip, tunnel) = (family.keyword(), format!("\"{PREFIX}*\""));
    let leaves = format!("oifname != \"{BRIDGE}\" oifname != {tunnel}");
    let mut chain = |name: &str, hook: &str, rules: Vec<String>| {
        table.chains.insert(format!("mesh-{name}"), Chain::base(format!("{hook}; policy accept;"), rules));
    };

    let mut forward = Vec::new();
    if encryption == PodEncryption::Required {
        // The routes of type `unreachable` do the same, but a network manager may delete them.
        forward.extend([format!("\"{BRIDGE}\""), tunnel.clone()].map(|from| format!("iifname {from} {leaves} {ip} daddr @cluster drop")));
        let arrives = format!("iifname != \"{BRIDGE}\" iifname != {tunnel} iifname != \"lo\"");
        chain("prerouting", "type filter hook prerouting priority raw", vec![format!("{arrives} {ip} saddr @cluster {ip} daddr @own drop")]);
    }
    // WireGuard checks only a packet's source, so a peer could use this node as a way into its LAN.
    forward.extend(["ct status dnat accept".to_owned(), format!("iifname {tunnel} {leaves} {ip} daddr != @site ct state new drop")]);
    chain("forward", "type filter hook forward priority filter", forward);
    // The reply must come back through this relay, and not through the other node's own tunnel.
    chain(
        "relayed",
        "type nat hook postrouting priority srcnat",
        vec![format!("{ip} saddr @cluster {ip} daddr @site {leaves} masquerade fully-random")],
    );
    // A peer's former endpoint may now be routed into the tunnel. If such a packet arrived, the peer would learn an endpoint inside the tunnel.
    chain("output", "type filter hook output priority filter", vec![format!("oifname {tunnel} udp sport {} drop", me.port)]);
    let headers = if family == Family::V4 { 40 } else { 60 };
    let segment = mtu.map(|mtu| mtu.saturating_sub(EXTRA_OVERHEAD + headers));
    let clamp = segment.map(|bytes| format!("oifname {tunnel} tcp flags & syn == syn tcp option maxseg size set {bytes}"));
    chain("segments", "type filter hook postrouting priority mangle", clamp.into_iter().collect());

    let mut site = Set::plain(format!("type {};", family.address_type()));
    let relayed = nodes.iter().filter(|node| me.is_relay && node.site == me.site).flat_map(|node| &node.internal);
    site.elements = relayed.filter(|address| Family::of(address) == family).map(|address| (address.to_string(), String::new())).collect();
    table.sets.insert("site".into(), site);
    table
}
