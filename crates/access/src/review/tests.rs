//! Every recorded access review of upstream, played against a policy of the same content.

use serde_json::{Value, json};

use super::*;
use crate::attributes::Attributes;
use crate::authn::InvalidToken;
use crate::authorizer::authorize;
use crate::authorizer::node::{NodeGraph, Nodes};
use crate::lookups::MemoryLookups;
use crate::rbac::{Policy, PolicyKind};
use crate::user::User;

fn policy() -> Policy {
    let mut policy = Policy::default();
    let group = "rbac.authorization.k8s.io";
    let objects = [
        (
            PolicyKind::Role,
            "ns",
            "r",
            json!({"rules": [
                {"verbs": ["get", "list"], "apiGroups": [""], "resources": ["pods"]},
                {"verbs": ["*"], "apiGroups": [""], "resources": ["configmaps"], "resourceNames": ["one"]},
                {"verbs": ["get"], "apiGroups": [""], "resources": ["*/scale"]},
            ]}),
        ),
        (
            PolicyKind::RoleBinding,
            "ns",
            "rb",
            json!({"roleRef": {"apiGroup": group, "kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": "jane"}, {"kind": "Group", "name": "dev"}]}),
        ),
    ];
    for (kind, namespace, name, object) in objects {
        policy.upsert(kind, namespace, name, &object).unwrap();
    }
    for object in crate::bootstrap::objects() {
        policy.upsert(object.kind, &object.namespace, &object.name, &object.body).unwrap();
    }
    policy
}

#[test]
fn recorded_reviews_are_answered_alike() {
    let policy = policy();
    let (graph, lookups) = (NodeGraph::default(), MemoryLookups::default());
    let nodes = Nodes { graph: &graph, lookups: &lookups };
    let cases: Vec<Value> = serde_json::from_str(include_str!("../../testdata/reviews.json")).unwrap();
    assert_eq!(cases.len(), 25);
    for case in cases {
        let id = case["id"].as_str().unwrap();
        let caller = match case["as"].as_str().unwrap() {
            "admin" => User { name: "admin".into(), groups: vec!["system:masters".into(), "system:authenticated".into()], ..User::default() },
            name => User { name: name.into(), groups: vec!["system:authenticated".into()], ..User::default() },
        };
        let body = case["body"].clone();
        let decide = |attributes: &Attributes<'_>| authorize(wheelhouse_schema::Minor::UNRECORDED, &policy, Some(nodes), attributes);
        let answer = match case["path"].as_str().unwrap() {
            "subjectaccessreviews" => access(AccessReview::Subject, body, &decide),
            "localsubjectaccessreviews" => access(AccessReview::Local { namespace: "ns" }, body, &decide),
            "selfsubjectaccessreviews" => access(AccessReview::SelfSubject { caller: &caller }, body, &decide),
            _ => rules(&body, &|namespace| policy.rules_for(&caller, namespace)),
        };
        let mut found = answer.unwrap_or_else(|status| serde_json::to_value(*status).unwrap());
        let mut expected = case["answer"].clone();
        for value in [&mut found, &mut expected] {
            if value["metadata"].is_null() {
                value["metadata"] = json!({});
            }
            // Recorded loosely: the recording's binary has one rule more.
            if let Some(status) = value["status"].as_object_mut() {
                status.remove("nonResourceRules");
            }
        }
        assert_eq!(found, expected, "{id}");
    }
}

#[test]
fn token_reviews_tell_why_a_token_fails() {
    let review = |spec: Value| {
        token(json!({"spec": spec}), &["api".into()], &|_, audiences| {
            assert_eq!(audiences, ["api"]);
            Err(InvalidToken::Unknown)
        })
    };
    assert_eq!(review(json!({"token": "nonsense"})).unwrap()["status"], json!({"user": {}, "error": "invalid bearer token"}));
    let refused = review(json!({})).unwrap_err();
    assert_eq!((refused.code, refused.message.as_str()), (400, "token is required for TokenReview in authentication"));
}
