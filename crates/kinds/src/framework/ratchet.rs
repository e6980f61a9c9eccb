//! Validation ratcheting for built-in kinds: an update is not rejected for an error that the stored object already has.
//!
//! An object that was stored before a rule existed can therefore still be scaled, labelled and released by its finalizers.

use std::collections::BTreeSet;

use serde_json::Value;
use wheelhouse_schema::Minor;

use crate::kind::{RequestContext, TypedKind, Verdict};
use crate::typed;

/// Removes the errors that an update of `stored` to itself also produces.
pub fn tolerate_stored<T: TypedKind>(mut verdict: Verdict, stored: &Value, cx: &RequestContext<'_>, minor: Minor) -> Verdict {
    // A kind with its own schema is not one of Kubernetes, and is always validated in full.
    if verdict.errors.is_empty() || T::schema().is_some() {
        return verdict;
    }
    let (Ok(mut unchanged), Ok(old)) = (typed::from_value(stored), typed::from_value(stored)) else { return verdict };
    // Other subresources reject some objects whatever the change, as `resize` does for static pods. Those errors must stay.
    let subresource = if cx.subresource == "status" { "status" } else { "" };
    let existing = T::prepare_update(&mut unchanged, &old, &RequestContext { raw: Some(stored), subresource, minor, ..*cx });
    let existing: BTreeSet<String> = existing.errors.iter().map(ToString::to_string).collect();
    verdict.errors = verdict.errors.into_iter().filter(|error| !existing.contains(&error.to_string())).collect();
    verdict
}
