//! Resolves owner references.
//!
//! The view proves that an owner exists, but not that it does not: the owner may be behind an aggregated API, or its CRD may not be installed yet.
//! An owner is absent only if the collector observed its deletion or the API server said so.
//!
//! ```text
//! reference --in the view?--> Present, Waiting
//!           --deletion observed?--> Absent
//!           --LookUpOwner--> any state; repeated with back-off while it can still change
//! ```

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use k8s_openapi::kube_aggregator::pkg::apis::apiregistration::v1::APIService;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_base::{Backoff, Timestamp};
use wheelhouse_kinds::apiextensions::customresourcedefinition::Summary;
use wheelhouse_kinds::plan::{Effect, EffectKind, Plan};
use wheelhouse_kinds::reconciler::{Context, group_of};
use wheelhouse_kinds::view::{Key, Record, View};

use super::FOREGROUND;

/// The first delay between lookups of one owner. It doubles up to one of the limits below.
const MIN_DELAY: Duration = Duration::from_secs(1);
/// Bounds how long dependents outlive an owner behind an aggregated API, which is polled instead of watched.
const MAX_PRESENT_DELAY: Duration = Duration::from_secs(30);
/// Keeps references to kinds that never appear cheap. Kubernetes backs off to 1000 s.
const MAX_UNKNOWN_DELAY: Duration = Duration::from_secs(300);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnerState {
    /// Not looked up yet, or the kind is not served, or its server is unavailable.
    #[default]
    Unknown,
    /// The owner's kind is namespaced but the dependent is cluster-scoped. Such a reference never resolves.
    WrongScope,
    Present,
    /// In foreground deletion, waiting for its dependents.
    Waiting,
    /// Does not exist, or has another uid.
    Absent,
}

/// What is known about owners that the view cannot resolve. A new leader starts empty and looks them up again.
#[derive(Default)]
pub struct OwnerCache {
    /// By uid, then by [`coordinates`]: a wrong reference to a uid must not affect dependents with a correct one.
    entries: HashMap<String, HashMap<String, Entry>>,
}

#[derive(Default)]
struct Entry {
    state: OwnerState,
    next_lookup: Timestamp,
    delay: Duration,
}

impl OwnerCache {
    /// Returns the owner's state, and adds a lookup or a requeue to the plan if the state may change without a trigger.
    pub fn resolve(&mut self, owner: &OwnerReference, dependent: &Record, view: &View, cx: &Context<'_>, plan: &mut Plan) -> OwnerState {
        if let Some(found) = view.by_uid(&owner.uid).filter(|found| refers_to(owner, dependent, found)) {
            if !(found.deleting() && found.finalizers().iter().any(|finalizer| finalizer == FOREGROUND)) {
                return OwnerState::Present;
            }
            if is_known_version(owner, found, view) {
                return OwnerState::Waiting;
            }
        }
        let input = coordinates(owner, dependent);
        let id = input.to_string();
        let entry = self.entries.entry(owner.uid.clone()).or_default().entry(id.clone()).or_default();
        if let Some(outcome) = cx.effects.get(&(EffectKind::LookUpOwner, id.clone())).filter(|_| !entry.is_final()) {
            if let Err(error) = outcome {
                tracing::debug!(dependent = %dependent.key, owner = id, %error, "failed to look up an owner; keeping its dependents");
            }
            entry.update(outcome.as_ref().ok().and_then(|state| OwnerState::deserialize(state).ok()).unwrap_or_default(), cx.now);
        }
        if entry.is_final() {
            return entry.state;
        }
        if entry.next_lookup <= cx.now {
            if is_unavailable(owner, view) {
                entry.update(OwnerState::Unknown, cx.now);
            } else {
                // The owner's other dependents wait for this lookup instead of starting their own.
                entry.next_lookup = cx.now.plus(MIN_DELAY);
                plan.effects.push(Effect { kind: EffectKind::LookUpOwner, id, input });
            }
        }
        plan.requeue_no_later_than(entry.next_lookup);
        entry.state
    }

    /// Records the deletion if `key` is one of [`tombstones`], and evicts the key's uid once nothing refers to it.
    pub fn observe(&mut self, key: &Key, view: &View) {
        if view.dependents(&key.name).next().is_none() {
            self.entries.remove(&*key.name);
        } else if !key.namespace.is_empty() {
            self.entries.entry(key.name.to_string()).or_default().entry(key.namespace.to_string()).or_default().state = OwnerState::Absent;
        }
    }
}

impl Entry {
    fn is_final(&self) -> bool {
        matches!(self.state, OwnerState::Absent | OwnerState::WrongScope)
    }

    fn update(&mut self, state: OwnerState, now: Timestamp) {
        let limit = if state == OwnerState::Unknown { MAX_UNKNOWN_DELAY } else { MAX_PRESENT_DELAY };
        self.delay = if state == self.state { Backoff { first: MIN_DELAY, max: limit }.after(self.delay) } else { MIN_DELAY };
        self.state = state;
        self.next_lookup = now.plus(self.delay);
    }
}

/// Work queue keys that carry an observed deletion from the trigger to the cache. The name is the uid, and the namespace holds the coordinates.
///
/// They save a lookup per deleted owner, and they are the only proof once the owner's CRD has been deleted too.
pub fn tombstones(deleted: &Record, view: &View) -> Vec<Key> {
    let mut seen = BTreeSet::new();
    let mut keys = Vec::new();
    for dependent in view.dependents(deleted.uid()) {
        for owner in dependent.owners().iter().filter(|owner| refers_to(owner, dependent, deleted)) {
            if seen.insert((&dependent.key.namespace, &owner.api_version)) && is_known_version(owner, deleted, view) {
                keys.push(Key::new(coordinates(owner, dependent).to_string(), deleted.uid()));
            }
        }
    }
    keys
}

/// Whether the owner is in the view and is not being deleted. Its deletion triggers the dependent.
pub fn is_present(owner: &OwnerReference, dependent: &Record, view: &View) -> bool {
    view.by_uid(&owner.uid).is_some_and(|found| refers_to(owner, dependent, found) && !found.deleting())
}

/// Everything that the result of a lookup depends on.
fn coordinates(owner: &OwnerReference, dependent: &Record) -> Value {
    json!({"apiVersion": owner.api_version, "kind": owner.kind, "namespace": &*dependent.key.namespace, "name": owner.name, "uid": owner.uid})
}

/// Whether the dependent's reference identifies `object`, in any version.
fn refers_to(owner: &OwnerReference, dependent: &Record, object: &Record) -> bool {
    let same_object = object.uid() == owner.uid && *object.key.name == *owner.name;
    let same_kind = object.kind == owner.kind && group_of(&object.api_version) == group_of(&owner.api_version);
    same_object && same_kind && (object.key.namespace.is_empty() || object.key.namespace == dependent.key.namespace)
}

/// Whether the reference uses the object's storage version, or a version that its CRD serves.
fn is_known_version(owner: &OwnerReference, object: &Record, view: &View) -> bool {
    if object.api_version == owner.api_version {
        return true;
    }
    let Some((group, version)) = owner.api_version.split_once('/') else { return false };
    let definition = Summary::get(view, &format!("{}.{group}", object.resource.plural));
    definition.is_some_and(|definition| definition.spec.versions.iter().any(|defined| defined.served && defined.name == version))
}

/// Whether the owner is behind an aggregated API that is down. Lookups there would occupy the collector's workers until they time out.
fn is_unavailable(owner: &OwnerReference, view: &View) -> bool {
    let Some((group, version)) = owner.api_version.split_once('/') else { return false };
    let Some(service) = view.get::<APIService>("", &format!("{version}.{group}")) else { return false };
    let conditions = service.status.as_ref().and_then(|status| status.conditions.as_deref()).unwrap_or_default();
    conditions.iter().any(|condition| condition.type_ == "Available" && condition.status == "False")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use wheelhouse_kinds::reconciler::testing::{NOW, World};

    use super::*;

    fn world() -> World {
        let mut world = World::new();
        world.put(json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"namespace": "a", "name": "web", "uid": "owner"}}));
        for (name, namespace, version) in
            [("first", "a", "apps/v1"), ("second", "a", "apps/v1"), ("old", "a", "apps/v1beta2"), ("far", "b", "apps/v1")]
        {
            let owner = json!({"apiVersion": version, "kind": "Deployment", "name": "web", "uid": "owner"});
            world.put(json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": namespace, "name": name, "uid": name, "ownerReferences": [owner]}}));
        }
        world
    }

    fn remove(world: &mut World, uid: &str) -> Vec<Key> {
        let record = world.view().by_uid(uid).unwrap().clone();
        world.remove(&record.reference());
        tombstones(&record, world.view())
    }

    fn resolve(cache: &mut OwnerCache, world: &World, uid: &str, now: Timestamp, outcome: Option<Result<Value, String>>) -> (OwnerState, Plan) {
        let dependent = world.view().by_uid(uid).unwrap();
        let owner = &dependent.owners()[0];
        let effects = BTreeMap::from_iter(outcome.map(|outcome| ((EffectKind::LookUpOwner, coordinates(owner, dependent).to_string()), outcome)));
        let mut plan = Plan::default();
        (cache.resolve(owner, dependent, world.view(), &Context { now, failure: None, effects: &effects }, &mut plan), plan)
    }

    #[test]
    fn an_observed_deletion_settles_only_exact_references_and_is_evicted_with_the_last_dependent() {
        let mut world = world();
        let mut cache = OwnerCache::default();
        for key in remove(&mut world, "owner") {
            cache.observe(&key, world.view());
        }
        for (uid, state) in
            [("first", OwnerState::Absent), ("second", OwnerState::Absent), ("old", OwnerState::Unknown), ("far", OwnerState::Unknown)]
        {
            assert_eq!(resolve(&mut cache, &world, uid, NOW, Some(Err("the kind is not served".into()))).0, state, "{uid}");
            remove(&mut world, uid);
            cache.observe(&Key::cluster("owner"), world.view());
        }
        assert!(cache.entries.is_empty());
    }

    #[test]
    fn dependents_share_one_lookup_and_failures_back_off() {
        let mut world = world();
        remove(&mut world, "owner");
        let mut cache = OwnerCache::default();
        let mut now = NOW;
        for seconds in [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300] {
            assert_eq!(["first", "second"].map(|uid| resolve(&mut cache, &world, uid, now, None).1.effects.len()), [1, 0]);
            let resolved = resolve(&mut cache, &world, "first", now, Some(Err("unavailable".into())));
            now = now.plus(Duration::from_secs(seconds));
            assert_eq!(resolved, (OwnerState::Unknown, Plan { requeue_at: Some(now), ..Plan::default() }));
        }
        resolve(&mut cache, &world, "first", now, Some(Ok(json!(OwnerState::Absent))));
        assert_eq!(resolve(&mut cache, &world, "second", now, None), (OwnerState::Absent, Plan::default()));
    }

    #[test]
    fn an_unavailable_api_service_is_not_asked() {
        let mut world = world();
        remove(&mut world, "owner");
        world.put(json!({"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1beta2.apps", "uid": "service"},
            "status": {"conditions": [{"type": "Available", "status": "False"}]}}));
        let retry = Plan { requeue_at: Some(NOW.plus(MIN_DELAY)), ..Plan::default() };
        assert_eq!(resolve(&mut OwnerCache::default(), &world, "old", NOW, None), (OwnerState::Unknown, retry));
    }
}
