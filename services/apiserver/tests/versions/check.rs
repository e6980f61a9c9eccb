//! The check before an upgrade.

use std::io::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use flate2::Compression;
use flate2::write::GzEncoder;
use http_body_util::Full;
use wheelhouse_apiserver::Origin;

use super::*;

const NETWORK_POLICIES: &str = "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies";

/// Creates, as `user`, a policy whose CIDR only 1.35 accepts.
async fn create_lenient(h: &Harness, user: &str, name: &str, query: &str) -> u16 {
    let policy = json!({"metadata": {"name": name}, "spec": {"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": "10.1.2.3/8"}}]}]}});
    let request = http::Request::post(format!("{NETWORK_POLICIES}{query}")).header("content-type", "application/json").header("user-agent", "ci/1");
    let request = request.extension(Identity { user: user.to_owned(), ..Identity::loopback() });
    Box::pin(h.server.handle(Origin::InProcess, request.body(Full::new(Bytes::from(policy.to_string()))).unwrap())).await.status().as_u16()
}

/// Waits until the store has a user's count.
async fn until_counted(h: &Harness, user: &str) {
    loop {
        let state = h.store.snapshot();
        if state.get(wheelhouse_objects::version::REFUSALS_KEY.as_bytes()).is_some_and(|record| String::from_utf8_lossy(&record.value).contains(user))
        {
            return;
        }
        h.store.wait_for(state.revision() + 1, TIMEOUT).await.unwrap();
    }
}

#[tokio::test]
async fn a_new_cluster_has_no_findings() {
    for number in [35, 36] {
        assert_eq!(findings(&Harness::of(v(number)).await, v(number + 1)).await, [""; 0]);
    }
}

#[tokio::test]
async fn the_routes_refuse_bad_input_and_other_users() {
    let h = Harness::of(v(35)).await;
    h.get("/wheelhouse/version/check?to=v1.37").await.expect_error(400, "one minor at a time");
    h.get("/wheelhouse/version/check?to=v1.99").await.expect_error(400, "is not offered");
    h.get("/wheelhouse/version/check").await.expect(400);
    h.post("/wheelhouse/version", &json!({})).await.expect(405);
    for path in ["/wheelhouse/version", "/wheelhouse/version/check?to=v1.36"] {
        h.call("GET", path, Options { user: Some(Identity::component("alice")), ..Options::default() }).await.expect(403);
    }
}

#[tokio::test]
async fn requests_that_the_next_minor_refuses_block_for_a_week() {
    let clock = Arc::new(ManualClock::at(SystemClock.now()));
    let h = Harness::at(v(35), clock.clone()).await;
    assert_eq!(create_lenient(&h, "tester", "a", "?dryRun=All").await, 201);
    assert_eq!(findings(&h, v(36)).await, [""; 0]);

    for name in ["a", "b"] {
        assert_eq!(create_lenient(&h, "alice", name, "").await, 201);
    }
    let invalid = ["Warning BecomesInvalid NetworkPolicy default/a", "Warning BecomesInvalid NetworkPolicy default/b"];
    assert_eq!(findings(&h, v(36)).await, [&["Blocks RefusedRequests User alice"], &invalid[..]].concat());
    let Err(Error::Blocked(report)) = order(&h, "a", v(35), v(36)).await else { panic!("the order is not blocked") };
    let message = &report.findings[0].message;
    assert!(["refuse 2 of", "\"ci/1\"", "StrictIPCIDRValidation", "NetworkPolicy default/b"].iter().all(|part| message.contains(part)), "{message}");

    until_counted(&h, "alice").await;
    clock.advance(8 * DAY);
    assert_eq!(findings(&h, v(36)).await[0], "Warning RefusedRequests User alice");
    order(&h, "a", v(35), v(36)).await.unwrap();
    assert_eq!(create_lenient(&h, "alice", "c", "").await, 422);
    h.merge(&format!("{NETWORK_POLICIES}/a"), &json!({"metadata": {"labels": {"a": "b"}}})).await.expect(200);
    assert_eq!(findings(&h, v(37)).await, [""; 0]);
}

#[tokio::test]
async fn the_leader_sees_what_another_replica_has_counted() {
    let h = Harness::of(v(35)).await;
    let (other, _) = Follower::of(&h);
    assert_eq!(create_lenient(&other, "bob", "a", "").await, 201);
    until_counted(&h, "bob").await;
    assert_eq!(findings(&h, v(36)).await[0], "Blocks RefusedRequests User bob");
}

#[tokio::test]
async fn a_kubelet_four_minors_behind_blocks_unless_forced() {
    let h = Harness::of(v(35)).await;
    for (name, kubelet) in [("old", "v1.32.9-eks-1"), ("oldest-allowed", "v1.33.0"), ("unknown", "")] {
        add_node(&h, name, kubelet).await;
    }
    assert_eq!(findings(&h, v(36)).await, ["Blocks KubeletTooOld Node old"]);
    assert!(matches!(order(&h, "a", v(35), v(36)).await, Err(Error::Blocked(_))));
    h.switch(v(36)).await;
}

#[tokio::test]
async fn names_of_new_kinds_block_even_with_force() {
    let h = Harness::of(v(36)).await;
    for (plural, group, kind, version) in [
        ("clustertrustbundles", "certificates.k8s.io", "Bundle", "v1alpha1"),
        ("harmless", "storagemigration.k8s.io", "Harmless", "v1alpha1"),
        ("hidden", "storagemigration.k8s.io", "Hidden", "v1"),
    ] {
        h.post(DEFINITIONS, &definition(plural, group, kind, version)).await.expect(201);
    }
    let service = json!({"metadata": {"name": "v1.storagemigration.k8s.io"}, "spec": {
        "group": "storagemigration.k8s.io", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 1, "insecureSkipTLSVerify": true,
        "service": {"namespace": "default", "name": "migrator", "port": 443},
    }});
    h.post("/apis/apiregistration.k8s.io/v1/apiservices", &service).await.expect(201);
    let expected = [
        "AlwaysBlocks NameTaken CustomResourceDefinition clustertrustbundles.certificates.k8s.io",
        "AlwaysBlocks NameTaken CustomResourceDefinition hidden.storagemigration.k8s.io",
        "AlwaysBlocks NameTaken APIService v1.storagemigration.k8s.io",
    ];
    assert_eq!(findings(&h, v(37)).await, expected);
    assert!(matches!(version::switch(&h.server, "a", v(36), v(37), true, None).await, Err(Error::Blocked(_))));
    assert!(version::check_state(&h.server, &h.store.snapshot(), v(37)).await.unwrap().blocks(true));
}

#[tokio::test]
async fn charts_and_wildcards_only_warn() {
    let h = Harness::of(v(36)).await;
    for (name, constraint) in [("capped", ">=1.30.0-0 <1.37.0-0"), ("open", ">=1.30.0-0")] {
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(json!({"name": name, "chart": {"metadata": {"kubeVersion": constraint}}}).to_string().as_bytes()).unwrap();
        let secret = json!({
            "metadata": {"name": format!("sh.helm.release.v1.{name}.v1"), "labels": {"owner": "helm", "status": "deployed", "name": name}},
            "type": "helm.sh/release.v1", "stringData": {"release": STANDARD.encode(gzip.finish().unwrap())},
        });
        h.post("/api/v1/namespaces/default/secrets", &secret).await.expect(201);
    }
    // Without a binding, a policy does nothing.
    for (name, group) in [("all", "*"), ("apps", "apps")] {
        let rule = json!({"apiGroups": [group], "apiVersions": ["*"], "operations": ["CREATE"], "resources": ["*"]});
        let policy =
            json!({"metadata": {"name": name}, "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true"}]}});
        h.post("/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies", &policy).await.expect(201);
    }
    let expected = ["Warning HelmKubeVersion Helm release default/capped", "Warning WildcardMatchesMore ValidatingAdmissionPolicy all"];
    assert_eq!(findings(&h, v(37)).await, expected);
    order(&h, "a", v(36), v(37)).await.unwrap();
}

#[tokio::test]
async fn the_check_reads_every_object_and_counts_what_it_does_not_list() {
    let h = Harness::of(v(35)).await;
    for number in 0..300 {
        let node = json!({"metadata": {"name": number.to_string()}, "status": {"nodeInfo": {"kubeletVersion": "v1.30.0"}}});
        put(&h, &format!("/registry/core/nodes/{number}"), stored::encode(&node)).await;
    }
    let report = version::check(&h.server, v(36)).await.unwrap();
    let (last, listed) = report.findings.split_last().unwrap();
    assert!(listed.iter().all(|finding| finding.reason == "KubeletTooOld"));
    assert_eq!(last.message, format!("{} more findings are not listed", 300 - listed.len()));
}
