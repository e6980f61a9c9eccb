//! The `type`, `format` and numeric keywords of a schema.

use std::cmp::Ordering;

use serde_json::Value;
use wheelhouse_meta::field::{FieldError, FieldErrorKind};
use wheelhouse_meta::trail::Trail;
use wheelhouse_meta::{gotext, strfmt};
use wheelhouse_schema::Gate;

use super::keywords::Keywords;
use super::validate::error;

/// The relative error up to which Kubernetes takes a quotient for a whole number.
const MULTIPLE_TOLERANCE: f64 = 1e-9;

/// The schema's `format`, if Kubernetes knows it for the schema's type.
pub fn known_format(props: &Value) -> Option<&str> {
    props["format"].as_str().filter(|format| match props["type"].as_str().unwrap_or_default() {
        "" | "string" => strfmt::is_known(format),
        "integer" => matches!(*format, "int32" | "int64"),
        "number" => matches!(*format, "float" | "double"),
        _ => false,
    })
}

pub fn check_type(path: &Trail<'_>, value: &Value, keywords: &Keywords<'_>) -> Option<FieldError> {
    let wanted = keywords.wanted?;
    let props = keywords.all;
    let (found, found_format) = match value {
        Value::Null if props["nullable"] == true => return None,
        Value::Null => ("null", None),
        Value::Bool(_) => ("boolean", Some("")),
        Value::Number(number) if number.is_i64() => ("integer", Some("int64")),
        // Go reads an integer beyond int64 as a float.
        Value::Number(_) => ("number", Some("float64")),
        Value::String(_) => ("string", None),
        Value::Array(_) => ("array", None),
        Value::Object(_) => ("object", Some("")),
    };
    if wanted == found || wanted.contains(found) || (wanted, found) == ("number", "integer") {
        return None;
    }
    // The message names formats instead of types where both sides have one.
    let (wanted, found) = known_format(props).zip(found_format).unwrap_or((wanted, found));
    Some(error(FieldErrorKind::TypeInvalid, path, found.into(), format!("{path} in body must be of type {wanted}: {}", gotext::quote(found))))
}

pub fn check_number(path: &Trail<'_>, value: &Value, props: &Value, errors: &mut Vec<FieldError>) {
    let Some(number) = value.as_f64() else { return };
    errors.extend(check_range(path, value, props));
    // Go reads an integer beyond int64 as a float.
    let shown = if value.is_i64() { value.clone() } else { Value::from(number) };
    // An integer is checked against integer limits, which print without an exponent.
    let limit = |limit: f64| if value.is_i64() { limit.to_string() } else { gotext::float(limit) };
    let mut invalid = |why: String| errors.push(error(FieldErrorKind::Invalid, path, (&shown).into(), format!("{path} in body should be {why}")));
    if let Some(factor) = props["multipleOf"].as_f64().filter(|factor| *factor > 0.0) {
        let quotient = number / factor;
        let is_multiple = match value.as_i64().zip(props["multipleOf"].as_i64()) {
            Some((value, factor)) => value % factor == 0,
            None => (quotient - quotient.round()).abs() <= MULTIPLE_TOLERANCE * quotient.abs(),
        };
        if !is_multiple {
            invalid(format!("a multiple of {}", limit(factor)));
        }
    }
    let bounds = [("minimum", "exclusiveMinimum", Ordering::Less, "greater"), ("maximum", "exclusiveMaximum", Ordering::Greater, "less")];
    for (key, exclusive, outside, word) in bounds {
        let Some(bound) = props[key].as_f64() else { continue };
        let exclusive = props[exclusive] == true;
        if number.partial_cmp(&bound) == Some(outside) || (exclusive && number == bound) {
            invalid(format!("{word} than {}{}", if exclusive { "" } else { "or equal to " }, limit(bound)));
        }
    }
}

const OUT_OF_RANGE: &str = "Checked value must be of type ";

/// The gate that turns on the rule behind an error about a custom value. Without it, no format narrows a number.
pub fn gate_of(error: &FieldError) -> Option<Gate> {
    error.detail.starts_with(OUT_OF_RANGE).then_some(Gate::CRDNumericFormats)
}

/// A number must fit the Go type that its schema names.
fn check_range(path: &Trail<'_>, value: &Value, props: &Value) -> Option<FieldError> {
    let kind = props["type"].as_str()?;
    let format = known_format(props);
    let fits = match (kind, format) {
        ("integer", Some("int32")) => value.as_i64().is_some_and(|integer| i32::try_from(integer).is_ok()),
        ("integer", _) => value.is_i64(),
        ("number", Some("float")) => (value.as_f64()? as f32).is_finite(),
        _ => true,
    };
    (!fits).then(|| {
        let format = format.map_or("(default format)".to_owned(), |format| format!("with format {format}"));
        error(FieldErrorKind::Invalid, "", "".into(), format!("{OUT_OF_RANGE}{kind} {format} in {path}"))
    })
}
