//! Validation of the users and devices that a pod's status reports for its containers.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Container, ContainerStatus, PodExtendedResourceClaimStatus, PodSpec, PodStatus, ResourceStatus};
use wheelhouse_meta::validation as names;

use super::validate::{os, supported};
use crate::prelude::*;

/// In bytes.
const MAX_HEALTH_MESSAGE: usize = 1024;

/// For each container, the names of the resources and claims that it requests.
type Requested<'a> = BTreeMap<&'a str, BTreeSet<String>>;

/// `path` is that of the status.
pub fn validate(status: &PodStatus, spec: &PodSpec, minor: Minor, path: &Path<'_>, errors: &mut ErrorList) {
    let containers = spec.containers.iter().chain(items(&spec.init_containers));
    let requested: Requested<'_> = containers.map(|container| (container.name.as_str(), requested_by(container))).collect();
    if let Some(claim) = &status.extended_resource_claim_status {
        extended_claim(claim, &requested, &path.child("extendedResourceClaimStatus"), errors);
    }
    let lists = [
        ("containerStatuses", &status.container_statuses, true),
        ("initContainerStatuses", &status.init_container_statuses, true),
        ("ephemeralContainerStatuses", &status.ephemeral_container_statuses, false),
    ];
    for (field, list, may_have_devices) in lists {
        let path = path.child(field);
        for (index, container) in items(list).iter().enumerate() {
            let path = path.index(index);
            user(container, spec, minor, &path.child("user.linux"), errors);
            let path = path.child("allocatedResourcesStatus");
            let resources = items(&container.allocated_resources_status);
            if !may_have_devices && !resources.is_empty() {
                errors.push(FieldError::forbidden(&path, "must not be specified in container status"));
                continue;
            }
            for (index, resource) in resources.iter().enumerate() {
                devices(resource, requested.get(container.name.as_str()), &path.index(index), errors);
            }
        }
    }
}

fn requested_by(container: &Container) -> BTreeSet<String> {
    let Some(resources) = &container.resources else { return BTreeSet::new() };
    let claims = items(&resources.claims).iter().map(|claim| match text(&claim.request) {
        "" => format!("claim:{}", claim.name),
        request => format!("claim:{}/{request}", claim.name),
    });
    resources.requests.iter().flat_map(BTreeMap::keys).cloned().chain(claims).collect()
}

fn user(container: &ContainerStatus, spec: &PodSpec, minor: Minor, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(user) = container.user.as_ref().and_then(|user| user.linux.as_ref()) else { return };
    if os::is_windows(spec) {
        errors.push(FieldError::forbidden(path, "cannot be set for a windows pod"));
        return;
    }
    let mut check = |id: i64, path: &Path<'_>| errors.extend(names::user_or_group_id(id).into_iter().map(|why| FieldError::invalid(path, id, why)));
    if !(minor.has(Gate::UnsignedContainerUserID) && u32::try_from(user.uid).is_ok()) {
        check(user.uid, &path.child("uid"));
    }
    check(user.gid, &path.child("gid"));
    for (index, group) in items(&user.supplemental_groups).iter().enumerate() {
        check(*group, &path.child("supplementalGroups").index(index));
    }
}

fn devices(resource: &ResourceStatus, requested: Option<&BTreeSet<String>>, path: &Path<'_>, errors: &mut ErrorList) {
    if requested.is_some_and(|names| !names.contains(&resource.name)) {
        let what = if resource.name.starts_with("claim:") {
            "claims in a format 'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty"
        } else {
            "requests"
        };
        errors.push(FieldError::invalid(&path.child("name"), &resource.name, format!("must match one of the container's resource {what}")));
    }
    let path = path.child("resources");
    let mut seen = BTreeSet::new();
    for (index, device) in items(&resource.resources).iter().enumerate() {
        supported(text(&device.health), &["Healthy", "Unhealthy", "Unknown"], &path.index(index).child("health"), errors);
        match device.message.as_ref().map(String::len) {
            Some(0) => errors.push(FieldError::required(&path.index(index).child("message"), "must be non-empty if specified")),
            Some(bytes) if bytes > MAX_HEALTH_MESSAGE => errors.push(FieldError::too_long(&path.index(index).child("message"), MAX_HEALTH_MESSAGE)),
            _ => {}
        }
        if !seen.insert(&device.resource_id) {
            errors.push(FieldError::duplicate(&path.index(index).child("resourceID"), &device.resource_id));
        }
    }
}

fn extended_claim(claim: &PodExtendedResourceClaimStatus, requested: &Requested<'_>, path: &Path<'_>, errors: &mut ErrorList) {
    const UNKNOWN_CONTAINER: &str = "must match the name of an entry in spec.initContainers.name or spec.containers.name";
    const UNKNOWN_RESOURCE: &str =
        "must match the extended resource name of an entry in spec.initContainers.resources.requests or spec.containers.resources.requests";
    let mappings = path.child("requestMappings");
    if claim.request_mappings.is_empty() {
        errors.push(FieldError::required(&mappings, "at least one request mapping is required"));
    }
    let mut seen = BTreeSet::new();
    for (index, mapping) in claim.request_mappings.iter().enumerate() {
        let here = mappings.index(index);
        match requested.get(mapping.container_name.as_str()) {
            Some(names) if names.contains(&mapping.resource_name) => {}
            Some(_) => errors.push(FieldError::invalid(&here.child("resourceName"), &mapping.resource_name, UNKNOWN_RESOURCE)),
            None => errors.push(FieldError::invalid(&here.child("containerName"), &mapping.container_name, UNKNOWN_CONTAINER)),
        }
        validation::texts(names::dns1123_label(&mapping.request_name), &mapping.request_name, &path.child("requestName"), errors);
        let key = [("containerName", &mapping.container_name), ("resourceName", &mapping.resource_name), ("requestName", &mapping.request_name)];
        if !seen.insert(key) {
            errors.extend(key.map(|(field, value)| FieldError::duplicate(&here.child(field), value)));
        }
    }
    let path = path.child("resourceClaimName");
    match claim.resource_claim_name.as_str() {
        "" => errors.push(FieldError::required(&path, "")),
        name => validation::texts(names::dns1123_subdomain(name), name, &path, errors),
    }
}
