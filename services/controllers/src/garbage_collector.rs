//! `garbage-collector-controller`: deletes what has lost its last owner, and carries foreground and orphan deletion through.
//!
//! Keyed by uid (as a cluster-scoped key), since it spans every resource. As in Kubernetes, an object stays untouched while any of its
//! owner references cannot be resolved (see `owners`). Rules: <https://kubernetes.io/docs/concepts/architecture/garbage-collection/>.

mod owners;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use serde_json::{Value, json};
use wheelhouse_kinds::framework::dependency::{Dependency, same_object};
use wheelhouse_kinds::plan::{DeleteOptions, EventNote, EventType, Operation, PatchStrategy, Plan, Propagation};
use wheelhouse_kinds::reconciler::{ANY, Context, Reconciler, Trigger};
use wheelhouse_kinds::view::{Key, Record, View};

use owners::OwnerCache;
pub(crate) use owners::OwnerState;

pub(crate) const FOREGROUND: &str = "foregroundDeletion";
const ORPHAN: &str = "orphan";

/// Kinds that upstream never collects: events come and go by the thousand and own nothing.
const IGNORED: &[(&str, &str)] = &[("", "events"), ("events.k8s.io", "events")];

pub struct GarbageCollector;

impl Reconciler for GarbageCollector {
    type Memory = OwnerCache;

    fn name(&self) -> &'static str {
        "garbage-collector-controller"
    }

    fn service_account(&self) -> &'static str {
        "generic-garbage-collector"
    }

    fn dependency(&self) -> Dependency {
        same_object
    }

    fn triggers(&self) -> Vec<Trigger> {
        let all = Trigger {
            resource: ANY,
            keys: |view, change| {
                let key = |record: &Record| Key::cluster(record.uid());
                let mut keys = Vec::new();
                match (&change.old, &change.new) {
                    (_, Some(new)) => {
                        if new.deleting() || !new.owners().iter().all(|owner| owners::is_present(owner, new, view)) {
                            keys.push(key(new));
                        }
                        // A dependent that begins to wait for its owner no more may be what the owner waited for.
                        let old_owners = change.old.iter().flat_map(|old| old.owners());
                        keys.extend(old_owners.filter(|o| !new.owners().contains(o)).map(|o| Key::cluster(o.uid.as_str())));
                        if new.deleting() && new.finalizers().iter().any(|f| f == FOREGROUND) {
                            keys.extend(view.dependents(new.uid()).map(|record| key(record)));
                        }
                    }
                    (Some(old), None) => {
                        keys.extend(owners::tombstones(old, view));
                        keys.extend(view.dependents(old.uid()).map(|record| key(record)));
                        keys.extend(old.owners().iter().map(|owner| Key::cluster(owner.uid.as_str())));
                    }
                    (None, None) => {}
                }
                keys
            },
        };
        vec![all]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, cache: &mut OwnerCache) -> Plan {
        cache.observe(key, view);
        let Some(record) = view.by_uid(&key.name) else { return Plan::default() };
        if is_ignored(record) {
            return Plan::default();
        }
        let has = |finalizer: &str| record.deleting() && record.finalizers().iter().any(|f| f == finalizer);
        if has(ORPHAN) {
            orphan_dependents(record, view)
        } else if has(FOREGROUND) {
            await_dependents(record, view)
        } else if record.deleting() {
            Plan::default()
        } else {
            collect(record, view, cx, cache)
        }
    }
}

fn is_ignored(record: &Record) -> bool {
    IGNORED.contains(&(&*record.resource.group, &*record.resource.plural))
}

/// Takes the owner out of its dependents, then lets it go.
fn orphan_dependents(owner: &Record, view: &View) -> Plan {
    let mut plan = Plan::default();
    for dependent in view.dependents(owner.uid()) {
        if !plan.has_room(view.budget) {
            break;
        }
        plan.operations.push(without_owners(dependent, &[owner.uid()]));
    }
    if plan.operations.is_empty() {
        plan.operations.push(without_finalizer(owner, ORPHAN));
    }
    plan
}

/// Lets the owner go once no dependent blocks it. The dependents themselves are keys of their own.
fn await_dependents(owner: &Record, view: &View) -> Plan {
    let mut plan = Plan::default();
    let blocks = |dependent: &Record| dependent.owners().iter().any(|o| o.uid == owner.uid() && o.block_owner_deletion == Some(true));
    if !view.dependents(owner.uid()).any(|dependent| blocks(dependent) && !is_ignored(dependent)) {
        plan.operations.push(without_finalizer(owner, FOREGROUND));
    }
    plan
}

/// Deletes an object that no owner keeps; drops the references to owners that are gone or wait for it.
fn collect(record: &Record, view: &View, cx: &Context<'_>, cache: &mut OwnerCache) -> Plan {
    let mut plan = Plan::default();
    if cx.effects.is_empty() {
        plan.events.extend(record.owners().iter().filter_map(|owner| invalid_namespace(owner, record, view)));
    }
    let states: Vec<OwnerState> = record.owners().iter().map(|owner| cache.resolve(owner, record, view, cx, &mut plan)).collect();
    if states.is_empty() || states.iter().any(|state| matches!(state, OwnerState::Unknown | OwnerState::WrongScope)) {
        return plan;
    }
    let waiting = states.contains(&OwnerState::Waiting);
    if states.contains(&OwnerState::Present) {
        let owners = record.owners().iter().zip(&states);
        let gone: Vec<&str> = owners.filter(|(_, state)| **state != OwnerState::Present).map(|(owner, _)| owner.uid.as_str()).collect();
        if !gone.is_empty() {
            plan.operations.push(without_owners(record, &gone));
        }
        return plan;
    }
    let has_dependents = view.dependents(record.uid()).next().is_some();
    let finalizer = |name: &str| record.finalizers().iter().any(|f| f == name);
    if waiting && closes_a_circle(record, view) {
        let freed: Vec<Value> = record.owners().iter().map(unblocking).collect();
        plan.operations.push(metadata_patch(record, "ownerReferences", json!(freed)));
        return plan;
    }
    let propagation = if waiting && has_dependents {
        // Its own dependents go first, so that the waiting owner sees the whole tree go.
        Propagation::Foreground
    } else if finalizer(ORPHAN) {
        Propagation::Orphan
    } else if finalizer(FOREGROUND) {
        Propagation::Foreground
    } else {
        Propagation::Background
    };
    let options = DeleteOptions {
        uid: record.meta.uid.clone(),
        resource_version: Some(record.revision.to_string()),
        propagation: Some(propagation),
        ..DeleteOptions::default()
    };
    plan.operations.push(Operation::Delete { resource: record.resource.clone(), key: record.key.clone(), options });
    plan
}

/// Whether one of its own dependents waits for dependents already: then each would wait for the other. As upstream does, the object stops blocking
/// its owners before it goes.
fn closes_a_circle(record: &Record, view: &View) -> bool {
    let waits = |dependent: &Record| dependent.deleting() && dependent.finalizers().iter().any(|f| f == FOREGROUND);
    let blocks = record.owners().iter().any(|owner| owner.block_owner_deletion == Some(true));
    blocks && view.dependents(record.uid()).any(|dependent| waits(dependent))
}

fn unblocking(owner: &OwnerReference) -> Value {
    let owner = OwnerReference { block_owner_deletion: Some(false), ..owner.clone() };
    serde_json::to_value(owner).expect("an owner reference is plain data")
}

/// The warning for a reference to a namespaced object from outside its namespace.
fn invalid_namespace(owner: &OwnerReference, dependent: &Record, view: &View) -> Option<EventNote> {
    let namespace = &view.by_uid(&owner.uid)?.key.namespace;
    (!namespace.is_empty() && *namespace != dependent.key.namespace).then(|| EventNote {
        api_version: dependent.api_version.to_string(),
        kind: dependent.kind.to_string(),
        key: dependent.key.clone(),
        uid: dependent.uid().to_owned(),
        kind_of_event: EventType::Warning,
        reason: "OwnerRefInvalidNamespace".into(),
        message: format!(
            "ownerRef [{}/{}, namespace: {}, name: {}, uid: {}] does not exist in namespace {:?}",
            owner.api_version, owner.kind, dependent.key.namespace, owner.name, owner.uid, dependent.key.namespace
        ),
    })
}

fn without_owners(record: &Record, uids: &[&str]) -> Operation {
    let left: Vec<Value> = record
        .owners()
        .iter()
        .filter(|owner| !uids.contains(&owner.uid.as_str()))
        .map(|owner| serde_json::to_value(owner).expect("an owner reference is plain data"))
        .collect();
    metadata_patch(record, "ownerReferences", json!(left))
}

fn without_finalizer(record: &Record, finalizer: &str) -> Operation {
    let left: Vec<&String> = record.finalizers().iter().filter(|f| *f != finalizer).collect();
    metadata_patch(record, "finalizers", json!(left))
}

/// A merge patch that loses to any other change of the object: the resourceVersion in it is a precondition.
fn metadata_patch(record: &Record, field: &str, value: Value) -> Operation {
    let value = if value.as_array().is_some_and(Vec::is_empty) { Value::Null } else { value };
    let mut metadata = json!({"uid": record.uid(), "resourceVersion": record.revision.to_string()});
    metadata[field] = value;
    Operation::Patch {
        resource: record.resource.clone(),
        key: record.key.clone(),
        subresource: "",
        strategy: PatchStrategy::Merge,
        patch: json!({"metadata": metadata}),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wheelhouse_kinds::reconciler::testing::{Cluster, World, context};

    fn object(name: &str, extra: &str) -> String {
        format!(r#"{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"{name}","namespace":"a","uid":"u-{name}"{extra}}}}}"#)
    }

    fn owned(name: &str, owner: &str) -> String {
        object(
            name,
            &format!(r#","ownerReferences":[{{"apiVersion":"v1","kind":"ConfigMap","name":"{owner}","uid":"u-{owner}","blockOwnerDeletion":true}}]"#),
        )
    }

    fn ending(name: &str, finalizer: &str) -> String {
        object(name, &format!(r#","deletionTimestamp":"2026-01-01T00:00:00Z","finalizers":["{finalizer}"]"#))
    }

    /// Reconciles, and answers every lookup with "absent".
    fn plan(world: &World, name: &str) -> Vec<String> {
        let key = Key::cluster(format!("u-{name}"));
        let mut cache = OwnerCache::default();
        let first = GarbageCollector.reconcile(&key, world.view(), &context(), &mut cache);
        assert!(first.effects.is_empty() || first.operations.is_empty(), "acted before the lookup: {first:?}");
        let effects = first.effects.into_iter().map(|effect| ((effect.kind, effect.id), Ok(json!(OwnerState::Absent)))).collect();
        let plan = GarbageCollector.reconcile(&key, world.view(), &Context { effects: &effects, ..context() }, &mut cache);
        let lines = plan.operations.iter().map(|operation| match operation {
            Operation::Delete { key, options, .. } => format!("delete {key} {}", options.propagation.unwrap().as_str()),
            Operation::Patch { key, patch, .. } => {
                let mut metadata = patch["metadata"].clone();
                metadata.as_object_mut().unwrap().retain(|name, _| name != "uid" && name != "resourceVersion");
                format!("patch {key} {metadata}")
            }
            other => panic!("{other:?}"),
        });
        lines.collect()
    }

    #[test]
    fn an_orphaned_dependent_is_deleted() {
        let world = World::new().with(&owned("child", "gone"));
        assert_eq!(plan(&world, "child"), ["delete a/child Background"]);
    }

    #[test]
    fn one_living_owner_is_enough() {
        let both = object(
            "child",
            r#","ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"gone","uid":"u-gone"},{"apiVersion":"v1","kind":"ConfigMap","name":"here","uid":"u-here"}]"#,
        );
        let world = World::new().with(&object("here", "")).with(&both);
        assert_eq!(
            plan(&world, "child"),
            [r#"patch a/child {"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"here","uid":"u-here"}]}"#]
        );
    }

    #[test]
    fn foreground_deletion_takes_the_tree_from_its_leaves() {
        let world = World::new().with(&ending("root", FOREGROUND)).with(&owned("middle", "root")).with(&owned("leaf", "middle"));
        assert_eq!(plan(&world, "root"), Vec::<String>::new(), "it waits");
        assert_eq!(plan(&world, "middle"), ["delete a/middle Foreground"]);
        let world = World::new().with(&ending("root", FOREGROUND)).with(&owned("middle", "root"));
        assert_eq!(plan(&world, "middle"), ["delete a/middle Background"]);
        let world = World::new().with(&ending("root", FOREGROUND));
        assert_eq!(plan(&world, "root"), [r#"patch a/root {"finalizers":null}"#]);
    }

    #[test]
    fn an_event_does_not_block_foreground_deletion() {
        let world = World::new().with(&ending("root", FOREGROUND)).with(&owned("event", "root").replacen("ConfigMap", "Event", 1));
        assert_eq!(plan(&world, "root"), [r#"patch a/root {"finalizers":null}"#]);
    }

    #[test]
    fn a_circle_is_opened_where_it_closes() {
        let reference = r#","ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"last","uid":"u-last","blockOwnerDeletion":true}]"#;
        let first = ending("first", FOREGROUND).replacen(r#","deletionTimestamp""#, &format!(r#"{reference},"deletionTimestamp""#), 1);
        let world = World::new().with(&first).with(&owned("last", "first"));
        assert_eq!(
            plan(&world, "last"),
            [
                r#"patch a/last {"ownerReferences":[{"apiVersion":"v1","blockOwnerDeletion":false,"kind":"ConfigMap","name":"first","uid":"u-first"}]}"#
            ]
        );
        let freed = owned("last", "first").replace("\"blockOwnerDeletion\":true", "\"blockOwnerDeletion\":false");
        let world = World::new().with(&first).with(&freed);
        assert_eq!(plan(&world, "last"), ["delete a/last Foreground"]);
        assert_eq!(plan(&world, "first"), [r#"patch a/first {"finalizers":null}"#]);
    }

    #[test]
    fn orphaning_frees_the_dependents_before_the_owner() {
        let world = World::new().with(&ending("root", ORPHAN)).with(&owned("child", "root"));
        assert_eq!(plan(&world, "root"), [r#"patch a/child {"ownerReferences":null}"#]);
        let world = World::new().with(&ending("root", ORPHAN)).with(&object("child", ""));
        assert_eq!(plan(&world, "root"), [r#"patch a/root {"finalizers":null}"#]);
    }

    #[test]
    fn an_owner_in_another_namespace_is_no_owner() {
        let stranger = r#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"gone","namespace":"b","uid":"u-gone"}}"#;
        let world = World::new().with(stranger).with(&owned("child", "gone"));
        assert_eq!(plan(&world, "child"), ["delete a/child Background"]);
        let plan = GarbageCollector.reconcile(&Key::cluster("u-child"), world.view(), &context(), &mut OwnerCache::default());
        assert_eq!(plan.events[0].reason, "OwnerRefInvalidNamespace");
    }

    #[test]
    fn a_living_object_without_owners_is_left_alone() {
        let world = World::new().with(&object("x", ""));
        assert!(plan(&world, "x").is_empty());
    }

    #[test]
    fn refused_dependent_holds_its_owner_but_not_the_other_dependents() {
        let maps = wheelhouse_kinds::view::ResourceName::new("", "configmaps");
        let mut cluster = Cluster::default();
        for text in [ending("o", ORPHAN), owned("guarded", "o"), owned("plain", "o")] {
            cluster.create(serde_json::from_str(&text.replace("u-o", "uid-1")).unwrap());
        }
        cluster.deny(|write| write.name() == "guarded");
        cluster.run(&GarbageCollector, &Key::cluster("uid-1"), &mut OwnerCache::default());
        assert!(cluster.get(&maps, "a", "plain")["metadata"]["ownerReferences"].is_null());
        assert_eq!(cluster.names(&maps, "a"), ["guarded", "o", "plain"]);
    }
}
