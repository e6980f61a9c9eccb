//! What the daemon tells the agent about the pod network.

use wheelhouse_net::Cidr;

use super::NodeNetwork;

/// A node that reaches none of this many others is itself the likely cause.
const NEIGHBOURS: usize = 3;

/// The result of the last sync of bridge and routes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// This node's own, once pods can be attached to them.
    pub pod_cidrs: Vec<Cidr>,
    /// Why the last sync failed. The other fields are those of the last one that did not.
    pub failure: Option<String>,
    /// A sentence for each pod CIDR that overlaps one of the machine's own routes.
    pub conflicts: Vec<String>,
    /// A few other nodes, to test the routes with.
    pub neighbours: Vec<NodeNetwork>,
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
