//! The typed form of a PodCertificateRequest.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta, Time};
use serde::{Deserialize, Deserializer, Serialize};

use crate::framework::own_type::resource;

/// The types of condition. A request gets at most one, and its status never changes afterwards.
pub const ISSUED: &str = "Issued";
pub const DENIED: &str = "Denied";
pub const FAILED: &str = "Failed";

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct PodCertificateRequest {
    pub metadata: ObjectMeta,
    pub spec: PodCertificateRequestSpec,
    pub status: Option<PodCertificateRequestStatus>,
}

resource!(PodCertificateRequest, "certificates.k8s.io", "podcertificaterequests", k8s_openapi::NamespaceResourceScope, status);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PodCertificateRequestSpec {
    pub signer_name: String,
    pub pod_name: String,
    #[serde(rename = "podUID")]
    pub pod_uid: String,
    pub service_account_name: String,
    #[serde(rename = "serviceAccountUID")]
    pub service_account_uid: String,
    pub node_name: String,
    #[serde(rename = "nodeUID")]
    pub node_uid: String,
    /// The longest lifetime that the signer may give. Defaults to one day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_expiration_seconds: Option<i32>,
    /// A PKCS#10 request (DER). It carries the public key, and its signature proves that the kubelet holds the private one.
    #[serde(rename = "stubPKCS10Request", deserialize_with = "empty_if_null")]
    pub stub_pkcs10_request: ByteString,
    /// The `userAnnotations` of the pod's volume.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unverified_user_annotations: Option<BTreeMap<String, String>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PodCertificateRequestStatus {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conditions: Option<Vec<Condition>>,
    /// PEM, the leaf first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_chain: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_before: Option<Time>,
    /// When the kubelet should request the next certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub begin_refresh_at: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_after: Option<Time>,
}

impl PodCertificateRequest {
    /// The signer's answer: a condition of type [`ISSUED`], [`DENIED`] or [`FAILED`]. `None` while the request is pending.
    pub fn outcome(&self) -> Option<&Condition> {
        let mut conditions = self.status.iter().flat_map(|status| status.conditions.iter().flatten());
        conditions.find(|condition| matches!(condition.type_.as_str(), ISSUED | DENIED | FAILED) && condition.status == "True")
    }
}

/// Go writes missing bytes as null.
fn empty_if_null<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ByteString, D::Error> {
    Option::<ByteString>::deserialize(deserializer).map(Option::unwrap_or_default)
}
