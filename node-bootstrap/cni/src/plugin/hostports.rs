//! Ports of the node that lead to a pod (`hostPort`): elements of verdict-free maps, one lookup per connection.
//!
//! What an attachment opened is recorded beside its addresses, so that DEL can close it without the runtime's help.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use wheelhouse_net::probe::probe;
use wheelhouse_net::program::ProgramError;
use wheelhouse_net::{Chain, Family, Feature, Features, KernelSupport, Ruleset, Set};

use crate::BRIDGE;
use crate::plugin::ipam::Ipam;
use crate::plugin::ipam_error;
use crate::plugin::protocol::{Attachment, CniError, PortMapping, code};
use crate::programs::{Programs, to_cni};

/// Table of both families.
pub const TABLE: &str = "wheelhouse-hostports";

/// Maps by node address and port, and by port alone.
const WITH_ADDRESS: &str = "by-address";
const ANY_ADDRESS: &str = "by-port";

/// The addresses of systemd-resolved. A pod with the host port 53 would otherwise get the queries of the machine, and so of the node's DNS server.
const RESOLVER_STUBS: &str = "127.0.0.53-127.0.0.54";

/// One open port: a map, a key in it, and where it leads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Opening {
    family: Family,
    map: &'static str,
    key: String,
    value: String,
}

impl Opening {
    fn needs(&self, family: Family, feature: Feature) -> bool {
        let is_needed = matches!(feature, Feature::Tables | Feature::HostPorts) || (feature == Feature::LocalAddresses && self.map == ANY_ADDRESS);
        self.family == family && is_needed
    }
}

/// The table without openings. Its rules come after those of services: a service's address is never a host port.
pub fn frame(family: Family, features: Features) -> Ruleset {
    let (ip, address) = (family.keyword(), family.address_type());
    let mut frame = Ruleset::new(format!("{ip} {TABLE}"));
    frame.sets.insert(WITH_ADDRESS.into(), Set::map(format!("type {address} . inet_proto . inet_service : {address} . inet_service;")));
    frame.sets.insert(ANY_ADDRESS.into(), Set::map(format!("type inet_proto . inet_service : {address} . inet_service;")));
    frame.sets.insert("hairpin".into(), Set::plain(format!("type {address} . {address};")));
    let transports = "meta l4proto { tcp, udp, sctp }";
    // With IPv6 nothing that was sent to the loopback address can leave the node.
    let reachable = format!("{ip} daddr != {} ", if family == Family::V6 { family.loopback() } else { RESOLVER_STUBS });
    let mut open = vec![format!("{transports} dnat {ip} to {ip} daddr . meta l4proto . th dport map @{WITH_ADDRESS}")];
    if features.has(Feature::LocalAddresses) {
        open.push(format!("fib daddr type local {reachable}{transports} dnat {ip} to meta l4proto . th dport map @{ANY_ADDRESS}"));
    }
    let jump = || ["jump open".to_owned()];
    frame.chains.insert("open".into(), Chain::plain(open));
    frame.chains.insert("prerouting".into(), Chain::base("type nat hook prerouting priority -95; policy accept;", jump()));
    frame.chains.insert("output".into(), Chain::base("type nat hook output priority -95; policy accept;", jump()));
    // A pod that reaches itself through its node must not see its own address as the caller's.
    let mut callers = vec![format!("ct status dnat {ip} saddr . {ip} daddr @hairpin masquerade")];
    if family == Family::V4 {
        // Nor can a pod answer the node's loopback address.
        callers.push(format!("ct status dnat ip saddr {} masquerade", family.loopback()));
    }
    if features.has(Feature::Masquerade) {
        frame.chains.insert("postrouting".into(), Chain::base("type nat hook postrouting priority srcnat; policy accept;", callers));
    }
    with_loopback_guard(frame, family)
}

/// Keeps pods from the node's loopback addresses, which [`reach_from_loopback`] makes routable.
pub fn with_loopback_guard(mut table: Ruleset, family: Family) -> Ruleset {
    if family == Family::V4 {
        let strangers = [format!("iifname \"{BRIDGE}\" ip daddr {} drop", family.loopback())];
        table.chains.insert("guard".into(), Chain::base("type filter hook prerouting priority raw; policy accept;", strangers));
    }
    table
}

/// The table for a kernel with these features, if it supports host ports.
pub fn sample_rules(family: Family, features: Features) -> Option<Ruleset> {
    features.has(Feature::HostPorts).then(|| frame(family, features))
}

/// Text that makes the frame where it is missing and keeps the elements of a present one.
fn frame_text(family: Family, features: Features) -> String {
    let frame = frame(family, features);
    format!("add table {}\n{}", frame.table, frame.diff(&Ruleset::new(frame.table.clone())).render())
}

fn record(directory: &Path, attachment: &Attachment) -> PathBuf {
    directory.join(format!("ports-{}-{}", attachment.container_id, attachment.ifname))
}

fn openings(addresses: &[IpAddr], mappings: &[PortMapping]) -> Result<BTreeSet<Opening>, CniError> {
    let mut openings = BTreeSet::new();
    for mapping in mappings.iter().filter(|mapping| mapping.host_port != 0) {
        let protocol = match mapping.protocol.to_ascii_lowercase().as_str() {
            "" | "tcp" => "tcp",
            "udp" => "udp",
            "sctp" => "sctp",
            other => return Err(CniError::new(code::INVALID_CONFIG, "portMappings", format!("unknown protocol {other}"))),
        };
        let host: Option<IpAddr> = match mapping.host_ip.as_str() {
            "" => None,
            text => Some(text.parse().map_err(|_| CniError::new(code::INVALID_CONFIG, "portMappings", format!("{text} is not an IP address")))?),
        };
        for address in addresses.iter().filter(|address| host.is_none_or(|host| Family::of(&host) == Family::of(address))) {
            let port = format!("{protocol} . {}", mapping.host_port);
            let (map, key) = match host.filter(|ip| !ip.is_unspecified()) {
                Some(host) => (WITH_ADDRESS, format!("{host} . {port}")),
                None => (ANY_ADDRESS, port),
            };
            openings.insert(Opening { family: Family::of(address), map, key, value: format!("{address} . {}", mapping.container_port) });
        }
    }
    Ok(openings)
}

/// Opens what `mappings` ask for. The record is written first, so that a crash in between leaves nothing that DEL does not know.
pub fn open(attachment: &Attachment, addresses: &[IpAddr], mappings: &[PortMapping], directory: &Path) -> Result<(), CniError> {
    let openings = openings(addresses, mappings)?;
    if openings.is_empty() {
        return Ok(());
    }
    let mut text = String::new();
    let families: BTreeSet<Family> = openings.iter().map(|opening| opening.family).collect();
    let mut lines = String::new();
    for opening in &openings {
        let ip = opening.family.keyword();
        text.push_str(&format!("add element {ip} {TABLE} {} {{ {} : {} }}\n", opening.map, opening.key, opening.value));
        lines.push_str(&format!("{ip} {} {{ {} : {} }}\n", opening.map, opening.key, opening.value));
    }
    for address in addresses.iter().filter(|address| families.contains(&Family::of(address))) {
        let element = format!("hairpin {{ {address} . {address} }}");
        text.push_str(&format!("add element {} {TABLE} {element}\n", Family::of(address).keyword()));
        lines.push_str(&format!("{} {element}\n", Family::of(address).keyword()));
    }
    let path = record(directory, attachment);
    let _lock = Ipam::lock(directory).map_err(ipam_error)?;
    fs::write(&path, &lines).map_err(|error| CniError::new(code::IO, format!("cannot write {}", path.display()), error))?;
    let load = |kernel: &KernelSupport| {
        let frames: String = families.iter().map(|family| frame_text(*family, kernel.features(*family))).collect();
        Programs::here().nft(&format!("{frames}{text}")).map_err(to_cni)
    };
    // Each plugin call is a new process, so it probes the kernel only after a failure.
    if let Err(error) = load(&KernelSupport::default()) {
        let kernel = probe(|family, features| sample_rules(family, features).into_iter().collect()).map_err(|_| error)?;
        if let Some(missing) = kernel.missing.iter().find(|missing| openings.iter().any(|opening| opening.needs(missing.family, missing.feature))) {
            return Err(CniError::new(code::IO, "failed to set up host ports", missing));
        }
        load(&kernel)?;
    }
    end_udp_flows(&lines);
    reach_from_loopback().map_err(to_cni)
}

/// Opens all recorded ports again, in case the kernel has lost them.
pub fn reopen(directory: &Path, kernel: &KernelSupport) -> Result<(), CniError> {
    // Keeps a port that is being closed from coming back.
    let _lock = Ipam::lock(directory).map_err(ipam_error)?;
    let records = fs::read_dir(directory).into_iter().flatten().flatten().filter(|entry| entry.file_name().to_string_lossy().starts_with("ports-"));
    let lines: String = records.filter_map(|entry| fs::read_to_string(entry.path()).ok()).collect();
    if lines.is_empty() {
        return Ok(());
    }
    let here = Programs::here();
    let was_deleted = !here.run("nft", &["list", "tables"], "").map_err(to_cni)?.contains(TABLE);
    let elements = || lines.lines().filter_map(|line| line.split_once(' '));
    let families = Family::BOTH.into_iter().filter(|family| elements().any(|(ip, _)| ip == family.keyword()));
    let mut text: String = families.map(|family| frame_text(family, kernel.features(family))).collect();
    text.extend(elements().map(|(ip, element)| format!("add element {ip} {TABLE} {element}\n")));
    here.nft(&text).map_err(to_cni)?;
    if was_deleted {
        end_udp_flows(&lines);
    }
    reach_from_loopback().map_err(to_cni)
}

/// A client that keeps its socket keeps its conntrack entry, which leads where the port led before.
fn end_udp_flows(record: &str) {
    for line in record.lines() {
        let Some(port) = line.split_once(" udp . ").and_then(|(_, rest)| rest.split(' ').next()) else { continue };
        let family = if line.starts_with("ip6 ") { "ipv6" } else { "ipv4" };
        // It fails when there is no such entry.
        let _ = Programs::here().run("conntrack", &["-D", "-f", family, "-p", "udp", "--orig-port-dst", port], "");
    }
}

/// Lets packets from and to the node's loopback addresses pass the bridge, so that `localhost` on the node leads to host ports. The table's guard
/// is there by now: without it, pods would reach what listens on the node's loopback only.
fn reach_from_loopback() -> Result<(), ProgramError> {
    Programs::here().sysctl(&format!("ipv4/conf/{BRIDGE}/route_localnet"), "1")
}

/// Closes what the attachment opened; none is fine, as is a table that is gone.
pub fn close(attachment: &Attachment, directory: &Path) -> Result<(), CniError> {
    let path = record(directory, attachment);
    let lines = match fs::read_to_string(&path) {
        Ok(lines) => lines,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(CniError::new(code::IO, format!("cannot read {}", path.display()), error)),
    };
    let _lock = Ipam::lock(directory).map_err(ipam_error)?;
    for line in lines.lines() {
        let Some((ip, element)) = line.split_once(' ') else { continue };
        // One by one: each may be gone already.
        match Programs::here().nft(&format!("delete element {ip} {TABLE} {element}\n")) {
            Ok(()) => {}
            Err(ProgramError::Failed { message, .. }) if message.contains("No such file") || message.contains("does not exist") => {}
            Err(error) => return Err(to_cni(error)),
        }
    }
    end_udp_flows(&lines);
    fs::remove_file(&path).map_err(|error| CniError::new(code::IO, format!("cannot remove {}", path.display()), error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unspecified_host_address_opens_only_its_own_family() {
        let addresses: [IpAddr; 2] = ["10.244.0.2", "fd00::2"].map(|address| address.parse().unwrap());
        for (host, families) in [("", &Family::BOTH[..]), ("0.0.0.0", &[Family::V4][..]), ("::", &[Family::V6][..])] {
            let mapping = serde_json::json!({"hostPort": 80, "containerPort": 80, "protocol": "tcp", "hostIP": host});
            let opened = openings(&addresses, &[serde_json::from_value(mapping).unwrap()]).unwrap();
            assert!(opened.iter().all(|opening| opening.map == ANY_ADDRESS));
            assert_eq!(opened.iter().map(|opening| opening.family).collect::<Vec<_>>(), families);
        }
    }
}
