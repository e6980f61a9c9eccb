//! What makes a schema structural: every value has a type, so that pruning and defaulting know what stands where.

use serde_json::{Value, json};
use wheelhouse_meta::field::{FieldError, Path};

use super::keywords::{EMBEDDED, INT_OR_STRING, LIST_KEYS, LIST_TYPE, MAP_TYPE, PRESERVE, RULES};
use super::schemas::{for_each_alternative, properties, require};
use crate::apiextensions::customresource::patterns::Patterns;

/// Keywords that alternatives may not use, by what the error says that they must be.
const NOT_IN_ALTERNATIVES: [(&str, &[&str]); 3] = [
    ("empty", &["type", "title", "description", LIST_KEYS, RULES]),
    ("undefined", &["additionalProperties", "default", LIST_TYPE, MAP_TYPE]),
    ("false", &["nullable", PRESERVE, EMBEDDED, INT_OR_STRING]),
];

/// Where a schema is, as the error for a missing type says it.
const ROOT: &str = "at the root";
const FIELD: &str = "for specified object fields";
const ITEM: &str = "for specified array items";

/// The whole schema of an object. The errors are sorted, as in Kubernetes.
pub fn check(props: &Value, patterns: &Patterns, path: &Path<'_>) -> Vec<FieldError> {
    let mut walk = Walk { patterns, int_or_string: json!([{"type": "integer"}, {"type": "string"}]), errors: Vec::new() };
    walk.value(props, ROOT, path);
    let mut errors = walk.errors;
    if let Some(found) = props["type"].as_str().filter(|found| *found != "object") {
        errors.push(FieldError::invalid(&path.child("type"), found, "must be object at the root"));
    }
    if props.get("additionalProperties").is_some() {
        errors.push(FieldError::forbidden(&path.child("additionalProperties"), "must not be used at the root"));
    }
    metadata(&props["properties"]["metadata"], path, &mut errors);
    for_each_alternative(props, path, |alternative, at| declared(alternative, at, props, path, &mut errors));
    errors.sort_by_cached_key(ToString::to_string);
    errors
}

/// Metadata is every object's own; a schema may only constrain names.
fn metadata(props: &Value, path: &Path<'_>, errors: &mut Vec<FieldError>) {
    let Some(fields) = props.as_object() else { return };
    let only_names = props["properties"].as_object().is_none_or(|p| p.keys().all(|name| name == "name" || name == "generateName"));
    let known = fields.keys().all(|key| matches!(key.as_str(), "type" | "properties" | "default" | "example" | "externalDocs"));
    if !only_names || !known {
        let properties = path.child("properties");
        let why = "must not specify anything other than name and generateName, but metadata is implicitly specified";
        errors.push(FieldError::forbidden(&properties.key("metadata"), why));
    }
}

/// Every field that an alternative of the root mentions must also be declared outside it.
fn declared(alternative: &Value, at: &Path<'_>, props: &Value, path: &Path<'_>, errors: &mut Vec<FieldError>) {
    if props.is_null() {
        return errors.push(FieldError::required(path, format!("because it is defined in {at}")));
    }
    for_each_alternative(alternative, at, |inner, at| declared(inner, at, props, path, errors));
    if let Some(items) = alternative.get("items") {
        declared(items, &at.child("items"), &props["items"], &path.child("items"), errors);
    }
    for (name, field) in properties(alternative) {
        declared(field, &at.child("properties").key(name), &props["properties"][name], &path.child("properties").key(name), errors);
    }
}

struct Walk<'a> {
    patterns: &'a Patterns,
    /// The only `anyOf` that may name types, directly or in the first item of `allOf`.
    int_or_string: Value,
    errors: Vec<FieldError>,
}

impl Walk<'_> {
    fn value(&mut self, props: &Value, place: &str, path: &Path<'_>) {
        if !props.is_object() {
            return;
        }
        if props[EMBEDDED] == true {
            self.embedded(props, path);
        } else if props["type"].is_null() && props[INT_OR_STRING] != true && props[PRESERVE] != true {
            self.errors.push(FieldError::required(&path.child("type"), format!("must not be empty {place}")));
        }
        if props["type"] == "array" && props["items"].is_null() {
            self.errors.push(FieldError::required(&path.child("items"), "must be specified"));
        }
        for key in [PRESERVE, EMBEDDED].into_iter().filter(|key| props[INT_OR_STRING] == true && props[key] == true) {
            self.errors.push(FieldError::invalid(&path.child(key), true, "must be false if x-kubernetes-int-or-string is true"));
        }
        if place == ROOT || props[EMBEDDED] == true {
            self.resource_fields(props, path);
        }
        self.value(&props["items"], ITEM, &path.child("items"));
        self.value(&props["additionalProperties"], FIELD, &path.child("additionalProperties"));
        for (name, field) in properties(props) {
            self.value(field, FIELD, &path.child("properties").key(name));
        }
        let typed = [&props["anyOf"], &props["allOf"][0]["anyOf"]].into_iter().filter(|any_of| **any_of == self.int_or_string);
        let exempt: Vec<&Value> = typed.filter_map(Value::as_array).flatten().collect();
        self.constraints(props, &exempt, path);
    }

    fn embedded(&mut self, props: &Value, path: &Path<'_>) {
        self.errors.extend(require(props, "type", "object", path, "must be object if x-kubernetes-embedded-resource is true"));
        if props.get("additionalProperties").is_some() {
            self.errors.push(FieldError::forbidden(&path.child("additionalProperties"), "must not be used if x-kubernetes-embedded-resource is set"));
        }
        if props[PRESERVE] != true && properties(props).next().is_none() {
            let why = "must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields";
            self.errors.push(FieldError::required(&path.child("properties"), why));
        }
    }

    fn resource_fields(&mut self, props: &Value, path: &Path<'_>) {
        for (name, wanted) in [("apiVersion", "string"), ("kind", "string"), ("metadata", "object")] {
            let found = props["properties"].get(name).map_or(wanted, |field| field["type"].as_str().unwrap_or_default());
            if found != wanted {
                self.errors.push(FieldError::invalid(&path.child("properties").key(name).child("type"), found, format!("must be {wanted}")));
            }
        }
    }

    /// Checks the pattern and all alternatives but the `exempt` ones.
    fn constraints(&mut self, props: &Value, exempt: &[&Value], path: &Path<'_>) {
        if let Some(pattern) = props["pattern"].as_str() {
            self.errors.extend(self.patterns.problem(pattern).map(|why| FieldError::invalid(&path.child("pattern"), pattern, why)));
        }
        for_each_alternative(props, path, |alternative, path| self.alternative(alternative, exempt, path));
    }

    fn alternative(&mut self, props: &Value, exempt: &[&Value], path: &Path<'_>) {
        if !props.is_object() || exempt.iter().any(|exempt| std::ptr::eq(*exempt, props)) {
            return;
        }
        for (state, keys) in NOT_IN_ALTERNATIVES {
            let used = keys.iter().filter(|key| !props[key].is_null() && (**key != "additionalProperties" || props[key] != false));
            self.errors.extend(used.map(|key| FieldError::forbidden(&path.child(key), format!("must be {state} to be structural"))));
        }
        self.constraints(props, exempt, path);
        self.alternative(&props["items"], &[], &path.child("items"));
        for (name, field) in properties(props) {
            if name == "metadata" {
                self.errors.push(FieldError::forbidden(&path.child("properties").key(name), "must not be specified in a nested context"));
            }
            self.alternative(field, &[], &path.child("properties").key(name));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::schemas;
    use super::*;

    #[test]
    fn defaults_obey_their_schema_and_its_rules() {
        let faults = |default: Value| {
            let rule = json!([{"rule": "self.startsWith('a')", "message": "wants an a"}]);
            let props = json!({"type": "object", "properties": {
                "x": {"type": "string", "maxLength": 9, "default": default, "x-kubernetes-validations": rule}}});
            let errors = schemas::check(&props, None, &Patterns::default(), &Path::new("s"), wheelhouse_schema::Minor::UNRECORDED);
            errors.iter().map(|e| format!("{}: {}", e.field, e.body())).collect::<Vec<_>>()
        };
        assert!(faults(json!("abc")).is_empty());
        assert_eq!(faults(json!("bcd")), ["s.properties[x].default: Invalid value: \"bcd\": wants an a"]);
        assert_eq!(faults(json!(5)), ["s.properties[x].default: Invalid value: \"integer\":  in body must be of type string: \"integer\""]);
    }

    /// Recorded from upstream 1.36.
    #[test]
    fn what_is_in_a_set_counts_as_a_whole() {
        let faults = |items: Value| {
            let props = json!({"type": "object", "properties": {"a": {"type": "array", "x-kubernetes-list-type": "set", "items": items}}});
            let errors = schemas::check(&props, None, &Patterns::default(), &Path::new("s"), wheelhouse_schema::Minor::UNRECORDED);
            errors.iter().map(ToString::to_string).collect::<Vec<_>>()
        };
        let why = "Invalid value: null: must be atomic as item of a list with x-kubernetes-list-type=set";
        assert_eq!(faults(json!({"type": "object"})), [format!("s.properties[a].items.x-kubernetes-map-type: {why}")]);
        assert!(faults(json!({"type": "object", "x-kubernetes-map-type": "atomic"})).is_empty());
        assert!(faults(json!({"type": "array", "items": {"type": "string"}})).is_empty());
    }
}
