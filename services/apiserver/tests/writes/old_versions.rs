//! The limit on old versions of objects that only unfinished lists keep in memory.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use wheelhouse_apiserver::{InProcess, serve_connection};
use wheelhouse_client::{Identity, Transport};
use wheelhouse_mvcc::{Command, KeyRange, KeyValue, Op, Put, Txn};

use super::memory_budget::{LIMIT, PROTOBUF, client_info, cluster, map, request};
use super::*;

/// Longer than the server takes to notice, and shorter than a stalled connection lasts. The clock is paused.
const A_WHILE: Duration = Duration::from_secs(5);

/// With the 40 small ConfigMaps of [`cluster`], more than the limit of a quarter of [`LIMIT`].
const LARGE_MAPS: usize = 20;

async fn large_cluster() -> Harness {
    let harness = cluster().await;
    for number in 0..LARGE_MAPS {
        harness.post(MAPS, &map(&format!("more-{number:02}"), 250_000)).await.expect(201);
    }
    harness
}

/// Replaces the ConfigMaps whose names start with `prefix`, compacts, and returns their old versions.
async fn rewrite(harness: &Harness, prefix: &str) -> Vec<Weak<KeyValue>> {
    let range = KeyRange::prefix(format!("/registry/core/configmaps/default/{prefix}"));
    let old: Vec<_> = harness.store.snapshot().records(&range).cloned().collect();
    assert!(!old.is_empty());
    // The newest revision stays in the history, so it must be of another key.
    for (key, value) in old.iter().map(|record| (record.key.clone(), record.value.clone())).chain([("/other".into(), Bytes::new())]) {
        let put = Put { key, value, lease: 0, prev_kv: false, ignore_value: false, ignore_lease: false };
        harness.store.commit(Command::Txn { txn: Txn { success: vec![Op::Put(put)], ..Txn::default() }, fence: None }).await.unwrap();
    }
    harness.store.commit(Command::Compact { revision: harness.store.snapshot().revision() }).await.unwrap();
    old.iter().map(Arc::downgrade).collect()
}

async fn still_in_memory(versions: &[Weak<KeyValue>]) -> usize {
    let _ = tokio::time::timeout(A_WHILE, std::future::pending::<()>()).await;
    versions.iter().filter(|version| version.strong_count() > 0).count()
}

/// Starts a list on a connection of its own, and reads only the head of the response.
async fn unread(harness: &Harness, path: &str, accept: &str, http2: bool) -> hyper::body::Incoming {
    let (near, far) = tokio::io::duplex(64 * 1024);
    tokio::spawn(serve_connection(Arc::clone(&harness.server), far, client_info()));
    let request = request("GET", path, accept, &Value::Null);
    let response = if http2 {
        let mut builder = hyper::client::conn::http2::Builder::new(TokioExecutor::new());
        let (mut client, connection) = builder.initial_stream_window_size(64 * 1024).handshake(TokioIo::new(near)).await.unwrap();
        tokio::spawn(connection);
        client.send_request(request).await.unwrap()
    } else {
        let (mut client, connection) = hyper::client::conn::http1::handshake(TokioIo::new(near)).await.unwrap();
        tokio::spawn(connection);
        client.send_request(request).await.unwrap()
    };
    assert_eq!(response.status(), 200);
    response.into_body()
}

#[tokio::test(start_paused = true)]
async fn unread_list_beyond_the_limit_frees_its_versions_and_fails() {
    let harness = large_cluster().await;
    for (query, accept, http2) in [("", JSON, true), ("", YAML, true), ("", YAML, false), ("", PROTOBUF, true), ("?limit=59", JSON, true)] {
        // Otherwise a protobuf list keeps its encoded items, which are charged, and no versions.
        let half_full = harness.server.transit().charge(LIMIT / 2);
        let list = unread(&harness, &format!("{MAPS}{query}"), accept, http2).await;
        drop(half_full);
        assert_eq!(still_in_memory(&rewrite(&harness, "").await).await, 0, "{accept}{query}");
        assert!(list.collect().await.is_err(), "a truncated list must not look complete: {accept}{query}");
    }
}

#[tokio::test(start_paused = true)]
async fn list_of_a_controller_fails_too_instead_of_looking_complete() {
    let harness = large_cluster().await;
    let request = Request::get(MAPS).header("accept-encoding", "gzip").extension(Identity::loopback()).body(Bytes::new()).unwrap();
    let list = InProcess(Arc::clone(&harness.server)).send(request).await.unwrap();
    assert_eq!(still_in_memory(&rewrite(&harness, "").await).await, 0);
    assert!(list.into_body().collect().await.is_err());
}

#[tokio::test(start_paused = true)]
async fn only_the_oldest_list_ends_when_two_exceed_the_limit_together() {
    let harness = large_cluster().await;
    let older = unread(&harness, MAPS, JSON, true).await;
    let of_older = rewrite(&harness, "more-0").await;
    assert_eq!(still_in_memory(&of_older).await, 10);
    let newer = unread(&harness, MAPS, JSON, true).await;
    let of_newer = rewrite(&harness, "more-0").await;
    assert_eq!((still_in_memory(&of_older).await, still_in_memory(&of_newer).await), (0, 10));

    assert!(older.collect().await.is_err());
    let list: Value = serde_json::from_slice(&newer.collect().await.unwrap().to_bytes()).unwrap();
    assert_eq!(list["items"].as_array().unwrap().len(), 40 + LARGE_MAPS);
    assert_eq!(still_in_memory(&of_newer).await, 0);
}

#[tokio::test(start_paused = true)]
async fn unread_list_keeps_no_history_and_survives_a_hot_object_in_a_small_cluster() {
    let harness = cluster().await;
    let key = b"/registry/core/configmaps/default/map-00";
    let replaced = Arc::downgrade(harness.store.snapshot().get(key).unwrap());
    harness.merge(&format!("{MAPS}/map-00"), &json!({"data": {"b": "c"}})).await.expect(200);
    let list = unread(&harness, MAPS, JSON, true).await;
    for _ in 0..LIMIT / 20_000 {
        rewrite(&harness, "map-01").await;
    }
    assert_eq!(still_in_memory(&[replaced]).await, 0);
    assert!(list.collect().await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn watch_whose_initial_events_exceed_the_limit_ends_with_a_410() {
    let harness = large_cluster().await;
    let mut events =
        harness.watch(&format!("{MAPS}?watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true")).await;
    assert_eq!(events.summary().await, ("ADDED".into(), "map-00".into()));
    assert_eq!(still_in_memory(&rewrite(&harness, "").await).await, 0);
    let mut last = Value::Null;
    while let Some(event) = events.next().await {
        assert!(last.is_null() || last["type"] == "ADDED", "{}", last["type"]);
        last = event;
    }
    assert_eq!((&last["type"], &last["object"]["code"]), (&json!("ERROR"), &json!(410)));
}

#[tokio::test(start_paused = true)]
async fn snapshot_for_later_pages_goes_at_the_limit_and_after_five_minutes() {
    let harness = large_cluster().await;
    let next_page = async || {
        let first = harness.get(&format!("{MAPS}?limit=1")).await.expect(200);
        format!("{MAPS}?limit=1&continue={}", first["metadata"]["continue"].as_str().unwrap())
    };
    let path = next_page().await;
    let few = rewrite(&harness, "map-").await;
    assert_eq!(still_in_memory(&few).await, 40);
    harness.get(&path).await.expect(200);
    assert_eq!(still_in_memory(&rewrite(&harness, "").await).await, 0);
    harness.get(&path).await.expect(410);

    next_page().await;
    let few = rewrite(&harness, "map-").await;
    assert_eq!(still_in_memory(&few).await, 40);
    tokio::time::advance(Duration::from_secs(300)).await;
    assert_eq!(still_in_memory(&few).await, 0);
}

#[tokio::test]
async fn unread_response_to_a_collection_delete_is_charged_for_the_deleted_objects() {
    let harness = large_cluster().await;
    let request = Request::delete(MAPS).extension(Identity::loopback()).body(Full::<Bytes>::default()).unwrap();
    let response = harness.server.handle(wheelhouse_apiserver::Origin::InProcess, request).await;
    assert_eq!(response.status(), 200);
    assert!(harness.server.transit().used() > LARGE_MAPS * 250_000, "{}", harness.server.transit().used());
    drop(response);
    assert_eq!(harness.server.transit().used(), 0);
}

#[tokio::test(start_paused = true)]
async fn list_at_an_older_revision_shares_the_stored_objects_and_obeys_the_limit() {
    let harness = large_cluster().await;
    let revision = harness.store.snapshot().revision();
    harness.delete(&format!("{MAPS}/map-01")).await.expect(200);
    let exact = format!("{MAPS}?resourceVersion={revision}&resourceVersionMatch=Exact");
    let first = harness.get(&format!("{exact}&limit=1")).await.expect(200);
    assert_eq!(first["metadata"]["remainingItemCount"], 39 + LARGE_MAPS);
    let second = harness.get(&format!("{MAPS}?limit=1&continue={}", first["metadata"]["continue"].as_str().unwrap())).await.expect(200);
    assert_eq!(second["items"][0]["metadata"]["name"], "map-01");

    let list = unread(&harness, &exact, JSON, true).await;
    assert!(harness.server.transit().used() < LARGE_MAPS * 250_000, "the list has copies: {}", harness.server.transit().used());
    assert_eq!(still_in_memory(&rewrite(&harness, "").await).await, 0);
    assert!(list.collect().await.is_err());
    harness.get(&exact).await.expect(410);
}
