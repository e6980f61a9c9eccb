//! The builds of the node agent that the service offers and that nodes run.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::UpgradePhase;
use crate::words::open_enum;

/// The agents of a cluster's nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Agents {
    /// The builds that all of the cluster's ready hosts offer, one for each architecture.
    pub builds: Vec<AgentBuild>,
    /// All nodes, by name.
    pub nodes: Vec<NodeAgent>,
    /// The last upgrade.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub upgrade: Option<AgentUpgrade>,
}

/// A build of `wheelhouse-node`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct AgentBuild {
    /// As `uname -m` prints it.
    pub architecture: String,
    /// SHA-256 of the program, in hexadecimal.
    pub sha256: String,
    /// Release and commit. Empty for a build that the operator has added.
    pub version: String,
    /// The oldest glibc that it runs on.
    pub glibc: String,
}

/// The agent of one node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct NodeAgent {
    /// Name of the node.
    pub name: String,
    /// Release and commit. Empty if the agent does not report them.
    pub version: String,
    /// SHA-256 of the program. Empty until an upgrade has asked for it.
    pub sha256: String,
    /// How it compares with the offered build. An upgrade skips `Manual` nodes.
    pub state: AgentState,
    /// Why the node is skipped, or why its last upgrade failed.
    pub message: String,
}

open_enum! {
    /// How a node's agent compares with the offered build.
    AgentState { Current, Outdated, Unchecked, Trial, Manual }
}

/// An upgrade of agents.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct AgentUpgrade {
    /// ID of the upgrade.
    pub id: String,
    /// It fails with the first node that fails.
    pub phase: UpgradePhase,
    /// Which node failed, and why.
    pub message: String,
}

/// An upgrade of agents to start.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct AgentUpgradeRequest {
    /// How long the new build must work before a node keeps it. Defaults to 60.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 600)]
    pub trial_seconds: Option<u32>,
}

impl Agents {
    /// Whether an upgrade is in progress.
    pub fn is_upgrading(&self) -> bool {
        self.upgrade.as_ref().is_some_and(|upgrade| upgrade.phase == UpgradePhase::Running)
    }

    /// Such as `2 of 3 nodes run the service's agent`.
    pub fn summary(&self) -> String {
        let current = self.nodes.iter().filter(|node| node.state == AgentState::Current).count();
        format!("{current} of {} nodes run the service's agent", self.nodes.len())
    }
}
