//! The machine's cores and NUMA nodes, from sysfs.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::IdSet;
use crate::node::{machine, object};

/// Bytes by resource name: `memory`, `hugepages-2Mi`.
pub type Amounts = BTreeMap<String, u64>;

pub const MEMORY: &str = "memory";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topology {
    pub nodes: BTreeMap<u32, NumaNode>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NumaNode {
    /// The online hardware threads of each core.
    pub cores: Vec<IdSet>,
    pub memory: Amounts,
}

impl Topology {
    pub fn of_machine() -> Self {
        Self::read(Path::new("/sys/devices/system"), machine::memory().total)
    }

    /// A kernel without NUMA support has one node with `total_memory`.
    fn read(system: &Path, total_memory: u64) -> Self {
        let list = |path: &str| fs::read_to_string(system.join(path)).ok().and_then(|list| list.parse::<IdSet>().ok());
        let online = list("cpu/online").unwrap_or_default();
        let cores = |cpus: &IdSet| {
            let siblings = |cpu: u32| list(&format!("cpu/cpu{cpu}/topology/thread_siblings_list")).unwrap_or_else(|| IdSet::from_iter([cpu]));
            let all = cpus.iter().map(|cpu| (cpu, &siblings(*cpu) & cpus));
            all.filter(|(cpu, core)| core.first() == Some(*cpu)).map(|(_, core)| core).collect()
        };
        let Some(ids) = list("node/online") else {
            return Self { nodes: [(0, NumaNode { cores: cores(&online), memory: [(MEMORY.to_owned(), total_memory)].into() })].into() };
        };
        let nodes = ids.iter().map(|id| {
            let cpus = &list(&format!("node/node{id}/cpulist")).unwrap_or_default() & &online;
            (*id, NumaNode { cores: cores(&cpus), memory: memory(&system.join(format!("node/node{id}"))) })
        });
        Self { nodes: nodes.collect() }
    }

    pub fn cpus(&self) -> IdSet {
        self.cpus_of(&self.nodes.keys().copied().collect())
    }

    pub fn cpus_of(&self, nodes: &IdSet) -> IdSet {
        nodes.iter().filter_map(|id| self.nodes.get(id)).flat_map(|node| &node.cores).flat_map(|core| core.iter().copied()).collect()
    }

    /// Takes up to `count` of the `free` CPUs, from as few NUMA nodes and cores as possible.
    pub fn take(&self, free: &IdSet, count: usize) -> IdSet {
        let mut taken = IdSet::default();
        while let Some(next) = self.take_from_one_core(&(free - &taken), count - taken.len()) {
            taken = &taken | &next;
        }
        taken
    }

    fn take_from_one_core(&self, free: &IdSet, needed: usize) -> Option<IdSet> {
        let free_on = |node: &NumaNode| node.cores.iter().map(|core| core.intersection(free).count()).sum::<usize>();
        let nodes = self.nodes.values().map(|node| (node, free_on(node))).filter(|(_, free)| *free > 0 && needed > 0);
        // The fullest node that suffices, or else the emptiest.
        let (node, _) = nodes.min_by_key(|(_, free)| (*free < needed, free.abs_diff(needed)))?;
        if let Some(whole) = node.cores.iter().find(|core| core.len() <= needed && core.is_subset(free)) {
            return Some(whole.clone());
        }
        // A single thread comes from a core that is already split.
        let threads = node.cores.iter().map(|core| core & free).filter(|threads| !threads.is_empty()).min_by_key(|threads| threads.len())?;
        Some(threads.iter().copied().take(1).collect())
    }
}

/// `MemTotal` includes the huge pages, which are resources of their own.
fn memory(node: &Path) -> Amounts {
    let sizes = machine::huge_pages(&node.join("hugepages")).into_iter();
    let mut amounts: Amounts = sizes.map(|(kib, pages)| (format!("hugepages-{}", object::binary(kib)), kib * 1024 * pages)).collect();
    let info = fs::read_to_string(node.join("meminfo")).unwrap_or_default();
    let kib = info.split_whitespace().skip_while(|word| *word != "MemTotal:").nth(1).and_then(|kib| kib.parse::<u64>().ok()).unwrap_or(0);
    amounts.insert(MEMORY.to_owned(), (kib * 1024).saturating_sub(amounts.values().sum()));
    amounts
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Two NUMA nodes with 8 GiB and two cores each. CPUs `n` and `n + 4` share a core. Node 1 has 1 GiB in huge pages.
    pub fn two_sockets() -> Topology {
        let system = tempfile::tempdir().unwrap();
        let write = |path: String, text: String| {
            fs::create_dir_all(system.path().join(&path).parent().unwrap()).unwrap();
            fs::write(system.path().join(path), text + "\n").unwrap();
        };
        write("cpu/online".into(), "0-7".into());
        write("node/online".into(), "0-1".into());
        for cpu in 0..8 {
            write(format!("cpu/cpu{cpu}/topology/thread_siblings_list"), format!("{},{}", cpu % 4, cpu % 4 + 4));
        }
        for (node, cpus) in [(0, "0-1,4-5"), (1, "2-3,6-7")] {
            write(format!("node/node{node}/cpulist"), cpus.into());
            write(format!("node/node{node}/meminfo"), format!("Node {node} MemTotal:   8388608 kB\nNode {node} MemFree: 1 kB"));
            write(format!("node/node{node}/hugepages/hugepages-2048kB/nr_hugepages"), (node * 512).to_string());
        }
        Topology::read(system.path(), 0)
    }

    #[test]
    fn sysfs_gives_cores_and_memory_without_huge_pages() {
        let node = &two_sockets().nodes[&1];
        assert_eq!(node.cores.iter().map(ToString::to_string).collect::<Vec<_>>(), ["2,6", "3,7"]);
        assert_eq!(node.memory, [("hugepages-2Mi".to_owned(), 1 << 30), ("memory".to_owned(), 7 << 30)].into());
    }

    #[test]
    fn cpus_are_taken_from_few_nodes_and_whole_cores() {
        let topology = two_sockets();
        let take = |free: &str, count| topology.take(&free.parse().unwrap(), count).to_string();
        assert_eq!(take("1-7", 1), "4", "the sibling of a used thread");
        assert_eq!(take("1-7", 2), "1,5", "a whole core");
        assert_eq!(take("1-7", 4), "2-3,6-7", "a whole node");
        assert_eq!(take("1-7", 6), "1-3,5-7");
        assert_eq!(take("1-2", 3), "1-2");
    }
}
