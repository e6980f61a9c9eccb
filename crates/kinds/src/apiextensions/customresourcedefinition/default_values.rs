//! Validates the `default` values in a schema.

use std::borrow::Cow;

use serde_json::Value;
use wheelhouse_meta::field::{FieldError, Path};

use super::keywords::{EMBEDDED, PRESERVE, RESOURCE_FIELDS, RULES};
use super::schemas::{descendants, properties};
use crate::apiextensions::customresource::patterns::Patterns;
use crate::apiextensions::customresource::validate::{check_value, nest};
use crate::apiextensions::customresource::{defaulting, extensions, rules};

/// A default must survive pruning and pass the keywords and rules of its own schema.
pub fn check(props: &Value, patterns: &Patterns, path: &Path<'_>) -> Vec<FieldError> {
    let mut defaults = Defaults { patterns, errors: Vec::new() };
    defaults.walk(props, true, true, path);
    defaults.errors
}

struct Defaults<'a> {
    patterns: &'a Patterns,
    errors: Vec<FieldError>,
}

impl Defaults<'_> {
    /// Like Kubernetes, does not descend into `additionalProperties`. `is_pruned` is false inside a resource's metadata.
    fn walk(&mut self, props: &Value, is_root: bool, is_pruned: bool, path: &Path<'_>) {
        if let Some(default) = props.get("default").filter(|default| !default.is_null()) {
            // The default of the root is a whole resource.
            let mut props = Cow::Borrowed(props);
            if is_root {
                props.to_mut()[EMBEDDED] = Value::Bool(true);
            }
            let props = &*props;
            if is_pruned && has_unknown_fields(default, props, false) {
                self.errors.push(FieldError::invalid(&path.child("default"), default, "must not have unknown fields"));
            }
            self.errors.extend(validate(default.clone(), props, self.patterns, &path.child("default")));
        }
        if let Some(items) = props.get("items") {
            self.walk(items, false, is_pruned, &path.child("items"));
        }
        for (name, field) in properties(props) {
            let is_metadata = name == "metadata" && (is_root || props[EMBEDDED] == true);
            self.walk(field, false, is_pruned && !is_metadata, &path.child("properties").key(name));
        }
    }
}

fn validate(mut default: Value, props: &Value, patterns: &Patterns, path: &Path<'_>) -> Vec<FieldError> {
    defaulting::whole_numbers(&mut default);
    let mut errors = extensions::embedded_resources(&default, props, &Path::root());
    if errors.is_empty() {
        errors = check_value(&default, None, props, patterns);
    }
    if errors.is_empty() && descendants(props).any(|props| props.get(RULES).is_some()) {
        // Errors in the rules themselves are reported at the rules.
        errors = rules::compile_unchecked(props, path).check(&default, None).errors;
    }
    nest(errors, path)
}

/// `preserved` says that an enclosing list preserves unknown fields.
fn has_unknown_fields(value: &Value, props: &Value, preserved: bool) -> bool {
    let preserved = preserved || props[PRESERVE] == true;
    match value {
        Value::Array(items) => items.iter().any(|item| has_unknown_fields(item, &props["items"], preserved)),
        Value::Object(fields) => fields.iter().any(|(name, field)| match props["properties"].get(name).or(props.get("additionalProperties")) {
            _ if props[EMBEDDED] == true && RESOURCE_FIELDS.contains(&name.as_str()) => false,
            Some(declared) => has_unknown_fields(field, declared, false),
            None => !preserved,
        }),
        _ => false,
    }
}
