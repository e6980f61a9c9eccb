//! How embedded objects are written.
//!
//! Upstream keeps an embedded object (`runtime.RawExtension`) as the text that it was sent: protobuf shows its spaces and the order of its keys, numbers
//! keep all their digits, and another text is a change even if it says the same. Here an embedded object is a JSON value like everything around it, and
//! the texts that differ from what serde_json would write are kept beside the object, found by what it would write.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use serde_json::value::RawValue;

use crate::types::{Scalar, Schema, Struct, StructRef};

/// The texts of one object's embedded objects. Empty for nearly every object, since clients mostly write as serde_json does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wording(BTreeMap<String, String>);

impl Wording {
    /// Of a JSON object. What does not fit the schema has none.
    pub fn of_json(text: &[u8], schema: &Schema) -> Self {
        let mut wording = Self::default();
        if let Ok(text) = serde_json::from_slice(text) {
            wording.collect(text, schema);
        }
        wording
    }

    fn collect(&mut self, text: &RawValue, schema: &Schema) {
        match schema {
            Schema::Scalar(Scalar::RawObject) => {
                // What is no JSON is refused elsewhere.
                let _ = self.note(text.get());
            }
            Schema::List(list) => {
                let items: Vec<&RawValue> = serde_json::from_str(text.get()).unwrap_or_default();
                items.into_iter().for_each(|item| self.collect(item, &list.items));
            }
            Schema::Struct(_) | Schema::Map(_) => {
                let fields: BTreeMap<String, &RawValue> = serde_json::from_str(text.get()).unwrap_or_default();
                for (name, value) in fields {
                    if let Some(schema) = schema.child(&name) {
                        self.collect(value, schema);
                    }
                }
            }
            Schema::Any | Schema::Scalar(_) | Schema::Choice(_) => {}
        }
    }

    /// Reads the text of one embedded object and remembers it.
    pub(crate) fn note(&mut self, text: &str) -> serde_json::Result<Value> {
        let value: Value = serde_json::from_str(text)?;
        let usual = value.to_string();
        if usual != text {
            self.0.insert(usual, text.to_owned());
        }
        Ok(value)
    }

    /// The text of an embedded object.
    pub fn text(&self, embedded: &Value) -> String {
        let usual = embedded.to_string();
        self.0.get(&usual).cloned().unwrap_or(usual)
    }

    /// Adds what another wording knows and this one does not.
    pub fn or(mut self, other: Self) -> Self {
        other.0.into_iter().for_each(|(usual, text)| {
            self.0.entry(usual).or_insert(text);
        });
        self
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Writes JSON with embedded objects in their own words. `schema` is the value's.
    pub fn write(&self, out: &mut Vec<u8>, value: &Value, schema: &Schema) {
        match (value, schema) {
            (value, Schema::Scalar(Scalar::RawObject)) => out.extend_from_slice(self.text(value).as_bytes()),
            (Value::Object(fields), schema) => {
                let mut before = b'{';
                for (name, value) in fields {
                    out.push(std::mem::replace(&mut before, b','));
                    out.extend_from_slice(Value::from(name.as_str()).to_string().as_bytes());
                    out.push(b':');
                    self.write(out, value, schema.child(name).unwrap_or(&Schema::Any));
                }
                out.extend_from_slice(if fields.is_empty() { b"{}" } else { b"}" });
            }
            (Value::Array(items), Schema::List(list)) if !items.is_empty() => {
                let mut before = b'[';
                for item in items {
                    out.push(std::mem::replace(&mut before, b','));
                    self.write(out, item, &list.items);
                }
                out.push(b']');
            }
            (value, _) => out.extend_from_slice(value.to_string().as_bytes()),
        }
    }
}

/// Whether objects of a built-in type embed others. Costs a walk over the type.
pub fn embeds(schema: &Schema) -> bool {
    fn within(schema: &Schema, met: &mut BTreeSet<u16>) -> bool {
        match schema {
            Schema::Scalar(scalar) => *scalar == Scalar::RawObject,
            Schema::List(list) => within(&list.items, met),
            Schema::Map(map) => within(&map.values, met),
            Schema::Struct(of @ StructRef::Builtin(index)) => met.insert(*index) && fields(of, met),
            Schema::Struct(StructRef::Owned(of)) => fields(of, met),
            Schema::Any | Schema::Choice(_) => false,
        }
    }
    fn fields(of: &Struct, met: &mut BTreeSet<u16>) -> bool {
        of.fields.iter().any(|field| within(&field.schema, met))
    }
    within(schema, &mut BTreeSet::new())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{protobuf, struct_catalog};

    fn schema(group: &str, kind: &str) -> &'static Schema {
        &struct_catalog().kind(group, "v1", kind).unwrap().schema
    }

    #[test]
    fn a_few_kinds_embed_objects() {
        let of_stored = [("apps", "ControllerRevision"), ("resource.k8s.io", "DeviceClass"), ("resource.k8s.io", "ResourceClaim"), ("", "Pod")];
        assert_eq!(of_stored.map(|(group, kind)| embeds(schema(group, kind))), [true, true, true, false]);
        assert!(!embeds(schema("apiextensions.k8s.io", "CustomResourceDefinition")), "their JSON is written anew");
    }

    #[test]
    fn the_text_comes_back_in_json_and_in_protobuf() {
        let revision = schema("apps", "ControllerRevision");
        let sent = r#"{"data":{"z": 1, "a":[12345678901234567890123]},"metadata":{"name":"r"},"revision":1}"#;
        let value: Value = serde_json::from_str(sent).unwrap();
        let wording = Wording::of_json(sent.as_bytes(), revision);
        let mut written = Vec::new();
        wording.write(&mut written, &value, revision);
        assert_eq!(String::from_utf8(written).unwrap(), sent);

        let message = protobuf::encode_worded(&value, revision, &wording).unwrap();
        let embedded = br#"{"z": 1, "a":[12345678901234567890123]}"#;
        assert!(message.windows(embedded.len()).any(|part| part == embedded));
        let (read, again) = protobuf::decode_worded(&message, revision).unwrap();
        assert_eq!((&read["data"], &again), (&value["data"], &wording));
    }

    #[test]
    fn the_usual_text_is_not_kept() {
        let wording = Wording::of_json(br#"{"data": {"a":1,"b":[null,"x"]}, "metadata": {"name": "r"}}"#, schema("apps", "ControllerRevision"));
        assert!(wording.is_empty());
    }
}
