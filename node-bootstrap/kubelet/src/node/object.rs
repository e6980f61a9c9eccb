//! The Node object and its status, from facts. Pure.

use std::collections::BTreeMap;
use std::net::IpAddr;

use k8s_openapi::api::core::v1::{
    ContainerImage, DaemonEndpoint, Node, NodeAddress, NodeCondition, NodeDaemonEndpoints, NodeFeatures, NodeRuntimeHandler,
    NodeRuntimeHandlerFeatures, NodeSpec, NodeStatus, NodeSwapStatus, NodeSystemInfo,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::node::NEWEST_ANNOTATION;
use wheelhouse_kinds::time::api_time;
use wheelhouse_schema::Minor;

use super::machine::{Machine, Space};
use crate::config::KubeletConfig;
use crate::cri::{Handler, Image, Profile};
use crate::spec::memory::HugePages;
use crate::spec::settings::Reserved;

/// Below this much available memory pods are evicted, so they are not promised it; upstream's `memory.available<100Mi`.
pub const MEMORY_RESERVE: u64 = 100 << 20;
/// Images listed in the status; upstream's `nodeStatusMaxImages`.
const MAX_IMAGES: usize = 50;

/// What the node feels pressed by.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pressure {
    pub memory: bool,
    pub disk: bool,
    pub pids: bool,
}

/// Everything that a status is made of.
pub struct Facts<'a> {
    pub config: &'a KubeletConfig,
    pub machine: &'a Machine,
    pub disk: Space,
    pub ips: &'a [IpAddr],
    pub runtime: &'a Profile,
    /// Why the node is not ready; empty when it is.
    pub unready: &'a [String],
    pub pressure: &'a Pressure,
    pub images: &'a [Image],
    pub minor: Minor,
    pub now: Timestamp,
}

fn quantity(text: String) -> Quantity {
    Quantity(text)
}

/// KiB in the largest binary unit that holds them exactly, as quantities are written: `2Mi`, `0`.
pub(crate) fn binary(kib: u64) -> String {
    match kib {
        0 => "0".to_owned(),
        kib if kib.is_multiple_of(1 << 20) => format!("{}Gi", kib >> 20),
        kib if kib.is_multiple_of(1 << 10) => format!("{}Mi", kib >> 10),
        kib => format!("{kib}Ki"),
    }
}

/// Milli-CPUs and bytes that pods may use.
pub fn allocatable(machine: &Machine, reserved: Reserved) -> (i64, i64) {
    let memory = i64::try_from(machine.memory.saturating_sub(MEMORY_RESERVE)).unwrap_or(i64::MAX);
    let huge_pages: i64 = machine.reserved_huge_pages().map(HugePages::bytes).sum();
    ((i64::from(machine.cpus) * 1000 - reserved.cpu_milli).max(0), (memory - huge_pages).saturating_sub(reserved.memory).max(0))
}

/// Rounds as the kubelet does, which keeps the share in 32 bits.
pub(super) fn storage_above_reserve(disk: Space, percent: u64) -> u64 {
    disk.size.saturating_sub((disk.size as f64 * f64::from(percent as f32 / 100.0)) as u64)
}

pub fn node(config: &KubeletConfig, machine: &Machine) -> Node {
    let mut labels: BTreeMap<String, String> = BTreeMap::new();
    for prefix in ["kubernetes.io", "beta.kubernetes.io"] {
        labels.insert(format!("{prefix}/arch"), machine.architecture.to_owned());
        labels.insert(format!("{prefix}/os"), "linux".to_owned());
    }
    labels.insert("kubernetes.io/hostname".to_owned(), config.node_name.clone());
    labels.extend(config.labels.iter().cloned());
    let annotations = Some([(NEWEST_ANNOTATION.to_owned(), Minor::NEWEST.to_string())].into());
    Node {
        metadata: ObjectMeta { name: Some(config.node_name.clone()), labels: Some(labels), annotations, ..ObjectMeta::default() },
        spec: Some(NodeSpec { taints: (!config.taints.is_empty()).then(|| config.taints.clone()), ..NodeSpec::default() }),
        status: None,
    }
}

/// The status; conditions keep the transition times of `old` where nothing changed.
pub fn status(facts: &Facts<'_>, old: Option<&NodeStatus>) -> NodeStatus {
    let Facts { config, machine, disk, runtime, .. } = facts;
    let (cpu, memory) = allocatable(machine, config.containers.system_reserved);
    let resources = |cpu: i64, memory: u64, storage: u64| -> BTreeMap<String, Quantity> {
        let huge = machine.huge_pages.iter().map(|(kib, count)| (format!("hugepages-{}", binary(*kib)), quantity(binary(kib * count))));
        let plain = [
            ("cpu", quantity(if cpu % 1000 == 0 { (cpu / 1000).to_string() } else { format!("{cpu}m") })),
            ("memory", quantity(format!("{}Ki", memory / 1024))),
            ("pods", quantity(config.max_pods.to_string())),
            ("ephemeral-storage", quantity(format!("{}Ki", storage / 1024))),
        ]
        .map(|(name, value)| (name.to_owned(), value));
        plain.into_iter().chain(huge).collect()
    };
    let mut addresses: Vec<NodeAddress> = facts.ips.iter().map(|ip| NodeAddress { type_: "InternalIP".into(), address: ip.to_string() }).collect();
    addresses.push(NodeAddress { type_: "Hostname".into(), address: config.node_name.clone() });
    NodeStatus {
        capacity: Some(resources(i64::from(machine.cpus) * 1000, machine.memory, disk.size)),
        allocatable: Some(resources(cpu, u64::try_from(memory).unwrap_or(0), storage_above_reserve(*disk, config.disk_reserve))),
        addresses: Some(addresses),
        conditions: Some(conditions(facts, old)),
        daemon_endpoints: Some(NodeDaemonEndpoints { kubelet_endpoint: Some(DaemonEndpoint { port: i32::from(config.port) }) }),
        node_info: Some(NodeSystemInfo {
            architecture: machine.architecture.to_owned(),
            boot_id: machine.boot_id.clone(),
            container_runtime_version: format!("{}://{}", if runtime.name.is_empty() { "containerd" } else { &runtime.name }, runtime.version),
            kernel_version: machine.kernel.clone(),
            kube_proxy_version: String::new(),
            kubelet_version: facts.minor.git_version().to_owned(),
            machine_id: machine.machine_id.clone(),
            operating_system: "linux".to_owned(),
            os_image: machine.os_image.clone(),
            swap: (machine.swap > 0).then(|| NodeSwapStatus { capacity: i64::try_from(machine.swap).ok() }),
            system_uuid: machine.system_uuid.clone(),
        }),
        images: Some(images(facts.images)),
        runtime_handlers: (!runtime.handlers.is_empty()).then(|| handlers(&runtime.handlers)),
        features: Some(NodeFeatures { supplemental_groups_policy: Some(runtime.supplemental_groups_policy) }),
        declared_features: super::features::declared(facts.minor),
        ..NodeStatus::default()
    }
}

fn handlers(handlers: &[Handler]) -> Vec<NodeRuntimeHandler> {
    let features = |handler: &Handler| NodeRuntimeHandlerFeatures {
        recursive_read_only_mounts: Some(handler.recursive_read_only),
        user_namespaces: Some(handler.user_namespaces),
    };
    handlers.iter().map(|handler| NodeRuntimeHandler { name: Some(handler.name.clone()), features: Some(features(handler)) }).collect()
}

/// The largest ones.
fn images(images: &[Image]) -> Vec<ContainerImage> {
    let mut images: Vec<&Image> = images.iter().collect();
    images.sort_by(|a, b| (b.size, &a.id).cmp(&(a.size, &b.id)));
    let listed = images.into_iter().take(MAX_IMAGES);
    listed
        .map(|image| ContainerImage {
            names: Some(image.digests.iter().chain(&image.tags).take(5).cloned().collect()),
            size_bytes: i64::try_from(image.size).ok(),
        })
        .collect()
}

fn conditions(facts: &Facts<'_>, old: Option<&NodeStatus>) -> Vec<NodeCondition> {
    let pressed = |kind: &'static str, pressed: bool, good: (&'static str, &'static str), bad: (&'static str, &'static str)| {
        let (reason, message) = if pressed { bad } else { good };
        (kind, pressed, reason.to_owned(), message.to_owned())
    };
    let ready = facts.unready.is_empty();
    let reason = if ready { "KubeletReady" } else { "KubeletNotReady" };
    let message = if ready { "kubelet is posting ready status".to_owned() } else { facts.unready.join(", ") };
    let all = [
        pressed(
            "MemoryPressure",
            facts.pressure.memory,
            ("KubeletHasSufficientMemory", "kubelet has sufficient memory available"),
            ("KubeletHasInsufficientMemory", "kubelet has insufficient memory available"),
        ),
        pressed(
            "DiskPressure",
            facts.pressure.disk,
            ("KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
            ("KubeletHasDiskPressure", "kubelet has disk pressure"),
        ),
        pressed(
            "PIDPressure",
            facts.pressure.pids,
            ("KubeletHasSufficientPID", "kubelet has sufficient PID available"),
            ("KubeletHasInsufficientPID", "kubelet has insufficient PID available"),
        ),
        ("Ready", ready, reason.to_owned(), message),
    ];
    let old = old.and_then(|status| status.conditions.as_deref()).unwrap_or_default();
    let now = api_time(facts.now);
    all.into_iter()
        .map(|(kind, holds, reason, message)| {
            let status = if holds { "True" } else { "False" };
            let before = old.iter().find(|condition| condition.type_ == kind && condition.status == status);
            NodeCondition {
                type_: kind.to_owned(),
                status: status.to_owned(),
                reason: Some(reason),
                message: Some(message),
                last_heartbeat_time: Some(now.clone()),
                last_transition_time: before.and_then(|before| before.last_transition_time.clone()).or_else(|| Some(now.clone())),
            }
        })
        .collect()
}

/// Whether two statuses say the same, heartbeats aside.
pub fn same(a: &NodeStatus, b: &NodeStatus) -> bool {
    let still = |status: &NodeStatus| {
        let mut status = status.clone();
        status.conditions.iter_mut().flatten().for_each(|condition| condition.last_heartbeat_time = None);
        status
    };
    still(a) == still(b)
}

/// Whether the API holds other conditions than this node wrote: one that was silent is called unready until it speaks.
pub fn contradicts(held: &NodeStatus, written: &NodeStatus) -> bool {
    let held = held.conditions.as_deref().unwrap_or_default();
    let differs = |own: &NodeCondition| held.iter().any(|held| held.type_ == own.type_ && held.status != own.status);
    written.conditions.iter().flatten().any(differs)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn config() -> KubeletConfig {
        KubeletConfig {
            node_name: "vm-1".into(),
            node_ips: Vec::new(),
            labels: vec![("zone".into(), "a".into())],
            taints: Vec::new(),
            root: "/var/lib/kubelet".into(),
            logs: "/var/log/pods".into(),
            socket: "/run/containerd/containerd.sock".into(),
            manifests: None,
            cgroup_root: "/kubepods".into(),
            cluster_dns: Vec::new(),
            cluster_domain: "cluster.local".into(),
            resolv_conf: "/etc/resolv.conf".into(),
            max_pods: 110,
            disk_reserve: 10,
            bind_address: "0.0.0.0".parse().unwrap(),
            port: 10250,
            authority: String::new(),
            images: Default::default(),
            containers: Default::default(),
            pinning: Default::default(),
            shutdown: Default::default(),
        }
    }

    #[test]
    fn a_status_keeps_its_transition_times_and_counts_reserves_out() {
        let (config, machine) = (config(), Machine { cpus: 2, memory: 1 << 30, huge_pages: vec![(2048, 3), (1 << 20, 0)], ..Machine::default() });
        let (ips, pressed) = (["10.0.0.7".parse().unwrap()], Pressure { memory: true, ..Pressure::default() });
        let handlers = vec![Handler { name: String::new(), recursive_read_only: true, user_namespaces: false }];
        let runtime = Profile { handlers, ..Profile::default() };
        let facts = |unready: &'static [String], seconds| Facts {
            config: &config,
            machine: &machine,
            disk: Space { size: 10 << 30, ..Space::default() },
            ips: &ips,
            runtime: &runtime,
            unready,
            pressure: &pressed,
            images: &[],
            minor: Minor::default(),
            now: Timestamp::from_secs(seconds),
        };
        let first = status(&facts(&[], 100), None);
        assert_eq!(first.allocatable.as_ref().unwrap()["memory"].0, format!("{}Ki", (1 << 20) - (106 << 10)), "less huge pages too");
        assert_eq!(first.capacity.as_ref().unwrap()["memory"].0, "1048576Ki");
        let capacity = first.capacity.as_ref().unwrap();
        assert_eq!((capacity["hugepages-2Mi"].0.as_str(), capacity["hugepages-1Gi"].0.as_str()), ("6Mi", "0"));
        let handler = &first.runtime_handlers.as_ref().unwrap()[0];
        assert_eq!((handler.name.as_deref(), handler.features.as_ref().unwrap().user_namespaces), (Some(""), Some(false)));
        let second = status(&facts(&[], 200), Some(&first));
        assert!(same(&first, &second));
        let find = |status: &NodeStatus, kind: &str| status.conditions.iter().flatten().find(|c| c.type_ == kind).unwrap().clone();
        assert_eq!(find(&second, "Ready").last_transition_time, find(&first, "Ready").last_transition_time);
        assert_eq!(find(&second, "MemoryPressure").status, "True");
        let reasons: &'static [String] = Box::leak(Box::new(["no network".to_owned()]));
        let third = status(&facts(reasons, 300), Some(&second));
        assert_eq!((find(&third, "Ready").status.as_str(), find(&third, "Ready").message.as_deref()), ("False", Some("no network")));
        assert_ne!(find(&third, "Ready").last_transition_time, find(&first, "Ready").last_transition_time);
    }
}
