//! Fills a view with the fleet's objects, for tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::plan::Plan;
use wheelhouse_kinds::reconciler::{Context, Reconciler};
use wheelhouse_kinds::view::{Key, ObjectChange, ObjectRef, Record, ResourceName, View};

/// Adds or replaces an object that has `apiVersion`, `kind`, `metadata` and, if wanted, `spec` and `status`.
pub fn put(view: &mut View, resource: ResourceName, object: &Value) -> ObjectChange {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let key = Key::new(text(&object["metadata"]["namespace"]), text(&object["metadata"]["name"]));
    let parts: Vec<String> = ["spec", "status"].iter().filter_map(|part| Some(format!(",\"{part}\":{}", object.get(*part)?))).collect();
    let body = format!("{}{}}}", &object["metadata"].to_string()[1..], parts.concat());
    let record = Record::parse(resource, key, text(&object["apiVersion"]), text(&object["kind"]), 7, body.into()).expect("the object decodes");
    view.apply(record.reference(), Some(Arc::new(record)))
}

pub fn remove(view: &mut View, resource: ResourceName, key: Key) -> ObjectChange {
    view.apply(ObjectRef { resource, key }, None)
}

pub fn plan_at<R: Reconciler>(reconciler: &R, key: &Key, view: &View, now: Timestamp, memory: &mut R::Memory) -> Plan {
    reconciler.reconcile(key, view, &Context { now, failure: None, effects: &BTreeMap::new() }, memory)
}
