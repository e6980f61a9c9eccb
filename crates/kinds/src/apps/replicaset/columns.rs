//! `kubectl get replicasets`.

use k8s_openapi::api::apps::v1::ReplicaSet;

use crate::apps::workload;
use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::integer("Desired", "Desired number of pods."),
    table::integer("Current", "Current number of pods."),
    table::integer("Ready", "Number of ready pods."),
    table::AGE,
    workload::CONTAINERS,
    workload::IMAGES,
    workload::SELECTOR_COLUMN,
];

pub fn cells(object: &ReplicaSet) -> Vec<Value> {
    let status = object.status.clone().unwrap_or_default();
    let spec = object.spec.as_ref();
    let (containers, images) = workload::containers_and_images(spec.and_then(|s| s.template.as_ref()));
    vec![
        spec.and_then(|s| s.replicas).unwrap_or_default().into(),
        status.replicas.into(),
        status.ready_replicas.unwrap_or_default().into(),
        containers,
        images,
        workload::selector_cell(spec.map(|s| &s.selector)),
    ]
}
