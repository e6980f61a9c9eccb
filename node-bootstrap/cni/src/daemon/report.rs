//! What the daemon tells the agent about the pod network.

use std::net::IpAddr;
use std::sync::Arc;

use wheelhouse_net::Cidr;
use wheelhouse_tenant_types::mesh::Path;

use super::NodeNetwork;
use super::mesh::Facts;

/// A node that reaches none of this many others is itself the likely cause.
const NEIGHBOURS: usize = 3;

/// The result of the last sync of bridge and routes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// This node's own, once pods can be attached to them.
    pub pod_cidrs: Vec<Cidr>,
    /// Why the last sync failed. The other fields are those of the last one that did not.
    pub failure: Option<String>,
    /// A sentence for each pod CIDR that overlaps one of the machine's own routes.
    pub conflicts: Vec<String>,
    /// A few other nodes, to test the routes with. Empty while pod traffic is encrypted.
    pub neighbours: Vec<NodeNetwork>,
    /// All other nodes that should answer, by name.
    pub peers: Arc<[PeerCheck]>,
    /// What is wrong with this node's part in the mesh.
    pub mesh_faults: Vec<String>,
    /// Why no pod may start: encryption is required, and this node cannot encrypt.
    pub refusal: Option<String>,
}

/// How to test the path to another node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerCheck {
    pub name: String,
    /// The node's address in its pod CIDR.
    pub gateway: IpAddr,
    /// What to do if it does not answer.
    pub advice: Arc<str>,
    /// The Nodes already show why the path may not work.
    pub is_doubtful: bool,
}

/// Leaves out the nodes that are down, and those in `unrouted`, because their cause is known.
pub(super) fn peers(facts: &Facts<'_>, unrouted: &[String]) -> Arc<[PeerCheck]> {
    let (mesh, me) = (facts.mesh(), facts.me);
    let mut last: Arc<str> = Arc::default();
    let checked =
        facts.nodes.iter().filter(|node| node.name != me.name && !node.is_down && !node.internal.is_empty() && !unrouted.contains(&node.name));
    let checks = checked.filter_map(|node| {
        let (gateway, path) = (Cidr::from(*node.pod_cidrs.first()?).gateway()?, mesh.path(me, node));
        // Most peers of a large cluster share one sentence.
        let advice = mesh.advice(me, node, path);
        if *last != advice {
            last = advice.into();
        }
        Some(PeerCheck { name: node.name.clone(), gateway, advice: Arc::clone(&last), is_doubtful: matches!(path, Path::None | Path::LastResort(_)) })
    });
    checks.collect()
}

/// The nodes that follow `own` by name, in a circle, so that each node is tested by only a few others. `nodes` must be sorted by name.
/// Those in `unrouted` are left out, because a conflict already says why they do not answer.
pub(super) fn neighbours<'a>(own: &str, nodes: impl IntoIterator<Item = &'a NodeNetwork>, unrouted: &[String]) -> Vec<NodeNetwork> {
    let is_routed =
        |node: &&NodeNetwork| node.name != own && !node.addresses.is_empty() && !node.pod_cidrs.is_empty() && !unrouted.contains(&node.name);
    let (before, after): (Vec<_>, Vec<_>) = nodes.into_iter().filter(is_routed).partition(|node| node.name.as_str() < own);
    after.into_iter().chain(before).take(NEIGHBOURS).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_three_nodes_with_a_route_are_the_neighbours() {
        let node = |name: &str| NodeNetwork {
            name: name.into(),
            addresses: vec![[192, 0, 2, 1].into()],
            pod_cidrs: "10.244.0.0/24".parse().ok().filter(|_| name != "f").into_iter().collect(),
        };
        let nodes = ["a", "b", "c", "d", "e", "f"].map(node);
        let chosen = |unrouted: &[String]| neighbours("d", &nodes, unrouted).into_iter().map(|node| node.name).collect::<Vec<_>>();
        assert_eq!(chosen(&[]), ["e", "a", "b"]);
        assert_eq!(chosen(&["a".into()]), ["e", "b", "c"]);
    }
}
