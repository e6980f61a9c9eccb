//! Memory beyond the limit in bytes: the OOM killer, swap and huge pages.

use std::collections::HashMap;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};

use super::resources::{limit, peak, request};
use super::settings::SwapBehavior;
use super::{CRITICAL_PRIORITY, NodeFacts, labels};
use crate::cri::api::HugepageLimit;
use crate::lifecycle::is_sidecar;

const BEST_EFFORT_OOM: i64 = 1000;
const GUARANTEED_OOM: i64 = -997;

/// The machine's huge pages of one size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HugePages {
    pub size_kib: u64,
    pub count: u64,
}

impl HugePages {
    /// `hugepages-2Mi`
    pub fn resource(self) -> String {
        let (number, unit) = self.size();
        format!("hugepages-{number}{unit}i")
    }

    /// `2MB`, as the hugetlb controller names the size.
    pub fn cgroup_name(self) -> String {
        let (number, unit) = self.size();
        format!("{number}{unit}B")
    }

    pub fn bytes(self) -> i64 {
        i64::try_from(self.size_kib * self.count * 1024).unwrap_or(i64::MAX)
    }

    fn size(self) -> (u64, char) {
        match self.size_kib {
            kib if kib >= 1 << 20 => (kib >> 20, 'G'),
            kib if kib >= 1 << 10 => (kib >> 10, 'M'),
            kib => (kib, 'K'),
        }
    }
}

/// A limit for every size that the node has, so that a container without a request cannot take another's pages.
pub fn huge_page_limits(pod: &Pod, container: &Container, node: &NodeFacts) -> Vec<HugepageLimit> {
    let shared = pod.spec.as_ref().and_then(|spec| spec.resources.as_ref());
    let of_size = |pages: &HugePages| {
        let bytes = limit(container.resources.as_ref(), &pages.resource()).or_else(|| limit(shared, &pages.resource()));
        HugepageLimit { page_size: pages.cgroup_name(), limit: bytes.and_then(|bytes| u64::try_from(bytes.value()).ok()).unwrap_or(0) }
    };
    node.huge_pages.iter().map(of_size).collect()
}

/// The `oom_score_adj` of a container. The less a Burstable container requests, the sooner the kernel kills it.
pub fn oom_score(pod: &Pod, container: &Container, node: &NodeFacts) -> i64 {
    let Some(spec) = &pod.spec else { return BEST_EFFORT_OOM };
    if is_critical(pod) && spec.priority_class_name.as_deref() == Some("system-node-critical") {
        return GUARANTEED_OOM;
    }
    match super::qos(pod) {
        "Guaranteed" => GUARANTEED_OOM,
        "BestEffort" => BEST_EFFORT_OOM,
        _ => {
            // A sidecar must not be killed before the containers that it serves.
            let floor = spec.containers.iter().map(requested).min().filter(|_| is_sidecar(container)).unwrap_or(0);
            let bytes = requested(container).max(floor).saturating_add(unassigned_share(spec));
            let permille = bytes.saturating_mul(1000).checked_div(node.memory_capacity).unwrap_or(0);
            (1000 - permille).clamp(1000 + GUARANTEED_OOM, BEST_EFFORT_OOM - 1)
        }
    }
}

/// Each container's part of a pod-level request that no container claims (KEP-2837).
fn unassigned_share(spec: &PodSpec) -> i64 {
    let Some(whole) = request(spec.resources.as_ref(), "memory") else { return 0 };
    let claimed = peak(spec, |container| Some(requested(container))).unwrap_or(0);
    let containers = super::containers(spec).count();
    (whole.value() - claimed).max(0) / i64::try_from(containers.max(1)).unwrap_or(i64::MAX)
}

/// The bytes of swap that a container may use (KEP-2400).
pub fn swap_limit(pod: &Pod, container: &Container, node: &NodeFacts) -> i64 {
    let is_enabled = node.settings.swap_behavior == SwapBehavior::LimitedSwap && node.swap_controller;
    let is_burstable = super::qos(pod) == "Burstable";
    let bytes = requested(container);
    let is_fixed = limit(container.resources.as_ref(), "memory").is_some_and(|limit| limit.value() == bytes);
    if !is_enabled || !is_burstable || is_fixed || is_critical(pod) || bytes > node.memory_capacity {
        return 0;
    }
    let share = (i128::from(bytes) * i128::from(node.swap_capacity)).checked_div(i128::from(node.memory_capacity));
    share.and_then(|share| i64::try_from(share).ok()).unwrap_or(0)
}

/// The files of cgroup v2 that CRI has no fields for.
pub fn unified(swap_limit: i64, node: &NodeFacts) -> HashMap<String, String> {
    let mut files = HashMap::new();
    if node.cgroup_v2 && !node.settings.single_process_oom_kill {
        files.insert("memory.oom.group".to_owned(), "1".to_owned());
    }
    if node.swap_controller {
        files.insert("memory.swap.max".to_owned(), swap_limit.to_string());
    }
    files
}

fn requested(container: &Container) -> i64 {
    request(container.resources.as_ref(), "memory").map_or(0, |bytes| bytes.value())
}

/// Static pods and those of the two system priority classes.
pub(crate) fn is_critical(pod: &Pod) -> bool {
    let source = pod.metadata.annotations.as_ref().and_then(|annotations| annotations.get(labels::STATIC_SOURCE));
    let priority = pod.spec.as_ref().and_then(|spec| spec.priority);
    source.is_some_and(|source| source == "file") || priority.is_some_and(|priority| priority >= CRITICAL_PRIORITY)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cri::api::LinuxContainerResources;
    use crate::spec::resources::of_container;

    fn node() -> NodeFacts {
        NodeFacts { cgroup_v2: true, swap_controller: true, memory_capacity: 1000 << 20, swap_capacity: 500 << 20, ..NodeFacts::default() }
    }

    fn container(request: &str) -> Value {
        json!({"name": "c", "resources": {"requests": {"memory": request}}})
    }

    /// The resources of the pod's first container.
    fn first(spec: Value, node: &NodeFacts) -> LinuxContainerResources {
        let spec: PodSpec = serde_json::from_value(spec).unwrap();
        let container = spec.init_containers.iter().flatten().chain(&spec.containers).next().unwrap().clone();
        of_container(&Pod { spec: Some(spec), ..Pod::default() }, &container, node)
    }

    #[test]
    fn oom_kills_the_whole_container_on_cgroup_v2() {
        let group = |node: &NodeFacts| first(json!({"containers": [{"name": "c"}]}), node).unified.get("memory.oom.group").cloned();
        assert_eq!(group(&node()).as_deref(), Some("1"));
        assert_eq!(group(&NodeFacts::default()), None);
        let mut single = node();
        single.settings.single_process_oom_kill = true;
        assert_eq!(group(&single), None);
    }

    #[test]
    fn only_node_critical_pods_are_protected_from_the_oom_killer() {
        let score = |class: &str, priority: i32| {
            first(json!({"priorityClassName": class, "priority": priority, "containers": [{"name": "c"}]}), &node()).oom_score_adj
        };
        assert_eq!(score("system-node-critical", 2_000_001_000), -997);
        assert_eq!(score("system-cluster-critical", 2_000_000_000), 1000);
    }

    #[test]
    fn oom_score_counts_served_containers_and_pod_level_requests() {
        let mut sidecar = container("10Mi");
        sidecar["restartPolicy"] = "Always".into();
        assert_eq!(first(json!({"initContainers": [sidecar], "containers": [container("200Mi")]}), &node()).oom_score_adj, 800);
        let shared = json!({"resources": {"requests": {"memory": "500Mi"}}, "containers": [container("100Mi"), {"name": "b"}]});
        assert_eq!(first(shared, &node()).oom_score_adj, 700);
    }

    #[test]
    fn only_burstable_containers_swap_and_only_with_limited_swap() {
        let swap = |spec: Value, node: &NodeFacts| first(spec, node).unified["memory.swap.max"].parse::<i64>().unwrap() >> 20;
        let mut limited = node();
        limited.settings.swap_behavior = SwapBehavior::LimitedSwap;
        assert_eq!(swap(json!({"containers": [container("100Mi")]}), &node()), 0);
        assert_eq!(swap(json!({"containers": [container("100Mi")]}), &limited), 50);
        assert_eq!(swap(json!({"containers": [{"name": "c"}]}), &limited), 0);
        assert_eq!(swap(json!({"priority": CRITICAL_PRIORITY, "containers": [container("100Mi")]}), &limited), 0);
        let mut fixed = container("100Mi");
        fixed["resources"]["limits"] = json!({"memory": "100Mi"});
        assert_eq!(swap(json!({"containers": [fixed]}), &limited), 0);
    }

    #[test]
    fn huge_pages_that_were_not_requested_are_limited_to_zero() {
        let node = NodeFacts { huge_pages: vec![HugePages { size_kib: 2048, count: 8 }, HugePages { size_kib: 1 << 20, count: 1 }], ..node() };
        let limits = first(json!({"containers": [{"name": "c", "resources": {"limits": {"hugepages-2Mi": "4Mi"}}}]}), &node).hugepage_limits;
        let limits: Vec<_> = limits.iter().map(|limit| (limit.page_size.as_str(), limit.limit)).collect();
        assert_eq!(limits, [("2MB", 4 << 20), ("1GB", 0)]);
    }
}
