//! Compares an update with the stored object.

use bytes::Bytes;
use serde_json::Value;
use wheelhouse_meta::object::Object;
use wheelhouse_objects::resource::Resource;
use wheelhouse_schema::Wording;

use super::wording;
use super::write::Current;
use crate::conversion;

/// Increments `metadata.generation` if the spec has changed.
pub fn update_generation(resource: &Resource, subresource: &str, new: &mut Value, current: &Current, wording: &Wording) {
    if !resource.info().generation || subresource == "status" {
        return;
    }
    if resource.kind().spec_changed(new, &current.object) || wording::differs(resource, new, wording, &current.record.value) {
        new.metadata_mut().insert("generation".into(), (current.object.generation() + 1).into());
    }
}

/// Restores the timestamps of managed fields if nothing else has changed, so that they alone do not cause a write.
pub fn keep_manager_times(new: &mut Value, old: &Value) {
    if only_times_differ(new, old)
        && let Some(Value::Array(entries)) = new.metadata_mut().get_mut("managedFields")
    {
        for (time, stored) in entries.iter_mut().zip(old.meta_list("managedFields")).filter_map(|(new, old)| new.get_mut("time").zip(old.get("time")))
        {
            time.clone_from(stored);
        }
    }
}

/// Whether the update can be answered without a write. `encoded` is the stored form of `new`,
/// unless that takes a conversion webhook.
pub fn is_no_op(resource: &Resource, new: &Value, encoded: Option<&Bytes>, current: &Current) -> bool {
    let must_write = resource.strategy().first_update_writes && current.record.version == 1;
    let is_stored = || conversion::is_stored_as(resource, new, &current.object, &current.record);
    !must_write && encoded.map_or_else(is_stored, |encoded| *encoded == current.record.value)
}

/// Whether an update of a terminating object removes finalizers and changes nothing else.
pub fn only_removes_finalizers(new: &Value, old: &Value) -> bool {
    fn rest(metadata: &Value) -> impl Iterator<Item = (&String, &Value)> {
        metadata.as_object().into_iter().flatten().filter(|(key, _)| !matches!(key.as_str(), "finalizers" | "managedFields"))
    }
    !old.meta_text("deletionTimestamp").is_empty()
        && new.meta_list("finalizers").len() < old.meta_list("finalizers").len()
        && same_but(new, old, "metadata", |new, old| rest(new).eq(rest(old)))
}

/// Whether two objects are equal except for the entries of their managed fields.
pub fn only_managers_differ(new: &Value, old: &Value) -> bool {
    same_but(new, old, "metadata", |new, old| same_but(new, old, "managedFields", |_, _| true))
}

/// Whether two objects are equal except for the timestamps of their managed fields.
fn only_times_differ(new: &Value, old: &Value) -> bool {
    let entries = |new: &Value, old: &Value| match (new.as_array(), old.as_array()) {
        (Some(new), Some(old)) => new.len() == old.len() && new.iter().zip(old).all(|(new, old)| same_but(new, old, "time", |_, _| true)),
        _ => new == old,
    };
    let metadata = |new: &Value, old: &Value| same_but(new, old, "managedFields", entries);
    same_but(new, old, "metadata", metadata)
}

/// Compares two objects field by field, and one field of them in its own way.
fn same_but(new: &Value, old: &Value, field: &str, compare: impl Fn(&Value, &Value) -> bool) -> bool {
    let (Some(new), Some(old)) = (new.as_object(), old.as_object()) else { return false };
    let same = |key: &String, value: &Value| old.get(key).is_some_and(|other| if key == field { compare(value, other) } else { value == other });
    new.len() == old.len() && new.iter().all(|(key, value)| same(key, value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_write_of_nothing_but_times_is_none() {
        let object = |data: &str, time: &str| json!({"kind": "X", "data": data, "metadata": {"name": "a", "managedFields": [{"manager": "m", "time": time, "fieldsV1": {"f:data": {}}}]}});
        assert!(only_times_differ(&object("1", "2024-01-01T00:00:01Z"), &object("1", "2024-01-01T00:00:00Z")));
        assert!(!only_times_differ(&object("2", "2024-01-01T00:00:01Z"), &object("1", "2024-01-01T00:00:00Z")));
        let mut other = object("1", "2024-01-01T00:00:00Z");
        other["metadata"]["managedFields"][0]["manager"] = json!("n");
        assert!(!only_times_differ(&other, &object("1", "2024-01-01T00:00:00Z")));
    }
}
