//! Checks of an object that OpenAPI cannot express: embedded resources, unique list items, replica counts and finalizer names.

use std::collections::{BTreeSet, HashMap};
use std::hash::Hash;

use serde_json::{Value, json};
use wheelhouse_meta::field::{FieldError, Path};
use wheelhouse_meta::gotext;
use wheelhouse_meta::validation::{NameFormat, dns1035_label, object_meta_create};

use super::ScalePaths;
use crate::validation::STANDARD_FINALIZERS;

/// Calls `visit` with every list and object that has a schema, parents first.
fn walk(value: &Value, props: &Value, path: &Path<'_>, visit: &mut dyn FnMut(&Value, &Value, &Path<'_>)) {
    if !props.is_object() {
        return;
    }
    visit(value, props, path);
    for (at, item) in value.as_array().into_iter().flatten().enumerate().filter(|(_, item)| is_collection(item)) {
        walk(item, &props["items"], &path.index(at), visit);
    }
    for (name, field) in value.as_object().into_iter().flatten().filter(|(_, field)| is_collection(field)) {
        match props["properties"].get(name) {
            Some(declared) => walk(field, declared, &path.child(name), visit),
            None => walk(field, &props["additionalProperties"], &path.key(name), visit),
        }
    }
}

pub fn is_collection(value: &Value) -> bool {
    value.is_object() || value.is_array()
}

/// False if no value under this schema is an embedded resource.
pub fn may_embed(props: &Value) -> bool {
    props.as_object().into_iter().flatten().any(|(name, below)| name == "x-kubernetes-embedded-resource" || may_embed(below))
}

/// Validates the type and metadata of every `x-kubernetes-embedded-resource`.
pub fn embedded_resources(value: &Value, props: &Value, path: &Path<'_>) -> Vec<FieldError> {
    let mut errors = Vec::new();
    walk(value, props, path, &mut |resource, props, path| {
        if !resource.is_object() || props["x-kubernetes-embedded-resource"] != true {
            return;
        }
        for name in ["apiVersion", "kind"] {
            errors.extend(match resource.get(name) {
                Some(value) => type_field_problem(name, value).map(|why| FieldError::invalid(&path.child(name), value, why)),
                None => Some(FieldError::required(&path.child(name), "")),
            });
        }
        if let Some(mut metadata) = resource.get("metadata").filter(|metadata| metadata.is_object()).cloned() {
            // Templates need no name.
            if metadata["name"].as_str().is_none_or(str::is_empty) {
                metadata["name"] = "unnamed".into();
            }
            let namespaced = metadata["namespace"].as_str().is_some_and(|namespace| !namespace.is_empty());
            errors.extend(object_meta_create(&metadata, namespaced, NameFormat::PathSegment, &path.child("metadata")));
        }
    });
    errors
}

fn type_field_problem(name: &str, value: &Value) -> Option<String> {
    match value.as_str() {
        None => Some("must be a string".to_owned()),
        Some("") => Some("must not be empty".to_owned()),
        Some(kind) if name == "kind" => {
            let problems = dns1035_label(&kind.to_lowercase());
            (!problems.is_empty()).then(|| format!("may have mixed case, but should otherwise match: {}", problems.join(",")))
        }
        Some(version) => (version.matches('/').count() > 1).then(|| format!("unexpected GroupVersion string: {version}")),
    }
}

/// Reports the second occurrence of each value in a list of type `set`, and of each key in a list of type `map`.
pub fn duplicates(object: &Value, props: &Value) -> Vec<FieldError> {
    let mut errors = Vec::new();
    walk(object, props, &Path::root(), &mut |value, props, path| {
        let Some(items) = value.as_array() else { return };
        let is_map = props["x-kubernetes-list-type"] == "map";
        if is_map && let Some(at) = items.iter().position(|item| !item.is_object() && !item.is_null()) {
            errors.push(FieldError::invalid(&path.index(at), &items[at], "must be an object for an array of list-type map"));
        } else if is_map {
            for at in second_occurrences(items.iter().map(|item| list_key(item, props))) {
                let key: Value = list_key(&items[at], props).into_iter().map(|(name, value)| (name, value.clone())).collect();
                errors.push(FieldError::duplicate(&path.index(at), key));
            }
        } else if props["x-kubernetes-list-type"] == "set" {
            errors.extend(second_occurrences(items.iter()).into_iter().map(|at| FieldError::duplicate(&path.index(at), items[at].clone())));
        }
    });
    errors
}

fn second_occurrences<T: Eq + Hash>(keys: impl ExactSizeIterator<Item = T>) -> Vec<usize> {
    if keys.len() < 2 {
        return Vec::new();
    }
    let mut counts: HashMap<T, usize> = HashMap::with_capacity(keys.len());
    keys.enumerate().filter_map(|(at, key)| (*counts.entry(key).and_modify(|count| *count += 1).or_insert(1) == 2).then_some(at)).collect()
}

/// The fields that identify an item in a list of type `map`.
pub fn list_key<'a>(item: &'a Value, list_props: &'a Value) -> Vec<(&'a str, &'a Value)> {
    let names = list_props["x-kubernetes-list-map-keys"].as_array().into_iter().flatten().filter_map(Value::as_str);
    names.filter_map(|name| Some((name, item.get(name)?))).collect()
}

/// Validates the fields that the `scale` subresource shows.
pub fn scale_fields(object: &Value, scale: &ScalePaths) -> Vec<FieldError> {
    let fields = [(Some(&scale.spec), json!(0)), (Some(&scale.status), json!(0)), (scale.selector.as_ref(), json!(""))];
    fields.into_iter().filter_map(|(names, zero)| scale_field(object, names?, &zero)).collect()
}

/// `zero` is the zero value of the type that the field must have.
fn scale_field(object: &Value, names: &[String], zero: &Value) -> Option<FieldError> {
    let value = names.iter().try_fold(object, |value, name| value.get(name))?;
    let name = format!(".{}", names.join("."));
    let path = Path::new(&name);
    if go_type(value) != go_type(zero) {
        let why = format!("{name} accessor error: {} is of the type {}, expected {}", gotext::plain(value), go_type(value), go_type(zero));
        return Some(FieldError::invalid(&path, zero, why));
    }
    match value.as_i64()? {
        ..0 => Some(FieldError::invalid(&path, value, "should be a non-negative integer")),
        count => i32::try_from(count).is_err().then(|| FieldError::invalid(&path, value, format!("should be less than or equal to {}", i32::MAX))),
    }
}

fn go_type(value: &Value) -> &'static str {
    match value {
        Value::Null => "<nil>",
        Value::Bool(_) => "bool",
        Value::Number(number) if number.is_i64() => "int64",
        Value::Number(_) => "float64",
        Value::String(_) => "string",
        Value::Array(_) => "[]interface {}",
        Value::Object(_) => "map[string]interface {}",
    }
}

/// Warns of each added finalizer whose name lacks a domain.
pub fn finalizer_warnings(new: &Value, old: Option<&Value>) -> Vec<String> {
    let added = &finalizers(new) - &old.map(finalizers).unwrap_or_default();
    let warnings = added.into_iter().filter(|name| !name.contains('/') && !STANDARD_FINALIZERS.contains(name)).map(|name| {
        let advice = if name.contains('.') { "finalizer name including a path (/)" } else { "finalizer name" };
        let name = gotext::quote(name);
        format!("metadata.finalizers: {name}: prefer a domain-qualified {advice} to avoid accidental conflicts with other finalizer writers")
    });
    warnings.collect()
}

fn finalizers(object: &Value) -> BTreeSet<&str> {
    object["metadata"]["finalizers"].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}
