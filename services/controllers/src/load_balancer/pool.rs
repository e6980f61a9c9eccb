//! The addresses that a cluster may give to LoadBalancer Services.

use std::net::{IpAddr, Ipv6Addr};
use std::ops::RangeInclusive;
use std::str::FromStr;

use wheelhouse_base::cidr::IpNet;

/// Ranges of addresses as numbers, with IPv4 mapped into IPv6.
pub(super) struct Pool(Vec<RangeInclusive<u128>>);

#[derive(Debug, thiserror::Error)]
#[error("invalid address range {0:?}; expected an IP address, FIRST-LAST or a CIDR")]
pub(super) struct InvalidRange(String);

impl FromStr for Pool {
    type Err = InvalidRange;

    fn from_str(text: &str) -> Result<Self, InvalidRange> {
        let entries = wheelhouse_base::text::trim(text).split([',', '\n']).map(str::trim).filter(|entry| !entry.is_empty());
        entries.map(|entry| range(entry).ok_or_else(|| InvalidRange(entry.chars().take(100).collect()))).collect::<Result<_, _>>().map(Self)
    }
}

impl Pool {
    pub(super) fn contains(&self, ip: IpAddr) -> bool {
        self.0.iter().any(|range| range.contains(&number(ip)))
    }

    pub(super) fn addresses(&self, ipv6: bool) -> impl Iterator<Item = IpAddr> {
        self.0.iter().filter(move |range| address(*range.start()).is_ipv6() == ipv6).cloned().flatten().map(address)
    }
}

fn range(entry: &str) -> Option<RangeInclusive<u128>> {
    let parse = |text: &str| text.trim().parse::<IpAddr>().ok().filter(|ip| !ip.is_unspecified() && !ip.is_loopback() && !ip.is_multicast());
    let Some((network, length)) = entry.split_once('/') else {
        let (first, last) = entry.split_once('-').unwrap_or((entry, entry));
        let (first, last) = (parse(first)?, parse(last)?);
        return (first.is_ipv6() == last.is_ipv6() && first <= last).then(|| number(first)..=number(last));
    };
    let network = IpNet::new(parse(network)?, length.parse().ok()?).ok()?;
    let first = number(network.network());
    let last = number(network.broadcast());
    let size = (last - first).checked_add(1)?;
    // The first and last address may be the link's network and broadcast address.
    let margin = u128::from(size > 2);
    Some(first + margin..=last - margin)
}

fn number(ip: IpAddr) -> u128 {
    match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().into(),
        IpAddr::V6(ip) => ip.into(),
    }
}

fn address(number: u128) -> IpAddr {
    Ipv6Addr::from(number).to_canonical()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pool_accepts_addresses_ranges_and_cidrs() {
        let pool: Pool = "fd00::/64, 10.0.0.9\r\n10.0.1.1 - 10.0.1.2,10.0.2.0/30\n".parse().unwrap();
        let ipv4: Vec<String> = pool.addresses(false).map(|ip| ip.to_string()).collect();
        assert_eq!(ipv4, ["10.0.0.9", "10.0.1.1", "10.0.1.2", "10.0.2.1", "10.0.2.2"]);
        assert_eq!(pool.addresses(true).next(), "fd00::1".parse().ok());
        for invalid in ["10.0.0.2-10.0.0.1", "10.0.0.1-20", "10.0.0.1-fd00::1", "10.0.0.0/33", "0.0.0.0/0", "fd00::/0"] {
            assert!(invalid.parse::<Pool>().is_err(), "{invalid}");
        }
    }
}
