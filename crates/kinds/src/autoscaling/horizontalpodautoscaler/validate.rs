//! What a HorizontalPodAutoscaler must be.

use k8s_openapi::api::autoscaling::v2::{CrossVersionObjectReference, HPAScalingRules, HorizontalPodAutoscaler};
use wheelhouse_meta::gvk::GroupVersion;
use wheelhouse_meta::validation as names;

use super::metrics;
use crate::core::pod::validate::quantity;
use crate::prelude::*;

/// Seconds that a decision may look back, and that a step may last.
const MAX_WINDOW: i32 = 3600;
const MAX_PERIOD: i32 = 1800;

pub fn autoscaler(object: &HorizontalPodAutoscaler) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    let spec = &object.spec;
    // Zero depends on a gate, so it is among the kind's `gated_rules`.
    errors.extend(spec.min_replicas.filter(|min| *min < 0).map(too_few_replicas));
    let max = path.child("maxReplicas");
    if spec.max_replicas == 0 {
        errors.push(FieldError::required(&max, "must be set and greater than 0"));
    } else if spec.max_replicas < 0 {
        errors.push(FieldError::invalid(&max, spec.max_replicas, "must be greater than or equal to 1"));
    }
    if spec.min_replicas.is_some_and(|min| spec.max_replicas < min) {
        errors.push(FieldError::invalid(&max, spec.max_replicas, "must be greater than or equal to `minReplicas`"));
    }
    let target = &spec.scale_target_ref;
    reference(target, target.kind == "ReplicationController", &path.child("scaleTargetRef"), &mut errors);
    let here = path.child("metrics");
    for (at, metric) in items(&spec.metrics).iter().enumerate() {
        metrics::validate(metric, &here.index(at), &mut errors);
    }
    if spec.min_replicas == Some(0) && !items(&spec.metrics).iter().any(|metric| matches!(metric.type_.as_str(), "Object" | "External")) {
        errors.push(FieldError::forbidden(&here, "must specify at least one Object or External metric to support scaling to zero replicas"));
    }
    if let Some(behavior) = &spec.behavior {
        let path = path.child("behavior");
        for (field, rules) in [("scaleUp", &behavior.scale_up), ("scaleDown", &behavior.scale_down)] {
            if let Some(rules) = rules {
                scaling_rules(rules, &path.child(field), &mut errors);
            }
        }
    }
    errors
}

pub fn too_few_replicas(min: i32) -> FieldError {
    FieldError::invalid(&Path::new("spec.minReplicas"), min, "must be greater than or equal to 1")
}

/// A reference to an object that is scaled or measured.
pub fn reference(target: &CrossVersionObjectReference, allow_core_group: bool, path: &Path<'_>, errors: &mut ErrorList) {
    for (field, value) in [("kind", &target.kind), ("name", &target.name)] {
        validation::required_name(value, names::path_segment_name, &path.child(field), errors);
    }
    let version = text(&target.api_version);
    let why = match GroupVersion::parse(version) {
        Ok(parsed) if allow_core_group || !parsed.group.is_empty() => return,
        Ok(_) => "apiVersion must specify API group".to_owned(),
        Err(error) => error.to_string(),
    };
    errors.push(FieldError::invalid(&path.child("apiVersion"), version, why));
}

fn scaling_rules(rules: &HPAScalingRules, path: &Path<'_>, errors: &mut ErrorList) {
    let here = path.child("stabilizationWindowSeconds");
    match rules.stabilization_window_seconds {
        Some(seconds) if seconds < 0 => errors.push(FieldError::invalid(&here, seconds, "must be greater than or equal to zero")),
        Some(seconds) if seconds > MAX_WINDOW => {
            errors.push(FieldError::invalid(&here, seconds, format!("must be less than or equal to {MAX_WINDOW}")));
        }
        _ => {}
    }
    if let Some(policy) = &rules.select_policy
        && !matches!(policy.as_str(), "Disabled" | "Max" | "Min")
    {
        errors.push(FieldError::not_supported(&path.child("selectPolicy"), policy, &["Disabled", "Max", "Min"]));
    }
    let here = path.child("policies");
    let policies = items(&rules.policies);
    if policies.is_empty() {
        errors.push(FieldError::required(&here, "must specify at least one Policy"));
    }
    for (at, policy) in policies.iter().enumerate() {
        let path = here.index(at);
        validation::supported(&policy.type_, &["Percent", "Pods"], &path.child("type"), errors);
        for (field, value) in [("value", policy.value), ("periodSeconds", policy.period_seconds)] {
            if value <= 0 {
                errors.push(FieldError::invalid(&path.child(field), value, "must be greater than zero"));
            }
        }
        if policy.period_seconds > MAX_PERIOD {
            let why = format!("must be less than or equal to {MAX_PERIOD}");
            errors.push(FieldError::invalid(&path.child("periodSeconds"), policy.period_seconds, why));
        }
    }
    if let Some(tolerance) = rules.tolerance.as_ref().filter(|tolerance| quantity(tolerance).sign() < 0) {
        errors.push(FieldError::invalid(&path.child("tolerance"), &tolerance.0, "must be greater than or equal to 0"));
    }
}

pub fn status(object: &HorizontalPodAutoscaler) -> ErrorList {
    let mut errors = ErrorList::new();
    let status = object.status.clone().unwrap_or_default();
    let counts = [("currentReplicas", status.current_replicas), ("desiredReplicas", Some(status.desired_replicas))];
    validation::nonnegative(&counts, &Path::new("status"), &mut errors);
    errors
}
