//! Values seen through a schema: which parts are atomic, how list items are named, what a client's object owns, and what is wrong with it.
//!
//! A value without a schema is typed by its looks: objects merge by key, lists are atomic.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use serde_json::{Map, Value};
use wheelhouse_schema::{List, ListKind, Presence, Scalar as ScalarType, Schema, Struct};

use super::path::{PathElement, Scalar};
use super::set::{Node, Set};
use crate::gotext::{go_type, plain, quote};
use crate::trail::Trail;

/// Which of the three merge rules a value follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    Map,
    List,
    Scalar,
}

/// The rule for a value of this schema; untyped values decide by themselves, and an untyped null counts as a map.
pub(super) fn shape(schema: &Schema, value: Option<&Value>) -> Shape {
    match schema {
        Schema::Struct(_) | Schema::Map(_) | Schema::Scalar(ScalarType::RawObject | ScalarType::FieldsV1) => Shape::Map,
        Schema::List(_) => Shape::List,
        Schema::Scalar(_) => Shape::Scalar,
        Schema::Any | Schema::Choice(_) => match value {
            Some(Value::Array(_)) => Shape::List,
            Some(Value::Bool(_) | Value::Number(_) | Value::String(_)) => Shape::Scalar,
            _ => Shape::Map,
        },
    }
}

pub(super) fn is_atomic_map(schema: &Schema) -> bool {
    match schema {
        Schema::Struct(s) => s.atomic,
        Schema::Map(m) => m.atomic,
        Schema::Scalar(ScalarType::RawObject | ScalarType::FieldsV1) => true,
        _ => false,
    }
}

/// The list's schema if its items have an identity.
pub(super) fn associative(schema: &Schema) -> Option<&List> {
    schema.as_list().filter(|list| list.kind != ListKind::Atomic)
}

/// Whether a set can own only the whole: atomic lists, maps and structs.
pub(super) fn is_atomic(schema: &Schema) -> bool {
    is_atomic_map(schema) || schema.as_list().is_some_and(|list| list.kind == ListKind::Atomic)
}

/// Whether the name is a declared field, as against a key of a map.
pub(super) fn is_named_field(schema: &Schema, name: &str) -> bool {
    schema.field(name).is_some()
}

/// The schema under a key; undeclared ones are untyped.
pub(super) fn child_schema<'a>(schema: &'a Schema, key: &str) -> &'a Schema {
    schema.child(key).unwrap_or(&Schema::Any)
}

/// Each key of two maps in order, with its value in each.
pub(super) fn side_by_side<'a>(
    left: &'a Map<String, Value>,
    right: &'a Map<String, Value>,
) -> impl Iterator<Item = (&'a String, Option<&'a Value>, Option<&'a Value>)> {
    let mut left = left.iter().peekable();
    let mut right = right.iter().peekable();
    std::iter::from_fn(move || {
        let order = left.peek().zip(right.peek()).map_or(Ordering::Equal, |(left, right)| left.0.cmp(right.0));
        let (left_key, left) = left.next_if(|_| order.is_le()).unzip();
        let (right_key, right) = right.next_if(|_| order.is_ge()).unzip();
        Some((left_key.or(right_key)?, left, right))
    })
}

/// How an item of a set or associative list is named in paths.
pub(super) fn item_element(list: &List, item: &Value) -> Result<PathElement, String> {
    if list.kind == ListKind::Set {
        return match item {
            Value::Object(_) => Err("associative list without keys has an element that's a map type".to_owned()),
            Value::Array(_) => Err("not supported: associative list with lists as elements".to_owned()),
            Value::Null => Err("associative list without keys has an element that's an explicit null".to_owned()),
            scalar => Ok(PathElement::Value(Scalar(scalar.clone()))),
        };
    }
    let map = match item {
        Value::Object(map) => map,
        Value::Null => return Err("associative list with keys may not have a null element".to_owned()),
        _ => return Err("associative list with keys may not have non-map elements".to_owned()),
    };
    let mut key = Vec::with_capacity(list.keys.len());
    for name in &list.keys {
        let value = map.get(name.as_ref()).cloned().or_else(|| default_of(list, name));
        key.extend(value.map(|v| (name.to_string(), Scalar(v))));
    }
    if key.is_empty() {
        let names: Vec<String> = list.keys.iter().map(|k| quote(k)).collect();
        return Err(format!(
            "associative list with keys has an element that omits all key fields [{}] (and doesn't have default values for any key fields)",
            names.join(" ")
        ));
    }
    key.sort_by(|a, b| a.0.cmp(&b.0));
    Ok(PathElement::Key(key))
}

/// What the defaults of all its keys may add to an item's name. Every item gets a copy of them.
const MAX_DEFAULT_KEY_BYTES: usize = 512;

pub(super) fn default_of(list: &List, name: &str) -> Option<Value> {
    let field = list.items.field(name)?;
    // In the OpenAPI of a built-in type, a field that Go always writes defaults to its zero value.
    let always_written = field.presence == Presence::Always && !field.pointer;
    let is_small = |default: &&Value| match default {
        Value::Array(_) | Value::Object(_) => false,
        scalar => (name.len() + scalar.as_str().map_or(size_of::<i64>(), str::len)) * list.keys.len() <= MAX_DEFAULT_KEY_BYTES,
    };
    field.default.as_deref().filter(is_small).cloned().or_else(|| match field.schema {
        Schema::Scalar(ScalarType::String) if always_written => Some("".into()),
        Schema::Scalar(ScalarType::Int32 | ScalarType::Int64) if always_written => Some(0.into()),
        _ => None,
    })
}

/// The items with their names; items without one are left out, which only objects that were never validated have.
pub(super) fn named_items<'a>(list: &List, items: &'a [Value]) -> Vec<(PathElement, &'a Value)> {
    items.iter().filter_map(|item| item_element(list, item).ok().map(|element| (element, item))).collect()
}

/// The names that several items share. Nobody can own parts of such an item.
pub(super) fn shared_names(items: &[(PathElement, &Value)]) -> BTreeSet<PathElement> {
    let mut seen = BTreeSet::new();
    items.iter().filter(|(element, _)| !seen.insert(element)).map(|(element, _)| element.clone()).collect()
}

/// What an object that a client sends claims to own.
pub(super) fn field_set(value: &Value, schema: &Schema) -> Set {
    field_node(value, schema).children
}

pub(super) fn member() -> Node {
    Node { member: true, children: Set::new() }
}

fn field_node(value: &Value, schema: &Schema) -> Node {
    match shape(schema, Some(value)) {
        Shape::Scalar => member(),
        Shape::Map if is_atomic_map(schema) => member(),
        Shape::Map => Node { member: false, children: map_fields(value, schema) },
        Shape::List => match associative(schema) {
            None => member(),
            Some(list) => Node { member: false, children: list_fields(value, list) },
        },
    }
}

fn map_fields(value: &Value, schema: &Schema) -> Set {
    let mut set = Set::new();
    for (key, item) in value.as_object().into_iter().flatten() {
        let mut node = field_node(item, child_schema(schema, key));
        let is_empty = item.is_null() || item.as_object().is_some_and(Map::is_empty);
        node.member |= is_empty || !is_named_field(schema, key);
        set.put(PathElement::field(key), node);
    }
    set
}

fn list_fields(value: &Value, list: &List) -> Set {
    let items = named_items(list, value.as_array().map(Vec::as_slice).unwrap_or_default());
    let shared = shared_names(&items);
    let mut set = Set::new();
    for (element, item) in items {
        let node = if shared.contains(&element) { member() } else { Node { member: true, ..field_node(item, &list.items) } };
        set.put(element, node);
    }
    set
}

/// Everything wrong with an object that a client applies, with upstream's paths and texts; one error bare, several as a list.
pub(super) fn validate(value: &Value, schema: &Schema) -> Result<(), String> {
    let mut errors = Vec::new();
    check(value, schema, &Trail::Root, &mut errors);
    match errors.len() {
        0 => Ok(()),
        1 => Err(errors.remove(0)),
        _ => Err(format!("errors:\n  {}", errors.join("\n  "))),
    }
}

fn report(errors: &mut Vec<String>, path: &Trail<'_>, text: impl fmt::Display) {
    errors.push(if matches!(path, Trail::Root) { text.to_string() } else { format!("{path:#}: {text}") });
}

fn check(value: &Value, schema: &Schema, path: &Trail<'_>, errors: &mut Vec<String>) {
    match (shape(schema, Some(value)), value) {
        (_, Value::Null) => {}
        // OpenAPI gives these no single type, so only decoding checks them.
        _ if matches!(schema, Schema::Scalar(ScalarType::RawObject | ScalarType::IntOrString)) => {}
        (Shape::Map, Value::Object(map)) => check_map(map, schema, path, errors),
        (Shape::List, Value::Array(items)) => check_list(items, schema, path, errors),
        (Shape::Map, other) => report(errors, path, format_args!("expected map, got &{{{}}}", plain(other))),
        (Shape::List, other) => report(errors, path, format_args!("expected list, got &{{{}}}", plain(other))),
        (Shape::Scalar, value) => check_scalar(value, schema, path, errors),
    }
}

fn check_map(map: &Map<String, Value>, schema: &Schema, path: &Trail<'_>, errors: &mut Vec<String>) {
    let allows = |of: &Struct, key: &str| {
        let is_implied = of.embedded_resource && matches!(key, "apiVersion" | "kind" | "metadata");
        let is_free_form = of.fields.is_empty() && !of.go_name.is_empty();
        of.preserve_unknown || is_free_form || is_implied
    };
    for (key, item) in map {
        let path = Trail::Field(path, key);
        let child = schema.child(key);
        if child.is_none() && schema.as_struct().is_some_and(|of| !allows(of, key)) {
            return report(errors, &path, "field not declared in schema");
        }
        check(item, child.unwrap_or(&Schema::Any), &path, errors);
    }
}

fn check_list(items: &[Value], schema: &Schema, path: &Trail<'_>, errors: &mut Vec<String>) {
    let list = associative(schema);
    let doubtful = list.filter(|list| list.kind == ListKind::Set || !list.keys.iter().any(|key| has_distinct_strings(items, key)));
    let item_schema = schema.items().unwrap_or(&Schema::Any);
    let mut seen = BTreeSet::new();
    for (i, item) in items.iter().enumerate() {
        match doubtful.map(|list| item_element(list, item)) {
            Some(Ok(element)) if seen.contains(&element) => report(errors, path, format_args!("duplicate entries for key {element}")),
            Some(Ok(element)) => seen.extend([element]),
            Some(Err(error)) => return report(errors, path, format_args!("element {i}: {error}")),
            None => {}
        }
        let name = || list.and_then(|list| item_element(list, item).ok()).unwrap_or(PathElement::Index(i as i64));
        check(item, item_schema, &Trail::Item(path, &name), errors);
    }
}

/// Whether one key field alone tells all items apart, so that their names need not be built.
fn has_distinct_strings(items: &[Value], key: &str) -> bool {
    let mut seen = BTreeSet::new();
    items.iter().all(|item| item[key].as_str().is_some_and(|name| seen.insert(name)))
}

fn check_scalar(value: &Value, schema: &Schema, path: &Trail<'_>, errors: &mut Vec<String>) {
    let Schema::Scalar(scalar) = schema else { return };
    match scalar {
        ScalarType::Int32 | ScalarType::Int64 | ScalarType::Float if !value.is_number() => {
            report(errors, path, format_args!("expected numeric (int or float), got {}", go_type(value)));
        }
        ScalarType::String | ScalarType::Bytes if !value.is_string() => {
            report(errors, path, format_args!("expected string, got &value.valueUnstructured{{Value:{}}}", go_syntax(value)));
        }
        ScalarType::Bool if !value.is_boolean() => {
            report(errors, path, format_args!("expected boolean, got &{{{}}}", plain(value)));
        }
        _ if value.is_object() || value.is_array() => {
            report(errors, path, format_args!("expected any scalar, got &{{{}}}", plain(value)));
        }
        _ => {}
    }
}

/// A value as `%#v` prints it.
fn go_syntax(value: &Value) -> String {
    match value {
        Value::Null => "interface {}(nil)".to_owned(),
        Value::String(s) => quote(s),
        Value::Array(items) => format!("[]interface {{}}{{{}}}", items.iter().map(go_syntax).collect::<Vec<_>>().join(", ")),
        Value::Object(map) => {
            let fields: Vec<String> = map.iter().map(|(k, v)| format!("{}:{}", quote(k), go_syntax(v))).collect();
            format!("map[string]interface {{}}{{{}}}", fields.join(", "))
        }
        other => plain(other),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;
    use wheelhouse_schema::Field;

    use super::*;

    #[test]
    fn a_large_default_does_not_name_an_item() {
        for (length, is_named) in [(MAX_DEFAULT_KEY_BYTES - 1, true), (MAX_DEFAULT_KEY_BYTES, false)] {
            let key = Field { default: Some(Arc::new("x".repeat(length).into())), ..Field::verbatim("k", Schema::Scalar(ScalarType::String)) };
            let list = Schema::list(Struct::new(vec![key]).into(), ListKind::Map, vec!["k".into()]);
            assert_eq!(validate(&json!([{}]), &list).is_ok(), is_named);
        }
    }
}
