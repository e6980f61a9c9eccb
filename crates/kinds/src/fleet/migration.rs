//! Reads the shapes in which earlier releases stored the service's objects, in the system cluster and in its backups.
//!
//! | Releases | Object | Shape |
//! |---|---|---|
//! | 0.3.0 to 0.5.0 | Cluster | Three annotations copy fields of the spec. Where a host of 0.2.0 wrote last, only the copies are left |
//! | 0.3.0 to 0.5.0 | ControlPlaneReplica, and its file on a host | The Service range has a prefix, as in `v1.37@10.96.0.0/16` |

use super::Cluster;
use super::annotation::Annotated;
use super::annotations::{ADDITIONAL_POD_CIDRS, ALLOWED_ADDRESSES, PUBLIC_ISSUER};
use super::cluster::Network;
use super::cluster::addresses::MAX_ALLOWED_ADDRESSES;
use super::cluster::pod_ranges::MAX_ADDITIONAL_POD_CIDRS;
use super::control_plane_replica::ReplicaSpec;

/// The annotations that copy a Cluster's fields.
pub const COPIES: [&str; 3] = [ADDITIONAL_POD_CIDRS.key, ALLOWED_ADDRESSES.key, PUBLIC_ISSUER.key];

/// Fills the fields that only their copies have. Every decoded Cluster passes through here.
pub(super) fn fill_from_copies(mut cluster: Cluster) -> Cluster {
    let Cluster { metadata, spec, .. } = &mut cluster;
    let at_most = |limit: usize| move |items: Vec<String>| items.into_iter().take(limit).collect();
    spec.additional_pod_cidrs =
        spec.additional_pod_cidrs.take().or_else(|| ADDITIONAL_POD_CIDRS.get(metadata).map(at_most(MAX_ADDITIONAL_POD_CIDRS)));
    spec.allowed_addresses = spec.allowed_addresses.take().or_else(|| ALLOWED_ADDRESSES.get(metadata).map(at_most(MAX_ALLOWED_ADDRESSES)));
    spec.public_issuer = spec.public_issuer.take().or_else(|| PUBLIC_ISSUER.get(metadata));
    cluster
}

/// For each write of the spec. A copy that stayed would bring back a list that the write removes.
pub(super) fn drop_copies(cluster: &mut Cluster) {
    for key in COPIES {
        cluster.metadata.write(key, None);
    }
}

impl ReplicaSpec {
    /// The cluster's network, without the prefix.
    ///
    /// Decoding keeps the prefix. Otherwise each write of the status would remove it, and a leader of 0.5.0 would add it again without end.
    pub fn plain_network(&self) -> Network {
        let range = self.network.service_cidr.rsplit('@').next().unwrap_or_default();
        Network { service_cidr: range.to_owned(), ..self.network.clone() }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wheelhouse_base::Timestamp;

    use super::*;
    use crate::fleet::cluster::ClusterKind;
    use crate::fleet::cluster::backup::DeletedCluster;
    use crate::kind::{RequestContext, TypedKind};

    fn with_copies(spec: Value) -> Cluster {
        let annotations = json!({COPIES[0]: "10.1.0.0/16,10.2.0.0/16", COPIES[1]: "10.0.0.0/8,::1", COPIES[2]: "https://issuer.test"});
        let stored = json!({"metadata": {"name": "shop", "namespace": "tenant-a", "annotations": annotations}, "spec": spec});
        let mut cluster = serde_json::from_value(stored).unwrap();
        ClusterKind::default(&mut cluster);
        cluster
    }

    fn assert_has_the_copied_values(cluster: &Cluster) {
        assert_eq!(cluster.additional_pod_cidrs(), ["10.1.0.0/16", "10.2.0.0/16"]);
        assert_eq!(cluster.allowed_addresses(), ["10.0.0.0/8", "::1"]);
        assert_eq!(cluster.public_issuer(), Some("https://issuer.test"));
    }

    fn written(mut new: Cluster, old: &Cluster) -> Cluster {
        let verdict = ClusterKind::prepare_update(&mut new, old, &RequestContext::default());
        assert!(verdict.errors.is_empty(), "{:?}", verdict.errors);
        serde_json::from_value(json!(new)).unwrap()
    }

    #[test]
    fn fields_that_only_their_copies_have_survive_a_write_and_an_undelete() {
        let stored = with_copies(json!({}));
        assert_has_the_copied_values(&stored);
        assert_has_the_copied_values(&DeletedCluster::of(&stored, Timestamp::default()).undeleted("tenant-a", "shop"));
        let migrated = written(stored.clone(), &stored);
        assert_has_the_copied_values(&migrated);
        assert_eq!(COPIES.map(|key| migrated.annotation(key)), [None; 3]);
    }

    #[test]
    fn copy_does_not_bring_back_what_a_write_removes() {
        let opened = written(with_copies(json!({"allowedAddresses": [], "publicIssuer": ""})), &with_copies(json!({})));
        assert_eq!((opened.allowed_addresses(), opened.public_issuer()), (Vec::new(), None));
    }

    #[test]
    fn service_range_is_read_with_and_without_its_prefix() {
        for stored in ["v1.37@10.96.0.0/16", "10.96.0.0/16"] {
            let spec = ReplicaSpec { network: Network { service_cidr: stored.into(), ..Network::default() }, ..ReplicaSpec::default() };
            assert_eq!(spec.cluster_spec().network.service_cidr, "10.96.0.0/16");
        }
    }
}
