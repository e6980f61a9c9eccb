//! `dataSource` and `dataSourceRef` of a claim: two fields that name the same object (KEP-1495).

use k8s_openapi::api::core::v1::{PersistentVolumeClaimSpec, TypedLocalObjectReference, TypedObjectReference};
use wheelhouse_meta::validation as names;

use crate::prelude::*;

/// Drops the sources that Kubernetes ignores, unless the stored claim has one, and then fills each field from the other.
pub fn prepare(spec: &mut PersistentVolumeClaimSpec, old: Option<&PersistentVolumeClaimSpec>) {
    if old.is_none_or(|old| old.data_source.is_none() && old.data_source_ref.is_none()) {
        // Sources in other namespaces are behind a feature gate that is off by default.
        spec.data_source_ref.take_if(|source| !text(&source.namespace).is_empty());
        if spec.data_source_ref.is_none() {
            spec.data_source.take_if(|source| !is_claim_or_snapshot(source));
        }
    }
    mirror(spec);
}

/// Fills whichever field is unset from the other.
pub fn mirror(spec: &mut PersistentVolumeClaimSpec) {
    match (spec.data_source.clone(), &spec.data_source_ref) {
        (Some(TypedLocalObjectReference { api_group, kind, name }), None) => {
            spec.data_source_ref = Some(TypedObjectReference { api_group, kind, name, namespace: None });
        }
        (None, Some(source)) if text(&source.namespace).is_empty() => spec.data_source = Some(local(source)),
        _ => {}
    }
}

pub fn validate(spec: &PersistentVolumeClaimSpec, path: &Path<'_>, errors: &mut ErrorList) {
    if let Some(source) = &spec.data_source {
        reference(source, &path.child("dataSource"), errors);
    }
    let Some(source) = &spec.data_source_ref else { return };
    let here = path.child("dataSourceRef");
    reference(&local(source), &here, errors);
    let namespace = text(&source.namespace);
    validation::optional_name(namespace, names::dns1123_label, &here.child("namespace"), errors);
    let why = match &spec.data_source {
        Some(_) if !namespace.is_empty() => "may not be specified when dataSourceRef.namespace is specified",
        Some(other) if *other != local(source) => "must match dataSourceRef",
        _ => return,
    };
    errors.push(FieldError::invalid(path, BadValue::Text("{}".to_owned()), why));
}

fn reference(source: &TypedLocalObjectReference, path: &Path<'_>, errors: &mut ErrorList) {
    for (field, value) in [("name", &source.name), ("kind", &source.kind)] {
        validation::require(value, &path.child(field), errors);
    }
    let group = text(&source.api_group);
    if !group.is_empty() {
        validation::texts(names::dns1123_subdomain(group), group, &path.child("apiGroup"), errors);
    } else if source.kind != "PersistentVolumeClaim" {
        errors.push(FieldError::invalid(path, &source.kind, "must be 'PersistentVolumeClaim' when referencing the default apiGroup"));
    }
}

fn is_claim_or_snapshot(source: &TypedLocalObjectReference) -> bool {
    matches!((text(&source.api_group), source.kind.as_str()), ("", "PersistentVolumeClaim") | ("snapshot.storage.k8s.io", "VolumeSnapshot"))
}

fn local(source: &TypedObjectReference) -> TypedLocalObjectReference {
    TypedLocalObjectReference { api_group: source.api_group.clone(), kind: source.kind.clone(), name: source.name.clone() }
}
