//! Keeps a [`View`] of the cluster at the leader: the store's events, decoded once, in revision order.
//!
//! ```text
//! snapshot -> every record -> View (revision R)
//! watch after R -> changes -> View -> published, then every consumer is told, in order
//! ```
//!
//! A consumer is told of every change, so it needs no resync; a feed that loses its place (a compacted watch) loads the snapshot again and
//! tells of the difference.

use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::watch;
use tracing::{error, warn};
use wheelhouse_base::Revision;
use wheelhouse_client::resources::Resources;
use wheelhouse_kinds::view::{Key, ObjectChange, ObjectRef, Record, ResourceName, View};
use wheelhouse_mvcc::{EventKind, KeyRange, KeyValue, Snapshot};
use wheelhouse_runtime::cpu::{CpuShare, HEAVY_BYTES};
use wheelhouse_store::{Changes, Store, WatchError};

/// Where API objects live in the store.
pub const REGISTRY_PREFIX: &str = "/registry/";

pub(crate) const DEFINITIONS: ResourceName = ResourceName::new("apiextensions.k8s.io", "customresourcedefinitions");
const DEFINITIONS_PREFIX: &str = "/registry/apiextensions.k8s.io/customresourcedefinitions/";

/// More than an empty cluster holds, so that its controllers start without waiting for a CPU slot.
const HEAVY_SNAPSHOT_BYTES: usize = 512 * 1024;

/// Told of every change after the view that holds it is published. Must not block: it notes keys and returns.
pub trait Consumer: Send + Sync + 'static {
    fn changed(&self, view: &View, changes: &[ObjectChange]);
}

/// Reads the store of one replica while it leads.
pub struct Feed {
    store: Arc<dyn Store>,
    resources: Arc<Resources>,
    consumers: Vec<Arc<dyn Consumer>>,
    published: watch::Sender<Arc<View>>,
    view: View,
    cpu: Option<CpuShare>,
    /// The revision of the first list, if not the newest.
    start: Option<Revision>,
}

impl Feed {
    pub fn new(store: Arc<dyn Store>, resources: Arc<Resources>, consumers: Vec<Arc<dyn Consumer>>) -> Self {
        let published = watch::Sender::new(Arc::new(View::default()));
        Self { store, resources, consumers, published, view: View::default(), cpu: None, start: None }
    }

    /// Decodes large snapshots and batches in the cluster's CPU slots.
    pub(crate) fn with_cpu(self, cpu: Option<CpuShare>) -> Self {
        Self { cpu, ..self }
    }

    /// Lists at `revision` if the history still has it, so that consumers receive everything later as changes, deletions included.
    pub(crate) fn starting_at(self, revision: Option<Revision>) -> Self {
        Self { start: revision, ..self }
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
            let slots = self.slots_for(snapshot.range(REGISTRY_PREFIX.as_bytes(), None).map(|kv| &**kv), HEAVY_SNAPSHOT_BYTES);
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
        let mut changes = Vec::new();
        let mut gone: Vec<ObjectRef> = Vec::new();
        for resource in self.view.resources().cloned().collect::<Vec<_>>() {
            gone.extend(self.view.records(&resource, None).map(|record| record.reference()));
        }
        gone.retain(|reference| snapshot.get(store_key(reference).as_bytes()).is_none());
        changes.extend(gone.into_iter().map(|reference| self.view.apply(reference, None)));
        // Definitions first: without them their objects' keys name nothing.
        let end = wheelhouse_mvcc::command::prefix_end(DEFINITIONS_PREFIX.as_bytes());
        for kv in snapshot.range(DEFINITIONS_PREFIX.as_bytes(), Some(&end)) {
            self.record(kv);
        }
        let end = wheelhouse_mvcc::command::prefix_end(REGISTRY_PREFIX.as_bytes());
        for kv in snapshot.range(REGISTRY_PREFIX.as_bytes(), Some(&end)) {
            let Some(record) = self.record(kv) else { continue };
            let known = self.view.find(&record.reference()).is_some_and(|old| old.revision == record.revision);
            if !known {
                changes.push(self.view.apply(record.reference(), Some(record)));
            }
        }
        self.view.advance(snapshot.revision());
        self.publish(&changes);
    }

    async fn follow(&mut self, after: u64) -> WatchError {
        let mut watch = match self.store.watch(KeyRange::prefix(REGISTRY_PREFIX.as_bytes()), after) {
            Ok(watch) => watch,
            Err(error) => return error,
        };
        loop {
            let batch = match watch.next().await {
                Ok(batch) => batch,
                Err(error) => return error,
            };
            let slots = self.slots_for(batch.events.iter().map(|event| &*event.kv), HEAVY_BYTES);
            match slots {
                Some(cpu) => cpu.compute("feed", || self.apply(&batch)).await,
                None => self.apply(&batch),
            }
        }
    }

    /// The CPU slots, if `records` include a definition or add up to `limit` bytes.
    fn slots_for<'a>(&self, mut records: impl Iterator<Item = &'a KeyValue>, limit: usize) -> Option<CpuShare> {
        let mut bytes = 0;
        let is_heavy = records.any(|kv| {
            bytes += kv.value.len();
            bytes >= limit || kv.key.starts_with(DEFINITIONS_PREFIX.as_bytes())
        });
        self.cpu.as_ref().filter(|_| is_heavy).cloned()
    }

    fn apply(&mut self, batch: &Changes) {
        let mut changes = Vec::with_capacity(batch.events.len());
        for event in &batch.events {
            let Some((resource, key)) = parse_key(&self.resources, &event.kv.key) else { continue };
            let record = match event.kind {
                EventKind::Delete => {
                    if resource == DEFINITIONS {
                        self.resources.forget(&key.name);
                    }
                    None
                }
                EventKind::Put => match self.record(&event.kv) {
                    Some(record) => Some(record),
                    None => continue,
                },
            };
            changes.push(self.view.apply(ObjectRef { resource, key }, record));
        }
        self.view.advance(batch.revision);
        self.publish(&changes);
    }

    fn publish(&self, changes: &[ObjectChange]) {
        self.published.send_replace(Arc::new(self.view.clone()));
        for consumer in &self.consumers {
            consumer.changed(&self.view, changes);
        }
    }

    /// An object that does not decode is left out: one damaged object must not stop every controller of the cluster.
    fn record(&self, kv: &KeyValue) -> Option<Arc<Record>> {
        let (resource, key) = parse_key(&self.resources, &kv.key)?;
        let place = self.resources.find(&resource)?;
        let api_version = if resource.group.is_empty() { place.stored_version } else { format!("{}/{}", resource.group, place.stored_version) };
        let is_definition = resource == DEFINITIONS;
        // A definition's managed fields are short, and leaving them out would copy its schemas.
        let body = if is_definition { kv.value.clone() } else { without_managed_fields(&kv.value) };
        match Record::parse(resource, key, api_version, place.kind, kv.mod_revision, body) {
            Ok(record) => {
                if is_definition {
                    self.resources.define(&record.value());
                }
                Some(Arc::new(record))
            }
            Err(error) => {
                error!(error = &error as &dyn std::error::Error, "controllers skip a stored object that cannot be decoded");
                None
            }
        }
    }
}

/// Who owns which field is no controller's affair, and decoded it is larger than all the rest of most objects. An update without it leaves it as it is.
/// `body` is what follows `"metadata":{`.
fn without_managed_fields(body: &Bytes) -> Bytes {
    const MEMBER: &[u8] = b"\"managedFields\":";
    let mut at = 0;
    // Only the members of the metadata themselves: their values are skipped whole.
    while !body[at..].starts_with(MEMBER) {
        let Some(next) = end_of_member(body, at).filter(|end| body.get(*end) == Some(&b',')) else { return body.clone() };
        at = next + 1;
    }
    let Some(end) = end_of_member(body, at) else { return body.clone() };
    let (start, end) = if body.get(end) == Some(&b',') { (at, end + 1) } else { (at.saturating_sub(1), end) };
    [&body[..start], &body[end..]].concat().into()
}

/// Where the comma or bracket behind a member of compact JSON stands.
fn end_of_member(text: &[u8], start: usize) -> Option<usize> {
    let (mut depth, mut quoted, mut escaped) = (0, false, false);
    for (at, byte) in text.iter().enumerate().skip(start) {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => quoted = !quoted,
            _ if quoted => {}
            b'{' | b'[' => depth += 1,
            b'}' | b']' | b',' if depth == 0 => return Some(at),
            b'}' | b']' => depth -= 1,
            _ => {}
        }
    }
    None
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
    let group = if reference.resource.group.is_empty() { "core" } else { &reference.resource.group };
    let (plural, key) = (&reference.resource.plural, &reference.key);
    if key.namespace.is_empty() {
        format!("{REGISTRY_PREFIX}{group}/{plural}/{}", key.name)
    } else {
        format!("{REGISTRY_PREFIX}{group}/{plural}/{}/{}", key.namespace, key.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wheelhouse_kinds::registry::{Profile, Registry};

    #[test]
    fn keys_parse_back() {
        let registry = Resources::new(Arc::new(Registry::new(Profile::Tenant)));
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
        let resources = Resources::new(Arc::new(Registry::new(Profile::Tenant)));
        let feed = Feed::new(store.clone(), resources, vec![Arc::new(Deletions(deleted))]).starting_at(Some(before));
        tokio::spawn(feed.run());
        assert_eq!(deletions.recv().await, Some(Key::new("a", "b")));
    }

    #[test]
    fn managed_fields_are_left_out_wherever_they_stand() {
        let managed = r#""managedFields":[{"manager":"a,}\"]","fieldsV1":{"f:metadata":{"f:name":{}}}}]"#;
        let stripped = |body: &str| String::from_utf8(without_managed_fields(&Bytes::copy_from_slice(body.as_bytes())).to_vec()).unwrap();
        let rest = r#"},"spec":{"managedFields":[1]}}"#;
        assert_eq!(stripped(&format!(r#""name":"x",{managed},"uid":"u"{rest}"#)), format!(r#""name":"x","uid":"u"{rest}"#));
        assert_eq!(stripped(&format!(r#""name":"x",{managed}{rest}"#)), format!(r#""name":"x"{rest}"#));
        assert_eq!(stripped(&format!(r#"{managed},"name":"x"{rest}"#)), format!(r#""name":"x"{rest}"#));
        let without = format!(r#""name":"x","annotations":{{"managedFields":"y"}}{rest}"#);
        assert_eq!(stripped(&without), without);
    }
}
