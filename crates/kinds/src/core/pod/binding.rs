//! The rules of `pods/binding`, which assigns a pod to a node once.

use serde_json::json;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::{Status, gotext, time};

use crate::framework::cluster_state::ApiResult;
use crate::framework::status::set_condition;
use crate::prelude::*;

/// The fields of the pod that [`assign`] reads or writes, and its uid.
pub const POD_FIELDS: &[&str] = &[
    "metadata.annotations",
    "metadata.deletionTimestamp",
    "metadata.labels",
    "metadata.name",
    "metadata.uid",
    "spec.nodeName",
    "spec.schedulingGates",
    "status",
];

/// Validates a Binding. Kubernetes reports an invalid one as 500, not as 422.
pub fn validate(binding: &Value) -> ApiResult<()> {
    let target = &binding["target"];
    let path = Path::new("target");
    let mut errors = ErrorList::new();
    let kind = target["kind"].as_str().unwrap_or("");
    if !matches!(kind, "" | "Node") {
        errors.push(FieldError::not_supported(&path.child("kind"), kind, &["Node", "<empty>"]));
    }
    if target["name"].as_str().unwrap_or("").is_empty() {
        errors.push(FieldError::required(&path.child("name"), ""));
    }
    if errors.is_empty() { Ok(()) } else { Err(Status::plain(errors.aggregate()).into()) }
}

/// Assigns the pod to the Binding's node. Fails with 409 if the pod has a node, is terminating or has a scheduling gate.
pub fn assign(pod: &mut Value, binding: &Value, now: Timestamp) -> ApiResult<()> {
    if let Some(reason) = obstacle(pod) {
        return Err(Status::conflict(&GroupResource::new("", "pods/binding"), pod.name(), format!("pod {} {reason}", pod.name())).into());
    }
    pod["spec"]["nodeName"] = binding["target"]["name"].clone();
    for field in ["annotations", "labels"] {
        if let Some(added) = binding.meta_map(field)
            && let Some(values) = pod.metadata_mut().entry(field).or_insert_with(|| json!({})).as_object_mut()
        {
            values.extend(added.clone());
        }
    }
    if let Some(status) = pod.get_mut("status").and_then(Value::as_object_mut) {
        status.remove("nominatedNodeName");
    }
    set_condition(pod, json!({"type": "PodScheduled", "status": "True", "lastProbeTime": null, "lastTransitionTime": time::rfc3339(now)}));
    Ok(())
}

fn obstacle(pod: &Value) -> Option<String> {
    if pod.is_being_deleted() {
        return Some("is being deleted, cannot be assigned to a host".to_owned());
    }
    if let Some(node) = pod["spec"]["nodeName"].as_str().filter(|node| !node.is_empty()) {
        return Some(format!("is already assigned to node {}", gotext::quote(node)));
    }
    let is_gated = pod["spec"]["schedulingGates"].as_array().is_some_and(|gates| !gates.is_empty());
    is_gated.then(|| "has non-empty .spec.schedulingGates".to_owned())
}
