//! Roles, impersonation and admission follow a cluster through an upgrade and a rollback.

#![allow(clippy::unwrap_used, reason = "test helpers")]

use bytes::Bytes;
use http_body_util::Full;
use serde_json::{Value, json};
use wheelhouse_apiserver::Origin;
use wheelhouse_client::Identity;
use wheelhouse_schema::Minor;

use crate::common::Harness;

const RBAC: &str = "/apis/rbac.authorization.k8s.io/v1";
const MAPS: &str = "/api/v1/namespaces/default/configmaps";

pub fn minor(number: u32) -> Minor {
    Minor::from_number(number).unwrap()
}

/// Binds a new ClusterRole to a user.
pub async fn grant(h: &Harness, user: &str, rules: Value) {
    let role = h.post(&format!("{RBAC}/clusterroles"), &json!({"metadata": {"generateName": "test-"}, "rules": rules})).await.expect(201);
    let name = &role["metadata"]["name"];
    let binding = json!({
        "metadata": {"name": name},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": name},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": user}],
    });
    h.post(&format!("{RBAC}/clusterrolebindings"), &binding).await.expect(201);
}

async fn may(h: &Harness, user: &Identity, verb: &str, group: &str, resource: &str) -> bool {
    let spec = json!({"user": user.user, "groups": user.groups, "resourceAttributes": {"verb": verb, "group": group, "resource": resource}});
    h.post("/apis/authorization.k8s.io/v1/subjectaccessreviews", &json!({"spec": spec})).await.expect(201)["status"]["allowed"] == true
}

#[tokio::test]
async fn an_upgrade_adds_roles_that_stay_after_a_rollback() {
    let h = Harness::of(minor(35)).await;
    let (scheduler, account) = (Identity::component("system:kube-scheduler"), Identity::service_account("any"));
    let eviction = format!("{RBAC}/clusterroles/system:controller:device-taint-eviction-controller");
    for (number, expected) in [(35, [false, false]), (36, [true, false]), (37, [true, true]), (36, [true, true])] {
        if h.server.minor().unwrap() != minor(number) {
            h.switch(minor(number)).await;
        }
        let creates_claims = may(&h, &scheduler, "create", "resource.k8s.io", "resourceclaims").await;
        let reads_bundles = may(&h, &account, "list", "certificates.k8s.io", "clustertrustbundles").await;
        assert_eq!([creates_claims, reads_bundles], expected, "1.{number}");
        assert_eq!(h.get(&eviction).await.code == 200, creates_claims, "1.{number}");
    }
}

#[tokio::test]
async fn a_node_uses_the_certificate_kinds_only_in_1_37() {
    let h = Harness::of(minor(36)).await;
    let node = Identity { user: "system:node:n1".into(), groups: vec!["system:nodes".into()] };
    for (number, expected) in [(37, true), (36, false)] {
        h.switch(minor(number)).await;
        assert_eq!(may(&h, &node, "list", "certificates.k8s.io", "clustertrustbundles").await, expected);
        assert_eq!(may(&h, &node, "create", "certificates.k8s.io", "podcertificaterequests").await, expected);
    }
}

#[tokio::test]
async fn constrained_impersonation_needs_1_36() {
    let h = Harness::of(minor(35)).await;
    let list = |verb: &str| json!({"verbs": [verb], "apiGroups": [""], "resources": ["configmaps"]});
    let become_user = json!({"verbs": ["impersonate:user-info"], "apiGroups": ["authentication.k8s.io"], "resources": ["users"]});
    grant(&h, "reader", json!([list("list")])).await;
    grant(&h, "constrained", json!([become_user, list("impersonate-on:user-info:list")])).await;
    grant(&h, "legacy", json!([{"verbs": ["impersonate"], "apiGroups": [""], "resources": ["users"]}])).await;
    for (number, expected) in [(36, [200, 200]), (35, [403, 200])] {
        h.switch(minor(number)).await;
        for (user, code) in ["constrained", "legacy"].into_iter().zip(expected) {
            let request = http::Request::get(MAPS).header("impersonate-user", "reader").extension(Identity::component(user));
            let response = Box::pin(h.server.handle(Origin::InProcess, request.body(Full::new(Bytes::new())).unwrap())).await;
            assert_eq!(response.status().as_u16(), code, "{user} in 1.{number}");
        }
    }
}

#[tokio::test]
async fn a_mutating_policy_that_is_still_stored_does_nothing_in_1_35() {
    const GROUP: &str = "/apis/admissionregistration.k8s.io/v1";
    let h = Harness::of(minor(35)).await;
    h.switch(minor(36)).await;
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]});
    let expression = "Object{metadata: Object.metadata{labels: {'mutated': 'yes'}}}";
    let spec = json!({
        "matchConstraints": {"resourceRules": [rule]}, "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}],
    });
    h.post(&format!("{GROUP}/mutatingadmissionpolicies"), &json!({"metadata": {"name": "label"}, "spec": spec})).await.expect(201);
    let binding = json!({"metadata": {"name": "label"}, "spec": {"policyName": "label"}});
    h.post(&format!("{GROUP}/mutatingadmissionpolicybindings"), &binding).await.expect(201);
    let map = json!({"metadata": {"generateName": "map-"}});
    assert_eq!(h.post(MAPS, &map).await.expect(201)["metadata"]["labels"], json!({"mutated": "yes"}));

    h.switch(minor(35)).await;
    assert!(h.store.snapshot().get(b"/registry/admissionregistration.k8s.io/mutatingadmissionpolicies/label").is_some());
    assert_eq!(h.post(MAPS, &map).await.expect(201)["metadata"]["labels"], Value::Null);
}
