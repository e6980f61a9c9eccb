//! What a PersistentVolume must be.

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeSpec, VolumeNodeAffinity};
use wheelhouse_meta::validation as names;

use super::source;
use crate::core::persistentvolumeclaim::validate::{VOLUME_MODES, compatible_modes};
use crate::core::pod::validate::{one_of, quantity, scheduling};
use crate::internal;
use crate::prelude::*;

const SPEC: &str = "io.k8s.api.core.v1.PersistentVolumeSpec";

/// The kinds of source in the order of upstream's struct.
const SOURCES: &[&str] = &[
    "gcePersistentDisk",
    "awsElasticBlockStore",
    "hostPath",
    "glusterfs",
    "nfs",
    "rbd",
    "quobyte",
    "iscsi",
    "flexVolume",
    "cinder",
    "cephfs",
    "fc",
    "flocker",
    "azureFile",
    "vsphereVolume",
    "azureDisk",
    "photonPersistentDisk",
    "portworxVolume",
    "scaleIO",
    "local",
    "storageos",
    "csi",
];

/// Beta node labels and their replacements.
const RENAMED_LABELS: &[(&str, &str)] = &[
    ("failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone"),
    ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region"),
    ("beta.kubernetes.io/os", "kubernetes.io/os"),
    ("beta.kubernetes.io/arch", "kubernetes.io/arch"),
    ("beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type"),
];

pub fn create(object: &PersistentVolume) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    let spec = object.spec.clone().unwrap_or_default();
    access_modes(items(&spec.access_modes), &path.child("accessModes"), &mut errors);
    capacity(&spec, &path.child("capacity"), &mut errors);
    let policy = text(&spec.persistent_volume_reclaim_policy);
    if !policy.is_empty() {
        one_of(policy, &["Delete", "Recycle", "Retain"], &path.child("persistentVolumeReclaimPolicy"), &mut errors);
    }
    if let Some(affinity) = &spec.node_affinity {
        let path = path.child("nodeAffinity");
        match &affinity.required {
            Some(required) => scheduling::node_selector(required, &path.child("required"), &mut errors),
            None => errors.push(FieldError::required(&path.child("required"), "must specify required node constraints")),
        }
    }
    source(&spec, &path, &mut errors);
    let is_root = |path: &str| path.starts_with('/') && path.split('/').all(|step| matches!(step, "" | "."));
    if policy == "Recycle" && spec.host_path.as_ref().is_some_and(|host| is_root(&host.path)) {
        errors.push(FieldError::forbidden(&path.child("persistentVolumeReclaimPolicy"), "may not be 'recycle' for a hostPath mount of '/'"));
    }
    validation::optional_name(text(&spec.storage_class_name), names::dns1123_subdomain, &path.child("storageClassName"), &mut errors);
    if let Some(mode) = &spec.volume_mode {
        validation::supported(mode, VOLUME_MODES, &path.child("volumeMode"), &mut errors);
    }
    attributes_class(&spec, &path, &mut errors);
    errors
}

fn attributes_class(spec: &PersistentVolumeSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let here = path.child("volumeAttributesClassName");
    match spec.volume_attributes_class_name.as_deref() {
        None => return,
        Some("") => errors.push(FieldError::required(&here, "an empty string is disallowed")),
        Some(class) => validation::texts(names::dns1123_subdomain(class), class, &here, errors),
    }
    if spec.csi.is_none() {
        errors.push(FieldError::required(&path.child("csi"), "has to be specified when using volumeAttributesClassName"));
    }
}

/// How it may be mounted: at least one way.
pub fn access_modes(modes: &[String], path: &Path<'_>, errors: &mut ErrorList) {
    if modes.is_empty() {
        errors.push(FieldError::required(path, ""));
    }
    compatible_modes(modes, path, errors);
}

fn capacity(spec: &PersistentVolumeSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let capacity = spec.capacity.clone().unwrap_or_default();
    if capacity.is_empty() {
        errors.push(FieldError::required(path, ""));
    }
    if !capacity.contains_key("storage") || capacity.len() > 1 {
        errors.push(FieldError::not_supported(path, BadValue::typed(&spec.capacity), &["storage"]));
    }
    for (name, size) in &capacity {
        let path = path.key(name);
        let amount = quantity(size);
        if amount.sign() < 0 {
            errors.push(FieldError::invalid(&path, amount.value(), "must be a valid resource quantity"));
        }
        if amount.sign() <= 0 {
            errors.push(FieldError::invalid(&path, &size.0, "must be greater than zero"));
        }
    }
}

pub fn update(new: &PersistentVolume, old: &PersistentVolume) -> ErrorList {
    let mut errors = create(new);
    let (mut new, old) = (new.spec.clone().unwrap_or_default(), old.spec.clone().unwrap_or_default());
    // A volume may gain the secret for expansion.
    if let (Some(new), Some(old)) = (new.csi.as_mut(), &old.csi)
        && old.controller_expand_secret_ref.is_none()
    {
        new.controller_expand_secret_ref = None;
    }
    let lines = |spec: &PersistentVolumeSpec| internal::some_untagged(&serde_json::to_value(spec).unwrap_or_default(), SPEC, SOURCES).lines();
    let (was, is) = (lines(&old), lines(&new));
    if was != is {
        let difference = crate::line_difference::unified(&was, &is);
        let why = format!("spec.persistentvolumesource is immutable after creation\n{difference}");
        errors.push(FieldError::forbidden(&Path::new("spec").child("persistentvolumesource"), why));
    }
    if new.volume_mode != old.volume_mode {
        errors.push(FieldError::immutable(&Path::new("volumeMode"), text(&new.volume_mode)));
    }
    if let Some(before) = &old.node_affinity
        && new.node_affinity.as_ref().is_none_or(|after| !same_nodes(after, before))
    {
        let shown = validation::untagged(&new.node_affinity, "io.k8s.api.core.v1.VolumeNodeAffinity");
        let why = "field is immutable, except for updating from beta label to GA";
        errors.push(FieldError::invalid(&Path::new("nodeAffinity"), shown, why));
    }
    if old.volume_attributes_class_name.is_some() && new.volume_attributes_class_name.is_none() {
        errors.push(FieldError::forbidden(&Path::new("spec.volumeAttributesClassName"), "update from non-nil value to nil is forbidden"));
    }
    errors
}

/// Whether two affinities are equal, except that `new` may replace beta labels.
fn same_nodes(new: &VolumeNodeAffinity, old: &VolumeNodeAffinity) -> bool {
    let mut renamed = old.clone();
    let before = renamed.required.iter_mut().flat_map(|s| &mut s.node_selector_terms).flat_map(|term| term.match_expressions.iter_mut().flatten());
    let after = new.required.iter().flat_map(|s| &s.node_selector_terms).flat_map(|term| items(&term.match_expressions));
    for (before, after) in before.zip(after) {
        // An empty key is reported as invalid, not as changed.
        if after.key.is_empty() || RENAMED_LABELS.contains(&(before.key.as_str(), after.key.as_str())) {
            before.key.clone_from(&after.key);
        }
    }
    renamed == *new
}
