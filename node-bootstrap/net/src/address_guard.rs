//! Closes the machine's own ports at the addresses that a node adds for another purpose. Pure.
//!
//! A server that listens on all addresses, such as sshd, would otherwise answer at each of them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::{Chain, Family, Ruleset, Set};

/// A protocol as nftables spells it, and a port.
pub type Port = (&'static str, u16);

/// The addresses of the table.
pub const ADDRESSES: &str = "addresses";
/// The chain that decides on a packet for one of them.
pub const FILTER: &str = "filter";

/// A table under which the machine accepts only the listed ports at each address of the family.
pub fn ruleset(name: &str, family: Family, served: &BTreeMap<IpAddr, BTreeSet<Port>>) -> Ruleset {
    let ip = family.keyword();
    let mut table = Ruleset::new(format!("{ip} {name}"));
    let elements = served.keys().filter(|address| Family::of(address) == family).map(|address| (address.to_string(), String::new())).collect();
    table.sets.insert(ADDRESSES.into(), Set { elements, ..Set::plain(format!("type {};", family.address_type())) });
    table.sets.insert("served".into(), port_set(family, served));

    // Not `ct state established`: while a Service's NAT rules are missing, its flows arrive here untranslated.
    let mut rules = vec!["ct direction reply accept".to_owned()];
    // ICMP errors, which path MTU discovery needs.
    rules.push("ct state related accept".to_owned());
    if family == Family::V6 {
        rules.push("icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept".to_owned());
    }
    rules.extend([format!("{ip} daddr . meta l4proto . th dport @served accept"), "drop".to_owned()]);
    table.chains.insert(FILTER.into(), Chain::plain(rules));
    // After the proxy has refused the ports that have no endpoints.
    let input = Chain::base("type filter hook input priority 10; policy accept;", [format!("{ip} daddr @{ADDRESSES} goto {FILTER}")]);
    table.chains.insert("input".into(), input);
    table
}

/// The ports of the family's addresses, as a set of address, protocol and port.
pub fn port_set(family: Family, ports: &BTreeMap<IpAddr, BTreeSet<Port>>) -> Set {
    let of_family = ports.iter().filter(|(address, _)| Family::of(address) == family);
    let keys = of_family.flat_map(|(address, ports)| ports.iter().map(move |(protocol, port)| format!("{address} . {protocol} . {port}")));
    let declaration = format!("type {} . inet_proto . inet_service;", family.address_type());
    Set { elements: keys.map(|key| (key, String::new())).collect(), ..Set::plain(declaration) }
}
