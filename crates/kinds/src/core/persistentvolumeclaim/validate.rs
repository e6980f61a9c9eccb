//! What a claim must be.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimSpec};
use wheelhouse_meta::validation as names;

use super::{changes, data_source};
use crate::core::pod::validate::quantity;
use crate::core::pod::validate::resources;
use crate::prelude::*;

/// In the order that messages list them.
pub const ACCESS_MODES: &[&str] = &["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];
pub const VOLUME_MODES: &[&str] = &["Block", "Filesystem"];

pub fn create(object: &PersistentVolumeClaim) -> ErrorList {
    let mut errors = ErrorList::new();
    spec(&object.spec.clone().unwrap_or_default(), &Path::new("spec"), &mut errors);
    errors
}

/// Shared with the claims that pods and stateful sets make.
pub fn spec(spec: &PersistentVolumeClaimSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let modes = items(&spec.access_modes);
    access_modes(modes, &path.child("accessModes"), errors);
    if let Some(selector) = &spec.selector {
        validation::label_selector(selector, &path.child("selector"), errors);
    }
    let storage = path.child("resources");
    let storage = storage.key("storage");
    let requests = spec.resources.as_ref().and_then(|r| r.requests.as_ref());
    match requests.and_then(|r| r.get("storage")) {
        None => errors.push(FieldError::required(&storage, "")),
        Some(size) if quantity(size).sign() <= 0 => {
            errors.push(FieldError::invalid(&storage, &size.0, "must be greater than zero"));
        }
        Some(size) => resources::value_is_sound("storage", size, &storage, errors),
    }
    validation::optional_name(text(&spec.storage_class_name), names::dns1123_subdomain, &path.child("storageClassName"), errors);
    if let Some(mode) = &spec.volume_mode {
        validation::supported(mode, VOLUME_MODES, &path.child("volumeMode"), errors);
    }
    data_source::validate(spec, path, errors);
    validation::optional_name(text(&spec.volume_attributes_class_name), names::dns1123_subdomain, &path.child("volumeAttributesClassName"), errors);
}

pub fn access_modes(modes: &[String], path: &Path<'_>, errors: &mut ErrorList) {
    if modes.is_empty() {
        errors.push(FieldError::required(path, "at least 1 access mode is required"));
    }
    compatible_modes(modes, path, errors);
}

/// Each mode must be known, and `ReadWriteOncePod` excludes the others.
pub(crate) fn compatible_modes(modes: &[String], path: &Path<'_>, errors: &mut ErrorList) {
    for mode in modes {
        validation::supported(mode, ACCESS_MODES, path, errors);
    }
    let alone = modes.iter().any(|m| m == "ReadWriteOncePod");
    if alone && modes.iter().any(|m| m != "ReadWriteOncePod" && ACCESS_MODES.contains(&m.as_str())) {
        errors.push(FieldError::forbidden(path, "may not use ReadWriteOncePod with other access modes"));
    }
}

pub fn update(new: &PersistentVolumeClaim, old: &PersistentVolumeClaim) -> ErrorList {
    let mut errors = create(new);
    changes::validate(new, old, &mut errors);
    errors
}
