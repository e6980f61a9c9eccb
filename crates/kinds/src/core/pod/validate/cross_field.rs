//! Rules that relate one field of a pod's spec to another. `path` is that of the spec unless a container is passed.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Container, PodSpec};
use wheelhouse_meta::validation as names;

use super::containers::is_sidecar;
use super::{one_of, visit_containers};
use crate::framework::gates;
use crate::prelude::*;

/// Linux's limit on host names, in bytes.
const MAX_HOSTNAME: usize = 64;

/// Checks the container fields whose valid values depend on the pod.
pub fn containers(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    visit_containers(spec, path, |container, path| {
        resize_policy(container, spec, &path.child("resizePolicy"), errors);
        if spec.host_users != Some(false) && container.security_context.as_ref().is_some_and(|context| text(&context.proc_mount) == "Unmasked") {
            errors.push(FieldError::invalid(&path.child("securityContext.procMount"), "Unmasked", "`hostUsers` must be false to use `Unmasked`"));
        }
    });
    for (index, container) in spec.containers.iter().enumerate() {
        sleep_hooks(container, spec, &path.child("containers").index(index), errors);
    }
    for (index, container) in items(&spec.init_containers).iter().enumerate().filter(|(_, container)| is_sidecar(container)) {
        sleep_hooks(container, spec, &path.child("initContainers").index(index), errors);
    }
    for (index, container) in items(&spec.init_containers).iter().enumerate().filter(|(_, container)| !is_sidecar(container)) {
        for (at, policy) in items(&container.resize_policy).iter().enumerate().filter(|(_, policy)| policy.restart_policy == "RestartContainer") {
            errors.push(FieldError::invalid(
                &path.child("initContainers").index(index).child("resizePolicy").index(at).child("restartPolicy"),
                &policy.restart_policy,
                gates::INIT_CONTAINER_RESTARTS,
            ));
        }
    }
}

fn resize_policy(container: &Container, spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let mut seen = BTreeSet::new();
    for (index, policy) in items(&container.resize_policy).iter().enumerate() {
        if !seen.insert(&policy.resource_name) {
            errors.push(FieldError::duplicate(&path.index(index), &policy.resource_name));
        }
        one_of(&policy.resource_name, &["cpu", "memory"], path, errors);
        one_of(&policy.restart_policy, &["NotRequired", "RestartContainer"], path, errors);
        if text(&spec.restart_policy) == "Never" && policy.restart_policy != "NotRequired" {
            errors.push(FieldError::invalid(path, &policy.restart_policy, "must be 'NotRequired' when pod `restartPolicy` is 'Never'"));
        }
    }
}

fn sleep_hooks(container: &Container, spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let (Some(lifecycle), Some(grace_period)) = (&container.lifecycle, spec.termination_grace_period_seconds) else { return };
    for (field, hook) in [("lifecycle.postStart.sleep", &lifecycle.post_start), ("lifecycle.preStop.sleep", &lifecycle.pre_stop)] {
        // A second handler is forbidden, and not validated.
        let hook = hook.as_ref().filter(|hook| hook.exec.is_none() && hook.http_get.is_none() && hook.tcp_socket.is_none());
        if let Some(sleep) = hook.and_then(|hook| hook.sleep.as_ref()).filter(|sleep| !(0..=grace_period).contains(&sleep.seconds)) {
            let detail = format!("must be non-negative and less than terminationGracePeriodSeconds ({grace_period})");
            errors.push(FieldError::invalid(&path.child(field), sleep.seconds, detail));
        }
    }
}

/// A pod in its own user namespace cannot use the host's namespaces or block devices (KEP-127).
pub fn user_namespace(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    const DETAIL: &str = "when `hostUsers` is false";
    if spec.host_users != Some(false) {
        return;
    }
    // Kubernetes capitalizes the last two paths.
    for (field, value) in [("hostNetwork", spec.host_network), ("HostPID", spec.host_pid), ("HostIPC", spec.host_ipc)] {
        if value == Some(true) {
            errors.push(FieldError::forbidden(&path.child(field), DETAIL));
        }
    }
    visit_containers(spec, path, |container, path| {
        if !items(&container.volume_devices).is_empty() {
            errors.push(FieldError::forbidden(&path.child("volumeDevices"), DETAIL));
        }
    });
}

pub fn hostname_override(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(name) = &spec.hostname_override else { return };
    let path = path.child("hostnameOverride");
    for (field, value) in [("setHostnameAsFQDN", spec.set_hostname_as_fqdn), ("hostNetwork", spec.host_network)] {
        if value == Some(true) {
            errors.push(FieldError::forbidden(&path, format!("may not be specified when {field} is true")));
        }
    }
    if name.len() > MAX_HOSTNAME {
        errors.push(FieldError::too_long(&path, MAX_HOSTNAME));
    }
    validation::texts(names::dns1123_subdomain(name), name, &path, errors);
}

/// Environment files are read from `emptyDir` volumes only (KEP-3721).
pub fn env_files(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let is_empty_dir: BTreeMap<&str, bool> = items(&spec.volumes).iter().map(|volume| (volume.name.as_str(), volume.empty_dir.is_some())).collect();
    visit_containers(spec, path, |container, path| {
        let env = path.child("env");
        for (index, variable) in items(&container.env).iter().enumerate() {
            let Some(file) = variable.value_from.as_ref().and_then(|source| source.file_key_ref.as_ref()) else { continue };
            let path = env.index(index);
            let path = path.child("valueFrom.fileKeyRef.volumeName");
            match is_empty_dir.get(file.volume_name.as_str()) {
                None => errors.push(FieldError::not_found(&path, &file.volume_name)),
                Some(false) => errors.push(FieldError::invalid(&path, &file.volume_name, "referenced volume must be of type emptyDir")),
                Some(true) => {}
            }
        }
    });
}
