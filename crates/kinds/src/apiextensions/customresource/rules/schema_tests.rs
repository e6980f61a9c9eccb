//! How the schema affects the cost and the values of rules.

use serde_json::{Value, json};
use wheelhouse_cel::check::{Environment, check};
use wheelhouse_meta::field::{ErrorList, Path};

use super::compile;
use super::types::Declaration;

/// The errors of a definition whose `spec` has one rule, and those of an object.
fn errors(mut schema: Value, rule: Value, spec: Value) -> (String, String) {
    schema["x-kubernetes-validations"] = json!([rule]);
    let mut errors = ErrorList::new();
    let rules =
        compile(wheelhouse_schema::Minor::UNRECORDED, &json!({"type": "object", "properties": {"spec": schema}}), &Path::new("schema"), &mut errors);
    (errors.aggregate(), ErrorList::from(rules.check(&json!({"spec": spec}), None).errors).aggregate())
}

fn string(max_length: u32) -> Value {
    json!({"type": "string", "maxLength": max_length})
}

/// The costs are those of kube-apiserver 1.34.3.
#[test]
fn estimates_equal_those_of_kubernetes() {
    let object = json!({"type": "object", "properties": {"a": string(9), "b": {"type": "integer"}}});
    let schema = json!({"type": "object", "properties": {
        "name": string(20),
        "object": object,
        "objects": {"type": "array", "maxItems": 4, "items": object},
        "names": {"type": "array", "maxItems": 5, "items": string(12)},
        "labels": {"type": "object", "maxProperties": 7, "additionalProperties": string(15)},
        "amount": {"x-kubernetes-int-or-string": true, "maxLength": 25},
        "timeout": {"type": "string", "format": "duration"},
    }});
    let of = Declaration::new(wheelhouse_schema::Minor::UNRECORDED, &schema, false).unwrap().of;
    let environment = Environment::default().with("self", of.clone()).with_schema(of);
    for (source, cost) in [
        ("'%d'.format([self.amount])", 13),
        ("self.object == self.object", 4),
        ("self.objects[0] == self.objects[1]", 6),
        ("self.objects == self.objects", 5),
        ("self.amount == self.amount", 14),
        ("self.amount.matches('^a+$')", 13),
        ("self.amount + self.amount", 24),
        ("self.amount < self.amount", 14),
        ("string(self.amount) + 'a'", 23),
        ("self.amount in ['a']", 13),
        ("self.amount.indexOf('G')", 12),
        ("self.labels.all(k, !k.contains('*'))", 38),
        ("self.labels.all(k, k.find('^([^/]+)').endsWith('a'))", 52),
        ("self.labels.all(k, self.labels[k].matches('^a.*'))", 101),
        ("self.labels.all(k, v, v.contains(k))", 38),
        ("self.labels.exists(k, v, v.contains('x'))", 80),
        ("self.names.existsOne(i, v, i == 1 && v != 'x')", 34),
        ("self.names.exists_one(v, v == 'a')", 24),
        ("self.names.transformList(i, v, i > 0, v + 'x')", 113),
        ("self.names.transformMap(i, v, v + 'x')", 78),
        ("self.labels.transformMap(k, v, k == 'a', size(v))", 75),
        ("self.labels.transformMapEntry(k, v, {v: k})", 271),
        ("self.names.transformMapEntry(k, v, {'a': k})", 198),
        ("self.names.map(x, x + 'a').all(y, y.contains('a'))", 124),
        ("self.names.filter(x, x != 'a').exists(y, y.matches('a+'))", 119),
        ("self.names.map(x, x + 'a')[0].contains('a')", 109),
        ("self.objects.all(x, self.objects.exists_one(y, x.a == y.a && x.b == y.b))", 255),
        ("sets.contains(self.objects.map(l, l.a), ['a'])", 84),
        ("sets.intersects(self.names, ['z'])", 18),
        ("[self.?name].unwrapOpt()", 13),
        ("self.?names[0].orValue('')", 4),
        ("self.?labels['q'].orValue('x')", 4),
        ("self.labels[?'a'].or(self.?name).value()", 7),
        ("self.?object.a.orValue('')", 3),
        ("self.?object.value().a.contains('a')", 4),
        ("self.?name.optMap(x, size(x)).orValue(0)", 20),
        ("self.?object.optFlatMap(x, x.?a).hasValue()", 19),
        ("has(self.?object.a)", 2),
        ("format.dns1123Label().validate(self.name) == null", 260),
        ("self.names.join('-')", 27),
        ("self.name.split('-').all(x, x.size() > 0)", 499),
        ("self.name.split('', 3)", 18),
        ("self.name.split('-')[0].contains('a')", 19),
        ("self.name.replace('-', 'xyz').contains('a')", 42),
        ("self.name.replace('', 'x', 2).lowerAscii()", 35),
        ("self.name.substring(1, 3).trim().upperAscii()", 26),
        ("self.name.findAll('[a-z]', 2)", 20),
        ("self.name.findAll('b*')", 11),
        ("self.name in self.names || self.name in self.labels", 14),
        ("self.timeout > duration('1h') && self.timeout == self.timeout", 12),
        ("self.timeout.getMilliseconds()", 3),
        ("quantity(self.amount) == quantity('1Gi')", 14),
        ("url(self.name).getHost()", 11),
        ("ip(self.name).family()", 11),
        ("cidr(self.name).prefixLength()", 11),
        ("cidr('10.0.0.1/8').containsIP(self.name)", 15),
    ] {
        assert_eq!(check(source, &environment).map(|checked| checked.cost), Ok(cost), "{source}");
    }
}

#[test]
fn common_rules_on_unbounded_schemas_are_accepted() {
    let text = json!({"type": "string"});
    let duration = json!({"type": "string", "x-kubernetes-validations": [{"rule": "duration(self) >= duration('1ms')"}]});
    for (schema, rule) in [
        (json!({"type": "object", "properties": {"name": text}}), "self == oldSelf"),
        (json!({"x-kubernetes-int-or-string": true}), "type(self) == string ? self.matches('^[0-9]+%$') : self == oldSelf"),
        (json!({"type": "object", "additionalProperties": text}), "self.all(key, !key.contains('*'))"),
        (json!({"type": "array", "items": duration}), "sets.contains(self, ['1s'])"),
    ] {
        assert_eq!(errors(schema, json!({"rule": rule}), Value::Null).0, "", "{rule}");
    }
}

#[test]
fn stored_rule_that_is_now_refused_stays_in_force() {
    for (rule, reason) in [("[self, 'a'].join('-') == 'a-a'", "exceeds budget"), ("self.matches('(?x) a')", "invalid matches argument")] {
        let (definition, object) = errors(string(5), json!({"rule": rule, "message": "not a"}), json!("b"));
        assert!(definition.contains(reason), "{definition}");
        assert_eq!(object, "spec: Invalid value: \"b\": not a");
        assert_eq!(errors(string(5), json!({"rule": rule}), json!("a")).1, "");
    }
}

#[test]
fn values_have_the_types_of_their_schema() {
    let schema = json!({"type": "object", "properties": {
        "namespace": string(5),
        "unset": {"type": "string", "nullable": true},
        "keep": {"type": "string", "format": "duration"},
        "until": {"type": "string", "format": "date-time"},
    }});
    let message = "'%s %s %s %d'.format([self.namespace, has(self.unset), self.keep, self.until.getFullYear()])";
    let spec = json!({"namespace": "n", "unset": null, "keep": "7d", "until": "9999-12-31T23:59:59Z"});
    let found = errors(schema, json!({"rule": "false", "messageExpression": message}), spec);
    assert_eq!(found, (String::new(), "spec: Invalid value: n false 604800s 9999".to_owned()));
}

#[test]
fn errors_show_map_keys_in_brackets() {
    let values = json!({"type": "integer", "x-kubernetes-validations": [{"rule": "1 / self > 0", "message": "must be 1"}]});
    let rule = json!({"rule": "false", "fieldPath": "['a.b']", "reason": "FieldValueRequired", "message": "missing"});
    assert_eq!(
        errors(json!({"type": "object", "additionalProperties": values}), rule, json!({"k": 0})).1,
        "[spec.[a.b]: Required value: missing, spec[k]: Invalid value: \"integer\": division by zero evaluating rule: must be 1]"
    );
}

#[test]
fn rule_over_the_cost_limit_of_one_call_is_cancelled() {
    let outcome = |length: usize| errors(string(20_000), json!({"rule": "self.contains(self)"}), json!("a".repeat(length))).1;
    assert_eq!(outcome(9_990), "");
    assert!(outcome(10_000).ends_with("no further validation rules will be run due to call cost exceeds limit for rule: self.contains(self)"));
}

#[test]
fn long_messages_are_limited_without_hiding_an_error() {
    let item = json!({"type": "integer", "x-kubernetes-validations": [{"rule": "self > 0", "message": "m".repeat(100_000)}]});
    let schema = json!({"type": "object", "properties": {"list": {"type": "array", "items": item}, "single": item}});
    let rules = compile(wheelhouse_schema::Minor::UNRECORDED, &schema, &Path::new("schema"), &mut ErrorList::new());
    let object = |single: i32| json!({"list": vec![0; 1000], "single": single});
    assert_eq!(rules.check(&object(1), None).errors.len(), 11);
    let update = rules.check(&object(0), Some(&object(1)));
    assert_eq!((update.warnings.len(), update.errors.len()), (11, 1));
}
