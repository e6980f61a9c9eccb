//! What the Node authorizer and NodeRestriction let a kubelet do with certificate requests.

use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, Security, Shared, bootstrap};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_store::{MemoryStore, Store};

use super::*;

fn node(name: &str) -> Identity {
    Identity { user: format!("system:node:{name}"), groups: vec!["system:nodes".into(), "system:authenticated".into()] }
}

/// A cluster with NodeRestriction, and a true request for the pod `web` on `n1`.
async fn cluster() -> (Harness, Value) {
    let (store, key): (Arc<dyn Store>, _) = (Arc::new(MemoryStore::default()), EcKey::generate().unwrap());
    let signing = SigningKey::from_pem(key.to_pem().as_bytes()).unwrap();
    let issuer = Issuer { url: "https://kubernetes.default.svc".into(), audiences: vec!["api".into()], signing, retired: Vec::new() };
    let security = Security::new(store.clone(), Arc::new(SystemClock), Credentials::new(Vec::new(), issuer)).with_node_restriction();
    let server = ApiServer::new(
        Config::default(),
        store.clone(),
        Shared::new(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))),
        security,
    );
    version::found(&server, minor(37)).await.unwrap();
    bootstrap::run(&server).await.unwrap();
    let h = Harness { server, store };

    let mut request = request("a", &key);
    let named = |name: &str| json!({"metadata": {"name": name}});
    let objects = [("nodeUID", "/api/v1/nodes", named("n1")), ("serviceAccountUID", ACCOUNTS, named("default")), ("podUID", PODS, pod("web", HOUR))];
    for (field, collection, object) in objects {
        request["spec"][field] = h.post(collection, &object).await.expect(201)["metadata"]["uid"].clone();
    }
    (h, request)
}

#[tokio::test]
async fn a_node_requests_certificates_only_for_what_its_pod_is() {
    let (h, request) = cluster().await;
    let with = |field: &str, value: &str| {
        let mut request = request.clone();
        request["spec"][field] = value.into();
        request
    };
    let refused = [
        ("nodeName", "n2", 403, "which is not the requesting node"),
        ("nodeUID", "other", 500, "inconsistent with the running node"),
        ("podName", "other", 500, r#"pod "other" not found"#),
        ("podUID", "other", 500, "which differs from running pod"),
        ("serviceAccountName", "other", 403, "that differs from running pod"),
        ("serviceAccountUID", "other", 500, "which differs from the running service account"),
        ("signerName", "example.com/other", 403, "mounts no podCertificate source with signer"),
    ];
    for (field, value, code, message) in refused {
        send_as(&h, &node("n1"), "POST", REQUESTS, &with(field, value)).await.expect_error(code, message);
    }
    let mut of_n2 = with("nodeName", "n2");
    of_n2["spec"]["nodeUID"] = h.post("/api/v1/nodes", &json!({"metadata": {"name": "n2"}})).await.expect(201)["metadata"]["uid"].clone();
    send_as(&h, &node("n2"), "POST", REQUESTS, &of_n2).await.expect_error(403, "is not running on node");

    grant(&h, "system:node:n1", json!([{"verbs": ["request-podcertificate-signer"], "apiGroups": [GROUP], "resources": ["example.com/other"]}]))
        .await;
    send_as(&h, &node("n1"), "POST", REQUESTS, &with("signerName", "example.com/other")).await.expect(201);
}

#[tokio::test]
async fn a_node_reads_its_own_requests_and_never_answers_them() {
    let (h, request) = cluster().await;
    send_as(&h, &node("n1"), "POST", REQUESTS, &request).await.expect(201);
    let (one, own) = (format!("{REQUESTS}/a"), format!("{REQUESTS}?fieldSelector=spec.nodeName%3Dn1,metadata.name%3Da"));
    for (path, codes) in [(one.as_str(), [200, 403]), (own.as_str(), [200, 403]), (REQUESTS, [403, 403]), (BUNDLES, [200, 200])] {
        for (name, code) in ["n1", "n2"].into_iter().zip(codes) {
            assert_eq!(send_as(&h, &node(name), "GET", path, &Value::Null).await.code, code, "{name} {path}");
        }
    }
    let denial = json!({"status": {"conditions": [condition("Denied")]}});
    send_as(&h, &node("n1"), "PATCH", &format!("{one}/status"), &denial).await.expect_error(403, "may not access the status subresource");
    send_as(&h, &node("n1"), "DELETE", &one, &Value::Null).await.expect_error(403, "nodes may not delete podcertificaterequests");
}

#[tokio::test]
async fn a_node_requests_a_kubelet_certificate_only_in_its_own_name() {
    let (h, _) = cluster().await;
    let pem = CertificateRequest::create(&Subject::new("system:node:n1", &["system:nodes"]), &[], &EcKey::generate().unwrap()).unwrap();
    let spec = json!({"signerName": "kubernetes.io/kube-apiserver-client-kubelet", "usages": ["client auth"], "request": STANDARD.encode(pem)});
    let (path, request) = ("/apis/certificates.k8s.io/v1/certificatesigningrequests", json!({"metadata": {"name": "a"}, "spec": spec}));
    send_as(&h, &node("n2"), "POST", path, &request).await.expect_error(403, "can only create a node CSR with CN=system:node:n2");
    send_as(&h, &node("n1"), "POST", path, &request).await.expect(201);
}

#[tokio::test]
async fn a_nodes_token_for_a_missing_pod_is_not_found() {
    let (h, _) = cluster().await;
    let request = json!({"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "gone", "uid": "u"}}});
    send_as(&h, &node("n1"), "POST", &format!("{ACCOUNTS}/default/token"), &request).await.expect_error(404, r#""gone" not found"#);
}

#[tokio::test]
async fn a_node_gets_only_the_audiences_that_a_pods_volumes_ask_for() {
    let (h, _) = cluster().await;
    let driver = json!({"metadata": {"name": "ebs.csi.aws.com"}, "spec": {"tokenRequests": [{"audience": ""}, {"audience": "sts"}]}});
    h.post("/apis/storage.k8s.io/v1/csidrivers", &driver).await.expect(201);
    let projected = |token: Value| json!({"projected": {"sources": [{"serviceAccountToken": token}]}});
    for (mut volume, audiences, refusal) in [
        (projected(json!({"path": "t"})), json!([]), None),
        (projected(json!({"path": "t", "audience": "api"})), json!(["api"]), None),
        (json!({"csi": {"driver": "ebs.csi.aws.com"}}), json!([]), None),
        (json!({"awsElasticBlockStore": {"volumeID": "v"}}), json!(["sts"]), None),
        (json!({"projected": {"sources": [{"configMap": {"name": "c"}}]}}), json!([]), Some(r#"audience "" not found in pod spec volume"#)),
        (json!({"emptyDir": {}}), json!(["api"]), Some("not found in pod spec volume")),
        (projected(json!({"path": "t"})), json!(["", "sts"]), Some("node may only request 0 or 1 audiences")),
        (json!({"csi": {"driver": "d"}}), json!(["a"]), Some(r#"error validating audience "a": csidriver.storage.k8s.io "d" not found"#)),
        (json!({"persistentVolumeClaim": {"claimName": "c"}}), json!(["a"]), Some(r#"persistentvolumeclaim "c" not found"#)),
    ] {
        volume["name"] = "v".into();
        let spec = json!({"nodeName": "n1", "automountServiceAccountToken": false, "containers": [{"name": "c", "image": "i"}], "volumes": [volume]});
        let pod = h.post(PODS, &json!({"metadata": {"generateName": "p-"}, "spec": spec})).await.expect(201);
        let bound = json!({"apiVersion": "v1", "kind": "Pod", "name": pod["metadata"]["name"], "uid": pod["metadata"]["uid"]});
        let request = json!({"spec": {"audiences": audiences, "boundObjectRef": bound}});
        let answer = send_as(&h, &node("n1"), "POST", &format!("{ACCOUNTS}/default/token"), &request).await;
        match refusal {
            Some(message) => answer.expect_error(403, message),
            None => assert_eq!(answer.code, 201, "{volume}: {}", answer.body),
        }
    }
}
