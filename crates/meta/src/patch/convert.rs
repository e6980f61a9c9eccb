//! Whether a merged object fits its type, in the words of upstream's converter from maps to structs.
//!
//! A strategic merge patch works on maps, so a value of a wrong type shows only when the result becomes a struct again. The first
//! misfit in the order of the struct's fields is reported, without a path. Strings with a syntax of their own (quantities, times) are left
//! to decoding.

use serde_json::Value;
use wheelhouse_schema::{FieldValidation, Scalar, Schema, decode_value};

/// Nesting is bounded when the object is decoded; this bound only keeps the check itself from running deep.
const MAX_DEPTH: usize = 100;

/// Returns the error of the first value that does not fit its built-in type.
pub fn check(value: &Value, schema: &Schema) -> Result<(), String> {
    check_at(value, schema, None, 0)
}

fn check_at(value: &Value, schema: &Schema, go_type: Option<&str>, depth: usize) -> Result<(), String> {
    if value.is_null() || depth > MAX_DEPTH {
        return Ok(());
    }
    match schema {
        Schema::Struct(s) => {
            let map = value.as_object().ok_or_else(|| format!("cannot restore struct from: {}", kind(value)))?;
            // An object has few of its type's fields, so this visits those and orders the errors afterwards.
            let errors = map.iter().filter_map(|(name, item)| {
                let position = s.position(name)?;
                let field = &s.fields[position];
                check_at(item, &field.schema, field.go_type.as_deref(), depth + 1).err().map(|error| (position, error))
            });
            errors.min_by_key(|(position, _)| *position).map_or(Ok(()), |(_, error)| Err(error))
        }
        Schema::Map(m) => {
            let map = value.as_object().ok_or_else(|| format!("cannot restore map from {}", kind(value)))?;
            map.values().try_for_each(|item| check_at(item, &m.values, go_type, depth + 1))
        }
        Schema::List(l) => {
            let items = value.as_array().ok_or_else(|| format!("cannot restore slice from {}", kind(value)))?;
            items.iter().try_for_each(|item| check_at(item, &l.items, go_type, depth + 1))
        }
        Schema::Scalar(scalar) => check_scalar(value, *scalar, go_type),
        // A choice has its own JSON decoder, whose errors have no path.
        Schema::Choice(_) if !value.is_object() => {
            decode_value(value.clone(), schema, FieldValidation::Ignore).map(drop).map_err(|error| error.to_string())
        }
        Schema::Any | Schema::Choice(_) => Ok(()),
    }
}

/// `go_type` is the type of the enclosing field, which may be a list or map of the scalar.
fn check_scalar(value: &Value, scalar: Scalar, go_type: Option<&str>) -> Result<(), String> {
    let unrecognized = |name: &str| Err(format!("unrecognized type: {name}"));
    match (scalar, value) {
        (Scalar::String, Value::String(_)) | (Scalar::Bool, Value::Bool(_)) | (Scalar::Float, Value::Number(_)) => Ok(()),
        // Go converts integers to strings by code point, which the converter then refuses.
        (Scalar::String, Value::Number(n)) if !n.is_f64() => {
            let name = go_type.and_then(|name| name.rsplit([']', '*']).next()).unwrap_or("string");
            Err(format!("cannot convert int64 to {name}"))
        }
        (Scalar::String, _) => unrecognized("string"),
        (Scalar::Bool, _) => unrecognized("bool"),
        (Scalar::Float, _) => unrecognized("float64"),
        (Scalar::Int32 | Scalar::Int64, value) => {
            let name = if scalar == Scalar::Int32 { "int32" } else { "int64" };
            match value.as_number() {
                None => unrecognized(name),
                Some(n) if n.is_f64() && n.as_f64().is_some_and(|f| f.fract() != 0.0) => Err(format!("cannot convert float64 to {name}")),
                Some(_) => Ok(()),
            }
        }
        (Scalar::Time | Scalar::MicroTime | Scalar::IntOrString, value) if !value.is_string() => {
            decode_value(value.clone(), &Schema::Scalar(scalar), FieldValidation::Ignore).map(drop).map_err(|error| error.to_string())
        }
        (Scalar::Bytes, Value::Array(items)) if !items.iter().all(Value::is_number) => unrecognized("uint8"),
        (Scalar::Bytes, Value::String(_) | Value::Array(_)) => Ok(()),
        (Scalar::Bytes, other) => Err(format!("cannot restore slice from {}", kind(other))),
        _ => Ok(()),
    }
}

/// What Go's reflection calls a decoded value.
fn kind(value: &Value) -> &'static str {
    match value {
        Value::Null => "invalid",
        Value::Bool(_) => "bool",
        Value::Number(n) if n.is_f64() => "float64",
        Value::Number(_) => "int64",
        Value::String(_) => "string",
        Value::Array(_) => "slice",
        Value::Object(_) => "map",
    }
}
