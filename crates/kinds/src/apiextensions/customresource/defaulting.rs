//! Defaults of a structural schema.
//!
//! A field that is absent takes its default, and so does one that is null and may not be. A null that has neither goes, as upstream's does.

use serde_json::{Map, Number, Value};
use wheelhouse_base::limits::MAX_VALUE_BYTES;
use wheelhouse_schema::struct_catalog;

use super::extensions::is_collection;

/// Integers above this are not exact in a float, and stay one.
const MAX_EXACT: f64 = 9_007_199_254_740_992.0;

/// Where a schema has defaults. With it, defaulting visits the fields that an object has, and not
/// the many more that its schema declares.
#[derive(Default)]
pub struct Defaults {
    /// The length of the JSON of this node's default.
    own_bytes: Option<usize>,
    /// The properties that have a default, with the length of their name and its JSON.
    defaulted: Vec<(Box<str>, usize)>,
    /// Those with a default in or below them, sorted by name.
    properties: Vec<(Box<str>, Defaults)>,
    values: Option<Box<Defaults>>,
    items: Option<Box<Defaults>>,
}

static NONE: Defaults = Defaults { own_bytes: None, defaulted: Vec::new(), properties: Vec::new(), values: None, items: None };

impl Defaults {
    /// `None` if the schema has no default at any depth.
    pub fn find(props: &Value) -> Option<Self> {
        let below = |keyword: &str| props.get(keyword).and_then(Self::find).map(Box::new);
        let declared = props["properties"].as_object().into_iter().flatten();
        let properties: Vec<(Box<str>, Self)> = declared.filter_map(|(name, props)| Some((name.as_str().into(), Self::find(props)?))).collect();
        let found = Self {
            own_bytes: props.get("default").map(|default| default.to_string().len()),
            defaulted: properties.iter().filter_map(|(name, below)| Some((name.clone(), name.len() + r#""":"#.len() + below.own_bytes?))).collect(),
            properties,
            values: below("additionalProperties"),
            items: below("items"),
        };
        (found.own_bytes.is_some() || !found.properties.is_empty() || found.values.is_some() || found.items.is_some()).then_some(found)
    }

    /// Fills `value` in place. `props` is the schema that was searched.
    ///
    /// Stops once the defaults alone make the object too large to store. Each item of a list gets a
    /// copy, so a small request could otherwise take all of a host's memory.
    pub fn apply(&self, value: &mut Value, props: &Value) {
        self.fill(value, props, &mut 0);
    }

    /// `added` counts the bytes of the defaults so far.
    fn fill(&self, value: &mut Value, props: &Value, added: &mut usize) {
        match value {
            _ if *added > MAX_VALUE_BYTES => {}
            Value::Object(fields) if props.is_object() => self.object(fields, props, added),
            Value::Array(items) => {
                let props = &props["items"];
                items.iter_mut().for_each(|item| self.items.as_deref().unwrap_or(&NONE).element(item, props, added));
            }
            _ => {}
        }
    }

    fn object(&self, fields: &mut Map<String, Value>, props: &Value, added: &mut usize) {
        for (name, bytes) in &self.defaulted {
            if !fields.contains_key(&**name) {
                *added += bytes;
                fields.insert(name.to_string(), props["properties"][&**name]["default"].clone());
            }
        }
        fields.retain(|name, field| !(field.is_null() || is_collection(field)) || self.field(name, field, props, added));
    }

    /// Fills a field of an object with the schema `parent`. Returns false if it must be removed.
    fn field(&self, name: &str, field: &mut Value, parent: &Value, added: &mut usize) -> bool {
        let (props, below) = match parent["properties"].get(name) {
            Some(declared) => (declared, self.properties.binary_search_by(|(known, _)| (**known).cmp(name)).ok().map(|at| &self.properties[at].1)),
            None => (&parent["additionalProperties"], self.values.as_deref()),
        };
        let below = below.unwrap_or(&NONE);
        below.element(field, props, added);
        if name == "metadata"
            && parent["x-kubernetes-embedded-resource"] == true
            && let Some(metadata) = field.as_object_mut()
        {
            // Only here may a definition's defaults have unknown fields.
            let known = struct_catalog().object_meta();
            metadata.retain(|name, _| known.child(name).is_some());
        }
        !field.is_null() || below.own_bytes.is_some() || !props.is_object() || props["nullable"] == true
    }

    /// Like [`Self::fill`], for a field or an item, where a null takes the default.
    fn element(&self, value: &mut Value, props: &Value, added: &mut usize) {
        if let Some(bytes) = self.own_bytes.filter(|_| value.is_null() && props["nullable"] != true && *added <= MAX_VALUE_BYTES) {
            *added += bytes;
            value.clone_from(&props["default"]);
        }
        self.fill(value, props, added);
    }
}

/// Writes whole numbers as integers, as Go does: `2.0` is `2`.
pub fn whole_numbers(value: &mut Value) {
    match value {
        Value::Number(number) if number.is_f64() => {
            if let Some(float) = number.as_f64().filter(|f| f.fract() == 0.0 && f.abs() < MAX_EXACT) {
                *number = Number::from(float as i64);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(whole_numbers),
        Value::Object(fields) => fields.values_mut().for_each(whole_numbers),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn defaults_go_deep_and_nulls_go() {
        let props = json!({"type": "object", "properties": {
            "color": {"type": "string", "default": "red"},
            "maybe": {"type": "string", "nullable": true},
            "size": {"type": "integer"},
            "nested": {"type": "object", "default": {"a": 1}, "properties": {"a": {"type": "integer"}, "b": {"type": "string", "default": "bee"}}},
            "ports": {"type": "array", "items": {"type": "object", "properties": {"proto": {"type": "string", "default": "TCP"}}}},
            "map": {"type": "object", "additionalProperties": {"type": "object", "properties": {"x": {"type": "integer", "default": 1}}}},
        }});
        let defaulted = |mut value: Value| {
            Defaults::find(&props).unwrap().apply(&mut value, &props);
            value
        };
        assert_eq!(defaulted(json!({})), json!({"color": "red", "nested": {"a": 1, "b": "bee"}}));
        let value = json!({"color": null, "maybe": null, "size": null, "nested": {}, "ports": [{}], "map": {"k": {}}});
        let expected = json!({"color": "red", "maybe": null, "nested": {"b": "bee"}, "ports": [{"proto": "TCP"}], "map": {"k": {"x": 1}}});
        assert_eq!(defaulted(value), expected);
        let nulls = defaulted(json!({"nested": null, "ports": [null], "map": {"k": null}, "unknown": null}));
        assert_eq!(nulls, json!({"color": "red", "nested": {"a": 1, "b": "bee"}, "ports": [null], "map": {}, "unknown": null}));
        let mut numbers = json!({"a": [2.0, 2.5]});
        whole_numbers(&mut numbers);
        assert_eq!(numbers, json!({"a": [2, 2.5]}));
    }

    #[test]
    fn defaults_stop_once_the_object_is_too_large_to_store() {
        let text = json!({"default": "x".repeat(10_000)});
        let nested = (0..3).fold(text.clone(), |items, _| json!({"default": vec![Value::Null; 10], "items": items}));
        let field = json!({"properties": {"a": text}});
        for (items, item, count) in [(text, Value::Null, 1000), (field, json!({}), 1000), (nested, Value::Null, 1)] {
            let (props, mut value) = (json!({"items": items}), Value::from(vec![item; count]));
            Defaults::find(&props).unwrap().apply(&mut value, &props);
            assert!((MAX_VALUE_BYTES..MAX_VALUE_BYTES + 20_000).contains(&value.to_string().len()));
        }
    }
}
