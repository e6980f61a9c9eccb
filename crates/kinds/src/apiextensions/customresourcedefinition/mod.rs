//! CustomResourceDefinition: a kind that a cluster defines for itself.
//!
//! ```text
//! create -> NamesAccepted -> Established: served -> deleted: Terminating, its objects go -> the finalizer goes, and the definition with it
//! ```
//!
//! What it defines is served once its names are accepted, from the store's own state and on every replica.

mod approval;
mod columns;
mod default_values;
mod defaults;
mod detached;
mod keywords;
pub mod reconcile;
mod schemas;
mod structural;
mod summary;
#[cfg(test)]
mod tests;
mod validate;
mod versions;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinitionCondition, CustomResourceDefinitionNames, CustomResourceDefinitionStatus,
};
use serde_json::json;
use wheelhouse_meta::time::rfc3339;

use crate::framework::deletion::{Container, Deletion, Propagation};
use crate::framework::restore::Restore;
use crate::prelude::*;
pub(crate) use detached::DetachedSchemas;
pub use summary::{Summary, SummarySpec, SummaryVersion};

pub struct CustomResourceDefinitionKind;

/// Keeps a deleted definition until none of its objects is left.
pub const CLEANUP_FINALIZER: &str = "customresourcecleanup.apiextensions.k8s.io";

impl TypedKind for CustomResourceDefinitionKind {
    type Object = CustomResourceDefinition;

    const INFO: KindInfo = KindInfo {
        short_names: &["crd", "crds"],
        categories: &["api-extensions"],
        subresources: &[subresource::STATUS],
        generation: true,
        unconditional_update: false,
        ..KindInfo::cluster("apiextensions.k8s.io", "v1", "CustomResourceDefinition", "customresourcedefinitions", "customresourcedefinition")
    };
    const STRATEGY: Strategy = Strategy {
        deletion: Deletion::AfterContents(&Self),
        large_spec_field: Some("versions"),
        etcd_folder: Some("apiextensions.k8s.io/customresourcedefinitions"),
        backup: Some(Backup::intent(Rank::Definition).restored_as(&RESTORE)),
        ..Strategy::DEFAULT
    };

    fn strategy_in(minor: Minor) -> &'static Strategy {
        const METADATA_RESET: Strategy = Strategy { reset_fields: &[("status", METADATA_AND_SPEC)], ..CustomResourceDefinitionKind::STRATEGY };
        if minor.has(Gate::StatusMetadataOwnership) { &Self::STRATEGY } else { &METADATA_RESET }
    }

    fn default(object: &mut CustomResourceDefinition) {
        defaults::apply(object);
    }

    fn prepare_create(object: &mut CustomResourceDefinition, cx: &RequestContext<'_>) -> Verdict {
        let json = json!(object);
        prepare_create(object, &detached::schemas(&json), cx.minor)
    }

    fn prepare_update(new: &mut CustomResourceDefinition, old: &CustomResourceDefinition, cx: &RequestContext<'_>) -> Verdict {
        let (new_json, old_json) = (json!(new), json!(old));
        prepare_update(new, &detached::schemas(&new_json), Definition { object: old, schemas: &detached::schemas(&old_json), minor: cx.minor }, cx)
    }
}

impl Container for CustomResourceDefinitionKind {
    fn begin_deletion(&self, object: &mut Value, _: Option<Propagation>, now: Timestamp) {
        begin_deletion(object, now);
    }
}

/// A definition as validation reads it.
#[derive(Clone, Copy)]
struct Definition<'a> {
    /// Its own schemas are ignored.
    object: &'a CustomResourceDefinition,
    /// The `openAPIV3Schema` of each version, in canonical form; null where it is missing.
    schemas: &'a [&'a Value],
    /// The cluster's.
    minor: Minor,
}

fn prepare_create(object: &mut CustomResourceDefinition, schemas: &[&Value], minor: Minor) -> Verdict {
    object.status = Some(CustomResourceDefinitionStatus { accepted_names: Some(no_names()), ..CustomResourceDefinitionStatus::default() });
    keep_stored_versions(object);
    Verdict { errors: validate::create(Definition { object, schemas, minor }), warnings: schemas::warnings(schemas, &[], minor) }
}

fn prepare_update(new: &mut CustomResourceDefinition, schemas: &[&Value], old: Definition<'_>, cx: &RequestContext<'_>) -> Verdict {
    // Unlike for other kinds, Kubernetes lets a write to the status change the metadata.
    if restore_other_part!(new, old.object, cx) == Part::Status {
        // An apply skips the defaults of versions that it leaves unchanged.
        defaults::stored_versions(new);
        return validate::accepted_names(new).into();
    }
    keep_stored_versions(new);
    let errors = validate::update(Definition { object: new, schemas, ..old }, old);
    Verdict { errors, warnings: schemas::warnings(schemas, old.schemas, old.minor) }
}

/// What an object shows whose names nobody has looked at yet.
fn no_names() -> CustomResourceDefinitionNames {
    CustomResourceDefinitionNames::default()
}

/// A version in which objects are, or were, stored.
fn keep_stored_versions(object: &mut CustomResourceDefinition) {
    let Some(storage) = object.spec.versions.iter().find(|v| v.storage).map(|v| v.name.clone()) else { return };
    let stored = object.status.get_or_insert_default().stored_versions.get_or_insert_default();
    if !stored.contains(&storage) {
        stored.push(storage);
    }
}

/// Whether a condition is true.
pub fn is_true(object: &CustomResourceDefinition, condition: &str) -> bool {
    conditions(object).iter().any(|c| c.type_ == condition && c.status == "True")
}

fn conditions(object: &CustomResourceDefinition) -> &[CustomResourceDefinitionCondition] {
    object.status.as_ref().and_then(|s| s.conditions.as_deref()).unwrap_or_default()
}

/// The first step of deleting a definition: it waits for its objects, and says so. In place on the object as JSON, as the registry's deletion has it.
pub fn begin_deletion(object: &mut Value, now: Timestamp) {
    let finalizers = &mut object["metadata"]["finalizers"];
    if !finalizers.is_array() {
        *finalizers = json!([]);
    }
    if let Some(finalizers) = finalizers.as_array_mut().filter(|f| !f.iter().any(|f| f == CLEANUP_FINALIZER)) {
        finalizers.push(CLEANUP_FINALIZER.into());
    }
    let condition = json!({
        "type": "Terminating", "status": "True", "lastTransitionTime": rfc3339(now), "reason": "InstanceDeletionPending",
        "message": "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon",
    });
    let conditions = &mut object["status"]["conditions"];
    match conditions.as_array_mut() {
        Some(conditions) if conditions.iter().any(|c| c["type"] == "Terminating") => {}
        Some(conditions) => conditions.push(condition),
        None => *conditions = json!([condition]),
    }
}

const RESTORE: Restore = Restore { awaits: Some(("Established", "not established; see its conditions")), ..Restore::IRREPLACEABLE };
