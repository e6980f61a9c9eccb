//! Converts the values and types of the specification. `None` stands for one that needs protobuf.

use std::sync::Arc;

use jiff::SignedDuration;
use wheelhouse_cel::check::{Size, Type};
use wheelhouse_cel::{Key, Value};

use crate::textproto::Node;

pub fn value(node: &'static Node) -> Option<Value<'static>> {
    let (kind, inner) = node.choice()?;
    Some(match kind {
        "null_value" => Value::Null,
        "bool_value" => Value::Bool(inner.text() == "true"),
        "int64_value" => Value::Int(inner.text().parse().ok()?),
        "uint64_value" => Value::Uint(inner.text().parse().ok()?),
        "double_value" => Value::Double(inner.text().parse().ok()?),
        "string_value" => Value::text(inner.text()),
        "bytes_value" => Value::Bytes(inner.bytes.as_slice().into()),
        "type_value" => Value::Type(inner.text()),
        "list_value" => Value::list(inner.all("values").map(value).collect::<Option<_>>()?),
        "map_value" => {
            let entries = inner.all("entries").map(|entry| key(entry.get("key")).zip(value(entry.get("value"))));
            Value::Map(Arc::new(entries.collect::<Option<_>>()?))
        }
        _ => {
            let (_, fields) = inner.choice().filter(|(name, _)| name.ends_with("/google.protobuf.Duration]"))?;
            Value::Duration(SignedDuration::new(fields.get("seconds").text().parse().unwrap_or(0), fields.get("nanos").text().parse().unwrap_or(0)))
        }
    })
}

fn key(node: &'static Node) -> Option<Key> {
    match value(node)? {
        Value::Bool(truth) => Some(Key::Bool(truth)),
        Value::Int(number) => Some(Key::Int(number)),
        Value::Uint(number) => Some(Key::Uint(number)),
        other => other.as_str().map(|text| Key::String(text.into())),
    }
}

pub fn declared_type(node: &Node) -> Option<Type> {
    let (kind, inner) = node.choice()?;
    Some(match (kind, inner.text()) {
        ("dyn", _) => Type::Dyn,
        ("null", _) => Type::Null,
        ("primitive", "BOOL") => Type::Bool,
        ("primitive", "INT64") => Type::Int,
        ("primitive", "UINT64") => Type::Uint,
        ("primitive", "DOUBLE") => Type::Double,
        ("primitive", "STRING") => Type::STRING,
        ("primitive", "BYTES") => Type::Bytes(Size::UNKNOWN),
        (_, "DURATION" | "google.protobuf.Duration") => Type::Duration,
        (_, "TIMESTAMP" | "google.protobuf.Timestamp") => Type::Timestamp,
        ("list_type", _) => Type::list(declared_type(inner.get("elem_type"))?),
        ("map_type", _) => Type::map(declared_type(inner.get("key_type"))?, declared_type(inner.get("value_type"))?),
        ("abstract_type", _) if inner.get("name").text() == "optional_type" => Type::optional(declared_type(inner.get("parameter_types"))?),
        _ => return None,
    })
}
