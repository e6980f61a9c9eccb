//! How settings have changed, as JSON by path: `{"replicas": {"from": 3, "to": 5}, "members": {"added": […]}}`.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

/// Beyond this, only the paths are recorded.
const MAX_BYTES: usize = 40 << 10;

/// Adds what differs below `path`, which may be empty for two objects.
pub(super) fn collect(changes: &mut Map<String, Value>, path: &str, before: &Value, after: &Value) {
    if before == after {
        return;
    }
    if let (Some(old), Some(new)) = (before.as_object(), after.as_object()) {
        for key in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
            let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
            collect(changes, &path, &before[key], &after[key]);
        }
        return;
    }
    let only_in = |list: &Value, other: &Value| -> Vec<Value> {
        let other = other.as_array().map_or(&[][..], Vec::as_slice);
        list.as_array().into_iter().flatten().filter(|item| !other.contains(item)).cloned().collect()
    };
    let lists = [("added", only_in(after, before)), ("removed", only_in(before, after))];
    let lists: Map<String, Value> =
        lists.into_iter().filter(|(_, items)| !items.is_empty()).map(|(name, items)| (name.to_owned(), items.into())).collect();
    // A list that was only reordered is shown whole.
    changes.insert(path.to_owned(), if lists.is_empty() { json!({"from": before, "to": after}) } else { lists.into() });
}

pub(super) fn render(changes: &Map<String, Value>) -> String {
    let whole = json!(changes).to_string();
    if whole.len() <= MAX_BYTES {
        return whole;
    }
    Value::Object(changes.keys().map(|path| (path.clone(), json!("too large to record"))).collect()).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_is_recorded() {
        let mut changes = Map::new();
        let before = json!({"same": 1, "login": {"hours": 8}, "members": ["a", "b"], "order": [1, 2]});
        collect(&mut changes, "", &before, &json!({"same": 1, "login": {"hours": 1}, "members": ["b", "c"], "order": [2, 1], "new": ["x"]}));
        let expected = json!({
            "login.hours": {"from": 8, "to": 1}, "members": {"added": ["c"], "removed": ["a"]}, "new": {"added": ["x"]},
            "order": {"from": [1, 2], "to": [2, 1]},
        });
        assert_eq!(json!(changes), expected);
        collect(&mut changes, "large", &Value::Null, &json!("x".repeat(MAX_BYTES)));
        assert!(render(&changes).len() < 200 && render(&changes).contains("login.hours"));
    }
}
