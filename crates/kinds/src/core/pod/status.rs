//! Validation of updates to a pod's status.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Container, ContainerStatus, Pod, PodSpec, PodStatus};
use wheelhouse_meta::validation as names;

use super::{annotations, container_status, restart};
use crate::legacy_ip;
use crate::prelude::*;

pub fn validate(new: &Pod, old: &Pod, minor: Minor) -> ErrorList {
    let mut errors = ErrorList::new();
    annotations::validate_update(new, old, &mut errors);
    let (Some(status), Some(old_status), Some(spec)) = (&new.status, &old.status, &old.spec) else { return errors };
    let path = Path::new("status");
    let conditions = path.child("conditions");
    for (index, condition) in items(&status.conditions).iter().enumerate() {
        let path = conditions.index(index);
        observed_generation(condition.observed_generation, &path, &mut errors);
        validation::texts(names::qualified_name(&condition.type_), &condition.type_, &path.child("Type"), &mut errors);
    }
    let nominated = text(&status.nominated_node_name);
    if !nominated.is_empty() && nominated != text(&old_status.nominated_node_name) {
        let path = path.child("nominatedNodeName");
        validation::texts(names::dns1123_subdomain(nominated), nominated, &path, &mut errors);
        if !text(&spec.node_name).is_empty() {
            errors.push(FieldError::forbidden(&path, "may not be set on pods that are already bound to a node"));
        }
    }
    observed_generation(status.observed_generation, &path, &mut errors);
    if status.qos_class != old_status.qos_class {
        errors.push(FieldError::immutable(&path.child("qosClass"), text(&status.qos_class)));
    }
    restarts(status, old_status, spec, &path, &mut errors);
    resource_claims(status, spec, &path.child("resourceClaimStatuses"), &mut errors);
    addresses(status, &path, &mut errors);
    container_status::validate(status, spec, minor, &path, &mut errors);
    errors
}

fn observed_generation(generation: Option<i64>, parent: &Path<'_>, errors: &mut ErrorList) {
    if let Some(generation) = generation.filter(|generation| *generation < 0) {
        errors.push(FieldError::invalid(&parent.child("observedGeneration"), generation, "must be a non-negative integer"));
    }
}

/// A terminated container stays terminated unless a restart policy or rule restarts it. An ephemeral container never restarts.
fn restarts(new: &PodStatus, old: &PodStatus, spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let mut check = |field: &'static str, new: &[ContainerStatus], old: &[ContainerStatus], containers: &[Container]| {
        let path = path.child(field);
        let live: BTreeSet<&String> = new.iter().filter(|status| restart::exit_code(status).is_none()).map(|status| &status.name).collect();
        let containers: BTreeMap<&String, &Container> = containers.iter().map(|container| (&container.name, container)).collect();
        for (index, status) in old.iter().enumerate().filter(|(_, status)| live.contains(&status.name)) {
            if let Some(code) = restart::exit_code(status)
                && !containers.get(&status.name).is_some_and(|container| restart::may_restart(container, spec, code))
            {
                errors.push(FieldError::forbidden(&path.index(index).child("state"), "may not be transitioned to non-terminated state"));
            }
        }
    };
    if !restart::all_may_restart(spec) {
        check("containerStatuses", items(&new.container_statuses), items(&old.container_statuses), &spec.containers);
        check("initContainerStatuses", items(&new.init_container_statuses), items(&old.init_container_statuses), items(&spec.init_containers));
    }
    check("ephemeralContainerStatuses", items(&new.ephemeral_container_statuses), items(&old.ephemeral_container_statuses), &[]);
}

fn resource_claims(status: &PodStatus, spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let declared: BTreeSet<&String> = items(&spec.resource_claims).iter().map(|claim| &claim.name).collect();
    let mut seen = BTreeSet::new();
    for (index, claim) in items(&status.resource_claim_statuses).iter().enumerate() {
        let path = path.index(index);
        if !declared.contains(&claim.name) {
            errors.push(FieldError::invalid(&path.child("name"), &claim.name, "must match the name of an entry in `spec.resourceClaims`"));
        }
        if !seen.insert(&claim.name) {
            errors.push(FieldError::duplicate(&path.child("name"), &claim.name));
        }
        if let Some(name) = &claim.resource_claim_name {
            validation::texts(names::dns1123_subdomain(name), name, &path.child("resourceClaimName"), errors);
        }
    }
}

fn addresses(status: &PodStatus, path: &Path<'_>, errors: &mut ErrorList) {
    for (index, address) in items(&status.pod_ips).iter().enumerate() {
        errors.extend(legacy_ip::ip(&address.ip, &path.child("podIPs").index(index)));
    }
    one_per_family(items(&status.pod_ips).iter().map(|address| &address.ip).collect(), &path.child("podIPs"), errors);
    let path = path.child("hostIPs");
    one_per_family(items(&status.host_ips).iter().map(|address| &address.ip).collect(), &path, errors);
    if let Some(first) = items(&status.host_ips).first().filter(|first| first.ip != text(&status.host_ip)) {
        errors.push(FieldError::invalid(&path.index(0).child("ip"), &first.ip, "must be equal to `hostIP`"));
    }
    for (index, address) in items(&status.host_ips).iter().enumerate() {
        errors.extend(legacy_ip::ip(&address.ip, &path.index(index)));
    }
}

fn one_per_family(addresses: Vec<&String>, path: &Path<'_>, errors: &mut ErrorList) {
    let families: BTreeSet<bool> = addresses.iter().filter_map(|address| names::parse_ip(address)).map(|ip| ip.is_ipv4()).collect();
    if addresses.len() > families.len().max(1) {
        let shown: Value = addresses.iter().map(|address| serde_json::json!({"IP": address})).collect();
        errors.push(FieldError::invalid(path, shown, "may specify no more than one IP for each IP family"));
    }
}
