//! Definitions whose names overlap the built-in API.
//!
//! Kubernetes accepts a definition such as `roles.rbac.authorization.k8s.io`, and some projects ship them. The built-in resource wins.

use std::sync::LazyLock;

use crate::registry::{Profile, Registry};

static BUILTIN: LazyLock<Registry> = LazyLock::new(|| Registry::new(Profile::Tenant));

/// Whether the objects stored under this name are built-in ones, which a definition must neither write nor delete.
pub fn owns_storage(group: &str, plural: &str) -> bool {
    BUILTIN.stored(group, plural).is_some()
}

/// Whether a version of a custom resource cannot be served.
pub fn hides(group: &str, version: &str, plural: &str) -> bool {
    owns_storage(group, plural) || BUILTIN.entries().iter().any(|entry| entry.group == group && entry.version == version)
}
