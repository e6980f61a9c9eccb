use serde_json::{Value, json};
use wheelhouse_meta::field::{ErrorList, Path};

use super::*;

/// The schema that the recordings of upstream 1.36 were made with.
fn schema() -> Value {
    json!({"type": "object",
    "x-kubernetes-validations": [{"rule": "self.metadata.name != 'forbidden'", "message": "name is forbidden"}],
    "properties": {"spec": {"type": "object",
        "x-kubernetes-validations": [
            {"rule": "self.min <= self.max", "message": "min over max"},
            {"rule": "self.max < 100", "messageExpression": "self.max > 150 ? 'huge max' : 'big max'", "reason": "FieldValueForbidden", "fieldPath": ".max"},
            {"rule": "!has(oldSelf.fixed) || has(self.fixed)", "message": "fixed is for good"},
        ],
        "properties": {
            "min": {"type": "integer"}, "max": {"type": "integer"},
            "fixed": {"type": "string", "maxLength": 20, "x-kubernetes-validations": [{"rule": "self == oldSelf", "message": "immutable"}]},
            "list": {"type": "array", "maxItems": 5, "items": {"type": "object", "properties": {"n": {"type": "string", "maxLength": 10}},
                "x-kubernetes-validations": [{"rule": "self.n.startsWith('a')"}]}},
            "ip": {"type": "string", "maxLength": 20, "x-kubernetes-validations": [{"rule": "isIP(self)"}]},
            "q": {"type": "string", "maxLength": 20, "x-kubernetes-validations": [{"rule": "quantity(self).isGreaterThan(quantity('1'))"}]},
            "opt": {"type": "string", "maxLength": 20, "x-kubernetes-validations": [
                {"rule": "!oldSelf.hasValue() || self == oldSelf.value()", "optionalOldSelf": true, "message": "opt once"}]},
            "ratio": {"type": "number", "x-kubernetes-validations": [{"rule": "self * 2.0 < 3.0"}]},
            "when": {"type": "string", "format": "date-time", "x-kubernetes-validations": [{"rule": "self.getFullYear() > 2000"}]},
            "set": {"type": "array", "maxItems": 5, "x-kubernetes-list-type": "set", "items": {"type": "string", "maxLength": 5},
                "x-kubernetes-validations": [{"rule": "self == oldSelf", "message": "the same set"}]},
            "by-key": {"type": "array", "maxItems": 5, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["k"],
                "items": {"type": "object", "required": ["k"], "properties": {"k": {"type": "string"}, "v": {"type": "integer"}},
                    "x-kubernetes-validations": [{"rule": "self.v >= oldSelf.v", "message": "only up"}]}},
        }}}})
}

fn compiled() -> Rules {
    let mut errors = ErrorList::new();
    let rules = compile(wheelhouse_schema::Minor::UNRECORDED, &schema(), &Path::new("schema"), &mut errors);
    assert!(errors.is_empty(), "{}", errors.aggregate());
    rules
}

fn found(new: Value, old: Option<Value>) -> Vec<String> {
    let object = |spec: Value| json!({"metadata": {"name": "x"}, "spec": spec});
    let findings = compiled().check(&object(new), old.map(object).as_ref());
    findings.errors.iter().map(|e| format!("{}: {}", e.field, e.body())).collect()
}

#[test]
fn refusals_read_as_recorded() {
    let cases = [
        (json!({"min": 0, "max": 1}), None, vec![]),
        (json!({"min": 5, "max": 2}), None, vec!["spec: Invalid value: min over max"]),
        (json!({"min": 0, "max": 200}), None, vec!["spec.max: Forbidden: huge max"]),
        (json!({"min": 300, "max": 200}), None, vec!["spec: Invalid value: min over max", "spec.max: Forbidden: huge max"]),
        (
            json!({"min": 0, "max": 1, "list": [{"n": "b"}, {"n": "a"}]}),
            None,
            vec!["spec.list[0]: Invalid value: failed rule: self.n.startsWith('a')"],
        ),
        (
            json!({"min": 0, "max": 1, "list": [{}]}),
            None,
            vec!["spec.list[0]: Invalid value: \"object\": no such key: n evaluating rule: self.n.startsWith('a')"],
        ),
        (json!({"min": 0, "max": 1, "ip": "no"}), None, vec!["spec.ip: Invalid value: \"no\": failed rule: isIP(self)"]),
        (
            json!({"min": 0, "max": 1, "q": "500m"}),
            None,
            vec!["spec.q: Invalid value: \"500m\": failed rule: quantity(self).isGreaterThan(quantity('1'))"],
        ),
        (
            json!({"min": 0, "max": 1, "q": "abc"}),
            None,
            vec![
                "spec.q: Invalid value: \"string\": quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$' evaluating rule: quantity(self).isGreaterThan(quantity('1'))",
            ],
        ),
        (json!({"min": 0, "max": 1, "fixed": "g"}), Some(json!({"fixed": "f"})), vec!["spec.fixed: Invalid value: \"g\": immutable"]),
        (json!({"min": 0, "max": 1}), Some(json!({"fixed": "f"})), vec!["spec: Invalid value: fixed is for good"]),
        (json!({"min": 0, "max": 1, "opt": "b"}), Some(json!({"opt": "a"})), vec!["spec.opt: Invalid value: \"b\": opt once"]),
        (json!({"min": 0, "max": 1, "opt": "b"}), Some(json!({})), vec![]),
        (json!({"min": 0, "max": 1, "ratio": 1, "when": "2026-01-01T00:00:00Z"}), None, vec![]),
        (json!({"min": 0, "max": 1, "ratio": 2}), None, vec!["spec.ratio: Invalid value: 2: failed rule: self * 2.0 < 3.0"]),
        (
            json!({"min": 0, "max": 1, "by-key": [{"k": "b", "v": 1}, {"k": "a", "v": 1}]}),
            Some(json!({"by-key": [{"k": "a", "v": 2}]})),
            vec!["spec.by-key[1]: Invalid value: only up"],
        ),
        (json!({"min": 0, "max": 1, "set": ["a", "b"]}), Some(json!({"set": ["b", "a"]})), vec![]),
        (json!({"min": 0, "max": 1, "set": ["a", "c"]}), Some(json!({"set": ["b", "a"]})), vec!["spec.set: Invalid value: the same set"]),
    ];
    for (new, old, expected) in cases {
        assert_eq!(found(new.clone(), old), expected, "{new}");
    }
    let forbidden = compiled().check(&json!({"metadata": {"name": "forbidden"}, "spec": {"min": 0, "max": 1}}), None);
    assert_eq!(forbidden.errors[0].field, "<nil>");
    assert_eq!(forbidden.errors[0].body(), "Invalid value: name is forbidden");
}

#[test]
fn what_nobody_changed_is_only_warned_of() {
    let object = |list: Value, max: i64| json!({"metadata": {"name": "x"}, "spec": {"min": 0, "max": max, "list": list}});
    let (old, new) = (object(json!([{"n": "b"}]), 1), object(json!([{"n": "b"}]), 2));
    let findings = compiled().check(&new, Some(&old));
    assert!(findings.errors.is_empty());
    assert_eq!(findings.warnings, ["spec.list[0]: Invalid value: failed rule: self.n.startsWith('a')"]);
}

fn faults(rule: Value) -> Vec<String> {
    let schema = json!({"type": "object", "properties": {"spec": {"type": "object",
        "properties": {"a": {"type": "integer"}, "l": {"type": "array", "items": {"type": "string"}}}, "x-kubernetes-validations": [rule]}}});
    let mut errors = ErrorList::new();
    compile(wheelhouse_schema::Minor::UNRECORDED, &schema, &Path::new("s"), &mut errors);
    errors.iter().map(|e| format!("{}: {}", e.field.replace("s.properties[spec].x-kubernetes-validations[0].", ""), e.body())).collect()
}

/// Recorded from upstream 1.36.
#[test]
fn faulty_rules_are_refused_as_recorded() {
    let shown = |rule: &str, rest: &str| format!("{{\"Rule\":\"{rule}\",\"Message\":\"\",{rest}}}");
    let plain = "\"MessageExpression\":\"\",\"Reason\":null,\"FieldPath\":\"\",\"OptionalOldSelf\":null";
    assert_eq!(
        faults(json!({"rule": "self.a"})),
        [format!("rule: Invalid value: {}: cel expression must evaluate to a bool", shown("self.a", plain))]
    );
    assert_eq!(
        faults(json!({"rule": "self.b == 1"})),
        [format!(
            "rule: Invalid value: {}: compilation failed: ERROR: <input>:1:5: undefined field 'b'\n | self.b == 1\n | ....^",
            shown("self.b == 1", plain)
        )]
    );
    assert!(faults(json!({"rule": "self.b > 1"}))[0].contains(r#"{"Rule":"self.b \u003e 1""#), "Go's encoder escapes what HTML would read");
    assert_eq!(faults(json!({"rule": "true", "message": "two\nlines"})), ["message: Invalid value: \"two\\nlines\": must not contain line breaks"]);
    let with_message = "\"MessageExpression\":\"5\",\"Reason\":null,\"FieldPath\":\"\",\"OptionalOldSelf\":null";
    assert_eq!(
        faults(json!({"rule": "true", "messageExpression": "5"})),
        [format!("messageExpression: Invalid value: {}: messageExpression must evaluate to a string", shown("true", with_message))]
    );
    let reasons = "supported values: \"FieldValueDuplicate\", \"FieldValueForbidden\", \"FieldValueInvalid\", \"FieldValueRequired\"";
    assert_eq!(faults(json!({"rule": "true", "reason": "Odd"})), [format!("reason: Unsupported value: \"Odd\": {reasons}")]);
    for field in [".nope", "a"] {
        assert_eq!(faults(json!({"rule": "true", "fieldPath": field})), [format!("fieldPath: Invalid value: \"{field}\": must be a valid path")]);
    }
    assert_eq!(faults(json!({"message": "no rule"})), ["rule: Required value: rule is not specified"]);
    let costly = faults(json!({"rule": "self.l.all(x, self.l.all(y, self.l.all(z, x.contains(y))))"}));
    let hint = "(try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)";
    assert_eq!(
        costly,
        [
            format!("rule: Forbidden: estimated rule cost exceeds budget by factor of more than 100x {hint}"),
            "rule: Forbidden: contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema".to_owned(),
            format!(
                "s: Forbidden: x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema exceeds budget by factor of more than 100x {hint}"
            ),
        ]
    );
    let old = faults(json!({"rule": "oldSelf.a == 1", "optionalOldSelf": true}));
    assert!(
        old[0].contains("applied to '(optional_type(int), int)'")
            && old[1] == "optionalOldSelf: Invalid value: true: may not be set if oldSelf is not used in rule"
    );
    assert!(faults(json!({"rule": "size(self.l) < 5"})).is_empty());
}
