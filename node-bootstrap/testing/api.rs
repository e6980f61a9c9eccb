//! The API's lists and watches over a map in memory, for tests of a node's parts: no server to build, no sockets.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures::stream;
use http::{Request, Response};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};
use wheelhouse_client::{Client, ResponseBody, Transport, TransportError, full_body};

/// What a watch sends: the collection, the object, and the event's line.
#[derive(Clone)]
struct Event {
    revision: u64,
    collection: String,
    object: Value,
    line: Bytes,
}

#[derive(Default)]
struct State {
    revision: u64,
    /// By collection (`/api/v1/services`), namespace and name.
    objects: BTreeMap<(String, String, String), Value>,
    events: Vec<Event>,
    watchers: Vec<mpsc::UnboundedSender<Event>>,
    /// Paths whose lists are not answered while there is no field selector.
    withheld: watch::Sender<Vec<String>>,
    /// Paths that were listed without a field selector.
    listed: Vec<String>,
}

#[derive(Clone, Default)]
struct Memory(Arc<Mutex<State>>);

pub struct Api {
    pub client: Client,
    memory: Memory,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn collection(object: &Value) -> String {
    let kind = text(&object["kind"]).to_lowercase();
    let plural = if kind.ends_with('y') { format!("{}ies", &kind[..kind.len() - 1]) } else { format!("{kind}s") };
    let version = text(&object["apiVersion"]);
    if version.contains('/') { format!("/apis/{version}/{plural}") } else { format!("/api/{version}/{plural}") }
}

/// Whether the object passes a field selector of one requirement, or an empty one.
fn is_selected(object: &Value, selector: &str) -> bool {
    selector.split_once('=').is_none_or(|(field, value)| field.split('.').fold(object, |part, name| &part[name]) == value)
}

impl Api {
    pub fn start() -> Self {
        let memory = Memory::default();
        Self { client: Client::new(Arc::new(memory.clone())), memory }
    }

    /// Creates or replaces an object, given as YAML.
    pub fn put(&self, yaml: &str) {
        let mut object: Value = serde_norway::from_str(yaml).unwrap();
        let mut state = self.memory.0.lock();
        state.revision += 1;
        object["metadata"]["resourceVersion"] = json!(state.revision.to_string());
        let key = (collection(&object), text(&object["metadata"]["namespace"]), text(&object["metadata"]["name"]));
        let kind = if state.objects.contains_key(&key) { "MODIFIED" } else { "ADDED" };
        state.publish(kind, &object);
        state.objects.insert(key, object);
    }

    /// Applies a merge patch, and returns the Node.
    #[allow(dead_code, reason = "each test uses its part")]
    pub fn patch_node(&self, name: &str, patch: &Value) -> Value {
        self.memory.0.lock().patch_node(name, patch).unwrap()
    }

    /// Delays the cluster-wide lists of these collections until the next call.
    #[allow(dead_code, reason = "each test uses its part")]
    pub fn withhold(&self, collections: &[&str]) {
        self.memory.0.lock().withheld.send_replace(collections.iter().map(|path| (*path).to_owned()).collect());
    }

    /// How often all of a collection was asked for.
    #[allow(dead_code, reason = "each test uses its part")]
    pub fn lists_of(&self, collection: &str) -> usize {
        self.memory.0.lock().listed.iter().filter(|path| *path == collection).count()
    }

    /// `collection` is the resource's path, as in `/api/v1/services`.
    #[allow(dead_code, reason = "each test uses its part")]
    pub fn delete(&self, collection: &str, namespace: &str, name: &str) {
        let mut state = self.memory.0.lock();
        state.revision += 1;
        let mut object = state.objects.remove(&(collection.to_owned(), namespace.to_owned(), name.to_owned())).unwrap();
        object["metadata"]["resourceVersion"] = json!(state.revision.to_string());
        state.publish("DELETED", &object);
    }
}

/// A JSON merge patch.
fn merge(object: &mut Value, patch: &Value) {
    let Some(members) = patch.as_object() else { return object.clone_from(patch) };
    for (name, value) in members {
        match object.as_object_mut().filter(|_| value.is_null()) {
            Some(object) => drop(object.remove(name)),
            None => merge(&mut object[name], value),
        }
    }
}

impl State {
    fn patch_node(&mut self, name: &str, patch: &Value) -> Option<Value> {
        let node = self.objects.get_mut(&("/api/v1/nodes".to_owned(), String::new(), name.to_owned()))?;
        self.revision += 1;
        merge(node, patch);
        node["metadata"]["resourceVersion"] = json!(self.revision.to_string());
        let node = node.clone();
        self.publish("MODIFIED", &node);
        Some(node)
    }

    fn publish(&mut self, kind: &str, object: &Value) {
        let line = Bytes::from(format!("{}\n", json!({"type": kind, "object": object})));
        let event = Event { revision: self.revision, collection: collection(object), object: object.clone(), line };
        self.events.push(event.clone());
        self.watchers.retain(|watcher| watcher.send(event.clone()).is_ok());
    }
}

#[async_trait::async_trait]
impl Transport for Memory {
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let path = request.uri().path().to_owned();
        let query = request.uri().query().unwrap_or_default().replace("%3D", "=");
        let parameter = |name: &str| query.split('&').find_map(|part| part.strip_prefix(name)?.strip_prefix('=').map(str::to_owned));
        let only = parameter("fieldSelector").unwrap_or_default();
        if only.is_empty() && parameter("watch").is_none() {
            self.0.lock().listed.push(path.clone());
            let mut withheld = self.0.lock().withheld.subscribe();
            let _ = withheld.wait_for(|paths| !paths.contains(&path)).await;
        }
        let mut state = self.0.lock();
        if let Some(name) = path.strip_prefix("/api/v1/nodes/").filter(|_| request.method() == "PATCH") {
            let patched = state.patch_node(name, &serde_json::from_slice(request.body()).unwrap());
            let (code, body) = patched.map_or((404, String::new()), |node| (200, node.to_string()));
            return Ok(Response::builder().status(code).body(full_body(body)).unwrap());
        }
        if let ["", "api", "v1", "namespaces", namespace, plural, name] = path.split('/').collect::<Vec<_>>()[..] {
            let object = state.objects.get(&(format!("/api/v1/{plural}"), namespace.to_owned(), name.to_owned()));
            let (code, body) = object.map_or((404, String::new()), |object| (200, object.to_string()));
            return Ok(Response::builder().status(code).body(full_body(body)).unwrap());
        }
        // The tests select the objects of one namespace by name.
        let path = match path.split('/').collect::<Vec<_>>()[..] {
            ["", "api", "v1", "namespaces", _, plural] => format!("/api/v1/{plural}"),
            _ => path.clone(),
        };
        if parameter("watch").is_none() {
            let wanted = state.objects.iter().filter(|((collection, ..), object)| *collection == path && is_selected(object, &only));
            let items: Vec<&Value> = wanted.map(|(_, object)| object).collect();
            let list = json!({"metadata": {"resourceVersion": state.revision.to_string()}, "items": items});
            return Ok(Response::new(full_body(list.to_string())));
        }
        let after: u64 = parameter("resourceVersion").and_then(|version| version.parse().ok()).unwrap_or(0);
        let (sender, receiver) = mpsc::unbounded_channel();
        for event in state.events.iter().filter(|event| event.revision > after) {
            let _ = sender.send(event.clone());
        }
        state.watchers.push(sender);
        let lines = stream::unfold((receiver, path, only), |(mut receiver, path, only)| async move {
            loop {
                let event: Event = receiver.recv().await?;
                if event.collection == path && is_selected(&event.object, &only) {
                    return Some((Ok::<_, Box<dyn std::error::Error + Send + Sync>>(Frame::data(event.line)), (receiver, path, only)));
                }
            }
        });
        Ok(Response::new(StreamBody::new(lines).boxed_unsync()))
    }
}
