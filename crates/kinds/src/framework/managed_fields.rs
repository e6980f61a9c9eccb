//! Keeps `metadata.managedFields` out of the typed structs.
//!
//! The entries are about half of a typical object, and no kind reads them.

use serde::de::DeserializeOwned;
use serde::de::value::MapDeserializer;
use serde_json::Value;
use wheelhouse_schema::{Schema, normalise};

const KEY: &str = "managedFields";

/// The entries of an object while a kind works on the rest of it.
pub(super) struct ManagedFields(Option<Value>);

impl ManagedFields {
    pub(super) fn detach(object: &mut Value) -> Self {
        let Some(Value::Object(metadata)) = object.get_mut("metadata") else { return Self(None) };
        // The typed struct refuses some valid times, such as the last day of 9999. It must see those, or controllers could not read the object.
        let is_usual = |entry: &Value| entry["time"].as_str().is_none_or(|time| time.starts_with('2'));
        Self(match metadata.get(KEY).and_then(Value::as_array) {
            Some(entries) if entries.is_empty() => None,
            Some(entries) if entries.iter().all(is_usual) => metadata.remove(KEY),
            Some(entries) => Some(entries.clone().into()),
            None => None,
        })
    }

    /// Replaces whatever entries the kind left in the object. `schema` is that of a built-in object.
    pub(super) fn attach(self, object: &mut Value, schema: Option<&Schema>) {
        let Some(Value::Object(metadata)) = object.get_mut("metadata") else { return };
        let Some(mut entries) = self.0 else {
            metadata.remove(KEY);
            return;
        };
        if let Some(schema) = schema.and_then(|schema| schema.child("metadata")?.child(KEY)) {
            normalise(&mut entries, schema);
        }
        metadata.insert(KEY.to_owned(), entries);
    }
}

/// Reads an object without its entries. Returns `None` if it has no entries, or if the struct refuses it.
pub(super) fn read_without<T: DeserializeOwned>(object: &Value) -> Option<T> {
    let metadata = object.get("metadata")?.as_object().filter(|metadata| metadata.contains_key(KEY))?;
    let metadata: Value = metadata.iter().filter(|(key, _)| *key != KEY).map(|(key, value)| (key.clone(), value.clone())).collect();
    // Only the outermost struct sees this deserializer, so the decoders of its fields are not compiled a second time.
    let fields = object.as_object()?.iter().map(|(key, value)| (key.as_str(), if key == "metadata" { &metadata } else { value }));
    T::deserialize(MapDeserializer::<_, serde_json::Error>::new(fields)).ok()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use serde_json::json;

    use super::*;
    use crate::typed;

    fn object(time: &str) -> Value {
        json!({"metadata": {"name": "a", "managedFields": [{"manager": "m", "time": time}]}, "data": {"k": "v"}})
    }

    #[test]
    fn the_struct_lacks_only_the_entries_and_they_come_back() {
        let mut edited = object("2024-01-01T00:00:00Z");
        let read: ConfigMap = read_without(&edited).unwrap();
        let managed = ManagedFields::detach(&mut edited);
        assert_eq!(edited, json!({"metadata": {"name": "a"}, "data": {"k": "v"}}));
        assert_eq!(typed::from_value::<ConfigMap>(&edited).unwrap(), read);
        managed.attach(&mut edited, None);
        assert_eq!(edited, object("2024-01-01T00:00:00Z"));
    }

    #[test]
    fn the_struct_still_refuses_a_time_out_of_its_range() {
        let mut edited = object("9999-12-31T23:59:59Z");
        ManagedFields::detach(&mut edited);
        assert!(typed::from_value::<ConfigMap>(&edited).is_err());
    }
}
