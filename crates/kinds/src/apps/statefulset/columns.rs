//! `kubectl get statefulsets`.

use k8s_openapi::api::apps::v1::StatefulSet;

use crate::apps::workload;
use crate::prelude::*;

pub const COLUMNS: &[Column] =
    &[table::NAME, table::text("Ready", "Ready and desired number of pods."), table::AGE, workload::CONTAINERS, workload::IMAGES];

pub fn cells(object: &StatefulSet) -> Vec<Value> {
    let spec = object.spec.as_ref();
    let wanted = spec.and_then(|s| s.replicas).unwrap_or_default();
    let ready = object.status.as_ref().and_then(|s| s.ready_replicas).unwrap_or_default();
    let (containers, images) = workload::containers_and_images(spec.map(|s| &s.template));
    vec![format!("{ready}/{wanted}").into(), containers, images]
}
