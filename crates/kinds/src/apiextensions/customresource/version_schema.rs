//! One `openAPIV3Schema` and what is compiled from it.

use std::sync::{Arc, OnceLock};

use serde_json::Value;
use wheelhouse_base::Compressed;
use wheelhouse_meta::field::Path;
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
    source: Source,
    compiled: OnceLock<Arc<CompiledSchema>>,
}

/// What is compiled from a schema. None of it depends on the descriptions.
#[derive(Default)]
pub struct CompiledSchema {
    validator: OnceLock<Validator>,
    structure: OnceLock<Schema>,
    defaults: OnceLock<Defaults>,
    rules: OnceLock<Rules>,
}

/// Gives equal schemas the same [`CompiledSchema`].
pub trait CompiledSchemas: Send + Sync {
    /// The entry for `props`, which starts as the default.
    fn share(&self, props: &Value) -> Arc<CompiledSchema>;
}

enum Source {
    Plain(Box<str>),
    Shared { json: Compressed, table: Arc<dyn CompiledSchemas> },
}

impl Default for Source {
    fn default() -> Self {
        Self::Plain(Box::default())
    }
}

impl VersionSchema {
    /// Keeps the text without parsing it.
    pub fn new(json: &str) -> Self {
        Self { source: Source::Plain(json.into()), ..Self::default() }
    }

    /// Like [`new`](Self::new), for a schema that stays in memory for long. Most of its text is descriptions, which only OpenAPI needs.
    /// So it compresses the text, and compiles it without them, once for all of `table`'s schemas that differ in nothing else.
    pub fn shared(json: &str, table: Arc<dyn CompiledSchemas>) -> Self {
        Self { source: Source::Shared { json: Compressed::new(json.as_bytes()), table }, ..Self::default() }
    }

    /// Parses the text into a tree that is not kept. Invalid JSON gives null.
    pub fn parse(&self) -> Value {
        match &self.source {
            Source::Plain(json) => serde_json::from_str(json).unwrap_or_default(),
            Source::Shared { json, .. } => serde_json::from_str(&String::from_utf8(json.inflate()).unwrap_or_default()).unwrap_or_default(),
        }
    }

    /// Whether more than the text is in memory.
    pub fn is_compiled(&self) -> bool {
        self.compiled.get().is_some()
    }

    /// Whether the tree is in memory, which reading an object needs.
    pub fn has_tree(&self) -> bool {
        self.compiled.get().is_some_and(|compiled| compiled.validator.get().is_some())
    }

    pub(super) fn validator(&self) -> &Validator {
        let (compiled, parsed) = self.compiled();
        compiled.validator.get_or_init(|| Validator::new(parsed.unwrap_or_else(|| self.tree())))
    }

    pub(super) fn props(&self) -> &Value {
        self.validator().props()
    }

    /// The schema for decoding, pruning and server-side apply.
    pub(super) fn structure(&self) -> &Schema {
        let (compiled, parsed) = self.compiled();
        compiled.structure.get_or_init(|| match compiled.validator.get() {
            Some(validator) => schema::of_object(validator.props()),
            None => schema::of_object(&parsed.unwrap_or_else(|| self.tree())),
        })
    }

    pub(super) fn apply_defaults(&self, object: &mut Value) {
        let props = self.props();
        self.compiled().0.defaults.get_or_init(|| Defaults::find(props).unwrap_or_default()).apply(object, props);
    }

    pub(super) fn rules(&self) -> &Rules {
        // Errors in rules were reported when the definition was written.
        self.compiled().0.rules.get_or_init(|| rules::compile_unchecked(self.props(), &Path::new("schema")))
    }

    /// Also returns the [tree](Self::tree), if this call needed it.
    fn compiled(&self) -> (&CompiledSchema, Option<Value>) {
        let mut parsed = None;
        let compiled = self.compiled.get_or_init(|| match &self.source {
            Source::Plain(_) => Arc::default(),
            Source::Shared { table, .. } => table.share(parsed.insert(self.tree())),
        });
        (compiled, parsed)
    }

    /// What is compiled.
    fn tree(&self) -> Value {
        let mut props = self.parse();
        if let Source::Shared { .. } = self.source {
            drop_descriptions(&mut props);
        }
        props
    }
}

/// Removes the descriptions of a schema and of its subschemas. A property or a default value may have that name too, and stays.
fn drop_descriptions(props: &mut Value) {
    let Some(keywords) = props.as_object_mut() else { return };
    keywords.retain(|keyword, value| {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(properties)) => properties.values_mut().for_each(drop_descriptions),
            ("items" | "additionalProperties", value) => drop_descriptions(value),
            _ => {}
        }
        keyword != "description"
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_property_or_a_default_named_description_stays() {
        let list = json!({"type": "array", "description": "A list.", "items": {"type": "string", "description": "An item."}});
        let mut props = json!({"description": "A thing.", "default": {"description": ["kept"]}, "properties": {"description": list}});
        drop_descriptions(&mut props);
        let list = json!({"type": "array", "items": {"type": "string"}});
        assert_eq!(props, json!({"default": {"description": ["kept"]}, "properties": {"description": list}}));
    }
}
