//! The workload that an autoscaler sizes.

use std::sync::Arc;

use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use wheelhouse_meta::selector::LabelSelector;

use super::selector::SelectorError;
use crate::plan::{Effect, EffectKind};
use crate::reconciler::group_of;
use crate::validation::text;
use crate::view::{ResourceName, View};

pub struct Target {
    /// API path of the scale subresource.
    path: String,
    namespace: String,
    /// Wanted now.
    pub replicas: i32,
    /// As its own controller counts them.
    pub observed: i32,
    pub selector: Result<LabelSelector, SelectorError>,
}

/// The resource of a kind of which the view holds at least one object in this namespace.
pub fn resource_of(group: &str, kind: &str, namespace: &str, view: &View) -> Option<ResourceName> {
    let of_kind = |resource: &&ResourceName| view.records(resource, Some(namespace)).next().is_some_and(|record| record.kind == kind);
    view.resources().filter(|resource| resource.group == group).find(of_kind).cloned()
}

impl Target {
    /// The effect that reads the target's scale. As in Kubernetes, the version in the reference is ignored.
    pub fn read(autoscaler: &HorizontalPodAutoscaler) -> Effect {
        let target = &autoscaler.spec.scale_target_ref;
        let group = group_of(text(&target.api_version));
        let input = json!({"group": group, "kind": target.kind, "namespace": autoscaler.metadata.namespace, "name": target.name});
        Effect { kind: EffectKind::ReadScale, id: String::new(), input }
    }

    /// Parses the outcome of [`Target::read`].
    pub fn parse(namespace: &str, outcome: &Value) -> Self {
        let scale = &outcome["scale"];
        let replicas = |part: &str| scale[part]["replicas"].as_i64().and_then(|n| i32::try_from(n).ok()).unwrap_or(0).max(0);
        let selector = match scale["status"]["selector"].as_str().unwrap_or_default() {
            "" => Err(SelectorError::Missing),
            selector => LabelSelector::parse(selector).map_err(|error| SelectorError::Invalid(error.to_string())),
        };
        let path = outcome["path"].as_str().unwrap_or_default().to_owned();
        Self { path, namespace: namespace.to_owned(), replicas: replicas("spec"), observed: replicas("status"), selector }
    }

    /// The effect that sets the target's replicas.
    pub fn update(&self, replicas: i32) -> Effect {
        Effect { kind: EffectKind::UpdateScale, id: String::new(), input: json!({"path": self.path, "replicas": replicas}) }
    }

    pub fn pods(&self, view: &View) -> Vec<Arc<Pod>> {
        let Ok(selector) = &self.selector else { return Vec::new() };
        view.selected(&ResourceName::of::<Pod>(), &self.namespace, selector).into_iter().filter_map(|pod| pod.typed()).collect()
    }
}
