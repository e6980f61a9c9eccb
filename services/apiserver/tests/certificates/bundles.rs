//! ClusterTrustBundles: validation, selection, attestation and the publisher.

use super::*;

#[tokio::test]
async fn a_bundle_is_named_after_its_signer_and_holds_distinct_authorities() {
    let h = Harness::of(minor(37)).await;
    let ca = authority().certificate_pem();
    let leaf = issued(&EcKey::generate().unwrap(), 0, HOUR)["certificateChain"].as_str().unwrap().to_owned();
    let refused = [
        (bundle("a", SIGNER, &ca), "must be named with prefix example.com:signer:"),
        (bundle("example.com:signer:A", SIGNER, &ca), "RFC 1123 subdomain"),
        (bundle("a:b", "", &ca), "without signer name must not have"),
        (bundle("signer:a", "signer", &ca), "must be a fully qualified domain and path"),
        (bundle("a", "", "text"), "at least one trust anchor must be provided"),
        (bundle("a", "", &format!("{ca}{leaf}")), "entry 1 does not have the CA bit set"),
        (bundle("a", "", &format!("{ca}{ca}")), "duplicate trust anchor (indices [0 1])"),
        (bundle("a", "", &ca.replace("CERTIFICATE", "KEY")), "entry 0 has bad block type: KEY"),
        (bundle("a", "", &ca.replacen('\n', "\nName: value\n\n", 1)), "entry 0 has PEM block headers"),
        (bundle("a", "", &certificates_to_pem([b"abc".as_slice()])), "entry 0 does not parse as X.509"),
        (bundle("a", "", &"a".repeat((1 << 20) + 1)), "spec.trustBundle: Too long"),
    ];
    for (object, message) in refused {
        h.post(BUNDLES, &object).await.expect_error(422, message);
    }
    h.post(BUNDLES, &bundle("a", "", &format!("A comment.\n{ca}"))).await.expect(201);
    h.post(BUNDLES, &bundle("example.com:signer:a", SIGNER, &ca)).await.expect(201);
    h.merge(&format!("{BUNDLES}/a"), &json!({"spec": {"signerName": SIGNER}})).await.expect_error(422, "field is immutable");
    h.merge(&format!("{BUNDLES}/a"), &json!({"spec": {"trustBundle": leaf}})).await.expect_error(422, "CA bit");

    assert_eq!(table(&h, BUNDLES).await, json!([["a", "<none>"], ["example.com:signer:a", SIGNER]]));
    assert_eq!(table(&h, &format!("{BUNDLES}?fieldSelector=spec.signerName%3D{SIGNER}")).await, json!([["example.com:signer:a", SIGNER]]));
}

#[tokio::test]
async fn writing_the_bundle_of_a_signer_needs_the_right_to_attest() {
    let h = Harness::of(minor(37)).await;
    let (jane, ca) = (Identity::component("jane"), authority().certificate_pem());
    let refusal = r#"user not permitted to attest for signerName "example.com/signer""#;
    grant(&h, "jane", json!([{"verbs": ["create", "patch"], "apiGroups": [GROUP], "resources": ["clustertrustbundles"]}])).await;
    let signed = bundle("example.com:signer:a", SIGNER, &ca);
    send_as(&h, &jane, "POST", BUNDLES, &bundle("a", "", &ca)).await.expect(201);
    send_as(&h, &jane, "POST", BUNDLES, &signed).await.expect_error(403, refusal);

    h.post(BUNDLES, &signed).await.expect(201);
    let (path, labelled) = (format!("{BUNDLES}/example.com:signer:a"), json!({"metadata": {"labels": {"live": "yes"}}}));
    send_as(&h, &jane, "PATCH", &path, &labelled).await.expect_error(403, refusal);
    send_as(&h, &jane, "PATCH", &path, &json!({"metadata": {"finalizers": ["example.com/keep"]}})).await.expect(200);

    grant(&h, "jane", json!([{"verbs": ["attest"], "apiGroups": [GROUP], "resources": ["signers"], "resourceNames": ["example.com/*"]}])).await;
    send_as(&h, &jane, "PATCH", &path, &labelled).await.expect(200);
}

#[tokio::test]
async fn the_publisher_replaces_the_bundle_of_an_earlier_ca_and_restores_its_own() {
    let h = Harness::of(minor(37)).await;
    let ca = authority().certificate_pem();
    let name = format!("kubernetes.io:kube-apiserver-serving:{}", &wheelhouse_pki::sha256_hex(ca.as_bytes())[..24]);
    let mut events = watch(&h, BUNDLES).await;
    let _running = run_controller(&h, "kube-apiserver-serving-clustertrustbundle-publisher-controller", &ca);
    expect_event(&mut events, "ADDED", &name).await;

    let (earlier, other_ca) = ("kubernetes.io:kube-apiserver-serving:earlier", authority().certificate_pem());
    h.post(BUNDLES, &bundle(earlier, "kubernetes.io/kube-apiserver-serving", &other_ca)).await.expect(201);
    expect_event(&mut events, "ADDED", earlier).await;
    expect_event(&mut events, "DELETED", earlier).await;

    let path = format!("{BUNDLES}/{name}");
    h.merge(&path, &json!({"spec": {"trustBundle": other_ca}})).await.expect(200);
    expect_event(&mut events, "MODIFIED", &name).await;
    expect_event(&mut events, "MODIFIED", &name).await;
    assert_eq!(h.get(&path).await.expect(200)["spec"]["trustBundle"], ca);
}
