//! The Node conditions in which the agent says what is wrong with the machine, and an event for each finding.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Node, NodeCondition};
use serde_json::json;
use tokio::sync::watch;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_kinds::time::api_time;
use wheelhouse_net::MissingFeature;
use wheelhouse_tenant_types::mesh::PEERS_UNREACHABLE;

/// Delay while the Node is not registered or the API server is unreachable.
const RETRY: Duration = Duration::from_secs(2);
/// Interval at which a true condition is restored, in case its Node was deleted and registered again.
const RESYNC: Duration = Duration::from_secs(60);

/// A type of condition. It is true while there are findings, and a node that never had one does not get it.
pub struct Condition {
    name: &'static str,
    /// The start of the reasons that the agent gives it. Others set some conditions too, and the agent clears only its own.
    own_reasons: &'static str,
    /// Reason and message once the findings are gone.
    cleared: (&'static str, &'static str),
}

/// Pods work, but not in every way.
pub const DEGRADED: Condition = Condition {
    name: "NetworkDegraded",
    own_reasons: "",
    cleared: ("KernelFeaturesAvailable", "the kernel accepts all network rules, and no check fails"),
};

/// New pods would not work. Kubernetes gives such a node a `NoSchedule` taint.
pub const UNAVAILABLE: Condition =
    Condition { name: "NetworkUnavailable", own_reasons: "PodCheck", cleared: ("PodCheckPassed", "pods work on this node") };

/// Pods do not reach those of some other nodes.
pub const PEERS: Condition = Condition { name: PEERS_UNREACHABLE, own_reasons: "", cleared: ("PeersReachable", "pods reach the other nodes") };

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub reason: &'static str,
    pub message: String,
}

impl From<&MissingFeature> for Finding {
    fn from(missing: &MissingFeature) -> Self {
        Self { reason: "KernelFeatureMissing", message: missing.to_string() }
    }
}

impl Condition {
    /// Keeps the condition equal to the findings, and leaves it alone while they are `None`. Returns once it is false and they cannot change.
    pub async fn keep(&self, client: &Client, node_name: &str, mut findings: watch::Receiver<Option<Vec<Finding>>>) {
        loop {
            let current = findings.borrow_and_update().clone();
            let published = match &current {
                Some(current) => self.publish(client, node_name, current).await,
                None => Ok(()),
            };
            let repeat = match published {
                Ok(()) => current.is_some_and(|current| !current.is_empty()).then_some(RESYNC),
                Err(error) => {
                    tracing::debug!(%error, condition = self.name, "failed to update the Node condition; retrying");
                    Some(RETRY)
                }
            };
            tokio::select! {
                Ok(()) = findings.changed() => {}
                () = tokio::time::sleep(repeat.unwrap_or_default()), if repeat.is_some() => {}
                else => return,
            }
        }
    }

    async fn publish(&self, client: &Client, node_name: &str, findings: &[Finding]) -> Result<(), ClientError> {
        let nodes = client.api("", "v1", "nodes", "");
        let node: Node = nodes.get(node_name).await?;
        let current = node.status.iter().flat_map(|status| status.conditions.iter().flatten()).find(|condition| condition.type_ == self.name);
        let Some(condition) = self.updated(current, findings, SystemClock.now()) else { return Ok(()) };
        nodes.patch::<Node>(node_name, "status", PatchKind::Strategic, "", &json!({"status": {"conditions": [condition]}})).await?;
        let recorder = EventRecorder::new(client.clone(), "wheelhouse-node", Arc::new(SystemClock));
        for Finding { reason, message } in findings {
            // `kubectl describe node` finds events whose uid is the node's name, as the kubelet writes them.
            let note = EventNote { uid: node_name.to_owned(), ..EventNote::about::<Node>(&node.metadata, EventType::Warning, reason, message) };
            recorder.record(&note).await?;
        }
        Ok(())
    }

    /// The condition to write, if it changes.
    fn updated(&self, current: Option<&NodeCondition>, findings: &[Finding], now: Timestamp) -> Option<NodeCondition> {
        let is_own = current.is_some_and(|current| current.reason.as_deref().unwrap_or_default().starts_with(self.own_reasons));
        let (status, reason, message) = match findings {
            [] if !is_own => return None,
            [] => ("False", self.cleared.0, self.cleared.1.to_owned()),
            [first, ..] => ("True", first.reason, findings.iter().map(|finding| finding.message.as_str()).collect::<Vec<_>>().join("; ")),
        };
        let same_status = current.filter(|current| current.status == status);
        if same_status.is_some_and(|current| current.message.as_ref() == Some(&message)) {
            return None;
        }
        Some(NodeCondition {
            type_: self.name.into(),
            status: status.into(),
            reason: Some(reason.into()),
            message: Some(message),
            last_heartbeat_time: Some(api_time(now)),
            last_transition_time: same_status.and_then(|current| current.last_transition_time.clone()).or_else(|| Some(api_time(now))),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_condition_is_written_only_when_it_changes() {
        let at = Timestamp::from_secs;
        let findings = ["a", "b"].map(|message| Finding { reason: "Reason", message: message.into() });
        assert_eq!(DEGRADED.updated(None, &[], at(1)), None);
        let degraded = DEGRADED.updated(None, &findings[..1], at(2)).unwrap();
        assert_eq!(degraded.status, "True");
        assert_eq!(DEGRADED.updated(Some(&degraded), &findings[..1], at(3)), None);
        let worse = DEGRADED.updated(Some(&degraded), &findings, at(4)).unwrap();
        assert_eq!(worse.message.as_deref(), Some("a; b"));
        assert_eq!(worse.last_transition_time, Some(api_time(at(2))));
        let cleared = DEGRADED.updated(Some(&worse), &[], at(5)).unwrap();
        assert_eq!(cleared.status, "False");
        assert_eq!(cleared.last_transition_time, Some(api_time(at(5))));
    }

    #[test]
    fn a_condition_of_a_cloud_controller_is_not_cleared() {
        let is_cleared = |reason: &str| {
            let current = NodeCondition { status: "True".into(), reason: Some(reason.into()), ..NodeCondition::default() };
            UNAVAILABLE.updated(Some(&current), &[], Timestamp::default()).is_some()
        };
        assert_eq!(["NoRouteCreated", "PodCheckFailed"].map(is_cleared), [false, true]);
    }
}
