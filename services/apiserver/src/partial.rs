//! Decodes or edits a few fields of a stored value, without building a tree of the rest.
//!
//! A field is a member of the object, such as `status`, or of one of its members, such as `spec.nodeName`. The other members are only scanned, and an
//! edit copies their text. Both functions return `None` for an unusual value, such as one with an escaped key or a `null` parent; the caller then
//! decodes the whole object.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use serde::de::{DeserializeSeed, MapAccess, Visitor};
use serde::{Deserializer, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// What precedes a stored value to make it JSON.
const OPENING: &str = r#"{"metadata":{"#;

/// Returns an object that has only `fields`.
pub fn decode(value: &[u8], fields: &[&str]) -> Option<Value> {
    split(&to_json(value)?, fields, &mut |_| {})
}

/// Lets `change` edit an object that has only `fields`, and returns the whole stored value. `change` must not add other fields.
pub fn edit(value: &[u8], fields: &[&str], change: impl FnOnce(&mut Value) -> Option<()>) -> Option<Bytes> {
    let json = to_json(value)?;
    let mut skipped = Vec::new();
    let mut object = split(&json, fields, &mut |member| skipped.push(member))?;
    change(&mut object)?;

    let mut members = merge(None, object.as_object()?, &skipped);
    let mut out = Vec::with_capacity(json.len() + 256);
    serde_json::to_writer(&mut out, &members.remove("metadata")?).ok()?;
    for (name, member) in members {
        out.push(b',');
        serde_json::to_writer(&mut out, name).ok()?;
        out.push(b':');
        serde_json::to_writer(&mut out, &member).ok()?;
    }
    out.push(b'}');
    // A copy of the exact size, because the store keeps the buffer but counts only its length.
    out.strip_prefix(b"{").map(Bytes::copy_from_slice)
}

fn to_json(value: &[u8]) -> Option<String> {
    Some([OPENING, std::str::from_utf8(value).ok()?].concat())
}

fn split<'de>(json: &'de str, fields: &[&str], skip: &mut dyn FnMut(Skipped<'de>)) -> Option<Value> {
    let mut deserializer = serde_json::Deserializer::from_str(json);
    let object = Select { parent: None, fields, skip }.deserialize(&mut deserializer).ok()?;
    deserializer.end().ok().map(|()| object)
}

/// A member that was not asked for.
struct Skipped<'a> {
    /// `None` at the top level.
    parent: Option<&'a str>,
    name: &'a str,
    json: &'a RawValue,
}

/// Decodes the wanted members of one JSON object, and passes the others to `skip`.
struct Select<'a, 'de> {
    parent: Option<&'de str>,
    fields: &'a [&'a str],
    skip: &'a mut dyn FnMut(Skipped<'de>),
}

impl Select<'_, '_> {
    fn wants_all_of(&self, name: &str) -> bool {
        self.fields.iter().any(|field| self.parent.map_or(Some(*field), |parent| below(field, parent)) == Some(name) && !name.contains('.'))
    }

    fn wants_part_of(&self, name: &str) -> bool {
        self.parent.is_none() && self.fields.iter().any(|field| below(field, name).is_some())
    }
}

/// `nodeName` for the field `spec.nodeName` and the parent `spec`.
fn below<'a>(field: &'a str, parent: &str) -> Option<&'a str> {
    field.strip_prefix(parent)?.strip_prefix('.')
}

impl<'de> DeserializeSeed<'de> for Select<'_, 'de> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Select<'_, 'de> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let mut decoded = Map::new();
        while let Some(name) = members.next_key::<&str>()? {
            if self.wants_all_of(name) {
                decoded.insert(name.to_owned(), members.next_value()?);
            } else if self.wants_part_of(name) {
                decoded.insert(name.to_owned(), members.next_value_seed(Select { parent: Some(name), fields: self.fields, skip: self.skip })?);
            } else {
                (self.skip)(Skipped { parent: self.parent, name, json: members.next_value()? });
            }
        }
        Ok(Value::Object(decoded))
    }
}

#[derive(Serialize)]
#[serde(untagged)]
enum Member<'a> {
    Skipped(&'a RawValue),
    Decoded(&'a Value),
    Mixed(BTreeMap<&'a str, Member<'a>>),
}

/// The decoded and the skipped members of one object, in the order of their names.
fn merge<'a>(parent: Option<&str>, decoded: &'a Map<String, Value>, skipped: &[Skipped<'a>]) -> BTreeMap<&'a str, Member<'a>> {
    let kept = skipped.iter().filter(|member| member.parent == parent).map(|member| (member.name, Member::Skipped(member.json)));
    let edited = decoded.iter().map(|(name, value)| match value {
        Value::Object(inner) if parent.is_none() => (name.as_str(), Member::Mixed(merge(Some(name), inner, skipped))),
        value => (name.as_str(), Member::Decoded(value)),
    });
    kept.chain(edited).collect()
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;
    use crate::stored;

    const FIELDS: &[&str] = &["metadata.a", "spec.b", "spec.d", "status"];

    fn members(values: impl Strategy<Value = Value>) -> impl Strategy<Value = Value> {
        btree_map("[a-e]", values, 0..5).prop_map(|members| members.into_iter().collect())
    }

    fn value() -> impl Strategy<Value = Value> {
        let scalar = prop_oneof![Just(Value::Null), any::<i64>().prop_map(Value::from), r#"[a"\\{}\[\],:é\n]{0,6}"#.prop_map(Value::from)];
        scalar.prop_recursive(3, 12, 4, |inner| prop_oneof![vec(inner.clone(), 0..3).prop_map(Value::from), members(inner)])
    }

    fn object() -> impl Strategy<Value = Value> {
        (members(value()), members(value()), value(), value())
            .prop_map(|(metadata, spec, status, data)| json!({"metadata": metadata, "spec": spec, "status": status, "data": data}))
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn decoded_fields_equal_those_of_the_whole_object(object in object()) {
            let mut expected = object.clone();
            expected.as_object_mut().unwrap().remove("data");
            expected["metadata"].as_object_mut().unwrap().retain(|name, _| name == "a");
            expected["spec"].as_object_mut().unwrap().retain(|name, _| name == "b" || name == "d");
            prop_assert_eq!(decode(&stored::encode(&object), FIELDS), Some(expected));
        }

        #[test]
        fn edit_stores_the_same_bytes_as_editing_the_whole_object(mut object in object(), new in value()) {
            let change = |object: &mut Value| {
                object["metadata"].as_object_mut().unwrap().remove("a");
                object["spec"]["b"] = new.clone();
                object["status"] = json!({"was": object["status"]});
                Some(())
            };
            let edited = edit(&stored::encode(&object), FIELDS, change);
            change(&mut object);
            prop_assert_eq!(edited, Some(stored::encode(&object)));
        }
    }

    #[test]
    fn unusual_values_are_left_to_the_caller() {
        for value in [&br#"},"spec":null}"#[..], br#""\u0061":1}}"#, b"}} x", b"}", b"\xff"] {
            assert_eq!(decode(value, FIELDS), None, "{}", String::from_utf8_lossy(value));
        }
    }
}
