//! Authorizes a node's request from the node's own pods.
//!
//! Kubernetes keeps a graph of all pods and what they refer to. Here a request decodes only the few pods that could grant it, usually one, and most
//! requests need no pod at all. So a replica does not keep a graph, or build one when it starts.

use memchr::memmem;
use serde_json::Value;
use wheelhouse_access::attributes::Target;
use wheelhouse_access::authorizer::node::{self, NodeGraph, Nodes};
use wheelhouse_access::rbac::Policy;
use wheelhouse_access::{Attributes, Decision, authorizer};
use wheelhouse_mvcc::{KeyRange, KeyValue};
use wheelhouse_store::Store;

use super::lookups::{self, SnapshotLookups};
use super::{Derived, View, minor_of};
use crate::security::pods_by_node::PodsByNode;

/// A pod with one of these may grant a claim, a volume or a volume's Secret without naming it.
const CLAIM_SOURCES: [&str; 2] = ["\"persistentVolumeClaim\"", "\"ephemeral\""];

pub(super) fn decide(policy: &Policy, index: &View<PodsByNode>, store: &dyn Store, attributes: &Attributes<'_>) -> Decision {
    let lookups = SnapshotLookups(store.snapshot());
    let minor = minor_of(&lookups.0);
    let without_pods = authorizer::authorize(minor, policy, Some(Nodes { graph: &NodeGraph::default(), lookups: &lookups }), attributes);
    let (Decision::NoOpinion { .. }, Target::Resource { namespace, name, .. }) = (&without_pods, &attributes.target) else { return without_pods };
    if name.is_empty() {
        return without_pods;
    }
    let (state, all) = (&lookups.0, KeyRange::prefix(PodsByNode::PREFIX));
    let pods = index.candidates(store, state, &all, node::node_name(attributes.user)).unwrap_or_else(|| state.records(&all).cloned().collect());
    let quoted = Value::from(*name).to_string();
    // Each permission follows from a single pod.
    let granted_by = |pod: &KeyValue| {
        let (pod_namespace, pod_name) = str::from_utf8(&pod.key).ok()?.strip_prefix(PodsByNode::PREFIX)?.split_once('/')?;
        let contains = |string: &str| memmem::find(&pod.value, string.as_bytes()).is_some();
        let is_named = pod_namespace == *namespace && (pod_name == *name || contains(&quoted));
        if !is_named && !CLAIM_SOURCES.into_iter().any(contains) {
            return None;
        }
        let mut graph = NodeGraph::default();
        graph.upsert(pod_namespace, pod_name, &lookups::decode(pod)?);
        Some(node::authorize(minor, Nodes { graph: &graph, lookups: &lookups }, attributes)).filter(Decision::allowed)
    };
    pods.iter().find_map(|pod| granted_by(pod)).unwrap_or(without_pods)
}
