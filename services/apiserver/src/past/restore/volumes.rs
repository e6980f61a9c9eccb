//! Claims and volumes. The archive holds objects, not the data on a volume, so a restore must never cause a volume to be reclaimed.

use serde_json::Value;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use super::Restorer;
use super::rules::{keep, keep_annotations, remove};
use crate::past::state::Stored;
use crate::request::Answer;
use crate::stored::Meta;

/// What the scheduler and the binder write on a claim while they bind it.
const BINDING: [&str; 5] = [
    "pv.kubernetes.io/bind-completed",
    "pv.kubernetes.io/bound-by-controller",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
    "volume.beta.kubernetes.io/storage-provisioner",
];

/// Lets a claim that is about to be created find its volume, or else unbinds it. Returns what the user must know about its data.
pub async fn reconnect(restorer: &Restorer<'_>, claim: &mut Value, now: &Snapshot) -> Answer<Option<String>> {
    let (Some(name), Some(volumes)) = (volume_name(claim).map(str::to_owned), restorer.types.find("", "persistentvolumes")) else { return Ok(None) };
    if restorer.is_assumed("", "persistentvolumes", "", &name) {
        return Ok(None);
    }
    let volume = Stored::find(volumes, now, "", &name).and_then(|volume| volume.decode());
    let Some(mut volume) = volume.filter(|volume| !volume.is_being_deleted()) else {
        unbind(claim);
        return Ok(Some(format!("its volume {name:?} no longer exists, so the claim returns unbound and the data on that volume is lost")));
    };
    let holder = &volume["spec"]["claimRef"];
    if holder.is_object() && (holder["namespace"] != claim.namespace() || holder["name"] != claim.name()) {
        let holder = format!("{}/{}", holder["namespace"].as_str().unwrap_or_default(), holder["name"].as_str().unwrap_or_default());
        unbind(claim);
        return Ok(Some(format!("its volume {name:?} now belongs to the claim {holder}, so this claim returns unbound and without its data")));
    }
    let was_reclaimed = volume["status"]["phase"] == "Released" && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete";
    // A later claim of the same name has released the volume. Without a uid, the volume is reserved for the name.
    if holder["uid"].as_str().is_some_and(|uid| uid != claim.uid())
        && let Some(resource) = &volumes.builtin
    {
        remove(&mut volume["spec"]["claimRef"], "uid");
        restorer.writer.update(resource, &volume).await?;
    }
    Ok(was_reclaimed.then(|| format!("its volume {name:?} was released with the reclaim policy Delete, so its data may already be lost")))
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

fn volume_name(claim: &Value) -> Option<&str> {
    claim["spec"]["volumeName"].as_str().filter(|name| !name.is_empty())
}

fn unbind(claim: &mut Value) {
    remove(&mut claim["spec"], "volumeName");
    keep_annotations(claim, &Value::Null, &BINDING);
}
