//! Records an apply that gives up no field and has no conflict.

use serde_json::{Map, Value};
use wheelhouse_schema::Schema;

use super::fields::{self, Fields, set_member};
use super::{Edit, are_canonical, identity, keys, name_of, new_entry, remove_unowned, sort};
use crate::apply::merge::merge_objects;
use crate::apply::server_side::{Operands, empty_object};
use crate::apply::typed::{Shape, associative, child_schema, is_atomic_map, shape, validate};
use crate::apply::update::is_same;
use crate::object::Object;
use crate::time;

/// Returns the merged object and its entries, or `None` if the apply needs the general path.
pub(in crate::apply) fn apply(operands: &Operands<'_>, force: bool) -> Option<(Value, Vec<Value>)> {
    let Operands { live, applied, manager, schema, .. } = *operands;
    let stored = live.meta_list("managedFields");
    // The fields of an untracked object would first need a manager.
    let is_editable =
        if stored.is_empty() { is_same(live, &empty_object(applied, schema)) } else { are_canonical(stored, manager.api_version, schema) };
    if !is_editable || validate(applied, schema).is_err() {
        return None;
    }

    let mut claimed = claim(applied, schema)?.below;
    for path in manager.reset_fields {
        fields::remove_subtree(&mut claimed, path);
    }
    remove_unowned(&mut claimed);
    let is_own = |entry: &&Value| identity(entry) == ("Apply", name_of(manager), manager.subresource);
    let last = stored.iter().find(is_own).unwrap_or(&Value::Null);
    if last["fieldsV1"].as_object().is_some_and(|owned| !fields::is_subset(owned, &claimed)) {
        return None;
    }

    let merged = merge_objects(live, applied, schema);
    let may_differ = operands.renews_time(&merged);
    let mut entries: Vec<Value> = stored.iter().filter(|entry| !is_own(entry)).cloned().collect();
    if may_differ && !entries.is_empty() {
        let edit = Edit::between(live, &merged, manager, schema)?;
        if !force && entries.iter().filter_map(|entry| entry["fieldsV1"].as_object()).any(|owned| fields::intersects(&edit.changed, owned)) {
            return None;
        }
        edit.take_from(&mut entries);
    }
    if !claimed.is_empty() {
        let time = if may_differ { Some(Value::String(time::rfc3339(manager.now))) } else { last.get("time").cloned() };
        entries.push(new_entry(manager, "Apply", claimed, time));
    }
    sort(&mut entries);
    Some((merged, entries))
}

/// What an applied value claims to own.
struct Claim {
    itself: bool,
    below: Fields,
}

/// `value` must have passed validation. Returns `None` if the name of a list item is not plain.
fn claim(value: &Value, schema: &Schema) -> Option<Claim> {
    let mut children = Fields::new();
    match (shape(schema, Some(value)), associative(schema)) {
        (Shape::Map, _) if !is_atomic_map(schema) => {
            for (name, child) in value.as_object().into_iter().flatten() {
                let declared = schema.field(name).map(|field| &field.schema);
                let Claim { itself, mut below } = claim(child, declared.unwrap_or_else(|| child_schema(schema, name)))?;
                let is_empty = child.is_null() || child.as_object().is_some_and(Map::is_empty);
                if set_member(&mut below, itself || is_empty || declared.is_none()) {
                    children.insert(keys::field(name), Value::Object(below));
                }
            }
        }
        (Shape::List, Some(list)) => {
            for item in value.as_array().into_iter().flatten() {
                let mut below = claim(item, &list.items)?.below;
                set_member(&mut below, true);
                children.insert(keys::item(list, item)?, Value::Object(below));
            }
        }
        _ => return Some(Claim { itself: true, below: children }),
    }
    Some(Claim { itself: false, below: children })
}
