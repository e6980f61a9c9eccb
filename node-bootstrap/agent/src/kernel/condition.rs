//! Reports missing kernel features in a Node condition and in events.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Node, NodeCondition};
use serde_json::json;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_kinds::time::api_time;
use wheelhouse_net::MissingFeature;
use wheelhouse_runtime::Stop;

const CONDITION: &str = "NetworkDegraded";
const REASON: &str = "KernelFeatureMissing";

/// Delay while the Node is not registered or the API server is unreachable.
const RETRY: Duration = Duration::from_secs(2);
/// Interval at which a degraded node restores the condition, in case its Node was deleted and registered again.
const RESYNC: Duration = Duration::from_secs(60);

/// Keeps the condition up to date until stopped. If nothing is missing, clears the condition of an earlier start and returns.
pub async fn report(client: Client, node_name: String, missing: Vec<MissingFeature>, mut stop: Stop) {
    let messages: Vec<String> = missing.iter().map(ToString::to_string).collect();
    for message in &messages {
        tracing::error!(reason = message.as_str(), "node networking is degraded");
    }
    let recorder = EventRecorder::new(client.clone(), "wheelhouse-node", Arc::new(SystemClock));
    while let Some(result) = stop.or(publish(&client, &recorder, &node_name, &messages)).await {
        let delay = match result {
            Ok(()) if messages.is_empty() => return,
            Ok(()) => RESYNC,
            Err(error) => {
                tracing::debug!(%error, condition = CONDITION, "failed to update the Node condition; retrying");
                RETRY
            }
        };
        if stop.or(tokio::time::sleep(delay)).await.is_none() {
            return;
        }
    }
}

async fn publish(client: &Client, recorder: &EventRecorder, node_name: &str, messages: &[String]) -> Result<(), ClientError> {
    let nodes = client.api("", "v1", "nodes", "");
    let node: Node = nodes.get(node_name).await?;
    let current = node.status.iter().flat_map(|status| status.conditions.iter().flatten()).find(|condition| condition.type_ == CONDITION);
    let Some(condition) = updated(current, messages, SystemClock.now()) else { return Ok(()) };
    nodes.patch::<Node>(node_name, "status", PatchKind::Strategic, "", &json!({"status": {"conditions": [condition]}})).await?;
    for message in messages {
        // `kubectl describe node` finds events whose uid is the node's name, as the kubelet writes them.
        let note = EventNote { uid: node_name.to_owned(), ..EventNote::about::<Node>(&node.metadata, EventType::Warning, REASON, message) };
        recorder.record(&note).await?;
    }
    Ok(())
}

/// The condition to write, if it changes. A node that was never degraded does not get one.
fn updated(current: Option<&NodeCondition>, messages: &[String], now: Timestamp) -> Option<NodeCondition> {
    let (status, reason, message) = match messages {
        [] if current.is_none() => return None,
        [] => ("False", "KernelFeaturesAvailable", "the kernel accepts all network rules".to_owned()),
        _ => ("True", REASON, messages.join("; ")),
    };
    let same_status = current.filter(|current| current.status == status);
    if same_status.is_some_and(|current| current.message.as_ref() == Some(&message)) {
        return None;
    }
    Some(NodeCondition {
        type_: CONDITION.into(),
        status: status.into(),
        reason: Some(reason.into()),
        message: Some(message),
        last_heartbeat_time: Some(api_time(now)),
        last_transition_time: same_status.and_then(|current| current.last_transition_time.clone()).or_else(|| Some(api_time(now))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_condition_is_written_only_when_it_changes() {
        let at = Timestamp::from_secs;
        assert_eq!(updated(None, &[], at(1)), None);
        let degraded = updated(None, &["a".into()], at(2)).unwrap();
        assert_eq!(degraded.status, "True");
        assert_eq!(updated(Some(&degraded), &["a".into()], at(3)), None);
        let worse = updated(Some(&degraded), &["a".into(), "b".into()], at(4)).unwrap();
        assert_eq!(worse.message.as_deref(), Some("a; b"));
        assert_eq!(worse.last_transition_time, Some(api_time(at(2))));
        let cleared = updated(Some(&worse), &[], at(5)).unwrap();
        assert_eq!(cleared.status, "False");
        assert_eq!(cleared.last_transition_time, Some(api_time(at(5))));
    }
}
