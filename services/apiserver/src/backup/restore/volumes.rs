//! Claims and volumes. The archive holds objects, not the data on a volume, so a restore must never cause a volume to be reclaimed.

use serde_json::Value;
use wheelhouse_kinds::core::persistentvolumeclaim::backup::{BINDING, Fate, fate, unbind, volume_name};
use wheelhouse_mvcc::Snapshot;

use super::Restorer;
use super::rules::{keep, keep_annotations, remove};
use crate::backup::state::Stored;
use crate::request::Answer;
use crate::stored::Meta;

/// Lets a claim that is about to be created find its volume, or else unbinds it. Returns what the user must know about its data.
pub async fn reconnect(restorer: &Restorer<'_>, claim: &mut Value, now: &Snapshot) -> Answer<Option<String>> {
    let (Some(name), Some(volumes)) = (volume_name(claim).map(str::to_owned), restorer.types.find("", "persistentvolumes")) else { return Ok(None) };
    if restorer.is_assumed("", "persistentvolumes", "", &name) {
        return Ok(None);
    }
    let volume = Stored::find(volumes, now, "", &name).and_then(|volume| volume.decode());
    let fate = fate(claim, volume.as_ref());
    let warning = fate.warning(&name, volume.as_ref());
    if fate.is_unbound() {
        unbind(claim);
    } else if let (Fate::Rebinds, Some(mut volume), Some(resource)) = (fate, volume, &volumes.builtin) {
        // Without a uid, the volume is reserved for the name.
        remove(&mut volume["spec"]["claimRef"], "uid");
        restorer.writer.update(resource, &volume).await?;
    }
    Ok(warning)
}

/// A claim that exists stays with its volume, and cannot shrink.
pub fn keep_binding(claim: &mut Value, live: &Value) {
    keep_annotations(claim, live, &BINDING);
    keep(&mut claim["spec"], &live["spec"], "volumeName");
    keep(&mut claim["spec"], &live["spec"], "resources");
    if claim["spec"]["storageClassName"].is_null() {
        keep(&mut claim["spec"], &live["spec"], "storageClassName");
    }
}

/// Reports that an existing claim does not have the volume that it had.
pub fn describe_binding(past: &Value, live: &Value) -> Option<String> {
    let old = volume_name(past).filter(|old| volume_name(live) != Some(old))?;
    Some(format!("it is not bound to its old volume {old:?}; if that still exists, delete the claim and repeat the restore"))
}

/// Keeps a restored volume from being released or deleted.
pub fn protect(volume: &mut Value, live: Option<&Value>, now: &Snapshot) {
    if let Some(live) = live {
        keep_annotations(volume, live, &BINDING);
        keep(&mut volume["spec"], &live["spec"], "claimRef");
        keep(&mut volume["spec"], &live["spec"], "capacity");
        if volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" {
            keep(&mut volume["spec"], &live["spec"], "persistentVolumeReclaimPolicy");
        }
    } else if let Some(holder) = volume["spec"].get_mut("claimRef") {
        let text = |field: &str| holder[field].as_str().unwrap_or_default();
        let key = format!("/registry/core/persistentvolumeclaims/{}/{}", text("namespace"), text("name"));
        let claim = now.get(key.as_bytes()).and_then(|record| Meta::read(&record.value).ok());
        if claim.is_none_or(|claim| claim.uid != text("uid")) {
            remove(holder, "uid");
        }
    }
}
