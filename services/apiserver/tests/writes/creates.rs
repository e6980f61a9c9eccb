//! Preconditions of a create, by POST, PUT and apply.

use wheelhouse_client::Identity;

use super::*;

const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/default/leases/a";

#[tokio::test]
async fn post_accepts_a_resource_version_only_in_a_dry_run() {
    let h = Harness::start().await;
    let map = json!({"metadata": {"name": "a", "resourceVersion": "7"}});
    assert_eq!(h.post(&format!("{MAPS}?dryRun=All"), &map).await.expect(201)["metadata"]["resourceVersion"], "7");
    h.post(MAPS, &map).await.expect_error(500, "resourceVersion should not be set on objects to be created");
}

#[tokio::test]
async fn put_of_a_deleted_object_conflicts_only_on_its_uid() {
    let h = Harness::start().await;
    let mut lease = h.put(LEASE, &named("a")).await.expect(201);
    h.delete(LEASE).await.expect(200);
    h.put(LEASE, &lease).await.expect_error(409, "Precondition failed: UID in precondition");
    lease["metadata"]["uid"].take();
    assert_ne!(h.put(LEASE, &lease).await.expect(201)["metadata"]["resourceVersion"], lease["metadata"]["resourceVersion"]);
}

#[tokio::test]
async fn creating_a_terminating_object_says_that_it_is_being_deleted() {
    let h = Harness::start().await;
    h.post("/api/v1/namespaces", &named("a")).await.expect(201);
    assert_eq!(h.post("/api/v1/namespaces", &named("a")).await.body["message"], "namespaces \"a\" already exists");
    h.delete("/api/v1/namespaces/a").await.expect(200);
    h.post("/api/v1/namespaces", &named("a")).await.expect_error(409, "object is being deleted: namespaces \"a\" already exists");
}

#[tokio::test]
async fn put_and_apply_need_the_create_permission_to_create() {
    let h = Harness::start().await;
    let rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
    let role = json!({"metadata": {"name": "r"}, "rules": [{"apiGroups": ["*"], "resources": ["leases"], "verbs": ["update", "patch"]}]});
    h.post(&format!("{rbac}/roles"), &role).await.expect(201);
    let binding = json!({"metadata": {"name": "r"}, "roleRef": {"kind": "Role", "name": "r"}, "subjects": [{"kind": "User", "name": "ann"}]});
    h.post(&format!("{rbac}/rolebindings"), &binding).await.expect(201);
    let write = async |method: &str, content_type: &str| {
        let body = b"{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: a}}";
        let user = Some(Identity { user: "ann".into(), groups: Vec::new() });
        h.call(method, &format!("{LEASE}?fieldManager=test"), Options { content_type, body, user, ..Options::default() }).await
    };
    write("PUT", YAML).await.expect_error(403, r#"User "ann" cannot create resource "leases""#);
    write("PATCH", APPLY).await.expect_error(403, r#"User "ann" cannot create resource "leases""#);
    h.put(LEASE, &named("a")).await.expect(201);
    write("PATCH", APPLY).await.expect(200);
}

#[tokio::test]
async fn validating_admission_precedes_the_check_of_the_resource_version() {
    let h = Harness::for_pods().await;
    h.merge(CORE, &json!({"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})).await.expect(200);
    let mut pod = pod("a", "1Mi");
    pod["metadata"]["resourceVersion"] = json!("7");
    h.post(PODS, &pod).await.expect_error(403, "violates PodSecurity");
}

#[tokio::test]
async fn a_token_request_with_another_uid_conflicts() {
    let h = Harness::start().await;
    let account = h.post(&format!("{CORE}/serviceaccounts"), &named("a")).await.expect(201);
    let path = format!("{CORE}/serviceaccounts/a/token");
    h.post(&path, &json!({"metadata": {"uid": account["metadata"]["uid"]}})).await.expect(201);
    h.post(&path, &json!({"metadata": {"uid": "old"}})).await.expect_error(409, "the UID in the token request (old) does not match");
}
