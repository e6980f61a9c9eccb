//! Validates an `openAPIV3Schema` in the stages that Kubernetes uses: structure, defaults, keywords, rules.

use std::collections::BTreeSet;

use serde_json::Value;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::gotext::quote;
use wheelhouse_schema::{Gate, Minor};

use super::{default_values, keywords, structural};
use crate::apiextensions::customresource::patterns::Patterns;
use crate::apiextensions::customresource::validate::new_errors;
use crate::apiextensions::customresource::{rules, scalars};

/// Schemas nest at most this deep, as objects do.
const MAX_DEPTH: usize = 100;

pub const JUNCTORS: [&str; 3] = ["allOf", "anyOf", "oneOf"];

/// `stored` is the version's schema before an update. Errors that it has as well are tolerated, so that a stored definition can be changed.
pub fn check(props: &Value, stored: Option<&Value>, patterns: &Patterns, path: &Path<'_>, minor: Minor) -> Vec<FieldError> {
    if stored == Some(props) {
        return Vec::new();
    }
    if nests_deeper(props, MAX_DEPTH) {
        return vec![FieldError::forbidden(path, format!("schemas nest at most {MAX_DEPTH} deep"))];
    }
    let keyword_errors = new_errors(props, stored, |props| keywords::check(props, path));
    if !keyword_errors.is_empty() && keywords::has_unsupported(props) {
        return keyword_errors;
    }
    let mut errors = new_errors(props, stored, |props| structural::check(props, patterns, path));
    if errors.is_empty() {
        errors = new_errors(props, stored, |props| default_values::check(props, patterns, path));
    }
    errors.extend(keyword_errors);
    if errors.iter().any(|error| scalars::gate_of(error).is_none_or(|gate| minor.has(gate))) {
        return errors;
    }
    errors.extend(new_errors(props, stored, |props| {
        let mut errors = ErrorList::new();
        rules::compile(minor, props, path, &mut errors);
        errors.into_iter().collect()
    }));
    errors
}

/// Warns of what will not be enforced, unless the stored schemas have it too.
pub fn warnings(schemas: &[&Value], stored: &[&Value], minor: Minor) -> Vec<String> {
    if schemas == stored {
        return Vec::new();
    }
    let (formats, stored_formats) = (unknown_formats(schemas, minor), unknown_formats(stored, minor));
    let mut warnings: Vec<String> = formats.difference(&stored_formats).map(|format| format!("unrecognized format {}", quote(format))).collect();
    if minor.has(Gate::CRDSetItemsWarning) {
        for items in compound_set_items(schemas).difference(&compound_set_items(stored)) {
            warnings.push(format!(
                r#"x-kubernetes-list-type: set for items of type "{items}" is not supported by server-side apply or CEL validation rules"#
            ));
        }
    }
    warnings
}

fn unknown_formats<'a>(schemas: &[&'a Value], minor: Minor) -> BTreeSet<&'a str> {
    let all = schemas.iter().flat_map(|props| descendants(props)).filter(|props| minor.has(Gate::CRDNumericFormats) || props["type"] == "string");
    all.filter(|props| scalars::known_format(props).is_none()).filter_map(|props| props["format"].as_str()).collect()
}

/// The types of the items of sets, where they are not scalars.
fn compound_set_items<'a>(schemas: &[&'a Value]) -> BTreeSet<&'a str> {
    let sets = schemas.iter().flat_map(|props| descendants(props)).filter(|props| props["x-kubernetes-list-type"] == "set");
    sets.filter_map(|props| props["items"]["type"].as_str()).filter(|items| matches!(*items, "object" | "array")).collect()
}

/// A schema and all schemas inside it.
pub fn descendants(props: &Value) -> impl Iterator<Item = &Value> {
    let mut pending = vec![props];
    std::iter::from_fn(move || pending.pop().inspect(|props| pending.extend(children(props))))
}

fn children(props: &Value) -> impl Iterator<Item = &Value> {
    let single = ["items", "additionalProperties", "not"].into_iter().filter_map(|key| props.get(key));
    let alternatives = JUNCTORS.into_iter().filter_map(|key| props[key].as_array()).flatten();
    properties(props).map(|(_, field)| field).chain(single).chain(alternatives)
}

fn nests_deeper(props: &Value, levels: usize) -> bool {
    children(props).any(|child| levels == 0 || nests_deeper(child, levels - 1))
}

pub fn properties(props: &Value) -> impl Iterator<Item = (&String, &Value)> {
    props["properties"].as_object().into_iter().flatten()
}

/// Calls `visit` with each schema under `allOf`, `anyOf`, `oneOf` and `not`.
pub fn for_each_alternative(props: &Value, path: &Path<'_>, mut visit: impl FnMut(&Value, &Path<'_>)) {
    for key in JUNCTORS {
        for (at, alternative) in props[key].as_array().into_iter().flatten().enumerate() {
            visit(alternative, &path.child(key).index(at));
        }
    }
    if let Some(negated) = props.get("not") {
        visit(negated, &path.child("not"));
    }
}

/// An error unless the keyword `key` has the value `wanted`.
pub fn require(props: &Value, key: &str, wanted: &str, path: &Path<'_>, why: &str) -> Option<FieldError> {
    match props[key].as_str() {
        Some(found) => (found != wanted).then(|| FieldError::invalid(&path.child(key), found, why)),
        None => Some(FieldError::required(&path.child(key), why)),
    }
}
