//! Validates a migration's resource, and that its status never takes back an outcome.

use serde_json::json;
use wheelhouse_meta::validation as names;

use super::types::{FAILED, GroupResource, SUCCEEDED, StorageVersionMigration};
use crate::conditions;
use crate::prelude::*;

pub fn spec(new: &StorageVersionMigration, old: Option<&StorageVersionMigration>) -> ErrorList {
    let mut errors = ErrorList::new();
    let spec = Path::new("spec");
    let path = spec.child("resource");
    let GroupResource { group, resource } = &new.spec.resource;
    if resource.is_empty() {
        errors.push(FieldError::required(&path.child("resource"), "resource is required to be set"));
    } else {
        validation::as_one_error(names::dns1035_label(resource), resource, &path.child("resource"), &mut errors);
    }
    if !group.is_empty() {
        validation::as_one_error(names::dns1123_subdomain(group), group, &path.child("group"), &mut errors);
    }
    if old.is_some_and(|old| old.spec != new.spec) {
        errors.push(FieldError::invalid(&spec, json!(new.spec), "field is immutable"));
    }
    errors
}

pub fn status(new: &StorageVersionMigration, old: &StorageVersionMigration) -> ErrorList {
    let mut errors = ErrorList::new();
    let status = Path::new("status");
    let (at_version, at_conditions) = (status.child("resourceVersion"), status.child("conditions"));
    let version = new.resource_version();
    if version.starts_with('0') || !version.bytes().all(|byte| byte.is_ascii_digit()) {
        errors.push(FieldError::invalid(&at_version, version, format!("resource version is not well formed: {version}")));
    }
    conditions::validate(new.conditions(), &at_conditions, &mut errors);
    if !old.resource_version().is_empty() && old.resource_version() != version {
        errors.push(FieldError::invalid(&at_version, version, "field is immutable"));
    }
    for (is_broken, rule) in [
        (new.is(SUCCEEDED) && new.is(FAILED), "Both success and failed conditions cannot be true at the same time"),
        (old.is(SUCCEEDED) && !new.is(SUCCEEDED), "Success condition cannot be set to false once it is true"),
        (old.is(FAILED) && !new.is(FAILED), "Failed condition cannot be set to false once it is true"),
    ] {
        if is_broken {
            errors.push(FieldError::invalid(&at_conditions, json!(new.conditions()), rule));
        }
    }
    errors
}
