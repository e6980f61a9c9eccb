//! The cluster as a cycle sees it: nodes with what their pods use, kept up to date change by change.
//!
//! A pod that was given a node counts there at once ("assumed"), before its binding is written and seen; if the binding fails it is taken out again.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use wheelhouse_kinds::fleet::cluster::settings::Scoring;
use wheelhouse_kinds::owned;
use wheelhouse_kinds::view::Key;
use wheelhouse_meta::selector::{LabelSelector, Requirement};
use wheelhouse_schema::{Gate, Minor};

use crate::by_label::{BySelector, PodsByLabel};
use crate::index::{Demands, Eligible, NodeCounts, Tallies, Topology, adjust};
use crate::node::{NodeFacts, NodeInfo};
use crate::plugins::dynamic_resources::Devices;
use crate::plugins::volume_binding::Storage;
use crate::pod::PodInfo;
use crate::room::Room;
use crate::terms::{Namespaces, PodMatcher, PodTerm};

/// A node's place in [`Snapshot`]; reused after the node is gone.
pub type NodeId = usize;

/// Sets of eligible nodes kept at once, at a byte for each node. Pods with the same topology keys and node constraints share one.
const MAX_ELIGIBLE: usize = 256;
/// Topologies kept for later pods, at four bytes for each node. A cluster has a handful of topology keys, but a pod may name any.
const MAX_TOPOLOGIES: usize = 256;

/// A PodDisruptionBudget as preemption reads it.
#[derive(Debug)]
pub struct Budget {
    pub selector: LabelSelector,
    pub allowed: i32,
    /// Pods whose eviction is under way and already counted.
    pub disrupted: Vec<String>,
}

struct Placed {
    node: NodeId,
    pod: Arc<PodInfo>,
    assumed: bool,
}

/// Whether two versions of a pod have the same entries in every index, as they do after a binding or a change of status.
fn is_indexed_alike(old: &PodInfo, new: &PodInfo) -> bool {
    let same_terms = |old: &[Arc<PodTerm>], new: &[Arc<PodTerm>]| old.iter().map(|term| &term.key).eq(new.iter().map(|term| &term.key));
    let [old_preferences, new_preferences] = [old, new].map(|pod| pod.preferred_pods.iter().map(|(weight, term, _)| (weight, &term.key)));
    (old.priority, old.deleting(), old.labels(), &old.claims) == (new.priority, new.deleting(), new.labels(), &new.claims)
        && same_terms(&old.affinity, &new.affinity)
        && same_terms(&old.anti_affinity, &new.anti_affinity)
        && old_preferences.eq(new_preferences)
}

#[derive(Default)]
pub struct Snapshot {
    minor: Minor,
    pub scoring: Scoring,
    pub storage: Storage,
    pub devices: Devices,
    nodes: Vec<NodeInfo>,
    /// The summary of each of `nodes`.
    rooms: Vec<Room>,
    /// When each node came, for an order that does not depend on names.
    arrivals: Vec<u64>,
    arrived: u64,
    free: Vec<NodeId>,
    ids: HashMap<Arc<str>, NodeId>,
    order: Option<Arc<[NodeId]>>,
    placed: HashMap<Key, Placed>,
    by_label: PodsByLabel,
    /// How many placed pods have each priority.
    priorities: HashMap<i32, u32>,
    /// How many placed pods have a claim.
    claim_users: HashMap<Key, u32>,
    nominated: HashMap<String, BTreeMap<Key, Arc<PodInfo>>>,
    /// The node of each pod in `nominated`.
    nominees: HashMap<Key, String>,
    namespaces: Namespaces,
    services: HashMap<Key, LabelSelector>,
    services_by_selector: BySelector<Key>,
    /// Selectors of workloads that own pods, by kind and key.
    owners: HashMap<(&'static str, Key), LabelSelector>,
    budgets: HashMap<Key, Budget>,
    budgets_by_selector: BySelector<Key>,
    /// On how many nodes an image is.
    image_nodes: HashMap<String, u32>,
    tallies: Tallies,
    demands: Demands,
    topologies: HashMap<String, Arc<Topology>>,
    eligible: Mutex<HashMap<String, Arc<Eligible>>>,
}

impl Snapshot {
    pub fn set_minor(&mut self, minor: Minor) {
        self.minor = minor;
        self.devices.inventory.set_minor(minor);
    }

    /// Whether the gate is on in the cluster's minor.
    pub fn has(&self, gate: Gate) -> bool {
        self.minor.has(gate)
    }

    pub fn node(&self, id: NodeId) -> &NodeInfo {
        &self.nodes[id]
    }

    pub fn room(&self, id: NodeId) -> &Room {
        &self.rooms[id]
    }

    pub fn facts(&self, id: NodeId) -> &NodeFacts {
        self.nodes[id].facts.as_ref().expect("only nodes with an object are in the order that ids are taken from")
    }

    pub fn id(&self, name: &str) -> Option<NodeId> {
        self.ids.get(name).copied().filter(|id| self.nodes[*id].facts.is_some())
    }

    pub fn namespaces(&self) -> &Namespaces {
        &self.namespaces
    }

    pub fn demands(&self) -> &Demands {
        &self.demands
    }

    /// The budgets whose selectors match the pod.
    pub fn budgets<'a>(&'a self, pod: &PodInfo) -> impl Iterator<Item = (&'a Key, &'a Budget)> {
        let candidates = self.budgets_by_selector.candidates(pod).into_iter().filter_map(|key| self.budgets.get_key_value(key));
        candidates.filter(move |(_, budget)| owned::matches(&budget.selector, pod.labels()))
    }

    /// Whether any placed pod has a lower priority.
    pub fn has_pods_below(&self, priority: i32) -> bool {
        self.priorities.keys().any(|other| *other < priority)
    }

    pub fn image_nodes(&self, image: &str) -> usize {
        self.image_nodes.get(image).map_or(0, |nodes| *nodes as usize)
    }

    /// All nodes, one zone after another in turn, so that looking at the first so many spreads over zones.
    pub fn order(&mut self) -> Arc<[NodeId]> {
        if let Some(order) = &self.order {
            return order.clone();
        }
        let mut ids: Vec<NodeId> = (0..self.nodes.len()).filter(|id| self.nodes[*id].facts.is_some()).collect();
        ids.sort_unstable_by_key(|id| self.arrivals[*id]);
        let mut zones: Vec<Vec<NodeId>> = Vec::new();
        let mut known: HashMap<(&str, &str), usize> = HashMap::new();
        for id in ids {
            let zone = *known.entry(self.facts(id).zone()).or_insert_with(|| {
                zones.push(Vec::new());
                zones.len() - 1
            });
            zones[zone].push(id);
        }
        let longest = zones.iter().map(Vec::len).max().unwrap_or(0);
        let order: Arc<[NodeId]> = (0..longest).flat_map(|turn| zones.iter().filter_map(move |zone| zone.get(turn).copied())).collect();
        self.order = Some(order.clone());
        order
    }

    /// Sets what a node's object says, or that it is gone; answers what was said before.
    pub fn set_node(&mut self, name: &str, facts: Option<Arc<NodeFacts>>) -> Option<Arc<NodeFacts>> {
        if facts.is_none() && !self.ids.contains_key(name) {
            return None;
        }
        let id = self.slot(name);
        let old = std::mem::replace(&mut self.nodes[id].facts, facts.clone());
        self.summarise(id);
        if old.is_none() && facts.is_some() {
            self.arrived += 1;
            self.arrivals[id] = self.arrived;
        }
        if old.as_ref().map(|old| &old.labels) != facts.as_ref().map(|new| &new.labels) {
            self.order = None;
            self.topologies.clear();
            self.eligible.get_mut().clear();
        } else if old.as_ref().map(|old| &old.taints) != facts.as_ref().map(|new| &new.taints) {
            self.eligible.get_mut().clear();
        }
        for image in old.iter().flat_map(|facts| facts.images.keys()) {
            adjust(&mut self.image_nodes, image.clone(), -1);
        }
        for image in facts.iter().flat_map(|facts| facts.images.keys()) {
            adjust(&mut self.image_nodes, image.clone(), 1);
        }
        self.release(id);
        old
    }

    fn slot(&mut self, name: &str) -> NodeId {
        if let Some(id) = self.ids.get(name) {
            return *id;
        }
        let name: Arc<str> = Arc::from(name);
        let node = NodeInfo { name: name.clone(), ..NodeInfo::default() };
        let id = match self.free.pop() {
            Some(id) => {
                self.nodes[id] = node;
                id
            }
            None => {
                self.nodes.push(node);
                self.rooms.push(Room::default());
                self.arrivals.push(0);
                self.nodes.len() - 1
            }
        };
        self.ids.insert(name, id);
        id
    }

    fn summarise(&mut self, id: NodeId) {
        self.rooms[id] = Room::of(&self.nodes[id]);
    }

    fn release(&mut self, id: NodeId) {
        if self.nodes[id].facts.is_none() && self.nodes[id].pods.is_empty() && self.ids.remove(&self.nodes[id].name).is_some() {
            self.free.push(id);
        }
    }

    /// Counts a pod on a node, instead of wherever it counted before.
    pub fn place(&mut self, pod: Arc<PodInfo>, node: &str) {
        self.put(pod, node, false);
    }

    /// As [`Snapshot::place`], until the binding is seen or fails.
    pub fn assume(&mut self, pod: Arc<PodInfo>, node: &str) {
        self.put(pod, node, true);
    }

    fn put(&mut self, pod: Arc<PodInfo>, node: &str, assumed: bool) {
        if let Some(placed) = self.placed.get_mut(&pod.key)
            && *self.nodes[placed.node].name == *node
            && is_indexed_alike(&placed.pod, &pod)
        {
            let id = placed.node;
            self.nodes[id].remove(&placed.pod);
            self.nodes[id].add(pod.clone());
            *placed = Placed { node: id, pod, assumed };
            return self.summarise(id);
        }
        self.remove(&pod.key);
        let id = self.slot(node);
        self.count(&pod, id, 1);
        self.by_label.insert(&pod);
        self.nodes[id].add(pod.clone());
        self.summarise(id);
        self.placed.insert(pod.key.clone(), Placed { node: id, pod, assumed });
    }

    fn count(&mut self, pod: &PodInfo, node: NodeId, step: i32) {
        self.tallies.count(pod, node, step, &self.namespaces);
        self.demands.count(pod, node, step);
        adjust(&mut self.priorities, pod.priority, step);
        for claim in &pod.claims {
            adjust(&mut self.claim_users, claim.key(pod), step);
        }
    }

    /// Takes a pod off its node; answers it with the node's name.
    pub fn remove(&mut self, key: &Key) -> Option<(Arc<PodInfo>, Arc<str>)> {
        let placed = self.placed.remove(key)?;
        let name = self.nodes[placed.node].name.clone();
        self.count(&placed.pod, placed.node, -1);
        self.by_label.remove(&placed.pod);
        self.nodes[placed.node].remove(&placed.pod);
        self.summarise(placed.node);
        self.release(placed.node);
        Some((placed.pod, name))
    }

    pub fn placed(&self, key: &Key) -> Option<&Arc<PodInfo>> {
        self.placed.get(key).map(|placed| &placed.pod)
    }

    /// Whether a pod that has a node has this claim.
    pub fn is_claim_in_use(&self, claim: &Key) -> bool {
        self.claim_users.contains_key(claim)
    }

    pub fn is_assumed(&self, key: &Key) -> bool {
        self.placed.get(key).is_some_and(|placed| placed.assumed)
    }

    /// Notes that a pod without a node is promised room on one, which its victims are making.
    pub fn nominate(&mut self, pod: Arc<PodInfo>, node: &str) {
        self.withdraw_nomination(&pod.key);
        self.nominees.insert(pod.key.clone(), node.to_owned());
        self.nominated.entry(node.to_owned()).or_default().insert(pod.key.clone(), pod);
    }

    pub fn withdraw_nomination(&mut self, key: &Key) {
        if let Some(node) = self.nominees.remove(key)
            && let Some(pods) = self.nominated.get_mut(&node)
        {
            pods.remove(key);
            if pods.is_empty() {
                self.nominated.remove(&node);
            }
        }
    }

    /// A nominated pod and its node.
    pub(crate) fn nomination(&self, key: &Key) -> Option<(Arc<PodInfo>, String)> {
        let node = self.nominees.get(key)?;
        Some((self.nominated.get(node)?.get(key)?.clone(), node.clone()))
    }

    /// The node that a pod was nominated for here, unless the pod's status already said so.
    pub fn unconfirmed_nomination(&self, key: &Key) -> Option<String> {
        let node = self.nominees.get(key)?;
        self.nominated.get(node)?.get(key)?.nominated_node().is_empty().then(|| node.clone())
    }

    /// Pods promised room on a node that come no later than one of `priority`; `except` is left out.
    pub fn nominated(&self, node: &str, priority: i32, except: &Key) -> Vec<Arc<PodInfo>> {
        let pods = self.nominated.get(node).into_iter().flat_map(BTreeMap::values);
        pods.filter(|pod| pod.priority >= priority && pod.key != *except).cloned().collect()
    }

    pub fn has_nominations(&self) -> bool {
        !self.nominated.is_empty()
    }

    pub fn set_namespace(&mut self, name: &str, labels: Option<BTreeMap<String, String>>) -> bool {
        if self.namespaces.get(name) == labels.as_ref() {
            return false;
        }
        self.tallies.forget_namespace_selectors();
        match labels {
            Some(labels) => self.namespaces.insert(name.to_owned(), labels),
            None => self.namespaces.remove(name),
        };
        true
    }

    pub fn set_service(&mut self, key: &Key, selector: Option<LabelSelector>) {
        if let Some(old) = self.services.remove(key) {
            self.services_by_selector.remove(&key.namespace, &old, key);
        }
        if let Some(selector) = selector {
            self.services_by_selector.insert(&key.namespace, &selector, key);
            self.services.insert(key.clone(), selector);
        }
    }

    /// `kind` is `ReplicaSet`, `StatefulSet` or `ReplicationController`.
    pub fn set_owner(&mut self, kind: &'static str, key: &Key, selector: Option<LabelSelector>) {
        match selector {
            Some(selector) => self.owners.insert((kind, key.clone()), selector),
            None => self.owners.remove(&(kind, key.clone())),
        };
    }

    pub fn set_budget(&mut self, key: &Key, budget: Option<Budget>) {
        if let Some(old) = self.budgets.remove(key) {
            self.budgets_by_selector.remove(&key.namespace, &old.selector, key);
        }
        if let Some(budget) = budget {
            self.budgets_by_selector.insert(&key.namespace, &budget.selector, key);
            self.budgets.insert(key.clone(), budget);
        }
    }

    /// What a pod's services and its owner select, merged: the pods that it is spread among by default. `None` when nothing selects it.
    pub fn default_selector(&self, pod: &PodInfo) -> Option<LabelSelector> {
        let services = self.services_by_selector.candidates(pod).into_iter().filter_map(|key| self.services.get(key));
        let matching = services.filter(|selector| owned::matches(selector, pod.labels())).flat_map(LabelSelector::requirements);
        let merged: BTreeMap<&str, &Requirement> = matching.map(|requirement| (requirement.key(), requirement)).collect();
        let mut requirements: Vec<Requirement> = merged.into_values().cloned().collect();
        if let Some(owner) = owned::controller_of(pod.meta())
            && let Some(kind) = ["ReplicaSet", "StatefulSet", "ReplicationController"].into_iter().find(|kind| *kind == owner.kind)
            && let Some(selector) = self.owners.get(&(kind, Key::new(pod.key.namespace.clone(), owner.name.as_str())))
        {
            requirements
                .extend(selector.requirements().iter().filter(|requirement| !requirements.contains(requirement)).cloned().collect::<Vec<_>>());
        }
        (!requirements.is_empty()).then(|| LabelSelector::from_requirements(requirements))
    }

    /// Makes the counts and domains ready that a cycle is going to read. What an earlier call made may be dropped.
    pub fn prepare<'a>(&mut self, pod: &PodInfo, matchers: impl IntoIterator<Item = &'a Arc<PodMatcher>>, labels: impl IntoIterator<Item = &'a str>) {
        if self.topologies.len() > MAX_TOPOLOGIES {
            self.topologies.clear();
        }
        self.tallies.begin();
        for matcher in matchers {
            self.tallies.prepare(matcher, || {
                let mut counts = NodeCounts::new();
                let count = |placed: &Placed| {
                    if matcher.matches(&placed.pod, &self.namespaces) {
                        adjust(&mut counts, placed.node, 1);
                    }
                };
                match matcher.first_term().and_then(|term| self.by_label.candidates(term)) {
                    Some(keys) => keys.into_iter().filter_map(|key| self.placed.get(key)).for_each(count),
                    None => self.placed.values().for_each(count),
                }
                counts
            });
        }
        let demanded: Vec<String> = {
            let demands = self.demands.forbidding.on(pod, &self.namespaces).chain(self.demands.scoring.on(pod, &self.namespaces));
            demands.map(|demand| &demand.term.topology_key).filter(|label| !self.topologies.contains_key(*label)).cloned().collect()
        };
        for label in labels.into_iter().map(str::to_owned).chain(demanded) {
            if !self.topologies.contains_key(&label) {
                let topology = Arc::new(Topology::build(&label, &self.nodes));
                self.topologies.insert(label, topology);
            }
        }
    }

    /// Matching pods per node; see [`Snapshot::prepare`].
    pub fn counts(&self, matcher: &PodMatcher) -> &NodeCounts {
        self.tallies.counts(matcher)
    }

    /// The domains of a label; see [`Snapshot::prepare`].
    pub fn topology(&self, label: &str) -> Arc<Topology> {
        self.topologies.get(label).cloned().unwrap_or_default()
    }

    /// The result of `find`, which is kept under `key` until nodes or their labels or taints change.
    pub fn eligible(&self, key: String, find: impl FnOnce() -> Eligible) -> Arc<Eligible> {
        let mut known = self.eligible.lock();
        if known.len() >= MAX_ELIGIBLE && !known.contains_key(&key) {
            known.clear();
        }
        known.entry(key).or_insert_with(|| Arc::new(find())).clone()
    }

    /// Checks the counts against what the pods say. For tests.
    #[cfg(test)]
    pub fn check(&self) {
        use crate::resources::Resources;
        for (id, node) in self.nodes.iter().enumerate() {
            let mut requested = Resources::default();
            node.pods.iter().for_each(|pod| requested.add(&pod.requests));
            requested.scalar.retain(|(_, amount)| *amount != 0);
            assert_eq!(node.requested, requested, "requests of node {}", node.name);
            assert_eq!(self.rooms[id], Room::of(node), "summary of node {}", node.name);
            assert_eq!(node.host_ports.len(), node.pods.iter().map(|pod| pod.host_ports.len()).sum::<usize>());
            for pod in &node.pods {
                assert_eq!(self.placed.get(&pod.key).map(|placed| placed.node), Some(id));
            }
        }
        assert_eq!(self.placed.len(), self.nodes.iter().map(|node| node.pods.len()).sum::<usize>());
        let users: usize = self.placed.values().map(|placed| placed.pod.claims.len()).sum();
        assert_eq!(users, self.claim_users.values().sum::<u32>() as usize, "users of claims");
        let mut priorities = HashMap::new();
        self.placed.values().for_each(|placed| adjust(&mut priorities, placed.pod.priority, 1));
        assert_eq!(priorities, self.priorities);
        let anti: usize = self.placed.values().map(|placed| placed.pod.anti_affinity.len()).sum();
        let held: u32 = self.demands.forbidding.all().flat_map(|demand| demand.nodes.values()).sum();
        assert_eq!(anti, held as usize, "demands of pods");
        for (matcher, counts) in self.tallies.all() {
            let mut plain = NodeCounts::new();
            let matching = self.placed.values().filter(|placed| matcher.matches(&placed.pod, &self.namespaces));
            matching.for_each(|placed| adjust(&mut plain, placed.node, 1));
            assert_eq!(*counts, plain, "tally of {}", matcher.key);
        }
        for Placed { pod, .. } in self.placed.values() {
            let plain = self.demands.scoring.all().filter(|demand| demand.term.matches(pod, &self.namespaces));
            assert_eq!(self.demands.scoring.on(pod, &self.namespaces).count(), plain.count(), "demands on {}", pod.key);
        }
    }
}
