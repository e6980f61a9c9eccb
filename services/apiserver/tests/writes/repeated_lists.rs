//! Lists that are joined from cached, compressed runs.

use std::io::Read;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use wheelhouse_apiserver::Origin;
use wheelhouse_client::Identity;

use super::memory_budget::{PROTOBUF, map};
use super::*;

/// Lists with and without gzip, and checks that both say the same. Returns the list and whether it was compressed.
async fn list(h: &Harness, path: &str, accept: &str) -> (Vec<u8>, bool) {
    let request = http::Request::get(path).header("accept", accept).header("accept-encoding", "gzip").extension(Identity::loopback());
    let response = Box::pin(h.server.handle(Origin::InProcess, request.body(Full::new(Bytes::new())).unwrap())).await;
    assert_eq!(response.status(), 200);
    let is_compressed = response.headers().contains_key("content-encoding");
    let mut list = response.into_body().collect().await.unwrap().to_bytes().to_vec();
    if is_compressed {
        let sent = std::mem::take(&mut list);
        flate2::read::GzDecoder::new(&sent[..]).read_to_end(&mut list).unwrap();
    }
    assert!(list == h.call("GET", path, Options { accept, ..Options::default() }).await.text, "{path} as {accept}");
    (list, is_compressed)
}

async fn with_maps() -> Harness {
    let h = Harness::start().await;
    for number in 0..200 {
        h.post(MAPS, &map(&format!("map-{number:03}"), 4000)).await.expect(201);
    }
    h
}

#[tokio::test]
async fn compressed_lists_equal_plain_ones_across_writes_selectors_and_pages() {
    let h = with_maps().await;
    let mut random = StdRng::seed_from_u64(28);
    for _ in 0..10 {
        for query in ["", "labelSelector=even%3Dtrue", "labelSelector=absent", "fieldSelector=metadata.name!%3Dmap-000", "limit=90"] {
            let mut path = format!("{MAPS}?{query}");
            loop {
                list(&h, &path, PROTOBUF).await;
                let (page, is_compressed) = list(&h, &path, JSON).await;
                assert_eq!(is_compressed, page.len() >= 128 * 1024, "{path}");
                let page: Value = serde_json::from_slice(&page).unwrap();
                let Some(token) = page["metadata"]["continue"].as_str() else { break };
                path = format!("{MAPS}?{query}&continue={token}");
            }
        }
        for _ in 0..random.random_range(1..4) {
            let name = format!("map-{:03}", random.random_range(0..240));
            let (path, object) = (format!("{MAPS}/{name}"), map(&name, random.random_range(0..8000)));
            match random.random_range(0..3) {
                _ if h.get(&path).await.code == 404 => h.post(MAPS, &object).await.expect(201),
                0 => h.delete(&path).await.expect(200),
                _ => h.put(&path, &object).await.expect(200),
            };
        }
    }
}

#[tokio::test]
async fn only_a_repeated_list_is_cached_and_changed_runs_replace_their_predecessors() {
    let h = with_maps().await;
    let used = || h.server.transit().used();
    list(&h, MAPS, JSON).await;
    assert_eq!(used(), 0);
    list(&h, MAPS, JSON).await;
    assert!(used() > 0);
    let mut after_writes = Vec::new();
    for turn in 0..30 {
        h.merge(&format!("{MAPS}/map-100"), &json!({"data": {"turn": (turn % 10).to_string()}})).await.expect(200);
        list(&h, MAPS, JSON).await;
        after_writes.push(used());
    }
    assert!(after_writes[29] < 2 * after_writes[0], "{after_writes:?}");

    let requests = h.server.transit().charge(h.server.transit().limit() / 2);
    list(&h, MAPS, JSON).await;
    drop(requests);
    assert_eq!(used(), 0);
    list(&h, MAPS, JSON).await;
    h.server.clear_caches();
    assert_eq!(used(), 0);
}

#[tokio::test]
async fn a_new_default_in_a_definition_reaches_a_cached_list() {
    let h = Harness::with_thing().await;
    for number in 0..20 {
        let thing = json!({"apiVersion": "example.com/v1", "kind": "Thing", "metadata": {"name": format!("t{number}")}, "text": "x".repeat(10_000)});
        h.post(THINGS, &thing).await.expect(201);
    }
    for _ in 0..2 {
        list(&h, THINGS, JSON).await;
    }
    let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com";
    let mut definition = h.get(path).await.expect(200);
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"] = json!({"tier": {"type": "string", "default": "web"}});
    h.put(path, &definition).await.expect(200);
    for _ in 0..2 {
        let things: Value = serde_json::from_slice(&list(&h, THINGS, JSON).await.0).unwrap();
        assert_eq!(things["items"][5]["tier"], "web");
    }
}
