//! PodResizeValidator (KEP-1287): refuses a resize that the pod's node can never carry out.

use serde_json::Value;
use wheelhouse_schema::Gate;
use wheelhouse_schema::quantity::Quantity;

use super::pod::text;
use super::{Request, resources};
use crate::lookups::{Answer, Lookups};

pub(super) fn validate(request: &Request<'_>, pod: &Value, lookups: &dyn Lookups) -> Answer<()> {
    if (request.group(), request.resource(), request.subresource()) != ("", "pods", "resize") || !request.has(Gate::PodResizeValidator) {
        return Ok(());
    }
    let name = text(&pod["spec"], "nodeName");
    if name.is_empty() || request.old.is_none_or(|old| old["spec"] == pod["spec"]) {
        return Ok(());
    }
    let Some(node) = lookups.get_fields("", "nodes", "", name, &["metadata.labels", "status.allocatable"]) else {
        return Err(request.forbidden(Some(pod), format!("node {name:?} not found")));
    };
    let refusal = |cause: &str, why: String| Box::new(request.forbidden(Some(pod), why).with_cause(cause, "", ""));
    if let Some(os) = node["metadata"]["labels"]["kubernetes.io/os"].as_str().filter(|os| *os != "linux") {
        return Err(refusal("UnsupportedPlatform", format!("pod resize is only supported on linux nodes, node {name:?} is {os:?}")));
    }
    let shortages = shortages(pod, &node);
    if shortages.is_empty() {
        return Ok(());
    }
    Err(refusal("NodeCapacity", format!("node didn't have enough allocatable resources: {}", shortages.join("; "))))
}

/// The requests that exceed the whole node, in millicores and bytes.
fn shortages(pod: &Value, node: &Value) -> Vec<String> {
    let mut requests = resources::of_pod(pod, "requests");
    resources::add(&mut requests, &resources::read(&pod["spec"]["overhead"]));
    let allocatable = resources::read(&node["status"]["allocatable"]);
    let zero = Quantity::from_milli(0);
    let shortage = |resource: &str| {
        let requested = requests.get(resource)?;
        let available = allocatable.get(resource).unwrap_or(&zero);
        let number = |amount: &Quantity| if resource == "cpu" { amount.milli_value() } else { amount.value() };
        (requested > available).then(|| format!("{resource}, requested: {}, allocatable: {}", number(requested), number(available)))
    };
    ["cpu", "memory"].into_iter().filter_map(shortage).collect()
}
