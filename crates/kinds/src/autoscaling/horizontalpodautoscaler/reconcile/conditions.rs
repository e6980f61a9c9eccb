//! `AbleToScale`, `ScalingActive`, `ScalingLimited` and `ScaledToZero`.

use std::collections::BTreeMap;

use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscalerCondition;
use wheelhouse_schema::Gate;

use super::Sync;
use crate::time::api_time;
use crate::validation::items;
use crate::view::Record;

const SCALED_TO_ZERO: &str = "ScaledToZero";

/// The `observedGeneration` of each condition, by its type. The typed condition lacks the field.
pub type Generations = BTreeMap<String, i64>;

pub fn generations_of(autoscaler: &Record) -> Generations {
    let object = autoscaler.value();
    let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    conditions.filter_map(|condition| Some((condition["type"].as_str()?.to_owned(), condition["observedGeneration"].as_i64()?))).collect()
}

impl Sync<'_> {
    /// Sets a condition; its time moves with its status alone.
    pub fn condition(&mut self, kind: &str, value: &str, reason: &str, message: &str) {
        if let Some(generation) = self.autoscaler.metadata.generation.filter(|_| self.minor.has(Gate::HPAGeneration)) {
            self.generations.insert(kind.to_owned(), generation);
        }
        let now = api_time(self.now);
        let conditions = self.status.conditions.get_or_insert_default();
        let at = conditions.iter().position(|condition| condition.type_ == kind);
        let since = at.map(|at| &conditions[at]).filter(|old| old.status == value).and_then(|old| old.last_transition_time.clone());
        let fresh = HorizontalPodAutoscalerCondition {
            last_transition_time: since.or(Some(now)),
            message: Some(message.to_owned()),
            reason: Some(reason.to_owned()),
            status: value.to_owned(),
            type_: kind.to_owned(),
        };
        match at {
            Some(at) => conditions[at] = fresh,
            None => conditions.push(fresh),
        }
    }

    /// Whether this controller, and not a user, has set the target's replicas to zero.
    pub fn has_scaled_to_zero(&self) -> bool {
        let mut conditions = items(&self.status.conditions).iter();
        self.minor.has(Gate::HPAScaleToZero) && conditions.any(|condition| condition.type_ == SCALED_TO_ZERO && condition.status == "True")
    }

    /// Notes whether the size that this controller sets is zero.
    pub fn note_size(&mut self, replicas: i32) {
        if !self.minor.has(Gate::HPAScaleToZero) {
            self.status.conditions.iter_mut().for_each(|conditions| conditions.retain(|condition| condition.type_ != SCALED_TO_ZERO));
        } else if replicas == 0 {
            self.condition(SCALED_TO_ZERO, "True", "ScaledToZero", "the HPA controller scaled the workload to zero");
        } else {
            self.condition(SCALED_TO_ZERO, "False", "NotScaledToZero", "the HPA controller did not scale the workload to zero");
        }
    }
}
