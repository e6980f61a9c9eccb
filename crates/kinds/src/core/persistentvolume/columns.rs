//! `kubectl get persistentvolumes`.

use k8s_openapi::api::core::v1::PersistentVolume;

use crate::core::persistentvolumeclaim::short_modes;
use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::text("Capacity", "Size of the volume."),
    table::text("Access Modes", "Access modes of the volume."),
    table::text("Reclaim Policy", "Reclaim policy of the volume."),
    table::text("Status", "Available, Bound, Released, Failed, or Terminating while being deleted."),
    table::text("Claim", "Claim that the volume is bound to."),
    table::text("StorageClass", "Name of the StorageClass."),
    table::text("VolumeAttributesClass", "Name of the VolumeAttributesClass."),
    table::text("Reason", "Reason for the status."),
    table::AGE,
    table::wide("VolumeMode", "Filesystem or Block."),
];

pub fn cells(object: &PersistentVolume) -> Vec<Value> {
    let spec = object.spec.clone().unwrap_or_default();
    let status = object.status.clone().unwrap_or_default();
    let claim = spec.claim_ref.as_ref().map(|c| format!("{}/{}", text(&c.namespace), text(&c.name))).unwrap_or_default();
    let phase = if object.metadata.deletion_timestamp.is_some() { "Terminating" } else { text(&status.phase) };
    let size = spec.capacity.as_ref().and_then(|c| c.get("storage")).map_or("0", |q| q.0.as_str());
    vec![
        size.into(),
        short_modes(items(&spec.access_modes).iter()).into(),
        text(&spec.persistent_volume_reclaim_policy).into(),
        phase.into(),
        claim.into(),
        text(&spec.storage_class_name).into(),
        spec.volume_attributes_class_name.as_deref().filter(|n| !n.is_empty()).unwrap_or("<unset>").into(),
        text(&status.reason).into(),
        spec.volume_mode.as_deref().unwrap_or("<unset>").into(),
    ]
}
