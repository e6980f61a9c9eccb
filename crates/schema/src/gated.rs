//! Fields that a feature gate guards.
//!
//! Kubernetes ships a field one minor before it turns the field's gate on. Until then kube-apiserver drops the field from writes, unless
//! the stored object uses that gate already. This rule is what makes a rollback safe.
//!
//! This module covers the gates that differ between the offered minors, the fields that v1.36 lacks, and those of three alpha gates. The
//! kinds themselves drop the other fields, whose gates are off in every minor.
//!
//! For each minor, every struct has a list of the fields that lead to a disabled one. Most lists are empty, so a walk visits little.

use std::collections::HashMap;
use std::sync::{LazyLock, OnceLock};

use serde_json::Value;

use crate::catalog::rows;
use crate::types::{Field, Schema, Struct, StructRef};
use crate::{Gate, Minor, normalise, struct_catalog};

/// Gates that are off in every minor, and whose fields no kind drops.
const ALPHA: [Gate; 3] = [Gate::DRAListTypeAttributes, Gate::DRANodeAllocatableResources, Gate::ImageVolumeWithDigest];

/// By definition and field.
static GUARDS: LazyLock<HashMap<(&str, &str), Gate>> = LazyLock::new(|| {
    let lines = include_str!("../data/field-gates.txt").lines().filter(|line| !line.starts_with('#'));
    let guard = |line: &'static str| {
        let (field, gate) = line.split_once('\t')?;
        Some((field.rsplit_once('.')?, Gate::from_name(gate)?))
    };
    lines.map(|line| guard(line).expect("a line names a field and a gate: a test reads them")).collect()
});

/// A field that is disabled, or that holds a disabled one.
struct Step {
    field: &'static Field,
    disabled_by: Option<Gate>,
}

/// By row of the table.
type Steps = [Vec<Step>];

/// The gate that guards a field of a built-in struct, whether or not this module covers it.
pub fn gate_of(of: &Struct, field: &str) -> Option<Gate> {
    let guards: &HashMap<(&str, &str), Gate> = &GUARDS;
    guards.get(&(&*of.definition, field)).copied()
}

/// Drops the fields of `new` whose gate is off in `minor`, unless `old` has a field of the same gate.
pub fn drop_disabled(new: &mut Value, old: Option<&Value>, schema: &Schema, minor: Minor) {
    // Few objects have a disabled field, so `old` is rarely read.
    let mut used = None;
    let mut is_kept = |gate: Gate| {
        let used = used.get_or_insert_with(|| old.map(|old| in_use(old, schema, minor)).unwrap_or_default());
        used.iter().any(|(other, _)| *other == gate)
    };
    remove(new, schema, steps(minor), &mut is_kept);
}

/// The fields of `object` that are set although their gate is off in `minor`, with paths such as `spec.devices[0].taints`.
///
/// `schema` is the object's own, and may be that of another minor.
pub fn in_use(object: &Value, schema: &Schema, minor: Minor) -> Vec<(Gate, String)> {
    let mut found = Vec::new();
    collect(object, schema, steps(minor), "", &mut found);
    found
}

/// Copies the disabled fields that `sent` has and `object` has lost, in canonical form. Lists must have kept their order.
pub fn restore_disabled(object: &mut Value, sent: &Value, schema: &Schema, minor: Minor) {
    match (object, schema) {
        (Value::Object(fields), Schema::Struct(StructRef::Builtin(row))) => {
            for Step { field, disabled_by } in &steps(minor)[usize::from(*row)] {
                let sent = &sent[&*field.name];
                if let Some(inner) = fields.get_mut(&*field.name) {
                    restore_disabled(inner, sent, &field.schema, minor);
                } else if disabled_by.is_some() {
                    let mut lost = sent.clone();
                    normalise(&mut lost, &field.schema);
                    if !field.is_unset(&lost) {
                        fields.insert(field.name.to_string(), lost);
                    }
                }
            }
        }
        (Value::Object(entries), Schema::Map(map)) => {
            entries.iter_mut().for_each(|(key, entry)| restore_disabled(entry, &sent[key.as_str()], &map.values, minor));
        }
        (Value::Array(items), Schema::List(list)) => {
            items.iter_mut().enumerate().for_each(|(at, item)| restore_disabled(item, &sent[at], &list.items, minor));
        }
        _ => {}
    }
}

fn remove(value: &mut Value, schema: &Schema, steps: &Steps, is_kept: &mut dyn FnMut(Gate) -> bool) {
    match (value, schema) {
        (Value::Object(fields), Schema::Struct(StructRef::Builtin(row))) => {
            for Step { field, disabled_by } in &steps[usize::from(*row)] {
                let Some(inner) = fields.get_mut(&*field.name) else { continue };
                if disabled_by.is_none_or(&mut *is_kept) {
                    remove(inner, &field.schema, steps, is_kept);
                } else {
                    fields.remove(&*field.name);
                }
            }
        }
        (Value::Object(entries), Schema::Map(map)) => entries.values_mut().for_each(|entry| remove(entry, &map.values, steps, is_kept)),
        (Value::Array(items), Schema::List(list)) => items.iter_mut().for_each(|item| remove(item, &list.items, steps, is_kept)),
        _ => {}
    }
}

fn collect(value: &Value, schema: &Schema, steps: &Steps, path: &str, found: &mut Vec<(Gate, String)>) {
    match (value, schema) {
        (Value::Object(fields), Schema::Struct(StructRef::Builtin(row))) => {
            for Step { field, disabled_by } in &steps[usize::from(*row)] {
                let Some(inner) = fields.get(&*field.name).filter(|inner| is_set(inner)) else { continue };
                let path = if path.is_empty() { field.name.to_string() } else { format!("{path}.{}", field.name) };
                found.extend(disabled_by.map(|gate| (gate, path.clone())));
                collect(inner, &field.schema, steps, &path, found);
            }
        }
        (Value::Object(entries), Schema::Map(map)) => {
            for (key, entry) in entries {
                collect(entry, &map.values, steps, &format!("{path}[{key}]"), found);
            }
        }
        (Value::Array(items), Schema::List(list)) => {
            for (at, item) in items.iter().enumerate() {
                collect(item, &list.items, steps, &format!("{path}[{at}]"), found);
            }
        }
        _ => {}
    }
}

fn is_set(value: &Value) -> bool {
    !value.is_null() && value.as_array().is_none_or(|items| !items.is_empty())
}

fn steps(minor: Minor) -> &'static Steps {
    static STEPS: [OnceLock<Box<Steps>>; Minor::COUNT] = [const { OnceLock::new() }; Minor::COUNT];
    STEPS[minor.index()].get_or_init(|| plan(minor))
}

fn plan(minor: Minor) -> Box<Steps> {
    let disabled_by = |of: &Struct, field: &Field| gate_of(of, &field.name).filter(|gate| !minor.has(*gate) && is_covered(of, field, *gate));
    let holds = |field: &Field, leads: &[bool]| field.schema.row_within().is_some_and(|row| leads[row]);
    let mut leads: Vec<bool> = rows().iter().map(|of| of.fields.iter().any(|field| disabled_by(of, field).is_some())).collect();
    // Types may contain themselves, so repeat until no struct is added.
    let mut grew = true;
    while grew {
        grew = false;
        for (row, of) in rows().iter().enumerate() {
            if !leads[row] && of.fields.iter().any(|field| holds(field, &leads)) {
                leads[row] = true;
                grew = true;
            }
        }
    }
    let steps_of = |of: &'static Struct| -> Vec<Step> {
        let all = of.fields.iter().map(|field| Step { field, disabled_by: disabled_by(of, field) });
        all.filter(|step| step.disabled_by.is_some() || holds(step.field, &leads)).collect()
    };
    rows().iter().map(steps_of).collect()
}

fn is_covered(of: &Struct, field: &Field, gate: Gate) -> bool {
    let is_ever_on = Minor::all().any(|minor| minor.has(gate));
    is_ever_on || ALPHA.contains(&gate) || struct_catalog().definition(&of.definition).is_none_or(|typed| typed.field(&field.name).is_none())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::catalog_of;

    fn minor(number: u32) -> Minor {
        Minor::from_number(number).unwrap()
    }

    fn schema(number: u32, group: &str, kind: &str) -> &'static Schema {
        &catalog_of(minor(number)).kind(group, "v1", kind).unwrap().schema
    }

    fn written(number: u32, group: &str, kind: &str, mut new: Value, old: Option<&Value>) -> Value {
        drop_disabled(&mut new, old, schema(number, group, kind), minor(number));
        new
    }

    fn slice(device: &Value) -> Value {
        json!({"spec": {"driver": "gpu.example.com", "devices": [{"name": "plain"}, device]}})
    }

    #[test]
    fn a_field_is_dropped_until_its_gate_is_on() {
        let pod = |source: Value| json!({"spec": {"volumes": [{"name": "trust", "projected": {"sources": [source]}}]}});
        let both = pod(json!({"clusterTrustBundle": {"path": "ca.pem"}, "podCertificate": {"signerName": "example.com/a"}}));
        assert_eq!(written(35, "", "Pod", both.clone(), None), pod(json!({})));
        assert_eq!(written(36, "", "Pod", both.clone(), None), pod(json!({})));
        assert_eq!(written(37, "", "Pod", both.clone(), None), both);
    }

    #[test]
    fn a_stored_object_keeps_all_fields_of_the_gates_that_it_uses_and_no_others() {
        let old = slice(&json!({"name": "a", "allowMultipleAllocations": true, "taints": []}));
        let capacity = json!({"memory": {"value": "1", "requestPolicy": {"default": "1"}}});
        let new = slice(&json!({"name": "a", "capacity": capacity, "taints": [{"key": "broken"}]}));
        let write = |old| written(35, "resource.k8s.io", "ResourceSlice", new.clone(), old);
        assert_eq!(write(Some(&old)), slice(&json!({"name": "a", "capacity": capacity})));
        assert_eq!(write(None), slice(&json!({"name": "a", "capacity": {"memory": {"value": "1"}}})));
    }

    #[test]
    fn alpha_fields_of_other_minors_are_dropped_from_templates() {
        let job = |pod: Value| json!({"spec": {"template": {"spec": pod}}});
        let probe = |get: Value| json!({"containers": [{"name": "app", "livenessProbe": {"httpGet": get}}]});
        let over_http2 = job(probe(json!({"port": 80, "protocol": "HTTP2"})));
        assert_eq!(written(37, "batch", "Job", over_http2, None), job(probe(json!({"port": 80}))));
        assert_eq!(written(35, "batch", "Job", job(json!({"workloadRef": {"name": "a"}})), None), job(json!({})));
    }

    #[test]
    fn fields_in_use_are_named_for_the_minor_before() {
        let object = slice(&json!({"name": "a", "capacity": {"memory": {"requestPolicy": {}}}, "taints": [{"key": "broken"}]}));
        let schema = schema(36, "resource.k8s.io", "ResourceSlice");
        let expected = [
            (Gate::DRAConsumableCapacity, "spec.devices[1].capacity[memory].requestPolicy".to_owned()),
            (Gate::DRADeviceTaints, "spec.devices[1].taints".to_owned()),
        ];
        assert_eq!(in_use(&object, schema, minor(35)), expected);
        assert!(in_use(&object, schema, minor(36)).is_empty());
    }

    #[test]
    fn values_of_the_wrong_shape_are_left_alone() {
        let odd = json!({"spec": {"volumes": [null, {"projected": []}, {"projected": {"sources": "none"}}]}, "status": 1});
        assert_eq!(written(35, "", "Pod", odd.clone(), Some(&odd)), odd);
    }

    #[test]
    fn a_kind_without_disabled_fields_is_not_walked() {
        for kind in ["ConfigMap", "Secret", "Event", "Binding"] {
            assert!(Minor::all().all(|minor| steps(minor)[schema(minor.number(), "", kind).row_within().unwrap()].is_empty()), "{kind}");
        }
    }

    #[test]
    fn every_guard_names_a_field_of_the_table() {
        for (definition, field) in GUARDS.keys() {
            assert!(rows().iter().any(|of| of.definition == *definition && of.field(field).is_some()), "{definition}.{field}");
        }
    }
}
