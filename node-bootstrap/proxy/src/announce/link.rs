//! A network interface on which addresses are announced. The kernel answers ARP and NDP for the addresses that are added to it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddrV4, SocketAddrV6, UdpSocket};
use std::time::Duration;

use serde::Deserialize;
use socket2::{Domain, Protocol, Socket, Type};
use wheelhouse_net::{Cidr, alone, program};

/// Routers and nodes never forward to this address, so pods cannot take part in the election.
pub(super) const HEARTBEATS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::BROADCAST, 8473);
/// The kernel drops an address that is not renewed, so an agent that dies or leaves needs no clean-up.
const LIFETIME_SECONDS: u64 = 10;
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(5);
const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(super) struct Link {
    #[serde(rename = "ifname")]
    pub(super) name: String,
    #[serde(rename = "ifindex")]
    index: u32,
    #[serde(rename = "address", default)]
    mac: String,
}

/// An entry of `ip -json address`.
#[derive(Deserialize)]
struct Interface {
    #[serde(flatten)]
    link: Link,
    #[serde(default)]
    addr_info: Vec<Assigned>,
}

#[derive(Deserialize)]
struct Assigned {
    local: IpAddr,
    prefixlen: u8,
    valid_life_time: u64,
    preferred_life_time: u64,
}

async fn interfaces() -> io::Result<Vec<Interface>> {
    Ok(serde_json::from_str(&program::run("ip", &["-json", "address"], "", PROGRAM_TIMEOUT).await.map_err(io::Error::other)?)?)
}

/// The addresses that [`Link::add`] has put on the machine and that are still there, also those of an earlier agent.
pub(super) async fn announced() -> io::Result<BTreeMap<IpAddr, Link>> {
    let is_announced = |assigned: &Assigned| {
        let is_alone = format!("{}/{}", assigned.local, assigned.prefixlen) == alone(&assigned.local);
        is_alone && assigned.valid_life_time <= LIFETIME_SECONDS && assigned.preferred_life_time == 0
    };
    let of_link = |Interface { link, addr_info }| addr_info.into_iter().filter(is_announced).map(move |assigned| (assigned.local, link.clone()));
    Ok(interfaces().await?.into_iter().flat_map(of_link).collect())
}

/// Addresses by the link whose subnet contains them.
pub(super) type Placement = BTreeMap<Link, BTreeSet<IpAddr>>;

/// Leaves out addresses that are on no link, and the machine's own, which must never get a lifetime.
pub(super) async fn place(addresses: &BTreeSet<IpAddr>) -> io::Result<Placement> {
    let mut placement = Placement::new();
    if addresses.is_empty() {
        return Ok(placement);
    }
    let interfaces = interfaces().await?;
    let assigned = interfaces.iter().flat_map(|interface| interface.addr_info.iter().map(move |assigned| (&interface.link, assigned)));
    let own: Vec<(&Link, IpAddr, Cidr)> = assigned
        .filter(|(_, assigned)| assigned.valid_life_time > LIFETIME_SECONDS)
        .filter_map(|(link, assigned)| Some((link, assigned.local, format!("{}/{}", assigned.local, assigned.prefixlen).parse().ok()?)))
        .collect();
    for address in addresses.iter().filter(|address| own.iter().all(|(_, local, _)| local != *address)) {
        if let Some((link, ..)) = own.iter().filter(|(.., subnet)| subnet.contains(address)).max_by_key(|(.., subnet)| subnet.length()) {
            placement.entry(Link::clone(link)).or_default().insert(*address);
        }
    }
    Ok(placement)
}

/// Runs commands from [`Link::add`] and [`Link::remove`], and continues after one that fails.
pub(super) async fn apply(commands: &str) -> io::Result<()> {
    if commands.is_empty() {
        return Ok(());
    }
    program::run("ip", &["-force", "-batch", "-"], commands, PROGRAM_TIMEOUT).await.map(drop).map_err(io::Error::other)
}

impl Link {
    pub(super) fn heartbeat_socket(&self) -> io::Result<UdpSocket> {
        let socket = Socket::new(Domain::IPV4, Type::DGRAM.nonblocking(), None)?;
        socket.bind_device(Some(self.name.as_bytes()))?;
        socket.set_broadcast(true)?;
        socket.bind(&HEARTBEATS.into())?;
        Ok(socket.into())
    }

    /// The address is deprecated from the start, so that the node does not pick it as a source address.
    pub(super) fn add(&self, address: &IpAddr) -> String {
        let flags = if address.is_ipv6() { " nodad noprefixroute" } else { "" };
        format!("address replace {} dev {} valid_lft {LIFETIME_SECONDS} preferred_lft 0{flags}\n", alone(address), self.name)
    }

    pub(super) fn remove(&self, address: &IpAddr) -> String {
        format!("address delete {} dev {}\n", alone(address), self.name)
    }

    /// Points the neighbours' caches at this node, with a gratuitous ARP request or an unsolicited neighbour advertisement.
    pub(super) async fn notify_neighbours(&self, address: IpAddr) -> io::Result<()> {
        let IpAddr::V6(target) = address else {
            let arguments = ["-q", "-U", "-c", "2", "-I", &self.name, &address.to_string()];
            return program::run("arping", &arguments, "", PROGRAM_TIMEOUT).await.map(drop).map_err(io::Error::other);
        };
        // RFC 4861, 4.4: type 136 with the override flag, the target, and option 2 with its link-layer address. The kernel adds the checksum.
        let mut message = [&[136, 0, 0, 0, 0x20, 0, 0, 0][..], &target.octets(), &[2, 1]].concat();
        message.extend(self.mac.split(':').filter_map(|byte| u8::from_str_radix(byte, 16).ok()));
        let socket = Socket::new(Domain::IPV6, Type::RAW.nonblocking(), Some(Protocol::ICMPV6))?;
        socket.set_multicast_hops_v6(255)?;
        socket.set_multicast_loop_v6(false)?;
        socket.send_to(&message, &SocketAddrV6::new(ALL_NODES, 0, 0, self.index).into()).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::testing::{Namespace, can_run, wait_for};

    use super::*;

    #[test]
    fn announcement_replaces_a_neighbours_stale_entry_in_both_families() {
        if !can_run() {
            return;
        }
        for (prefix, length) in [("198.18.0.", 24), ("fd00::", 64)] {
            let (node, client) = (Namespace::new("node"), Namespace::new("client"));
            node.join("eth0", &format!("{prefix}1/{length}"), &client, "eth0", &format!("{prefix}2/{length}"));
            let [own, balanced] = [1, 9].map(|host| format!("{prefix}{host}").parse::<IpAddr>().unwrap());
            client.ip(&format!("neighbour add {balanced} lladdr 02:00:00:00:00:01 dev eth0 nud stale"));
            let announce = async || {
                let (link, addresses) = place(&[own, balanced, "198.19.0.1".parse().unwrap()].into()).await.unwrap().pop_first().unwrap();
                assert_eq!(addresses, [balanced].into());
                apply(&link.add(&balanced)).await.unwrap();
                // IPv6 cannot send until the new link has a carrier.
                link.notify_neighbours(balanced).await.map(|()| link.mac)
            };
            let attempt = || node.enter(|| tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(announce()));
            let entry = || client.run("ip", &["neighbour", "show", &balanced.to_string()], "");
            let (mac, _) = wait_for(|| (attempt(), entry()), |(mac, entry)| mac.as_ref().is_ok_and(|mac| entry.contains(mac)));
            assert_ne!(mac.unwrap(), "");
        }
    }
}
