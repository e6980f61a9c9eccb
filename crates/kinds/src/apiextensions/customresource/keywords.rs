//! Reads the keywords of one schema node in one pass.
//!
//! Most nodes have two or three keywords, and validation knows thirty.

use serde_json::Value;

/// A keyword that is absent is null or false.
pub struct Keywords<'a> {
    pub all: &'a Value,
    /// The type as errors name it.
    pub wanted: Option<&'a str>,
    pub properties: &'a Value,
    pub additional: &'a Value,
    pub required: &'a Value,
    pub allowed: &'a Value,
    /// Whether it has `allOf`, `anyOf`, `oneOf` or `not`.
    pub is_combined: bool,
    /// Whether it has any other keyword that may constrain a value.
    pub has_others: bool,
}

impl<'a> Keywords<'a> {
    pub fn of(all: &'a Value) -> Self {
        let null = &Value::Null;
        let mut found =
            Self { all, wanted: None, properties: null, additional: null, required: null, allowed: null, is_combined: false, has_others: false };
        for (name, value) in all.as_object().into_iter().flatten() {
            match name.as_str() {
                "type" => found.wanted = found.wanted.or(value.as_str()),
                "x-kubernetes-int-or-string" if *value == true => found.wanted = Some("integer,string"),
                "properties" => found.properties = value,
                "additionalProperties" => found.additional = value,
                "required" => found.required = value,
                "enum" => found.allowed = value,
                "allOf" | "anyOf" | "oneOf" | "not" => found.is_combined = true,
                "description" | "default" => {}
                _ => found.has_others = true,
            }
        }
        found
    }

    /// The schema of an object's field.
    pub fn field(&self, name: &str) -> &'a Value {
        self.properties.get(name).unwrap_or(self.additional)
    }
}
