//! The `resize` subresource: CPU and memory of a pod change while it runs.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

use super::qos::qos_class;
use super::validate::containers::is_sidecar;
use super::{pod_resources, update, validate};
use crate::prelude::*;

type Amounts = Option<BTreeMap<String, Quantity>>;

const OTHERS: &str = "only cpu and memory resources are mutable";

/// Resources and resize policies come through, everything else stays as it was. A request that adds, removes or renames containers comes
/// through too, for the validation to refuse.
pub fn prepare(new: &mut Pod, old: &Pod, minor: Minor) {
    let wanted = new.spec.take().unwrap_or_default();
    let version = new.metadata.resource_version.clone();
    *new = old.clone();
    new.metadata.resource_version = version;
    let Some(spec) = new.spec.as_mut() else { return };
    spec.containers = merged(wanted.containers, &spec.containers);
    spec.init_containers = wanted.init_containers.map(|containers| merged(containers, items(&spec.init_containers)));
    if minor.has(Gate::InPlacePodLevelResourcesVerticalScaling) {
        spec.resources = wanted.resources;
    }
    if minor.has(Gate::PodLevelResourcesFixDefaulting) {
        pod_resources::complete(spec);
    }
}

fn merged(wanted: Vec<Container>, old: &[Container]) -> Vec<Container> {
    if names(&wanted).ne(names(old)) {
        return wanted;
    }
    let resized = |(new, old): (Container, &Container)| Container { resources: new.resources, resize_policy: new.resize_policy, ..old.clone() };
    wanted.into_iter().zip(old).map(resized).collect()
}

fn names(containers: &[Container]) -> impl Iterator<Item = &str> {
    containers.iter().map(|c| c.name.as_str())
}

pub fn validate(new: &Pod, old: &Pod, minor: Minor) -> ErrorList {
    let mut errors = ErrorList::new();
    if update::is_static(old) {
        errors.push(FieldError::forbidden(&validate::EMPTY_PATH, "static pods cannot be resized"));
        return errors;
    }
    if old.spec.as_ref().is_some_and(validate::os::is_windows) {
        errors.push(FieldError::forbidden(&validate::EMPTY_PATH, "windows pods cannot be resized"));
        return errors;
    }
    validate::pod(new, &mut errors);
    let (Some(new_spec), Some(old_spec)) = (&new.spec, &old.spec) else { return errors };
    let path = Path::new("spec");
    let class = old.status.as_ref().map(|s| text(&s.qos_class)).filter(|class| !class.is_empty()).unwrap_or_else(|| qos_class(old_spec, minor));
    if class != qos_class(new_spec, minor) {
        errors.push(FieldError::invalid(&path, class, "Pod QOS Class may not change as a result of resizing"));
    }
    if pod_resources::are_set(old_spec) && !minor.has(Gate::InPlacePodLevelResourcesVerticalScaling) {
        let why = "resize of pods with pod-level resources is forbidden when InPlacePodLevelResourcesVerticalScalingEnabled feature gate is disabled";
        errors.push(FieldError::forbidden(&validate::EMPTY_PATH, why));
        return errors;
    }
    of_pod(new_spec, old_spec, &path, &mut errors);
    let (new_init, old_init) = (items(&new_spec.init_containers), items(&old_spec.init_containers));
    let same = same_names(&new_spec.containers, &old_spec.containers, &path, "containers", &mut errors);
    if !same_names(new_init, old_init, &path, "initContainers", &mut errors) || !same {
        return errors;
    }
    let (containers, init_containers) = (path.child("containers"), path.child("initContainers"));
    let resizable = |init: &Container| is_sidecar(init) || minor.has(Gate::InPlacePodVerticalScalingInitContainers);
    for (at, (new, old)) in new_init.iter().zip(old_init).enumerate().filter(|(_, (_, old))| resizable(old)) {
        removed(new.resources.as_ref(), old.resources.as_ref(), &init_containers.index(at), &mut errors);
    }
    for (at, (new, old)) in new_spec.containers.iter().zip(&old_spec.containers).enumerate() {
        removed(new.resources.as_ref(), old.resources.as_ref(), &containers.index(at), &mut errors);
    }
    for (new, old) in new_spec.containers.iter().zip(&old_spec.containers) {
        if others_changed(new, old) {
            errors.push(FieldError::forbidden(&path, OTHERS));
        }
    }
    for (at, (new, old)) in new_init.iter().zip(old_init).enumerate() {
        if new != old && !resizable(old) {
            errors.push(FieldError::forbidden(&path, "resources for non-sidecar init containers are immutable"));
            continue;
        }
        let path = init_containers.index(at);
        if others_changed(new, old) {
            errors.push(FieldError::forbidden(&path, "only cpu and memory resources for init or sidecar containers are mutable"));
        }
        let restarts = || items(&new.resize_policy).iter().any(|policy| policy.restart_policy == "RestartContainer");
        if new != old && text(&new.restart_policy) != "Always" && restarts() {
            let why = "non-sidecar init containers with a resize policy of RestartContainer cannot be resized";
            errors.push(FieldError::forbidden(&path, why));
        }
    }
    errors
}

/// `false` ends the validation: what follows compares containers by their place.
fn same_names(new: &[Container], old: &[Container], spec: &Path<'_>, list: &str, errors: &mut ErrorList) -> bool {
    let path = spec.child(list);
    if new.len() != old.len() {
        errors.push(FieldError::forbidden(&path, format!("{list} may not be added or removed on resize")));
        return false;
    }
    let renamed = names(new).zip(names(old)).enumerate().filter(|(_, (new, old))| new != old);
    for (at, _) in renamed {
        let why = format!("{list} may not be renamed or reordered on resize");
        errors.push(FieldError::forbidden(&path.index(at).child("name"), why));
    }
    names(new).eq(names(old))
}

/// The resources of the pod as a whole.
fn of_pod(new: &PodSpec, old: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let resources = path.child("resources");
    if new.resources.is_none() && old.resources.is_some() {
        errors.push(FieldError::forbidden(&resources, "pod-level resources cannot be removed"));
        return;
    }
    let (new, old) = (new.resources.clone().unwrap_or_default(), old.resources.clone().unwrap_or_default());
    if lacks(&new.requests, &old.requests) {
        errors.push(FieldError::forbidden(&resources.child("requests"), "pod-level resource requests cannot be removed"));
    }
    if lacks(&new.limits, &old.limits) {
        errors.push(FieldError::forbidden(&resources.child("limits"), "pod-level resource limits cannot be removed"));
    }
    if others(&new) != others(&old) {
        errors.push(FieldError::forbidden(path, format!("{OTHERS} at pod-level")));
    }
}

fn removed(new: Option<&ResourceRequirements>, old: Option<&ResourceRequirements>, container: &Path<'_>, errors: &mut ErrorList) {
    let path = container.child("resources");
    let (new, old) = (new.cloned().unwrap_or_default(), old.cloned().unwrap_or_default());
    if lacks(&new.requests, &old.requests) {
        errors.push(FieldError::forbidden(&path.child("requests"), "resource requests cannot be removed"));
    }
    if lacks(&new.limits, &old.limits) {
        errors.push(FieldError::forbidden(&path.child("limits"), "resource limits cannot be removed"));
    }
}

fn lacks(new: &Amounts, old: &Amounts) -> bool {
    let has = |name: &String| new.as_ref().is_some_and(|new| new.contains_key(name));
    old.iter().flatten().any(|(name, _)| !has(name))
}

/// Whether a container differs beside its CPU and memory, its resize policy included.
fn others_changed(new: &Container, old: &Container) -> bool {
    let bare = |container: &Container| Container { resources: None, ..container.clone() };
    let all = |container: &Container| others(&container.resources.clone().unwrap_or_default());
    bare(new) != bare(old) || all(new) != all(old)
}

/// Everything asked for beside CPU and memory.
fn others(resources: &ResourceRequirements) -> ResourceRequirements {
    let kept = |amounts: &Amounts| -> Amounts {
        let others = amounts.iter().flatten().filter(|(name, _)| !matches!(name.as_str(), "cpu" | "memory"));
        Some(others.map(|(name, amount)| (name.clone(), amount.clone())).collect())
    };
    let claims = resources.claims.clone().filter(|claims| !claims.is_empty());
    ResourceRequirements { limits: kept(&resources.limits), requests: kept(&resources.requests), claims }
}
