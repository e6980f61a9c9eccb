//! What a cluster may be, and what of it may change.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use wheelhouse_base::cidr::Ipv4Net;
use wheelhouse_base::phrases::OVERLAP;
use wheelhouse_meta::field::{FieldError, Path};

use super::{Cluster, DEFAULT_DNS, Network};
use crate::fleet::annotations::DEVELOPMENT;
use crate::fleet::limits::Limits;
use crate::kind::Verdict;
use crate::validation;

/// Members may outnumber the replicas while one set replaces another.
const MAX_MEMBERS: usize = 10;

/// A node takes a /24 of the pod range, so at least one must fit; above /8 the range would hold other networks.
pub(super) const POD_PREFIX: std::ops::RangeInclusive<u8> = 8..=23;

/// Upstream allocates at most 2^20 service addresses; a /28 holds DNS at .10.
const SERVICE_PREFIX: std::ops::RangeInclusive<u8> = 12..=28;

pub(super) fn create(cluster: &Cluster) -> Verdict {
    let mut verdict = common(cluster);
    limits(cluster, &Limits::default(), &mut verdict);
    super::backup::validate(cluster, None, &mut verdict);
    super::pod_ranges::validate(cluster, None, &mut verdict);
    new_ranges(cluster, None, &mut verdict);
    verdict
}

pub(super) fn update(new: &Cluster, old: &Cluster) -> Verdict {
    let mut verdict = common(new);
    limits(new, &old.spec.limits, &mut verdict);
    super::backup::validate(new, Some(old), &mut verdict);
    super::pod_ranges::validate(new, Some(old), &mut verdict);
    new_ranges(new, Some(old), &mut verdict);
    let spec = Path::new("spec");
    if new.spec.network != old.spec.network {
        verdict.errors.push(FieldError::forbidden(&spec.child("network"), "the network cannot be changed after creation"));
    }
    if new.spec.issuer != old.spec.issuer {
        verdict.errors.push(FieldError::immutable(&spec.child("issuer"), &new.spec.issuer));
    }
    if new.spec.last_replica_id < old.spec.last_replica_id {
        let path = spec.child("lastReplicaID");
        verdict.errors.push(FieldError::invalid(&path, new.spec.last_replica_id, "must not decrease: replica ids are never reused"));
    }
    if new.is_system() && new.spec.suspended {
        verdict.errors.push(FieldError::forbidden(&spec.child("suspended"), "the system cluster cannot be suspended"));
    }
    let members = spec.child("members");
    for (i, member) in new.spec.members.iter().enumerate() {
        let before = old.spec.members.iter().find(|m| m.replica_id == member.replica_id);
        let at = members.index(i);
        match before {
            Some(before) if before.host != member.host => verdict.errors.push(FieldError::immutable(&at.child("host"), member.host.as_str())),
            None if member.replica_id.0 <= old.spec.last_replica_id => {
                verdict.errors.push(FieldError::invalid(&at.child("replicaID"), member.replica_id.0, "replica ids are never reused"));
            }
            _ => {}
        }
    }
    verdict
}

fn common(cluster: &Cluster) -> Verdict {
    let mut verdict = Verdict::default();
    let spec = Path::new("spec");
    let development = DEVELOPMENT.get(&cluster.metadata) == Some(true);
    let supported: &[&str] = if development { &["1", "3", "5"] } else { &["3", "5"] };
    if !supported.contains(&cluster.spec.replicas.to_string().as_str()) {
        verdict.errors.push(FieldError::not_supported(&spec.child("replicas"), cluster.spec.replicas, supported));
    }
    members(cluster, &spec, &mut verdict);
    storage_quota(cluster, &spec.child("storageQuotaBytes"), &mut verdict);
    network(&cluster.spec.network, &spec.child("network"), &mut verdict);
    let issuer = spec.child("issuer");
    if !cluster.spec.issuer.starts_with("https://") || cluster.spec.issuer.contains(['?', '#']) {
        verdict.errors.push(FieldError::invalid(&issuer, &cluster.spec.issuer, "must be an https URL without query or fragment"));
    }
    super::public_issuer::validate(cluster, &mut verdict);
    super::addresses::validate(cluster, &mut verdict);
    verdict
}

/// The system cluster keeps the defaults: operators need it to correct a limit.
fn limits(cluster: &Cluster, old: &Limits, verdict: &mut Verdict) {
    let spec = Path::new("spec");
    let path = spec.child("limits");
    if cluster.is_system() && !cluster.spec.limits.is_empty() {
        verdict.errors.push(FieldError::forbidden(&path, "the limits of the system cluster cannot be changed"));
    }
    for error in cluster.spec.limits.validate(old, &path) {
        verdict.errors.push(error);
    }
}

/// Whole MiB, because usage is reported in MiB. The minimum leaves room for the bootstrap objects.
fn storage_quota(cluster: &Cluster, path: &Path<'_>, verdict: &mut Verdict) {
    const MIB: i64 = 1 << 20;
    let Some(bytes) = cluster.spec.storage_quota_bytes else { return };
    if cluster.is_system() {
        verdict.errors.push(FieldError::forbidden(path, "the system cluster cannot have a storage quota"));
    } else if bytes < 4 * MIB || bytes % MIB != 0 {
        verdict.errors.push(FieldError::invalid(path, bytes, "must be a multiple of 1048576 (1 MiB) and at least 4194304 (4 MiB)"));
    }
}

fn members(cluster: &Cluster, spec: &Path<'_>, verdict: &mut Verdict) {
    let path = spec.child("members");
    let given = &cluster.spec.members;
    validation::at_most(given.len(), MAX_MEMBERS, &path, &mut verdict.errors);
    let (mut ids, mut hosts) = (BTreeSet::new(), BTreeSet::new());
    for (i, member) in given.iter().enumerate() {
        let at = path.index(i);
        let id = at.child("replicaID");
        if member.replica_id.0 == 0 || member.replica_id.0 > cluster.spec.last_replica_id {
            verdict.errors.push(FieldError::invalid(&id, member.replica_id.0, "must be between 1 and lastReplicaID"));
        }
        if !ids.insert(member.replica_id) {
            verdict.errors.push(FieldError::duplicate(&id, member.replica_id.0));
        }
        if !hosts.insert(&member.host) {
            verdict.errors.push(FieldError::duplicate(&at.child("host"), member.host.as_str()));
        }
    }
}

fn network(network: &Network, path: &Path<'_>, verdict: &mut Verdict) {
    let pods = cidr(&network.pod_cidr, &path.child("podCIDR"), POD_PREFIX, verdict);
    let services = cidr(&network.service_cidr, &path.child("serviceCIDR"), SERVICE_PREFIX, verdict);
    if let (Some(pods), Some(services)) = (pods, services)
        && pods.overlaps(services)
    {
        verdict.errors.push(FieldError::invalid(&path.child("serviceCIDR"), &network.service_cidr, format!("{OVERLAP} podCIDR")));
    }
    let at = path.child("dns");
    match (network.dns.parse::<Ipv4Addr>(), services) {
        (Err(_), _) => verdict.errors.push(FieldError::invalid(&at, &network.dns, "must be an IPv4 address")),
        (Ok(dns), Some(services)) if !services.is_free(dns) => {
            let detail = "must be in serviceCIDR, and not its first, second or last address";
            verdict.errors.push(FieldError::invalid(&at, &network.dns, detail));
        }
        _ => {}
    }
}

#[derive(Clone, Copy)]
pub(super) struct Cidr(Ipv4Net);

impl Cidr {
    pub(super) fn overlaps(self, other: Cidr) -> bool {
        self.0.contains(&other.0) || other.0.contains(&self.0)
    }

    /// Not the network address, not the `kubernetes` service's (the first), not the broadcast address.
    fn is_free(self, address: Ipv4Addr) -> bool {
        address.to_bits() > self.0.network().to_bits() + 1 && address < self.0.broadcast()
    }
}

pub(super) fn cidr(text: &str, path: &Path<'_>, prefixes: std::ops::RangeInclusive<u8>, verdict: &mut Verdict) -> Option<Cidr> {
    parse(text, prefixes).map_err(|detail| verdict.errors.push(FieldError::invalid(path, text, detail))).ok()
}

fn parse(text: &str, prefixes: std::ops::RangeInclusive<u8>) -> Result<Cidr, String> {
    let parsed = wheelhouse_base::cidr::split::<Ipv4Addr>(text);
    let (address, prefix) = parsed.ok_or("must be an IPv4 range such as 10.32.0.0/16")?;
    let range = Ipv4Net::new(address, prefix).ok().filter(|_| prefixes.contains(&prefix));
    let range = range.ok_or_else(|| format!("must have a prefix between /{} and /{}", prefixes.start(), prefixes.end()))?;
    if range.network() == address { Ok(Cidr(range)) } else { Err("must not have host bits set".to_owned()) }
}

/// Checks a new range for pods. The error does not name the field.
pub fn pod_cidr(text: &str) -> Result<&str, String> {
    unusable(parse(text, POD_PREFIX)?).map_or(Ok(text), |detail| Err(detail.to_owned()))
}

/// Checks a new range for Services. The error does not name the field.
pub fn service_cidr(text: &str) -> Result<&str, String> {
    unusable(parse(text, SERVICE_PREFIX)?).map_or(Ok(text), |detail| Err(detail.to_owned()))
}

/// The tenth address, as in kubeadm. An invalid range gets any address, so that only the range is reported.
pub(super) fn default_dns(services: &str) -> String {
    parse(services, SERVICE_PREFIX).map_or_else(|_| DEFAULT_DNS.to_owned(), |range| Ipv4Addr::from(range.0.network().to_bits() + 10).to_string())
}

/// Why no pod or Service can have an address of `range`. No range is larger than a /8, so its first address decides.
fn unusable(range: Cidr) -> Option<&'static str> {
    match range.0.network() {
        first if first.is_loopback() => Some("must not be in the loopback range 127.0.0.0/8"),
        first if first.is_multicast() => Some("must not be in the multicast range 224.0.0.0/4"),
        _ => None,
    }
}

/// Checks only the ranges that a write introduces. Older releases accepted any range, and their clusters can still be changed, cloned and undeleted.
fn new_ranges(new: &Cluster, old: Option<&Cluster>, verdict: &mut Verdict) {
    let mut check = |text: &str, path: &Path<'_>| {
        if let Some(detail) = parse(text, 8..=28).ok().and_then(unusable) {
            verdict.errors.push(FieldError::invalid(path, text, detail));
        }
    };
    let spec = Path::new("spec");
    if old.is_none() {
        if new.spec.origin.as_ref().is_some_and(|origin| origin.source.is_some()) {
            return;
        }
        let network = spec.child("network");
        check(&new.spec.network.pod_cidr, &network.child("podCIDR"));
        check(&new.spec.network.service_cidr, &network.child("serviceCIDR"));
    }
    let known = old.map_or(0, |old| old.additional_pod_cidrs().len());
    let additional = spec.child("additionalPodCIDRs");
    for (index, text) in new.spec.additional_pod_cidrs.iter().flatten().enumerate().skip(known) {
        check(text, &additional.index(index));
    }
}

#[cfg(test)]
mod tests {
    use super::super::{ClusterKind, ClusterSpec, Member};
    use super::*;
    use crate::fleet::Object;
    use crate::kind::TypedKind;
    use wheelhouse_base::ReplicaId;

    fn cluster() -> Cluster {
        let mut cluster: Cluster = Object::new("Cluster", "tenant-a", "demo", ClusterSpec::default());
        ClusterKind::default(&mut cluster);
        cluster
    }

    fn fields(verdict: &Verdict) -> Vec<&str> {
        verdict.errors.iter().map(|e| e.field.as_str()).collect()
    }

    fn member(id: u64, host: &str) -> Member {
        Member { replica_id: ReplicaId(id), host: host.parse().unwrap() }
    }

    #[test]
    fn one_replica_needs_the_annotation() {
        let mut cluster = cluster();
        cluster.spec.replicas = 1;
        assert_eq!(fields(&create(&cluster)), ["spec.replicas"]);
        cluster.metadata.annotations = Some([(DEVELOPMENT.key.to_owned(), "true".to_owned())].into());
        assert!(create(&cluster).errors.is_empty());
        cluster.spec.replicas = 4;
        assert_eq!(fields(&create(&cluster)), ["spec.replicas"]);
    }

    #[test]
    fn networks_are_canonical_disjoint_and_hold_their_dns() {
        let cases = [
            ("10.244.0.0/16", "10.96.0.0/16", "10.96.0.10", vec![]),
            ("10.244.0.0/16,fd00::/48", "fd01::/108", "10.96.0.10", vec!["spec.network.podCIDR", "spec.network.serviceCIDR"]),
            ("10.244.0.1/16", "10.96.0.0/16", "10.96.0.10", vec!["spec.network.podCIDR"]),
            ("10.0.0.0/8", "10.96.0.0/16", "10.96.0.10", vec!["spec.network.serviceCIDR"]),
            ("10.244.0.0/16", "10.96.0.0/16", "10.97.0.10", vec!["spec.network.dns"]),
            ("10.244.0.0/16", "10.96.0.0/16", "10.96.0.1", vec!["spec.network.dns"]),
            ("10.244.0.0/24", "10.96.0.0/29", "x", vec!["spec.network.podCIDR", "spec.network.serviceCIDR", "spec.network.dns"]),
        ];
        for (pods, services, dns, expected) in cases {
            let mut cluster = cluster();
            cluster.spec.network = Network { pod_cidr: pods.into(), service_cidr: services.into(), dns: dns.into() };
            assert_eq!(fields(&create(&cluster)), expected, "{pods} {services} {dns}");
        }
    }

    #[test]
    fn dns_defaults_to_the_tenth_service_address() {
        for (services, dns, errors) in
            [("", "10.96.0.10", 0), ("10.50.0.0/16", "10.50.0.10", 0), ("10.50.0.240/28", "10.50.0.250", 0), ("x", "10.96.0.10", 1)]
        {
            let mut cluster = cluster();
            cluster.spec.network = Network { service_cidr: services.into(), ..Network::default() };
            ClusterKind::default(&mut cluster);
            assert_eq!((cluster.spec.network.dns.as_str(), create(&cluster).errors.len()), (dns, errors), "{services}");
        }
    }

    #[test]
    fn loopback_and_multicast_are_refused_only_in_new_ranges() {
        let mut old = cluster();
        old.spec.network = Network { pod_cidr: "127.0.0.0/8".into(), service_cidr: "239.0.0.0/16".into(), dns: "239.0.0.10".into() };
        old.spec.additional_pod_cidrs = Some(vec!["224.0.0.0/8".into()]);
        assert_eq!(fields(&create(&old)), ["spec.network.podCIDR", "spec.network.serviceCIDR", "spec.additionalPodCIDRs[0]"]);
        assert!(update(&old, &old).errors.is_empty());
        let mut new = old.clone();
        new.spec.additional_pod_cidrs = Some(vec!["224.0.0.0/8".into(), "225.0.0.0/8".into(), "240.0.0.0/8".into()]);
        assert_eq!(fields(&update(&new, &old)), ["spec.additionalPodCIDRs[1]"]);
        old.spec.origin = Some(super::super::Origin::clone_of(old.cluster_id(), wheelhouse_base::Moment::Latest));
        assert!(!fields(&create(&old)).iter().any(|field| field.contains("CIDR")));
    }

    #[test]
    fn the_network_and_the_issuer_never_change() {
        let old = cluster();
        let mut new = old.clone();
        new.spec.network.dns = "10.96.0.11".into();
        new.spec.issuer = "https://other".into();
        assert_eq!(fields(&update(&new, &old)), ["spec.network", "spec.issuer"]);
    }

    #[test]
    fn replica_ids_are_never_reused() {
        let mut old = cluster();
        old.spec.members = vec![member(1, "a"), member(3, "c")];
        old.spec.last_replica_id = 3;
        let mut new = old.clone();
        new.spec.members = vec![member(1, "b"), member(2, "c")];
        assert_eq!(fields(&update(&new, &old)), ["spec.members[0].host", "spec.members[1].replicaID"]);
        new.spec.members = vec![member(1, "a"), member(4, "d")];
        assert_eq!(fields(&update(&new, &old)), ["spec.members[1].replicaID"], "lastReplicaID must rise with it");
        new.spec.last_replica_id = 4;
        assert!(update(&new, &old).errors.is_empty());
        new.spec.members.push(member(4, "d"));
        assert_eq!(fields(&update(&new, &old)), ["spec.members[2].replicaID", "spec.members[2].host"]);
    }

    #[test]
    fn storage_quota_is_whole_mib_and_at_least_four() {
        for (bytes, valid) in [(-1, false), (0, false), (3 << 20, false), (5_000_000, false), (4 << 20, true)] {
            let mut cluster = cluster();
            cluster.spec.storage_quota_bytes = Some(bytes);
            assert_eq!(create(&cluster).errors.is_empty(), valid, "{bytes}");
        }
    }
}
