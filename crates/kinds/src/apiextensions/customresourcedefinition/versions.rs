//! Validates `spec.versions`.
//!
//! Where all versions agree on a field, Kubernetes validates it once and reports it under `spec`, as `apiextensions.k8s.io/v1beta1` had it.

use std::collections::{HashMap, HashSet};

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceColumnDefinition, CustomResourceDefinitionVersion as Version, CustomResourceSubresourceScale, SelectableField,
};
use serde_json::{Value, json};
use wheelhouse_meta::field::{BadValue, FieldError, Path};
use wheelhouse_meta::gotext::is_printable;
use wheelhouse_meta::validation::dns1035_label;

use super::{Definition, keywords, schemas};
use crate::apiextensions::customresource::JsonPath;
use crate::apiextensions::customresource::patterns::Patterns;
use crate::apiextensions::customresource::validate::new_errors;
use crate::internal::{self, Ordered};
use crate::validation::{items, text};

const SPEC: Path<'static> = Path::new("spec");
const VERSIONS: Path<'static> = Path::new("spec.versions");

const COLUMN_TYPES: [&str; 5] = ["boolean", "date", "integer", "number", "string"];
const COLUMN_FORMATS: [&str; 8] = ["byte", "date", "date-time", "double", "float", "int32", "int64", "password"];

/// Kubernetes' limits.
const MAX_SELECTABLE_FIELDS: usize = 8;
const MAX_WARNING_BYTES: usize = 256;

/// Errors that `old` has as well are tolerated, so that a stored definition can be changed.
pub fn check(new: Definition<'_>, old: Option<Definition<'_>>) -> Vec<FieldError> {
    let mut errors = new_errors(new, old, check_names);
    errors.extend(check_schemas(new, old));
    errors.extend(new_errors(new, old, check_features));
    errors
}

fn check_names(definition: Definition<'_>) -> Vec<FieldError> {
    let versions = &definition.object.spec.versions;
    let label = |name: &str, path: &Path<'_>| {
        let problems = dns1035_label(name);
        (!problems.is_empty()).then(|| FieldError::invalid(path, name, problems.join(",")))
    };
    let mut errors = Vec::new();
    for (at, (version, props)) in versions.iter().zip(definition.schemas).enumerate() {
        if props.is_null() {
            errors.push(FieldError::required(&VERSIONS.index(at).child("schema.openAPIV3Schema"), ""));
        }
        errors.extend(label(&version.name, &VERSIONS.index(at).child("name")));
        errors.extend(deprecation_warning(version, &VERSIONS.index(at).child("deprecationWarning")));
    }
    if versions.iter().map(|version| &version.name).collect::<HashSet<_>>().len() < versions.len() {
        errors.push(FieldError::invalid(&VERSIONS, shown(versions), "must contain unique version names"));
    }
    if versions.iter().filter(|version| version.storage).count() != 1 {
        let shown = if versions.is_empty() { BadValue::Null } else { shown(versions) };
        errors.push(FieldError::invalid(&VERSIONS, shown, "must have exactly one version marked as storage version"));
    }
    errors.extend(versions.first().filter(|first| !first.name.is_empty()).and_then(|first| label(&first.name, &SPEC.child("version"))));
    errors
}

fn deprecation_warning(version: &Version, path: &Path<'_>) -> Option<FieldError> {
    let warning = version.deprecation_warning.as_deref()?;
    let why = match warning.len() {
        _ if version.deprecated != Some(true) => "can only be set for deprecated versions".to_owned(),
        0 => "must not be an empty string".to_owned(),
        length if length > MAX_WARNING_BYTES => format!("must be <= {MAX_WARNING_BYTES} characters long"),
        _ => format!("must only contain printable UTF-8 characters; non-printable character found at index {}", warning.find(|c| !is_printable(c))?),
    };
    Some(FieldError::invalid(path, warning, why))
}

fn check_schemas(new: Definition<'_>, old: Option<Definition<'_>>) -> Vec<FieldError> {
    let stored: HashMap<&str, (&Version, &Value)> = old.into_iter().flat_map(with_schemas).map(|pair| (pair.0.name.as_str(), pair)).collect();
    let is_common = all_equal(new.schemas.iter());
    let patterns = Patterns::default();
    let mut errors = Vec::new();
    for (at, (version, props)) in with_schemas(new).enumerate().filter(|(_, (_, props))| !props.is_null()) {
        let path = if is_common { "spec.validation.openAPIV3Schema".to_owned() } else { format!("spec.versions[{at}].schema.openAPIV3Schema") };
        let path = Path::new(&path);
        let stored = stored.get(version.name.as_str()).copied();
        errors.extend(new_errors((version, props), stored, |(version, props)| {
            let has_status = version.subresources.as_ref().is_some_and(|subresources| subresources.status.is_some());
            Vec::from_iter(keywords::check_root_with_status(props, &path).filter(|_| has_status))
        }));
        if at == 0 || !is_common {
            errors.extend(schemas::check(props, stored.map(|(_, props)| props), &patterns, &path, new.minor));
        }
    }
    errors
}

fn with_schemas(definition: Definition<'_>) -> impl Iterator<Item = (&Version, &Value)> {
    definition.object.spec.versions.iter().zip(definition.schemas.iter().copied())
}

fn all_equal<T: PartialEq>(mut values: impl Iterator<Item = T>) -> bool {
    values.next().is_none_or(|first| values.all(|value| value == first))
}

/// Calls `check` once if all versions have the same value, and otherwise for each version.
fn per_version<T: PartialEq>(values: impl Iterator<Item = T>, mut check: impl FnMut(&T, &Path<'_>)) {
    let values: Vec<T> = values.collect();
    match values.first() {
        Some(common) if all_equal(values.iter()) => check(common, &SPEC),
        _ => values.iter().enumerate().for_each(|(at, value)| check(value, &VERSIONS.index(at))),
    }
}

fn check_features(definition: Definition<'_>) -> Vec<FieldError> {
    let versions = &definition.object.spec.versions;
    let mut errors = Vec::new();
    per_version(versions.iter().map(|version| version.subresources.as_ref()), |subresources, path| {
        if let Some(paths) = subresources.and_then(|subresources| subresources.scale.as_ref()) {
            errors.extend(scale(paths, &path.child("subresources.scale")));
        }
    });
    per_version(versions.iter().map(|version| items(&version.additional_printer_columns)), |columns, path| {
        for (at, declared) in columns.iter().enumerate() {
            column(declared, &path.child("additionalPrinterColumns").index(at), &mut errors);
        }
    });
    per_version(with_schemas(definition).map(|(version, props)| (items(&version.selectable_fields), props)), |(fields, props), path| {
        let is_common = path.to_string() == SPEC.to_string();
        let path = path.child("selectableFields");
        if fields.is_empty() || !props.is_null() {
            selectable_fields(fields, props, &path, &mut errors);
        } else {
            let condition = if is_common { "validations.schema is included" } else { "`version.schema.openAPIV3Schema` is not included" };
            errors.push(FieldError::invalid(&path, "", format!("may only be set when {condition}")));
        }
    });
    errors
}

/// Kubernetes checks no more of a path than its first character.
fn json_path(value: &str, path: &Path<'_>) -> Option<FieldError> {
    if value.is_empty() {
        return Some(FieldError::required(path, ""));
    }
    (!value.starts_with('.')).then(|| FieldError::invalid(path, value, "must be a simple json path starting with ."))
}

fn scale(scale: &CustomResourceSubresourceScale, path: &Path<'_>) -> Vec<FieldError> {
    let under = |field: &str, value: &str, prefixes: &[&str], place: &str| {
        let path = path.child(field);
        let is_outside = !prefixes.iter().any(|prefix| value.starts_with(prefix));
        json_path(value, &path).or_else(|| is_outside.then(|| FieldError::invalid(&path, value, format!("should be a json path under {place}"))))
    };
    let selector = text(&scale.label_selector_path);
    let errors = [
        under("specReplicasPath", &scale.spec_replicas_path, &[".spec."], ".spec"),
        under("statusReplicasPath", &scale.status_replicas_path, &[".status."], ".status"),
        under("labelSelectorPath", selector, &[".spec.", ".status."], "either .spec or .status").filter(|_| !selector.is_empty()),
    ];
    errors.into_iter().flatten().collect()
}

fn column(column: &CustomResourceColumnDefinition, path: &Path<'_>, errors: &mut Vec<FieldError>) {
    let one_of = |allowed: &[&str]| format!("must be one of {}", allowed.join(","));
    if column.name.is_empty() {
        errors.push(FieldError::required(&path.child("name"), ""));
    }
    if column.type_.is_empty() {
        errors.push(FieldError::required(&path.child("type"), one_of(&COLUMN_TYPES)));
    }
    for (field, value, allowed) in [("type", column.type_.as_str(), &COLUMN_TYPES[..]), ("format", text(&column.format), &COLUMN_FORMATS[..])] {
        if !value.is_empty() && !allowed.contains(&value) {
            errors.push(FieldError::invalid(&path.child(field), value, one_of(allowed)));
        }
    }
    errors.extend(json_path(&column.json_path, &path.child("JSONPath")));
}

fn selectable_fields(fields: &[SelectableField], props: &Value, path: &Path<'_>, errors: &mut Vec<FieldError>) {
    let mut seen = HashSet::new();
    for (at, SelectableField { json_path }) in fields.iter().enumerate() {
        let item = path.index(at);
        let path = item.child("jsonPath");
        if json_path.is_empty() {
            errors.push(FieldError::required(&path, ""));
        } else if let Some(start) = json_path.split(['.', '[']).next().filter(|start| !start.is_empty()) {
            errors.push(FieldError::invalid(&path, json_path, format!("is an invalid path: expected [ or . but got: {start}")));
        } else if let Some(why) = selectable_problem(json_path, props) {
            errors.push(FieldError::invalid(&path, json_path, why));
        } else if !seen.insert(json_path) {
            errors.push(FieldError::duplicate(&path, json_path));
        }
    }
    if seen.len() > MAX_SELECTABLE_FIELDS {
        errors.push(FieldError::too_many(path, seen.len(), MAX_SELECTABLE_FIELDS));
    }
}

/// A selectable field is a declared scalar or a map's value, outside the metadata.
fn selectable_problem(json_path: &str, props: &Value) -> Option<&'static str> {
    let parsed = JsonPath::parse(json_path);
    let names = parsed.as_ref().and_then(JsonPath::fields);
    let find = |names: Vec<&str>| names.iter().try_fold(props, |props, name| props["properties"].get(name).or(props.get("additionalProperties")));
    match names.and_then(find).map(|declared| declared["type"].as_str()) {
        _ if json_path.contains('[') => Some("is an invalid path: array notation is not allowed"),
        None => Some("is an invalid path: does not refer to a valid field"),
        Some(_) if json_path.starts_with(".metadata.") => Some("must not point to fields in metadata"),
        Some(Some("string" | "boolean" | "integer")) => None,
        Some(_) => Some("must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed."),
    }
}

/// The versions as kube-apiserver's internal type prints them: without the fields that all have in common. Schemas are always left out.
fn shown(versions: &[Version]) -> BadValue {
    const DEFINITION: &str = "io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.CustomResourceDefinitionVersion";
    let mut versions: Vec<Value> = versions.iter().map(|version| json!(Version { schema: None, ..version.clone() })).collect();
    for field in ["subresources", "additionalPrinterColumns", "selectableFields"] {
        if all_equal(versions.iter().map(|version| &version[field])) {
            versions.iter_mut().for_each(|version| version[field] = Value::Null);
        }
    }
    BadValue::Text(Ordered::List(versions.iter().map(|version| internal::untagged(version, DEFINITION)).collect()).compact())
}
