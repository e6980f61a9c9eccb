//! Validation that differs between Kubernetes minors.
//!
//! ```text
//! validators -> ratchet --+
//!                         +-> settle -> the errors of this minor, the gates by which the next one refuses
//! TypedKind::gated_rules -+
//! ```
//!
//! Deep validators do not know the minor. They report by the rules of 1.36, and [`settle`] recognises and removes the errors of the rules that
//! an older minor lacks. So they must go on validating after such an error. One pass thus also tells what the next minor would refuse.

use serde_json::Value;
use wheelhouse_meta::field::FieldError;
use wheelhouse_schema::{Gate, Minor, Schema, gated};

use super::kind::{TypedKind, Verdict};
use super::legacy_ip;

/// The detail of the error of `InitContainerResizePolicyValidation`.
pub const INIT_CONTAINER_RESTARTS: &str = "must not be set to 'RestartContainer' for non-sidecar initContainers";

/// When a kind drops the fields whose gate is off. Kubernetes' strategies differ in this.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dropping {
    /// Before anything else, in every write.
    First,
    /// The same, but a write to `status` keeps them.
    UnlessStatusWrite,
    /// After comparing the spec, so that a dropped field raises the generation.
    AfterGeneration,
}

/// An error in some minors only.
#[derive(Clone, Debug)]
pub enum GatedError {
    /// The gate turns the rule on.
    With(Gate, FieldError),
    /// The gate allows the value.
    Without(Gate, FieldError),
}

impl GatedError {
    /// The gate, its state in the minors that refuse, and the error.
    fn into_parts(self) -> (Gate, bool, FieldError) {
        match self {
            Self::With(gate, error) => (gate, true, error),
            Self::Without(gate, error) => (gate, false, error),
        }
    }

    fn gate(&self) -> Gate {
        let (Self::With(gate, _) | Self::Without(gate, _)) = self;
        *gate
    }
}

/// A verdict, and what the next minor would say of the same write.
#[derive(Clone, Debug, Default)]
pub struct Prepared {
    pub verdict: Verdict,
    /// The gates by which the next minor would refuse the write. Empty if this minor refuses it.
    pub refused_next: Vec<Gate>,
}

impl From<Verdict> for Prepared {
    fn from(verdict: Verdict) -> Self {
        Self { verdict, refused_next: Vec::new() }
    }
}

/// The gate that turns on the rule behind an error of a built-in kind's validators.
pub(super) fn gate_of(error: &FieldError) -> Option<Gate> {
    if legacy_ip::is_strictness(error) {
        return Some(Gate::StrictIPCIDRValidation);
    }
    (error.detail == INIT_CONTAINER_RESTARTS).then_some(Gate::InitContainerResizePolicyValidation)
}

/// Keeps the errors that apply to `minor`, those of `rules` first. `gate_of` knows which errors of the verdict need a gate.
pub fn settle(mut verdict: Verdict, rules: Vec<GatedError>, gate_of: fn(&FieldError) -> Option<Gate>, minor: Minor) -> Prepared {
    if verdict.errors.is_empty() && rules.is_empty() {
        return verdict.into();
    }
    let mut refused_next = Vec::new();
    let mut applies = |gate: Gate, state: bool| {
        if minor.next().is_some_and(|next| next.has(gate) == state) && !refused_next.contains(&gate) {
            refused_next.push(gate);
        }
        minor.has(gate) == state
    };
    let mut errors: Vec<_> =
        rules.into_iter().map(GatedError::into_parts).filter_map(|(gate, state, error)| applies(gate, state).then_some(error)).collect();
    errors.extend(verdict.errors.into_iter().filter(|error| gate_of(error).is_none_or(|gate| applies(gate, true))));
    if !errors.is_empty() {
        refused_next.clear();
    }
    verdict.errors = errors.into();
    Prepared { verdict, refused_next }
}

/// The errors of [`TypedKind::gated_rules`]. A stored object that breaks a gate's rule may go on breaking it.
pub(super) fn broken_rules<T: TypedKind>(new: &Value, old: Option<&Value>, minor: Minor) -> Vec<GatedError> {
    let mut found = T::gated_rules(new, minor);
    if let Some(old) = old.filter(|_| !found.is_empty()) {
        let stored = T::gated_rules(old, minor);
        found.retain(|error| stored.iter().all(|stored| stored.gate() != error.gate()));
    }
    found
}

/// The fields outside the status whose gate is off in `minor`. Controllers and kubelets rewrite a status by themselves.
pub fn fields_in_use(object: &Value, schema: &Schema, minor: Minor) -> Vec<(Gate, String)> {
    let mut used = gated::in_use(object, schema, minor);
    used.retain(|(_, path)| !path.starts_with("status."));
    used
}

/// The values that only a gate allows which is off in `minor`.
pub(super) fn values_in_use<T: TypedKind>(object: &Value, minor: Minor) -> impl Iterator<Item = (Gate, String)> {
    T::gated_rules(object, minor).into_iter().filter_map(move |error| match error {
        GatedError::Without(gate, error) if !minor.has(gate) => Some((gate, error.field)),
        _ => None,
    })
}
