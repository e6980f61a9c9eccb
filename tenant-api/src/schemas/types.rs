//! Checks JSON types against a schema. The system control plane also refuses a wrong type, but without naming the field.

use serde_json::Value;

use crate::problem::Problem;

/// Fails with 422 on the first value of a wrong type. Nulls and unknown fields pass.
pub fn check_types(path: &str, value: &Value, schema: &Value) -> Result<(), Problem> {
    match (schema["type"].as_str(), value) {
        (None, _) | (_, Value::Null) | (Some("string"), Value::String(_)) | (Some("boolean"), Value::Bool(_)) => Ok(()),
        (Some("integer"), _) if value.is_i64() => Ok(()),
        (Some("array"), Value::Array(items)) => {
            items.iter().enumerate().try_for_each(|(index, item)| check_types(&format!("{path}[{index}]"), item, &schema["items"]))
        }
        (Some("object"), Value::Object(fields)) => fields.iter().try_for_each(|(name, field)| {
            check_types(&format!("{path}.{name}"), field, schema["properties"].get(name).unwrap_or(&schema["additionalProperties"]))
        }),
        (Some("string"), Value::Bool(_) | Value::Number(_)) => {
            Err(Problem::invalid(path, "must be of type string; put quotes around it, because YAML reads off as a boolean and 1.36 as a number"))
        }
        (Some(expected), _) => Err(Problem::invalid(path, format!("must be of type {expected}"))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_wrong_type_names_its_field() {
        let schema = crate::schemas::objects::node_group_object();
        let check = |spec| check_types("spec", &spec, &schema["properties"]["spec"]).map_err(|problem| problem.detail);
        assert_eq!(check(json!({"max": 2, "min": null, "labels": {"a": "b"}})), Ok(()));
        assert_eq!(check(json!({"max": "2"})).unwrap_err(), "spec.max: must be of type integer");
        let unquoted = check(json!({"taints": [{"value": false}]})).unwrap_err();
        assert!(unquoted.starts_with("spec.taints[0].value: must be of type string; put quotes around it"), "{unquoted}");
    }
}
