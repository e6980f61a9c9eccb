//! Set operations on FieldsV1.
//!
//! A node without children is a member. A node with children is a member if it also has the key `.`.

use serde_json::map::Entry;
use serde_json::{Map, Value};
use wheelhouse_schema::Schema;

use super::keys;
use crate::apply::typed::{child_schema, is_atomic};

/// Below the depth at which decoding refuses a set.
const MAX_DEPTH: usize = 64;
const SELF: &str = ".";

/// One node of FieldsV1.
pub(super) type Fields = Map<String, Value>;

/// Whether the set has members, and decoding it, reconciling it with `schema` and encoding it would change nothing.
pub(super) fn is_canonical(set: &Fields, schema: &Schema) -> bool {
    !set.is_empty() && !set.contains_key(SELF) && has_canonical_children(set, schema, 0)
}

fn has_canonical_children(node: &Fields, schema: &Schema, depth: usize) -> bool {
    node.iter().all(|(key, child)| {
        let Value::Object(child) = child else { return false };
        let descend = |schema: &Schema| depth < MAX_DEPTH && !is_atomic(schema) && has_canonical_children(child, schema, depth + 1);
        match key.strip_prefix("f:") {
            Some(name) => child.is_empty() || descend(child_schema(schema, name)),
            None if key == SELF => child.is_empty() && node.len() > 1,
            None => keys::is_canonical_item(key) && (child.is_empty() || descend(schema.items().unwrap_or(&Schema::Any))),
        }
    })
}

/// Whether `other` has every path of `set`.
pub(super) fn is_subset(set: &Fields, other: &Fields) -> bool {
    pairs(set, other)
        .all(|(ours, theirs)| theirs.is_some_and(|theirs| ours == theirs || ((!is_member(ours) || is_member(theirs)) && is_subset(ours, theirs))))
}

/// Whether the sets have a path in common.
pub(super) fn intersects(set: &Fields, other: &Fields) -> bool {
    pairs(set, other).any(|(ours, theirs)| theirs.is_some_and(|theirs| (is_member(ours) && is_member(theirs)) || intersects(ours, theirs)))
}

/// Each child of `set`, with the same child of `other`.
fn pairs<'a>(set: &'a Fields, other: &'a Fields) -> impl Iterator<Item = (&'a Fields, Option<&'a Fields>)> {
    set.iter().filter(|(key, _)| *key != SELF).filter_map(move |(key, ours)| Some((ours.as_object()?, other.get(key).and_then(Value::as_object))))
}

/// Removes the paths of `other`, but not the paths below them.
pub(super) fn subtract(set: &mut Fields, other: &Fields) {
    for (key, theirs) in other.iter().filter(|(key, _)| *key != SELF) {
        let (Some(Value::Object(node)), Value::Object(theirs)) = (set.get_mut(key), theirs) else { continue };
        let member = is_member(node) && !is_member(theirs);
        subtract(node, theirs);
        if !set_member(node, member) {
            set.remove(key);
        }
    }
}

/// Adds the paths of `other`.
pub(super) fn extend(set: &mut Fields, other: Fields) {
    for (key, theirs) in other.into_iter().filter(|(key, _)| key != SELF) {
        match set.entry(key) {
            Entry::Vacant(place) => drop(place.insert(theirs)),
            Entry::Occupied(place) => {
                let (Value::Object(node), Value::Object(theirs)) = (place.into_mut(), theirs) else { continue };
                let member = is_member(node) || is_member(&theirs);
                extend(node, theirs);
                set_member(node, member);
            }
        }
    }
}

/// Removes a path of field names, and all paths below it.
pub(super) fn remove_subtree(set: &mut Fields, path: &[&str]) {
    let Some((name, rest)) = path.split_first().filter(|_| !set.is_empty()) else { return };
    let key = keys::field(name);
    let Some(Value::Object(node)) = set.get_mut(&key) else { return };
    let member = is_member(node);
    remove_subtree(node, rest);
    if rest.is_empty() || !set_member(node, member) {
        set.remove(&key);
    }
}

fn is_member(node: &Fields) -> bool {
    node.is_empty() || node.contains_key(SELF)
}

/// Returns false if the node has no paths left, and must be removed.
pub(super) fn set_member(node: &mut Fields, member: bool) -> bool {
    let is_marked = node.contains_key(SELF);
    let has_children = node.len() > usize::from(is_marked);
    match (is_marked, member && has_children) {
        (false, true) => drop(node.insert(SELF.to_owned(), Value::Object(Map::new()))),
        (true, false) => drop(node.remove(SELF)),
        _ => {}
    }
    member || has_children
}
