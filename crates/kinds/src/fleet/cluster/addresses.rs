//! `spec.allowedAddresses`: the addresses from which a cluster accepts connections.
//!
//! A write that omits the field keeps the list, so that no client opens the cluster by accident. An empty list removes it.

use std::net::IpAddr;

use wheelhouse_base::cidr::{self, IpNet};
use wheelhouse_meta::field::{FieldError, Path};

use super::Cluster;
use crate::kind::Verdict;

/// A host compares each new connection with all of them.
pub const MAX_ALLOWED_ADDRESSES: usize = 64;

/// A parsed list. The default allows all addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddressList(Vec<Option<IpNet>>);

impl AddressList {
    /// An entry that does not parse allows nothing, so a damaged list does not open the cluster.
    pub fn new<S: AsRef<str>>(ranges: impl IntoIterator<Item = S>) -> Self {
        Self(ranges.into_iter().map(|range| parse(range.as_ref()).ok()).collect())
    }

    /// Whether it allows all addresses.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// An IPv4-mapped IPv6 address counts as the IPv4 address.
    pub fn allows(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.is_empty() || self.0.iter().flatten().any(|range| range.contains(&address))
    }
}

/// Checks a CIDR or a single address. The error does not name the field.
pub fn address_range(text: &str) -> Result<&str, String> {
    parse(text).map(|_| text)
}

fn parse(text: &str) -> Result<IpNet, String> {
    const FORM: &str = "must be an IP address or a CIDR, such as 203.0.113.0/24";
    let range = cidr::parse_or_address(text).ok_or(FORM)?;
    let address = range.addr();
    let prefix = range.prefix_len();
    if text.contains('/') && !text.ends_with(&format!("/{prefix}")) {
        return Err(FORM.to_owned());
    }
    if address != address.to_canonical() {
        return Err("must not be an IPv4-mapped IPv6 address".to_owned());
    }
    match range.network() {
        first if first == address => Ok(range),
        first => Err(format!("must not have host bits set; write {first}/{prefix} for the range, or {address} for the one address")),
    }
}

impl Cluster {
    /// Empty if all are allowed.
    pub fn allowed_addresses(&self) -> Vec<String> {
        self.spec.allowed_addresses.clone().unwrap_or_default()
    }

    pub fn address_list(&self) -> AddressList {
        AddressList::new(self.allowed_addresses())
    }
}

pub(super) fn validate(cluster: &Cluster, verdict: &mut Verdict) {
    let Some(list) = &cluster.spec.allowed_addresses else { return };
    let path = Path::new("spec.allowedAddresses");
    if cluster.is_system() {
        return verdict.errors.push(FieldError::forbidden(&path, "the system cluster cannot have an address list"));
    }
    if list.len() > MAX_ALLOWED_ADDRESSES {
        return verdict.errors.push(FieldError::too_many(&path, list.len(), MAX_ALLOWED_ADDRESSES));
    }
    for (index, text) in list.iter().enumerate() {
        if let Err(detail) = parse(text) {
            verdict.errors.push(FieldError::invalid(&path.index(index), text, detail));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fleet::cluster::{ClusterSpec, keep_omitted};

    #[test]
    fn list_allows_its_ranges_in_their_own_family() {
        let allows = |ranges: &[&str], address: &str| AddressList::new(ranges).allows(address.parse().unwrap());
        let list = ["203.0.113.0/25", "198.51.100.7", "2001:db8::/32"];
        assert!(["203.0.113.127", "::ffff:203.0.113.1", "198.51.100.7", "2001:db8:1::1"].into_iter().all(|address| allows(&list, address)));
        assert!(!["203.0.113.128", "198.51.100.6", "2001:db9::", "::1"].into_iter().any(|address| allows(&list, address)));
        assert!(allows(&[], "192.0.2.1") && allows(&["0.0.0.0/0"], "192.0.2.1"));
        assert!(!allows(&["::/0"], "192.0.2.1") && !allows(&["damaged"], "192.0.2.1"));
    }

    #[test]
    fn ambiguous_ranges_are_refused() {
        for text in ["", "example.com", "010.0.0.0/8", "10.0.0.0/33", "10.0.0.0/+8", "10.0.0.0/", "::ffff:10.0.0.1", "10.0.0.0/8,::1"] {
            assert!(address_range(text).is_err(), "{text}");
        }
        assert!(address_range("10.0.0.1/8").unwrap_err().contains("write 10.0.0.0/8"));
    }

    #[test]
    fn list_survives_a_write_that_omits_it_until_it_is_emptied() {
        let stored = ClusterSpec { allowed_addresses: Some(vec!["10.0.0.0/8".into()]), ..ClusterSpec::default() };
        let mut replaced = Cluster::default();
        keep_omitted(&mut replaced, &stored);
        assert_eq!(replaced.allowed_addresses(), ["10.0.0.0/8"]);
        replaced.spec.allowed_addresses = Some(Vec::new());
        keep_omitted(&mut replaced, &stored);
        assert!(replaced.address_list().is_empty());
    }
}
