//! The cluster as a controller sees it: every object at one revision, with the indexes that reconcilers look things up by.
//!
//! A view is fed by the store's events in revision order and is a value: cloning it costs a few reference counts, so a reconciler
//! or a scheduling cycle holds one while newer ones are built. Only metadata and indexed fields are parsed when an object arrives. The typed
//! struct is decoded on first use, and shared by everybody who holds the record until a [`Sweeper`] finds it unused.

mod index;
mod managed_fields;
mod sweep;

use std::any::Any;
use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError};

use bytes::Bytes;
use imbl::{OrdMap, OrdSet};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector as ApiSelector, ObjectMeta, OwnerReference};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use wheelhouse_base::Revision;
use wheelhouse_meta::selector::LabelSelector;
use wheelhouse_schema::Minor;

use super::plan::Budget;
use super::pod_facts::PodFacts;
use super::selector_tree::hash;
use crate::{owned, typed};
use index::Postings;
pub use index::Term;
pub(crate) use index::{BIND_COMPLETED, SERVICE_NAME, TOPOLOGY_MODES};
pub use sweep::Sweeper;

/// A resource's name: `deployments` of the group `apps`. The core group is empty.
#[derive(Clone, Debug, Eq)]
pub struct ResourceName {
    pub group: Cow<'static, str>,
    pub plural: Cow<'static, str>,
}

impl ResourceName {
    pub const fn new(group: &'static str, plural: &'static str) -> Self {
        Self { group: Cow::Borrowed(group), plural: Cow::Borrowed(plural) }
    }

    /// The resource that `K` is served as.
    pub fn of<K: k8s_openapi::Resource>() -> Self {
        Self::new(K::GROUP, K::URL_PATH_SEGMENT)
    }
}

// Every change is compared with every trigger. These are not derived, because that compares the core group first: an empty string is a dangling
// pointer, on which a vectorized `memcmp` is slow.
impl PartialEq for ResourceName {
    fn eq(&self, other: &Self) -> bool {
        self.plural == other.plural && compare_groups(&self.group, &other.group).is_eq()
    }
}

impl Ord for ResourceName {
    fn cmp(&self, other: &Self) -> Ordering {
        compare_groups(&self.group, &other.group).then_with(|| self.plural.cmp(&other.plural))
    }
}

impl PartialOrd for ResourceName {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for ResourceName {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.group, &self.plural).hash(state);
    }
}

fn compare_groups(a: &str, b: &str) -> Ordering {
    if a.is_empty() || b.is_empty() { a.len().cmp(&b.len()) } else { a.cmp(b) }
}

impl fmt::Display for ResourceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.plural)?;
        if !self.group.is_empty() {
            write!(f, ".{}", self.group)?;
        }
        Ok(())
    }
}

/// An object's place within its resource. The namespace is empty for cluster-scoped objects.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    pub namespace: Arc<str>,
    pub name: Arc<str>,
}

impl Key {
    pub fn new(namespace: impl Into<Arc<str>>, name: impl Into<Arc<str>>) -> Self {
        Self { namespace: namespace.into(), name: name.into() }
    }

    pub fn cluster(name: impl Into<Arc<str>>) -> Self {
        Self::new("", name)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespace.is_empty() { f.write_str(&self.name) } else { write!(f, "{}/{}", self.namespace, self.name) }
    }
}

/// An object anywhere in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectRef {
    pub resource: ResourceName,
    pub key: Key,
}

/// One stored object.
#[derive(derive_more::Debug)]
#[debug("{resource} {key} at revision {revision}")]
pub struct Record {
    pub resource: ResourceName,
    pub key: Key,
    /// `group/version`, or `v1`.
    pub api_version: Cow<'static, str>,
    pub kind: Cow<'static, str>,
    pub meta: ObjectMeta,
    pub revision: Revision,
    /// The object as JSON without its type header and resourceVersion: what follows `"metadata":{`.
    body: Body,
    /// The bytes of `body` that readers do not see.
    hidden: Range<usize>,
    typed: Mutex<Decoded>,
    partial: OnceLock<Option<Arc<dyn Any + Send + Sync>>>,
}

enum Body {
    Kept(Bytes),
    Loaded(Box<dyn Fn() -> Bytes + Send + Sync>),
}

#[derive(Default)]
enum Decoded {
    #[default]
    NotYet,
    Failed,
    Object {
        object: Arc<dyn Any + Send + Sync>,
        /// Since the last sweep.
        was_used: bool,
    },
}

#[derive(Deserialize)]
struct WithSelector<T> {
    spec: Option<SelectorField<T>>,
}

#[derive(Deserialize)]
struct SelectorField<T> {
    selector: Option<T>,
}

/// What makes a [`Record`] impossible.
#[derive(Debug, thiserror::Error)]
#[error("failed to decode {resource} {key} at revision {revision}")]
pub struct RecordError {
    resource: ResourceName,
    key: Key,
    revision: Revision,
    #[source]
    source: serde_json::Error,
}

impl Record {
    /// Reads a stored body: JSON that begins right after `"metadata":{`.
    pub fn parse(
        resource: ResourceName,
        key: Key,
        api_version: impl Into<Cow<'static, str>>,
        kind: impl Into<Cow<'static, str>>,
        revision: Revision,
        body: Bytes,
    ) -> Result<Self, RecordError> {
        Self::parse_around(ObjectRef { resource, key }, api_version.into(), kind.into(), revision, body, 0..0)
    }

    /// As [`Record::parse`], but hides `metadata.managedFields`. The record shares `body` with the store.
    pub fn without_managed_fields(
        reference: ObjectRef,
        api_version: impl Into<Cow<'static, str>>,
        kind: impl Into<Cow<'static, str>>,
        revision: Revision,
        body: Bytes,
    ) -> Result<Self, RecordError> {
        let hidden = managed_fields::find(&body).unwrap_or_default();
        Self::parse_around(reference, api_version.into(), kind.into(), revision, body, hidden)
    }

    /// Lets go of the body, so that the store can compress it. `load` must return the same bytes.
    #[must_use]
    pub fn loading_body(self, load: impl Fn() -> Bytes + Send + Sync + 'static) -> Self {
        Self { body: Body::Loaded(Box::new(load)), ..self }
    }

    fn parse_around(
        ObjectRef { resource, key }: ObjectRef,
        api_version: Cow<'static, str>,
        kind: Cow<'static, str>,
        revision: Revision,
        body: Bytes,
        hidden: Range<usize>,
    ) -> Result<Self, RecordError> {
        let text = [b"{", &body[..hidden.start], &body[hidden.end..]].concat();
        // Stops at the end of the metadata.
        match ObjectMeta::deserialize(&mut serde_json::Deserializer::from_slice(&text)) {
            Ok(mut meta) => {
                meta.resource_version = Some(revision.to_string());
                meta.owner_references.iter_mut().for_each(Vec::shrink_to_fit);
                let body = Body::Kept(body);
                Ok(Self { resource, key, api_version, kind, meta, revision, body, hidden, typed: Mutex::default(), partial: OnceLock::new() })
            }
            Err(source) => Err(RecordError { resource, key, revision, source }),
        }
    }

    /// The typed struct, decoded on first use. `None` if the object does not decode as `T`, which this API server never stores.
    pub fn typed<T: DeserializeOwned + k8s_openapi::Metadata<Ty = ObjectMeta> + Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        let mut decoded = self.typed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Decoded::NotYet = *decoded {
            *decoded = typed::from_slice::<T>(&self.text()).map_or(Decoded::Failed, |mut object| {
                object.metadata_mut().resource_version = Some(self.revision.to_string());
                Decoded::Object { object: Arc::new(object), was_used: true }
            });
        }
        let Decoded::Object { object, was_used } = &mut *decoded else { return None };
        *was_used = true;
        object.clone().downcast().ok()
    }

    fn release_if_unused(&self) {
        if let Ok(mut decoded) = self.typed.try_lock()
            && let Decoded::Object { was_used, .. } = &mut *decoded
            && !std::mem::take(was_used)
        {
            *decoded = Decoded::NotYet;
        }
    }

    /// Decodes the fields that `T` has, and does not keep them.
    pub fn fields<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_slice(&self.text()).ok()
    }

    /// Some fields of a large object, decoded once. All callers must use the same `T` for a resource.
    pub(crate) fn partial<T: DeserializeOwned + Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.partial.get_or_init(|| Some(Arc::new(self.fields::<T>()?))).clone()?.downcast().ok()
    }

    fn derived<T: Send + Sync + 'static>(&self, derive: impl FnOnce() -> Option<T>) -> Option<&T> {
        self.partial.get_or_init(|| Some(Arc::new(derive()?))).as_deref()?.downcast_ref()
    }

    /// The facts of a pod. They are empty for another kind, and for a pod that does not decode.
    pub fn pod(&self) -> &PodFacts {
        static NONE: LazyLock<PodFacts> = LazyLock::new(PodFacts::default);
        let facts = (self.resource == PODS).then(|| self.derived(|| Some(PodFacts::new(&self.key.name, self.fields()?))));
        facts.flatten().unwrap_or_else(|| &NONE)
    }

    /// Whether a pod has not ended and is not being deleted.
    pub fn is_active_pod(&self) -> bool {
        !self.pod().has_ended && !self.deleting()
    }

    /// The `spec.selector` of a Service, a disruption budget or a direct owner of pods. For another kind it matches nothing.
    pub fn selector(&self) -> &LabelSelector {
        static NOTHING: LazyLock<LabelSelector> = LazyLock::new(LabelSelector::nothing);
        let selector = match (&*self.resource.plural, &*self.resource.group) {
            ("services" | "replicationcontrollers", "") => self.derived(|| {
                let labels = self.fields::<WithSelector<serde_json::Map<String, serde_json::Value>>>()?.spec?.selector?;
                (!labels.is_empty()).then(|| LabelSelector::from_map(&labels))
            }),
            ("replicasets" | "daemonsets" | "statefulsets", "apps") | ("jobs", "batch") | ("poddisruptionbudgets", "policy") => {
                self.derived(|| Some(owned::selector(self.fields::<WithSelector<ApiSelector>>()?.spec?.selector.as_ref())))
            }
            _ => None,
        };
        selector.unwrap_or_else(|| &NOTHING)
    }

    /// The object's JSON with its type header, which k8s-openapi checks.
    fn text(&self) -> Vec<u8> {
        let body = match &self.body {
            Body::Kept(body) => Cow::Borrowed(body),
            Body::Loaded(load) => Cow::Owned(load()),
        };
        let (before, after) = (&body[..self.hidden.start], &body[self.hidden.end..]);
        [br#"{"kind":""#, self.kind.as_bytes(), br#"","apiVersion":""#, self.api_version.as_bytes(), br#"","metadata":{"#, before, after].concat()
    }

    /// The whole object as JSON, with type header and resourceVersion.
    pub fn value(&self) -> serde_json::Value {
        let mut value: serde_json::Value = self.fields().unwrap_or_default();
        if let Some(meta) = value.get_mut("metadata").and_then(|m| m.as_object_mut()) {
            meta.insert("resourceVersion".into(), self.revision.to_string().into());
        }
        value
    }

    pub fn uid(&self) -> &str {
        self.meta.uid.as_deref().unwrap_or_default()
    }

    pub fn owners(&self) -> &[OwnerReference] {
        self.meta.owner_references.as_deref().unwrap_or_default()
    }

    pub fn deleting(&self) -> bool {
        self.meta.deletion_timestamp.is_some()
    }

    pub fn finalizers(&self) -> &[String] {
        self.meta.finalizers.as_deref().unwrap_or_default()
    }

    pub fn label(&self, name: &str) -> Option<&str> {
        self.meta.labels.as_ref()?.get(name).map(String::as_str)
    }

    pub fn reference(&self) -> ObjectRef {
        ObjectRef { resource: self.resource.clone(), key: self.key.clone() }
    }
}

/// Every object of a cluster at one revision.
#[derive(Clone, Default)]
pub struct View {
    /// The size at which a plan that is made from this view stops.
    pub budget: Budget,
    minor: Minor,
    revision: Revision,
    tables: OrdMap<ResourceName, Table>,
    /// By the hash of the uid.
    by_uid: OrdMap<u64, Arc<ObjectRef>>,
    by_owner: Postings<Arc<ObjectRef>>,
    pods_on_node: OrdMap<Arc<str>, OrdSet<Key>>,
}

/// The objects of one resource.
#[derive(Clone, Default)]
struct Table {
    records: OrdMap<Key, Arc<Record>>,
    index: Postings<Key>,
}

/// A change of one object; `new == None` is a deletion.
#[derive(Clone)]
pub struct ObjectChange {
    pub reference: ObjectRef,
    pub old: Option<Arc<Record>>,
    pub new: Option<Arc<Record>>,
}

const PODS: ResourceName = ResourceName::new("", "pods");

fn node_of(record: &Record) -> Option<&str> {
    Some(record.pod().node.as_str()).filter(|node| !node.is_empty())
}

impl View {
    /// The same objects, as those of a cluster of `minor`. The default is 1.36.
    #[must_use]
    pub fn in_minor(self, minor: Minor) -> Self {
        Self { minor, ..self }
    }

    /// The minor that the cluster had when its controllers started. Reconcilers and the scheduler ask it for their gates.
    pub fn minor(&self) -> Minor {
        self.minor
    }

    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Says that everything up to `revision` is in the view.
    pub fn advance(&mut self, revision: Revision) {
        self.revision = self.revision.max(revision);
    }

    /// Puts an object in, or takes it out, and answers what changed.
    pub fn apply(&mut self, reference: ObjectRef, new: Option<Arc<Record>>) -> ObjectChange {
        let table = self.tables.entry(reference.resource.clone()).or_default();
        let old = match &new {
            Some(record) => table.records.insert(reference.key.clone(), record.clone()),
            None => table.records.remove(&reference.key),
        };
        let terms = |record: &Option<Arc<Record>>| record.as_deref().map(index::terms).unwrap_or_default();
        table.index.update(&reference.key, terms(&old), terms(&new));
        // Writing to an index copies the nodes that it shares with older views, so an update leaves alone the entries that stay.
        let same_identity = old.as_ref().zip(new.as_ref()).is_some_and(|(old, new)| old.uid() == new.uid() && old.owners() == new.owners());
        if !same_identity {
            self.reindex(Arc::new(reference.clone()), old.as_deref(), new.as_deref());
        }
        let (old_node, new_node) = (old.as_deref().and_then(node_of), new.as_deref().and_then(node_of));
        if old_node != new_node {
            if let Some(node) = old_node {
                take(&mut self.pods_on_node, node, &reference.key);
            }
            if let Some(node) = new_node {
                self.pods_on_node.entry(Arc::from(node)).or_default().insert(reference.key.clone());
            }
        }
        ObjectChange { reference, old, new }
    }

    fn reindex(&mut self, reference: Arc<ObjectRef>, old: Option<&Record>, new: Option<&Record>) {
        if let Some(uid) = old.map(|old| hash(old.uid())).filter(|uid| self.by_uid.get(uid) == Some(&reference)) {
            self.by_uid.remove(&uid);
        }
        let owners = |record: Option<&Record>| record.into_iter().flat_map(Record::owners).map(|owner| hash(owner.uid.as_str())).collect();
        self.by_owner.update(&reference, owners(old), owners(new));
        if let Some(new) = new {
            self.by_uid.insert(hash(new.uid()), reference);
        }
    }

    /// How many objects a resource has.
    pub fn count(&self, resource: &ResourceName) -> usize {
        self.tables.get(resource).map_or(0, |table| table.records.len())
    }

    pub fn record(&self, resource: &ResourceName, key: &Key) -> Option<&Arc<Record>> {
        self.tables.get(resource)?.records.get(key)
    }

    pub fn find(&self, reference: &ObjectRef) -> Option<&Arc<Record>> {
        self.record(&reference.resource, &reference.key)
    }

    /// The object that has this uid.
    pub fn by_uid(&self, uid: &str) -> Option<&Arc<Record>> {
        self.find(self.by_uid.get(&hash(uid))?).filter(|record| record.uid() == uid)
    }

    /// All objects of a resource, ordered by namespace and name; of one namespace if given.
    pub fn records<'a>(&'a self, resource: &ResourceName, namespace: Option<&str>) -> Box<dyn Iterator<Item = &'a Arc<Record>> + 'a> {
        let Some(Table { records: table, .. }) = self.tables.get(resource) else { return Box::new(std::iter::empty()) };
        match namespace {
            None => Box::new(table.values()),
            Some(namespace) => {
                let namespace: Arc<str> = Arc::from(namespace);
                let from = Key { namespace: namespace.clone(), name: Arc::from("") };
                Box::new(table.range(from..).map(|(_, record)| record).take_while(move |record| record.key.namespace == namespace))
            }
        }
    }

    /// The resources that hold at least one object or did before.
    pub fn resources(&self) -> impl Iterator<Item = &ResourceName> {
        self.tables.keys()
    }

    pub fn get<T>(&self, namespace: &str, name: &str) -> Option<Arc<T>>
    where
        T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
    {
        self.record(&ResourceName::of::<T>(), &Key::new(namespace, name))?.typed::<T>()
    }

    /// Whether the object exists but does not decode as `T`. [`View::get`] returns `None` for it, which must not be taken for a deletion.
    pub fn is_undecodable<T>(&self, namespace: &str, name: &str) -> bool
    where
        T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
    {
        self.record(&ResourceName::of::<T>(), &Key::new(namespace, name)).is_some_and(|record| record.typed::<T>().is_none())
    }

    pub fn list<'a, T>(&'a self, namespace: Option<&str>) -> impl Iterator<Item = Arc<T>> + 'a
    where
        T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
    {
        self.records(&ResourceName::of::<T>(), namespace).filter_map(|record| record.typed::<T>())
    }

    /// Everything that names `uid` among its owners, of any resource.
    pub fn dependents(&self, uid: &str) -> impl Iterator<Item = &Arc<Record>> {
        let found = self.by_owner.get(hash(uid)).filter_map(|reference| self.find(reference));
        found.filter(move |record| record.owners().iter().any(|owner| owner.uid == uid))
    }

    /// The `T`s that name `uid` among their owners.
    pub fn owned_by<'a, T>(&'a self, uid: &'a str) -> impl Iterator<Item = Arc<T>> + 'a
    where
        T: k8s_openapi::Resource + k8s_openapi::Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
    {
        let resource = ResourceName::of::<T>();
        self.dependents(uid).filter(move |record| record.resource == resource).filter_map(|record| record.typed::<T>())
    }

    /// Pods whose `spec.nodeName` is this node, in any phase, not decoded.
    pub fn pod_records_on_node(&self, node: &str) -> impl Iterator<Item = &Arc<Record>> {
        self.pods_on_node.get(node).into_iter().flatten().filter_map(|key| self.record(&PODS, key))
    }

    /// The names of the nodes that pods are bound to, whether or not the nodes exist.
    pub fn nodes_with_pods(&self) -> impl Iterator<Item = &str> {
        self.pods_on_node.keys().map(|node| &**node)
    }
}

fn take<T: Ord + Clone>(index: &mut OrdMap<Arc<str>, OrdSet<T>>, under: &str, member: &T) {
    let under: Arc<str> = Arc::from(under);
    let Some(set) = index.get_mut(&under) else { return };
    set.remove(member);
    if set.is_empty() {
        index.remove(&under);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use k8s_openapi::api::core::v1::{Pod, Service};

    fn pod(name: &str, node: &str, owner: &str, revision: Revision) -> Arc<Record> {
        let body = format!(
            "\"name\":\"{name}\",\"namespace\":\"a\",\"uid\":\"u-{name}\",\"ownerReferences\":[{{\"apiVersion\":\"v1\",\"kind\":\"X\",\"name\":\"x\",\"uid\":\"{owner}\"}}]}},\
             \"spec\":{{\"nodeName\":\"{node}\",\"containers\":[]}}}}"
        );
        Arc::new(Record::parse(PODS, Key::new("a", name), "v1", "Pod", revision, body.into()).unwrap())
    }

    #[test]
    fn indexes_follow_an_object_through_its_life() {
        let mut view = View::default();
        let first = pod("p", "n1", "o1", 5);
        let before = view.apply(first.reference(), Some(first.clone()));
        assert!(before.old.is_none());
        assert_eq!(view.pod_records_on_node("n1").count(), 1);
        assert_eq!(view.owned_by::<Pod>("o1").count(), 1);
        assert_eq!(view.by_uid("u-p").map(|r| r.revision), Some(5));

        let held = view.clone();
        let second = pod("p", "n2", "o2", 6);
        view.apply(second.reference(), Some(second));
        assert_eq!((view.pod_records_on_node("n1").count(), view.pod_records_on_node("n2").count()), (0, 1));
        assert_eq!((view.owned_by::<Pod>("o1").count(), view.owned_by::<Pod>("o2").count()), (0, 1));
        assert_eq!(held.pod_records_on_node("n1").count(), 1, "an older view does not move");

        view.apply(first.reference(), None);
        assert_eq!(view.pod_records_on_node("n2").count(), 0);
        assert!(view.by_uid("u-p").is_none());
        assert!(view.by_owner.is_empty() && view.pods_on_node.is_empty(), "no empty sets stay behind");
    }

    #[test]
    fn resource_names_compare_by_group_and_then_plural() {
        let names = [("", "a"), ("", "b"), ("apps", "a"), ("apps", "b"), ("b", "a")];
        for (a, b) in names.iter().flat_map(|a| names.iter().map(move |b| (a, b))) {
            let (left, right) = (ResourceName::new(a.0, a.1), ResourceName::new(b.0, b.1));
            assert_eq!((left == right, left.cmp(&right)), (a == b, a.cmp(b)));
        }
    }

    #[test]
    fn a_service_whose_condition_has_no_time_is_seen() {
        let body = r#""name":"web","namespace":"a"},"status":{"conditions":[{"type":"Ready","status":"True","lastTransitionTime":null}]}}"#;
        let record = Record::parse(ResourceName::new("", "services"), Key::new("a", "web"), "v1", "Service", 3, body.into()).unwrap();
        assert!(record.typed::<Service>().is_some());
    }

    #[test]
    fn a_namespace_lists_only_itself() {
        let mut view = View::default();
        for (ns, name) in [("a", "x"), ("a", "y"), ("ab", "x"), ("b", "x")] {
            let body = format!("\"name\":\"{name}\",\"namespace\":\"{ns}\",\"uid\":\"{ns}{name}\"}}}}");
            let record = Record::parse(PODS, Key::new(ns, name), "v1", "Pod", 1, body.into()).unwrap();
            view.apply(record.reference(), Some(Arc::new(record)));
        }
        let names = |ns| view.records(&PODS, ns).map(|r| r.key.to_string()).collect::<Vec<_>>();
        assert_eq!(names(Some("a")), ["a/x", "a/y"]);
        assert_eq!(names(None).len(), 4);
    }

    #[test]
    fn typed_objects_carry_their_revision() {
        let record = pod("p", "n", "o", 42);
        let typed = record.typed::<Pod>().unwrap();
        assert_eq!(typed.metadata.resource_version.as_deref(), Some("42"));
        assert_eq!(record.value()["metadata"]["resourceVersion"], "42");
    }
}
