//! Takes one change out of an object that may have changed again: a three-way merge. Pure.

use std::collections::{BTreeSet, HashMap};

use serde_json::{Map, Value};

/// Every write changes these, so a conflict in them says nothing.
const BOOKKEEPING: [&str; 3] = ["metadata.resourceVersion", "metadata.generation", "metadata.managedFields"];

/// Sets of fields that may identify the items of a list. An item must have the first of its set.
const IDENTITIES: [&[&str]; 5] = [&["uid"], &["name"], &["mountPath"], &["key", "effect"], &["manager", "operation", "subresource"]];

/// One value before the change, after it, and now. `None` where it is absent.
type Versions<'a> = [Option<&'a Value>; 3];

/// Returns `live` without the change from `before` to `after`, and the paths at which it keeps a
/// later change instead.
pub fn revert(before: &Value, after: &Value, live: &Value) -> (Value, Vec<String>) {
    let mut conflicts = Vec::new();
    let reverted = merge([before, after, live].map(Some), "", &mut conflicts).unwrap_or_default();
    conflicts.retain(|path| !BOOKKEEPING.iter().any(|start| path.starts_with(start)));
    (reverted, conflicts)
}

fn merge(versions: Versions<'_>, path: &str, conflicts: &mut Vec<String>) -> Option<Value> {
    let [before, after, live] = versions;
    if before == after || before == live {
        return live.cloned();
    }
    if after == live {
        return before.cloned();
    }
    let keeps_empty = before.is_some() && live.is_some();
    if are_maps(versions, path) {
        let names: BTreeSet<&String> = versions.into_iter().flatten().filter_map(Value::as_object).flat_map(Map::keys).collect();
        let mut merged = Map::new();
        for name in names {
            let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            merged.extend(merge(versions.map(|map| map?.get(name)), &path, conflicts).map(|value| (name.clone(), value)));
        }
        return (keeps_empty || !merged.is_empty()).then_some(Value::Object(merged));
    }
    if let Some(merged) = IDENTITIES.iter().find_map(|identity| merge_lists(versions, identity, path, conflicts)) {
        return (keeps_empty || !merged.is_empty()).then_some(Value::Array(merged));
    }
    conflicts.push(path.to_owned());
    live.cloned()
}

/// An absent map of strings, such as labels, counts as empty. Half of any other value is invalid.
fn are_maps(versions: Versions<'_>, path: &str) -> bool {
    let is_flat = |value: &Value| value.as_object().is_some_and(|map| map.values().all(Value::is_string));
    let is_list_item = path.ends_with(']');
    versions.into_iter().all(|value| value.is_some_and(Value::is_object)) || (!is_list_item && versions.into_iter().flatten().all(is_flat))
}

/// `None` unless all are lists whose items `identity` tells apart, and the change kept their order.
fn merge_lists(versions: Versions<'_>, identity: &[&str], path: &str, conflicts: &mut Vec<String>) -> Option<Vec<Value>> {
    let [before, after, live] = versions.map(|list| Keyed::new(list, identity));
    let lists = [before?, after?, live?];
    let [before, after, live] = &lists;
    if !before.shared_with(after).eq(after.shared_with(before)) {
        return None;
    }
    let mut keys: Vec<&String> = live.order.iter().collect();
    for (index, key) in before.order.iter().enumerate().filter(|(_, key)| !live.items.contains_key(*key)) {
        keys.insert(index.min(keys.len()), key);
    }
    let item = |key: &String| merge(lists.each_ref().map(|list| list.items.get(key).copied()), &format!("{path}[{key}]"), conflicts);
    Some(keys.into_iter().filter_map(item).collect())
}

/// A list whose items have distinct keys.
#[derive(Default)]
struct Keyed<'a> {
    order: Vec<String>,
    items: HashMap<String, &'a Value>,
}

impl<'a> Keyed<'a> {
    fn new(list: Option<&'a Value>, identity: &[&str]) -> Option<Self> {
        let mut keyed = Self::default();
        let Some(list) = list else { return Some(keyed) };
        for item in list.as_array()? {
            item[identity[0]].as_str()?;
            let key = identity.iter().filter_map(|field| item[*field].as_str()).collect::<Vec<_>>().join(",");
            keyed.items.insert(key.clone(), item);
            keyed.order.push(key);
        }
        (keyed.items.len() == keyed.order.len()).then_some(keyed)
    }

    fn shared_with(&self, other: &Self) -> impl Iterator<Item = &String> {
        self.order.iter().filter(move |key| other.items.contains_key(*key))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn later_changes_of_other_fields_and_items_stay() {
        let before = json!({"env": [{"name": "a"}, {"name": "b", "value": "1"}]});
        let after = json!({"labels": {"x": "1"}, "env": [{"name": "b", "value": "2"}]});
        let live = json!({"labels": {"x": "1", "y": "1"}, "env": [{"name": "b", "value": "2"}, {"name": "c"}]});
        let wanted = json!({"labels": {"y": "1"}, "env": [{"name": "a"}, {"name": "b", "value": "1"}, {"name": "c"}]});
        assert_eq!(revert(&before, &after, &live), (wanted.clone(), vec![]));
        assert_eq!(revert(&before, &after, &wanted), (wanted, vec![]), "it is idempotent");
    }

    #[test]
    fn value_that_changed_again_stays_whole_and_is_named() {
        let object = |n: u8| json!({"args": [n], "env": [{"name": "a", "value": n.to_string()}], "probe": {"port": 80, "period": n}});
        let (reverted, conflicts) = revert(&json!({"args": [0]}), &object(1), &object(2));
        assert_eq!(reverted, object(2));
        assert_eq!(conflicts, ["args", "env[a]", "probe"]);
    }
}
