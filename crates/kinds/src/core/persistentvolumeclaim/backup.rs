//! Claims in a backup: intent that names a volume, which may be gone or taken when the claim returns.
//!
//! The restore in place and the restore of objects both decide with [`fate`].

use serde_json::{Value, json};
use wheelhouse_meta::object::Object;

use crate::core::persistentvolume::copies::CopyId;
use crate::framework::backup::{Backup, Rank, remove};

pub(super) const RULES: Backup = Backup::intent(Rank::Claim).detached_by(unbind).portable_by(forget_binding).restored_as(&super::restore::RULES);

/// The annotations that the scheduler and the binder write while they bind a claim.
pub const BINDING: [&str; 5] = [
    "pv.kubernetes.io/bind-completed",
    "pv.kubernetes.io/bound-by-controller",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
    "volume.beta.kubernetes.io/storage-provisioner",
];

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
            Self::VolumeGone => "no longer exists, so the claim returns unbound and the data on that volume is gone".to_owned(),
            Self::VolumeTaken(holder) => format!("now belongs to the claim {holder}, so this claim returns unbound and without its data"),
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

/// The claim then waits for the volume that it names. With these annotations it would be Lost until that exists.
pub(super) fn forget_binding(claim: &mut Value) {
    remove(claim, "/metadata/annotations", &BINDING);
    if claim.annotations().is_some_and(serde_json::Map::is_empty) {
        remove(claim, "/metadata", &["annotations"]);
    }
}
