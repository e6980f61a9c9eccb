//! What a pod's spec must be, for pods and for the templates of every workload.

mod certificates;
pub mod containers;
mod cross_field;
mod env;
mod hosts;
pub(super) mod os;
mod probes;
pub mod resources;
pub mod scheduling;
mod security;
mod volume_plugins;
pub(crate) mod volume_source;
pub mod volumes;

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity as TypedQuantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Serialize;
use wheelhouse_meta::Quantity;
use wheelhouse_meta::validation as names;

use super::{annotations, pod_resources};
use crate::prelude::*;
use crate::validation::optional_name;
pub(crate) use crate::validation::supported;

/// Linux's `PATH_MAX` without the terminating zero.
pub(super) const MAX_APP_ARMOR_PROFILE: usize = 4095;
/// How Kubernetes prints a field path with an empty name.
pub(super) const EMPTY_PATH: Path<'static> = Path::new("[]");

/// The amount behind a quantity's text. The schema has refused texts that are none.
pub fn quantity(text: &TypedQuantity) -> Quantity {
    Quantity::parse(&text.0).unwrap_or_default()
}

/// Everything that pods and templates must be alike. `metadata` is the pod's own, and unset where a template will be given a name later.
pub fn pod_spec(spec: &PodSpec, metadata: Option<&ObjectMeta>, path: &Path<'_>, errors: &mut ErrorList) {
    let volumes = volumes::validate(items(&spec.volumes), metadata, &path.child("volumes"), errors);
    let mut claims: Vec<&str> = items(&spec.resource_claims).iter().map(|c| c.name.as_str()).collect();
    claims.sort_unstable();
    claims.dedup();
    if !claims.is_empty() && metadata.and_then(|m| m.annotations.as_ref()).is_some_and(|all| all.contains_key(annotations::MIRROR)) {
        errors.push(FieldError::forbidden(&EMPTY_PATH, "static pods do not support resource claims"));
    }
    resource_claims(spec, &path.child("resourceClaims"), errors);
    let around = containers::Around { volumes: &volumes, claims: &claims };
    containers::regular(&spec.containers, &around, &path.child("containers"), errors);
    containers::init(spec, &around, &path.child("initContainers"), errors);
    containers::ephemeral(spec, &around, &path.child("ephemeralContainers"), errors);
    cross_field::containers(spec, path, errors);
    pod_resources::validate(spec, &claims, &path.child("resources"), errors);
    hosts::network_ports(spec, &path.child("containers"), errors);
    let restart = ["Always", "OnFailure", "Never"];
    one_of(text(&spec.restart_policy), &restart, &path.child("restartPolicy"), errors);
    let dns = ["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"];
    one_of(text(&spec.dns_policy), &dns, &path.child("dnsPolicy"), errors);
    validation::labels(&spec.node_selector, &path.child("nodeSelector"), errors);
    security::pod(spec, path, errors);
    if let Some(affinity) = &spec.affinity {
        scheduling::affinity(affinity, &path.child("affinity"), errors);
    }
    hosts::dns_config(spec, &path.child("dnsConfig"), errors);
    for (at, gate) in items(&spec.readiness_gates).iter().enumerate() {
        let path = path.child("readinessGates");
        let path = path.index(at);
        validation::texts(names::qualified_name(&gate.condition_type), &gate.condition_type, &path.child("conditionType"), errors);
    }
    scheduling::gates(spec, &path.child("schedulingGates"), errors);
    scheduling::topology_spread(items(&spec.topology_spread_constraints), &path.child("topologySpreadConstraints"), errors);
    os::host_process(spec, path, errors);
    cross_field::user_namespace(spec, path, errors);
    cross_field::hostname_override(spec, path, errors);
    let name = text(&spec.service_account_name);
    optional_name(name, names::dns1123_subdomain, &path.child("serviceAccountName"), errors);
    optional_name(text(&spec.node_name), names::dns1123_subdomain, &path.child("nodeName"), errors);
    if let Some(seconds) = spec.active_deadline_seconds.filter(|s| !(1..=i64::from(i32::MAX)).contains(s)) {
        let why = names::range_error(1, i64::from(i32::MAX));
        errors.push(FieldError::invalid(&path.child("activeDeadlineSeconds"), seconds, why));
    }
    optional_name(text(&spec.hostname), names::dns1123_label, &path.child("hostname"), errors);
    optional_name(text(&spec.subdomain), names::dns1123_label, &path.child("subdomain"), errors);
    scheduling::tolerations(items(&spec.tolerations), &path.child("tolerations"), errors);
    hosts::aliases(items(&spec.host_aliases), &path.child("hostAliases"), errors);
    optional_name(text(&spec.priority_class_name), names::dns1123_subdomain, &path.child("priorityClassName"), errors);
    if let Some(class) = &spec.runtime_class_name {
        validation::texts(names::dns1123_subdomain(class), class, &path.child("runtimeClassName"), errors);
    }
    if let Some(policy) = &spec.preemption_policy {
        one_of(policy, &["PreemptLowerPriority", "Never"], &path.child("preemptionPolicy"), errors);
    }
    let overhead = ResourceRequirements { limits: spec.overhead.clone(), ..ResourceRequirements::default() };
    resources::validate(&overhead, &[], &path.child("overhead"), errors);
    os::validate(spec, path, errors);
    cross_field::env_files(spec, path, errors);
}

/// Calls `visit` for the init, regular and ephemeral containers, each with its path below the spec's.
pub(super) fn visit_containers(spec: &PodSpec, path: &Path<'_>, mut visit: impl FnMut(&Container, &Path<'_>)) {
    // An ephemeral container has all the fields of a container.
    let convert = |container| serde_json::to_value(container).and_then(|value| crate::typed::from_value(&value)).unwrap_or_default();
    let ephemeral: Vec<Container> = items(&spec.ephemeral_containers).iter().map(convert).collect();
    let lists: [&[Container]; 3] = [items(&spec.init_containers), &spec.containers, &ephemeral];
    for (field, list) in ["initContainers", "containers", "ephemeralContainers"].into_iter().zip(lists) {
        for (index, container) in list.iter().enumerate() {
            visit(container, &path.child(field).index(index));
        }
    }
}

/// A list of structs as Kubernetes prints it in an error.
pub(crate) fn untagged_list<T: Serialize>(list: &[T], definition: &str) -> BadValue {
    let shown: Vec<String> = list.iter().map(|item| validation::untagged(item, definition).to_string()).collect();
    BadValue::Text(if list.is_empty() { "null".to_owned() } else { format!("[{}]", shown.join(",")) })
}

/// What only a pod must be, when it is made: upstream lets templates pass with it.
pub fn pod_create(object: &Pod, errors: &mut ErrorList) {
    let path = Path::new("spec");
    let Some(spec) = &object.spec else { return };
    pod(object, errors);
    if !items(&spec.ephemeral_containers).is_empty() {
        errors.push(FieldError::forbidden(&path.child("ephemeralContainers"), "cannot be set on create"));
    }
    if !text(&spec.node_name).is_empty() && !items(&spec.scheduling_gates).is_empty() {
        errors.push(FieldError::forbidden(&path.child("nodeName"), "cannot be set until all schedulingGates have been cleared"));
    }
    annotations::match_fields(&object.metadata, spec, &path, errors);
}

/// What a pod must be at any time.
pub fn pod(object: &Pod, errors: &mut ErrorList) {
    let path = Path::new("spec");
    let Some(spec) = &object.spec else { return };
    annotations::validate(&object.metadata, spec, &Path::new("metadata.annotations"), errors);
    pod_spec(spec, Some(&object.metadata), &path, errors);
    if text(&spec.service_account_name).is_empty() {
        token_needs_account(spec, &path, errors);
    }
    for (field, list) in [("containers", &spec.containers[..]), ("initContainers", items(&spec.init_containers))] {
        for (at, container) in list.iter().enumerate() {
            errors.extend(containers::trimmed_image(text(&container.image), &path.child(field).index(at)));
        }
    }
}

fn token_needs_account(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    for (at, volume) in items(&spec.volumes).iter().enumerate() {
        let sources = volume.projected.as_ref().map(|p| items(&p.sources)).unwrap_or_default();
        for (source_at, source) in sources.iter().enumerate() {
            if source.service_account_token.is_some() {
                let path = path.child("volumes");
                let path = path.index(at);
                let path = path.child("projected");
                let path = path.child("sources");
                let path = path.index(source_at);
                let why = "must not be specified when serviceAccountName is not set";
                errors.push(FieldError::forbidden(&path.child("serviceAccountToken"), why));
            }
        }
    }
}

fn resource_claims(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let mut taken: BTreeSet<&str> = BTreeSet::new();
    for (at, claim) in items(&spec.resource_claims).iter().enumerate() {
        let path = path.index(at);
        let name = claim.name.as_str();
        if name.is_empty() {
            errors.push(FieldError::required(&path.child("name"), ""));
        } else if !taken.insert(name) {
            errors.push(FieldError::duplicate(&path.child("name"), name));
        } else {
            validation::texts(names::dns1123_label(name), name, &path.child("name"), errors);
        }
        match (&claim.resource_claim_name, &claim.resource_claim_template_name) {
            (Some(_), Some(_)) => {
                let why = "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified";
                errors.push(FieldError::invalid(&path, validation::untagged(claim, "io.k8s.api.core.v1.PodResourceClaim"), why));
            }
            (None, None) => {
                let why = "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`";
                errors.push(FieldError::invalid(&path, validation::untagged(claim, "io.k8s.api.core.v1.PodResourceClaim"), why));
            }
            _ => {}
        }
        for (field, name) in [("resourceClaimName", &claim.resource_claim_name), ("resourceClaimTemplateName", &claim.resource_claim_template_name)] {
            if let Some(name) = name {
                validation::texts(names::dns1123_subdomain(name), name, &path.child(field), errors);
            }
        }
    }
}

/// Required, and one of a closed set, which the message lists in the order given.
pub fn one_of(value: &str, allowed: &[&str], path: &Path<'_>, errors: &mut ErrorList) {
    if value.is_empty() && !allowed.contains(&"") {
        errors.push(FieldError::required(path, ""));
    } else if !allowed.contains(&value) {
        errors.push(FieldError::not_supported(path, value, allowed));
    }
}
