//! Writes a typed struct back over the value that it was read from.
//!
//! The typed structs drop no field that the schema knows, but write required empty lists that Go's encoder would write as null or leave out,
//! so the schema has the last word. [`rebuild`] defines the result: serialize, normalise, restore what the struct cannot express.
//!
//! A hook changes a few fields at most, so [`in_place`] gets the same result by comparing, and allocates only what is new.

mod in_place;
#[cfg(test)]
mod tests;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use wheelhouse_schema::{FieldValidation, Schema, decode_value, normalise, struct_catalog};

use super::typed::{self, Stage};

/// `schema` is that of a built-in kind. `nullable` is its [`NULLABLE`](super::kind::TypedKind::NULLABLE).
pub(super) fn write<T: Serialize>(typed: &T, object: &mut Value, schema: Option<&Schema>, nullable: &[&str], stage: Stage) {
    let is_absent = |pointer: &&str| object.pointer(pointer).is_none_or(Value::is_null);
    let absent: Vec<&str> = nullable.iter().copied().filter(is_absent).collect();
    // A partly overwritten object is null or empty in the same places that matter, so it can still be rebuilt.
    if absent.is_empty() && schema.is_some_and(|schema| in_place::write(typed, object, schema, stage).is_ok()) {
        return;
    }
    if let Ok(written) = serde_json::to_value(typed) {
        *object = rebuild(written, object, schema, &absent, stage);
    }
}

/// Writes the struct of `edited` over `sent`, at both stages, and panics if that differs from rebuilding. Returns how often it was written in place.
pub fn compare_paths<T: k8s_openapi::Resource + Serialize + DeserializeOwned>(sent: &Value, edited: &Value) -> Option<u64> {
    let schema = &struct_catalog().kind(T::GROUP, T::VERSION, T::KIND)?.schema;
    let decoded = |mut value: Value| {
        value.as_object_mut()?.retain(|key, _| key != "apiVersion" && key != "kind");
        Some(decode_value(value, schema, FieldValidation::Ignore).ok()?.value)
    };
    let mut sent = decoded(sent.clone())?;
    let typed = typed::from_value::<T>(&decoded(edited.clone())?).ok()?;
    let mut written_in_place = 0;
    for stage in [Stage::Defaulted, Stage::Stored] {
        let expected = rebuild(serde_json::to_value(&typed).ok()?, &sent, Some(schema), &[], stage);
        written_in_place += u64::from(in_place::write(&typed, &mut sent.clone(), schema, stage).is_ok());
        write(&typed, &mut sent, Some(schema), &[], stage);
        assert_eq!(sent, expected, "{} edited to {edited}", T::KIND);
    }
    Some(written_in_place)
}

/// `absent` has the pointers of the required structs that `sent` lacks.
fn rebuild(mut written: Value, sent: &Value, schema: Option<&Schema>, absent: &[&str], stage: Stage) -> Value {
    typed::clear_zero_times(&mut written);
    for pointer in absent {
        if let Some(required) = written.pointer_mut(pointer)
            // Only the zero value stands for absence. A status write has restored the stored value by now.
            && required.as_object().is_some_and(|fields| fields.values().all(|value| value == ""))
        {
            *required = Value::Null;
        }
    }
    if let Some(schema) = schema {
        normalise(&mut written, schema);
        typed::restore_sent(&mut written, sent, schema, stage);
    }
    written
}
