//! Recovers a dual-stack source's IPv6 ranges.

use serde_json::Value;
use wheelhouse_base::cidr::{self, IpNet};
use wheelhouse_kinds::fleet::cluster::settings::{Ipv6Cidrs, SettingType};

/// The smallest pod range that a cluster can have, and the usual one of kubeadm and k3s.
const GUESSED_PREFIX: u8 = 56;

/// The entries of a list, or of a string with commas.
pub fn items(value: &Value) -> impl Iterator<Item = &str> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    items.iter().filter_map(Value::as_str).flat_map(|item| item.split(',')).map(str::trim)
}

/// `services` and `pods` are the places that may list the ranges, and `nodes` has each Node's pod CIDRs. The error says why a dual-stack source's
/// ranges cannot be kept.
pub fn find(services: &[&Value], pods: &[&Value], nodes: impl Iterator<Item = Value>) -> Result<Ipv6Cidrs, String> {
    let ipv6_in = |list: &Value| items(list).filter_map(cidr::parse).find(|range| range.addr().is_ipv6());
    let first = |places: &[&Value]| places.iter().copied().find_map(ipv6_in);
    let Some(services) = first(services) else { return Ok(Ipv6Cidrs(None)) };
    let pods = first(pods).or_else(|| around(nodes.filter_map(|cidrs| ipv6_in(&cidrs))));
    let pods = pods.ok_or("the snapshot does not show the IPv6 range of pods")?;
    Ipv6Cidrs::parse(&format!("{pods},{services}")).map_err(|expected| format!("{pods},{services} must be {expected}"))
}

/// The smallest range that has all of these and is no smaller than [`GUESSED_PREFIX`].
fn around(mut ranges: impl Iterator<Item = IpNet>) -> Option<IpNet> {
    let start = IpNet::new(ranges.next()?.addr(), GUESSED_PREFIX).ok()?.trunc();
    ranges.try_fold(start, |found, range| std::iter::successors(Some(found), IpNet::supernet).find(|wider| wider.contains(&range)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_pod_range_is_the_listed_one_or_covers_the_nodes() {
        let services = json!(["10.96.0.0/16", "fd01::/112"]);
        let found = |pods: Value, nodes: &[&str]| {
            find(&[&Value::Null, &services], &[&pods], nodes.iter().map(|cidr| json!(["10.244.0.0/24", cidr])))
                .map(|ranges| ranges.to_json()[0].clone())
        };
        assert_eq!(found(json!("10.244.0.0/16, fd00::/48"), &[]), Ok(json!("fd00::/48")));
        assert_eq!(found(Value::Null, &["fd00:0:0:1::/64"]), Ok(json!("fd00::/56")));
        assert_eq!(found(Value::Null, &["fd00:0:0:1::/64", "fd00:0:0:101::/64"]), Ok(json!("fd00::/55")));
        assert!(found(Value::Null, &[]).unwrap_err().contains("does not show"));
        assert!(found(json!("fd00::/64"), &[]).unwrap_err().contains("/48 to /56"));
        assert_eq!(find(&[&json!("10.96.0.0/16")], &[&json!("fd00::/48")], std::iter::empty()), Ok(Ipv6Cidrs(None)));
    }
}
