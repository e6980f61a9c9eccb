//! `kubectl get daemonsets`.

use k8s_openapi::api::apps::v1::DaemonSet;

use crate::apps::workload;
use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::integer("Desired", "Number of nodes that should run the pod."),
    table::integer("Current", "Number of nodes that run the pod."),
    table::integer("Ready", "Number of nodes with a ready pod."),
    table::integer("Up-to-date", "Number of nodes with an up-to-date pod."),
    table::integer("Available", "Number of nodes with an available pod."),
    table::text("Node Selector", "Labels that a node must have."),
    table::AGE,
    workload::CONTAINERS,
    workload::IMAGES,
    workload::SELECTOR_COLUMN,
];

pub fn cells(object: &DaemonSet) -> Vec<Value> {
    let status = object.status.clone().unwrap_or_default();
    let spec = object.spec.as_ref();
    let pods = spec.and_then(|s| s.template.spec.as_ref());
    let (containers, images) = workload::containers_and_images(spec.map(|s| &s.template));
    vec![
        status.desired_number_scheduled.into(),
        status.current_number_scheduled.into(),
        status.number_ready.into(),
        status.updated_number_scheduled.unwrap_or_default().into(),
        status.number_available.unwrap_or_default().into(),
        table::pairs(pods.and_then(|p| p.node_selector.as_ref())),
        containers,
        images,
        workload::selector_cell(spec.map(|s| &s.selector)),
    ]
}
