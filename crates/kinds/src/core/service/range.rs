//! One range of Service addresses, of either family.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use wheelhouse_base::cidr::{self, IpNet};

use crate::framework::service_network::ServiceNetwork;

#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub(super) struct Range(IpNet);

impl Range {
    /// `None` for a range that is too small or too large to allocate from.
    pub fn parse(text: &str) -> Option<Self> {
        let range = cidr::parse(text)?;
        let prefixes = if range.addr().is_ipv4() { 8..=30 } else { 64..=127 };
        prefixes.contains(&range.prefix_len()).then(|| Self(range.trunc()))
    }

    pub fn is_ipv6(&self) -> bool {
        self.0.addr().is_ipv6()
    }

    /// How many addresses the allocator picks from, starting with number 1. A user may also claim those beyond, in a large IPv6 range.
    pub fn hosts(&self) -> u32 {
        let size = 1_u128 << (self.0.max_prefix_len() - self.0.prefix_len());
        u32::try_from(size - if self.is_ipv6() { 1 } else { 2 }).unwrap_or(u32::MAX)
    }

    /// Fixed addresses are chosen from this many at the beginning: a sixteenth of the range, between 16 and 256.
    pub fn reserved(&self) -> u32 {
        (self.hosts() / 16).clamp(16, 256).min(self.hosts() / 2)
    }

    /// Number 0 is the network's own address.
    pub fn address(&self, number: u32) -> IpAddr {
        match self.0.addr() {
            IpAddr::V4(base) => Ipv4Addr::from_bits(base.to_bits().wrapping_add(number)).into(),
            IpAddr::V6(base) => Ipv6Addr::from_bits(base.to_bits().wrapping_add(number.into())).into(),
        }
    }

    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address) && !self.is_edge(address)
    }

    /// The network's own address and IPv4's broadcast address, which no Service can have.
    pub fn is_edge(&self, address: IpAddr) -> bool {
        address == self.0.network() || (address == self.0.broadcast() && !self.is_ipv6())
    }
}

impl From<&ServiceNetwork> for Range {
    fn from(network: &ServiceNetwork) -> Self {
        Self(IpNet::new_assert(network.base.into(), network.prefix.clamp(8, 30)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ipv6_hands_out_its_last_address() {
        for (text, last, after) in [("10.96.0.0/24", "10.96.0.254", "10.96.0.255"), ("fd00::/120", "fd00::ff", "fd00::100")] {
            let range = Range::parse(text).unwrap();
            assert_eq!(range.address(range.hosts()).to_string(), last);
            assert!(range.contains(last.parse().unwrap()) && !range.contains(after.parse().unwrap()) && !range.contains(range.address(0)));
        }
    }

    #[test]
    fn a_large_range_is_picked_from_at_its_start_and_holds_every_address() {
        let range = Range::parse("fd00::/64").unwrap();
        assert_eq!((range.hosts(), range.reserved()), (u32::MAX, 256));
        assert!(range.contains("fd00::ffff:ffff:ffff:ffff".parse().unwrap()));
        assert_eq!(Range::parse("fd00::/63"), None);
    }
}
