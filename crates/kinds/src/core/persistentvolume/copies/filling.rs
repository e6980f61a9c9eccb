//! Which nodes can fill a claim from a copy. A restore's check, the scheduler and the provisioner all ask [`Site::refusal`].

use k8s_openapi::api::core::v1::{Node, PersistentVolumeClaim};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::Value;
use wheelhouse_meta::Quantity;

use super::{Copies, CopyId, SOURCE_GROUP, SOURCE_KIND, STATE_ANNOTATION, Volume, VolumeCopy};
use crate::core::persistentvolume::disk::Disk;
use crate::core::persistentvolume::node_disk::ENABLED_LABEL;
use crate::core::persistentvolume::trash::NODE_ANNOTATION;
use crate::time::api_time;
use crate::validation::text;

/// Claim annotation with the bytes that a node needs to fill it. Without it, any node has room.
pub const BYTES_ANNOTATION: &str = "storage.wheelhouse.dev/copy-bytes";

/// A node as a place for new node-disk volumes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Site {
    pub is_enabled: bool,
    pub is_cordoned: bool,
    pub is_unreachable: bool,
    pub disk: Option<Disk>,
    /// The capacity of the kubelet's disk.
    pub ephemeral_bytes: u64,
}

/// Why a node cannot fill a claim. The message follows the node's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("has stopped reporting")]
    Unreachable,
    #[error("is cordoned")]
    Cordoned,
    #[error("lacks the label {ENABLED_LABEL}=true")]
    Disabled,
    #[error("cannot restore copies: {0}")]
    Unable(String),
    #[error("has never made a copy, and its agent does not report whether it can; upgrade the agent")]
    Unproven,
    #[error("has room for {available} of {needed} bytes")]
    NoRoom { available: u64, needed: u64 },
}

impl Site {
    pub fn of(node: &Node) -> Self {
        let status = node.status.as_ref();
        let mut conditions = status.into_iter().flat_map(|status| status.conditions.iter().flatten());
        let ephemeral = status.and_then(|status| Quantity::parse(&status.capacity.as_ref()?.get("ephemeral-storage")?.0).ok());
        Self {
            is_enabled: node.metadata.labels.as_ref().and_then(|labels| labels.get(ENABLED_LABEL)).is_some_and(|value| value == "true"),
            is_cordoned: node.spec.as_ref().is_some_and(|spec| spec.unschedulable == Some(true)),
            is_unreachable: conditions.any(|condition| condition.type_ == "Ready" && condition.status == "Unknown"),
            disk: Disk::in_meta(&node.metadata),
            ephemeral_bytes: ephemeral.and_then(|bytes| u64::try_from(bytes.value()).ok()).unwrap_or(0),
        }
    }

    /// `None` if the node can download `needed` bytes. An agent that reports no [`Disk`] is known to have restic only if it `has_copied` a volume.
    pub fn refusal(&self, needed: u64, has_copied: bool) -> Option<Refusal> {
        match &self.disk {
            _ if self.is_unreachable => Some(Refusal::Unreachable),
            _ if self.is_cordoned => Some(Refusal::Cordoned),
            _ if !self.is_enabled => Some(Refusal::Disabled),
            None => (!has_copied).then_some(Refusal::Unproven),
            Some(Disk { unable: Some(cause), .. }) => Some(Refusal::Unable(cause.clone())),
            Some(disk) => (disk.available_bytes < needed).then_some(Refusal::NoRoom { available: disk.available_bytes, needed }),
        }
    }

    /// Whether a new, empty claim asks for more than any disk of the node has. Sizes are not reserved, so free space does not count.
    pub fn is_exceeded_by(&self, claim: &PersistentVolumeClaim) -> bool {
        let request = claim.spec.as_ref().and_then(|spec| Quantity::parse(&spec.resources.as_ref()?.requests.as_ref()?.get("storage")?.0).ok());
        let bytes = request.and_then(|request| u64::try_from(request.value()).ok()).unwrap_or(0);
        self.disk.as_ref().is_some_and(|disk| disk.capacity_bytes > 0 && bytes > disk.capacity_bytes.max(self.ephemeral_bytes))
    }
}

impl VolumeCopy {
    /// Like [`CopyId::fill`], and keeps the claim off nodes without room.
    pub fn fill(&self, claim: &mut Value) {
        self.id.fill(claim);
        claim["metadata"]["annotations"][BYTES_ANNOTATION] = self.needed_bytes().to_string().into();
    }

    /// The room that its files take, without their holes.
    pub fn needed_bytes(&self) -> u64 {
        self.disk_bytes.map_or(self.bytes, |on_disk| on_disk.min(self.bytes))
    }
}

/// The copy that [`last_of`](super::last_of) names. Of one that the claim was filled from, only the claim's own record is known.
pub fn last_copy(claim: &Value, volume: Option<&Value>) -> Option<VolumeCopy> {
    volume.and_then(|volume| Volume::of(volume, claim)?.copies.last).or_else(|| {
        let id = CopyId::source_of(claim)?;
        let bytes = claim["metadata"]["annotations"][BYTES_ANNOTATION].as_str().and_then(|bytes| bytes.parse().ok()).unwrap_or(0);
        Some(VolumeCopy {
            time: api_time(wheelhouse_base::Timestamp::from_micros(id.number)),
            id,
            bytes,
            disk_bytes: None,
            uploaded_bytes: 0,
            pause_millis: 0,
        })
    })
}

/// Whether the claim's data source is a copy. Only the provisioner gives such a claim a volume, whatever its class says.
pub fn names_copy(claim: &PersistentVolumeClaim) -> bool {
    let source = claim.spec.as_ref().and_then(|spec| spec.data_source_ref.as_ref());
    source.is_some_and(|source| text(&source.api_group) == SOURCE_GROUP && source.kind == SOURCE_KIND)
}

/// The value of a claim's [`BYTES_ANNOTATION`], or 0.
pub fn needed_bytes(claim: &ObjectMeta) -> u64 {
    claim.annotations.as_ref().and_then(|all| all.get(BYTES_ANNOTATION)?.parse().ok()).unwrap_or(0)
}

/// The node of a PersistentVolume that has a copy.
pub fn copied_by(volume: &ObjectMeta) -> Option<&str> {
    let annotations = volume.annotations.as_ref()?;
    serde_json::from_str::<Copies>(annotations.get(STATE_ANNOTATION)?).ok()?.last?;
    annotations.get(NODE_ANNOTATION).map(String::as_str)
}
