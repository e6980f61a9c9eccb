//! `managedFields` of the settings that tenants see in `spec`, but that are stored as annotations.
//!
//! Argo CD's server-side diff ignores every field that its manager does not own, so a manager must own a setting where it is shown.

use serde_json::{Map, Value, json};
use wheelhouse_kinds::fleet::cluster::settings::Setting;

/// Turns the stored `managedFields` of a Cluster into those of the tenant's view.
pub fn to_view(metadata: &mut Value) {
    move_all(metadata, |[stored, shown]| [stored, shown]);
}

/// Undoes [`to_view`].
pub fn to_stored(metadata: &mut Value) {
    move_all(metadata, |[stored, shown]| [shown, stored]);
}

fn move_all(metadata: &mut Value, direction: fn([Vec<String>; 2]) -> [Vec<String>; 2]) {
    let entries = metadata.get_mut("managedFields").and_then(Value::as_array_mut).into_iter().flatten();
    for fields in entries.filter_map(|entry| entry.get_mut("fieldsV1")?.as_object_mut()) {
        for setting in Setting::all_annotated() {
            let path = |names: &[&str]| names.iter().map(|name| format!("f:{name}")).collect();
            let [from, to] = direction([path(&["metadata", "annotations", &setting.annotation()]), path(&["spec", setting.name])]);
            if remove(fields, &from) {
                insert(fields, &to);
            }
        }
    }
}

/// Also removes the parents that become empty, because an empty one would count as owned.
fn remove(fields: &mut Map<String, Value>, path: &[String]) -> bool {
    let Some((first, rest)) = path.split_first() else { return true };
    let Some(child) = fields.get_mut(first).and_then(Value::as_object_mut) else { return false };
    let is_removed = remove(child, rest);
    if is_removed && (rest.is_empty() || child.is_empty()) {
        fields.remove(first);
    }
    is_removed
}

fn insert(fields: &mut Map<String, Value>, path: &[String]) {
    path.iter().try_fold(fields, |parent, name| parent.entry(name).or_insert_with(|| json!({})).as_object_mut());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manager_owns_a_setting_in_the_spec_and_can_send_that_back() {
        let metadata = |fields: Value| json!({"managedFields": [{"manager": "argocd", "fieldsV1": fields}, {"fieldsV1": 1}, 2]});
        let stored = metadata(json!({"f:metadata": {"f:annotations": {"f:settings.fleet.wheelhouse.dev/autoUpgrade": {}}}}));
        let mut changed = stored.clone();
        to_view(&mut changed);
        assert_eq!(changed, metadata(json!({"f:spec": {"f:autoUpgrade": {}}})));
        to_stored(&mut changed);
        assert_eq!(changed, stored);
    }
}
