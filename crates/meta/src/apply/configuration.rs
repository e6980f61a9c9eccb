//! The ApplyConfiguration of a MutatingAdmissionPolicy (KEP-3962): the merge of server-side apply, without ownership.

use serde_json::Value;
use wheelhouse_schema::Schema;

use super::merge::merge;
use super::typed::{is_atomic, validate};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigurationError {
    #[error("failed to convert patch object to typed object: {0}")]
    Typed(String),
    /// The paths of values that would replace all that the object has there.
    #[error("invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: {}", .0.join(", "))]
    Atomic(Vec<String>),
}

/// Merges `configuration` into `object`. New items of a list come last.
pub fn merge_configuration(object: &Value, configuration: &Value, schema: &Schema) -> Result<Value, ConfigurationError> {
    validate(configuration, schema).map_err(ConfigurationError::Typed)?;
    let mut atomic = Vec::new();
    find_atomic(configuration, schema, "", &mut atomic);
    if !atomic.is_empty() {
        return Err(ConfigurationError::Atomic(atomic));
    }
    Ok(merge(Some(object), Some(configuration), schema).unwrap_or_else(|| object.clone()))
}

/// As in Kubernetes, this follows declared fields and list items, but not the keys of maps.
fn find_atomic(value: &Value, schema: &Schema, path: &str, found: &mut Vec<String>) {
    if !value.is_null() && is_atomic(schema) {
        found.push(path.to_owned());
    }
    for (name, child) in value.as_object().into_iter().flatten() {
        if let Some(field) = schema.field(name) {
            find_atomic(child, &field.schema, &format!("{path}.{name}"), found);
        }
    }
    if let Some((items, schema)) = value.as_array().zip(schema.items()) {
        for (index, item) in items.iter().enumerate() {
            find_atomic(item, schema, &format!("{path}[{index}]"), found);
        }
    }
}
