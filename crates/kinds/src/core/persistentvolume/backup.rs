//! PersistentVolumes in a backup. It holds the object and not the disk, so no copy of the object may cause the disk to be deleted.

use serde_json::Value;

use super::copies;
use super::copies::departure::LEAVING_ANNOTATION;
use crate::core::persistentvolumeclaim::PersistentVolumeClaimKind;
use crate::core::persistentvolumeclaim::backup::BINDING;
use crate::framework::backup::{Backup, Meaning, Rank, remove};
use crate::framework::cluster_state::ApiResult;
use crate::framework::restore::{Present, Restore, keep, keep_annotations};
use crate::kind::TypedKind;

pub const RULES: Backup = Backup::new(Meaning::External, Rank::Cluster).portable_by(reserve_by_name).restored_as(&RESTORE);

const RESTORE: Restore = Restore { adapt: protect, ..Restore::IRREPLACEABLE };

/// With the old claim's uid, the copy would be Released at once. With the policy `Delete`, two clusters would own one disk.
fn reserve_by_name(volume: &mut Value) {
    remove(volume, "/spec/claimRef", &["uid", "resourceVersion"]);
    remove(volume, "/metadata/annotations", &["pv.kubernetes.io/bound-by-controller", copies::STATE_ANNOTATION, LEAVING_ANNOTATION]);
    if let Some(policy) = volume.pointer_mut("/spec/persistentVolumeReclaimPolicy") {
        *policy = "Retain".into();
    }
}

/// Keeps a restored volume from being released or deleted.
fn protect(volume: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>> {
    keep_annotations(volume, live.unwrap_or(&Value::Null), &[LEAVING_ANNOTATION]);
    if let Some(live) = live {
        keep_annotations(volume, live, &BINDING);
        keep_annotations(volume, live, &[copies::STATE_ANNOTATION]);
        keep(&mut volume["spec"], &live["spec"], "claimRef");
        keep(&mut volume["spec"], &live["spec"], "capacity");
        if volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
            keep(&mut volume["spec"], &live["spec"], "persistentVolumeReclaimPolicy");
        }
    } else if let Some(holder) = volume["spec"].get_mut("claimRef") {
        let text = |field: &str| holder[field].as_str().unwrap_or_default();
        if now.uid_of(&PersistentVolumeClaimKind::INFO, text("namespace"), text("name")).is_none_or(|uid| uid != text("uid")) {
            remove(holder, "", &["uid"]);
        }
    }
    Ok(None)
}
