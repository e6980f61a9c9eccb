//! The rules for names and finalizers. Kubernetes requires a domain prefix of a finalizer only in some API groups.

use std::collections::HashSet;

use serde_json::Value;
use wheelhouse_kinds::framework::strategy::MetadataCheck;
use wheelhouse_kinds::kind::NameRule;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::object::Object;
use wheelhouse_meta::validation::{NameFormat, object_meta_create, path_segment_name};

use crate::resource::Resource;

/// The groups that validate metadata with the core group's `ValidateObjectMeta`.
const STRICT_GROUPS: &[&str] = &[
    "",
    "apps",
    "autoscaling",
    "batch",
    "certificates.k8s.io",
    "discovery.k8s.io",
    "events.k8s.io",
    "flowcontrol.apiserver.k8s.io",
    "networking.k8s.io",
    "rbac.authorization.k8s.io",
    "resource.k8s.io",
    "scheduling.k8s.io",
    "storage.k8s.io",
];

const STANDARD: [&str; 3] = ["kubernetes", "orphan", "foregroundDeletion"];

/// Errors of a new object's metadata.
pub fn check_new(resource: &Resource, object: &Value) -> ErrorList {
    let path = Path::new("metadata");
    let mut errors = object_meta_create(&object["metadata"], resource.namespaced(), format_of(resource), &path);
    errors.extend(check_finalizers(resource, object, &Value::Null));
    errors
}

/// Whether the served version predates metadata validation.
pub fn is_legacy(resource: &Resource) -> bool {
    resource.strategy().metadata_on_update == MetadataCheck::Legacy && resource.other_version().is_none()
}

pub fn format_of(resource: &Resource) -> NameFormat {
    match resource.kind().name_rule() {
        NameRule::Subdomain => NameFormat::Dns1123Subdomain,
        NameRule::SubdomainBytes => NameFormat::Dns1123SubdomainBytes,
        NameRule::Label => NameFormat::Dns1123Label,
        NameRule::Label1035 => NameFormat::Dns1035Label,
        NameRule::PathSegment => NameFormat::Custom(|name, _| path_segment_name(name)),
        NameRule::Own => NameFormat::Custom(|_, _| Vec::new()),
    }
}

/// Checks the finalizers that a write adds. Those of `old` stay valid, because older builds stored them; it is null for a create.
pub fn check_finalizers(resource: &Resource, new: &Value, old: &Value) -> ErrorList {
    if resource.is_custom() || !STRICT_GROUPS.contains(&resource.entry.group) || is_legacy(resource) {
        return ErrorList::new();
    }
    let stored: HashSet<&str> = old.meta_list("finalizers").iter().filter_map(Value::as_str).collect();
    let names = new.meta_list("finalizers").iter().filter_map(Value::as_str).enumerate();
    let unqualified = names.filter(|(_, name)| !name.contains('/') && !STANDARD.contains(name) && !stored.contains(name));
    let path = Path::new("metadata.finalizers");
    let why = "name is neither a standard finalizer name nor is it fully qualified";
    unqualified.map(|(index, name)| FieldError::invalid(&path.index(index), name, why)).collect()
}
