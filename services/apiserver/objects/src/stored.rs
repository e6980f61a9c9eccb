//! The bytes of an object in the store.
//!
//! ```text
//! {"kind":"ConfigMap","apiVersion":"v1","metadata":{"resourceVersion":"7",  "name":"a","uid":…},"data":{…}}
//! '------------- written by whoever serves it ----------------------------' '------ stored value ---------'
//! ```
//!
//! A stored value is the storage version's JSON from right after `"metadata":{`. The revision that a transaction gives an object is not
//! known when the object is encoded, so it is never part of it; a get, a list and an event put it in front and copy the rest. Type and
//! version stand in front for the same reason: items of a list carry none.
//!
//! Custom resources can lie in the store in several versions, so each says in which: `"apiVersion"` is the first thing after their metadata.

pub mod json;

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Map, Value};
use wheelhouse_base::Revision;
use wheelhouse_kinds::backup::{Backup, Meaning};
use wheelhouse_schema::scan::Scanner;
use wheelhouse_schema::{Schema, Wording};

/// Encodes an object for the store. Its apiVersion, kind and resourceVersion are left out. An object without metadata gets an empty one.
pub fn encode(object: &Value) -> Bytes {
    encode_with(object, &[], push_value)
}

/// The same with embedded objects in their own words. `schema` is the object's.
pub fn encode_worded(object: &Value, wording: &Wording, schema: &Schema) -> Bytes {
    if wording.is_empty() {
        return encode(object);
    }
    encode_with(object, &[], |out, name, value| wording.write(out, value, schema.child(name).unwrap_or(&Schema::Any)))
}

/// The same with the apiVersion that the object lies in.
pub fn encode_versioned(object: &Value) -> Bytes {
    encode_with(object, &["apiVersion"], push_value)
}

/// The same for an object that is never stored but shown: nothing is filled in, left out or converted when it is read.
pub fn encode_whole(object: &Value) -> Bytes {
    encode_with(object, &["apiVersion", "kind"], push_value)
}

/// `header`: what follows the metadata before everything else. `push` writes the fields outside of the metadata.
fn encode_with(object: &Value, header: &[&str], push: impl Fn(&mut Vec<u8>, &str, &Value)) -> Bytes {
    let empty = Map::new();
    let fields = object.as_object().unwrap_or(&empty);
    let mut out = Vec::with_capacity(4096);
    let metadata = fields.get("metadata").and_then(Value::as_object).unwrap_or(&empty);
    push_fields(&mut out, metadata.iter().filter(|(key, _)| key.as_str() != "resourceVersion"), true, push_value);
    out.push(b'}');
    push_fields(&mut out, header.iter().filter_map(|key| fields.get_key_value(*key)), false, push_value);
    push_fields(&mut out, fields.iter().filter(|(key, _)| !matches!(key.as_str(), "metadata" | "kind" | "apiVersion")), false, push);
    out.push(b'}');
    // The store keeps the value but counts only its length. Shrinking the buffer may not free its spare capacity.
    Bytes::copy_from_slice(&out)
}

fn push_fields<'a>(
    out: &mut Vec<u8>,
    fields: impl Iterator<Item = (&'a String, &'a Value)>,
    mut first: bool,
    push: impl Fn(&mut Vec<u8>, &str, &Value),
) {
    for (key, value) in fields {
        if !first {
            out.push(b',');
        }
        first = false;
        json::push_string(out, key);
        out.push(b':');
        push(out, key, value);
    }
}

fn push_value(out: &mut Vec<u8>, _: &str, value: &Value) {
    json::push_value(out, value);
}

/// What stands before the value of a whole object. Revision 0 (an object that was not stored) leaves the resource version out.
pub fn push_header(out: &mut Vec<u8>, api_version: &str, kind: &str, revision: Revision, value: &[u8]) {
    // Neither a kind nor an API version holds a character that JSON escapes.
    for part in ["{\"kind\":\"", kind, "\",\"apiVersion\":\"", api_version, "\","] {
        out.extend_from_slice(part.as_bytes());
    }
    push_item_header(out, revision, value);
}

/// What stands before the value of a list's item, after its opening brace.
#[inline]
fn push_item_header(out: &mut Vec<u8>, revision: Revision, value: &[u8]) {
    out.extend_from_slice(b"\"metadata\":{");
    if revision != 0 {
        out.extend_from_slice(b"\"resourceVersion\":\"");
        out.extend_from_slice(itoa::Buffer::new().format(revision).as_bytes());
        out.push(b'"');
        // Metadata is never empty in practice, since every object has a name, but an empty one must not make broken JSON.
        if value.first() != Some(&b'}') {
            out.push(b',');
        }
    }
}

/// Appends a whole object.
pub fn push_object(out: &mut Vec<u8>, api_version: &str, kind: &str, revision: Revision, value: &[u8]) {
    out.reserve(value.len() + 128);
    push_header(out, api_version, kind, revision, value);
    out.extend_from_slice(value);
}

/// Appends an item of a list, which has no kind and no version.
#[inline]
pub fn push_item(out: &mut Vec<u8>, revision: Revision, value: &[u8]) {
    out.reserve(value.len() + 64);
    out.push(b'{');
    push_item_header(out, revision, value);
    out.extend_from_slice(value);
}

/// The version that a stored value says it lies in.
pub fn api_version(value: &[u8]) -> Option<&str> {
    let rest = value.get(metadata_end(value)?..)?.strip_prefix(b",\"apiVersion\":\"")?;
    // No API version holds a character that JSON escapes.
    let end = rest.iter().position(|byte| *byte == b'"')?;
    std::str::from_utf8(&rest[..end]).ok()
}

/// Whether a value was made by [`encode_whole`].
pub fn is_whole(value: &[u8]) -> bool {
    let after_version = api_version(value).zip(metadata_end(value)).map(|(version, end)| end + b",\"apiVersion\":\"\"".len() + version.len());
    after_version.is_some_and(|at| value[at..].starts_with(b",\"kind\":"))
}

/// A stored value that cannot be read back: the store holds something that this server did not write.
#[derive(Debug, thiserror::Error)]
#[error("stored value is not an object: {0}")]
pub struct CorruptValue(String);

/// Reads a whole object, with its type and resource version.
pub fn decode(value: &[u8], api_version: &str, kind: &str, revision: Revision) -> Result<Value, CorruptValue> {
    let mut text = Vec::with_capacity(value.len() + 128);
    push_object(&mut text, api_version, kind, revision, value);
    // One check of the whole text is faster than one for each string.
    let parsed = std::str::from_utf8(&text).map_or_else(|_| serde_json::from_slice(&text), serde_json::from_str);
    parsed.map_err(|error| CorruptValue(error.to_string()))
}

/// The part of metadata that selectors, garbage collection and deletion look at; the rest of the object is not parsed.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct Meta {
    pub name: String,
    pub namespace: String,
    pub uid: String,
    pub generation: i64,
    pub labels: BTreeMap<String, String>,
    pub finalizers: Vec<String>,
    pub owner_references: Vec<OwnerReference>,
    pub deletion_timestamp: Option<String>,
    pub deletion_grace_period_seconds: Option<i64>,
}

/// `metav1.OwnerReference`.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct OwnerReference {
    pub api_version: String,
    pub kind: String,
    pub name: String,
    pub uid: String,
    pub controller: bool,
    pub block_owner_deletion: bool,
}

impl Meta {
    pub fn read(value: &[u8]) -> Result<Self, CorruptValue> {
        read_metadata(value)
    }
}

/// The labels of a stored value. An unreadable value has none: it is found and reported when it is read as a whole.
pub fn labels(value: &[u8]) -> BTreeMap<String, String> {
    #[derive(Default, Deserialize)]
    struct Only {
        #[serde(default)]
        labels: BTreeMap<String, String>,
    }
    read_metadata::<Only>(value).unwrap_or_default().labels
}

/// The start of a stored value, up to the closing brace of its metadata. Empty if it is corrupt.
pub fn metadata_part(value: &[u8]) -> &[u8] {
    &value[..metadata_end(value).unwrap_or(0)]
}

/// The raw metadata of a stored value, both braces included, for partial answers.
pub fn metadata_json(value: &[u8], revision: Revision) -> Vec<u8> {
    let end = metadata_end(value).unwrap_or(0);
    let mut out = Vec::with_capacity(end + 32);
    push_item_header(&mut out, revision, value);
    out.drain(..b"\"metadata\":".len());
    out.extend_from_slice(&value[..end]);
    out
}

/// What a stored value of this kind means to a backup.
pub fn meaning(kind: &Backup, value: &[u8]) -> Meaning {
    kind.meaning_of(&read_metadata(value).unwrap_or_default())
}

fn read_metadata<T: serde::de::DeserializeOwned>(value: &[u8]) -> Result<T, CorruptValue> {
    let end = metadata_end(value).ok_or_else(|| CorruptValue("its metadata does not end".into()))?;
    let mut text = Vec::with_capacity(end + 1);
    text.push(b'{');
    text.extend_from_slice(&value[..end]);
    serde_json::from_slice(&text).map_err(|error| CorruptValue(error.to_string()))
}

/// The length of the metadata part, its closing brace included.
fn metadata_end(value: &[u8]) -> Option<usize> {
    let mut json = Scanner::new(value);
    json.skip_collection().map(|()| json.position())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn sample() -> Value {
        json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {"k": "}\"{"},
               "metadata": {"name": "a\"}", "resourceVersion": "3", "labels": {"x": "y"}, "finalizers": ["f"]}})
    }

    #[test]
    fn objects_survive_the_store() {
        let value = encode(&sample());
        let read = decode(&value, "v1", "ConfigMap", 7).unwrap();
        let mut expected = sample();
        expected["metadata"]["resourceVersion"] = json!("7");
        assert_eq!(read, expected);
        let mut item = Vec::new();
        push_item(&mut item, 7, &value);
        expected.as_object_mut().unwrap().retain(|key, _| key != "kind" && key != "apiVersion");
        assert_eq!(serde_json::from_slice::<Value>(&item).unwrap(), expected);
    }

    #[test]
    fn values_say_their_version_where_they_have_several() {
        let (plain, versioned, whole) = (encode(&sample()), encode_versioned(&sample()), encode_whole(&sample()));
        assert_eq!(
            [&plain, &versioned, &whole].map(|value| (api_version(value), is_whole(value))),
            [(None, false), (Some("v1"), false), (Some("v1"), true)]
        );
        let read = decode(&versioned, "v2", "Other", 0).unwrap();
        assert_eq!((&read["apiVersion"], &read["kind"]), (&json!("v1"), &json!("Other")), "an object's own version wins over the resource's");
    }

    #[test]
    fn metadata_is_read_alone() {
        let value = encode(&sample());
        let meta = Meta::read(&value).unwrap();
        assert_eq!((meta.name.as_str(), meta.finalizers.len()), ("a\"}", 1));
        assert_eq!(labels(&value)["x"], "y");
        let partial: Value = serde_json::from_slice(&metadata_json(&value, 9)).unwrap();
        assert_eq!(partial["resourceVersion"], "9");
        assert_eq!(partial["name"], "a\"}");
    }

    #[test]
    fn foreign_bytes_are_errors() {
        for bytes in [&b""[..], b"{", b"\"", b"\"\\", b"}", b"[[[", b"\"a\":1"] {
            assert!(decode(bytes, "v1", "X", 1).is_err(), "{bytes:?}");
            let _ = (Meta::read(bytes), labels(bytes), metadata_json(bytes, 1));
        }
        let empty = encode(&json!({}));
        assert!(decode(&empty, "v1", "X", 1).is_ok());
    }
}
