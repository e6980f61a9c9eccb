//! Collects the `Warning` headers for a valid object (KEP-1693).

mod field;

use std::fmt::Display;

use serde_json::Value;
use wheelhouse_schema::Minor;

use super::kind::Verdict;
use super::strategy::Strategy;
pub use field::Field;

/// More than fit into the 4 KiB of warnings in one response.
const MAX_WARNINGS: usize = 128;

/// Checks the object as it will be stored. `old` is `None` for a create.
pub type WarningsHook = fn(object: &Field<'_>, old: Option<&Value>, out: &mut Warnings);

/// Adds the kind's warnings. A rejected write gets none at all, as in Kubernetes.
pub(crate) fn add(verdict: Verdict, strategy: &Strategy, new: &Value, old: Option<&Value>, subresource: &str, minor: Minor) -> Verdict {
    let hook = if subresource == "status" { strategy.status_warnings } else { strategy.warnings };
    if !verdict.errors.is_empty() {
        return Verdict { warnings: Vec::new(), ..verdict };
    }
    let Some(hook) = hook else { return verdict };
    let mut out = Warnings { list: verdict.warnings, minor };
    hook(&Field::root(new), old, &mut out);
    Verdict { warnings: out.list, ..verdict }
}

/// A bounded list of warnings.
pub struct Warnings {
    list: Vec<String>,
    minor: Minor,
}

impl Warnings {
    /// The cluster's minor, for warnings that depend on a gate.
    pub fn minor(&self) -> Minor {
        self.minor
    }

    pub fn is_full(&self) -> bool {
        self.list.len() >= MAX_WARNINGS
    }

    pub fn push(&mut self, message: impl Display) {
        if !self.is_full() {
            self.list.push(message.to_string());
        }
    }

    /// Warns about `field` if it is set.
    pub fn if_set(&mut self, field: &Field<'_>, message: impl Display) {
        if field.is_set() {
            self.push(format_args!("{field}: {message}"));
        }
    }
}
