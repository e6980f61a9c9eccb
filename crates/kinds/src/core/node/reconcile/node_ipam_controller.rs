//! `node-ipam-controller`: gives each node a /24 of the cluster's pod ranges.
//!
//! The /24s of all ranges are numbered in order, and a node gets the lowest free one, so a range is used only when those before it are full.
//! In a dual-stack cluster, the node with the nth /24 also gets the nth /64 of the IPv6 range.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use serde_json::{Value, json};
use wheelhouse_base::cidr::{self, IpNet};

use super::{NODES, SERVICE_ACCOUNT, condition, note};
use crate::fleet::cluster::DEFAULT_POD_CIDR;
use crate::plan::{Operation, PatchStrategy, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::time::api_time;
use crate::validation::{items, text};
use crate::view::{Key, View};

/// `--node-cidr-mask-size`: 254 pods a node, more than a kubelet's usual 110.
const NODE_PREFIX: u8 = 24;
/// When to look again for a node that got nothing: ranges come free when nodes go.
const RETRY: Duration = Duration::from_secs(30);

/// Only a node that waits for a range has this condition. `NetworkUnavailable` would taint nodes whose network plugin does not need one.
const CONDITION: &str = "PodCIDRUnavailable";
const REASON: &str = "CIDRNotAvailable";

pub struct NodeIpamController {
    pools: Vec<Pool>,
    ipv6: Option<IpNet>,
}

/// One pod range.
struct Pool {
    base: u32,
    /// The numbers of its parts.
    parts: Range<u32>,
}

/// Which parts are taken. Built from the view when the first node needs a part, and then updated node by node. A former leader's pending writes
/// are fenced off, so nothing is lost with its memory.
#[derive(Default)]
pub struct Allocations {
    /// By part: how many nodes hold it. Users may set overlapping ranges. Empty until it is built.
    holders: Vec<u32>,
    /// Includes parts given to nodes that do not show them yet.
    by_node: BTreeMap<Arc<str>, Vec<Range<u32>>>,
    /// All parts below this one are taken.
    search_from: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not an IPv4 CIDR of /24 or larger")]
pub struct PodRangeError(String);

impl Default for NodeIpamController {
    /// Allocates from the pod range that clusters have unless they ask for another.
    fn default() -> Self {
        Self::new(DEFAULT_POD_CIDR).expect("the default range is valid")
    }
}

impl NodeIpamController {
    /// `range` is the cluster's first pod range in CIDR notation, e.g. `10.244.0.0/16`.
    pub fn new(range: &str) -> Result<Self, PodRangeError> {
        let mut controller = Self { pools: Vec::new(), ipv6: None };
        controller.add(range)?;
        Ok(controller)
    }

    /// Adds a range, which must not overlap the others.
    pub fn add(&mut self, range: &str) -> Result<(), PodRangeError> {
        let (ip, prefix) = parse(range).filter(|(_, prefix)| *prefix <= NODE_PREFIX).ok_or_else(|| PodRangeError(range.to_owned()))?;
        let first = self.count();
        self.pools.push(Pool { base: ip & (u32::MAX << (32 - prefix)), parts: first..first + (1 << (NODE_PREFIX - prefix)) });
        Ok(())
    }

    /// Gives new nodes a /64 of this range too.
    #[must_use]
    pub fn with_ipv6(self, range: Option<IpNet>) -> Self {
        Self { ipv6: range, ..self }
    }

    fn ipv6_range(&self, part: u32) -> Option<String> {
        let range = self.ipv6?;
        let first = Ipv6Addr::from_bits(u128::from(subnet_number(range.network())?.checked_add(part.into())?) << 64);
        range.contains(&IpAddr::V6(first)).then(|| format!("{first}/64"))
    }

    /// The parts whose /64 a node's range touches.
    fn ipv6_parts(&self, held: &str) -> Option<Range<u32>> {
        let (own, held) = (self.ipv6?, cidr::parse(held)?);
        let (base, end) = (subnet_number(own.network())?, subnet_number(own.broadcast())?);
        let number = |subnet: u64| u32::try_from(subnet.clamp(base, end + 1) - base).unwrap_or(u32::MAX).min(self.count());
        Some(number(subnet_number(held.network())?)..number(subnet_number(held.broadcast())?.saturating_add(1)))
    }

    /// How many nodes fit.
    fn count(&self) -> u32 {
        self.pools.last().map_or(0, |pool| pool.parts.end)
    }

    fn range(&self, part: u32) -> Option<String> {
        let pool = self.pools.iter().find(|pool| pool.parts.contains(&part))?;
        Some(format!("{}/{NODE_PREFIX}", Ipv4Addr::from(pool.base + ((part - pool.parts.start) << (32 - NODE_PREFIX)))))
    }

    fn parts_of(&self, node: &Node) -> Vec<Range<u32>> {
        let touched = ranges(node).filter_map(|range| parse(range)).flat_map(|range| self.pools.iter().map(move |pool| pool.touched(range)));
        let touched = touched.chain(ranges(node).filter_map(|range| self.ipv6_parts(range)));
        let mut parts: Vec<_> = touched.filter(|parts| !parts.is_empty()).collect();
        parts.dedup();
        parts
    }

    /// Allocates a pod CIDR for a node. A retry gets the same one, unless another node has taken it.
    fn allocate(&self, name: &Arc<str>, view: &View, memory: &mut Allocations) -> Option<Vec<String>> {
        if memory.holders.is_empty() {
            memory.holders = vec![0; self.count() as usize];
            for node in view.list::<Node>(None) {
                memory.set(&text(&node.metadata.name).into(), self.parts_of(&node));
            }
        }
        let given = memory.by_node.get(name).and_then(|parts| parts.first()).map(|parts| parts.start);
        memory.set(name, Vec::new());
        let part = given.filter(|part| memory.is_free(*part)).or_else(|| memory.lowest_free())?;
        memory.set(name, std::iter::once(part..part + 1).collect());
        Some([self.range(part)?].into_iter().chain(self.ipv6_range(part)).collect())
    }

    fn report_exhaustion(&self, key: &Key, node: &Node, cx: &Context<'_>, plan: &mut Plan) {
        let cause = format!(
            "the cluster's pod ranges hold {} nodes and are full; add one with `wheelhouse cluster add-pod-cidr`, or delete a node",
            self.count()
        );
        if condition(node, CONDITION).is_none_or(|shown| text(&shown.message) != cause) {
            let now = api_time(cx.now);
            let wanted =
                json!({"type": CONDITION, "status": "True", "reason": REASON, "message": cause, "lastHeartbeatTime": now, "lastTransitionTime": now});
            plan.operations.push(patch_condition(key, node, wanted));
        }
        plan.events.push(note(&key.name, text(&node.metadata.uid), REASON, format!("Node {} status is now: {REASON}: {cause}", key.name)));
        plan.requeue_no_later_than(cx.now.plus(RETRY));
    }
}

impl Pool {
    /// The parts that a range touches; it need not be one of ours, since users may set it.
    fn touched(&self, (ip, prefix): (u32, u8)) -> Range<u32> {
        let (start, size) = (u64::from(ip), 1u64 << (32 - u32::from(prefix)));
        let (base, part) = (u64::from(self.base), 1u64 << (32 - NODE_PREFIX));
        let offset = |address: u64| u32::try_from(address.saturating_sub(base) / part).unwrap_or(u32::MAX);
        let number = |address: u64| self.parts.start.saturating_add(offset(address)).min(self.parts.end);
        number(start)..number((start + size).max(base) + part - 1)
    }
}

impl Allocations {
    /// Replaces what a node holds.
    fn set(&mut self, name: &Arc<str>, parts: Vec<Range<u32>>) {
        if self.holders.is_empty() || self.by_node.get(name) == Some(&parts) {
            return;
        }
        for part in self.by_node.remove(name).into_iter().flatten().flatten() {
            self.holders[part as usize] -= 1;
            self.search_from = self.search_from.min(part);
        }
        for part in parts.iter().cloned().flatten() {
            self.holders[part as usize] += 1;
        }
        if !parts.is_empty() {
            self.by_node.insert(Arc::clone(name), parts);
        }
    }

    fn is_free(&self, part: u32) -> bool {
        self.holders.get(part as usize) == Some(&0)
    }

    fn lowest_free(&mut self) -> Option<u32> {
        while *self.holders.get(self.search_from as usize)? > 0 {
            self.search_from += 1;
        }
        Some(self.search_from)
    }
}

/// The upper half of an IPv6 address, which numbers its /64.
fn subnet_number(address: IpAddr) -> Option<u64> {
    let IpAddr::V6(address) = address else { return None };
    u64::try_from(address.to_bits() >> 64).ok()
}

fn parse(range: &str) -> Option<(u32, u8)> {
    let (ip, prefix) = wheelhouse_base::cidr::split::<Ipv4Addr>(range)?;
    (1..=32).contains(&prefix).then_some((ip.into(), prefix))
}

impl Reconciler for NodeIpamController {
    type Memory = Allocations;

    fn name(&self) -> &'static str {
        "node-ipam-controller"
    }

    fn service_account(&self) -> &'static str {
        SERVICE_ACCOUNT
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(NODES)]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memory: &mut Self::Memory) -> Plan {
        let mut plan = Plan::default();
        let Some(node) = view.get::<Node>("", &key.name) else {
            memory.set(&key.name, Vec::new());
            return plan;
        };
        if ranges(&node).next().is_some() {
            memory.set(&key.name, self.parts_of(&node));
            if condition(&node, CONDITION).is_some() {
                plan.operations.push(patch_condition(key, &node, json!({"type": CONDITION, "$patch": "delete"})));
            }
        } else if let Some(given) = self.allocate(&key.name, view, memory) {
            if let (Some(range), [_]) = (self.ipv6, &given[..]) {
                let message = format!("Node {} gets only IPv4, because the IPv6 pod range {range} is full", key.name);
                plan.events.push(note(&key.name, text(&node.metadata.uid), "IPv6CIDRNotAvailable", message));
            }
            let patch = json!({"metadata": {"uid": node.metadata.uid}, "spec": {"podCIDR": given[0], "podCIDRs": given}});
            plan.operations.push(Operation::Patch { resource: NODES, key: key.clone(), subresource: "", strategy: PatchStrategy::Merge, patch });
        } else {
            self.report_exhaustion(key, &node, cx, &mut plan);
        }
        plan
    }
}

fn patch_condition(key: &Key, node: &Node, condition: Value) -> Operation {
    let patch = json!({"metadata": {"uid": node.metadata.uid}, "status": {"conditions": [condition]}});
    Operation::Patch { resource: NODES, key: key.clone(), subresource: "status", strategy: PatchStrategy::Strategic, patch }
}

fn ranges(node: &Node) -> impl Iterator<Item = &String> {
    node.spec.iter().flat_map(|spec| spec.pod_cidr.iter().filter(|range| !range.is_empty()).chain(items(&spec.pod_cidrs)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};

    fn node(name: &str, range: &str) -> String {
        format!(r#"{{"apiVersion":"v1","kind":"Node","metadata":{{"name":"{name}","uid":"u-{name}"}},"spec":{{"podCIDR":"{range}"}}}}"#)
    }

    fn given(plan: &Plan) -> Option<String> {
        plan.operations.iter().find_map(|operation| match operation {
            Operation::Patch { patch, .. } => patch["spec"]["podCIDR"].as_str().map(str::to_owned),
            _ => None,
        })
    }

    #[test]
    fn each_node_gets_a_part_that_nobody_has() {
        let ipam = NodeIpamController::new("10.244.0.0/22").unwrap();
        let mut memory = Allocations::default();
        let mut world = World::new().with(&node("a", "10.244.0.0/24")).with(&node("b", "")).with(&node("c", "")).with(&node("d", "10.244.3.0/25"));
        let mut ask = |world: &World, name: &str| ipam.reconcile(&Key::cluster(name), world.view(), &context(), &mut memory);
        assert!(ask(&world, "a").is_empty());
        assert_eq!(given(&ask(&world, "b")).as_deref(), Some("10.244.1.0/24"));
        assert_eq!(given(&ask(&world, "c")).as_deref(), Some("10.244.2.0/24"), "what is on its way to b is b's");
        assert_eq!(given(&ask(&world, "b")).as_deref(), Some("10.244.1.0/24"), "a second try gets the same");
        world = world.with(&node("b", "10.244.1.0/24")).with(&node("c", "10.244.2.0/24")).with(&node("e", ""));
        assert!(ask(&world, "b").is_empty());
        let full = ask(&world, "e");
        assert_eq!((given(&full), full.events[0].reason.as_str(), full.requeue_at.is_some()), (None, "CIDRNotAvailable", true));
    }

    #[test]
    fn a_dual_stack_node_gets_the_ipv6_range_of_its_number_while_there_is_one() {
        let ipam = NodeIpamController::new("10.244.0.0/15").unwrap().with_ipv6(cidr::parse("fd00:0:0:100::/56"));
        let ask = |held: &[&str]| {
            let world = held.iter().enumerate().fold(World::new(), |world, (index, range)| world.with(&node(&format!("n{index}"), range)));
            let plan = ipam.reconcile(&Key::cluster("new"), world.with(&node("new", "")).view(), &context(), &mut Allocations::default());
            let [Operation::Patch { patch, .. }] = &plan.operations[..] else { panic!("{:?}", plan.operations) };
            (patch["spec"]["podCIDRs"].clone(), plan.events.len())
        };
        assert_eq!(ask(&["10.244.0.0/24", "fd01::/64", "fd00::/64"]), (json!(["10.244.1.0/24", "fd00:0:0:101::/64"]), 0));
        assert_eq!(ask(&["10.244.0.0/24", "fd00:0:0:101::/80", "fd00:0:0:102::/63"]), (json!(["10.244.4.0/24", "fd00:0:0:104::/64"]), 0));
        assert_eq!(ask(&["10.244.0.0/16"]), (json!(["10.245.0.0/24"]), 1));
    }

    #[test]
    fn a_node_without_a_range_says_why_until_one_is_added() {
        let mut ipam = NodeIpamController::new("10.244.0.0/24").unwrap();
        let ask = |ipam: &NodeIpamController, b: &Value| {
            let world = World::new().with(&node("a", "10.244.0.0/24")).with(&b.to_string());
            ipam.reconcile(&Key::cluster("b"), world.view(), &context(), &mut Allocations::default())
        };
        let status = |plan: &Plan| match &plan.operations[..] {
            [Operation::Patch { subresource: "status", patch, .. }] => patch["status"].clone(),
            other => panic!("{other:?}"),
        };
        let mut b: Value = serde_json::from_str(&node("b", "")).unwrap();
        b["status"] = status(&ask(&ipam, &b));
        assert_eq!(b["status"]["conditions"][0]["reason"], REASON);
        let again = ask(&ipam, &b);
        assert!(again.operations.is_empty() && again.events[0].message.contains("add-pod-cidr"));
        ipam.add("10.8.0.0/16").unwrap();
        b["spec"]["podCIDR"] = given(&ask(&ipam, &b)).into();
        assert_eq!(b["spec"]["podCIDR"], "10.8.0.0/24");
        assert_eq!(status(&ask(&ipam, &b)), json!({"conditions": [{"type": CONDITION, "$patch": "delete"}]}));
    }

    #[test]
    fn remembered_allocations_match_a_scan_of_all_nodes() {
        let mut ipam = NodeIpamController::new("10.9.0.0/22").unwrap();
        ipam.add("10.8.0.0/21").unwrap();
        let (mut nodes, mut memory) = (BTreeMap::<String, String>::new(), Allocations::default());
        for step in 0..500_u64 {
            let draw = wheelhouse_base::fnv::hash64(step.to_string().bytes().chain(*b"seed")) >> 16;
            let name = format!("n{}", draw % 24);
            if nodes.remove(&name).is_none() {
                let by_user = ["10.8.2.0/23", "10.9.1.128/25", "192.168.0.0/24"].get((draw >> 8) as usize % 16);
                nodes.insert(name.clone(), by_user.copied().unwrap_or_default().to_owned());
            }
            let world = nodes.iter().fold(World::new(), |world, (name, range)| world.with(&node(name, range)));
            let ask = |memory: &mut Allocations| given(&ipam.reconcile(&Key::cluster(name.as_str()), world.view(), &context(), memory));
            let range = ask(&mut memory);
            assert_eq!(range, ask(&mut Allocations::default()), "step {step}");
            nodes.extend(range.map(|range| (name.clone(), range)));
        }
    }

    #[test]
    fn ranges_that_hold_no_node_are_refused() {
        for range in ["10.244.0.0/25", "10.244.0.0", "fd00::/48", "10.244.0.0/33"] {
            assert!(NodeIpamController::new(range).is_err(), "{range}");
        }
        assert_eq!(NodeIpamController::new("10.244.0.0/24").unwrap().count(), 1);
    }
}
