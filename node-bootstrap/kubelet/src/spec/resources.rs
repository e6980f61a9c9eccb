//! Resources as cgroup settings.

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec, ResourceRequirements};
use wheelhouse_meta::Quantity;

use super::{NodeFacts, cgroups, memory};
use crate::cri::api::LinuxContainerResources;

const SHARES_PER_CPU: i64 = 1024;
/// The kernel's least.
pub const MIN_SHARES: i64 = 2;
const MAX_SHARES: i64 = 262_144;
/// The kernel's default, in microseconds.
const PERIOD: i64 = 100_000;
/// Below this the kernel refuses.
const MIN_QUOTA: i64 = 1000;

fn amount(map: Option<&std::collections::BTreeMap<String, k8s_openapi::apimachinery::pkg::api::resource::Quantity>>, name: &str) -> Option<Quantity> {
    map.and_then(|map| map.get(name)).and_then(|quantity| Quantity::parse(&quantity.0).ok())
}

pub fn request(resources: Option<&ResourceRequirements>, name: &str) -> Option<Quantity> {
    amount(resources.and_then(|r| r.requests.as_ref()), name)
}

pub fn limit(resources: Option<&ResourceRequirements>, name: &str) -> Option<Quantity> {
    amount(resources.and_then(|r| r.limits.as_ref()), name)
}

pub fn shares(milli: i64) -> i64 {
    (milli.saturating_mul(SHARES_PER_CPU) / 1000).clamp(MIN_SHARES, MAX_SHARES)
}

pub fn quota(milli: i64) -> i64 {
    (milli.saturating_mul(PERIOD) / 1000).max(MIN_QUOTA)
}

/// The node's CFS period in microseconds.
pub fn period(node: &NodeFacts) -> i64 {
    node.settings.cpu_cfs_quota_period.and_then(|period| i64::try_from(period.as_micros()).ok()).unwrap_or(PERIOD)
}

/// Converts a quota per 100 ms to one per [`period`].
pub fn quota_per_period(quota: i64, node: &NodeFacts) -> i64 {
    i64::try_from(i128::from(quota) * i128::from(period(node)) / i128::from(PERIOD)).unwrap_or(i64::MAX).max(MIN_QUOTA)
}

/// `cpu.weight` of the unified hierarchy for the shares of the old one.
pub fn weight(shares: i64) -> i64 {
    1 + (shares.clamp(MIN_SHARES, MAX_SHARES) - 2) * 9999 / 262_142
}

/// The part of a container's resources that can change while it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    pub shares: i64,
    /// Microseconds in 100 ms; 0 for no limit.
    pub quota: i64,
    /// Bytes; 0 for no limit.
    pub memory: i64,
    /// Bytes, if a change restarts the container. No cgroup has it, and older agents left it out.
    pub memory_request: Option<i64>,
}

impl Applied {
    pub fn of(container: &Container) -> Self {
        let resources = container.resources.as_ref();
        let (cpu_request, cpu_limit) = (request(resources, "cpu"), limit(resources, "cpu"));
        // A limit without a request is one; without either there are the fewest shares.
        let shares = cpu_request.or_else(|| cpu_limit.clone()).map_or(MIN_SHARES, |quantity| shares(quantity.milli_value()));
        let quota = cpu_limit.filter(|quantity| !quantity.is_zero()).map_or(0, |quantity| quota(quantity.milli_value()));
        let mut policies = container.resize_policy.iter().flatten();
        let restarts = policies.any(|policy| policy.resource_name == "memory" && policy.restart_policy == "RestartContainer");
        let memory_request = restarts.then(|| request(resources, "memory").map_or(0, |quantity| quantity.value()));
        Self { shares, quota, memory: limit(resources, "memory").map_or(0, |quantity| quantity.value()), memory_request }
    }

    /// A container without a limit has that of its pod's `spec.resources` (KEP-2837).
    pub fn in_pod(spec: Option<&PodSpec>, container: &Container) -> Self {
        let mut resources = container.resources.clone().unwrap_or_default();
        for (name, shared) in spec.and_then(|spec| spec.resources.as_ref()?.limits.as_ref()).into_iter().flatten() {
            if limit(Some(&resources), name).is_none_or(|own| own.milli_value() == 0) {
                resources.limits.get_or_insert_default().insert(name.clone(), shared.clone());
            }
        }
        Self::of(&Container { resources: Some(resources), resize_policy: container.resize_policy.clone(), ..Container::default() })
    }

    /// As it is written on a container.
    pub fn text(&self) -> String {
        let request = self.memory_request.map(|bytes| format!(" {bytes}")).unwrap_or_default();
        format!("{} {} {}{request}", self.shares, self.quota, self.memory)
    }

    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.split(' ').map(|word| word.parse().ok());
        let mut next = || numbers.next().flatten();
        Some(Self { shares: next()?, quota: next()?, memory: next()?, memory_request: next() })
    }
}

/// What a container's cgroup gets.
pub fn of_container(pod: &Pod, container: &Container, node: &NodeFacts) -> LinuxContainerResources {
    let swap = memory::swap_limit(pod, container, node);
    let applied = Applied::in_pod(pod.spec.as_ref(), container);
    LinuxContainerResources {
        cpu_period: period(node),
        cpu_quota: if applied.quota > 0 { quota_per_period(applied.quota, node) } else { 0 },
        oom_score_adj: memory::oom_score(pod, container, node),
        hugepage_limits: memory::huge_page_limits(pod, container, node),
        unified: memory::unified(swap, node),
        memory_swap_limit_in_bytes: if applied.memory > 0 { applied.memory.saturating_add(swap) } else { 0 },
        ..of_applied(&applied)
    }
}

/// The same for the part that can change.
pub fn of_applied(applied: &Applied) -> LinuxContainerResources {
    LinuxContainerResources {
        cpu_period: PERIOD,
        cpu_quota: applied.quota,
        cpu_shares: applied.shares,
        memory_limit_in_bytes: applied.memory,
        // No swap beyond the memory limit.
        memory_swap_limit_in_bytes: applied.memory,
        ..LinuxContainerResources::default()
    }
}

/// The cgroup of a pod, below the node's root.
pub fn pod_cgroup(pod: &Pod, node: &NodeFacts) -> String {
    cgroups::pod(pod, node)
}

/// The limits of a sandbox and its overhead. Runtimes that start a virtual machine size it by them.
pub fn of_sandbox(spec: &PodSpec) -> (LinuxContainerResources, LinuxContainerResources) {
    let limits = pod_limits(&Pod { spec: Some(PodSpec { overhead: None, ..spec.clone() }), ..Pod::default() });
    let containers = Applied { shares: limits.shares, quota: limits.quota.unwrap_or(0), memory: limits.memory.unwrap_or(0), memory_request: None };
    let overhead = ResourceRequirements { limits: spec.overhead.clone(), ..ResourceRequirements::default() };
    (of_applied(&containers), of_applied(&Applied::of(&Container { resources: Some(overhead), ..Container::default() })))
}

/// What a whole pod's cgroup gets: the sum of its containers, a limit only where each has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PodLimits {
    pub shares: i64,
    /// Microseconds in 100 ms.
    pub quota: Option<i64>,
    pub memory: Option<i64>,
}

pub fn pod_limits(pod: &Pod) -> PodLimits {
    let Some(spec) = &pod.spec else { return PodLimits { shares: MIN_SHARES, quota: None, memory: None } };
    let overhead = |name: &str, value: fn(&Quantity) -> i64| amount(spec.overhead.as_ref(), name).as_ref().map_or(0, value);
    let total_limit = |name: &str, value: fn(&Quantity) -> i64| {
        let of = |resources: Option<&ResourceRequirements>| limit(resources, name).as_ref().map(value).filter(|limit| *limit > 0);
        let total = of(spec.resources.as_ref()).or_else(|| peak(spec, |container| of(container.resources.as_ref())))?;
        Some(total.saturating_add(overhead(name, value)))
    };
    let cpu_request =
        |resources: Option<&ResourceRequirements>| request(resources, "cpu").or_else(|| limit(resources, "cpu")).map(|cpu| cpu.milli_value());
    let requested = cpu_request(spec.resources.as_ref()).or_else(|| peak(spec, |container| cpu_request(container.resources.as_ref()).or(Some(0))));
    let cpu_overhead = if super::qos(pod) == "BestEffort" { 0 } else { overhead("cpu", Quantity::milli_value) };
    PodLimits {
        shares: shares(requested.unwrap_or(0).saturating_add(cpu_overhead)),
        quota: total_limit("cpu", Quantity::milli_value).map(quota),
        memory: total_limit("memory", Quantity::value),
    }
}

/// The largest sum over containers that run at the same time (KEP-753), or `None` if any container has no value.
pub(crate) fn peak(spec: &PodSpec, value: impl Fn(&Container) -> Option<i64>) -> Option<i64> {
    let mut sidecars = 0_i64;
    let mut peak = 0;
    for container in spec.init_containers.iter().flatten() {
        let running = sidecars.saturating_add(value(container)?);
        peak = peak.max(running);
        if crate::lifecycle::is_sidecar(container) {
            sidecars = running;
        }
    }
    let main = spec.containers.iter().try_fold(sidecars, |sum, container| Some(sum.saturating_add(value(container)?)))?;
    Some(peak.max(main))
}

/// The CPU shares of the Burstable class: the sum of its active pods' shares.
pub fn burstable_shares<'a>(pods: impl Iterator<Item = &'a Pod>) -> i64 {
    let active = pods.filter(|pod| !matches!(wheelhouse_kinds::core::pod::state::phase(pod), "Succeeded" | "Failed"));
    let burstable = active.filter(|pod| super::qos(pod) == "Burstable");
    burstable.map(|pod| pod_limits(pod).shares).sum::<i64>().clamp(MIN_SHARES, MAX_SHARES)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn pod(containers: serde_json::Value) -> Pod {
        serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"uid": "u"}, "spec": {"containers": containers}})).unwrap()
    }

    #[test]
    fn classes_decide_cgroup_and_order_of_dying() {
        let node = NodeFacts { cgroup_root: "/vm/kubepods".into(), memory_capacity: 1000 << 20, ..NodeFacts::default() };
        let guaranteed =
            pod(json!([{"name": "a", "resources": {"limits": {"cpu": "500m", "memory": "64Mi"}, "requests": {"cpu": "500m", "memory": "64Mi"}}}]));
        let burstable = pod(json!([{"name": "a", "resources": {"requests": {"memory": "100Mi"}}}]));
        let best = pod(json!([{"name": "a"}]));
        let of = |pod: &Pod| (pod_cgroup(pod, &node), of_container(pod, &pod.spec.as_ref().unwrap().containers[0], &node));
        let (cgroup, resources) = of(&guaranteed);
        assert_eq!((cgroup.as_str(), resources.oom_score_adj, resources.cpu_shares, resources.cpu_quota), ("/vm/kubepods/podu", -997, 512, 50_000));
        assert_eq!(resources.memory_limit_in_bytes, 64 << 20);
        let (cgroup, resources) = of(&burstable);
        assert_eq!((cgroup.as_str(), resources.oom_score_adj, resources.cpu_shares), ("/vm/kubepods/burstable/podu", 900, 2));
        let (cgroup, resources) = of(&best);
        assert_eq!((cgroup.as_str(), resources.oom_score_adj), ("/vm/kubepods/besteffort/podu", 1000));
    }

    #[test]
    fn a_pod_is_limited_only_if_every_container_is() {
        let one = json!({"name": "a", "resources": {"limits": {"cpu": "1", "memory": "10Mi"}}});
        assert_eq!(pod_limits(&pod(json!([one, {"name": "b"}]))), PodLimits { shares: 1024, quota: None, memory: None });
        assert_eq!(pod_limits(&pod(json!([one, one]))), PodLimits { shares: 2048, quota: Some(200_000), memory: Some(20 << 20) });
        assert_eq!((weight(2), weight(1024), weight(262_144)), (1, 39, 10_000));
    }

    #[test]
    fn pod_limit_covers_init_containers_sidecars_and_overhead() {
        let limited = |memory: &str| json!({"name": "c", "resources": {"limits": {"memory": memory}}});
        let mebibytes = |spec| pod_limits(&Pod { spec: serde_json::from_value(spec).unwrap(), ..Pod::default() }).memory.map(|bytes| bytes >> 20);
        let mut sidecar = limited("100Mi");
        sidecar["restartPolicy"] = "Always".into();
        assert_eq!(mebibytes(json!({"initContainers": [limited("64Mi")], "containers": [{"name": "a"}]})), None);
        assert_eq!(mebibytes(json!({"containers": [limited("64Mi"), limited("0")]})), None);
        assert_eq!(mebibytes(json!({"initContainers": [sidecar, limited("100Mi")], "containers": [limited("10Mi")]})), Some(200));
        assert_eq!(mebibytes(json!({"initContainers": [limited("100Mi"), sidecar], "containers": [limited("10Mi")]})), Some(110));
        assert_eq!(mebibytes(json!({"overhead": {"memory": "100Mi"}, "containers": [limited("10Mi")]})), Some(110));
    }

    #[test]
    fn burstable_class_weighs_as_much_as_its_requests() {
        let half = pod(json!([{"name": "a", "resources": {"requests": {"cpu": "500m"}}}]));
        let best_effort = pod(json!([{"name": "a"}]));
        assert_eq!(burstable_shares([&half, &half, &half, &best_effort].into_iter()), 1536);
        assert_eq!(burstable_shares([&best_effort].into_iter()), 2);
    }

    #[test]
    fn sandbox_limits_keep_the_overhead_apart() {
        let spec = json!({"overhead": {"memory": "100Mi"}, "containers": [{"name": "c", "resources": {"limits": {"memory": "10Mi"}}}]});
        let (containers, overhead) = of_sandbox(&serde_json::from_value(spec).unwrap());
        assert_eq!((containers.memory_limit_in_bytes, overhead.memory_limit_in_bytes), (10 << 20, 100 << 20));
    }

    #[test]
    fn a_container_without_a_limit_has_that_of_its_pod() {
        let spec: PodSpec = serde_json::from_value(json!({"resources": {"limits": {"cpu": "2", "memory": "64Mi"}},
            "containers": [{"name": "a"}, {"name": "b", "resources": {"requests": {"cpu": "500m"}, "limits": {"memory": "1Mi"}}}]}))
        .unwrap();
        assert_eq!(
            Applied::in_pod(Some(&spec), &spec.containers[0]),
            Applied { shares: 2048, quota: 200_000, memory: 64 << 20, memory_request: None }
        );
        assert_eq!(Applied::in_pod(Some(&spec), &spec.containers[1]), Applied { shares: 512, quota: 200_000, memory: 1 << 20, memory_request: None });
    }

    #[test]
    fn a_custom_period_scales_the_quota() {
        let mut node = NodeFacts::default();
        node.settings.cpu_cfs_quota_period = Some(std::time::Duration::from_millis(10));
        let of = |limits: serde_json::Value| {
            let pod = pod(json!([{"name": "a", "resources": {"limits": limits}}]));
            let resources = of_container(&pod, &pod.spec.as_ref().unwrap().containers[0], &node);
            (resources.cpu_quota, resources.cpu_period)
        };
        assert_eq!([json!({"cpu": "500m"}), json!({"cpu": "50m"}), json!({})].map(of), [(5000, 10_000), (1000, 10_000), (0, 10_000)]);
    }

    #[test]
    fn a_limit_of_zero_is_no_limit() {
        let container = serde_json::json!({"name": "c", "resources": {"limits": {"cpu": "0", "memory": "0"}}});
        assert_eq!(
            Applied::of(&serde_json::from_value(container).unwrap()),
            Applied { shares: MIN_SHARES, quota: 0, memory: 0, memory_request: None }
        );
    }
}
