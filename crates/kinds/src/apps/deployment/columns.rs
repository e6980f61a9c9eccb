//! `kubectl get deployments`.

use k8s_openapi::api::apps::v1::Deployment;

use crate::apps::workload;
use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::text("Ready", "Ready and desired number of pods."),
    table::text("Up-to-date", "Number of up-to-date pods."),
    table::text("Available", "Number of available pods."),
    table::AGE,
    workload::CONTAINERS,
    workload::IMAGES,
    workload::SELECTOR_COLUMN,
];

pub fn cells(object: &Deployment) -> Vec<Value> {
    let status = object.status.clone().unwrap_or_default();
    let spec = object.spec.as_ref();
    let wanted = spec.and_then(|s| s.replicas).unwrap_or_default();
    let (containers, images) = workload::containers_and_images(spec.map(|s| &s.template));
    vec![
        format!("{}/{wanted}", status.ready_replicas.unwrap_or_default()).into(),
        status.updated_replicas.unwrap_or_default().into(),
        status.available_replicas.unwrap_or_default().into(),
        containers,
        images,
        workload::selector_cell(spec.map(|s| &s.selector)),
    ]
}
