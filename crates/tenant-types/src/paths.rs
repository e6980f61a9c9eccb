//! How the nodes of a cluster reach each other's pods.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The paths of pod traffic between a cluster's nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct NetworkPaths {
    /// The value that is published to the nodes: `off`, `preferred` or `required`.
    pub pod_encryption: String,
    /// All nodes, or the one that was asked for.
    pub nodes: Vec<NodePaths>,
    /// The path to each other node, if one node was asked for.
    pub peers: Vec<PeerPath>,
}

/// A node's place in the pod network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct NodePaths {
    /// Name of the Node.
    pub name: String,
    /// Its label `network.wheelhouse.dev/site`.
    pub site: Option<String>,
    /// Where other sites reach it. Null for a node behind NAT.
    pub endpoint: Option<String>,
    /// Whether it may carry the traffic of other nodes.
    pub relay: bool,
    /// How many of its paths are of each kind. Null in the list of a cluster with over 500 nodes.
    pub paths: Option<PathCounts>,
    /// What does not work, with cause and remedy.
    pub problems: Vec<String>,
}

/// The number of a node's paths of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct PathCounts {
    /// Encrypted from node to node.
    pub direct: u32,
    /// Encrypted to a relay, and from there.
    pub relayed: u32,
    /// Not encrypted.
    pub plain: u32,
    /// Without a path.
    pub blocked: u32,
}

/// The path to one other node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PeerPath {
    /// Name of the other Node.
    pub name: String,
    /// The path that both nodes use. The node's `problems` say if it carries nothing.
    pub kind: PathKind,
    /// The address or the relay, or why the path is not encrypted.
    pub details: String,
}

/// A kind of path between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum PathKind {
    Direct,
    Relayed,
    Plain,
    Blocked,
}

/// Selects a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct PathsQuery {
    /// Show only this node, with its path to each other node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

impl PathKind {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Direct => "direct",
            Self::Relayed => "relayed",
            Self::Plain => "plain",
            Self::Blocked => "blocked",
        }
    }
}

impl FromIterator<PathKind> for PathCounts {
    fn from_iter<I: IntoIterator<Item = PathKind>>(kinds: I) -> Self {
        let mut counts = Self::default();
        for kind in kinds {
            match kind {
                PathKind::Direct => counts.direct += 1,
                PathKind::Relayed => counts.relayed += 1,
                PathKind::Plain => counts.plain += 1,
                PathKind::Blocked => counts.blocked += 1,
            }
        }
        counts
    }
}

/// Such as `2 direct, 1 relayed`.
impl std::fmt::Display for PathCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let counts =
            [(self.direct, PathKind::Direct), (self.relayed, PathKind::Relayed), (self.plain, PathKind::Plain), (self.blocked, PathKind::Blocked)];
        let parts: Vec<String> = counts.iter().filter(|(count, _)| *count > 0).map(|(count, kind)| format!("{count} {}", kind.as_str())).collect();
        f.write_str(&parts.join(", "))
    }
}
