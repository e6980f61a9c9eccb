//! Fills a shared informer's cache from a [feed](crate::feed), or from the plain watch with which the server answers if the objects are too large for one.
//!
//! A feed's events take effect together, at the bookmark that ends their batch. Only a bookmark is a point to resume from.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::time::Instant;

use super::retry::Retry;
use super::shared::{Cache, Entry, Key, Update};
use super::{MIN_WAIT, Resource};
use crate::feed::{Fields, INITIAL_EVENTS_END};
use crate::{Client, ClientError};

/// After a longer outage the informer starts over: the cluster may have been rebuilt from a backup, with other revisions.
const MAX_OUTAGE: Duration = Duration::from_secs(60);

#[derive(Deserialize)]
struct Line<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    #[serde(borrow)]
    object: &'a RawValue,
}

#[derive(Deserialize)]
struct Object {
    metadata: Metadata,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Metadata {
    namespace: String,
    name: String,
    resource_version: String,
    annotations: Option<BTreeMap<String, String>>,
}

/// Runs until it is dropped.
pub(super) async fn follow(client: &Client, resource: Resource, fields: &Fields, cache: &Cache, retry: Retry) {
    let mut follower = Follower { client, resource, fields, cache, retry, version: None, connected: Instant::now() };
    loop {
        let began = Instant::now();
        match follower.watch().await {
            // A server that ends watches at once is not asked in a loop.
            Ok(()) => tokio::time::sleep_until(began + MIN_WAIT).await,
            Err(error) => {
                // A 504 reports a revision that the server has not reached.
                if !error.is_unavailable() || error.code() == 504 || follower.connected.elapsed() > MAX_OUTAGE {
                    follower.version = None;
                }
                follower.retry.failed(&error).await;
            }
        }
    }
}

struct Follower<'a> {
    client: &'a Client,
    resource: Resource,
    fields: &'a Fields,
    cache: &'a Cache,
    retry: Retry,
    /// Where to resume; `None` until the initial events have ended.
    version: Option<String>,
    /// When a watch was last open.
    connected: Instant,
}

impl Follower<'_> {
    async fn watch(&mut self) -> Result<(), ClientError> {
        let api = self.client.api(self.resource.group, self.resource.version, self.resource.plural, "");
        let mut watcher = api.feed(self.version.as_deref()).await?;
        let mut batch = BTreeMap::<Key, Entry>::new();
        loop {
            let line = watcher.next_line().await;
            self.connected = Instant::now();
            let Some(line) = line.transpose()? else { break };
            let Line { kind, object } = serde_json::from_slice(&line).map_err(|error| watcher.undecodable(error))?;
            let object = object.get().as_bytes();
            if !matches!(kind, "ADDED" | "MODIFIED" | "DELETED" | "BOOKMARK") {
                return Err(watcher.refusal(object));
            }
            let Object { metadata } = serde_json::from_slice(object).map_err(|error| watcher.undecodable(error))?;
            if kind != "BOOKMARK" {
                let json = if watcher.is_feed() { object.to_vec() } else { self.fields.slim(object).unwrap_or_else(|_| object.to_vec()) };
                batch.insert((metadata.namespace, metadata.name), Entry { json: Bytes::from(json), exists: kind != "DELETED" });
            }
            if metadata.annotations.is_some_and(|all| kind == "BOOKMARK" && all.contains_key(INITIAL_EVENTS_END)) {
                let existing = std::mem::take(&mut batch).into_iter().filter(|(_, entry)| entry.exists);
                self.cache.apply(Update::Listed(existing.map(|(key, entry)| (key, entry.json)).collect()));
            } else if self.version.is_some() && (kind == "BOOKMARK" || !watcher.is_feed()) {
                self.cache.apply(Update::Changed(std::mem::take(&mut batch)));
            } else {
                continue;
            }
            self.version = Some(metadata.resource_version);
            self.retry.succeeded();
        }
        match self.version {
            Some(_) => Ok(()),
            None => Err(ClientError::Body("the watch ended before its initial events did".into())),
        }
    }
}
