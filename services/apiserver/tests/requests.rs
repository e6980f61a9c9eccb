//! Requests and their answers, without sockets.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use common::{Harness, Options};
use serde_json::{Value, json};
use wheelhouse_apiserver::Limits;
use wheelhouse_client::Identity;
use wheelhouse_mvcc::Command;

const MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn map(name: &str, data: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": {"l": data}}, "data": {"k": data}})
}

#[tokio::test]
async fn an_object_lives_and_dies() {
    let h = Harness::start().await;
    let made = h.post(MAPS, &map("a", "1")).await;
    assert_eq!((made.code, &made.body["kind"]), (201, &json!("ConfigMap")));
    assert_eq!(h.post(MAPS, &map("a", "1")).await.body["reason"], "AlreadyExists");

    let path = format!("{MAPS}/a");
    let got = h.get(&path).await;
    assert_eq!(got.body, made.body, "what is read is what was answered");

    // An update that changes nothing keeps the version; one that is based on an old version is refused.
    assert_eq!(h.put(&path, &got.body).await.body["metadata"]["resourceVersion"], got.body["metadata"]["resourceVersion"]);
    let mut changed = got.body.clone();
    changed["data"]["k"] = json!("2");
    let put = h.put(&path, &changed).await;
    assert_eq!(put.code, 200);
    assert_ne!(put.body["metadata"]["resourceVersion"], got.body["metadata"]["resourceVersion"]);
    assert_eq!(h.put(&path, &changed).await.body["reason"], "Conflict");

    let patched = h.merge(&path, &json!({"data": {"k": null, "m": "3"}})).await;
    assert_eq!(patched.body["data"], json!({"m": "3"}));

    let gone = h.delete(&path).await;
    assert_eq!((gone.code, &gone.body["status"], &gone.body["details"]["uid"]), (200, &json!("Success"), &made.body["metadata"]["uid"]));
    assert_eq!(h.get(&path).await.code, 404);
}

#[tokio::test]
async fn a_deletion_may_name_the_version_of_any_group() {
    let h = Harness::start().await;
    let content_type = "application/vnd.kubernetes.protobuf";
    let body = wheelhouse_schema::protobuf::seal("apps/v1", "DeleteOptions", &[]);
    h.post(MAPS, &map("a", "1")).await;
    let path = format!("{MAPS}/a");
    let gone = h.call("DELETE", &path, Options { content_type, body: &body, ..Options::default() }).await;
    assert_eq!((gone.code, &gone.body["status"]), (200, &json!("Success")));
}

#[tokio::test]
async fn a_pod_that_asks_for_no_grace_gets_what_its_deletion_asks_for() {
    let h = Harness::start().await;
    let account = json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}});
    assert_eq!(h.post("/api/v1/namespaces/default/serviceaccounts", &account).await.code, 201);
    let spec = json!({"terminationGracePeriodSeconds": 0, "nodeName": "n", "containers": [{"name": "c", "image": "i"}]});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p"}, "spec": spec});
    assert_eq!(h.post("/api/v1/namespaces/default/pods", &pod).await.code, 201);
    let path = "/api/v1/namespaces/default/pods/p";
    let going = h.delete(&format!("{path}?gracePeriodSeconds=60")).await;
    assert_eq!((&going.body["metadata"]["deletionGracePeriodSeconds"], &going.body["metadata"]["generation"]), (&60.into(), &2.into()));
    assert_eq!(h.get(path).await.code, 200);
    assert_eq!(h.delete(&format!("{path}?gracePeriodSeconds=0")).await.code, 200);
    assert_eq!(h.get(path).await.code, 404);
}

#[tokio::test]
async fn finalizers_hold_an_object_until_the_last_is_gone() {
    let h = Harness::start().await;
    let mut object = map("held", "1");
    object["metadata"]["finalizers"] = json!(["x.example.com/hold"]);
    h.post(MAPS, &object).await;
    let path = format!("{MAPS}/held");
    let marked = h.delete(&path).await;
    assert!(marked.body["metadata"]["deletionTimestamp"].is_string());
    assert_eq!(h.get(&path).await.code, 200);
    let more = h.merge(&path, &json!({"metadata": {"finalizers": ["x.example.com/hold", "y.example.com/more"]}})).await;
    assert_eq!(more.code, 422);
    assert_eq!(h.merge(&path, &json!({"metadata": {"finalizers": null}})).await.code, 200);
    assert_eq!(h.get(&path).await.code, 404);
}

#[tokio::test]
async fn dry_runs_and_generated_names() {
    let h = Harness::start().await;
    let dry = h.post(&format!("{MAPS}?dryRun=All"), &map("dry", "1")).await;
    assert_eq!((dry.code, dry.body["metadata"].get("resourceVersion")), (201, None));
    assert_eq!(h.get(&format!("{MAPS}/dry")).await.code, 404);
    let body = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "g-"}});
    let (one, two) = (h.post(MAPS, &body).await, h.post(MAPS, &body).await);
    let name = |answer: &common::Answer| answer.body["metadata"]["name"].as_str().unwrap().to_owned();
    assert!(name(&one).starts_with("g-") && name(&one) != name(&two));
}

#[tokio::test]
async fn pages_show_one_revision_and_expire() {
    let h = Harness::start().await;
    for name in ["a", "b", "c", "d"] {
        h.post("/api/v1/namespaces/kube-public/configmaps", &map(name, "1")).await;
    }
    let path = "/api/v1/namespaces/kube-public/configmaps?limit=2";
    let first = h.get(path).await;
    assert_eq!((first.body["items"].as_array().unwrap().len(), &first.body["metadata"]["remainingItemCount"]), (2, &json!(2)));
    let token = first.body["metadata"]["continue"].as_str().unwrap().to_owned();
    h.delete("/api/v1/namespaces/kube-public/configmaps/c").await;
    let second = h.get(&format!("{path}&continue={token}")).await;
    let names: Vec<&str> = second.body["items"].as_array().unwrap().iter().map(|i| i["metadata"]["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["c", "d"], "later pages show the first page's revision");
    assert_eq!(second.body["metadata"]["resourceVersion"], first.body["metadata"]["resourceVersion"]);

    // A token whose revision is gone is answered with one that goes on at the newest.
    h.store.commit(Command::Compact { revision: h.store.snapshot().revision() }).await.unwrap();
    let old = "eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MSwic3RhcnQiOiJhXHUwMDAwIn0";
    let expired = h.get(&format!("{path}&continue={old}")).await;
    assert_eq!((expired.code, &expired.body["reason"]), (410, &json!("Expired")));
    let fresh = expired.body["metadata"]["continue"].as_str().unwrap().to_owned();
    let rest = h.get(&format!("{path}&continue={fresh}")).await;
    assert_eq!(rest.body["items"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn watches_follow_objects_into_and_out_of_a_selection() {
    let h = Harness::start().await;
    h.post(MAPS, &map("a", "in")).await;
    let mut events = h
        .watch(&format!("{MAPS}?watch=1&labelSelector=l%3Din&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"))
        .await;
    assert_eq!(events.summary().await, ("ADDED".into(), "a".into()));
    let mark = events.next().await.unwrap();
    assert_eq!((&mark["type"], &mark["object"]["metadata"]["annotations"]["k8s.io/initial-events-end"]), (&json!("BOOKMARK"), &json!("true")));
    h.post(MAPS, &map("b", "out")).await;
    h.merge(&format!("{MAPS}/b"), &json!({"metadata": {"labels": {"l": "in"}}})).await;
    h.merge(&format!("{MAPS}/b"), &json!({"data": {"k": "2"}})).await;
    h.merge(&format!("{MAPS}/b"), &json!({"metadata": {"labels": {"l": "out"}}})).await;
    h.delete(&format!("{MAPS}/a")).await;
    for expected in [("ADDED", "b"), ("MODIFIED", "b"), ("DELETED", "b"), ("DELETED", "a")] {
        let (kind, name) = events.summary().await;
        assert_eq!((kind.as_str(), name.as_str()), expected);
    }
    h.server.drain();
    assert_eq!(events.next().await, None, "a watch ends when the server drains");
}

#[tokio::test]
async fn a_watch_from_lost_history_says_so() {
    let h = Harness::start().await;
    h.store.commit(Command::Compact { revision: h.store.snapshot().revision() }).await.unwrap();
    let mut events = h.watch(&format!("{MAPS}?watch=1&resourceVersion=1")).await;
    let event = events.next().await.unwrap();
    assert_eq!((&event["type"], &event["object"]["code"]), (&json!("ERROR"), &json!(410)));
    assert_eq!(events.next().await, None);
}

#[tokio::test]
async fn two_services_never_hold_one_address() {
    let h = Harness::start().await;
    let path = "/api/v1/namespaces/default/services";
    let service = |name: &str| json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"clusterIP": "10.96.5.5", "ports": [{"port": 80}]}});
    assert_eq!(h.post(path, &service("one")).await.code, 201);
    let refused = h.post(path, &service("two")).await;
    assert_eq!(refused.code, 422);
    assert!(refused.body["message"].as_str().unwrap().contains("provided IP is already allocated"), "{}", refused.body["message"]);
    assert_eq!(h.delete(&format!("{path}/one")).await.code, 200);
    assert_eq!(h.post(path, &service("two")).await.code, 201, "a deleted Service gives its address back");
}

#[tokio::test]
async fn users_are_held_to_their_rights_and_to_the_limits() {
    let h = Harness::with_limits(Limits { in_flight: 0, ..Limits::default() }).await;
    let nobody = || Some(Identity::component("nobody"));
    let refused = h.call("GET", MAPS, Options { user: nobody(), ..Options::default() }).await;
    assert_eq!((refused.code, &refused.body["reason"]), (403, &json!("Forbidden")));
    let review = json!({"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
        "spec": {"resourceAttributes": {"verb": "get", "resource": "pods"}}});
    let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
    assert_eq!(h.post(path, &review).await.body["status"]["allowed"], true);
    // Time passes at once while nothing happens, so the wait in a queue is over.
    tokio::time::pause();
    let busy = h.anonymous("/version").await;
    tokio::time::resume();
    assert_eq!((busy.status().as_u16(), busy.headers()["retry-after"].to_str().unwrap()), (429, "1"));
    assert_eq!(h.get("/version").await.code, 200, "the control plane's own calls get through");
}

#[tokio::test]
async fn documents_are_served_to_clients_that_do_not_have_them() {
    let h = Harness::start().await;
    for path in [
        "/api",
        "/apis",
        "/api/v1",
        "/apis/rbac.authorization.k8s.io/v1",
        "/version",
        "/openapi/v3",
        "/openapi/v3/api/v1",
        "/",
        "/metrics",
        "/openid/v1/jwks",
        "/openid/v1/jwks/",
        "/.well-known/openid-configuration/",
    ] {
        assert_eq!(h.get(path).await.code, 200, "{path}");
    }
    assert_eq!(h.get("/readyz?verbose").await.text.split(|b| *b == b'\n').next(), Some(&b"[+]ping ok"[..]));
    let accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
    let first = h.call("GET", "/apis", Options { accept, ..Options::default() }).await;
    assert_eq!((&first.body["kind"], first.headers.contains_key("etag")), (&json!("APIGroupDiscoveryList"), true));
    assert_eq!(h.get("/nowhere").await.text, b"404 page not found\n");
}

#[tokio::test]
async fn aggregated_discovery_is_the_same_in_protobuf() {
    let h = Harness::start().await;
    let schema = &wheelhouse_schema::struct_catalog().kind("apidiscovery.k8s.io", "v2", "APIGroupDiscoveryList").unwrap().schema;
    let [json, protobuf] =
        ["json", "vnd.kubernetes.protobuf"].map(|to| format!("application/{to};g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"));
    for path in ["/api", "/apis"] {
        let expected = h.call("GET", path, Options { accept: &json, ..Options::default() }).await.expect(200);
        let answer = h.call("GET", path, Options { accept: &protobuf, ..Options::default() }).await;
        assert_eq!((answer.code, answer.headers["content-type"].to_str().unwrap()), (200, protobuf.as_str()));
        let mut found = wheelhouse_schema::protobuf::decode(wheelhouse_schema::protobuf::open(&answer.text).unwrap().raw, schema).unwrap();
        wheelhouse_schema::normalise(&mut found, schema);
        assert_eq!(found["items"], expected["items"]);
    }
}

#[tokio::test]
async fn post_start_hook_checks_pass_after_bootstrap() {
    let h = Harness::start().await;
    for path in ["readyz", "healthz", "livez"] {
        assert_eq!(h.get(&format!("/{path}/poststarthook/rbac/bootstrap-roles")).await.text, b"ok");
        assert_eq!(h.get(&format!("/{path}/poststarthook/unknown")).await.code, 404);
    }
    let report = h.get("/readyz?verbose").await.text;
    assert!(String::from_utf8_lossy(&report).contains("[+]poststarthook/rbac/bootstrap-roles ok\n"));
}

/// Recorded from upstream, where the phase that a new claim lacks in the store is written with whatever is written next.
#[tokio::test]
async fn the_first_update_of_a_claim_is_a_new_version_and_later_ones_of_nothing_are_not() {
    let h = Harness::start().await;
    let claims = "/api/v1/namespaces/default/persistentvolumeclaims";
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "c"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
    let made = h.post(claims, &claim).await;
    assert_eq!((made.code, &made.body["status"]["phase"]), (201, &json!("Pending")), "{}", made.body);
    let first = h.put(&format!("{claims}/c"), &made.body).await.body;
    let second = h.put(&format!("{claims}/c"), &first).await.body;
    assert_ne!(made.body["metadata"]["resourceVersion"], first["metadata"]["resourceVersion"]);
    assert_eq!(first["metadata"]["resourceVersion"], second["metadata"]["resourceVersion"]);
}

/// As upstream 1.36 answers: an object that is not there yet has no name that the body could leave out.
#[tokio::test]
async fn an_apply_names_what_it_makes() {
    let h = Harness::start().await;
    let apply = |body: Value| {
        let h = &h;
        async move {
            let body = body.to_string();
            let options = Options { content_type: "application/apply-patch+yaml", body: body.as_bytes(), ..Options::default() };
            h.call("PATCH", &format!("{MAPS}/a?fieldManager=m"), options).await
        }
    };
    let nameless = json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {"k": "v"}});
    let refused = apply(nameless.clone()).await;
    let why = "the name of the object (a based on URL) was undeterminable: name must be provided";
    assert_eq!((refused.code, refused.body["message"].as_str()), (400, Some(why)));
    assert_eq!(apply(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}})).await.code, 201);
    assert_eq!(apply(nameless).await.body["data"]["k"], "v");
}

/// As upstream 1.36 answers.
#[tokio::test]
async fn unusual_paths_and_options_are_answered_as_upstream_does() {
    let h = Harness::start().await;
    let pods = "/api/v1/namespaces/default/pods";
    let cases = [
        (format!("{MAPS}?timeout=x"), 400, "invalid timeout specified in the request URL - time: invalid duration \"x\""),
        ("/apis/apps/v9/deployments".to_owned(), 404, "the server could not find the requested resource"),
        (format!("{pods}/p/portforward?ports=x"), 400, "cannot convert to []int32: strconv.ParseUint: parsing \"x\": invalid syntax"),
    ];
    for (path, code, message) in cases {
        let answer = h.get(&path).await;
        assert_eq!((answer.code, answer.body["message"].as_str()), (code, Some(message)), "{path}");
    }
    for path in [format!("/{MAPS}"), "/apis/nobody.example.com/v1/things".to_owned()] {
        assert_eq!(h.get(&path).await.text, b"404 page not found\n", "{path}");
    }
    let accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
    let components = h.call("GET", "/api/v1/componentstatuses", Options { accept, ..Options::default() }).await;
    assert_eq!(components.body["rows"][0]["cells"], json!(["controller-manager", "Healthy", "ok", ""]));
}

#[tokio::test]
async fn statusz_and_flagz_are_plain_text_unless_their_kind_is_requested() {
    let h = Harness::start().await;
    assert!(String::from_utf8(h.get("/flagz").await.text).unwrap().contains("\nservice-cluster-ip-range=10.96.0.0/16\n"));
    let accept = "application/json;v=v1beta1;g=config.k8s.io;as=Statusz";
    let status = h.call("GET", "/statusz", Options { accept, ..Options::default() }).await.expect(200);
    assert_eq!([&status["apiVersion"], &status["emulationVersion"]], ["config.k8s.io/v1beta1", "1.36"]);
    h.call("GET", "/flagz", Options { accept, ..Options::default() }).await.expect(406);
}

#[tokio::test]
async fn slis_report_the_results_of_health_checks() {
    let h = Harness::start().await;
    h.get("/readyz").await.expect(200);
    h.server.drain();
    h.get("/readyz").await.expect(500);
    let page = String::from_utf8(h.get("/metrics/slis").await.text).unwrap();
    assert!(page.contains(r#"kubernetes_healthcheck{name="shutdown",type="readyz"} 0"#), "{page}");
    assert!(page.contains(r#"kubernetes_healthchecks_total{name="ping",type="readyz",status="success"} 2"#), "{page}");
}

#[tokio::test]
async fn json_ends_with_a_newline_and_is_indented_on_request() {
    let h = Harness::start().await;
    for path in ["/api/v1/namespaces/default", "/api/v1/namespaces/none", "/api/v1/namespaces", "/apis"] {
        let (plain, pretty) = (h.get(path).await, h.get(&format!("{path}?pretty=true")).await);
        assert_eq!(plain.text.iter().position(|byte| *byte == b'\n'), Some(plain.text.len() - 1), "{path}");
        assert!(pretty.text.starts_with(b"{\n  \"") && pretty.text.ends_with(b"\n}\n"), "{path}");
        assert_eq!(plain.body, pretty.body);
    }
}

#[tokio::test]
async fn the_store_has_a_liveness_check_and_gates_have_a_metric() {
    let h = Harness::start().await;
    assert_eq!(h.get("/livez/etcd").await.text, b"ok");
    let page = String::from_utf8(h.get("/metrics").await.text).unwrap();
    for (gate, value) in [("StrictIPCIDRValidation", 1), ("PodCertificateRequest", 0)] {
        assert!(page.contains(&format!("kubernetes_feature_enabled{{name=\"{gate}\"}} {value}\n")), "{gate}");
    }
}

#[tokio::test]
async fn an_http1_request_may_have_hundreds_of_headers() {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use wheelhouse_apiserver::{ConnectionInfo, serve_connection};

    let h = Harness::start().await;
    let (mut client, server) = tokio::io::duplex(1 << 16);
    tokio::spawn(serve_connection(h.server.clone(), server, ConnectionInfo::new(([192, 0, 2, 1], 1).into(), Vec::new())));
    let request = format!("GET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n{}\r\n", "X-Group: a\r\n".repeat(300));
    client.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    client.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}
