//! A cluster's pod ranges after the first: `spec.additionalPodCIDRs`. Nodes get their /24 from these, in order, once `network.podCIDR` is full.
//!
//! The list only grows, because nodes keep their ranges.

use wheelhouse_base::phrases::OVERLAP;
use wheelhouse_meta::field::{FieldError, Path};

use super::validate::{Cidr, POD_PREFIX, cidr};
use super::{Cluster, ClusterSpec};
use crate::kind::Verdict;

/// Every range is an element of several nftables sets on every node.
pub const MAX_ADDITIONAL_POD_CIDRS: usize = 16;

/// With the default first range they hold 5,376 nodes. They avoid kubeadm's Service range, 100.64.0.0/10, and the default networks of AWS, Azure,
/// Google Cloud, Docker, Podman and k3s.
pub const DEFAULT_ADDITIONAL_POD_CIDRS: [&str; 2] = ["10.248.0.0/14", "10.112.0.0/12"];

/// Each replaces a default that overlaps the Service range. That is at most a /12, so it cannot overlap both.
const REPLACEMENTS: [&str; 2] = ["10.72.0.0/14", "10.48.0.0/12"];

impl Cluster {
    pub fn additional_pod_cidrs(&self) -> Vec<String> {
        self.spec.additional_pod_cidrs.clone().unwrap_or_default()
    }
}

/// Gives the default ranges to a new cluster that names none. Runs before `podCIDR` is defaulted, which every stored cluster has.
pub(super) fn default(spec: &mut ClusterSpec) {
    if !spec.network.pod_cidr.is_empty() || spec.additional_pod_cidrs.is_some() || spec.last_replica_id > 0 {
        return;
    }
    let services = parse(&spec.network.service_cidr);
    let is_taken = |range| services.zip(parse(range)).is_some_and(|(services, range)| services.overlaps(range));
    let ranges = DEFAULT_ADDITIONAL_POD_CIDRS.into_iter().zip(REPLACEMENTS).map(|(range, other)| if is_taken(range) { other } else { range });
    spec.additional_pod_cidrs = Some(ranges.map(str::to_owned).collect());
}

/// `old` is `None` at creation.
pub(super) fn validate(new: &Cluster, old: Option<&Cluster>, verdict: &mut Verdict) {
    let Some(ranges) = &new.spec.additional_pod_cidrs else { return };
    // An invalid network would be reported again for each range that it overlaps.
    if verdict.errors.iter().any(|error| error.field.starts_with("spec.network")) {
        return;
    }
    let spec = Path::new("spec");
    let path = spec.child("additionalPodCIDRs");
    if ranges.len() > MAX_ADDITIONAL_POD_CIDRS {
        return verdict.errors.push(FieldError::too_many(&path, ranges.len(), MAX_ADDITIONAL_POD_CIDRS));
    }
    if let Some(before) = old.map(Cluster::additional_pod_cidrs).filter(|before| !ranges.starts_with(before)) {
        let detail = format!("ranges can only be appended; the list must start with {}", before.join(", "));
        return verdict.errors.push(FieldError::forbidden(&path, detail));
    }
    let network = &new.spec.network;
    let given = [("pod", &network.pod_cidr), ("Service", &network.service_cidr)];
    let mut taken: Vec<_> = given.into_iter().filter_map(|(purpose, text)| Some((purpose, text, parse(text)?))).collect();
    for (index, text) in ranges.iter().enumerate() {
        let at = path.index(index);
        let Some(range) = cidr(text, &at, POD_PREFIX, verdict) else { continue };
        if let Some((purpose, other, _)) = taken.iter().find(|(_, _, other)| other.overlaps(range)) {
            verdict.errors.push(FieldError::invalid(&at, text, format!("{OVERLAP} the {purpose} range {other}")));
        }
        taken.push(("pod", text, range));
    }
}

fn parse(text: &str) -> Option<Cidr> {
    cidr(text, &Path::new(""), 1..=31, &mut Verdict::default())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fleet::cluster::ClusterKind;
    use crate::kind::{RequestContext, TypedKind};

    fn decoded(spec: Value) -> Cluster {
        let mut cluster = serde_json::from_value(json!({"metadata": {"name": "demo", "namespace": "tenant-a"}, "spec": spec})).unwrap();
        ClusterKind::default(&mut cluster);
        cluster
    }

    fn created(spec: Value) -> Cluster {
        let mut cluster = decoded(spec);
        assert!(ClusterKind::prepare_create(&mut cluster, &RequestContext::default()).errors.is_empty());
        cluster
    }

    fn update(old: &Cluster, ranges: Value) -> Result<Cluster, String> {
        let mut new = old.clone();
        new.spec.additional_pod_cidrs = serde_json::from_value(ranges).unwrap();
        match ClusterKind::prepare_update(&mut new, old, &RequestContext::default()).errors.iter().next() {
            Some(error) => Err(format!("{}: {}", error.field, error.body())),
            None => Ok(new),
        }
    }

    #[test]
    fn only_a_new_cluster_that_names_no_range_gets_the_defaults() {
        assert_eq!(created(json!({})).additional_pod_cidrs(), DEFAULT_ADDITIONAL_POD_CIDRS);
        for spec in [json!({"network": {"podCIDR": "10.244.0.0/16"}}), json!({"additionalPodCIDRs": []}), json!({"lastReplicaID": 3})] {
            assert!(created(spec).additional_pod_cidrs().is_empty());
        }
    }

    #[test]
    fn defaults_hold_5000_nodes_beside_any_service_range() {
        for second in (0..=255).filter(|second| *second != 244) {
            // The /12 around the first range is not a valid choice.
            let (second, prefix) = if second % 16 == 0 && second < 240 { (second, 12) } else { (second, 16) };
            let cluster = created(json!({"network": {"serviceCIDR": format!("10.{second}.0.0/{prefix}"), "dns": format!("10.{second}.0.10")}}));
            let nodes = |range: &String| 1 << (24 - range.split_once('/').unwrap().1.parse::<u32>().unwrap());
            assert_eq!(256 + cluster.additional_pod_cidrs().iter().map(nodes).sum::<u32>(), 5376);
        }
    }

    #[test]
    fn ranges_are_only_appended_and_never_overlap() {
        let old = created(json!({"additionalPodCIDRs": ["10.1.0.0/16"]}));
        assert!(update(&old, json!(["10.1.0.0/16", "10.2.0.0/23"])).is_ok());
        for (ranges, expected) in [
            (json!([]), "must start with 10.1.0.0/16"),
            (json!(["10.2.0.0/16", "10.1.0.0/16"]), "only be appended"),
            (json!(["10.1.0.0/16", "10.1.4.0/22"]), "overlap the pod range 10.1.0.0/16"),
            (json!(["10.1.0.0/16", "10.240.0.0/12"]), "overlap the pod range 10.244.0.0/16"),
            (json!(["10.1.0.0/16", "10.96.0.0/12"]), "overlap the Service range"),
            (json!(["10.1.0.0/16", "10.2.0.1/16"]), "additionalPodCIDRs[1]"),
            (json!(["10.1.0.0/16", "fd00::/48"]), "IPv4"),
            ((1..=17).map(|n| format!("10.{n}.0.0/16")).collect(), "at most 16"),
        ] {
            let error = update(&old, ranges).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn ranges_survive_a_write_that_omits_them() {
        let old = created(json!({}));
        assert_eq!(update(&old, Value::Null).unwrap().spec, old.spec);
    }
}
