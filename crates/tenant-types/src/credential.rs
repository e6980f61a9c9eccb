//! Kubeconfigs, node tokens and cluster tokens.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A kubeconfig to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct CredentialRequest {
    /// Lifetime. Defaults to 2592000.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 60, maximum = 31536000)]
    pub ttl_seconds: Option<u64>,
    /// What the credential is for.
    #[serde(default)]
    pub description: String,
}

/// A node token to create.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct NodeTokenRequest {
    /// Lifetime. Defaults to 86400.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 60, maximum = 2592000)]
    pub ttl_seconds: Option<u64>,
    /// What the credential is for.
    #[serde(default)]
    pub description: String,
}

/// A kubeconfig or node token, without its secret.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Credential {
    /// ID of the credential.
    #[schema(required)]
    pub id: String,
    /// Creation time.
    #[schema(format = DateTime, nullable = false)]
    pub created_at: Option<String>,
    /// Expiry time in RFC 3339. Empty for a token that was created inside the cluster without one.
    pub expires_at: String,
    /// What the credential is for.
    pub description: String,
}

/// A new kubeconfig. Returned only once.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NewKubeconfig {
    #[serde(flatten)]
    pub credential: Credential,
    /// The file, as YAML. It grants cluster-admin.
    pub kubeconfig: String,
    /// The cluster's CA certificate, as PEM.
    #[serde(default)]
    pub ca_certificate: String,
    /// Client certificate, as PEM.
    #[serde(default)]
    pub client_certificate: String,
    /// Private key, as PEM.
    #[serde(default)]
    pub client_key: String,
}

/// A new node token. Returned only once.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NewNodeToken {
    #[serde(flatten)]
    pub credential: Credential,
    /// The bootstrap token.
    pub token: String,
    /// Hash with which a node verifies the cluster's CA.
    #[serde(default)]
    pub ca_cert_hash: String,
    /// Command to run as root on the machine.
    #[serde(default)]
    pub join_command: String,
}

/// A bearer token with which the caller acts in one cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterToken {
    /// The token. It stops working when its key or its role is removed.
    pub token: String,
    /// Expiry time, at most 15 minutes away.
    #[schema(format = DateTime)]
    pub expires_at: String,
}

/// What a kubeconfig needs besides a credential.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Connection {
    /// Unique ID of the cluster.
    pub id: String,
    /// URL of the Kubernetes API.
    pub server: String,
    /// TLS server name that selects this cluster at that URL.
    pub tls_server_name: String,
    /// The cluster's CA certificates, as PEM.
    pub ca_certificate: String,
}
