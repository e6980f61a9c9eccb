//! What the API server itself gains in 1.37.

use std::io::{Read, Write};

use http_body_util::{BodyExt, Full};
use wheelhouse_apiserver::Origin;
use wheelhouse_apiserver::body::Body;

use super::*;

const WATCH_LIST: &str = "watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true";

async fn watch_with_gzip(h: &Harness, query: &str) -> http::Response<Body> {
    let request = http::Request::get(format!("{MAPS}?{query}")).header("accept-encoding", "gzip").extension(Identity::loopback());
    Box::pin(h.server.handle(Origin::InProcess, request.body(Full::new(Bytes::new())).unwrap())).await
}

#[tokio::test]
async fn only_watch_lists_of_1_37_are_compressed() {
    for (number, query, expected) in [(36, WATCH_LIST, false), (37, "watch=true", false), (37, WATCH_LIST, true)] {
        let h = Harness::of(v(number)).await;
        assert_eq!(watch_with_gzip(&h, query).await.headers().contains_key("content-encoding"), expected, "{number} {query}");
    }
}

#[tokio::test]
async fn each_piece_of_a_compressed_watch_can_be_read_at_once() {
    let h = Harness::of(v(37)).await;
    h.post(MAPS, &json!({"metadata": {"name": "large"}, "data": {"a": "a".repeat(100_000)}})).await.expect(201);
    let mut body = watch_with_gzip(&h, WATCH_LIST).await.into_body();
    let (mut sent, mut decoder) = (Vec::new(), flate2::write::GzDecoder::new(Vec::new()));
    for awaited in ["k8s.io/initial-events-end", "\"small\""] {
        while !String::from_utf8_lossy(decoder.get_ref()).contains(awaited) {
            let piece = tokio::time::timeout(TIMEOUT, body.frame()).await.unwrap().unwrap().unwrap().into_data().unwrap();
            sent.extend_from_slice(&piece);
            decoder.write_all(&piece).unwrap();
            decoder.flush().unwrap();
        }
        h.post(MAPS, &named("small")).await;
    }
    h.server.drain();
    sent.extend_from_slice(&body.collect().await.unwrap().to_bytes());
    let mut text = String::new();
    flate2::read::GzDecoder::new(&sent[..]).read_to_string(&mut text).unwrap();
    let types: Vec<Value> = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["type"].take()).collect();
    assert_eq!(types, ["ADDED", "BOOKMARK", "ADDED"]);
    assert!(sent.len() < 10_000, "{}", sent.len());
}

#[tokio::test]
async fn a_corrupt_object_is_deleted_only_with_the_option_and_its_verb() {
    const KEY: &str = "/registry/core/configmaps/default/corrupt";
    const OPTION: &str = "ignoreStoreReadErrorWithClusterBreakingPotential=true";
    let h = Harness::of(v(36)).await;
    put(&h, KEY, "not JSON").await;
    h.post(MAPS, &named("intact")).await.expect(201);
    let path = format!("{MAPS}/corrupt?{OPTION}");
    h.delete(&path).await.expect(500);

    h.switch(v(37)).await;
    let rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
    let role = json!({"metadata": {"name": "a"}, "rules": [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["delete"]}]});
    h.post(&format!("{rbac}/roles"), &role).await.expect(201);
    let binding = json!({"metadata": {"name": "a"}, "roleRef": {"kind": "Role", "name": "a"}, "subjects": [{"kind": "User", "name": "alice"}]});
    h.post(&format!("{rbac}/rolebindings"), &binding).await.expect(201);
    let alice = Options { user: Some(Identity::component("alice")), ..Options::default() };
    h.call("DELETE", &path, alice).await.expect_error(403, "unsafe-delete-ignore-read-errors");
    h.delete(&format!("{MAPS}/corrupt")).await.expect(500);
    h.delete(&format!("{MAPS}/intact?{OPTION}")).await.expect_error(409, "decodable");
    h.delete(&format!("{MAPS}?{OPTION}")).await.expect_error(422, "DELETECOLLECTION");
    h.delete(&format!("{path}&gracePeriodSeconds=0")).await.expect_error(422, ".gracePeriodSeconds");
    h.delete(&format!("{path}&dryRun=All")).await.expect(200);
    assert!(is_stored(&h, KEY));
    assert_eq!(h.delete(&path).await.expect(200)["status"], "Success");
    h.delete(&path).await.expect(404);
}
