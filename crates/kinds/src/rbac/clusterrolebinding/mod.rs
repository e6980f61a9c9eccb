//! ClusterRoleBinding: gives a cluster role to subjects everywhere.

use k8s_openapi::api::rbac::v1::ClusterRoleBinding;

use super::{GROUP, subjects};
use crate::framework::import::{Import, RECREATED};
use crate::prelude::*;

pub struct ClusterRoleBindingKind;

/// What the reference may name.
const ROLE_KINDS: &[&str] = &["ClusterRole"];

impl TypedKind for ClusterRoleBindingKind {
    type Object = ClusterRoleBinding;

    const INFO: KindInfo =
        KindInfo { create_on_update: true, ..KindInfo::cluster(GROUP, "v1", "ClusterRoleBinding", "clusterrolebindings", "clusterrolebinding") };

    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        backup: Some(Backup::intent(Rank::Cluster).imported_as(&Import { skip: skip_import, ..Import::DEFAULT })),
        ..Strategy::DEFAULT
    };
    const NAME_RULE: NameRule = NameRule::PathSegment;

    fn default(object: &mut ClusterRoleBinding) {
        subjects::apply_defaults(&mut object.role_ref, &mut object.subjects);
    }

    fn prepare_create(object: &mut ClusterRoleBinding, _: &RequestContext<'_>) -> Verdict {
        validate(object).into()
    }

    fn prepare_update(new: &mut ClusterRoleBinding, old: &ClusterRoleBinding, _: &RequestContext<'_>) -> Verdict {
        let mut errors = validate(new);
        subjects::role_is_unchanged(&new.role_ref, &old.role_ref, &mut errors);
        errors.into()
    }

    const COLUMNS: &'static [Column] = subjects::COLUMNS;

    fn cells(object: &ClusterRoleBinding, _: Timestamp) -> Vec<Value> {
        subjects::cells(&object.role_ref, &object.subjects)
    }
}

fn validate(object: &ClusterRoleBinding) -> ErrorList {
    subjects::validate(&object.role_ref, &object.subjects, ROLE_KINDS, false)
}

/// Without this binding, the leader runs the whole bootstrap before it starts the controllers.
fn skip_import(binding: &Value) -> Option<&'static str> {
    (binding["metadata"]["name"] == "wheelhouse:cluster-admins").then_some(RECREATED)
}
