//! Sets the condition `AgentOutdated` on each Node whose agent is older than the previous release.
//!
//! Such an agent is refused nothing, because its pods must keep running until the tenant has upgraded it.

use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use serde_json::json;
use wheelhouse_base::release::Release;
use wheelhouse_kinds::plan::{Operation, PatchStrategy, Plan};
use wheelhouse_kinds::reconciler::{Context, Reconciler, Trigger};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_kinds::view::{Key, ResourceName, View};
use wheelhouse_tenant_types::agent_protocol::AgentNode;

const CONDITION: &str = "AgentOutdated";
const NODES: ResourceName = ResourceName::new("", "nodes");

/// An agent reports its version just after it has registered its Node. Those up to 0.3.0 never do.
const REPORT_TIMEOUT: Duration = Duration::from_secs(300);

pub struct OutdatedAgents;

impl Reconciler for OutdatedAgents {
    type Memory = ();

    fn name(&self) -> &'static str {
        "agent-version-controller"
    }

    fn service_account(&self) -> &'static str {
        "node-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(NODES)]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, (): &mut ()) -> Plan {
        let Some(node) = view.get::<Node>("", &key.name) else { return Plan::default() };
        let Some(status) = &node.status else { return Plan::default() };
        let is_ours = status.node_info.as_ref().is_some_and(|info| info.kubelet_version.contains("-wheelhouse."));
        let reported_by = node.metadata.creation_timestamp.as_ref().map_or(cx.now, timestamp).plus(REPORT_TIMEOUT);
        let advice = match AgentNode::of(&node).report {
            Some(report) => Release::parse(&report.version)
                .filter(|release| *release < Release::PREVIOUS)
                .map(|release| advice(&release.to_string(), !report.no_self_upgrade)),
            None if is_ours && cx.now < reported_by => return Plan { requeue_at: Some(reported_by), ..Plan::default() },
            None => is_ours.then(|| advice("0.3.0 or older", false)),
        };
        let present = status.conditions.iter().flatten().find(|condition| condition.type_ == CONDITION);
        if present.and_then(|condition| condition.message.as_ref()) == advice.as_ref() {
            return Plan::default();
        }
        let condition = match advice {
            None => json!({"type": CONDITION, "$patch": "delete"}),
            Some(message) => {
                json!({"type": CONDITION, "status": "True", "reason": "Unsupported", "message": message, "lastTransitionTime": api_time(cx.now)})
            }
        };
        let patch = json!({"status": {"conditions": [condition]}});
        let operation = Operation::Patch { resource: NODES, key: key.clone(), subresource: "status", strategy: PatchStrategy::Strategic, patch };
        Plan { operations: vec![operation], ..Plan::default() }
    }
}

fn advice(version: &str, upgrades_itself: bool) -> String {
    let step =
        if upgrades_itself { "run `wheelhouse cluster upgrade CLUSTER --agents`" } else { "install the current one on the machine, and restart it" };
    format!("wheelhouse-node {version} must be upgraded, because the oldest supported release is {}; {step}", Release::PREVIOUS)
}
