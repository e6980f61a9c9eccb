//! The use of a token Secret is tracked.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use wheelhouse_apiserver::{ConnectionInfo, Origin};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kinds::core::secret::account_token::{INVALID_SINCE_LABEL, LAST_USED_LABEL, NAME_ANNOTATION, date};

use super::*;

const SECRET: &str = "/api/v1/namespaces/default/secrets/token";

/// A server with the account `robot` and its Secret, and the token.
async fn start(listed: &[Value]) -> (Harness, String) {
    let h = Harness::start().await;
    let account = h.post(&format!("{CORE}/serviceaccounts"), &json!({"metadata": {"name": "robot"}, "secrets": listed})).await.expect(201);
    let token = h.server.token_issuer().sign_for_secret("default", "token", "robot", account["metadata"]["uid"].as_str().unwrap(), "1").unwrap();
    let metadata = json!({"name": "token", "annotations": {NAME_ANNOTATION: "robot"}, "labels": {LAST_USED_LABEL: "2020-01-01"}});
    let secret = json!({"metadata": metadata, "type": "kubernetes.io/service-account-token", "data": {"token": STANDARD.encode(&token)}});
    h.post(&format!("{CORE}/secrets"), &secret).await.expect(201);
    (h, token)
}

/// The status code of a request with the token, and whether it has a warning.
async fn send(h: &Harness, token: &str) -> (u16, bool) {
    let connection = ConnectionInfo::new(([127, 0, 0, 1], 1).into(), Vec::new());
    let request = http::Request::get("/api").header("authorization", format!("Bearer {token}"));
    let request = request.body(http_body_util::Empty::<bytes::Bytes>::new()).unwrap();
    let response = Box::pin(h.server.handle(Origin::Network(Arc::new(connection)), request)).await;
    (response.status().as_u16(), response.headers().contains_key("warning"))
}

/// Runs `work`, and checks that the Secret then has the day on which it ran.
async fn expect_label<T>(h: &Harness, work: impl Future<Output = T>) -> T {
    let first_day = date(SystemClock.now());
    let result = work.await;
    let label = h.get(SECRET).await.body["metadata"]["labels"][LAST_USED_LABEL].clone();
    assert!(label == first_day || label == date(SystemClock.now()), "{label}");
    result
}

#[tokio::test]
async fn first_use_of_a_day_labels_the_secret_and_later_ones_write_nothing() {
    let (h, token) = start(&[]).await;
    assert_eq!(expect_label(&h, send(&h, &token)).await, (200, false));
    // Tomorrow's date counts as current, also if midnight passes during this test.
    let tomorrow = date(SystemClock.now().plus(std::time::Duration::from_secs(24 * 60 * 60)));
    h.merge(SECRET, &json!({"metadata": {"labels": {LAST_USED_LABEL: tomorrow}}})).await.expect(200);
    let revision = h.store.snapshot().revision();
    assert_eq!(send(&h, &token).await, (200, false));
    assert_eq!(h.store.snapshot().revision(), revision);
    assert!(String::from_utf8(h.get("/metrics").await.text).unwrap().contains("serviceaccount_legacy_manual_token_uses_total 2"));
}

#[tokio::test]
async fn token_review_counts_as_a_use() {
    let (h, token) = start(&[]).await;
    let review = json!({"spec": {"token": token}});
    let review = expect_label(&h, h.post("/apis/authentication.k8s.io/v1/tokenreviews", &review)).await.expect(201);
    assert_eq!(review["status"]["authenticated"], true);
}

#[tokio::test]
async fn marked_token_is_refused_and_labelled_and_works_again_without_the_mark() {
    let (h, token) = start(&[json!({"name": "token"})]).await;
    h.merge(SECRET, &json!({"metadata": {"labels": {INVALID_SINCE_LABEL: "2021-01-01"}}})).await.expect(200);
    assert_eq!(expect_label(&h, send(&h, &token)).await, (401, false));
    h.merge(SECRET, &json!({"metadata": {"labels": {INVALID_SINCE_LABEL: null}}})).await.expect(200);
    assert_eq!(send(&h, &token).await, (200, true));
}

#[tokio::test]
async fn revoked_token_does_not_label_the_secret() {
    let (h, token) = start(&[]).await;
    let replaced = h.merge(SECRET, &json!({"data": {"token": STANDARD.encode("another")}})).await.expect(200);
    assert_eq!(send(&h, &token).await, (401, false));
    assert_eq!(h.get(SECRET).await.body, replaced);
}
