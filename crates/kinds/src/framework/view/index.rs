//! The secondary indexes of a view.
//!
//! Each resource has one ordered set of `(hash of a term, key)`. A term is a function of one record, so an update moves only the entries whose
//! terms differ.

use std::sync::Arc;

use imbl::OrdSet;
use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Service};
use k8s_openapi::api::storage::v1::VolumeAttachment;
use wheelhouse_meta::selector::LabelSelector;

use super::{Key, Record, ResourceName, View};
use crate::framework::selector_tree::{self, allowed_values, hash};
use crate::owned::{controller_of, matches};
use crate::validation::{items, text};

/// On a PersistentVolumeClaim whose binding is complete.
pub(crate) const BIND_COMPLETED: &str = "pv.kubernetes.io/bind-completed";
/// On an EndpointSlice: the name of its Service.
pub(crate) const SERVICE_NAME: &str = "kubernetes.io/service-name";
/// Either annotation of a Service asks for topology-aware hints. The first is older and takes precedence.
pub(crate) const TOPOLOGY_MODES: [&str; 2] = ["service.kubernetes.io/topology-aware-hints", "service.kubernetes.io/topology-mode"];

/// What [`View::indexed`] finds objects by. Each variant names the resources that have it.
#[derive(Clone, Copy, Debug, Hash)]
pub enum Term<'a> {
    /// Pods, ReplicaSets and ControllerRevisions; EndpointSlices for the label that names their Service.
    Label { namespace: &'a str, key: &'a str, value: &'a str },
    /// Pods, ReplicaSets and ControllerRevisions without a controller.
    Orphan { namespace: &'a str },
    /// Pods with this finalizer, by the name of their controller, which is empty for orphans.
    Finalizer { namespace: &'a str, finalizer: &'a str, controller: &'a str },
    /// Pods that have ended or are being deleted.
    Ending,
    /// Pods that name a ResourceClaim.
    ResourceClaims { namespace: &'a str },
    /// Pods and PersistentVolumes that name this PersistentVolumeClaim.
    Claim { namespace: &'a str, name: &'a str },
    /// PersistentVolumeClaims that name this volume.
    Volume(&'a str),
    /// PersistentVolumes without a claim, and claims whose binding is not complete.
    Unbound,
    /// VolumeAttachments on this node.
    Node(&'a str),
    /// Services with this cluster IP.
    ClusterIp(&'a str),
    /// Services with an annotation for topology-aware hints.
    TopologyMode,
}

/// Members by the hash of a term. A member is never `None`: that value only starts a range.
#[derive(Clone)]
pub(super) struct Postings<T>(OrdSet<(u64, Option<T>)>);

impl<T> Default for Postings<T> {
    fn default() -> Self {
        Self(OrdSet::new())
    }
}

impl<T: Ord + Clone> Postings<T> {
    pub fn get(&self, term: u64) -> impl Iterator<Item = &T> {
        self.0.range((term, None)..).take_while(move |entry| entry.0 == term).filter_map(|entry| entry.1.as_ref())
    }

    /// Moves a member from the `old` terms to the `new` ones. Writing copies the nodes that older views share, so common terms are left alone.
    pub fn update(&mut self, member: &T, mut old: Vec<u64>, mut new: Vec<u64>) {
        old.sort_unstable();
        new.sort_unstable();
        for term in old.iter().filter(|term| new.binary_search(term).is_err()) {
            self.0.remove(&(*term, Some(member.clone())));
        }
        for term in new.iter().filter(|term| old.binary_search(term).is_err()) {
            self.0.insert((*term, Some(member.clone())));
        }
    }

    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl View {
    /// The objects of a resource that have this term, ordered by key.
    pub fn indexed<'a>(&'a self, resource: &ResourceName, term: Term<'_>) -> impl Iterator<Item = &'a Arc<Record>> + use<'a> {
        let term = hash(term);
        self.tables.get(resource).into_iter().flat_map(move |table| table.index.get(term).filter_map(|key| table.records.get(key)))
    }

    /// The objects in a namespace that the selector matches, ordered by name.
    pub fn selected(&self, resource: &ResourceName, namespace: &str, selector: &LabelSelector) -> Vec<&Arc<Record>> {
        self.select(resource, namespace, selector, None)
    }

    /// Those of [`View::selected`] without a controller.
    pub fn orphans(&self, resource: &ResourceName, namespace: &str, selector: &LabelSelector) -> Vec<&Arc<Record>> {
        let mut orphans = self.select(resource, namespace, selector, Some(Term::Orphan { namespace }));
        orphans.retain(|record| controller_of(&record.meta).is_none());
        orphans
    }

    /// The objects of a resource whose [selector](Record::selector) matches `object`, ordered by name.
    pub fn selecting(&self, resource: &ResourceName, object: &Record) -> Vec<&Arc<Record>> {
        let Some(table) = self.tables.get(resource) else { return Vec::new() };
        let labels = object.meta.labels.as_ref();
        let mut keys = Vec::new();
        selector_tree::walk(&object.key.namespace, labels, |position| {
            keys.extend(table.index.get(position));
            table.index.get(!position).next().is_some()
        });
        keys.sort_unstable();
        let found = keys.into_iter().filter_map(|key| table.records.get(key));
        found.filter(|record| record.key.namespace == object.key.namespace && matches(record.selector(), labels)).collect()
    }

    /// The keys of the objects of a resource that may adopt `object`: it is an orphan, and they select it.
    pub fn adopters(&self, resource: &ResourceName, object: Option<&Record>) -> Vec<Key> {
        let Some(orphan) = object.filter(|object| controller_of(&object.meta).is_none()) else { return Vec::new() };
        self.selecting(resource, orphan).into_iter().map(|record| record.key.clone()).collect()
    }

    fn select(&self, resource: &ResourceName, namespace: &str, selector: &LabelSelector, hint: Option<Term<'_>>) -> Vec<&Arc<Record>> {
        let Some(table) = self.tables.get(resource).filter(|_| !selector.is_nothing()) else { return Vec::new() };
        let is_selected = |record: &&Arc<Record>| *record.key.namespace == *namespace && matches(selector, record.meta.labels.as_ref());
        let mut choices: Vec<Vec<u64>> = hint.map(|term| vec![hash(term)]).into_iter().collect();
        for requirement in selector.requirements().iter().filter(|requirement| !allowed_values(requirement).is_empty()) {
            choices.push(requirement.values().iter().map(|value| hash(Term::Label { namespace, key: requirement.key(), value })).collect());
        }
        if choices.is_empty() || !is_adoptable(resource) {
            return self.records(resource, Some(namespace)).filter(is_selected).collect();
        }
        let mut keys = shortest(choices.into_iter().map(|terms| terms.into_iter().flat_map(|term| table.index.get(term))));
        keys.sort();
        keys.dedup();
        keys.into_iter().filter_map(|key| table.records.get(key)).filter(is_selected).collect()
    }
}

/// Reads the lists in step, so that a long one costs no more than the shortest.
fn shortest<T>(lists: impl Iterator<Item = impl Iterator<Item = T>>) -> Vec<T> {
    let mut lists: Vec<_> = lists.map(|list| (list, Vec::new())).collect();
    while !lists.is_empty() {
        for (list, read) in &mut lists {
            match list.next() {
                Some(item) => read.push(item),
                None => return std::mem::take(read),
            }
        }
    }
    Vec::new()
}

fn is_adoptable(resource: &ResourceName) -> bool {
    matches!((&*resource.plural, &*resource.group), ("pods", "") | ("replicasets" | "controllerrevisions", "apps"))
}

/// The hashes that a record is filed under.
pub(super) fn terms(record: &Record) -> Vec<u64> {
    let mut terms = Vec::new();
    let mut add = |term: Term<'_>| terms.push(hash(term));
    let namespace = &*record.key.namespace;
    let is_annotated = |name: &str| record.meta.annotations.as_ref().is_some_and(|annotations| annotations.contains_key(name));
    let controller = controller_of(&record.meta);
    if is_adoptable(&record.resource) {
        record.meta.labels.iter().flatten().for_each(|(key, value)| add(Term::Label { namespace, key, value }));
        if controller.is_none() {
            add(Term::Orphan { namespace });
        }
    }
    match (&*record.resource.plural, &*record.resource.group) {
        ("pods", "") => {
            let controller = controller.map_or("", |owner| owner.name.as_str());
            record.finalizers().iter().for_each(|finalizer| add(Term::Finalizer { namespace, finalizer, controller }));
            record.pod().claims.iter().for_each(|name| add(Term::Claim { namespace, name }));
            if !record.is_active_pod() {
                add(Term::Ending);
            }
            if record.pod().has_resource_claims {
                add(Term::ResourceClaims { namespace });
            }
        }
        ("services", "") => {
            if let Some(service) = record.typed::<Service>() {
                service.spec.iter().flat_map(|spec| items(&spec.cluster_ips)).for_each(|address| add(Term::ClusterIp(address)));
            }
            if TOPOLOGY_MODES.into_iter().any(is_annotated) {
                add(Term::TopologyMode);
            }
        }
        ("endpointslices", "discovery.k8s.io") => {
            if let Some(value) = record.label(SERVICE_NAME) {
                add(Term::Label { namespace, key: SERVICE_NAME, value });
            }
        }
        ("persistentvolumes", "") => match record.typed::<PersistentVolume>().as_ref().and_then(|volume| volume.spec.as_ref()?.claim_ref.as_ref()) {
            Some(claim) => add(Term::Claim { namespace: text(&claim.namespace), name: text(&claim.name) }),
            None => add(Term::Unbound),
        },
        ("persistentvolumeclaims", "") => {
            if let Some(volume) = record.typed::<PersistentVolumeClaim>().as_ref().and_then(|claim| claim.spec.as_ref()?.volume_name.as_ref()) {
                add(Term::Volume(volume));
            }
            if !is_annotated(BIND_COMPLETED) {
                add(Term::Unbound);
            }
        }
        ("volumeattachments", "storage.k8s.io") => {
            if let Some(attachment) = record.typed::<VolumeAttachment>() {
                add(Term::Node(&attachment.spec.node_name));
            }
        }
        _ => {}
    }
    if !record.selector().is_nothing() {
        let mut path = selector_tree::path(namespace, record.selector());
        terms.extend(path.pop());
        // The complement of a position says that a path continues from it.
        terms.extend(path.into_iter().map(|position| !position));
    }
    terms
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use k8s_openapi::api::apps::v1::ReplicaSet;
    use serde_json::{Value, json};

    use super::*;
    use crate::framework::follower::Follower;
    use crate::owned::selector;
    use crate::reconciler::testing::World;
    use crate::view::{ObjectRef, PODS};

    const SETS: ResourceName = ResourceName::new("apps", "replicasets");

    struct Dice(u64);

    impl Dice {
        fn pick<T: Copy>(&mut self, from: &[T]) -> T {
            self.0 += 1;
            from[hash(self.0) as usize % from.len()]
        }

        fn labels(&mut self) -> Value {
            ["a", "b", "c"].into_iter().filter_map(|key| Some((key, self.pick(&[None, Some("1"), Some("2")])?))).collect()
        }

        fn object(&mut self, key: &Key, is_pod: bool) -> Value {
            let mut metadata = json!({"namespace": &*key.namespace, "name": &*key.name, "uid": format!("{key}-{is_pod}"), "labels": self.labels()});
            if let Some(uid) = self.pick(&[None, Some("o1"), Some("o2")]) {
                metadata["ownerReferences"] =
                    json!([{"apiVersion": "v1", "kind": "X", "name": "x", "uid": uid, "controller": self.pick(&[true, false])}]);
            }
            if is_pod {
                return json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": {"phase": self.pick(&["Running", "Failed"])}});
            }
            let mut wanted = json!({"matchLabels": self.labels()});
            let expressions: [(&str, &[&str]); 4] = [("In", &["1"]), ("In", &["2", "1"]), ("NotIn", &["1"]), ("Exists", &[])];
            if self.pick(&[true, false]) {
                let (operator, values) = self.pick(&expressions);
                wanted["matchExpressions"] = json!([{"key": self.pick(&["a", "c"]), "operator": operator, "values": values}]);
            }
            json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": {"selector": wanted}})
        }
    }

    fn keys<'a>(records: impl IntoIterator<Item = &'a Arc<Record>>) -> Vec<ObjectRef> {
        records.into_iter().map(|record| record.reference()).collect()
    }

    #[test]
    fn indexes_agree_with_scans() {
        let (mut dice, mut world, mut matched) = (Dice(0), World::new(), 0);
        let (mut follower, mut followed) = (Follower::default(), BTreeSet::new());
        for _ in 0..300 {
            for _ in 0..3 {
                let (key, is_pod) = (Key::new(dice.pick(&["x", "y"]), dice.pick(&["k", "l", "m", "n", "o"])), dice.pick(&[true, false]));
                if dice.pick(&[true, true, true, false]) {
                    world.put(dice.object(&key, is_pod));
                } else {
                    world.remove(&ObjectRef { resource: if is_pod { PODS } else { SETS }, key });
                }
            }
            let view = world.view();
            let selects = |set: &Record, pod: &Record| {
                let wanted = selector(set.typed::<ReplicaSet>().unwrap().spec.as_ref().map(|spec| &spec.selector));
                set.key.namespace == pod.key.namespace && matches(&wanted, pod.meta.labels.as_ref())
            };
            for set in view.records(&SETS, None) {
                let pods = || view.records(&PODS, None).filter(|pod| selects(set, pod));
                assert_eq!(keys(view.selected(&PODS, &set.key.namespace, set.selector())), keys(pods()));
                let orphans = pods().filter(|pod| controller_of(&pod.meta).is_none());
                assert_eq!(keys(view.orphans(&PODS, &set.key.namespace, set.selector())), keys(orphans));
                matched += pods().count();
            }
            for pod in view.records(&PODS, None) {
                assert_eq!(keys(view.selecting(&SETS, pod)), keys(view.records(&SETS, None).filter(|set| selects(set, pod))));
            }
            assert_eq!(
                keys(view.indexed(&PODS, Term::Ending)),
                keys(view.records(&PODS, None).filter(|pod| pod.value()["status"]["phase"] == "Failed"))
            );
            let all = view.records(&PODS, None).chain(view.records(&SETS, None));
            assert_eq!(keys(view.dependents("o1")), keys(all.filter(|record| record.owners().iter().any(|owner| owner.uid == "o1"))));

            let difference = follower.advance(view.records(&PODS, None));
            assert!(difference.removed.len() <= 3 && difference.added.len() <= 3 || followed.is_empty());
            assert!(difference.removed.iter().all(|pod| followed.remove(&pod.revision)));
            assert!(difference.added.iter().all(|pod| followed.insert(pod.revision)));
            assert_eq!(followed, view.records(&PODS, None).map(|pod| pod.revision).collect());
        }
        assert!(matched > 500, "{matched}");
    }
}
