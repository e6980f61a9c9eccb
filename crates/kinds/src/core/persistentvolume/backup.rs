//! PersistentVolumes in a backup. It holds the object and not the disk, so no copy of the object may cause the disk to be deleted.

use serde_json::Value;

use crate::framework::backup::{Backup, Meaning, Rank, remove};

pub const RULES: Backup = Backup::new(Meaning::External, Rank::Cluster).portable_by(reserve_by_name);

/// With the old claim's uid, the copy would be Released at once. With the policy `Delete`, two clusters would own one disk.
fn reserve_by_name(volume: &mut Value) {
    remove(volume, "/spec/claimRef", &["uid", "resourceVersion"]);
    remove(volume, "/metadata/annotations", &["pv.kubernetes.io/bound-by-controller"]);
    if let Some(policy) = volume.pointer_mut("/spec/persistentVolumeReclaimPolicy") {
        *policy = "Retain".into();
    }
}
