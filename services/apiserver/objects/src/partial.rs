//! Decodes or edits a few fields of a stored value, without building a tree of the rest.
//!
//! A field is a member of the object, such as `status`, or of one of its members, such as `spec.nodeName`. The other members are only scanned, and an
//! edit copies their text. Both functions return `None` for an unusual value, such as one with an escaped key or a `null` parent; the caller then
//! decodes the whole object.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde_json::{Map, Value};
use wheelhouse_schema::scan::Scanner;

use crate::stored;
use crate::stored::json::{push_string, push_value};

const METADATA: &str = "metadata";

/// Returns an object that has only `fields`.
pub fn decode(value: &[u8], fields: &[&str]) -> Option<Value> {
    Select { json: Scanner::new(value), fields, skip: |_| {} }.object()
}

/// Lets `change` edit an object that has only `fields`, and returns the whole stored value. `change` must not add other fields.
pub fn edit(value: &[u8], fields: &[&str], change: impl FnOnce(&mut Value) -> Option<()>) -> Option<Bytes> {
    let mut skipped = Vec::new();
    let mut object = Select { json: Scanner::new(value), fields, skip: |member| skipped.push(member) }.object()?;
    change(&mut object)?;

    let metadata = object.as_object_mut()?.remove(METADATA).unwrap_or_else(|| Map::new().into());
    let mut out = Vec::with_capacity(value.len() + 256);
    push_members(&mut out, Some(METADATA), metadata.as_object()?, &skipped);
    push_members(&mut out, None, object.as_object()?, &skipped);
    // A copy of the exact size, because the store keeps the buffer but counts only its length.
    Some(Bytes::copy_from_slice(&out))
}

/// A member that was not asked for.
struct Skipped<'a> {
    /// `None` at the top level.
    parent: Option<&'a str>,
    name: &'a str,
    json: &'a [u8],
}

/// Decodes the wanted members, and passes the others to `skip`.
struct Select<'a, F> {
    json: Scanner<'a>,
    fields: &'a [&'a str],
    skip: F,
}

impl<'a, F: FnMut(Skipped<'a>)> Select<'a, F> {
    fn object(mut self) -> Option<Value> {
        // A stored value starts inside its metadata.
        let metadata = self.members(Some(METADATA))?;
        let mut object = self.members(None)?;
        if wants(self.fields, None, METADATA) || wants_part_of(self.fields, METADATA) {
            object.insert(METADATA.to_owned(), metadata.into());
        }
        self.json.is_at_end().then(|| object.into())
    }

    /// Reads the rest of an open object.
    fn members(&mut self, parent: Option<&'a str>) -> Option<Map<String, Value>> {
        let mut decoded = Map::new();
        let mut is_first = parent.is_some();
        while self.json.has_next(b'}', &mut is_first)? {
            let name = str::from_utf8(self.json.unescaped_string()?).ok()?;
            self.json.eat(b':').then_some(())?;
            if wants(self.fields, parent, name) {
                decoded.insert(name.to_owned(), self.json.value()?);
            } else if parent.is_none() && wants_part_of(self.fields, name) {
                self.json.eat(b'{').then_some(())?;
                decoded.insert(name.to_owned(), self.members(Some(name))?.into());
            } else {
                (self.skip)(Skipped { parent, name, json: self.json.skip_element()? });
            }
        }
        Some(decoded)
    }
}

/// Whether a field covers all of a member.
fn wants(fields: &[&str], parent: Option<&str>, name: &str) -> bool {
    fields.iter().any(|field| match parent {
        Some(parent) => *field == parent || below(field, parent) == Some(name),
        None => *field == name && !name.contains('.'),
    })
}

fn wants_part_of(fields: &[&str], name: &str) -> bool {
    fields.iter().any(|field| below(field, name).is_some())
}

/// `nodeName` for the field `spec.nodeName` and the parent `spec`.
fn below<'a>(field: &'a str, parent: &str) -> Option<&'a str> {
    field.strip_prefix(parent)?.strip_prefix('.')
}

enum Member<'a> {
    Skipped(&'a [u8]),
    Decoded(&'a Value),
}

/// Writes the decoded and the skipped members of an open object in the order of their names, and closes it.
fn push_members(out: &mut Vec<u8>, parent: Option<&str>, decoded: &Map<String, Value>, skipped: &[Skipped<'_>]) {
    let kept = skipped.iter().filter(|member| member.parent == parent).map(|member| (member.name, Member::Skipped(member.json)));
    let members: BTreeMap<_, _> = kept.chain(decoded.iter().map(|(name, value)| (name.as_str(), Member::Decoded(value)))).collect();
    for (name, member) in members {
        if out.last().is_some_and(|last| *last != b'{') {
            out.push(b',');
        }
        push_string(out, name);
        out.push(b':');
        match member {
            Member::Skipped(json) => out.extend_from_slice(json),
            Member::Decoded(Value::Object(inner)) if parent.is_none() => {
                out.push(b'{');
                push_members(out, Some(name), inner, skipped);
            }
            Member::Decoded(value) => push_value(out, value),
        }
    }
    out.push(b'}');
}

/// Panics if decoding or editing `fields` of the stored form differs from doing so on the whole object. Returns whether the edit succeeds.
pub fn compare(object: &Value, fields: &[&str], change: impl Fn(&mut Value) -> Option<()>) -> bool {
    let value = stored::encode(object);
    let Some(decoded) = decode(&value, fields) else { return false };
    let mut expected = object.as_object().cloned().unwrap_or_default();
    expected.retain(|name, _| fields.iter().any(|field| field.split('.').next() == Some(name.as_str())));
    for (name, member) in expected.iter_mut().filter(|(name, _)| !fields.contains(&name.as_str())) {
        if let Value::Object(inner) = member {
            inner.retain(|key, _| fields.contains(&format!("{name}.{key}").as_str()));
        }
    }
    assert_eq!(decoded, Value::Object(expected));

    let mut changed = object.clone();
    let edited = edit(&value, fields, &change);
    assert_eq!(edited, change(&mut changed).map(|()| stored::encode(&changed)));
    edited.is_some()
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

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
        fn decoding_and_editing_fields_equals_doing_so_on_the_whole_object(object in object(), new in value()) {
            let change = |object: &mut Value| {
                object["metadata"].as_object_mut().unwrap().remove("a");
                object["spec"]["b"] = new.clone();
                object["status"] = json!({"was": object["status"]});
                Some(())
            };
            prop_assert!(compare(&object, FIELDS, change));
            prop_assert!(compare(&object, &["metadata", "spec.b", "status"], change));
            prop_assert!(compare(&object, &["data"], |_| Some(())));
        }
    }

    #[test]
    fn unusual_values_are_left_to_the_caller() {
        for value in [&br#"},"spec":null}"#[..], br#""\u0061":1}}"#, b"}} x", b"}", b"\xff"] {
            assert_eq!(decode(value, FIELDS), None, "{}", String::from_utf8_lossy(value));
        }
    }
}
