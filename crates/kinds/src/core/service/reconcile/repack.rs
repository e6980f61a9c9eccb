//! The canonical layout of Endpoints: addresses that offer the same ports, in the same state, share a subset.
//!
//! Upstream orders ports and subsets by a hash, so nobody can rely on their order; here they are sorted by name and number.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use k8s_openapi::api::core::v1::{EndpointAddress, EndpointPort, EndpointSubset};

use crate::validation::{items, text};

/// Two pods may have one address, as on a host's network.
type AddressKey = (String, Option<String>);
/// Name, number, protocol and application protocol.
type PortKey = (String, i32, String, Option<String>);
/// Addresses by their position in [`Layout::addresses`], and whether each is ready.
type Offer = Vec<(usize, bool)>;

/// The same endpoints in canonical layout. An address that is somewhere not ready for a port is not ready for it.
pub fn repack(subsets: &[EndpointSubset]) -> Vec<EndpointSubset> {
    Layout::of(subsets).subsets().collect()
}

/// The canonical layout, in memory proportional to the input. Its subsets together may hold addresses times ports, so each is built on demand.
pub struct Layout<'a> {
    addresses: Vec<&'a EndpointAddress>,
    /// One for each subset of the input.
    offers: Vec<Offer>,
    /// One for each canonical subset: its ports, and the positions of the offers that it unites.
    groups: Vec<(Vec<PortKey>, Vec<usize>)>,
}

impl<'a> Layout<'a> {
    pub fn of(subsets: &'a [EndpointSubset]) -> Self {
        let mut addresses: BTreeMap<AddressKey, (&EndpointAddress, Offer)> = BTreeMap::new();
        // Headless services may have no ports; such addresses stand under None.
        let mut by_port: BTreeMap<Option<PortKey>, Vec<usize>> = BTreeMap::new();
        for (at, subset) in subsets.iter().enumerate().filter(|(_, subset)| members(subset).next().is_some()) {
            for (address, ready) in members(subset) {
                let key = (address.ip.clone(), address.target_ref.as_ref().and_then(|target| target.uid.clone()));
                addresses.entry(key).or_insert((address, Vec::new())).1.push((at, ready));
            }
            let ports = items(&subset.ports);
            for port in ports.iter().map(|port| Some(port_key(port))).chain(ports.is_empty().then_some(None)) {
                let sources = by_port.entry(port).or_default();
                if sources.last() != Some(&at) {
                    sources.push(at);
                }
            }
        }
        let mut layout = Self { addresses: Vec::new(), offers: vec![Vec::new(); subsets.len()], groups: Vec::new() };
        for (position, (address, places)) in addresses.into_values().enumerate() {
            layout.addresses.push(address);
            for (at, ready) in places {
                layout.offers[at].push((position, ready));
            }
        }
        layout.groups = layout.group(by_port);
        layout
    }

    /// Joins the ports that have equal offers. It keeps only the hash of each offer.
    fn group(&self, by_port: BTreeMap<Option<PortKey>, Vec<usize>>) -> Vec<(Vec<PortKey>, Vec<usize>)> {
        let mut by_sources: BTreeMap<Vec<usize>, Vec<PortKey>> = BTreeMap::new();
        for (port, sources) in by_port {
            by_sources.entry(sources).or_default().extend(port);
        }
        let mut by_hash: BTreeMap<u64, Vec<_>> = BTreeMap::new();
        for (sources, ports) in by_sources {
            let offer = self.unite(&sources);
            let alike: &mut Vec<(Vec<PortKey>, Vec<usize>)> = by_hash.entry(BuildHasherDefault::<DefaultHasher>::new().hash_one(&offer)).or_default();
            match alike.iter_mut().find(|(_, known)| self.unite(known) == offer) {
                Some((known, _)) => known.extend(ports),
                None => alike.push((ports, sources)),
            }
        }
        let mut groups: Vec<_> = by_hash.into_values().flatten().collect();
        groups.iter_mut().for_each(|(ports, _)| ports.sort());
        groups.sort();
        groups
    }

    fn unite(&self, sources: &[usize]) -> Offer {
        let mut offer: Offer = sources.iter().flat_map(|at| &self.offers[*at]).copied().collect();
        // "Not ready" sorts first, and so it stays.
        offer.sort();
        offer.dedup_by_key(|(position, _)| *position);
        offer
    }

    pub fn subsets(&self) -> impl Iterator<Item = EndpointSubset> {
        (0..self.groups.len()).map(|at| self.subset(at))
    }

    /// The subset at this position of [`Layout::subsets`].
    pub fn subset(&self, at: usize) -> EndpointSubset {
        let (ports, sources) = &self.groups[at];
        let offer = self.unite(sources);
        let pick = |wanted: bool| {
            let picked = offer.iter().filter(|(_, ready)| *ready == wanted);
            let picked: Vec<EndpointAddress> = picked.map(|(position, _)| self.addresses[*position].clone()).collect();
            (!picked.is_empty()).then_some(picked)
        };
        let ports = (!ports.is_empty()).then(|| ports.iter().cloned().map(port).collect());
        EndpointSubset { addresses: pick(true), not_ready_addresses: pick(false), ports }
    }
}

/// The addresses of a subset, ready ones first, and whether each is ready.
pub fn members(subset: &EndpointSubset) -> impl Iterator<Item = (&EndpointAddress, bool)> {
    let ready = items(&subset.addresses).iter().map(|address| (address, true));
    ready.chain(items(&subset.not_ready_addresses).iter().map(|address| (address, false)))
}

fn port_key(port: &EndpointPort) -> PortKey {
    (text(&port.name).to_owned(), port.port, port.protocol.clone().unwrap_or_else(|| "TCP".to_owned()), port.app_protocol.clone())
}

fn port((name, port, protocol, app_protocol): PortKey) -> EndpointPort {
    EndpointPort { name: (!name.is_empty()).then_some(name), port, protocol: Some(protocol), app_protocol }
}

/// Cuts the subsets to `most` addresses, ready ones first, each subset in proportion. Whether there was anything to cut.
pub fn truncate(subsets: &mut Vec<EndpointSubset>, most: usize) -> bool {
    let count =
        |of: fn(&EndpointSubset) -> &[EndpointAddress], subsets: &[EndpointSubset]| subsets.iter().map(|subset| of(subset).len()).sum::<usize>();
    let ready = count(|subset| items(&subset.addresses), subsets);
    let not_ready = count(|subset| items(&subset.not_ready_addresses), subsets);
    if ready + not_ready <= most {
        return false;
    }
    let cut_ready = ready > most;
    let (room, total) = if cut_ready { (most, ready) } else { (most - ready, not_ready) };
    let mut left = room;
    for subset in subsets.iter_mut() {
        if cut_ready {
            subset.not_ready_addresses = None;
        }
        let list = if cut_ready { &mut subset.addresses } else { &mut subset.not_ready_addresses };
        let Some(members) = list else { continue };
        members.truncate((members.len() * room).div_ceil(total).min(left));
        left -= members.len();
        if members.is_empty() {
            *list = None;
        }
    }
    // A subset must have an address.
    subsets.retain(|subset| subset.addresses.is_some() || subset.not_ready_addresses.is_some());
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subset(ready: &[&str], not_ready: &[&str], ports: &[i32]) -> EndpointSubset {
        let list = |ips: &[&str]| -> Option<Vec<EndpointAddress>> {
            let list: Vec<EndpointAddress> = ips.iter().map(|ip| EndpointAddress { ip: (*ip).to_owned(), ..EndpointAddress::default() }).collect();
            (!list.is_empty()).then_some(list)
        };
        let ports: Vec<EndpointPort> =
            ports.iter().map(|port| EndpointPort { port: *port, protocol: Some("TCP".to_owned()), ..EndpointPort::default() }).collect();
        EndpointSubset { addresses: list(ready), not_ready_addresses: list(not_ready), ports: (!ports.is_empty()).then_some(ports) }
    }

    #[test]
    fn addresses_with_the_same_ports_share_a_subset() {
        let scattered = [subset(&["1.1.1.2"], &[], &[80]), subset(&["1.1.1.1"], &[], &[80]), subset(&["1.1.1.1", "1.1.1.2"], &[], &[443])];
        assert_eq!(repack(&scattered), [subset(&["1.1.1.1", "1.1.1.2"], &[], &[80, 443])]);
        let differing = [subset(&["1.1.1.1"], &[], &[80]), subset(&["1.1.1.2"], &[], &[443])];
        assert_eq!(repack(&differing), differing);
    }

    #[test]
    fn not_ready_outweighs_ready_and_no_ports_are_kept() {
        assert_eq!(repack(&[subset(&["1.1.1.1"], &["1.1.1.1"], &[80])]), [subset(&[], &["1.1.1.1"], &[80])]);
        let portless = [subset(&["1.1.1.1"], &["1.1.1.2"], &[])];
        assert_eq!(repack(&portless), portless);
    }

    #[test]
    fn ready_addresses_are_cut_last() {
        let mut subsets = vec![subset(&["1.1.1.1"], &["1.1.1.2", "1.1.1.3"], &[80]), subset(&["1.1.1.4"], &["1.1.1.5"], &[443])];
        assert!(!truncate(&mut subsets, 5));
        assert!(truncate(&mut subsets, 3));
        assert_eq!(subsets, [subset(&["1.1.1.1"], &["1.1.1.2"], &[80]), subset(&["1.1.1.4"], &[], &[443])]);
        assert!(truncate(&mut subsets, 1));
        assert_eq!(subsets, [subset(&["1.1.1.1"], &[], &[80])]);
    }

    #[test]
    fn layout_of_many_addresses_with_many_ports_is_not_their_product() {
        let ips: Vec<String> = (0..10_000).map(|n| format!("ip-{n:05}")).collect();
        let large = [subset(&ips.iter().map(String::as_str).collect::<Vec<_>>(), &[], &(1..=10_000).collect::<Vec<_>>())];
        let layout = Layout::of(&large);
        assert_eq!((layout.offers.concat().len(), layout.groups.len()), (10_000, 1));
        assert!(layout.subsets().eq(large.iter().cloned()));
    }
}
