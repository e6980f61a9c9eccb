//! Chooses the CPUs and NUMA nodes of a pod. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, Pod};
use serde::{Deserialize, Serialize};

use super::topology::{Amounts, MEMORY, Topology};
use super::{IdSet, PinningSettings, Policy};
use crate::devices::demand::{self, Lifetime};
use crate::spec::resources::request;

/// Up to this many NUMA nodes, all combinations are tried. On larger machines only runs of consecutive nodes are.
const MAX_COMBINED_NODES: usize = 8;

/// What the policies may give to pods.
pub struct Capacity {
    topology: Topology,
    /// Empty without the static CPU policy.
    pub cpus: IdSet,
    /// By NUMA node. Empty without the static memory policy.
    pub memory: BTreeMap<u32, Amounts>,
    settings: PinningSettings,
}

/// What a pod needs at its peak.
#[derive(Debug, PartialEq, Eq)]
pub struct Demand {
    cpus: usize,
    memory: Amounts,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Placement {
    /// The exclusive CPUs of each container that has any.
    pub containers: BTreeMap<String, IdSet>,
    pub memory: Amounts,
    pub memory_nodes: IdSet,
    /// Reserved at admission. The pod may still move to where its devices are.
    #[serde(skip)]
    pub tentative: bool,
}

impl Placement {
    pub fn cpus(&self) -> IdSet {
        self.containers.values().flat_map(|cpus| cpus.iter().copied()).collect()
    }

    pub fn satisfies(&self, demand: &Demand) -> bool {
        self.cpus().len() == demand.cpus && self.memory == demand.memory
    }
}

impl Capacity {
    /// Memory beyond the node's `allocatable_memory` is the system's, and is taken from the first NUMA nodes.
    pub fn new(topology: Topology, settings: &PinningSettings, allocatable_memory: u64) -> Self {
        let cpus = if settings.cpu_policy == Policy::Static { &topology.cpus() - &settings.reserved_cpus } else { IdSet::default() };
        let nodes = topology.nodes.iter().filter(|_| settings.memory_policy == Policy::Static);
        let mut memory: BTreeMap<u32, Amounts> = nodes.map(|(id, node)| (*id, node.memory.clone())).collect();
        let mut reserve = memory.values().filter_map(|amounts| amounts.get(MEMORY)).sum::<u64>().saturating_sub(allocatable_memory);
        for bytes in memory.values_mut().filter_map(|amounts| amounts.get_mut(MEMORY)) {
            let taken = reserve.min(*bytes);
            *bytes -= taken;
            reserve -= taken;
        }
        Self { topology, cpus, memory, settings: settings.clone() }
    }

    /// `None` for a pod that is not pinned.
    pub fn demand(&self, pod: &Pod) -> Option<Demand> {
        if !is_eligible(pod) {
            return None;
        }
        let cpus = usize::try_from(demand::peak(pod, |container| self.exclusive_cpus(container))).unwrap_or(usize::MAX);
        let limited = demand::in_start_order(pod).flat_map(|(container, _)| demand::limited(container));
        let kinds = limited.filter(|name| self.settings.memory_policy == Policy::Static && (*name == MEMORY || name.starts_with("hugepages-")));
        let memory: Amounts = kinds.map(|kind| (kind.clone(), demand::peak(pod, |container| demand::limit_of(container, kind)))).collect();
        (cpus > 0 || !memory.is_empty()).then_some(Demand { cpus, memory })
    }

    /// Places the pod on the fewest NUMA nodes that have room, and of those on the ones `near` its devices.
    pub fn place(&self, pod: &Pod, demand: &Demand, near: &IdSet, others: &[&Placement]) -> Result<Placement, String> {
        let free = self.free_cpus(others);
        if free.len() < demand.cpus {
            return Err(format!("the pod needs {} exclusive CPUs, and {} are free", demand.cpus, free.len()));
        }
        let fitting = self.combinations().into_iter().filter(|nodes| self.has_memory(nodes, demand, others));
        let best = fitting.min_by_key(|nodes| {
            let remote_cpus = demand.cpus.saturating_sub(self.topology.cpus_of(nodes).intersection(&free).count());
            (remote_cpus, nodes.len(), Reverse(nodes.intersection(near).count()))
        });
        let nodes = best.ok_or_else(|| format!("no NUMA node or group of nodes has room for the pod's {}", describe(&demand.memory)))?;
        let local = self.topology.take(&(&free & &self.topology.cpus_of(&nodes)), demand.cpus);
        let remote = self.topology.take(&(&free - &local), demand.cpus - local.len());

        let mut unused = &local | &remote;
        let mut containers = BTreeMap::new();
        for (container, lifetime) in demand::in_start_order(pod) {
            let cpus = self.topology.take(&unused, usize::try_from(self.exclusive_cpus(container)).unwrap_or(usize::MAX));
            if lifetime == Lifetime::Pod {
                unused = &unused - &cpus;
            }
            if !cpus.is_empty() {
                containers.insert(container.name.clone(), cpus);
            }
        }
        // The kernel refuses a node without memory in `cpuset.mems`.
        let has_any = |id: &u32| self.memory.contains_key(id) && self.topology.nodes[id].memory.values().any(|bytes| *bytes > 0);
        let memory_nodes = nodes.iter().copied().filter(has_any).collect();
        Ok(Placement { containers, memory: demand.memory.clone(), memory_nodes, tentative: false })
    }

    /// The NUMA nodes that could each take the whole pod.
    pub fn nodes_with_room(&self, demand: &Demand, others: &[&Placement]) -> IdSet {
        let free = self.free_cpus(others);
        let fits = |node: IdSet| self.topology.cpus_of(&node).intersection(&free).count() >= demand.cpus && self.has_memory(&node, demand, others);
        self.topology.nodes.keys().copied().filter(|id| fits(IdSet::from_iter([*id]))).collect()
    }

    /// The CPUs of all containers without exclusive ones, including the reserved CPUs. Empty without the static CPU policy.
    pub fn shared_pool<'a>(&self, placements: impl Iterator<Item = &'a Placement>) -> IdSet {
        let all = if self.settings.cpu_policy == Policy::Static { self.topology.cpus() } else { IdSet::default() };
        placements.fold(all, |pool, placement| &pool - &placement.cpus())
    }

    /// Whether a placement from the checkpoint is possible with today's hardware and settings.
    pub fn allows(&self, placement: &Placement) -> bool {
        placement.cpus().is_subset(&self.cpus) && placement.memory_nodes.iter().all(|id| self.memory.contains_key(id))
    }

    fn exclusive_cpus(&self, container: &Container) -> u64 {
        let milli = request(container.resources.as_ref(), "cpu").and_then(|cpu| u64::try_from(cpu.milli_value()).ok()).unwrap_or(0);
        if self.settings.cpu_policy == Policy::Static && milli.is_multiple_of(1000) { milli / 1000 } else { 0 }
    }

    fn free_cpus(&self, others: &[&Placement]) -> IdSet {
        others.iter().fold(self.cpus.clone(), |free, other| &free - &other.cpus())
    }

    /// The kernel may serve a pod from any of its NUMA nodes. A guarantee therefore holds only if pods have the same nodes or none in common.
    fn has_memory(&self, nodes: &IdSet, demand: &Demand, others: &[&Placement]) -> bool {
        let neighbours: Vec<&&Placement> = others.iter().filter(|other| !other.memory_nodes.is_disjoint(nodes)).collect();
        let has = |kind: &String, bytes: u64| {
            let total: u64 = nodes.iter().filter_map(|id| self.memory.get(id)?.get(kind)).sum();
            let used: u64 = neighbours.iter().filter_map(|other| other.memory.get(kind)).sum();
            used.saturating_add(bytes) <= total
        };
        neighbours.iter().all(|other| other.memory_nodes == *nodes) && demand.memory.iter().all(|(kind, bytes)| has(kind, *bytes))
    }

    fn combinations(&self) -> Vec<IdSet> {
        let ids: Vec<u32> = self.topology.nodes.keys().copied().collect();
        if ids.len() > MAX_COMBINED_NODES {
            return (1..=ids.len()).flat_map(|length| ids.windows(length)).map(|run| run.iter().copied().collect()).collect();
        }
        let selected = |mask: u32| ids.iter().enumerate().filter(|(bit, _)| mask & (1 << bit) != 0).map(|(_, id)| *id).collect();
        (1..1 << ids.len()).map(selected).collect()
    }
}

/// Only Guaranteed pods are pinned, and as in Kubernetes not those with pod-level resources.
pub fn is_eligible(pod: &Pod) -> bool {
    pod.spec.as_ref().is_some_and(|spec| {
        let mut pod_level = spec.resources.iter().flat_map(|resources| resources.requests.iter().chain(&resources.limits));
        pod_level.all(BTreeMap::is_empty) && crate::spec::qos(pod) == "Guaranteed"
    })
}

fn describe(memory: &Amounts) -> String {
    memory.iter().map(|(kind, bytes)| format!("{} MiB of {kind}", bytes.div_ceil(1 << 20))).collect::<Vec<_>>().join(" and ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::pinning::topology::tests::two_sockets;

    /// CPU 0 and 1 GiB of node 0 are reserved, which leaves 7 GiB on each node.
    fn capacity(memory_policy: Policy) -> Capacity {
        let settings = PinningSettings { cpu_policy: Policy::Static, reserved_cpus: IdSet::from_iter([0]), memory_policy };
        Capacity::new(two_sockets(), &settings, 14 << 30)
    }

    fn container(name: &str, cpu: &str, memory: &str) -> Value {
        let amounts = json!({"cpu": cpu, "memory": memory});
        json!({"name": name, "restartPolicy": (name == "sidecar").then_some("Always"), "resources": {"requests": amounts, "limits": amounts}})
    }

    fn pod(init: &[Value], main: &[Value]) -> Pod {
        serde_json::from_value(json!({"metadata": {}, "spec": {"initContainers": init, "containers": main}})).unwrap()
    }

    fn place(capacity: &Capacity, pod: &Pod, near: &str, others: &[&Placement]) -> Result<Placement, String> {
        capacity.place(pod, &capacity.demand(pod).unwrap(), &near.parse().unwrap(), others)
    }

    fn summary(placement: &Placement) -> String {
        format!("{} on {}", placement.cpus(), placement.memory_nodes)
    }

    #[test]
    fn only_whole_cpus_of_guaranteed_pods_are_exclusive() {
        let capacity = capacity(Policy::None);
        assert_eq!(capacity.demand(&pod(&[], &[container("a", "1500m", "1Gi")])), None);
        assert_eq!(capacity.demand(&pod(&[], &[container("a", "1", "1Gi"), json!({"name": "burstable"})])), None);
        let placement = place(&capacity, &pod(&[], &[container("a", "2", "1Gi"), container("b", "500m", "1Gi")]), "", &[]).unwrap();
        assert_eq!(placement.containers, [("a".to_owned(), "1,5".parse().unwrap())].into());
        assert!(placement.memory_nodes.is_empty());
        assert_eq!(capacity.shared_pool([&placement].into_iter()).to_string(), "0,2-4,6-7");
    }

    #[test]
    fn pod_holds_its_peak_and_containers_reuse_the_cpus_of_init_containers() {
        let capacity = capacity(Policy::None);
        let pod = pod(&[container("sidecar", "1", "1Gi"), container("init", "3", "1Gi")], &[container("main", "2", "1Gi")]);
        let placement = place(&capacity, &pod, "", &[]).unwrap();
        assert_eq!(["sidecar", "init", "main"].map(|name| placement.containers[name].to_string()), ["2", "3,6-7", "3,7"]);
        assert!(placement.satisfies(&capacity.demand(&pod).unwrap()));
        assert_eq!(place(&capacity, &pod, "", &[&placement]).unwrap_err(), "the pod needs 4 exclusive CPUs, and 3 are free");
    }

    #[test]
    fn cpus_and_memory_follow_each_other_and_the_devices() {
        let capacity = capacity(Policy::Static);
        let small = pod(&[], &[container("a", "1", "4Gi")]);
        let first = place(&capacity, &small, "1", &[]).unwrap();
        assert_eq!(summary(&first), "2 on 1");
        assert_eq!(summary(&place(&capacity, &small, "1", &[&first]).unwrap()), "4 on 0", "node 1 has CPUs left but not the memory");
        assert_eq!(capacity.nodes_with_room(&capacity.demand(&small).unwrap(), &[&first]).to_string(), "0");
        let mut huge = container("a", "1", "1Gi");
        huge["resources"]["limits"]["hugepages-2Mi"] = "1Gi".into();
        assert_eq!(summary(&place(&capacity, &pod(&[], &[huge]), "0", &[]).unwrap()), "2 on 1");
    }

    #[test]
    fn groups_of_numa_nodes_do_not_overlap() {
        let capacity = capacity(Policy::Static);
        let [small, large] = ["1Gi", "10Gi"].map(|memory| pod(&[], &[container("a", "100m", memory)]));
        let spanning = place(&capacity, &large, "", &[]).unwrap();
        assert_eq!(summary(&place(&capacity, &small, "", &[&spanning]).unwrap()), " on 0-1");
        let single = place(&capacity, &small, "", &[]).unwrap();
        let refusal = place(&capacity, &large, "", &[&single]).unwrap_err();
        assert_eq!(refusal, "no NUMA node or group of nodes has room for the pod's 10240 MiB of memory");
    }
}
