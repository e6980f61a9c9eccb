//! What a CustomResourceDefinition must be.

use std::collections::BTreeSet;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceConversion, CustomResourceDefinition, CustomResourceDefinitionNames, WebhookClientConfig,
};
use wheelhouse_meta::validation as names;

use super::{Definition, approval, versions};
use crate::admissionregistration::{client_config as webhooks, review_versions};
use crate::apiextensions::customresource::validate::new_errors;
use crate::prelude::*;

/// Each of these errors quotes all stored versions, so their number is limited.
const MAX_MISSING_VERSIONS: usize = 100;

pub fn create(definition: Definition<'_>) -> ErrorList {
    let object = definition.object;
    let mut errors = ErrorList::new();
    let spec = &object.spec;
    let wanted = format!("{}.{}", spec.names.plural, spec.group);
    // A name that is missing is reported with the metadata.
    for (path, name) in validation::own_names(&object.metadata).filter(|(_, name)| *name != wanted) {
        errors.push(FieldError::invalid(&path, name, "must be spec.names.plural+\".\"+spec.group"));
    }
    self::spec(definition, None, &mut errors);
    errors.extend(status(object));
    errors.extend(approval::check(object));
    errors
}

pub fn update(new: Definition<'_>, old: Definition<'_>) -> ErrorList {
    let mut errors = ErrorList::new();
    self::spec(new, Some(old), &mut errors);
    let (new, old) = (new.object, old.object);
    let path = Path::new("spec");
    // Once it is served, objects lie under its names.
    if super::is_true(old, "Established") {
        let mut fixed = |path: &Path<'_>, new: &str, old: &str| {
            if new != old {
                errors.push(FieldError::immutable(path, new));
            }
        };
        fixed(&path.child("scope"), &new.spec.scope, &old.spec.scope);
        fixed(&path.child("names").child("kind"), &new.spec.names.kind, &old.spec.names.kind);
    }
    for (field, new, old) in [("group", &new.spec.group, &old.spec.group)] {
        if new != old {
            errors.push(FieldError::immutable(&path.child(field), new));
        }
    }
    if new.spec.names.plural != old.spec.names.plural {
        errors.push(FieldError::immutable(&path.child("names").child("plural"), &new.spec.names.plural));
    }
    // A write to the status can store invalid versions, which must not keep a deleted definition from losing its finalizers.
    errors.extend(new_errors(new, old.metadata.deletion_timestamp.as_ref().and(Some(old)), |object| Vec::from_iter(status(object))));
    errors.extend(new_errors(new, Some(old), |object| Vec::from_iter(approval::check(object))));
    errors
}

/// Validates a write to the status.
pub fn accepted_names(object: &CustomResourceDefinition) -> ErrorList {
    let mut errors = ErrorList::new();
    if let Some(accepted) = object.status.as_ref().and_then(|status| status.accepted_names.as_ref()) {
        names(accepted, &Path::new("status").child("acceptedNames"), &mut errors);
    }
    errors
}

fn status(object: &CustomResourceDefinition) -> ErrorList {
    let mut errors = ErrorList::new();
    let stored = object.status.as_ref().and_then(|s| s.stored_versions.as_deref()).unwrap_or_default();
    let path = Path::new("status");
    let path = path.child("storedVersions");
    if stored.is_empty() {
        errors.push(FieldError::invalid(&path, BadValue::Null, "must have at least one stored version"));
        return errors;
    }
    // Each stored version accounts for one version of its name.
    let mut unclaimed: BTreeSet<&String> = stored.iter().collect();
    for version in object.spec.versions.iter().filter(|version| !unclaimed.remove(&version.name) && version.storage).take(MAX_MISSING_VERSIONS) {
        errors.push(FieldError::invalid(&path, Value::from(stored), format!("must have the storage version {}", version.name)));
    }
    for (at, name) in stored.iter().enumerate() {
        if !object.spec.versions.iter().any(|v| v.name == *name) {
            let why = format!(
                "missing from spec.versions; {name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in {name} and removes {name} from status.storedVersions"
            );
            errors.push(FieldError::invalid(&path.index(at), name, why));
        }
    }
    errors
}

fn spec(definition: Definition<'_>, old: Option<Definition<'_>>, errors: &mut ErrorList) {
    let spec = &definition.object.spec;
    let path = Path::new("spec");
    let group = path.child("group");
    if spec.group.is_empty() {
        errors.push(FieldError::required(&group, ""));
    } else {
        validation::texts(names::dns1123_subdomain(&spec.group), &spec.group, &group, errors);
        if names::dns1123_subdomain(&spec.group).is_empty() && !spec.group.contains('.') {
            errors.push(FieldError::invalid(&group, &spec.group, "should be a domain with at least one dot"));
        }
    }
    match spec.scope.as_str() {
        "" => errors.push(FieldError::required(&path.child("scope"), "")),
        "Cluster" | "Namespaced" => {}
        other => errors.push(FieldError::not_supported(&path.child("scope"), other, &["Cluster", "Namespaced"])),
    }
    if spec.preserve_unknown_fields == Some(true) {
        let why = "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead";
        errors.push(FieldError::invalid(&path.child("preserveUnknownFields"), true, why));
    }
    errors.extend(versions::check(definition, old));
    let CustomResourceDefinitionNames { plural, singular, kind, list_kind, .. } = &spec.names;
    for (field, name) in [("plural", plural.as_str()), ("singular", text(singular)), ("kind", kind.as_str()), ("listKind", text(list_kind))] {
        validation::require(name, &path.child("names").child(field), errors);
    }
    self::names(&spec.names, &path.child("names"), errors);
    if let Some(conversion) = &spec.conversion {
        if conversion.strategy != "None" && spec.preserve_unknown_fields == Some(true) {
            errors.push(FieldError::invalid(
                &path.child("conversion.strategy"),
                &conversion.strategy,
                "must be None if spec.preserveUnknownFields is true",
            ));
        }
        let old = old.and_then(|old| old.object.spec.conversion.as_ref());
        self::conversion(conversion, old, &path.child("conversion"), errors);
    }
}

fn names(names: &CustomResourceDefinitionNames, path: &Path<'_>, errors: &mut ErrorList) {
    let label = |field: &str, value: &str, errors: &mut ErrorList| {
        validation::optional_name(value, names::dns1035_label, &path.child(field), errors);
    };
    // Kinds are CamelCase, and otherwise labels.
    let kind = |field: &str, value: &str, errors: &mut ErrorList| {
        let why = if value.is_empty() { Vec::new() } else { names::dns1035_label(&value.to_lowercase()) };
        let why = why.into_iter().map(|why| format!("may have mixed case, but should otherwise match: {why}")).collect();
        validation::texts(why, value, &path.child(field), errors);
    };
    label("plural", &names.plural, errors);
    label("singular", text(&names.singular), errors);
    kind("kind", &names.kind, errors);
    kind("listKind", text(&names.list_kind), errors);
    if !names.kind.is_empty() && names.kind == text(&names.list_kind) {
        errors.push(FieldError::invalid(&path.child("listKind"), text(&names.list_kind), "kind and listKind may not be the same"));
    }
    for (field, list) in [("shortNames", &names.short_names), ("categories", &names.categories)] {
        let path = path.child(field);
        for (at, name) in items(list).iter().enumerate() {
            validation::texts(names::dns1035_label(name), name, &path.index(at), errors);
        }
    }
}

fn conversion(conversion: &CustomResourceConversion, old: Option<&CustomResourceConversion>, path: &Path<'_>, errors: &mut ErrorList) {
    let client = path.child("webhookClientConfig");
    match conversion.strategy.as_str() {
        "None" => {}
        "Webhook" => {
            let webhook = conversion.webhook.as_ref();
            match webhook.and_then(|webhook| webhook.client_config.as_ref()) {
                Some(config) => client_config(config, &client, errors),
                None => errors.push(FieldError::required(&client, "required when strategy is set to Webhook")),
            }
            let versions = |conversion: &CustomResourceConversion| {
                conversion.webhook.as_ref().map(|webhook| webhook.conversion_review_versions.clone()).unwrap_or_default()
            };
            // What was stored once with versions that nobody knows can still be changed otherwise.
            let known = |versions: &[String]| review_versions::common(versions.iter().map(String::as_str)).is_some();
            let must_know = old.is_none_or(|old| known(&versions(old)) || versions(old).is_empty());
            review_versions::validate(&versions(conversion), "", must_know, &path.child("conversionReviewVersions"), errors);
        }
        "" => errors.push(FieldError::required(&path.child("strategy"), "")),
        other => errors.push(FieldError::not_supported(&path.child("strategy"), other, &["None", "Webhook"])),
    }
    if let Some(webhook) = conversion.webhook.as_ref().filter(|_| conversion.strategy != "Webhook") {
        let why = "should not be set when strategy is not set to Webhook";
        if webhook.client_config.is_some() {
            errors.push(FieldError::forbidden(&client, why));
        }
        if !webhook.conversion_review_versions.is_empty() {
            errors.push(FieldError::forbidden(&path.child("conversionReviewVersions"), why));
        }
    }
}

fn client_config(config: &WebhookClientConfig, path: &Path<'_>, errors: &mut ErrorList) {
    match (&config.url, &config.service) {
        (Some(url), None) => webhooks::url(url, &path.child("url"), errors),
        (None, Some(service)) => {
            let port = service.port.unwrap_or(super::defaults::WEBHOOK_PORT);
            webhooks::service(&service.name, &service.namespace, service.path.as_deref(), port, &path.child("service"), errors);
        }
        _ => errors.push(FieldError::required(path, "exactly one of url or service is required")),
    }
}
