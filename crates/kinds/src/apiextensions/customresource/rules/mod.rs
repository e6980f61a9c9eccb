//! Rules of a schema: `x-kubernetes-validations`, each an expression about the value where it stands.
//!
//! ```text
//! schema --compile--> tree of the nodes that have rules --check(new, old)--> errors, and warnings for what nobody changed
//!             `-> errors, told when the definition is written
//! ```
//!
//! A rule that mentions `oldSelf` is about a change: it holds where there is an old value to compare with, and where lists say which of their items
//! is which. The others are not held against a value that stays as it was, only warned of. Texts, limits and costs are upstream's:
//! <https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#validation-rules>.

mod compile;
mod evaluate;
mod field_path;
mod shape;
mod types;

use std::collections::BTreeMap;
use std::sync::Arc;

use wheelhouse_cel::Program;

pub use compile::{compile, compile_unchecked};

/// The CEL type of a custom resource with this `openAPIV3Schema`.
pub(crate) fn root_type(minor: wheelhouse_schema::Minor, props: &serde_json::Value) -> Option<wheelhouse_cel::check::Type> {
    types::Declaration::new(minor, props, true).map(|declaration| declaration.of)
}

/// The rules of one version's schema.
#[derive(Debug, Default)]
pub struct Rules(Option<Node>);

/// A part of the schema with rules in it or below it.
#[derive(Debug, Default)]
struct Node {
    rules: Vec<Rule>,
    properties: BTreeMap<String, Box<Node>>,
    /// Of a map's values.
    values: Option<Box<Node>>,
    /// Of a list's items.
    items: Option<Box<Node>>,
    /// The keys by which items are known again; `None` if they are not.
    keys: Option<Vec<String>>,
    /// The part of the schema, where values have other types than JSON's.
    shape: Option<Arc<shape::Shape>>,
    kind: String,
    /// Its rules are about the `items` of an object, to which Kubernetes gives no CEL type.
    is_untyped: bool,
}

#[derive(Debug)]
struct Rule {
    text: String,
    program: Program,
    uses_old: bool,
    /// Whether it is asked also where there is no old value.
    optional_old: bool,
    message: String,
    /// The `messageExpression`, as written and compiled.
    message_program: Option<(String, Program)>,
    reason: Reason,
    /// Below the value, as it is appended to its path.
    field: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    Invalid,
    Forbidden,
    Required,
    Duplicate,
}

impl Rules {
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Whether the `self` of any rule may include the object's metadata.
    pub(super) fn sees_metadata(&self) -> bool {
        self.0.as_ref().is_some_and(|root| !root.rules.is_empty() || root.values.is_some() || root.properties.contains_key("metadata"))
    }
}

#[cfg(test)]
mod schema_tests;
#[cfg(test)]
mod tests;
