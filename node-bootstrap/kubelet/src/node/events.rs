//! The events that a kubelet records about its own Node, with Kubernetes' reasons and messages. Pure.

use k8s_openapi::api::core::v1::{Node, NodeStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_kinds::plan::{EventNote, EventType};

use super::eviction::Resource;

/// A condition, and the reasons for its changes to true and to false.
const TRANSITIONS: [(&str, &str, &str); 4] = [
    ("MemoryPressure", "NodeHasInsufficientMemory", "NodeHasSufficientMemory"),
    ("DiskPressure", "NodeHasDiskPressure", "NodeHasNoDiskPressure"),
    ("PIDPressure", "NodeHasInsufficientPID", "NodeHasSufficientPID"),
    ("Ready", "NodeReady", "NodeNotReady"),
];

/// The name stands for the UID too, because `kubectl describe node` searches for that.
pub(crate) fn about(node: &str, kind: EventType, reason: &str, message: String) -> EventNote {
    let name = Some(node.to_owned());
    EventNote::about::<Node>(&ObjectMeta { uid: name.clone(), name, ..ObjectMeta::default() }, kind, reason, message)
}

pub(crate) fn cordon_changed(node: &str, is_cordoned: bool) -> EventNote {
    status_changed(node, if is_cordoned { "NodeNotSchedulable" } else { "NodeSchedulable" })
}

pub(super) fn threshold_met(node: &str, resource: Resource) -> EventNote {
    about(node, EventType::Warning, "EvictionThresholdMet", format!("Attempting to reclaim {}", resource.name()))
}

/// The events of a status that has replaced `old`.
pub(super) fn between(node: &str, old: Option<&NodeStatus>, new: &NodeStatus) -> Vec<EventNote> {
    let mut events = Vec::new();
    if let Some((_, now)) = old.and_then(boot_id).zip(boot_id(new)).filter(|(before, now)| before != now) {
        events.push(about(node, EventType::Warning, "Rebooted", format!("Node {node} has been rebooted, boot id: {now}")));
    }
    for (type_, if_true, if_false) in TRANSITIONS {
        match (old.and_then(|old| condition(old, type_)), condition(new, type_)) {
            (before, now) if before == now => {}
            // A new node starts as not ready, which is not a change.
            (None, Some("False")) if type_ == "Ready" => {}
            (_, Some("True")) => events.push(status_changed(node, if_true)),
            (_, Some("False")) => events.push(status_changed(node, if_false)),
            _ => {}
        }
    }
    events
}

fn status_changed(node: &str, reason: &str) -> EventNote {
    about(node, EventType::Normal, reason, format!("Node {node} status is now: {reason}"))
}

fn boot_id(status: &NodeStatus) -> Option<&str> {
    status.node_info.as_ref().map(|info| info.boot_id.as_str()).filter(|id| !id.is_empty())
}

fn condition<'a>(status: &'a NodeStatus, type_: &str) -> Option<&'a str> {
    status.conditions.iter().flatten().find(|condition| condition.type_ == type_).map(|condition| condition.status.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn status(boot: &str, disk_pressure: &str, ready: &str) -> NodeStatus {
        let conditions = json!([{"type": "DiskPressure", "status": disk_pressure}, {"type": "Ready", "status": ready}]);
        serde_json::from_value(json!({"nodeInfo": {"bootID": boot}, "conditions": conditions})).unwrap()
    }

    #[test]
    fn each_change_of_a_condition_or_of_the_boot_has_one_event() {
        let reasons =
            |old: Option<&NodeStatus>, new: NodeStatus| between("n", old, &new).iter().map(|event| event.reason.to_string()).collect::<Vec<_>>();
        let ready = status("a", "False", "True");
        assert_eq!(reasons(None, status("a", "False", "False")), ["NodeHasNoDiskPressure"]);
        assert!(reasons(Some(&ready), ready.clone()).is_empty());
        assert_eq!(reasons(Some(&ready), status("a", "True", "False")), ["NodeHasDiskPressure", "NodeNotReady"]);
        assert_eq!(reasons(Some(&status("before", "False", "Unknown")), ready), ["Rebooted", "NodeReady"]);
    }
}
