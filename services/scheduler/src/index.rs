//! Counts that save a cycle from looking at every pod.
//!
//! ```text
//! Tallies:    selector            -> matching pods per node    (for the new pod's own terms and spread constraints)
//! Demands:    existing pods' term -> pods that hold it, per node (for what running pods demand of a new one)
//! Topologies: label of nodes      -> each node's domain as a small number
//! ```
//!
//! A selector's tally is counted once over the pods with one of its labels and then follows every pod that comes or goes, so pods of one owner share it. Upstream looks at every pod
//! of every node for each pod that it schedules.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use crate::by_label::BySelector;
use crate::node::NodeInfo;
use crate::pod::PodInfo;
use crate::snapshot::NodeId;
use crate::terms::{Namespaces, PodMatcher, PodTerm};

/// Selectors counted at once. Beyond it, the half that was not asked for longest is dropped. Counting one again visits only its own pods.
const MAX_TALLIES: usize = 4096;

/// Existing pods' required affinity counts this much when nodes are scored: upstream's `hardPodAffinityWeight`.
const HARD_AFFINITY_WEIGHT: i64 = 1;

/// Pods by node, without the nodes that have none.
pub type NodeCounts = HashMap<NodeId, u32>;

#[derive(Debug)]
struct Tally {
    matcher: Arc<PodMatcher>,
    counts: NodeCounts,
    used: u64,
}

#[derive(Debug, Default)]
pub struct Tallies {
    by_key: HashMap<Arc<str>, Tally>,
    by_selector: BySelector<Arc<str>>,
    none: NodeCounts,
    tick: u64,
    /// The last tick that dropped tallies. A second pass in one tick would only walk those of the same pod.
    swept: u64,
}

impl Tallies {
    /// What is prepared after this call is kept until the next.
    pub fn begin(&mut self) {
        self.tick += 1;
    }

    /// Calls `count` for the pods that match, unless they are known.
    pub fn prepare(&mut self, matcher: &Arc<PodMatcher>, count: impl FnOnce() -> NodeCounts) {
        if let Some(tally) = self.by_key.get_mut(&matcher.key) {
            tally.used = self.tick;
            return;
        }
        if self.by_key.len() >= MAX_TALLIES && self.swept < self.tick {
            self.swept = self.tick;
            let mut ticks: Vec<u64> = self.by_key.values().map(|tally| tally.used).collect();
            let (median, now) = (*ticks.select_nth_unstable(MAX_TALLIES / 2).1, self.tick);
            self.forget(|tally| tally.used <= median && tally.used < now);
        }
        if let Some(term) = matcher.first_term() {
            self.by_selector.insert_term(term, &matcher.key);
        }
        self.by_key.insert(matcher.key.clone(), Tally { matcher: matcher.clone(), counts: count(), used: self.tick });
    }

    pub fn counts(&self, matcher: &PodMatcher) -> &NodeCounts {
        self.by_key.get(&matcher.key).map_or(&self.none, |tally| &tally.counts)
    }

    /// Adds `step`, which is 1 or -1, to the tallies that match the pod.
    pub fn count(&mut self, pod: &PodInfo, node: NodeId, step: i32, namespaces: &Namespaces) {
        for key in self.by_selector.candidates(pod) {
            if let Some(tally) = self.by_key.get_mut(key).filter(|tally| tally.matcher.matches(pod, namespaces)) {
                adjust(&mut tally.counts, node, step);
            }
        }
    }

    /// Drops the tallies that have a namespace selector, before a namespace's labels change. Their next use counts them again.
    pub fn forget_namespace_selectors(&mut self) {
        self.forget(|tally| tally.matcher.reads_namespace_labels());
    }

    fn forget(&mut self, is_stale: impl Fn(&Tally) -> bool) {
        for (key, tally) in self.by_key.extract_if(|_, tally| is_stale(tally)) {
            if let Some(term) = tally.matcher.first_term() {
                self.by_selector.remove_term(term, &key);
            }
        }
    }

    #[cfg(test)]
    pub fn all(&self) -> impl Iterator<Item = (&PodMatcher, &NodeCounts)> {
        self.by_key.values().map(|tally| (&*tally.matcher, &tally.counts))
    }
}

/// Adds `step` to a count, and removes the count if it becomes zero.
pub(crate) fn adjust<K: Clone + Eq + Hash>(counts: &mut HashMap<K, u32>, key: K, step: i32) {
    let count = counts.entry(key.clone()).or_default();
    *count = count.saturating_add_signed(step);
    if *count == 0 {
        counts.remove(&key);
    }
}

/// A term that pods on some nodes hold.
#[derive(Debug)]
pub struct Demand {
    pub term: Arc<PodTerm>,
    /// Its weight when nodes are scored; negative for an anti-affinity.
    pub weight: i64,
    /// Pods that hold it.
    pub nodes: NodeCounts,
}

#[derive(Debug, Default)]
pub struct Demands {
    /// Required anti-affinity.
    pub forbidding: DemandSet,
    /// Required affinity and both kinds of preference.
    pub scoring: DemandSet,
}

impl Demands {
    /// Adds `step`, which is 1 or -1, to the holders of the pod's terms.
    pub fn count(&mut self, pod: &PodInfo, node: NodeId, step: i32) {
        pod.anti_affinity.iter().for_each(|term| self.forbidding.count(term, 0, node, step));
        scored_terms(pod).for_each(|(term, weight)| self.scoring.count(term, weight, node, step));
    }
}

/// Demands by term and weight.
#[derive(Debug, Default)]
pub struct DemandSet {
    by_key: HashMap<(Arc<str>, i64), Demand>,
    by_selector: BySelector<(Arc<str>, i64)>,
}

impl DemandSet {
    /// The demands whose terms match the pod.
    pub fn on<'a>(&'a self, pod: &PodInfo, namespaces: &Namespaces) -> impl Iterator<Item = &'a Demand> {
        let candidates = self.by_selector.candidates(pod).into_iter().filter_map(|key| self.by_key.get(key));
        candidates.filter(move |demand| demand.term.matches(pod, namespaces))
    }

    fn count(&mut self, term: &Arc<PodTerm>, weight: i64, node: NodeId, step: i32) {
        let key = (term.key.clone(), weight);
        let demand = self.by_key.entry(key.clone()).or_insert_with(|| {
            self.by_selector.insert_term(term, &key);
            Demand { term: term.clone(), weight, nodes: NodeCounts::new() }
        });
        adjust(&mut demand.nodes, node, step);
        if demand.nodes.is_empty() {
            self.by_selector.remove_term(&demand.term, &key);
            self.by_key.remove(&key);
        }
    }

    #[cfg(test)]
    pub fn all(&self) -> impl Iterator<Item = &Demand> {
        self.by_key.values()
    }
}

fn scored_terms(pod: &PodInfo) -> impl Iterator<Item = (&Arc<PodTerm>, i64)> {
    let required = pod.affinity.iter().map(|term| (term, HARD_AFFINITY_WEIGHT));
    required.chain(pod.preferred_pods.iter().map(|(weight, term, _)| (term, *weight)))
}

/// The domains that a label divides the nodes into.
#[derive(Debug, Default)]
pub struct Topology {
    /// By node; [`Topology::NONE`] where the label is absent.
    domains: Vec<u32>,
    pub len: usize,
}

impl Topology {
    pub const NONE: u32 = u32::MAX;

    pub fn build(label: &str, nodes: &[NodeInfo]) -> Self {
        let mut numbers: HashMap<&str, u32> = HashMap::new();
        let mut domains = Vec::with_capacity(nodes.len());
        for node in nodes {
            let value = node.facts.as_ref().and_then(|facts| facts.labels.get(label));
            domains.push(value.map_or(Self::NONE, |value| {
                let next = u32::try_from(numbers.len()).unwrap_or(Self::NONE);
                *numbers.entry(value.as_str()).or_insert(next)
            }));
        }
        Self { domains, len: numbers.len() }
    }

    /// The node's domain, if it has the label.
    pub fn domain(&self, node: NodeId) -> Option<usize> {
        self.domains.get(node).filter(|domain| **domain != Self::NONE).map(|domain| *domain as usize)
    }

    /// Adds up a number per node into one per domain.
    pub fn sum(&self, counts: &NodeCounts) -> Vec<i64> {
        let mut sums = vec![0; self.len];
        self.add(counts, 1, &mut sums);
        sums
    }

    /// Adds `weight` for each pod to the sum of its domain.
    pub fn add(&self, counts: &NodeCounts, weight: i64, sums: &mut [i64]) {
        for (node, count) in counts {
            if let Some(domain) = self.domain(*node) {
                sums[domain] += weight * i64::from(*count);
            }
        }
    }
}

/// The nodes whose pods a spread constraint counts.
#[derive(Debug)]
pub struct Eligible {
    /// By node. Nodes beyond its end are not eligible.
    pub nodes: Vec<bool>,
    /// How many domains have such a node.
    pub domains: usize,
}
