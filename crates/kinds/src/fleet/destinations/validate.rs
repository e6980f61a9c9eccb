//! What the destinations may be. The tenant API also checks URLs, headers and keys, which are sealed here.

use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::validation::dns1123_label;

use super::{Destination, Destinations, DestinationsSpec, MAX_DESTINATIONS, MAX_ENTRIES, MAX_ENTRY_BYTES, NAME};
use crate::fleet::role::validate_patterns;
use crate::kind::Verdict;

pub(super) fn destinations(new: &Destinations, old: &DestinationsSpec) -> Verdict {
    let mut errors = ErrorList::from_iter(new.outside_tenant_namespace());
    if new.name() != NAME {
        errors.push(FieldError::invalid(&Path::new("metadata.name"), new.name(), format!("must be {NAME:?}")));
    }
    let (path, all, live) = (Path::new("spec.destinations"), &new.spec.destinations, new.spec.live().count());
    if live > MAX_DESTINATIONS {
        errors.push(FieldError::too_many(&path, live, MAX_DESTINATIONS));
    } else if all.len() > MAX_ENTRIES {
        errors.push(FieldError::forbidden(&path, "destinations were changed or removed too often in the last hour; try again later"));
    }
    for (index, entry) in all.iter().enumerate().take(MAX_ENTRIES) {
        let (at, earlier) = (path.index(index), &all[..index]);
        // A stored entry that breaks a rule of a newer build must stay removable.
        let unmarked = Destination { removed: None, ..entry.clone() };
        if !old.destinations.contains(entry) && !old.destinations.contains(&unmarked) {
            validate_entry(entry, &at, &mut errors);
        }
        if entry.id.is_empty() {
            errors.push(FieldError::required(&at.child("id"), ""));
        } else if earlier.iter().any(|other| other.id == entry.id && other.generation == entry.generation) {
            errors.push(FieldError::duplicate(&at.child("id"), &entry.id));
        }
        if entry.removed.is_none() && earlier.iter().any(|other| other.removed.is_none() && other.name == entry.name) {
            errors.push(FieldError::duplicate(&at.child("name"), &entry.name));
        }
    }
    Verdict { errors, warnings: Vec::new() }
}

impl Destination {
    /// What is wrong with this destination, with paths such as `clusters[0]`. Its size includes the secrets once they are sealed.
    pub fn validate(&self) -> ErrorList {
        let mut errors = ErrorList::new();
        validate_entry(self, &Path::root(), &mut errors);
        errors
    }
}

fn validate_entry(entry: &Destination, path: &Path<'_>, errors: &mut ErrorList) {
    if let Some(detail) = dns1123_label(&entry.name).into_iter().next() {
        errors.push(FieldError::invalid(&path.child("name"), &entry.name, detail));
    }
    if entry.send.is_empty() {
        errors.push(FieldError::required(&path.child("send"), "name audit, notifications or both"));
    }
    if !entry.clusters.is_empty() {
        validate_patterns(&entry.clusters, &path.child("clusters"), errors);
    } else if !entry.account {
        errors.push(FieldError::required(&path.child("clusters"), "name clusters, or * for all, or set account"));
    }
    let targets = [("webhook", entry.webhook.is_some()), ("s3", entry.s3.is_some()), ("otlp", entry.otlp.is_some())];
    let set: Vec<&str> = targets.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name).collect();
    let bytes = serde_json::json!(entry).to_string().len();
    match set.as_slice() {
        [] => errors.push(FieldError::required(&path.child("webhook"), "set one of webhook, s3 and otlp")),
        [target] if bytes > MAX_ENTRY_BYTES => {
            let detail = format!("the destination takes {bytes} bytes with its certificates and headers, and may have {MAX_ENTRY_BYTES}");
            errors.push(FieldError::forbidden(&path.child(target), detail));
        }
        [_] => {}
        [_, second, ..] => errors.push(FieldError::forbidden(&path.child(second), "set only one of webhook, s3 and otlp")),
    }
}
