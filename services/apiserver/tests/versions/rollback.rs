//! The check before a rollback, and the objects of kinds that vanish.

use super::*;

#[tokio::test]
async fn a_rollback_is_possible_once_and_for_seven_days() {
    let clock = Arc::new(ManualClock::at(SystemClock.now()));
    let h = Harness::at(v(35), clock.clone()).await;
    for (id, from, to) in [("a", 35, 36), ("b", 36, 37), ("c", 37, 36)] {
        order(&h, id, v(from), v(to)).await.unwrap();
    }
    assert_eq!(findings(&h, v(35)).await, ["AlwaysBlocks NoRollback "]);
    order(&h, "d", v(36), v(37)).await.unwrap();
    clock.advance(7 * DAY);
    assert_eq!(findings(&h, v(36)).await, [""; 0]);
    clock.advance(Duration::from_secs(1));
    assert!(matches!(version::switch(&h.server, "e", v(37), v(36), true, None).await, Err(Error::Blocked(_))));
}

#[tokio::test]
async fn a_policy_a_gated_value_and_a_stock_kubelet_block_and_are_named() {
    let h = upgraded_to(v(36)).await;
    h.post(POLICIES, &mutating_policy()).await.expect(201);
    let service = json!({"metadata": {"name": "1st"}, "spec": {"ports": [{"port": 80}]}});
    h.post("/api/v1/namespaces/default/services", &service).await.expect(201);
    for (name, kubelet) in [("built-in", v(36).git_version()), ("older", "v1.35.1"), ("stock", "v1.36.0")] {
        add_node(&h, name, kubelet).await;
    }
    let expected = ["Blocks KindRemoved MutatingAdmissionPolicy label", "Blocks GateInUse Service default/1st", "Blocks KubeletTooNew Node stock"];
    assert_eq!(findings(&h, v(35)).await, expected);
    assert!(matches!(order(&h, "a", v(36), v(35)).await, Err(Error::Blocked(_))));

    let past = h.store.snapshot();
    h.switch(v(35)).await;
    assert!(is_stored(&h, POLICY_KEY), "the archive gets it before the sweep");
    let left = version::sweep(&h.server, true, None).await.unwrap();
    assert_eq!(left.findings.iter().map(|finding| finding.reason.as_str()).collect::<Vec<_>>(), ["GateInUse"]);
    assert!(!is_stored(&h, POLICY_KEY));
    h.get("/api/v1/namespaces/default/services/1st").await.expect(200);

    // A restore of the earlier moment meets the same objects, but not its nodes.
    assert_eq!(version::check_state(&h.server, &past, v(35)).await.unwrap().findings.len(), 2);
    assert!(version::check_state(&h.server, &past, v(36)).await.unwrap().findings.is_empty());
}

#[tokio::test]
async fn what_a_kubelet_made_never_blocks_and_is_always_swept() {
    const KEY: &str = "/registry/certificates.k8s.io/podcertificaterequests/default/a";
    let h = upgraded_to(v(37)).await;
    let owner = json!({"apiVersion": "v1", "kind": "Pod", "name": "a", "uid": "u", "controller": true});
    put(&h, KEY, stored::encode(&json!({"metadata": {"name": "a", "namespace": "default", "ownerReferences": [owner]}, "spec": {}}))).await;
    order(&h, "a", v(37), v(36)).await.unwrap();
    assert!(version::sweep(&h.server, false, None).await.unwrap().findings.is_empty());
    assert!(!is_stored(&h, KEY));
}

#[tokio::test]
async fn a_late_write_is_reported_and_does_not_return_with_the_next_upgrade() {
    let h = upgraded_to(v(36)).await;
    let (other, store) = Follower::of(&h);
    store.fall_behind();
    order(&h, "a", v(36), v(35)).await.unwrap();
    other.post(POLICIES, &mutating_policy()).await.expect(201);

    let left = version::sweep(&h.server, false, None).await.unwrap();
    assert_eq!((left.findings[0].object.as_str(), left.blocks(false)), ("MutatingAdmissionPolicy label", false));
    assert!(is_stored(&h, POLICY_KEY));
    assert_eq!(findings(&h, v(36)).await, ["Warning HiddenObjects mutatingadmissionpolicies.admissionregistration.k8s.io"]);
    order(&h, "b", v(35), v(36)).await.unwrap();
    assert_eq!(h.get(POLICIES).await.expect(200)["items"], json!([]));
}

#[tokio::test]
async fn custom_resources_with_the_name_of_a_newer_kind_are_served_and_never_swept() {
    const BUNDLES: &str = "/apis/certificates.k8s.io/v1alpha1/clustertrustbundles";
    let h = upgraded_to(v(37)).await;
    let mut bundles = definition("clustertrustbundles", "certificates.k8s.io", "Bundle", "v1alpha1");
    bundles = h.post(DEFINITIONS, &bundles).await.expect(201);
    bundles["status"]["acceptedNames"] = bundles["spec"]["names"].clone();
    bundles["status"]["conditions"] = json!([{"type": "NamesAccepted", "status": "True"}, {"type": "Established", "status": "True"}]);
    h.put(&format!("{DEFINITIONS}/clustertrustbundles.certificates.k8s.io/status"), &bundles).await.expect(200);
    assert_eq!(h.get(BUNDLES).await.code, 404, "the built-in kind hides it");

    order(&h, "a", v(37), v(36)).await.unwrap();
    h.post(BUNDLES, &json!({"apiVersion": "certificates.k8s.io/v1alpha1", "kind": "Bundle", "metadata": {"name": "a"}})).await.expect(201);
    version::sweep(&h.server, true, None).await.unwrap();
    h.get(&format!("{BUNDLES}/a")).await.expect(200);
    let hidden = version::hidden_prefixes(h.server.shared(), &h.store.snapshot(), v(36));
    assert!(hidden.iter().any(|prefix| prefix.contains("podcertificaterequests")) && !hidden.iter().any(|prefix| prefix.contains("bundles")));
}
