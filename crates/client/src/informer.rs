//! A list followed by watches: what a part of a node, or any program outside the control plane, knows of one resource.
//!
//! ```text
//! list (in pages) -> Listed(all) -> watch after the list's resourceVersion -> Stored / Deleted … -> the stream ends -> watch from the last one
//!      ^------------------------------------------------------------------------------------- 410 Gone, or the watch is refused
//! ```
//!
//! Changes go into a bounded channel, so a slow receiver slows the watch down instead of growing a queue. The informer keeps no objects: the
//! receiver keeps what it needs of them. Edges may be lost only together with the watch, and then a new list repeats the whole. [`forward`] brings
//! several resources into one channel, and [`keep`] holds the objects for those who want all of them each time.
//!
//! With [`Client::with_node_informers`], all that follow the same resource share one watch and its objects, and a slow one skips intermediate states.

mod from_feed;
mod retry;
mod shared;
#[cfg(test)]
mod shared_tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use tokio::sync::mpsc;
use wheelhouse_kinds::typed;

use crate::{Client, ClientError, ListOptions, WatchEvent};
use retry::Retry;
pub(crate) use shared::Informers;
use shared::{Entry, Key, Subscription, Update};

/// Objects per page of a list: what upstream's clients ask for.
const PAGE: u32 = 500;

/// Wait after the first failure; doubles up to [`MAX_WAIT`].
const MIN_WAIT: Duration = Duration::from_millis(200);

/// Nodes keep working without the control plane, so an absent one is not asked more often than this.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// One resource of the API, over all namespaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resource {
    pub group: &'static str,
    pub version: &'static str,
    pub plural: &'static str,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Change<T> {
    /// Everything there is; what was known before and is not in here is gone.
    Listed(Vec<T>),
    Stored(T),
    /// The object as it was last.
    Deleted(T),
}

#[derive(Deserialize)]
struct Page {
    metadata: PageMeta,
    #[serde(default)]
    items: Vec<Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", default)]
#[derive(Default)]
struct PageMeta {
    resource_version: String,
    #[serde(rename = "continue")]
    continue_token: String,
}

/// Objects by namespace and name; those that did not change are the same ones from call to call.
pub type Objects<T> = BTreeMap<(String, String), Arc<T>>;

/// An object with its key, which it has even if the rest does not decode.
struct Keyed<T>((String, String), Option<T>);

impl<'de, T: DeserializeOwned> Deserialize<'de> for Keyed<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut value = Value::deserialize(deserializer)?;
        let key = strip(&mut value);
        let object = typed::from_value(&value).inspect_err(|error| tracing::warn!(name = key.1, %error, "skipped an object that failed to decode"));
        Ok(Self(key, object.ok()))
    }
}

/// Removes an object's `managedFields`, which take more memory than all the rest, and returns its key.
fn strip(object: &mut Value) -> Key {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("managedFields");
    }
    let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default().to_owned();
    (text("namespace"), text("name"))
}

/// Why following a resource was interrupted.
enum Interruption {
    /// The receiver is gone.
    Unwanted,
    Failed(ClientError),
}

impl From<ClientError> for Interruption {
    fn from(error: ClientError) -> Self {
        Interruption::Failed(error)
    }
}

/// Follows `resource` until the receiver is dropped. `narrow` carries selectors only. An object that does not decode is logged and left out.
pub async fn follow<T: DeserializeOwned>(client: Client, resource: Resource, narrow: ListOptions, changes: mpsc::Sender<Change<T>>) {
    // Whatever is under way, a request that nobody answers too, ends with the receiver.
    let receiver = changes.clone();
    let following = async {
        let Some(informers) = &client.informers else {
            return follow_on(&client, resource, &narrow, Retry::new(resource, MAX_WAIT), &changes).await;
        };
        let subscription = informers.subscribe(&client, resource, &narrow);
        subscription.drive(async { drop(follow_shared(&subscription, resource, &changes).await) }).await;
    };
    tokio::select! {
        () = receiver.closed() => {}
        () = following => {}
    }
}

/// [`follow`] into a channel of several resources: `wrap` says which one a change is of.
pub async fn forward<T: DeserializeOwned, E>(
    client: Client,
    resource: Resource,
    narrow: ListOptions,
    events: mpsc::Sender<E>,
    wrap: fn(Change<T>) -> E,
) {
    let (changes, mut received) = mpsc::channel(1);
    let forwarding = async move {
        while let Some(change) = received.recv().await {
            if events.send(wrap(change)).await.is_err() {
                return;
            }
        }
    };
    tokio::join!(follow(client, resource, narrow, changes), forwarding);
}

/// Holds what there is of `resource`: `changed` gets all objects after each complete list and each change. It is not called before the API has answered
/// once, as an unknown state is not an empty one. An API that is away is asked again after `max_wait` at the latest, unless the informer
/// is shared. Runs until it is dropped.
pub async fn keep<T: DeserializeOwned>(
    client: Client,
    resource: Resource,
    narrow: ListOptions,
    max_wait: Duration,
    mut changed: impl FnMut(&Objects<T>),
) {
    if let Some(informers) = &client.informers {
        let subscription = informers.subscribe(&client, resource, &narrow);
        return subscription.drive(keep_shared(&subscription, resource, changed)).await;
    }
    let (changes, mut received) = mpsc::channel::<Change<Keyed<T>>>(1);
    let keeping = async move {
        let mut objects = Objects::new();
        while let Some(change) = received.recv().await {
            match change {
                Change::Listed(all) => {
                    // An object that no longer decodes still exists: keep its last readable version.
                    let latest = |Keyed(key, object): Keyed<T>| object.map(Arc::new).or_else(|| objects.remove(&key)).map(|object| (key, object));
                    objects = all.into_iter().filter_map(latest).collect();
                }
                Change::Stored(Keyed(key, object)) => objects.extend(object.map(|object| (key, Arc::new(object)))),
                Change::Deleted(Keyed(key, _)) => drop(objects.remove(&key)),
            }
            changed(&objects);
        }
    };
    tokio::join!(follow_on(&client, resource, &narrow, Retry::new(resource, max_wait), &changes), keeping);
}

/// [`follow`] for a shared informer.
async fn follow_shared<T: DeserializeOwned>(
    subscription: &Subscription,
    resource: Resource,
    changes: &mpsc::Sender<Change<T>>,
) -> Result<(), Interruption> {
    loop {
        match subscription.next().await {
            Update::Listed(all) => {
                let mut objects = Vec::with_capacity(all.len());
                for (key, json) in all {
                    objects.extend(decode_shared(resource, &key, &json));
                    tokio::task::consume_budget().await;
                }
                send(changes, Change::Listed(objects)).await?;
            }
            Update::Changed(changed) => {
                for (key, entry) in changed {
                    if let Some(object) = decode_shared(resource, &key, &entry.json) {
                        send(changes, if entry.exists { Change::Stored(object) } else { Change::Deleted(object) }).await?;
                    }
                }
            }
        }
    }
}

/// [`keep`] for a shared informer: `changed` is called once for each batch.
async fn keep_shared<T: DeserializeOwned>(subscription: &Subscription, resource: Resource, mut changed: impl FnMut(&Objects<T>)) {
    let mut objects = Objects::new();
    loop {
        let entries = match subscription.next().await {
            Update::Changed(entries) => entries,
            Update::Listed(all) => {
                objects.retain(|key, _| all.contains_key(key));
                all.into_iter().map(|(key, json)| (key, Entry { json, exists: true })).collect()
            }
        };
        for (key, entry) in entries {
            if !entry.exists {
                objects.remove(&key);
            } else if let Some(object) = decode_shared(resource, &key, &entry.json) {
                objects.insert(key, Arc::new(object));
            }
            tokio::task::consume_budget().await;
        }
        changed(&objects);
    }
}

fn decode_shared<T: DeserializeOwned>(resource: Resource, (_, name): &Key, json: &[u8]) -> Option<T> {
    typed::from_slice(json)
        .inspect_err(|error| tracing::warn!(resource = resource.plural, name, %error, "skipped an object that failed to decode"))
        .ok()
}

async fn follow_on<T: DeserializeOwned>(
    client: &Client,
    resource: Resource,
    narrow: &ListOptions,
    mut retry: Retry,
    changes: &mpsc::Sender<Change<T>>,
) {
    loop {
        match list_and_watch(client, resource, narrow, changes, &mut retry).await {
            Err(Interruption::Unwanted) => return,
            Err(Interruption::Failed(error)) if error.is_gone() => {}
            Err(Interruption::Failed(error)) => retry.failed(&error).await,
            Ok(()) => {}
        }
    }
}

async fn list_and_watch<T: DeserializeOwned>(
    client: &Client,
    resource: Resource,
    narrow: &ListOptions,
    changes: &mpsc::Sender<Change<T>>,
    retry: &mut Retry,
) -> Result<(), Interruption> {
    let api = client.api(resource.group, resource.version, resource.plural, "");
    let mut options = ListOptions { limit: PAGE, resource_version: String::new(), continue_token: String::new(), ..narrow.clone() };
    let mut items = Vec::new();
    let version = loop {
        let page: Page = api.list(&options).await?;
        items.extend(page.items.into_iter().filter_map(|value| decode(resource, value)));
        if page.metadata.continue_token.is_empty() {
            break page.metadata.resource_version;
        }
        options.continue_token = page.metadata.continue_token;
    };
    send(changes, Change::Listed(items)).await?;
    retry.succeeded();
    let mut options = ListOptions { resource_version: version, limit: 0, continue_token: String::new(), ..narrow.clone() };
    loop {
        let began = tokio::time::Instant::now();
        let mut watcher = api.watch(&options).await?;
        while let Some(event) = watcher.next().await {
            let event = match event {
                Ok(event) => event,
                // The connection broke: what was seen so far still holds.
                Err(error) if error.code() == 0 => {
                    tracing::debug!(resource = resource.plural, %error, "watch failed");
                    break;
                }
                Err(error) => return Err(error.into()),
            };
            match event {
                WatchEvent::Bookmark(version) => options.resource_version = version,
                WatchEvent::Added(value) | WatchEvent::Modified(value) => {
                    options.resource_version = version_of(&value);
                    if let Some(object) = decode(resource, value) {
                        send(changes, Change::Stored(object)).await?;
                    }
                }
                WatchEvent::Deleted(value) => {
                    options.resource_version = version_of(&value);
                    if let Some(object) = decode(resource, value) {
                        send(changes, Change::Deleted(object)).await?;
                    }
                }
            }
        }
        // A server that ends watches at once is not asked in a circle.
        tokio::time::sleep_until(began + MIN_WAIT).await;
    }
}

fn version_of(value: &Value) -> String {
    value["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned()
}

fn decode<T: DeserializeOwned>(resource: Resource, value: Value) -> Option<T> {
    let name = value["metadata"]["name"].as_str().unwrap_or_default().to_owned();
    typed::from_value(&value)
        .inspect_err(|error| tracing::warn!(resource = resource.plural, name, %error, "skipped an object that failed to decode"))
        .ok()
}

async fn send<T>(changes: &mpsc::Sender<Change<T>>, change: Change<T>) -> Result<(), Interruption> {
    changes.send(change).await.map_err(|_| Interruption::Unwanted)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use http::{Request, Response};
    use parking_lot::Mutex;

    use super::*;
    use crate::{ResponseBody, Transport, TransportError, full_body};

    /// Answers requests from a script, and remembers their paths.
    struct Script {
        answers: Mutex<std::vec::IntoIter<(u16, &'static str)>>,
        asked: Mutex<Vec<String>>,
    }

    #[async_trait::async_trait]
    impl Transport for Script {
        async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            self.asked.lock().push(request.uri().to_string());
            let Some((code, text)) = self.answers.lock().next() else { std::future::pending().await };
            Ok(Response::builder().status(code).body(full_body(text)).unwrap())
        }
    }

    #[tokio::test]
    async fn lists_in_pages_and_watches_on_and_lists_again_when_history_is_gone() {
        let answers = vec![
            (200, r#"{"metadata":{"resourceVersion":"5","continue":"x"},"items":[{"metadata":{"name":"a"}}]}"#),
            (200, r#"{"metadata":{"resourceVersion":"5"},"items":[{"metadata":{"name":"b"}}]}"#),
            (200, "{\"type\":\"ADDED\",\"object\":{\"metadata\":{\"name\":\"c\",\"resourceVersion\":\"7\"}}}\n"),
            (410, r#"{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","reason":"Expired","code":410}"#),
            (200, r#"{"metadata":{"resourceVersion":"9"},"items":[]}"#),
        ];
        let script = Arc::new(Script { answers: Mutex::new(answers.into_iter()), asked: Mutex::default() });
        let (sender, mut receiver) = mpsc::channel(8);
        let resource = Resource { group: "", version: "v1", plural: "services" };
        let task = tokio::spawn(follow::<Value>(Client::new(script.clone()), resource, ListOptions::default(), sender));
        let names = |change: Option<Change<Value>>| match change.unwrap() {
            Change::Listed(items) => items.iter().map(|item| item["metadata"]["name"].as_str().unwrap().to_owned()).collect::<Vec<_>>(),
            Change::Stored(item) => vec![format!("+{}", item["metadata"]["name"].as_str().unwrap())],
            Change::Deleted(_) => vec![],
        };
        assert_eq!(names(receiver.recv().await), ["a", "b"]);
        assert_eq!(names(receiver.recv().await), ["+c"]);
        assert_eq!(names(receiver.recv().await), [] as [&str; 0]);
        drop(receiver);
        task.await.unwrap();
        let watch = "/api/v1/services?resourceVersion=7&watch=true&allowWatchBookmarks=true";
        assert_eq!(script.asked.lock()[3], watch);
    }

    #[test]
    fn items_of_a_list_need_no_type_header() {
        let pods = Resource { group: "", version: "v1", plural: "pods" };
        let item = serde_json::json!({"metadata": {"name": "a"}, "spec": {"containers": []}});
        assert!(decode::<k8s_openapi::api::core::v1::Pod>(pods, item).is_some());
    }
    #[tokio::test]
    async fn what_is_kept_is_complete_after_each_change() {
        let answers = vec![
            (503, r#"{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","code":503}"#),
            (200, r#"{"metadata":{"resourceVersion":"5"},"items":[{"metadata":{"name":"a"},"v":1},{"metadata":{"name":"b"},"v":"no number"}]}"#),
            (
                200,
                "{\"type\":\"ADDED\",\"object\":{\"metadata\":{\"name\":\"c\",\"namespace\":\"n\"},\"v\":3}}\n\
                 {\"type\":\"DELETED\",\"object\":{\"metadata\":{\"name\":\"a\"},\"v\":\"no number\"}}\n",
            ),
            (410, r#"{"kind":"Status","apiVersion":"v1","metadata":{},"status":"Failure","reason":"Expired","code":410}"#),
            (200, r#"{"metadata":{},"items":[{"metadata":{"name":"c","namespace":"n"},"v":"no number"},{"metadata":{"name":"d"},"v":4}]}"#),
        ];
        #[derive(Deserialize)]
        struct Numbered {
            v: u32,
        }
        let script = Arc::new(Script { answers: Mutex::new(answers.into_iter()), asked: Mutex::default() });
        let (sender, mut seen) = mpsc::unbounded_channel();
        let told = move |all: &Objects<Numbered>| {
            let all: Vec<String> = all.iter().map(|((namespace, name), object)| format!("{namespace}/{name}={}", object.v)).collect();
            let _ = sender.send(all.join(" "));
        };
        let resource = Resource { group: "", version: "v1", plural: "services" };
        let task = tokio::spawn(keep(Client::new(script), resource, ListOptions::default(), MIN_WAIT, told));
        for expected in ["/a=1", "/a=1 n/c=3", "n/c=3", "/d=4 n/c=3"] {
            assert_eq!(seen.recv().await.as_deref(), Some(expected));
        }
        task.abort();
    }
}
