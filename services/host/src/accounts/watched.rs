//! The objects of one kind in the accounts' namespaces, each behind a watch channel. An absent object is its type's default.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use wheelhouse_client::informer::Objects;
use wheelhouse_kinds::fleet::Object;
use wheelhouse_kinds::fleet::api_key::NoStatus;

use super::copies::Copies;
use crate::directory::{Directory, DirectoryError};

type Shared<S> = Arc<Object<S, NoStatus>>;

pub(super) struct Watched<S> {
    /// By `NAMESPACE.NAME`. A namespace has no dot.
    known: Mutex<BTreeMap<String, watch::Sender<Shared<S>>>>,
    /// One for all, because most clusters and accounts have no object.
    absent: Shared<S>,
    copies: Copies,
}

impl<S> Watched<S>
where
    Object<S, NoStatus>: Clone + Default + PartialEq + Serialize + DeserializeOwned,
{
    /// Starts from the copies in `folder`.
    pub fn load(directory: Directory, folder: &'static str) -> Self {
        let mut known = BTreeMap::new();
        let copies = Copies::load::<S, NoStatus>(directory, folder, |key, object| {
            known.insert(key.to_owned(), watch::Sender::new(object));
        });
        Self { known: Mutex::new(known), absent: Arc::default(), copies }
    }

    pub fn subscribe(&self, namespace: &str, name: &str) -> watch::Receiver<Shared<S>> {
        self.known.lock().entry(key(namespace, name)).or_insert_with(|| watch::Sender::new(Arc::clone(&self.absent))).subscribe()
    }

    /// Takes the system cluster's complete list.
    pub fn receive(&self, objects: &Objects<Object<S, NoStatus>>) {
        let listed: BTreeMap<String, &Shared<S>> = objects.iter().map(|((namespace, name), object)| (key(namespace, name), object)).collect();
        let mut known = self.known.lock();
        for key in listed.keys() {
            known.entry(key.clone()).or_insert_with(|| watch::Sender::new(Arc::clone(&self.absent)));
        }
        known.retain(|key, sender| {
            let new = listed.get(key).copied().unwrap_or(&self.absent);
            sender.send_if_modified(|old| {
                let old = std::mem::replace(old, Arc::clone(new));
                !Arc::ptr_eq(&old, new) && old != *new
            });
            listed.contains_key(key) || sender.receiver_count() > 0
        });
    }

    /// Keeps copies of the objects in the namespaces `local`.
    pub fn save(&self, local: &BTreeSet<String>) -> Result<(), DirectoryError> {
        let is_local = |key: &str| key.split_once('.').is_some_and(|(namespace, _)| local.contains(namespace));
        let wanted: BTreeMap<String, Shared<S>> =
            self.known.lock().iter().filter(|(key, _)| is_local(key)).map(|(key, sender)| (key.clone(), Arc::clone(&sender.borrow()))).collect();
        self.copies.save(&wanted, |_| {})
    }
}

fn key(namespace: &str, name: &str) -> String {
    format!("{namespace}.{name}")
}
