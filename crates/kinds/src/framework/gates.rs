//! Validation that differs between Kubernetes minors.
//!
//! ```text
//! validators, TypedKind::gated_rules -> errors for all minors -> ratchet -> settle -> errors of this minor, refused_next
//! ```
//!
//! A validator does not need to know the minor. It tags an error with the gate that decides on it ([`Applies`]), and must go on validating
//! after such an error, because [`settle`] may remove it. One pass thus also tells what the next minor would refuse.

use serde_json::Value;
use wheelhouse_meta::field::{Applies, ErrorList};
use wheelhouse_schema::{Gate, Minor, Schema, gated};

use super::kind::{TypedKind, Verdict};

/// Keeps the errors that apply to `minor`. If there are none, notes the gates by which the next minor would refuse the write.
pub fn settle(mut verdict: Verdict, minor: Minor) -> Verdict {
    if verdict.errors.is_empty() {
        return verdict;
    }
    let (refused, waived): (Vec<_>, Vec<_>) = verdict.errors.into_iter().partition(|error| error.applies.to(minor));
    verdict.errors = refused.into();
    if let Some(next) = minor.next().filter(|_| verdict.errors.is_empty()) {
        verdict.refused_next = waived.iter().filter(|error| error.applies.to(next)).filter_map(|error| error.applies.gate()).collect();
        verdict.refused_next.sort_unstable();
        verdict.refused_next.dedup();
    }
    verdict
}

/// Puts the errors of [`TypedKind::gated_rules`] before `errors`. A stored object that breaks a gate's rule may go on breaking it.
pub(super) fn add_rules<T: TypedKind>(errors: &mut ErrorList, new: &Value, old: Option<&Value>, minor: Minor) {
    let found = T::gated_rules(new, minor);
    if found.is_empty() {
        return;
    }
    let stored = old.map(|old| T::gated_rules(old, minor)).unwrap_or_default();
    let added = found.into_iter().filter(|error| stored.iter().all(|stored| stored.applies != error.applies));
    *errors = added.chain(std::mem::take(errors)).collect();
}

/// The fields outside the status whose gate is off in `minor`. Controllers and kubelets rewrite a status by themselves.
pub fn fields_in_use(object: &Value, schema: &Schema, minor: Minor) -> Vec<(Gate, String)> {
    let mut used = gated::in_use(object, schema, minor);
    used.retain(|(_, path)| !path.starts_with("status."));
    used
}

/// The values that only a gate allows which is off in `minor`.
pub(super) fn values_in_use<T: TypedKind>(object: &Value, minor: Minor) -> impl Iterator<Item = (Gate, String)> {
    T::gated_rules(object, minor).into_iter().filter_map(move |error| match error.applies {
        Applies::Without(gate) if !minor.has(gate) => Some((gate, error.field)),
        _ => None,
    })
}
