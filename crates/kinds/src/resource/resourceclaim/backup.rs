//! ResourceClaims in a backup. The scheduler counts devices from their allocations alone, so an allocation follows the pods that run now.

use serde_json::{Value, json};

use crate::framework::backup::{Backup, Rank, remove};

pub const RULES: Backup = Backup::intent(Rank::Configuration).following_pods(is_allocated).detached_by(deallocate).portable_by(deallocate);

/// The scheduler adds it with the allocation.
const FINALIZER: &str = "resource.kubernetes.io/delete-protection";

fn is_allocated(claim: &Value) -> bool {
    claim["status"]["allocation"].is_object()
}

fn deallocate(claim: &mut Value) {
    claim["status"] = json!({});
    if let Some(finalizers) = claim.pointer_mut("/metadata/finalizers").and_then(Value::as_array_mut) {
        finalizers.retain(|finalizer| *finalizer != FINALIZER);
        if finalizers.is_empty() {
            remove(claim, "/metadata", &["finalizers"]);
        }
    }
}
