//! Shared informers against a server whose streams the test writes.

use std::convert::Infallible;

use bytes::Bytes;
use futures::StreamExt;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use http::{Request, Response};
use http_body_util::{BodyExt, StreamBody};
use serde_json::json;

use super::*;
use crate::{ResponseBody, Transport, TransportError, feed};

const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };
const INITIAL: &str = "/api/v1/nodes?watch=true&allowWatchBookmarks=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan";

/// Passes each request's path and its response body to the test.
struct Server {
    content_type: &'static str,
    opened: mpsc::UnboundedSender<(String, UnboundedSender<Bytes>)>,
}

#[async_trait::async_trait]
impl Transport for Server {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let (sender, pieces) = unbounded();
        self.opened.send((request.uri().to_string(), sender)).unwrap();
        let body = StreamBody::new(pieces.map(|piece| Ok::<_, Infallible>(hyper::body::Frame::data(piece))));
        Ok(Response::builder().header("content-type", self.content_type).body(body.map_err(Into::into).boxed_unsync()).unwrap())
    }
}

fn serve(content_type: &'static str) -> (Client, mpsc::UnboundedReceiver<(String, UnboundedSender<Bytes>)>) {
    let (opened, requests) = mpsc::unbounded_channel();
    (Client::new(Arc::new(Server { content_type, opened })).with_node_informers(), requests)
}

/// Keeps the nodes, and reports their names after each update.
fn names(client: &Client) -> (tokio::task::JoinHandle<()>, mpsc::UnboundedReceiver<String>) {
    let (sender, seen) = mpsc::unbounded_channel();
    let report = move |all: &Objects<Value>| {
        assert!(all.values().all(|node| node["status"]["images"].is_null()));
        let _ = sender.send(all.keys().map(|(_, name)| name.as_str()).collect());
    };
    (tokio::spawn(keep(client.clone(), NODES, ListOptions::default(), MIN_WAIT, report)), seen)
}

fn event(kind: &str, name: &str, version: u32) -> String {
    format!("{}\n", json!({"type": kind, "object": {"metadata": {"name": name, "resourceVersion": version.to_string()}}}))
}

fn initial_end(version: u32) -> String {
    let metadata = json!({"resourceVersion": version.to_string(), "annotations": {feed::INITIAL_EVENTS_END: "true"}});
    format!("{}\n", json!({"type": "BOOKMARK", "object": {"metadata": metadata}}))
}

/// Sends one frame, a byte at a time.
fn send(stream: &UnboundedSender<Bytes>, lines: &[String]) {
    for byte in feed::frame(lines.concat().as_bytes()) {
        stream.unbounded_send(vec![byte].into()).unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn subscribers_share_one_feed_and_see_whole_batches() {
    let (client, mut requests) = serve(feed::MEDIA_TYPE);
    let (first_task, mut first) = names(&client);
    let (path, stream) = requests.recv().await.unwrap();
    assert_eq!(path, INITIAL);
    send(&stream, &[event("ADDED", "a", 1), event("ADDED", "x", 2), event("BOOKMARK", "", 2)]);
    send(&stream, &[event("DELETED", "x", 3), event("BOOKMARK", "", 3), initial_end(3)]);
    assert_eq!(first.recv().await.unwrap(), "a");

    let (second_task, mut second) = names(&client);
    assert_eq!(second.recv().await.unwrap(), "a");
    send(&stream, &[event("ADDED", "b", 5)]);
    send(&stream, &[event("ADDED", "c", 4), event("BOOKMARK", "", 6), event("ADDED", "unfinished", 7)]);
    assert_eq!([first.recv().await.unwrap(), second.recv().await.unwrap()], ["abc", "abc"]);

    first_task.abort();
    drop(stream);
    let (path, stream) = requests.recv().await.unwrap();
    assert_eq!(path, "/api/v1/nodes?watch=true&allowWatchBookmarks=true&resourceVersion=6");
    send(&stream, &[format!("{}\n", json!({"type": "ERROR", "object": {"kind": "Status", "code": 410}}))]);
    let (path, stream) = requests.recv().await.unwrap();
    assert_eq!(path, INITIAL);
    send(&stream, &[event("ADDED", "d", 8), initial_end(9)]);
    assert_eq!(second.recv().await.unwrap(), "d");

    second_task.abort();
    let _ = second_task.await;
    assert!(stream.is_closed());
}

#[tokio::test(start_paused = true)]
async fn a_plain_watch_in_place_of_a_feed_gives_the_same_slim_objects() {
    let (client, mut requests) = serve("application/json");
    let (_task, mut seen) = names(&client);
    let (_, stream) = requests.recv().await.unwrap();
    let whole = json!({"type": "ADDED", "object": {"metadata": {"name": "a"}, "status": {"images": []}}});
    stream.unbounded_send(format!("{whole}\n{}", initial_end(3)).into()).unwrap();
    assert_eq!(seen.recv().await.unwrap(), "a");
    stream.unbounded_send(event("ADDED", "b", 4).into()).unwrap();
    assert_eq!(seen.recv().await.unwrap(), "ab");
    drop(stream);
    assert!(requests.recv().await.unwrap().0.ends_with("resourceVersion=4"));
}
