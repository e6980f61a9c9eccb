//! What a restore leaves out, and which fields of an object it takes from the present. All functions are pure.
//!
//! Each kind says what its objects mean to a backup ([`wheelhouse_kinds::backup`]). The bookkeeping of controllers stays as it is.

use serde_json::Value;
use wheelhouse_kinds::framework::restore::{keep, keep_annotations};
use wheelhouse_meta::object::Object;
use wheelhouse_objects::resource::Resource;
use wheelhouse_objects::stored::Meta;

use crate::backup::state::Stored;
use crate::backup::types::ObjectType;

/// Annotations that count rollouts. Going back to an old template is a new rollout.
const COUNTERS: [&str; 2] = ["deployment.kubernetes.io/revision", "deprecated.daemonset.template.generation"];

/// Whether objects of this kind report on the present, so that an old one would be wrong.
pub fn is_observation(of: &ObjectType) -> bool {
    !of.backup.meaning.is_restored_alone()
}

/// False for what was being deleted, for what had ended, and for what its meaning excludes.
pub fn is_restored(stored: &Stored) -> bool {
    let is_deleted = || Meta::read(&stored.record.value).is_ok_and(|meta| meta.deletion_timestamp.is_some());
    let has_ended = || stored.of.backup.restore().has_ended.is_some_and(|has_ended| stored.decode().is_some_and(|object| has_ended(&object)));
    stored.meaning().is_restored_alone() && !is_deleted() && !has_ended()
}

/// Whether a new object gets its old status. An operator's may name what it created elsewhere.
pub fn keeps_status(of: &ObjectType) -> bool {
    of.builtin.is_none() || of.backup.restore().keeps_status
}

/// Adapts an object that does not exist now.
pub fn prepare_create(object: &mut Value) {
    object.metadata_mut().remove("resourceVersion");
}

/// Adapts an object that is to update `live`, which keeps its identity, its status and its finalizers.
pub fn prepare_update(resource: &Resource, object: &mut Value, live: &Value) {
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
}

/// Whether two objects are equal except for their managed fields.
pub fn is_same_content(one: &Value, other: &Value) -> bool {
    fn fields<'v>(map: &'v Value, except: &'v str) -> impl Iterator<Item = (&'v String, &'v Value)> {
        map.as_object().into_iter().flatten().filter(move |(name, _)| *name != except)
    }
    fields(one, "metadata").eq(fields(other, "metadata")) && fields(&one["metadata"], "managedFields").eq(fields(&other["metadata"], "managedFields"))
}

/// Sets a list in the metadata. Stored objects have no empty ones.
pub fn set_list(object: &mut Value, field: &str, items: Vec<Value>) {
    if items.is_empty() {
        object.metadata_mut().remove(field);
    } else {
        object["metadata"][field] = items.into();
    }
}
