//! Upgrades and rollbacks, and the states of Kubernetes versions.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::words::open_enum;
use crate::{Cluster, foreign};

/// Where a Kubernetes version is in its life.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, derive_more::Display)]
#[serde(rename_all = "lowercase")]
#[display("{}", self.as_str())]
pub enum VersionState {
    Preview,
    Deprecated,
    Expired,
    /// Also stands for a state of a newer server.
    #[default]
    #[serde(other)]
    Supported,
}

impl VersionState {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Preview => "preview",
            Self::Supported => "supported",
            Self::Deprecated => "deprecated",
            Self::Expired => "expired",
        }
    }
}

/// An upgrade or a rollback, by one minor version.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct UpgradeRequest {
    /// Defaults to the next version for an upgrade, and to the previous one for a rollback. If the cluster has it already, nothing happens.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<foreign::KubernetesVersion>)]
    pub to: Option<String>,
    /// Passes findings of severity `Blocks`. A forced rollback deletes the objects of kinds that the older version lacks.
    #[serde(default)]
    pub force: bool,
    /// Runs the check and changes nothing.
    #[serde(default)]
    pub dry_run: bool,
}

/// The check of an upgrade or a rollback, and the cluster with its order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct UpgradeResult {
    /// The version before.
    pub from: String,
    /// The version afterwards. Equals `from` if there is nothing to do.
    pub to: String,
    /// Whether this was a dry run.
    pub dry_run: bool,
    /// Whether a finding stops the request, with its `force`. Only a dry run can have this; any other request then gets a 409.
    pub blocked: bool,
    /// Whether a forced rollback deletes objects.
    pub deletes_objects: bool,
    /// What the check found. Empty in the response to a repeated request.
    pub findings: Vec<Finding>,
    /// Its `upgrade` reports the progress.
    pub cluster: Cluster,
}

impl UpgradeResult {
    /// Whether the version is changing, or has changed, for this request.
    pub fn is_ordered(&self) -> bool {
        !self.dry_run && self.from != self.to
    }
}

/// Something that an upgrade or a rollback affects.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct Finding {
    /// `force` passes `Blocks`, but not `AlwaysBlocks`.
    #[schema(required)]
    pub severity: Severity,
    /// Machine-readable cause.
    #[schema(required)]
    pub reason: String,
    /// The object, user or node.
    #[schema(required)]
    pub object: String,
    /// What is wrong with it.
    #[schema(required)]
    pub message: String,
}

open_enum! {
    /// Whether a finding stops an upgrade or a rollback.
    Severity { Warning, Blocks, AlwaysBlocks }
}

/// The progress of an upgrade or a rollback.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Upgrade {
    /// ID of the order.
    pub id: String,
    /// The version before.
    pub from: String,
    /// The version afterwards. A rollback has the lower one here.
    pub to: String,
    /// `Succeeded` once all ready replicas serve `to`. A failed order has changed nothing.
    pub phase: UpgradePhase,
    /// Why the order failed, or what delays it.
    #[serde(default)]
    pub message: String,
}

impl Upgrade {
    /// `upgrade` or `rollback`
    pub fn noun(&self) -> &'static str {
        if crate::parse::minor(&self.to) < crate::parse::minor(&self.from) { "rollback" } else { "upgrade" }
    }
}

open_enum! {
    /// How far an upgrade or a rollback has come.
    UpgradePhase { Running, Succeeded, Failed }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::Version;

    #[test]
    fn versions_of_older_and_newer_servers_count_as_supported() {
        let state = |version| from_value::<Version>(version).unwrap().state;
        assert_eq!([json!({"version": "v1.36"}), json!({"version": "v1.36", "state": "extended"})].map(state), [VersionState::Supported; 2]);
        assert_eq!(state(json!({"version": "v1.37", "state": "preview"})), VersionState::Preview);
    }

    #[test]
    fn direction_compares_numbers() {
        let noun = |(from, to): (&str, &str)| Upgrade { from: from.into(), to: to.into(), ..Upgrade::default() }.noun();
        assert_eq!([("v1.99", "v1.100"), ("v1.36", "v1.35")].map(noun), ["upgrade", "rollback"]);
    }
}
