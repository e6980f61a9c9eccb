//! Objects of the API as typed structs.
//!
//! Go writes a time that was never set as null, and a Service keeps conditions like that. The typed condition has no way to be without a time,
//! so the zero time stands there instead. Whoever reads objects reads them here: otherwise a Service with such a condition would be left out.

use serde::de::DeserializeOwned;
use serde_json::Value;
use wheelhouse_schema::{Field, Presence, Scalar, Schema};

/// Go's zero time.
const ZERO_TIME: &str = "0001-01-01T00:00:00Z";
const TRANSITION_TIME: &str = "lastTransitionTime";

/// Reads an object, or a list of them.
// Never inlined, so that other crates link this crate's copy for `T` and do not compile their own: the decoder of a Pod is a megabyte of code
// for each kind of deserializer. The same holds for `from_slice`.
#[inline(never)]
pub fn from_value<T: DeserializeOwned>(object: &Value) -> Result<T, serde_json::Error> {
    T::deserialize(object).or_else(|error| with_zero_times(object.clone()).map_or(Err(error), |object| T::deserialize(&object)))
}

/// Reads the JSON text of an object, or of a list of them.
#[inline(never)]
pub fn from_slice<T: DeserializeOwned>(text: &[u8]) -> Result<T, serde_json::Error> {
    serde_json::from_slice(text).or_else(|error| {
        let object = serde_json::from_slice(text).ok().and_then(with_zero_times);
        object.map_or(Err(error), |object| from_value(&object))
    })
}

/// How far a write has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Field ownership and validation follow. They tell an empty list and the zero time from null.
    Defaulted,
    /// Storage follows, where both are null.
    Stored,
}

/// Restores the distinctions that Go's structs make and the typed structs do not. `written` is the canonical form of what was read from `sent`.
pub(crate) fn restore_sent(written: &mut Value, sent: &Value, schema: &Schema, stage: Stage) {
    match (&mut *written, schema) {
        (Value::Null, Schema::List(_) | Schema::Map(_)) if stage == Stage::Defaulted && is_empty(sent) => *written = sent.clone(),
        (Value::String(time), Schema::Scalar(Scalar::Time | Scalar::MicroTime)) if stage == Stage::Stored && is_zero_time(time) => {
            *written = Value::Null
        }
        (Value::Array(items), Schema::List(list)) => {
            items.iter_mut().enumerate().for_each(|(index, item)| restore_sent(item, &sent[index], &list.items, stage));
        }
        (Value::Object(entries), Schema::Map(map)) => entries.iter_mut().for_each(|(key, entry)| restore_sent(entry, &sent[key], &map.values, stage)),
        (Value::Object(fields), Schema::Struct(of)) => {
            fields.retain(|name, value| of.field(name).is_none_or(|field| restore_field(value, &sent[name], field, stage)));
        }
        _ => {}
    }
}

/// [`restore_sent`] for one field of a struct. Returns false if the field must be removed.
pub(crate) fn restore_field(value: &mut Value, sent: &Value, field: &Field, stage: Stage) -> bool {
    // A typed struct cannot be without a required field, while Go holds a nil pointer.
    if field.required && field.pointer && sent.is_null() && is_empty(value) {
        *value = Value::Null;
        return field.presence == Presence::Always;
    }
    restore_sent(value, sent, &field.schema, stage);
    true
}

/// Whether two canonical values have different scalars in one place, so that their structs differ
/// too. A field that only one of them has may be read as its zero value, and proves nothing.
pub(crate) fn contradict(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Object(left), Value::Object(right)) => left.iter().any(|(name, left)| right.get(name).is_some_and(|right| contradict(left, right))),
        (Value::Array(left), Value::Array(right)) => left.iter().zip(right).any(|(left, right)| contradict(left, right)),
        _ => !left.is_null() && !right.is_null() && left != right,
    }
}

pub(crate) fn is_empty(value: &Value) -> bool {
    value == "" || value.as_array().is_some_and(Vec::is_empty) || value.as_object().is_some_and(serde_json::Map::is_empty)
}

/// Whether a canonical time, in seconds or microseconds, is Go's zero time.
pub(crate) fn is_zero_time(time: &str) -> bool {
    matches!(time, ZERO_TIME | "0001-01-01T00:00:00.000000Z")
}

/// Makes the zero time null again in what a typed struct wrote.
pub(crate) fn clear_zero_times(object: &mut Value) {
    for condition in conditions(object).filter(|condition| condition.get(TRANSITION_TIME).is_some_and(|time| time == ZERO_TIME)) {
        condition[TRANSITION_TIME] = Value::Null;
    }
}

/// The zero time in every condition that has none, and claim templates without a type; `None` when that changes nothing.
fn with_zero_times(mut object: Value) -> Option<Value> {
    let mut found = set_zero_times(&mut object) | clear_template_types(&mut object) | fill_null_entries(&mut object);
    for item in object.get_mut("items").and_then(Value::as_array_mut).into_iter().flatten() {
        found |= set_zero_times(item) | fill_null_entries(item);
    }
    found.then_some(object)
}

fn set_zero_times(object: &mut Value) -> bool {
    let mut found = false;
    for condition in conditions(object).filter(|c| c.is_object() && c.get(TRANSITION_TIME).is_none_or(Value::is_null)) {
        condition[TRANSITION_TIME] = ZERO_TIME.into();
        found = true;
    }
    found
}

/// Go writes a nil list or a zero time in a map as null, which the typed maps refuse.
fn fill_null_entries(object: &mut Value) -> bool {
    let mut found = false;
    for (pointer, zero) in [("/spec/extra", Value::Array(Vec::new())), ("/status/disruptedPods", ZERO_TIME.into())] {
        let entries = object.pointer_mut(pointer).and_then(Value::as_object_mut).into_iter().flatten();
        for (_, entry) in entries.filter(|(_, entry)| entry.is_null()) {
            entry.clone_from(&zero);
            found = true;
        }
    }
    found
}

/// Kubernetes ignores the apiVersion and kind of a StatefulSet's claim templates, while the typed struct refuses wrong ones.
fn clear_template_types(object: &mut Value) -> bool {
    let templates = object.pointer_mut("/spec/volumeClaimTemplates").and_then(Value::as_array_mut).into_iter().flatten();
    let mut found = false;
    for template in templates.filter_map(Value::as_object_mut) {
        found |= template.remove("apiVersion").is_some();
        found |= template.remove("kind").is_some();
    }
    found
}

/// The conditions of an object, or those of the devices of a ResourceClaim.
fn conditions(object: &mut Value) -> impl Iterator<Item = &mut Value> {
    let holders = match object.get_mut("status") {
        Some(status) if status["devices"].is_array() => status["devices"].as_array_mut().map(Vec::as_mut_slice),
        status => status.map(std::slice::from_mut),
    };
    holders.into_iter().flatten().filter_map(|holder| holder.get_mut("conditions")?.as_array_mut()).flatten()
}

#[cfg(test)]
mod tests {
    use k8s_openapi::List;
    use k8s_openapi::api::core::v1::Service;
    use serde_json::json;

    use super::*;

    fn service() -> Value {
        let condition = json!({"type": "Programmed", "status": "True", "reason": "Set", "message": "", "lastTransitionTime": null});
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {"clusterIP": "10.96.0.7"}, "status": {"conditions": [condition]}})
    }

    #[test]
    fn a_condition_without_a_time_does_not_hide_its_object() {
        let read: Service = from_value(&service()).unwrap();
        assert_eq!(read.spec.as_ref().unwrap().cluster_ip.as_deref(), Some("10.96.0.7"));
        assert_eq!(from_slice::<Service>(service().to_string().as_bytes()).unwrap(), read);

        let list = json!({"apiVersion": "v1", "kind": "ServiceList", "metadata": {}, "items": [service()]});
        assert_eq!(from_slice::<List<Service>>(list.to_string().as_bytes()).unwrap().items, [read.clone()]);

        let mut written = serde_json::to_value(read).unwrap();
        clear_zero_times(&mut written);
        assert_eq!(written["status"], service()["status"]);
    }

    #[test]
    fn a_device_condition_without_a_time_round_trips() {
        let device = json!({"driver": "d", "pool": "p", "device": "x", "conditions": service()["status"]["conditions"]});
        let claim = json!({"metadata": {}, "spec": {}, "status": {"devices": [device]}});
        let mut written = serde_json::to_value(from_value::<k8s_openapi::api::resource::v1::ResourceClaim>(&claim).unwrap()).unwrap();
        clear_zero_times(&mut written);
        assert_eq!(written["status"], claim["status"]);
    }

    #[test]
    fn what_else_is_wrong_is_said_as_it_is() {
        let mut wrong = service();
        wrong["spec"]["clusterIP"] = 7.into();
        assert!(from_value::<Service>(&wrong).unwrap_err().to_string().contains("expected a string"));
    }
}
