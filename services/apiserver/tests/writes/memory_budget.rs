//! The memory budget for request bodies and unread responses, and lists that are sent in pieces.

use std::sync::Arc;

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::{Value, json};
use wheelhouse_apiserver::body::Body;
use wheelhouse_apiserver::{ConnectionInfo, Limits, Origin, serve_connection};
use wheelhouse_schema::{protobuf, struct_catalog};

use crate::common::{Harness, Options};

pub const LIMIT: usize = 16 << 20;
const MAPS: &str = "/api/v1/namespaces/default/configmaps";
pub const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
const YAML: &str = "application/yaml";

pub fn map(name: &str, bytes: usize) -> Value {
    json!({"metadata": {"name": name, "labels": {"even": name.ends_with(['0', '2', '4', '6', '8']).to_string()}}, "data": {"a": "x\n".repeat(bytes / 2)}})
}

/// A cluster with about 1 MiB of ConfigMaps, whose clients on the network need no credentials.
pub async fn cluster() -> Harness {
    let harness = Harness::with_limits(Limits { transit_bytes: LIMIT, ..Limits::default() }).await;
    let binding = json!({
        "metadata": {"name": "anonymous"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "User", "name": "system:anonymous"}],
    });
    assert_eq!(harness.post("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", &binding).await.code, 201);
    for number in 0..40 {
        assert_eq!(harness.post(MAPS, &map(&format!("map-{number:02}"), 20_000)).await.code, 201);
    }
    harness
}

pub fn client_info() -> ConnectionInfo {
    ConnectionInfo::new(([127, 0, 0, 1], 1).into(), Vec::new())
}

pub fn request(method: &str, path: &str, accept: &str, body: &Value) -> Request<Full<Bytes>> {
    let request =
        Request::builder().method(method).uri(format!("http://cluster{path}")).header("accept", accept).header("content-type", "application/json");
    request.body(if body.is_null() { Full::default() } else { body.to_string().into() }).expect("a valid request")
}

async fn send(harness: &Harness, method: &str, path: &str, accept: &str, body: &Value) -> Response<Body> {
    harness.server.handle(Origin::Network(Arc::new(client_info())), request(method, path, accept, body)).await
}

async fn read(harness: &Harness, path: &str, accept: &str) -> Vec<u8> {
    let answer = harness.call("GET", path, Options { accept, ..Options::default() }).await;
    assert_eq!(answer.code, 200, "{path} as {accept}");
    answer.text
}

#[tokio::test]
async fn lists_in_pieces_have_the_same_items_in_every_encoding() {
    let harness = cluster().await;
    let schema = &struct_catalog().kind("", "v1", "ConfigMapList").unwrap().schema;
    let names = |list: &Value| list["items"].as_array().into_iter().flatten().map(|item| item["metadata"]["name"].clone()).collect::<Vec<_>>();
    for (query, count) in [("", 40), ("?limit=25", 25), ("?labelSelector=even%3Dtrue", 20), ("?labelSelector=absent", 0)] {
        let path = format!("{MAPS}{query}");
        let expected: Value = serde_json::from_slice(&read(&harness, &path, "").await).unwrap();
        assert_eq!(names(&expected).len(), count);
        assert_eq!(serde_norway::from_slice::<Value>(&read(&harness, &path, YAML).await).unwrap(), expected);

        let kept = read(&harness, &path, PROTOBUF).await;
        let decoded = protobuf::decode(protobuf::open(&kept).unwrap().raw, schema).unwrap();
        assert_eq!((names(&decoded), &decoded["items"][0]["data"]), (names(&expected), &expected["items"][0]["data"]));
        // With less room, some pieces and then all pieces are encoded a second time.
        for used in [LIMIT / 2 - 200_000, LIMIT / 2] {
            let _used = harness.server.transit().charge(used);
            assert!(read(&harness, &path, PROTOBUF).await == kept, "{path} with {used} bytes used");
        }
    }
    let table = |encoding: &str| format!("{encoding};as=Table;v=v1;g=meta.k8s.io");
    let rows: Value = serde_norway::from_slice(&read(&harness, MAPS, &table(YAML)).await).unwrap();
    assert_eq!((rows["kind"].as_str(), rows["rows"].as_array().map(Vec::len)), (Some("Table"), Some(40)));
}

#[tokio::test]
async fn repeated_protobuf_lists_follow_writes_and_equal_the_encoded_json_list() {
    let harness = cluster().await;
    let schema = &struct_catalog().kind("", "v1", "ConfigMapList").unwrap().schema;
    let metadata_only = format!("{PROTOBUF};as=PartialObjectMetadataList;v=v1;g=meta.k8s.io");
    for round in 0..4 {
        for query in ["", "?limit=25", "?labelSelector=even%3Dtrue"] {
            let path = format!("{MAPS}{query}");
            let json: Value = serde_json::from_slice(&read(&harness, &path, "").await).unwrap();
            assert!(read(&harness, &path, PROTOBUF).await == protobuf::encode_object(&json, schema).unwrap(), "{path} in round {round}");
            let partial = read(&harness, &path, &metadata_only).await;
            let partial = protobuf::decode(protobuf::open(&partial).unwrap().raw, schema).unwrap();
            let items = json["items"].as_array().unwrap().iter().map(|item| json!({"metadata": item["metadata"]}));
            assert_eq!(partial["items"], items.collect::<Value>());
        }
        let changed = format!("map-1{round}");
        assert_eq!(send(&harness, "PUT", &format!("{MAPS}/{changed}"), "", &map(&changed, 20_000 + round * 100)).await.status(), 200);
        assert_eq!(send(&harness, "DELETE", &format!("{MAPS}/map-2{round}"), "", &Value::Null).await.status(), 200);
    }
    let cached = harness.server.transit().used();
    assert!((500_000..=LIMIT / 8).contains(&cached), "{cached}");
}

#[tokio::test]
async fn unread_lists_are_refused_at_the_limit_and_small_requests_still_work() {
    let harness = cluster().await;
    let account = harness.server.transit();
    for accept in [PROTOBUF, YAML, "application/json"] {
        let mut responses = Vec::new();
        for _ in 0..20 {
            responses.push(send(&harness, "GET", MAPS, accept, &Value::Null).await);
        }
        let refused = responses.last().unwrap();
        assert_eq!((responses[0].status().as_u16(), refused.status().as_u16()), (200, 429), "{accept}");
        assert_eq!(refused.headers()["retry-after"], "1");
        assert!((LIMIT / 2..=LIMIT).contains(&account.used()), "{}", account.used());
        assert_eq!(send(&harness, "POST", &format!("{MAPS}?dryRun=All"), "", &map("small", 1000)).await.status(), 201);
        assert_eq!(send(&harness, "GET", &format!("{MAPS}/map-00"), accept, &Value::Null).await.status(), 200);
        drop(responses);
        assert_eq!(account.used(), 0);
    }
    let metrics = harness.server.metrics().render();
    assert!(metrics.contains(&format!("wheelhouse_budget_refused_total{{account=\"transit\"}} {}\n", account.refused())), "{metrics}");
}

#[tokio::test]
async fn a_large_write_that_does_not_fit_is_refused_before_it_is_stored() {
    let harness = cluster().await;
    let used = harness.server.transit().charge(LIMIT - (1 << 20));
    assert_eq!(send(&harness, "POST", MAPS, "", &map("large", 200_000)).await.status(), 429);
    assert_eq!(harness.post(MAPS, &map("by-controller", 200_000)).await.code, 201);
    drop(used);
    assert_eq!(send(&harness, "POST", MAPS, "", &map("large", 200_000)).await.status(), 201);
}

#[tokio::test]
async fn a_watch_ends_with_a_429_instead_of_skipping_an_event_that_does_not_fit() {
    let harness = cluster().await;
    let revision = harness.get(MAPS).await.body["metadata"]["resourceVersion"].as_str().unwrap().to_owned();
    for (name, bytes) in [("before", 10), ("large", 400_000), ("after", 10)] {
        assert_eq!(harness.post(MAPS, &map(name, bytes)).await.code, 201);
    }
    let _full = harness.server.transit().charge(LIMIT);
    let mut events = harness.watch(&format!("{MAPS}?watch=true&resourceVersion={revision}")).await;
    assert_eq!(events.summary().await, ("ADDED".into(), "before".into()));
    let error = events.next().await.unwrap();
    assert_eq!((error["type"].as_str(), error["object"]["code"].as_u64()), (Some("ERROR"), Some(429)));
    assert_eq!(events.next().await, None);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_stops_reading_loses_its_connection_and_frees_the_budget() {
    let harness = cluster().await;
    let (near, far) = tokio::io::duplex(64 * 1024);
    let served = tokio::spawn(serve_connection(Arc::clone(&harness.server), far, client_info()));
    let mut builder = hyper::client::conn::http2::Builder::new(TokioExecutor::new());
    let (mut client, connection) = builder.initial_stream_window_size(1024).handshake(TokioIo::new(near)).await.unwrap();
    tokio::spawn(connection);
    let unread = client.send_request(request("GET", MAPS, PROTOBUF, &Value::Null)).await.unwrap();
    let began = tokio::time::Instant::now();
    assert!(unread.status() == 200 && harness.server.transit().used() > 0);

    served.await.unwrap();
    assert!((60..=70).contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
    assert!(unread.into_body().collect().await.is_err(), "a truncated list must not look complete");
    while harness.server.transit().used() > 0 {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn connection_beyond_the_limit_gets_a_429_and_is_closed() {
    let harness = cluster().await;
    harness.server.connections().set_limit(1);
    let connect = || async {
        let (near, far) = tokio::io::duplex(1 << 16);
        let served = tokio::spawn(serve_connection(Arc::clone(&harness.server), far, client_info()));
        let (mut sender, connection) = hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(near)).await.unwrap();
        tokio::spawn(connection);
        let response = sender.send_request(request("GET", "/version", "application/json", &Value::Null)).await.unwrap();
        (response.status().as_u16(), response.headers().contains_key("retry-after"), sender, served)
    };
    let (code, _, first, first_served) = connect().await;
    assert_eq!(code, 200);
    let (code, has_retry_after, _second, second_served) = connect().await;
    assert_eq!((code, has_retry_after), (429, true));
    second_served.await.unwrap();

    drop(first);
    first_served.await.unwrap();
    assert_eq!(connect().await.0, 200);
}

#[tokio::test]
async fn watch_beyond_a_lowered_limit_gets_a_429_until_another_ends() {
    let harness = cluster().await;
    let path = format!("{MAPS}?watch=true");
    let watch = || send(&harness, "GET", &path, "application/json", &Value::Null);
    let first = watch().await;
    harness.server.streams().set_limit(1);
    assert_eq!((first.status().as_u16(), watch().await.status().as_u16()), (200, 429));
    drop(first);
    assert_eq!(watch().await.status(), 200);
}

#[tokio::test]
async fn definitions_at_their_limit_can_shrink_and_be_deleted() {
    const POLICIES: &str = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies";
    let harness = cluster().await;
    let policy = |name: &str, message: &str| {
        let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]});
        let spec = json!({"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true", "message": message}]});
        json!({"metadata": {"name": name, "finalizers": ["example.test/hold"]}, "spec": spec})
    };
    let code = async |method, path: &str, body: Value| send(&harness, method, path, "application/json", &body).await.status().as_u16();
    assert_eq!(code("POST", POLICIES, policy("a", &"x".repeat(2000))).await, 201);
    harness.server.definition_limit().set(1);
    assert_eq!(code("POST", POLICIES, policy("b", "x")).await, 422);
    let path = format!("{POLICIES}/a");
    let mut smaller = policy("a", "x");
    smaller["metadata"] = serde_json::from_slice::<Value>(&read(&harness, &path, "application/json").await).unwrap()["metadata"].take();
    assert_eq!(code("PUT", &path, smaller).await, 200);
    assert_eq!(code("DELETE", &path, Value::Null).await, 200);
    assert_eq!(code("POST", MAPS, map("other", 10)).await, 201);
}

#[tokio::test]
async fn a_small_body_of_many_structs_is_refused_before_it_is_defaulted() {
    let harness = cluster().await;
    for (containers, code) in [(1000, 422), (3000, 429)] {
        let pod = json!({"metadata": {"name": "a"}, "template": {"spec": {"containers": vec![json!({}); containers]}}});
        assert_eq!(send(&harness, "POST", "/api/v1/namespaces/default/podtemplates", "application/json", &pod).await.status(), code);
        assert_eq!(harness.server.transit().used(), 0);
    }
}
