//! The last copy of the volumes on a machine that is to go.
//!
//! ```text
//! node group: asks on the Node ─▶ leader: marks each PersistentVolume, so that no pod can mount it ─▶ stops its pods ─▶ orders a copy
//!     ─▶ once all have theirs, replaces each claim with one that waits for its copy ─▶ the node erases the old files, and is empty
//! ```
//!
//! Until the claims are replaced, withdrawing the request removes the marks, and the pods return to their files.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::VolumeCopy;
use crate::core::persistentvolumeclaim::backup::unbind;
use crate::framework::backup::remove;

/// Node annotation with the [`Progress`] of its last copies. The node group adds and removes it, and the leader updates it.
pub const REQUEST_ANNOTATION: &str = "storage.wheelhouse.dev/last-copy";
/// PersistentVolume annotation: no pod may mount the volume. Its value is the number of the last copy's order, or 0 before that is given.
pub const LEAVING_ANNOTATION: &str = "storage.wheelhouse.dev/leaving";
/// Claim annotation with the earlier volumes whose data the claim has, without a lost write. They are separated by commas, newest first.
pub const CONTINUES_ANNOTATION: &str = "storage.wheelhouse.dev/continues";
/// Claim annotation. With `Retain`, its new volume gets that reclaim policy, which the volume that it replaces had.
pub const POLICY_ANNOTATION: &str = "storage.wheelhouse.dev/reclaim-policy";

/// The earlier volumes that a claim names. A group that shrinks every night adds one a day, and the archive has 30 days.
const MAX_CONTINUED: usize = 64;

/// How far a node's last copies are.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Progress {
    #[display("requested")]
    Requested,
    #[display("copying")]
    Copying,
    /// The leader tries again.
    #[display("failed: {_0}")]
    Failed(String),
    /// What is left on the node is data that no copy can cover.
    #[display("done")]
    Done,
}

wheelhouse_base::serde_as_text!(Progress);

impl std::str::FromStr for Progress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let plain = [Self::Requested, Self::Copying, Self::Done].into_iter().find(|progress| progress.to_string() == text);
        plain
            .or_else(|| Some(Self::Failed(text.strip_prefix("failed: ")?.to_owned())))
            .ok_or_else(|| format!("{text:?} is not the state of a last copy"))
    }
}

/// The claim that takes the place of `claim`, and waits for `copy`, the last one of its `volume`.
pub fn successor(claim: &Value, volume: &Value, copy: &VolumeCopy, uid: &str) -> Value {
    let earlier = claim.annotation(CONTINUES_ANNOTATION).into_iter().flat_map(|earlier| earlier.split(','));
    let continued: Vec<&str> = [volume.name()].into_iter().chain(earlier).take(MAX_CONTINUED).collect();
    let mut next = claim.clone();
    unbind(&mut next);
    // It chose the old volume, and the provisioner refuses it.
    remove(&mut next, "/spec", &["selector"]);
    remove(&mut next, "/metadata/annotations", &[POLICY_ANNOTATION]);
    copy.fill(&mut next);
    next["metadata"]["uid"] = uid.into();
    next["metadata"]["annotations"][CONTINUES_ANNOTATION] = continued.join(",").into();
    if volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain" {
        next["metadata"]["annotations"][POLICY_ANNOTATION] = "Retain".into();
    }
    next
}

/// Whether `claim` has the data that the earlier `volume` had, or waits for it. A restore treats it as the claim of that volume.
pub fn continues(claim: &Value, volume: &str) -> bool {
    claim.annotation(CONTINUES_ANNOTATION).is_some_and(|earlier| earlier.split(',').any(|name| name == volume))
}
