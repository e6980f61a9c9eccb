//! PodTopologyLabels (KEP-4742): a pod gets the zone and region of its node, and can read them through the downward API.

use serde_json::Value;

use super::pod::text;
use super::{Operation, Request};
use crate::lookups::Lookups;

const LABELS: [&str; 2] = ["topology.kubernetes.io/zone", "topology.kubernetes.io/region"];

/// Labels a new pod that names its node, or a Binding, whose labels the pod then takes.
pub(super) fn mutate(request: &Request<'_>, object: &mut Value, lookups: &dyn Lookups) {
    let node = match (request.operation, request.group(), request.resource(), request.subresource()) {
        (Operation::Create, "", "pods", "") => text(&object["spec"], "nodeName"),
        (Operation::Create, "", "pods", "binding") if object["target"]["kind"] == "Node" => text(&object["target"], "name"),
        _ => return,
    };
    let Some(node) = lookups.get_fields("", "nodes", "", node, &["metadata.labels"]) else { return };
    for label in LABELS {
        if let Some(value) = node["metadata"]["labels"].get(label) {
            object["metadata"]["labels"][label] = value.clone();
        }
    }
}
