//! ReplicationController: the first kind that kept a number of pods. ReplicaSet is its successor.

mod columns;
mod validate;

pub mod reconcile;

use k8s_openapi::api::core::v1::{ReplicationController, ReplicationControllerStatus};

use crate::core::pod::template;
use crate::framework::deletion::GarbageCollection;
use crate::framework::restore::{Restore, template_mounts};
use crate::prelude::*;
use crate::warnings;

pub struct ReplicationControllerKind;

impl TypedKind for ReplicationControllerKind {
    type Object = ReplicationController;

    const NAME_RULE: NameRule = NameRule::SubdomainBytes;

    const INFO: KindInfo = KindInfo {
        short_names: &["rc"],
        categories: &["all"],
        subresources: &[subresource::SCALE, subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("", "v1", "ReplicationController", "replicationcontrollers", "replicationcontroller")
    };
    const STRATEGY: Strategy = Strategy {
        warnings: Some(warnings::workload::replication_controller),
        garbage_collection: GarbageCollection::OrphanDependents { warning: None },
        etcd_folder: Some("controllers"),
        backup: Some(Backup::intent(Rank::Workload).restored_as(&Restore { mounts: template_mounts, ..Restore::CASCADING })),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut ReplicationController) {
        let spec = object.spec.get_or_insert_default();
        spec.replicas.get_or_insert(1);
        let Some(pods) = spec.template.as_mut() else { return };
        template::apply_defaults(pods);
        // The template's labels stand in for a selector, and for labels of its own.
        if let Some(labels) = pods.metadata.as_ref().and_then(|m| m.labels.clone()).filter(|l| !l.is_empty()) {
            if spec.selector.as_ref().is_none_or(|s| s.is_empty()) {
                spec.selector = Some(labels.clone());
            }
            if object.metadata.labels.as_ref().is_none_or(|l| l.is_empty()) {
                object.metadata.labels = Some(labels);
            }
        }
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "spec.template", minor)
    }

    fn prepare_create(object: &mut ReplicationController, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(ReplicationControllerStatus::default());
        validate::controller(object).into()
    }

    fn prepare_update(new: &mut ReplicationController, old: &ReplicationController, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::controller(new).into(),
            Part::Status => validate::status(new).into(),
        }
    }

    const COLUMNS: &'static [Column] = crate::apps::replicaset::columns::COLUMNS;

    fn cells(object: &ReplicationController, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }

    const SELECTABLE: &'static [&'static str] = &["status.replicas"];

    fn selectable_fields(object: &ReplicationController) -> Vec<(&'static str, String)> {
        vec![("status.replicas", object.status.as_ref().map(|s| s.replicas).unwrap_or_default().to_string())]
    }
}
