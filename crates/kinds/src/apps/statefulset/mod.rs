//! StatefulSet: pods with names, order and storage of their own, numbered from a start.

mod collected;
mod columns;
mod defaults;
mod restore;
mod validate;

pub mod reconcile;

use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetStatus};

use super::workload;
use crate::prelude::*;
use crate::warnings;

pub struct StatefulSetKind;

impl TypedKind for StatefulSetKind {
    type Object = StatefulSet;

    /// Pods are named after it, and a pod's name is its host name.
    const NAME_RULE: NameRule = NameRule::Label;

    const INFO: KindInfo = KindInfo {
        short_names: &["sts"],
        categories: &["all"],
        subresources: &[subresource::SCALE, subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("apps", "v1", "StatefulSet", "statefulsets", "statefulset")
    };
    const STRATEGY: Strategy = Strategy {
        warnings: Some(warnings::workload::stateful_set),
        backup: Some(Backup::intent(Rank::Workload).restored_as(&restore::RULES)),
        ..Strategy::DEFAULT
    };

    const NULLABLE: &'static [&'static str] = &[workload::SELECTOR];

    const DEFAULTING_GATES: &'static [Gate] = &[Gate::MaxUnavailableStatefulSet];

    fn default(object: &mut StatefulSet) {
        defaults::apply(object);
    }

    fn gated_defaults(object: &mut StatefulSet, minor: Minor) {
        if minor.has(Gate::MaxUnavailableStatefulSet) {
            defaults::max_unavailable(object);
        }
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "spec.template", minor)
    }

    fn prepare_create(object: &mut StatefulSet, cx: &RequestContext<'_>) -> Verdict {
        object.status = Some(StatefulSetStatus::default());
        validate::create(object, cx).into()
    }

    fn prepare_update(new: &mut StatefulSet, old: &StatefulSet, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old, cx).into(),
            Part::Status => validate::status(new, old).into(),
        }
    }

    const SPEC_CHANGED_BY_VALUE: bool = true;
    const STATUS_IGNORES_TEMPLATE: bool = true;

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &StatefulSet, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
