//! Checks the pod selector in the target's scale before metrics are read for it.

use std::collections::BTreeMap;

use super::target::Target;
use super::{Memory, Sync};
use crate::owned::matches;
use crate::plan::{EventType, Plan};
use crate::view::{Key, View};

#[derive(Clone, Debug, thiserror::Error)]
pub enum SelectorError {
    #[error("selector is required")]
    Missing,
    #[error("couldn't convert selector into a corresponding internal selector object: {0}")]
    Invalid(String),
    #[error("pods by selector {selector} are controlled by multiple HPAs: [{}]", autoscalers.join(" "))]
    Ambiguous { selector: String, autoscalers: Vec<String> },
}

/// Fails if the selector is unusable, or if one of the `others` selects any of the same pods.
pub fn check(key: &Key, target: &Target, others: &BTreeMap<Key, Memory>, view: &View) -> Result<(), SelectorError> {
    let selector = target.selector.as_ref().map_err(Clone::clone)?;
    let pods = target.pods(view);
    let overlaps =
        |other: &Memory| other.selector.as_ref().is_some_and(|selector| pods.iter().any(|pod| matches(selector, pod.metadata.labels.as_ref())));
    let in_namespace = others.range(Key::new(key.namespace.clone(), "")..).take_while(|(other, _)| other.namespace == key.namespace);
    let mut autoscalers: Vec<String> = in_namespace.filter(|(_, memory)| overlaps(memory)).map(|(other, _)| other.to_string()).collect();
    if autoscalers.is_empty() {
        return Ok(());
    }
    autoscalers.push(key.to_string());
    autoscalers.sort();
    Err(SelectorError::Ambiguous { selector: selector.to_string(), autoscalers })
}

impl Sync<'_> {
    pub(super) fn report_selector(&mut self, error: &SelectorError, plan: &mut Plan) {
        let message = error.to_string();
        let (event, reason, detail) = match error {
            SelectorError::Missing => ("SelectorRequired", "InvalidSelector", "the HPA target's scale is missing a selector"),
            SelectorError::Invalid(_) => ("InvalidSelector", "InvalidSelector", message.as_str()),
            SelectorError::Ambiguous { .. } => ("AmbiguousSelector", "AmbiguousSelector", message.as_str()),
        };
        self.condition("ScalingActive", "False", reason, detail);
        self.status.current_metrics = None;
        plan.events.extend([event, "FailedComputeMetricsReplicas"].map(|reason| self.note(EventType::Warning, reason, message.clone())));
    }
}
