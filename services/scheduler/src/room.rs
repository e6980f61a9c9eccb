//! A summary of each node that fits a cache line.
//!
//! A cycle filters and scores up to 500 nodes, and each node's facts are an allocation of their own. The summaries are one array, and they
//! settle the usual case: a pod that only needs CPU, memory and storage, on a node that has them and no taints.

use crate::node::NodeInfo;
use crate::pod::PodInfo;

/// Pairs are CPU in thousandths and memory in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(align(64))]
pub struct Room {
    pub allocatable: (i64, i64),
    pub requested: (i64, i64),
    /// As `requested`, with defaults for containers that request nothing.
    pub scored: (i64, i64),
    free_storage: i64,
    pub has_taints: bool,
    /// Not cordoned, without taints, and below its limit of pods.
    is_open: bool,
}

impl Room {
    pub fn of(node: &NodeInfo) -> Self {
        let Some(facts) = &node.facts else { return Self::default() };
        let (has, used) = (&facts.allocatable, &node.requested);
        Self {
            allocatable: (has.milli_cpu, has.memory),
            requested: (used.milli_cpu, used.memory),
            scored: node.scored,
            free_storage: has.ephemeral_storage.saturating_sub(used.ephemeral_storage),
            has_taints: !facts.taints.is_empty(),
            is_open: !facts.unschedulable && facts.taints.is_empty() && node.pods.len() < facts.allowed_pods,
        }
    }

    /// Whether a [plain](is_plain) pod passes every filter that reads the node. If not, only those filters can tell.
    pub fn takes(&self, pod: &PodInfo) -> bool {
        let wanted = &pod.requests;
        self.is_open
            && wanted.milli_cpu <= self.allocatable.0 - self.requested.0
            && wanted.memory <= self.allocatable.1 - self.requested.1
            && wanted.ephemeral_storage <= self.free_storage
    }
}

/// Whether the pod needs nothing of a node that a [`Room`] leaves out.
pub fn is_plain(pod: &PodInfo) -> bool {
    let Some(spec) = pod.spec() else { return false };
    let affinity = spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    pod.node().is_empty()
        && spec.node_selector.as_ref().is_none_or(|selector| selector.is_empty())
        && affinity.is_none_or(|affinity| affinity.required_during_scheduling_ignored_during_execution.is_none())
        && pod.host_ports.is_empty()
        && pod.requests.scalar.is_empty()
        && pod.claims.is_empty()
        && pod.disks.is_empty()
        && pod.features.is_empty()
}
