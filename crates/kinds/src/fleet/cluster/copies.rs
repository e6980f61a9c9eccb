//! What a clone, an escrow and a recovery keep of a Cluster.

use wheelhouse_base::{ClusterId, Moment};

use super::backup::Origin;
use super::{Cluster, ClusterSpec, DEFAULT_REPLICAS};
use crate::fleet::control_plane_replica::ReplicaSpec;

impl Cluster {
    /// A held clone of the moment `at`, without a name or a number of replicas.
    #[must_use]
    pub fn cloned_at(&self, at: Moment) -> Self {
        let ClusterSpec { version, network, issuer, limits, storage_quota_bytes, .. } = self.spec.clone();
        let origin = Some(Origin::clone_of(self.cluster_id(), at));
        let spec = ClusterSpec { version, network, issuer, limits, storage_quota_bytes, origin, held: true, ..ClusterSpec::default() };
        Self::new("Cluster", self.namespace(), "", spec).with_settings(&self.settings().inherited(|setting| setting.is_cloned))
    }

    /// Gives up the members, and orders a new group from the archive of `id`. The next
    /// `skipped_ids` replica ids are never used.
    pub fn order_recovery(&mut self, id: &ClusterId, skipped_ids: u64) {
        self.status = None;
        self.metadata.generation = Some(self.generation() + 1);
        let spec = &mut self.spec;
        spec.last_replica_id += skipped_ids;
        spec.origin = Some(Origin::recovery_of(id.clone(), Moment::Latest, spec.last_replica_id));
        spec.restore = None;
        // It may be long done, and even undone. The cluster's own archive has its minor.
        spec.upgrade = None;
        spec.members.clear();
    }
}

impl ReplicaSpec {
    /// The spec of its Cluster, without what changes with the membership.
    pub fn cluster_spec(&self) -> ClusterSpec {
        ClusterSpec {
            replicas: DEFAULT_REPLICAS,
            version: self.version.clone(),
            network: self.plain_network(),
            additional_pod_cidrs: Some(self.additional_pod_cidrs.clone()).filter(|ranges| !ranges.is_empty()),
            issuer: self.issuer.clone(),
            public_issuer: Some(self.public_issuer.clone()).filter(|base| !base.is_empty()),
            allowed_addresses: Some(self.allowed_addresses.clone()).filter(|list| !list.is_empty()),
            storage_quota_bytes: self.storage_quota_bytes,
            limits: self.limits.clone(),
            held: self.held,
            ..ClusterSpec::default()
        }
    }
}
