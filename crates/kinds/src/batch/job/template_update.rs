//! Which changes to a Job's pod template are allowed.
//!
//! The template is immutable, except that queue controllers may set the placement and the resources of a suspended Job without active pods
//! (KEP-2926, KEP-5440). Without the gates of the latter, they may set only the placement, and only before the Job first starts.

use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Container;

use super::status::condition_is;
use crate::core::pod::node_affinity;
use crate::prelude::*;

pub fn validate(new: &Job, old: &Job, minor: Minor, errors: &mut ErrorList) {
    let (Some(new_spec), Some(old_spec)) = (&new.spec, &old.spec) else { return };
    if new_spec.template == old_spec.template {
        return;
    }
    let stopped = old.status.as_ref().is_none_or(|status| {
        if minor.has(Gate::MutableSchedulingDirectivesForSuspendedJobs) {
            status.active.unwrap_or(0) == 0 && (status.start_time.is_none() || condition_is(status, "Suspended", "True"))
        } else {
            status.start_time.is_none()
        }
    });
    let immutable =
        || FieldError::immutable(&Path::new("spec.template"), validation::untagged(&new_spec.template, "io.k8s.api.core.v1.PodTemplateSpec"));
    if old_spec.suspend != Some(true) || !stopped {
        errors.push(immutable());
        return;
    }
    let wanted = new_spec.template.spec.clone().unwrap_or_default();
    let mut allowed = old_spec.template.spec.clone().unwrap_or_default();
    allowed.node_selector.clone_from(&wanted.node_selector);
    allowed.tolerations.clone_from(&wanted.tolerations);
    allowed.scheduling_gates.clone_from(&wanted.scheduling_gates);
    node_affinity::copy(&wanted, &mut allowed);
    if !minor.has(Gate::MutablePodResourcesForSuspendedJobs) {
        errors.extend((wanted != allowed).then(immutable));
        return;
    }
    copy_resources(&wanted.containers, &mut allowed.containers);
    copy_resources(items(&wanted.init_containers), allowed.init_containers.as_deref_mut().unwrap_or_default());
    if wanted != allowed {
        errors.push(FieldError::immutable(&Path::new("spec.template.spec"), validation::untagged(&wanted, "io.k8s.api.core.v1.PodSpec")));
    }
}

fn copy_resources(from: &[Container], to: &mut [Container]) {
    for (from, to) in from.iter().zip(to) {
        to.resources.clone_from(&from.resources);
    }
}
