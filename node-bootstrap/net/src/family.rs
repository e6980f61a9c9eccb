use std::net::IpAddr;

use crate::Cidr;

/// An IP family, with the words that nftables has for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Family {
    V4,
    V6,
}

impl Family {
    pub const BOTH: [Family; 2] = [Family::V4, Family::V6];

    pub fn of(address: &IpAddr) -> Self {
        if address.is_ipv4() { Family::V4 } else { Family::V6 }
    }

    /// The table family, and the protocol's name in matches: `ip saddr`.
    pub fn keyword(self) -> &'static str {
        match self {
            Family::V4 => "ip",
            Family::V6 => "ip6",
        }
    }

    /// The type of an address in set declarations.
    pub fn address_type(self) -> &'static str {
        match self {
            Family::V4 => "ipv4_addr",
            Family::V6 => "ipv6_addr",
        }
    }

    /// A documentation network (RFC 5737, RFC 3849), for sample rules.
    pub fn sample_network(self) -> Cidr {
        let network = if self == Family::V4 { "192.0.2.0/24" } else { "2001:db8::/64" };
        network.parse().expect("both are valid networks")
    }

    /// An address in [`Family::sample_network`].
    pub fn sample_address(self, host: u8) -> IpAddr {
        match self {
            Family::V4 => IpAddr::from([192, 0, 2, host]),
            Family::V6 => IpAddr::from([0x2001, 0xdb8, 0, 0, 0, 0, 0, u16::from(host)]),
        }
    }

    /// The network of loopback addresses.
    pub fn loopback(self) -> &'static str {
        match self {
            Family::V4 => "127.0.0.0/8",
            Family::V6 => "::1",
        }
    }
}
