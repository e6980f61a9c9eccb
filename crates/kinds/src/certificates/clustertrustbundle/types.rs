//! The typed form of a ClusterTrustBundle.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};

use crate::framework::own_type::resource;

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct ClusterTrustBundle {
    pub metadata: ObjectMeta,
    pub spec: ClusterTrustBundleSpec,
}

resource!(ClusterTrustBundle, "certificates.k8s.io", "clustertrustbundles", k8s_openapi::ClusterResourceScope);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ClusterTrustBundleSpec {
    /// Immutable. With `/` replaced by `:`, it is the prefix of the bundle's name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signer_name: Option<String>,
    /// CA certificates, as PEM.
    pub trust_bundle: String,
}
