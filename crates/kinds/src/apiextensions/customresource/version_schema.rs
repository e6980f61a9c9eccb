//! One `openAPIV3Schema` and what is compiled from it.

use std::sync::OnceLock;

use serde_json::Value;
use wheelhouse_meta::field::{ErrorList, Path};
use wheelhouse_schema::Schema;

use super::defaulting::Defaults;
use super::rules::{self, Rules};
use super::schema;
use super::validate::Validator;

/// The schema of a version of a custom resource. It depends on nothing but its JSON text, so versions and clusters can share it.
///
/// Most installed definitions have no objects, and a JSON tree takes many times the memory of its text. So the first request to the
/// resource builds only the structure. The tree is kept from the first object on, and the rules from the first write.
#[derive(Default)]
pub struct VersionSchema {
    json: Box<str>,
    validator: OnceLock<Validator>,
    structure: OnceLock<Schema>,
    defaults: OnceLock<Defaults>,
    rules: OnceLock<Rules>,
}

impl VersionSchema {
    /// Keeps the text without parsing it.
    pub fn new(json: &str) -> Self {
        Self { json: json.into(), ..Self::default() }
    }

    /// Parses the text into a tree that is not kept. Invalid JSON gives null.
    pub fn parse(&self) -> Value {
        serde_json::from_str(&self.json).unwrap_or_default()
    }

    /// Whether more than the text is in memory.
    pub fn is_compiled(&self) -> bool {
        self.validator.get().is_some() || self.structure.get().is_some()
    }

    /// Whether the tree is in memory, which reading an object needs.
    pub fn has_tree(&self) -> bool {
        self.validator.get().is_some()
    }

    pub(super) fn validator(&self) -> &Validator {
        self.validator.get_or_init(|| Validator::new(self.parse()))
    }

    pub(super) fn props(&self) -> &Value {
        self.validator().props()
    }

    /// The schema for decoding, pruning and server-side apply.
    pub(super) fn structure(&self) -> &Schema {
        self.structure.get_or_init(|| match self.validator.get() {
            Some(validator) => schema::of_object(validator.props()),
            None => schema::of_object(&self.parse()),
        })
    }

    pub(super) fn apply_defaults(&self, object: &mut Value) {
        self.defaults.get_or_init(|| Defaults::find(self.props()).unwrap_or_default()).apply(object, self.props());
    }

    pub(super) fn rules(&self) -> &Rules {
        // Errors in rules were reported when the definition was written.
        self.rules.get_or_init(|| rules::compile(self.props(), &Path::new("schema"), &mut ErrorList::new()))
    }
}
