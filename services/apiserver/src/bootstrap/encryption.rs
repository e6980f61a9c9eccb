//! Lowers `podEncryption` in the nodes' ConfigMap.
//!
//! [`EssentialsController`](super::EssentialsController) raises the published value to the setting, and never lowers it: a leader whose host
//! has missed a change would send pod traffic in plain text. A leader lowers it here, once the system cluster has confirmed the setting.

use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;

use super::NODE_NETWORK;

/// The value in the nodes' ConfigMap.
pub struct Published {
    pub encryption: PodEncryption,
    resource_version: Value,
}

pub async fn published_encryption(client: &Client) -> Result<Published, ClientError> {
    let map: Value = client.api("", "v1", "configmaps", "kube-system").find(NODE_NETWORK).await?.unwrap_or_default();
    let encryption = PodEncryption::published(map["data"][PodEncryption::KEY].as_str());
    Ok(Published { encryption, resource_version: map["metadata"]["resourceVersion"].clone() })
}

impl Published {
    /// Fails with a conflict if the ConfigMap has changed since it was read.
    pub async fn lower(self, client: &Client, to: PodEncryption) -> Result<(), ClientError> {
        let value = (to != PodEncryption::Off).then(|| to.as_str());
        let patch = json!({"metadata": {"resourceVersion": self.resource_version}, "data": {PodEncryption::KEY: value}});
        client.api("", "v1", "configmaps", "kube-system").patch::<Value>(NODE_NETWORK, "", PatchKind::Merge, "", &patch).await.map(drop)
    }
}
