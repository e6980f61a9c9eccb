//! Networks of addresses, in either family.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use wheelhouse_base::cidr::IpNet;

use crate::Family;

/// A network in CIDR notation; host bits are cleared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
pub struct Cidr(IpNet);

#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("{0:?} is not a network in CIDR notation")]
pub struct CidrError(String);

impl Cidr {
    pub fn family(&self) -> Family {
        Family::of(&self.first())
    }

    /// Prefix length.
    pub fn length(&self) -> u8 {
        self.0.prefix_len()
    }

    /// How many addresses there are; `u128::MAX` for all of IPv6.
    pub fn size(&self) -> u128 {
        1u128.checked_shl(u32::from(self.0.max_prefix_len() - self.length())).unwrap_or(u128::MAX)
    }

    /// The address at `offset`, where that lies within.
    pub fn nth(&self, offset: u128) -> Option<IpAddr> {
        (offset < self.size()).then(|| match self.first() {
            // An offset within an IPv4 network fits.
            IpAddr::V4(first) => Ipv4Addr::from(first.to_bits() + offset as u32).into(),
            IpAddr::V6(first) => Ipv6Addr::from(first.to_bits() + offset).into(),
        })
    }

    /// Where `address` lies from the first one.
    pub fn offset(&self, address: &IpAddr) -> Option<u128> {
        self.contains(address).then(|| number(*address) - number(self.first()))
    }

    pub fn contains(&self, address: &IpAddr) -> bool {
        self.0.contains(address)
    }

    /// The first address: the network's own.
    pub fn first(&self) -> IpAddr {
        self.0.addr()
    }

    /// The address that the node has within its pod network.
    pub fn gateway(&self) -> Option<IpAddr> {
        self.nth(1)
    }
}

fn number(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(ip) => ip.to_bits().into(),
        IpAddr::V6(ip) => ip.to_bits(),
    }
}

impl FromStr for Cidr {
    type Err = CidrError;

    fn from_str(text: &str) -> Result<Self, CidrError> {
        wheelhouse_base::cidr::parse(text).map(Self::from).ok_or_else(|| CidrError(text.to_owned()))
    }
}

impl From<IpNet> for Cidr {
    fn from(network: IpNet) -> Self {
        Self(network.trunc())
    }
}

/// The network of this address alone.
impl From<IpAddr> for Cidr {
    fn from(address: IpAddr) -> Self {
        IpNet::from(address).into()
    }
}

impl From<Cidr> for IpNet {
    fn from(network: Cidr) -> Self {
        network.0
    }
}

/// `address` with the mask that leaves it alone: how a pod's interface has it.
pub fn alone(address: &IpAddr) -> String {
    IpNet::from(*address).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_of_both_families() {
        let four: Cidr = "10.244.1.77/24".parse().unwrap();
        assert_eq!((four.to_string().as_str(), four.size()), ("10.244.1.0/24", 256));
        assert_eq!(four.gateway(), Some("10.244.1.1".parse().unwrap()));
        assert_eq!((four.offset(&"10.244.1.9".parse().unwrap()), four.offset(&"10.244.2.0".parse().unwrap())), (Some(9), None));
        let six: Cidr = "fd00:244:0:1::/64".parse().unwrap();
        assert_eq!(six.nth(256).unwrap().to_string(), "fd00:244:0:1::100");
        assert!(!six.contains(&"10.244.1.9".parse().unwrap()));
        assert_eq!("0.0.0.0/0".parse::<Cidr>().unwrap().size(), 1 << 32);
        for bad in ["10.0.0.0", "10.0.0.0/33", "x/8", "10.0.0.0/-1"] {
            assert!(bad.parse::<Cidr>().is_err(), "{bad}");
        }
    }
}
