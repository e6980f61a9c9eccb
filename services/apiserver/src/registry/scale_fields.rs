//! Managed fields of a Scale: the part of its parent's that speaks of the replica count, in the Scale's own words.
//!
//! ```text
//! parent's entries that own spec.replicas --to_scale--> autoscaling/v1 entries --update or apply--> entries --to_parent--> parent's entries
//! ```

use serde_json::{Map, Value, json};
use wheelhouse_meta::apply::normalise_entries;

const SCALE_VERSION: &str = "autoscaling/v1";

/// Where a Scale, and every built-in kind, keeps the wanted replicas.
pub const REPLICAS: [&str; 2] = ["spec", "replicas"];

/// Where the parent keeps the wanted replicas. Each version of a custom resource has its own path.
pub struct ReplicasPaths<'a> {
    /// In the request's version, and in those that `by_version` lacks.
    pub served: &'a [&'a str],
    pub by_version: Vec<(&'a str, Vec<&'a str>)>,
}

impl ReplicasPaths<'_> {
    fn of(&self, entry: &Value) -> &[&str] {
        self.by_version.iter().find(|(version, _)| entry["apiVersion"] == *version).map_or(self.served, |(_, path)| path.as_slice())
    }
}

/// The entries of the parent that own its replica count, as a Scale shows them.
pub fn to_scale(parent: &[Value], paths: &ReplicasPaths<'_>) -> Vec<Value> {
    parent.iter().filter(|entry| owns(entry, paths.of(entry))).map(|entry| entry_of(entry, SCALE_VERSION, &REPLICAS)).collect()
}

/// The parent's entries after those of its Scale have become `scale`.
pub fn to_parent(mut entries: Vec<Value>, scale: &[Value], parent_version: &str, paths: &ReplicasPaths<'_>) -> Vec<Value> {
    let mut added = Vec::new();
    for entry in scale.iter().filter(|entry| owns(entry, &REPLICAS)) {
        if !entries.iter().any(|other| owns(other, paths.of(other)) && same_owner(entry, other)) {
            let mut entry = entry_of(entry, parent_version, paths.served);
            // Upstream loses the time on this way, and clients compare.
            if let Some(fields) = entry.as_object_mut() {
                fields.remove("time");
            }
            added.push(entry);
        }
    }
    entries.retain_mut(|entry| {
        let path = paths.of(entry);
        let keeps = !owns(entry, path) || scale.iter().any(|other| owns(other, &REPLICAS) && same_owner(entry, other));
        keeps || disown(entry, path)
    });
    entries.extend(added);
    normalise_entries(&mut entries);
    entries
}

fn owns(entry: &Value, path: &[&str]) -> bool {
    path.iter().try_fold(&entry["fieldsV1"], |fields, name| fields.get(format!("f:{name}"))).is_some()
}

fn same_owner(a: &Value, b: &Value) -> bool {
    ["manager", "operation", "subresource"].iter().all(|field| a.get(field) == b.get(field))
}

fn entry_of(entry: &Value, api_version: &str, path: &[&str]) -> Value {
    let kept = entry.as_object().into_iter().flatten().filter(|(key, _)| *key != "fieldsV1");
    let mut made: Value = kept.map(|(key, value)| (key.clone(), value.clone())).collect();
    made["apiVersion"] = api_version.into();
    made["fieldsV1"] = path.iter().rev().fold(json!({}), |below, name| json!({ format!("f:{name}"): below }));
    made
}

/// Takes the replica count from an entry. Returns false if nothing else is left.
fn disown(entry: &mut Value, path: &[&str]) -> bool {
    let Some(Value::Object(fields)) = entry.get_mut("fieldsV1") else { return false };
    remove(fields, path);
    !fields.is_empty()
}

/// Takes a path out, and every parent that is then empty and not owned itself.
fn remove(fields: &mut Map<String, Value>, path: &[&str]) {
    let Some((first, rest)) = path.split_first() else { return };
    let key = format!("f:{first}");
    let empty = match fields.get_mut(&key).and_then(Value::as_object_mut) {
        Some(below) if !rest.is_empty() => {
            remove(below, rest);
            below.is_empty()
        }
        _ => true,
    };
    if empty {
        fields.remove(&key);
    }
}

/// Takes the entries out of an object's metadata.
pub fn take_entries(object: &mut Value) -> Vec<Value> {
    object.pointer_mut("/metadata/managedFields").and_then(Value::as_array_mut).map(std::mem::take).unwrap_or_default()
}

/// Replaces the entries of an object's metadata.
pub fn set_entries(object: &mut Value, entries: Vec<Value>) {
    let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) else { return };
    put(metadata, entries);
}

fn put(metadata: &mut Map<String, Value>, entries: Vec<Value>) {
    if entries.is_empty() {
        metadata.remove("managedFields");
    } else {
        metadata.insert("managedFields".into(), entries.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(manager: &str, fields: Value) -> Value {
        json!({"manager": manager, "operation": "Apply", "apiVersion": "apps/v1", "time": "t", "fieldsType": "FieldsV1", "fieldsV1": fields})
    }

    #[test]
    fn a_scaler_takes_the_count_and_nothing_else() {
        let owner = entry("owner", json!({"f:spec": {"f:replicas": {}, "f:selector": {}}}));
        let other = entry("other", json!({"f:spec": {"f:replicas": {}}}));
        let parent = [owner, other];
        let paths = ReplicasPaths { served: &REPLICAS, by_version: Vec::new() };
        let shown = to_scale(&parent, &paths);
        assert_eq!(shown.len(), 2);
        assert_eq!(shown[0]["apiVersion"], SCALE_VERSION);
        let mut scaler = entry("scaler", json!({"f:spec": {"f:replicas": {}}}));
        scaler["subresource"] = json!("scale");
        let after = to_parent(parent.into(), &[scaler], "apps/v1", &paths);
        let summary: Vec<(&str, &Value)> = after.iter().map(|e| (e["manager"].as_str().unwrap(), &e["fieldsV1"]["f:spec"])).collect();
        assert_eq!(summary, [("owner", &json!({"f:selector": {}})), ("scaler", &json!({"f:replicas": {}}))]);
        assert_eq!((after[1].get("time"), &after[1]["apiVersion"]), (None, &json!("apps/v1")));
    }
}
