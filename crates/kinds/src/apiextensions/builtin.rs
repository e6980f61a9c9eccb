//! Definitions whose names overlap the built-in API.
//!
//! Kubernetes accepts a definition such as `roles.rbac.authorization.k8s.io`, and some projects ship them. The built-in resource wins.

use wheelhouse_schema::Minor;

use crate::registry::Registry;

/// [`owns_storage_in`] for 1.36.
pub fn owns_storage(group: &str, plural: &str) -> bool {
    owns_storage_in(Minor::UNRECORDED, group, plural)
}

/// Whether the objects stored under this name are built-in ones, which a definition must neither write nor delete.
pub fn owns_storage_in(minor: Minor, group: &str, plural: &str) -> bool {
    Registry::builtin(minor).stored(group, plural).is_some()
}

/// [`hides_in`] for 1.36.
pub fn hides(group: &str, version: &str, plural: &str) -> bool {
    hides_in(Minor::UNRECORDED, group, version, plural)
}

/// Whether a version of a custom resource cannot be served.
pub fn hides_in(minor: Minor, group: &str, version: &str, plural: &str) -> bool {
    owns_storage_in(minor, group, plural) || Registry::builtin(minor).entries().iter().any(|entry| entry.group == group && entry.version == version)
}
