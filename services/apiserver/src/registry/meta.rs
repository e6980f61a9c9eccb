//! Object metadata on its way into the store: what the server fills in, keeps and checks.

use std::collections::HashSet;

use serde_json::{Map, Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::framework::strategy::{MetadataCheck, StatusMetadataCheck};
use wheelhouse_kinds::kind::NameRule;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::object::{Object, fill_system_fields, generate_name};
use wheelhouse_meta::validation::{NameFormat, object_meta_create, object_meta_update};
use wheelhouse_objects::metadata::{check_finalizers, format_of, is_legacy};
use wheelhouse_objects::resource::Resource;

use crate::request::Answer;

/// The namespace of a body must be the path's, or absent.
pub fn place(object: &mut Value, namespace: &str) -> Answer<()> {
    let sent = object.namespace();
    if sent == namespace {
        return Ok(());
    }
    if !sent.is_empty() && !namespace.is_empty() {
        return Err(Status::bad_request("the namespace of the provided object does not match the namespace sent on the request").into());
    }
    let metadata = object.metadata_mut();
    if namespace.is_empty() {
        metadata.remove("namespace");
    } else {
        metadata.insert("namespace".into(), namespace.into());
    }
    Ok(())
}

/// Drops what only the server may say about a new object.
pub fn wipe_system_fields(object: &mut Value) {
    let metadata = object.metadata_mut();
    for field in ["creationTimestamp", "uid", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink"] {
        metadata.remove(field);
    }
}

/// Gives a new object its uid, time, name and generation. `attempt` varies a generated name.
pub fn fill_new(resource: &Resource, object: &mut Value, now: Timestamp, seed: u64, attempt: u64) {
    fill_system_fields(object, &new_uid(), now);
    if object.name().is_empty() && !object.meta_text("generateName").is_empty() {
        let name = generate_name(object.meta_text("generateName"), seed.wrapping_add(attempt.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
        object.metadata_mut().insert("name".into(), name.into());
    }
    if resource.info().generation {
        object.metadata_mut().insert("generation".into(), json!(1));
    }
}

/// A version 4 UUID. `Uuid::new_v4` would make a system call for each.
pub fn new_uid() -> String {
    let uid = uuid::Builder::from_random_bytes(rand::random()).into_uuid();
    uid.hyphenated().encode_lower(&mut uuid::Uuid::encode_buffer()).to_owned()
}

/// Requires that a name or prefix which the kind has accepted by its own rule also fits into a URL.
pub fn check_own_name(resource: &Resource, object: &Value) -> ErrorList {
    match resource.kind().name_rule() {
        NameRule::Own | NameRule::SubdomainBytes => {
            object_meta_create(&object["metadata"], resource.namespaced(), NameFormat::PathSegment, &Path::new("metadata"))
        }
        _ => ErrorList::new(),
    }
}

/// Validates the metadata of an update: the rules for all kinds, then those of the kind's [`MetadataCheck`].
pub fn check_update(resource: &Resource, subresource: &str, new: &Value, old: &Value) -> ErrorList {
    let path = Path::new("metadata");
    let check = resource.strategy().metadata_on_update;
    let mut errors = object_meta_create(&new["metadata"], resource.namespaced(), NameFormat::PathSegment, &path);
    let update_errors = object_meta_update(&new["metadata"], &old["metadata"], &path);
    if !matches!(check, MetadataCheck::Neither | MetadataCheck::Create) && !is_legacy(resource) {
        errors.extend(update_errors.clone());
    }
    errors.extend(update_errors);
    let scope = match subresource {
        "" => StatusMetadataCheck::All,
        "status" => resource.strategy().metadata_on_status,
        _ => StatusMetadataCheck::WithoutName,
    };
    if matches!(check, MetadataCheck::Create | MetadataCheck::Both) && scope == StatusMetadataCheck::All {
        errors.extend(check_generate_name(format_of(resource), new, old));
    }
    if scope != StatusMetadataCheck::Nothing {
        errors.extend(check_finalizers(resource, new, old));
    }
    errors
}

/// An unchanged prefix stays valid, because older builds stored invalid ones.
fn check_generate_name(format: NameFormat, new: &Value, old: &Value) -> ErrorList {
    let prefix = new.meta_text("generateName");
    if prefix.is_empty() || prefix == old.meta_text("generateName") {
        return ErrorList::new();
    }
    let path = Path::new("metadata.generateName");
    format.check(prefix, true).into_iter().map(|message| FieldError::invalid(&path, prefix, message)).collect()
}

/// Keeps what an update may not change. An attempt to start a deletion is left for validation to refuse, and ignored on subresources but status.
pub fn keep_system_fields(new: &mut Value, old: &Value, subresource: &str) {
    let validated = matches!(subresource, "" | "status");
    let empty = Map::new();
    let old = old.metadata().unwrap_or(&empty);
    let metadata = new.metadata_mut();
    metadata.remove("selfLink");
    for field in ["generation", "creationTimestamp", "deletionTimestamp"] {
        match old.get(field) {
            value if value == metadata.get(field) => None,
            Some(value) => metadata.insert(field.into(), value.clone()),
            None if field == "deletionTimestamp" && validated => None,
            None => metadata.remove(field),
        };
    }
    for field in ["uid", "deletionGracePeriodSeconds"] {
        let missing = metadata.get(field).is_none_or(|value| value.is_null() || value == "");
        if let (true, Some(value)) = (missing, old.get(field)) {
            metadata.insert(field.into(), value.clone());
        }
    }
    if !old.contains_key("deletionTimestamp") && !validated {
        metadata.remove("deletionGracePeriodSeconds");
    }
}

/// Removes repeated owner references, which upstream forgives with a warning.
pub fn dedup_owners(object: &mut Value, after_admission: bool) -> Option<String> {
    let owners = object.metadata_mut().get_mut("ownerReferences")?.as_array_mut().filter(|owners| owners.len() > 1)?;
    let mut seen = HashSet::new();
    let duplicates: Vec<Value> = owners.extract_if(.., |owner| !seen.insert(owner.to_string())).collect();
    let uids: Vec<&str> = duplicates.iter().map(|owner| owner["uid"].as_str().unwrap_or("")).collect();
    let when = if after_admission { " after mutating admission happens" } else { "" };
    (!uids.is_empty()).then(|| {
        format!(
            ".metadata.ownerReferences contains duplicate entries{when}; API server dedups owner references in 1.20+, and may reject such \
             requests as early as 1.24; please fix your requests; duplicate UID(s) observed: {}",
            uids.join(", ")
        )
    })
}

/// The revision that a body claims to be based on; `None` when it claims none. A bad one is an error that upstream never wrapped.
pub fn claimed_revision(object: &Value) -> Answer<Option<u64>> {
    let text = object.meta_text("resourceVersion");
    let parsed = crate::request::query::parse_revision(text).map_err(Status::plain)?;
    Ok(parsed.filter(|revision| *revision != 0))
}
