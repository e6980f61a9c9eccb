//! Validates the status of a claim.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use wheelhouse_meta::validation as names;

use crate::core::pod::validate::quantity;
use crate::prelude::*;

const RESIZE_STATES: &[&str] =
    &["ControllerResizeInProgress", "ControllerResizeInfeasible", "NodeResizeInProgress", "NodeResizeInfeasible", "NodeResizePending"];

pub fn validate(claim: &PersistentVolumeClaim) -> ErrorList {
    let mut errors = ErrorList::new();
    let Some(status) = &claim.status else { return errors };
    for (name, amount) in status.capacity.iter().flatten() {
        nonnegative(amount, &Path::new("status.capacity").key(name), &mut errors);
    }
    let path = Path::new("status.allocatedResourceStatuses");
    for (name, state) in status.allocated_resource_statuses.iter().flatten() {
        resource_name(name, &path, &mut errors);
        if !RESIZE_STATES.contains(&state.as_str()) {
            errors.push(FieldError::not_supported(&path, name, RESIZE_STATES));
        }
    }
    let path = Path::new("status.allocatedResources");
    for (name, amount) in status.allocated_resources.iter().flatten() {
        let before = errors.len();
        resource_name(name, &path, &mut errors);
        if errors.len() == before {
            nonnegative(amount, &path.key(name), &mut errors);
        }
    }
    errors
}

/// Allows `storage` and names in a domain other than Kubernetes' own.
fn resource_name(name: &str, path: &Path<'_>, errors: &mut ErrorList) {
    let problems = names::qualified_name(name);
    if problems.is_empty() && (!name.contains('/') || name.contains("kubernetes.io/")) {
        validation::supported(name, &["storage"], path, errors);
    }
    validation::texts(problems, name, path, errors);
}

fn nonnegative(amount: &Quantity, path: &Path<'_>, errors: &mut ErrorList) {
    let value = quantity(amount).value();
    if value < 0 {
        errors.push(FieldError::invalid(path, value, "must be a valid resource quantity"));
    }
}
