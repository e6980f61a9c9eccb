//! Spreads pods evenly over the domains of a label of nodes.
//!
//! `DoNotSchedule` constraints filter, `ScheduleAnyway` ones score. A pod that has neither and that a Service or its owner selects is spread by upstream's
//! defaults, softly: by host with a skew of 3 and by zone with a skew of 5.

use std::sync::Arc;

use wheelhouse_base::fnv;

use crate::change::Change;
use crate::index::{Eligible, Topology};
use crate::node::NodeFacts;
use crate::plugins::{MAX_SCORE, Plugin, Rejection};
use crate::pod::{PodInfo, Spread};
use crate::snapshot::{NodeId, Snapshot};

pub const WEIGHT: i64 = 2;

pub const HOSTNAME: &str = "kubernetes.io/hostname";
const ZONE: &str = "topology.kubernetes.io/zone";
const DEFAULTS: [(&str, i32); 2] = [(HOSTNAME, 3), (ZONE, 5)];

/// The constraints that score nodes, and whether a node must have all of their labels to be counted at all.
pub fn soft_constraints(pod: &PodInfo, snapshot: &Snapshot) -> (Vec<Spread>, bool) {
    if !pod.hard_spread.is_empty() || !pod.soft_spread.is_empty() {
        return (pod.soft_spread.clone(), true);
    }
    let Some(selector) = snapshot.default_selector(pod) else { return (Vec::new(), false) };
    let spread = |(label, skew): (&str, i32)| Spread::new(pod.namespace(), label, selector.clone(), skew);
    (DEFAULTS.into_iter().map(spread).collect(), false)
}

/// The pods of each domain, for the constraints that filter.
#[derive(Debug)]
pub struct State {
    constraints: Vec<Counted>,
}

#[derive(Debug)]
struct Counted {
    topology: Arc<Topology>,
    counts: Vec<i64>,
    /// The fewest in any domain; 0 if there are fewer domains than there should be.
    least: i64,
    own: i64,
    max_skew: i64,
}

/// `None` when nothing is to be filtered. The snapshot must be prepared for the pod.
pub fn state(pod: &PodInfo, snapshot: &Snapshot, order: &[NodeId]) -> Option<State> {
    if pod.hard_spread.is_empty() {
        return None;
    }
    let common = Common::of(&pod.hard_spread, true, pod, snapshot);
    let constraints = pod.hard_spread.iter().map(|spread| {
        let topology = snapshot.topology(&spread.term.topology_key);
        let eligible = eligible(spread, &common, pod, snapshot, order);
        let (counts, occupied) = count(spread, &eligible, &topology, snapshot);
        let is_everywhere = occupied.len() == eligible.domains && eligible.domains >= spread.min_domains;
        let least = if is_everywhere { occupied.iter().map(|domain| counts[*domain]).min().unwrap_or(0) } else { 0 };
        let own = i64::from(spread.term.matches(pod, snapshot.namespaces()));
        Counted { topology, counts, least, own, max_skew: spread.max_skew }
    });
    Some(State { constraints: constraints.collect() })
}

/// The matching pods of each domain, and the domains that have any. It visits only the nodes with such pods.
fn count(spread: &Spread, eligible: &Eligible, topology: &Topology, snapshot: &Snapshot) -> (Vec<i64>, Vec<usize>) {
    let (mut counts, mut occupied) = (vec![0; topology.len], Vec::new());
    for (id, pods) in snapshot.counts(&spread.matcher) {
        if let Some(domain) = topology.domain(*id).filter(|_| eligible.nodes.get(*id) == Some(&true)) {
            if counts[domain] == 0 {
                occupied.push(domain);
            }
            counts[domain] += i64::from(*pods);
        }
    }
    (counts, occupied)
}

/// What decides the eligible nodes of all constraints of a pod. Reading it for each would cost the square of their number.
struct Common {
    /// The labels that a node must have.
    required: Vec<Arc<Topology>>,
    /// Of those labels, and of the node affinity and the tolerations that any constraint honors.
    hash: u64,
}

impl Common {
    fn of(spreads: &[Spread], require_all: bool, pod: &PodInfo, snapshot: &Snapshot) -> Self {
        let labels: Vec<&str> = spreads.iter().filter(|_| require_all).map(|spread| spread.term.topology_key.as_str()).collect();
        let nodes = spreads.iter().any(|spread| spread.honor_affinity).then_some(&pod.nodes);
        let tolerations = spreads.iter().any(|spread| spread.honor_taints).then(|| pod.tolerations());
        let inputs = format!("{labels:?} {nodes:?} {tolerations:?}");
        Self { required: labels.iter().map(|label| snapshot.topology(label)).collect(), hash: fnv::hash64(inputs.bytes()) }
    }
}

/// The nodes that `spread` includes and that have all required labels.
fn eligible(spread: &Spread, common: &Common, pod: &PodInfo, snapshot: &Snapshot, order: &[NodeId]) -> Arc<Eligible> {
    let label = &spread.term.topology_key;
    snapshot.eligible(format!("{} {} {} {label}", common.hash, spread.honor_affinity, spread.honor_taints), || {
        let own = snapshot.topology(label);
        let mut nodes = vec![false; order.iter().max().map_or(0, |last| last + 1)];
        let mut domains = vec![false; own.len];
        for id in order.iter().copied().filter(|id| common.required.iter().all(|topology| topology.domain(*id).is_some())) {
            if let Some(domain) = own.domain(id).filter(|_| includes(spread, pod, snapshot.facts(id))) {
                (nodes[id], domains[domain]) = (true, true);
            }
        }
        Eligible { nodes, domains: domains.into_iter().filter(|has_nodes| *has_nodes).count() }
    })
}

/// Whether pods on this node are counted.
fn includes(spread: &Spread, pod: &PodInfo, node: &NodeFacts) -> bool {
    (!spread.honor_affinity || pod.nodes.matches(&node.name, &node.labels)) && (!spread.honor_taints || node.untolerated(pod.tolerations()).is_none())
}

pub fn filter(state: &State, id: NodeId) -> Result<(), Rejection> {
    for constraint in &state.constraints {
        let Some(domain) = constraint.topology.domain(id) else {
            let reason = "node(s) didn't match pod topology spread constraints (missing required label)";
            return Err(Rejection::unresolvable(Plugin::PodTopologySpread, reason));
        };
        if constraint.counts[domain] + constraint.own - constraint.least > constraint.max_skew {
            return Err(Rejection::resolvable(Plugin::PodTopologySpread, "node(s) didn't match pod topology spread constraints"));
        }
    }
    Ok(())
}

/// Domains with fewer matching pods are better. `soft` is what [`soft_constraints`] answered, and the snapshot is prepared for it.
pub fn score(pod: &PodInfo, soft: &[Spread], require_all: bool, snapshot: &Snapshot, order: &[NodeId], nodes: &[NodeId]) -> Option<Vec<i64>> {
    if soft.is_empty() {
        return None;
    }
    let topologies: Vec<Arc<Topology>> = soft.iter().map(|spread| snapshot.topology(&spread.term.topology_key)).collect();
    let complete = |id: NodeId| topologies.iter().all(|topology| topology.domain(id).is_some());
    let ignored: Vec<bool> = nodes.iter().map(|id| require_all && !complete(*id)).collect();
    let common = Common::of(soft, require_all, pod, snapshot);
    let mut scores = vec![0.0; nodes.len()];
    for (spread, topology) in soft.iter().zip(&topologies) {
        let by_host = spread.term.topology_key == HOSTNAME;
        let counted = nodes.iter().zip(&ignored).filter(|(_, ignored)| !**ignored).map(|(id, _)| *id);
        // `sums` is by node for the hostname, and by domain for other labels.
        let (size, sums) = if by_host {
            let mut sums = vec![0; nodes.iter().max().map_or(0, |last| last + 1)];
            for (id, pods) in snapshot.counts(&spread.matcher) {
                if let Some(sum) = sums.get_mut(*id) {
                    *sum = i64::from(*pods);
                }
            }
            (counted.count(), sums)
        } else {
            // Nodes without the label count as one more domain.
            let mut seen = vec![false; topology.len + 1];
            let size = counted.filter(|id| !std::mem::replace(&mut seen[topology.domain(*id).unwrap_or(topology.len)], true)).count();
            let eligible = eligible(spread, &common, pod, snapshot, order);
            (size, count(spread, &eligible, topology, snapshot).0)
        };
        let weight = ((size + 2) as f64).ln();
        for ((score, id), _) in scores.iter_mut().zip(nodes).zip(&ignored).filter(|(_, ignored)| !**ignored) {
            let Some(domain) = topology.domain(*id) else { continue };
            let count = sums[if by_host { *id } else { domain }];
            *score += count as f64 * weight + (spread.max_skew - 1) as f64;
        }
    }
    let rounded: Vec<i64> = scores.iter().map(|score| score.round() as i64).collect();
    Some(reversed(&rounded, &ignored))
}

/// The best score goes to the fewest pods; a node that is ignored gets none.
fn reversed(scores: &[i64], ignored: &[bool]) -> Vec<i64> {
    let counted = || scores.iter().zip(ignored).filter(|(_, ignored)| !**ignored).map(|(score, _)| *score);
    let (least, most) = (counted().min().unwrap_or(0), counted().max().unwrap_or(0));
    let one = |(score, ignored): (&i64, &bool)| match (ignored, most) {
        (true, _) => 0,
        (false, 0) => MAX_SCORE,
        (false, _) => MAX_SCORE * (most + least - score) / most,
    };
    scores.iter().zip(ignored).map(one).collect()
}

pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    match change {
        Change::Pod { old, new } => {
            let selects = |other: &PodInfo| {
                pod.hard_spread
                    .iter()
                    .any(|spread| other.namespace() == pod.namespace() && wheelhouse_kinds::owned::matches(&spread.term.selector, other.labels()))
            };
            // A terminating pod is no longer counted, but Kubernetes retries only once it is gone.
            old.as_deref().is_some_and(selects) != new.as_deref().is_some_and(selects)
        }
        Change::Node { old, new } => {
            let labels =
                |node: &NodeFacts| pod.hard_spread.iter().map(|spread| node.labels.get(&spread.term.topology_key).cloned()).collect::<Vec<_>>();
            let complete = |node: &Option<Arc<NodeFacts>>| node.as_ref().is_some_and(|node| labels(node).iter().all(Option::is_some));
            match (old, new) {
                // A change of labels or taints can change which nodes are counted.
                (Some(was), Some(is)) => (complete(old) || complete(new)) && (was.labels != is.labels || was.taints != is.taints),
                _ => complete(old) || complete(new),
            }
        }
        Change::NamespaceLabels | Change::Storage | Change::Devices | Change::DeviceClass | Change::ResourceClaim(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{World, pod};
    use serde_json::{Value, json};

    fn spread(name: &str, mode: &str, more: Value) -> Arc<PodInfo> {
        let mut constraint = json!({
            "maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": mode, "labelSelector": {"matchLabels": {"app": "a"}},
        });
        constraint.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        pod(name, json!({"metadata": {"labels": {"app": "a"}}, "spec": {"topologySpreadConstraints": [constraint]}}))
    }

    fn zones() -> World {
        let mut world = World::default();
        for (name, zone) in [("a1", "a"), ("a2", "a"), ("b1", "b")] {
            world.node(name, json!({"metadata": {"labels": {"zone": zone, HOSTNAME: name}}}));
        }
        world.node("c", json!({}));
        world
    }

    fn outcomes(world: &mut World, pod: &PodInfo) -> Vec<(String, String)> {
        let order = world.prepare(pod);
        let state = state(pod, &world.snapshot, &order).unwrap();
        let one = |id: &NodeId| match filter(&state, *id) {
            Ok(()) => "ok".to_owned(),
            Err(rejection) => rejection.reasons.join(","),
        };
        let mut all: Vec<_> = order.iter().map(|id| (world.snapshot.node(*id).name.to_string(), one(id))).collect();
        all.sort();
        all
    }

    const SKEWED: &str = "node(s) didn't match pod topology spread constraints";

    #[test]
    fn the_skew_is_kept() {
        let mut world = zones();
        world.snapshot.place(spread("x", "DoNotSchedule", json!({})), "a1");
        let got = outcomes(&mut world, &spread("p", "DoNotSchedule", json!({})));
        let texts: Vec<&str> = got.iter().map(|(_, text)| text.as_str()).collect();
        assert_eq!(texts, [SKEWED, SKEWED, "ok", "node(s) didn't match pod topology spread constraints (missing required label)"]);
    }

    #[test]
    fn too_few_domains_count_as_an_empty_one() {
        let mut world = zones();
        world.snapshot.place(spread("x", "DoNotSchedule", json!({})), "a1");
        world.snapshot.place(spread("y", "DoNotSchedule", json!({})), "b1");
        assert!(outcomes(&mut world, &spread("p", "DoNotSchedule", json!({}))).iter().any(|(_, text)| text == "ok"));
        assert!(outcomes(&mut world, &spread("p", "DoNotSchedule", json!({"minDomains": 3}))).iter().all(|(_, text)| text != "ok"));
    }

    #[test]
    fn pods_of_a_service_are_spread_without_being_asked() {
        let mut world = zones();
        let member = |name: &str| pod(name, json!({"metadata": {"labels": {"app": "a"}}}));
        let key = wheelhouse_kinds::view::Key::new("default", "web");
        world.snapshot.set_service(&key, wheelhouse_meta::selector::LabelSelector::parse("app=a").ok());
        world.snapshot.place(member("x"), "a1");
        let wanted = member("p");
        let (soft, require_all) = soft_constraints(&wanted, &world.snapshot);
        assert_eq!((soft.len(), require_all), (2, false));
        let order = world.prepare(&wanted);
        let scores = score(&wanted, &soft, require_all, &world.snapshot, &order, &order).unwrap();
        let by_name = |name: &str| scores[order.iter().position(|id| &*world.snapshot.node(*id).name == name).unwrap()];
        assert!(by_name("a1") < by_name("a2"), "{scores:?}");
        assert_eq!(by_name("a2"), by_name("b1"), "no zone label that upstream knows");
    }

    #[test]
    fn soft_constraints_prefer_the_emptier_domain() {
        let mut world = zones();
        world.snapshot.place(spread("x", "ScheduleAnyway", json!({})), "a1");
        let wanted = spread("p", "ScheduleAnyway", json!({}));
        let order = world.prepare(&wanted);
        let (soft, require_all) = soft_constraints(&wanted, &world.snapshot);
        let scores = score(&wanted, &soft, require_all, &world.snapshot, &order, &order).unwrap();
        let by_name = |name: &str| scores[order.iter().position(|id| &*world.snapshot.node(*id).name == name).unwrap()];
        assert_eq!((by_name("a1"), by_name("a2"), by_name("b1"), by_name("c")), (0, 0, 100, 0));
    }

    #[test]
    fn a_matching_pod_that_comes_or_goes_may_help() {
        let wanted = spread("p", "DoNotSchedule", json!({}));
        let other = pod("o", json!({"metadata": {"labels": {"app": "b"}}}));
        assert!(helps(&wanted, &Change::Pod { old: None, new: Some(spread("x", "DoNotSchedule", json!({}))) }));
        assert!(!helps(&wanted, &Change::Pod { old: Some(other), new: None }));
    }

    #[test]
    fn a_terminating_pod_helps_once_it_is_gone() {
        let (wanted, running) = (spread("p", "DoNotSchedule", json!({})), spread("x", "DoNotSchedule", json!({})));
        let leaving = pod("x", json!({"metadata": {"labels": {"app": "a"}, "deletionTimestamp": "2026-01-01T00:00:00Z"}}));
        assert!(!helps(&wanted, &Change::Pod { old: Some(running), new: Some(leaving.clone()) }));
        assert!(helps(&wanted, &Change::Pod { old: Some(leaving), new: None }));
    }

    #[test]
    fn pod_with_thousands_of_topology_keys_is_filtered_and_leaves_none_behind() {
        let constraint = |n: u32| json!({"maxSkew": 1, "topologyKey": format!("k{n}"), "whenUnsatisfiable": "DoNotSchedule"});
        let constraints: Vec<Value> = (0..10_000).map(constraint).collect();
        let wide = pod("wide", json!({"spec": {"topologySpreadConstraints": constraints}}));
        let mut world = World::default();
        world.node("n", json!({"metadata": {"labels": {"k0": "a"}}}));
        let order = world.prepare(&wide);
        assert!(!filter(&state(&wide, &world.snapshot, &order).unwrap(), order[0]).unwrap_err().resolvable);
        assert_eq!(world.snapshot.topology("k0").len, 1);
        world.prepare(&pod("plain", json!({})));
        assert_eq!(world.snapshot.topology("k0").len, 0);
    }
}
