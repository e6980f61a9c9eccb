//! Imports of a cluster from the records of its etcd.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Cluster, Network, foreign};

// The server stores a hash of this type's JSON, nulls included, to recognize a repeated request. A new field must be omitted unless it is set.
/// A cluster to import. The same request returns the same cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportRequest {
    /// Name of the new cluster.
    pub name: String,
    /// Number of control plane replicas. Defaults to 3.
    #[schema(value_type = Option<foreign::Replicas>)]
    pub replicas: Option<i64>,
    /// Address ranges. An empty one has the default of a new cluster.
    pub network: Option<Network>,
    /// IPv4 CIDRs for pods, /8 to /23, used in order once `network.podCIDR` is full.
    #[serde(rename = "additionalPodCIDRs", skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 16)]
    pub additional_pod_cidrs: Option<Vec<String>>,
    /// The `iss` of service-account tokens.
    pub issuer: Option<String>,
    /// Without them, the cluster gets new keys.
    pub keys: Option<ImportKeys>,
    /// Kubernetes version, no older than the source's. Defaults to that of a new cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::KubernetesVersion>)]
    pub version: Option<String>,
    /// Makes the cluster dual-stack, as the setting of this name does.
    #[serde(rename = "ipv6CIDRs", skip_serializing_if = "Option::is_none")]
    #[schema(max_items = 2)]
    pub ipv6_cidrs: Option<Vec<String>>,
}

/// The keys of the cluster to import, as PEM.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, derive_more::Debug)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[debug("ImportKeys {{ .. }}")]
pub struct ImportKeys {
    /// The CA by which clients verify the API server.
    pub ca_certificate: String,
    /// Its private key: RSA with 2048 to 4096 bits, or ECDSA on P-256.
    pub ca_key: String,
    /// Further CAs whose client certificates are accepted.
    #[serde(default)]
    pub client_ca_certificates: String,
    /// The private key that signs service-account tokens.
    pub service_account_key: String,
}

/// A cluster that serves nothing until its import finishes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Import {
    /// The new cluster.
    pub cluster: Cluster,
    /// The `server` for existing kubeconfigs.
    pub server: String,
    /// Their `tls-server-name`. Empty if they need none.
    #[serde(default)]
    pub tls_server_name: String,
}

/// The snapshot to import.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportStart {
    /// The revision of the snapshot.
    pub revision: u64,
}

/// One attempt to send the records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImportAttempt {
    /// Identifies the newest start. Requests of an older one get a 409.
    pub attempt: String,
}

/// Records to store. A batch can be sent again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportBatch {
    /// Identifies the newest start. Requests of an older one get a 409.
    pub attempt: String,
    /// At most 1,000, in a body of at most 3 MiB. Send CustomResourceDefinitions, ServiceCIDRs and IPAddresses in earlier batches than the rest.
    pub records: Vec<ImportRecord>,
}

/// A record of etcd.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportRecord {
    /// Its key in etcd, below `/registry/`.
    pub key: String,
    /// Its decrypted value, in base64.
    pub value: String,
}

/// What became of the records of a batch.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImportReport {
    /// Number of stored objects.
    pub imported: usize,
    /// Number of skipped records, by reason.
    #[serde(default)]
    pub skipped: BTreeMap<String, usize>,
    /// Why a record was refused, by its key.
    #[serde(default)]
    pub invalid: BTreeMap<String, String>,
}
