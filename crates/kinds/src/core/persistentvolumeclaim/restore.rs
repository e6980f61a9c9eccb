//! Claims in a restore of objects: finds each one's data, and says where it is.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::PersistentVolumeClaimKind;
use super::backup::{Fate, detach, fate, forget_binding, has_files_of, hold, is_continued, keep_storage_annotations, volume_name};
use super::data::{Data, SELECTED_NODE, VOLUMES, locate, unreachable_node};
use super::mark::Mark;
use crate::core::persistentvolume::copies::CopyId;
use crate::core::persistentvolume::node_disk;
use crate::framework::backup::remove;
use crate::framework::cluster_state::ApiResult;
use crate::framework::restore::{MissingData, Present, Reconnection, Restore, keep};
use crate::kind::{KindInfo, TypedKind};

pub(super) const RULES: Restore = Restore {
    adapt: keep_binding,
    reconnect,
    missing_data: Some(missing_data),
    refiller: Some(&super::refill::HOOKS),
    is_continued: Some(is_continued),
    ..Restore::IRREPLACEABLE
};

const CLAIMS: &KindInfo = &PersistentVolumeClaimKind::INFO;

/// Lets a new claim find its volume or wait for it. It is unbound only if the user accepts an empty one.
fn reconnect(claim: &mut Value, now: &dyn Present) -> Reconnection {
    let noted = |note: Option<String>| Reconnection { note, update: None };
    let Some(name) = volume_name(claim).map(str::to_owned) else { return noted(no_volume(claim, now)) };
    let data = locate(claim, &name, now);
    let volume = now.get(VOLUMES, "", &name);
    let fate = fate(claim, volume.as_ref());
    if data == Data::Gone {
        let consequence = if now.accepts_loss() {
            start_over(claim);
            "it starts empty"
        } else {
            hold(claim);
            "it stays Pending unless you pass --without-data"
        };
        return noted(fate.warning(&name, volume.as_ref()).map(|warning| format!("{warning}; {consequence}")));
    }
    let note = describe(claim, &name, &data, now);
    if let Data::InTrash(node) | Data::OnMissingNode(node) = data {
        // The claim waits for its volume, which the provisioner creates only for the uid in its name.
        forget_binding(claim);
        claim["metadata"]["annotations"][SELECTED_NODE] = node.into();
    }
    let update = volume.filter(|_| fate == Fate::Rebinds).map(|mut volume| {
        // Without a uid, the volume is reserved for the name.
        remove(&mut volume, "/spec/claimRef", &["uid"]);
        (VOLUMES, volume)
    });
    Reconnection { note, update }
}

/// Makes a past claim a new one, without a volume.
pub(super) fn start_over(claim: &mut Value) {
    detach(claim);
    // Provisioners name a volume after this uid, and another one must not pass for the old one.
    remove(claim, "/metadata", &["uid"]);
}

/// A preview's note for a claim that was unbound.
fn no_volume(claim: &Value, now: &dyn Present) -> Option<String> {
    (now.is_dry_run() && CopyId::source_of(claim).is_none()).then(|| "it had no volume, and so no data".to_owned())
}

fn missing_data(past: &Value, now: &dyn Present) -> Option<MissingData> {
    let live = now.get(CLAIMS, past.namespace(), past.name()).filter(|live| !live.is_being_deleted());
    if live.as_ref().is_some_and(|live| is_continued(past, live)) {
        return None;
    }
    let Some(old) = volume_name(past) else {
        let is_back = live.map_or_else(|| now.is_assumed(CLAIMS, past.namespace(), past.name()), |live| !lacks_awaited_copy(past, &live));
        return (CopyId::source_of(past).is_some() && !is_back).then_some(MissingData::Detached);
    };
    let is_attached = live.is_some_and(|live| volume_name(&live) == Some(old)) || now.is_assumed(CLAIMS, past.namespace(), past.name());
    let data = locate(past, old, now);
    match data {
        Data::Gone => (!now.accepts_loss()).then_some(MissingData::Gone),
        _ if !is_attached => Some(MissingData::Detached),
        _ if unreachable_node(old, &data, now).is_some() => Some(MissingData::Unknown),
        Data::OnMissingNode(_) | Data::WithoutNode | Data::Reclaimed => Some(MissingData::Unknown),
        Data::InTrash(_) if !returns_by_itself(past, old, now) => Some(MissingData::Unknown),
        Data::InTrash(_) | Data::OnVolume | Data::Assumed => None,
    }
}

/// Whether the unbound `past` waited for a copy, which was its only data, and `live` is another claim without those files.
fn lacks_awaited_copy(past: &Value, live: &Value) -> bool {
    CopyId::source_of(past).is_some_and(|copy| live.uid() != past.uid() && !has_files_of(live, &copy))
}

/// A claim that exists stays with its volume, and cannot shrink.
fn keep_binding(claim: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>> {
    // This restore judges the data by itself.
    let forget_verdict = |mark: &mut Mark| (mark.lost_volume, mark.broken_copy) = (None, None);
    let Some(live) = live else {
        Mark::edit(claim, forget_verdict);
        return Ok(None);
    };
    let note = describe_binding(claim, live, now);
    keep_storage_annotations(claim, live);
    Mark::edit(claim, forget_verdict);
    keep(&mut claim["spec"], &live["spec"], "volumeName");
    keep(&mut claim["spec"], &live["spec"], "resources");
    if CopyId::source_of(claim).or(CopyId::source_of(live)).is_some() {
        keep(&mut claim["spec"], &live["spec"], "dataSource");
        keep(&mut claim["spec"], &live["spec"], "dataSourceRef");
    }
    if claim["spec"]["storageClassName"].is_null() {
        keep(&mut claim["spec"], &live["spec"], "storageClassName");
    }
    Ok(note)
}

/// Says where the old data of an existing claim is.
fn describe_binding(past: &Value, live: &Value, now: &dyn Present) -> Option<String> {
    if is_continued(past, live) {
        return now.is_dry_run().then(|| "its data has moved with a last copy, and stays as it is".to_owned());
    }
    let Some(old) = volume_name(past) else {
        let advice = || "it lacks the files of the copy that it waited for; restore the claim with --volumes".to_owned();
        return lacks_awaited_copy(past, live).then(advice).or_else(|| no_volume(past, now));
    };
    let data = locate(past, old, now);
    if data == Data::Gone {
        let advice = if now.accepts_loss() { "" } else { "; pass --without-data to accept that" };
        return Some(format!("its old volume {old:?} no longer exists or has another claim, so that data is gone{advice}"));
    }
    if volume_name(live) == Some(old) {
        return describe(past, old, &data, now);
    }
    let exists = matches!(data, Data::OnVolume | Data::InTrash(_)) && unreachable_node(old, &data, now).is_none();
    let state = if exists { "still exists" } else { "is unknown" };
    Some(format!("it is not bound to its old volume {old:?}, whose data {state}; stop its pods, delete the claim and repeat the restore"))
}

/// The note for a claim that names its old volume. Only a preview says that all is well.
fn describe(claim: &Value, name: &str, data: &Data, now: &dyn Present) -> Option<String> {
    if let Some(node) = unreachable_node(name, data, now) {
        return Some(format!("its data is unknown until node {node} reports again"));
    }
    match data {
        Data::OnVolume => now.is_dry_run().then(|| format!("its data still exists on the volume {name:?}")),
        Data::InTrash(node) if returns_by_itself(claim, name, now) => {
            Some(format!("its data still exists on node {node}, and returns with the claim"))
        }
        Data::InTrash(node) => Some(format!("its data still exists on node {node}, and returns once you restore persistentvolumes/{name} too")),
        Data::OnMissingNode(node) => {
            Some(format!("its data is unknown: it was on node {node}, and the claim waits until that joins again; delete the claim to start empty"))
        }
        Data::WithoutNode => Some(format!("its data is unknown: its volume {name:?} is on a node's disk, and selects no Node")),
        Data::Reclaimed => Some(format!("its data is unknown: its volume {name:?} was released with the reclaim policy Delete")),
        Data::Assumed => Some(format!("its data is unknown: its volume {name:?} returns as an object, and has data only if its storage was kept")),
        Data::Gone => None,
    }
}

/// Whether a volume in a node's trash has a PersistentVolume, or gets one from the provisioner.
fn returns_by_itself(claim: &Value, name: &str, now: &dyn Present) -> bool {
    name == node_disk::volume_name(claim.uid())
        || now.is_assumed(VOLUMES, "", name)
        || fate(claim, now.get(VOLUMES, "", name).as_ref()) == Fate::Binds
}
