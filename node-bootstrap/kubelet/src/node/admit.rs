//! Whether this node takes a pod that was bound to it: the scheduler's word may be old, and some pods come by without it.

use std::sync::Arc;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};

use super::object::Pressure;
use crate::cri::Profile;
use crate::cri::api::SupplementalGroupsPolicy;
use crate::spec::resources::request;
pub use crate::spec::totals::requests;
use crate::spec::{CRITICAL_PRIORITY, NodeFacts, qos, security, sysctls};

/// A refusal as the pod's status shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    pub reason: String,
    pub message: String,
}

/// The node that a pod comes to.
pub struct Host<'a> {
    pub facts: &'a NodeFacts,
    pub max_pods: u32,
    pub pressure: &'a Pressure,
}

/// `others` are the pods that the node has already.
pub fn check(pod: &Pod, others: &[Arc<Pod>], host: &Host<'_>) -> Result<(), Refused> {
    let Some(spec) = &pod.spec else { return Ok(()) };
    let Host { facts: node, max_pods, .. } = *host;
    pressed(spec, qos(pod), host.pressure)?;
    super::features::check(spec)?;
    sysctls::check(spec, &node.settings.allowed_unsafe_sysctls, node.minor)
        .map_err(|message| Refused { reason: "SysctlForbidden".into(), message: format!("Pod was rejected: {message}") })?;
    if !node.app_armor && wants_app_armor(spec) {
        return Err(Refused {
            reason: "AppArmor".into(),
            message: "Pod was rejected: Cannot enforce AppArmor: AppArmor is not enabled on the host".into(),
        });
    }
    if spec.os.as_ref().is_some_and(|os| os.name != "linux") {
        let message = "Pod was rejected: Failed to admit pod as the OS field doesn't match node OS".to_owned();
        return Err(Refused { reason: "PodOSNotSupported".into(), message });
    }
    let running: Vec<&Arc<Pod>> =
        others.iter().filter(|other| !matches!(wheelhouse_kinds::core::pod::state::phase(other), "Succeeded" | "Failed")).collect();
    if running.len() >= max_pods as usize {
        return Err(short("pods", 1, running.len() as i64, i64::from(max_pods)));
    }
    for (name, value, capacity) in [("cpu", cpu as fn(&PodSpec) -> i64, node.allocatable_cpu_milli), ("memory", memory, node.allocatable_memory)] {
        let asked = value(spec);
        let used: i64 = running.iter().filter_map(|other| other.spec.as_ref()).map(value).sum();
        if asked > 0 && used + asked > capacity {
            return Err(short(name, asked, used, capacity));
        }
    }
    check_huge_pages(spec, &running, node)?;
    let taken: Vec<HostPort> = running.iter().filter_map(|other| other.spec.as_ref()).flat_map(host_ports).collect();
    if host_ports(spec).any(|wanted| taken.iter().any(|taken| wanted.meets(taken))) {
        let message = "Pod was rejected: Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports".to_owned();
        return Err(Refused { reason: "NodePorts".into(), message });
    }
    Ok(())
}

/// What is short of memory takes no pod that asked for none; what is short of disk takes none at all.
fn pressed(spec: &PodSpec, class: &str, pressure: &Pressure) -> Result<(), Refused> {
    let tolerates = |key: &str| {
        spec.tolerations.iter().flatten().any(|toleration| {
            let key_fits = toleration.key.as_deref().is_none_or(|own| own.is_empty() || own == key);
            key_fits && toleration.operator.as_deref() == Some("Exists") && toleration.effect.as_deref().is_none_or(|effect| effect == "NoSchedule")
        })
    };
    let memory = pressure.memory && class == "BestEffort" && !tolerates("node.kubernetes.io/memory-pressure");
    let held = [(memory, "MemoryPressure"), (pressure.disk, "DiskPressure"), (pressure.pids, "PIDPressure")];
    let names: Vec<&str> = held.into_iter().filter(|(held, _)| *held).map(|(_, name)| name).collect();
    // A critical pod is admitted even to a node under pressure.
    if names.is_empty() || spec.priority.is_some_and(|priority| priority >= CRITICAL_PRIORITY) {
        return Ok(());
    }
    Err(Refused { reason: "Evicted".into(), message: format!("The node had condition: [{}]. ", names.join(" ")) })
}

/// Refuses a pod that the runtime would run with less isolation than it asks for. Separate from [`check`], which cannot wait for the runtime.
pub fn check_runtime(pod: &Pod, runtime: &Profile) -> Result<(), Refused> {
    let policy = pod.spec.as_ref().and_then(|spec| spec.security_context.as_ref()).map(security::groups_policy);
    if policy == Some(SupplementalGroupsPolicy::Strict) && !runtime.supplemental_groups_policy {
        let message = "Pod was rejected: SupplementalGroupsPolicy=Strict is not supported in this node".to_owned();
        return Err(Refused { reason: "SupplementalGroupsPolicyNotSupported".into(), message });
    }
    Ok(())
}

/// The bytes of one size of huge pages, such as `hugepages-2Mi`, that a pod needs.
pub fn huge_pages(spec: &PodSpec, resource: &str) -> i64 {
    requested(spec, resource, |quantity| quantity.value())
}

fn check_huge_pages(spec: &PodSpec, running: &[&Arc<Pod>], node: &NodeFacts) -> Result<(), Refused> {
    let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
    let all = containers.filter_map(|container| container.resources.as_ref()).chain(&spec.resources);
    let names = all.flat_map(|resources| resources.requests.iter().flatten()).map(|(name, _)| name);
    for name in names.filter(|name| name.starts_with("hugepages-")) {
        let capacity = node.huge_pages.iter().find(|pages| pages.resource() == *name).map_or(0, |pages| pages.bytes());
        let used: i64 = running.iter().filter_map(|other| other.spec.as_ref()).map(|other| huge_pages(other, name)).sum();
        let asked = huge_pages(spec, name);
        if asked > 0 && used.saturating_add(asked) > capacity {
            return Err(short(name, asked, used, capacity));
        }
    }
    Ok(())
}

/// Running a pod unconfined that asked to be confined would be less than it was promised.
fn wants_app_armor(spec: &PodSpec) -> bool {
    let whole = spec.security_context.iter().filter_map(|context| context.app_armor_profile.as_ref());
    let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
    let own = containers.filter_map(|container| container.security_context.as_ref()?.app_armor_profile.as_ref());
    whole.chain(own).any(|profile| profile.type_ != "Unconfined")
}

/// A port of the node that a container wants.
struct HostPort {
    /// Empty for all addresses.
    ip: String,
    protocol: String,
    port: i32,
}

impl HostPort {
    fn meets(&self, other: &Self) -> bool {
        let same_address = self.ip == other.ip || self.ip.is_empty() || other.ip.is_empty();
        same_address && self.port == other.port && self.protocol == other.protocol
    }
}

fn host_ports(spec: &PodSpec) -> impl Iterator<Item = HostPort> {
    let sidecars = spec.init_containers.iter().flatten().filter(|container| crate::lifecycle::is_sidecar(container));
    let ports = spec.containers.iter().chain(sidecars).flat_map(|container| container.ports.iter().flatten());
    ports.filter_map(|port| {
        let ip = port.host_ip.clone().filter(|ip| ip != "0.0.0.0" && ip != "::").unwrap_or_default();
        let protocol = port.protocol.clone().unwrap_or_else(|| "TCP".to_owned());
        port.host_port.filter(|port| *port > 0).map(|port| HostPort { ip, protocol, port })
    })
}

/// Whether the node has the resources that a running pod asks for now. `Err` holds reason and message of the pod's condition.
pub fn resize(pod: &Pod, others: &[Arc<Pod>], node: &NodeFacts) -> Result<(), (String, String)> {
    let Some(spec) = &pod.spec else { return Ok(()) };
    let running = others.iter().filter(|other| !matches!(wheelhouse_kinds::core::pod::state::phase(other), "Succeeded" | "Failed"));
    let running: Vec<&PodSpec> = running.filter_map(|other| other.spec.as_ref()).collect();
    for (name, value, capacity) in [("cpu", cpu as fn(&PodSpec) -> i64, node.allocatable_cpu_milli), ("memory", memory, node.allocatable_memory)] {
        let asked = value(spec);
        if asked > capacity {
            let message = format!("Node didn't have enough capacity: {name}, requested: {asked}, capacity: {capacity}");
            return Err(("Infeasible".to_owned(), message));
        }
        let used: i64 = running.iter().map(|other| value(other)).sum();
        if used + asked > capacity {
            let message = format!("Node didn't have enough resource: {name}, requested: {asked}, used: {used}, capacity: {capacity}");
            return Err(("Deferred".to_owned(), message));
        }
    }
    Ok(())
}

pub(crate) fn short<N: std::fmt::Display>(resource: &str, requested: N, used: N, capacity: N) -> Refused {
    let message =
        format!("Pod was rejected: Node didn't have enough resource: {resource}, requested: {requested}, used: {used}, capacity: {capacity}");
    Refused { reason: format!("OutOf{resource}"), message }
}

fn cpu(spec: &PodSpec) -> i64 {
    requested(spec, "cpu", |quantity| quantity.milli_value())
}

fn memory(spec: &PodSpec) -> i64 {
    requested(spec, "memory", |quantity| quantity.value())
}

/// What runs together: the containers with sidecars, or an init container with the sidecars before it if that is more.
fn requested(spec: &PodSpec, name: &str, value: fn(wheelhouse_meta::Quantity) -> i64) -> i64 {
    let of = |container: &Container| request(container.resources.as_ref(), name).map_or(0, value);
    let (mut sidecars, mut most) = (0, 0);
    for init in spec.init_containers.iter().flatten() {
        if crate::lifecycle::is_sidecar(init) {
            sidecars += of(init);
            most = most.max(sidecars);
        } else {
            most = most.max(sidecars + of(init));
        }
    }
    let own = request(spec.resources.as_ref(), name).map(value);
    let overhead = spec.overhead.as_ref().and_then(|overhead| overhead.get(name));
    let overhead = overhead.and_then(|quantity| wheelhouse_meta::Quantity::parse(&quantity.0).ok()).map_or(0, value);
    own.unwrap_or_else(|| (spec.containers.iter().map(of).sum::<i64>() + sidecars).max(most)) + overhead
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_full_node_says_of_what() {
        let pod = |cpu: &str| -> Arc<Pod> {
            let spec = json!({"initContainers": [{"name": "i", "resources": {"requests": {"cpu": "700m"}}}],
                "containers": [{"name": "c", "resources": {"requests": {"cpu": cpu, "memory": "1Mi"}}}]});
            Arc::new(serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {}, "spec": spec})).unwrap())
        };
        let node = NodeFacts { allocatable_cpu_milli: 2000, allocatable_memory: 10 << 20, ..NodeFacts::default() };
        let pressure = Pressure::default();
        let check = |pod: &Pod, others: &[Arc<Pod>], max_pods| super::check(pod, others, &Host { facts: &node, max_pods, pressure: &pressure });
        assert_eq!(check(&pod("1"), &[pod("100m")], 10), Ok(()));
        let refused = check(&pod("1"), &[pod("1"), pod("500m")], 10).unwrap_err();
        assert_eq!(refused.reason, "OutOfcpu");
        assert_eq!(refused.message, "Pod was rejected: Node didn't have enough resource: cpu, requested: 1000, used: 1700, capacity: 2000");
        assert_eq!(check(&pod("1m"), &[pod("1m")], 1).unwrap_err().reason, "OutOfpods");
    }

    fn of(spec: serde_json::Value) -> Arc<Pod> {
        Arc::new(serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {}, "spec": spec})).unwrap())
    }

    fn verdict(spec: serde_json::Value, others: &[Arc<Pod>], pressure: Pressure) -> Result<(), String> {
        let node = NodeFacts { allocatable_cpu_milli: 2000, allocatable_memory: 1 << 30, ..NodeFacts::default() };
        let host = Host { facts: &node, max_pods: 10, pressure: &pressure };
        check(&of(spec), others, &host).map_err(|refused| format!("{}: {}", refused.reason, refused.message))
    }

    #[test]
    fn a_node_that_is_short_takes_only_what_helps() {
        let memory = || Pressure { memory: true, ..Pressure::default() };
        let best_effort = json!({"containers": [{"name": "c"}]});
        let modest = json!({"containers": [{"name": "c", "resources": {"requests": {"memory": "1Mi"}}}]});
        let tolerant = json!({"containers": [{"name": "c"}], "tolerations": [{"key": "node.kubernetes.io/memory-pressure", "operator": "Exists", "effect": "NoSchedule"}]});
        let critical = json!({"priority": 2_000_000_000, "containers": [{"name": "c"}]});
        assert_eq!(verdict(best_effort, &[], memory()), Err("Evicted: The node had condition: [MemoryPressure]. ".into()));
        assert_eq!(verdict(modest.clone(), &[], memory()), Ok(()));
        assert_eq!(verdict(tolerant, &[], memory()), Ok(()));
        let disk = || Pressure { disk: true, ..Pressure::default() };
        assert_eq!(verdict(modest, &[], disk()), Err("Evicted: The node had condition: [DiskPressure]. ".into()));
        assert_eq!(verdict(critical, &[], disk()), Ok(()));
    }

    #[test]
    fn only_settings_that_stay_in_the_pod_are_made() {
        let with = |name: &str, host: bool| {
            let spec = json!({"hostNetwork": host, "containers": [], "securityContext": {"sysctls": [{"name": name, "value": "1"}]}});
            verdict(spec, &[], Pressure::default())
        };
        assert_eq!(with("net.ipv4.tcp_syncookies", false), Ok(()));
        assert_eq!(with("net/ipv4/tcp_syncookies", false), Ok(()));
        assert_eq!(with("kernel.msgmax", false), Err("SysctlForbidden: Pod was rejected: forbidden sysctl: \"kernel.msgmax\" not allowlisted".into()));
        assert!(with("net.ipv4.tcp_syncookies", true).unwrap_err().contains("host net"));
    }

    #[test]
    fn a_port_of_the_node_is_given_once() {
        let with = |ip: &str, protocol: &str| json!({"containers": [{"name": "c", "ports": [{"containerPort": 1, "hostPort": 80, "hostIP": ip, "protocol": protocol}]}]});
        let taken = [of(with("10.0.0.1", "TCP"))];
        let free = |ip: &str, protocol: &str| verdict(with(ip, protocol), &taken, Pressure::default()).is_ok();
        assert!(free("10.0.0.2", "TCP") && free("10.0.0.1", "UDP"));
        assert!(!free("10.0.0.1", "TCP") && !free("0.0.0.0", "TCP") && !free("", "TCP"));
    }

    #[test]
    fn a_resize_is_deferred_or_impossible() {
        let node = NodeFacts { allocatable_cpu_milli: 2000, allocatable_memory: 1 << 30, ..NodeFacts::default() };
        let with = |cpu: &str| of(json!({"containers": [{"name": "c", "resources": {"requests": {"cpu": cpu}}}]}));
        let reason = |cpu: &str| resize(&with(cpu), &[with("1500m")], &node).map_err(|(reason, _)| reason);
        assert_eq!((reason("500m"), reason("600m"), reason("3")), (Ok(()), Err("Deferred".into()), Err("Infeasible".into())));
    }

    #[test]
    fn huge_pages_are_not_overcommitted() {
        let node = NodeFacts { huge_pages: vec![crate::spec::memory::HugePages { size_kib: 2048, count: 3 }], ..NodeFacts::default() };
        let with = |name: &str, bytes: &str| of(json!({"containers": [{"name": "c", "resources": {"requests": {name: bytes}}}]}));
        let host = Host { facts: &node, max_pods: 10, pressure: &Pressure::default() };
        let reason = |name, bytes| check(&with(name, bytes), &[with("hugepages-2Mi", "4Mi")], &host).map_err(|refused| refused.reason);
        assert_eq!(reason("hugepages-2Mi", "2Mi"), Ok(()));
        assert_eq!(reason("hugepages-2Mi", "4Mi"), Err("OutOfhugepages-2Mi".into()));
        assert_eq!(reason("hugepages-1Gi", "1Gi"), Err("OutOfhugepages-1Gi".into()));
    }

    #[test]
    fn pod_level_requests_replace_those_of_containers_and_overhead_is_added() {
        let pod = of(json!({"resources": {"requests": {"cpu": "1", "memory": "1Gi"}}, "overhead": {"cpu": "50m"},
            "containers": [{"name": "c", "resources": {"requests": {"cpu": "100m", "ephemeral-storage": "1Ki"}}}]}));
        assert_eq!(json!(requests(pod.spec.as_ref().unwrap())), json!({"cpu": "1050m", "memory": "1Gi", "ephemeral-storage": "1Ki"}));
    }
}
