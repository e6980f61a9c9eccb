//! HorizontalPodAutoscaler: as many pods as some measures ask for, between two bounds.

mod columns;
mod defaults;
mod metrics;
mod validate;
mod versions;

pub mod reconcile;

use k8s_openapi::api::autoscaling::v2::{HorizontalPodAutoscaler, HorizontalPodAutoscalerStatus};

use crate::kind::LaterField;
use crate::prelude::*;

pub struct HorizontalPodAutoscalerKind;

impl TypedKind for HorizontalPodAutoscalerKind {
    type Object = HorizontalPodAutoscaler;

    const INFO: KindInfo = KindInfo {
        short_names: &["hpa"],
        categories: &["all"],
        subresources: &[subresource::STATUS],
        ..KindInfo::namespaced("autoscaling", "v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers", "horizontalpodautoscaler")
    };
    const STRATEGY: Strategy = Strategy { backup: Some(Backup::intent(Rank::Workload)), ..Strategy::DEFAULT };

    const OTHER_VERSIONS: &'static [OtherVersion] = &[versions::V1];
    const LATER_FIELDS: &'static [LaterField] = &[(Gate::HPAGeneration, "/status/conditions", "observedGeneration")];

    fn default(object: &mut HorizontalPodAutoscaler) {
        defaults::apply(object);
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        (object["spec"]["minReplicas"] == 0).then(|| GatedError::Without(Gate::HPAScaleToZero, validate::too_few_replicas(0))).into_iter().collect()
    }

    fn prepare_create(object: &mut HorizontalPodAutoscaler, cx: &RequestContext<'_>) -> Verdict {
        if cx.minor.has(Gate::HPAGeneration) {
            object.metadata.generation = Some(1);
        }
        object.status = Some(HorizontalPodAutoscalerStatus::default());
        validate::autoscaler(object).into()
    }

    fn prepare_update(new: &mut HorizontalPodAutoscaler, old: &HorizontalPodAutoscaler, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => {
                if cx.minor.has(Gate::HPAGeneration) && new.spec != old.spec {
                    new.metadata.generation = Some(old.metadata.generation.unwrap_or(0).saturating_add(1));
                }
                validate::autoscaler(new).into()
            }
            Part::Status => validate::status(new).into(),
        }
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &HorizontalPodAutoscaler, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}
