use super::*;
use crate::kind::{Kind, Typed};

/// A defaulted definition with two equal versions, whose `spec` has the schema `props`.
fn definition(props: Value) -> Value {
    let schema = json!({"openAPIV3Schema": {"type": "object", "properties": {"spec": props}}});
    let columns = json!([{"name": "C", "type": "string", "jsonPath": ".status.conditions[*].type"}]);
    let version = |name| json!({"name": name, "served": true, "storage": name == "v1", "schema": schema, "additionalPrinterColumns": columns});
    let names = json!({"plural": "things", "kind": "Thing"});
    let mut definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "things.example.com"},
        "spec": {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version("v1"), version("v2")]},
    });
    DetachedSchemas::of(Minor::UNRECORDED).default(&mut definition);
    definition
}

fn create(props: Value) -> Verdict {
    DetachedSchemas::of(Minor::UNRECORDED).prepare_create(&mut definition(props), &RequestContext::default())
}

fn update(old: &Value, new: Value) -> Verdict {
    DetachedSchemas::of(Minor::UNRECORDED).prepare_update(&mut definition(new), &definition(old.clone()), &RequestContext::default())
}

#[test]
fn schemas_that_kubernetes_accepts_are_accepted() {
    for props in [
        json!({"type": "string", "pattern": r"^{{[\w-.]{1,512}}}$"}),
        json!({"type": "string", "x-kubernetes-int-or-string": true}),
        json!({"x-kubernetes-int-or-string": true, "allOf": [{"anyOf": [{"type": "integer"}, {"type": "string"}]}]}),
        json!({"type": "object", "additionalProperties": false}),
        json!({"type": "object", "additionalProperties": true, "properties": {"a": {"type": "string"}}}),
        json!({"type": "integer", "default": 1.0}),
    ] {
        assert_eq!(create(props).errors.aggregate(), "");
    }
}

#[test]
fn invalid_schema_of_all_versions_is_reported_once() {
    for (props, expected) in [
        (
            json!({"type": "string", "not": {"pattern": "("}}),
            "not.pattern: Invalid value: \"(\": must be a valid regular expression, but isn't: error parsing regexp: missing closing ): `(`",
        ),
        (json!({"type": "string", "anyOf": [{"nullable": true}]}), "anyOf[0].nullable: Forbidden: must be false to be structural"),
        (json!({"type": "object", "default": {"a": 1}}), "default: Invalid value: {\"a\":1}: must not have unknown fields"),
        (
            json!({"type": "string", "x-kubernetes-map-type": "atomic"}),
            "type: Invalid value: \"string\": must be object if x-kubernetes-map-type is specified",
        ),
        (json!({"$ref": "#/a"}), "$ref: Forbidden: $ref is not supported"),
    ] {
        assert_eq!(create(props).errors.aggregate(), format!("spec.validation.openAPIV3Schema.properties[spec].{expected}"));
    }
}

#[test]
fn stored_definition_with_an_invalid_pattern_can_be_changed() {
    let stored = json!({"type": "string", "pattern": "(?x) a"});
    assert_eq!(create(stored.clone()).errors.len(), 1);
    assert_eq!(update(&stored, stored.clone()).errors.len(), 0);
    assert_eq!(update(&stored, json!({"type": "string", "pattern": "(?x) a", "maxLength": 5})).errors.len(), 0);
    assert_eq!(update(&stored, json!({"type": "string", "pattern": "(?x) b"})).errors.len(), 1);
    assert_eq!(update(&stored, json!({"type": "string", "pattern": "(?x) a", "default": "b"})).errors.len(), 1);
}

#[test]
fn new_unrecognized_format_gets_a_warning() {
    let bogus = json!({"type": "string", "format": "bogus"});
    assert_eq!(create(bogus.clone()).warnings, ["unrecognized format \"bogus\""]);
    assert!(create(json!({"type": "integer", "format": "int32"})).warnings.is_empty());
    assert!(update(&bogus, json!({"type": "array", "items": bogus})).warnings.is_empty());
    assert_eq!(update(&bogus, json!({"type": "string", "format": "int32"})).warnings, ["unrecognized format \"int32\""]);
}

#[test]
fn status_write_changes_labels_but_not_the_spec() {
    let old = definition(json!({"type": "string"}));
    let mut new = definition(json!({"type": "integer"}));
    new["metadata"]["labels"] = json!({"a": "b"});
    let verdict =
        DetachedSchemas::of(Minor::UNRECORDED).prepare_update(&mut new, &old, &RequestContext { subresource: "status", ..RequestContext::default() });
    assert!(verdict.errors.is_empty());
    assert_eq!(new["spec"], old["spec"]);
    assert_eq!(new["metadata"]["labels"], json!({"a": "b"}));
}

#[test]
fn detached_schemas_are_stored_as_the_typed_struct_stores_them() {
    let mut detached = definition(json!({"type": "array", "nullable": false, "items": {"type": "number", "maximum": 9.0, "enum": [], "title": ""}}));
    let mut typed = detached.clone();
    assert!(DetachedSchemas::of(Minor::UNRECORDED).prepare_create(&mut detached, &RequestContext::default()).errors.is_empty());
    assert!(
        Typed::<CustomResourceDefinitionKind>::of(wheelhouse_schema::Minor::UNRECORDED)
            .prepare_create(&mut typed, &RequestContext::default())
            .errors
            .is_empty()
    );
    assert_eq!(detached, typed);
}

/// Calls `check` with the verdict on a new definition in each minor, and with whether that minor has the gate.
fn in_each_minor(definition: &Value, gate: Gate, check: impl Fn(Verdict, bool)) {
    for minor in Minor::all() {
        check(DetachedSchemas::of(minor).prepare_create(&mut definition.clone(), &RequestContext::default()), minor.has(gate));
    }
}

#[test]
fn numeric_formats_count_only_with_their_gate() {
    let unknown = definition(json!({"type": "integer", "format": "uint8"}));
    in_each_minor(&unknown, Gate::CRDNumericFormats, |verdict, on| assert_eq!(verdict.warnings.len(), usize::from(on)));
    let too_large = definition(json!({"type": "integer", "format": "int32", "default": 1_u64 << 31}));
    in_each_minor(&too_large, Gate::CRDNumericFormats, |verdict, on| assert_eq!(verdict.errors.is_empty(), !on));
}

#[test]
fn a_set_of_objects_gets_a_warning_with_its_gate() {
    let set = definition(json!({"type": "array", "x-kubernetes-list-type": "set", "items": {"type": "object", "x-kubernetes-map-type": "atomic"}}));
    in_each_minor(&set, Gate::CRDSetItemsWarning, |verdict, on| assert_eq!(verdict.warnings.len(), usize::from(on)));
}

#[test]
fn a_rule_on_names_is_cheap_once_their_length_is_known() {
    let mut costly = definition(json!({"type": "string"}));
    for version in costly["spec"]["versions"].as_array_mut().unwrap() {
        version["schema"]["openAPIV3Schema"]["x-kubernetes-validations"] =
            json!([{"rule": "self.metadata.name.contains(self.metadata.generateName)"}]);
    }
    in_each_minor(&costly, Gate::CRDMetadataNameCost, |verdict, on| assert_eq!(verdict.errors.is_empty(), on, "{}", verdict.errors.aggregate()));
}

#[test]
fn status_and_columns_follow_the_minor() {
    for minor in Minor::all() {
        let kind = DetachedSchemas::of(minor);
        let mut old = definition(json!({"type": "string"}));
        kind.prepare_create(&mut old, &RequestContext::default());
        let mut new = old.clone();
        new["status"]["observedGeneration"] = json!(1);
        kind.prepare_update(&mut new, &old, &RequestContext { subresource: "status", ..RequestContext::default() });
        assert_eq!(new["status"]["observedGeneration"], 1, "{minor}");
        assert_eq!(kind.strategy().reset_fields_of(kind.info(), "status") == METADATA_AND_SPEC, !minor.has(Gate::StatusMetadataOwnership));
        let row = kind.row(&new, Timestamp::default());
        assert_eq!(row.len(), kind.columns().len());
        assert_eq!(row.get(1..3) == Some(&[json!("Cluster"), json!("v1(storage),v2")][..]), minor.has(Gate::CRDTableColumns));
    }
}
