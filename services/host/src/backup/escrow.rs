//! What the bucket keeps for the recovery key: a cluster's keys, and enough to register the cluster again if the system cluster never archived it.

use serde::{Deserialize, Serialize};
use wheelhouse_archive::{Bucket, RecoveryKey};
use wheelhouse_base::ClusterId;
use wheelhouse_kinds::fleet::cluster::{ClusterSpec, DEFAULT_REPLICAS};
use wheelhouse_kinds::fleet::control_plane_replica::{ClusterRef, ReplicaSpec};
use wheelhouse_pki::{ClusterBundle, SealingKey};

use crate::directory::HostFile;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Escrowed {
    pub bundle: ClusterBundle,
    pub cluster_ref: ClusterRef,
    /// Without what changes with the membership.
    pub spec: ClusterSpec,
    /// Only the system cluster has it. Its CA is the service's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceSecrets>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ServiceSecrets {
    /// The one that encrypts, and during a rotation the other one.
    pub operator_keys: Vec<[u8; 32]>,
    pub base_domain: String,
    pub endpoint: String,
}

impl Escrowed {
    pub fn new(bundle: &ClusterBundle, replica: &ReplicaSpec, host: &HostFile, operator_key: &SealingKey) -> Self {
        let spec = ClusterSpec {
            replicas: DEFAULT_REPLICAS,
            version: replica.version.clone(),
            network: replica.network.clone(),
            issuer: replica.issuer.clone(),
            storage_quota_bytes: replica.storage_quota_bytes,
            limits: replica.limits.clone(),
            held: replica.held,
            ..ClusterSpec::default()
        };
        let service = bundle.cluster.is_system().then(|| ServiceSecrets {
            operator_keys: [Some(operator_key.clone()), operator_key.fallback()].iter().flatten().map(|key| *key.as_bytes()).collect(),
            base_domain: host.base_domain.clone(),
            endpoint: host.endpoint.clone(),
        });
        Self { bundle: bundle.clone(), cluster_ref: replica.cluster_ref.clone(), spec, service }
    }

    /// `None` if the bucket has no keys of the cluster.
    pub async fn open(bucket: &Bucket, cluster: &ClusterId, key: &RecoveryKey) -> anyhow::Result<Option<Self>> {
        Ok(bucket.open_escrow(cluster, key).await?.map(|secrets| serde_json::from_slice(&secrets)).transpose()?)
    }
}
