//! `GET /wheelhouse/backup/diff`: the objects that differ between two moments, and who changed them.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde_json::{Map, Value, json};
use wheelhouse_access::Answer;
use wheelhouse_meta::object::Object;

use super::authors::Authors;
use super::selection::Selection;
use super::state::{State, Stored};
use super::{Request, stream};
use crate::Reply;

/// One key in two states.
#[derive(Default)]
struct Pair {
    before: Option<Stored>,
    after: Option<Stored>,
}

pub async fn diff(request: &Request<'_>) -> Answer<Reply> {
    let from = request.required_moment("from")?;
    let to = request.moment("to")?;
    let selection = Selection::from_query(request.query)?;
    let now = State::current(request, &selection).await?;
    let types_now = now.types.clone();
    let from = State::recall(request, from, &selection, &types_now, &[]).await?;
    let to = match to {
        Some(moment) => State::recall(request, moment, &selection, &types_now, &[]).await?,
        None => now,
    };
    selection.check(&[&from.types, &to.types, &types_now])?;
    request.audit(from.point);

    let (before, before_charge) = from.objects(&selection, request.memory)?;
    let (after, after_charge) = to.objects(&selection, request.memory)?;
    let pairs = differing(before, after);
    let head = format!(r#"{{"from":{},"to":{},"changes":["#, json!(from.point), json!(to.point));
    let revisions = (from.point.revision, to.point.revision);
    let from_charge = from.into_charge(pairs.iter().filter_map(|pair| pair.before.as_ref()), request.memory);
    let to_charge = to.into_charge(pairs.iter().filter_map(|pair| pair.after.as_ref()), request.memory);
    let objects: Vec<&Stored> = pairs.iter().filter_map(|pair| pair.after.as_ref().or(pair.before.as_ref())).collect();
    let (mut authors, authors_charge) = Authors::read(request, &objects, revisions.0, revisions.1).await;
    let changes = pairs.into_iter().filter_map(move |pair| {
        let authors = authors.take(pair.key()?);
        let mut change = change(pair)?;
        if let Some(authors) = authors {
            change["authors"] = authors;
        }
        Some(change)
    });
    Ok(stream::list_reply(request, head, changes, [before_charge, after_charge, from_charge, to_charge, authors_charge]))
}

impl Pair {
    fn key(&self) -> Option<&Bytes> {
        self.after.as_ref().or(self.before.as_ref()).map(|object| &object.record.key)
    }
}

fn differing(before: Vec<Stored>, after: Vec<Stored>) -> Vec<Pair> {
    let mut pairs: BTreeMap<Bytes, Pair> = BTreeMap::new();
    for object in before {
        let key = object.record.key.clone();
        pairs.entry(key).or_default().before = Some(object);
    }
    for object in after {
        let key = object.record.key.clone();
        pairs.entry(key).or_default().after = Some(object);
    }
    let is_same = |pair: &Pair| matches!((&pair.before, &pair.after), (Some(before), Some(after)) if before.record.value == after.record.value);
    pairs.into_values().filter(|pair| !is_same(pair)).collect()
}

/// `None` if only the managed fields differ.
fn change(Pair { before, after }: Pair) -> Option<Value> {
    let named = after.as_ref().or(before.as_ref())?;
    let (before, entries_before) = split(before.as_ref());
    let (after, entries_after) = split(after.as_ref());
    let change = match (&before, &after) {
        _ if before == after => return None,
        (Value::Null, _) => "Created",
        (_, Value::Null) => "Deleted",
        _ => "Changed",
    };
    let has_written = |entry: &&Value| is_newer(entry, &entries_before) || owns_difference(&entry["fieldsV1"], &before, &after);
    let by: BTreeSet<&str> = entries_after.iter().filter(has_written).filter_map(|entry| entry["manager"].as_str()).collect();
    Some(json!({
        "change": change, "apiVersion": named.api_version(), "kind": named.of.kind, "namespace": named.namespace(), "name": named.name(),
        "by": by, "before": before, "after": after,
    }))
}

/// The object without its resource version and managed fields, or null, and the entries of its managed fields.
fn split(stored: Option<&Stored>) -> (Value, Vec<Value>) {
    let Some(mut object) = stored.and_then(Stored::decode) else { return (Value::Null, Vec::new()) };
    object.metadata_mut().remove("resourceVersion");
    match object.metadata_mut().remove("managedFields") {
        Some(Value::Array(entries)) => (object, entries),
        _ => (object, Vec::new()),
    }
}

/// Whether the manager is new or has a new time. An entry that only lost fields to another manager has not written anything.
fn is_newer(entry: &Value, earlier: &[Value]) -> bool {
    !earlier.iter().any(|old| ["manager", "operation", "subresource", "time"].iter().all(|field| old[field] == entry[field]))
}

/// Whether a `FieldsV1` set includes a value that differs. Times have whole seconds, so they miss a second write within one.
fn owns_difference(fields: &Value, before: &Value, after: &Value) -> bool {
    let Some(fields) = fields.as_object().filter(|_| before != after) else { return false };
    // An empty set on a map owns the map, and not the entries that others put into it.
    (fields.is_empty() && !(before.is_object() && after.is_object()))
        || fields.iter().any(|(element, inner)| match element.split_once(':') {
            Some(("f", name)) => owns_difference(inner, &before[name], &after[name]),
            Some(("k", key)) => {
                let key: Map<String, Value> = serde_json::from_str(key).unwrap_or_default();
                owns_difference(inner, item_with(&key, before), item_with(&key, after))
            }
            Some(("v", item)) => serde_json::from_str(item).is_ok_and(|item| !before.as_array().is_some_and(|items| items.contains(&item))),
            _ => before.is_null(),
        })
}

/// The item of an associative list that has these key fields, or null.
fn item_with<'v>(key: &Map<String, Value>, list: &'v Value) -> &'v Value {
    list.as_array().into_iter().flatten().find(|item| key.iter().all(|(field, value)| item[field] == *value)).unwrap_or(&Value::Null)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_owner_of_a_changed_value_owns_the_difference() {
        let pod = |image: &str| json!({"containers": [{"name": "a", "image": image}, {"name": "b", "image": "fixed"}]});
        let owning = |name: &str| json!({"f:containers": {format!(r#"k:{{"name":"{name}"}}"#): {".": {}, "f:image": {}}}});
        assert!(owns_difference(&owning("a"), &pod("1"), &pod("2")));
        assert!(!owns_difference(&json!({"f:data": {}}), &json!({"data": {"a": "1"}}), &json!({"data": {"a": "2"}})));
        assert!(!owns_difference(&owning("b"), &pod("1"), &pod("2")));
    }
}
