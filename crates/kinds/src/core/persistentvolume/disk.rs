//! What a node's agent reports about the disk of its node-disk volumes.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use wheelhouse_meta::object::Object;

/// Node annotation with its [`Disk`], in JSON. An agent of 0.5.0 writes none.
pub const DISK_ANNOTATION: &str = "storage.wheelhouse.dev/disk";

/// The agent writes this again only after a large change, so `available_bytes` is approximate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Disk {
    pub capacity_bytes: u64,
    /// What a restore may take: the free space above the reserve, and that of mirrors.
    pub available_bytes: u64,
    /// Why the node can neither copy nor restore a volume, such as a missing restic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unable: Option<String>,
}

impl Disk {
    pub fn of(node: &Value) -> Option<Self> {
        serde_json::from_str(node.annotation(DISK_ANNOTATION)?).ok()
    }

    pub fn in_meta(node: &ObjectMeta) -> Option<Self> {
        serde_json::from_str(node.annotations.as_ref()?.get(DISK_ANNOTATION)?).ok()
    }
}
