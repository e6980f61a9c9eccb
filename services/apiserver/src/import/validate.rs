//! Validates an imported object as a new one. An update would not do, because it tolerates whatever was wrong before.

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::RequestContext;
use wheelhouse_meta::Status;
use wheelhouse_meta::object::Object;

use crate::registry::meta;
use crate::resource::Resource;

/// Fails with the message that a create would get.
pub fn check(resource: &Resource, object: &Value, now: Timestamp) -> Result<(), String> {
    let info = resource.info();
    let request = RequestContext { now, group: info.group, version: info.version, ..RequestContext::default() };
    let mut errors = meta::check_new(resource, object);
    errors.extend(resource.kind().prepare_create(&mut as_created(resource, object.clone()), &request).errors);
    if errors.is_empty() { Ok(()) } else { Err(Status::invalid(&resource.group_kind, object.name(), &errors).message) }
}

/// Removes what an object gains after its creation and must not have before.
fn as_created(resource: &Resource, mut object: Value) -> Value {
    let Some(spec) = object.get_mut("spec").and_then(Value::as_object_mut) else { return object };
    if resource.is("", "pods") {
        spec.remove("ephemeralContainers");
        for field in ["affinity", "topologySpreadConstraints"] {
            spec.get_mut(field).into_iter().for_each(remove_label_keys);
        }
    } else if resource.is("batch", "jobs") {
        // The selector is generated already, and older versions used other labels for it.
        spec.insert("manualSelector".into(), true.into());
    }
    object
}

/// A pod's creation has merged these keys into its selectors.
fn remove_label_keys(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| name != "matchLabelKeys" && name != "mismatchLabelKeys");
            fields.values_mut().for_each(remove_label_keys);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_label_keys),
        _ => {}
    }
}
