//! `kubectl get replicationcontrollers`.

use k8s_openapi::api::core::v1::ReplicationController;

use crate::apps::workload;
use crate::prelude::*;

pub fn cells(object: &ReplicationController) -> Vec<Value> {
    let status = object.status.clone().unwrap_or_default();
    let spec = object.spec.as_ref();
    let (containers, images) = workload::containers_and_images(spec.and_then(|s| s.template.as_ref()));
    vec![
        spec.and_then(|s| s.replicas).unwrap_or_default().into(),
        status.replicas.into(),
        status.ready_replicas.unwrap_or_default().into(),
        containers,
        images,
        table::pairs(spec.and_then(|s| s.selector.as_ref())),
    ]
}
