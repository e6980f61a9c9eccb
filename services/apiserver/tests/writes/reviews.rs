//! Access reviews are prepared like any other created object.

use super::*;

async fn local_review(h: &Harness, mut attributes: Value) -> Answer {
    attributes["namespace"] = json!("default");
    let review = json!({"metadata": {"uid": "ignored"}, "spec": {"user": "ann", "resourceAttributes": attributes}});
    h.post("/apis/authorization.k8s.io/v1/namespaces/default/localsubjectaccessreviews", &review).await
}

#[tokio::test]
async fn a_local_review_takes_its_namespace_from_the_path() {
    let review = local_review(&Harness::start().await, json!({"verb": "get", "resource": "pods"})).await.expect(201);
    assert_eq!(review["metadata"]["namespace"], "default");
    assert_eq!(review["status"], json!({"allowed": false}));
}

#[tokio::test]
async fn invalid_selectors_are_refused_and_unknown_ones_reported() {
    let h = Harness::start().await;
    let labels = |key: &str| json!({"requirements": [{"key": key, "operator": "Exists"}, {"key": "b", "operator": "Newer"}]});
    local_review(&h, json!({"labelSelector": labels("*")})).await.expect_error(422, r#"requirements[0].key: Invalid value: "*""#);
    let review = local_review(&h, json!({"fieldSelector": {"rawSelector": "a"}, "labelSelector": labels("a")})).await.expect(201);
    let expected = "spec.resourceAttributes.fieldSelector ignored due to parse error; \
                    spec.resourceAttributes.labelSelector partially ignored due to parse error";
    assert_eq!(review["status"]["evaluationError"], expected);
}
