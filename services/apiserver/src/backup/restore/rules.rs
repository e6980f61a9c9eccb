//! What a restore leaves out, and which fields of an object it takes from the present. All functions are pure.
//!
//! Each kind says what its objects mean to a backup ([`wheelhouse_kinds::backup`]). The bookkeeping of controllers stays as it is.

use serde_json::Value;
use wheelhouse_kinds::core::pod;
use wheelhouse_kinds::framework::deletion::Propagation;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Snapshot;

use crate::backup::state::Stored;
use crate::backup::types::ObjectType;
use crate::resource::Resource;
use crate::stored::Meta;

/// Annotations that count rollouts. Going back to an old template is a new rollout.
const COUNTERS: [&str; 2] = ["deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"];

/// Whether objects of this kind report on the present, so that an old one would be wrong.
pub fn is_observation(of: &ObjectType) -> bool {
    !of.backup.meaning.is_restored_alone()
}

/// False for what was being deleted, for finished pods, and for what its meaning excludes.
pub fn is_restored(stored: &Stored) -> bool {
    let is_deleted = || Meta::read(&stored.record.value).is_ok_and(|meta| meta.deletion_timestamp.is_some());
    let has_finished = |pod: Value| matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
    let is_finished_pod = || stored.of.is("", "pods") && stored.decode().is_some_and(has_finished);
    stored.meaning().is_restored_alone() && !is_deleted() && !is_finished_pod()
}

/// Whether a new object gets its old status. A Job's status says that it has run, and an operator's may name what it created elsewhere.
pub fn keeps_status(of: &ObjectType) -> bool {
    of.builtin.is_none() || of.group == "batch"
}

/// Whether the object records a rollout of its controller, which scales and renumbers it. Such objects return only if they are missing.
pub fn is_left_to_controller(of: &ObjectType, live: &Value) -> bool {
    (of.is("apps", "replicasets") || of.is("apps", "controllerrevisions")) && live.controller().is_some()
}

/// How `replace` deletes an object. `None` for kinds whose deletion destroys data.
pub fn replacement(of: &ObjectType) -> Option<Propagation> {
    match (of.group.as_str(), of.plural.as_str()) {
        ("", "namespaces" | "persistentvolumes" | "persistentvolumeclaims") | ("apiextensions.k8s.io", _) => None,
        // Their pods would keep running next to the new ones. A StatefulSet is not among them, because it may own claims.
        ("", "replicationcontrollers" | "services") | ("apps", "deployments" | "replicasets" | "daemonsets") | ("batch", "jobs") => {
            Some(Propagation::Background)
        }
        _ => Some(Propagation::Orphan),
    }
}

/// Adapts an object that does not exist now.
pub fn prepare_create(of: &ObjectType, object: &mut Value, now: &Snapshot) {
    object.metadata_mut().remove("resourceVersion");
    if of.is("batch", "cronjobs") {
        // The schedule then counts from the new creation time. Otherwise a run since the restored moment would count as missed.
        remove(&mut object["status"], "lastScheduleTime");
    } else if of.is("", "pods") {
        pod::backup::as_submitted(object);
        let spec = &mut object["spec"];
        if spec["nodeName"].as_str().is_some_and(|node| now.get(format!("/registry/core/nodes/{node}").as_bytes()).is_none()) {
            remove(spec, "nodeName");
        }
    }
}

/// Adapts an object that is to update `live`, which keeps its identity, its status and its finalizers.
pub fn prepare_update(of: &ObjectType, resource: &Resource, object: &mut Value, live: &Value) {
    for field in ["uid", "resourceVersion", "generation", "creationTimestamp"] {
        keep(&mut object["metadata"], &live["metadata"], field);
    }
    if resource.subresource("status").is_some() {
        keep(object, live, "status");
    }
    let is_of_status = |entry: &&Value| entry["subresource"] == "status";
    let managers = object.meta_list("managedFields").iter().filter(|entry| !is_of_status(entry));
    let managers = managers.chain(live.meta_list("managedFields").iter().filter(is_of_status)).cloned().collect();
    set_list(object, "managedFields", managers);
    let missing = object.meta_list("finalizers").iter().filter(|finalizer| !live.meta_list("finalizers").contains(finalizer));
    let finalizers = live.meta_list("finalizers").iter().chain(missing).cloned().collect();
    set_list(object, "finalizers", finalizers);
    keep_annotations(object, live, &COUNTERS);

    if of.is("", "pods") {
        keep(&mut object["spec"], &live["spec"], "nodeName");
        keep(&mut object["spec"], &live["spec"], "ephemeralContainers");
    } else if of.is("rbac.authorization.k8s.io", "clusterroles") && object["aggregationRule"].is_object() {
        keep(object, live, "rules");
    }
}

/// Gives a Job the status of the one that it replaces, if only that one has finished.
pub fn keep_finished(of: &ObjectType, object: &mut Value, replaced: &Value) {
    let is_finished = |job: &Value| has_condition(job, "Complete") || has_condition(job, "Failed");
    if of.is("batch", "jobs") && is_finished(replaced) && !is_finished(object) {
        keep(object, replaced, "status");
    }
}

pub fn has_condition(object: &Value, name: &str) -> bool {
    object["status"]["conditions"].as_array().into_iter().flatten().any(|condition| condition["type"] == name && condition["status"] == "True")
}

/// Whether two objects are equal except for their managed fields.
pub fn is_same(one: &Value, other: &Value) -> bool {
    fn fields<'v>(map: &'v Value, except: &'v str) -> impl Iterator<Item = (&'v String, &'v Value)> {
        map.as_object().into_iter().flatten().filter(move |(name, _)| *name != except)
    }
    fields(one, "metadata").eq(fields(other, "metadata")) && fields(&one["metadata"], "managedFields").eq(fields(&other["metadata"], "managedFields"))
}

/// Gives a field of `map` the value that it has in `live`, or removes it.
pub fn keep(map: &mut Value, live: &Value, field: &str) {
    match live.get(field) {
        Some(value) => map[field] = value.clone(),
        None => remove(map, field),
    }
}

pub fn keep_annotations(object: &mut Value, live: &Value, names: &[&str]) {
    let mut annotations = object["metadata"]["annotations"].take();
    for name in names {
        keep(&mut annotations, &live["metadata"]["annotations"], name);
    }
    match annotations.as_object() {
        Some(map) if !map.is_empty() => object["metadata"]["annotations"] = annotations,
        _ => remove(&mut object["metadata"], "annotations"),
    }
}

pub fn remove(map: &mut Value, field: &str) {
    if let Some(fields) = map.as_object_mut() {
        fields.remove(field);
    }
}

/// Sets a list in the metadata. Stored objects have no empty ones.
pub fn set_list(object: &mut Value, field: &str, items: Vec<Value>) {
    if items.is_empty() { remove(&mut object["metadata"], field) } else { object["metadata"][field] = items.into() }
}
