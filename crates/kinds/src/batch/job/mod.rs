//! Job: pods that run until enough of them have succeeded.
//!
//! Unless asked otherwise a job makes its own selector out of its uid, so that no two jobs ever share pods.

mod backup;
mod columns;
pub(super) mod defaults;
mod failure_policy;
pub mod reconcile;
mod status;
pub mod strategy;
mod success_policy;
mod template_update;
pub mod validate;

use k8s_openapi::api::batch::v1::Job;

use crate::framework::deletion::GarbageCollection;
use crate::prelude::*;
use crate::warnings;

pub struct JobKind;

const ORPHAN_WARNING: &str = "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set \
                              propagationPolicy=Orphan to suppress this warning";

impl TypedKind for JobKind {
    type Object = Job;

    const INFO: KindInfo = KindInfo {
        categories: &["all"],
        subresources: &[subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("batch", "v1", "Job", "jobs", "job")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::workload::job),
        garbage_collection: GarbageCollection::OrphanDependents { warning: Some(ORPHAN_WARNING) },
        keeps_sent_labels: true,
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut Job) {
        defaults::apply(object);
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "spec.template", minor)
    }

    fn prepare_create(object: &mut Job, _: &RequestContext<'_>) -> Verdict {
        strategy::create(object);
        validate::create(object).into()
    }

    fn prepare_update(new: &mut Job, old: &Job, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old, cx.minor).into(),
            Part::Status => status::validate_update(new, old).into(),
        }
    }

    const SPEC_CHANGED_BY_VALUE: bool = true;

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Job, now: Timestamp) -> Vec<Value> {
        columns::cells(object, now)
    }

    const SELECTABLE: &'static [&'static str] = &["status.successful"];

    fn selectable_fields(object: &Job) -> Vec<(&'static str, String)> {
        let succeeded = object.status.as_ref().and_then(|s| s.succeeded).unwrap_or_default();
        vec![("status.successful", succeeded.to_string())]
    }
}
