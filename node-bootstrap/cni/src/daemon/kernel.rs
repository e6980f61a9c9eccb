//! Brings a plan to the kernel, and the runtime's configuration to its directory.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::IpAddr;

use serde_json::{Value, json};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::program::ProgramError;
use wheelhouse_net::{Chain, Cidr, Family, Ruleset, Set};
use wheelhouse_runtime::files;

use crate::BRIDGE;
use crate::daemon::fabric::{self, Fabric, NodeNetwork, PROTOCOL, TUNNEL};
use crate::daemon::mesh::{self, Facts, Outcome, Settings, Tunnel};
use crate::daemon::own_routes::{LOW_PRIORITY, Routes};
use crate::daemon::{Config, NetworkError, conflist, firewall, mtu};
use crate::plugin::{HOST_PORTS, HOST_PREFIX, ensure_bridge, forward_ipv6, is_host_interface, port_lines};
use crate::programs::Programs;

/// The table that hides pods' addresses from the outside.
const TABLE: &str = "wheelhouse-masquerade";

/// First in the runtime's order of configurations.
pub const FILE: &str = "05-wheelhouse.conflist";

/// What leaves the cluster carries the node's address; what stays does not.
pub fn masquerade(family: Family, own: &[Cidr], cluster: &[Cidr]) -> Ruleset {
    let (ip, address) = (family.keyword(), family.address_type());
    let mut table = Ruleset::new(format!("{ip} {TABLE}"));
    for (name, cidrs) in [("own", own), ("cluster", cluster)] {
        let mut set = Set::plain(format!("type {address}; flags interval;"));
        set.elements = cidrs.iter().filter(|cidr| cidr.family() == family).map(|cidr| (cidr.to_string(), String::new())).collect();
        table.sets.insert(name.into(), set);
    }
    // Multicast has no place to answer to.
    let multicast = if family == Family::V4 { "224.0.0.0/4" } else { "ff00::/8" };
    let rule = format!("{ip} saddr @own {ip} daddr != @cluster {ip} daddr != {multicast} masquerade fully-random");
    table.chains.insert("postrouting".into(), Chain::base("type nat hook postrouting priority srcnat; policy accept;", [rule]));
    table
}

/// The result of [`apply`].
pub struct Applied {
    /// For new pods.
    pub mtu: u32,
    /// A sentence for each pod CIDR that one of the machine's own routes is in the way of.
    pub conflicts: Vec<String>,
    /// The nodes of those pod CIDRs.
    pub unrouted: Vec<String>,
    pub mesh: Outcome,
}

/// The pod ranges that must be unreachable except through the mesh.
fn fenced(pod_ranges: &[Cidr], settings: &Settings) -> Vec<Cidr> {
    let has_ipv6 = has_ipv6();
    let is_fenced = |range: &&Cidr| settings.encryption == PodEncryption::Required && (has_ipv6 || range.family() == Family::V4);
    pod_ranges.iter().filter(is_fenced).copied().collect()
}

/// Needs no Nodes, so that after a reboot nothing leaves in plain text before they are listed.
pub fn fence(pod_ranges: &[Cidr], settings: &Settings) -> Result<(), ProgramError> {
    let (here, ranges) = (Programs::here(), fenced(pod_ranges, settings));
    if ranges.is_empty() { Ok(()) } else { here.ip(&Routes::read(&here)?.fence_lines(&ranges)) }
}

/// A machine without IPv6 may be a node of a cluster that has become dual-stack. It would refuse the routes to the other nodes' IPv6 pods.
fn has_ipv6() -> bool {
    std::fs::read_to_string("/proc/sys/net/ipv6/conf/default/disable_ipv6").is_ok_and(|value| value.trim() == "0")
}

/// Makes bridge, tunnel and routes what `me` and `others` ask for, except where they would take over a route of the machine.
pub fn apply(me: &NodeNetwork, others: &[NodeNetwork], config: &Config, facts: &Facts<'_>, tunnel: &mut Tunnel) -> Result<Applied, NetworkError> {
    let here = Programs::here();
    let routes = Routes::read(&here)?;
    let fenced = fenced(&config.cluster_cidrs, facts.settings);
    here.ip(&routes.fence_lines(&fenced))?;
    let conflict = |node: &NodeNetwork, pods: &Cidr| {
        routes.conflict(pods, &config.cluster_cidrs).map(|route| format!("the pod CIDR {pods} of node {} overlaps {route}", node.name))
    };
    let shown = here.ip_query(&["addr", "show"])?.unwrap_or_default();
    // A bridge that was there first stays, with its pods.
    let has_gateway = |pods: &&Cidr| links(&shown, Some(BRIDGE), &Vec::from_iter(pods.gateway())).contains(*pods);
    if let Some(conflict) = me.pod_cidrs.iter().filter(|pods| !has_gateway(pods)).find_map(|pods| conflict(me, pods)) {
        // With the configuration of an earlier boot, the plugin would create the bridge.
        let _ = std::fs::remove_file(config.cni_directory.join(FILE));
        return Err(NetworkError::Overlap(conflict));
    }
    let mtu = mtu::choose(config.mtu, me, &shown);
    let mut mesh = tunnel.sync(facts, &shown, mtu, |address| routes.leads_to(address));
    let plain: Vec<NodeNetwork> = others.iter().filter(|node| !mesh.not_plain.contains(&node.name)).cloned().collect();
    let mut fabric = fabric::plan(me, &plain, &links(&shown, None, &me.addresses), config.routing);
    // A relay that joined before its cluster became dual-stack has no IPv6 pods, and must still forward the others' traffic.
    let relays_ipv6 = facts.me.is_relay && mesh.routes.keys().any(|destination| destination.family() == Family::V6);
    fabric.routes.append(&mut mesh.routes);
    if !has_ipv6() {
        mesh.warning = relays_ipv6.then_some("this relay forwards no IPv6, because the machine has turned IPv6 off");
        fabric.routes.retain(|destination, _| destination.family() == Family::V4);
        fabric.neighbours.retain(|hop, _| hop.is_ipv4());
    } else if me.pod_cidrs.iter().any(|pods| pods.family() == Family::V6) {
        // The machine may have no IPv6 route, without which its own programs cannot even send to a Service.
        let services = facts.settings.service_cidrs.iter().filter(|range| range.family() == Family::V6);
        fabric.routes.extend(services.map(|range| (*range, format!("dev {BRIDGE} {LOW_PRIORITY}"))));
    }
    let (mut conflicts, mut unrouted) = (Vec::new(), Vec::new());
    for (node, pods) in others.iter().flat_map(|node| node.pod_cidrs.iter().map(move |pods| (node, pods))) {
        if let Some(conflict) = conflict(node, pods) {
            fabric.routes.remove(pods);
            conflicts.push(conflict);
            unrouted.push(node.name.clone());
        }
    }
    for link in shown.as_array().into_iter().flatten().filter(|link| link["mtu"] != mtu) {
        if let Some(name @ (BRIDGE | TUNNEL)) = link["ifname"].as_str() {
            // The kernel refuses an MTU that the tunnel's link cannot carry; routes matter more.
            if let Err(error) = here.ip(&format!("link set {name} mtu {mtu}\n")) {
                tracing::warn!(link = name, mtu, %error, "failed to change the MTU");
            }
        }
    }
    ensure_bridge(&me.pod_cidrs, mtu)?;
    if relays_ipv6 {
        forward_ipv6(&here)?;
    }
    ensure_gateways(&here, &me.pod_cidrs)?;
    reattach_pods(&here, &shown);
    let is_replaced = ensure_tunnel(&here, &fabric, mtu)?;
    // A tunnel that was replaced has taken its routes along.
    let routes = if is_replaced || mesh.has_new_link { Routes::read(&here)? } else { routes };
    let unfence = routes.unfence_lines(&fenced);
    let present = routes.without_unchanged(&mut fabric.routes);
    here.ip(&(fabric.route_lines(&present) + &unfence))?;
    if facts.settings.encryption == PodEncryption::Off {
        here.ip(&mesh::names(&shown).map(|name| format!("link del {name}\n")).collect::<String>())?;
    }
    if fabric.tunnel.is_some() {
        here.bridge(&fabric.forwarding_lines(&present_forwarding(&here)?))?;
    }
    Ok(Applied { mtu, conflicts, unrouted, mesh })
}

/// Networks that contain one of `addresses`, on the link `name` or on any.
fn links(shown: &Value, name: Option<&str>, addresses: &[IpAddr]) -> Vec<Cidr> {
    let named = shown.as_array().into_iter().flatten().filter(|link| name.is_none_or(|name| link["ifname"] == name));
    let infos = named.flat_map(|link| link["addr_info"].as_array().into_iter().flatten());
    let networks = infos.filter_map(|info| format!("{}/{}", info["local"].as_str()?, info["prefixlen"]).parse::<Cidr>().ok());
    networks.filter(|network| addresses.iter().any(|address| network.contains(address))).collect()
}

/// Gives the bridge the gateways of these pod CIDRs and of no others. A Node that registers again may get other CIDRs.
fn ensure_gateways(here: &Programs, pod_cidrs: &[Cidr]) -> Result<(), ProgramError> {
    let gateway = |cidr: &Cidr| cidr.gateway().map(|address| format!("{address}/{}", cidr.length()));
    let wanted: BTreeSet<String> = pod_cidrs.iter().filter_map(gateway).collect();
    let shown = here.ip_query(&["addr", "show", "dev", BRIDGE])?.unwrap_or_default();
    let infos = shown[0]["addr_info"].as_array().into_iter().flatten().filter(|info| info["scope"] != "link");
    let present: BTreeSet<String> = infos.filter_map(|info| Some(format!("{}/{}", info["local"].as_str()?, info["prefixlen"]))).collect();
    if present == wanted && is_up(&shown[0]) {
        return Ok(());
    }
    let mut lines = format!("link set {BRIDGE} up\n");
    lines.extend(present.difference(&wanted).map(|address| format!("addr del {address} dev {BRIDGE}\n")));
    for address in wanted.difference(&present) {
        let nodad = if address.contains(':') { " nodad" } else { "" };
        lines.push_str(&format!("addr replace {address} dev {BRIDGE}{nodad}\n"));
    }
    here.ip(&lines)
}

fn is_up(link: &Value) -> bool {
    link["flags"].as_array().is_some_and(|flags| flags.iter().any(|flag| flag == "UP"))
}

/// Puts pods' links back on the bridge, after it was deleted or they were taken off.
fn reattach_pods(here: &Programs, shown: &Value) {
    let loose = shown.as_array().into_iter().flatten().filter(|link| link["master"].is_null() || !is_up(link));
    for name in loose.filter_map(|link| link["ifname"].as_str()).filter(|name| is_host_interface(name)) {
        // Its pod may have just gone.
        let _ = here.ip(&port_lines(name));
    }
}

/// Returns whether it has deleted an earlier tunnel.
fn ensure_tunnel(here: &Programs, fabric: &Fabric, mtu: u32) -> Result<bool, ProgramError> {
    let shown = here.ip_query(&["-d", "addr", "show", "dev", TUNNEL])?;
    let local = |shown: &Value| {
        let data = &shown[0]["linkinfo"]["info_data"];
        data["local"].as_str().or(data["local6"].as_str()).and_then(|text| text.parse::<IpAddr>().ok())
    };
    let wanted = fabric.tunnel.map(|(address, _)| address);
    let mac = fabric.tunnel.map(|(_, network)| fabric::link_address(&network));
    let own = fabric.tunnel.map(|(_, network)| network.first().to_string());
    let is_whole =
        |link: &Value| is_up(link) && link["addr_info"].as_array().into_iter().flatten().any(|info| info["local"].as_str() == own.as_deref());
    match &shown {
        Some(shown) if is_whole(&shown[0]) && local(shown) == wanted && shown[0]["address"].as_str() == mac.as_deref() => return Ok(false),
        // Damaged, not wanted any more, or from another address or pod CIDR of this node.
        Some(_) => here.ip(&format!("link del {TUNNEL}\n"))?,
        None => {}
    }
    here.ip(&fabric.tunnel_lines(mtu))?;
    Ok(shown.is_some())
}

fn present_forwarding(here: &Programs) -> Result<BTreeSet<(String, IpAddr)>, ProgramError> {
    let shown = here.bridge_query(&["fdb", "show", "dev", TUNNEL])?.unwrap_or_default();
    let entries = shown.as_array().into_iter().flatten();
    Ok(entries.filter_map(|entry| Some((entry["mac"].as_str()?.to_owned(), entry["dst"].as_str()?.parse().ok()?))).collect())
}

/// Writes the runtime's configuration where it is not so already: runtimes load it anew at each change.
pub fn write_configuration(config: &Config, pod_cidrs: &[Cidr], mtu: u32) -> Result<(), NetworkError> {
    let plugin = json!({
        "type": crate::PLUGIN,
        "podCIDRs": pod_cidrs.iter().map(Cidr::to_string).collect::<Vec<_>>(),
        "mtu": mtu,
        "dataDir": config.data_directory,
        "waitForPolicies": true,
        "capabilities": {"portMappings": true, "bandwidth": true},
    });
    let path = config.cni_directory.join(FILE);
    let present = match std::fs::read(&path) {
        Err(source) if source.kind() != ErrorKind::NotFound => return Err(NetworkError::Write { path, source }),
        read => read.unwrap_or_default(),
    };
    let Some(wanted) = conflist::merge(&present, plugin).map(|list| list.to_string()) else { return Ok(()) };
    let written = std::fs::create_dir_all(&config.cni_directory).and_then(|()| files::replace(&path, wanted, files::PUBLIC));
    written.map_err(|source| NetworkError::Write { path, source })
}

/// Removes what this crate ever writes to the kernel: tables, firewall rules, tunnel, routes, bridge and whatever still hangs on it.
pub async fn remove() -> Result<(), NetworkError> {
    wheelhouse_net::nft::remove_tables(&[TABLE, crate::policy::TABLE, HOST_PORTS]).await?;
    Ok(super::blocking(|| remove_links().and(firewall::close())).await?)
}

fn remove_links() -> Result<(), ProgramError> {
    let here = Programs::here();
    let routes = Routes::read(&here)?;
    let mut lines = routes.unfence_lines(&[]);
    for destination in routes.ours.into_keys() {
        lines.push_str(&format!("route del {destination} proto {PROTOCOL}\n"));
    }
    let ports = here.ip_query(&["link", "show", "master", BRIDGE])?.unwrap_or_default();
    let ports = ports.as_array().into_iter().flatten().filter_map(|port| port["ifname"].as_str()).filter(|name| name.starts_with(HOST_PREFIX));
    let mut links: Vec<String> = ports.map(str::to_owned).collect();
    links.extend(mesh::names(&here.ip_query(&["link", "show"])?.unwrap_or_default()).map(str::to_owned));
    for link in [TUNNEL, BRIDGE] {
        if here.ip_query(&["link", "show", "dev", link])?.is_some() {
            links.push(link.to_owned());
        }
    }
    lines.extend(links.iter().map(|link| format!("link del {link}\n")));
    here.ip(&lines)
}
