//! Validates an imported object. It passes if it could be created, or if Kubernetes would accept it in an update that changes nothing.
//!
//! The update is not ratcheted, because that would tolerate whatever is wrong.

use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::RequestContext;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{ErrorList, FieldError};
use wheelhouse_meta::object::Object;
use wheelhouse_meta::validation::is_ambiguous_address;
use wheelhouse_objects::metadata;
use wheelhouse_objects::resource::Resource;

use super::translate::COMPILED_GROUPS;

/// Fails with the message that a create would get.
pub fn check(resource: &Resource, object: &Value, now: Timestamp) -> Result<(), String> {
    let info = resource.info();
    let request = RequestContext { now, group: info.group, version: info.version, ..RequestContext::default() };
    let counts = |error: &FieldError| !is_legacy_address(resource, error);
    let mut errors = metadata::check_new(resource, object);
    let as_new = resource.kind().prepare_create(&mut as_created(resource, object.clone()), &request).errors;
    let as_new: ErrorList = as_new.into_iter().filter(counts).collect();
    // An update does not check the cost of unchanged schemas and expressions, and hosts compile them for all tenants in one process.
    let is_tolerated = || !COMPILED_GROUPS.contains(&info.group) && !resource.kind().validate_stored(object, &request).iter().any(counts);
    if !as_new.is_empty() && !is_tolerated() {
        errors.extend(as_new);
    }
    if errors.is_empty() { Ok(()) } else { Err(Status::invalid(&resource.group_kind, object.name(), &errors).message) }
}

/// Every error that a create of the stored object would get.
pub fn errors_as_new(resource: &Resource, object: &Value, now: Timestamp) -> ErrorList {
    let info = resource.info();
    let request = RequestContext { now, group: info.group, version: info.version, ..RequestContext::default() };
    let mut errors = metadata::check_new(resource, object);
    errors.extend(resource.kind().prepare_create(&mut as_created(resource, object.clone()), &request).errors);
    errors
}

/// Kubernetes accepted ambiguous addresses until 1.36, and keeps those that it has stored.
fn is_legacy_address(resource: &Resource, error: &FieldError) -> bool {
    is_ambiguous_address(error) && !resource.backup().import().has_strict_addresses
}

/// Removes what an object gains after its creation and must not have before.
fn as_created(resource: &Resource, mut object: Value) -> Value {
    (resource.backup().import().as_created)(&mut object);
    object
}
