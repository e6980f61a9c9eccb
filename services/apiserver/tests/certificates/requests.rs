//! PodCertificateRequests: validation of the spec and of the signer's answer, selection and the cleaner.

use wheelhouse_base::ManualClock;

use super::*;

const STATUS: &str = "/apis/certificates.k8s.io/v1/namespaces/default/podcertificaterequests/a/status";

/// A cluster with the pending request `a` for the key.
async fn pending() -> (Harness, EcKey) {
    let (h, key) = (Harness::of(minor(37)).await, EcKey::generate().unwrap());
    h.post(REQUESTS, &request("a", &key)).await.expect(201);
    (h, key)
}

#[tokio::test]
async fn a_spec_is_defaulted_validated_and_immutable() {
    let (h, key) = (Harness::of(minor(37)).await, EcKey::generate().unwrap());
    let refused = [
        ("signerName", json!(""), "spec.signerName: Required value"),
        ("podName", json!("Web"), "spec.podName: Invalid value"),
        ("nodeUID", json!(""), "must not be empty"),
        ("podUID", json!("u".repeat(129)), "spec.podUID: Too long"),
        ("maxExpirationSeconds", json!(3599), "must be in the range [3600, 7862400]"),
        ("unverifiedUserAnnotations", json!({"plain": ""}), "must be a domain-prefixed key"),
        ("stubPKCS10Request", json!("YWJj"), "must be a valid PKCS#10 CSR"),
        ("stubPKCS10Request", Value::Null, "spec.stubPKCS10Request: Required value"),
    ];
    for (field, value, message) in refused {
        let mut object = request("a", &key);
        object["spec"][field] = value;
        h.post(REQUESTS, &object).await.expect_error(422, message);
    }
    let mut object = request("a", &key);
    object["spec"]["unverifiedUserAnnotations"] = json!({"example.com/path": "web"});
    object["status"] = issued(&key, 0, HOUR);
    let created = h.post(REQUESTS, &object).await.expect(201);
    assert_eq!(created["spec"]["maxExpirationSeconds"], 86400);
    assert_eq!(created["status"], json!({}));
    h.merge(&format!("{REQUESTS}/a"), &json!({"spec": {"podName": "other"}})).await.expect_error(422, "field is immutable");

    let row = json!(["a", "web", "default", "n1", SIGNER, "Pending", "example.com/path=web"]);
    for (field, value) in [("signerName", SIGNER), ("podName", "web"), ("nodeName", "n1")] {
        assert_eq!(table(&h, &format!("{REQUESTS}?fieldSelector=spec.{field}%3D{value}")).await, json!([row]));
        assert_eq!(h.get(&format!("{REQUESTS}?fieldSelector=spec.{field}%3Dother")).await.expect(200)["items"], json!([]));
    }
}

#[tokio::test]
async fn an_answer_must_fit_the_request_and_is_final() {
    let (h, key) = pending().await;
    let with = |field: &str, value: Value| {
        let mut status = issued(&key, 0, HOUR);
        status[field] = value;
        status
    };
    let (past, future) = (json!("2020-01-01T00:00:00Z"), json!("2999-01-01T00:00:00Z"));
    let refused = [
        (issued(&EcKey::generate().unwrap(), 0, HOUR), "not issued to the requested public key"),
        (issued(&key, 600, HOUR), "within 5 minutes of kube-apiserver's current time"),
        (issued(&key, 0, HOUR - 1), "lifetime must be >= 1 hour"),
        (issued(&key, 0, 24 * HOUR + 1), "lifetime must be <= spec.maxExpirationSeconds (86400)"),
        (with("certificateChain", json!("text")), "must contain at least one certificate"),
        (with("notBefore", past.clone()), "must be set to the NotBefore time"),
        (with("notAfter", future.clone()), "must be set to the NotAfter time"),
        (with("notAfter", Value::Null), "status.notAfter: Required value"),
        (with("beginRefreshAt", past), "at least 10 minutes after status.notBefore"),
        (with("beginRefreshAt", future), "at least 10 minutes before status.notAfter"),
        (with("conditions", Value::Null), "status is immutable unless transitioning"),
        (with("conditions", json!([condition("Denied")])), "non-condition status fields must be empty"),
        (with("conditions", json!([condition("Issued"), condition("Failed")])), "at most one condition"),
        (with("conditions", json!([condition("Approved")])), "status.conditions.[0].type: Unsupported value"),
    ];
    for (status, message) in refused {
        h.merge(STATUS, &json!({"status": status})).await.expect_error(422, message);
    }
    let answer = json!({"status": issued(&key, 0, HOUR)});
    assert_eq!(h.merge(&format!("{REQUESTS}/a"), &answer).await.expect(200)["status"], json!({}));
    h.merge(STATUS, &answer).await.expect(200);
    assert_eq!(table(&h, REQUESTS).await[0][5], "Issued");
    h.merge(STATUS, &json!({"status": issued(&key, 0, 2 * HOUR)})).await.expect_error(422, "immutable after PodCertificateRequest is issued");
}

#[tokio::test]
async fn answering_needs_the_right_to_sign() {
    let (h, _) = pending().await;
    let (jane, denial) = (Identity::component("jane"), json!({"status": {"conditions": [condition("Denied")]}}));
    grant(&h, "jane", json!([{"verbs": ["patch"], "apiGroups": [GROUP], "resources": ["podcertificaterequests/status"]}])).await;
    let refusal = r#"User "jane" is not permitted to "sign" for signer "example.com/signer""#;
    send_as(&h, &jane, "PATCH", STATUS, &denial).await.expect_error(422, refusal);
    grant(&h, "jane", json!([{"verbs": ["sign"], "apiGroups": [GROUP], "resources": ["signers"], "resourceNames": [SIGNER]}])).await;
    send_as(&h, &jane, "PATCH", STATUS, &denial).await.expect(200);
}

#[tokio::test]
async fn the_cleaner_deletes_an_old_request() {
    let an_hour_ago = Timestamp::from_secs(SystemClock.now().as_secs() - HOUR);
    let h = Harness::at(minor(37), Arc::new(ManualClock::at(an_hour_ago))).await;
    h.post(REQUESTS, &request("a", &EcKey::generate().unwrap())).await.expect(201);
    let mut events = watch(&h, REQUESTS).await;
    let _running = run_controller(&h, "podcertificaterequest-cleaner-controller", "");
    expect_event(&mut events, "DELETED", "a").await;
}
