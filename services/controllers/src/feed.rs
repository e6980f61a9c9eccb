//! Keeps a [`View`] of the cluster at the leader: the store's events, decoded once, in revision order.
//!
//! ```text
//! snapshot -> every record -> View (revision R)
//! watch after R -> changes -> View -> published, then every consumer is told, in order
//! ```
//!
//! A consumer is told of every change, so it needs no resync; a feed that loses its place (a compacted watch) loads the snapshot again and
//! tells of the difference.
//!
//! Events outnumber all other objects, and few controllers read them. The view has them only where a namespace is being deleted or a quota
//! counts them.

mod catch_up;
mod standby;

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use k8s_openapi::api::core::v1::ResourceQuota;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{error, warn};
use wheelhouse_base::Revision;
use wheelhouse_client::resources::Resources;
use wheelhouse_kinds::view::{Key, ObjectChange, ObjectRef, Record, ResourceName, Sweeper, View};
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_mvcc::{EventKind, HeldValue, KeyRange, KeyValue, Snapshot};
use wheelhouse_runtime::cpu::{CpuShare, HEAVY_BYTES};
use wheelhouse_store::{Changes, Store, WatchError};

use catch_up::{CatchUp, PART};
pub use standby::Standby;

/// Where API objects live in the store.
pub const REGISTRY_PREFIX: &str = "/registry/";

pub(crate) const DEFINITIONS: ResourceName = ResourceName::new("apiextensions.k8s.io", "customresourcedefinitions");
const DEFINITIONS_PREFIX: &str = "/registry/apiextensions.k8s.io/customresourcedefinitions/";
const EVENTS: ResourceName = ResourceName::new("", "events");
const EVENTS_PREFIX: &str = "/registry/core/events/";
const NAMESPACES: ResourceName = ResourceName::new("", "namespaces");
const QUOTAS: ResourceName = ResourceName::new("", "resourcequotas");

/// More than an empty cluster holds, so that its controllers start without waiting for a CPU slot.
const HEAVY_SNAPSHOT_BYTES: usize = 512 * 1024;

/// A batch after such a pause counts as [`QUIET_CHANGES`] changes, which moves the sweeper one step.
/// With only lease renewals, it would take hours to release the decoded workloads.
const QUIET_PAUSE: Duration = Duration::from_millis(300);
const QUIET_CHANGES: usize = 1024;

/// Told of every change after the view that holds it is published. Must not block: it notes keys and returns.
pub trait Consumer: Send + Sync + 'static {
    fn changed(&self, view: &View, changes: &[ObjectChange]);

    /// Whether it may receive a large first list in parts, between later changes. A new leader then schedules pods sooner.
    fn may_lag(&self) -> bool {
        false
    }

    /// Receives a part of the first list, if it [lags](Self::may_lag). `view` has held the whole list since before the first part.
    fn listed(&self, view: &View, part: &[ObjectChange], _is_last: bool) {
        self.changed(view, part);
    }

    /// Whether it has much work left from what it has received. The next part of the first list waits for that.
    fn is_busy(&self) -> bool {
        false
    }

    /// Whether it needs, in place of the first list, only what differs from the feed's [`Standby`].
    fn continues_standby(&self) -> bool {
        false
    }
}

/// Reads the store of one replica while it leads.
pub struct Feed {
    store: Arc<dyn Store>,
    resources: Arc<Resources>,
    consumers: Vec<Arc<dyn Consumer>>,
    published: watch::Sender<Arc<View>>,
    view: View,
    sweeper: Sweeper,
    last_batch: Instant,
    /// The namespaces whose Events are in the view.
    with_events: BTreeSet<Arc<str>>,
    /// What lagging consumers have not received of the first list.
    owed: Option<CatchUp>,
    /// The revision of the standby that `view` came from.
    standby_at: Option<Revision>,
    /// `None` if no consumer is allowed to lag.
    is_lagging: Option<Arc<AtomicBool>>,
    cpu: Option<CpuShare>,
    /// The revision of the first list, if not the newest.
    start: Option<Revision>,
}

impl Feed {
    pub fn new(store: Arc<dyn Store>, resources: Arc<Resources>, consumers: Vec<Arc<dyn Consumer>>) -> Self {
        let view = View::default().in_minor(resources.registry().minor());
        let published = watch::Sender::new(Arc::new(view.clone()));
        Self {
            store,
            resources,
            consumers,
            published,
            view,
            sweeper: Sweeper::default(),
            last_batch: Instant::now(),
            with_events: BTreeSet::new(),
            owed: None,
            standby_at: None,
            is_lagging: None,
            cpu: None,
            start: None,
        }
    }

    /// Decodes large snapshots and batches in the cluster's CPU slots.
    pub(crate) fn with_cpu(self, cpu: Option<CpuShare>) -> Self {
        Self { cpu, ..self }
    }

    /// Lists at `revision` if the history still has it, so that consumers receive everything later as changes, deletions included.
    pub(crate) fn starting_at(self, revision: Option<Revision>) -> Self {
        Self { start: revision, ..self }
    }

    /// Starts from what a standby has decoded.
    pub(crate) fn with_standby(self, standby: Standby) -> Self {
        Self { view: standby.view.in_minor(self.view.minor()), standby_at: standby.refreshed_at, ..self }
    }

    /// Lets consumers [lag](Consumer::may_lag). `is_lagging` is true while they do.
    pub(crate) fn with_lag(self, is_lagging: Option<Arc<AtomicBool>>) -> Self {
        Self { is_lagging, ..self }
    }

    /// The newest view. Its revision is 0 until the first load.
    pub fn subscribe(&self) -> watch::Receiver<Arc<View>> {
        self.published.subscribe()
    }

    /// Runs until the store stops.
    pub async fn run(mut self) {
        loop {
            let mut snapshot = self.store.snapshot();
            if let Some(earlier) = self.start.take().and_then(|revision| snapshot.at(revision).ok()) {
                snapshot = earlier;
            }
            let slots = self
                .slots_for(snapshot.entries(REGISTRY_PREFIX.as_bytes(), None).map(|entry| (entry.key(), entry.value_len())), HEAVY_SNAPSHOT_BYTES);
            match slots {
                Some(cpu) => cpu.compute("feed", || self.load(&snapshot)).await,
                None => self.load(&snapshot),
            }
            let listed = snapshot.revision();
            // Otherwise it would keep every listed version in memory for as long as the watch lasts.
            drop(snapshot);
            match self.follow(listed).await {
                WatchError::Stopped => return,
                error => warn!(%error, "controller cache fell behind the watch history; relisting"),
            }
        }
    }

    /// Makes the view equal to the snapshot and tells of every difference.
    fn load(&mut self, snapshot: &Snapshot) {
        let is_first = self.view.revision() == 0;
        let is_from_standby = is_first && self.view.resources().next().is_some();
        let mut changes = Vec::new();
        let mut skipped = vec![EVENTS_PREFIX];
        if is_from_standby {
            standby::update(&mut self.view, self.standby_at, snapshot, &self.resources, |change| changes.push(change));
            skipped.extend(standby::KEPT);
            skipped.sort_unstable();
        } else {
            remove_deleted(&mut self.view, snapshot, |change| changes.push(change));
        }
        // Definitions first: without them their objects' keys name nothing.
        self.list(snapshot, DEFINITIONS_PREFIX.as_bytes(), &prefix_end(DEFINITIONS_PREFIX.as_bytes()), &mut changes);
        let mut start = REGISTRY_PREFIX.as_bytes().to_vec();
        for prefix in skipped {
            self.list(snapshot, &start, prefix.as_bytes(), &mut changes);
            start = prefix_end(prefix.as_bytes()).to_vec();
        }
        self.list(snapshot, &start, &prefix_end(REGISTRY_PREFIX.as_bytes()), &mut changes);
        let mut namespaces = std::mem::take(&mut self.with_events);
        namespaces.extend(changes.iter().filter_map(decides_on_events));
        namespaces.into_iter().for_each(|namespace| self.follow_events(namespace, snapshot, &mut changes));
        self.view.advance(snapshot.revision());
        if is_first {
            self.publish_first(&changes, is_from_standby);
        } else {
            self.publish(&changes);
        }
    }

    /// `changes` are what the first list changed in the view, which began empty or as a standby's.
    fn publish_first(&mut self, changes: &[ObjectChange], is_from_standby: bool) {
        let view = &self.view;
        let objects: usize = view.resources().map(|resource| view.count(resource)).sum();
        let is_lagging = self.is_lagging.as_ref().filter(|_| objects > PART);
        is_lagging.iter().for_each(|is_lagging| is_lagging.store(true, Ordering::Release));
        self.published.send_replace(Arc::new(view.clone()));
        let all = LazyCell::new(|| view.resources().flat_map(|resource| view.records(resource, None)).cloned().map(creation).collect::<Vec<_>>());
        for consumer in self.consumers.iter().filter(|consumer| is_lagging.is_none() || !consumer.may_lag()) {
            consumer.changed(view, if is_from_standby && !consumer.continues_standby() { all.as_slice() } else { changes });
        }
        self.owed = is_lagging.map(|_| CatchUp::new(view, Instant::now()));
    }

    /// Gives lagging consumers the next part of the first list, if it is due. Returns when to call again.
    fn catch_up(&mut self) -> Option<Instant> {
        let owed = self.owed.as_mut()?;
        if let Some(part) = owed.step(Instant::now(), || self.consumers.iter().any(|consumer| consumer.is_busy())) {
            self.consumers.iter().filter(|consumer| consumer.may_lag()).for_each(|consumer| consumer.listed(&self.view, &part, owed.is_done()));
        }
        if !owed.is_done() {
            return Some(owed.due());
        }
        self.owed = None;
        self.is_lagging.iter().for_each(|is_lagging| is_lagging.store(false, Ordering::Release));
        None
    }

    /// Puts in the objects from `start` to `end` that the view lacks or has at another revision.
    fn list(&mut self, snapshot: &Snapshot, start: &[u8], end: &[u8], changes: &mut Vec<ObjectChange>) {
        for entry in snapshot.entries(start, Some(end)) {
            let Some((resource, key)) = parse_key(&self.resources, entry.key()) else { continue };
            let reference = ObjectRef { resource, key };
            if self.view.find(&reference).is_none_or(|old| old.revision != entry.mod_revision())
                && let Some(record) = decode(&self.resources, reference.clone(), entry.record(), |kv| snapshot.hold(kv))
            {
                changes.push(self.view.apply(reference, Some(record)));
            }
        }
    }

    /// Starts or stops keeping the Events of a namespace, as its controllers need.
    fn follow_events(&mut self, namespace: Arc<str>, snapshot: &Snapshot, changes: &mut Vec<ObjectChange>) {
        let is_deleting = self.view.record(&NAMESPACES, &Key::cluster(namespace.clone())).is_some_and(|record| record.deleting());
        let counts_events = |quota: Arc<ResourceQuota>| quota.spec.iter().flat_map(|spec| &spec.hard).any(|hard| hard.contains_key("count/events"));
        if !is_deleting && !self.view.list(Some(&namespace)).any(counts_events) {
            self.with_events.remove(&namespace);
            let kept: Vec<ObjectRef> = self.view.records(&EVENTS, Some(&namespace)).map(|event| event.reference()).collect();
            // They still exist, so consumers receive no deletion.
            kept.into_iter().for_each(|event| drop(self.view.apply(event, None)));
        } else if self.with_events.insert(namespace.clone()) {
            let prefix = format!("{EVENTS_PREFIX}{namespace}/");
            self.list(snapshot, prefix.as_bytes(), &prefix_end(prefix.as_bytes()), changes);
        }
    }

    async fn follow(&mut self, after: u64) -> WatchError {
        let mut watch = match self.store.watch(KeyRange::prefix(REGISTRY_PREFIX.as_bytes()), after) {
            Ok(watch) => watch,
            Err(error) => return error,
        };
        loop {
            let next = match self.catch_up() {
                Some(due) => match tokio::time::timeout_at(due, watch.next()).await {
                    Ok(next) => next,
                    Err(_due) => continue,
                },
                None => watch.next().await,
            };
            let batch = match next {
                Ok(batch) => batch,
                Err(error) => return error,
            };
            let slots = self.slots_for(batch.events.iter().map(|event| (&event.kv.key, event.kv.value.len())), HEAVY_BYTES);
            match slots {
                Some(cpu) => cpu.compute("feed", || self.apply(&batch)).await,
                None => self.apply(&batch),
            }
        }
    }

    /// The CPU slots, if `records`, as keys and lengths, include a definition or add up to `limit` bytes.
    fn slots_for<'a>(&self, mut records: impl Iterator<Item = (&'a Bytes, usize)>, limit: usize) -> Option<CpuShare> {
        let mut bytes = 0;
        let is_heavy = records.any(|(key, length)| {
            bytes += length;
            bytes >= limit || key.starts_with(DEFINITIONS_PREFIX.as_bytes())
        });
        self.cpu.as_ref().filter(|_| is_heavy).cloned()
    }

    fn apply(&mut self, batch: &Changes) {
        let mut changes = Vec::with_capacity(batch.events.len());
        for event in &batch.events {
            let Some((resource, key)) = parse_key(&self.resources, &event.kv.key) else { continue };
            if resource == EVENTS && !self.with_events.contains(&key.namespace) {
                continue;
            }
            let record = match event.kind {
                EventKind::Delete => {
                    if resource == DEFINITIONS {
                        self.resources.forget(&key.name);
                    }
                    None
                }
                EventKind::Put => {
                    let reference = ObjectRef { resource: resource.clone(), key: key.clone() };
                    let Some(record) = decode(&self.resources, reference, &event.kv, |kv| self.store.snapshot().hold(kv)) else { continue };
                    Some(record)
                }
            };
            changes.push(self.view.apply(ObjectRef { resource, key }, record));
        }
        for namespace in changes.iter().filter_map(decides_on_events).collect::<BTreeSet<_>>() {
            // The snapshot may be ahead of the batch. The watch then repeats some changes of these Events, which ends in the same state.
            self.follow_events(namespace, &self.store.snapshot(), &mut changes);
        }
        self.view.advance(batch.revision);
        self.publish(&changes);
        let now = Instant::now();
        let was_quiet = now >= std::mem::replace(&mut self.last_batch, now) + QUIET_PAUSE;
        self.sweeper.advance(&self.view, if was_quiet { QUIET_CHANGES } else { changes.len() });
    }

    fn publish(&self, changes: &[ObjectChange]) {
        self.published.send_replace(Arc::new(self.view.clone()));
        for consumer in &self.consumers {
            consumer.changed(&self.view, changes);
        }
    }
}

fn creation(record: Arc<Record>) -> ObjectChange {
    ObjectChange { reference: record.reference(), old: None, new: Some(record) }
}

/// Takes out of `view` what `state` does not have.
fn remove_deleted(view: &mut View, state: &Snapshot, mut changed: impl FnMut(ObjectChange)) {
    let all = view.resources().flat_map(|resource| view.records(resource, None)).map(|record| record.reference());
    let gone: Vec<ObjectRef> = all.filter(|reference| state.entry(store_key(reference).as_bytes()).is_none()).collect();
    for reference in gone {
        changed(view.apply(reference, None));
    }
}

/// An object that does not decode is left out: one damaged object must not stop every controller of the cluster.
fn decode(resources: &Resources, reference: ObjectRef, kv: &KeyValue, hold: impl FnOnce(&KeyValue) -> HeldValue) -> Option<Arc<Record>> {
    let resource = &reference.resource;
    let place = resources.find(resource)?;
    let api_version = if resource.group.is_empty() { place.stored_version } else { format!("{}/{}", resource.group, place.stored_version) };
    let is_definition = *resource == DEFINITIONS;
    match Record::without_managed_fields(reference, api_version, place.kind, kv.mod_revision, kv.value.clone()) {
        Ok(mut record) => {
            if is_definition {
                resources.define(&record.value());
            }
            if HeldValue::pays_for(kv) {
                let value = hold(kv);
                record = record.loading_body(move || value.load());
            }
            Some(Arc::new(record))
        }
        Err(error) => {
            error!(error = &error as &dyn std::error::Error, "controllers skip a stored object that cannot be decoded");
            None
        }
    }
}

/// The namespace for which this change may decide whether the view needs its Events.
fn decides_on_events(change: &ObjectChange) -> Option<Arc<str>> {
    let ObjectRef { resource, key } = &change.reference;
    (*resource == NAMESPACES).then(|| key.name.clone()).or_else(|| (*resource == QUOTAS).then(|| key.namespace.clone()))
}

/// `/registry/<group or core>/<resource>/[<namespace>/]<name>`, for resources that the cluster stores.
pub fn parse_key(resources: &Resources, key: &[u8]) -> Option<(ResourceName, Key)> {
    let rest = std::str::from_utf8(key).ok()?.strip_prefix(REGISTRY_PREFIX)?;
    let mut parts = rest.splitn(4, '/');
    let (group, plural, first, second) = (parts.next()?, parts.next()?, parts.next()?, parts.next());
    let group = if group == "core" { "" } else { group };
    let resource = resources.name(group, plural)?;
    let key = match second {
        Some(name) => Key::new(first, name),
        None => Key::cluster(first),
    };
    Some((resource, key))
}

/// The store's key of an object.
pub fn store_key(reference: &ObjectRef) -> String {
    let (prefix, key) = (key_prefix(&reference.resource), &reference.key);
    if key.namespace.is_empty() { format!("{prefix}{}", key.name) } else { format!("{prefix}{}/{}", key.namespace, key.name) }
}

/// The start of the store's keys of a resource.
pub fn key_prefix(resource: &ResourceName) -> String {
    let group = if resource.group.is_empty() { "core" } else { &resource.group };
    format!("{REGISTRY_PREFIX}{group}/{}/", resource.plural)
}

#[cfg(test)]
mod tests {
    use super::*;
    use wheelhouse_kinds::registry::{Profile, Registry};

    #[test]
    fn keys_parse_back() {
        let registry = Resources::new(Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));
        for key in ["/registry/core/configmaps/a/b", "/registry/core/namespaces/kube-system"] {
            let (resource, object) = parse_key(&registry, key.as_bytes()).unwrap();
            assert_eq!(store_key(&ObjectRef { resource, key: object }), key);
        }
        assert!(parse_key(&registry, b"/registry/ranges/servicenodeports/30001").is_none(), "allocations are no objects");
        assert!(parse_key(&registry, b"/registry/core/configmaps").is_none());
        assert!(parse_key(&registry, b"/elsewhere/\xff").is_none());
    }

    #[tokio::test]
    async fn a_feed_that_starts_at_an_earlier_revision_reports_later_deletions() {
        struct Deletions(tokio::sync::mpsc::Sender<Key>);
        impl Consumer for Deletions {
            fn changed(&self, _: &View, changes: &[ObjectChange]) {
                changes.iter().filter(|change| change.new.is_none()).for_each(|change| self.0.try_send(change.reference.key.clone()).unwrap());
            }
        }
        let store = Arc::new(wheelhouse_store::MemoryStore::default());
        let commit = |txn| store.commit(wheelhouse_mvcc::Command::Txn { txn, fence: None });
        let key = "/registry/core/configmaps/a/b";
        commit(wheelhouse_mvcc::Txn::default().put(key, r#""name":"b"}}"#)).await.unwrap();
        let before = store.snapshot().revision();
        commit(wheelhouse_mvcc::Txn::default().delete(key)).await.unwrap();

        let (deleted, mut deletions) = tokio::sync::mpsc::channel(1);
        let resources = Resources::new(Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));
        let feed = Feed::new(store.clone(), resources, vec![Arc::new(Deletions(deleted))]).starting_at(Some(before));
        tokio::spawn(feed.run());
        assert_eq!(deletions.recv().await, Some(Key::new("a", "b")));
    }

    #[tokio::test(start_paused = true)]
    async fn a_lagging_consumer_receives_later_changes_before_the_first_list() {
        struct Batches(bool, tokio::sync::mpsc::Sender<usize>);
        impl Consumer for Batches {
            fn changed(&self, _: &View, changes: &[ObjectChange]) {
                self.1.try_send(changes.len()).unwrap();
            }

            fn may_lag(&self) -> bool {
                self.0
            }
        }
        let store = Arc::new(wheelhouse_store::MemoryStore::default());
        let put = |name: usize| {
            let txn = wheelhouse_mvcc::Txn::default().put(format!("/registry/core/configmaps/a/{name}"), r#""name":"x"}}"#);
            store.commit(wheelhouse_mvcc::Command::Txn { txn, fence: None })
        };
        for name in 0..PART + 2 {
            put(name).await.unwrap();
        }
        let ((to_prompt, mut prompt), (to_lagging, mut lagging)) = (tokio::sync::mpsc::channel(8), tokio::sync::mpsc::channel(8));
        let consumers: Vec<Arc<dyn Consumer>> = vec![Arc::new(Batches(false, to_prompt)), Arc::new(Batches(true, to_lagging))];
        let is_lagging = Arc::new(AtomicBool::default());
        let resources = Resources::new(Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)));
        let (mut feed, listed) = (Feed::new(store.clone(), resources, consumers).with_lag(Some(is_lagging.clone())), store.snapshot());
        feed.load(&listed);
        assert_eq!((prompt.try_recv(), lagging.is_empty(), is_lagging.load(Ordering::Acquire)), (Ok(PART + 2), true, true));
        put(0).await.unwrap();
        put(1).await.unwrap();
        tokio::spawn(async move { feed.follow(listed.revision()).await });
        for size in [1, 1, PART, 2] {
            assert_eq!(lagging.recv().await, Some(size));
        }
        assert!(!is_lagging.load(Ordering::Acquire));
    }

    #[tokio::test(start_paused = true)]
    async fn a_trickle_of_changes_releases_unused_decoded_objects() {
        let store = Arc::new(wheelhouse_store::MemoryStore::default());
        let txn = wheelhouse_mvcc::Txn::default().put("/registry/core/pods/a/b", r#""name":"b"}}"#);
        store.commit(wheelhouse_mvcc::Command::Txn { txn, fence: None }).await.unwrap();
        let mut feed =
            Feed::new(store.clone(), Resources::new(Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))), Vec::new());
        feed.load(&store.snapshot());
        let pod = feed.view.get::<k8s_openapi::api::core::v1::Pod>("a", "b").unwrap();
        for (pause, holders) in [(QUIET_PAUSE / 2, 2), (QUIET_PAUSE, 1)] {
            for _ in 0..2 {
                tokio::time::advance(pause).await;
                let revision = feed.view.revision() + 1;
                feed.apply(&Changes { revision, events: Vec::new() });
            }
            assert_eq!(Arc::strong_count(&pod), holders);
        }
    }

    #[tokio::test]
    async fn events_are_kept_only_for_a_quota_or_a_deletion() {
        let store = Arc::new(wheelhouse_store::MemoryStore::default());
        let new_feed =
            || Feed::new(store.clone(), Resources::new(Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))), Vec::new());
        let mut following = new_feed();
        let mut relisting = new_feed();
        let plain = r#""name":"x"}}"#;
        let steps = [
            ("namespaces/a", Some(plain), 0),
            ("events/a/first", Some(plain), 0),
            ("events/ab/other", Some(plain), 0),
            ("resourcequotas/a/q", Some(r#""name":"q"},"spec":{"hard":{"count/events":"5"}}}"#), 1),
            ("events/a/second", Some(plain), 2),
            ("resourcequotas/a/q", None, 0),
            ("namespaces/a", Some(r#""name":"a","deletionTimestamp":"2026-01-01T00:00:00Z"}}"#), 2),
            ("events/a/first", None, 1),
            ("events/a/third", Some(plain), 2),
            ("namespaces/a", None, 0),
        ];
        let mut watch = store.watch(KeyRange::prefix(REGISTRY_PREFIX.as_bytes()), store.snapshot().revision()).unwrap();
        for (key, body, events) in steps {
            let (key, txn) = (format!("/registry/core/{key}"), wheelhouse_mvcc::Txn::default());
            let txn = match body {
                Some(body) => txn.put(key.clone(), body),
                None => txn.delete(key.clone()),
            };
            store.commit(wheelhouse_mvcc::Command::Txn { txn, fence: None }).await.unwrap();
            following.apply(&watch.next().await.unwrap());
            relisting.load(&store.snapshot());
            let mut starting = new_feed();
            starting.load(&store.snapshot());
            assert_eq!([&following, &relisting, &starting].map(|feed| feed.view.count(&EVENTS)), [events; 3], "{key}");
        }
    }
}
