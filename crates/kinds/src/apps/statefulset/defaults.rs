//! Defaults of a StatefulSet.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use crate::core::pod::defaults::or_text;
use crate::core::pod::template;

pub fn apply(object: &mut StatefulSet) {
    let spec = object.spec.get_or_insert_default();
    template::apply_defaults(&mut spec.template);
    or_text(&mut spec.pod_management_policy, "OrderedReady");
    let strategy = spec.update_strategy.get_or_insert_default();
    if strategy.type_.as_deref().is_none_or(str::is_empty) {
        strategy.type_ = Some("RollingUpdate".to_owned());
        strategy.rolling_update.get_or_insert_default();
    }
    if let (Some("RollingUpdate"), Some(rolling)) = (strategy.type_.as_deref(), &mut strategy.rolling_update) {
        rolling.partition.get_or_insert(0);
    }
    let retention = spec.persistent_volume_claim_retention_policy.get_or_insert_default();
    or_text(&mut retention.when_deleted, "Retain");
    or_text(&mut retention.when_scaled, "Retain");
    spec.replicas.get_or_insert(1);
    spec.revision_history_limit.get_or_insert(10);
    for claim in spec.volume_claim_templates.iter_mut().flatten() {
        or_text(&mut claim.status.get_or_insert_default().phase, "Pending");
        claim.spec.get_or_insert_default().volume_mode.get_or_insert_with(|| "Filesystem".to_owned());
    }
}

/// Every minor stores and obeys the field. Its gate only adds this default.
pub fn max_unavailable(object: &mut StatefulSet) {
    let strategy = object.spec.as_mut().and_then(|spec| spec.update_strategy.as_mut());
    let strategy = strategy.filter(|strategy| strategy.type_.as_deref() == Some("RollingUpdate"));
    if let Some(rolling) = strategy.and_then(|strategy| strategy.rolling_update.as_mut()) {
        rolling.max_unavailable.get_or_insert(IntOrString::Int(1));
    }
}
