//! Table tests of defaults, validation and warnings.
//!
//! Each line of a file in `testdata` is one request, written as JSON merge patches on the kind's object in `objects.json`. The expected values
//! are answers of kube-apiserver 1.34.3. Cases marked `"recorded": false` follow the source of 1.36 or concern objects stored by older releases.

mod controllers;
mod minors;
mod refusals;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};
use wheelhouse_meta::patch::merge_value;

use crate::kind::Prepared;
use crate::{Profile, Registry, RequestContext};

#[derive(Default, Deserialize)]
#[serde(default)]
struct Case {
    name: String,
    kind: String,
    create: Option<Value>,
    /// Applied to the created object without validation.
    stored: Option<Value>,
    /// A merge patch that removes defaults from the stored object, if the older release did not set them.
    undefaulted: Option<Value>,
    update: Option<Value>,
    subresource: String,
    /// A trailing `…` matches the rest of a message.
    errors: Vec<String>,
    warnings: Vec<String>,
    /// Expected values of the result, by JSON pointer.
    fields: BTreeMap<String, Value>,
}

fn read(file: &str) -> String {
    std::fs::read_to_string(format!("{}/src/rule_tests/testdata/{file}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn object(kind: &str) -> Value {
    let mut objects: Value = serde_json::from_str(&read("objects.json")).unwrap();
    let mut object = objects[kind].take();
    merge_value(&mut object, json!({"kind": kind, "metadata": {"name": "x", "namespace": "a", "uid": "u", "generation": 1}}));
    object
}

/// Returns the resulting object and the verdict on the case's last request.
fn send(registry: &Registry, case: &Case) -> (Value, Prepared) {
    let mut object = object(&case.kind);
    merge_value(&mut object, case.create.clone().unwrap_or(json!({})));
    let api_version = object["apiVersion"].as_str().unwrap().to_owned();
    let (group, version) = api_version.split_once('/').unwrap_or(("", &api_version));
    let entry = registry.kind(group, version, &case.kind).unwrap();
    let kind = entry.kind().unwrap();
    let cx = RequestContext { group, version, ..RequestContext::default() };
    match entry.other_version() {
        Some(other) => (other.to_stored)(&mut object),
        None => kind.default(&mut object),
    }
    let mut prepared = kind.prepare_write(&mut object, None, &cx);
    if let Some(update) = &case.update {
        assert_eq!(prepared.verdict.errors.aggregate(), "", "{}", case.name);
        merge_value(&mut object, case.stored.clone().unwrap_or(json!({})));
        kind.default(&mut object);
        merge_value(&mut object, case.undefaulted.clone().unwrap_or(json!({})));
        let old = object.clone();
        merge_value(&mut object, update.clone());
        kind.default(&mut object);
        prepared = kind.prepare_write(&mut object, Some(&old), &RequestContext { subresource: &case.subresource, ..cx });
        if kind.spec_changed(&object, &old) {
            object["metadata"]["generation"] = json!(2);
        }
    }
    (object, prepared)
}

/// Returns what the request produced if that is not what the case expects.
fn mismatch(case: &Case, (object, Prepared { verdict, .. }): &(Value, Prepared)) -> Option<String> {
    let mut errors: Vec<String> = verdict.errors.iter().map(ToString::to_string).collect();
    errors.sort();
    errors.dedup();
    let same = |(got, expected): (&String, &String)| expected.strip_suffix('…').map_or(got == expected, |prefix| got.starts_with(prefix));
    let fields: BTreeMap<_, _> = case.fields.keys().map(|pointer| (pointer.clone(), object.pointer(pointer).cloned().unwrap_or_default())).collect();
    let errors_match = errors.len() == case.errors.len() && errors.iter().zip(&case.errors).all(same);
    let passed = errors_match && verdict.warnings == case.warnings && fields == case.fields;
    (!passed).then(|| json!({"name": case.name, "errors": errors, "warnings": verdict.warnings, "fields": fields}).to_string())
}

fn run(file: &str) {
    let registry = Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED);
    let cases: Vec<Case> = read(file).lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(!cases.is_empty());
    let failures: Vec<String> = cases.iter().filter_map(|case| mismatch(case, &send(&registry, case))).collect();
    assert!(failures.is_empty(), "unexpected results in {file}:\n{}", failures.join("\n"));
}

#[test]
fn warnings_match_kubernetes() {
    run("warnings.jsonl");
}

#[test]
fn quantities_are_rounded_and_compared_by_value() {
    run("quantities.jsonl");
}

#[test]
fn networking_rules_match_kubernetes() {
    run("networking.jsonl");
}

#[test]
fn storage_rules_match_kubernetes() {
    run("storage.jsonl");
}

#[test]
fn node_policy_device_and_certificate_rules_match_kubernetes() {
    run("cluster.jsonl");
}

#[test]
fn pod_rules_match_kubernetes() {
    run("pods.jsonl");
}

#[test]
fn workload_event_and_ingress_rules_match_kubernetes() {
    run("workloads.jsonl");
}

#[test]
fn objects_stored_by_older_releases_can_be_updated() {
    run("upgrade.jsonl");
}
