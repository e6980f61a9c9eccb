//! Definitions whose names overlap the built-in API.
//!
//! Kubernetes accepts a definition such as `roles.rbac.authorization.k8s.io`, and some projects ship them. The built-in resource wins.

use wheelhouse_schema::Minor;

use crate::registry::Registry;

/// Whether the objects stored under this name are built-in ones, which a definition must neither write nor delete.
pub fn owns_storage(minor: Minor, group: &str, plural: &str) -> bool {
    Registry::builtin(minor).stored(group, plural).is_some()
}

/// Whether a version of a custom resource cannot be served.
pub fn hides(minor: Minor, group: &str, version: &str, plural: &str) -> bool {
    owns_storage(minor, group, plural) || Registry::builtin(minor).entries().iter().any(|entry| entry.group == group && entry.version == version)
}
