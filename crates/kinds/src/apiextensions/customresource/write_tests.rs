//! Writes of custom objects, from defaulting to the verdict.

use serde_json::json;

use super::*;

/// A kind whose `spec` and `status` both have the schema `props`.
fn kind(props: Value) -> Arc<dyn Kind> {
    kind_in(Minor::UNRECORDED, props)
}

fn kind_in(minor: Minor, props: Value) -> Arc<dyn Kind> {
    let version = json!({
        "name": "v1", "served": true, "storage": true,
        "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}},
        "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": props, "status": props}}},
    });
    let names = json!({"plural": "things", "singular": "thing", "kind": "Thing"});
    let definition = json!({"spec": {"group": "example.com", "versions": [version]}, "status": {"acceptedNames": names}});
    let schema = Arc::new(VersionSchema::new(&definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"].to_string()));
    Arc::clone(entries_with_schemas(minor, &definition, &[schema], &Allowance::default())[0].kind().unwrap())
}

/// The stored `spec`, or the errors.
fn create(props: &Value, spec: Value) -> Result<Value, String> {
    let kind = kind(props.clone());
    let mut object = json!({"spec": spec});
    prune(&mut object, &kind.schema().unwrap());
    kind.default(&mut object);
    let errors = kind.prepare_create(&mut object, &RequestContext::default()).errors;
    if errors.is_empty() { Ok(object["spec"].take()) } else { Err(errors.aggregate()) }
}

fn fields_refused_by_update(props: &Value, old: &Value, new: Value) -> Vec<String> {
    let verdict = kind(props.clone()).prepare_update(&mut json!({"spec": new}), &json!({"spec": old}), &RequestContext::default());
    verdict.errors.into_iter().map(|error| error.field).collect()
}

#[test]
fn null_in_a_map_is_dropped_defaulted_or_kept() {
    for (values, expected) in [
        (json!({"type": "string"}), json!({})),
        (json!({"type": "string", "default": "d"}), json!({"a": "d"})),
        (json!({"type": "string", "nullable": true}), json!({"a": null})),
    ] {
        assert_eq!(create(&json!({"type": "object", "additionalProperties": values}), json!({"a": null})), Ok(expected));
    }
}

#[test]
fn values_must_fit_their_range_pattern_and_format() {
    for (props, valid, invalid, message) in [
        (json!({"type": "integer"}), json!(i64::MAX), json!(1u64 << 63), "must be of type integer: \"number\""),
        (json!({"x-kubernetes-int-or-string": true}), json!(i64::MIN), json!(u64::MAX), "must be of type integer,string"),
        (json!({"type": "integer", "format": "int32"}), json!(i32::MAX), json!(1u64 << 31), "must be of type integer with format int32"),
        (json!({"type": "number", "format": "float"}), json!(1e38), json!(1e39), "must be of type number with format float"),
        (json!({"type": "string", "pattern": r"^[\w-.]+$"}), json!("a-b.c"), json!("größe"), "should match"),
        (json!({"type": "string", "format": "duration"}), json!("7d"), json!("7"), "must be of type duration"),
        (json!({"type": "object", "additionalProperties": false}), json!({}), json!({"a": 1}), "spec.a in body is a forbidden property"),
        (json!({"x-kubernetes-preserve-unknown-fields": true}), json!({"replicas": 0}), json!({"replicas": -1}), "should be a non-negative integer"),
    ] {
        assert_eq!(create(&props, valid.clone()), Ok(valid));
        let errors = create(&props, invalid).unwrap_err();
        assert!(errors.contains(message), "{errors}");
    }
}

#[test]
fn stored_pattern_that_go_refuses_keeps_its_meaning() {
    let props = json!({"type": "string", "pattern": r"(?x) ^ \u0041 $"});
    assert_eq!(create(&props, json!("A")), Ok(json!("A")));
    assert!(create(&props, json!("B")).is_err());
}

#[test]
fn invalid_item_is_tolerated_only_if_it_can_be_shown_unchanged() {
    let item = json!({"type": "object", "properties": {"k": {"type": "string"}, "v": {"type": "integer", "maximum": 5}}});
    let atomic = json!({"type": "array", "items": item});
    let keyed = json!({"type": "array", "items": item, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["k"]});
    let old = json!([{"k": "a", "v": 9}]);
    assert!(fields_refused_by_update(&atomic, &old, old.clone()).is_empty());
    assert_eq!(fields_refused_by_update(&atomic, &old, json!([{"k": "a", "v": 9}, {"k": "b"}])), ["spec[0].v"]);
    assert!(fields_refused_by_update(&keyed, &old, json!([{"k": "b"}, {"k": "a", "v": 9}])).is_empty());
    assert_eq!(fields_refused_by_update(&keyed, &old, json!([{"k": "b", "v": 9}])), ["spec[0].v"]);
}

#[test]
fn changed_value_is_refused_even_if_its_error_stays_the_same() {
    assert_eq!(fields_refused_by_update(&json!({"type": "string", "maxLength": 1}), &json!("ab"), json!("cd")), ["spec"]);
    assert_eq!(fields_refused_by_update(&json!({"type": "object", "required": ["a"]}), &json!({"b": 1}), json!({"b": 2})), ["spec.a"]);
}

#[test]
fn duplicates_are_tolerated_in_an_object_that_has_one() {
    let set = json!({"type": "array", "items": {"type": "integer"}, "x-kubernetes-list-type": "set"});
    assert_eq!(fields_refused_by_update(&set, &json!([1]), json!([2, 2, 2])), ["spec[1]"]);
    assert!(fields_refused_by_update(&set, &json!([1, 1]), json!([2, 2, 2])).is_empty());
}

#[test]
fn status_write_validates_the_status_as_its_own_root() {
    let kind = kind(json!({"type": "object", "properties": {"n": {"type": "integer", "maximum": 5}}}));
    let cx = RequestContext { subresource: "status", ..RequestContext::default() };
    let verdict = kind.prepare_update(&mut json!({"status": {"n": 6}}), &json!({"spec": {"n": 7}}), &cx);
    assert_eq!(verdict.errors.aggregate(), "status.n: Invalid value: 6: n in body should be less than or equal to 5");
}

#[test]
fn embedded_resource_keeps_its_metadata_and_has_it_validated() {
    let props = json!({"type": "object", "x-kubernetes-embedded-resource": true, "properties": {"metadata": {"type": "object"}}});
    let pod = |name: &str| json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}});
    assert_eq!(create(&props, pod("a")), Ok(pod("a")));
    assert_eq!(create(&props, pod("a/b")).unwrap_err(), "spec.metadata.name: Invalid value: \"a/b\": may not contain '/'");
}

#[test]
fn list_that_preserves_unknown_fields_preserves_those_of_its_items() {
    let props = json!({"type": "array", "x-kubernetes-preserve-unknown-fields": true, "items": {"type": "object"}});
    assert_eq!(create(&props, json!([{"a": 1}])), Ok(json!([{"a": 1}])));
}

#[test]
fn added_finalizer_without_a_domain_gets_a_warning() {
    let mut new = json!({"metadata": {"finalizers": ["old", "new", "orphan", "example.com/a"]}});
    let verdict = kind(json!({})).prepare_update(&mut new, &json!({"metadata": {"finalizers": ["old"]}}), &RequestContext::default());
    let advice = "prefer a domain-qualified finalizer name to avoid accidental conflicts with other finalizer writers";
    assert_eq!(verdict.warnings, [format!("metadata.finalizers: \"new\": {advice}")]);
}

#[test]
fn the_range_of_a_format_and_the_owner_of_metadata_follow_the_minor() {
    const GATE: Gate = Gate::CRDNumericFormats;
    for minor in Minor::all() {
        let kind = kind_in(minor, json!({"type": "object", "properties": {"count": {"type": "integer", "format": "int32"}}}));
        let create =
            |count: Value| kind.prepare_write(&mut json!({"metadata": {"name": "a"}, "spec": {"count": count}}), None, &RequestContext::default());
        let Prepared { verdict, refused_next } = create(json!(1_u64 << 31));
        assert_eq!(verdict.errors.len(), usize::from(minor.has(GATE)));
        assert_eq!(refused_next, Vec::from_iter((!minor.has(GATE)).then_some(GATE)));
        let fraction = create(json!(1.5)).verdict.errors;
        assert_eq!((fraction.is_empty(), fraction.aggregate().contains("Checked value")), (false, minor.has(GATE)));
        assert_eq!(kind.strategy().reset_fields_of(kind.info(), "status") == strategy::METADATA_AND_SPEC, minor.has(Gate::StatusMetadataOwnership));
    }
}

#[test]
fn a_status_write_keeps_only_its_status_and_its_managed_fields() {
    let old = json!({"metadata": {"name": "a", "labels": {"k": "v"}, "managedFields": [{"manager": "old"}]}, "spec": {"n": 1}});
    let mut new = json!({"metadata": {"name": "a", "finalizers": ["f"], "managedFields": [{"manager": "new"}]}, "other": 1, "status": {"n": 2}});
    let mut expected = old.clone();
    expected["status"] = new["status"].clone();
    expected["metadata"]["managedFields"] = new["metadata"]["managedFields"].clone();
    kind(json!({"type": "object"})).prepare_update(&mut new, &old, &RequestContext { subresource: "status", ..RequestContext::default() });
    assert_eq!(new, expected);
}
