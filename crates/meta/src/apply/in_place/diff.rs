//! The difference between two objects as FieldsV1. Each function returns `None` for a case that only the general comparison handles.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use wheelhouse_schema::{List, Schema};

use super::fields::{Fields, set_member};
use super::keys;
use crate::apply::typed::{Shape, associative, child_schema, is_atomic_map, shape, side_by_side};

/// Returns the paths that were changed or added, and the paths that were removed.
pub(super) fn objects(old: &Value, new: &Value, schema: &Schema) -> Option<(Fields, Fields)> {
    let Delta { changed, removed } = values(Some(old), Some(new), schema, Level::Root)?;
    Some((changed.unwrap_or_default(), removed.unwrap_or_default()))
}

/// The nodes of one path. `None` holds no path, and an empty node holds only its own.
#[derive(Default)]
struct Delta {
    changed: Option<Fields>,
    removed: Option<Fields>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Root,
    Metadata,
    Other,
}

impl Delta {
    fn modified() -> Self {
        Self { changed: Some(Fields::new()), removed: None }
    }

    fn add_child(&mut self, key: impl Fn() -> String, child: Self) {
        for (parent, child) in [(&mut self.changed, child.changed), (&mut self.removed, child.removed)] {
            if let Some(child) = child {
                parent.get_or_insert_default().insert(key(), Value::Object(child));
            }
        }
    }
}

fn values(old: Option<&Value>, new: Option<&Value>, schema: &Schema, level: Level) -> Option<Delta> {
    let (old, new) = match (old, new) {
        (Some(old), Some(new)) if old != new => (old, new),
        (None, Some(new)) => return Some(Delta { changed: Some(every_path(new, schema)?), removed: None }),
        (Some(old), None) => return Some(Delta { changed: None, removed: Some(every_path(old, schema)?) }),
        _ => return Some(Delta::default()),
    };
    match (shape(schema, Some(old)), shape(schema, Some(new))) {
        (Shape::Scalar, Shape::Scalar) => Some(Delta::modified()),
        (Shape::Map, Shape::Map) => {
            let empty = Map::new();
            let [old, new] = [old, new].map(|value| value.as_object().unwrap_or(&empty));
            if is_atomic_map(schema) || (old.is_empty() && new.is_empty()) { Some(Delta::modified()) } else { maps(old, new, schema, level) }
        }
        (Shape::List, Shape::List) => {
            let [old, new] = [old, new].map(|value| value.as_array().map(Vec::as_slice).unwrap_or_default());
            match associative(schema) {
                Some(list) if !old.is_empty() || !new.is_empty() => lists(old, new, list),
                _ => Some(Delta::modified()),
            }
        }
        _ => None,
    }
}

fn maps(old: &Map<String, Value>, new: &Map<String, Value>, schema: &Schema, level: Level) -> Option<Delta> {
    let mut delta = Delta::default();
    for (name, before, after) in side_by_side(old, new) {
        let level = match (level, name.as_str()) {
            (Level::Root, "metadata") => Level::Metadata,
            (Level::Metadata, "managedFields") => continue,
            _ => Level::Other,
        };
        delta.add_child(|| keys::field(name), values(before, after, child_schema(schema, name), level)?);
    }
    Some(delta)
}

fn lists(old: &[Value], new: &[Value], list: &List) -> Option<Delta> {
    let mut items: BTreeMap<String, [Option<&Value>; 2]> = BTreeMap::new();
    for (side, values) in [old, new].into_iter().enumerate() {
        for item in values {
            if items.entry(keys::item(list, item)?).or_default()[side].replace(item).is_some() {
                return None;
            }
        }
    }
    let mut delta = Delta::default();
    for (key, [before, after]) in items {
        delta.add_child(|| key.clone(), values(before, after, &list.items, Level::Other)?);
    }
    Some(delta)
}

/// The node of a value that only one side has: its own path and all paths below it.
fn every_path(value: &Value, schema: &Schema) -> Option<Fields> {
    let mut node = Fields::new();
    match (value, associative(schema)) {
        (Value::Object(map), _) if shape(schema, Some(value)) == Shape::Map && !is_atomic_map(schema) => {
            for (name, child) in map {
                let is_nested = child.is_object() || child.is_array();
                let below = if is_nested { every_path(child, child_schema(schema, name))? } else { Fields::new() };
                node.insert(keys::field(name), Value::Object(below));
            }
        }
        (Value::Array(items), Some(list)) => {
            for item in items {
                if node.insert(keys::item(list, item)?, Value::Object(every_path(item, &list.items)?)).is_some() {
                    return None;
                }
            }
        }
        _ => return Some(node),
    }
    set_member(&mut node, true);
    Some(node)
}
