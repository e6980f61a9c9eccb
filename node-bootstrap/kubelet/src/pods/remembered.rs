//! Objects that pods need, as the API told them last: a container that ends while the API is away is started again with what is known.
//!
//! The API is asked each time, so that a start sees what was changed a moment ago. Only where it does not answer counts what it said before, which is
//! kept as long as a pod of this node has use for it.
//!
//! The exception is the periodic refresh of volumes. All pods of the node refresh at the same moment, and share one read of each object.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use tokio::time::Instant;
use wheelhouse_client::{Client, ClientError, ListOptions};

/// How long an answer is waited for where an older one is known.
const PATIENCE: Duration = Duration::from_secs(2);
/// An API that did not answer is not asked again for so long, where an older answer is known: a pod may need many objects.
const AWAY: Duration = Duration::from_secs(10);

/// How old a read may be that periodic refreshes share. It covers one round of all pods.
const SHARED_FOR: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Asks the API.
    Current,
    /// Accepts what was read for another pod a moment ago.
    Shared,
}

/// Where an object lies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) group: &'static str,
    pub(super) plural: &'static str,
    pub(super) namespace: String,
    pub(super) name: String,
    /// Stands for the list of the matching objects, instead of one by name.
    pub(super) field_selector: Option<String>,
}

impl Place {
    pub(super) fn new(group: &'static str, plural: &'static str, namespace: &str, name: &str) -> Self {
        Self { group, plural, namespace: namespace.to_owned(), name: name.to_owned(), field_selector: None }
    }
}

pub(super) struct Remembered {
    client: Client,
    known: Mutex<BTreeMap<Place, Known>>,
    /// When the API last failed to answer.
    away: Mutex<Option<Instant>>,
}

struct Known {
    /// `None` for one that was not there.
    text: Option<Box<RawValue>>,
    /// Uids of pods that asked for it.
    pods: BTreeSet<String>,
    /// When the last shared read began. Locked during such a read, so that the other pods wait for it.
    shared: Arc<tokio::sync::Mutex<Option<Instant>>>,
}

type Text = Option<Box<RawValue>>;

impl Remembered {
    pub(super) fn new(client: Client) -> Self {
        Self { client, known: Mutex::default(), away: Mutex::default() }
    }

    /// The object for a pod, `None` if it does not exist.
    pub(super) async fn find<T: DeserializeOwned>(&self, pod: &str, place: &Place) -> Result<Option<T>, ClientError> {
        self.find_with(pod, place, Freshness::Current).await
    }

    pub(super) async fn find_with<T: DeserializeOwned>(&self, pod: &str, place: &Place, freshness: Freshness) -> Result<Option<T>, ClientError> {
        let shared = self.known.lock().get(place).filter(|_| freshness == Freshness::Shared).map(|known| Arc::clone(&known.shared));
        let text = match shared {
            None => self.read(pod, place).await?,
            Some(shared) => self.read_shared(pod, place, &mut *shared.lock().await).await?,
        };
        let decode = |text: Box<RawValue>| wheelhouse_kinds::typed::from_slice(text.get().as_bytes());
        let path = || format!("{}/{} {}", place.namespace, place.name, place.plural);
        text.map(decode).transpose().map_err(|source| ClientError::Decode { method: http::Method::GET, path: path(), source })
    }

    /// Takes the newest answer if a shared read began recently, and reads otherwise.
    async fn read_shared(&self, pod: &str, place: &Place, began: &mut Option<Instant>) -> Result<Text, ClientError> {
        if began.is_some_and(|began| began.elapsed() < SHARED_FOR)
            && let Some(known) = self.known.lock().get_mut(place)
        {
            known.pods.insert(pod.to_owned());
            return Ok(known.text.clone());
        }
        let now = Instant::now();
        self.read(pod, place).await.inspect(|_| *began = Some(now))
    }

    async fn read(&self, pod: &str, place: &Place) -> Result<Text, ClientError> {
        Ok(match self.ask(place).await {
            Ok(text) => {
                let mut known = self.known.lock();
                let entry = known.entry(place.clone()).or_insert_with(|| Known { text: None, pods: BTreeSet::new(), shared: Arc::default() });
                entry.text.clone_from(&text);
                entry.pods.insert(pod.to_owned());
                text
            }
            Err(Some(error)) => return Err(error),
            Err(None) => self.known.lock().get(place).and_then(|known| known.text.clone()),
        })
    }

    /// What the API says, or `None` as the error where it says nothing and an older answer is known.
    async fn ask(&self, place: &Place) -> Result<Option<Box<RawValue>>, Option<ClientError>> {
        let is_known = self.known.lock().contains_key(place);
        if is_known && self.away.lock().is_some_and(|since| since.elapsed() < AWAY) {
            return Err(None);
        }
        let api = self.client.api(place.group, "v1", place.plural, &place.namespace);
        let asking = async {
            let Some(field_selector) = place.field_selector.clone() else { return api.find::<Box<RawValue>>(&place.name).await };
            api.list::<Box<RawValue>>(&ListOptions { field_selector, ..ListOptions::default() }).await.map(Some)
        };
        let answer = if is_known { tokio::time::timeout(PATIENCE, asking).await.map_err(|_| None) } else { Ok(asking.await) };
        let answer = answer.and_then(|answer| answer.map_err(|error| Some(error).filter(|error| !is_known || !error.is_unavailable())));
        *self.away.lock() = matches!(answer, Err(None)).then(Instant::now);
        answer
    }

    /// The pod has no use for anything any more.
    pub(super) fn forget(&self, pod: &str) {
        self.known.lock().retain(|_, known| {
            known.pods.remove(pod);
            !known.pods.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    use bytes::Bytes;
    use http::{Request, Response};
    use k8s_openapi::api::core::v1::ConfigMap;
    use wheelhouse_client::{ResponseBody, Transport, TransportError, full_body};

    use super::*;

    /// Knows one ConfigMap, and may fall silent.
    #[derive(Default)]
    struct Api {
        silent: AtomicBool,
        asked: AtomicUsize,
    }

    #[async_trait::async_trait]
    impl Transport for Api {
        async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
            self.asked.fetch_add(1, Ordering::Relaxed);
            if self.silent.load(Ordering::Relaxed) {
                std::future::pending::<()>().await;
            }
            let is_there = request.uri().path().ends_with("/there");
            let text = if is_there {
                r#"{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"there"},"data":{"a":"b"}}"#
            } else {
                r#"{"kind":"Status","apiVersion":"v1","code":404}"#
            };
            Ok(Response::builder().status(if is_there { 200 } else { 404 }).body(full_body(text)).unwrap())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn refreshes_share_one_read_and_a_start_makes_its_own() {
        let api = Arc::new(Api::default());
        let remembered = Remembered::new(Client::new(Arc::clone(&api) as Arc<dyn Transport>));
        let place = Place::new("", "configmaps", "default", "there");
        let reads_after = async |freshness| {
            let found = ["a", "b", "c"].map(|pod| remembered.find_with::<ConfigMap>(pod, &place, freshness));
            assert!(futures::future::join_all(found).await.iter().all(|map| matches!(map, Ok(Some(_)))));
            api.asked.load(Ordering::Relaxed)
        };
        assert_eq!(reads_after(Freshness::Current).await, 3);
        assert_eq!(reads_after(Freshness::Shared).await, 4);
        assert_eq!(reads_after(Freshness::Current).await, 7);
        tokio::time::advance(SHARED_FOR).await;
        assert_eq!(reads_after(Freshness::Shared).await, 8);
    }

    #[tokio::test(start_paused = true)]
    async fn what_was_said_last_counts_while_the_api_is_silent() {
        let api = Arc::new(Api::default());
        let remembered = Remembered::new(Client::new(Arc::clone(&api) as Arc<dyn Transport>));
        let place = |name: &str| Place::new("", "configmaps", "default", name);
        let find = async |name: &str| remembered.find::<ConfigMap>("pod", &place(name)).await.unwrap().map(|map| map.data.unwrap()["a"].clone());
        assert_eq!((find("there").await.as_deref(), find("absent").await), (Some("b"), None));
        api.silent.store(true, Ordering::Relaxed);
        let started = Instant::now();
        assert_eq!((find("there").await.as_deref(), find("absent").await), (Some("b"), None));
        assert_eq!((started.elapsed(), api.asked.load(Ordering::Relaxed)), (PATIENCE, 3), "one wait for all that a pod needs");
        tokio::time::sleep(AWAY).await;
        api.silent.store(false, Ordering::Relaxed);
        assert_eq!((find("there").await.as_deref(), api.asked.load(Ordering::Relaxed)), (Some("b"), 4));
        remembered.forget("pod");
        assert!(remembered.known.lock().is_empty());
    }
}
