//! Reads parts of a JSON value. A part that is missing or has another type is empty.

use serde_json::Value;

pub fn elements(array: &Value) -> std::slice::Iter<'_, Value> {
    array.as_array().map(Vec::as_slice).unwrap_or_default().iter()
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
