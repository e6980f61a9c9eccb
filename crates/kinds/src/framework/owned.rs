//! Which objects a controller owns: claiming by selector, names for what it creates, owner references.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::Metadata;
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector as ApiSelector, ObjectMeta, OwnerReference};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use wheelhouse_base::fnv;
use wheelhouse_meta::object::generate_name;
pub(crate) use wheelhouse_meta::object::safe_encode;
use wheelhouse_meta::selector::LabelSelector;

use crate::plan::{Operation, PatchStrategy, Plan};
use crate::view::{Key, Record, ResourceName, View};

/// The reference to the controller of an object.
pub fn controller_of(meta: &ObjectMeta) -> Option<&OwnerReference> {
    meta.owner_references.iter().flatten().find(|owner| owner.controller == Some(true))
}

/// A controller's reference to put on what it creates.
pub fn controller_reference(api_version: &str, kind: &str, owner: &ObjectMeta) -> Value {
    json!({
        "apiVersion": api_version, "kind": kind,
        "name": owner.name, "uid": owner.uid, "controller": true, "blockOwnerDeletion": true,
    })
}

/// A selector that matches nothing if it is absent or malformed, as controllers read it.
pub fn selector(selector: Option<&ApiSelector>) -> LabelSelector {
    let value = selector.and_then(|selector| serde_json::to_value(selector).ok());
    LabelSelector::from_object(value.as_ref()).unwrap_or_else(|_| LabelSelector::nothing())
}

pub fn matches(selector: &LabelSelector, labels: Option<&BTreeMap<String, String>>) -> bool {
    selector.matches_by(|key| labels.and_then(|labels| labels.get(key)).map(String::as_str))
}

/// What claiming found, and the patches that make it true.
pub struct Claim<T> {
    /// Owned already, and matching.
    pub owned: Vec<Arc<T>>,
    /// Adoptions of matching orphans and releases of what matches no more, as many as the view's budget allows. Their changes trigger the rest.
    pub operations: Vec<Operation>,
}

impl Claim<Record> {
    pub(crate) fn typed<T>(self) -> Claim<T>
    where
        T: k8s_openapi::Resource + Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
    {
        Claim { owned: self.owned.iter().filter_map(|record| record.typed()).collect(), operations: self.operations }
    }
}

/// Upstream's controller-ref manager: owns what it controls and selects, adopts orphans that it selects, releases what it selects no more.
/// An owner that is being deleted adopts and releases nothing.
pub fn claim<T>(view: &View, owner: &ObjectMeta, api_version: &str, kind: &str, selector: &LabelSelector) -> Claim<T>
where
    T: k8s_openapi::Resource + Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
{
    claim_with_finalizer(view, owner, api_version, kind, selector, None)
}

/// [`claim`], with a finalizer that what is adopted gets and what is released loses.
pub fn claim_with_finalizer<T>(
    view: &View,
    owner: &ObjectMeta,
    api_version: &str,
    kind: &str,
    selector: &LabelSelector,
    finalizer: Option<&str>,
) -> Claim<T>
where
    T: k8s_openapi::Resource + Metadata<Ty = ObjectMeta> + DeserializeOwned + Send + Sync + 'static,
{
    claim_records(view, ResourceName::of::<T>(), owner, (api_version, kind), selector, finalizer, &|_| true).typed()
}

/// [`claim_with_finalizer`], without decoding what is owned. It adopts and releases only what `may_change` accepts.
pub(crate) fn claim_records(
    view: &View,
    resource: ResourceName,
    owner: &ObjectMeta,
    (api_version, kind): (&str, &str),
    selector: &LabelSelector,
    finalizer: Option<&str>,
    may_change: &dyn Fn(&Record) -> bool,
) -> Claim<Record> {
    let namespace = owner.namespace.as_deref().unwrap_or_default();
    let uid = owner.uid.as_deref().unwrap_or_default();
    let settled = owner.deletion_timestamp.is_none();
    let mut owned = Vec::new();
    let mut plan = Plan::default();
    let mut records = view.orphans(&resource, namespace, selector);
    let is_candidate = |record: &Record| record.resource == resource && *record.key.namespace == *namespace && controller_of(&record.meta).is_some();
    let has_orphans = !records.is_empty();
    records.extend(view.dependents(uid).filter(|record| is_candidate(record)));
    if has_orphans {
        records.sort_by(|a, b| a.key.cmp(&b.key));
    }
    for record in records {
        let selected = matches(selector, record.meta.labels.as_ref());
        match controller_of(&record.meta) {
            Some(reference) if reference.uid == uid => {
                if selected {
                    owned.push(record.clone());
                } else if settled && may_change(record) && plan.has_room(view.budget) {
                    let mut release = owners_patch(&resource, &record.key, &record.meta, |owners| owners.retain(|o| o["uid"] != uid));
                    if let Some(finalizer) = finalizer {
                        set_finalizer(&mut release, &record.meta, finalizer, false);
                    }
                    plan.operations.push(release);
                }
            }
            Some(_) => {}
            None if selected && settled && !record.deleting() && !selector.is_everything() && may_change(record) && plan.has_room(view.budget) => {
                let reference = controller_reference(api_version, kind, owner);
                let mut adopt = owners_patch(&resource, &record.key, &record.meta, |owners| {
                    owners.retain(|known| known["uid"] != uid);
                    owners.push(reference.clone());
                });
                if let Some(finalizer) = finalizer {
                    set_finalizer(&mut adopt, &record.meta, finalizer, true);
                }
                plan.operations.push(adopt);
            }
            None => {}
        }
    }
    Claim { owned, operations: plan.operations }
}

fn owners_patch(resource: &ResourceName, key: &Key, meta: &ObjectMeta, change: impl Fn(&mut Vec<Value>)) -> Operation {
    let owners = meta.owner_references.iter().flatten();
    let mut owners: Vec<Value> = owners.map(|owner| serde_json::to_value(owner).expect("an owner reference is plain data")).collect();
    change(&mut owners);
    let patch = json!({"metadata": {
        "uid": meta.uid, "resourceVersion": meta.resource_version,
        "ownerReferences": if owners.is_empty() { Value::Null } else { Value::Array(owners) },
    }});
    Operation::Patch { resource: resource.clone(), key: key.clone(), subresource: "", strategy: PatchStrategy::Merge, patch }
}

fn set_finalizer(operation: &mut Operation, meta: &ObjectMeta, finalizer: &str, wanted: bool) {
    if let Operation::Patch { patch, .. } = operation {
        let mut finalizers = meta.finalizers.clone().unwrap_or_default();
        finalizers.retain(|name| name != finalizer);
        if wanted {
            finalizers.push(finalizer.to_owned());
        }
        patch["metadata"]["finalizers"] = if finalizers.is_empty() { Value::Null } else { json!(finalizers) };
    }
}

/// Takes a finalizer away; nothing if it is not there.
pub fn without_finalizer<T: k8s_openapi::Resource>(meta: &ObjectMeta, finalizer: &str) -> Option<Operation> {
    let left: Vec<&String> = meta.finalizers.iter().flatten().filter(|name| *name != finalizer).collect();
    if left.len() == meta.finalizers.as_ref().map_or(0, Vec::len) {
        return None;
    }
    let value = if left.is_empty() { Value::Null } else { json!(left) };
    Some(Operation::patch::<T>(meta, json!({"metadata": {"finalizers": value}})))
}

/// A pod as its controller makes it: the template's labels, annotations, finalizers and spec under a name.
pub fn pod_from_template<K: k8s_openapi::Resource>(template: &PodTemplateSpec, owner: &ObjectMeta, name: &str) -> Value {
    let mut object = serde_json::to_value(template).expect("a pod template is plain data");
    object["apiVersion"] = json!("v1");
    object["kind"] = json!("Pod");
    let metadata = match object["metadata"].take() {
        Value::Object(mut given) => {
            given.retain(|field, _| matches!(field.as_str(), "labels" | "annotations" | "finalizers"));
            given
        }
        _ => serde_json::Map::new(),
    };
    object["metadata"] = Value::Object(metadata);
    object["metadata"]["name"] = json!(name);
    object["metadata"]["namespace"] = json!(owner.namespace);
    object["metadata"]["ownerReferences"] = json!([controller_reference(K::API_VERSION, K::KIND, owner)]);
    object
}

/// The name of a new object: the base and five characters that follow from `seed` alone, so that carrying a plan out twice creates nothing twice.
/// Bases are cut so that the whole stays within 63 characters.
pub fn generated_name(base: &str, seed: &[&str]) -> String {
    let hash = fnv::hash64(seed.iter().flat_map(|part| part.bytes().chain([0])));
    generate_name(base, hash ^ (hash >> 29))
}

/// Joins `base` and `suffix` with a dash, after truncating `base` to `max_base` characters. A dot before the dash would make the name invalid.
pub(crate) fn suffixed_name(base: &str, max_base: usize, suffix: &str) -> String {
    let base: String = base.chars().take(max_base).collect();
    format!("{}-{suffix}", base.trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_follow_from_their_seed() {
        let name = |seed: &[&str]| generated_name("web-", seed);
        assert_eq!(name(&["u", "1"]), name(&["u", "1"]));
        assert_ne!(name(&["u", "1"]), name(&["u", "2"]));
        assert_ne!(name(&["u1", ""]), name(&["u", "1"]), "parts do not run together");
        assert!(generated_name(&"x".repeat(100), &["u"]).len() == 63);
    }
}
