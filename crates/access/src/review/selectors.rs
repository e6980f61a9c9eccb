//! Reports the selectors of an access review that authorization ignores (KEP-4601).

use serde_json::Value;
use wheelhouse_meta::selector::{FieldSelector, LabelSelector};

/// Returns `status.evaluationError` for `spec.resourceAttributes`, or `None` if its selectors are fully understood.
pub fn evaluation_error(attributes: &Value) -> Option<String> {
    let fields = ignored(attributes, "fieldSelector", |raw| FieldSelector::parse(raw).is_ok(), is_field_requirement);
    let labels = ignored(attributes, "labelSelector", |raw| LabelSelector::parse(raw).is_ok(), is_label_requirement);
    fields.into_iter().chain(labels).reduce(|first, second| format!("{first}; {second}"))
}

fn ignored(attributes: &Value, name: &str, parses: fn(&str) -> bool, is_supported: fn(&Value) -> bool) -> Option<String> {
    let selector = &attributes[name];
    let requirements = selector["requirements"].as_array().map_or(&[][..], Vec::as_slice);
    if selector["rawSelector"].as_str().is_none_or(parses) && requirements.iter().all(is_supported) {
        return None;
    }
    let extent = if requirements.iter().any(is_supported) { "partially ignored" } else { "ignored" };
    Some(format!("spec.resourceAttributes.{name} {extent} due to parse error"))
}

fn is_field_requirement(requirement: &Value) -> bool {
    matches!(requirement["operator"].as_str(), Some("In" | "NotIn")) && requirement["values"].as_array().is_some_and(|values| values.len() == 1)
}

fn is_label_requirement(requirement: &Value) -> bool {
    matches!(requirement["operator"].as_str(), Some("In" | "NotIn" | "Exists" | "DoesNotExist"))
}
