//! ClusterRole: what may be done anywhere, or outside all namespaces. One with an aggregation rule has its rules written by a controller.

pub mod aggregation;
pub mod reconcile;

use k8s_openapi::api::rbac::v1::ClusterRole;

use super::{GROUP, rules};
use crate::framework::cluster_state::ApiResult;
use crate::framework::restore::{Present, Restore, keep};
use crate::prelude::*;

pub struct ClusterRoleKind;

impl TypedKind for ClusterRoleKind {
    type Object = ClusterRole;

    const INFO: KindInfo = KindInfo { create_on_update: true, ..KindInfo::cluster(GROUP, "v1", "ClusterRole", "clusterroles", "clusterrole") };

    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        backup: Some(Backup::intent(Rank::Cluster).restored_as(&Restore { adapt: keep_aggregated_rules, ..Restore::DEFAULT })),
        ..Strategy::DEFAULT
    };
    const NAME_RULE: NameRule = NameRule::PathSegment;

    fn prepare_create(object: &mut ClusterRole, _: &RequestContext<'_>) -> Verdict {
        validate(object).into()
    }
}

fn validate(object: &ClusterRole) -> ErrorList {
    let mut errors = ErrorList::new();
    rules::validate(&object.rules, false, &mut errors);
    if let Some(aggregation) = &object.aggregation_rule {
        let path = Path::new("aggregationRule");
        let path = path.child("clusterRoleSelectors");
        let selectors = items(&aggregation.cluster_role_selectors);
        if selectors.is_empty() {
            errors.push(FieldError::required(&path, "at least one clusterRoleSelector required if aggregationRule is non-nil"));
        }
        for (at, selector) in selectors.iter().enumerate() {
            let before = errors.len();
            validation::label_selector(selector, &path.index(at), &mut errors);
            if errors.len() > before {
                errors.push(FieldError::invalid(&path.index(at), BadValue::Null, "invalid label selector."));
            }
        }
    }
    errors
}

fn keep_aggregated_rules(role: &mut Value, live: Option<&Value>, _: &dyn Present) -> ApiResult<Option<String>> {
    if let Some(live) = live.filter(|_| role["aggregationRule"].is_object()) {
        keep(role, live, "rules");
    }
    Ok(None)
}
