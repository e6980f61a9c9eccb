//! Annotations with a meaning for pods: mirror pods, deletion cost, and the predecessors of the seccomp, AppArmor and toleration fields.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{AppArmorProfile, Pod, PodSpec, SeccompProfile, Toleration};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_meta::gotext::quote;

use super::state::DELETION_COST;
use super::validate::{self, scheduling, visit_containers, volumes};
use crate::prelude::*;

pub const SECCOMP_POD: &str = "seccomp.security.alpha.kubernetes.io/pod";
pub const SECCOMP_CONTAINER_PREFIX: &str = "container.seccomp.security.alpha.kubernetes.io/";
pub const APP_ARMOR_PREFIX: &str = "container.apparmor.security.beta.kubernetes.io/";
pub const APP_ARMOR_DEPRECATED: &str = r#"deprecated since v1.30; use the "appArmorProfile" field instead"#;
pub const MIRROR: &str = "kubernetes.io/config.mirror";
const TOLERATIONS: &str = "scheduler.alpha.kubernetes.io/tolerations";
const LOCALHOST: &str = "localhost/";

/// Validates the annotations of a pod or template. `path` is that of the annotations.
pub fn validate(metadata: &ObjectMeta, spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(annotations) = &metadata.annotations else { return };
    if let Some(value) = annotations.get(MIRROR).filter(|_| text(&spec.node_name).is_empty()) {
        errors.push(FieldError::invalid(&path.key(MIRROR), value, "must set spec.nodeName if mirror pod annotation is set"));
    }
    if let Some(value) = annotations.get(TOLERATIONS).filter(|value| !value.is_empty()) {
        match serde_json::from_str::<Option<Vec<Toleration>>>(value) {
            Ok(tolerations) => scheduling::tolerations(items(&tolerations), &path.child(TOLERATIONS), errors),
            Err(error) => errors.push(FieldError::invalid(path, TOLERATIONS, error.to_string())),
        }
    }
    if let Some(cost) = annotations.get(DELETION_COST)
        && (cost.parse::<i32>().is_err() || (cost != "0" && cost.starts_with(['+', '0'])))
    {
        errors.push(FieldError::invalid(&path.key(DELETION_COST), cost, "must be a 32bit integer"));
    }
    for (key, value) in annotations.iter().filter(|(key, _)| *key == SECCOMP_POD || key.starts_with(SECCOMP_CONTAINER_PREFIX)) {
        match seccomp_value(value) {
            Some((_, file)) => volumes::local_descending_path(file.unwrap_or_default(), &path.child(key), errors),
            None => errors.push(FieldError::invalid(&path.child(key), value, "must be a valid seccomp profile")),
        }
    }
    let mut containers = BTreeSet::new();
    visit_containers(spec, path, |container, _| {
        containers.insert(container.name.clone());
    });
    for (key, value) in annotations {
        let Some(container) = key.strip_prefix(APP_ARMOR_PREFIX) else { continue };
        if !containers.contains(container) {
            errors.push(FieldError::invalid(&path.key(key), container, "container not found"));
        }
        if !value.is_empty() && profile_value(value).is_none() {
            errors.push(FieldError::invalid(&path.key(key), value, format!("invalid AppArmor profile name: {}", quote(value))));
        }
    }
}

/// Rejects changes to the annotations that the kubelet reads only once.
pub fn validate_update(new: &Pod, old: &Pod, errors: &mut ErrorList) {
    let empty = BTreeMap::new();
    let after = new.metadata.annotations.as_ref().unwrap_or(&empty);
    let before = old.metadata.annotations.as_ref().unwrap_or(&empty);
    if after == before {
        return;
    }
    let path = Path::new("metadata.annotations");
    let changed = before.keys().filter(|key| after.get(*key) != before.get(*key)).map(|key| (key, "remove or update"));
    let added = after.keys().filter(|key| !before.contains_key(*key)).map(|key| (key, "add"));
    for (key, verb) in changed.chain(added) {
        if key.starts_with(APP_ARMOR_PREFIX) {
            errors.push(FieldError::forbidden(&path.key(key), format!("may not {verb} AppArmor annotations")));
        } else if key == MIRROR {
            errors.push(FieldError::forbidden(&path.key(key), format!("may not {verb} mirror pod annotation")));
        }
    }
    if let Some(spec) = &new.spec {
        validate(&new.metadata, spec, &path, errors);
    }
}

/// Requires that an annotation and the field that replaced it agree. `path` is that of the spec.
pub fn match_fields(metadata: &ObjectMeta, spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(annotations) = &metadata.annotations else { return };
    let pod_context = spec.security_context.as_ref();
    let mut seccomp = |key: &str, field: Option<&SeccompProfile>, owner: &Path<'_>| {
        if let (Some(value), Some(field)) = (annotations.get(key), field) {
            let path = owner.child("securityContext.seccompProfile");
            errors.extend(mismatch("seccomp", seccomp_value(value), (&field.type_, field.localhost_profile.as_deref()), &path));
        }
    };
    seccomp(SECCOMP_POD, pod_context.and_then(|context| context.seccomp_profile.as_ref()), path);
    visit_containers(spec, path, |container, path| {
        let field = container.security_context.as_ref().and_then(|context| context.seccomp_profile.as_ref());
        seccomp(&format!("{SECCOMP_CONTAINER_PREFIX}{}", container.name), field, path);
    });
    if validate::os::is_windows(spec) {
        return;
    }
    visit_containers(spec, path, |container, path| {
        let own = container.security_context.as_ref().and_then(|context| context.app_armor_profile.as_ref());
        let field = own.or_else(|| pod_context?.app_armor_profile.as_ref());
        if let (Some(value), Some(field)) = (annotations.get(&format!("{APP_ARMOR_PREFIX}{}", container.name)), field) {
            let path = path.child("securityContext.appArmorProfile");
            errors.extend(mismatch("apparmor", profile_value(value), (&field.type_, field.localhost_profile.as_deref()), &path));
        }
    });
}

/// Copies the AppArmor annotations of a new pod to its containers' fields, and returns the deprecation warnings.
pub fn copy_app_armor_to_fields(pod: &mut Pod) -> Vec<String> {
    let mut warnings = Vec::new();
    let spec = pod.spec.as_mut().filter(|spec| !validate::os::is_windows(spec));
    let (Some(annotations), Some(spec)) = (&pod.metadata.annotations, spec) else { return warnings };
    let pod_profile = spec.security_context.as_ref().and_then(|context| context.app_armor_profile.as_ref());
    for container in spec.init_containers.iter_mut().flatten().chain(&mut spec.containers) {
        let key = format!("{APP_ARMOR_PREFIX}{}", container.name);
        let has_field = container.security_context.as_ref().is_some_and(|context| context.app_armor_profile.is_some());
        let Some(value) = annotations.get(&key).filter(|_| !has_field) else { continue };
        if let Some(profile) = app_armor_profile(value) {
            if Some(&profile) == pod_profile {
                continue;
            }
            container.security_context.get_or_insert_default().app_armor_profile = Some(profile);
        }
        warnings.push(format!("metadata.annotations[{key}]: {APP_ARMOR_DEPRECATED}"));
    }
    warnings
}

/// The field value for an AppArmor annotation, if there is a valid one.
pub fn app_armor_profile(annotation: &str) -> Option<AppArmorProfile> {
    let (type_, name) = profile_value(annotation)?;
    let valid = name.is_none_or(|name| (1..=validate::MAX_APP_ARMOR_PROFILE).contains(&name.len()) && name.trim() == name);
    valid.then(|| AppArmorProfile { type_: type_.to_owned(), localhost_profile: name.map(str::to_owned) })
}

/// `type` and `localhostProfile`.
type Profile<'a> = (&'a str, Option<&'a str>);

fn profile_value(annotation: &str) -> Option<Profile<'_>> {
    match annotation {
        "unconfined" => Some(("Unconfined", None)),
        "runtime/default" => Some(("RuntimeDefault", None)),
        _ => annotation.strip_prefix(LOCALHOST).map(|name| ("Localhost", Some(name))),
    }
}

fn seccomp_value(annotation: &str) -> Option<Profile<'_>> {
    profile_value(if annotation == "docker/default" { "runtime/default" } else { annotation })
}

fn mismatch(feature: &str, annotation: Option<Profile<'_>>, field: Profile<'_>, path: &Path<'_>) -> Option<FieldError> {
    let (child, what) = match annotation {
        Some((type_, name)) if type_ == field.0 => (name.is_some() && name != field.1).then_some(("localhostProfile", "profile"))?,
        _ => ("type", "type"),
    };
    Some(FieldError::forbidden(&path.child(child), format!("{feature} {what} in annotation and field must match")))
}
