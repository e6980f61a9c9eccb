//! The IPv6 ranges of a dual-stack cluster.

use std::net::{IpAddr, Ipv6Addr};
use std::ops::RangeInclusive;

use serde_json::{Value, json};
use wheelhouse_base::cidr::{self, IpNet};

use super::{SettingType, Shape};

pub(super) const EXAMPLE: &str = "fd12:3456:789a::/49,fd12:3456:789a:8000::/112";

/// Each node gets a /64, so these hold 65,536 to 256 nodes.
const POD_PREFIXES: RangeInclusive<u8> = 48..=56;
/// Kubernetes allocates from no range that is larger than a /64.
const SERVICE_PREFIXES: RangeInclusive<u8> = 64..=120;

/// The setting `ipv6CIDRs`. `None` in a cluster that has only IPv4.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ipv6Cidrs(pub Option<Ipv6Ranges>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ipv6Ranges {
    pub pods: IpNet,
    pub services: IpNet,
}

impl Ipv6Cidrs {
    /// Both ranges from the unique local /48 with this global ID, which should be random (RFC 4193).
    pub fn unique_local(id: [u8; 5]) -> Self {
        let mut octets = [0xfd, id[0], id[1], id[2], id[3], id[4], 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
        let pods = IpNet::new_assert(IpAddr::from(octets), 49);
        octets[6] = 0x80;
        Self(Some(Ipv6Ranges { pods, services: IpNet::new_assert(IpAddr::from(octets), 112) }))
    }
}

impl SettingType for Ipv6Cidrs {
    const SHAPE: Shape = Shape::List;

    fn parse(text: &str) -> Result<Self, String> {
        if text.is_empty() {
            return Ok(Self(None));
        }
        let expected = |cause: String| format!("the IPv6 range of pods and that of Services, such as {EXAMPLE}: {cause}");
        let [pods, services] = text.split(',').map(str::trim).collect::<Vec<_>>()[..] else {
            return Err(expected("exactly two are needed, and a cluster always has IPv4 too".to_owned()));
        };
        let pods = range(pods, "pod", POD_PREFIXES).map_err(expected)?;
        let services = range(services, "Service", SERVICE_PREFIXES).map_err(expected)?;
        if pods.contains(&services) {
            return Err(expected("the two overlap".to_owned()));
        }
        Ok(Self(Some(Ipv6Ranges { pods, services })))
    }

    fn to_json(&self) -> Value {
        self.0.map_or_else(|| json!([]), |ranges| json!([ranges.pods.to_string(), ranges.services.to_string()]))
    }
}

fn range(text: &str, role: &str, prefixes: RangeInclusive<u8>) -> Result<IpNet, String> {
    let Some(IpNet::V6(range)) = cidr::parse(text) else { return Err(format!("the {role} range is not an IPv6 CIDR")) };
    if !prefixes.contains(&range.prefix_len()) {
        Err(format!("the {role} range must be a /{} to /{}", prefixes.start(), prefixes.end()))
    } else if range != range.trunc() {
        Err(format!("the {role} range has host bits, and without them is {}", range.trunc()))
    } else if !is_global(range.addr()) && !range.addr().is_unique_local() {
        Err(format!("the {role} range must be unique local (fc00::/7) or global (2000::/3)"))
    } else {
        Ok(range.into())
    }
}

fn is_global(address: Ipv6Addr) -> bool {
    address.octets()[0] >> 5 == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_get_their_canonical_spelling() {
        let parsed = Ipv6Cidrs::parse("FD00:0:0::/56 , 2001:db8:0:0:0:0:0:0/120").unwrap();
        assert_eq!(parsed.to_json(), json!(["fd00::/56", "2001:db8::/120"]));
        assert_eq!(Ipv6Cidrs::unique_local([0x12, 0x34, 0x56, 0x78, 0x9a]), Ipv6Cidrs::parse(EXAMPLE).unwrap());
    }

    #[test]
    fn unusable_ranges_are_refused_with_the_cause() {
        for (text, cause) in [
            ("fd00::/48", "exactly two"),
            ("10.0.0.0/8,fd01::/112", "pod range is not an IPv6 CIDR"),
            ("fd01::/112,fd00::/48", "pod range must be a /48 to /56"),
            ("fd00::/48,fd01::/121", "Service range must be a /64 to /120"),
            ("fd00::1/48,fd01::/112", "without them is fd00::/48"),
            ("fd00::/48,fd00:0:0:1::/112", "overlap"),
            ("fe80::/48,fd01::/112", "unique local"),
            ("ff02::/48,fd01::/112", "unique local"),
            ("fd00::/48,::ffff:10.0.0.0/112", "unique local"),
        ] {
            let error = Ipv6Cidrs::parse(text).unwrap_err();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }
}
