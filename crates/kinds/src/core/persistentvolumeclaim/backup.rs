//! Claims in a backup: intent that names a volume, which may be gone or taken when the claim returns.
//!
//! The restore in place and the restore of objects both decide with [`fate`].

use serde_json::{Value, json};
use wheelhouse_meta::object::Object;

use super::mark::{MARK_ANNOTATION, Mark};
use crate::core::persistentvolume::copies::CopyId;
use crate::core::persistentvolume::copies::departure::{CONTINUES_ANNOTATION, POLICY_ANNOTATION, continues};
use crate::core::persistentvolume::copies::filling::BYTES_ANNOTATION;
use crate::core::persistentvolume::node_disk;
use crate::framework::backup::{Backup, Rank, remove};
use crate::framework::restore::keep_annotations;

pub(super) const RULES: Backup = Backup::intent(Rank::Claim).detached_by(detach).portable_by(make_portable).restored_as(&super::restore::RULES);

/// The annotations that the scheduler and the binder write while they bind a claim.
pub const BINDING: [&str; 5] = [
    "pv.kubernetes.io/bind-completed",
    "pv.kubernetes.io/bound-by-controller",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
    "volume.beta.kubernetes.io/storage-provisioner",
];

/// The annotations that say where a claim's data comes from.
const HISTORY: [&str; 3] = [CONTINUES_ANNOTATION, POLICY_ANNOTATION, MARK_ANNOTATION];

/// What becomes of a returning claim that names a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The volume is free, or reserved for this claim.
    Binds,
    /// The volume names a later claim of the same name. It binds once it has lost that uid.
    Rebinds,
    /// The volume does not exist, or is about to go.
    VolumeGone,
    /// The volume belongs to the claim `namespace/name`.
    VolumeTaken(String),
}

/// `volume` is the present object of the name in `spec.volumeName`.
pub fn fate(claim: &Value, volume: Option<&Value>) -> Fate {
    // A finalizer keeps a bound volume.
    let Some(volume) = volume.filter(|volume| !volume.is_being_deleted() || volume["status"]["phase"] == "Bound") else { return Fate::VolumeGone };
    let holder = &volume["spec"]["claimRef"];
    let text = |field: &str| holder[field].as_str().unwrap_or_default();
    if holder.is_object() && (text("namespace"), text("name")) != (claim.namespace(), claim.name()) {
        return Fate::VolumeTaken(format!("{}/{}", text("namespace"), text("name")));
    }
    if text("uid").is_empty() || text("uid") == claim.uid() { Fate::Binds } else { Fate::Rebinds }
}

impl Fate {
    pub fn is_unbound(&self) -> bool {
        matches!(self, Self::VolumeGone | Self::VolumeTaken(_))
    }

    /// What the user must know about the data on the volume `name`.
    pub fn warning(&self, name: &str, volume: Option<&Value>) -> Option<String> {
        let is_reclaimed = |volume: &Value| volume["status"]["phase"] == "Released" && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete";
        let consequence = match self {
            Self::VolumeGone => "no longer exists, so its data is gone".to_owned(),
            Self::VolumeTaken(holder) => format!("now belongs to the claim {holder}, so this claim lacks its data"),
            _ if volume.is_some_and(is_reclaimed) => "was released with the reclaim policy Delete, so its data may already be lost".to_owned(),
            Self::Binds | Self::Rebinds => return None,
        };
        Some(format!("its volume {name:?} {consequence}"))
    }
}

pub fn volume_name(claim: &Value) -> Option<&str> {
    claim["spec"]["volumeName"].as_str().filter(|name| !name.is_empty())
}

/// Makes the claim wait for any volume.
pub fn unbind(claim: &mut Value) {
    remove(claim, "/spec", &["volumeName"]);
    forget_binding(claim);
    CopyId::remove_from(claim);
    claim["status"] = json!({"phase": "Pending"});
}

/// Unbinds a claim that is to get other files than it had, or none.
pub fn detach(claim: &mut Value) {
    unbind(claim);
    keep_annotations(claim, &Value::Null, &HISTORY);
}

/// Keeps a claim whose data is gone Pending. It still names its volume, so no provisioner gives it an empty one.
pub fn hold(claim: &mut Value) {
    forget_binding(claim);
    claim["status"] = json!({"phase": "Pending"});
}

/// Whether `live` has all the data of `past` on a later volume, or waits for it.
pub fn is_continued(past: &Value, live: &Value) -> bool {
    continues(live, &volume_name(past).map_or_else(|| node_disk::volume_name(past.uid()), str::to_owned))
}

/// Whether `live` was filled from `copy`, or waits for it. It may have later writes.
pub fn has_files_of(live: &Value, copy: &CopyId) -> bool {
    [Mark::of(live).copy, CopyId::source_of(live)].iter().flatten().any(|given| given == copy)
}

/// Gives a past claim the annotations that tie `live` to its data.
pub fn keep_storage_annotations(claim: &mut Value, live: &Value) {
    keep_annotations(claim, live, &[&BINDING[..], &HISTORY, &[BYTES_ANNOTATION]].concat());
}

fn make_portable(claim: &mut Value) {
    forget_binding(claim);
    keep_annotations(claim, &Value::Null, &HISTORY);
}

/// The claim then waits for the volume that it names. With these annotations it would be Lost until that exists.
pub(super) fn forget_binding(claim: &mut Value) {
    remove(claim, "/metadata/annotations", &BINDING);
    if claim.annotations().is_some_and(serde_json::Map::is_empty) {
        remove(claim, "/metadata", &["annotations"]);
    }
}
