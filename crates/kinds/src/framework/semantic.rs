//! Semantic equality of built-in objects: `1Gi` equals `1073741824`.
//!
//! Kubernetes also rounds resource lists up to a thousandth and drops the fields of disabled features. Stored objects may predate these rules,
//! so [`canonicalize`] leaves alone whatever an update does not change. That is why it runs with validation, where the stored object is known,
//! and not with defaulting: scaling a Deployment that requests `100u` must not rewrite its template or take over ownership of that field.

use std::borrow::Cow;

use serde_json::{Map, Value};
use wheelhouse_meta::Quantity;
use wheelhouse_schema::{Minor, Presence, Scalar, Schema, catalog_of, struct_catalog};

use crate::kind::KindInfo;

const CORE: &str = "io.k8s.api.core.v1.";
/// Resource lists are rounded up to ten to the power of this.
const MILLI: i32 = -3;

/// Canonicalizes the parts of `object` that differ from `stored`, which is null on create.
pub fn canonicalize(minor: Minor, info: &KindInfo, object: &mut Value, stored: &Value) {
    if let Some(schema) = schema_of(minor, info) {
        // Metadata is always canonical, and comparing its managed fields would cost the most.
        let metadata = object.get_mut("metadata").map(Value::take);
        canonicalize_value(object, stored, schema);
        if let Some(metadata) = metadata {
            object["metadata"] = metadata;
        }
    }
}

/// Returns `old` with each quantity spelled as in `new` where both have the same value, so that `==` compares them by value.
///
/// Only the part that `subresource` can write is respelled, because strategies copy the rest from the old object.
pub fn comparable<'a>(minor: Minor, info: &KindInfo, new: &Value, old: &'a Value, subresource: &str) -> Cow<'a, Value> {
    let mut result = Cow::Borrowed(old);
    let (Some(schema), Some(fields)) = (schema_of(minor, info), old.as_object()) else { return result };
    for (name, value) in fields {
        let writable = name != "metadata" && (name == "status") == (subresource == "status");
        if writable && let Some(value) = schema.child(name).and_then(|schema| respell(&new[name], value, schema, false)) {
            result.to_mut()[name] = value;
        }
    }
    result
}

/// Whether two pod templates produce the same pods.
pub fn same_template(left: &Value, right: &Value) -> bool {
    if left == right {
        return true;
    }
    let Some(schema) = struct_catalog().definition("io.k8s.api.core.v1.PodTemplateSpec") else { return false };
    let [left, right] = [left, right].map(|template| {
        let mut template = template.clone();
        canonicalize_value(&mut template, &Value::Null, &schema);
        template
    });
    left == respell(&left, &right, &schema, false).unwrap_or(right)
}

fn schema_of(minor: Minor, info: &KindInfo) -> Option<&'static Schema> {
    catalog_of(minor).kind(info.group, info.version, info.kind).map(|kind| &kind.schema)
}

fn core_type(schema: &Schema) -> Option<&str> {
    schema.as_struct()?.definition.strip_prefix(CORE)
}

/// Only the core group's maps of quantities are rounded.
fn is_resource_list(parent: &Schema, field: &Schema) -> bool {
    field.as_map().is_some_and(|map| matches!(map.values, Schema::Scalar(Scalar::Quantity))) && core_type(parent).is_some()
}

fn is_always_written(parent: &Schema, name: &str) -> bool {
    parent.field(name).is_some_and(|field| field.presence == Presence::Always)
}

fn parse(value: &Value) -> Option<Quantity> {
    Quantity::parse(value.as_str()?).ok()
}

fn canonicalize_value(value: &mut Value, stored: &Value, schema: &Schema) {
    match (value, schema) {
        (Value::Array(items), Schema::List(list)) => {
            for (index, item) in items.iter_mut().enumerate() {
                canonicalize_value(item, &stored[index], &list.items);
            }
        }
        (Value::Object(fields), Schema::Struct(_)) if stored.as_object() != Some(&*fields) => {
            apply_feature_gates(core_type(schema).unwrap_or_default(), fields, stored);
            // Only lists and objects hold what is canonicalized.
            for (name, value) in fields.iter_mut().filter(|(_, value)| value.is_array() || value.is_object()) {
                match schema.child(name) {
                    // Defaulting kept this empty list for field ownership. It equals the stored null.
                    Some(Schema::List(_)) if value.as_array().is_some_and(Vec::is_empty) && is_always_written(schema, name) => *value = Value::Null,
                    Some(field) if is_resource_list(schema, field) => round_up(value, &stored[name]),
                    Some(field) => canonicalize_value(value, &stored[name], field),
                    None => {}
                }
            }
        }
        _ => {}
    }
}

fn round_up(list: &mut Value, stored: &Value) {
    for (name, value) in list.as_object_mut().into_iter().flatten() {
        if *value != stored[name]
            && let Some(mut quantity) = parse(value)
            && !quantity.round_up(MILLI)
        {
            *value = quantity.canonical().into();
        }
    }
}

/// Drops pod fields whose feature gate is off in every minor, unless the stored object uses them, and sets the default of `EnvFiles`.
fn apply_feature_gates(type_name: &str, fields: &mut Map<String, Value>, stored: &Value) {
    let only_stop_signal = |lifecycle: &Value| lifecycle.as_object().is_some_and(|fields| fields.keys().eq(["stopSignal"]));
    let disabled: &[&str] = match type_name {
        "PodSpec" => &["schedulingGroup"],
        "Container" | "EphemeralContainer" if fields.get("lifecycle").is_some_and(only_stop_signal) => &["lifecycle"],
        "Lifecycle" => &["stopSignal"],
        _ => &[],
    };
    for name in disabled.iter().filter(|name| stored[**name].is_null()) {
        fields.remove(*name);
    }
    if type_name == "FileKeySelector" {
        fields.entry("optional").or_insert(Value::Bool(false));
    }
}

/// Returns `None` if no quantity needs another spelling. `rounded` is true inside a resource list.
fn respell(new: &Value, old: &Value, schema: &Schema, rounded: bool) -> Option<Value> {
    if new == old || new.is_null() {
        return None;
    }
    let mut result = None;
    match (old, schema) {
        (_, Schema::Scalar(Scalar::Quantity)) => {
            let mut quantity = parse(old)?;
            if rounded {
                quantity.round_up(MILLI);
            }
            result = (quantity == parse(new)?).then(|| new.clone());
        }
        (Value::Array(items), Schema::List(list)) => {
            for (index, item) in items.iter().enumerate() {
                if let Some(item) = respell(&new[index], item, &list.items, false) {
                    result.get_or_insert_with(|| old.clone())[index] = item;
                }
            }
        }
        (Value::Object(fields), Schema::Struct(_) | Schema::Map(_)) => {
            for (name, value) in fields {
                let Some(field) = schema.child(name) else { continue };
                if let Some(value) = respell(&new[name], value, field, rounded || is_resource_list(schema, field)) {
                    result.get_or_insert_with(|| old.clone())[name] = value;
                }
            }
        }
        _ => {}
    }
    result
}
