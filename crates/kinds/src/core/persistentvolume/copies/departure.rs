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

/// PersistentVolume annotation: no pod may mount the volume. Its value is the number of the last copy's order, or 0 before that is given.
pub const LEAVING_ANNOTATION: &str = "storage.wheelhouse.dev/leaving";
/// Claim annotation with the earlier volumes whose data the claim has, without a lost write. They are separated by commas, newest first.
pub const CONTINUES_ANNOTATION: &str = "storage.wheelhouse.dev/continues";
/// Claim annotation. With `Retain`, its new volume gets that reclaim policy, which the volume that it replaces had.
pub const POLICY_ANNOTATION: &str = "storage.wheelhouse.dev/reclaim-policy";

/// Whether `claim` has the data that the earlier `volume` had, or waits for it. A restore treats it as the claim of that volume.
pub fn continues(claim: &Value, volume: &str) -> bool {
    claim.annotation(CONTINUES_ANNOTATION).is_some_and(|earlier| earlier.split(',').any(|name| name == volume))
}
