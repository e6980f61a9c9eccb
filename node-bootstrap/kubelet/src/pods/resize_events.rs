//! The events of a resize, derived from the pod's conditions. Pure.

use k8s_openapi::api::core::v1::{Container, Pod, PodCondition, PodStatus};
use serde::Serialize;
use serde_json::{Value, json};
use wheelhouse_kinds::plan::EventType;

use crate::lifecycle::conditions::RESIZE;
use crate::spec::meta;

/// The type, reason and message of each event between two statuses. `pod` has the wanted resources.
pub(super) fn between(before: Option<&PodStatus>, now: &PodStatus, pod: &Pod) -> Vec<(EventType, String, String)> {
    let [pending, in_progress] = RESIZE.map(|kind| (before.and_then(|before| condition(before, kind)), condition(now, kind)));
    let mut events = Vec::new();
    match in_progress {
        (None, Some(_)) => events.push((EventType::Normal, "ResizeStarted".to_owned(), message("started", pod, None))),
        (Some(_), None) => events.push((EventType::Normal, "ResizeCompleted".to_owned(), message("completed", pod, None))),
        _ => {}
    }
    for (old, new) in [pending, in_progress] {
        if let Some(new) = new.filter(|new| new.reason.is_some() && old.is_none_or(|old| old.reason != new.reason)) {
            let reason = meta(&new.reason);
            let state = if reason == "Error" { "error" } else { reason };
            events.push((EventType::Warning, format!("Resize{reason}"), message(state, pod, new.message.as_deref())));
        }
    }
    events
}

fn condition<'a>(status: &'a PodStatus, kind: &str) -> Option<&'a PodCondition> {
    status.conditions.iter().flatten().find(|condition| condition.type_ == kind)
}

/// The fields have the kubelet's order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Summary<'a> {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    init_containers: Vec<Value>,
    containers: Vec<Value>,
    generation: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
}

fn message(state: &str, pod: &Pod, error: Option<&str>) -> String {
    let entry = |one: &Container| json!({"name": one.name, "resources": one.resources});
    let summary = Summary {
        init_containers: pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten()).map(entry).collect(),
        containers: pod.spec.iter().flat_map(|spec| &spec.containers).map(entry).collect(),
        generation: pod.metadata.generation.unwrap_or(0),
        error,
    };
    format!("Pod resize {state}: {}", serde_json::to_string(&summary).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_has_the_kubelets_order_of_fields() {
        let spec = json!({"containers": [{"name": "a", "resources": {}}], "initContainers": [{"name": "b", "resources": {}}]});
        let pod = serde_json::from_value(json!({"metadata": {"generation": 2}, "spec": spec})).unwrap();
        let summary = r#"{"initContainers":[{"name":"b","resources":{}}],"containers":[{"name":"a","resources":{}}],"generation":2,"error":"no"}"#;
        assert_eq!(message("error", &pod, Some("no")), format!("Pod resize error: {summary}"));
    }

    #[test]
    fn each_change_of_a_resize_has_one_event() {
        let deferred = (RESIZE[0], Some("Deferred"));
        let steps = [("Ready", None), deferred, deferred, (RESIZE[1], None), (RESIZE[1], Some("Error")), ("Ready", None)];
        let statuses: [PodStatus; 6] =
            steps.map(|(kind, reason)| serde_json::from_value(json!({"conditions": [{"type": kind, "status": "True", "reason": reason}]})).unwrap());
        let events = statuses.windows(2).flat_map(|pair| between(Some(&pair[0]), &pair[1], &Pod::default()));
        assert_eq!(events.map(|(_, reason, _)| reason).collect::<Vec<_>>(), ["ResizeDeferred", "ResizeStarted", "ResizeError", "ResizeCompleted"]);
    }
}
