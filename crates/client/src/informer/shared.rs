//! One informer for all users of a client that follow the same resource with the same selectors.
//!
//! ```text
//! feed, or list and watch -> Cache (JSON by key) -> an inbox for each subscriber (the last state of each changed key) -> decode
//! ```
//!
//! A slow subscriber delays no other: it skips intermediate states. The informer has no task of its own. Its subscribers poll it, so it ends with the
//! last of them.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{Notify, mpsc};

use super::retry::Retry;
use super::{Change, MAX_WAIT, Resource, follow_on, from_feed};
use crate::feed::Fields;
use crate::{Client, ListOptions};

/// An inbox with more keys than this, and than there are objects, is replaced by a new list. Deleted keys would otherwise grow without bound.
const MAX_INBOX: usize = 4096;

/// The longest back-off of an informer with selectors while an outage is brief: the node's own pods wait for it.
const BRIEF_MAX_WAIT: Duration = Duration::from_secs(1);

/// Namespace and name.
pub(super) type Key = (String, String);

/// The last state of an object, as JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub json: Bytes,
    pub exists: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Update {
    Listed(BTreeMap<Key, Bytes>),
    Changed(BTreeMap<Key, Entry>),
}

/// The running informers of a client and its clones.
#[derive(Default)]
pub(crate) struct Informers(Mutex<Vec<Weak<Informer>>>);

struct Informer {
    resource: Resource,
    narrow: ListOptions,
    cache: Arc<Cache>,
    running: Shared<BoxFuture<'static, ()>>,
}

pub(super) struct Subscription {
    informer: Arc<Informer>,
    inbox: Arc<Inbox>,
}

impl Informers {
    pub(super) fn subscribe(&self, client: &Client, resource: Resource, narrow: &ListOptions) -> Subscription {
        let mut all = self.0.lock();
        all.retain(|informer| informer.strong_count() > 0);
        let is_same = |known: &Arc<Informer>| {
            known.resource == resource && known.narrow.field_selector == narrow.field_selector && known.narrow.label_selector == narrow.label_selector
        };
        let informer = all.iter().filter_map(Weak::upgrade).find(is_same).unwrap_or_else(|| {
            let cache = Arc::<Cache>::default();
            let running = run(client.clone(), resource, narrow.clone(), Arc::clone(&cache)).boxed().shared();
            let informer = Arc::new(Informer { resource, narrow: narrow.clone(), cache, running });
            all.push(Arc::downgrade(&informer));
            informer
        });
        let inbox = Arc::new(Inbox { changed: Mutex::new(None), filled: Notify::new() });
        informer.cache.0.lock().inboxes.push(Arc::downgrade(&inbox));
        Subscription { informer, inbox }
    }
}

impl Subscription {
    /// Runs `work`, which calls [`next`](Self::next), together with the informer.
    pub async fn drive(&self, work: impl Future<Output = ()>) {
        tokio::select! {
            () = self.informer.running.clone() => {}
            () = work => {}
        }
    }

    /// Everything at first, then what changed since the last call.
    pub async fn next(&self) -> Update {
        loop {
            if let Some(update) = self.take() {
                return update;
            }
            self.inbox.filled.notified().await;
        }
    }

    fn take(&self) -> Option<Update> {
        let contents = self.informer.cache.0.lock();
        let objects = contents.objects.as_ref()?;
        match self.inbox.changed.lock().replace(BTreeMap::new()) {
            None => Some(Update::Listed(objects.clone())),
            Some(changed) => (!changed.is_empty()).then_some(Update::Changed(changed)),
        }
    }
}

struct Inbox {
    /// `None` if the subscriber needs all objects.
    changed: Mutex<Option<BTreeMap<Key, Entry>>>,
    filled: Notify,
}

#[derive(Default)]
pub(super) struct Cache(Mutex<Contents>);

#[derive(Default)]
struct Contents {
    /// `None` until the first list is complete.
    objects: Option<BTreeMap<Key, Bytes>>,
    inboxes: Vec<Weak<Inbox>>,
}

impl Cache {
    pub fn apply(&self, update: Update) {
        let mut contents = self.0.lock();
        let objects = contents.objects.get_or_insert_default();
        let changed = match update {
            Update::Listed(all) => {
                *objects = all;
                None
            }
            Update::Changed(mut changed) => {
                changed.retain(|key, entry| match entry.exists {
                    true => objects.insert(key.clone(), entry.json.clone()).is_none_or(|before| before != entry.json),
                    false => objects.remove(key).is_some(),
                });
                Some(changed)
            }
        };
        let limit = MAX_INBOX.max(objects.len());
        contents.inboxes.retain(|inbox| inbox.strong_count() > 0);
        for inbox in contents.inboxes.iter().filter_map(Weak::upgrade) {
            let mut pending = inbox.changed.lock();
            match (pending.as_mut(), &changed) {
                (Some(pending), Some(changed)) if pending.len() <= limit => pending.extend(changed.clone()),
                _ => *pending = None,
            }
            inbox.filled.notify_one();
        }
    }
}

async fn run(client: Client, resource: Resource, narrow: ListOptions, cache: Arc<Cache>) {
    let is_whole = narrow.field_selector.is_empty() && narrow.label_selector.is_empty();
    if let Some(fields) = Fields::of(resource.group, resource.version, resource.plural).filter(|_| is_whole) {
        return from_feed::follow(&client, resource, fields, &cache, Retry::new(resource, MAX_WAIT)).await;
    }
    let (changes, mut received) = mpsc::channel(1);
    let caching = async {
        let one = |(key, json), exists| Update::Changed(BTreeMap::from([(key, Entry { json, exists })]));
        while let Some(change) = received.recv().await {
            cache.apply(match change {
                Change::Listed(all) => Update::Listed(all.into_iter().map(encode).collect()),
                Change::Stored(object) => one(encode(object), true),
                Change::Deleted(object) => one(encode(object), false),
            });
        }
    };
    tokio::join!(follow_on(&client, resource, &narrow, Retry::new(resource, BRIEF_MAX_WAIT).slowing(), &changes), caching);
}

fn encode(mut object: Value) -> (Key, Bytes) {
    (super::strip(&mut object), object.to_string().into())
}
