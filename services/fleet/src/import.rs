//! The keys of an imported cluster.
//!
//! The tenant API cannot write bundles, and a cluster's id is unknown until its object exists. So the keys arrive with the Cluster, sealed in an
//! annotation. The `cluster` reconciler makes the bundle of them and then removes the annotation.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::json;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_kinds::fleet::{Cluster, annotations};
use wheelhouse_kinds::plan::{Operation, PatchStrategy};
use wheelhouse_kinds::view::Key;
use wheelhouse_pki::{BundleError, ClusterBundle, ImportedKeys, SealError, SealingKey};

use crate::names::CLUSTERS;

/// Part of the input of the effect that issues a cluster's keys.
#[derive(Deserialize, Serialize)]
pub(crate) struct SealedKeys {
    namespace: String,
    name: String,
    /// In base64.
    keys: String,
}

impl SealedKeys {
    /// `None` if the cluster gets new keys.
    pub fn of(cluster: &Cluster) -> Option<Self> {
        cluster.spec.origin.as_ref().filter(|origin| origin.kind == OriginKind::Import)?;
        let keys = annotations::IMPORTED_KEYS.get(&cluster.metadata)?;
        Some(Self { namespace: cluster.namespace().to_owned(), name: cluster.name().to_owned(), keys })
    }

    pub fn bundle(&self, cluster: ClusterId, operator_key: &SealingKey, now: Timestamp) -> Result<ClusterBundle, BundleError> {
        let sealed = STANDARD.decode(&self.keys).map_err(|_| SealError::Format)?;
        ImportedKeys::open(&sealed, operator_key, &self.namespace, &self.name)?.into_bundle(cluster, now)
    }
}

/// Removes the annotation from a cluster whose bundle is stored. A rotation would otherwise leave this copy of the old keys behind.
pub(crate) fn forget_keys(cluster: &Cluster) -> Option<Operation> {
    SealedKeys::of(cluster)?;
    let patch = annotations::IMPORTED_KEYS.set_in(json!({"metadata": {"uid": cluster.uid()}}), None);
    let key = Key::new(cluster.namespace(), cluster.name());
    Some(Operation::Patch { resource: CLUSTERS, key, subresource: "", strategy: PatchStrategy::Merge, patch })
}
