//! Keeps values that clients cannot decode out of the store and out of responses.
//!
//! Older builds stored invalid quantities and times, and objects nested too deeply to parse. A Go client fails a whole list over one such value,
//! in JSON as in protobuf. So [`check()`] guards every commit, and reads serve an old record without its invalid values. The next write of the
//! object stores that repaired form.
//!
//! An invalid value is dropped and not set to zero, because a quota of zero would block a namespace. Records are repaired on read and not
//! migrated once, because a restore can bring them back.
//!
//! The fields of other minors are dropped in the same way, without a warning. A rollback leaves them in the status of objects.

mod check;
mod verified;

use std::fmt::Write;

use bytes::Bytes;
use serde::de::DeserializeSeed;
use serde_json::Value;
use wheelhouse_access::Answer;
use wheelhouse_meta::Status;
use wheelhouse_schema::scan::{Scanner, Token};
use wheelhouse_schema::{MAX_PROBLEMS, Schema, struct_catalog};

use crate::resource::Resource;
use crate::stored;
use check::{Check, is_of_another_minor};
pub use check::{compare, is_intact, is_stored_directly, is_typed};
pub use verified::Verified;
pub use verified::{ById, RecordId};

/// The deepest nesting that serde_json parses.
const MAX_NESTING: usize = 127;

/// A stored value that every client can decode.
pub struct Readable {
    pub value: Bytes,
    /// Describes the invalid values that were dropped.
    pub warnings: Vec<String>,
}

/// Checks that a stored value parses and fits its type.
pub fn check(resource: &Resource, value: &[u8]) -> Result<(), serde_json::Error> {
    check_as(typed_part(resource), value)
}

fn check_as(schema: &Schema, value: &[u8]) -> Result<(), serde_json::Error> {
    let mut json = Vec::new();
    stored::push_item(&mut json, 0, value);
    let mut deserializer = serde_json::Deserializer::from_slice(&json);
    Check(schema).deserialize(&mut deserializer)?;
    deserializer.end()
}

/// Like [`check()`], but a value whose only flaw is a field of another minor is returned without it.
pub fn prune(resource: &Resource, value: &[u8]) -> Result<Option<Bytes>, serde_json::Error> {
    let Err(error) = check(resource, value) else { return Ok(None) };
    let is_pruned = |repaired: &Readable| is_typed(resource) && repaired.warnings.is_empty() && check(resource, &repaired.value).is_ok();
    repair(resource, value).ok().filter(is_pruned).map(|pruned| Some(pruned.value)).ok_or(error)
}

/// Returns a stored value, repaired if necessary. Fails only if it is not JSON.
pub fn readable(resource: &Resource, value: &Bytes) -> Answer<Readable> {
    if check(resource, value).is_ok() { Ok(Readable { value: value.clone(), warnings: Vec::new() }) } else { repair(resource, value) }
}

/// Like [`readable`], for a custom resource whose version need not be served. `api_version` applies if the value names none.
pub fn readable_custom(value: &Bytes, api_version: &str, kind: &str) -> Answer<Bytes> {
    let schema = struct_catalog().partial_object();
    if check_as(schema, value).is_ok() {
        return Ok(value.clone());
    }
    let mut object = stored::decode(&limit_nesting(value), api_version, kind, 0).map_err(Status::internal_error)?;
    retain_valid(&mut object, schema, &mut String::new(), &mut Vec::new());
    Ok(stored::encode_versioned(&object))
}

/// The schema that clients decode into Go types: all of a built-in kind, and the metadata of any other.
fn typed_part(resource: &Resource) -> &Schema {
    if is_typed(resource) { &resource.stored_schema } else { struct_catalog().partial_object() }
}

fn repair(resource: &Resource, value: &[u8]) -> Answer<Readable> {
    let mut warnings = Vec::new();
    let shallow = limit_nesting(value);
    if shallow != value {
        warnings.push(format!("stored values nested deeper than {MAX_NESTING} levels are omitted"));
    }
    let mut object = stored::decode(&shallow, &resource.stored_api_version, resource.info().kind, 0).map_err(Status::internal_error)?;
    retain_valid(&mut object, typed_part(resource), &mut String::new(), &mut warnings);
    let value = if !resource.is_custom() {
        // Otherwise the next update would default a dropped field, and be refused if the field is immutable.
        if !warnings.is_empty() {
            resource.kind().default(&mut object);
        }
        stored::encode_worded(&object, &resource.wording(&shallow), &resource.stored_schema)
    } else if stored::is_whole(value) {
        stored::encode_whole(&object)
    } else {
        stored::encode_versioned(&object)
    };
    Ok(Readable { value, warnings })
}

/// Removes the invalid values inside `value`. Returns false if `value` itself is invalid.
fn retain_valid(value: &mut Value, schema: &Schema, path: &mut String, warnings: &mut Vec<String>) -> bool {
    let parent = path.len();
    match (value, schema) {
        (Value::Object(fields), Schema::Struct(_) | Schema::Map(_)) => fields.retain(|key, field| {
            path.truncate(parent);
            let _ = write!(path, ".{key}");
            schema.child(key).map_or_else(|| !is_of_another_minor(schema, key), |schema| retain_valid(field, schema, path, warnings))
        }),
        (Value::Array(items), Schema::List(list)) => {
            let mut index = 0;
            items.retain_mut(|item| {
                path.truncate(parent);
                let _ = write!(path, "[{index}]");
                index += 1;
                retain_valid(item, &list.items, path, warnings)
            });
        }
        (value, _) => {
            let valid = Check(schema).deserialize(&*value).is_ok();
            if !valid && warnings.len() < MAX_PROBLEMS {
                warnings.push(format!("{}: the stored value {value} is invalid and is omitted; set a valid value", path.trim_start_matches('.')));
            }
            return valid;
        }
    }
    true
}

/// Empties the collections of a stored value that are at the deepest level, if they have collections inside.
fn limit_nesting(value: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(value.len());
    let mut json = Scanner::new(value);
    let mut copied = 0;
    // A stored value starts inside the object and its metadata.
    let mut depth = 2_usize;
    let mut contents_start = 0;
    while let Some(token) = json.token() {
        match token {
            Token::Mark(b'{' | b'[') if depth == MAX_NESTING => {
                // Skips this collection, and the rest of the one around it.
                let Some(()) = json.skip_collection().and_then(|()| json.skip_collection()) else { break };
                out.extend_from_slice(&value[copied..contents_start]);
                copied = json.position() - 1;
                depth -= 1;
            }
            Token::Mark(b'{' | b'[') => {
                depth += 1;
                contents_start = json.position();
            }
            Token::Mark(b'}' | b']') => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    out.extend_from_slice(&value[copied..]);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_deepest_collections_with_collections_inside_are_emptied() {
        // The object and the innermost lists add two levels.
        let nested = |lists: &str| format!(r#"}},"a":{}{lists}{}}}"#, "[".repeat(MAX_NESTING - 2), "]".repeat(MAX_NESTING - 2));
        let limited = limit_nesting(nested(r#"[1,{"b":["]"]},2],["\"["],[[]]"#).as_bytes());
        assert_eq!(String::from_utf8(limited).unwrap(), nested(r#"[],["\"["],[]"#));
    }
}
