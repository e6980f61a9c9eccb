//! Against recorded answers (`testdata/admission_policies.json`).

use serde::Deserialize;
use serde_json::json;
use wheelhouse_base::Timestamp;

use super::*;
use crate::admission::server::Alone;
use crate::admission::{Notes, Operation};
use crate::attributes::{Attributes, Target};
use crate::lookups::MemoryLookups;
use crate::user::User;

#[derive(Deserialize)]
struct Recording {
    name: String,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Step {
    /// Something that is there from then on.
    Stored { store: Value, resource: String, group: String },
    /// A ConfigMap that is created, and what came of it.
    Created {
        id: String,
        body: Value,
        status: u16,
        warnings: Vec<String>,
        message: Option<String>,
        #[serde(default)]
        metadata: Value,
    },
}

fn create(object: &Value, namespace: &str, world: &MemoryLookups) -> (Result<Value, (u16, String)>, Notes) {
    let user = User::default();
    let target = Target::Resource { group: "", version: "v1", resource: "configmaps", subresource: "", namespace, name: "" };
    let attributes = Attributes::new(&user, "create", target);
    let request = Request {
        attributes: &attributes,
        operation: Operation::Create,
        old: None,
        dry_run: false,
        now: Timestamp::default(),
        seed: 1,
        server: &Alone,
    };
    let (mut object, mut notes) = (object.clone(), Notes::default());
    let admitted = mutate(&request, &mut object, world).and_then(|()| validate(&request, Some(&object), world, &mut notes));
    (admitted.map(|()| object).map_err(|status| (status.code, status.message.clone())), notes)
}

#[test]
fn recorded_writes_are_judged_and_changed_alike() {
    let recordings: Vec<Recording> = serde_json::from_str(include_str!("../../../testdata/admission_policies.json")).unwrap();
    for recording in recordings {
        let namespace = format!("g-{}", recording.name);
        let labels = json!({"kubernetes.io/metadata.name": namespace});
        let mut world = MemoryLookups::default().with("", "namespaces", json!({"metadata": {"name": namespace, "labels": labels}}));
        for step in recording.steps {
            match step {
                Step::Stored { mut store, resource, group } => {
                    if group.is_empty() {
                        store["metadata"]["namespace"] = namespace.as_str().into();
                    }
                    world = world.with(&group, &resource, store);
                }
                Step::Created { id, body, status, warnings, message, metadata } => {
                    let place = format!("{namespace}/{id}");
                    let (answer, notes) = create(&body, &namespace, &world);
                    assert_eq!(answer.as_ref().err().cloned(), message.map(|message| (status, message)), "{place}");
                    if let Ok(object) = answer {
                        assert_eq!(notes.warnings, warnings, "{place}");
                        assert_eq!(
                            (&object["metadata"]["labels"], &object["metadata"]["annotations"]),
                            (&metadata["labels"], &metadata["annotations"]),
                            "{place}"
                        );
                    }
                }
            }
        }
    }
}

#[test]
fn other_requests_are_left_alone_and_a_broken_policy_fails_as_it_says() {
    let policy = |rule: Value, expression: &str, failure: &str| {
        json!({"metadata": {"name": "p"}, "spec": {
            "failurePolicy": failure, "matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": expression}],
        }})
    };
    let binding = json!({"metadata": {"name": "b"}, "spec": {"policyName": "p", "validationActions": ["Deny"]}});
    let rule =
        |resource: &str, operation: &str| json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": [operation], "resources": [resource]});
    let refused = |policy: Value| {
        let world = MemoryLookups::default().with(GROUP, "validatingadmissionpolicies", policy).with(
            GROUP,
            "validatingadmissionpolicybindings",
            binding.clone(),
        );
        create(&json!({"metadata": {"name": "x"}}), "ns", &world).0.err()
    };
    assert!(refused(policy(rule("configmaps", "*"), "false", "Fail")).is_some());
    assert_eq!(refused(policy(rule("configmaps", "UPDATE"), "false", "Fail")), None);
    assert_eq!(refused(policy(rule("configmaps/status", "*"), "false", "Fail")), None);
    assert_eq!(refused(policy(rule("secrets", "*"), "false", "Fail")), None);
    assert!(
        refused(policy(rule("*", "*"), "this is no expression", "Fail"))
            .is_some_and(|(code, message)| code == 422 && message.contains("compilation error"))
    );
    assert_eq!(refused(policy(rule("*", "*"), "this is no expression", "Ignore")), None);
}

/// A policy `p` for ConfigMaps and its binding `b`. `family` is `validating` or `mutating`.
fn world_with(family: &str, mut spec: Value, param_ref: Value) -> MemoryLookups {
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"], "scope": "*"});
    spec["matchConstraints"] = json!({"resourceRules": [rule], "namespaceSelector": {}, "objectSelector": {}});
    let binding = json!({"metadata": {"name": "b"}, "spec": {"policyName": "p", "validationActions": ["Deny"], "paramRef": param_ref}});
    MemoryLookups::default()
        .with("", "namespaces", json!({"metadata": {"name": "n"}}))
        .with(GROUP, &format!("{family}admissionpolicies"), json!({"metadata": {"name": "p"}, "spec": spec}))
        .with(GROUP, &format!("{family}admissionpolicybindings"), binding)
}

fn admit(world: &MemoryLookups) -> Result<Value, String> {
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"a": "1"}});
    create(&object, "n", world).0.map_err(|(_, message)| message)
}

#[test]
fn unknown_param_kind_is_named_unless_failures_are_ignored() {
    let cause = "denied request: failed to configure policy: failed to find resource referenced by paramKind: 'nope.example.org/v1, Kind=Nope'";
    for (family, subject) in [("validating", "configmaps \"c\" is forbidden: ValidatingAdmissionPolicy 'p'"), ("mutating", "policy \"p\"")] {
        let outcome = |failure_policy: &str| {
            let spec = json!({"paramKind": {"apiVersion": "nope.example.org/v1", "kind": "Nope"}, "failurePolicy": failure_policy});
            admit(&world_with(family, spec, json!({"name": "x", "parameterNotFoundAction": "Deny"})))
        };
        assert_eq!(outcome("Fail"), Err(format!("{subject} {cause}")));
        assert!(outcome("Ignore").is_ok());
    }
}

#[test]
fn policy_uses_optionals_format_and_selected_cluster_scoped_params() {
    let spec = json!({
        "paramKind": {"apiVersion": "v1", "kind": "Namespace"},
        "matchConditions": [{"name": "unlabelled", "expression": "object.metadata.?labels['app'].orValue('') == ''"}],
        "variables": [{"name": "pairs", "expression": "object.data.transformList(k, v, k + v)"}],
        "validations": [{"expression": "variables.pairs == []", "messageExpression": "'%s in %s'.format([variables.pairs, params.metadata.name])"}],
    });
    let message = admit(&world_with("validating", spec, json!({"selector": {}}))).unwrap_err();
    assert!(message.ends_with("denied request: [\"a1\"] in n"), "{message}");
}

#[test]
fn failed_test_operation_skips_the_patch() {
    for (tested, expected) in [("1", json!({})), ("2", json!({"a": "1"}))] {
        let expression = format!("[JSONPatch{{op: 'test', path: '/data/a', value: '{tested}'}}, JSONPatch{{op: 'remove', path: '/data/a'}}]");
        let spec = json!({"mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}]});
        assert_eq!(admit(&world_with("mutating", spec, Value::Null)).unwrap()["data"], expected);
    }
}
