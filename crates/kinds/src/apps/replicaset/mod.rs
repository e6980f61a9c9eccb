//! ReplicaSet: a number of interchangeable pods of one template. Most belong to a Deployment, one for each of its revisions.

pub(crate) mod columns;
mod validate;

pub mod reconcile;

use k8s_openapi::api::apps::v1::{ReplicaSet, ReplicaSetStatus};

use super::workload;
use crate::core::pod::template;
use crate::framework::restore::Restore;
use crate::prelude::*;
use crate::warnings;

pub struct ReplicaSetKind;

impl TypedKind for ReplicaSetKind {
    type Object = ReplicaSet;

    const INFO: KindInfo = KindInfo {
        short_names: &["rs"],
        categories: &["all"],
        subresources: &[subresource::SCALE, subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("apps", "v1", "ReplicaSet", "replicasets", "replicaset")
    };
    const STRATEGY: Strategy = Strategy {
        warnings: Some(warnings::workload::replica_set),
        backup: Some(Backup::intent(Rank::Workload).except(generated_if_controlled).restored_as(&RESTORE)),
        ..Strategy::DEFAULT
    };

    const NULLABLE: &'static [&'static str] = &[workload::SELECTOR];

    fn default(object: &mut ReplicaSet) {
        let spec = object.spec.get_or_insert_default();
        template::apply_defaults(spec.template.get_or_insert_default());
        spec.replicas.get_or_insert(1);
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "spec.template", minor)
    }

    fn prepare_create(object: &mut ReplicaSet, cx: &RequestContext<'_>) -> Verdict {
        object.status = Some(ReplicaSetStatus::default());
        validate::create(object, cx).into()
    }

    fn prepare_update(new: &mut ReplicaSet, old: &ReplicaSet, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old, cx).into(),
            Part::Status => validate::status(new).into(),
        }
    }

    const SPEC_CHANGED_BY_VALUE: bool = true;
    const STATUS_IGNORES_TEMPLATE: bool = true;

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &ReplicaSet, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}

const RESTORE: Restore = Restore { records_rollout: true, ..Restore::WORKLOAD };
