//! What Go's decoder knows of a type: its zero value and its name.

use std::sync::LazyLock;

use serde_json::{Map, Number, Value};

use crate::catalog::rows;
use crate::types::{List, Scalar, Schema, Struct};

/// A built-in struct's name without its package. `None` for a run-time schema.
pub(super) fn short_name(of: &Struct) -> Option<&str> {
    of.go_name.split_once('.').map(|(_, name)| name)
}

/// The names of the embedded structs through which Go reaches a field, outermost first.
pub(super) fn embedded_path(of: &Struct, field: &str) -> Vec<&'static str> {
    static EMBEDDINGS: LazyLock<Vec<(usize, usize)>> = LazyLock::new(crate::load::embeddings);
    // The table has flattened this one already.
    if matches!(field, "kind" | "apiVersion") && of.field("metadata").is_some() {
        return vec!["TypeMeta"];
    }
    let embedded = EMBEDDINGS.iter().filter(|(outer, _)| rows()[*outer].definition == of.definition);
    let Some(inner) = embedded.map(|(_, inner)| &rows()[*inner]).find(|inner| inner.field(field).is_some()) else { return Vec::new() };
    short_name(inner).into_iter().chain(embedded_path(inner, field)).collect()
}

pub(super) fn null_item(list: &List) -> Value {
    if list.nullable_items { Value::Null } else { zero(&list.items) }
}

/// Go's zero value where a null stands in a list or map.
pub(super) fn zero(schema: &Schema) -> Value {
    match schema {
        Schema::Scalar(Scalar::String | Scalar::Bytes) => Value::String(String::new()),
        Schema::Scalar(Scalar::Bool) => Value::Bool(false),
        Schema::Scalar(Scalar::Int32 | Scalar::Int64 | Scalar::IntOrString | Scalar::Float) => Value::from(0),
        Schema::Scalar(Scalar::Quantity) => Value::from("0"),
        Schema::Struct(_) => Value::Object(Map::new()),
        _ => Value::Null,
    }
}

pub(super) fn fits_int32(number: &Number) -> bool {
    number.as_i64().is_some_and(|n| i32::try_from(n).is_ok())
}

/// Go's `reflect.Type.String()` of a schema without named types.
pub(super) fn go_type(schema: &Schema) -> String {
    match schema {
        Schema::Any => "v1.JSON".to_owned(),
        Schema::Struct(of) => of.go_name.to_string(),
        Schema::List(list) => format!("[]{}{}", if list.nullable_items { "*" } else { "" }, go_type(&list.items)),
        Schema::Map(map) => format!("map[string]{}", go_type(&map.values)),
        Schema::Choice(_) => "v1.JSONSchemaProps".to_owned(),
        Schema::Scalar(scalar) => match scalar {
            Scalar::String => "string",
            Scalar::Time => "v1.Time",
            Scalar::MicroTime => "v1.MicroTime",
            Scalar::Bool => "bool",
            Scalar::Int32 | Scalar::IntOrString => "int32",
            Scalar::Int64 => "int64",
            Scalar::Float => "float64",
            Scalar::Bytes => "[]uint8",
            Scalar::Quantity => "resource.Quantity",
            Scalar::RawObject => "runtime.RawExtension",
            Scalar::FieldsV1 => "v1.FieldsV1",
        }
        .to_owned(),
    }
}
