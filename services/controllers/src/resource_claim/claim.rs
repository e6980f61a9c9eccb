//! Releases a claim, one write at a time: reservations of pods that are done, the allocation, the finalizer, a generated claim itself.
//!
//! The view holds pods and claims at one revision, so a reserved pod that is not in it has been deleted. Every update is conditional on the claim's
//! resource version, so none overwrites a reservation that the scheduler has just added.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::resource::v1::{ResourceClaim, ResourceClaimStatus};
use wheelhouse_kinds::owned;
use wheelhouse_kinds::plan::{Operation, Plan};
use wheelhouse_kinds::validation::items;
use wheelhouse_kinds::view::{Key, View};

use super::{FINALIZER, PODS, references};

pub(super) fn reconcile(key: &Key, view: &View, deallocated: &mut BTreeSet<Key>) -> Plan {
    let was_deallocated = deallocated.remove(key);
    let Some(claim) = view.get::<ResourceClaim>(&key.namespace, &key.name) else { return Plan::default() };
    let mut remaining = references::consumers(&claim).to_vec();
    remaining.retain(|consumer| !references::is_pod(consumer) || may_run(view, &key.namespace, &consumer.name, &consumer.uid));
    let consumers_left = remaining.len() < references::consumers(&claim).len();
    let is_deleted = claim.metadata.deletion_timestamp.is_some();
    // Without the finalizer, the allocation is not a scheduler's and stays.
    let is_releasable = remaining.is_empty() && items(&claim.metadata.finalizers).iter().any(|finalizer| finalizer == FINALIZER);
    let is_allocated = references::allocation(&claim).is_some();

    let operation = if is_releasable && is_allocated && (consumers_left || is_deleted) {
        deallocated.insert(key.clone());
        Some(Operation::status(&*claim, &ResourceClaimStatus::default()))
    } else if consumers_left {
        let status = ResourceClaimStatus { reserved_for: Some(remaining), ..claim.status.clone().unwrap_or_default() };
        Some(Operation::status(&*claim, &status))
    } else if is_releasable && !is_allocated && (was_deallocated || is_deleted) {
        // On any other unallocated claim, the scheduler has just added the finalizer and is about to allocate.
        owned::without_finalizer::<ResourceClaim>(&claim.metadata, FINALIZER)
    } else if remaining.is_empty() && !is_deleted && has_outlived_its_pod(&claim, &key.namespace, view) {
        Some(Operation::delete::<ResourceClaim>(&claim.metadata))
    } else {
        None
    };
    Plan { operations: operation.into_iter().collect(), ..Plan::default() }
}

/// Whether this very pod exists and is not done. A pod that does not decode keeps its devices.
fn may_run(view: &View, namespace: &str, name: &str, uid: &str) -> bool {
    let record = view.record(&PODS, &Key::new(namespace, name)).filter(|record| record.uid() == uid);
    record.is_some_and(|record| record.typed::<Pod>().is_none_or(|pod| !references::is_done(&pod)))
}

/// Whether the claim was generated for a pod that is done. The garbage collector deletes the claims of pods that are gone.
fn has_outlived_its_pod(claim: &ResourceClaim, namespace: &str, view: &View) -> bool {
    let owner = owned::controller_of(&claim.metadata).filter(|owner| owner.api_version == "v1" && owner.kind == "Pod");
    owner.is_some_and(|owner| view.by_uid(&owner.uid).is_some() && !may_run(view, namespace, &owner.name, &owner.uid))
}
