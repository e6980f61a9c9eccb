//! Validation of a value against the value part of a structural schema, in the words of upstream's OpenAPI validator.
//!
//! The schema's expressions are [`super::rules`]'.

use std::collections::{HashMap, HashSet};
use std::fmt::Display;

use regex::{Regex, RegexBuilder};
use serde_json::Value;
use wheelhouse_meta::field::{BadValue, ErrorList, FieldError, FieldErrorKind, Path};
use wheelhouse_meta::trail::Trail;
use wheelhouse_meta::{gotext, strfmt};

use super::keywords::Keywords;
use super::patterns::Patterns;
use super::{extensions, scalars};

/// Validation stops after about this many errors: each can quote a long `enum` or `pattern`.
const MAX_ERRORS: usize = 256;

/// Bytes of a compiled pattern: enough for real ones, and a bound on what a definition can make the server keep.
const MAX_PATTERN: usize = 1024 * 1024;

/// A schema with its patterns compiled.
pub struct Validator {
    props: Value,
    patterns: Patterns,
    /// Whether any part may be an embedded resource. Few schemas have one.
    embeds: bool,
}

/// Compiles a pattern in the syntax of the `regex` crate, which stored definitions may use; the error is the compiler's text.
pub fn compile(pattern: &str) -> Result<Regex, String> {
    RegexBuilder::new(pattern).size_limit(MAX_PATTERN).build().map_err(|error| error.to_string())
}

impl Validator {
    pub fn new(props: Value) -> Self {
        Self { embeds: extensions::may_embed(&props), props, patterns: Patterns::default() }
    }

    pub fn props(&self) -> &Value {
        &self.props
    }

    /// Every error of a whole object.
    pub fn check(&self, object: &Value) -> ErrorList {
        self.check_write(object, None).into()
    }

    /// The errors of an object that replaces `old`. Values that did not change are not validated again (ratcheting, KEP-4008).
    pub(super) fn check_write(&self, object: &Value, old: Option<&Value>) -> Vec<FieldError> {
        let mut errors = check_value(object, old, &self.props, &self.patterns);
        // The type is never ratcheted: `old` was converted to the request's, which hides a change.
        for name in ["apiVersion", "kind"] {
            if let Some(value) = object.get(name).filter(|value| old.is_some_and(|old| old[name] == **value)) {
                Walk { patterns: &self.patterns }.value(&Trail::Field(&Trail::Root, name), value, None, &self.props["properties"][name], &mut errors);
            }
        }
        if self.embeds {
            errors.extend(new_errors(object, old, |object| extensions::embedded_resources(object, &self.props, &Path::root())));
        }
        errors.extend(self.duplicates(object, old));
        errors
    }

    /// The same for a write to the `status` subresource.
    pub(super) fn check_status(&self, object: &Value, old: &Value) -> Vec<FieldError> {
        let errors = object.get("status").map(|status| check_value(status, old.get("status"), &self.props["properties"]["status"], &self.patterns));
        let mut errors = nest(errors.unwrap_or_default(), &Path::new("status"));
        // A duplicate outside the status is in `old` too, and so is tolerated.
        if !extensions::duplicates(&object["status"], Keywords::of(&self.props).field("status")).is_empty() {
            errors.extend(self.duplicates(object, Some(old)));
        }
        errors
    }

    /// Kubernetes tolerates all duplicates in an object that already has one.
    fn duplicates(&self, object: &Value, old: Option<&Value>) -> Vec<FieldError> {
        let errors = extensions::duplicates(object, &self.props);
        if errors.is_empty() || old.is_none_or(|old| extensions::duplicates(old, &self.props).is_empty()) { errors } else { Vec::new() }
    }
}

/// Validates a value against the OpenAPI keywords of its schema. Paths in the errors are relative to the value.
pub(crate) fn check_value(value: &Value, old: Option<&Value>, props: &Value, patterns: &Patterns) -> Vec<FieldError> {
    let mut errors = Vec::new();
    Walk { patterns }.value(&Trail::Root, value, old, props, &mut errors);
    let mut seen = HashSet::new();
    errors.retain(|error| seen.insert(error.to_string()));
    errors
}

/// The errors that `check` finds in `new` and not in `old`.
pub(crate) fn new_errors<T>(new: T, old: Option<T>, check: impl Fn(T) -> Vec<FieldError>) -> Vec<FieldError> {
    let mut errors = check(new);
    if let Some(old) = old.filter(|_| !errors.is_empty()) {
        let known: HashSet<String> = check(old).iter().map(ToString::to_string).collect();
        errors.retain(|error| !known.contains(&error.to_string()));
    }
    errors
}

/// Puts errors with relative paths below `parent`.
pub(crate) fn nest(mut errors: Vec<FieldError>, parent: &Path<'_>) -> Vec<FieldError> {
    for error in &mut errors {
        error.field = if error.field == "<nil>" { parent.to_string() } else { format!("{parent}.{}", error.field) };
    }
    errors
}

struct Walk<'a> {
    patterns: &'a Patterns,
}

impl Walk<'_> {
    fn value(&self, path: &Trail<'_>, value: &Value, old: Option<&Value>, props: &Value, errors: &mut Vec<FieldError>) {
        if !props.is_object() || old == Some(value) || errors.len() >= MAX_ERRORS {
            return;
        }
        let keywords = Keywords::of(props);
        errors.extend(scalars::check_type(path, value, &keywords));
        if keywords.is_combined && !value.is_null() {
            self.combined(path, value, props, errors);
        }
        match value {
            Value::String(text) if keywords.has_others => self.text(path, text, props, errors),
            Value::Number(_) => scalars::check_number(path, value, props, errors),
            Value::Array(items) => self.list(path, items, old, props, errors),
            _ => {}
        }
        check_enum(path, value, &keywords, errors);
        if let Value::Object(fields) = value {
            self.object(path, fields, old, &keywords, errors);
        }
    }

    fn object(
        &self,
        path: &Trail<'_>,
        fields: &serde_json::Map<String, Value>,
        old: Option<&Value>,
        keywords: &Keywords<'_>,
        errors: &mut Vec<FieldError>,
    ) {
        let count = fields.len();
        let props = if keywords.has_others { keywords.all } else { &Value::Null };
        if let Some(max) = number_of(props, "maxProperties").filter(|max| count > *max) {
            errors.push(error(FieldErrorKind::TooMany, path, count.into(), items_at_most(max)));
        }
        if let Some(min) = number_of(props, "minProperties").filter(|min| count < *min) {
            errors.push(error(FieldErrorKind::Invalid, path, count.into(), format!("{path} in body should have at least {min} properties")));
        }
        for (name, field) in fields {
            let declared = keywords.field(name);
            if declared == false && errors.len() < MAX_ERRORS {
                errors.push(error(FieldErrorKind::Invalid, path, name.into(), format!("{path}.{name} in body is a forbidden property")));
            }
            self.value(&Trail::Field(path, name), field, old.and_then(|old| old.get(name)), declared, errors);
        }
        for name in keywords.required.as_array().into_iter().flatten().filter_map(Value::as_str) {
            if !fields.contains_key(name) {
                errors.push(error(FieldErrorKind::Required, Trail::Field(path, name), BadValue::Omitted, String::new()));
            }
        }
    }

    fn list(&self, path: &Trail<'_>, items: &[Value], old: Option<&Value>, props: &Value, errors: &mut Vec<FieldError>) {
        // Only a list of type `map` says which old item a new one replaces. In any other, one change validates all items.
        let old = old.and_then(Value::as_array).filter(|_| props["x-kubernetes-list-type"] == "map");
        let item_props = &props["items"];
        let by_key: Option<HashMap<_, _>> = old.map(|old| old.iter().rev().map(|item| (extensions::list_key(item, props), item)).collect());
        let mut only_reordered = old.is_some_and(|old| old.len() == items.len());
        for (at, item) in items.iter().enumerate() {
            let replaced = by_key.as_ref().and_then(|by_key| by_key.get(&extensions::list_key(item, props)).copied());
            only_reordered = only_reordered && replaced == Some(item);
            self.value(&Trail::Index(path, at), item, replaced, item_props, errors);
        }
        if only_reordered {
            return;
        }
        if let Some(min) = number_of(props, "minItems").filter(|min| items.len() < *min) {
            errors.push(error(FieldErrorKind::Invalid, path, items.len().into(), format!("{path} in body should have at least {min} items")));
        }
        if let Some(max) = number_of(props, "maxItems").filter(|max| items.len() > *max) {
            errors.push(error(FieldErrorKind::TooMany, path, items.len().into(), items_at_most(max)));
        }
    }

    /// The first fault of a text.
    fn text(&self, path: &Trail<'_>, text: &str, props: &Value, errors: &mut Vec<FieldError>) {
        let length = text.chars().count();
        let invalid = |why: String| error(FieldErrorKind::Invalid, path, text.into(), format!("{path} in body {why}"));
        if let Some(max) = number_of(props, "maxLength").filter(|max| length > *max) {
            let unit = if max == 1 { "byte" } else { "bytes" };
            errors.push(error(FieldErrorKind::TooLong, path, BadValue::Omitted, format!("may not be more than {max} {unit}")));
        } else if let Some(min) = number_of(props, "minLength").filter(|min| length < *min) {
            errors.push(invalid(format!("should be at least {min} chars long")));
        } else if let Some(pattern) = props["pattern"].as_str()
            && !self.patterns.is_match(pattern, text)
        {
            errors.push(invalid(format!("should match '{pattern}'")));
        }
        if let Some(format) = scalars::known_format(props)
            && !strfmt::is_valid(format, text)
        {
            let why = format!("{path} in body must be of type {format}: {}", gotext::quote(text));
            errors.push(error(FieldErrorKind::TypeInvalid, path, text.into(), why));
        }
    }

    /// `allOf`, `anyOf`, `oneOf` and `not`.
    fn combined(&self, path: &Trail<'_>, value: &Value, props: &Value, errors: &mut Vec<FieldError>) {
        let faults = |props: &Value| {
            let mut faults = Vec::new();
            self.value(path, value, None, props, &mut faults);
            faults
        };
        let each = |key: &str| props[key].as_array().map(|all| all.iter().map(faults).collect::<Vec<_>>()).filter(|all| !all.is_empty());
        let whole = |why: String| error(FieldErrorKind::Invalid, "", BadValue::from(""), format!("{} {why}", gotext::quote(&path.to_string())));
        // The alternative that comes closest says what is missing.
        let closest = |all: Vec<Vec<FieldError>>| all.into_iter().reduce(|best, next| if next.len() < best.len() { next } else { best });
        if let Some(all) = each("anyOf")
            && all.iter().all(|faults| !faults.is_empty())
        {
            errors.push(whole("must validate at least one schema (anyOf)".into()));
            errors.extend(closest(all).unwrap_or_default());
        }
        if let Some(all) = each("oneOf") {
            match all.iter().filter(|faults| faults.is_empty()).count() {
                1 => {}
                0 => {
                    errors.push(whole("must validate one and only one schema (oneOf). Found none valid".into()));
                    errors.extend(closest(all).unwrap_or_default());
                }
                valid => errors.push(whole(format!("must validate one and only one schema (oneOf). Found {valid} valid alternatives"))),
            }
        }
        if let Some(all) = each("allOf")
            && all.iter().any(|faults| !faults.is_empty())
        {
            let some = all.iter().any(Vec::is_empty);
            let why = if some { "must validate all the schemas (allOf)" } else { "must validate all the schemas (allOf). None validated" };
            errors.extend(all.into_iter().flatten());
            errors.push(whole(why.into()));
        }
        if props["not"].is_object() && faults(&props["not"]).is_empty() {
            errors.push(whole("must not validate the schema (not)".into()));
        }
    }
}

/// An error at a printed path; the empty path prints as Go's nil path.
pub(super) fn error(kind: FieldErrorKind, path: impl Display, bad_value: BadValue, detail: String) -> FieldError {
    let path = path.to_string();
    let field = if path.is_empty() { "<nil>".to_owned() } else { path };
    FieldError { kind, field, bad_value, detail }
}

fn number_of(props: &Value, key: &str) -> Option<usize> {
    props[key].as_u64().and_then(|n| usize::try_from(n).ok())
}

fn items_at_most(max: usize) -> String {
    format!("must have at most {max} {}", if max == 1 { "item" } else { "items" })
}

fn check_enum(path: &Trail<'_>, value: &Value, keywords: &Keywords<'_>, errors: &mut Vec<FieldError>) {
    let matches = |allowed: &Value| allowed == value || (allowed.is_f64() && allowed.as_f64() == value.as_f64());
    let Some(allowed) = keywords.allowed.as_array().filter(|allowed| !allowed.is_empty() && !allowed.iter().any(matches)) else { return };
    let shown: Vec<String> = allowed.iter().map(|a| a.as_str().map_or_else(|| a.to_string(), str::to_owned)).collect();
    let quoted: Vec<String> = shown.iter().map(|text| gotext::quote(text)).collect();
    let detail = format!("supported values: {}", quoted.join(", "));
    // Kubernetes has already pruned all fields of an object that should be something else.
    let is_pruned = value.is_object() && keywords.all["type"].as_str().is_some_and(|wanted| wanted != "object");
    let value = if is_pruned { Value::Object(serde_json::Map::new()) } else { value.clone() };
    errors.push(error(FieldErrorKind::NotSupported, path, value.into(), detail));
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn values_are_quoted_as_go_holds_them() {
        let validator = Validator::new(json!({"properties": {"a": {"type": "number", "maximum": 1e6}, "b": {"type": "string", "enum": ["x"]}}}));
        let last = |object: Value| validator.check(&object).iter().last().map(ToString::to_string).unwrap_or_default();
        assert_eq!(last(json!({"a": 2_000_000})), "a: Invalid value: 2000000: a in body should be less than or equal to 1000000");
        assert_eq!(last(json!({"a": 1u64 << 63})), "a: Invalid value: 9.223372036854776e+18: a in body should be less than or equal to 1e+06");
        assert_eq!(last(json!({"b": {"c": 1}})), r#"b: Unsupported value: {}: supported values: "x""#);
    }

    /// Recorded from upstream 1.36.
    #[test]
    fn faults_read_as_recorded() {
        let validator = Validator::new(json!({"type": "object", "properties": {"spec": {"type": "object", "required": ["size"], "properties": {
            "size": {"type": "integer", "minimum": 1, "maximum": 9},
            "color": {"type": "string", "enum": ["red", "blue"]},
            "name": {"type": "string", "pattern": "^[a-z]+$", "minLength": 2, "maxLength": 5},
            "tags": {"type": "array", "maxItems": 3, "items": {"type": "string"}, "x-kubernetes-list-type": "set"},
            "ports": {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["port"],
                "items": {"type": "object", "required": ["port"], "properties": {"port": {"type": "integer"}}}},
            "map": {"type": "object", "additionalProperties": {"type": "integer"}},
            "either": {"x-kubernetes-int-or-string": true},
            "ratio": {"type": "number", "multipleOf": 0.5},
            "when": {"type": "string", "format": "date-time"},
            "one": {"type": "object", "oneOf": [{"required": ["x"]}, {"required": ["y"]}]},
        }}}}));
        let cases = [
            (json!({}), "spec.size: Required value"),
            (json!({"size": 0}), "spec.size: Invalid value: 0: spec.size in body should be greater than or equal to 1"),
            (json!({"size": "x"}), "spec.size: Invalid value: \"string\": spec.size in body must be of type integer: \"string\""),
            (
                json!({"size": 1.5}),
                "[spec.size: Invalid value: \"number\": spec.size in body must be of type integer: \"number\", <nil>: Invalid value: \"\": Checked value must be of type integer (default format) in spec.size]",
            ),
            (json!({"size": 3, "color": "green"}), "spec.color: Unsupported value: \"green\": supported values: \"red\", \"blue\""),
            (json!({"size": 3, "name": "A"}), "spec.name: Invalid value: \"A\": spec.name in body should be at least 2 chars long"),
            (json!({"size": 3, "name": "toolongname"}), "spec.name: Too long: may not be more than 5 bytes"),
            (json!({"size": 3, "tags": ["a", "a"]}), "spec.tags[1]: Duplicate value: \"a\""),
            (json!({"size": 3, "tags": ["a", "b", "c", "d"]}), "spec.tags: Too many: 4: must have at most 3 items"),
            (json!({"size": 3, "ports": [{"port": 1}, {"port": 1}]}), "spec.ports[1]: Duplicate value: {\"port\":1}"),
            (json!({"size": 3, "ports": [{}]}), "spec.ports[0].port: Required value"),
            (json!({"size": 3, "map": {"a": "b"}}), "spec.map.a: Invalid value: \"string\": spec.map.a in body must be of type integer: \"string\""),
            (
                json!({"size": 3, "either": 1.5}),
                "spec.either: Invalid value: \"number\": spec.either in body must be of type integer,string: \"number\"",
            ),
            (json!({"size": 3, "ratio": 0.7}), "spec.ratio: Invalid value: 0.7: spec.ratio in body should be a multiple of 0.5"),
            (
                json!({"size": 3, "when": "yesterday"}),
                "spec.when: Invalid value: \"yesterday\": spec.when in body must be of type date-time: \"yesterday\"",
            ),
            (
                json!({"size": 3, "one": {}}),
                "[<nil>: Invalid value: \"\": \"spec.one\" must validate one and only one schema (oneOf). Found none valid, spec.one.x: Required value]",
            ),
            (
                json!({"size": 3, "one": {"x": 1, "y": 2}}),
                "<nil>: Invalid value: \"\": \"spec.one\" must validate one and only one schema (oneOf). Found 2 valid alternatives",
            ),
        ];
        for (spec, expected) in cases {
            assert_eq!(validator.check(&json!({"spec": spec})).aggregate(), expected, "{spec}");
        }
        assert!(validator.check(&json!({"spec": {"size": 9, "ratio": 1.5, "either": "5%", "name": "abc"}})).is_empty());
        let wrong = validator.check(&json!({"spec": []})).aggregate();
        assert_eq!(wrong, "spec: Invalid value: \"array\": spec in body must be of type object: \"array\"");
    }
}
