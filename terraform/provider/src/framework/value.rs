//! A value of Terraform's language, which may be unknown in whole or in part.

use std::collections::BTreeMap;

use serde_json::Value as Json;

/// Sets are lists here, and objects are maps: a schema says which is meant.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Value {
    #[default]
    Null,
    /// Known after apply.
    Unknown,
    Bool(bool),
    /// Whole numbers are exact up to 2^53, far beyond any number here.
    Number(f64),
    Text(String),
    List(Vec<Value>),
    Map(BTreeMap<String, Value>),
}

const NULL: Value = Value::Null;

impl Value {
    pub fn map<const N: usize>(entries: [(&str, Value); N]) -> Self {
        Value::Map(entries.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    pub fn is_null(&self) -> bool {
        *self == Value::Null
    }

    pub fn is_unknown(&self) -> bool {
        *self == Value::Unknown
    }

    /// Whether nothing in it is left for later.
    pub fn is_known(&self) -> bool {
        match self {
            Value::Unknown => false,
            Value::List(items) => items.iter().all(Value::is_known),
            Value::Map(map) => map.values().all(Value::is_known),
            _ => true,
        }
    }

    pub fn text(&self) -> Option<&str> {
        match self {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }

    /// An entry of a map; null where there is none.
    pub fn get(&self, name: &str) -> &Value {
        match self {
            Value::Map(map) => map.get(name).unwrap_or(&NULL),
            _ => &NULL,
        }
    }

    /// Puts an entry into a map; nothing happens to anything else.
    pub fn set(&mut self, name: &str, value: Value) {
        if let Value::Map(map) = self {
            map.insert(name.to_owned(), value);
        }
    }

    pub fn from_json(json: &Json) -> Self {
        match json {
            Json::Null => Value::Null,
            Json::Bool(flag) => Value::Bool(*flag),
            Json::Number(number) => number.as_f64().map_or(Value::Null, Value::Number),
            Json::String(text) => Value::Text(text.clone()),
            Json::Array(items) => Value::List(items.iter().map(Value::from_json).collect()),
            Json::Object(map) => Value::Map(map.iter().map(|(name, value)| (name.clone(), Value::from_json(value))).collect()),
        }
    }

    /// What is unknown becomes null: whoever asks for JSON is about to do something, and fills it in.
    pub fn to_json(&self) -> Json {
        match self {
            Value::Null | Value::Unknown => Json::Null,
            Value::Bool(flag) => Json::Bool(*flag),
            Value::Number(number) => whole(*number).map_or_else(|| Json::from(*number), Json::from),
            Value::Text(text) => Json::String(text.clone()),
            Value::List(items) => Json::Array(items.iter().map(Value::to_json).collect()),
            Value::Map(map) => Json::Object(map.iter().map(|(name, value)| (name.clone(), value.to_json())).collect()),
        }
    }
}

/// The number without its point, if there is nothing after it.
pub fn whole(number: f64) -> Option<i64> {
    /// Beyond it doubles skip whole numbers.
    const EXACT: f64 = 9_007_199_254_740_992.0;
    (number.fract() == 0.0 && number.abs() <= EXACT).then_some(number as i64)
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Value::Text(text.to_owned())
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Value::Number(number as f64)
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Self {
        Value::Bool(flag)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn json_goes_both_ways_and_unknown_is_null() {
        let json = json!({"a": [1, 2.5, "x", true, null]});
        assert_eq!(Value::from_json(&json).to_json(), json);
        assert_eq!(Value::map([("a", Value::Unknown)]).to_json(), json!({"a": null}));
    }

    #[test]
    fn numbers_are_whole_or_not() {
        assert_eq!([3.0, -1.0, 3.5, f64::NAN, 1e300].map(whole), [Some(3), Some(-1), None, None, None]);
    }
}
