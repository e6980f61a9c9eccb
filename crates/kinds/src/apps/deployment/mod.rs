//! Deployment: a number of interchangeable pods, replaced gradually when their template changes. It works through ReplicaSets.

mod columns;
mod defaults;
mod validate;

pub mod reconcile;

use k8s_openapi::api::apps::v1::{Deployment, DeploymentStatus};

use super::workload;
use crate::framework::restore::Restore;
use crate::prelude::*;
use crate::{typed, warnings};

pub struct DeploymentKind;

impl TypedKind for DeploymentKind {
    type Object = Deployment;

    const INFO: KindInfo = KindInfo {
        short_names: &["deploy"],
        categories: &["all"],
        subresources: &[subresource::SCALE, subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("apps", "v1", "Deployment", "deployments", "deployment")
    };
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[("status", &[&["spec"], &["metadata", "labels"]])],
        warnings: Some(warnings::workload::deployment),
        backup: Some(Backup::intent(Rank::Workload).restored_as(&Restore::WORKLOAD)),
        ..Strategy::DEFAULT
    };

    const NULLABLE: &'static [&'static str] = &[workload::SELECTOR];

    fn default(object: &mut Deployment) {
        defaults::apply(object);
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "spec.template", minor)
    }

    fn prepare_create(object: &mut Deployment, cx: &RequestContext<'_>) -> Verdict {
        object.status = Some(DeploymentStatus::default());
        validate::create(object, cx).into()
    }

    fn prepare_update(new: &mut Deployment, old: &Deployment, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old, cx).into(),
            Part::Status => {
                new.metadata.labels.clone_from(&old.metadata.labels);
                validate::status(new, old).into()
            }
        }
    }

    /// Annotations count too: the rollback annotation is an order.
    fn spec_changed(new: &Deployment, old: &Deployment) -> Option<bool> {
        Some(new.spec != old.spec || !validation::same(&new.metadata.annotations, &old.metadata.annotations))
    }

    fn spec_changed_from_values(new: &Value, old: &Value) -> Option<bool> {
        let parts = [(&new["spec"], &old["spec"]), (&new["metadata"]["annotations"], &old["metadata"]["annotations"])];
        if parts.iter().all(|(new, old)| new == old) {
            return Some(false);
        }
        parts.iter().any(|(new, old)| typed::contradict(new, old)).then_some(true)
    }

    const STATUS_IGNORES_TEMPLATE: bool = true;

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Deployment, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
