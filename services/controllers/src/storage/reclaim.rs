//! Decides whether a node-disk volume may be deleted.

use k8s_openapi::api::core::v1::PersistentVolume;
use wheelhouse_kinds::core::persistentvolume::trash::{KEEP_ANNOTATION, NODE_ANNOTATION};
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::View;

use super::annotation;

/// Permission to ask a node to delete a volume. Only [`permit`] creates it.
#[derive(Clone, Copy)]
pub(super) struct Reclaimable {
    erase_now: bool,
}

impl Reclaimable {
    /// Whether the volume bypasses the node's trash.
    pub(super) fn erases_now(self) -> bool {
        self.erase_now
    }
}

/// Why a volume's data stays.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kept {
    /// The provisioner did not create it on this node.
    Foreign,
    /// Its policy is not `Delete`, or it waits for a claim.
    NotRequested,
    /// Its claim exists, or the binder has not confirmed that it is gone.
    Claimed,
}

pub(super) fn permit(volume: &PersistentVolume, node: &str, view: &View) -> Result<Reclaimable, Kept> {
    let spec = volume.spec.as_ref().filter(|_| annotation(&volume.metadata, NODE_ANNOTATION) == Some(node)).ok_or(Kept::Foreign)?;
    let claim_uid = spec.claim_ref.as_ref().map_or("", |claim| text(&claim.uid));
    if claim_uid.is_empty() || text(&spec.persistent_volume_reclaim_policy) != "Delete" {
        return Err(Kept::NotRequested);
    }
    if view.by_uid(claim_uid).is_some() || volume.status.as_ref().is_none_or(|status| text(&status.phase) != "Released") {
        return Err(Kept::Claimed);
    }
    Ok(Reclaimable { erase_now: annotation(&volume.metadata, KEEP_ANNOTATION) == Some("false") })
}
