//! Pod templates, for the kinds that have one.

use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::{annotations, defaults, validate};
use wheelhouse_meta::validation as names;
use wheelhouse_schema::{catalog_of, gated};

use crate::framework::{semantic, typed};
use crate::prelude::*;

pub fn apply_defaults(template: &mut PodTemplateSpec) {
    defaults::pod_spec(template.spec.get_or_insert_default());
}

/// Whether two templates, as JSON, produce the same pods in `minor`.
///
/// Stored templates are never migrated. One of the two may lack a default that came later, or have a field that `minor` drops from new objects.
/// Neither may start a rollout.
pub fn same(left: &Value, right: &Value, minor: Minor) -> bool {
    let as_written_now = |stored: &Value| {
        let mut template: PodTemplateSpec = typed::from_value(stored).ok()?;
        apply_defaults(&mut template);
        let mut template = serde_json::to_value(template).ok()?;
        gated::drop_disabled(&mut template, None, &catalog_of(minor).definition("io.k8s.api.core.v1.PodTemplateSpec")?, minor);
        Some(template)
    };
    // Most revisions differ in this, and are not decoded.
    if left["spec"]["containers"][0]["image"] != right["spec"]["containers"][0]["image"] {
        return false;
    }
    left == right || as_written_now(left).zip(as_written_now(right)).is_some_and(|(left, right)| semantic::same_template(&left, &right))
}

/// `path` is the template's.
pub fn validate(template: &PodTemplateSpec, path: &Path<'_>, errors: &mut ErrorList) {
    if let Some(metadata) = &template.metadata {
        // Upstream leaves the metadata out of these paths.
        self::metadata(metadata, path, errors);
    }
    let spec = validation::or_default(&template.spec);
    template.metadata.iter().for_each(|metadata| annotations::validate(metadata, &spec, &path.child("annotations"), errors));
    validate::pod_spec(&spec, None, &path.child("spec"), errors);
    template.metadata.iter().for_each(|metadata| annotations::match_fields(metadata, &spec, &path.child("spec"), errors));
    if !items(&spec.ephemeral_containers).is_empty() {
        let why = "ephemeral containers not allowed in pod template";
        errors.push(FieldError::forbidden(&path.child("spec").child("ephemeralContainers"), why));
    }
}

/// What objects made from a template get: labels and annotations.
pub fn metadata(metadata: &ObjectMeta, path: &Path<'_>, errors: &mut ErrorList) {
    validation::labels(&metadata.labels, &path.child("labels"), errors);
    if let Some(annotations) = &metadata.annotations {
        let annotations = annotations.iter().map(|(k, v)| (k.clone(), Value::from(v.as_str()))).collect();
        errors.extend(names::annotations(&annotations, &path.child("annotations")));
    }
}

/// A template whose pods the selector would not take. The labels are shown as null where there are none at all.
pub fn mismatch(labels: &Option<std::collections::BTreeMap<String, String>>, path: &Path<'_>, errors: &mut ErrorList) {
    let shown = labels.as_ref().map_or_else(|| BadValue::Text("null".to_owned()), BadValue::typed);
    let path = path.child("metadata");
    errors.push(FieldError::invalid(&path.child("labels"), shown, "`selector` does not match template `labels`"));
}
